package apiserver

import (
	"encoding/base64"
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/table"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// Models whether a read is served from the watch cache or from etcd (apiserver pkg/storage/cacher/delegator.go, v0.36):
// a GET without a resourceVersion and an exact list are linearizable etcd reads; since v1.31, a list without a
// resourceVersion fetches only etcd's revision and waits for the cache, as does a streaming list; everything else is
// served from the cache. Leaves out: serving lists at old revisions from cache snapshots.

// get serves a GET of one object or of its Scale.
func (q *request) get(p *sim.Proc) (*api.Response, error) {
	obj, err := q.getObject(p)
	if err != nil {
		return nil, err
	}
	if q.Subresource == "scale" {
		scale, err := q.scaleOf(obj)
		return &api.Response{Object: scale, Status: 200}, err
	}
	return &api.Response{Object: obj, Status: 200}, nil
}

// addTableIfRequested adds a table to the response if the request asked for one.
func (s *Server) addTableIfRequested(r *api.Request, resp *api.Response) {
	switch {
	case !r.AsTable:
	case resp.Object != nil:
		resp.Table = s.renderTable(r.Resource, []api.Object{resp.Object})
	default:
		resp.Table = s.renderTable(r.Resource, resp.Items)
	}
}

// renderTable renders objects with the columns of this server's release and with ages based on its clock.
func (s *Server) renderTable(r *api.Resource, objects []api.Object) *metav1.Table {
	return table.Make(r, objects, s.process.Machine().Clock().Now(), s.release)
}

func (q *request) getObject(p *sim.Proc) (api.Object, error) {
	if q.ResourceVersion != "" && q.cache != nil {
		wanted, err := parseRevision(q.ResourceVersion)
		if err != nil {
			return nil, err
		}
		if !q.cache.ready && wanted > 0 && !q.server.release.ResilientWatchCacheInitialization {
			if err := q.awaitCacheReady(p); err != nil {
				return nil, err
			}
		}
		if q.cache.ready {
			if err := q.awaitCacheRevision(p, wanted, false); err != nil {
				return nil, err
			}
			if v := q.cache.getByName(q.Namespace, q.Name); v != nil {
				return q.cache.decodeObject(v), nil
			}
			return nil, q.notFound()
		}
	}
	kv, err := q.readEtcdKey(p, q.Resource.AppendKey(nil, q.Namespace, q.Name))
	if err != nil {
		return nil, err
	}
	if kv == nil {
		return nil, q.notFound()
	}
	if q.cache != nil {
		if v := q.cache.get(kv.Name()); v != nil && v.keyValue == kv {
			return q.cache.decodeObject(v), nil
		}
	}
	return q.server.decode(q.Resource, kv), nil
}

func parseRevision(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	revision, err := strconv.ParseInt(text, 10, 64)
	if err != nil || revision < 0 {
		return 0, apierrors.NewBadRequest(fmt.Sprintf("invalid resource version: resourceVersion: Invalid value: %q: "+
			"strconv.ParseUint: parsing %[1]q: invalid syntax", text))
	}
	return revision, nil
}

// awaitCacheReady waits until the watch cache is ready or the request times out.
func (q *request) awaitCacheReady(p *sim.Proc) error {
	ready := sim.NewFuture[struct{}]()
	q.cache.onReady(func() { ready.Resolve(struct{}{}, nil) })
	if _, err := ready.Await(p, q.timeLeft()); err != nil {
		return q.timeoutError()
	}
	p.SetCause(q.traceCause)
	return nil
}

// awaitCacheRevision waits until the watch cache has reached a revision.
func (q *request) awaitCacheRevision(p *sim.Proc, revision int64, force bool) error {
	if q.cache.revision >= revision {
		return nil
	}
	fresh := sim.NewFuture[struct{}]()
	q.cache.whenRevisionReached(revision, force, func(err error) { fresh.Resolve(struct{}{}, err) })
	_, err := fresh.Await(p, sim.NoTimeout) // whenRevisionReached times out on its own after three seconds
	p.SetCause(q.traceCause)
	return err
}

// isListableWithoutWaiting reports whether the request is a list that the watch cache can serve without waiting, such as an
// informer's initial list.
func (q *request) isListableWithoutWaiting() bool {
	return q.Verb == api.List && q.ResourceVersion == "0" && q.cache != nil && q.cache.ready && q.Continue == "" &&
		q.ResourceVersionMatch != metav1.ResourceVersionMatchExact
}

func (q *request) list(p *sim.Proc) (*api.Response, error) {
	wanted, err := parseRevision(q.ResourceVersion)
	if err != nil {
		return nil, err
	}
	exact := q.ResourceVersionMatch == metav1.ResourceVersionMatchExact ||
		q.ResourceVersionMatch == "" && q.Limit > 0 && wanted > 0
	consistent := q.ResourceVersion == ""
	switch {
	case q.cache == nil, exact, q.Continue != "", consistent && !q.server.release.ConsistentListFromCache:
		return q.listEtcd(p, wanted, exact)
	case !q.cache.ready:
		return q.listWhileCacheUnready(p, wanted)
	}
	if consistent {
		if wanted, err = q.currentRevision(p); err != nil {
			return nil, err
		}
		if !q.cache.ready { // the cache became unready during the etcd call
			return q.listWhileCacheUnready(p, wanted)
		}
	}
	if err := q.awaitCacheRevision(p, wanted, q.server.release.ConsistentListFromCache); err != nil {
		if consistent && !q.SendInitialEvents { // the cache did not catch up in time, so fall back to etcd
			return q.listEtcd(p, 0, false)
		}
		return nil, err
	}
	return q.listCached()
}

// listWhileCacheUnready handles a list while the watch cache is not ready.
func (q *request) listWhileCacheUnready(p *sim.Proc, wanted int64) (*api.Response, error) {
	if q.server.release.ResilientWatchCacheInitialization {
		if q.Limit > 0 && (q.LabelSelector == nil || q.LabelSelector.Empty()) &&
			(q.FieldSelector == nil || q.FieldSelector.Empty()) {
			return q.listEtcd(p, 0, false)
		}
		return nil, q.cache.notReadyError()
	}
	if wanted == 0 {
		return q.listEtcd(p, 0, false)
	}
	if err := q.awaitCacheReady(p); err != nil {
		return nil, err
	}
	return q.list(p)
}

// currentRevision fetches etcd's current revision with a linearizable read (etcd3/store.go GetCurrentResourceVersion).
func (q *request) currentRevision(p *sim.Proc) (int64, error) {
	resp, err := q.etcdClient.Range(p, &raft.RangeRequest{Key: []byte(q.Resource.EtcdPrefix), CountOnly: true}, q.timeLeft())
	if err != nil {
		return 0, q.etcdError(err)
	}
	p.SetCause(q.traceCause)
	return resp.Header.Revision, nil
}

// keyPrefix returns the etcd key prefix of the objects in scope.
func (q *request) keyPrefix(scope selectorScope) string {
	if q.Resource.Namespaced && scope.namespace != "" {
		return q.Resource.EtcdPrefix + scope.namespace + "/"
	}
	return q.Resource.EtcdPrefix
}

// listCached serves a list from the watch cache, in key order.
func (q *request) listCached() (*api.Response, error) {
	f, scope, err := newFilter(q.Request)
	if err != nil {
		return nil, err
	}
	c := q.cache
	if q.Subscription != nil && q.Verb == api.List {
		snapshot := c.sharedWatchesFor(q.Subscription).snapshot
		return &api.Response{Snapshot: snapshot, ResourceVersion: formatRevision(c.revision), Status: 200}, nil
	}
	prefix := q.keyPrefix(scope)
	l := &listBuilder{request: q, filter: f, keyPrefix: prefix, revision: c.revision}
	if q.ResourceVersion != "0" { // the limit is ignored for resourceVersion 0
		l.limit = q.Limit
	}
	switch {
	case scope.name != "" && (scope.namespace != "" || !q.Resource.Namespaced):
		if v := c.getByName(scope.namespace, scope.name); v != nil {
			l.add(v, c.decodeObject(v), scope)
		}
	case scope.node != "" && c.podsByNode != nil:
		for _, key := range sortedKeys(c.podsByNode[scope.node]) {
			if v := c.get(key); strings.HasPrefix(key, prefix) && !l.add(v, c.decodeObject(v), scope) {
				break
			}
		}
	default:
		for key := range c.orderedKeys().Ascend(prefix) {
			if !strings.HasPrefix(key, prefix) {
				break
			}
			if l.reachedLimit() && selectsAll(&f, &scope) {
				l.remaining++ // only count objects beyond the limit, without decoding them
				continue
			}
			if v := c.get(key); !l.add(v, c.decodeObject(v), scope) {
				break
			}
		}
	}
	return l.response(), nil
}

// selectsAll reports whether a list matches every object under its key prefix.
func selectsAll(f *selectorFilter, scope *selectorScope) bool {
	return f.empty() && scope.name == "" && scope.node == ""
}

func sortedKeys(on map[string]*cacheEntry) []string {
	keys := make([]string, 0, len(on))
	for key := range on { // any order: the keys are sorted below
		keys = append(keys, key)
	}
	sort.Strings(keys)
	return keys
}

// listBuilder collects the items of a list response.
type listBuilder struct {
	request   *request
	filter    selectorFilter
	keyPrefix string
	limit     int64
	revision  int64
	items     []api.Object
	remaining int64 // number of matching objects beyond the limit
	lastKey   string
}

// add appends an object if it matches the list's scope and filter. It returns false when iteration can stop.
func (l *listBuilder) add(v *objectVersion, obj api.Object, scope selectorScope) bool {
	if scope.name != "" && obj.GetName() != scope.name || scope.namespace != "" && l.request.Resource.Namespaced &&
		obj.GetNamespace() != scope.namespace || !isOnNode(obj, scope.node) || !l.filter.matchesObject(obj) {
		return true
	}
	if l.reachedLimit() {
		l.remaining++
		return l.filter.empty() // with a selector, the remaining count is not reported, so stop here
	}
	l.items = append(l.items, obj)
	l.lastKey = string(v.keyValue.Key)
	return true
}

func (l *listBuilder) reachedLimit() bool { return l.limit > 0 && int64(len(l.items)) == l.limit }

// isOnNode reports whether obj is a pod bound to the given node. An empty node matches everything.
func isOnNode(obj api.Object, node string) bool {
	pod, ok := obj.(*corev1.Pod)
	return node == "" || ok && pod.Spec.NodeName == node
}

func (l *listBuilder) response() *api.Response {
	resp := &api.Response{Items: l.items, ResourceVersion: formatRevision(l.revision), Status: 200}
	if l.remaining > 0 {
		resp.Continue = continueToken(l.revision, strings.TrimPrefix(l.lastKey, l.keyPrefix))
		if l.filter.empty() && (l.request.FieldSelector == nil || l.request.FieldSelector.Empty()) {
			resp.RemainingItems = &l.remaining
		}
	}
	return resp
}

// listEtcd serves a list from etcd: the next page if there is a continue token, the given revision if exact is set, and
// otherwise the latest revision.
func (q *request) listEtcd(p *sim.Proc, wanted int64, exact bool) (*api.Response, error) {
	f, scope, err := newFilter(q.Request)
	if err != nil {
		return nil, err
	}
	prefix := q.keyPrefix(scope)
	r := &raft.RangeRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix)}
	if q.Continue != "" {
		after, revision, err := parseContinue(q.Continue)
		if err != nil {
			return nil, err
		}
		r.Key, r.Revision = []byte(prefix+after+"\x00"), max(revision, 0)
	} else if exact {
		r.Revision = wanted
	}
	if selectsAll(&f, &scope) {
		r.Limit = q.Limit
	}
	resp, err := q.etcdClient.Range(p, r, q.timeLeft())
	if err != nil {
		return nil, q.listError(err, r.Revision)
	}
	p.SetCause(q.traceCause)
	if q.cache == nil {
		q.server.reportEtcdUpdate(q.Resource)
	}
	if !exact && wanted > resp.Header.Revision {
		return nil, tooLargeRevisionError(wanted, resp.Header.Revision)
	}
	revision := resp.Header.Revision
	if r.Revision > 0 {
		revision = r.Revision
	}
	l := &listBuilder{request: q, filter: f, keyPrefix: prefix, limit: q.Limit, revision: revision,
		remaining: resp.Count - int64(len(resp.Kvs))}
	for _, kv := range resp.Kvs {
		if !l.add(&objectVersion{keyValue: kv}, q.server.decode(q.Resource, kv), scope) {
			break
		}
	}
	return l.response(), nil
}

