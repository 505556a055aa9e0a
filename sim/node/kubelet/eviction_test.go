package kubelet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func withCPUAndPriority(pod *corev1.Pod, cpu string, priority int32) *corev1.Pod {
	pod.Spec.Priority = &priority
	if cpu != "" {
		pod.Spec.Containers[0].Resources.Requests = corev1.ResourceList{corev1.ResourceCPU: resource.MustParse(cpu)}
	}
	return pod
}

// When the disk fills up, DiskPressure is reported within two status updates, pods are evicted one at a time with the
// lowest priority first, and new pods are rejected. The condition persists for five minutes after space is freed.
func TestFullDiskEvictsPodsOneByOne(t *testing.T) {
	for seed := range uint64(4) {
		b := newFixture(t, seed)
		b.runFor(5 * time.Second)
		b.putPod(withCPUAndPriority(testPod("high", "sleep 9999", ""), "", 100))
		b.putPod(withCPUAndPriority(testPod("low", "sleep 9999", ""), "", 1))
		b.putPod(withCPUAndPriority(testPod("system", "", ""), "", systemCriticalPriority))
		b.runFor(20 * time.Second)
		b.machine.Disk().SetFull(true)
		at := b.kernel.Now()
		b.runFor(45 * time.Second)
		assert.Equal(t, corev1.ConditionTrue, nodeConditionStatus(b.node(), corev1.NodeDiskPressure))
		assert.Equal(t, corev1.ConditionTrue, nodeConditionStatus(b.node(), corev1.NodeReady))
		_, low := b.containerStartsAndExits("pod/default/low", at)
		_, high := b.containerStartsAndExits("pod/default/high", at)
		require.Len(t, low, 1)
		require.Len(t, high, 1)
		assert.LessOrEqual(t, low[0], 23.0)
		assert.Greater(t, high[0], low[0]+2)
		assert.Equal(t, "Evicted", b.pod("low").Status.Reason)
		assert.Contains(t, b.pod("low").Status.Message, "The node was low on resource: ephemeral-storage. "+
			"Threshold quantity: 10Gi, available: 0. Container c was using 24Ki, request is 0, ")
		assert.Equal(t, corev1.PodRunning, b.pod("system").Status.Phase)
		b.putPod(testPod("new", "", ""))
		b.runFor(time.Second)
		assert.Equal(t, "Evicted", b.pod("new").Status.Reason)
		assert.Equal(t, "Pod was rejected: The node had condition: [DiskPressure]. ", b.pod("new").Status.Message)
		b.machine.Disk().SetFull(false)
		b.runFor(4*time.Minute + 30*time.Second)
		assert.Equal(t, corev1.ConditionTrue, nodeConditionStatus(b.node(), corev1.NodeDiskPressure))
		b.runFor(time.Minute)
		assert.Equal(t, corev1.ConditionFalse, nodeConditionStatus(b.node(), corev1.NodeDiskPressure))
	}
}

// A critical pod that lacks CPU is admitted after preempting as few pods as possible. BestEffort pods are spared
// because they free no CPU.
func TestCriticalPodsPreemptOthers(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	b.putPod(testPod("besteffort", "", ""))
	b.putPod(withCPUAndPriority(testPod("small", "", "stops=3s"), "1", 0))
	b.putPod(withCPUAndPriority(testPod("large", "", "stops=3s"), "2500m", 0))
	b.runFor(5 * time.Second)
	b.putPod(withCPUAndPriority(testPod("ordinary", "", ""), "2", 0))
	b.putPod(withCPUAndPriority(testPod("critical", "", ""), "2", systemCriticalPriority))
	b.runFor(2 * time.Second)
	assert.Equal(t, "OutOfcpu", b.pod("ordinary").Status.Reason)
	assert.Equal(t, corev1.PodPending, b.pod("critical").Status.Phase)
	b.runFor(3 * time.Second)
	assert.Equal(t, corev1.PodRunning, b.pod("critical").Status.Phase)
	assert.True(t, isTerminalPhase(b.pod("large").Status.Phase))
	assert.Equal(t, corev1.PodRunning, b.pod("small").Status.Phase)
	assert.Equal(t, corev1.PodRunning, b.pod("besteffort").Status.Phase)
	b.putPod(withCPUAndPriority(testPod("giant", "", ""), "9", systemCriticalPriority))
	b.runFor(time.Second)
	assert.Equal(t, "UnexpectedAdmissionError", b.pod("giant").Status.Reason)
	assert.Contains(t, b.pod("giant").Status.Message, "[(res: cpu, q: ")
}
