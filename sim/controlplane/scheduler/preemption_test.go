package scheduler

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

func (f *fixture) eventsOf(reason string) (objects []string) {
	for _, e := range f.kernel.Trace().Events() {
		if e.Reason == reason {
			objects = append(objects, e.Object)
		}
	}
	return objects
}

// A high-priority pod preempts a low-priority one. The victim gets its grace period, and the space stays reserved in
// the meantime.
func TestPreemptionMakesRoom(t *testing.T) {
	for _, minor := range []int{20, 28, 31, 36} {
		t.Run(fmt.Sprintf("v1.%d", minor), func(t *testing.T) {
			w := newFixture(t, 1, minor)
			w.putObject(makeNode("worker-1", "a"))
			w.putObject(makeNode("worker-2", "b"))
			w.putObject(makePod("low-1", 3000, withNodeName("worker-1"), withPriority(10)))
			w.putObject(makePod("low-2", 3000, withNodeName("worker-2"), withPriority(5)))
			w.runFor(time.Second)
			w.putObject(makePod("high", 3000, withPriority(100)))
			w.runFor(3 * time.Second)
			assert.Equal(t, []string{"pod/default/low-2"}, w.eventsOf("Preempted"), "the least important victim")
			require.NotNil(t, w.pod("low-2").DeletionTimestamp)
			assert.Equal(t, "worker-2", w.pod("high").Status.NominatedNodeName)
			w.putObject(makePod("rival", 3000, withPriority(50))) // this pod must not take the space being freed
			w.runFor(time.Second)
			w.server.Remove(w.pod("low-2"))
			w.runFor(12 * time.Second)
			assert.Equal(t, "worker-2", w.nodeOf("high"))
			assert.Equal(t, "", w.nodeOf("rival"))
			assert.Equal(t, []string{"pod/default/low-2", "pod/default/low-1"}, w.eventsOf("Preempted"),
				"the rival preempts, too")
		})
	}
}

func TestPreemptionFindsAVictimBetweenMoreImportantPods(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(makePod("a", 100, withNodeName("worker-1"), withPriority(100)))
	w.putObject(makePod("b", 3000, withNodeName("worker-1"), withPriority(-1)))
	w.putObject(makePod("c", 100, withNodeName("worker-1"), withPriority(100)))
	w.runFor(time.Second)
	w.putObject(makePod("new", 3000))
	w.runFor(3 * time.Second)
	assert.Equal(t, []string{"pod/default/b"}, w.eventsOf("Preempted"))
}

// If a pod is retried while its victim is still terminating, it preempts no additional pods.
func TestNoFurtherPreemptionWhileVictimTerminates(t *testing.T) {
	for _, minor := range []int{20, 28, 36} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makeNode("worker-2", "b"))
		w.putObject(makePod("low-1", 3000, withNodeName("worker-1"), withPriority(5)))
		w.putObject(makePod("low-2", 3000, withNodeName("worker-2"), withPriority(5)))
		w.runFor(time.Second)
		w.putObject(makePod("high", 3000, withPriority(100)))
		w.runFor(3 * time.Second)
		require.Len(t, w.eventsOf("Preempted"), 1)
		w.putObject(makePod("cheapest", 3000, withNodeName("worker-3"), withPriority(1)))
		w.putObject(makeNode("worker-3", "c"))
		w.runFor(15 * time.Second)
		assert.Len(t, w.eventsOf("Preempted"), 1, "v1.%d", minor)
	}
}

func TestPreemptionNever(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(makePod("low", 3000, withNodeName("worker-1")))
	never := corev1.PreemptNever
	w.putObject(makePod("high", 3000, withPriority(100), func(p *corev1.Pod) { p.Spec.PreemptionPolicy = &never }))
	w.runFor(2 * time.Second)
	assert.Equal(t, "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, "+
		"preemption: not eligible due to preemptionPolicy=Never.", w.scheduledMessage("high"))
	assert.Empty(t, w.eventsOf("Preempted"))
}

