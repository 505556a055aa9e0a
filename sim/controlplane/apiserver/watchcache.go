package apiserver

import (
	"fmt"
	"sort"
	"strconv"
	"time"

	"github.com/tidwall/btree"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// Models the API server's watch cache (apiserver pkg/storage/cacher: cacher.go, watch_cache.go, delegator.go, v0.36):
// one cache per resource, filled by its own list and watch on etcd, with a sliding window of events from which watches
// resume, readiness, and waiting for a revision. Leaves out: snapshots for exact lists, the consistency checker and
// slow watchers.

const (
	// blockTimeout is how long a request waits for the cache to reach a revision (watch_cache.go).
	blockTimeout = 3 * time.Second
	// progressPeriod is how often the cache requests a progress notification while requests are waiting
	// (cacher/progress/watch_progress.go).
	progressPeriod = 100 * time.Millisecond
	// eventFreshDuration is how long events should stay in the history window (cacher.go DefaultEventFreshDuration).
	eventFreshDuration = 75 * time.Second
	// windowMin and windowMax bound the number of events in the history window (watch_cache.go).
	windowMin, windowMax = 100, 100 * 1024
	// internalErrorRetry is how long a failing etcd watch is retried before the cache reinitializes (cacher.go
	// MaxInternalErrorRetryDuration). "no leader" errors usually clear within that time.
	internalErrorRetry = 30 * time.Second
	// internalErrorReset is the error-free period after which the retry window restarts (client-go reflector.go).
	internalErrorReset = time.Minute
	// retryPause is the delay between etcd watch retries. It is a heuristic that stands in for upstream's loop, which
	// retries without a delay.
	retryPause = 100 * time.Millisecond
	// restartPause is how long a failed cache waits before it closes its watchers and relists (cacher.go).
	restartPause = time.Second
)

// watchCache is an API server's in-memory copy of one resource, from which it serves reads and watches.
type watchCache struct {
	server   *Server
	resource *api.Resource
	client   etcdClient

	ready         bool
	notReadyAt    sim.Time // when the cache last became unready
	revision      int64    // the cache is complete up to this revision
	listRevision  int64    // revision of the last full list
	dropped       bool     // events have been evicted from the window since the last list
	objects       map[string]*cacheEntry
	freeEntries   []cacheEntry // preallocated entries for new keys
	order         keyOrder
	byNode        map[string]map[string]*cacheEntry // pods indexed by spec.nodeName
	nodeRevisions map[string]int64                  // revision of the latest pod event for each node
	window        []cacheEvent                      // ring buffer of recent events
	start, size   int

	firstError   sim.Time // start of the current run of etcd watch errors
	lastError    sim.Time
	failing      bool
	waiters      []*revisionWaiter
	progress     sim.Timer
	readyWaiters []func()
	watchers     watcherSet
}

type revisionWaiter struct {
	revision int64
	timer    sim.Timer
	done     func(error)
}

func newWatchCache(s *Server, r *api.Resource, client etcdClient) *watchCache {
	c := &watchCache{server: s, resource: r, client: client, objects: map[string]*cacheEntry{}, notReadyAt: s.kernel.Now(),
		nodeRevisions: map[string]int64{}}
	if r == api.Pods {
		c.byNode = map[string]map[string]*cacheEntry{}
	}
	c.watchers.init(c)
	return c
}

// run closes all watchers and starts a new list and watch on etcd. It is called again after every failure.
func (c *watchCache) run() {
	c.watchers.closeAll()
	c.server.scope.Go("cacher", c.listAndWatch)
}

func (c *watchCache) listAndWatch(p *sim.Proc) {
	prefix := c.resource.Prefix
	resp, err := c.client.Range(p, &raft.RangeRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix)}, sim.Forever)
	if err != nil {
		c.restart()
		return
	}
	c.replace(resp.Kvs, resp.Header.Revision)
	c.watch()
}

// replace replaces the cache's contents with the result of a list.
func (c *watchCache) replace(kvs []*raft.KeyValue, revision int64) {
	for _, e := range c.objects { // any order: each entry is released independently
		e.release()
	}
	c.objects = make(map[string]*cacheEntry, len(kvs))
	c.order = keyOrder{}
	c.nodeRevisions = map[string]int64{}
	if c.byNode != nil {
		c.byNode = map[string]map[string]*cacheEntry{}
	}
	for _, kv := range kvs {
		key := kv.Name()
		e := c.newEntry()
		v := c.server.shared.recentRevisions.version(c.resource, kv, nil)
		e.set(v)
		c.objects[key] = e
		c.order.sorted.Insert(key)
		c.indexByNode(e, nil, v)
	}
	clear(c.window)
	c.start = 0
	c.size = 0
	c.dropped = false
	c.listRevision, c.revision = revision, revision
	c.failing = false
	c.setReady()
}

