package controllers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's PersistentVolume controller (pkg/controller/volume/persistentvolume, v1.36): claims
// are bound to matching or newly provisioned volumes, and released volumes are retained or deleted. A provisioner that
// runs creates volumes instantly. Leaves out: snapshots, selectors, recycling; the wait of up to 15s before a bound claim
// follows a change to its volume; freeing a volume whose claim got bound to another one; the loss of a bound claim whose
// volume names it without a UID.

// annBoundByController marks a binding that was not set by a user (pkg/volume/util AnnBoundByController).
const annBoundByController = "pv.kubernetes.io/bound-by-controller"

// pvResyncPeriod is the interval at which upstream syncs all claims and volumes, and so the longest wait for a retry
// (--pvclaimbinder-sync-period, v1.36).
const pvResyncPeriod = 15 * time.Second

// volumeController binds PersistentVolumeClaims to PersistentVolumes and provisions new volumes.
type volumeController struct {
	*manager
	claims  *controlplane.Informer[*corev1.PersistentVolumeClaim]
	volumes *controlplane.Informer[*corev1.PersistentVolume]
	classes *controlplane.Informer[*storagev1.StorageClass]
	queue   *controlplane.WorkQueue[api.Key] // keys of claims and volumes; a volume's key has no namespace
	events  *controlplane.EventRecorder

	bindableVolumes controlplane.VolumeIndex
	volumesByClaim  *controlplane.Index[*corev1.PersistentVolume]      // by the UID in spec.claimRef
	claimsByVolume  *controlplane.Index[*corev1.PersistentVolumeClaim] // by spec.volumeName
	unscheduledPods podNamesByClaim                                    // names of the pods that use a claim and wait for a node
}

func newVolumeController(m *manager) *volumeController {
	c := &volumeController{manager: m, claims: informerFor[*corev1.PersistentVolumeClaim](m, api.PersistentVolumeClaims),
		volumes: informerFor[*corev1.PersistentVolume](m, api.PersistentVolumes),
		classes: informerFor[*storagev1.StorageClass](m, api.StorageClasses),
		queue: controlplane.NewWorkQueue[api.Key](m.scope,
			controlplane.RetryRateLimits{BaseDelay: 5 * time.Millisecond, MaxDelay: pvResyncPeriod}),
		events: m.recorder("persistentvolume-controller"), unscheduledPods: podNamesByClaim{}}
	if m.release.WaitForPodScheduledEvent {
		m.pods.AddDeltaCallback(c.updateUnscheduledPods)
	}
	c.bindableVolumes = controlplane.AddVolumeIndex(c.volumes.Store)
	c.volumesByClaim = c.volumes.AddIndex(func(v *corev1.PersistentVolume) string {
		if v.Spec.ClaimRef == nil {
			return ""
		}
		return string(v.Spec.ClaimRef.UID)
	})
	c.claimsByVolume = c.claims.AddIndex(func(claim *corev1.PersistentVolumeClaim) string { return claim.Spec.VolumeName })
	c.claims.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolumeClaim]{
		OnAdd: func(claim *corev1.PersistentVolumeClaim) { c.queue.Add(api.KeyOf(claim)) },
		OnUpdate: func(old, claim *corev1.PersistentVolumeClaim) {
			c.queue.Add(api.KeyOf(claim))
			if name := claim.Spec.VolumeName; name != "" && name != old.Spec.VolumeName { // the volume's phase can now become Bound
				c.queue.Add(api.Key{Name: name})
			}
			if old.UID != claim.UID { // the claim was replaced while the informer was not watching
				c.claimDeleted(old)
			}
		},
		OnDelete: func(claim *corev1.PersistentVolumeClaim, _ bool) { c.claimDeleted(claim) },
	})
	c.volumes.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolume]{
		OnAdd:    func(v *corev1.PersistentVolume) { c.volumeChanged(v) },
		OnUpdate: func(_, v *corev1.PersistentVolume) { c.volumeChanged(v) },
		OnDelete: func(v *corev1.PersistentVolume, _ bool) { c.volumeChanged(v) },
	})
	return c
}

func (c *volumeController) run() {
	c.whenSynced("persistentvolume-binder", func(*sim.Proc) {
		c.queue.RunRetrying("persistentvolume-binder", 1, 0, func(p *sim.Proc, key api.Key) error {
			if key.Namespace == "" {
				return c.syncVolume(p, key.Name)
			}
			return c.syncClaim(p, key)
		})
	}, c.claims, c.volumes, c.classes, c.nodes)
}

