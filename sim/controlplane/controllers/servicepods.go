package controllers

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/controlplane/controllers/endpointslice"
)

// Models how the endpoints controllers find the Services that a changed pod affects, and how they compute the
// last-change trigger time (staging/src/k8s.io/endpointslice/util controller_utils.go and trigger_time_tracker.go,
// v0.36). Unlike upstream, both controllers share one pod handler, and trigger times are kept only for pods that have
// changed.

// servicePodTracker maps pod changes to the Services that select them. The Endpoints and EndpointSlice controllers share it.
type servicePodTracker struct {
	*manager
	services           *controlplane.Informer[*corev1.Service]
	servicesBySelector *controlplane.SelectorIndex[*corev1.Service]
	podsByLabel        *controlplane.LabelIndex[*corev1.Pod]
	queues             []*serviceQueue
}

// serviceQueue holds the Services that one controller has yet to sync, and the pod changes since each one's last sync.
type serviceQueue struct {
	*controlplane.WorkQueue[api.Key]
	batchPeriod        time.Duration // how long pod changes are batched before a sync
	syncStateByService map[api.Key]*serviceSyncState
}

// serviceSyncState tracks what has changed for a Service since its last sync.
type serviceSyncState struct {
	lastSyncCompleted bool
	serviceChanged    bool                 // the Service has changed since the last sync began
	changedPods       map[string]time.Time // pods changed since the last sync, with their previous Ready transition time
}

func newServicePodTracker(m *manager) *servicePodTracker {
	sp := &servicePodTracker{manager: m, services: informerFor[*corev1.Service](m, api.Services)}
	sp.servicesBySelector = sp.services.AddSelectorIndex(func(s *corev1.Service) (map[string]string, bool) {
		return s.Spec.Selector, len(s.Spec.Selector) > 0
	})
	sp.podsByLabel = m.pods.AddLabelIndex()
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd:    func(pod *corev1.Pod) { sp.podChanged(nil, pod) },
		OnUpdate: sp.podChanged,
		OnDelete: func(pod *corev1.Pod, _ bool) { sp.podChanged(pod, nil) },
	})
	return sp
}

// newQueue returns a queue for one controller. A Service is added to it whenever the Service or one of its pods
// changes.
func (sp *servicePodTracker) newQueue(limits controlplane.RetryRateLimits, batch time.Duration) *serviceQueue {
	q := &serviceQueue{WorkQueue: controlplane.NewWorkQueue[api.Key](sp.scope, limits), batchPeriod: batch,
		syncStateByService: map[api.Key]*serviceSyncState{}}
	sp.queues = append(sp.queues, q)
	enqueue := func(s *corev1.Service) {
		key := api.KeyOf(s)
		if state := q.syncStateByService[key]; state != nil {
			state.serviceChanged = true
		}
		q.Add(key)
	}
	sp.services.AddHandler(controlplane.InformerHandler[*corev1.Service]{
		OnAdd:    enqueue,
		OnUpdate: func(_, s *corev1.Service) { enqueue(s) },
		OnDelete: func(s *corev1.Service, _ bool) { enqueue(s) },
		// A relist also requeues a Service that was dropped from the queue after its last retry.
		OnUnchanged: enqueue,
	})
	return q
}

// endpointChanged reports whether a pod change affects its endpoint (podEndpointsChanged).
func endpointChanged(old, pod *corev1.Pod) bool {
	return old == nil || pod == nil || old.DeletionTimestamp != nil || pod.DeletionTimestamp != nil ||
		isPodReady(old) != isPodReady(pod) || isPodTerminal(old) != isPodTerminal(pod) ||
		old.Status.PodIP != pod.Status.PodIP || old.UID != pod.UID
}

// affectsNextSync reports whether a pod has changed in a way that does not queue its Services, but affects their next sync.
func affectsNextSync(old, pod *corev1.Pod) bool {
	return !readyTransitionTime(old).Equal(readyTransitionTime(pod)) ||
		pod.Status.PodIP != "" && (old.Spec.NodeName != pod.Spec.NodeName || old.Status.Phase != pod.Status.Phase)
}

