package controlplane

import (
	"fmt"
	"math/bits"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
)

// Models client-go's event recorder (tools/record, v0.36): asynchronous, ordered writes, counting of repeated Events,
// the per-object rate limit, and retries. Leaves out: aggregating similar Events of one object under a single message,
// and the separate limits for Normal and Warning Events of recent releases.

const (
	// Retry limit and delay for writing an Event (tools/record/event.go maxTriesPerEvent and defaultSleepDuration).
	maxTriesPerEvent = 12
	eventRetryAfter  = 10 * time.Second
	// maxQueuedEvents is the capacity of a recorder's queue (tools/record/event.go).
	maxQueuedEvents = 1000
	// Cache size and spam filter settings (tools/record/events_cache.go maxLruCacheEntries, defaultSpamBurst and
	// defaultSpamQPS, which is one Event per 5 minutes).
	eventCacheSize    = 4096
	eventSpamBurst    = 25
	eventSpamInterval = 300 * time.Second
)

// Event is a component's report about an object. It is recorded both as a Kubernetes Event and as a trace event.
type Event struct {
	Resource *api.Resource
	Object   api.Object
	// Container names the container that the Event is about, or is "" if it is about the whole object.
	Container string
	Type      string // defaults to corev1.EventTypeNormal
	Reason    string
	Message   string
	// TraceEvent is the corresponding trace event. Its Reason, Object and Message are filled in if they are empty.
	TraceEvent sim.Event
}

// EventRecorder writes Kubernetes Events and trace events. It never blocks, and it drops Events if the API server stays
// unavailable.
type EventRecorder struct {
	client               api.Client
	component            string
	host                 string
	random               *sim.RandomStream
	queueHead            *pendingEvent // head of the queue of unsent Events
	queueTail            *pendingEvent
	queueLength          int
	seenEvents           map[uint64]seenEvent // Events seen before, by eventKey hash
	seenEventOrder       []uint64             // the keys of seenEvents, oldest first
	spamBucketFullAt     map[uint64]sim.Time  // time at which each object's token bucket is full again, by object hash
	now                  func() time.Time
	lastEventUnixNano    int64 // clock reading at the last Event, in nanoseconds
	sameTimestampCount   int64 // number of earlier Events whose timestamp was also lastEventUnixNano
	timestampOffsetNanos int64 // offset that separates this component's timestamps from those of other components
	pool                 *eventPool
}

// eventPool recycles the memory of Events that have been written. All recorders of a simulation share it.
type eventPool struct {
	freeCreateRequests sim.FreeList[eventCreateRequest]
	freePendingEvents  sim.FreeList[pendingEvent]
}

type eventPoolKey struct{}

// eventCreateRequest holds an Event and the request that creates it in a single allocation.
type eventCreateRequest struct {
	object  corev1.Event
	request api.Request
}

// eventKey identifies Events that are counted as repeats of each other. Recorders cache thousands of keys, so they
// store only a 64-bit hash. Two of a recorder's 4096 keys collide about once in 10^12 runs, in which case one Event is
// counted as another.
type eventKey struct {
	resource        *api.Resource
	uid             types.UID
	namespace, name string
	container       string
	eventType       string // corev1.EventTypeNormal or corev1.EventTypeWarning
	reason, message string
}

func (k *eventKey) hash() uint64 {
	return hashStrings(k.resource.GVK.Kind, string(k.uid), k.namespace, k.name, k.container, k.eventType, k.reason,
		k.message)
}

// spamHash returns a hash of the involved object, for use by the spam filter.
func (k *eventKey) spamHash() uint64 {
	return hashStrings(k.resource.GVK.Kind, string(k.uid), k.namespace, k.name)
}

func hashStrings(texts ...string) (h uint64) {
	for _, text := range texts {
		h = (bits.RotateLeft64(h, 29) ^ xxhash.Sum64String(text)) * 0x9e3779b97f4a7c15
	}
	return h
}

// seenEvent describes an Event that has occurred before.
type seenEvent struct {
	firstSeenUnixNano int64 // time of the first occurrence in Unix nanoseconds; part of the Event's name
	count             int32
}

// pendingEvent is a queued Event. The API object is built only when it is sent.
type pendingEvent struct {
	eventKey
	seenEvent
	involvedResourceVersion string // resource version of the involved object
	timestamp               metav1.Time
	patchesExisting         bool // patch the count of the existing Event instead of creating one
	tries                   int
	cause                   sim.EventID
	next                    *pendingEvent
}

