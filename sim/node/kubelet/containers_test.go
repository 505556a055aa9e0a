package kubelet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/node/containerd"
)

// testContainer returns a function that builds a container for a test pod, and adds its behavior annotation to the pod.
func testContainer(name, command, behavior string, policy corev1.ContainerRestartPolicy) func(*corev1.Pod) corev1.Container {
	return func(pod *corev1.Pod) corev1.Container {
		c := corev1.Container{Name: name, Image: "registry.local/app:1", ImagePullPolicy: corev1.PullIfNotPresent}
		if command != "" {
			c.Command = []string{"sh", "-c", command}
		}
		if policy != "" {
			c.RestartPolicy = &policy
		}
		if behavior != "" {
			if pod.Annotations == nil {
				pod.Annotations = map[string]string{}
			}
			pod.Annotations[containerd.AnnotationPrefix+name] = behavior
		}
		return c
	}
}

func withInitContainers(pod *corev1.Pod, steps ...func(*corev1.Pod) corev1.Container) *corev1.Pod {
	for _, s := range steps {
		pod.Spec.InitContainers = append(pod.Spec.InitContainers, s(pod))
	}
	return pod
}

// containerStartExitSeconds returns the start and exit times of a pod's containers by name, in seconds after since.
func (f *fixture) containerStartExitSeconds(pod string, since sim.Time) (starts, ends map[string][]float64) {
	starts, ends = map[string][]float64{}, map[string][]float64{}
	for _, c := range f.runtime.AllContainers() {
		if c.Pod != pod {
			continue
		}
		starts[c.Name] = append([]float64{c.StartedSimTime.Sub(since).Seconds()}, starts[c.Name]...)
		if c.State == containerd.ContainerExited {
			ends[c.Name] = append([]float64{c.FinishedSimTime.Sub(since).Seconds()}, ends[c.Name]...)
		}
	}
	return starts, ends
}

const restartAlways = corev1.ContainerRestartPolicyAlways

func TestInitContainersAndSidecarsStartInOrder(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod := withInitContainers(testPod("order", "", ""), testContainer("first", "sleep 2", "", ""), testContainer("log", "", "ready=5s", restartAlways),
		testContainer("second", "sleep 3", "", ""))
	pod.Spec.InitContainers[1].StartupProbe = httpProbe(1, 30)
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(6 * time.Second)
	assert.Equal(t, corev1.PodPending, b.pod("order").Status.Phase)
	b.runFor(14 * time.Second)
	starts, _ := b.containerStartExitSeconds("order", at)
	assert.InDelta(t, starts["first"][0]+2.5, starts["log"][0], 0.6)
	assert.InDelta(t, starts["log"][0]+6, starts["second"][0], 1.1, "after the sidecar's startup probe")
	assert.InDelta(t, starts["second"][0]+3.5, starts["c"][0], 0.6)
	assert.Contains(t, b.podHistory("order", at)[len(b.podHistory("order", at))-1], "Running")
}

// When the pod is deleted, the sidecars stop after the main containers, one at a time in reverse order.
func TestSidecarsStopLast(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	b.putPod(withInitContainers(testPod("end", "", "stops=5s"), testContainer("one", "", "stops=1s", restartAlways),
		testContainer("two", "", "stops=1s", restartAlways)))
	b.runFor(10 * time.Second)
	at := b.kernel.Now()
	b.server.delete(b.pod("end"), nil, nil)
	b.runFor(7500 * time.Millisecond)
	_, ends := b.containerStartsAndExits("pod/default/end", at)
	require.Len(t, ends, 3)
	for i, want := range []float64{5, 6, 7} {
		assert.InDelta(t, want, ends[i], 0.1)
	}
}

// When a pod's main containers finish, its sidecars are stopped, and the pod is Succeeded once they have exited.
func TestSidecarsDoNotKeepAPodAlive(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod := withInitContainers(testPod("job", "sleep 10", ""), testContainer("log", "", "stops=4s", restartAlways))
	pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(13 * time.Second)
	assert.Equal(t, corev1.PodRunning, b.pod("job").Status.Phase)
	b.runFor(7 * time.Second)
	assert.Equal(t, corev1.PodSucceeded, b.pod("job").Status.Phase, b.podHistory("job", at))
}

