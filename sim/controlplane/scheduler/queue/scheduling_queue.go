package queue

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

const (
	// DefaultPodInitialBackoff is a pod's backoff after its first failed attempt (apis/config/v1/defaults.go
	// podInitialBackoffSeconds).
	DefaultPodInitialBackoff = time.Second
	// DefaultPodMaxBackoff is a pod's maximum backoff (podMaxBackoffSeconds).
	DefaultPodMaxBackoff = 10 * time.Second
	// unschedulableFlushInterval is the interval at which pods that have been unschedulable for too long are requeued
	// (scheduling_queue.go Run).
	unschedulableFlushInterval = 30 * time.Second
)

// QueuedPodInfo is a pod in the scheduling queue, with its queueing state.
type QueuedPodInfo struct {
	*fwk.PodInfo
	// Timestamp is when the pod was added or last rejected.
	Timestamp sim.Time
	Attempts  int
	// UnschedulablePlugins lists the plugins that rejected the pod in its last attempt. It is empty after an error.
	UnschedulablePlugins []string
	// AttemptTraceCause is the trace event that led to the current attempt. If a timer did, RetryDelayStartEvent,
	// RetryDelay and RetryDelayConfigName describe the preceding wait.
	AttemptTraceCause    sim.EventID
	RetryDelayStartEvent sim.EventID
	RetryDelay           time.Duration
	RetryDelayConfigName string
	// FirstFailure and LastFailure are the trace events of the pod's first and last failed attempts.
	FirstFailure, LastFailure sim.EventID

	unschedulableCount int // number of rejections
	consecutiveErrors  int // number of consecutive errors
	failureCount       int // number of rejections and errors, for releases that do not distinguish them
	backoffExpiration  sim.Time
	gatingPlugin       string
	queueLocation      queueLocation
	index              int
	insertionOrder     uint64 // insertion order, used to break ties
}

// queueLocation identifies the part of the scheduling queue that holds a pod.
type queueLocation uint8

const (
	notQueued queueLocation = iota
	inActiveQueue
	inBackoffQueue
	inErrorBackoffQueue
	inUnschedulablePool
)

// Config holds the settings and plugins of a PriorityQueue.
type Config struct {
	Scope                     *sim.Scope
	Features                  *fwk.Features
	PodInitialBackoff         time.Duration
	PodMaxBackoff             time.Duration
	PodMaxInUnschedulablePods time.Duration
	PreEnqueuePlugins         []fwk.PreEnqueuePlugin
	EnqueueExtensions         []fwk.EnqueueExtensions
}

// PriorityQueue implements the scheduling queue.
//
// Models kube-scheduler's PriorityQueue (pkg/scheduler/backend/queue, v1.36).
type PriorityQueue struct {
	*Nominator
	config        Config
	kernel        *sim.Kernel
	queueingHints []eventRegistration

	byUID            map[types.UID]*QueuedPodInfo // all queued pods, excluding those in flight
	activeQ          podHeap
	backoffQ         podHeap
	errorBackoffQ    podHeap // pods that are backing off after an error
	unschedulable    []*QueuedPodInfo
	insertionCounter uint64

	inFlight                map[types.UID]*QueuedPodInfo
	changesDuringScheduling []changeDuringScheduling // cluster events that occurred while pods were in flight
	// eventSinceLastPop is true if there has been a cluster event since the scheduler last took a pod from the queue. Upstream
	// writes this as moveRequestCycle >= schedulingCycle (internal/queue/scheduling_queue.go, v1.27).
	eventSinceLastPop bool
	podReadySignal    sim.Signal

	startedAt               sim.Time
	running                 bool
	backoffTimer            sim.Timer
	unschedulableFlushTimer sim.Timer
}

// changeDuringScheduling is a cluster event that occurred while a pod was being scheduled.
type changeDuringScheduling struct {
	fwk.ClusterChange
	traceCause sim.EventID
}

// eventRegistration is a cluster event that a plugin has registered for, with its queueing hint.
type eventRegistration struct {
	plugin string
	event  fwk.ClusterEvent
	hint   fwk.QueueingHintFunc
}

