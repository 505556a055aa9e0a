package scheduler

import (
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// assumeCache shows the scheduler its own changes to objects before an informer delivers them, so that the next scheduling cycle
// does not contradict the previous one.
//
// Models kube-scheduler's cache of assumed volumes and claims (pkg/scheduler/util/assumecache, v1.36).
type assumeCache[T api.Object] struct {
	informer *controlplane.Informer[T]
	assumed  map[api.Key]T // changed copies, which have the resourceVersion of their originals
}

func newAssumeCache[T api.Object](informer *controlplane.Informer[T]) *assumeCache[T] {
	return &assumeCache[T]{informer: informer, assumed: map[api.Key]T{}}
}

// assume makes get and latest return a changed copy of an object, until the informer has another version or restore is called.
func (c *assumeCache[T]) assume(changed T) { c.assumed[api.KeyOf(changed)] = changed }

// restore drops the assumed version of an object.
func (c *assumeCache[T]) restore(obj T) { delete(c.assumed, api.KeyOf(obj)) }

// get returns an object, or nil if it does not exist.
func (c *assumeCache[T]) get(namespace, name string) T {
	obj, exists := c.informer.GetByName(namespace, name)
	if !exists {
		return obj
	}
	return c.latest(obj)
}

// latest returns the assumed version of an informer's object if it is still valid, and otherwise the object.
func (c *assumeCache[T]) latest(obj T) T {
	if changed, isAssumed := c.assumed[api.KeyOf(obj)]; isAssumed && changed.GetResourceVersion() == obj.GetResourceVersion() {
		return changed
	}
	return obj
}
