package kubelet

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/internal/samples"
)

// stopAPIServerFor stops the API server for d. As with the proxy used for the recordings, connections are reset and new
// ones refused.
func (f *fixture) stopAPIServerFor(d time.Duration) {
	f.server.process.Exit(137, "fault")
	f.runFor(d)
	f.startServer()
}

// markNodeUnknown does what the node lifecycle controller does to an unresponsive node: it marks the Node Unknown and
// its pods not ready.
func (f *fixture) markNodeUnknown() {
	node := f.node().DeepCopy()
	for i := range node.Status.Conditions {
		node.Status.Conditions[i].Status = corev1.ConditionUnknown
		node.Status.Conditions[i].Reason = "NodeStatusUnknown"
	}
	f.server.put(node, nil)
	for _, obj := range f.server.objectsOf(api.Pods) { // any order: each pod is updated independently
		pod := obj.(*corev1.Pod).DeepCopy()
		for i := range pod.Status.Conditions {
			if pod.Status.Conditions[i].Type == corev1.PodReady {
				pod.Status.Conditions[i].Status = corev1.ConditionFalse
			}
		}
		f.server.put(pod, nil)
	}
}

// secondsUntilReady returns how many seconds after t the Node and pod "a" became Ready.
func (f *fixture) secondsUntilReady(t sim.Time) (node, pod float64) {
	for _, w := range f.server.writes {
		if w.at < t || w.request == nil {
			continue
		}
		switch obj := w.object.(type) {
		case *corev1.Node:
			if node == 0 && nodeConditionStatus(obj, corev1.NodeReady) == corev1.ConditionTrue {
				node = w.at.Sub(t).Seconds()
			}
		case *corev1.Pod:
			if pod == 0 && obj.Name == "a" && strings.HasPrefix(describePod(obj), podStateReady) {
				pod = w.at.Sub(t).Seconds()
			}
		}
	}
	return node, pod
}

func newFixtureWithPod(t *testing.T, seed uint64) *fixture {
	b := newFixture(t, seed)
	b.runFor(5 * time.Second)
	b.putPod(testPod("a", "", ""))
	b.runFor(time.Minute + time.Duration(seed)*1700*time.Millisecond)
	return b
}

// Recorded on a real kubelet: the Lease is renewed within 7s of the outage's end, and nothing else is posted.
func TestShortAPIOutageOnlyDelaysLeaseRenewal(t *testing.T) {
	for seed := range uint64(8) {
		b := newFixtureWithPod(t, seed)
		b.stopAPIServerFor(30 * time.Second)
		healed := b.kernel.Now()
		b.runFor(20 * time.Second)
		leases := b.leaseWriteTimes(healed)
		require.NotEmpty(t, leases)
		assert.LessOrEqual(t, leases[0], 7.1)
		assert.Len(t, b.podHistory("a", healed), 0)
	}
}

// Recorded on a real kubelet: after the API server returns, the Lease is renewed in 0.1 to 7.0s. Ready=True
// follows in 10 to 49s, at the first tick after the kubelet sees Unknown. A container that crashed during the outage
// has been restarted.
func TestNodeBecomesReadyAfterKubeletSeesUnknown(t *testing.T) {
	for seed := range uint64(12) {
		b := newFixtureWithPod(t, seed)
		b.putPod(testPod("crash", "", "runs=80s exits=1"))
		b.runFor(10 * time.Second)
		b.server.process.Exit(137, "fault")
		b.runFor(50 * time.Second)
		b.markNodeUnknown()
		b.runFor(130 * time.Second)
		b.startServer()
		healed := b.kernel.Now()
		b.runFor(2 * time.Minute)
		assert.LessOrEqual(t, b.leaseWriteTimes(healed)[0], 7.1)
		node, pod := b.secondsUntilReady(healed)
		require.NotZero(t, node)
		assert.LessOrEqual(t, node, 72.0)
		require.NotZero(t, pod)
		assert.LessOrEqual(t, pod, 105.0)
		assert.GreaterOrEqual(t, b.pod("crash").Status.ContainerStatuses[0].RestartCount, int32(1))
	}
}

// Recovery times in seconds after a 100s API server outage, recorded on a real kubelet.
var (
	recordedLeaseRecoverySeconds = samples.Sample{0.91, 2.2, 1.54, 5.17, 6.41, 0.42, 6.71, 3.35}
	recordedReadyRecoverySeconds = samples.Sample{31.18, 31.79, 49.44, 41.15, 24.79, 35.98, 11.48, 14.72}
)

