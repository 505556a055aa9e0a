package apiserver

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models API server behavior that only real clients need: the response headers of a watch, and watches with initial
// events (apiserver pkg/storage/cacher/cacher.go, v0.36).

// isFromExternalClient reports whether the client is kubectl, a real client or a user's program. Only those read warnings, and only their
// writes need all checks.
func isFromExternalClient(r *api.Request) bool {
	return r.FromRealClient || r.FromUserProgram || strings.HasPrefix(r.UserAgent, "kubectl/")
}

// decodeUserObject replaces the object that a user's program has sent with what this server would decode from its JSON form. That drops
// the fields that the release lacks, and refuses malformed metadata.
func (q *request) decodeUserObject() error {
	if !q.FromUserProgram || q.Object == nil || q.VersionView != nil || q.Subresource != "" && q.Subresource != "status" {
		return nil
	}
	body, err := json.Marshal(q.Object)
	if err != nil {
		return apierrors.NewBadRequest(err.Error())
	}
	decoded, err := q.server.release.KindMappingOf(q.Resource).Decode(body)
	if err != nil {
		kind := q.Resource.GVK
		return apierrors.NewBadRequest(fmt.Sprintf("%s in version %q cannot be handled as a %s: %v", kind.Kind, kind.Version, kind.Kind, err))
	}
	q.Object = decoded.Object
	return nil
}

// checkNoResourceVersion refuses a new object that has a resourceVersion (apiserver pkg/storage/etcd3/store.go, v0.36). ksim's kubectl is
// exempt, because the real one removes the version.
func (q *request) checkNoResourceVersion() error {
	version := q.Object.GetResourceVersion()
	if version == "" || version == "0" || q.DryRun || !q.FromRealClient && !q.FromUserProgram {
		return nil
	}
	return unclassifiedError(errors.New("resourceVersion should not be set on objects to be created"))
}

// noteRealOperator records that a custom resource has an operator if a real client other than kubectl watches it.
func (s *Server) noteRealOperator(r *api.Request) {
	if r.FromRealClient && r.Verb == api.Watch && r.Resource.Definition != nil && !strings.HasPrefix(r.UserAgent, "kubectl") {
		controlplane.DeclareOperator(s.kernel, r.Resource.GVK.GroupKind())
	}
}

// sendWatchHeaders notifies an external client that its watch is open.
func (q *request) sendWatchHeaders() {
	if q.FromRealClient && !q.headersSent {
		q.headersSent = true
		q.clientCall.Send(&api.Response{Status: 200, Release: q.server.release})
	}
}

// watchList sends the existing objects and an initial-events-end bookmark, then watches from that revision.
func (q *request) watchList(p *sim.Proc) {
	own := *q.Request
	own.Limit, own.Continue = 0, ""
	q.Request = &own
	if q.cache != nil && !q.cache.ready && q.server.release.ResilientWatchCacheInitialization {
		q.clientCall.Fail(q.cache.notReadyError())
		return
	}
	list, err := q.list(p)
	if q.clientCall.Done() {
		return
	}
	q.sendWatchHeaders()
	if err != nil {
		q.clientCall.Send(&api.WatchEvent{Type: api.Error, Err: err})
		q.clientCall.Reply(&api.Response{Status: 200})
		return
	}
	w := &watcher{clientCall: q.clientCall, tableRequest: q.tableRequest()}
	q.sendInitialEvents(w, list.Items)
	if q.AllowWatchBookmarks {
		end := q.Resource.New()
		end.SetResourceVersion(list.ResourceVersion)
		end.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
		w.send(&api.WatchEvent{Type: api.Bookmark, Object: end})
	}
	own.ResourceVersion, own.SendInitialEvents = list.ResourceVersion, false
	q.watch(q.clientCall)
}

// metrics returns the data for /metrics: the server's version and the number of objects in each watch cache.
func (s *Server) metrics() *api.Response {
	stored := map[string]int{}
	for _, c := range s.caches {
		if c.listRevision != 0 {
			stored[c.resource.GroupResource().String()] = len(c.objects)
		}
	}
	return &api.Response{Status: 200, Release: s.release, Body: s.versionJSON(), WatchCacheObjectCounts: stored}
}

