package controllers

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"ksim/sim/api"
)

// newVolumeFixture starts the controllers with the StorageClass standard.
func newVolumeFixture(t *testing.T, provisioner string) *controllerFixture {
	b := newFixture(t, 1, "v1.36")
	b.server.Put(&storagev1.StorageClass{Name: "standard", Provisioner: provisioner})
	b.start()
	b.letControllersReact()
	return b
}

// addClaim creates the claim data.
func (f *controllerFixture) addClaim() *corev1.PersistentVolumeClaim {
	return f.server.Put(&corev1.PersistentVolumeClaim{Namespace: "default", Name: "data",
		Spec: corev1.PersistentVolumeClaimSpec{StorageClassName: new("standard")}}).(*corev1.PersistentVolumeClaim)
}

// addVolume creates or overwrites the volume disk.
func (f *controllerFixture) addVolume(claimRef *corev1.ObjectReference) {
	f.server.Put(&corev1.PersistentVolume{Name: "disk",
		Spec:   corev1.PersistentVolumeSpec{StorageClassName: "standard", ClaimRef: claimRef},
		Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeAvailable}})
}

func (f *controllerFixture) onlyClaim() *corev1.PersistentVolumeClaim {
	claims := f.server.List(api.PersistentVolumeClaims)
	require.Len(f.t, claims, 1)
	return claims[0].(*corev1.PersistentVolumeClaim)
}

func (f *controllerFixture) onlyVolume() *corev1.PersistentVolume {
	volumes := f.server.List(api.PersistentVolumes)
	require.Len(f.t, volumes, 1)
	return volumes[0].(*corev1.PersistentVolume)
}

// freezeCache keeps the informer of one resource from seeing changes until FailRequest is reset.
func (f *controllerFixture) freezeCache(resource *api.Resource) {
	f.failRequests(func(r *api.Request) bool {
		return r.Resource == resource && (r.Verb == api.List || r.Verb == api.Watch)
	})
	f.server.BreakWatches(errors.New("connection reset"))
	f.letControllersReact()
}

func TestVolumeIsReleasedOnlyIfTheAPIServerLacksItsClaim(t *testing.T) {
	b := newVolumeFixture(t, api.NoProvisioner)
	b.freezeCache(api.PersistentVolumeClaims)
	claim := b.addClaim()
	b.addVolume(api.ClaimReference(claim))
	b.advanceTo(time.Minute)
	assert.Equal(t, corev1.VolumeAvailable, b.onlyVolume().Status.Phase)
	b.server.Remove(claim)
	b.advanceTo(time.Minute + pvResyncPeriod + time.Second)
	assert.Equal(t, corev1.VolumeReleased, b.onlyVolume().Status.Phase)
}

func TestVolumeIsReleasedIfItsClaimIsReplacedUnwatched(t *testing.T) {
	b := newVolumeFixture(t, api.NoProvisioner)
	b.addVolume(nil)
	claim := b.addClaim()
	b.letControllersReact()
	require.Equal(t, corev1.VolumeBound, b.onlyVolume().Status.Phase)
	b.freezeCache(api.PersistentVolumeClaims)
	b.server.Remove(claim)
	b.addClaim()
	b.server.FailRequest = nil
	b.advanceTo(2 * time.Minute)
	assert.Equal(t, corev1.VolumeReleased, b.onlyVolume().Status.Phase)
}

func TestClaimIsNotLostWhileTheCacheLacksItsNewVolume(t *testing.T) {
	b := newVolumeFixture(t, "ebs.csi.aws.com")
	b.freezeCache(api.PersistentVolumes)
	b.addClaim()
	b.advanceTo(time.Minute)
	assert.Equal(t, corev1.ClaimBound, b.onlyClaim().Status.Phase)
	b.server.Remove(b.onlyVolume())
	b.advanceTo(time.Minute + pvResyncPeriod + time.Second)
	assert.Equal(t, corev1.ClaimLost, b.onlyClaim().Status.Phase)
}

func TestBoundClaimFollowsChangesToItsVolume(t *testing.T) {
	b := newVolumeFixture(t, api.NoProvisioner)
	b.addVolume(nil)
	b.addClaim()
	b.letControllersReact()
	check := func(claim corev1.PersistentVolumeClaimPhase, volume corev1.PersistentVolumePhase, after string) {
		b.letControllersReact()
		assert.Equal(t, claim, b.onlyClaim().Status.Phase, after)
		assert.Equal(t, volume, b.onlyVolume().Status.Phase, after)
	}
	b.addVolume(nil)
	check(corev1.ClaimBound, corev1.VolumeBound, "the claimRef was removed")
	b.server.Remove(b.onlyVolume())
	b.letControllersReact()
	require.Equal(t, corev1.ClaimLost, b.onlyClaim().Status.Phase)
	b.addVolume(nil)
	check(corev1.ClaimBound, corev1.VolumeBound, "the volume was created again")
	b.addVolume(&corev1.ObjectReference{Namespace: "default", Name: "other"})
	check(corev1.ClaimLost, corev1.VolumeAvailable, "the volume was reserved for another claim")
}

func TestFailedBindingIsRetriedWithinTheResyncPeriod(t *testing.T) {
	b := newVolumeFixture(t, api.NoProvisioner)
	attempts := b.failRequests(func(r *api.Request) bool { return r.Verb == api.Update && r.Resource == api.PersistentVolumes })
	b.addVolume(nil)
	b.addClaim()
	b.advanceTo(10 * time.Minute)
	assert.InDelta(t, 15, slices.Max(secondsBetween(*attempts)), 1)
}

func TestReleasedVolumeWaitsForItsProvisioner(t *testing.T) {
	b := newVolumeFixture(t, "rancher.io/local-path")
	b.addNodes(1)
	provisioner := b.addPod("provisioner", "n1").DeepCopy()
	provisioner.Spec.Containers = []corev1.Container{{Image: "rancher/local-path-provisioner"}}
	b.server.Put(provisioner)
	claim := b.addClaim()
	b.letControllersReact()
	b.server.Remove(provisioner)
	b.server.Remove(claim)
	b.advanceTo(time.Minute)
	assert.Equal(t, corev1.VolumeReleased, b.onlyVolume().Status.Phase)
	b.server.Put(provisioner)
	b.advanceTo(time.Minute + pvResyncPeriod + time.Second)
	assert.Empty(t, b.server.List(api.PersistentVolumes))
}