// claimDeleted queues the volumes that refer to a claim.
func (c *volumeController) claimDeleted(claim *corev1.PersistentVolumeClaim) {
	for _, v := range c.volumesByClaim.Get(string(claim.UID)) {
		c.queue.Add(api.KeyOf(v))
	}
}

// volumeChanged queues a volume and the claims that it might be bound to.
func (c *volumeController) volumeChanged(v *corev1.PersistentVolume) {
	c.queue.Add(api.KeyOf(v))
	for _, claim := range c.claimsByVolume.Get(v.Name) { // upstream syncs these claims only at its next periodic resync
		c.queue.Add(api.KeyOf(claim))
	}
	if ref := v.Spec.ClaimRef; ref != nil {
		c.queue.Add(api.Key{Namespace: ref.Namespace, Name: ref.Name})
		return
	}
	for i := range c.claims.Len() {
		claim := c.claims.At(i)
		if claim.Annotations[api.BindCompletedAnnotation] == "" && api.FindMatchingVolume(claim, []*corev1.PersistentVolume{v}, nil) != nil {
			c.queue.Add(api.KeyOf(claim))
		}
	}
}

// syncVolume updates a volume's phase. If its claim is gone, the volume is released, and deleted if its reclaim policy
// says so.
func (c *volumeController) syncVolume(p *sim.Proc, name string) error {
	v, ok := c.volumes.GetByName("", name)
	if !ok {
		return nil
	}
	phase := corev1.VolumeAvailable
	if ref := v.Spec.ClaimRef; ref != nil && ref.UID != "" {
		claim, err := c.claimOf(p, v)
		switch {
		case err != nil:
			return err
		case claim == nil:
			phase = corev1.VolumeReleased
		case claim.Spec.VolumeName == v.Name:
			phase = corev1.VolumeBound
		default:
			return nil // binding is still in progress
		}
	}
	message := ""
	if phase == corev1.VolumeReleased && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimRecycle {
		c.process.ReportUnmodeled("the reclaim policy Recycle has no effect", "a real volume is emptied and becomes Available again")
	}
	if phase == corev1.VolumeReleased && v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
		if message = whyUndeletable(v); message != "" {
			phase = corev1.VolumeFailed
		}
	}
	if v.Status.Phase != phase {
		if phase == corev1.VolumeFailed {
			c.recordEvent(v, corev1.EventTypeWarning, "VolumeFailedDelete", message)
		}
		copied := v.DeepCopy()
		copied.Status.Phase = phase
		copied.Status.Message = message
		var err error
		if v, err = api.UpdateStatus(p, c.client, copied); err != nil {
			return err
		}
	}
	if phase == corev1.VolumeReleased && v.DeletionTimestamp == nil &&
		v.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete {
		if !c.isProvisionerRunning(provisionerOf(v)) {
			c.queue.AddAfter(api.KeyOf(v), pvResyncPeriod)
			return nil
		}
		err := api.DeleteObject[*corev1.PersistentVolume](p, c.client, api.KeyOf(v), api.DeleteOptions{})
		if api.IsNotFound(err) {
			return nil
		}
		return err
	}
	return nil
}

// claimOf returns the claim whose UID is in a volume's claimRef, or nil if it has been deleted. The cache of claims can lag behind
// that of volumes, so a missing claim is confirmed with the API server before its volume is released (syncVolume).
func (c *volumeController) claimOf(p *sim.Proc, v *corev1.PersistentVolume) (*corev1.PersistentVolumeClaim, error) {
	ref := v.Spec.ClaimRef
	claim, isCached := c.claims.GetByName(ref.Namespace, ref.Name)
	if isCached && claim.UID == ref.UID {
		return claim, nil
	}
	if !isCached && (v.Status.Phase == corev1.VolumeReleased || v.Status.Phase == corev1.VolumeFailed) {
		return nil, nil
	}
	claim, err := api.GetObject[*corev1.PersistentVolumeClaim](p, c.client, ref.Namespace, ref.Name)
	switch {
	case api.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, err
	case claim.UID != ref.UID:
		return nil, nil
	}
	// Check again later: if the claim is deleted before the informer sees it, no event will requeue the volume.
	c.queue.AddAfter(api.KeyOf(v), pvResyncPeriod)
	return claim, nil
}

