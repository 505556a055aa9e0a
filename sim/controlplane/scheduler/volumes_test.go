package scheduler

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/utils/ptr"

	"ksim/sim/api"
)

// newClaimFixture returns a cluster with the node worker-1, and a claim that is not stored yet. The claim's class waits for
// the first consumer. No volume controller runs.
func newClaimFixture(t *testing.T, minor int) (*fixture, *corev1.PersistentVolumeClaim) {
	w := newFixture(t, 1, minor)
	w.putObject(makeNode("worker-1", "a"))
	w.putObject(&storagev1.StorageClass{Name: "slow", Provisioner: "example.com/slow",
		VolumeBindingMode: ptr.To(storagev1.VolumeBindingWaitForFirstConsumer)})
	claim := &corev1.PersistentVolumeClaim{Namespace: "default", Name: "data"}
	claim.Spec.StorageClassName = new("slow")
	return w, claim
}

func withDataClaim(p *corev1.Pod) {
	p.Spec.Volumes = []corev1.Volume{{Name: "data",
		PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}}
}

func makeVolume() *corev1.PersistentVolume {
	return &corev1.PersistentVolume{Name: "pv-1", Spec: corev1.PersistentVolumeSpec{StorageClassName: "slow"},
		Status: corev1.PersistentVolumeStatus{Phase: corev1.VolumeAvailable}}
}

func TestPodWaitsUntilClaimThatNamesAVolumeIsBound(t *testing.T) {
	for _, markBound := range []func(*corev1.PersistentVolumeClaim){
		func(c *corev1.PersistentVolumeClaim) {
			c.Annotations = map[string]string{api.BindCompletedAnnotation: "yes"}
		},
		func(c *corev1.PersistentVolumeClaim) { c.Status.Phase = corev1.ClaimBound },
	} {
		w, claim := newClaimFixture(t, 36)
		claim.Spec.VolumeName = "pv-1"
		w.putObject(claim)
		w.putObject(makeVolume())
		w.putObject(makePod("db", 100, withDataClaim))
		w.runFor(5 * time.Second)
		assert.Contains(t, w.scheduledMessage("db"), "pod has unbound immediate PersistentVolumeClaims")
		markBound(claim)
		w.putObject(claim)
		w.runFor(15 * time.Second)
		assert.Equal(t, "worker-1", w.nodeOf("db"))
	}
}

func TestWaitForVolumesEndsWhenItIsPointless(t *testing.T) {
	setAnnotations := func(annotations map[string]string) func(*fixture) {
		return func(w *fixture) {
			claim := w.server.Get(api.PersistentVolumeClaims, "default", "data").(*corev1.PersistentVolumeClaim).DeepCopy()
			claim.Annotations = annotations
			w.putObject(claim)
		}
	}
	for _, tc := range []struct {
		minor     int
		hasVolume bool
		change    func(*fixture)
		want      string
	}{
		{34, false, func(w *fixture) { w.server.Remove(w.pod("db")) }, `pod does not exist any more: pod "db" not found`},
		{36, false, func(w *fixture) { w.server.Remove(makeNode("worker-1", "a")) },
			`failed to get node "worker-1": node "worker-1" not found`},
		{36, false, setAnnotations(nil), `selectedNode annotation reset for PVC "data"`},
		{36, false, setAnnotations(map[string]string{"other": "stays"}), `provisioning failed for PVC "data"`},
		{36, true, func(w *fixture) { w.putObject(makeVolume()) }, `ClaimRef got reset for pv "pv-1"`},
		{34, true, func(w *fixture) { w.server.Remove(makeVolume()) }, `failed to check binding: could not find v1.PersistentVolume "pv-1"`},
		{28, false, func(w *fixture) { w.runFor(volumeBindingTimeout) }, "timed out waiting for the condition"},
		{29, false, func(w *fixture) { w.runFor(volumeBindingTimeout) }, "context deadline exceeded"},
	} {
		t.Run(tc.want, func(t *testing.T) {
			w, claim := newClaimFixture(t, tc.minor)
			w.putObject(claim)
			if tc.hasVolume {
				w.putObject(makeVolume())
			}
			w.runFor(time.Second)
			w.putObject(makePod("db", 100, withDataClaim))
			w.runFor(5 * time.Second)
			assert.Empty(t, w.eventMessages("FailedScheduling"))
			tc.change(w)
			w.runFor(3 * time.Second)
			assert.Contains(t, w.eventMessages("FailedScheduling"), `running PreBind plugin "VolumeBinding": binding volumes: `+tc.want)
		})
	}
}

func TestWaitForVolumesOutlastsAnInformerThatLags(t *testing.T) {
	for _, hasVolume := range []bool{false, true} {
		w, claim := newClaimFixture(t, 36)
		w.putObject(claim)
		if hasVolume {
			w.putObject(makeVolume())
		}
		w.runFor(time.Second)
		w.server.FailRequest = func(r *api.Request) error {
			if r.Verb == api.Update {
				w.server.BreakWatches(errors.New("connection reset"))
			}
			return nil
		}
		w.putObject(makePod("db", 100, withDataClaim))
		w.runFor(time.Minute)
		assert.True(t, w.sched.cache.IsAssumed(w.pod("db").UID))
		assert.Empty(t, w.eventMessages("FailedScheduling"))
	}
}
