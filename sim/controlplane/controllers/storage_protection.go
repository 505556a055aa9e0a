package controllers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's protection of volumes and claims (pkg/controller/volume/pvcprotection, pvprotection,
// protectionutil, v1.36): a finalizer blocks the deletion of a claim while a pod uses it, and of a volume while it is
// bound. Leaves out: the protection of VolumeAttributesClasses.

// protectionFinalizerState reports whether obj needs the protection finalizer added, and whether it is being deleted and still
// has the finalizer (protectionutil.go).
func protectionFinalizerState(obj api.Object, finalizer string) (add, deleting bool) {
	has := slices.Contains(obj.GetFinalizers(), finalizer)
	deleted := obj.GetDeletionTimestamp() != nil
	return !has && !deleted, has && deleted
}

// setProtectionFinalizer updates obj to add or remove a finalizer. It does not modify obj itself.
func setProtectionFinalizer[T api.Object](p *sim.Proc, c api.Client, obj T, finalizer string, on bool) error {
	copied := obj.DeepCopyObject().(T)
	rest := slices.DeleteFunc(slices.Clone(obj.GetFinalizers()), func(f string) bool { return f == finalizer })
	if on {
		rest = append(rest, finalizer)
	}
	copied.SetFinalizers(rest)
	_, err := api.UpdateObject(p, c, copied)
	return err
}

// pvcProtectionController is the controller that blocks the deletion of claims that pods are using. Claims are queued by
// namespace, because one pod list serves all claims in a namespace.
type pvcProtectionController struct {
	*manager
	claims                   *controlplane.Informer[*corev1.PersistentVolumeClaim]
	podsByClaim              podNamesByClaim
	pendingClaimsByNamespace map[string][]string
	queue                    *controlplane.WorkQueue[string]
}

func newPVCProtectionController(m *manager) *pvcProtectionController {
	c := &pvcProtectionController{manager: m, podsByClaim: podNamesByClaim{}, pendingClaimsByNamespace: map[string][]string{},
		claims: informerFor[*corev1.PersistentVolumeClaim](m, api.PersistentVolumeClaims),
		queue:  controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits())}
	m.pods.AddDeltaCallback(c.podsByClaim.update)
	c.claims.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolumeClaim]{OnAdd: c.enqueue,
		OnUpdate: func(_, claim *corev1.PersistentVolumeClaim) { c.enqueue(claim) }})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{OnAdd: func(pod *corev1.Pod) { c.podChanged(pod, false) },
		OnUpdate: func(old, pod *corev1.Pod) {
			if old.UID != pod.UID { // the pod was recreated and the informer missed the deletion
				c.podChanged(old, true)
			}
			c.podChanged(pod, false)
		},
		OnDelete: func(pod *corev1.Pod, _ bool) { c.podChanged(pod, true) }})
	return c
}

func (c *pvcProtectionController) run() {
	c.whenSynced("pvc-protection", func(*sim.Proc) {
		c.queue.RunRetrying("pvc-protection", 1, 0, c.sync)
	}, c.claims, c.pods)
}

func (c *pvcProtectionController) enqueue(claim *corev1.PersistentVolumeClaim) {
	if add, leaving := protectionFinalizerState(claim, api.PVCProtectionFinalizer); !add && !leaving {
		return
	}
	if !slices.Contains(c.pendingClaimsByNamespace[claim.Namespace], claim.Name) {
		c.pendingClaimsByNamespace[claim.Namespace] = append(c.pendingClaimsByNamespace[claim.Namespace], claim.Name)
	}
	c.queue.Add(claim.Namespace)
}

// podChanged requeues the claims of a pod that may have stopped using them.
func (c *pvcProtectionController) podChanged(pod *corev1.Pod, deleted bool) {
	if !deleted && pod.Spec.NodeName != "" && !isPodTerminal(pod) {
		return
	}
	for i := range pod.Spec.Volumes {
		if name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i]); name != "" {
			if claim, exists := c.claims.GetByName(pod.Namespace, name); exists {
				c.enqueue(claim)
			}
		}
	}
}

