package controllers

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's garbage collector (pkg/controller/garbagecollector/garbagecollector.go, v1.36):
// background, foreground and orphan deletion for every resource that the API serves, and objects whose owners do not
// exist. Leaves out: caching only the metadata of objects.

// garbageCollector deletes objects whose owners no longer exist.
type garbageCollector struct {
	*manager
	ownerGraph
	recorder *controlplane.EventRecorder
	monitors gcMonitors
	toDelete *controlplane.WorkQueue[types.UID]
	toOrphan *controlplane.WorkQueue[types.UID]
}

// newGarbageCollector must be called after the controllers with typed informers have been created, because it shares
// those informers.
func newGarbageCollector(m *manager) *garbageCollector {
	gc := &garbageCollector{manager: m, recorder: m.recorder("garbage-collector-controller"),
		toDelete: controlplane.NewWorkQueue[types.UID](m.scope, controlplane.DefaultRateLimits()),
		toOrphan: controlplane.NewWorkQueue[types.UID](m.scope, controlplane.DefaultRateLimits())}
	gc.ownerGraph = ownerGraph{collector: gc, items: map[types.UID]*gcItem{}, absentOwners: map[ownerIdentity]sim.EventID{}}
	gc.monitors.watchBuiltins(gc)
	return gc
}

func (gc *garbageCollector) run() {
	gc.whenSynced("garbagecollector", func(p *sim.Proc) {
		gc.monitors.discover()
		controlplane.WaitForSync(p, gc.monitors.customInformers()...)
		gc.toDelete.RunRetrying("gc-delete", int(gc.options.ConcurrentGCSyncs), 0, gc.attemptToDelete)
		gc.toOrphan.RunRetrying("gc-orphan", int(gc.options.ConcurrentGCSyncs), 0, gc.attemptToOrphan)
	}, gc.monitors.builtinInformers...)
}

// fetchObject gets an object from the API server. It returns nil if the object does not exist or has a different UID.
func (gc *garbageCollector) fetchObject(p *sim.Proc, resource *api.Resource, key api.Key, uid types.UID) (api.Object, error) {
	answer, err := gc.client.Do(p, &api.Request{Verb: api.Get, Resource: resource, Namespace: key.Namespace,
		Name: key.Name})
	if api.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if answer.Object.GetUID() != uid && !gc.kernel.Broken("owner by UID") {
		return nil, nil
	}
	return answer.Object, nil
}

// attemptToDelete deletes an object if all its owners are gone (attemptToDeleteItem).
func (gc *garbageCollector) attemptToDelete(p *sim.Proc, uid types.UID) error {
	item := gc.items[uid]
	if item == nil || item.deleting && !item.deletingDependents {
		return nil
	}
	if item.virtual {
		return gc.verifyVirtualOwner(p, item)
	}
	cause := gc.kernel.Cause()
	latest, err := gc.fetchObject(p, item.resource, item.key, uid)
	if err != nil {
		return err
	}
	gc.kernel.SetCause(cause)
	if latest == nil {
		gc.removeItem(uid)
		return nil
	}
	if item.deletingDependents {
		return gc.processDeletingDependents(p, item, latest)
	}
	owners := latest.GetOwnerReferences()
	if len(owners) == 0 {
		return nil
	}
	return gc.deleteUnlessOwned(p, item, latest, owners)
}

// verifyVirtualOwner checks whether an owner that no informer has reported exists. The check is retried until an
// informer reports the owner or it is found to be absent, because informers can miss short-lived objects.
func (gc *garbageCollector) verifyVirtualOwner(p *sim.Proc, item *gcItem) error {
	resource, key, err := gc.resolveOwnerResource(item.firstOwnerReference.kind, item.firstOwnerReference.key)
	if err != nil {
		return err
	}
	cause := gc.kernel.Cause()
	latest, err := gc.fetchObject(p, resource, key, item.uid)
	gc.kernel.SetCause(cause)
	switch {
	case err != nil:
		return err
	case latest == nil:
		gc.removeIfVirtual(item)
		return nil
	case item.virtual:
		return fmt.Errorf("no informer has shown %s yet", key)
	}
	return nil
}