// listError converts an etcd error from a list at a revision into an API error (etcd3/errors.go).
func (q *request) listError(err error, revision int64) error {
	switch {
	case err == error(raft.ErrCompacted) && q.Continue != "":
		expired := apierrors.NewResourceExpired("The provided continue parameter is too old to display a consistent list " +
			"result. You can start a new list without the continue parameter, or use the continue token in this response " +
			"to retrieve the remainder of the results. Continuing with the provided token results in an inconsistent " +
			"list - objects that were created, modified, or deleted between the time the first chunk was returned and " +
			"now may show up in the list.")
		after, _, _ := parseContinue(q.Continue) // cannot fail: the token was parsed earlier
		expired.ErrStatus.Continue = continueToken(continueAtLatest, after)
		return expired
	case err == error(raft.ErrCompacted):
		return apierrors.NewResourceExpired("The resourceVersion for the provided list is too old.")
	case err == error(raft.ErrFutureRev):
		return tooLargeRevisionError(revision, q.cacheRevision())
	}
	return q.etcdError(err)
}

func (q *request) cacheRevision() int64 {
	if q.cache == nil {
		return 0
	}
	return q.cache.revision
}

// continueAtLatest, as the revision of a continue token, resumes an expired list at the latest revision.
const continueAtLatest = -1