// podChanged queues the Services affected by a pod change. old is nil for a new pod, and pod is nil for a deleted one.
func (sp *servicePodTracker) podChanged(old, pod *corev1.Pod) {
	changed := endpointChanged(old, pod)
	if !changed && !affectsNextSync(old, pod) && api.SameLabels(old.Labels, pod.Labels) {
		return
	}
	name, namespace := cmp.Or(pod, old).Name, cmp.Or(pod, old).Namespace
	labelSets := []map[string]string{cmp.Or(pod, old).Labels}
	if old != nil && pod != nil && !api.SameLabels(old.Labels, pod.Labels) {
		labelSets = append(labelSets, old.Labels)
	}
	for _, service := range sp.servicesBySelector.Candidates(namespace, labelSets...) {
		was, is := selectsPod(service, old), selectsPod(service, pod)
		if !was && !is {
			continue
		}
		key := api.KeyOf(service)
		settlingDelay := controlplane.SettlingOf(sp.kernel).BatchPeriod()
		if service.Spec.PublishNotReadyAddresses && cmp.Or(pod, old).Spec.Subdomain == service.Name {
			settlingDelay = min(settlingDelay, time.Second) // The pod's peers may have to find it by its name before they can start.
		}
		for _, q := range sp.queues {
			if state := q.syncStateByService[key]; state != nil {
				if _, noted := state.changedPods[name]; !noted {
					state.changedPods[name] = readyTransitionTime(old)
				}
			}
			if changed || was != is {
				q.AddAfter(key, max(q.batchPeriod, settlingDelay))
			}
		}
	}
}

// readyTransitionTime returns the last transition time of the pod's Ready condition, or the zero time if it has none.
func readyTransitionTime(pod *corev1.Pod) time.Time {
	if pod != nil {
		if c := podCondition(pod, corev1.PodReady); c != nil {
			return c.LastTransitionTime.Time
		}
	}
	return time.Time{}
}

func selectsPod(service *corev1.Service, pod *corev1.Pod) bool {
	return pod != nil && len(service.Spec.Selector) > 0 && api.HasLabels(pod.Labels, service.Spec.Selector)
}

// takeChangedPods returns the pods that a sync of service must examine, and starts collecting changes for the next sync.
// trigger is the time for the last-change-trigger-time annotation: the earliest unsynced readiness change, zero if
// there is none, or the creation time of a Service that was never synced.
func (sp *servicePodTracker) takeChangedPods(q *serviceQueue, service *corev1.Service) (pods endpointslice.SelectedPods, trigger time.Time) {
	key := api.KeyOf(service)
	state := q.syncStateByService[key]
	if state == nil {
		q.syncStateByService[key] = &serviceSyncState{changedPods: map[string]time.Time{}}
		return endpointslice.SelectedPods{List: sp.podsOf(service)}, service.CreationTimestamp.Time
	}
	changed := state.changedPods
	needsFullSync := state.serviceChanged || !state.lastSyncCompleted
	*state = serviceSyncState{changedPods: map[string]time.Time{}}
	for name, before := range changed { // any order: the earliest time is kept and the pods are sorted below
		pod, ok := sp.pods.GetByName(key.Namespace, name)
		if !ok || !selectsPod(service, pod) {
			continue
		}
		pods.List = append(pods.List, pod)
		if at := readyTransitionTime(pod); at.After(before) && (trigger.IsZero() || at.Before(trigger)) {
			trigger = at
		}
	}
	if needsFullSync {
		pods.List = sp.podsOf(service)
	} else {
		sortByName(pods.List)
		pods.Changed = changed
	}
	return pods, trigger
}

// markSynced records that the endpoints of service reflect the pods returned by the last takeChangedPods.
func (q *serviceQueue) markSynced(service *corev1.Service) {
	if state := q.syncStateByService[api.KeyOf(service)]; state != nil {
		state.lastSyncCompleted = true
	}
}

// podsOf returns the pods of a Service that has a selector, sorted by name.
func (sp *servicePodTracker) podsOf(service *corev1.Service) []*corev1.Pod {
	pods := sp.podsByLabel.Get(service.Namespace, service.Spec.Selector)
	sortByName(pods)
	return pods
}

func sortByName(pods []*corev1.Pod) {
	slices.SortFunc(pods, func(a, b *corev1.Pod) int { return cmp.Compare(a.Name, b.Name) })
}

// setTriggerTimeAnnotation sets the last-change-trigger-time annotation, or removes it if at is zero. It modifies annotations in
// place.
func setTriggerTimeAnnotation(annotations map[string]string, at time.Time) {
	if at.IsZero() {
		delete(annotations, corev1.EndpointsLastChangeTriggerTime)
		return
	}
	annotations[corev1.EndpointsLastChangeTriggerTime] = at.UTC().Format(time.RFC3339Nano)
}

// cloneStringMap returns a modifiable copy of a label or annotation map. The result is never nil.
func cloneStringMap(annotations map[string]string) map[string]string {
	if copied := maps.Clone(annotations); copied != nil {
		return copied
	}
	return map[string]string{}
}
