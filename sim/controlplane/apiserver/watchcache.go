package apiserver

import (
	"fmt"
	"sort"
	"strconv"
	"time"

	"github.com/tidwall/btree/v2"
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
	// cacheRevisionWaitTimeout is how long a request waits for the cache to reach a revision (watch_cache.go).
	cacheRevisionWaitTimeout = 3 * time.Second
	// watchProgressRequestPeriod is how often the cache requests a progress notification while requests are waiting
	// (cacher/progress/watch_progress.go).
	watchProgressRequestPeriod = 100 * time.Millisecond
	// eventFreshDuration is how long events should stay in the history window (cacher.go DefaultEventFreshDuration).
	eventFreshDuration = 75 * time.Second
	// minEventHistorySize and maxEventHistorySize bound the number of events in the history window (watch_cache.go).
	minEventHistorySize, maxEventHistorySize = 100, 100 * 1024
	// maxWatchRetryDuration is how long a failing etcd watch is retried before the cache reinitializes (cacher.go
	// MaxInternalErrorRetryDuration). "no leader" errors usually clear within that time.
	maxWatchRetryDuration = 30 * time.Second
	// watchRetryResetPeriod is the error-free period after which the retry window restarts (client-go reflector.go).
	watchRetryResetPeriod = time.Minute
	// etcdWatchRetryDelay is the delay between etcd watch retries. It is a heuristic that stands in for upstream's loop, which
	// retries without a delay.
	etcdWatchRetryDelay = 100 * time.Millisecond
	// cacheRestartDelay is how long a failed cache waits before it closes its watchers and relists (cacher.go).
	cacheRestartDelay = time.Second
)

// watchCache is an API server's in-memory copy of one resource, from which it serves reads and watches.
type watchCache struct {
	// firstListRevision is the revision of the initial list, or 0 for the latest. A cache that is created on demand for a watch starts at the
	// watch's revision, because a real cache would already have been running.
	firstListRevision int64

	server   *Server
	resource *api.Resource
	client   etcdClient

	ready                       bool
	notReadyAt                  sim.Time // when the cache last became unready
	revision                    int64    // the cache is complete up to this revision
	listRevision                int64    // revision of the last full list
	historyTruncated            bool     // events have been evicted from the window since the last list
	objects                     map[string]*cacheEntry
	freeEntries                 []cacheEntry // preallocated entries for new keys
	keyOrder                    sortedKeySet
	podsByNode                  map[string]map[string]*cacheEntry // pods indexed by spec.nodeName
	lastRevisionByNode          map[string]int64                  // revision of the latest pod event for each node
	eventHistory                []cacheEvent                      // ring buffer of recent events
	historyStart, historyLength int

	firstErrorAt         sim.Time // start of the current run of etcd watch errors
	lastErrorAt          sim.Time
	etcdWatchFailing     bool
	waiters              []*revisionWaiter
	progressRequestTimer sim.Timer
	readyWaiters         []func()
	watchers             watcherSet
	shared               *sharedWatches // nil until a request has a subscription
}

type revisionWaiter struct {
	revision int64
	timer    sim.Timer
	done     func(error)
}

func newWatchCache(s *Server, r *api.Resource, client etcdClient) *watchCache {
	c := &watchCache{server: s, resource: r, client: client, objects: map[string]*cacheEntry{}, notReadyAt: s.kernel.Now(),
		lastRevisionByNode: map[string]int64{}}
	if r == api.Pods {
		c.podsByNode = map[string]map[string]*cacheEntry{}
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
	prefix := c.resource.EtcdPrefix
	revision := c.firstListRevision
	c.firstListRevision = 0
	resp, err := c.client.Range(p, &raft.RangeRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix), Revision: revision}, sim.NoTimeout)
	if err != nil && revision != 0 { // the revision may have been compacted, so retry at the latest one
		c.listAndWatch(p)
		return
	}
	if err != nil {
		c.restart()
		return
	}
	if revision == 0 {
		revision = resp.Header.Revision
	}
	c.server.reportEtcdUpdate(c.resource)
	c.replace(resp.Kvs, revision)
	c.watch()
}

// replace replaces the cache's contents with the result of a list.
func (c *watchCache) replace(kvs []*raft.KeyValue, revision int64) {
	for _, e := range c.objects { // any order: each entry is released independently
		e.releaseCurrentVersion()
	}
	c.objects = make(map[string]*cacheEntry, len(kvs))
	c.keyOrder = sortedKeySet{}
	c.lastRevisionByNode = map[string]int64{}
	if c.podsByNode != nil {
		c.podsByNode = map[string]map[string]*cacheEntry{}
	}
	for _, kv := range kvs {
		key := kv.Name()
		e := c.newEntry()
		v := c.server.sharedState.recentObjectChanges.objectVersionFor(c.resource, kv, nil)
		e.setCurrentVersion(v)
		c.objects[key] = e
		c.keyOrder.sorted.Insert(key)
		c.indexByNode(e, nil, v)
	}
	c.shared = nil
	clear(c.eventHistory)
	c.historyStart = 0
	c.historyLength = 0
	c.historyTruncated = false
	c.listRevision, c.revision = revision, revision
	c.etcdWatchFailing = false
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
	prefix := c.resource.EtcdPrefix
	c.client.Watch(&raft.WatchRequest{Key: []byte(prefix), RangeEnd: prefixEnd(prefix), StartRevision: c.revision + 1,
		ProgressNotify: true, ThrottleProgress: true, RequireLeader: c.server.release.WatchesRequireEtcdLeader}, c.onResponse)
}