// updateOrCreate handles a PUT from an external client. It creates a missing object if the resource allows that
// (AllowCreateOnUpdate in pkg/registry/*/strategy.go, v1.36) and the user is authorized to.
func (q *request) updateOrCreate(p *sim.Proc) (*api.Response, error) {
	fresh := q.Object.DeepCopyObject().(api.Object)
	resp, err := q.updateObject(p)
	creates := slices.Contains([]*api.Resource{api.Endpoints, api.Events, api.Leases, api.LimitRanges, api.Services,
		api.Roles, api.RoleBindings, api.ClusterRoles, api.ClusterRoleBindings, api.RuntimeClasses}, q.Resource)
	if !creates || !apierrors.IsNotFound(err) {
		return resp, err
	}
	if uid := fresh.GetUID(); uid != "" {
		return nil, q.conflictError(uidMismatchMessage(uid, ""))
	}
	own := *q.Request
	own.Verb = api.Create
	own.Object = fresh
	q.Request = &own
	fresh.SetResourceVersion("")
	if who, needsCheck := q.server.subjectToAuthorize(&own); needsCheck {
		a := rbacActionOf(&own)
		a.name = own.Name
		if allowed, err := q.server.isAllowed(p, who, a); !allowed {
			return nil, apierrors.NewForbidden(q.Resource.GroupResource(), q.Name, a.forbiddenError(who.name, err))
		}
	}
	return q.createObject(p)
}

// requiresResourceVersion reports whether an external client must set resourceVersion to update this resource. ksim's
// kubectl is exempt, because it skips the GET with which the real kubectl fetches the version.
func (q *request) requiresResourceVersion() bool {
	return q.Resource.Definition != nil || q.Resource == api.CustomResourceDefinitions || q.Resource == api.APIServices
}

// needsWatchCacheOnDemand reports whether a request needs the watch cache of a rarely used or custom resource. Built-in components get
// direct etcd watches instead, so these caches cost nothing until another client needs them.
func needsWatchCacheOnDemand(r *api.Request) bool {
	if r.FromRealClient && r.Resource.Definition != nil {
		return true
	}
	if r.Verb != api.Watch || !r.Resource.NoWatchCache {
		return false
	}
	isComponent := slices.ContainsFunc(clusterUserAgents, func(prefix string) bool { return strings.HasPrefix(r.UserAgent, prefix) })
	return r.FromRealClient || r.FromUserProgram || !isComponent
}

// serveWithInformersOnDemand handles a request for which needsWatchCacheOnDemand is true. Besides the watch cache, a watch of a custom
// resource needs the informer of CRDs, which knows the served versions and calls onCRDChanged.
func (s *Server) serveWithInformersOnDemand(call *hardware.Call, r *api.Request) {
	serve := func() {
		if !s.options.watchCache {
			s.serveResource(call, r)
			return
		}
		s.whenWatchCacheSynced(r, func() { s.serveResource(call, r) })
	}
	if r.Verb != api.Watch || r.Resource.Definition == nil {
		serve()
		return
	}
	s.whenInformerSynced(&s.discoveryState.crdCache, api.CustomResourceDefinitions, func() {
		isRequested := func(served *api.Resource) bool { return served.GVK == r.Resource.GVK }
		if s.discoveryState.crdCache.listRevision != 0 && !slices.ContainsFunc(s.customResources(), isRequested) {
			call.Fail(newResourceNotServedError(r))
			return
		}
		serve()
	})
}

// whenWatchCacheSynced starts the watch cache for a request if necessary, and calls next once the cache has synced or timed
// out.
func (s *Server) whenWatchCacheSynced(r *api.Request, next func()) {
	g := s.registryOf(r.Resource)
	// Replace the cache if the CRD was recreated with a different scope (namespaced or cluster-wide).
	if g.cache == nil || g.cache.resource.Namespaced != r.Resource.Namespaced {
		g.cache = newWatchCache(s, r.Resource, s.newEtcdClient())
		if r.Verb == api.Watch {
			g.cache.firstListRevision, _ = parseRevision(r.ResourceVersion) // the watch reports a malformed resourceVersion later
		}
		s.caches = append(s.caches, g.cache)
		g.cache.run()
	}
	s.whenInformerSynced(&g.cache, r.Resource, next)
}

// onCRDChanged closes the watches of a custom resource whose CRD was deleted or has a new spec.
func (s *Server) onCRDChanged(ev *cacheEvent) {
	c := s.discoveryState.crdCache
	g := s.crdState.registries[schema.ParseGroupResource(ev.objectIdentityFor(c.resource).name)]
	if g == nil || ev.previous == nil {
		return
	}
	if ev.current != nil && c.decodeObject(ev.current).GetGeneration() == c.decodeObject(ev.previous).GetGeneration() {
		return
	}
	if g.cache != nil {
		g.cache.watchers.closeAll()
	}
	for _, watch := range g.uncachedWatches {
		if !watch.isStopped {
			watch.end(nil)
		}
	}
	g.uncachedWatches = nil
}
