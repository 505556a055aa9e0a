package controllers

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the garbage collector's graph of owners (pkg/controller/garbagecollector/graph_builder.go, v1.36): an owner is
// identified by its UID, and a reference is valid only if its kind, name and namespace also match. Leaves out:
// conflicting references to an owner that has not been observed, and the limit of 500 on the cache of absent owners.

// ownerIdentity identifies an owner as a dependent's owner reference describes it. A namespaced owner is in the
// dependent's namespace.
type ownerIdentity struct {
	kind schema.GroupVersionKind
	key  api.Key
	uid  types.UID
}

func ownerIdentityOf(ref metav1.OwnerReference, namespace string) ownerIdentity {
	return ownerIdentity{schema.FromAPIVersionAndKind(ref.APIVersion, ref.Kind), api.Key{Namespace: namespace, Name: ref.Name},
		ref.UID}
}

// gcItem is a node in the ownership graph. A virtual item is known only from another object's owner reference.
type gcItem struct {
	resource               *api.Resource // nil for a virtual item
	key                    api.Key
	uid                    types.UID
	firstOwnerReference    ownerIdentity // for a virtual item, the first owner reference that named it
	owners                 []metav1.OwnerReference
	dependents             []*gcItem // objects that this item owns, in the order they were observed
	virtual                bool
	deleting               bool // the object has a deletionTimestamp
	deletingDependents     bool // the object is in foreground deletion, waiting for its dependents
	hasForegroundFinalizer bool // the object had the foregroundDeletion finalizer when last observed
}

// ownerGraph is the garbage collector's graph of owners and dependents.
type ownerGraph struct {
	collector *garbageCollector
	items     map[types.UID]*gcItem
	// owners known not to exist (absentOwnerCache), with the trace event that removed them
	absentOwners map[ownerIdentity]sim.EventID
}

// handleUpdate applies an object update to the graph if it affects ownership or deletion.
func (g *ownerGraph) handleUpdate(resource *api.Resource, old, obj api.Object) {
	if old.GetUID() != obj.GetUID() { // recreated with the same name while the watch was down
		g.removeItem(old.GetUID())
	} else if obj.GetDeletionTimestamp() == nil && sameOwners(old.GetOwnerReferences(), obj.GetOwnerReferences()) {
		return
	}
	g.observe(resource, obj)
}

func sameOwners(a, b []metav1.OwnerReference) bool {
	return slices.EqualFunc(a, b, func(x, y metav1.OwnerReference) bool {
		return x.UID == y.UID && blocksOwnerDeletion(x) == blocksOwnerDeletion(y)
	})
}

// blocksOwnerDeletion reports whether ref makes the owner's foreground deletion wait for the dependent.
func blocksOwnerDeletion(ref metav1.OwnerReference) bool {
	return ref.BlockOwnerDeletion != nil && *ref.BlockOwnerDeletion
}

// observe updates the graph with an object's current state (GraphBuilder.processGraphChanges).
func (g *ownerGraph) observe(resource *api.Resource, obj api.Object) {
	item := g.items[obj.GetUID()]
	if item == nil {
		item = &gcItem{uid: obj.GetUID()}
		g.items[item.uid] = item
	}
	item.resource, item.key = resource, api.KeyOf(obj)
	if item.virtual {
		item.virtual = false
		for _, d := range item.dependents {
			g.verifyOwnerRef(d, item)
		}
	}
	g.setOwners(item, obj.GetOwnerReferences())
	if obj.GetDeletionTimestamp() == nil {
		return
	}
	if item.deleting && !g.collector.release.GCHandlesLateFinalizers {
		return
	}
	hadFinalizer := item.hasForegroundFinalizer
	item.deleting, item.hasForegroundFinalizer = true, hasFinalizer(obj, metav1.FinalizerDeleteDependents)
	if hasFinalizer(obj, metav1.FinalizerOrphanDependents) {
		g.collector.toOrphan.Add(item.uid)
	}
	if item.hasForegroundFinalizer && !hadFinalizer {
		item.deletingDependents = true
		for _, d := range item.dependents {
			g.collector.toDelete.Add(d.uid)
		}
		g.collector.toDelete.Add(item.uid)
	}
}

