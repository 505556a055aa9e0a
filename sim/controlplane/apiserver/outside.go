package apiserver

import (
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models what only real clients ask of an API server: its custom resources, which it knows from an informer
// (apiextensions-apiserver pkg/apiserver/customresource_discovery_controller.go, v0.36), the headers of a watch, and
// watches with initial events (apiserver pkg/storage/cacher/cacher.go, v0.36). Leaves out: that informer before the
// first real client has connected.

// firstDefinitions is how long the first real client waits for the informer of definitions. chosen.
const firstDefinitions = time.Second

// forPeople reports whether anybody looks at the warnings and conditions that the cluster's components ignore.
func (q *request) forPeople() bool { return q.Outside || strings.HasPrefix(q.UserAgent, "kubectl/") }

// discover answers with the server's release and its custom resources.
func (s *Server) discover(call *hardware.Call) {
	if s.custom.cache == nil {
		s.custom.cache = newWatchCache(s, api.CustomResourceDefinitions, s.newEtcdClient())
		s.custom.cache.run()
	}
	c := s.custom.cache
	answer := func() {
		resp := &api.Response{Status: 200, Release: s.release, Date: s.process.Machine().Clock().Now(),
			Syncing: c.listed == 0}
		for _, key := range sortedKeys(c.objects) {
			known := s.establishedBy(strings.TrimPrefix(key, c.resource.Prefix), c.get(key).kv)
			for i := 0; known != nil && i < len(known.definition.Spec.Versions); i++ {
				if r := known.resources[known.definition.Spec.Versions[i].Name]; r != nil {
					resp.Custom = append(resp.Custom, r)
				}
			}
		}
		call.Reply(resp)
	}
	if until := c.notReadyAt.Add(firstDefinitions); c.listed == 0 && s.kernel.Now() < until {
		c.onReady(answer)
		s.scope.At(until, "discovery", answer) // the second answer does nothing
		return
	}
	answer()
}

// accept tells a real client that its watch is open.
func (q *request) accept() {
	if q.Outside && !q.accepted {
		q.accepted = true
		q.call.Send(&api.Response{Status: 200, Release: q.server.release, Date: q.server.process.Machine().Clock().Now()})
	}
}

// watchList sends the objects that exist and a bookmark that says so, and watches from there.
func (q *request) watchList(p *sim.Proc) {
	own := *q.Request
	own.Limit, own.Continue = 0, ""
	q.Request = &own
	if q.cache != nil && !q.cache.ready && q.server.release.ResilientWatchCacheInitialization {
		q.call.Fail(q.cache.notReady())
		return
	}
	list, err := q.list(p)
	if q.call.Done() {
		return
	}
	q.accept()
	if err != nil {
		q.call.Send(&api.WatchEvent{Type: api.Error, Err: err})
		q.call.Reply(&api.Response{Status: 200})
		return
	}
	q.sendItems(&watcher{call: q.call}, list.Items)
	if q.AllowWatchBookmarks {
		end := q.Resource.New()
		end.SetResourceVersion(list.ResourceVersion)
		end.SetAnnotations(map[string]string{metav1.InitialEventsAnnotationKey: "true"})
		q.call.Send(&api.WatchEvent{Type: api.Bookmark, Object: end})
	}
	own.ResourceVersion, own.SendInitialEvents = list.ResourceVersion, false
	q.watch(q.call)
}