// Preemption picks a node by PDB violations, then by victim priorities, then by the number of victims, then by their
// start time.
func TestPreemptionChoosesTheNode(t *testing.T) {
	budget := &policyv1.PodDisruptionBudget{Namespace: "default", Name: "guard"}
	budget.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "guarded"}}
	guarded := func(p *corev1.Pod) { p.Labels = map[string]string{"app": "guarded"} }
	started := func(minute int) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			at := metav1.NewTime(time.Date(2025, 12, 31, 23, minute, 0, 0, time.UTC))
			p.Status.StartTime = &at
		}
	}
	for _, tc := range []struct {
		name string
		pods []*corev1.Pod // the pods running on worker-1 and worker-2
		want string
	}{
		{"fewest budgets broken, whatever the priority", []*corev1.Pod{
			makePod("a", 3000, withNodeName("worker-1"), withPriority(1), guarded), makePod("b", 3000, withNodeName("worker-2"), withPriority(50))}, "worker-2"},
		{"lowest highest priority", []*corev1.Pod{
			makePod("a", 1500, withNodeName("worker-1"), withPriority(9)), makePod("a2", 1500, withNodeName("worker-1"), withPriority(1)),
			makePod("b", 1500, withNodeName("worker-2"), withPriority(8)), makePod("b2", 1500, withNodeName("worker-2"), withPriority(8))}, "worker-2"},
		{"lowest sum of priorities", []*corev1.Pod{
			makePod("a", 2000, withNodeName("worker-1"), withPriority(8)), makePod("a2", 2000, withNodeName("worker-1"), withPriority(7)),
			makePod("b", 2000, withNodeName("worker-2"), withPriority(8)), makePod("b2", 2000, withNodeName("worker-2"), withPriority(6))}, "worker-2"},
		{"fewest victims", []*corev1.Pod{
			makePod("a", 1500, withNodeName("worker-1"), withPriority(8)), makePod("a2", 1500, withNodeName("worker-1"), withPriority(8)),
			makePod("b", 3000, withNodeName("worker-2"), withPriority(8))}, "worker-2"},
		{"latest start", []*corev1.Pod{
			makePod("a", 3000, withNodeName("worker-1"), withPriority(8), started(10)),
			makePod("b", 3000, withNodeName("worker-2"), withPriority(8), started(20))}, "worker-2"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for seed := range uint64(5) { // the first candidate node is chosen at random
				w := newFixture(t, seed, 36)
				w.putObject(budget.DeepCopy())
				w.putObject(makeNode("worker-1", "a"))
				w.putObject(makeNode("worker-2", "b"))
				for _, p := range tc.pods {
					w.putObject(p.DeepCopy())
				}
				w.runFor(time.Second)
				w.putObject(makePod("high", 3500, withPriority(100)))
				w.runFor(time.Second)
				assert.Equal(t, tc.want, w.pod("high").Status.NominatedNodeName, "seed %d", seed)
			}
		})
	}
}

// Up to v1.31, a victim whose PDB is violated determines its node's rank, even if other victims have a higher priority.
func TestPDBViolatingVictimRanksNodeUpToV131(t *testing.T) {
	budget := &policyv1.PodDisruptionBudget{Namespace: "default", Name: "guard"}
	budget.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "guarded"}}
	guarded := func(p *corev1.Pod) { p.Labels = map[string]string{"app": "guarded"} }
	// any order: each release runs in its own simulation
	for minor, want := range map[int]string{31: "worker-1", 32: "worker-2"} {
		w := newFixture(t, 1, minor)
		w.putObject(budget.DeepCopy())
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makeNode("worker-2", "b"))
		w.putObject(makePod("a", 1500, withNodeName("worker-1"), withPriority(1), guarded))
		w.putObject(makePod("a2", 1500, withNodeName("worker-1"), withPriority(50)))
		w.putObject(makePod("b", 3000, withNodeName("worker-2"), withPriority(10), guarded))
		w.runFor(time.Second)
		w.putObject(makePod("high", 3500, withPriority(100)))
		w.runFor(time.Second)
		assert.Equal(t, want, w.pod("high").Status.NominatedNodeName, "v1.%d", minor)
	}
}

