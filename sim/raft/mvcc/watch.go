package mvcc

import "slices"

// Watcher receives the events for a range of keys.
type Watcher struct {
	options WatchOptions
	group   *watcherGroup
	next    int64 // the next revision to deliver
	synced  bool  // the watcher has received all events up to the store's revision
	closed  bool
	quiet   bool // no events have been delivered since the last call to Quiet
}

// WatchOptions configures a watcher.
type WatchOptions struct {
	Key, End []byte // the key range, as in Store.Range
	Start    int64  // the first revision to deliver; 0 means the next one
	PrevKV   bool
	NoPut    bool
	NoDelete bool
	// Deliver is called with the events of one or more revisions, in order. The slice is shared. Deliver must not call
	// into the store.
	Deliver func([]Event)
	// Compacted is called if revisions that the watcher needs have been compacted. No further callbacks follow.
	Compacted func(compacted int64)
}

// watchHub holds all watchers, grouped by key range. Kubernetes watches only a few distinct prefixes, each from every
// API server.
type watchHub struct {
	store    *Store
	exact    map[string]*watcherGroup // groups that watch a single key
	spans    intervalIndex            // groups that watch a range
	unsynced []*Watcher
	touched  []*watcherGroup // scratch list of the groups affected during notify
}

type watcherGroup struct {
	span               span
	single             bool
	lastChangeRevision int64      // no key in the group's range has changed after this revision
	watchers           []*Watcher // the synced watchers, in the order they became synced
	changes            []int      // during notify, the indexes of the transaction's changes that affect this group
}

// Watch adds a watcher. A watcher that starts at a past revision is unsynced until Sync delivers the events it missed.
func (s *Store) Watch(o WatchOptions) *Watcher {
	w := &Watcher{options: o, next: o.Start, quiet: true}
	w.group = s.hub.groupFor(o.Key, o.End)
	if w.next == 0 || w.next > s.revision {
		w.next = max(w.next, s.revision+1)
		w.markSynced(&s.hub)
	} else {
		s.hub.unsynced = append(s.hub.unsynced, w)
	}
	return w
}

// Unsynced returns the number of watchers that are waiting for Sync.
func (s *Store) Unsynced() int { return len(s.hub.unsynced) }

// Watchers returns the number of watchers.
func (s *Store) Watchers() int {
	n := len(s.hub.unsynced)
	for _, g := range s.hub.exact { // any order: the loop only computes a sum
		n += len(g.watchers)
	}
	for _, g := range s.hub.spans.groups {
		n += len(g.watchers)
	}
	return n
}

// Synced reports whether the watcher has received all events up to the store's revision.
func (w *Watcher) Synced() bool { return w.synced }

// Quiet reports whether the watcher is synced and has received no events since the last call, in which case a progress
// notification is due.
func (w *Watcher) Quiet() bool {
	quiet := w.quiet
	w.quiet = true
	return quiet && w.synced
}

// Unwatch removes a watcher.
func (s *Store) Unwatch(w *Watcher) {
	if w.closed {
		return
	}
	w.closed = true
	if w.synced {
		g := w.group
		if i := slices.Index(g.watchers, w); i >= 0 {
			g.watchers = slices.Delete(g.watchers, i, i+1)
		}
		s.hub.removeIfEmpty(g)
	} else if i := slices.Index(s.hub.unsynced, w); i >= 0 {
		s.hub.unsynced = slices.Delete(s.hub.unsynced, i, i+1)
	}
}

// Sync delivers missed events to the unsynced watchers.
func (s *Store) Sync() {
	unsynced := s.hub.unsynced
	s.hub.unsynced = nil
	for _, w := range unsynced {
		if w.closed {
			continue
		}
		if w.next < s.compacted {
			w.closed = true
			w.options.Compacted(s.compacted)
			continue
		}
		events := s.missedEvents(w)
		w.next = max(w.next, s.revision+1)
		w.markSynced(&s.hub)
		if len(events) > 0 {
			w.quiet = false
			w.options.Deliver(events)
		}
	}
}

// missedEvents returns the past events that a watcher has not received. Most reopened watches have missed nothing, and then
// the history is not read.
func (s *Store) missedEvents(w *Watcher) (events []Event) {
	if w.next > w.group.lastChangeRevision {
		return nil
	}
	w.group.lastChangeRevision = w.next - 1
	s.history.each(w.next, func(c *change) {
		if !w.group.wants(unsafeString(c.kv.Key)) {
			return
		}
		w.group.lastChangeRevision = c.revision()
		if w.wants(c) {
			events = append(events, c.event(s.includesPrev(c, w)))
		}
	})
	return events
}

