package controllers

import (
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models the expansion of volumes (pkg/controller/volume/expand, v1.36, and the resizer of a CSI driver): when a bound
// claim requests more storage, a CSI volume grows instantly. Other volumes, such as hostPath, are never expanded.
// Leaves out: the kubelet's file system resize, and the claim's conditions during the resize.

func newVolumeExpander(m *manager) controller {
	c := newSingleWorkerController(m, "persistentvolume-expander")
	events := m.recorder("volume_expand")
	wantsMore := func(claim *corev1.PersistentVolumeClaim) bool {
		return claim.Status.Phase == corev1.ClaimBound &&
			claim.Spec.Resources.Requests.Storage().Cmp(*claim.Status.Capacity.Storage()) > 0
	}
	claims := c.watch(api.PersistentVolumeClaims, func(obj api.Object) {
		if wantsMore(obj.(*corev1.PersistentVolumeClaim)) {
			c.queue.Add(api.KeyOf(obj))
		}
	})
	volumes := c.watch(api.PersistentVolumes, func(api.Object) {})
	c.sync = func(p *sim.Proc, key api.Key) error {
		claim := getCached[*corev1.PersistentVolumeClaim](claims, key.Namespace, key.Name)
		if claim == nil || !wantsMore(claim) {
			return nil
		}
		v := getCached[*corev1.PersistentVolume](volumes, "", claim.Spec.VolumeName)
		events.Record(controlplane.Event{Resource: api.PersistentVolumeClaims, Object: claim, Reason: "ExternalExpanding",
			Message: "waiting for an external controller to expand this PVC", TraceEvent: sim.Event{Level: sim.LevelDetail}})
		if v == nil || v.Spec.CSI == nil {
			return nil
		}
		v, claim = v.DeepCopy(), claim.DeepCopy()
		v.Spec.Capacity = corev1.ResourceList{corev1.ResourceStorage: *claim.Spec.Resources.Requests.Storage()}
		claim.Status.Capacity = v.Spec.Capacity.DeepCopy()
		if _, err := api.UpdateObject(p, c.client, v); err != nil {
			return err
		}
		_, err := api.UpdateStatus(p, c.client, claim)
		return err
	}
	return c
}
