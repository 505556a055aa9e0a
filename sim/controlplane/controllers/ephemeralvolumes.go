package controllers

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's ephemeral volume controller (pkg/controller/volume/ephemeral/controller.go, v1.36):
// a volume with a claim template gets a claim that is owned by the pod and deleted with it.

// concurrentEphemeralVolumeSyncs is the number of pods synced concurrently (--concurrent-ephemeralvolume-syncs).
const concurrentEphemeralVolumeSyncs = 5

// ephemeralVolumeController creates the PersistentVolumeClaims of generic ephemeral volumes.
type ephemeralVolumeController struct {
	*manager
	claims *controlplane.Informer[*corev1.PersistentVolumeClaim]
	queue  *controlplane.WorkQueue[api.Key]
	events *controlplane.EventRecorder
}

func newEphemeralVolumeController(m *manager) *ephemeralVolumeController {
	c := &ephemeralVolumeController{manager: m,
		claims: informerFor[*corev1.PersistentVolumeClaim](m, api.PersistentVolumeClaims),
		queue:  controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits()),
		events: m.recorder("ephemeral_volume")}
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{OnAdd: c.enqueue})
	c.claims.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolumeClaim]{
		OnDelete: func(claim *corev1.PersistentVolumeClaim, _ bool) { // recreate a deleted claim if its pod still needs it
			owner := controllerOf(claim)
			if owner == nil || owner.Kind != "Pod" {
				return
			}
			if pod, ok := c.pods.GetByName(claim.Namespace, owner.Name); ok && api.UsesClaim(pod, claim.Name) {
				c.enqueue(pod)
			}
		},
	})
	return c
}

func (c *ephemeralVolumeController) run() {
	c.whenSynced("ephemeral-volume", func(*sim.Proc) {
		c.queue.RunRetrying("ephemeral-volume", concurrentEphemeralVolumeSyncs, 0, c.sync)
	}, c.pods, c.claims)
}

// enqueue queues pod if it has ephemeral volumes and is not being deleted.
func (c *ephemeralVolumeController) enqueue(pod *corev1.Pod) {
	for i := range pod.Spec.Volumes {
		if pod.Spec.Volumes[i].Ephemeral != nil && pod.DeletionTimestamp == nil {
			c.queue.Add(api.KeyOf(pod))
			return
		}
	}
}

func (c *ephemeralVolumeController) sync(p *sim.Proc, key api.Key) error {
	pod, ok := c.pods.Get(key)
	if !ok || pod.DeletionTimestamp != nil {
		return nil
	}
	cause := c.kernel.Cause()
	for i := range pod.Spec.Volumes {
		v := &pod.Spec.Volumes[i]
		if v.Ephemeral == nil || v.Ephemeral.VolumeClaimTemplate == nil {
			continue
		}
		p.SetCause(cause)
		if err := c.createClaim(p, pod, v); err != nil {
			c.events.Record(controlplane.Event{Resource: api.Pods, Object: pod, Type: corev1.EventTypeWarning,
				Reason: "FailedBinding", Message: fmt.Sprintf("ephemeral volume %s: %v", v.Name, err),
				TraceEvent: sim.Event{Level: sim.LevelDetail}})
			return err
		}
	}
	return nil
}

// createClaim creates the claim for an ephemeral volume if it does not exist. It returns an error if a claim with that
// name is not owned by the pod.
func (c *ephemeralVolumeController) createClaim(p *sim.Proc, pod *corev1.Pod, v *corev1.Volume) error {
	name, _ := api.ClaimName(pod, v)
	if claim, exists := c.claims.GetByName(pod.Namespace, name); exists {
		return api.CheckClaimOwner(pod, claim)
	}
	template := v.Ephemeral.VolumeClaimTemplate.DeepCopy()
	claim := &corev1.PersistentVolumeClaim{Spec: template.Spec, Namespace: pod.Namespace,
		Name: name, Labels: template.Labels, Annotations: template.Annotations, OwnerReferences: []metav1.OwnerReference{
			*metav1.NewControllerRef(pod, schema.GroupVersionKind{Version: "v1", Kind: "Pod"})}}
	if _, err := api.CreateObject(p, c.client, claim); err != nil {
		return fmt.Errorf("create PVC %s: %w", name, err)
	}
	return nil
}
