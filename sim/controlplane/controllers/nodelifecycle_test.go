package controllers

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// In 36 real crashes, the node became Unknown 50.3s to 55.1s (median 53.2s) after its last successful Lease renewal.
// The controller polls every 5s and counts from the pass in which it saw the new renewTime.
func TestNodeBecomesUnknownOneGracePeriodAfterLastHeartbeat(t *testing.T) {
	var sum time.Duration
	const runs = 30
	for seed := range uint64(runs) {
		b := newFixture(t, seed, "v1.36")
		for _, name := range numberedNames("n", 4) {
			b.addNode(name, "")
		}
		b.start()
		b.advanceTo(40*time.Second + time.Duration(seed)*300*time.Millisecond)
		b.crashNodes("n1")
		at := b.runUntil(3*time.Minute, "Unknown", func() bool { return nodeReadyStatus(b.node("n1")) == corev1.ConditionUnknown })
		since := at - b.lastLeaseRenewalByNode["n1"]
		assert.True(t, since >= 50*time.Second && since <= 55200*time.Millisecond, "seed %d: %s", seed, since)
		sum += since
		for _, kind := range []corev1.NodeConditionType{corev1.NodeMemoryPressure, corev1.NodeDiskPressure,
			corev1.NodePIDPressure} {
			assert.Equal(t, corev1.ConditionUnknown, nodeCondition(b.node("n1"), kind).Status)
		}
	}
	mean := sum / runs
	assert.True(t, mean > 51500*time.Millisecond && mean < 54*time.Second, "mean %s", mean)
}

// A dead node becomes NotReady, its pods become not ready, it gets both taints, and its pods are deleted after 300s.
// The trace attributes each step to the crash.
func TestDeadNodesPodsAreDeletedFiveMinutesAfterTheTaint(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	for _, name := range numberedNames("n", 4) {
		b.addNode(name, "")
	}
	b.addPod("bare", "n1")
	forever := b.addPod("agent", "n1").DeepCopy()
	for i := range forever.Spec.Tolerations {
		forever.Spec.Tolerations[i].TolerationSeconds = nil
	}
	b.server.Put(forever)
	b.start()
	b.advanceTo(30 * time.Second)
	fault := b.crashNodes("n1")
	unknown := b.runUntil(2*time.Minute, "Unknown", func() bool { return nodeReadyStatus(b.node("n1")) == corev1.ConditionUnknown })
	b.advanceTo(unknown + 250*time.Millisecond)
	assert.True(t, hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoSchedule))
	assert.True(t, hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute))
	assert.False(t, isPodReady(b.pod("bare")))
	assert.Equal(t, corev1.PodRunning, b.pod("bare").Status.Phase)
	deleted := b.runUntil(10*time.Minute, "deletion", func() bool { return b.pod("bare").DeletionTimestamp != nil })
	written := 0
	for _, w := range b.server.WriteRequests {
		if w.Resource == api.Nodes && w.Subresource == "status" && w.Name == "n1" {
			written++
		}
	}
	assert.Equal(t, 1, written, "its status is written once, not at each look")
	assert.InDelta(t, 300.1, (deleted - unknown).Seconds(), 0.2)
	assert.Equal(t, "DeletionByTaintManager", podCondition(b.pod("bare"), corev1.DisruptionTarget).Reason)
	assert.Nil(t, b.pod("agent").DeletionTimestamp)

	notReady := b.traceEventsWithReason("NodeNotReady")[0]
	assert.Equal(t, "node/n1", notReady.Object)
	assert.Equal(t, fault, notReady.Cause)
	assert.Equal(t, "node-monitor-grace-period", notReady.Setting)
	assert.Equal(t, "lease/kube-node-lease/n1", b.kernel.Trace().Event(notReady.Since).Object)
	eviction := b.traceEventsWithReason("TaintManagerEviction")[0]
	assert.Equal(t, "pod/default/bare", eviction.Object)
	assert.Equal(t, 300*time.Second, eviction.Wait)
	assert.Equal(t, "tolerationSeconds", eviction.Setting)
	assert.Equal(t, "machine/n1", b.rootCause(eviction).Object)
	t.Log(notReady.Message, "|", eviction.Message)
}

