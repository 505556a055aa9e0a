package controllers

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// addPodWithVolume creates the running pod db on n1, with a claim that is bound to the CSI volume disk.
func (f *controllerFixture) addPodWithVolume() {
	f.server.Put(&corev1.PersistentVolume{Name: "disk", Spec: corev1.PersistentVolumeSpec{
		ClaimRef:               &corev1.ObjectReference{Namespace: "default", Name: "data"},
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{Driver: "csi.example.com"}}}})
	f.server.Put(&corev1.PersistentVolumeClaim{Namespace: "default", Name: "data",
		Spec: corev1.PersistentVolumeClaimSpec{VolumeName: "disk"}})
	pod := f.addPod("db", "n1").DeepCopy()
	pod.Spec.Volumes = []corev1.Volume{{Name: "data",
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	f.server.Put(pod)
}

// newAttachedFixture returns a fixture at 30s, in which the volume of addPodWithVolume is attached.
func newAttachedFixture(t *testing.T, version string) *controllerFixture {
	b := newFixture(t, 1, version)
	b.addNodes(3)
	b.addPodWithVolume()
	b.start()
	b.advanceTo(30 * time.Second)
	require.False(t, b.detached())
	return b
}

func (f *controllerFixture) detached() bool { return len(f.server.List(api.VolumeAttachments)) == 0 }

func TestVolumeIsDetachedAtOnceAfterTheKubeletStopsThePod(t *testing.T) {
	b := newAttachedFixture(t, "v1.36")
	pod := b.pod("db").DeepCopy()
	pod.Status.Phase = corev1.PodSucceeded
	b.server.Remove(b.server.Put(pod))
	b.advanceTo(30200 * time.Millisecond)
	assert.True(t, b.detached())
}

func TestForcedDeletionOnLiveNodeDetachesAtNextHeartbeat(t *testing.T) {
	b := newAttachedFixture(t, "v1.36")
	b.server.Remove(b.pod("db"))
	b.runUntil(41*time.Second, "detach", b.detached)
	assert.Greater(t, b.lastLeaseRenewalByNode["n1"], 30*time.Second)
	assert.Empty(t, b.traceEventsWithReason("DetachWaits"))
}

func TestStatusUpdateCountsAsHeartbeatForDetach(t *testing.T) {
	b := newAttachedFixture(t, "v1.36")
	b.crashNodes("n1")
	b.server.Remove(b.pod("db"))
	b.advanceTo(35 * time.Second)
	require.False(t, b.detached())
	b.postNodeReadyStatus("n1")
	b.runUntil(36*time.Second, "detach", b.detached)
}

func TestForcedDeletionOnDeadButReadyNodeWaitsSixMinutes(t *testing.T) {
	b := newAttachedFixture(t, "v1.36")
	b.crashNodes("n1")
	b.advanceTo(40 * time.Second)
	b.server.Remove(b.pod("db"))
	assert.InDelta(t, 400, b.runUntil(10*time.Minute, "detach", b.detached).Seconds(), 1)
}

// The taint replaces another one here, so the number of taints stays the same.
func TestOutOfServiceTaintDetachesSinceV126(t *testing.T) {
	for version, want := range map[string]bool{"v1.25": false, "v1.26": true} {
		b := newAttachedFixture(t, version)
		b.crashNodes("n1")
		node := b.node("n1").DeepCopy()
		node.Spec.Taints = []corev1.Taint{{Key: "example.com/broken", Effect: corev1.TaintEffectNoSchedule}}
		b.server.Put(node)
		b.advanceTo(2 * time.Minute)
		b.server.Remove(b.pod("db"))
		b.advanceTo(130 * time.Second)
		node = b.node("n1").DeepCopy()
		require.Equal(t, "example.com/broken", node.Spec.Taints[0].Key)
		node.Spec.Taints[0].Key = corev1.TaintNodeOutOfService
		b.server.Put(node)
		b.advanceTo(131 * time.Second)
		assert.Equal(t, want, b.detached(), version)
	}
}

func TestFailedAttachBacksOffAndRecordsAnEvent(t *testing.T) {
	b := newFixture(t, 1, "v1.36")
	b.addNodes(1)
	b.addPodWithVolume()
	pod := b.pod("db")
	b.server.Remove(pod)
	b.start()
	b.advanceTo(5 * time.Second) // the claim no longer changes
	attempts := b.failRequests(createRequestMatcher(api.VolumeAttachments))
	b.server.Put(pod)
	b.advanceTo(10 * time.Minute)
	assert.InDeltaSlice(t, []float64{0.5, 1, 2, 4, 8, 16, 32, 64, 122, 122, 122}, secondsBetween(*attempts), 0.1)
	events := b.traceEventsWithReason("FailedAttachVolume")
	require.NotEmpty(t, events)
	assert.Contains(t, events[0].Message, `AttachVolume.Attach failed for volume "disk" : `)
}
