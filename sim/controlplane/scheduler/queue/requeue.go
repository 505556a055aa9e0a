package queue

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	fwk "ksim/sim/controlplane/scheduler/framework"
)

// PreEnqueueCheck reports whether a cluster event should be considered for a pod.
type PreEnqueueCheck func(pod *fwk.PodInfo) bool

// MoveAllToActiveOrBackoffQueue requeues the unschedulable pods that change may have made schedulable. They are retried
// once their backoff expires. check may be nil.
func (q *PriorityQueue) MoveAllToActiveOrBackoffQueue(change fwk.ClusterChange, check PreEnqueueCheck) {
	q.eventSinceLastPop = true
	interest := q.isEventOfInterest(change.Event)
	if interest || q.config.Features.RecordsAllEvents {
		q.recordChangesDuringScheduling(change)
	}
	if len(q.unschedulable) > 0 && interest {
		q.requeueMatchingPods(&change, check)
	}
}

// CanIgnoreClusterEvents reports whether a cluster event would have no effect. That requires that no pod is unschedulable or in flight.
// Without RetryOnError, the first event after a pop also matters, because it decides whether a failed binding is retried.
func (q *PriorityQueue) CanIgnoreClusterEvents() bool {
	return len(q.unschedulable) == 0 && len(q.inFlight) == 0 && (q.config.Features.RetryOnError || q.eventSinceLastPop)
}

// requeueMatchingPods makes one pass over the unschedulable pool and requeues the pods that change may help. A removed pod's
// slot is filled by the last pod and examined again. Gated pods that return to the pool are not revisited.
func (q *PriorityQueue) requeueMatchingPods(change *fwk.ClusterChange, check PreEnqueueCheck) {
	for i, left := 0, len(q.unschedulable); left > 0; left-- {
		info := q.unschedulable[i]
		if check != nil && !check(info.PodInfo) || !q.eventMayUngatePod(info, change.Event) || !q.isPodWorthRequeuing(info, change) {
			i++
			continue
		}
		q.requeueUnschedulablePod(info)
	}
}

// AssignedPodAdded handles a newly assigned pod in releases without queueing hints. It requeues only pods whose
// affinity or spread constraints the new pod may satisfy.
func (q *PriorityQueue) AssignedPodAdded(change fwk.ClusterChange, namespaceLabels map[string]string) {
	q.MoveAllToActiveOrBackoffQueue(change, func(pod *fwk.PodInfo) bool {
		info := q.byUID[pod.Pod.UID]
		if info != nil && q.config.Features.AssignmentRequeuesSpreadPods &&
			slices.Contains(info.UnschedulablePlugins, "PodTopologySpread") &&
			pod.Pod.Namespace == change.NewPod.Namespace {
			return true
		}
		for i := range pod.RequiredAffinity {
			if pod.RequiredAffinity[i].Matches(change.NewPod, namespaceLabels) {
				return true
			}
		}
		return false
	})
}

func (q *PriorityQueue) recordChangesDuringScheduling(changes ...fwk.ClusterChange) {
	if len(q.inFlight) == 0 {
		return
	}
	for _, change := range changes {
		q.changesDuringScheduling = append(q.changesDuringScheduling, changeDuringScheduling{change, q.kernel.Cause()})
	}
}

func (q *PriorityQueue) isEventOfInterest(event fwk.ClusterEvent) bool {
	if !q.config.Features.RequeueOnlyOnPluginEvents {
		return true
	}
	for i := range q.queueingHints {
		if q.queueingHints[i].event.Matches(event) {
			return true
		}
	}
	return false
}

// eventMayUngatePod reports whether a pod is not gated, or is gated by a plugin that has registered for event.
func (q *PriorityQueue) eventMayUngatePod(info *QueuedPodInfo, event fwk.ClusterEvent) bool {
	if info.gatingPlugin == "" {
		return true
	}
	for i := range q.queueingHints {
		if r := &q.queueingHints[i]; r.plugin == info.gatingPlugin && r.event.Matches(event) {
			return true
		}
	}
	return false
}