// NewEventRecorder returns a recorder whose Events name component as their source.
func NewEventRecorder(client api.Client, component string) *EventRecorder {
	scope := client.Scope()
	pool := scope.Kernel().Singleton(eventPoolKey{}, func() any { return new(eventPool) })
	return &EventRecorder{client: client, component: component, timestampOffsetNanos: int64(hashStrings(component) % 1000),
		pool: pool.(*eventPool), random: scope.Rand(scope.Path() + "/events"),
		seenEvents: map[uint64]seenEvent{}, spamBucketFullAt: map[uint64]sim.Time{},
		now: func() time.Time { return scope.Kernel().WallClockTime(scope.Now()) }}
}

// WithHost sets the source host of the recorder's Events and the clock for their timestamps. It returns r.
func (r *EventRecorder) WithHost(host string, now func() time.Time) *EventRecorder {
	r.host, r.now = host, now
	return r
}

// Record emits the trace event, queues the Kubernetes Event and returns the trace event's ID. It does not change the
// current cause.
func (r *EventRecorder) Record(e Event) sim.EventID {
	trace := e.TraceEvent
	if trace.Reason == "" {
		trace.Reason = e.Reason
	}
	if trace.Object == "" {
		trace.Object = api.TraceNameForResource(e.Resource, e.Object.GetNamespace(), e.Object.GetName())
	}
	if trace.Message == "" {
		trace.Message = e.Message
	}
	id := r.client.Scope().Emit(trace)
	r.RecordWithoutTrace(e, id)
	return id
}

// RecordWithoutTrace queues only the Kubernetes Event, with the given trace event as its cause. It does not change the current
// cause.
func (r *EventRecorder) RecordWithoutTrace(e Event, cause sim.EventID) {
	kernel := r.client.Scope().Kernel()
	before := kernel.Cause()
	r.enqueue(&e, cause)
	kernel.SetCause(before)
}

// containerFieldPath returns the ObjectReference field path of the container that e is about (pkg/api/v1/ref,
// pkg/kubelet/container/ref.go).
func containerFieldPath(e *Event) string {
	if e.Container == "" {
		return ""
	}
	if pod, ok := e.Object.(*corev1.Pod); ok {
		for i := range pod.Spec.InitContainers {
			if pod.Spec.InitContainers[i].Name == e.Container {
				return "spec.initContainers{" + e.Container + "}"
			}
		}
	}
	return "spec.containers{" + e.Container + "}"
}

func (r *EventRecorder) enqueue(e *Event, cause sim.EventID) {
	if e.Type == "" {
		e.Type = corev1.EventTypeNormal
	}
	if e.Type == corev1.EventTypeNormal && SettlingOf(r.client.Scope().Kernel()).On {
		return
	}
	key := eventKey{resource: e.Resource, uid: e.Object.GetUID(), namespace: e.Object.GetNamespace(),
		name: e.Object.GetName(), container: containerFieldPath(e), eventType: e.Type, reason: e.Reason, message: e.Message}
	if r.queueLength >= maxQueuedEvents {
		return
	}
	now := r.now()
	known := r.cacheEvent(key.hash(), r.uniqueNameTimestamp(now.UnixNano()))
	if r.isSpam(key.spamHash()) { // A suppressed Event is still included in the count of the next repeat that is written.
		return
	}
	pending := r.pool.freePendingEvents.Get()
	*pending = pendingEvent{eventKey: key, seenEvent: known, involvedResourceVersion: e.Object.GetResourceVersion(),
		timestamp: metav1.NewTime(now.Truncate(time.Second)), patchesExisting: known.count > 1, cause: cause}
	r.queueLength++
	if r.queueLength > 1 {
		r.queueTail.next, r.queueTail = pending, pending
		return
	}
	r.queueHead, r.queueTail = pending, pending
	r.sendNextEvent()
}

// uniqueNameTimestamp returns the timestamp to use in an Event's name. It adds an offset to nano, because no two Events in a
// real cluster occur in the same nanosecond.
func (r *EventRecorder) uniqueNameTimestamp(nano int64) int64 {
	if nano != r.lastEventUnixNano {
		r.lastEventUnixNano, r.sameTimestampCount = nano, 0
	} else {
		r.sameTimestampCount++
	}
	return nano + r.sameTimestampCount + r.timestampOffsetNanos
}

// cacheEvent counts an occurrence of the Event with the given hash and returns its updated cache entry.
func (r *EventRecorder) cacheEvent(hash uint64, nano int64) seenEvent {
	known, before := r.seenEvents[hash]
	if !before {
		known.firstSeenUnixNano = nano
		r.seenEventOrder = append(r.seenEventOrder, hash)
		if len(r.seenEventOrder) > eventCacheSize {
			delete(r.seenEvents, r.seenEventOrder[0])
			r.seenEventOrder = r.seenEventOrder[1:]
		}
	}
	known.count++
	r.seenEvents[hash] = known
	return known
}

