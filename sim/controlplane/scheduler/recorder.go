package scheduler

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models client-go's recorder for the events.k8s.io API (tools/events/event_broadcaster.go, v0.36): kube-scheduler uses
// it since v1.19. Each Event gets an object, and repeats for the same version of an object form a series. Leaves out:
// refreshing a series every 30 minutes.

const (
	eventSeriesTimeout    = 6 * time.Minute // a series ends after this long without a repeat (finishTime)
	maxEventWriteAttempts = 12              // maximum attempts per Event (maxTriesPerEvent)
	eventRetryDelay       = 10 * time.Second
	maxEventRetryDelay    = 12500 * time.Millisecond // eventRetryDelay plus a wait.Jitter of 25%
)

// podEvent is an Event that the scheduler records about a pod.
type podEvent struct {
	pod        *corev1.Pod
	eventType  string // corev1.EventTypeNormal or corev1.EventTypeWarning
	reason     string
	action     string
	note       string
	relatedPod *corev1.Pod
	traceEvent sim.Event // Record fills in its Reason and Object, and its Message if that is empty
}

// eventRecorder writes Kubernetes Events and trace events. It never blocks.
type eventRecorder struct {
	client            api.Client
	kernel            *sim.Kernel
	random            *sim.RandomStream
	reportingInstance string
	now               func() time.Time
	startedAt         time.Time
	legacyRecorder    *controlplane.EventRecorder // the core/v1 recorder, used before v1.19

	cache          map[eventCacheKey]*corev1.Event
	cacheKeysByAge []eventCacheKey // the keys of cache, oldest first

	freeEventWrites sim.FreeList[eventWrite]
}

type eventCacheKey struct {
	uid                   types.UID
	resourceVersion       string
	kind, reason, related string
}

func newEventRecorder(s *Scheduler, client api.Client) *eventRecorder {
	r := &eventRecorder{client: client, kernel: s.kernel, random: s.scope.Rand(s.scope.Path() + "/events"),
		reportingInstance: defaultSchedulerName + "-" + s.options.Host, now: s.now,
		startedAt: s.now(), cache: map[eventCacheKey]*corev1.Event{}}
	if s.features.LegacyEvents {
		r.legacyRecorder = controlplane.NewEventRecorder(client, defaultSchedulerName).WithHost("", s.now)
	}
	return r
}

// Record emits the trace event, sends the Kubernetes Event and returns the trace event's ID. It does not change the
// current cause.
func (r *eventRecorder) Record(e podEvent) sim.EventID {
	if r.legacyRecorder != nil {
		return r.legacyRecorder.Record(controlplane.Event{Resource: api.Pods, Object: e.pod, Type: e.eventType, Reason: e.reason,
			Message: e.note, TraceEvent: e.traceEvent})
	}
	e.traceEvent.Reason, e.traceEvent.Object = e.reason, api.TraceNameForResource(api.Pods, e.pod.Namespace, e.pod.Name)
	if e.traceEvent.Message == "" {
		e.traceEvent.Message = e.note
	}
	id := r.client.Scope().Emit(e.traceEvent)
	before := r.kernel.Cause()
	r.kernel.SetCause(id)
	r.recordToSink(&e)
	r.kernel.SetCause(before)
	return id
}

func (r *eventRecorder) recordToSink(e *podEvent) {
	if e.eventType == corev1.EventTypeNormal && controlplane.SettlingOf(r.kernel).On {
		return
	}
	now := r.now()
	r.flushFinishedSeries(now)
	key := eventCacheKey{uid: e.pod.UID, resourceVersion: e.pod.ResourceVersion, kind: e.eventType, reason: e.reason}
	if e.relatedPod != nil {
		key.related = string(e.relatedPod.UID)
	}
	known := r.cache[key]
	if known == nil || r.isSeriesFinished(known, now) {
		event := r.newEvent(e, now)
		r.cache[key] = event
		r.cacheKeysByAge = append(r.cacheKeysByAge, key)
		r.sendCreateRequest(event, 0)
		return
	}
	if known.Series != nil {
		known.Series.Count++
		known.Series.LastObservedTime = metav1.NewMicroTime(now)
		return
	}
	known.Series = &corev1.EventSeries{Count: 2, LastObservedTime: metav1.NewMicroTime(now)}
	r.sendSeries(known)
}

