package mvcc

import "slices"

// Watcher receives the events for a range of keys.
type Watcher struct {
	options        WatchOptions
	group          *watcherGroup
	nextRevision   int64 // the next revision to deliver
	synced         bool  // the watcher has received all events up to the store's revision
	closed         bool
	noRecentEvents bool // no events have been delivered since the last call to IsProgressNotifyDue
}

// WatchOptions configures a watcher.
type WatchOptions struct {
	Key, RangeEnd []byte // the key range, as in Store.Range
	StartRevision int64  // the first revision to deliver; 0 means the next one
	PrevKV        bool
	NoPut         bool
	NoDelete      bool
	// Deliver is called with the events of one or more revisions, in order. The slice is shared. Deliver must not call
	// into the store.
	Deliver func([]Event)
	// OnCompacted is called if revisions that the watcher needs have been compacted. No further callbacks follow.
	OnCompacted func(compacted int64)
}

// watchHub holds all watchers, grouped by key range. Kubernetes watches only a few distinct prefixes, each from every
// API server.
type watchHub struct {
	store           *Store
	singleKeyGroups map[string]*watcherGroup // groups that watch a single key
	rangeGroups     intervalIndex            // groups that watch a range
	unsynced        []*Watcher
	affectedGroups  []*watcherGroup // scratch list of the groups affected during notify
}

type watcherGroup struct {
	keyRange              keyRange
	isSingleKey           bool
	lastChangeRevision    int64      // no key in the group's range has changed after this revision
	watchers              []*Watcher // the synced watchers, in the order they became synced
	matchingChangeIndexes []int      // during notify, the indexes of the transaction's changes that affect this group
}

// Watch adds a watcher. A watcher that starts at a past revision is unsynced until SyncWatchers delivers the events it
// missed.
func (s *Store) Watch(o WatchOptions) *Watcher {
	w := &Watcher{options: o, nextRevision: o.StartRevision, noRecentEvents: true}
	w.group = s.watchHub.groupFor(o.Key, o.RangeEnd)
	if w.nextRevision == 0 || w.nextRevision > s.revision {
		w.nextRevision = max(w.nextRevision, s.revision+1)
		w.markSynced(&s.watchHub)
	} else {
		s.watchHub.unsynced = append(s.watchHub.unsynced, w)
	}
	return w
}

// UnsyncedWatcherCount returns the number of watchers that are waiting for SyncWatchers.
func (s *Store) UnsyncedWatcherCount() int { return len(s.watchHub.unsynced) }

// WatcherCount returns the number of watchers.
func (s *Store) WatcherCount() int {
	n := len(s.watchHub.unsynced)
	for _, g := range s.watchHub.singleKeyGroups { // any order: the loop only computes a sum
		n += len(g.watchers)
	}
	for _, g := range s.watchHub.rangeGroups.groups {
		n += len(g.watchers)
	}
	return n
}

// Synced reports whether the watcher has received all events up to the store's revision.
func (w *Watcher) Synced() bool { return w.synced }

// IsProgressNotifyDue reports whether the watcher is synced and has received no events since the last call, in which case a progress
// notification is due.
func (w *Watcher) IsProgressNotifyDue() bool {
	quiet := w.noRecentEvents
	w.noRecentEvents = true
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
		s.watchHub.removeIfEmpty(g)
	} else if i := slices.Index(s.watchHub.unsynced, w); i >= 0 {
		s.watchHub.unsynced = slices.Delete(s.watchHub.unsynced, i, i+1)
	}
}

// SyncWatchers delivers missed events to the unsynced watchers.
func (s *Store) SyncWatchers() {
	unsynced := s.watchHub.unsynced
	s.watchHub.unsynced = nil
	for _, w := range unsynced {
		if w.closed {
			continue
		}
		if w.nextRevision < s.compactRevision {
			w.closed = true
			w.options.OnCompacted(s.compactRevision)
			continue
		}
		events := s.missedEvents(w)
		w.nextRevision = max(w.nextRevision, s.revision+1)
		w.markSynced(&s.watchHub)
		if len(events) > 0 {
			w.noRecentEvents = false
			w.options.Deliver(events)
		}
	}
}

// missedEvents returns the past events that a watcher has not received. Most reopened watches have missed nothing, and then
// the history is not read.
func (s *Store) missedEvents(w *Watcher) (events []Event) {
	if w.nextRevision > w.group.lastChangeRevision {
		return nil
	}
	w.group.lastChangeRevision = w.nextRevision - 1
	s.history.each(w.nextRevision, func(c *keyChange) {
		if !w.group.containsKey(unsafeString(c.kv.Key)) {
			return
		}
		w.group.lastChangeRevision = c.revision()
		if w.wantsChange(c) {
			events = append(events, c.event(s.eventIncludesPrevKV(c, w)))
		}
	})
	return events
}

