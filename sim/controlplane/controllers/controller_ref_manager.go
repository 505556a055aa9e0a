package controllers

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models how controllers adopt and release objects (pkg/controller/controller_ref_manager.go, v1.36). Upstream uses
// patches; ksim uses updates, so a conflicting write fails and is retried in the next sync.

// controllerRefManager adopts and releases objects on behalf of an owner, like upstream's ControllerRefManager.
type controllerRefManager[T api.Object] struct {
	*manager
	owner           api.Object
	matchesSelector func(T) bool
	// finalizer, if set, is added to adopted objects and removed from released ones.
	finalizer string

	canAdoptChecked bool // whether mayAdopt has already fetched the owner
	canAdoptErr     error
}

// claimPods returns the matching pods of owner, after adopting matching orphans in its namespace and releasing pods
// that no longer match.
func (m *manager) claimPods(p *sim.Proc, owner api.Object, match func(*corev1.Pod) bool) ([]*corev1.Pod, error) {
	c := controllerRefManager[*corev1.Pod]{manager: m, owner: owner, matchesSelector: match}
	return c.adoptAndRelease(p, m.ownedOrAdoptablePods(owner))
}

// ownedOrAdoptablePods returns the pods that owner owns or might adopt.
func (m *manager) ownedOrAdoptablePods(owner api.Object) []*corev1.Pod {
	pods := m.podsByOwner.Get(string(owner.GetUID()))
	pods = append(pods, m.podsByOwner.Get(orphanIndexKey(owner.GetNamespace()))...)
	return slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return pod.Namespace != owner.GetNamespace() })
}

// adoptAndRelease returns the objects that belong to the owner. It adopts matching orphans and releases owned objects that no
// longer match.
func (c *controllerRefManager[T]) adoptAndRelease(p *sim.Proc, objects []T) ([]T, error) {
	var claimed []T
	var failure error
	leaving := c.owner.GetDeletionTimestamp() != nil
	for _, obj := range objects {
		mine := controllerUID(obj) == string(c.owner.GetUID())
		switch {
		case mine && c.matchesSelector(obj):
			claimed = append(claimed, obj)
		case mine && !leaving:
			if err := c.release(p, obj); err != nil && !api.IsNotFound(err) {
				failure = err
			}
		case controllerOf(obj) == nil && !leaving && c.matchesSelector(obj) && obj.GetDeletionTimestamp() == nil:
			adopted, err := c.adopt(p, obj)
			if err == nil {
				claimed = append(claimed, adopted)
			} else if !api.IsNotFound(err) {
				failure = err
			}
		}
	}
	return claimed, failure
}

// mayAdopt returns an error if the owner is gone or being deleted. It queries the API server on the first call and
// caches the result.
func (c *controllerRefManager[T]) mayAdopt(p *sim.Proc) error {
	if c.canAdoptChecked || c.kernel.Broken("check before adoption") {
		return c.canAdoptErr
	}
	c.canAdoptChecked = true
	answer, err := c.client.Do(p, &api.Request{Verb: api.Get, Resource: api.ResourceOf(c.owner),
		Namespace: c.owner.GetNamespace(), Name: c.owner.GetName()})
	key := api.KeyOf(c.owner)
	switch {
	case err != nil:
		c.canAdoptErr = err
	case answer.Object.GetUID() != c.owner.GetUID():
		c.canAdoptErr = fmt.Errorf("original %s is gone: got uid %s, wanted %s", key, answer.Object.GetUID(), c.owner.GetUID())
	case answer.Object.GetDeletionTimestamp() != nil:
		c.canAdoptErr = fmt.Errorf("%s has just been deleted", key)
	}
	return c.canAdoptErr
}

func (c *controllerRefManager[T]) adopt(p *sim.Proc, obj T) (T, error) {
	var none T
	if err := c.mayAdopt(p); err != nil {
		return none, fmt.Errorf("can't adopt %s: %w", api.KeyOf(obj), err)
	}
	copied := obj.DeepCopyObject().(T)
	copied.SetOwnerReferences(append(copied.GetOwnerReferences(), *ownerReference(c.owner)))
	if c.finalizer != "" && !slices.Contains(copied.GetFinalizers(), c.finalizer) {
		copied.SetFinalizers(append(copied.GetFinalizers(), c.finalizer))
	}
	return api.UpdateObject(p, c.client, copied)
}

func (c *controllerRefManager[T]) release(p *sim.Proc, obj T) error {
	copied := obj.DeepCopyObject().(T)
	copied.SetOwnerReferences(slices.DeleteFunc(copied.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
		return ref.UID == c.owner.GetUID()
	}))
	copied.SetFinalizers(slices.DeleteFunc(copied.GetFinalizers(), func(f string) bool { return f == c.finalizer }))
	_, err := api.UpdateObject(p, c.client, copied)
	return err
}
