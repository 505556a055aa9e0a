package apiserver

import (
	"ksim/sim"
	"ksim/sim/api"
)

// This file serves the lists and watches that have an api.Subscription. It models nothing: such a client ends up with the same
// objects as any other, but a change costs the same whether one client is watching or thousands. To that end, watch events may be
// elided: instead of being sent, they are appended to a shared change log that the clients read on demand.

// maxChangeLogLength is the length at which all subscribers must read the change log, so that it can be emptied. A heuristic: it
// keeps a few megabytes of snapshots alive.
const maxChangeLogLength = 1024

// sharedWatches is the state that all subscribers of one watch cache share.
type sharedWatches struct {
	cache               *watchCache
	snapshot            *api.Snapshot // the contents of the cache
	log                 api.ChangeLog
	latest              api.Change    // the most recent change
	subscribersToNotify []*subscriber // the subscribers that are sent each change; those whose events are elided are not listed
}

// subscriber is the server side of a watch with a subscription.
type subscriber struct {
	*api.Subscription
	watcher *watcher
	shared  *sharedWatches
	// cacheCompared is set once the client's cache has been compared with the server's, and cacheInSync if they matched. They differ if the
	// client has missed changes, as after a restore of etcd. Such a client gets ordinary events, so that its cache stays stale, as a real one
	// would.
	cacheCompared, cacheInSync bool
}

// sharedWatchesFor returns the cache's shared state, which is created for the first subscriber.
func (c *watchCache) sharedWatchesFor(s *api.Subscription) *sharedWatches {
	if c.shared == nil {
		objects := make([]api.Object, 0, len(c.objects))
		c.orderedKeys().Scan(func(key string) bool {
			objects = append(objects, c.decodeObject(c.get(key)))
			return true
		})
		c.shared = &sharedWatches{cache: c, snapshot: api.NewSnapshot(s.Index, objects)}
	}
	return c.shared
}

// subscribe makes w a subscriber, and sends it what has changed since its start revision. It returns a 410 error if the history
// does not reach back that far.
func (f *sharedWatches) subscribe(w *watcher, subscription *api.Subscription) error {
	c := f.cache
	var missed []*cacheEvent
	if err := c.forEachEventSince(w.startRevision, func(ev *cacheEvent) { missed = append(missed, ev) }); err != nil {
		return err
	}
	s := &subscriber{Subscription: subscription, watcher: w, shared: f}
	w.subscriber = s
	f.subscribersToNotify = append(f.subscribersToNotify, s)
	if len(missed) == 0 {
		return nil
	}
	if s.isInSync(f.checksumBefore(missed)) {
		last := missed[len(missed)-1]
		c.server.kernel.SetCause(last.cause)
		w.send(f.eventWithSnapshot(last))
		w.sentRevision = last.revision
		return nil
	}
	for _, ev := range missed {
		c.server.kernel.SetCause(ev.cause)
		w.deliver(ev)
	}
	return nil
}

// checksumBefore returns the checksum that the cache had before its most recent events.
func (f *sharedWatches) checksumBefore(events []*cacheEvent) uint64 {
	sum := f.snapshot.Checksum()
	for _, ev := range events {
		key := f.keyOf(ev)
		if ev.current != nil {
			sum -= api.VersionChecksum(key, ev.current.keyValue.ModRevision)
		}
		if ev.previous != nil {
			sum += api.VersionChecksum(key, ev.previous.keyValue.ModRevision)
		}
	}
	return sum
}

func (f *sharedWatches) keyOf(ev *cacheEvent) api.Key {
	identity := ev.objectIdentityFor(f.cache.resource)
	return api.Key{Namespace: identity.namespace, Name: identity.name}
}

// eventWithSnapshot returns the watch event for the cache's most recent change, together with the current snapshot.
func (f *sharedWatches) eventWithSnapshot(ev *cacheEvent) *api.WatchEvent {
	eventType := api.Modified
	switch {
	case ev.current == nil:
		eventType = api.Deleted
	case ev.previous == nil:
		eventType = api.Added
	}
	event := *f.cache.watchers.watchEvent(ev, eventType)
	event.Snapshot = f.snapshot
	return &event
}

// dispatch applies a change to the snapshot and passes it on to all subscribers.
func (f *sharedWatches) dispatch(ev *cacheEvent) {
	c := f.cache
	checksumBefore := f.snapshot.Checksum()
	if ev.current == nil {
		f.snapshot = f.snapshot.Without(f.keyOf(ev))
	} else {
		f.snapshot = f.snapshot.With(c.decodeReusingPrevious(ev.current, ev.previous))
	}
	if len(f.log.Changes) == maxChangeLogLength {
		f.flushChangeLog()
	}
	event := f.eventWithSnapshot(ev)
	stillNotified := f.subscribersToNotify[:0]
	for _, s := range f.subscribersToNotify {
		w := s.watcher
		switch {
		case w.closed:
			continue
		case ev.revision <= w.startRevision:
			stillNotified = append(stillNotified, s)
			continue
		case !s.isInSync(checksumBefore):
			w.deliver(ev)
		case w.clientCall.TryElideMessages(s):
			s.Log = &f.log
			s.ChangesRead = len(f.log.Changes)
			continue
		default:
			w.send(event)
			w.sentRevision = ev.revision
		}
		// Stop notifying a client that is gone. One message is enough to start TCP retransmission; more would only queue behind it.
		if !w.clientCall.ClientGone() {
			stillNotified = append(stillNotified, s)
		}
	}
	clear(f.subscribersToNotify[len(stillNotified):])
	f.subscribersToNotify = stillNotified
	f.latest = api.Change{At: c.server.kernel.Now(), Revision: ev.revision, Snapshot: f.snapshot}
	f.log.Changes = append(f.log.Changes, f.latest)
}

// flushChangeLog makes all subscribers catch up with the change log, and then empties it.
func (f *sharedWatches) flushChangeLog() {
	for w := f.cache.watchers.all.first; w != nil; w = w.listLinks[allWatchersListIndex].next {
		if s := w.subscriber; s != nil && s.Log != nil {
			s.CatchUp()
			s.ChangesRead = 0
		}
	}
	clear(f.log.Changes)
	f.log.Changes = f.log.Changes[:0]
}

// isInSync reports whether the client has the same objects as the server. checksum is that of the server's cache before the change
// that is about to be sent. Only the first call compares, because afterward both sides apply the same changes.
func (s *subscriber) isInSync(checksum uint64) bool {
	if !s.cacheCompared {
		s.cacheCompared = true
		s.cacheInSync = s.Checksum == checksum
	}
	return s.cacheInSync
}

// LastElidedAt implements hardware.MessageElider.
func (s *subscriber) LastElidedAt() sim.Time { return s.shared.latest.At }

// ResumeMessages implements hardware.MessageElider.
func (s *subscriber) ResumeMessages() {
	s.detachFromChangeLog()
	s.shared.subscribersToNotify = append(s.shared.subscribersToNotify, s)
}

// detachFromChangeLog makes the client read the changes whose events were not sent, and then detaches it from the change log.
func (s *subscriber) detachFromChangeLog() {
	if s.Log != nil {
		s.accountForElidedEvents()
		s.BeforeEventsResume()
		s.Log = nil
	}
}

// accountForElidedEvents advances the watcher's sentRevision past the events that went to the shared change log instead of being sent.
func (s *subscriber) accountForElidedEvents() {
	if s.Log != nil {
		s.watcher.sentRevision = max(s.watcher.sentRevision, s.shared.latest.Revision)
	}
}