func TestOutageRecoveryTimesMatchRecordings(t *testing.T) {
	var leases, ready samples.Sample
	for seed := range uint64(200) {
		b := newFixture(t, seed)
		b.runFor(3*time.Minute + time.Duration(seed)*1700*time.Millisecond)
		b.server.process.Exit(137, "fault")
		b.runFor(47 * time.Second)
		b.markNodeUnknown()
		b.runFor(53 * time.Second)
		b.startServer()
		healed := b.kernel.Now()
		b.runFor(75 * time.Second)
		node, _ := b.secondsUntilReady(healed)
		leases, ready = append(leases, b.leaseWriteTimes(healed)[0]), append(ready, node)
	}
	assert.Greater(t, samples.TwoSampleKSPValue(leases, recordedLeaseRecoverySeconds), 0.05, "median %.1f", leases.Quantile(0.5))
	assert.Greater(t, samples.TwoSampleKSPValue(ready, recordedReadyRecoverySeconds), 0.05, "median %.1f", ready.Quantile(0.5))
}

// Recorded on a real kubelet: a periodic status report patches only what the kubelet knows to have
// changed, so it does not mark the Node Ready before the kubelet has seen Unknown.
func TestDueStatusDoesNotMakeTheNodeReady(t *testing.T) {
	for seed := range uint64(8) {
		b := newFixtureWithPod(t, seed)
		b.kubelet.Signal(hardware.SIGSTOP)
		b.runFor(time.Minute)
		b.markNodeUnknown()
		b.runFor(9 * time.Minute)
		b.kubelet.Signal(hardware.SIGCONT)
		thawed := b.kernel.Now()
		b.runFor(30 * time.Second)
		node, _ := b.secondsUntilReady(thawed)
		assert.True(t, node > 9.9 && node < 10.6, "%v", node)
	}
}

// Recorded on a real kubelet: packets held up by a network partition are delivered when it heals.
func TestLeaseRecoversImmediatelyAfterShortPartition(t *testing.T) {
	b := newFixtureWithPod(t, 3)
	b.datacenter.Isolate(b.machine)
	b.runFor(30 * time.Second)
	b.datacenter.HealNetwork()
	healed := b.kernel.Now()
	b.runFor(20 * time.Second)
	assert.LessOrEqual(t, b.leaseWriteTimes(healed)[0], 1.1)
}

// Recorded on a real kubelet: a force-deleted pod's container runs until the pod watch recovers, and then gets 2s to
// exit. A graceful deletion that is seen late still gets its full grace period.
func TestDeletionsDuringOutageAreAppliedAfterward(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	b.putPod(testPod("forced", "", "stops=never"))
	graceful := testPod("graceful", "", "stops=never")
	grace := int64(20)
	graceful.Spec.TerminationGracePeriodSeconds = &grace
	b.putPod(graceful)
	b.runFor(10 * time.Second)
	b.server.process.Exit(137, "fault")
	b.runFor(5 * time.Second)
	zero := int64(0)
	b.server.delete(b.pod("forced"), &zero, nil)
	b.server.delete(b.pod("graceful"), nil, nil)
	b.runFor(85 * time.Second)
	require.NotNil(t, b.runtime.FindContainer("default", "forced", "c"))
	b.startServer()
	healed := b.kernel.Now()
	b.runFor(90 * time.Second)
	var exits []float64
	var killingAt sim.Time
	for _, e := range b.kernel.Trace().Events() {
		if e.T >= healed && e.Reason == "Killing" && killingAt == 0 {
			killingAt = e.T
		}
		if e.T >= healed && e.Reason == "ContainerDied" {
			exits = append(exits, e.T.Sub(killingAt).Seconds())
		}
	}
	require.Len(t, exits, 2)
	assert.InDelta(t, 2, exits[0], 0.1)
	assert.InDelta(t, 20, exits[1], 0.1)
	assert.Nil(t, b.pod("graceful"))
}

// Recorded on a real kubelet: a deleted Node is recreated only when the kubelet restarts. Its Lease follows one
// renewal interval later.
func TestDeletedNodeComesBackOnlyWithANewKubelet(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	b.server.deleteNow(b.node(), &api.Request{})
	b.server.deleteNow(b.server.objectsOf(api.Leases)[api.Key{Namespace: nodeLeaseNamespace, Name: testNode}], &api.Request{})
	b.runFor(4 * time.Minute)
	assert.Nil(t, b.node())
	b.kubelet.Exit(137, "fault")
	b.startKubelet()
	restarted := b.kernel.Now()
	b.runFor(30 * time.Second)
	require.NotNil(t, b.node())
	node, _ := b.secondsUntilReady(restarted)
	assert.LessOrEqual(t, node, 1.0)
}