// continueToken returns an opaque token that holds a list's revision and last key (apiserver pkg/storage/continue.go). The key is
// relative to the list's prefix, so that no token can make a list read the keys of another resource or namespace.
func continueToken(revision int64, key string) string {
	return base64.RawURLEncoding.EncodeToString([]byte(formatRevision(revision) + " " + key))
}

func parseContinue(token string) (key string, revision int64, err error) {
	text, err := base64.RawURLEncoding.DecodeString(token)
	if err == nil {
		number, rest, ok := strings.Cut(string(text), " ")
		if revision, err = strconv.ParseInt(number, 10, 64); ok && err == nil {
			return rest, revision, nil
		}
	}
	return "", 0, apierrors.NewBadRequest("invalid continue token: continue key is not valid: illegal base64 data")
}

// watch opens a watch, using the watch cache if the resource has one.
func (q *request) watch(call *hardware.Call) {
	c := q.cache
	wanted, err := parseRevision(q.ResourceVersion)
	if err != nil { // upstream converts this error to a 400 only for a list
		call.Fail(unclassifiedError(errors.New(strings.TrimPrefix(err.Error(), "invalid resource version: "))))
		return
	}
	f, scope, err := newFilter(q.Request)
	if err != nil {
		call.Fail(err)
		return
	}
	w := &watcher{clientCall: call, scope: scope, filter: f, startRevision: wanted, allowsBookmarks: q.AllowWatchBookmarks, tableRequest: q.tableRequest()}
	switch {
	case c == nil:
		q.sendWatchHeaders()
		q.watchEtcdDirectly(w, wanted)
	case !c.ready && q.server.release.ResilientWatchCacheInitialization:
		call.Fail(c.notReadyError())
	case !c.ready:
		c.onReady(func() {
			if !call.Done() {
				q.watch(call)
			}
		})
	default:
		q.sendWatchHeaders()
		q.startWatcher(w, wanted)
	}
}