func TestNodeThatReturnsKeepsItsPods(t *testing.T) {
	b := newFixture(t, 2, "v1.36")
	for _, name := range numberedNames("n", 4) {
		b.addNode(name, "")
	}
	b.addPod("bare", "n1")
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.advanceTo(150 * time.Second)
	require.True(t, hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute))
	b.startKubelet("n1")
	b.advanceTo(150*time.Second + 20*time.Millisecond)
	assert.False(t, hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoSchedule),
		"NoSchedule goes at once")
	b.advanceTo(155100 * time.Millisecond)
	assert.Empty(t, b.node("n1").Spec.Taints, "NoExecute goes at the next tick")
	cancelled := b.traceEventsWithReason("TaintManagerEviction")
	require.Len(t, cancelled, 1)
	assert.Equal(t, "Cancelling deletion of Pod default/bare", cancelled[0].Message)
	b.advanceTo(10 * time.Minute)
	assert.Nil(t, b.pod("bare").DeletionTimestamp)
}

// Up to v1.33, the NoExecute taint was added one pass after the condition changed. The grace period was 40s up to
// v1.31.
func TestOlderReleasesTaintOneTickLater(t *testing.T) {
	for version, want := range map[string]struct{ grace, late time.Duration }{ // any order: the runs are independent
		"v1.31": {40 * time.Second, 5 * time.Second}, "v1.33": {50 * time.Second,
			5 * time.Second}, "v1.34": {50 * time.Second, 0}} {
		b := newFixture(t, 3, version)
		for _, name := range numberedNames("n", 4) {
			b.addNode(name, "")
		}
		b.start()
		b.advanceTo(30 * time.Second)
		b.crashNodes("n1")
		unknown := b.runUntil(3*time.Minute, "Unknown", func() bool { return nodeReadyStatus(b.node("n1")) == corev1.ConditionUnknown })
		tainted := b.runUntil(3*time.Minute, "taint", func() bool {
			return hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute)
		})
		assert.InDelta(t, want.late.Seconds(), (tainted - unknown).Seconds(), 0.2, version)
		since := unknown - b.lastLeaseRenewalByNode["n1"]
		assert.True(t, since >= want.grace && since <= want.grace+5200*time.Millisecond, "%s: %s", version, since)
	}
}

// Up to v1.12, --pod-eviction-timeout applies. Pods are deleted five minutes after the last heartbeat, not five minutes
// after NotReady.
func TestPodEvictionTimeoutCountsFromTheLastHeartbeat(t *testing.T) {
	b := newFixture(t, 4, "v1.12")
	for _, name := range numberedNames("n", 4) {
		b.addNode(name, "")
	}
	b.addPod("bare", "n1")
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	deleted := b.runUntil(10*time.Minute, "deletion", func() bool { return b.pod("bare").DeletionTimestamp != nil })
	since := deleted - b.lastLeaseRenewalByNode["n1"]
	assert.True(t, since >= 300*time.Second && since <= 311*time.Second, "%s", since)
	assert.Equal(t, "NodeLost", b.pod("bare").Status.Reason)
	assert.False(t, hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute))
}

// The controller taints one node every ten seconds, so the eviction timers of nodes that die together are staggered.
func TestOneNodeIsTaintedEveryTenSeconds(t *testing.T) {
	b := newFixture(t, 5, "v1.36")
	for _, name := range numberedNames("n", 12) {
		b.addNode(name, "")
	}
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes(numberedNames("n", 6)...) // half of the nodes, which is below the disruption threshold
	var at []time.Duration
	b.kernel.Observe(func(e sim.Event) {
		if e.Reason == "TaintAdded" && e.Level == sim.LevelSignificant {
			at = append(at, e.T.Duration())
		}
	})
	b.advanceTo(4 * time.Minute)
	require.Len(t, at, 6)
	for i := 1; i < len(at); i++ {
		assert.InDelta(t, 10, (at[i] - at[i-1]).Seconds(), 0.3)
	}
}

// From recording 04: when four of six nodes die, the one tainted before the zone exceeded 55% keeps its taint and is
// evicted. The others never get the NoExecute taint.
func TestPartialDisruptionStopsNewTaintsOnly(t *testing.T) {
	b := newFixture(t, 6, "v1.36")
	for _, name := range numberedNames("n", 6) {
		b.addNode(name, "")
	}
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.advanceTo(45 * time.Second)
	b.crashNodes("n2", "n3", "n4")
	b.advanceTo(5 * time.Minute)
	var tainted []string
	for _, name := range numberedNames("n", 6) {
		if hasTaint(b.node(name), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute) {
			tainted = append(tainted, name)
		}
		if name < "n5" {
			assert.True(t, hasTaint(b.node(name), corev1.TaintNodeUnreachable, corev1.TaintEffectNoSchedule))
		}
	}
	assert.Equal(t, []string{"n1"}, tainted)
}