// eventIncludesPrevKV reports whether a watcher's event for c includes the previous version, which is unavailable at or before
// the compaction revision.
func (s *Store) eventIncludesPrevKV(c *keyChange, w *Watcher) bool {
	return w.options.PrevKV && c.revision() > s.compactRevision
}

func (w *Watcher) wantsChange(c *keyChange) bool {
	if c.isDelete() {
		return !w.options.NoDelete
	}
	return !w.options.NoPut
}

// markSynced adds the watcher to its group's synced watchers, recreating the group if it was removed in the meantime.
func (w *Watcher) markSynced(h *watchHub) {
	w.synced = true
	w.group = h.groupFor(w.options.Key, w.options.RangeEnd)
	w.group.watchers = append(w.group.watchers, w)
}

func (g *watcherGroup) containsKey(key string) bool {
	if g.isSingleKey {
		return key == g.keyRange.start
	}
	return g.keyRange.contains(key)
}

func (h *watchHub) groupFor(key, end []byte) *watcherGroup {
	if len(end) == 0 {
		g := h.singleKeyGroups[string(key)]
		if g == nil {
			g = &watcherGroup{keyRange: keyRange{start: string(key)}, isSingleKey: true, lastChangeRevision: h.store.revision}
			h.singleKeyGroups[g.keyRange.start] = g
		}
		return g
	}
	return h.rangeGroups.getOrCreateGroup(keyRange{string(key), string(toKeyRangeEnd(end))}, h.store.revision)
}

// removeIfEmpty removes a single-key group that has no watchers. Range groups are kept, since they are few and are
// usually watched again.
func (h *watchHub) removeIfEmpty(g *watcherGroup) {
	if g.isSingleKey && len(g.watchers) == 0 {
		delete(h.singleKeyGroups, g.keyRange.start)
	}
}

// markAllUnsynced marks all watchers as unsynced after the store's content has been replaced.
func (h *watchHub) markAllUnsynced() {
	take := func(g *watcherGroup) {
		g.lastChangeRevision = h.store.revision
		for _, w := range g.watchers {
			w.synced = false
			h.unsynced = append(h.unsynced, w)
		}
		g.watchers = nil
	}
	keys := make([]string, 0, len(h.singleKeyGroups))
	for key := range h.singleKeyGroups { // any order: the keys are sorted afterward
		keys = append(keys, key)
	}
	slices.Sort(keys)
	for _, key := range keys {
		take(h.singleKeyGroups[key])
	}
	for _, g := range h.rangeGroups.groups {
		take(g)
	}
}

// notify delivers the changes of one transaction to the watchers of their keys.
func (h *watchHub) notify(changes []keyChange) {
	for i := range changes {
		key := unsafeString(changes[i].kv.Key)
		revision := changes[i].revision()
		if g := h.singleKeyGroups[key]; g != nil {
			h.markGroupAffected(g, i, revision)
		}
		for _, g := range h.rangeGroups.groupsContaining(key) {
			h.markGroupAffected(g, i, revision)
		}
	}
	touched := h.affectedGroups
	h.affectedGroups = nil
	for _, g := range touched {
		g.deliver(h.store, changes)
	}
	h.affectedGroups = touched[:0]
}

func (h *watchHub) markGroupAffected(g *watcherGroup, i int, revision int64) {
	g.lastChangeRevision = revision
	if len(g.watchers) == 0 {
		return
	}
	if len(g.matchingChangeIndexes) == 0 {
		h.affectedGroups = append(h.affectedGroups, g)
	}
	g.matchingChangeIndexes = append(g.matchingChangeIndexes, i)
}

// deliver sends each watcher in the group its events. Watchers with the same options share the event slice where
// possible.
func (g *watcherGroup) deliver(s *Store, changes []keyChange) {
	revision := changes[0].revision()
	for _, w := range slices.Clip(g.watchers) {
		if w.closed || revision < w.nextRevision {
			continue
		}
		w.nextRevision = revision + 1
		if events := g.events(s, changes, w); len(events) > 0 {
			w.noRecentEvents = false
			w.options.Deliver(events)
		}
	}
	g.matchingChangeIndexes = g.matchingChangeIndexes[:0]
}

// events returns the events that a watcher receives for a transaction.
func (g *watcherGroup) events(s *Store, changes []keyChange, w *Watcher) []Event {
	if len(g.matchingChangeIndexes) == 1 {
		c := &changes[g.matchingChangeIndexes[0]]
		if !w.wantsChange(c) {
			return nil
		}
		return s.history.shared.events(c, s.eventIncludesPrevKV(c, w))
	}
	events := make([]Event, 0, len(g.matchingChangeIndexes))
	for _, i := range g.matchingChangeIndexes {
		if c := &changes[i]; w.wantsChange(c) {
			events = append(events, c.event(s.eventIncludesPrevKV(c, w)))
		}
	}
	return events
}