// resolveOwnerResource returns the resource for an owner's kind and the key under which to look the owner up. A namespaced owner is
// in its dependent's namespace. For an unknown kind it returns upstream's restMappingError, since the kind may be
// discovered later.
func (gc *garbageCollector) resolveOwnerResource(gvk schema.GroupVersionKind, key api.Key) (*api.Resource, api.Key, error) {
	mapping := gc.release.KindMappingFor(gvk)
	if mapping == nil {
		mapping = gc.release.CustomKindMappingFor(gc.monitors.servedCustomResources, gvk)
	}
	if mapping == nil {
		return nil, key, fmt.Errorf("unable to get REST mapping for %s/%s", gvk.GroupVersion(), gvk.Kind)
	}
	if !mapping.Resource.Namespaced {
		key.Namespace = ""
	}
	return mapping.Resource, key, nil
}

// classifiedOwners is the result of resolving an object's owner references (classifyReferences).
type classifiedOwners struct {
	existing              []metav1.OwnerReference // owners that exist and are not in foreground deletion
	anyAwaitingDependents bool                    // some owner is waiting for its dependents to be deleted
	hasInvalidReference   bool                    // a cluster-scoped object refers to a namespaced owner
}

func (gc *garbageCollector) classifyOwnerReferences(p *sim.Proc, item *gcItem, refs []metav1.OwnerReference) (classifiedOwners, error) {
	var found classifiedOwners
	cause := gc.kernel.Cause()
	for _, ref := range refs {
		to := ownerIdentityOf(ref, item.key.Namespace)
		// As upstream, trust the cache of absent owners, even if an etcd restore has brought the owner back.
		if event, gone := gc.absentOwners[to]; gone {
			gc.kernel.SetCause(event)
			continue
		}
		resource, key, err := gc.resolveOwnerResource(to.kind, to.key)
		if err != nil {
			return found, err
		}
		if resource.Namespaced && key.Namespace == "" {
			found.hasInvalidReference = true
			return found, nil
		}
		owner, err := gc.fetchObject(p, resource, key, ref.UID)
		gc.kernel.SetCause(cause)
		switch {
		case err != nil:
			return found, err
		case owner == nil:
			gc.absentOwners[to] = cause
		case owner.GetDeletionTimestamp() != nil && hasFinalizer(owner, metav1.FinalizerDeleteDependents):
			found.anyAwaitingDependents = true
			cause = api.TraceEventOfWrite(gc.kernel, owner)
			gc.kernel.SetCause(cause)
		default:
			found.existing = append(found.existing, ref)
		}
	}
	return found, nil
}

func (gc *garbageCollector) deleteUnlessOwned(p *sim.Proc, item *gcItem, latest api.Object,
	owners []metav1.OwnerReference) error {
	found, err := gc.classifyOwnerReferences(p, item, owners)
	if err != nil || found.hasInvalidReference {
		return err
	}
	policy := metav1.DeletePropagationBackground
	switch {
	case len(found.existing) > 0:
		if len(found.existing) == len(owners) {
			return nil
		}
		copied := deepCopyObject(latest)
		copied.SetOwnerReferences(found.existing)
		return gc.update(p, item.resource, copied)
	case found.anyAwaitingDependents && len(item.dependents) > 0:
		policy = metav1.DeletePropagationForeground
		if err := gc.breakCycle(p, item, latest); err != nil {
			return err
		}
	case hasFinalizer(latest, metav1.FinalizerOrphanDependents):
		policy = metav1.DeletePropagationOrphan
	case hasFinalizer(latest, metav1.FinalizerDeleteDependents):
		policy = metav1.DeletePropagationForeground
	}
	gc.emitTraceEvent(sim.Event{Level: sim.LevelDetail, Reason: "GarbageCollected", Object: api.TraceNameForResource(item.resource,
		item.key.Namespace, item.key.Name), Message: "deleted: its owner " + owners[0].Kind + " " + owners[0].Name +
		" is gone or being deleted"})
	uid := item.uid
	_, err = gc.client.Do(p, &api.Request{Verb: api.Delete, Resource: item.resource, Namespace: item.key.Namespace,
		Name: item.key.Name, PropagationPolicy: &policy, Preconditions: &metav1.Preconditions{UID: &uid}})
	if api.IsNotFound(err) {
		return nil
	}
	return err
}