// New returns an empty queue. Call Run to start its timers.
func New(config Config) *PriorityQueue {
	q := &PriorityQueue{Nominator: newNominator(), config: config, kernel: config.Scope.Kernel(),
		byUID: map[types.UID]*QueuedPodInfo{}, inFlight: map[types.UID]*QueuedPodInfo{}}
	q.activeQ.less = lessByPriorityThenAge
	q.backoffQ.less = func(a, b *QueuedPodInfo) bool {
		if x, y := q.backoffTime(a), q.backoffTime(b); x != y {
			return x < y
		}
		return lessByPriorityThenAge(a, b)
	}
	q.errorBackoffQ.less = q.backoffQ.less
	for _, pl := range config.EnqueueExtensions {
		q.registerPluginEvents(pl)
	}
	return q
}

// registerPluginEvents records the events that a plugin registers for. Up to v1.31, a new node does not requeue pods that do not tolerate
// its taints, so such pods must be requeued when the taints are removed. Since v1.30, every plugin that registers for new nodes therefore
// also gets taint changes (pkg/scheduler/scheduler.go buildQueueingHintMap). Before that, each plugin had its own list, often with all
// node updates; NodeAddImpliesUpdates approximates those lists.
func (q *PriorityQueue) registerPluginEvents(pl fwk.EnqueueExtensions) {
	added, taints := false, false
	for _, e := range pl.EventsToRegister() {
		if e.Event.Resource == fwk.Node {
			if e.Event.Action&fwk.Add != 0 && !q.config.Features.QueueingHints && q.config.Features.NodeAddImpliesUpdates {
				e.Event.Action |= fwk.UpdateNodeTaint | fwk.UpdateNodeLabel
			}
			added = added || e.Event.Action&fwk.Add != 0
			taints = taints || e.Event.Action&fwk.UpdateNodeTaint != 0
		}
		if !q.config.Features.QueueingHints {
			e.Hint = nil
		}
		q.queueingHints = append(q.queueingHints, eventRegistration{pl.Name(), e.Event, e.Hint})
	}
	if added && !taints && q.config.Features.QueueingHints {
		q.queueingHints = append(q.queueingHints, eventRegistration{plugin: pl.Name(),
			event: fwk.ClusterEvent{Resource: fwk.Node, Action: fwk.UpdateNodeTaint}})
	}
}

// lessByPriorityThenAge orders the active queue: by priority, then by age (plugins/queuesort/priority_sort.go).
func lessByPriorityThenAge(a, b *QueuedPodInfo) bool {
	if x, y := fwk.PodPriority(a.Pod), fwk.PodPriority(b.Pod); x != y {
		return x > y
	}
	if a.Timestamp != b.Timestamp {
		return a.Timestamp < b.Timestamp
	}
	return a.insertionOrder < b.insertionOrder
}

// Len returns the number of pods in the active queue, the backoff queues and the unschedulable pool.
func (q *PriorityQueue) Len() (active, backoff, unschedulable int) {
	return q.activeQ.len(), q.backoffQ.len() + q.errorBackoffQ.len(), len(q.unschedulable)
}

// Add adds a new pod to the queue, unless it is already queued or in flight.
func (q *PriorityQueue) Add(pod *fwk.PodInfo) {
	if q.byUID[pod.Pod.UID] == nil && q.inFlight[pod.Pod.UID] == nil {
		q.add(pod)
	}
}

func (q *PriorityQueue) add(pod *fwk.PodInfo) {
	q.insertionCounter++
	info := &QueuedPodInfo{PodInfo: pod, Timestamp: q.kernel.Now(), insertionOrder: q.insertionCounter}
	if q.moveToActiveQ(info) {
		q.AddNominatedPod(pod, pod.Pod.Status.NominatedNodeName)
	}
}

// Pop removes and returns the next pod to schedule, blocking until there is one. Since v1.33, it takes pods from the
// backoff queue if the active queue is empty. The pod is in flight until AddUnschedulableIfNotPresent or Done is
// called.
func (q *PriorityQueue) Pop(p *sim.Proc) *QueuedPodInfo {
	for {
		if info := q.TryPop(); info != nil {
			return info
		}
		q.podReadySignal.Wait(p, sim.NoTimeout)
	}
}

// TryPop is like Pop but returns nil instead of blocking.
func (q *PriorityQueue) TryPop() *QueuedPodInfo {
	info := q.activeQ.peek()
	if info == nil && q.config.Features.PopFromBackoffQ {
		info = q.backoffQ.peek()
	}
	if info == nil {
		return nil
	}
	q.remove(info)
	info.Attempts++
	q.eventSinceLastPop = false
	q.inFlight[info.Pod.UID] = info
	return info
}