// objectName returns the name of the Event object (tools/record makeEvent).
func (e *pendingEvent) objectName() string {
	var room [128]byte
	return string(strconv.AppendInt(append(append(room[:0], e.name...), '.'), e.firstSeenUnixNano, 16))
}

func (e *pendingEvent) objectNamespace() string {
	if e.namespace == "" {
		return metav1.NamespaceDefault
	}
	return e.namespace
}

func (r *EventRecorder) buildEventObject(e *pendingEvent) corev1.Event {
	gvk := &e.resource.GVK
	return corev1.Event{
		Name: e.objectName(), Namespace: e.objectNamespace(),
		InvolvedObject: corev1.ObjectReference{Kind: gvk.Kind, APIVersion: gvk.GroupVersion().String(),
			Namespace: e.namespace, Name: e.name, UID: e.uid, ResourceVersion: e.involvedResourceVersion, FieldPath: e.container},
		Reason: e.reason, Message: e.message, Type: e.eventType, Count: e.count,
		FirstTimestamp: metav1.NewTime(time.Unix(0, e.firstSeenUnixNano).UTC().Truncate(time.Second)), LastTimestamp: e.timestamp,
		Source:              corev1.EventSource{Component: r.component, Host: r.host},
		ReportingController: r.component, ReportingInstance: r.host,
	}
}

// isSpam takes a token from the object's bucket and reports whether the bucket was empty (tools/record
// EventSourceObjectSpamFilter).
func (r *EventRecorder) isSpam(key uint64) bool {
	now := r.client.Scope().Now()
	fullAt := max(r.spamBucketFullAt[key], now).Add(eventSpamInterval)
	if fullAt.Sub(now) > eventSpamBurst*eventSpamInterval {
		return true
	}
	if len(r.spamBucketFullAt) >= eventCacheSize {
		for k, t := range r.spamBucketFullAt { // any order: each expired entry is deleted independently
			if t <= now {
				delete(r.spamBucketFullAt, k)
			}
		}
	}
	r.spamBucketFullAt[key] = fullAt
	return false
}

// sendNextEvent writes the Event at the head of the queue.
func (r *EventRecorder) sendNextEvent() {
	e := r.queueHead
	e.tries++
	w := r.pool.freeCreateRequests.Get()
	request := &w.request
	*request = api.Request{Verb: api.Create, Resource: api.Events, Namespace: e.objectNamespace()}
	if e.patchesExisting {
		request.Verb, request.Name = api.Patch, e.objectName()
		request.PatchType = types.StrategicMergePatchType
		request.Patch = fmt.Appendf(nil, `{"count":%d,"lastTimestamp":%q}`, e.count, e.timestamp.UTC().Format(time.RFC3339))
	} else {
		w.object = r.buildEventObject(e)
		request.Name, request.Object = w.object.Name, &w.object
	}
	r.client.Scope().Kernel().SetCause(e.cause)
	r.client.Start(request, func(_ *api.Response, err error) {
		if err == nil { // after a success, the server no longer references the request, so it can be reused
			r.pool.freeCreateRequests.Put(w)
		}
		r.handleResult(e, err)
	})
}

func (r *EventRecorder) handleResult(e *pendingEvent, err error) {
	switch {
	case err == nil:
	case e.patchesExisting && apierrors.IsNotFound(err):
		e.patchesExisting = false
		r.sendNextEvent()
		return
	case isStatusError(err):
		r.logError("Server rejected event (will not retry!)", e, err)
	case e.tries >= maxTriesPerEvent:
		r.logError("Unable to write event (retry limit exceeded!)", e, err)
	default:
		r.logError("Unable to write event (may retry after sleeping)", e, err)
		wait := eventRetryAfter
		// jitter the first retry so that clients do not all hit a recovering API server at once (tools/record recordToSink)
		if e.tries == 1 {
			wait = r.random.Between(0, eventRetryAfter)
		}
		r.client.Scope().After(wait, "event", r.sendNextEvent)
		return
	}
	r.queueHead = e.next
	r.pool.freePendingEvents.Put(e)
	r.queueLength--
	if r.queueLength > 0 {
		r.sendNextEvent()
	}
}

// logError logs why an Event could not be written. Upstream prints the whole Event instead of its name and reason.
func (r *EventRecorder) logError(message string, e *pendingEvent, err error) {
	if c := unwrapRESTClient(r.client); c != nil {
		LogError(c.process, message, err, "event", e.name, "reason", e.reason)
	}
}