func (c *watchCache) onResponse(resp *raft.WatchResponse) {
	switch {
	case resp.Canceled:
		c.watchFailed(resp)
	case len(resp.Events) > 0:
		c.server.reportEtcdUpdate(c.resource)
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
// revision was compacted or the release does not retry, the cache becomes unready and reinitializes.
func (c *watchCache) watchFailed(resp *raft.WatchResponse) {
	now := c.server.kernel.Now()
	isFirstError := !c.etcdWatchFailing || now.Sub(c.lastErrorAt) >= watchRetryResetPeriod
	if isFirstError { // a line for each retry would push everything else out of the log
		c.server.logWatchError(resp.Err)
	}
	if resp.CompactRevision == 0 && c.server.release.RetriesEtcdWatches {
		if isFirstError {
			c.etcdWatchFailing, c.firstErrorAt = true, now
		}
		c.lastErrorAt = now
		if now.Sub(c.firstErrorAt) <= maxWatchRetryDuration {
			c.server.scope.After(etcdWatchRetryDelay, "etcd watch", c.watch)
			return
		}
		c.etcdWatchFailing = false
	}
	c.restart()
}

func (c *watchCache) restart() {
	if c.ready {
		c.ready, c.notReadyAt = false, c.server.kernel.Now()
		c.server.logTerminatingWatchers(c.resource)
	}
	c.server.scope.After(cacheRestartDelay, "cacher", c.run)
}

// processEvent applies one etcd watch event to the cache.
func (c *watchCache) processEvent(e *raft.Event) {
	shared, key := c.server.sharedState, e.Kv.Name()
	place := c.objects[key]
	ev := cacheEvent{revision: e.Kv.ModRevision, at: c.server.kernel.Now()}
	var from int64
	if place != nil {
		ev.previous = place.current
		from = ev.previous.keyValue.ModRevision
	}
	c.revision = max(c.revision, ev.revision)
	if e.Type == raft.EventDelete {
		ev.cause, _ = shared.attributeKeyChange(key, nil, from, ev.revision)
		if place == nil {
			return
		}
		delete(c.objects, key)
		c.keyOrder.sorted.Delete(key)
	} else {
		var known *objectIdentity
		ev.cause, known = shared.attributeKeyChange(key, e.Kv.Value, from, ev.revision)
		if ev.previous != nil {
			known = ev.previous.identity
		}
		ev.current = shared.recentObjectChanges.objectVersionFor(c.resource, e.Kv, known)
		if place == nil {
			place = c.newEntry()
			c.objects[key] = place
			c.keyOrder.insert(key, c)
		}
		if ev.previous != nil && ev.previous.object != nil {
			// decode eagerly: whoever read the previous version will read this one too
			c.decodeReusingPrevious(ev.current, ev.previous)
		}
	}
	c.indexByNode(place, ev.previous, ev.current)
	c.appendToHistory(ev)
	c.watchers.dispatch(&ev)
	if c.shared != nil {
		c.shared.dispatch(&ev)
	}
	if c == c.server.discoveryState.crdCache {
		c.server.onCRDChanged(&ev)
	}
	place.setCurrentVersion(ev.current)
}

// sortedKeySet keeps a cache's keys sorted. New keys are sorted lazily, because most, especially those of Events, are
// deleted before anyone lists them.
type sortedKeySet struct {
	sorted   btree.Set[string]
	unsorted []string // keys not yet in sorted; may contain deleted keys and duplicates
}

func (s *sortedKeySet) insert(key string, c *watchCache) {
	s.unsorted = append(s.unsorted, key)
	if len(s.unsorted) > 1<<10+len(c.objects) {
		c.orderedKeys()
	}
}

// orderedKeys returns the cache's keys in sorted order.
func (c *watchCache) orderedKeys() *btree.Set[string] {
	for _, key := range c.keyOrder.unsorted {
		if c.objects[key] != nil {
			c.keyOrder.sorted.Insert(key)
		}
	}
	c.keyOrder.unsorted = nil
	return &c.keyOrder.sorted
}

// appendToHistory adds an event to the window. A full window doubles while its oldest event is still fresh, and halves when a
// quarter would hold all fresh events (watch_cache.go resizeCacheLocked).
func (c *watchCache) appendToHistory(ev cacheEvent) {
	if c.eventHistory == nil { // allocated lazily, since most resources never change
		c.eventHistory = make([]cacheEvent, minEventHistorySize)
	}
	capacity := len(c.eventHistory)
	if c.historyLength == capacity {
		switch oldest := &c.eventHistory[c.historyStart]; {
		case ev.at.Sub(oldest.at) < eventFreshDuration && capacity < maxEventHistorySize:
			c.resizeHistory(capacity * 2)
		case capacity > minEventHistorySize && ev.at.Sub(c.eventHistory[(c.historyStart+c.historyLength-capacity/4)%capacity].at) > eventFreshDuration:
			c.resizeHistory(capacity / 2)
		}
		capacity = len(c.eventHistory)
	}
	if c.historyLength == capacity {
		c.eventHistory[c.historyStart] = cacheEvent{}
		c.historyStart = (c.historyStart + 1) % capacity
		c.historyLength--
		c.historyTruncated = true
	}
	c.eventHistory[(c.historyStart+c.historyLength)%capacity] = ev
	c.historyLength++
}

func (c *watchCache) resizeHistory(capacity int) {
	window := make([]cacheEvent, capacity)
	for c.historyLength > capacity {
		c.historyStart = (c.historyStart + 1) % len(c.eventHistory)
		c.historyLength--
		c.historyTruncated = true
	}
	for i := range c.historyLength {
		window[i] = c.eventHistory[(c.historyStart+i)%len(c.eventHistory)]
	}
	c.eventHistory, c.historyStart = window, 0
}

// forEachEventSince calls fn, if it is not nil, for each event after the revision, oldest first. It returns a 410 error
// if the window does not reach back that far.
func (c *watchCache) forEachEventSince(revision int64, fn func(*cacheEvent)) error {
	oldest := c.listRevision + 1
	if c.historyTruncated {
		oldest = c.eventHistory[c.historyStart].revision
	}
	if revision < oldest-1 {
		return apierrors.NewResourceExpired(fmt.Sprintf("too old resource version: %d (%d)", revision, oldest-1))
	}
	if fn == nil {
		return nil
	}
	from := sort.Search(c.historyLength, func(i int) bool { return c.historyEventAt(i).revision > revision })
	for i := from; i < c.historyLength; i++ {
		fn(c.historyEventAt(i))
	}
	return nil
}

// historyEventAt returns the i-th oldest event in the window.
func (c *watchCache) historyEventAt(i int) *cacheEvent {
	return &c.eventHistory[(c.historyStart+i)%len(c.eventHistory)]
}

// notReadyError returns the 429 error for a cache that is initializing or reinitializing (cacher/ready.go, util.go).
func (c *watchCache) notReadyError() error {
	down := c.server.kernel.Now().Sub(c.notReadyAt)
	return apierrors.NewTooManyRequests("storage is (re)initializing", unreadyCacheRetryAfter(down))
}

// unreadyCacheRetryAfter returns the Retry-After seconds for an unready cache: e^(0.06 × downtime in seconds), clamped to
// between 1 and 30 (cacher/util.go calculateRetryAfterForUnreadyCache). The table holds the downtime at which each
// value starts.
func unreadyCacheRetryAfter(down time.Duration) int {
	begins := [...]int{0, 12, 19, 24, 27, 30, 33, 35, 37, 39, 40, 42, 43, 44, 46, 47, 48, 49, 50, 50, 51, 52, 53, 53, 54,
		55, 55, 56, 57, 57}
	n := 1
	for n < len(begins) && down >= time.Duration(begins[n])*time.Second {
		n++
	}
	return n
}

// whenRevisionReached calls done once the cache has reached a revision, or with a "too large resource version" error after three
// seconds. If force is set, it requests progress notifications from etcd, in case the resource is otherwise idle.
func (c *watchCache) whenRevisionReached(revision int64, force bool, done func(error)) {
	if c.revision >= revision {
		done(nil)
		return
	}
	w := &revisionWaiter{revision: revision, done: done}
	w.timer = c.server.scope.After(cacheRevisionWaitTimeout, "fresh", func() {
		c.removeWaiter(w)
		done(tooLargeRevisionError(revision, c.revision))
	})
	c.waiters = append(c.waiters, w)
	if force && !c.progressRequestTimer.Pending() {
		c.requestProgress()
	}
}

func (c *watchCache) requestProgress() {
	if len(c.waiters) == 0 {
		return
	}
	c.client.RequestProgress()
	c.progressRequestTimer = c.server.scope.After(watchProgressRequestPeriod, "progress", c.requestProgress)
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
		c.progressRequestTimer.Stop()
	}
}

// tooLargeRevisionError returns the error for a revision that the cache does not reach in time (apiserver
// pkg/storage/errors.go).
func tooLargeRevisionError(wanted, current int64) error {
	err := apierrors.NewTimeoutError(fmt.Sprintf("Too large resource version: %d, current: %d", wanted, current), 1)
	err.ErrStatus.Details.Causes = revisionTooLargeCauses()
	return err
}

func formatRevision(revision int64) string { return strconv.FormatInt(revision, 10) }
