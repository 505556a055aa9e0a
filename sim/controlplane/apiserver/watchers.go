package apiserver

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// bookmarkPeriod is how often a watcher receives a bookmark (cacher.go defaultBookmarkFrequency).
const bookmarkPeriod = time.Minute

// revisionTooLargeCauses returns the status cause that identifies a "Too large resource version" error to clients (apimachinery
// pkg/apis/meta/v1 CauseTypeResourceVersionTooLarge).
func revisionTooLargeCauses() []metav1.StatusCause {
	return []metav1.StatusCause{{Type: metav1.CauseTypeResourceVersionTooLarge, Message: "Too large resource version"}}
}

// selectorScope indexes watchers by namespace, name and node, so that an event is offered only to watchers that it can match
// (cacher.go indexedWatchers).
type selectorScope struct{ namespace, name, node string }

// nonEmptyFieldMask returns a three-bit mask of the scope's fields that are set.
func (s selectorScope) nonEmptyFieldMask() int {
	n := 0
	for i, part := range [...]string{s.namespace, s.name, s.node} {
		if part != "" {
			n |= 1 << i
		}
	}
	return n
}

// watcher is the server side of one client's watch.
type watcher struct {
	cache           *watchCache
	clientCall      *hardware.Call
	scope           selectorScope
	filter          selectorFilter
	startRevision   int64 // events up to and including this revision are skipped
	sentRevision    int64 // revision of the last event or bookmark sent
	allowsBookmarks bool
	closed          bool
	timeoutTimer    sim.Timer
	tableRequest    *request    // the watch request if it asked for tables; otherwise nil
	subscriber      *subscriber // nil unless the watch is served by sharedWatches

	sameScopeWatchers *watcherList
	listLinks         [2]watcherListLinks // list links, indexed by allWatchersListIndex and scopeWatchersListIndex
}

// watcherList is a doubly linked list of watchers, oldest first.
type watcherList struct{ first, last *watcher }

type watcherListLinks struct{ next, prev *watcher }

// Indexes into watcher.listLinks: the list of all of a cache's watchers, and the list of the watcher's scope group.
const (
	allWatchersListIndex = iota
	scopeWatchersListIndex
)

func (l *watcherList) add(w *watcher, in int) {
	w.listLinks[in].prev = l.last
	if l.last != nil {
		l.last.listLinks[in].next = w
	} else {
		l.first = w
	}
	l.last = w
}

func (l *watcherList) remove(w *watcher, in int) {
	at := w.listLinks[in]
	if at.prev != nil {
		at.prev.listLinks[in].next = at.next
	} else {
		l.first = at.next
	}
	if at.next != nil {
		at.next.listLinks[in].prev = at.prev
	} else {
		l.last = at.prev
	}
}

// watcherSet holds all watchers of a watch cache.
type watcherSet struct {
	cache                 *watchCache
	all                   watcherList
	watchersByScope       map[selectorScope]*watcherList
	scopeCountByFieldMask [8]int // number of groups with each selectorScope mask
	scheduledBookmarks    []scheduledBookmark
	bookmarkTimer         sim.Timer
	lastBookmarkEvent     *api.WatchEvent // the most recently built bookmark event, reused for the same revision
	lastBookmarkRevision  int64
}

type scheduledBookmark struct {
	at      sim.Time
	watcher *watcher
}

func (s *watcherSet) init(c *watchCache) {
	s.cache = c
	s.watchersByScope = map[selectorScope]*watcherList{}
}

// add registers a watcher and schedules its timeout after lifetime.
func (s *watcherSet) add(w *watcher, lifetime time.Duration) {
	w.cache = s.cache
	s.all.add(w, allWatchersListIndex)
	if w.subscriber == nil {
		s.addToScope(w)
	}
	w.clientCall.OnCancel(func() { s.remove(w) })
	w.timeoutTimer = s.cache.server.scope.After(lifetime, "watch time-out", func() { s.closeWatcher(w) })
	if w.allowsBookmarks {
		s.scheduleBookmark(w)
	}
}