// whyUndeletable returns why a volume cannot be deleted, or "" if it can (findDeletablePlugin, and pkg/volume/hostpath). No plugin
// deletes statically provisioned local or NFS volumes, or hostPath volumes outside /tmp.
func whyUndeletable(v *corev1.PersistentVolume) string {
	switch source := &v.Spec; {
	case v.Annotations[api.ProvisionedByAnnotation] != "":
	case source.HostPath != nil && !strings.Contains(source.HostPath.Path, "/tmp/"):
		return "host_path deleter only supports /tmp/.+ but received provided " + source.HostPath.Path
	case source.Local != nil || source.NFS != nil:
		return fmt.Sprintf("error getting deleter volume plugin for volume %q: no deletable volume plugin matched", v.Name)
	}
	return ""
}

// syncClaim binds a claim to a matching volume, provisioning one if necessary.
func (c *volumeController) syncClaim(p *sim.Proc, key api.Key) error {
	claim, ok := c.claims.Get(key)
	if !ok || claim.DeletionTimestamp != nil {
		return nil
	}
	if claim.Annotations[api.BindCompletedAnnotation] != "" {
		return c.syncBoundClaim(p, claim)
	}
	if claim.Spec.VolumeName != "" {
		return c.syncPreboundClaim(p, claim)
	}
	class := c.classOf(claim)
	_, selected := claim.Annotations[api.SelectedNodeAnnotation]
	v := api.FindMatchingVolume(claim, c.bindableVolumes.Candidates(claim), nil)
	delaysBinding := class != nil && ptr.Deref(class.VolumeBindingMode, "") == storagev1.VolumeBindingWaitForFirstConsumer
	waits := delaysBinding && !selected
	if v != nil && (!delaysBinding || v.Spec.ClaimRef != nil) { // with delayed binding, only the scheduler chooses among existing volumes
		return c.bind(p, claim, v)
	}
	if !api.HasStorageClass(claim) && c.release.RetroactiveDefaultClass {
		if name := c.defaultClass(); name != "" {
			copied := claim.DeepCopy()
			copied.Spec.StorageClassName = &name
			_, err := api.UpdateObject(p, c.client, copied)
			return err
		}
	}
	switch {
	case waits:
		c.recordDelayedBinding(claim)
	case api.StorageClassOfClaim(claim) == "":
		c.recordEvent(claim, corev1.EventTypeNormal, "FailedBinding",
			"no persistent volumes available for this claim and no storage class is set")
	case class == nil:
		c.recordEvent(claim, corev1.EventTypeWarning, "ProvisioningFailed",
			fmt.Sprintf("storageclass.storage.k8s.io %q not found", api.StorageClassOfClaim(claim)))
	case class.Provisioner == api.NoProvisioner:
		c.recordEvent(claim, corev1.EventTypeWarning, "ProvisioningFailed", "no volume plugin matched name: "+api.NoProvisioner)
	case !c.isProvisionerRunning(class.Provisioner):
		c.recordEvent(claim, corev1.EventTypeNormal, "ExternalProvisioning", externalProvisioningMessage(class.Provisioner, c.release))
	default:
		v, err := c.provision(p, claim, class)
		if err != nil {
			return err
		}
		return c.bind(p, claim, v)
	}
	c.queue.AddAfter(key, pvResyncPeriod)
	return nil
}

// updateUnscheduledPods adds a pod to unscheduledPods (sign +1) or removes it (sign -1).
func (c *volumeController) updateUnscheduledPods(pod *corev1.Pod, sign int) {
	if pod.Spec.NodeName != "" || isPodTerminal(pod) || pod.DeletionTimestamp != nil {
		return
	}
	c.unscheduledPods.update(pod, sign)
}

// recordDelayedBinding records what a claim with WaitForFirstConsumer is waiting for (emitEventForUnboundDelayBindingClaim).
func (c *volumeController) recordDelayedBinding(claim *corev1.PersistentVolumeClaim) {
	pods := slices.Compact(slices.Sorted(slices.Values(c.unscheduledPods[api.KeyOf(claim)])))
	if len(pods) == 0 {
		c.recordEvent(claim, corev1.EventTypeNormal, "WaitForFirstConsumer", "waiting for first consumer to be created before binding")
		return
	}
	noun := "pod"
	if len(pods) > 1 {
		noun = "pods"
	}
	c.recordEvent(claim, corev1.EventTypeNormal, "WaitForPodScheduled",
		fmt.Sprintf("waiting for %s %s to be scheduled", noun, strings.Join(pods, ",")))
}

