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
		for key := range c.orderedKeys().All() {
			objects = append(objects, c.decodeObject(c.get(key)))
		}
		c.shared = &sharedWatches{cache: c, snapshot: api.NewSnapshot(s.Index, objects)}
	}
	return c.shared
}

// subscribe makes w a subscriber, and sends it what has changed since its start revision. It returns a 410 error if the history
// does not reach back that far.
func (sw *sharedWatches) subscribe(w *watcher, subscription *api.Subscription) error {
	c := sw.cache
	var missed []*cacheEvent
	if err := c.forEachEventSince(w.startRevision, func(ev *cacheEvent) { missed = append(missed, ev) }); err != nil {
		return err
	}
	s := &subscriber{Subscription: subscription, watcher: w, shared: sw}
	w.subscriber = s
	sw.subscribersToNotify = append(sw.subscribersToNotify, s)
	if len(missed) == 0 {
		return nil
	}
	if s.isInSync(sw.checksumBefore(missed)) {
		last := missed[len(missed)-1]
		c.server.kernel.SetCause(last.cause)
		w.send(sw.eventWithSnapshot(last))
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
func (sw *sharedWatches) checksumBefore(events []*cacheEvent) uint64 {
	sum := sw.snapshot.Checksum()
	for _, ev := range events {
		key := sw.keyOf(ev)
		if ev.current != nil {
			sum -= api.VersionChecksum(key, ev.current.keyValue.ModRevision)
		}
		if ev.previous != nil {
			sum += api.VersionChecksum(key, ev.previous.keyValue.ModRevision)
		}
	}
	return sum
}

func (sw *sharedWatches) keyOf(ev *cacheEvent) api.Key {
	identity := ev.objectIdentityFor(sw.cache.resource)
	return api.Key{Namespace: identity.namespace, Name: identity.name}
}

// eventWithSnapshot returns the watch event for the cache's most recent change, together with the current snapshot.
func (sw *sharedWatches) eventWithSnapshot(ev *cacheEvent) *api.WatchEvent {
	eventType := api.Modified
	switch {
	case ev.current == nil:
		eventType = api.Deleted
	case ev.previous == nil:
		eventType = api.Added
	}
	event := *sw.cache.watchers.watchEvent(ev, eventType)
	event.Snapshot = sw.snapshot
	return &event
}

// dispatch applies a change to the snapshot and passes it on to all subscribers.
func (sw *sharedWatches) dispatch(ev *cacheEvent) {
	c := sw.cache
	checksumBefore := sw.snapshot.Checksum()
	if ev.current == nil {
		sw.snapshot = sw.snapshot.Without(sw.keyOf(ev))
	} else {
		sw.snapshot = sw.snapshot.With(c.decodeReusingPrevious(ev.current, ev.previous))
	}
	if len(sw.log.Changes) == maxChangeLogLength {
		sw.flushChangeLog()
	}
	event := sw.eventWithSnapshot(ev)
	stillNotified := sw.subscribersToNotify[:0]
	for _, s := range sw.subscribersToNotify {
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
			s.Log = &sw.log
			s.ChangesRead = len(sw.log.Changes)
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
	clear(sw.subscribersToNotify[len(stillNotified):])
	sw.subscribersToNotify = stillNotified
	sw.latest = api.Change{At: c.server.kernel.Now(), Revision: ev.revision, Snapshot: sw.snapshot}
	sw.log.Changes = append(sw.log.Changes, sw.latest)
}

// flushChangeLog makes all subscribers catch up with the change log, and then empties it.
func (sw *sharedWatches) flushChangeLog() {
	for w := sw.cache.watchers.all.first; w != nil; w = w.listLinks[allWatchersListIndex].next {
		if s := w.subscriber; s != nil && s.Log != nil {
			s.CatchUp()
			s.ChangesRead = 0
		}
	}
	clear(sw.log.Changes)
	sw.log.Changes = sw.log.Changes[:0]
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