func (s *watcherSet) addToScope(w *watcher) {
	w.sameScopeWatchers = s.watchersByScope[w.scope]
	if w.sameScopeWatchers == nil {
		w.sameScopeWatchers = &watcherList{}
		s.watchersByScope[w.scope] = w.sameScopeWatchers
		s.scopeCountByFieldMask[w.scope.nonEmptyFieldMask()]++
	}
	w.sameScopeWatchers.add(w, scopeWatchersListIndex)
}

func (s *watcherSet) remove(w *watcher) {
	if w.closed {
		return
	}
	w.closed = true
	w.timeoutTimer.Stop()
	s.all.remove(w, allWatchersListIndex)
	if w.subscriber != nil {
		w.subscriber.detachFromChangeLog()
		return
	}
	w.sameScopeWatchers.remove(w, scopeWatchersListIndex)
	if w.sameScopeWatchers.first == nil {
		delete(s.watchersByScope, w.scope)
		s.scopeCountByFieldMask[w.scope.nonEmptyFieldMask()]--
	}
}

// closeWatcher closes a watch without an error.
func (s *watcherSet) closeWatcher(w *watcher) {
	s.remove(w)
	w.clientCall.Reply(&api.Response{Status: 200})
}

// closeAll closes all watches, for example when the cache reinitializes.
func (s *watcherSet) closeAll() {
	for w := s.all.first; w != nil; {
		next := w.listLinks[allWatchersListIndex].next
		s.closeWatcher(w)
		w = next
	}
}

// dispatch delivers an event to the watchers whose scope it matches, group by group and oldest watcher first.
func (s *watcherSet) dispatch(ev *cacheEvent) {
	if s.all.first == nil {
		return
	}
	s.cache.server.kernel.SetCause(ev.cause)
	s.deliver(selectorScope{}, ev)
	names := ev.objectIdentityFor(s.cache.resource)
	namespace, name := names.namespace, names.name
	s.deliver(selectorScope{namespace: namespace, name: name}, ev)
	if namespace != "" {
		s.deliver(selectorScope{namespace: namespace}, ev)
		s.deliver(selectorScope{name: name}, ev)
	}
	if s.cache.podsByNode != nil {
		s.deliverByNode(namespace, ev)
	}
}

// deliverByNode delivers a pod event to the watchers of the pod's old and new node.
func (s *watcherSet) deliverByNode(namespace string, ev *cacheEvent) {
	is, was := nodeNameOfPod(ev.current), nodeNameOfPod(ev.previous)
	for _, node := range [...]string{is, was} {
		if node == "" {
			continue
		}
		s.deliver(selectorScope{node: node}, ev)
		s.deliver(selectorScope{namespace: namespace, node: node}, ev)
		if is == was {
			return
		}
	}
}

func (s *watcherSet) deliver(key selectorScope, ev *cacheEvent) {
	if s.scopeCountByFieldMask[key.nonEmptyFieldMask()] == 0 {
		return
	}
	group := s.watchersByScope[key]
	if group == nil {
		return
	}
	for w := group.first; w != nil; w = w.listLinks[scopeWatchersListIndex].next {
		w.deliver(ev)
	}
}

// deliver sends an event to the watcher if it matches. An object that starts to match is reported as Added, and one
// that stops matching as Deleted.
func (w *watcher) deliver(ev *cacheEvent) {
	if ev.revision <= w.startRevision {
		return
	}
	c := w.cache
	is := ev.current != nil && w.matches(c, ev.current)
	was := ev.previous != nil && w.matches(c, ev.previous)
	switch {
	case is && was:
		w.send(c.watchers.watchEvent(ev, api.Modified))
	case is:
		w.send(c.watchers.watchEvent(ev, api.Added))
	case was:
		w.send(c.watchers.watchEvent(ev, api.Deleted))
	default:
		return
	}
	w.sentRevision = ev.revision
}