// syncPreboundClaim binds a claim to the volume named in its spec, or records an Event that explains why it cannot.
func (c *volumeController) syncPreboundClaim(p *sim.Proc, claim *corev1.PersistentVolumeClaim) error {
	v, exists := c.volumes.GetByName("", claim.Spec.VolumeName)
	if !exists {
		return nil
	}
	mismatch := volumeMismatchReason(claim, v)
	switch {
	case v.Spec.ClaimRef == nil && mismatch != "":
		c.recordEvent(claim, corev1.EventTypeWarning, "VolumeMismatch",
			fmt.Sprintf("Cannot bind to requested volume %q: %s", v.Name, mismatch))
	case !belongsToAnotherClaim(v, claim):
		return c.bind(p, claim, v)
	default:
		c.recordEvent(claim, corev1.EventTypeWarning, "FailedBinding",
			fmt.Sprintf("volume %q already bound to a different claim.", v.Name))
	}
	c.queue.AddAfter(api.KeyOf(claim), pvResyncPeriod)
	return nil
}

// belongsToAnotherClaim reports whether v is bound to, or reserved for, a claim other than the given one.
func belongsToAnotherClaim(v *corev1.PersistentVolume, claim *corev1.PersistentVolumeClaim) bool {
	ref := v.Spec.ClaimRef
	return ref != nil && (ref.Namespace != claim.Namespace || ref.Name != claim.Name || ref.UID != "" && ref.UID != claim.UID)
}

// volumeMismatchReason returns why v does not satisfy claim, or "" if it does (checkVolumeSatisfyClaim).
func volumeMismatchReason(claim *corev1.PersistentVolumeClaim, v *corev1.PersistentVolume) string {
	missing := func(mode corev1.PersistentVolumeAccessMode) bool { return !slices.Contains(v.Spec.AccessModes, mode) }
	switch {
	case v.DeletionTimestamp != nil:
		return fmt.Sprintf("the volume is marked for deletion %q", v.Name)
	case v.Spec.Capacity.Storage().Cmp(*claim.Spec.Resources.Requests.Storage()) < 0:
		return "requested PV is too small"
	case v.Spec.StorageClassName != api.StorageClassOfClaim(claim):
		return "storageClassName does not match"
	case !api.HasVolumeModeOf(claim, v):
		return "incompatible volumeMode"
	case slices.ContainsFunc(claim.Spec.AccessModes, missing):
		return "incompatible accessMode"
	}
	return ""
}

// syncBoundClaim verifies that a bound claim still has its volume, and marks it Lost otherwise.
func (c *volumeController) syncBoundClaim(p *sim.Proc, claim *corev1.PersistentVolumeClaim) error {
	if claim.Spec.VolumeName == "" {
		return c.markLost(p, claim, "ClaimLost",
			"Bound claim has lost reference to PersistentVolume. Data on the volume is lost!")
	}
	v, exists := c.volumes.GetByName("", claim.Spec.VolumeName)
	if (!exists || belongsToAnotherClaim(v, claim)) && claim.Status.Phase != corev1.ClaimLost {
		// The informer may not have seen this controller's own writes yet. Upstream keeps them in a second cache.
		var err error
		v, err = api.GetObject[*corev1.PersistentVolume](p, c.client, "", claim.Spec.VolumeName)
		if err != nil && !api.IsNotFound(err) {
			return err
		}
		exists = err == nil
		// Check again later: if the volume is deleted before the informer sees it, no event will requeue the claim.
		c.queue.AddAfter(api.KeyOf(claim), pvResyncPeriod)
	}
	switch {
	case !exists:
		return c.markLost(p, claim, "ClaimLost", "Bound claim has lost its PersistentVolume. Data on the volume is lost!")
	case belongsToAnotherClaim(v, claim):
		return c.markLost(p, claim, "ClaimMisbound",
			"Two claims are bound to the same volume, this one is bound incorrectly")
	}
	return c.bind(p, claim, v)
}

// defaultClass returns the name of the newest StorageClass that is marked as default, or "" if there is none.
func (c *volumeController) defaultClass() string {
	var newest *storagev1.StorageClass
	for i := range c.classes.Len() {
		if class := c.classes.At(i); api.IsDefaultClass(class) &&
			(newest == nil || newest.CreationTimestamp.Before(&class.CreationTimestamp)) {
			newest = class
		}
	}
	if newest == nil {
		return ""
	}
	return newest.Name
}

