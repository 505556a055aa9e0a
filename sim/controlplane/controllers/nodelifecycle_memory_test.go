package controllers

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// A status update without a Lease renewal makes the controller forget the Lease, so the old Lease counts as a heartbeat
// again in the next pass. A node that dies after such an update is detected up to five seconds later.
func TestLeaseCountsAgainAfterStatusUpdate(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(4)
	b.start()
	b.advanceTo(30 * time.Second)
	b.kubeletScopes["n1"].Kill("crash")
	b.advanceTo(37 * time.Second) // the controller has seen the last Lease renewal by now
	node := b.node("n1").DeepCopy()
	stamp := metav1.NewTime(b.kernel.WallClockTime(b.kernel.Now()))
	for i := range node.Status.Conditions {
		node.Status.Conditions[i].LastHeartbeatTime = stamp
	}
	b.server.Put(node)
	seen := 40 * time.Second // the monitoring pass that sees the status update
	unknown := b.runUntil(3*time.Minute, "Unknown", func() bool { return nodeReadyStatus(b.node("n1")) == corev1.ConditionUnknown })
	assert.InDelta(t, 55, (unknown - seen).Seconds(), 0.2, "50 s after the tick after that")
}

// The controller keeps the health record of a deleted node. A node that is manually recreated with the same name and
// posts no status therefore gets no startup grace period.
func TestRecreatedNodeInheritsOldHealthRecord(t *testing.T) {
	b := newFixture(t, 2, "v1.36")
	b.addNodes(4)
	b.start()
	b.advanceTo(30 * time.Second)
	b.kubeletScopes["n1"].Kill("crash")
	b.advanceTo(36 * time.Second)
	b.server.Remove(b.node("n1"))
	b.advanceTo(3 * time.Minute)
	require.Len(t, b.traceEventsWithReason("RemovingNode"), 1)
	stamp := metav1.NewTime(b.kernel.WallClockTime(b.kernel.Now()))
	add := func(name string) {
		b.server.Put(&corev1.Node{Name: name, UID: types.UID("new-" + name),
			CreationTimestamp: stamp})
	}
	add("n1")
	add("n9") // a node that the controller has never seen
	lost := func(name string) func() bool {
		return func() bool { c := nodeCondition(b.node(name), corev1.NodeReady); return c != nil }
	}
	assert.Less(t, b.runUntil(5*time.Minute, "n1", lost("n1")), 3*time.Minute+6*time.Second)
	assert.InDelta(t, 242.5, b.runUntil(5*time.Minute, "n9", lost("n9")).Seconds(), 3)
}

// New taints are appended after the existing ones. A taint that already exists gets a new timestamp.
func TestTaintsAreAppended(t *testing.T) {
	b := newFixture(t, 3, "v1.36")
	b.addNodes(4)
	node := b.node("n1").DeepCopy()
	node.Spec.Taints = []corev1.Taint{{Key: "dedicated", Value: "db", Effect: corev1.TaintEffectNoSchedule}}
	b.server.Put(node)
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.advanceTo(3 * time.Minute)
	var got []string
	for _, taint := range b.node("n1").Spec.Taints {
		got = append(got, taint.Key+":"+string(taint.Effect))
	}
	assert.Equal(t, []string{"dedicated:NoSchedule", "node.kubernetes.io/unreachable:NoSchedule",
		"node.kubernetes.io/unreachable:NoExecute"}, got)
}

// Nodes are excluded from their zone's counts by label since v1.19, and by a master-like name up to v1.20.
func TestNodesExcludedFromDisruptionChecks(t *testing.T) {
	label := map[string]string{"node.kubernetes.io/exclude-disruption": ""}
	for _, c := range []struct {
		minor  int
		name   string
		labels map[string]string
		want   bool
	}{
		{18, "worker-1", label, false}, {19, "worker-1", label, true}, {36, "worker-1", label, true},
		{12, "k8s-master", nil, true}, {20, "master-abc", nil, true}, {20, "master-1", nil, false},
		{21, "k8s-master", nil, false}, {36, "worker-1", nil, false},
	} {
		nc := &nodeLifecycleController{manager: &manager{release: api.ReleaseOf(c.minor)}}
		node := &corev1.Node{Name: c.name, Labels: c.labels}
		assert.Equal(t, c.want, nc.isExcludedFromDisruption(node), "%s in v1.%d", c.name, c.minor)
	}
}

