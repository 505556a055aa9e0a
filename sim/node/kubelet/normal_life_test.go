package kubelet

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// expectedPodState is one expected entry in a pod's history: a time window in seconds and the pod's description.
type expectedPodState struct {
	earliestSeconds, latestSeconds float64
	text                           string
}

// requireHistory compares a pod's history with the states recorded from a real kubelet.
func (f *fixture) requireHistory(name string, since sim.Time, want ...expectedPodState) {
	f.t.Helper()
	got := f.podHistory(name, since)
	all := strings.Join(got, "\n")
	require.Len(f.t, got, len(want), all)
	for i, w := range want {
		at, text, _ := strings.Cut(got[i], " ")
		t, err := time.ParseDuration(at + "s")
		require.NoError(f.t, err)
		assert.Equal(f.t, w.text, text, all)
		assert.GreaterOrEqual(f.t, t.Seconds(), w.earliestSeconds, all)
		assert.LessOrEqual(f.t, t.Seconds(), w.latestSeconds, all)
	}
}

const (
	podStateCreating     = "Pending Initialized PodScheduled c#0:ContainerCreating"
	podStateSandboxReady = "Pending PodReadyToStartContainers Initialized PodScheduled c#0:ContainerCreating"
	podStateReady        = "Running PodReadyToStartContainers Initialized Ready ContainersReady PodScheduled "
	podStateNotReady     = "Running PodReadyToStartContainers Initialized PodScheduled "
)

// Recorded on a real kubelet: from binding to Ready takes 0.45s if the image is present, and 1.8s with a 1s pull.
func TestPodIsReadyHalfASecondAfterItWasBound(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	at := b.kernel.Now()
	b.putPod(testPod("a", "", ""))
	b.putPod(testPod("pull", "", "pulls=1s"))
	b.runFor(5 * time.Second)
	b.requireHistory("a", at, expectedPodState{0, 0, "Pending"}, expectedPodState{0, 0.05, podStateCreating}, expectedPodState{0.3, 0.35, podStateSandboxReady},
		expectedPodState{0.36, 0.5, podStateReady + "c#0:running"})
	b.requireHistory("pull", at, expectedPodState{0, 0, "Pending"}, expectedPodState{0, 0.05, podStateCreating}, expectedPodState{0.3, 0.35, podStateSandboxReady},
		expectedPodState{1.36, 1.9, podStateReady + "c#0:running"})
	assert.Equal(t, []string{"Pulling", "Pulled", "Created", "Started"}, b.eventReasons("pod/default/pull"))
	assert.NotEmpty(t, b.pod("a").Status.PodIP)
}

func TestInitContainersRunInOrderBeforeTheOthers(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod := testPod("two", "", "")
	first := pod.Spec.Containers[0]
	first.Name, first.Command = "i", []string{"sleep", "2"}
	pod.Spec.InitContainers = []corev1.Container{first}
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(10 * time.Second)
	ready := "PodReadyToStartContainers "
	b.requireHistory("two", at, expectedPodState{0, 0, "Pending"},
		expectedPodState{0, 0.05, "Pending PodScheduled i#0:PodInitializing c#0:PodInitializing"},
		expectedPodState{0.3, 0.35, "Pending " + ready + "PodScheduled i#0:PodInitializing c#0:PodInitializing"},
		expectedPodState{0.36, 0.5, "Pending " + ready + "PodScheduled i#0:running c#0:PodInitializing"},
		expectedPodState{2.36, 3.5, "Pending " + ready + "Initialized PodScheduled i#0:exited-0-Completed c#0:PodInitializing"},
		expectedPodState{2.4, 3.6,
			"Running " + ready + "Initialized Ready ContainersReady PodScheduled i#0:exited-0-Completed c#0:running"})
}