func (c *pvcProtectionController) sync(p *sim.Proc, namespace string) error {
	names := c.pendingClaimsByNamespace[namespace]
	delete(c.pendingClaimsByNamespace, namespace)
	cause := c.kernel.Cause()
	var live []*corev1.Pod
	var failure error
	for _, name := range names {
		claim, exists := c.claims.GetByName(namespace, name)
		if !exists {
			continue
		}
		p.SetCause(cause)
		add, leaving := protectionFinalizerState(claim, api.PVCProtectionFinalizer)
		var err error
		if leaving && !isClaimInUse(c.cachedPodsOf(claim), claim) {
			if live == nil { // list live pods, because the cache may be missing a new one
				live, _, err = api.ListObjects[*corev1.Pod](p, c.client, namespace, api.ListOptions{})
			}
			leaving = err == nil && !isClaimInUse(live, claim)
			if leaving {
				err = setProtectionFinalizer(p, c.client, claim, api.PVCProtectionFinalizer, false)
			}
		} else if add {
			err = setProtectionFinalizer(p, c.client, claim, api.PVCProtectionFinalizer, true)
		}
		if err != nil && !api.IsNotFound(err) {
			c.pendingClaimsByNamespace[namespace] = append(c.pendingClaimsByNamespace[namespace], name)
			failure = err
		}
	}
	return failure
}

// cachedPodsOf returns the pods in the informer's cache that refer to a claim.
func (c *pvcProtectionController) cachedPodsOf(claim *corev1.PersistentVolumeClaim) []*corev1.Pod {
	var pods []*corev1.Pod
	for _, name := range c.podsByClaim[api.KeyOf(claim)] {
		if pod, exists := c.pods.GetByName(claim.Namespace, name); exists {
			pods = append(pods, pod)
		}
	}
	return pods
}

// isClaimInUse reports whether any of pods uses claim. Unscheduled pods do not count, because a kubelet will not start
// a pod whose claim is being deleted. For an ephemeral volume's claim, pods that the kubelet has shut down do not count
// either.
func isClaimInUse(pods []*corev1.Pod, claim *corev1.PersistentVolumeClaim) bool {
	for _, pod := range pods {
		if pod.Spec.NodeName == "" {
			continue
		}
		grace := pod.DeletionGracePeriodSeconds
		done := pod.DeletionTimestamp != nil && grace != nil && *grace == 0
		for i := range pod.Spec.Volumes {
			name, own := api.ClaimName(pod, &pod.Spec.Volumes[i])
			if name == claim.Name && (!own || !done && api.CheckClaimOwner(pod, claim) == nil) {
				return true
			}
		}
	}
	return false
}

// pvProtectionController is the controller that blocks the deletion of bound PersistentVolumes.
type pvProtectionController struct {
	*manager
	volumes *controlplane.Informer[*corev1.PersistentVolume]
	queue   *controlplane.WorkQueue[string]
}

func newPVProtectionController(m *manager) *pvProtectionController {
	c := &pvProtectionController{manager: m, volumes: informerFor[*corev1.PersistentVolume](m, api.PersistentVolumes),
		queue: controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits())}
	enqueue := func(v *corev1.PersistentVolume) {
		if add, leaving := protectionFinalizerState(v, api.PVProtectionFinalizer); add || leaving {
			c.queue.Add(v.Name)
		}
	}
	c.volumes.AddHandler(controlplane.InformerHandler[*corev1.PersistentVolume]{OnAdd: enqueue,
		OnUpdate: func(_, v *corev1.PersistentVolume) { enqueue(v) }})
	return c
}

func (c *pvProtectionController) run() {
	c.whenSynced("pv-protection", func(*sim.Proc) { c.queue.RunRetrying("pv-protection", 1, 0, c.sync) }, c.volumes)
}

func (c *pvProtectionController) sync(p *sim.Proc, name string) error {
	v, exists := c.volumes.GetByName("", name)
	if !exists {
		return nil
	}
	add, leaving := protectionFinalizerState(v, api.PVProtectionFinalizer)
	if add || leaving && v.Status.Phase != corev1.VolumeBound {
		return setProtectionFinalizer(p, c.client, v, api.PVProtectionFinalizer, add)
	}
	return nil
}