func TestSidecarThatFailsItsLivenessProbeRestartsAlone(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod := withInitContainers(testPod("live", "", ""), testContainer("log", "", "healthy=20s", restartAlways))
	pod.Spec.InitContainers[0].LivenessProbe = httpProbe(5, 2)
	b.putPod(pod)
	b.runFor(40 * time.Second)
	s := b.pod("live").Status
	assert.Equal(t, int32(1), s.InitContainerStatuses[0].RestartCount)
	assert.Zero(t, s.ContainerStatuses[0].RestartCount)
	assert.Equal(t, corev1.PodRunning, s.Phase)
}

// A failed init container is restarted with the crash loop backoff, or fails the pod if the restart policy is Never.
func TestFailedInitContainerRestartsOrFailsPod(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	b.putPod(withInitContainers(testPod("again", "", ""), testContainer("init", "exit 1", "", "")))
	never := withInitContainers(testPod("never", "", ""), testContainer("init", "exit 1", "", ""))
	never.Spec.RestartPolicy = corev1.RestartPolicyNever
	b.putPod(never)
	b.runFor(8 * time.Second)
	s := b.pod("again").Status
	assert.Equal(t, corev1.PodPending, s.Phase)
	assert.Equal(t, int32(1), s.InitContainerStatuses[0].RestartCount)
	assert.Equal(t, "PodInitializing", s.ContainerStatuses[0].State.Waiting.Reason)
	assert.Equal(t, corev1.PodFailed, b.pod("never").Status.Phase)
}

// From v1.35 on, containers can have their own restart policy and exit code rules.
func TestContainersRestartByTheirOwnRules(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	never := corev1.ContainerRestartPolicyNever
	for name, code := range map[string]string{"retry": "42", "stay": "1"} {
		pod := testPod(name, "sleep 1; exit "+code, "")
		pod.Spec.RestartPolicy = corev1.RestartPolicyNever
		c := &pod.Spec.Containers[0]
		c.RestartPolicy = &never
		c.RestartPolicyRules = []corev1.ContainerRestartRule{{Action: corev1.ContainerRestartRuleActionRestart,
			ExitCodes: &corev1.ContainerRestartRuleOnExitCodes{Operator: corev1.ContainerRestartRuleOnExitCodesOpIn,
				Values: []int32{42}}}}
		b.putPod(pod)
	}
	b.runFor(10 * time.Second)
	assert.Equal(t, corev1.PodRunning, b.pod("retry").Status.Phase)
	assert.Positive(t, b.pod("retry").Status.ContainerStatuses[0].RestartCount)
	assert.Equal(t, corev1.PodFailed, b.pod("stay").Status.Phase)
}

func TestPodFailsAtItsActiveDeadline(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod, deadline := testPod("late", "", "stops=3s"), int64(20)
	pod.Spec.ActiveDeadlineSeconds = &deadline
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(22 * time.Second)
	_, ends := b.containerStartExitSeconds("late", at)
	assert.Empty(t, ends)
	assert.Equal(t, corev1.PodRunning, b.pod("late").Status.Phase, "its containers still end")
	b.runFor(5 * time.Second)
	_, ends = b.containerStartExitSeconds("late", at)
	assert.InDelta(t, 23.5, ends["c"][0], 1)
	assert.Equal(t, corev1.PodFailed, b.pod("late").Status.Phase, b.podHistory("late", at))
	assert.Equal(t, "DeadlineExceeded", b.pod("late").Status.Reason)
}

// A container whose postStart hook fails is killed, and its status shows the waiting reason.
func TestFailedPostStartHookKillsTheContainer(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	pod := testPod("hook", "", "")
	pod.Spec.Containers[0].Lifecycle = &corev1.Lifecycle{PostStart: &corev1.LifecycleHandler{
		Exec: &corev1.ExecAction{Command: []string{"sh", "-c", "exit 3"}}}}
	at := b.kernel.Now()
	b.putPod(pod)
	b.runFor(8 * time.Second)
	_, ends := b.containerStartsAndExits("pod/default/hook", at)
	assert.Len(t, ends, 2, "the second start comes at once, the third after 10 s")
	waits := b.pod("hook").Status.ContainerStatuses[0].State.Waiting
	require.NotNil(t, waits, b.podHistory("hook", at))
	assert.Contains(t, []string{"PostStartHookError", "CrashLoopBackOff"}, waits.Reason)
}
