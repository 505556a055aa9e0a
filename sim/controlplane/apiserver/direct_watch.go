package apiserver

import (
	"errors"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// Models watches on resources without a watch cache (apiserver pkg/storage/etcd3/watcher.go, v0.36): Events, which are
// never cached (pkg/kubeapiserver/default_storage_factory_builder.go, DefaultWatchCacheSizes), and all resources with
// --watch-cache=false. Each such watch has its own etcd watch. Leaves out: nothing that clients can observe.

// directEtcdWatch is a client watch that is backed by its own etcd watch.
type directEtcdWatch struct {
	*watcher
	server        *Server
	client        etcdClient
	startRevision int64 // only events after this revision are sent
	prefix        string
	cancel        func()
	timeoutTimer  sim.Timer
	isStopped     bool
}

// watchEtcdDirectly opens an etcd watch for a client. If the client gave no revision, it first sends the current state.
func (q *request) watchEtcdDirectly(w *watcher, from int64) {
	// An empty placeholder cache lets the watcher filter events as it would for a cached resource.
	w.cache = &watchCache{server: q.server, resource: q.Resource}
	w.cache.watchers.init(w.cache)
	d := &directEtcdWatch{watcher: w, server: q.server, client: q.etcdClient, startRevision: from, prefix: q.keyPrefix(w.scope)}
	q.server.uncachedWatchCount++
	if q.Resource.Definition != nil && needsWatchCacheOnDemand(q.Request) {
		g := q.server.registryOf(q.Resource)
		g.uncachedWatches = slices.DeleteFunc(g.uncachedWatches, func(other *directEtcdWatch) bool { return other.isStopped })
		g.uncachedWatches = append(g.uncachedWatches, d)
	}
	w.clientCall.OnCancel(d.stop)
	d.timeoutTimer = q.server.scope.After(q.watchLifetime(), "watch time-out", func() { d.end(nil) })
	if from > 0 {
		d.open()
		return
	}
	q.server.scope.GoInline("watch", func(p *sim.Proc) {
		resp, err := q.listEtcd(p, 0, false)
		if w.closed {
			return
		}
		if err != nil {
			d.end(err)
			return
		}
		q.sendInitialEvents(w, resp.Items)
		d.startRevision, _ = parseRevision(resp.ResourceVersion) // cannot fail: this server formatted the revision
		d.open()
	})
}

func (d *directEtcdWatch) open() {
	d.cancel = d.client.Watch(&raft.WatchRequest{Key: []byte(d.prefix), RangeEnd: prefixEnd(d.prefix),
		StartRevision: d.startRevision + 1, PrevKv: true, ProgressNotify: d.allowsBookmarks,
		RequireLeader: d.server.release.WatchesRequireEtcdLeader}, d.onResponse)
}

func (d *directEtcdWatch) onResponse(resp *raft.WatchResponse) {
	switch {
	case d.closed:
	case resp.CompactRevision != 0:
		d.end(apierrors.NewResourceExpired("The resourceVersion for the provided watch is too old."))
	case resp.Canceled:
		d.end(apierrors.NewInternalError(errors.New(resp.CancelReason)))
	case resp.IsProgressNotify() && d.allowsBookmarks:
		d.send(d.cache.watchers.bookmarkEventFor(resp.Header.Revision))
	default:
		for i := range resp.Events {
			d.deliverEvent(&resp.Events[i])
		}
	}
}

func (d *directEtcdWatch) deliverEvent(e *raft.Event) {
	d.server.reportEtcdUpdate(d.cache.resource)
	ev := cacheEvent{revision: e.Kv.ModRevision, at: d.server.kernel.Now()}
	var from int64
	if e.PrevKv != nil {
		ev.previous, from = d.objectVersionOf(e.PrevKv), e.PrevKv.ModRevision
	}
	var value []byte
	if e.Type != raft.EventDelete {
		ev.current, value = d.objectVersionOf(e.Kv), e.Kv.Value
	}
	ev.cause, _ = d.server.sharedState.attributeKeyChange(e.Kv.Name(), value, from, ev.revision)
	if ev.current == nil && ev.previous == nil || !d.inScope(&ev) {
		return
	}
	d.server.kernel.SetCause(ev.cause)
	d.deliver(&ev)
}

func (d *directEtcdWatch) objectVersionOf(kv *raft.KeyValue) *objectVersion {
	v := &objectVersion{keyValue: kv, identity: objectIdentityFromKey(d.cache.resource, kv.Name())}
	if d.scope.node != "" {
		d.cache.recordPodNodeName(v, nil)
	}
	return v
}

func (d *directEtcdWatch) stop() {
	if !d.isStopped {
		d.server.uncachedWatchCount--
	}
	d.closed, d.isStopped = true, true
	d.timeoutTimer.Stop()
	if d.cancel != nil {
		d.cancel()
	}
}

// end closes the watch, first sending an Error event if err is not nil.
func (d *directEtcdWatch) end(err error) {
	d.stop()
	if err != nil {
		d.clientCall.Send(&api.WatchEvent{Type: api.Error, Err: err})
	}
	d.clientCall.Reply(&api.Response{Status: 200})
}

// sendInitialEvents sends an Added event for each object that exists when a watch starts.
func (q *request) sendInitialEvents(w *watcher, items []api.Object) {
	if q.SkipInitialEvents {
		return
	}
	for _, obj := range items {
		w.send(&api.WatchEvent{Type: api.Added, Object: obj, Cause: api.TraceEventOfWrite(q.server.kernel, obj)})
	}
}