// matches reports whether an object version passes the watcher's filter. The node is checked too, as the only part of
// the scope that can change.
func (w *watcher) matches(c *watchCache, v *objectVersion) bool {
	return (w.scope.node == "" || nodeNameOfPod(v) == w.scope.node) && w.filter.matches(c, v)
}

// watchEvent returns the watch event for a change. It is built once and shared by the watchers of all API servers.
func (s *watcherSet) watchEvent(ev *cacheEvent, t api.EventType) *api.WatchEvent {
	slot := 0
	switch t {
	case api.Modified:
		slot = 1
	case api.Deleted:
		slot = 2
	}
	place := s.cache.server.sharedState.recentObjectChanges.watchEventSlot(ev, slot)
	if *place != nil {
		return *place
	}
	m := &api.WatchEvent{Type: t, Cause: ev.cause}
	if t == api.Deleted {
		// A Deleted event carries the last state, with the revision of the deletion or of the change that made it stop
		// matching.
		m.Object = api.ShallowCopy(s.cache.decodeObject(ev.previous))
		m.Object.SetResourceVersion(formatRevision(ev.revision))
	} else {
		m.Object = s.cache.decodeReusingPrevious(ev.current, ev.previous)
	}
	*place = m
	return m
}

func (s *watcherSet) scheduleBookmark(w *watcher) {
	// Round to whole seconds so that one timer serves many watchers (cacher.go watcherBookmarkTimeBuckets).
	at := (s.cache.server.kernel.Now().Add(bookmarkPeriod) / sim.Time(time.Second)) * sim.Time(time.Second)
	s.scheduledBookmarks = append(s.scheduledBookmarks, scheduledBookmark{at, w})
	if !s.bookmarkTimer.Pending() {
		s.bookmarkTimer = s.cache.server.scope.At(at, "bookmarks", s.sendBookmarks)
	}
}

// sendBookmarks sends a bookmark to each due watcher that has not yet seen the cache's current revision.
func (s *watcherSet) sendBookmarks() {
	now := s.cache.server.kernel.Now()
	n := 0
	for n < len(s.scheduledBookmarks) && s.scheduledBookmarks[n].at <= now {
		n++
	}
	due := s.scheduledBookmarks[:n]
	s.scheduledBookmarks = s.scheduledBookmarks[n:]
	for _, d := range due {
		w := d.watcher
		if w.closed {
			continue
		}
		if w.subscriber != nil {
			w.subscriber.accountForElidedEvents()
		}
		if revision := s.cache.revision; revision > w.sentRevision && revision > w.startRevision {
			w.send(s.bookmarkEventFor(revision))
			w.sentRevision = revision
		}
		s.scheduleBookmark(w)
	}
	if len(s.scheduledBookmarks) > 0 && !s.bookmarkTimer.Pending() {
		s.bookmarkTimer = s.cache.server.scope.At(s.scheduledBookmarks[0].at, "bookmarks", s.sendBookmarks)
	}
}

func (s *watcherSet) bookmarkEventFor(revision int64) *api.WatchEvent {
	if s.lastBookmarkEvent == nil || s.lastBookmarkRevision != revision {
		object := s.cache.resource.New()
		object.GetObjectKind().SetGroupVersionKind(s.cache.resource.GVK)
		object.SetResourceVersion(formatRevision(revision))
		s.lastBookmarkEvent, s.lastBookmarkRevision = &api.WatchEvent{Type: api.Bookmark, Object: object}, revision
	}
	return s.lastBookmarkEvent
}

// send sends a watch event, adding a table if the client requested one.
func (w *watcher) send(e *api.WatchEvent) {
	if q := w.tableRequest; q != nil {
		own := *e // copy the event, which other watchers share
		objects := []api.Object{e.Object}
		if e.Type == api.Bookmark {
			objects = nil
		}
		own.Table, e = q.server.renderTable(q.Resource, objects), &own
	}
	w.clientCall.Send(e)
}

func (q *request) tableRequest() *request {
	if !q.AsTable {
		return nil
	}
	return q
}