// isPodWorthRequeuing asks the plugins that rejected the pod whether change may make it schedulable.
func (q *PriorityQueue) isPodWorthRequeuing(info *QueuedPodInfo, change *fwk.ClusterChange) bool {
	if len(info.UnschedulablePlugins) == 0 || !q.config.Features.RequeueOnlyOnPluginEvents {
		return true
	}
	for i := range q.queueingHints {
		r := &q.queueingHints[i]
		if r.event.Matches(change.Event) && slices.Contains(info.UnschedulablePlugins, r.plugin) &&
			(r.hint == nil || r.hint(info.PodInfo, change)) {
			return true
		}
	}
	return false
}

// requeueUnschedulablePod moves a pod out of the unschedulable pool and attributes that to the current cause.
func (q *PriorityQueue) requeueUnschedulablePod(info *QueuedPodInfo) {
	q.setTraceCause(info, q.kernel.Cause())
	q.remove(info)
	q.requeue(info)
}

// requeue adds a pod that is in no queue to the active queue, or to a backoff queue if it is still backing off.
func (q *PriorityQueue) requeue(info *QueuedPodInfo) {
	if q.isPodBackingoff(info) {
		q.moveToBackoffQ(info)
		return
	}
	q.moveToActiveQ(info)
}

func (q *PriorityQueue) setTraceCause(info *QueuedPodInfo, cause sim.EventID) {
	info.AttemptTraceCause = cause
	info.RetryDelayStartEvent = 0
	info.RetryDelay = 0
	info.RetryDelayConfigName = ""
}

// Run starts the flush timers. Upstream polls every second for pods whose backoff has expired (aligned to whole seconds
// since v1.33), and every 30s for pods that have been unschedulable for too long.
func (q *PriorityQueue) Run() {
	q.startedAt, q.running = q.kernel.Now(), true
	q.scheduleBackoffFlush()
	q.scheduleUnschedulableFlush()
}

// backoffFlushInterval is the interval of the backoff flush (backoff_queue.go backoffQOrderingWindowDuration).
const backoffFlushInterval = time.Second

func alignToBackoffFlush(t sim.Time) sim.Time { return t - t%sim.Time(backoffFlushInterval) }

// backoffTime returns when the pod's backoff ends. The backoff is 1s after the first rejection or error and doubles up
// to 10s. There is none up to v1.13.
func (q *PriorityQueue) backoffTime(info *QueuedPodInfo) sim.Time {
	count := info.unschedulableCount
	switch {
	case q.config.Features.BackoffByAttempts:
		count = info.failureCount
	case info.consecutiveErrors > 0:
		count = info.consecutiveErrors
	}
	if count == 0 || q.config.PodMaxBackoff == 0 || !q.config.Features.BackoffEnabled {
		return 0
	}
	if info.backoffExpiration == 0 {
		duration := q.config.PodMaxBackoff
		if shift := count - 1; shift < 32 && q.config.PodInitialBackoff <= q.config.PodMaxBackoff>>shift {
			duration = q.config.PodInitialBackoff << shift
		}
		info.backoffExpiration = info.Timestamp.Add(duration)
		if q.config.Features.PopFromBackoffQ {
			info.backoffExpiration = alignToBackoffFlush(info.backoffExpiration)
		}
	}
	return info.backoffExpiration
}

func (q *PriorityQueue) isPodBackingoff(info *QueuedPodInfo) bool {
	if q.config.Features.PopFromBackoffQ {
		return q.backoffTime(info) >= alignToBackoffFlush(q.kernel.Now())
	}
	return q.backoffTime(info) > q.kernel.Now()
}

