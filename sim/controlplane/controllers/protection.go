package controllers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's protection of volumes and claims (pkg/controller/volume/pvcprotection, pvprotection,
// protectionutil, v1.36): a finalizer keeps a claim while a pod uses it, and a volume while it is bound. Leaves out:
// the protection of VolumeAttributesClasses.

// protects reports what is to be done about a protecting finalizer: put it on an object without it, or see whether an
// object that is being deleted still needs it (protectionutil.go).
func protects(obj api.Object, finalizer string) (add, leaving bool) {
	has, deleted := slices.Contains(obj.GetFinalizers(), finalizer), obj.GetDeletionTimestamp() != nil
	return !has && !deleted, has && deleted
}

// setProtection writes a copy of an object with or without a finalizer.
func setProtection[T api.Object](p *sim.Proc, c api.Client, obj T, finalizer string, on bool) error {
	copied := obj.DeepCopyObject().(T)
	rest := slices.DeleteFunc(slices.Clone(obj.GetFinalizers()), func(f string) bool { return f == finalizer })
	if on {
		rest = append(rest, finalizer)
	}
	copied.SetFinalizers(rest)
	_, err := api.UpdateObject(p, c, copied)
	return err
}

// claimProtection keeps claims that pods use. Claims wait by namespace, because one list of pods answers for all of a
// namespace.
type claimProtection struct {
	*manager
	claims   *controlplane.Informer[*corev1.PersistentVolumeClaim]
	podsByNS *controlplane.Index[*corev1.Pod]
	waiting  map[string][]string
	queue    *controlplane.WorkQueue[string]
}

func newClaimProtection(m *manager, podsByNS *controlplane.Index[*corev1.Pod]) *claimProtection {
	c := &claimProtection{manager: m, podsByNS: podsByNS, waiting: map[string][]string{},
		claims: informerFor[*corev1.PersistentVolumeClaim](m, api.PersistentVolumeClaims),
		queue:  controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits())}
	c.claims.Handle(controlplane.Handler[*corev1.PersistentVolumeClaim]{OnAdd: c.enqueue,
		OnUpdate: func(_, claim *corev1.PersistentVolumeClaim) { c.enqueue(claim) }})
	m.pods.Handle(controlplane.Handler[*corev1.Pod]{OnAdd: func(pod *corev1.Pod) { c.podChanged(pod, false) },
		OnUpdate: func(old, pod *corev1.Pod) {
			if old.UID != pod.UID { // the deletion of the first was missed
				c.podChanged(old, true)
			}
			c.podChanged(pod, false)
		},
		OnDelete: func(pod *corev1.Pod, _ bool) { c.podChanged(pod, true) }})
	return c
}

func (c *claimProtection) run() {
	c.whenSynced("pvc-protection", func(*sim.Proc) {
		c.queue.RunRetrying("pvc-protection", 1, 0, c.sync)
	}, c.claims, c.pods)
}

func (c *claimProtection) enqueue(claim *corev1.PersistentVolumeClaim) {
	if add, leaving := protects(claim, api.ClaimProtection); !add && !leaving {
		return
	}
	if !slices.Contains(c.waiting[claim.Namespace], claim.Name) {
		c.waiting[claim.Namespace] = append(c.waiting[claim.Namespace], claim.Name)
	}
	c.queue.Add(claim.Namespace)
}

// podChanged looks again at the claims of a pod that may no longer use them.
func (c *claimProtection) podChanged(pod *corev1.Pod, deleted bool) {
	if !deleted && pod.Spec.NodeName != "" && !isTerminal(pod) {
		return
	}
	for i := range pod.Spec.Volumes {
		if name, _ := api.ClaimName(pod, &pod.Spec.Volumes[i]); name != "" {
			if claim, exists := c.claims.Named(pod.Namespace, name); exists {
				c.enqueue(claim)
			}
		}
	}
}

func (c *claimProtection) sync(p *sim.Proc, namespace string) error {
	names := c.waiting[namespace]
	delete(c.waiting, namespace)
	cause := c.kernel.Cause()
	var live []*corev1.Pod
	var failure error
	for _, name := range names {
		claim, exists := c.claims.Named(namespace, name)
		if !exists {
			continue
		}
		p.Because(cause)
		add, leaving := protects(claim, api.ClaimProtection)
		var err error
		if leaving && !used(c.podsByNS.Get(namespace), claim) {
			if live == nil { // the informer may not know a pod yet
				live, _, err = api.ListObjects[*corev1.Pod](p, c.client, namespace, api.ListOptions{})
			}
			leaving = err == nil && !used(live, claim)
			if leaving {
				err = setProtection(p, c.client, claim, api.ClaimProtection, false)
			}
		} else if add {
			err = setProtection(p, c.client, claim, api.ClaimProtection, true)
		}
		if err != nil && !api.IsNotFound(err) {
			c.waiting[namespace] = append(c.waiting[namespace], name)
			failure = err
		}
	}
	return failure
}

// used reports whether a pod uses a claim. One that no node has does not: no kubelet starts it with a claim that is
// being deleted. Nor does one whose kubelet is done with it, if the claim is its own.
func used(pods []*corev1.Pod, claim *corev1.PersistentVolumeClaim) bool {
	for _, pod := range pods {
		if pod.Spec.NodeName == "" {
			continue
		}
		grace := pod.DeletionGracePeriodSeconds
		done := pod.DeletionTimestamp != nil && grace != nil && *grace == 0
		for i := range pod.Spec.Volumes {
			name, own := api.ClaimName(pod, &pod.Spec.Volumes[i])
			if name == claim.Name && (!own || !done && api.OwnsClaim(pod, claim) == nil) {
				return true
			}
		}
	}
	return false
}

// volumeProtection keeps volumes that are bound to claims.
type volumeProtection struct {
	*manager
	volumes *controlplane.Informer[*corev1.PersistentVolume]
	queue   *controlplane.WorkQueue[string]
}

func newVolumeProtection(m *manager) *volumeProtection {
	c := &volumeProtection{manager: m, volumes: informerFor[*corev1.PersistentVolume](m, api.PersistentVolumes),
		queue: controlplane.NewWorkQueue[string](m.scope, controlplane.DefaultRateLimits())}
	enqueue := func(v *corev1.PersistentVolume) {
		if add, leaving := protects(v, api.VolumeProtection); add || leaving {
			c.queue.Add(v.Name)
		}
	}
	c.volumes.Handle(controlplane.Handler[*corev1.PersistentVolume]{OnAdd: enqueue,
		OnUpdate: func(_, v *corev1.PersistentVolume) { enqueue(v) }})
	return c
}

func (c *volumeProtection) run() {
	c.whenSynced("pv-protection", func(*sim.Proc) { c.queue.RunRetrying("pv-protection", 1, 0, c.sync) }, c.volumes)
}

func (c *volumeProtection) sync(p *sim.Proc, name string) error {
	v, exists := c.volumes.Named("", name)
	if !exists {
		return nil
	}
	add, leaving := protects(v, api.VolumeProtection)
	if add || leaving && v.Status.Phase != corev1.VolumeBound {
		return setProtection(p, c.client, v, api.VolumeProtection, add)
	}
	return nil
}