func (c *watchCache) setReady() {
	c.ready = true
	waiting := c.readyWaiters
	c.readyWaiters = nil
	for _, fn := range waiting {
		fn()
	}
	c.server.onCacheReady()
	c.notifyWaiters()
}

// onReady calls fn once the cache is ready, immediately if it already is.
func (c *watchCache) onReady(fn func()) {
	if c.ready {
		fn()
		return
	}
	c.readyWaiters = append(c.readyWaiters, fn)
}

func (c *watchCache) watch() {
	prefix := c.resource.Prefix
	c.client.Watch(&raft.WatchRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix), StartRevision: c.revision + 1,
		ProgressNotify: true, RequireLeader: true}, c.onResponse)
}

func (c *watchCache) onResponse(resp *raft.WatchResponse) {
	switch {
	case resp.Canceled:
		c.watchFailed(resp)
	case len(resp.Events) > 0:
		for i := range resp.Events {
			c.processEvent(&resp.Events[i])
		}
		c.notifyWaiters()
	case resp.IsProgressNotify():
		if resp.Header.Revision > c.revision {
			c.revision = resp.Header.Revision
			c.notifyWaiters()
		}
	}
}

// watchFailed retries a failed etcd watch for 30 seconds, as after "no leader". After that, or immediately if the
// revision was compacted, the cache becomes unready and reinitializes.
func (c *watchCache) watchFailed(resp *raft.WatchResponse) {
	now := c.server.kernel.Now()
	if resp.CompactRevision == 0 {
		if !c.failing || now.Sub(c.lastError) >= internalErrorReset {
			c.failing, c.firstError = true, now
		}
		c.lastError = now
		if now.Sub(c.firstError) <= internalErrorRetry {
			c.server.scope.After(retryPause, "etcd watch", c.watch)
			return
		}
		c.failing = false
	}
	c.restart()
}

func (c *watchCache) restart() {
	if c.ready {
		c.ready, c.notReadyAt = false, c.server.kernel.Now()
	}
	c.server.scope.After(restartPause, "cacher", c.run)
}

// processEvent applies one etcd watch event to the cache.
func (c *watchCache) processEvent(e *raft.Event) {
	family, key := c.server.shared, e.Kv.Name()
	place := c.objects[key]
	ev := cacheEvent{revision: e.Kv.ModRevision, at: c.server.kernel.Now()}
	var from int64
	if place != nil {
		ev.previous = place.current
		from = ev.previous.kv.ModRevision
	}
	c.revision = max(c.revision, ev.revision)
	if e.Type == raft.EventDelete {
		ev.cause, _ = family.observeChange(key, nil, from, ev.revision)
		if place == nil {
			return
		}
		delete(c.objects, key)
		c.order.sorted.Delete(key)
	} else {
		var known *objectNames
		ev.cause, known = family.observeChange(key, e.Kv.Value, from, ev.revision)
		if ev.previous != nil {
			known = ev.previous.names
		}
		ev.current = family.recentRevisions.version(c.resource, e.Kv, known)
		if place == nil {
			place = c.newEntry()
			c.objects[key] = place
			c.order.insert(key, c)
		}
		if ev.previous != nil && ev.previous.object != nil {
			c.objectAfter(ev.current, ev.previous) // decode eagerly: whoever read the previous version will read this one too
		}
	}
	c.indexByNode(place, ev.previous, ev.current)
	c.append(ev)
	c.watchers.dispatch(&ev)
	if c == c.server.catalog.definitions {
		c.server.onCRDChanged(&ev)
	}
	place.set(ev.current)
}

// keyOrder keeps a cache's keys sorted. New keys are sorted lazily, because most, especially those of Events, are
// deleted before anyone lists them.
type keyOrder struct {
	sorted   btree.Set[string]
	unsorted []string // keys not yet in sorted; may contain deleted keys and duplicates
}

func (o *keyOrder) insert(key string, c *watchCache) {
	o.unsorted = append(o.unsorted, key)
	if len(o.unsorted) > 1<<10+len(c.objects) {
		c.orderedKeys()
	}
}

// orderedKeys returns the cache's keys in sorted order.
func (c *watchCache) orderedKeys() *btree.Set[string] {
	for _, key := range c.order.unsorted {
		if c.objects[key] != nil {
			c.order.sorted.Insert(key)
		}
	}
	c.order.unsorted = nil
	return &c.order.sorted
}