// breakCycle clears blockOwnerDeletion on item's owner references if one of its dependents is itself in foreground
// deletion. Otherwise a reference cycle could deadlock.
func (gc *garbageCollector) breakCycle(p *sim.Proc, item *gcItem, latest api.Object) error {
	if !slices.ContainsFunc(item.dependents, func(d *gcItem) bool { return d.deletingDependents }) {
		return nil
	}
	copied := deepCopyObject(latest)
	refs := slices.Clone(copied.GetOwnerReferences())
	for i := range refs {
		refs[i].BlockOwnerDeletion = new(bool)
	}
	copied.SetOwnerReferences(refs)
	return gc.update(p, item.resource, copied)
}

// processDeletingDependents removes the foregroundDeletion finalizer from an owner once it has no blocking dependents.
func (gc *garbageCollector) processDeletingDependents(p *sim.Proc, item *gcItem, latest api.Object) error {
	blocked := false
	for _, d := range item.dependents {
		if ref := findOwner(d.owners, item.uid); ref == nil || !blocksOwnerDeletion(*ref) {
			continue
		}
		blocked = true
		if !d.deletingDependents {
			gc.toDelete.Add(d.uid)
		}
	}
	if blocked && !gc.kernel.Broken("foreground deletion") {
		return nil
	}
	return gc.removeFinalizer(p, item, latest, metav1.FinalizerDeleteDependents)
}

// attemptToOrphan removes the references to an owner from its dependents, then removes the owner's orphan finalizer.
func (gc *garbageCollector) attemptToOrphan(p *sim.Proc, uid types.UID) error {
	item := gc.items[uid]
	if item == nil {
		return nil
	}
	cause := gc.kernel.Cause()
	for _, d := range slices.Clone(item.dependents) {
		latest, err := gc.fetchObject(p, d.resource, d.key, d.uid)
		if err != nil {
			return err
		}
		if latest == nil || gc.kernel.Broken("orphaning") {
			continue
		}
		copied := deepCopyObject(latest)
		copied.SetOwnerReferences(slices.DeleteFunc(slices.Clone(copied.GetOwnerReferences()),
			func(ref metav1.OwnerReference) bool { return ref.UID == uid }))
		gc.kernel.SetCause(cause)
		if err := gc.update(p, d.resource, copied); err != nil && !api.IsNotFound(err) {
			return err
		}
	}
	latest, err := gc.fetchObject(p, item.resource, item.key, uid)
	if err != nil || latest == nil {
		return err
	}
	gc.kernel.SetCause(cause)
	return gc.removeFinalizer(p, item, latest, metav1.FinalizerOrphanDependents)
}

func (gc *garbageCollector) removeFinalizer(p *sim.Proc, item *gcItem, latest api.Object, name string) error {
	if !hasFinalizer(latest, name) {
		return nil
	}
	copied := deepCopyObject(latest)
	copied.SetFinalizers(slices.DeleteFunc(slices.Clone(copied.GetFinalizers()), func(f string) bool { return f == name }))
	err := gc.update(p, item.resource, copied)
	if api.IsNotFound(err) {
		return nil
	}
	return err
}

func (gc *garbageCollector) update(p *sim.Proc, resource *api.Resource, obj api.Object) error {
	_, err := gc.client.Do(p, &api.Request{Verb: api.Update, Resource: resource, Namespace: obj.GetNamespace(),
		Name: obj.GetName(), Object: obj})
	return err
}

// reportInvalidNamespace records an Event saying that an owner of item is not in item's namespace
// (reportInvalidNamespaceOwnerRef).
func (gc *garbageCollector) reportInvalidNamespace(item *gcItem, ref metav1.OwnerReference) {
	about := item.resource.New()
	about.SetNamespace(item.key.Namespace)
	about.SetName(item.key.Name)
	about.SetUID(item.uid)
	gc.recorder.Record(controlplane.Event{Resource: item.resource, Object: about, Type: corev1.EventTypeWarning,
		Reason: "OwnerRefInvalidNamespace", Message: fmt.Sprintf("ownerRef [%s/%s, namespace: %s, name: %s, uid: %s] does "+
			"not exist in namespace %q", ref.APIVersion, ref.Kind, item.key.Namespace, ref.Name, ref.UID, item.key.Namespace)})
}

func deepCopyObject(obj api.Object) api.Object {
	copied, ok := obj.DeepCopyObject().(api.Object)
	sim.Assert(ok, "the copy of %s is not an api.Object", api.KeyOf(obj))
	return copied
}