// startWatcher sends the events after the given revision, or the current state if the revision is 0, and then registers
// the watcher for future events.
func (q *request) startWatcher(w *watcher, from int64) {
	c := q.cache
	w.cache = c
	var err error
	switch {
	case from == 0:
		w.startRevision = c.revision
		q.sendCurrentState(w)
	case q.Subscription != nil:
		err = c.sharedWatchesFor(q.Subscription).subscribe(w, q.Subscription)
	default:
		err = q.sendEventsSince(w, from)
	}
	if err != nil {
		w.clientCall.Send(&api.WatchEvent{Type: api.Error, Err: err})
		w.clientCall.Reply(&api.Response{Status: 200})
		return
	}
	c.watchers.add(w, q.watchLifetime())
}

// sendEventsSince sends the events after a revision. It returns a 410 error if the history does not reach back that far.
func (q *request) sendEventsSince(w *watcher, from int64) error {
	missed := func(ev *cacheEvent) {
		if w.inScope(ev) {
			q.server.kernel.SetCause(ev.cause)
			w.deliver(ev)
		}
	}
	if w.scope.node != "" && w.cache.lastRevisionByNode[w.scope.node] <= from {
		missed = nil // nothing to replay, which is typical when a kubelet reopens its pod watch
	}
	return w.cache.forEachEventSince(from, missed)
}

func (q *request) sendCurrentState(w *watcher) {
	c := w.cache
	list := &request{Request: q.Request, server: q.server, cache: c}
	resp, err := list.listCached()
	if err != nil {
		return // cannot happen: the selectors were validated when the watch opened
	}
	q.sendInitialEvents(w, resp.Items)
}

// inScope reports whether an event matches the watcher's namespace, name and node.
func (w *watcher) inScope(ev *cacheEvent) bool {
	s := w.scope
	if s.node != "" && nodeNameOfPod(ev.current) != s.node && nodeNameOfPod(ev.previous) != s.node {
		return false
	}
	names := ev.objectIdentityFor(w.cache.resource)
	namespace, name := names.namespace, names.name
	if s.namespace != "" && s.namespace != namespace && w.cache.resource.Namespaced {
		return false
	}
	return s.name == "" || s.name == name
}

// watchLifetime returns the timeout that the client requested, or else a random one, by default between 30 and 60
// minutes (apiserver pkg/endpoints/handlers/get.go).
func (q *request) watchLifetime() time.Duration {
	if q.TimeoutSeconds > 0 {
		return time.Duration(q.TimeoutSeconds) * time.Second
	}
	least := time.Duration(q.server.options.minRequestTimeout) * time.Second
	return q.server.random.Between(least, 2*least)
}
