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

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

func configMap(name string, uid types.UID, owners ...*corev1.ConfigMap) *corev1.ConfigMap {
	cm := &corev1.ConfigMap{Namespace: "default", Name: name, UID: uid}
	for _, owner := range owners {
		cm.OwnerReferences = append(cm.OwnerReferences, metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap",
			Name: owner.Name, UID: owner.UID})
	}
	return cm
}

// An owner was recreated with the same name while the garbage collector was not running. Dependents of the old owner
// are deleted. Dependents of the new owner, or with an additional owner, are kept.
func TestGarbageCollectorMatchesOwnersByUID(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	first := configMap("owner", "1")
	second := configMap("owner", "2")
	other := configMap("other", "3")
	for _, cm := range []*corev1.ConfigMap{second, other, configMap("of-the-first", "", first),
		configMap("of-the-second", "", second), configMap("of-two", "", first, other)} {
		b.server.Put(cm)
	}
	b.start()
	b.advanceTo(10 * time.Second)
	assert.Nil(t, b.server.Get(api.ConfigMaps, "default", "of-the-first"))
	assert.NotNil(t, b.server.Get(api.ConfigMaps, "default", "of-the-second"))
	shared := b.server.Get(api.ConfigMaps, "default", "of-two")
	require.NotNil(t, shared)
	require.Len(t, shared.GetOwnerReferences(), 1, "it belongs only to whom is there")
	assert.Equal(t, other.UID, shared.GetOwnerReferences()[0].UID)
}

// A controller's cache may still contain a deleted owner, so the controller checks with the API server before it adopts
// anything (RecheckDeletionTimestamp in pkg/controller/controller_ref_manager.go).
func TestDeletedOwnerAdoptsNothing(t *testing.T) {
	for name, c := range map[string]struct { // any order: the cases are independent
		now     func(rs *appsv1.ReplicaSet) // turns the cached owner into its live state
		adopted bool
		why     string
	}{
		"it is there":   {func(*appsv1.ReplicaSet) {}, true, ""},
		"replaced":      {func(rs *appsv1.ReplicaSet) { rs.UID = "another" }, false, "original default/web is gone"},
		"being deleted": {func(rs *appsv1.ReplicaSet) { rs.DeletionTimestamp = &metav1.Time{} }, false, "just been deleted"},
		"gone":          {func(rs *appsv1.ReplicaSet) { rs.Name = "another" }, false, ""},
	} {
		t.Run(name, func(t *testing.T) {
			b := newFixture(t, 1, "v1.36")
			owner := b.addReplicaSet("web", 1)
			now := owner.DeepCopy()
			c.now(now)
			b.server.Remove(owner)
			b.server.Put(now)
			orphan := b.addPod("orphan", "n1")
			claim := controllerRefManager[*corev1.Pod]{owner: owner, matchesSelector: func(*corev1.Pod) bool { return true }}
			b.datacenter.Machine("cp-1").StartProcess("kube-controller-manager", func(p *hardware.Process) {
				claim.manager = newManager(p, b.server.Client(p.Scope()), b.release, b.options)
				p.Go("claim", func(p *sim.Proc) {
					claimed, err := claim.adoptAndRelease(p, []*corev1.Pod{orphan})
					assert.Equal(t, c.adopted, len(claimed) == 1)
					if c.why != "" {
						assert.ErrorContains(t, err, c.why)
					}
				})
			})
			b.advanceTo(time.Second)
			require.True(t, claim.canAdoptChecked)
			assert.Equal(t, c.adopted, len(b.pod("orphan").OwnerReferences) == 1)
		})
	}
}

// db-0 runs on a dead node and is force-deleted and recreated elsewhere before its toleration expires. The new pod must
// not be evicted.
func TestEvictionTimerDoesNotApplyToRecreatedPod(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(4)
	b.addPod("db-0", "n1")
	b.start()
	b.advanceTo(30 * time.Second)
	b.crashNodes("n1")
	b.runUntil(2*time.Minute, "the timer of db-0", func() bool { return len(b.traceEventsWithReason("EvictionScheduled")) == 1 })
	b.server.Remove(b.pod("db-0"))
	b.addPod("db-0", "n2")
	b.advanceTo(10 * time.Minute)
	require.NotNil(t, b.pod("db-0"))
	assert.Nil(t, b.pod("db-0").DeletionTimestamp)
}

// A restore of etcd brings back an owner that the garbage collector has seen deleted. Its dependent may be observed first.
func TestRestoredDependentOfARestoredOwnerIsKept(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	owner := configMap("owner", "1")
	dependent := configMap("dependent", "2", owner)
	b.server.Put(owner)
	b.server.Put(dependent)
	b.start()
	b.advanceTo(10 * time.Second)
	b.server.Remove(owner)
	b.advanceTo(20 * time.Second)
	require.Nil(t, b.server.Get(api.ConfigMaps, "default", "dependent"))

	b.server.Put(dependent)
	b.server.Put(owner)
	b.advanceTo(30 * time.Second)
	require.NotNil(t, b.server.Get(api.ConfigMaps, "default", "dependent"))

	b.server.Remove(owner)
	b.advanceTo(40 * time.Second)
	b.server.Put(dependent)
	b.advanceTo(50 * time.Second)
	assert.Nil(t, b.server.Get(api.ConfigMaps, "default", "dependent"), "without its owner, it is deleted")
}
