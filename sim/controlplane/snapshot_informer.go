package controlplane

import (
	"sort"
	"strconv"

	"k8s.io/apimachinery/pkg/fields"

	"ksim/sim"
	"ksim/sim/api"
)

// SnapshotInformerConfig configures a SnapshotInformer.
type SnapshotInformerConfig struct {
	Resource *api.Resource
	Index    api.IndexFunc // may be nil unless UseServerSnapshots is set
	// Fields is an optional field selector. It is not applied if UseServerSnapshots is set, so callers must filter the objects themselves.
	Fields fields.Selector
	// UseServerSnapshots makes the informer use the API server's snapshots, and lets the server elide watch events; see api.Subscription.
	UseServerSnapshots bool
	// OnChange is called after a message has changed the cache, and after the first list. It is not called for elided changes.
	OnChange func()
	// CatchUp must call ReadElidedUntil to apply all changes whose watch events the server elided, and must not schedule simulation events.
	// Settle does the same but may schedule events. It is called when the server may stop eliding events for this informer.
	CatchUp, BeforeEventsResume func()
}

// SnapshotInformer is an informer that caches all objects of a resource in an immutable snapshot. It lists, watches and retries exactly as
// an Informer does.
type SnapshotInformer struct {
	config       SnapshotInformerConfig
	start        func()            // starts the reflector: an Informer that makes the requests, and whose own store stays empty
	snapshot     *api.Snapshot     // nil until the first list has arrived
	subscription *api.Subscription // the current watch's subscription; nil if there is no watch or config.UseServerSnapshots is false
	revision     int64             // revision of the current watch's last event, or 0 if it has had none
}

// NewSnapshotInformer returns an informer that does nothing until Start is called. T is the type of the resource's objects.
func NewSnapshotInformer[T api.Object](client api.Client, config SnapshotInformerConfig) *SnapshotInformer {
	s := &SnapshotInformer{config: config}
	watched := InformerConfig{Resource: config.Resource}
	if !config.UseServerSnapshots {
		watched.Fields = config.Fields
	}
	reflector := NewInformer[T](client, watched)
	reflector.client = &snapshotClient{Client: client, informer: s}
	s.start = reflector.Start
	return s
}

// StartPassiveInformer starts a SnapshotInformer for a component that does not react to changes, and replaces the callbacks of
// config. The returned function gives the current cache, or nil until the first list has arrived.
func StartPassiveInformer[T api.Object](client api.Client, config SnapshotInformerConfig) func() *api.Snapshot {
	var s *SnapshotInformer
	catchUp := func() { s.ReadElidedUntil(client.Scope().Now()) }
	config.OnChange = func() {}
	config.CatchUp, config.BeforeEventsResume = catchUp, catchUp
	s = NewSnapshotInformer[T](client, config)
	s.Start()
	return func() *api.Snapshot {
		catchUp()
		return s.snapshot
	}
}

// Start starts listing and watching.
func (s *SnapshotInformer) Start() { s.start() }

// Snapshot returns the cache, without the elided changes that have not been read. It is nil until the first list has arrived.
func (s *SnapshotInformer) Snapshot() *api.Snapshot { return s.snapshot }

// NextElidedChangeTime returns the time of the first elided change that has not been read; ok is false if there is none.
func (s *SnapshotInformer) NextElidedChangeTime() (at sim.Time, ok bool) {
	if unread := s.subscription.Unread(); len(unread) > 0 {
		return unread[0].At, true
	}
	return 0, false
}

// ReadElidedUntil applies the elided changes up to and including time t to the cache.
func (s *SnapshotInformer) ReadElidedUntil(t sim.Time) {
	unread := s.subscription.Unread()
	n := sort.Search(len(unread), func(i int) bool { return unread[i].At > t })
	if n > 0 {
		s.subscription.ChangesRead += n
		s.snapshot = unread[n-1].Snapshot
		s.revision = max(s.revision, unread[n-1].Revision)
	}
}

func (s *SnapshotInformer) handleList(list *api.Response) {
	s.config.CatchUp()
	old := s.snapshot
	s.snapshot = list.Snapshot
	if s.snapshot == nil {
		s.snapshot = api.NewSnapshot(s.config.Index, list.Items)
	}
	if old == nil || old.Checksum() != s.snapshot.Checksum() {
		s.config.OnChange()
	}
}

func (s *SnapshotInformer) handleWatchEvent(event api.WatchEvent) {
	s.config.CatchUp()
	revision := api.EtcdRevisionOf(event.Object)
	if revision < s.revision { // the snapshot already includes this event, through a later elided change
		return
	}
	s.revision = revision
	switch {
	case event.Type == api.Bookmark:
		return
	case event.Snapshot != nil:
		s.snapshot = event.Snapshot
	case event.Type != api.Deleted:
		s.snapshot = s.snapshot.With(event.Object)
	case s.snapshot.Get(api.KeyOf(event.Object)) == nil:
		return
	default:
		s.snapshot = s.snapshot.Without(api.KeyOf(event.Object))
	}
	s.config.OnChange()
}

// endWatch sends the reflector a bookmark with the watch's last revision. The reflector has seen none of the events, and needs that
// revision to resume.
func (s *SnapshotInformer) endWatch(toReflector func(api.WatchEvent)) {
	s.config.BeforeEventsResume()
	s.subscription = nil
	if s.revision != 0 {
		bookmark := s.config.Resource.New()
		bookmark.SetResourceVersion(strconv.FormatInt(s.revision, 10))
		s.revision = 0
		toReflector(api.WatchEvent{Type: api.Bookmark, Object: bookmark})
	}
}

// snapshotClient is the client of a SnapshotInformer's reflector. It diverts the objects of all responses to the informer.
type snapshotClient struct {
	api.Client
	informer *SnapshotInformer
}

// Start sends a list request.
func (c *snapshotClient) Start(r *api.Request, done func(*api.Response, error)) {
	s := c.informer
	if s.config.UseServerSnapshots {
		r.Subscription = &api.Subscription{Index: s.config.Index}
	}
	c.Client.Start(r, func(list *api.Response, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		s.handleList(list)
		done(&api.Response{ResourceVersion: list.ResourceVersion}, nil)
	})
}

// Watch opens a watch.
func (c *snapshotClient) Watch(r *api.Request, on func(api.WatchEvent), ended func(error)) api.CancelWatchFunc {
	s := c.informer
	if s.config.UseServerSnapshots {
		s.subscription = &api.Subscription{Index: s.config.Index, Checksum: s.snapshot.Checksum(), CatchUp: s.config.CatchUp,
			BeforeEventsResume: s.config.BeforeEventsResume}
		r.Subscription = s.subscription
	}
	return c.Client.Watch(r, func(event api.WatchEvent) {
		if event.Type != api.Error {
			s.handleWatchEvent(event)
			return
		}
		s.endWatch(on)
		on(event)
	}, func(err error) {
		s.endWatch(on)
		ended(err)
	})
}
