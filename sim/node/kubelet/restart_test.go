package kubelet

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

// podWriteCount returns the number of writes to a pod's object after since.
func (f *fixture) podWriteCount(name string, since sim.Time) int {
	n := 0
	for _, w := range f.server.writes {
		if pod, ok := w.object.(*corev1.Pod); ok && pod.Name == name && w.at > since {
			n++
		}
	}
	return n
}

func withReadiness(pod *corev1.Pod) *corev1.Pod {
	pod.Spec.Containers[0].ReadinessProbe = &corev1.Probe{PeriodSeconds: 10, TimeoutSeconds: 1, FailureThreshold: 3,
		SuccessThreshold: 1, Exec: &corev1.ExecAction{Command: []string{"true"}}}
	return pod
}

// Recorded on a real kubelet: a restarted kubelet renews its Lease after 0.4s, sees its pods after 1.4s, and
// restarts crashed containers after 1.7s. No status flaps.
func TestRestartedKubeletFindsItsContainers(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	b.putPod(testPod("crash", "", "runs=40s exits=1"))
	b.putPod(withReadiness(testPod("probed", "", "")))
	b.runFor(35 * time.Second)
	b.kubelet.Exit(137, "fault")
	b.runFor(10 * time.Second)
	b.startKubelet()
	at := b.kernel.Now()
	b.runFor(30 * time.Second)
	assert.InDelta(t, 0.4, b.leaseWriteTimes(at)[0], 0.1)
	assert.Zero(t, b.podWriteCount("a", at), "a healthy pod's status is not posted")
	assert.Zero(t, b.podWriteCount("probed", at), "a probed pod does not flap")
	b.requireHistory("crash", at, expectedPodState{1.3, 1.5, podStateNotReady + "c#0:exited-1-Error"}, expectedPodState{1.6, 1.85, podStateReady + "c#1:running"})
	assert.Zero(t, b.pod("a").Status.ContainerStatuses[0].RestartCount)
}

// A stop request is canceled when the kubelet that sent it exits, so the next kubelet grants the full grace period
// again.
func TestRestartedKubeletRestartsGracePeriod(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	b.putPod(testPod("slow", "", "stops=never"))
	b.runFor(5 * time.Second)
	b.server.delete(b.pod("slow"), nil, nil)
	b.runFor(20 * time.Second)
	b.kubelet.Exit(137, "fault")
	b.startKubelet()
	at := b.kernel.Now()
	b.runFor(35 * time.Second)
	_, ends := b.containerStartsAndExits("pod/default/slow", at)
	require.Len(t, ends, 1)
	assert.InDelta(t, 31.3, ends[0], 0.5)
}

// Recorded on a real kubelet: without the API server, a restarted kubelet manages only static pods.
func TestRestartedKubeletWithoutAPIManagesOnlyStaticPods(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	require.NoError(t, b.machine.Disk().WriteFileSync(manifestFile, []byte(staticManifest)))
	b.putPod(testPod("crash", "", "runs=20s exits=1"))
	b.runFor(15 * time.Second)
	b.server.process.Exit(137, "fault")
	b.kubelet.Exit(137, "fault")
	b.runFor(10 * time.Second)
	b.runtime.CrashPod("default", "st-"+testNode)
	b.startKubelet()
	b.runFor(70 * time.Second)
	require.NotNil(t, b.runtime.FindContainer("default", "st-"+testNode, "c"))
	assert.Equal(t, 1, b.runtime.FindContainer("default", "st-"+testNode, "c").Attempt)
	assert.Zero(t, b.runtime.FindContainer("default", "crash", "c").Attempt, "pods of the API are not looked at")
	b.startServer()
	at := b.kernel.Now()
	b.runFor(90 * time.Second)
	assert.LessOrEqual(t, b.leaseWriteTimes(at)[0], 7.1)
	assert.Positive(t, b.runtime.FindContainer("default", "crash", "c").Attempt)
	assert.Positive(t, b.pod("crash").Status.ContainerStatuses[0].RestartCount)
}

// Recorded on a real kubelet: after a reboot, the same pods run in new sandboxes with restartCount increased by one
// and no backoff. Pods with restartPolicy Never fail.
func TestRebootRunsTheSamePodsAgain(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	never := testPod("never", "", "")
	never.Spec.RestartPolicy = corev1.RestartPolicyNever
	b.putPod(never)
	initial := testPod("init", "", "")
	first := initial.Spec.Containers[0]
	first.Name, first.Command = "i", []string{"sleep", "1"}
	initial.Spec.InitContainers = []corev1.Container{first}
	b.putPod(initial)
	b.runFor(30 * time.Second)
	address := b.pod("a").Status.PodIP
	b.machine.PowerOff()
	b.runFor(40 * time.Second)
	b.markNodeUnknown()
	b.runFor(20 * time.Second)
	b.machine.PowerOn()
	at := b.kernel.Now()
	b.runFor(30 * time.Second)
	a := b.pod("a")
	assert.Equal(t, int32(1), a.Status.ContainerStatuses[0].RestartCount)
	last := a.Status.ContainerStatuses[0].LastTerminationState.Terminated
	require.NotNil(t, last)
	assert.Equal(t, "Unknown", last.Reason)
	assert.Equal(t, int32(255), last.ExitCode)
	assert.NotEqual(t, address, a.Status.PodIP)
	node, pod := b.secondsUntilReady(at)
	assert.LessOrEqual(t, node, 1.0)
	assert.InDelta(t, 1.9, pod, 0.4)
	assert.Equal(t, corev1.PodFailed, b.pod("never").Status.Phase)
	assert.Equal(t, corev1.PodRunning, b.pod("init").Status.Phase)
	assert.Equal(t, int32(1), b.pod("init").Status.ContainerStatuses[0].RestartCount)
	assert.Contains(t, b.eventReasons("node/"+testNode), "Rebooted")
	assert.Contains(t, b.eventReasons("pod/default/a"), "SandboxChanged")
	assert.Equal(t, b.machine.BootID(), b.node().Status.NodeInfo.BootID)
}

func TestContainersOutliveContainerd(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	for _, p := range b.machine.Processes() {
		if p.Name == "containerd" {
			p.Exit(137, "fault")
			break
		}
	}
	assert.True(t, slices.Collect(b.runtime.ContainerSummaries())[0].Running)
	b.putPod(testPod("late", "", ""))
	b.runFor(5 * time.Second)
	assert.Equal(t, corev1.PodPending, b.pod("late").Status.Phase)
	b.startContainerd()
	b.runFor(20 * time.Second)
	assert.Equal(t, corev1.PodRunning, b.pod("late").Status.Phase)
	assert.Zero(t, b.pod("a").Status.ContainerStatuses[0].RestartCount)
}

func TestPodsLeftOverFromARestoredEtcdAreKilled(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	b.kubelet.Exit(137, "fault")
	b.server.deleteNow(b.pod("a"), nil)
	b.startKubelet()
	b.runFor(20 * time.Second)
	assert.Empty(t, slices.Collect(b.runtime.ContainerSummaries()))
}

// After an etcd restore, a pod can reuse a generation number with a different spec.
func TestNewImageWithTheSameGenerationStartsAtOnce(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	pod := b.pod("a").DeepCopy()
	pod.Spec.Containers[0].Image = "registry.local/app:2"
	b.putPod(pod)
	b.runFor(45 * time.Second)
	assert.Equal(t, "registry.local/app:2", b.runtime.FindContainer("default", "a", "c").Image)
}