// Done marks a pod as no longer in flight, without requeuing it.
func (q *PriorityQueue) Done(uid types.UID) {
	delete(q.inFlight, uid)
	if len(q.inFlight) == 0 {
		q.changesDuringScheduling = q.changesDuringScheduling[:0]
	}
}

// AddUnschedulableIfNotPresent returns an in-flight pod to the queue after it was rejected by its UnschedulablePlugins
// or, if there are none, after an error.
func (q *PriorityQueue) AddUnschedulableIfNotPresent(info *QueuedPodInfo) {
	defer q.Done(info.Pod.UID)
	if q.byUID[info.Pod.UID] != nil {
		return
	}
	q.countFailure(info)
	info.Timestamp, info.backoffExpiration = q.kernel.Now(), 0
	q.setTraceCause(info, 0)
	if q.shouldRequeueNow(info) {
		q.requeue(info)
		return
	}
	q.addToUnschedulablePool(info)
}

// countFailure updates the failure counts that determine the pod's backoff.
func (q *PriorityQueue) countFailure(info *QueuedPodInfo) {
	if q.config.Features.ResetBackoffWhenIdle && q.kernel.Now().Sub(info.Timestamp) > q.config.PodMaxBackoff {
		info.failureCount = 0
	}
	info.failureCount++
	if len(info.UnschedulablePlugins) == 0 {
		info.consecutiveErrors++
	} else {
		info.unschedulableCount++
		info.consecutiveErrors = 0
	}
}

// shouldRequeueNow reports whether a failed pod should skip the unschedulable pool, because it failed with an error or
// a relevant event occurred during the attempt.
func (q *PriorityQueue) shouldRequeueNow(info *QueuedPodInfo) bool {
	if len(info.UnschedulablePlugins) == 0 && (q.config.Features.RetryOnError || !q.config.Features.BackoffEnabled) {
		return true
	}
	for i := range q.changesDuringScheduling {
		if !q.config.Features.QueueingHints || q.isPodWorthRequeuing(info, &q.changesDuringScheduling[i].ClusterChange) {
			info.AttemptTraceCause = q.changesDuringScheduling[i].traceCause
			return true
		}
	}
	// A pod does not count as in flight during its binding, so the loop above misses the events that occurred then.
	return !q.config.Features.RetryOnError && q.eventSinceLastPop
}

// Update stores a newer version of an unscheduled pod and requeues it if the change may make it schedulable.
func (q *PriorityQueue) Update(old *corev1.Pod, pod *fwk.PodInfo) {
	if q.inFlight[pod.Pod.UID] != nil && q.config.Features.QueueingHints {
		q.recordChangesDuringScheduling(changesFromPodUpdate(old, pod.Pod)...)
		return
	}
	info := q.byUID[pod.Pod.UID]
	if info == nil {
		q.add(pod) // without queueing hints, this also adds an in-flight pod, which is then not requeued again
		return
	}
	info.PodInfo = pod
	q.updateNominatedPod(old, pod)
	switch {
	case info.queueLocation == inActiveQueue:
		q.activeQ.fix(info.index)
		return
	case info.queueLocation != inUnschedulablePool && q.config.Features.PodUpdateEndsBackoff:
		q.Activate(pod.Pod.UID)
		return
	case info.queueLocation == inBackoffQueue:
		q.backoffQ.fix(info.index)
		return
	case info.queueLocation == inErrorBackoffQueue:
		q.errorBackoffQ.fix(info.index)
		return
	}
	if !q.config.Features.QueueingHints {
		switch {
		case !isPodUpdated(old, pod.Pod):
		case q.config.Features.PodUpdateEndsBackoff:
			if q.config.Features.ResetBackoffWhenIdle {
				info.failureCount = 0
			}
			q.Activate(pod.Pod.UID)
		default:
			q.requeueUnschedulablePod(info)
		}
		return
	}
	for _, change := range changesFromPodUpdate(old, pod.Pod) {
		if q.isPodWorthRequeuing(info, &change) {
			q.requeueUnschedulablePod(info)
			return
		}
	}
}

func changesFromPodUpdate(old, pod *corev1.Pod) []fwk.ClusterChange {
	var changes []fwk.ClusterChange
	for _, event := range fwk.PodSchedulingPropertiesChange(old, pod) {
		changes = append(changes, fwk.ClusterChange{Event: event, OldPod: old, NewPod: pod})
	}
	return changes
}

