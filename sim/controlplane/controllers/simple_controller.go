package controllers

import (
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// singleWorkerController is a controller with one queue and one worker. It shares the garbage collector's informers.
type singleWorkerController struct {
	*manager
	name      string
	sync      func(*sim.Proc, api.Key) error
	queue     *controlplane.WorkQueue[api.Key]
	informers []controlplane.CacheSyncer
}

func newSingleWorkerController(m *manager, name string) *singleWorkerController {
	return &singleWorkerController{manager: m, name: name,
		queue: controlplane.NewWorkQueue[api.Key](m.scope, controlplane.DefaultRateLimits())}
}

// watch calls changed for each object of resource r that is added, updated or deleted, and returns the informer.
func (c *singleWorkerController) watch(r *api.Resource, changed func(api.Object)) readableInformer {
	inf := c.untypedInformerFor(r)
	inf.HandleAny(controlplane.InformerHandler[api.Object]{OnAdd: changed, OnUpdate: func(_, obj api.Object) { changed(obj) },
		OnDelete: func(last api.Object, _ bool) { changed(last) }})
	c.informers = append(c.informers, inf)
	return inf
}

func (c *singleWorkerController) run() {
	c.whenSynced(c.name, func(*sim.Proc) { c.queue.RunRetrying(c.name, 1, 0, c.sync) }, c.informers...)
}

// untypedInformerFor returns the shared informer for resource r, regardless of its object type.
func (m *manager) untypedInformerFor(r *api.Resource) readableInformer {
	if inf, ok := m.sharedInformers.byResource[r].(readableInformer); ok {
		return inf
	}
	return informerFor[api.Object](m, r)
}

// getCached returns the named object from an untyped informer's cache as a T, or nil if it is not there.
func getCached[T api.Object](inf readableInformer, namespace, name string) T {
	obj, _ := inf.GetAny(api.Key{Namespace: namespace, Name: name})
	typed, _ := obj.(T)
	return typed
}
