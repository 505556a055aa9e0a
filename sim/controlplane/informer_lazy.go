package controlplane

import "ksim/sim/api"

// LazyInformer lists and watches like an Informer, but has no handlers and builds its cache only when somebody reads it. It is
// for a resource that every node watches and hardly ever reads: a cache of all Services in each kubelet would take gigabytes in
// a large cluster.
type LazyInformer[T api.Object] struct {
	informer *Informer[T]
	contents Snapshot[T]
}

// Snapshot is the contents of a LazyInformer at one moment. Later changes do not affect it.
type Snapshot[T api.Object] struct {
	listed  []api.Object // shared with other clients that got the same list
	changes []snapshotChange[T]
}

type snapshotChange[T api.Object] struct {
	object  T
	deleted bool
}

// A LazyInformer merges its recorded changes into the list once there are minChangesToApply + changesPerObject*len(listed) of them.
// A heuristic: memory stays proportional to the number of objects, and each change is copied only a few times.
const (
	minChangesToApply = 1024
	changesPerObject  = 4
)

// StartLazyInformer starts listing and watching.
func StartLazyInformer[T api.Object](client api.Client, config InformerConfig) *LazyInformer[T] {
	l := &LazyInformer[T]{informer: NewInformer[T](client, config)}
	l.informer.lazy = l
	l.informer.Start()
	return l
}

// HasSynced reports whether the initial list has been received.
func (l *LazyInformer[T]) HasSynced() bool { return l.informer.HasSynced() }

// Snapshot returns the current contents, in constant time.
func (l *LazyInformer[T]) Snapshot() Snapshot[T] { return l.contents }

func (l *LazyInformer[T]) replace(items []api.Object) { l.contents = Snapshot[T]{listed: items} }

func (l *LazyInformer[T]) record(object T, deleted bool) {
	l.contents.changes = append(l.contents.changes, snapshotChange[T]{object, deleted})
	if len(l.contents.changes) < minChangesToApply+changesPerObject*len(l.contents.listed) {
		return
	}
	var items []api.Object
	for _, object := range l.contents.List() {
		items = append(items, object)
	}
	l.replace(items)
}

// List returns all objects in a new slice, in an arbitrary but deterministic order.
func (s Snapshot[T]) List() []T {
	store := newStore[T]()
	for _, item := range s.listed {
		if object, ok := item.(T); ok {
			store.set(object)
		}
	}
	for _, change := range s.changes {
		if change.deleted {
			store.remove(api.KeyOf(change.object))
		} else {
			store.set(change.object)
		}
	}
	return store.List()
}