// Up to v1.18, a taint that is manually removed from a lost node stays removed. Later releases add it again.
func TestTaintRemovedFromLostNodeIsRestored(t *testing.T) {
	// any order: the runs are independent
	for version, back := range map[string]bool{"v1.18": false, "v1.19": true, "v1.36": true} {
		b := newFixture(t, 4, version)
		b.addNodes(4)
		b.start()
		b.advanceTo(30 * time.Second)
		b.crashNodes("n1")
		b.advanceTo(3 * time.Minute)
		node := b.node("n1").DeepCopy()
		require.Len(t, node.Spec.Taints, 2)
		node.Spec.Taints = node.Spec.Taints[:1]
		b.server.Put(node)
		b.advanceTo(4 * time.Minute)
		assert.Equal(t, back, hasTaint(b.node("n1"), corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute), version)
	}
}

// A DisruptionTarget condition is reset after two minutes if the pod was not deleted.
func TestStaleDisruptionTargetIsReset(t *testing.T) {
	b := newFixture(t, 5, "v1.36")
	b.addNodes(1)
	b.start()
	b.advanceTo(10 * time.Second)
	pod := b.addPod("bare", "n1").DeepCopy()
	setPodCondition(pod, corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue,
		Reason: "EvictionByEvictionAPI", LastTransitionTime: metav1.NewTime(b.kernel.WallClockTime(b.kernel.Now()))})
	b.server.Put(pod)
	target := func() corev1.ConditionStatus { return podCondition(b.pod("bare"), corev1.DisruptionTarget).Status }
	b.advanceTo(128 * time.Second)
	assert.Equal(t, corev1.ConditionTrue, target())
	b.advanceTo(132 * time.Second)
	assert.Equal(t, corev1.ConditionFalse, target())
}

// Labels determine pod ownership: a pod that stops matching is released and replaced, and a matching orphan is adopted.
func TestReplicaSetReleasesAndAdopts(t *testing.T) {
	b := newFixture(t, 6, "v1.36")
	nodes := b.addNodes(2)
	b.addReplicaSet("web", 2)
	b.runNewPods(nodes...)
	b.start()
	b.advanceTo(10 * time.Second)
	require.Len(t, b.pods(), 2)
	suspect := b.pods()[0].DeepCopy()
	suspect.Labels = map[string]string{"app": "suspect"}
	b.server.Put(suspect)
	b.advanceTo(20 * time.Second)
	require.Len(t, b.pods(), 3)
	assert.Empty(t, b.pod(suspect.Name).OwnerReferences)
	back := b.pod(suspect.Name).DeepCopy()
	back.Labels = map[string]string{"app": "web"}
	b.server.Put(back)
	b.advanceTo(30 * time.Second)
	assert.Len(t, b.pods(), 2, "one too many now")
	for _, pod := range b.pods() {
		assert.Equal(t, "web", pod.OwnerReferences[0].Name)
	}
}

// An old ReplicaSet is not scaled down further while its status still counts pods that are being deleted.
func TestRolloutWaitsForTheStatusOfAScaledDownSet(t *testing.T) {
	b := newFixture(t, 7, "v1.36")
	b.start()
	b.advanceTo(time.Second)
	set := func(spec, available int32) *appsv1.ReplicaSet {
		rs := b.addReplicaSet("web", spec).DeepCopy()
		rs.Status.Replicas, rs.Status.AvailableReplicas = available, available
		return rs
	}
	four := int32(4)
	r := &rollout{deploymentController: &deploymentController{manager: &manager{release: b.release}},
		deployment:    &appsv1.Deployment{Spec: appsv1.DeploymentSpec{Replicas: &four}},
		newReplicaSet: set(2, 2), oldReplicaSets: []*appsv1.ReplicaSet{set(3, 4)}}
	changed, err := r.reconcileOldReplicaSets(nil) // a nil process is safe, because no write is expected
	assert.False(t, changed)
	assert.NoError(t, err)
}