// isPodUpdated reports whether anything other than a pod's status has changed, as in scheduling_queue.go.
func isPodUpdated(old, pod *corev1.Pod) bool {
	return old.Generation != pod.Generation || (old.DeletionTimestamp == nil) != (pod.DeletionTimestamp == nil) ||
		!api.SameLabels(old.Annotations, pod.Annotations) ||
		len(fwk.PodSchedulingPropertiesChange(old, pod)) > 1 ||
		fwk.PodSchedulingPropertiesChange(old, pod)[0].Action != fwk.Update
}

// Delete removes a pod and its nomination from the queue.
func (q *PriorityQueue) Delete(uid types.UID) {
	q.DeleteNominatedPodIfExists(uid)
	if info := q.byUID[uid]; info != nil {
		q.remove(info)
	}
}

// Has reports whether a pod is queued or in flight.
func (q *PriorityQueue) Has(uid types.UID) bool {
	return q.byUID[uid] != nil || q.inFlight[uid] != nil
}

// Activate moves a pod to the active queue immediately, skipping any backoff.
func (q *PriorityQueue) Activate(uid types.UID) {
	if info := q.byUID[uid]; info != nil && info.queueLocation != inActiveQueue {
		q.remove(info)
		q.setTraceCause(info, q.kernel.Cause())
		q.moveToActiveQ(info)
	}
}

func (q *PriorityQueue) remove(info *QueuedPodInfo) {
	switch info.queueLocation {
	case inActiveQueue:
		q.activeQ.remove(info)
	case inBackoffQueue:
		q.backoffQ.remove(info)
	case inErrorBackoffQueue:
		q.errorBackoffQ.remove(info)
	case inUnschedulablePool:
		last := len(q.unschedulable) - 1
		q.unschedulable[info.index] = q.unschedulable[last]
		q.unschedulable[info.index].index = info.index
		q.unschedulable[last] = nil
		q.unschedulable = q.unschedulable[:last]
	}
	info.queueLocation = notQueued
	delete(q.byUID, info.Pod.UID)
}

func (q *PriorityQueue) setLocation(info *QueuedPodInfo, where queueLocation) {
	info.queueLocation = where
	q.byUID[info.Pod.UID] = info
}

func (q *PriorityQueue) addToUnschedulablePool(info *QueuedPodInfo) {
	q.setLocation(info, inUnschedulablePool)
	info.index = len(q.unschedulable)
	q.unschedulable = append(q.unschedulable, info)
	q.scheduleUnschedulableFlush()
}

// isGated runs the PreEnqueue plugins and reports whether one of them rejects the pod. It records that plugin as the
// pod's gating plugin.
func (q *PriorityQueue) isGated(info *QueuedPodInfo) bool {
	info.gatingPlugin = ""
	for _, pl := range q.config.PreEnqueuePlugins {
		if s := pl.PreEnqueue(info.Pod); s != nil {
			info.gatingPlugin = pl.Name()
			info.UnschedulablePlugins = appendUnique(info.UnschedulablePlugins, pl.Name())
			return true
		}
	}
	return false
}

func appendUnique(names []string, name string) []string {
	if slices.Contains(names, name) {
		return names
	}
	return append(names[:len(names):len(names)], name)
}

// moveToActiveQ adds a pod that is in no queue to the active queue and returns true. A gated pod goes to the
// unschedulable pool instead.
func (q *PriorityQueue) moveToActiveQ(info *QueuedPodInfo) bool {
	if info.AttemptTraceCause == 0 {
		info.AttemptTraceCause = q.kernel.Cause()
	}
	if q.isGated(info) {
		q.addToUnschedulablePool(info)
		return false
	}
	q.setLocation(info, inActiveQueue)
	q.activeQ.push(info)
	q.podReadySignal.Broadcast()
	return true
}

func (q *PriorityQueue) moveToBackoffQ(info *QueuedPodInfo) {
	if q.config.Features.PopFromBackoffQ && q.isGated(info) {
		q.addToUnschedulablePool(info)
		return
	}
	if len(info.UnschedulablePlugins) == 0 {
		q.setLocation(info, inErrorBackoffQueue)
		q.errorBackoffQ.push(info)
	} else {
		q.setLocation(info, inBackoffQueue)
		q.backoffQ.push(info)
	}
	q.scheduleBackoffFlush()
	if q.config.Features.PopFromBackoffQ {
		q.podReadySignal.Broadcast()
	}
}