// If no node sends heartbeats, no pods are evicted and NoExecute taints are removed. When nodes recover, all get a new
// grace period.
func TestAllNodesLostStopsEvictions(t *testing.T) {
	b := newFixture(t, 7, "v1.36")
	for _, name := range numberedNames("n", 3) {
		b.addNode(name, "")
	}
	b.addPod("bare", "n1")
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1", "n2", "n3")
	b.advanceTo(10 * time.Minute)
	for _, name := range numberedNames("n", 3) {
		assert.False(t, hasTaint(b.node(name), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute), name)
		assert.Equal(t, corev1.ConditionUnknown, nodeReadyStatus(b.node(name)))
	}
	assert.Nil(t, b.pod("bare").DeletionTimestamp)
	assert.False(t, isPodReady(b.pod("bare")), "pods are marked not ready all the same")
	require.Len(t, b.traceEventsWithReason("FullDisruption"), 1)
	b.startKubelet("n2")
	b.advanceTo(11 * time.Minute)
	assert.Equal(t, corev1.ConditionTrue, nodeReadyStatus(b.node("n2")))
}

// Eviction timers do not survive a controller restart. The new controller removes the taints in its first pass and
// starts over.
func TestControllerRestartResetsEvictionTimers(t *testing.T) {
	b := newFixture(t, 8, "v1.36")
	for _, name := range numberedNames("n", 4) {
		b.addNode(name, "")
	}
	b.addPod("bare", "n1")
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.advanceTo(4 * time.Minute)
	b.start()
	b.advanceTo(4*time.Minute + time.Second)
	require.NotEmpty(t, b.traceEventsWithReason("TaintRemoved"))
	deleted := b.runUntil(20*time.Minute, "deletion", func() bool { return b.pod("bare").DeletionTimestamp != nil })
	assert.InDelta(t, (9 * time.Minute).Seconds(), deleted.Seconds(), 5)
}

// A node that died while no controller was running is detected a full grace period after the new controller starts.
func TestNewControllerGivesEveryNodeAFreshGracePeriod(t *testing.T) {
	b := newFixture(t, 9, "v1.36")
	for _, name := range numberedNames("n", 4) {
		b.addNode(name, "")
	}
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.advanceTo(10 * time.Minute)
	b.start()
	at := b.runUntil(15*time.Minute, "Unknown", func() bool { return nodeReadyStatus(b.node("n1")) == corev1.ConditionUnknown })
	assert.InDelta(t, 652.5, at.Seconds(), 2.6)
}

func TestZoneStates(t *testing.T) {
	for _, c := range []struct {
		ready, notReady int
		want            zoneState
	}{
		{3, 0, zoneStateNormal}, {2, 1, zoneStateNormal}, {1, 2, zoneStateNormal}, {0, 1, zoneStateFullDisruption}, {0, 3,
			zoneStateFullDisruption},
		{1, 3, zoneStatePartialDisruption}, {3, 3, zoneStateNormal}, {3, 4, zoneStatePartialDisruption}, {9, 11, zoneStatePartialDisruption},
		{0, 0, zoneStateNormal},
	} {
		assert.Equal(t, c.want, computeZoneState(c.ready, c.notReady, 550_000), "%d ready, %d not", c.ready, c.notReady)
	}
}

// During a partial disruption, evictions continue at a tenth of the rate in zones with more than 50 nodes, and stop in
// smaller zones.
func TestLargeZonesEvictTenTimesSlower(t *testing.T) {
	b := newFixture(t, 10, "v1.36")
	nc := &nodeLifecycleController{manager: &manager{options: b.options, kernel: b.kernel}}
	for size, want := range map[int]fixedPointDecimal{50: 0, 51: 10_000} { // any order: the cases are independent
		z := &zone{ready: 5, notReady: size - 5, limiter: newEvictionLimiter(100_000)}
		nc.setLimiter(z, zoneStatePartialDisruption)
		assert.Equal(t, want, z.limiter.rate)
	}
	l := newEvictionLimiter(10_000)
	assert.True(t, l.tryAccept(0))
	assert.False(t, l.tryAccept(sim.Time(99*time.Second)))
	assert.True(t, l.tryAccept(sim.Time(100*time.Second)))
}

// Changing the rate of an empty limiter leaves it empty (SwapLimiter).
func TestEmptyLimiterStaysEmptyAfterRateChange(t *testing.T) {
	l := newEvictionLimiter(100_000)
	require.True(t, l.tryAccept(0))
	l.setRate(sim.Time(time.Second), 10_000)
	assert.False(t, l.tryAccept(sim.Time(2*time.Second)))
	full := newEvictionLimiter(100_000)
	full.setRate(0, 10_000)
	assert.True(t, full.tryAccept(0))
}

