package controlplane

import (
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// Models client-go's reflector and shared informer (tools/cache/reflector.go, shared_informer.go, v0.36): listing from
// the watch cache, streaming lists since v1.35, watches with bookmarks, resuming, relisting and backoff. Leaves out:
// pagination, resync, per-handler buffers and the delay they add, and the plain list that follows a failed streaming list.

const (
	// A watch requests a random timeout between 5 and 10 minutes (client-go tools/cache/reflector.go minWatchTimeout).
	watchTimeoutMin = 5 * time.Minute
	watchTimeoutMax = 10 * time.Minute
	// minHealthyWatchDuration is the minimum duration of a watch without events; one that ends sooner counts as failed (client-go
	// tools/cache/reflector.go, VeryShortWatchError).
	minHealthyWatchDuration = time.Second
	// noDeadline disables the request timeout. In client-go, a list has no timeout of its own.
	noDeadline time.Duration = 0
)

// InformerConfig selects the objects that an informer watches.
type InformerConfig struct {
	Resource  *api.Resource
	Namespace string          // "" selects all namespaces
	Labels    labels.Selector // nil matches all labels
	Fields    fields.Selector // nil matches all fields
	// OnListResult, if set, is called with the error of each list request, or with nil if it has succeeded.
	OnListResult func(err error)
}

// InformerHandler holds the callbacks of an informer. They run in the client's scope after the store has been updated, with the
// write that made the change as the current cause. Any of them may be nil.
type InformerHandler[T api.Object] struct {
	OnAdd    func(object T)
	OnUpdate func(old, object T)
	// OnDelete receives the last known state of a deleted object. final is false if the informer missed the deletion and
	// inferred it from a relist (client-go's DeletedFinalStateUnknown).
	OnDelete func(last T, final bool)
	// OnUnchanged receives each object that a relist returns unchanged.
	OnUnchanged func(object T)
}

// Informer maintains a local cache of a resource by listing and watching it, and notifies its handlers of each change.
// Cached objects are shared and must not be modified.
type Informer[T api.Object] struct {
	*Store[T]
	client           api.Client
	kernel           *sim.Kernel
	config           InformerConfig
	handlers         []InformerHandler[T]
	backoff          reflectorBackoff
	clientGoBehavior *api.LibraryBehavior
	random           *sim.RandomStream
	onSync           []func()

	resourceVersion         string // resource version of the last event or list
	resourceVersionRejected bool   // the server rejected the resource version as too old or too new
	synced                  bool
	started                 bool
	stopped                 bool
	useWatchList            bool          // use streaming lists (WatchListClient, on by default since v1.35)
	watchListTimeout        time.Duration // timeout of the watch started by a streaming list, or 0 if there is none
	cancel                  api.CancelWatchFunc
	attemptNumber           int // number of the current attempt; responses to earlier attempts are ignored
	watchStart              sim.Time
	watchEventCount         int
}

// NewInformer returns an informer that does nothing until Start is called.
func NewInformer[T api.Object](client api.Client, config InformerConfig) *Informer[T] {
	scope := client.Scope()
	return &Informer[T]{
		Store: newStore[T](), client: client, kernel: scope.Kernel(), config: config, useWatchList: usesWatchList(client),
		random: scope.Rand(scope.Path() + "/reflector"), clientGoBehavior: clientGoBehaviorOf(client),
	}
}

// clientGoBehaviorOf returns the behavior of the client-go that the client's program was built with, or that of the default release if the
// program has no Kubernetes version.
func clientGoBehaviorOf(client api.Client) *api.LibraryBehavior {
	if rest := unwrapRESTClient(client); rest != nil && rest.release != nil {
		return &rest.release.LibraryBehavior
	}
	return &api.ReleaseOf(api.DefaultMinor).LibraryBehavior
}

// usesWatchList reports whether the client's release requests lists as the initial events of a watch (client-go
// features/known_features.go, WatchListClient).
func usesWatchList(client api.Client) bool {
	c, ok := client.(*restClient)
	return ok && c.release != nil && c.release.WatchListClient
}

// AddHandler adds a handler and immediately calls its OnAdd for every object already in the cache.
func (inf *Informer[T]) AddHandler(h InformerHandler[T]) {
	inf.handlers = append(inf.handlers, h)
	if h.OnAdd == nil {
		return
	}
	cause := inf.kernel.Cause()
	for _, object := range inf.List() {
		inf.setTraceCause(object)
		h.OnAdd(object)
	}
	inf.kernel.SetCause(cause)
}

// HandleAny is like AddHandler for a handler of untyped objects. OnAdd, OnUpdate and OnDelete must all be set.
func (inf *Informer[T]) HandleAny(h InformerHandler[api.Object]) {
	inf.AddHandler(InformerHandler[T]{OnAdd: func(object T) { h.OnAdd(object) },
		OnUpdate: func(old, object T) { h.OnUpdate(old, object) },
		OnDelete: func(last T, final bool) { h.OnDelete(last, final) }})
}

// EachAny calls fn for every cached object, as an api.Object. fn must not block or modify the store.
func (inf *Informer[T]) EachAny(fn func(api.Object)) {
	for i := range inf.Len() {
		fn(inf.At(i))
	}
}

// GetAny is like Get but returns an api.Object.
func (inf *Informer[T]) GetAny(key Key) (api.Object, bool) {
	if object, ok := inf.Get(key); ok {
		return object, true
	}
	return nil, false
}

// Start starts listing and watching. Further calls do nothing.
func (inf *Informer[T]) Start() {
	if inf.started {
		return
	}
	inf.started = true
	inf.backoff = newReflectorBackoff(inf.clientGoBehavior, inf.kernel.Now())
	inf.list()
}

// Stop stops the informer permanently. Handlers receive no further notifications, not even deletions.
func (inf *Informer[T]) Stop() {
	inf.stopped = true
	inf.attemptNumber++
	if inf.cancel != nil {
		inf.cancel()
	}
}

// HasSynced reports whether the initial list has been received and delivered to the handlers.
func (inf *Informer[T]) HasSynced() bool { return inf.synced }

// ResourceVersion returns the resource version of the cache, or "" before the initial list.
func (inf *Informer[T]) ResourceVersion() string { return inf.resourceVersion }

// OnSync calls fn once when the informer has synced, or immediately if it already has.
func (inf *Informer[T]) OnSync(fn func()) {
	if inf.synced {
		fn()
		return
	}
	inf.onSync = append(inf.onSync, fn)
}

// CacheSyncer is the part of an informer that is needed to wait for its cache to sync.
type CacheSyncer interface {
	HasSynced() bool
	OnSync(fn func())
}

// WaitForSync blocks until all the informers have synced. It has no timeout.
func WaitForSync(p *sim.Proc, informers ...CacheSyncer) {
	missing := 0
	all := sim.NewFuture[struct{}]()
	for _, inf := range informers {
		if inf.HasSynced() {
			continue
		}
		missing++
		inf.OnSync(func() {
			missing--
			if missing == 0 {
				all.Resolve(struct{}{}, nil)
			}
		})
	}
	if missing > 0 {
		_, _ = all.Await(p, sim.NoTimeout) // Await cannot fail without a deadline
	}
}

// setTraceCause makes the write that produced object the current trace cause.
func (inf *Informer[T]) setTraceCause(object T) {
	inf.kernel.SetCause(api.TraceEventOfWrite(inf.kernel, object))
}

// list requests all objects. A regular initial list is served from the watch cache. A streaming list requires the
// latest state, which the API server must get from etcd, so it hangs if etcd has no quorum.
func (inf *Informer[T]) list() {
	if inf.stopped {
		return
	}
	version := inf.resourceVersion
	switch {
	case inf.resourceVersionRejected:
		version = ""
	case version == "" && !inf.useWatchList:
		version = "0"
	}
	if inf.useWatchList && inf.watchListTimeout == 0 {
		inf.watchListTimeout = inf.random.Between(watchTimeoutMin, watchTimeoutMax)
	}
	inf.attemptNumber++
	generation := inf.attemptNumber
	inf.client.Start(&api.Request{
		Verb: api.List, Resource: inf.config.Resource, Namespace: inf.config.Namespace,
		LabelSelector: inf.config.Labels, FieldSelector: inf.config.Fields, ResourceVersion: version, Timeout: noDeadline,
		SendInitialEvents: inf.useWatchList, TimeoutSeconds: int64(inf.watchListTimeout / time.Second),
	}, func(answer *api.Response, err error) {
		if generation == inf.attemptNumber {
			inf.handleListResult(answer, err)
		}
	})
}

func (inf *Informer[T]) handleListResult(answer *api.Response, err error) {
	if inf.config.OnListResult != nil {
		inf.config.OnListResult(err)
	}
	if err != nil {
		if !inf.resourceVersionRejected && (isExpiredError(err) || isTooLargeVersionError(err)) {
			inf.resourceVersionRejected = true
			inf.list()
			return
		}
		if inf.useWatchList && isEndOfStream(err) { // List again without a backoff, because the REST client has already waited and retried.
			inf.list()
			return
		}
		inf.logListError(err)
		inf.relistLater()
		return
	}
	inf.resourceVersionRejected = false
	inf.resourceVersion = answer.ResourceVersion
	inf.replaceStoreContents(answer.Items)
	if !inf.synced {
		inf.synced = true
		waiting := inf.onSync
		inf.onSync = nil
		for _, fn := range waiting {
			fn()
		}
	}
	inf.watch()
}

// replaceStoreContents sets the store's contents to items and notifies the handlers of the differences.
func (inf *Informer[T]) replaceStoreContents(items []api.Object) {
	relist := inf.kernel.Cause()
	listed := make(map[Key]struct{}, len(items))
	for _, item := range items {
		object, ok := item.(T)
		if !ok {
			continue
		}
		listed[api.KeyOf(object)] = struct{}{}
		old, existed := inf.set(object)
		inf.setTraceCause(object)
		switch {
		case !existed:
			inf.notifyAdd(object)
		case old.GetResourceVersion() != object.GetResourceVersion():
			inf.notifyUpdate(old, object)
		default:
			inf.notifyUnchanged(object)
		}
	}
	if len(listed) < inf.Len() {
		for _, object := range inf.List() {
			key := api.KeyOf(object)
			if _, still := listed[key]; !still {
				inf.remove(key)
				inf.kernel.SetCause(relist)
				inf.notifyDelete(object, false)
			}
		}
	}
	inf.kernel.SetCause(relist)
}

func (inf *Informer[T]) watch() {
	if inf.stopped {
		return
	}
	inf.attemptNumber++
	generation := inf.attemptNumber
	inf.watchStart, inf.watchEventCount = inf.kernel.Now(), 0
	timeout := inf.watchListTimeout
	inf.watchListTimeout = 0
	if timeout == 0 {
		timeout = inf.random.Between(watchTimeoutMin, watchTimeoutMax)
	}
	inf.cancel = inf.client.Watch(&api.Request{
		Verb: api.Watch, Resource: inf.config.Resource, Namespace: inf.config.Namespace,
		LabelSelector: inf.config.Labels, FieldSelector: inf.config.Fields,
		ResourceVersion: inf.resourceVersion, AllowWatchBookmarks: true, TimeoutSeconds: int64(timeout / time.Second),
	}, func(event api.WatchEvent) {
		if generation == inf.attemptNumber {
			inf.handleWatchEvent(event)
		}
	}, func(err error) {
		if generation == inf.attemptNumber {
			inf.handleWatchEnd(err)
		}
	})
}

func (inf *Informer[T]) handleWatchEvent(event api.WatchEvent) {
	if event.Type == api.Error {
		cancel := inf.cancel
		inf.cancel = nil
		inf.handleWatchError(event.Err)
		if cancel != nil {
			cancel()
		}
		return
	}
	inf.watchEventCount++
	inf.resourceVersion = event.Object.GetResourceVersion()
	if event.Type == api.Bookmark {
		return
	}
	object, ok := event.Object.(T)
	if !ok {
		return
	}
	if event.Cause != 0 {
		inf.kernel.SetCause(event.Cause)
	} else {
		inf.setTraceCause(object)
	}
	if event.Type == api.Deleted {
		if _, existed := inf.remove(api.KeyOf(object)); existed {
			inf.notifyDelete(object, true)
		}
		return
	}
	if old, existed := inf.set(object); existed {
		inf.notifyUpdate(old, object)
	} else {
		inf.notifyAdd(object)
	}
}

// handleWatchEnd is called when a watch has ended or could not be opened.
func (inf *Informer[T]) handleWatchEnd(err error) {
	if err != nil && !isEndOfStream(err) {
		inf.handleWatchError(err)
		return
	}
	switch {
	case inf.watchEventCount > 0 || inf.kernel.Now().Sub(inf.watchStart) >= minHealthyWatchDuration:
		inf.watch()
	case err != nil && inf.clientGoBehavior.RetriesWatchRequests:
		// The connection was closed at once, as by a load balancer without backends. Upstream, the REST client repeats the request ten
		// times, and the reflector then starts over without a backoff (rest/request.go Watch).
		inf.client.Scope().After(brokenConnectionRetryDelay, "watch", inf.watch)
	default:
		inf.relistLater()
	}
}

// handleWatchError retries after a backoff. A refused watch resumes from the same resource version; any other error
// causes a relist.
func (inf *Informer[T]) handleWatchError(err error) {
	inf.attemptNumber++
	if isRefusedOrThrottled(err) {
		inf.client.Scope().After(inf.backoff.nextWatchDelay(inf.kernel.Now(), inf.random), "watch", inf.watch)
		return
	}
	inf.relistLater()
}

// logListError logs a failed list. A refused streaming list is not logged, because upstream logs it only with --v=2
// (reflector.go watchList).
func (inf *Informer[T]) logListError(err error) {
	client := inf.client
	if diverting, ok := client.(*snapshotClient); ok {
		client = diverting.Client
	}
	c, ok := client.(*restClient)
	if !ok || inf.useWatchList && isRefusedOrThrottled(err) {
		return
	}
	kind := fmt.Sprintf("%T", *new(T))
	if kind == "<nil>" { // an untyped informer, which upstream implements as a metadata informer
		kind = "*v1.PartialObjectMetadata"
	}
	LogError(c.process, "Failed to watch", fmt.Errorf("failed to list %s: %w", kind, err), "type", kind)
}

func isRefusedOrThrottled(err error) bool {
	return errors.Is(err, hardware.ErrRefused) || apierrors.IsTooManyRequests(err)
}

func (inf *Informer[T]) relistLater() {
	inf.attemptNumber++
	inf.client.Scope().After(inf.backoff.nextListDelay(inf.kernel.Now(), inf.random), "list", inf.list)
}

func (inf *Informer[T]) notifyAdd(object T) {
	for i := range inf.handlers {
		if fn := inf.handlers[i].OnAdd; fn != nil {
			fn(object)
		}
	}
}

func (inf *Informer[T]) notifyUpdate(old, object T) {
	for i := range inf.handlers {
		if fn := inf.handlers[i].OnUpdate; fn != nil {
			fn(old, object)
		}
	}
}

func (inf *Informer[T]) notifyUnchanged(object T) {
	for i := range inf.handlers {
		if fn := inf.handlers[i].OnUnchanged; fn != nil {
			fn(object)
		}
	}
}

func (inf *Informer[T]) notifyDelete(last T, final bool) {
	for i := range inf.handlers {
		if fn := inf.handlers[i].OnDelete; fn != nil {
			fn(last, final)
		}
	}
}

// isEndOfStream reports whether err means that a watch ended normally and can be resumed immediately. client-go closes
// a watch on a connection reset, EOF or timeout, and reports all other errors (apimachinery pkg/watch/streamwatcher.go,
// client-go rest/request.go, v0.36).
func isEndOfStream(err error) bool {
	return slices.ContainsFunc([]error{hardware.ErrReset, hardware.ErrClosed, hardware.ErrTimedOut, hardware.ErrConnectTimedOut,
		hardware.ErrDialTimeout, sim.ErrTimeout}, func(end error) bool { return errors.Is(err, end) })
}

func isExpiredError(err error) bool { return apierrors.IsResourceExpired(err) || apierrors.IsGone(err) }

// isTooLargeVersionError reports whether err means that the server has not yet reached the requested resource version.
func isTooLargeVersionError(err error) bool {
	return apierrors.HasStatusCause(err, "ResourceVersionTooLarge")
}
