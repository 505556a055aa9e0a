package kubelet

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// BenchmarkSteadyNode measures one idle minute of a node with 20 pods: six Lease renewals and twenty resyncs.
func BenchmarkSteadyNode(b *testing.B) {
	node := newFixture(b, 1)
	node.runFor(5 * time.Second)
	for i := range 20 {
		pod := withReadiness(testPod(fmt.Sprintf("pod-%d", i), "", ""))
		pod.Spec.Containers[0].LivenessProbe = httpProbe(10, 3)
		node.putPod(pod)
	}
	node.runFor(10 * time.Minute)
	b.ReportAllocs()
	b.ResetTimer()
	steps := node.kernel.Steps()
	for b.Loop() {
		require.NoError(b, node.kernel.RunUntil(node.kernel.Now().Add(time.Minute)))
	}
	b.ReportMetric(float64(node.kernel.Steps()-steps)/float64(b.N), "events/op")
}

// BenchmarkPodStart measures the start of a pod, from binding to Ready.
func BenchmarkPodStart(b *testing.B) {
	node := newFixture(b, 1)
	node.runFor(5 * time.Second)
	b.ReportAllocs()
	i := 0
	for b.Loop() {
		i++
		pod := testPod(fmt.Sprintf("pod-%d", i), "", "")
		node.putPod(pod)
		require.NoError(b, node.kernel.RunUntil(node.kernel.Now().Add(2*time.Second)))
		node.server.delete(node.pod(pod.Name), nil, nil)
		require.NoError(b, node.kernel.RunUntil(node.kernel.Now().Add(5*time.Second)))
		node.server.writes, node.server.history = nil, nil
	}
}

// An idle kubelet schedules only its visible work: Lease renewals and an occasional status update.
func TestIdleKubeletSchedulesLittle(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(time.Minute)
	steps := b.kernel.Steps()
	writes := len(b.server.writes)
	b.runFor(10 * time.Minute)
	requests := len(b.server.writes) - writes
	require.Less(t, b.kernel.Steps()-steps, uint64(requests)*14+200)
}

// Idle pods schedule no events. Their skipped resyncs are replayed on demand, including their random draws, so later
// behavior is unchanged.
func TestSteadyPodsScheduleNothing(t *testing.T) {
	b := newFixture(t, 1)
	for i := range 20 {
		b.putPod(testPod(fmt.Sprintf("pod-%d", i), "", ""))
	}
	b.runFor(5 * time.Minute)
	kl := b.kubelet.ObservableState().(*Kubelet)
	require.Len(t, kl.podResyncQueue.entries, 20)
	kl.randomAfterSkippedResyncs()
	serial := kl.podResyncQueue.lastSequenceNumber
	steps, writes := b.kernel.Steps(), len(b.server.writes)
	b.runFor(10 * time.Minute)
	require.Less(t, b.kernel.Steps()-steps, uint64(len(b.server.writes)-writes)*14+200)

	now := b.kernel.Now()
	kl.randomAfterSkippedResyncs()
	require.InDelta(t, 20*10*60/75, int(kl.podResyncQueue.lastSequenceNumber-serial), 20, "a resync each 60 to 90 s")
	for _, e := range kl.podResyncQueue.entries {
		require.Greater(t, e.due, now)
		require.LessOrEqual(t, e.due.Sub(now), 91*time.Second)
		require.Zero(t, e.due.Sub(kl.syncLoopStartTime)%syncTickerPeriod)
	}
	first := kl.podResyncQueue.entries[0]
	first.worker.wake()
	require.True(t, first.worker.timer.Pending())
	require.Len(t, kl.podResyncQueue.entries, 19)
	b.runFor(2 * time.Minute)
	require.Len(t, kl.podResyncQueue.entries, 20, "nothing was to be found, so it waits again")
}