// scheduleBackoffFlush sets the timer for the first tick at which some pod's backoff has expired.
func (q *PriorityQueue) scheduleBackoffFlush() {
	first := q.backoffQ.peek()
	if f := q.errorBackoffQ.peek(); f != nil && (first == nil || q.backoffTime(f) < q.backoffTime(first)) {
		first = f
	}
	q.backoffTimer.Stop()
	if first == nil || !q.running {
		return
	}
	over := q.backoffTime(first)
	var tick sim.Time
	if q.config.Features.PopFromBackoffQ {
		tick = alignToBackoffFlush(max(over, q.kernel.Now())).Add(backoffFlushInterval)
	} else {
		tick = nextTickTime(q.startedAt, max(over, q.kernel.Now()), backoffFlushInterval)
	}
	q.backoffTimer = q.config.Scope.At(tick, "flush back-off", q.flushBackoffQCompleted)
}

// nextTickTime returns the first tick at or after t of a ticker with the given start time and interval.
func nextTickTime(started, t sim.Time, interval time.Duration) sim.Time {
	ticks := (t.Sub(started) + interval - 1) / interval
	return started.Add(max(ticks, 0) * interval)
}

func (q *PriorityQueue) flushBackoffQCompleted() {
	for _, h := range [...]*podHeap{&q.backoffQ, &q.errorBackoffQ} {
		for {
			info := h.peek()
			if info == nil || q.isPodBackingoff(info) {
				break
			}
			q.remove(info)
			info.RetryDelayStartEvent, info.RetryDelay = info.LastFailure, q.kernel.Now().Sub(info.Timestamp)
			info.RetryDelayConfigName = "podInitialBackoffSeconds"
			if q.backoffTime(info).Sub(info.Timestamp) >= q.config.PodMaxBackoff-backoffFlushInterval {
				info.RetryDelayConfigName = "podMaxBackoffSeconds"
			}
			if info.AttemptTraceCause == 0 {
				info.AttemptTraceCause = info.LastFailure
			}
			q.moveToActiveQ(info)
		}
	}
	q.scheduleBackoffFlush()
}

// scheduleUnschedulableFlush sets the timer for the first tick at which some pod has been unschedulable for too long. It
// ignores gated pods.
func (q *PriorityQueue) scheduleUnschedulableFlush() {
	if !q.running || q.unschedulableFlushTimer.Pending() || q.config.PodMaxInUnschedulablePods == 0 {
		return // a pending flush schedules the next one, even if its pod has left the pool
	}
	oldest := sim.Time(-1)
	for _, info := range q.unschedulable {
		if info.gatingPlugin == "" && (oldest < 0 || info.Timestamp < oldest) {
			oldest = info.Timestamp
		}
	}
	if oldest < 0 {
		return
	}
	due := oldest.Add(q.config.PodMaxInUnschedulablePods) + 1 // the pod must have waited strictly longer than the limit
	q.unschedulableFlushTimer = q.config.Scope.At(nextTickTime(q.startedAt, max(due, q.kernel.Now()+1), unschedulableFlushInterval), "flush unschedulable",
		q.flushUnschedulablePodsLeftover)
}

func (q *PriorityQueue) flushUnschedulablePodsLeftover() {
	now := q.kernel.Now()
	for i, left := 0, len(q.unschedulable); left > 0; left-- {
		info := q.unschedulable[i]
		if info.gatingPlugin != "" || now.Sub(info.Timestamp) <= q.config.PodMaxInUnschedulablePods {
			i++
			continue
		}
		q.setTraceCause(info, info.LastFailure)
		info.RetryDelayStartEvent = info.LastFailure
		info.RetryDelay = now.Sub(info.Timestamp)
		info.RetryDelayConfigName = "pod-max-in-unschedulable-pods-duration"
		q.remove(info)
		q.requeue(info)
	}
	q.scheduleUnschedulableFlush()
}

// PendingPods returns all queued pods, in an arbitrary but deterministic order.
func (q *PriorityQueue) PendingPods() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, list := range [...][]*QueuedPodInfo{q.activeQ.items, q.backoffQ.items, q.errorBackoffQ.items, q.unschedulable} {
		for _, info := range list {
			pods = append(pods, info.Pod)
		}
	}
	return pods
}