// append adds an event to the window. A full window doubles while its oldest event is still fresh, and halves when a
// quarter would hold all fresh events (watch_cache.go resizeCacheLocked).
func (c *watchCache) append(ev cacheEvent) {
	if c.window == nil { // allocated lazily, since most resources never change
		c.window = make([]cacheEvent, windowMin)
	}
	capacity := len(c.window)
	if c.size == capacity {
		switch oldest := &c.window[c.start]; {
		case ev.at.Sub(oldest.at) < eventFreshDuration && capacity < windowMax:
			c.resize(capacity * 2)
		case capacity > windowMin && ev.at.Sub(c.window[(c.start+c.size-capacity/4)%capacity].at) > eventFreshDuration:
			c.resize(capacity / 2)
		}
		capacity = len(c.window)
	}
	if c.size == capacity {
		c.window[c.start] = cacheEvent{}
		c.start = (c.start + 1) % capacity
		c.size--
		c.dropped = true
	}
	c.window[(c.start+c.size)%capacity] = ev
	c.size++
}

func (c *watchCache) resize(capacity int) {
	window := make([]cacheEvent, capacity)
	for c.size > capacity {
		c.start = (c.start + 1) % len(c.window)
		c.size--
		c.dropped = true
	}
	for i := range c.size {
		window[i] = c.window[(c.start+i)%len(c.window)]
	}
	c.window, c.start = window, 0
}

// forEachEventSince calls fn, if it is not nil, for each event after the revision, oldest first. It returns a 410 error
// if the window does not reach back that far.
func (c *watchCache) forEachEventSince(revision int64, fn func(*cacheEvent)) error {
	oldest := c.listRevision + 1
	if c.dropped {
		oldest = c.window[c.start].revision
	}
	if revision < oldest-1 {
		return apierrors.NewResourceExpired(fmt.Sprintf("too old resource version: %d (%d)", revision, oldest-1))
	}
	if fn == nil {
		return nil
	}
	from := sort.Search(c.size, func(i int) bool { return c.event(i).revision > revision })
	for i := from; i < c.size; i++ {
		fn(c.event(i))
	}
	return nil
}

// event returns the i-th oldest event in the window.
func (c *watchCache) event(i int) *cacheEvent { return &c.window[(c.start+i)%len(c.window)] }

// notReadyError returns the 429 error for a cache that is initializing or reinitializing (cacher/ready.go, util.go).
func (c *watchCache) notReadyError() error {
	down := c.server.kernel.Now().Sub(c.notReadyAt)
	return apierrors.NewTooManyRequests("storage is (re)initializing", retryAfterUnready(down))
}

// retryAfterUnready returns the Retry-After seconds for an unready cache: e^(0.06 × downtime in seconds), clamped to
// between 1 and 30 (cacher/util.go calculateRetryAfterForUnreadyCache). The table holds the downtime at which each
// value starts.
func retryAfterUnready(down time.Duration) int {
	begins := [...]int{0, 12, 19, 24, 27, 30, 33, 35, 37, 39, 40, 42, 43, 44, 46, 47, 48, 49, 50, 50, 51, 52, 53, 53, 54,
		55, 55, 56, 57, 57}
	n := 1
	for n < len(begins) && down >= time.Duration(begins[n])*time.Second {
		n++
	}
	return n
}

// whenFresh calls done once the cache has reached a revision, or with a "too large resource version" error after three
// seconds. If force is set, it requests progress notifications from etcd, in case the resource is otherwise idle.
func (c *watchCache) whenFresh(revision int64, force bool, done func(error)) {
	if c.revision >= revision {
		done(nil)
		return
	}
	w := &revisionWaiter{revision: revision, done: done}
	w.timer = c.server.scope.After(blockTimeout, "fresh", func() {
		c.removeWaiter(w)
		done(tooLargeRevisionError(revision, c.revision))
	})
	c.waiters = append(c.waiters, w)
	if force && !c.progress.Pending() {
		c.requestProgress()
	}
}

func (c *watchCache) requestProgress() {
	if len(c.waiters) == 0 {
		return
	}
	c.client.RequestProgress()
	c.progress = c.server.scope.After(progressPeriod, "progress", c.requestProgress)
}

func (c *watchCache) removeWaiter(w *revisionWaiter) {
	for i, other := range c.waiters {
		if other == w {
			c.waiters = append(c.waiters[:i], c.waiters[i+1:]...)
			return
		}
	}
}

func (c *watchCache) notifyWaiters() {
	if len(c.waiters) == 0 {
		return
	}
	waiting := c.waiters
	c.waiters = nil
	for _, w := range waiting {
		if w.revision > c.revision {
			c.waiters = append(c.waiters, w)
			continue
		}
		w.timer.Stop()
		w.done(nil)
	}
	if len(c.waiters) == 0 {
		c.progress.Stop()
	}
}

// tooLargeRevisionError returns the error for a revision that the cache does not reach in time (apiserver
// pkg/storage/errors.go).
func tooLargeRevisionError(wanted, current int64) error {
	err := apierrors.NewTimeoutError(fmt.Sprintf("Too large resource version: %d, current: %d", wanted, current), 1)
	err.ErrStatus.Details.Causes = tooLargeCause()
	return err
}

func formatRevision(revision int64) string { return strconv.FormatInt(revision, 10) }
