package controllers

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// Models kube-controller-manager's taint eviction controller (pkg/controller/tainteviction, v1.36; part of the node
// lifecycle controller before v1.29): it deletes pods from nodes with NoExecute taints when their tolerations expire.
// Timers are kept in memory and start when this process sees the taint. Leaves out: sharding nodes over workers,
// because lookups take no time here; the race in which the controller misses a pod's deletion and never evicts the next
// pod with that name.

const (
	// Number of attempts to delete a pod and the delay between them, as in pkg/controller/tainteviction.
	maxPodDeleteAttempts = 5
	podDeleteRetryDelay  = 10 * time.Millisecond
)

// taintEvictionController deletes pods that do not, or no longer, tolerate their node's NoExecute taints.
type taintEvictionController struct {
	*manager
	events             *controlplane.EventRecorder
	taintsByNode       map[string][]corev1.Taint // NoExecute taints, by node name
	scheduledEvictions map[api.Key]*timedEviction
	running            bool
}

// timedEviction is a pod deletion that is scheduled, in progress or completed.
type timedEviction struct {
	createdAt sim.Time
	timer     sim.Timer
	fired     bool
}

// evictionInfo describes why a pod is being evicted, for Events and the trace.
type evictionInfo struct {
	pod          *corev1.Pod
	node         string
	taintEvent   sim.EventID // trace event of the write that added the taint
	toleratedFor time.Duration
	taintKey     string // key of the taint
}

func newTaintEvictionController(m *manager) *taintEvictionController {
	component := "taint-eviction-controller"
	if !m.release.SeparateTaintEviction {
		component = "taint-controller"
	}
	tc := &taintEvictionController{manager: m, events: m.recorder(component), taintsByNode: map[string][]corev1.Taint{},
		scheduledEvictions: map[api.Key]*timedEviction{}}
	m.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{
		OnAdd:    func(node *corev1.Node) { tc.nodeUpdated(nil, node) },
		OnUpdate: tc.nodeUpdated,
		OnDelete: func(node *corev1.Node, _ bool) { delete(tc.taintsByNode, node.Name) },
	})
	m.pods.AddHandler(controlplane.InformerHandler[*corev1.Pod]{
		OnAdd:    func(pod *corev1.Pod) { tc.podUpdated(nil, pod) },
		OnUpdate: tc.podUpdated,
		OnDelete: func(pod *corev1.Pod, _ bool) { tc.cancel(pod) },
	})
	return tc
}

func (tc *taintEvictionController) run() {
	if !tc.options.EnableTaintManager {
		return
	}
	tc.whenSynced("tainteviction", func(*sim.Proc) {
		tc.running = true
		for i := range tc.nodes.Len() {
			node := tc.nodes.At(i)
			tc.setTraceCause(node)
			tc.nodeUpdated(nil, node)
		}
	}, tc.pods, tc.nodes)
}

func noExecuteTaints(node *corev1.Node) []corev1.Taint {
	var taints []corev1.Taint
	for i := range node.Spec.Taints {
		if node.Spec.Taints[i].Effect == corev1.TaintEffectNoExecute {
			taints = append(taints, node.Spec.Taints[i])
		}
	}
	return taints
}

func sameTaints(a, b []corev1.Taint) bool {
	return slices.EqualFunc(a, b, func(x, y corev1.Taint) bool {
		return x.Key == y.Key && x.Value == y.Value && x.TimeAdded.Equal(y.TimeAdded)
	})
}

func (tc *taintEvictionController) nodeUpdated(old, node *corev1.Node) {
	if !tc.running || old != nil && len(old.Spec.Taints)+len(node.Spec.Taints) == 0 {
		return
	}
	taints := noExecuteTaints(node)
	if old != nil && sameTaints(noExecuteTaints(old), taints) {
		return
	}
	pods := tc.podsByNode.Get(node.Name)
	if len(taints) == 0 {
		delete(tc.taintsByNode, node.Name)
		for _, pod := range pods {
			tc.cancel(pod)
		}
		return
	}
	tc.taintsByNode[node.Name] = taints
	for _, pod := range pods {
		tc.processPodOnNode(pod, taints)
	}
}

func (tc *taintEvictionController) podUpdated(old, pod *corev1.Pod) {
	if !tc.running || pod.Spec.NodeName == "" {
		return
	}
	taints := tc.taintsByNode[pod.Spec.NodeName]
	if len(taints) == 0 {
		return
	}
	if old != nil && old.Spec.NodeName == pod.Spec.NodeName && sameTolerations(old.Spec.Tolerations,
		pod.Spec.Tolerations) {
		return
	}
	tc.processPodOnNode(pod, taints)
}