// Preemption spares as many pods as possible, starting with the highest priority.
func TestPreemptionSparesHigherPriorityPods(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	for _, p := range []int32{1, 5, 9} {
		w.putObject(makePod(fmt.Sprintf("prio-%d", p), 1000, withNodeName("worker-1"), withPriority(p)))
	}
	w.runFor(time.Second)
	w.putObject(makePod("high", 2000, withPriority(100)))
	w.runFor(time.Second)
	assert.Equal(t, []string{"pod/default/prio-1"}, w.eventsOf("Preempted"))
}

func TestTerminatingVictimIsPreemptedUpToV134(t *testing.T) {
	for _, tc := range []struct{ minor, events int }{{32, 1}, {34, 1}, {35, 0}} {
		w := newFixture(t, 1, tc.minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makePod("low", 3000, withNodeName("worker-1"), func(p *corev1.Pod) {
			p.DeletionTimestamp = &metav1.Time{Time: w.kernel.WallClockTime(w.kernel.Now()).Add(time.Minute)}
		}))
		w.putObject(makePod("high", 3000, withPriority(100)))
		w.runFor(5 * time.Second)
		assert.Len(t, w.eventsOf("Preempted"), tc.events, "v1.%d", tc.minor)
		w.server.Remove(w.pod("low"))
		w.runFor(15 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("high"), "v1.%d", tc.minor)
	}
}

func TestFailedDeletionOfVictimIsReportedAsPreemption(t *testing.T) {
	w := newFixture(t, 1, 32)
	w.server.FailRequest = func(r *api.Request) error {
		if r.Verb == api.Delete {
			return errors.New("forbidden")
		}
		return nil
	}
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(makePod("low", 3000, withNodeName("worker-1")))
	w.putObject(makePod("high", 3000, withPriority(100)))
	w.runFor(5 * time.Second)
	assert.Equal(t, "0/1 nodes are available: 1 Insufficient cpu. preemption: forbidden", w.scheduledMessage("high"))
}

// Up to v1.22, a failed attempt clears the nomination only if no deletion could help on any node.
func TestFailedAttemptClearsNominationByRelease(t *testing.T) {
	fillNode := func(w *fixture) { w.putObject(makePod("higher", 3000, withNodeName("worker-1"), withPriority(200))) }
	failBinding := func(w *fixture) { w.bindError = func(string) error { return errors.New("no") } }
	removeNode := func(w *fixture) { w.server.Remove(makeNode("worker-1", "a")) }
	cordon := func(w *fixture) { w.putObject(makeNode("worker-1", "a", markCordoned)) }
	for i, tc := range []struct {
		minor    int
		obstruct func(*fixture)
		want     string
	}{
		{22, fillNode, "worker-1"},
		{22, failBinding, "worker-1"},
		{22, removeNode, "worker-1"},
		{22, cordon, ""},
		{23, fillNode, ""},
		{23, failBinding, ""},
		{23, removeNode, ""},
	} {
		w := newFixture(t, 1, tc.minor)
		w.putObject(makeNode("worker-1", "a"))
		tc.obstruct(w)
		w.runFor(time.Second)
		w.putObject(makePod("high", 3000, withPriority(100), func(p *corev1.Pod) { p.Status.NominatedNodeName = "worker-1" }))
		w.runFor(5 * time.Second)
		assert.NotEmpty(t, w.scheduledMessage("high"), "case %d", i)
		assert.Equal(t, tc.want, w.pod("high").Status.NominatedNodeName, "case %d", i)
	}
}
