package scheduler

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// An unschedulable pod is retried, after its backoff, when a cluster event may have made it schedulable. Otherwise it
// is retried after 5 minutes.

func TestPodIsRetriedWhenNodeIsUncordoned(t *testing.T) {
	for _, minor := range []int{20, 31, 36} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a", markCordoned))
		w.putObject(makePod("web-1", 100))
		w.runFor(20 * time.Second)
		require.Empty(t, w.nodeOf("web-1"))
		w.updateObject(makeNode("worker-1", "a"))
		w.runFor(3 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("web-1"), "v1.%d", minor)
	}
}

func TestPodIsRetriedWhenTaintIsRemoved(t *testing.T) {
	for _, minor := range []int{20, 31, 36} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a", withTaint("node.kubernetes.io/unreachable", corev1.TaintEffectNoSchedule)))
		w.putObject(makePod("web-1", 100))
		w.runFor(20 * time.Second)
		require.Empty(t, w.nodeOf("web-1"))
		w.updateObject(makeNode("worker-1", "a"))
		w.runFor(3 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("web-1"), "v1.%d", minor)
	}
}

func TestPodIsRetriedWhenAnotherPodIsDeleted(t *testing.T) {
	for _, minor := range []int{20, 31, 36} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makePod("big", 3500, withNodeName("worker-1")))
		w.putObject(makePod("web-1", 1000))
		w.runFor(20 * time.Second)
		require.Empty(t, w.nodeOf("web-1"))
		w.server.Remove(w.pod("big"))
		w.runFor(3 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("web-1"), "v1.%d", minor)
	}
}

// Any change to a node's taints, even a new taint, requeues a pod that node affinity rejected. This was observed on a
// real v1.36 cluster, where a pod that could never fit got a FailedScheduling Event for every taint added or removed.
func TestAnyTaintChangeRequeuesPodRejectedByNodeAffinity(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.addReferenceClusterNodes()
	w.putObject(makePod("nowhere", 0, withNodeSelector("nobody", "here")))
	w.runFor(60 * time.Second)
	require.Len(t, w.failureTimes("nowhere"), 1)
	w.updateObject(makeNode("worker-3", "c", withTaint("dedicated", corev1.TaintEffectNoSchedule)))
	w.runFor(2 * time.Second)
	require.Len(t, w.failureTimes("nowhere"), 2)
	assert.Contains(t, w.scheduledMessage("nowhere"), "2 node(s) had untolerated taint(s), 3 node(s) didn't match")
	w.updateObject(makeNode("worker-3", "c"))
	w.runFor(5 * time.Second)
	assert.Len(t, w.failureTimes("nowhere"), 3)
}

func TestQueueingHintsIgnoreIrrelevantChanges(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(makePod("there", 3500, withNodeName("worker-1")))
	w.putObject(makePod("web-1", 1000))
	w.runFor(20 * time.Second)
	require.Len(t, w.failureTimes("web-1"), 1)
	labelled := makeNode("worker-1", "a")
	labelled.Labels["disk"] = "ssd"
	w.updateObject(labelled) // a label change cannot help a pod that needs more CPU
	w.runFor(20 * time.Second)
	assert.Len(t, w.failureTimes("web-1"), 1)
	smaller := makeNode("worker-1", "a")
	smaller.Status.Allocatable[corev1.ResourcePods] = labelled.Status.Allocatable[corev1.ResourceCPU]
	w.updateObject(smaller)
	w.runFor(20 * time.Second)
	assert.Len(t, w.failureTimes("web-1"), 1)
}

func TestPodAffinityIsSatisfiedByLaterPod(t *testing.T) {
	for _, minor := range []int{31, 36} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makePod("follower", 100, func(p *corev1.Pod) {
			p.Labels = map[string]string{"app": "follower"}
			p.Spec.Affinity = &corev1.Affinity{PodAffinity: &corev1.PodAffinity{
				RequiredDuringSchedulingIgnoredDuringExecution: []corev1.PodAffinityTerm{{
					LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
					TopologyKey:   corev1.LabelHostname}}}}
		}))
		w.runFor(20 * time.Second)
		require.Contains(t, w.scheduledMessage("follower"), "1 node(s) didn't match pod affinity rules")
		w.putObject(makePod("web-1", 100))
		w.runFor(15 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("follower"), "v1.%d", minor)
	}
}