func sameTolerations(a, b []corev1.Toleration) bool {
	return slices.EqualFunc(a, b, func(x, y corev1.Toleration) bool {
		sameSeconds := x.TolerationSeconds == y.TolerationSeconds ||
			x.TolerationSeconds != nil && y.TolerationSeconds != nil && *x.TolerationSeconds == *y.TolerationSeconds
		return x.Key == y.Key && x.Operator == y.Operator && x.Value == y.Value && x.Effect == y.Effect && sameSeconds
	})
}

// minTolerationTime returns the shortest tolerationSeconds among the given tolerations, or -1 if they tolerate forever.
func minTolerationTime(used []*corev1.Toleration) time.Duration {
	least := int64(-1)
	for _, t := range used {
		if t.TolerationSeconds == nil {
			continue
		}
		if least < 0 || *t.TolerationSeconds < least {
			least = max(*t.TolerationSeconds, 0)
		}
	}
	if least < 0 {
		return -1
	}
	return time.Duration(least) * time.Second
}

// processPodOnNode schedules or cancels the eviction of a pod on a tainted node.
func (tc *taintEvictionController) processPodOnNode(pod *corev1.Pod, taints []corev1.Taint) {
	now := tc.kernel.Now()
	e := evictionInfo{pod: pod, node: pod.Spec.NodeName, taintEvent: tc.taintWriteEventID(pod.Spec.NodeName), taintKey: taints[0].Key}
	used, all := matchingTolerations(taints, pod.Spec.Tolerations)
	if !all {
		tc.cancel(pod)
		tc.scheduleEviction(e, now, 0)
		return
	}
	wait := minTolerationTime(used)
	if wait < 0 {
		if tc.release.CancelsToleratedEviction {
			tc.cancel(pod)
		}
		return
	}
	e.toleratedFor = wait
	start := now
	if scheduled := tc.scheduledEvictions[api.KeyOf(pod)]; scheduled != nil && !scheduled.fired {
		start = scheduled.createdAt
		if start < now { // as upstream, an earlier timer is kept even if the toleration has changed
			return
		}
		tc.cancel(pod)
	}
	tc.scheduleEviction(e, start, wait)
}

func (tc *taintEvictionController) taintWriteEventID(name string) sim.EventID {
	if node, ok := tc.nodes.GetByName("", name); ok {
		return tc.lastTaintWrite(node)
	}
	return tc.kernel.Cause()
}

// scheduleEviction starts the timer for a pod's deletion, unless the pod already has one.
func (tc *taintEvictionController) scheduleEviction(e evictionInfo, createdAt sim.Time, wait time.Duration) {
	key := api.KeyOf(e.pod)
	if tc.scheduledEvictions[key] != nil {
		return
	}
	work := &timedEviction{createdAt: createdAt, fired: wait <= 0}
	tc.scheduledEvictions[key] = work
	fire := func() {
		work.fired = true
		tc.reportTimerStopped(TolerationSetting, api.Pods, key)
		tc.scope.Go("taint-eviction", func(p *sim.Proc) {
			deleted := tc.deletePod(p, e)
			if tc.scheduledEvictions[key] == work && !(deleted && tc.release.DeletesTaintedPodsOnce) {
				delete(tc.scheduledEvictions, key)
			}
		})
	}
	if wait <= 0 {
		fire()
		return
	}
	tc.kernel.SetCause(e.taintEvent)
	scheduled := sim.Event{Level: sim.LevelDetail, Reason: "EvictionScheduled", Related: nodeTraceName(e.node),
		Object: api.TraceNameForResource(api.Pods, key.Namespace, key.Name), Wait: wait, Setting: TolerationSetting,
		Name: e.taintKey}
	if e.pod.DeletionTimestamp != nil {
		scheduled.How = "Terminating"
	}
	tc.scope.Emit(scheduled)
	work.timer = tc.scope.After(wait, TolerationSetting, fire)
	tc.reportTimer(TolerationSetting, api.Pods, key, tc.kernel.Now(), wait)
}