// includesPrev reports whether a watcher's event for c includes the previous version, which is unavailable at or before
// the compaction revision.
func (s *Store) includesPrev(c *change, w *Watcher) bool {
	return w.options.PrevKV && c.revision() > s.compacted
}

func (w *Watcher) wants(c *change) bool {
	if c.isDelete() {
		return !w.options.NoDelete
	}
	return !w.options.NoPut
}

// markSynced adds the watcher to its group's synced watchers, recreating the group if it was removed in the meantime.
func (w *Watcher) markSynced(h *watchHub) {
	w.synced = true
	w.group = h.groupFor(w.options.Key, w.options.End)
	w.group.watchers = append(w.group.watchers, w)
}

func (g *watcherGroup) wants(key string) bool {
	if g.single {
		return key == g.span.start
	}
	return g.span.contains(key)
}

func (h *watchHub) groupFor(key, end []byte) *watcherGroup {
	if len(end) == 0 {
		g := h.exact[string(key)]
		if g == nil {
			g = &watcherGroup{span: span{start: string(key)}, single: true, lastChangeRevision: h.store.revision}
			h.exact[g.span.start] = g
		}
		return g
	}
	return h.spans.group(span{string(key), string(spanEnd(end))}, h.store.revision)
}

// removeIfEmpty removes a single-key group that has no watchers. Range groups are kept, since they are few and are
// usually watched again.
func (h *watchHub) removeIfEmpty(g *watcherGroup) {
	if g.single && len(g.watchers) == 0 {
		delete(h.exact, g.span.start)
	}
}

// desync marks all watchers as unsynced after the store's content has been replaced.
func (h *watchHub) desync() {
	take := func(g *watcherGroup) {
		g.lastChangeRevision = h.store.revision
		for _, w := range g.watchers {
			w.synced = false
			h.unsynced = append(h.unsynced, w)
		}
		g.watchers = nil
	}
	keys := make([]string, 0, len(h.exact))
	for key := range h.exact { // any order: the keys are sorted afterward
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		take(h.exact[key])
	}
	for _, g := range h.spans.groups {
		take(g)
	}
}

// notify delivers the changes of one transaction to the watchers of their keys.
func (h *watchHub) notify(changes []change) {
	for i := range changes {
		key, revision := unsafeString(changes[i].kv.Key), changes[i].revision()
		if g := h.exact[key]; g != nil {
			h.touch(g, i, revision)
		}
		for _, g := range h.spans.stab(key) {
			h.touch(g, i, revision)
		}
	}
	touched := h.touched
	h.touched = nil
	for _, g := range touched {
		g.deliver(h.store, changes)
	}
	h.touched = touched[:0]
}

func (h *watchHub) touch(g *watcherGroup, i int, revision int64) {
	g.lastChangeRevision = revision
	if len(g.watchers) == 0 {
		return
	}
	if len(g.changes) == 0 {
		h.touched = append(h.touched, g)
	}
	g.changes = append(g.changes, i)
}

// deliver sends each watcher in the group its events. Watchers with the same options share the event slice where
// possible.
func (g *watcherGroup) deliver(s *Store, changes []change) {
	revision := changes[0].revision()
	for _, w := range slices.Clip(g.watchers) {
		if w.closed || revision < w.next {
			continue
		}
		w.next = revision + 1
		if events := g.events(s, changes, w); len(events) > 0 {
			w.quiet = false
			w.options.Deliver(events)
		}
	}
	g.changes = g.changes[:0]
}

// events returns the events that a watcher receives for a transaction.
func (g *watcherGroup) events(s *Store, changes []change, w *Watcher) []Event {
	if len(g.changes) == 1 {
		c := &changes[g.changes[0]]
		if !w.wants(c) {
			return nil
		}
		return s.history.shared.events(c, s.includesPrev(c, w))
	}
	events := make([]Event, 0, len(g.changes))
	for _, i := range g.changes {
		if c := &changes[i]; w.wants(c) {
			events = append(events, c.event(s.includesPrev(c, w)))
		}
	}
	return events
}
