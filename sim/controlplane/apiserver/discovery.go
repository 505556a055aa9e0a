package apiserver

import (
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/hardware"
)

// Models how an API server tracks what it serves (apiextensions-apiserver
// pkg/apiserver/customresource_discovery_controller.go, kube-aggregator pkg/apiserver/handler_discovery.go, v0.36): it
// uses informers on CRDs and APIServices, so discovery works without etcd. Leaves out: running these informers before
// the first discovery request, and the list of paths at /.

// informerSyncTimeout is how long the first client waits for a lazily started informer to sync. It is a heuristic with
// no upstream equivalent.
const informerSyncTimeout = time.Second

// discoveryState holds the data that the server needs for API discovery. Each part is created on first use.
type discoveryState struct {
	builtinCatalog        *discovery.Catalog
	crdCache, apiServices *watchCache
}

// whenInformerSynced starts an informer if necessary, and calls next once it has completed its initial list or
// informerSyncTimeout has passed.
func (s *Server) whenInformerSynced(informer **watchCache, r *api.Resource, next func()) {
	if *informer == nil {
		*informer = newWatchCache(s, r, s.newEtcdClient())
		(*informer).run()
	}
	c, called := *informer, false
	once := func() {
		if !called {
			called = true
			next()
		}
	}
	if until := c.notReadyAt.Add(informerSyncTimeout); c.listRevision == 0 && s.kernel.Now() < until {
		c.onReady(once)
		s.scope.At(until, "discovery", once)
		return
	}
	next()
}

// replyWithDiscoveryInfo responds with the server's release and its custom resources.
func (s *Server) replyWithDiscoveryInfo(call *hardware.Call) {
	s.whenInformerSynced(&s.discoveryState.crdCache, api.CustomResourceDefinitions, func() {
		call.Reply(&api.Response{Status: 200, Release: s.release,
			CustomResources: s.customResources(), CRDsNotSynced: s.discoveryState.crdCache.listRevision == 0})
	})
}

// customResources returns every served version of every established CRD.
func (s *Server) customResources() []*api.Resource {
	var all []*api.Resource
	c := s.discoveryState.crdCache
	for _, key := range sortedKeys(c.objects) {
		known := s.parseEstablishedCRD(strings.TrimPrefix(key, c.resource.EtcdPrefix), c.get(key).keyValue)
		for i := 0; known != nil && i < len(known.definition.Spec.Versions); i++ {
			if r := known.resources[known.definition.Spec.Versions[i].Name]; r != nil {
				all = append(all, r)
			}
		}
	}
	return all
}

// serveDiscovery responds with a discovery document.
func (s *Server) serveDiscovery(call *hardware.Call, r *api.Request, t discovery.DocumentRef) {
	c := &s.discoveryState
	if c.builtinCatalog == nil {
		c.builtinCatalog = discovery.BuiltinCatalog(s.release)
	}
	address := s.options.advertiseAddress + ":" + strconv.Itoa(s.options.securePort)
	if t.IsCoreGroup || c.builtinCatalog.Version(t.GroupVersion) != nil {
		call.Reply(c.builtinCatalog.Serve(t, r.Accept, address))
		return
	}
	s.whenInformerSynced(&c.crdCache, api.CustomResourceDefinitions, func() {
		s.whenInformerSynced(&c.apiServices, api.APIServices, func() {
			s.scope.GoInline("request", func(p *sim.Proc) {
				call.Reply(c.builtinCatalog.WithAPIExtensions(s.customResources(), s.aggregatedAPIServices(p)).Serve(t, r.Accept, address))
			})
		})
	})
}

// aggregatedAPIServices returns the APIServices that delegate to an aggregated API server.
func (s *Server) aggregatedAPIServices(p *sim.Proc) []discovery.APIService {
	var services []discovery.APIService
	c := s.discoveryState.apiServices
	for _, key := range sortedKeys(c.objects) {
		v := c.get(key)
		if v == nil { // the APIService was deleted while an earlier iteration was blocked
			continue
		}
		u := c.decodeObject(v).(*unstructured.Unstructured)
		_, reason, _ := s.apiServiceStatus(p, u)
		if reason == reasonLocal {
			continue
		}
		spec, _ := u.Object["spec"].(map[string]any)
		groupPriority, _ := spec["groupPriorityMinimum"].(int64)
		priority, _ := spec["versionPriority"].(int64)
		service := discovery.APIService{GroupPriority: int(groupPriority), Priority: int(priority), Available: reason == reasonPassed}
		service.Group, _ = spec["group"].(string)
		service.Version, _ = spec["version"].(string)
		services = append(services, service)
	}
	return services
}