func hasFinalizer(obj api.Object, name string) bool {
	return slices.Contains(obj.GetFinalizers(), name)
}

func findOwner(owners []metav1.OwnerReference, uid types.UID) *metav1.OwnerReference {
	for i := range owners {
		if owners[i].UID == uid {
			return &owners[i]
		}
	}
	return nil
}

// setOwners links item to its owners. An unknown owner is added as a virtual item and queued to check that it exists.
func (g *ownerGraph) setOwners(item *gcItem, owners []metav1.OwnerReference) {
	before := item.owners
	item.owners = owners
	for _, ref := range before {
		now, owner := findOwner(owners, ref.UID), g.items[ref.UID]
		switch {
		case owner == nil:
		case now == nil:
			g.unlink(owner, item)
		case blocksOwnerDeletion(ref) && !blocksOwnerDeletion(*now) && owner.deletingDependents:
			g.collector.toDelete.Add(owner.uid)
		}
	}
	for _, ref := range owners {
		if findOwner(before, ref.UID) != nil {
			continue
		}
		owner := g.items[ref.UID]
		if owner == nil {
			// Verify the owner even if it is in absentOwners, because an etcd restore may have brought it back.
			owner = &gcItem{uid: ref.UID, virtual: true, firstOwnerReference: ownerIdentityOf(ref, item.key.Namespace)}
			g.items[ref.UID] = owner
			g.collector.toDelete.Add(ref.UID)
		}
		owner.dependents = append(owner.dependents, item)
		if !owner.virtual {
			g.verifyOwnerRef(item, owner)
		} else if owner.firstOwnerReference != ownerIdentityOf(ref, item.key.Namespace) {
			g.collector.toDelete.Add(item.uid)
		}
	}
}

// verifyOwnerRef queues item for deletion if its reference has the owner's UID but a different kind, name or namespace.
// The item survives only if it has another owner.
func (g *ownerGraph) verifyOwnerRef(item, owner *gcItem) {
	ref := findOwner(item.owners, owner.uid)
	if ref == nil {
		return
	}
	if owner.resource.Namespaced && owner.key.Namespace != item.key.Namespace {
		g.collector.reportInvalidNamespace(item, *ref)
	} else if ref.Kind == owner.resource.GVK.Kind && ref.Name == owner.key.Name {
		return
	}
	g.collector.toDelete.Add(item.uid)
}

func (g *ownerGraph) unlink(owner, item *gcItem) {
	owner.dependents = slices.DeleteFunc(owner.dependents, func(d *gcItem) bool { return d == item })
	if owner.deletingDependents {
		g.collector.toDelete.Add(owner.uid)
	}
}

// removeIfVirtual removes a virtual owner that turned out not to exist.
func (g *ownerGraph) removeIfVirtual(item *gcItem) {
	if item.virtual {
		g.removeItem(item.uid)
	}
}

// removeItem removes an object from the graph. It queues the object's dependents for deletion and requeues any owners
// that were waiting for it.
func (g *ownerGraph) removeItem(uid types.UID) {
	item := g.items[uid]
	if item == nil {
		return
	}
	delete(g.items, uid)
	cause := g.collector.kernel.Cause()
	for _, d := range item.dependents {
		if ref := findOwner(d.owners, uid); ref != nil {
			owner := ownerIdentityOf(*ref, d.key.Namespace)
			// Removing a virtual item must not overwrite the trace event of the owner's real deletion.
			if _, known := g.absentOwners[owner]; !known || !item.virtual {
				g.absentOwners[owner] = cause
			}
		}
		g.collector.toDelete.Add(d.uid)
	}
	for _, ref := range item.owners {
		if owner := g.items[ref.UID]; owner != nil {
			g.unlink(owner, item)
		}
	}
}