// Without cluster events, an unschedulable pod is retried by the flush, which runs every 30s, once it has waited for
// more than 5 minutes (60s up to v1.23).
func TestFlushOfUnschedulablePods(t *testing.T) {
	for _, tc := range []struct {
		minor int
		next  float64
	}{{20, 60}, {23, 60}, {24, 300}, {36, 300}} {
		w := newFixture(t, 1, tc.minor)
		w.addReferenceClusterNodes()
		w.runFor(10 * time.Second)
		w.putObject(makePod("nowhere", 0, withNodeSelector("nobody", "here")))
		w.runFor(11 * time.Minute)
		at := w.failureTimes("nowhere")
		require.GreaterOrEqual(t, len(at), 2, "v1.%d", tc.minor)
		assert.InDelta(t, 10, at[0], 0.1)
		assert.InDelta(t, at[0]+tc.next+15, at[1], 15.1, "v1.%d", tc.minor)
		assert.InDelta(t, 0, int64(at[1]+0.5)%30, 1, "upstream looks each 30 s from its start")
		for i := 2; i < len(at); i++ {
			assert.InDelta(t, at[1]-at[0]-15, at[i]-at[i-1]-15, 31, "v1.%d", tc.minor)
		}
	}
}

// Consecutive rejections back off for 1, 2, 4, 8, 10 and 10 seconds, provided that the scheduler does not pop pods from
// the backoff queue early.
func TestBackoffDoublesToTenSeconds(t *testing.T) {
	w := newFixture(t, 1, 31)
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(makePod("there", 3500, withNodeName("worker-1")))
	w.putObject(makePod("web-1", 1000))
	stop := w.kernel.Now().Add(60 * time.Second)
	n := 0
	for w.kernel.Now() < stop { // delete another pod every 100ms to trigger requeues
		name := "passing"
		w.putObject(makePod(name, 1, withNodeName("worker-1")))
		w.runFor(50 * time.Millisecond)
		w.server.Remove(w.pod(name))
		w.runFor(50 * time.Millisecond)
		n++
	}
	at := w.failureTimes("web-1")
	require.Greater(t, len(at), 5)
	for i, want := range []float64{1, 2, 4, 8, 10, 10} {
		if i+1 < len(at) {
			assert.InDelta(t, want+0.5, at[i+1]-at[i], 0.7, "wait %d", i)
		}
	}
}

// Since v1.33, an idle scheduler pops pods from the backoff queue early.
func TestIdleSchedulerDoesNotWaitForBackoffs(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(makePod("there", 3500, withNodeName("worker-1")))
	w.putObject(makePod("passing", 1, withNodeName("worker-1")))
	w.runFor(time.Second)
	w.putObject(makePod("web-1", 1000))
	w.runFor(100 * time.Millisecond)
	w.server.Remove(w.pod("passing"))
	w.runFor(100 * time.Millisecond)
	assert.Len(t, w.failureTimes("web-1"), 2)
}

func TestGatedPodWaitsForItsGates(t *testing.T) {
	for _, minor := range []int{31, 36} {
		w := newFixture(t, 1, minor)
		w.addReferenceClusterNodes()
		w.putObject(makePod("gated", 100, func(p *corev1.Pod) {
			p.Spec.SchedulingGates = []corev1.PodSchedulingGate{{Name: "example.com/wait"}}
		}))
		w.runFor(20 * time.Minute)
		require.Empty(t, w.nodeOf("gated"))
		require.Empty(t, w.failureTimes("gated"))
		free := w.pod("gated").DeepCopy()
		free.Spec.SchedulingGates = nil
		w.updateObject(free)
		w.runFor(time.Second)
		assert.NotEmpty(t, w.nodeOf("gated"), "v1.%d", minor)
	}
}

func TestUnboundClaimKeepsAPodPending(t *testing.T) {
	w := newFixture(t, 1, 36)
	w.addReferenceClusterNodes()
	w.putObject(makePod("db-0", 100, func(p *corev1.Pod) {
		p.Spec.Volumes = []corev1.Volume{{Name: "data",
			PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data-db-0"}}}
	}))
	w.runFor(time.Second)
	assert.Equal(t, `0/5 nodes are available: persistentvolumeclaim "data-db-0" not found. no new claims to deallocate, `+
		`preemption: 0/5 nodes are available: 5 Preemption is not helpful for scheduling.`, w.scheduledMessage("db-0"))
	claim := &corev1.PersistentVolumeClaim{Namespace: "default", Name: "data-db-0"}
	w.putObject(claim)
	w.runFor(12 * time.Second)
	assert.Contains(t, w.scheduledMessage("db-0"), "0/5 nodes are available: pod has unbound immediate PersistentVolumeClaims.")
	bound := w.server.Get(api.PersistentVolumeClaims, "default", "data-db-0").(*corev1.PersistentVolumeClaim).DeepCopy()
	bound.Spec.VolumeName, bound.Status.Phase = "pv-1", corev1.ClaimBound
	w.updateObject(bound)
	w.runFor(12 * time.Second)
	assert.NotEmpty(t, w.nodeOf("db-0"))
}
