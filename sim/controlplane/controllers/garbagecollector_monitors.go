package controllers

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/controlplane"
)

// Models how the garbage collector discovers API resources (GetDeletableResources and Sync in
// pkg/controller/garbagecollector/garbagecollector.go, v1.36): every kind that can be listed, watched and deleted has
// an informer, except Events. Discovery runs every 30s, but ksim skips it unless a CustomResourceDefinition has
// changed.

// discoveryPeriod is the interval at which the garbage collector discovers new resources
// (cmd/kube-controller-manager/app/core.go newGarbageCollectorController).
const discoveryPeriod = 30 * time.Second

// gcMonitors holds the informers that feed the garbage collector's ownership graph.
type gcMonitors struct {
	gc             *garbageCollector
	builtin        []controlplane.Syncer
	definitions    *controlplane.Informer[api.Object] // CustomResourceDefinitions; nil if the release has none
	custom         []customMonitor                    // monitors of custom resources, in discovery order
	served         []*api.Resource                    // custom resources found by the last discovery
	firstDiscovery sim.Time                           // time of the first discovery
	discoveryTimer sim.Timer
}

type customMonitor struct {
	resource *api.Resource
	informer *controlplane.Informer[api.Object]
}

// untypedInformer is the part of an informer that a garbage collector monitor needs, independent of object type.
type untypedInformer interface {
	controlplane.Syncer
	HandleAny(controlplane.Handler[api.Object])
}

// watchBuiltins connects the graph to informers for all built-in resources of the release.
func (m *gcMonitors) watchBuiltins(gc *garbageCollector) {
	m.gc = gc
	for _, resource := range gc.release.Resources() {
		if resource == api.Events { // Events are ignored (DefaultIgnoredResources in graph_builder.go)
			continue
		}
		shared, ok := gc.shared.byType[resource].(untypedInformer)
		if !ok {
			shared = informerFor[api.Object](gc.manager, resource)
		}
		m.watch(resource, shared)
		m.builtin = append(m.builtin, shared)
		if resource == api.CustomResourceDefinitions {
			m.definitions = shared.(*controlplane.Informer[api.Object])
		}
	}
}

func (m *gcMonitors) watch(resource *api.Resource, inf untypedInformer) {
	gc := m.gc
	handler := controlplane.Handler[api.Object]{
		OnAdd:    func(obj api.Object) { gc.observe(resource, obj) },
		OnUpdate: func(old, obj api.Object) { gc.handleUpdate(resource, old, obj) },
		OnDelete: func(last api.Object, _ bool) { gc.removeItem(last.GetUID()) },
	}
	inf.HandleAny(handler)
}

// discover finds the current custom resources, and schedules another discovery whenever a CustomResourceDefinition
// changes.
func (m *gcMonitors) discover() {
	if m.definitions == nil {
		return
	}
	m.firstDiscovery = m.gc.kernel.Now()
	m.sync()
	later := func() {
		if !m.discoveryTimer.Pending() {
			periods := m.gc.kernel.Now().Sub(m.firstDiscovery)/discoveryPeriod + 1
			m.discoveryTimer = m.gc.scope.At(m.firstDiscovery.Add(periods*discoveryPeriod), "discovery", m.sync)
		}
	}
	m.definitions.Handle(controlplane.Handler[api.Object]{OnAdd: func(api.Object) { later() },
		OnUpdate: func(_, _ api.Object) { later() },
		OnDelete: func(api.Object, bool) { later() }})
}

// sync starts an informer for each new custom resource and stops the informers of removed ones (resyncMonitors).
func (m *gcMonitors) sync() {
	m.served = nil
	kept := m.custom[:0:0]
	for _, obj := range m.definitions.List() {
		d, _, err := crd.Parse(obj.(*unstructured.Unstructured))
		if err != nil || !d.IsConditionTrue(crd.Established) || d.PreferredVersion() == nil {
			continue
		}
		resource := api.CustomResource(d, d.PreferredVersion())
		m.served = append(m.served, resource)
		at := slices.IndexFunc(m.custom, func(c customMonitor) bool {
			return c.resource.Prefix == resource.Prefix && c.resource.GVK == resource.GVK
		})
		if at >= 0 {
			kept = append(kept, m.custom[at])
			m.custom = slices.Delete(m.custom, at, at+1)
			continue
		}
		inf := controlplane.NewInformer[api.Object](m.gc.shared.client, controlplane.InformerConfig{Resource: resource})
		m.watch(resource, inf)
		kept = append(kept, customMonitor{resource: resource, informer: inf})
		inf.Start()
	}
	for _, c := range m.custom {
		c.informer.Stop()
	}
	m.custom = kept
}

// customInformers returns the informers of custom resources.
func (m *gcMonitors) customInformers() []controlplane.Syncer {
	var all []controlplane.Syncer
	for _, c := range m.custom {
		all = append(all, c.informer)
	}
	return all
}
