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
	seriesFinish   = 6 * time.Minute // a series ends after this long without a repeat (finishTime)
	recordTries    = 12              // maximum attempts per Event (maxTriesPerEvent)
	recordRetry    = 10 * time.Second
	recordRetryMax = 12500 * time.Millisecond // recordRetry plus a wait.Jitter of 25%
)

// podEvent is an Event that the scheduler records about a pod.
type podEvent struct {
	pod       *corev1.Pod
	eventType string // corev1.EventTypeNormal or corev1.EventTypeWarning
	reason    string
	action    string
	note      string
	related   *corev1.Pod
	trace     sim.Event // the trace event; Record fills in Reason, Object and an empty Message
}

// eventRecorder writes Kubernetes Events and trace events. It never blocks.
type eventRecorder struct {
	client   api.Client
	kernel   *sim.Kernel
	random   *sim.Stream
	instance string
	now      func() time.Time
	started  time.Time
	legacy   *controlplane.Recorder // the core/v1 recorder, used before v1.19

	cache map[recordKey]*corev1.Event
	order []recordKey // the keys of cache, oldest first

	writes sim.FreeList[eventWrite]
}

type recordKey struct {
	uid                   types.UID
	resourceVersion       string
	kind, reason, related string
}

func newEventRecorder(s *Scheduler, client api.Client) *eventRecorder {
	r := &eventRecorder{client: client, kernel: s.kernel, random: s.scope.Rand(s.scope.Path() + "/events"),
		instance: defaultSchedulerName + "-" + s.options.Host, now: s.now,
		started: s.now(), cache: map[recordKey]*corev1.Event{}}
	if s.features.Minor < 19 {
		r.legacy = controlplane.NewRecorder(client, defaultSchedulerName).WithHost("", s.now)
	}
	return r
}

// Record emits the trace event, sends the Kubernetes Event and returns the trace event's ID. It does not change the
// current cause.
func (r *eventRecorder) Record(e podEvent) sim.EventID {
	if r.legacy != nil {
		return r.legacy.Record(controlplane.Event{Resource: api.Pods, Object: e.pod, Type: e.eventType, Reason: e.reason,
			Message: e.note, Trace: e.trace})
	}
	e.trace.Reason, e.trace.Object = e.reason, api.ResourceEventName(api.Pods, e.pod.Namespace, e.pod.Name)
	if e.trace.Message == "" {
		e.trace.Message = e.note
	}
	id := r.client.Scope().Emit(e.trace)
	before := r.kernel.Cause()
	r.kernel.Because(id)
	r.recordToSink(&e)
	r.kernel.Because(before)
	return id
}

func (r *eventRecorder) recordToSink(e *podEvent) {
	now := r.now()
	r.finishSeries(now)
	key := recordKey{uid: e.pod.UID, resourceVersion: e.pod.ResourceVersion, kind: e.eventType, reason: e.reason}
	if e.related != nil {
		key.related = string(e.related.UID)
	}
	known := r.cache[key]
	if known == nil || r.isFinished(known, now) {
		event := r.newEvent(e, now)
		r.cache[key] = event
		r.order = append(r.order, key)
		r.create(event, 0)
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
		ObjectMeta: metav1.ObjectMeta{Namespace: e.pod.Namespace,
			Name: e.pod.Name + "." + strconv.FormatInt(now.UnixNano(), 16)},
		EventTime: metav1.NewMicroTime(now), InvolvedObject: podReference(e.pod),
		Type: e.eventType, Reason: e.reason, Action: e.action, Message: e.note,
		ReportingController: defaultSchedulerName, ReportingInstance: r.instance,
	}
	if e.related != nil {
		related := podReference(e.related)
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
	w := r.writes.Get()
	w.event, w.request = event, api.Request{Verb: api.Patch, Resource: api.Events, Namespace: event.Namespace,
		Name: event.Name, PatchType: types.StrategicMergePatchType, Patch: patch}
	r.send(w)
}

// isFinished reports whether event had not been repeated for 6 minutes at upstream's last cleanup, which runs every 6
// minutes.
func (r *eventRecorder) isFinished(event *corev1.Event, now time.Time) bool {
	last := event.EventTime.Time
	if event.Series != nil {
		last = event.Series.LastObservedTime.Time
	}
	looked := r.started.Add(now.Sub(r.started).Truncate(seriesFinish))
	return looked.Sub(last) > seriesFinish
}

// finishSeries evicts finished Events from the cache, oldest first, and writes the final count of each series. It runs
// whenever a new Event is recorded.
func (r *eventRecorder) finishSeries(now time.Time) {
	for len(r.order) > 0 {
		event := r.cache[r.order[0]]
		if event != nil {
			if !r.isFinished(event, now) {
				return
			}
			if event.Series != nil && event.Series.Count > 2 {
				r.sendSeries(event)
			}
			delete(r.cache, r.order[0])
		}
		r.order[0] = recordKey{}
		r.order = r.order[1:]
	}
}

// eventWrite holds an Event and its request in a single allocation, which is reused after a successful response.
type eventWrite struct {
	event   *corev1.Event // the cached Event
	object  corev1.Event  // the copy sent in a create request
	request api.Request
	tries   int
}

// create sends a request to create a snapshot of event.
func (r *eventRecorder) create(event *corev1.Event, tries int) {
	w := r.writes.Get()
	w.event, w.tries = event, tries
	w.object = *event
	if event.Series != nil { // copy the series, because the cached one keeps changing
		series := *event.Series
		w.object.Series = &series
	}
	w.request = api.Request{Verb: api.Create, Resource: api.Events, Namespace: event.Namespace, Name: event.Name,
		Object: &w.object}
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
		r.writes.Put(w)
	case w.request.Verb == api.Patch && apierrors.IsNotFound(err):
		r.create(w.event, w.tries-1)
	case errors.As(err, &status), w.tries >= recordTries: // drop the Event: it was rejected or is out of retries
	default:
		again := *w // copy the request, because a server may still reference it
		if w.request.Object != nil {
			again.request.Object = &again.object
		}
		r.client.Scope().After(r.random.Between(recordRetry, recordRetryMax), "event", func() { r.send(&again) })
	}
}
