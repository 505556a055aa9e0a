package controllers

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// A pod on a deleted node is removed after 40s to 80s: up to 20s to detect the missing node, a 40s quarantine, and up
// to 20s until the next collection.
func TestPodGCDeletesOrphansAfterTheQuarantine(t *testing.T) {
	for seed := range uint64(5) {
		b := newFixture(t, seed, "v1.36")
		b.addNodes(3)
		b.addPod("bare", "n1")
		b.start()
		b.advanceTo(time.Minute + time.Duration(seed)*4*time.Second)
		deleted := b.kernel.Now().Duration()
		b.crashNodes("n1")
		b.server.Remove(b.node("n1"))
		gone := b.runUntil(4*time.Minute, "end of the pod", func() bool { return b.pod("bare") == nil })
		assert.True(t, gone-deleted >= 40*time.Second && gone-deleted <= 81*time.Second, "%s", gone-deleted)
		failed := slices.ContainsFunc(b.server.WriteRequests, func(r *api.Request) bool {
			pod, ok := r.Object.(*corev1.Pod)
			return ok && pod.Status.Phase == corev1.PodFailed && podCondition(pod,
				corev1.DisruptionTarget).Reason == "DeletionByPodGC"
		})
		assert.True(t, failed, "it is marked Failed before it is deleted")
	}
}

func TestOutOfServiceTaintForceDeletesTerminatingPods(t *testing.T) {
	b := newFixture(t, 6, "v1.36")
	b.addNodes(4)
	b.addPod("bare", "n1")
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.advanceTo(8 * time.Minute)
	require.NotNil(t, b.pod("bare").DeletionTimestamp)
	node := b.node("n1").DeepCopy()
	node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: corev1.TaintNodeOutOfService,
		Effect: corev1.TaintEffectNoExecute})
	b.server.Put(node)
	b.advanceTo(8*time.Minute + 21*time.Second)
	assert.Nil(t, b.pod("bare"))
}

// While a node is Ready, its kubelet terminates the pods. The out-of-service taint alone does not force-delete them.
func TestOutOfServiceTaintOnReadyNodeDoesNotForceDelete(t *testing.T) {
	b := newFixture(t, 6, "v1.36")
	b.addNodes(2)
	b.addPod("bare", "n1")
	b.start()
	b.advanceTo(10 * time.Second)
	node := b.node("n1").DeepCopy()
	node.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeOutOfService, Effect: corev1.TaintEffectNoExecute}}
	b.server.Put(node)
	b.advanceTo(2 * time.Minute)
	require.NotNil(t, b.pod("bare"))
	assert.NotNil(t, b.pod("bare").DeletionTimestamp, "it does not tolerate the taint")
}

// The pod garbage collector keeps the newest terminated pods, up to --terminated-pod-gc-threshold.
func TestOldestTerminatedPodsAreDeletedAboveThreshold(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.options.TerminatedPodGCThreshold = 2
	b.addNodes(1)
	b.addPod("runs", "n1")
	for i, name := range []string{"d", "c", "b", "a"} {
		b.advanceTo(time.Duration(i+1) * time.Second)
		pod := b.addPod(name, "n1").DeepCopy()
		pod.Status.Phase = corev1.PodSucceeded
		b.server.Put(pod)
	}
	b.start()
	b.advanceTo(time.Minute)
	assert.Equal(t, "a b runs", podNames(b.pods()))
}

// Deleting a Deployment promptly deletes its ReplicaSets and their pods. Deleting a Node deletes its Lease.
func TestDependentsAreDeletedWithTheirOwners(t *testing.T) {
	b := newFixture(t, 7, "v1.36")
	nodes := b.addNodes(3)
	b.addDeployment("web", 3, appsv1.RollingUpdateDeploymentStrategyType)
	b.server.Put(&coordinationv1.Lease{Namespace: "kube-node-lease", Name: "owned",
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: "n3", UID: "uid-n3"}}})
	b.runNewPods(nodes...)
	b.start()
	b.advanceTo(20 * time.Second)
	require.Equal(t, 3, len(b.pods()))
	b.server.Remove(b.deployment("web"))
	b.crashNodes("n3")
	b.server.Remove(b.node("n3"))
	b.advanceTo(25 * time.Second)
	assert.Empty(t, b.server.List(api.ReplicaSets))
	assert.Nil(t, b.server.Get(api.Leases, "kube-node-lease", "owned"))
	stuck := b.pods() // the pod on the dead node remains until PodGC deletes it
	require.LessOrEqual(t, len(stuck), 1)
}

// --cascade=orphan leaves the pods running. Foreground deletion keeps the owner until its pods are gone.
func TestOrphanAndForegroundDeletion(t *testing.T) {
	b := newFixture(t, 8, "v1.36")
	nodes := b.addNodes(3)
	b.addReplicaSet("orphaning", 2)
	b.addReplicaSet("foreground", 2)
	b.runNewPods(nodes...)
	b.start()
	b.advanceTo(20 * time.Second)
	client := b.server.Client(b.kernel.Root())
	b.kernel.Root().Go("kubectl", func(p *sim.Proc) {
		for name, policy := range map[string]metav1.DeletionPropagation{ // any order: the two ReplicaSets are independent
			"orphaning": metav1.DeletePropagationOrphan, "foreground": metav1.DeletePropagationForeground} {
			err := api.DeleteObject[*appsv1.ReplicaSet](p, client, api.Key{Namespace: "default", Name: name},
				api.DeleteOptions{PropagationPolicy: &policy})
			assert.NoError(t, err)
		}
	})
	b.advanceTo(20*time.Second + 100*time.Millisecond)
	assert.NotNil(t, b.server.Get(api.ReplicaSets, "default", "foreground"), "it waits for its pods")
	b.advanceTo(30 * time.Second)
	assert.Empty(t, b.server.List(api.ReplicaSets))
	left := b.pods()
	require.Len(t, left, 2)
	for _, pod := range left {
		assert.Equal(t, "orphaning", pod.Labels["app"])
		assert.Empty(t, pod.OwnerReferences)
	}
}
