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
	collector              *garbageCollector
	builtinInformers       []controlplane.CacheSyncer
	crdInformer            *controlplane.Informer[api.Object] // CustomResourceDefinitions; nil if the release has none
	customResourceMonitors []customResourceMonitor            // monitors of custom resources, in discovery order
	servedCustomResources  []*api.Resource                    // custom resources found by the last discovery
	firstDiscoveryAt       sim.Time                           // time of the first discovery
	discoveryTimer         sim.Timer
}

type customResourceMonitor struct {
	resource *api.Resource
	informer *controlplane.Informer[api.Object]
}

// untypedInformer is the part of an informer that a garbage collector monitor needs, independent of object type.
type untypedInformer interface {
	controlplane.CacheSyncer
	HandleAny(controlplane.InformerHandler[api.Object])
}

// watchBuiltins connects the graph to informers for all built-in resources of the release.
func (m *gcMonitors) watchBuiltins(gc *garbageCollector) {
	m.collector = gc
	for _, resource := range gc.release.Resources() {
		if resource == api.Events { // Events are ignored (DefaultIgnoredResources in graph_builder.go)
			continue
		}
		shared, ok := gc.sharedInformers.byResource[resource].(untypedInformer)
		if !ok {
			shared = informerFor[api.Object](gc.manager, resource)
		}
		m.watch(resource, shared)
		m.builtinInformers = append(m.builtinInformers, shared)
		if resource == api.CustomResourceDefinitions {
			m.crdInformer = shared.(*controlplane.Informer[api.Object])
		}
	}
}

func (m *gcMonitors) watch(resource *api.Resource, inf untypedInformer) {
	gc := m.collector
	handler := controlplane.InformerHandler[api.Object]{
		OnAdd:    func(obj api.Object) { gc.observe(resource, obj) },
		OnUpdate: func(old, obj api.Object) { gc.handleUpdate(resource, old, obj) },
		OnDelete: func(last api.Object, _ bool) { gc.removeItem(last.GetUID()) },
	}
	inf.HandleAny(handler)
}

// discover finds the current custom resources, and schedules another discovery whenever a CustomResourceDefinition
// changes.
func (m *gcMonitors) discover() {
	if m.crdInformer == nil {
		return
	}
	m.firstDiscoveryAt = m.collector.kernel.Now()
	m.sync()
	later := func() {
		if !m.discoveryTimer.Pending() {
			periods := m.collector.kernel.Now().Sub(m.firstDiscoveryAt)/discoveryPeriod + 1
			m.discoveryTimer = m.collector.scope.At(m.firstDiscoveryAt.Add(periods*discoveryPeriod), "discovery", m.sync)
		}
	}
	m.crdInformer.AddHandler(controlplane.InformerHandler[api.Object]{OnAdd: func(api.Object) { later() },
		OnUpdate: func(_, _ api.Object) { later() },
		OnDelete: func(api.Object, bool) { later() }})
}

// sync starts an informer for each new custom resource and stops the informers of removed ones (resyncMonitors).
func (m *gcMonitors) sync() {
	m.servedCustomResources = nil
	kept := m.customResourceMonitors[:0:0]
	for _, obj := range m.crdInformer.List() {
		d, _, err := crd.Parse(obj.(*unstructured.Unstructured))
		if err != nil || !d.IsConditionTrue(crd.Established) || d.PreferredVersion() == nil {
			continue
		}
		resource := api.CustomResource(d, d.PreferredVersion())
		m.servedCustomResources = append(m.servedCustomResources, resource)
		at := slices.IndexFunc(m.customResourceMonitors, func(c customResourceMonitor) bool {
			return c.resource.EtcdPrefix == resource.EtcdPrefix && c.resource.GVK == resource.GVK
		})
		if at >= 0 {
			kept = append(kept, m.customResourceMonitors[at])
			m.customResourceMonitors = slices.Delete(m.customResourceMonitors, at, at+1)
			continue
		}
		inf := controlplane.NewInformer[api.Object](m.collector.sharedInformers.client, controlplane.InformerConfig{Resource: resource})
		m.watch(resource, inf)
		kept = append(kept, customResourceMonitor{resource: resource, informer: inf})
		inf.Start()
	}
	for _, c := range m.customResourceMonitors {
		c.informer.Stop()
	}
	m.customResourceMonitors = kept
}

// customInformers returns the informers of custom resources.
func (m *gcMonitors) customInformers() []controlplane.CacheSyncer {
	var all []controlplane.CacheSyncer
	for _, c := range m.customResourceMonitors {
		all = append(all, c.informer)
	}
	return all
}