// Recorded on a real kubelet: SIGTERM is sent immediately, the exit is posted when it happens, and the object is
// deleted within a second after that.
func TestPodIsDeletedWithinASecondOfLastContainerExit(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	b.putPod(testPod("stop2", "", "stops=2s"))
	b.putPod(testPod("ignore", "sleep 3600", ""))
	b.putPod(testPod("grace1", "", "stops=never"))
	b.putPod(testPod("force", "", "stops=never"))
	b.runFor(10 * time.Second)
	at := b.kernel.Now()
	one, zero := int64(1), int64(0)
	b.server.delete(b.pod("stop2"), nil, nil)
	b.server.delete(b.pod("ignore"), nil, nil)
	b.server.delete(b.pod("grace1"), &one, nil)
	b.server.delete(b.pod("force"), &zero, nil)
	b.runFor(40 * time.Second)
	b.requireHistory("stop2", at, expectedPodState{0, 0, podStateReady + "c#0:running deleting(30)"},
		expectedPodState{2, 2.1, "Succeeded Initialized PodScheduled c#0:exited-0-Completed deleting(30)"},
		expectedPodState{2.1, 3.1, "Succeeded Initialized PodScheduled c#0:exited-0-Completed deleting(0)"}, expectedPodState{2.1, 3.1, "gone"})
	b.requireHistory("ignore", at, expectedPodState{0, 0, podStateReady + "c#0:running deleting(30)"},
		expectedPodState{30, 30.1, "Failed Initialized PodScheduled c#0:exited-137-Error deleting(30)"},
		expectedPodState{30, 31.1, "Failed Initialized PodScheduled c#0:exited-137-Error deleting(0)"}, expectedPodState{30, 31.1, "gone"})
	b.requireHistory("grace1", at, expectedPodState{0, 0, podStateReady + "c#0:running deleting(1)"},
		expectedPodState{2, 2.1, "Failed Initialized PodScheduled c#0:exited-137-Error deleting(1)"},
		expectedPodState{2, 3.1, "Failed Initialized PodScheduled c#0:exited-137-Error deleting(0)"}, expectedPodState{2, 3.1, "gone"})
	for c := range b.runtime.ContainerSummaries() {
		assert.False(t, c.Running, c.Pod)
	}
	assert.Empty(t, slices.Collect(b.runtime.ContainerSummaries()), "what is deleted is removed from the machine")
}

// Recorded on a real kubelet: a preStop hook uses up part of the grace period.
func TestPreStopHookRunsInsideTheGracePeriod(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod := testPod("hook", "", "stops=never")
	grace := int64(10)
	pod.Spec.TerminationGracePeriodSeconds = &grace
	pod.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{
		Exec: &corev1.ExecAction{Command: []string{"sleep", "4"}}}}
	b.putPod(pod)
	b.runFor(5 * time.Second)
	at := b.kernel.Now()
	b.server.delete(b.pod("hook"), nil, nil)
	b.runFor(20 * time.Second)
	c := b.podHistory("hook", at)
	require.Len(t, c, 4)
	assert.Regexp(t, `^10\.0\d Failed`, c[1])
}

// Recorded on a real kubelet: renewals are 10s apart, plus up to 4% jitter.
func TestLeaseIsRenewedEveryTenSecondsWithJitter(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(30 * time.Minute)
	times := b.leaseWriteTimes(0)
	require.Greater(t, len(times), 170)
	sum := 0.0
	for i, at := range times[1:] {
		gap := at - times[i]
		require.GreaterOrEqual(t, gap, 10.0)
		require.LessOrEqual(t, gap, 10.42)
		sum += gap
	}
	assert.InDelta(t, 10.2, sum/float64(len(times)-1), 0.03)
}

// Recorded on a real kubelet: an unchanged status is posted every 305 to 306 seconds.
func TestUnchangedStatusIsPostedEveryFiveMinutes(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(time.Minute)
	assert.Equal(t, corev1.ConditionTrue, nodeConditionStatus(b.node(), corev1.NodeReady))
	b.runFor(30 * time.Minute)
	var posts []float64
	for _, w := range b.server.writes {
		if w.request.Resource == api.Nodes && w.request.Subresource == "status" {
			posts = append(posts, w.at.Duration().Seconds())
		}
	}
	require.Greater(t, len(posts), 5)
	for i, at := range posts[3:] { // skip the first posts: the one after a change is jittered by up to 50%
		gap := at - posts[i+2]
		assert.GreaterOrEqual(t, gap, 300.0)
		assert.LessOrEqual(t, gap, 311.0)
	}
}

func TestCompletedPodPhaseFollowsRestartPolicy(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	never := testPod("never", "sleep 1; exit 1", "")
	never.Spec.RestartPolicy = corev1.RestartPolicyNever
	b.putPod(never)
	onFailure := testPod("onfailure", "sleep 1", "")
	onFailure.Spec.RestartPolicy = corev1.RestartPolicyOnFailure
	b.putPod(onFailure)
	at := b.kernel.Now()
	b.runFor(10 * time.Second)
	b.requireHistory("never", at, expectedPodState{0, 0, "Pending"}, expectedPodState{0, 0.1, podStateCreating}, expectedPodState{0.3, 0.4, podStateSandboxReady},
		expectedPodState{0.36, 0.5, podStateReady + "c#0:running"}, expectedPodState{1.4, 2.5, podStateNotReady + "c#0:exited-1-Error"},
		expectedPodState{1.4, 3.5, "Failed Initialized PodScheduled c#0:exited-1-Error"})
	assert.Equal(t, corev1.PodSucceeded, b.pod("onfailure").Status.Phase)
}