func (c *volumeController) recordEvent(obj api.Object, kind, reason, message string) {
	level := sim.LevelDetail
	// Highlight this failure in the trace, because the scheduler reports only that the claim is unbound, not why.
	if reason == "ProvisioningFailed" {
		level = sim.LevelSignificant
	}
	c.events.Record(controlplane.Event{Resource: api.ResourceOf(obj), Object: obj, Type: kind, Reason: reason,
		Message: message, TraceEvent: sim.Event{Level: level}})
}

func (c *volumeController) classOf(claim *corev1.PersistentVolumeClaim) *storagev1.StorageClass {
	class, _ := c.classes.GetByName("", api.StorageClassOfClaim(claim))
	return class
}

// provision creates a volume for a claim on behalf of its StorageClass's provisioner.
func (c *volumeController) provision(p *sim.Proc, claim *corev1.PersistentVolumeClaim,
	class *storagev1.StorageClass) (*corev1.PersistentVolume, error) {
	name := "pvc-" + string(claim.UID)
	v := &corev1.PersistentVolume{Name: name, Annotations: map[string]string{
		api.ProvisionedByAnnotation: class.Provisioner}, Spec: corev1.PersistentVolumeSpec{AccessModes: claim.Spec.AccessModes,
		Capacity:         corev1.ResourceList{corev1.ResourceStorage: claim.Spec.Resources.Requests[corev1.ResourceStorage]},
		StorageClassName: class.Name, VolumeMode: claim.Spec.VolumeMode, ClaimRef: api.ClaimReference(claim),
		PersistentVolumeReclaimPolicy: corev1.PersistentVolumeReclaimDelete,
		PersistentVolumeSource: corev1.PersistentVolumeSource{CSI: &corev1.CSIPersistentVolumeSource{
			Driver: class.Provisioner, VolumeHandle: name}}}}
	v.Spec.NodeAffinity = c.nodeAffinityFor(claim, class)
	if class.ReclaimPolicy != nil {
		v.Spec.PersistentVolumeReclaimPolicy = *class.ReclaimPolicy
	}
	created, err := api.CreateObject(p, c.client, v)
	if api.IsAlreadyExists(err) {
		return api.GetObject[*corev1.PersistentVolume](p, c.client, "", name)
	}
	if err == nil {
		c.recordEvent(claim, corev1.EventTypeNormal, "ProvisioningSucceeded", "Successfully provisioned volume "+name)
	}
	return created, err
}

// bind makes a volume and a claim refer to each other and marks the claim Bound, skipping steps that are already done.
func (c *volumeController) bind(p *sim.Proc, claim *corev1.PersistentVolumeClaim, v *corev1.PersistentVolume) error {
	var err error
	if ref := v.Spec.ClaimRef; ref == nil || ref.UID == types.UID("") {
		copied := v.DeepCopy()
		copied.Spec.ClaimRef = api.ClaimReference(claim)
		copied.Annotations = cloneStringMap(copied.Annotations)
		copied.Annotations[annBoundByController] = "yes"
		if v, err = api.UpdateObject(p, c.client, copied); err != nil {
			return err
		}
	}
	if claim.Spec.VolumeName != v.Name || claim.Annotations[api.BindCompletedAnnotation] == "" {
		copied := claim.DeepCopy()
		copied.Spec.VolumeName, copied.Annotations = v.Name, cloneStringMap(copied.Annotations)
		copied.Annotations[api.BindCompletedAnnotation] = "yes"
		if claim, err = api.UpdateObject(p, c.client, copied); err != nil {
			return err
		}
	}
	if claim.Status.Phase == corev1.ClaimBound {
		return nil
	}
	copied := claim.DeepCopy()
	copied.Status.Phase = corev1.ClaimBound
	copied.Status.AccessModes = v.Spec.AccessModes
	copied.Status.Capacity = v.Spec.Capacity
	_, err = api.UpdateStatus(p, c.client, copied)
	return err
}

// markLost sets a claim's phase to Lost and records a warning Event.
func (c *volumeController) markLost(p *sim.Proc, claim *corev1.PersistentVolumeClaim, reason, message string) error {
	if claim.Status.Phase == corev1.ClaimLost {
		return nil
	}
	copied := claim.DeepCopy()
	copied.Status.Phase = corev1.ClaimLost
	copied.Status.AccessModes = nil
	copied.Status.Capacity = nil
	_, err := api.UpdateStatus(p, c.client, copied)
	c.recordEvent(claim, corev1.EventTypeWarning, reason, message)
	return err
}