func (r *eventRecorder) newEvent(e *podEvent, now time.Time) *corev1.Event {
	event := &corev1.Event{
		Namespace: e.pod.Namespace,
		Name:      e.pod.Name + "." + strconv.FormatInt(now.UnixNano(), 16),
		EventTime: metav1.NewMicroTime(now), InvolvedObject: podReference(e.pod),
		Type: e.eventType, Reason: e.reason, Action: e.action, Message: e.note,
		ReportingController: defaultSchedulerName, ReportingInstance: r.reportingInstance,
	}
	if e.relatedPod != nil {
		related := podReference(e.relatedPod)
		event.Related = &related
	}
	return event
}

func podReference(pod *corev1.Pod) corev1.ObjectReference {
	return corev1.ObjectReference{Kind: "Pod", APIVersion: "v1", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID,
		ResourceVersion: pod.ResourceVersion}
}

func (r *eventRecorder) sendSeries(event *corev1.Event) {
	patch := fmt.Appendf(nil, `{"series":{"count":%d,"lastObservedTime":%q}}`, event.Series.Count,
		event.Series.LastObservedTime.UTC().Format(metav1.RFC3339Micro))
	w := r.freeEventWrites.Get()
	w.cachedEvent, w.request = event, api.Request{Verb: api.Patch, Resource: api.Events, Namespace: event.Namespace,
		Name: event.Name, PatchType: types.StrategicMergePatchType, Patch: patch}
	r.send(w)
}

// isSeriesFinished reports whether event had not been repeated for 6 minutes at upstream's last cleanup, which runs every 6
// minutes.
func (r *eventRecorder) isSeriesFinished(event *corev1.Event, now time.Time) bool {
	last := event.EventTime.Time
	if event.Series != nil {
		last = event.Series.LastObservedTime.Time
	}
	lastCheck := r.startedAt.Add(now.Sub(r.startedAt).Truncate(eventSeriesTimeout))
	return lastCheck.Sub(last) > eventSeriesTimeout
}

// flushFinishedSeries evicts finished Events from the cache, oldest first, and writes the final count of each series. It runs
// whenever a new Event is recorded.
func (r *eventRecorder) flushFinishedSeries(now time.Time) {
	for len(r.cacheKeysByAge) > 0 {
		event := r.cache[r.cacheKeysByAge[0]]
		if event != nil {
			if !r.isSeriesFinished(event, now) {
				return
			}
			if event.Series != nil && event.Series.Count > 2 {
				r.sendSeries(event)
			}
			delete(r.cache, r.cacheKeysByAge[0])
		}
		r.cacheKeysByAge[0] = eventCacheKey{}
		r.cacheKeysByAge = r.cacheKeysByAge[1:]
	}
}

// eventWrite holds an Event and its request in a single allocation, which is reused after a successful response.
type eventWrite struct {
	cachedEvent   *corev1.Event // the cached Event
	eventToCreate corev1.Event  // the copy sent in a create request
	request       api.Request
	tries         int
}

// sendCreateRequest sends a request to create a snapshot of event.
func (r *eventRecorder) sendCreateRequest(event *corev1.Event, tries int) {
	w := r.freeEventWrites.Get()
	w.cachedEvent, w.tries = event, tries
	w.eventToCreate = *event
	if event.Series != nil { // copy the series, because the cached one keeps changing
		series := *event.Series
		w.eventToCreate.Series = &series
	}
	w.request = api.Request{Verb: api.Create, Resource: api.Events, Namespace: event.Namespace, Name: event.Name,
		Object: &w.eventToCreate}
	r.send(w)
}

// send sends the request, and retries if it gets no response.
func (r *eventRecorder) send(w *eventWrite) {
	w.tries++
	r.client.Start(&w.request, func(_ *api.Response, err error) { r.handleResult(w, err) })
}

func (r *eventRecorder) handleResult(w *eventWrite, err error) {
	var status apierrors.APIStatus
	switch {
	case err == nil:
		r.freeEventWrites.Put(w)
	case w.request.Verb == api.Patch && apierrors.IsNotFound(err):
		r.sendCreateRequest(w.cachedEvent, w.tries-1)
	case errors.As(err, &status), w.tries >= maxEventWriteAttempts: // drop the Event: it was rejected or is out of retries
	default:
		again := *w // copy the request, because a server may still reference it
		if w.request.Object != nil {
			again.request.Object = &again.eventToCreate
		}
		r.client.Scope().After(r.random.Between(eventRetryDelay, maxEventRetryDelay), "event", func() { r.send(&again) })
	}
}
