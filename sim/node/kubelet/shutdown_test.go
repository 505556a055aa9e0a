package kubelet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
)

// From v1.27 on, a pod that exits with 0 during shutdown is Succeeded and has no reason. All pods get the
// DisruptionTarget condition.
func TestGracefulShutdownTerminatesPodsFirst(t *testing.T) {
	b := newFixture(t, 1)
	b.kubeletArgs = append(b.kubeletArgs, "--config=/var/lib/kubelet/config.yaml")
	require.NoError(t, b.machine.Disk().WriteFileSync("/var/lib/kubelet/config.yaml",
		[]byte("apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"+
			"shutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\n")))
	b.runFor(5 * time.Second)
	b.putPod(testPod("a", "", "stops=3s"))
	b.putPod(testPod("shell", "trap 'exit 1' TERM; sleep 3600 & wait", ""))
	b.runFor(5 * time.Second)
	done := false
	at := b.kernel.Now()
	b.kubelet.ObservableState().(*Kubelet).Shutdown(func() { done = true })
	b.runFor(2 * time.Second)
	assert.Equal(t, corev1.ConditionFalse, nodeConditionStatus(b.node(), corev1.NodeReady))
	assert.False(t, done)
	b.putPod(testPod("late", "", ""))
	b.runFor(3 * time.Second)
	assert.True(t, done)
	assert.Equal(t, corev1.PodSucceeded, b.pod("a").Status.Phase, b.podHistory("a", at))
	assert.Equal(t, corev1.PodFailed, b.pod("shell").Status.Phase, b.podHistory("shell", at))
	assert.Equal(t, "Terminated", b.pod("shell").Status.Reason)
	for _, name := range []string{"a", "shell"} {
		target := findCondition(b.pod(name).Status.Conditions, corev1.DisruptionTarget)
		require.NotNil(t, target, name)
		assert.Equal(t, "TerminationByKubelet", target.Reason)
	}
	assert.Equal(t, "NodeShutdown", b.pod("late").Status.Reason)
}

func TestShutdownIsNotHeldUpUnlessConfigured(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	done := false
	b.kubelet.ObservableState().(*Kubelet).Shutdown(func() { done = true })
	assert.True(t, done)
}