// cancel cancels a pod's scheduled eviction, and records an Event if it had not fired yet.
func (tc *taintEvictionController) cancel(pod *corev1.Pod) {
	key := api.KeyOf(pod)
	work := tc.scheduledEvictions[key]
	if work == nil {
		return
	}
	delete(tc.scheduledEvictions, key)
	if work.fired {
		return
	}
	work.timer.Stop()
	tc.reportTimerStopped(TolerationSetting, api.Pods, key)
	tc.events.Record(controlplane.Event{Resource: api.Pods, Object: podRefWithoutUID(pod), Reason: "TaintManagerEviction",
		Message: fmt.Sprintf("Cancelling deletion of Pod %s", key),
		TraceEvent: sim.Event{Level: sim.LevelSignificant, Related: nodeTraceName(pod.Spec.NodeName),
			Details: sim.Details{How: "Cancelled"}}})
}

// podRefWithoutUID returns a pod with only its namespace and name, which is how this controller's Events refer to pods.
// As a result, kubectl describe does not show them.
func podRefWithoutUID(pod *corev1.Pod) *corev1.Pod {
	return &corev1.Pod{Namespace: pod.Namespace, Name: pod.Name}
}

// deletePod marks the pod as disrupted and deletes it with its normal grace period. It ignores PodDisruptionBudgets.
func (tc *taintEvictionController) deletePod(p *sim.Proc, e evictionInfo) (deleted bool) {
	if tc.kernel.Broken("eviction") {
		return true
	}
	key := api.KeyOf(e.pod)
	message := fmt.Sprintf("Marking for deletion Pod %s", key)
	trace := sim.Event{Level: sim.LevelSignificant, Related: nodeTraceName(e.node), Cause: e.taintEvent, Name: e.taintKey}
	if e.toleratedFor > 0 {
		trace.Since = e.taintEvent
		trace.Wait = e.toleratedFor
		trace.Setting = TolerationSetting
	}
	if pod, ok := tc.pods.Get(key); ok && pod.DeletionTimestamp != nil { // the pod is already being deleted
		trace = sim.Event{Level: sim.LevelDetail, Related: trace.Related, Cause: e.taintEvent, Name: e.taintKey}
	}
	id := tc.events.Record(controlplane.Event{Resource: api.Pods, Object: podRefWithoutUID(e.pod), Reason: "TaintManagerEviction",
		Message: message, TraceEvent: trace})
	for try := range maxPodDeleteAttempts {
		if try > 0 {
			p.Sleep(podDeleteRetryDelay)
		}
		p.SetCause(id)
		if tc.addConditionAndDelete(p, key) == nil {
			return true
		}
	}
	return false
}

func (tc *taintEvictionController) addConditionAndDelete(p *sim.Proc, key api.Key) error {
	cause := tc.kernel.Cause()
	if tc.release.SetsDisruptionTargetCondition {
		pod, err := api.GetObject[*corev1.Pod](p, tc.client, key.Namespace, key.Name)
		if err != nil {
			return err
		}
		p.SetCause(cause)
		if err := tc.markDisrupted(p, pod, "DeletionByTaintManager", "Taint manager: deleting due to NoExecute taint",
			""); err != nil {
			return err
		}
		p.SetCause(cause)
	}
	return api.DeleteObject[*corev1.Pod](p, tc.client, key, api.DeleteOptions{})
}

// markDisrupted sets a pod's DisruptionTarget condition, unless reason is "", and its phase, unless phase is "". It
// rereads the pod and retries on conflict, because upstream uses a patch, which cannot conflict.
func (m *manager) markDisrupted(p *sim.Proc, pod *corev1.Pod, reason, message string, phase corev1.PodPhase) error {
	cause, uid := m.kernel.Cause(), pod.UID
	for {
		copied, changed := copyWithMutableConditions(pod), false
		if reason != "" {
			condition := corev1.PodCondition{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: reason,
				Message: message, LastTransitionTime: m.now()}
			if m.release.PodObservedGeneration {
				condition.ObservedGeneration = pod.Generation
			}
			changed = setPodCondition(copied, condition)
		}
		if phase != "" && copied.Status.Phase != phase {
			copied.Status.Phase, changed = phase, true
		}
		if !changed {
			return nil
		}
		_, err := api.UpdateStatus(p, m.client, copied)
		if !api.IsConflict(err) {
			return err
		}
		if pod, err = api.GetObject[*corev1.Pod](p, m.client, pod.Namespace, pod.Name); err != nil {
			return err
		}
		if pod.UID != uid {
			return fmt.Errorf("pod %s was replaced", api.KeyOf(pod))
		}
		m.kernel.SetCause(cause)
	}
}