// A real controller manager (v1.34.3) with --node-eviction-rate=0 taints the first lost node of each zone, also of an unhealthy one.
func TestEvictionRateOfZeroLetsOneNodeThrough(t *testing.T) {
	l := newEvictionLimiter(0)
	l.setRate(0, 0)
	assert.True(t, l.tryAccept(0))
	assert.False(t, l.tryAccept(sim.Time(time.Hour)))
	lowered := newEvictionLimiter(100_000)
	lowered.setRate(0, 0)
	assert.False(t, lowered.tryAccept(0))
}

func TestEvictionRateOfOneIsNotRestoredFromZero(t *testing.T) {
	// any order: the cases are independent
	for rate, back := range map[fixedPointDecimal]bool{1_000_000: false, 900_000: true} {
		l := newEvictionLimiter(rate)
		l.setRate(0, 0)
		l.setRate(0, rate)
		assert.Equal(t, back, l.tryAccept(sim.Time(time.Hour)), "%s/s", &rate)
	}
}

func BenchmarkMonitorTickOfHealthyNodes(b *testing.B) {
	tb := newFixture(&testing.T{}, 1, "v1.36")
	for _, name := range numberedNames("n", 5000) {
		tb.addNode(name, "")
	}
	tb.start()
	if err := tb.kernel.RunUntil(sim.Time(time.Minute)); err != nil {
		b.Fatal(err)
	}
	b.ReportAllocs()
	for b.Loop() {
		if err := tb.kernel.RunUntil(tb.kernel.Now().Add(5 * time.Second)); err != nil {
			b.Fatal(err)
		}
	}
}

// A pod is evicted immediately if it lacks a toleration, after the shortest tolerationSeconds if it has several, and
// never if tolerationSeconds is unset.
func TestTolerationTimes(t *testing.T) {
	seconds := func(n int64) *int64 { return &n }
	unreachable := corev1.Taint{Key: corev1.TaintNodeUnreachable, Effect: corev1.TaintEffectNoExecute}
	mine := corev1.Taint{Key: "mine", Value: "yes", Effect: corev1.TaintEffectNoExecute}
	exists := func(key string, n *int64) corev1.Toleration {
		return corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists, TolerationSeconds: n}
	}
	for name, c := range map[string]struct { // any order: the cases are independent
		taints      []corev1.Taint
		tolerations []corev1.Toleration
		all         bool
		want        time.Duration
	}{
		"none":     {[]corev1.Taint{unreachable}, nil, false, -1},
		"for ever": {[]corev1.Taint{unreachable}, []corev1.Toleration{exists("", nil)}, true, -1},
		"a while": {[]corev1.Taint{unreachable}, []corev1.Toleration{exists(unreachable.Key, seconds(30))},
			true, 30 * time.Second},
		"zero":       {[]corev1.Taint{unreachable}, []corev1.Toleration{exists(unreachable.Key, seconds(0))}, true, 0},
		"one of two": {[]corev1.Taint{unreachable, mine}, []corev1.Toleration{exists(mine.Key, nil)}, false, -1},
		"the shorter": {[]corev1.Taint{unreachable, mine}, []corev1.Toleration{exists(mine.Key, seconds(60)),
			exists(unreachable.Key, seconds(20))}, true, 20 * time.Second},
		"another value": {[]corev1.Taint{mine}, []corev1.Toleration{{Key: "mine", Value: "no"}}, false, -1},
		"another effect": {[]corev1.Taint{mine}, []corev1.Toleration{{Key: "mine", Value: "yes",
			Effect: corev1.TaintEffectNoSchedule}}, false, -1},
	} {
		used, all := matchingTolerations(c.taints, c.tolerations)
		assert.Equal(t, c.all, all, name)
		assert.Equal(t, c.want, minTolerationTime(used), name)
	}
}

// A real controller (v1.34) tainted four lost nodes in the order 4, 1, 3, 2, and three others in the order 3, 1, 2.
func TestTheOrderOfTaintsDoesNotDependOnTheNamesOfNodes(t *testing.T) {
	lost := numberedNames("a", 3)
	firsts := map[string]bool{}
	for seed := range uint64(12) {
		b := newFixture(t, seed, "v1.36")
		for _, name := range lost {
			b.addNode(name, "a")
		}
		b.addNode("b1", "b")
		b.crashNodes(lost...) // before the controller starts, so that one pass notices them all
		b.start()
		isTainted := func(name string) bool {
			return hasTaint(b.node(name), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute)
		}
		b.runUntil(3*time.Minute, "a taint", func() bool { return slices.ContainsFunc(lost, isTainted) })
		firsts[lost[slices.IndexFunc(lost, isTainted)]] = true
	}
	assert.Len(t, firsts, len(lost))
}
