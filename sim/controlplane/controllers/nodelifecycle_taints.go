package controllers

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
)

// Models tainting by the node lifecycle controller (pkg/controller/nodelifecycle doNoScheduleTaintingPass,
// doNoExecuteTaintingPass, processTaintBaseEviction, v1.36).

// noExecuteTaintingPeriod is the interval at which the zones' eviction queues are processed (nodelifecycle/scheduler
// NodeEvictionPeriod).
const noExecuteTaintingPeriod = 100 * time.Millisecond

var noExecuteTaintKeys = [...]string{corev1.TaintNodeUnreachable, corev1.TaintNodeNotReady}

// conditionTaint returns the key of the NoSchedule taint for a node condition, or "" if there is none
// (nodeConditionToTaintKeyStatusMap).
func conditionTaint(c *corev1.NodeCondition) string {
	switch {
	case c.Type == corev1.NodeReady && c.Status == corev1.ConditionFalse:
		return corev1.TaintNodeNotReady
	case c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown:
		return corev1.TaintNodeUnreachable
	case c.Status != corev1.ConditionTrue:
		return ""
	case c.Type == corev1.NodeMemoryPressure:
		return corev1.TaintNodeMemoryPressure
	case c.Type == corev1.NodeDiskPressure:
		return corev1.TaintNodeDiskPressure
	case c.Type == corev1.NodeNetworkUnavailable:
		return corev1.TaintNodeNetworkUnavailable
	case c.Type == corev1.NodePIDPressure:
		return corev1.TaintNodePIDPressure
	}
	return ""
}

var conditionTaints = [...]string{corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeMemoryPressure,
	corev1.TaintNodeDiskPressure, corev1.TaintNodeNetworkUnavailable, corev1.TaintNodePIDPressure,
	corev1.TaintNodeUnschedulable}

// noScheduleTaintDiff returns the NoSchedule taints to add to and remove from node so that they match its conditions.
func noScheduleTaintDiff(node *corev1.Node) (add, remove []string) {
	var wanted []string
	for i := range node.Status.Conditions {
		if key := conditionTaint(&node.Status.Conditions[i]); key != "" {
			wanted = append(wanted, key)
		}
	}
	if node.Spec.Unschedulable {
		wanted = append(wanted, corev1.TaintNodeUnschedulable)
	}
	if len(wanted) == 0 && len(node.Spec.Taints) == 0 {
		return nil, nil
	}
	for _, key := range conditionTaints {
		has := hasTaint(node, key, corev1.TaintEffectNoSchedule)
		if want := slices.Contains(wanted, key); want && !has {
			add = append(add, key)
		} else if has && !want {
			remove = append(remove, key)
		}
	}
	return add, remove
}

// enqueueNode queues a node whose NoSchedule taints do not match its conditions.
func (nc *nodeLifecycleController) enqueueNode(node *corev1.Node) {
	if add, remove := noScheduleTaintDiff(node); len(add)+len(remove) > 0 {
		nc.nodeQueue.Add(node.Name)
	}
}

func (nc *nodeLifecycleController) doNoScheduleTaintingPass(p *sim.Proc, name string) {
	node, ok := nc.nodes.GetByName("", name)
	if !ok {
		return
	}
	add, remove := noScheduleTaintDiff(node)
	if len(add)+len(remove) == 0 {
		return
	}
	if nc.swapTaints(p, node, corev1.TaintEffectNoSchedule, add, remove) {
		nc.emitTaintChanges(sim.Event{Level: sim.LevelDetail, Object: nodeTraceName(name)}, corev1.TaintEffectNoSchedule, add, remove)
	}
}

// emitTaintChanges emits a trace event for each taint that was added to or removed from a node.
func (nc *nodeLifecycleController) emitTaintChanges(e sim.Event, effect corev1.TaintEffect, add, remove []string) {
	if effect == corev1.TaintEffectNoExecute && nc.release.SeparateTaintEviction && !nc.options.isControllerEnabled("taint-eviction-controller") {
		e.How = "EvictionDisabled"
	}
	for _, key := range add {
		e.Reason, e.Name = "TaintAdded", key+":"+string(effect)
		e.Message = "taint " + e.Name + " added"
		nc.scope.Emit(e)
	}
	for _, key := range remove {
		nc.scope.Emit(sim.Event{Level: e.Level, Object: e.Object, Cause: e.Cause, Reason: "TaintRemoved",
			Message: fmt.Sprintf("taint %s:%s removed", key, effect), Name: key + ":" + string(effect)})
	}
}

// processTaintBaseEviction queues an unhealthy node for its NoExecute taint, or removes the taint from a node that has
// recovered.
func (nc *nodeLifecycleController) processTaintBaseEviction(p *sim.Proc, h *nodeHealth, node *corev1.Node,
	ready corev1.ConditionStatus) {
	wanted, opposite := noExecuteTaint(ready)
	switch {
	case wanted == "":
		h.notReadyEvent = 0
		nc.markNodeAsReachable(p, node, "NodeReady")
	case hasTaint(node, opposite, corev1.TaintEffectNoExecute):
		if nc.swapTaints(p, node, corev1.TaintEffectNoExecute, []string{wanted}, []string{opposite}) {
			nc.emitTaintChanges(sim.Event{Level: sim.LevelSignificant, Object: nodeTraceName(h.name)}, corev1.TaintEffectNoExecute,
				[]string{wanted}, []string{opposite})
		}
	default:
		if !hasTaint(node, wanted, corev1.TaintEffectNoExecute) && nc.release.ReaddsRemovedTaint {
			h.zone.queue.remove(h.name)
		}
		before := nodeCondition(node, corev1.NodeReady)
		switch { // If no case applies, the trace cause remains the current monitoring pass, which detected the missed heartbeat.
		case h.notReadyEvent != 0:
			nc.kernel.SetCause(h.notReadyEvent)
		case before != nil && before.Status == ready:
			nc.setTraceCauseOfHealth(node) // the kubelet or a previous leader has reported that the node is not ready
		}
		nc.enqueueForEviction(h)
	}
}

// noExecuteTaint returns the NoExecute taint key for a Ready status, and the mutually exclusive key. Both are "" if the
// status is True.
func noExecuteTaint(ready corev1.ConditionStatus) (wanted, opposite string) {
	switch ready {
	case corev1.ConditionFalse:
		return corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable
	case corev1.ConditionUnknown:
		return corev1.TaintNodeUnreachable, corev1.TaintNodeNotReady
	}
	return "", ""
}

func (nc *nodeLifecycleController) enqueueForEviction(h *nodeHealth) {
	if !h.zone.queue.add(h.name, nc.kernel.Now()) {
		return
	}
	if h.evictionCause == 0 {
		h.evictionCause, h.evictionQueuedAt = nc.kernel.Cause(), nc.kernel.Now()
	}
	nc.noExecuteTaintLoop.schedule()
}

// markNodeAsReachable removes both NoExecute taints from a node and removes the node from the eviction queue. why
// becomes the How field of the TaintRemoved trace event.
func (nc *nodeLifecycleController) markNodeAsReachable(p *sim.Proc, node *corev1.Node, why string) {
	var remove []string
	for _, key := range noExecuteTaintKeys {
		if hasTaint(node, key, corev1.TaintEffectNoExecute) {
			remove = append(remove, key)
		}
	}
	for _, key := range remove {
		nc.setTraceCauseOfHealth(node)
		if !nc.removeTaints(p, node, corev1.TaintEffectNoExecute, []string{key}) {
			return // the next pass retries
		}
		nc.scope.Emit(sim.Event{Level: sim.LevelSignificant, Reason: "TaintRemoved", Object: nodeTraceName(node.Name),
			Message: "taint " + key + ":NoExecute removed", How: why, Name: key + ":NoExecute"})
	}
	if h := nc.health[node.Name]; h != nil && h.zone != nil {
		h.zone.queue.remove(node.Name)
		h.evictionCause = 0
	}
}

// noExecuteTaintLoop processes the zones' eviction queues every 100ms. Passes that would have nothing to do are skipped.
type noExecuteTaintLoop struct {
	controller  *nodeLifecycleController
	firstTickAt sim.Time
	timer       sim.Timer
	scheduledAt sim.Time
	running     bool
}

func (t *noExecuteTaintLoop) start(nc *nodeLifecycleController) {
	t.controller, t.firstTickAt = nc, nc.kernel.Now()
}

// schedule sets the timer for the next pass that has work to do.
func (t *noExecuteTaintLoop) schedule() {
	if t.controller == nil || t.running {
		return
	}
	now := t.controller.kernel.Now()
	at := sim.Time(-1)
	for _, z := range t.controller.zones {
		t.controller.recordEvictionDelay(z)
		if len(z.queue.pendingNodes) == 0 || z.limiter.isExhausted() {
			continue
		}
		if due := max(now, z.limiter.nextTokenAt, z.queue.pendingNodes[0].processAt); at < 0 || due < at {
			at = due
		}
	}
	if at < 0 || t.timer.Pending() && t.scheduledAt <= at {
		return
	}
	t.timer.Stop()
	period := sim.Time(noExecuteTaintingPeriod)
	at = t.firstTickAt + (at-t.firstTickAt+period-1)/period*period
	t.scheduledAt = at
	t.timer = t.controller.scope.At(at, "NoExecute pass", func() {
		t.running = true
		t.controller.scope.Go("noexecute-taints", func(p *sim.Proc) {
			t.controller.doNoExecuteTaintingPass(p)
			t.running, t.firstTickAt = false, p.Now()
			t.schedule()
		})
	})
}

// doNoExecuteTaintingPass taints the nodes at the head of each zone's queue, subject to the zone's rate limit.
func (nc *nodeLifecycleController) doNoExecuteTaintingPass(p *sim.Proc) {
	for _, z := range slices.Clone(nc.zones) {
		for len(z.queue.pendingNodes) > 0 {
			first := z.queue.pendingNodes[0]
			if !z.limiter.tryAccept(p.Now()) || p.Now() < first.processAt {
				break
			}
			if nc.evictFromQueue(p, z, first.name) {
				z.queue.markProcessed(first.name)
			} else if len(z.queue.pendingNodes) > 0 && z.queue.pendingNodes[0].name == first.name {
				z.queue.retryLater(p.Now() + 1)
			}
		}
	}
}

// evictFromQueue taints one node or, with timeout-based eviction, deletes its pods. It returns false if it must be
// retried.
func (nc *nodeLifecycleController) evictFromQueue(p *sim.Proc, z *zone, name string) bool {
	node, ok := nc.nodes.GetByName("", name)
	h := nc.health[name]
	if !ok || h == nil {
		return true
	}
	if nc.evictByTimeout {
		h.evicted = nc.deletePods(p, h, nc.podsByNode.Get(name))
		return h.evicted
	}
	ready := nodeCondition(node, corev1.NodeReady)
	if ready == nil {
		return false
	}
	wanted, opposite := noExecuteTaint(ready.Status)
	if wanted == "" {
		return true // the node has become Ready again
	}
	nc.kernel.SetCause(h.evictionCause)
	if !nc.swapTaints(p, node, corev1.TaintEffectNoExecute, []string{wanted}, []string{opposite}) {
		return false
	}
	e := sim.Event{Level: sim.LevelSignificant, Object: nodeTraceName(name)}
	setting := z.delayingRateFlag(h.evictionQueuedAt)
	if waited := p.Now().Sub(h.evictionQueuedAt); waited > time.Second && setting != "" {
		e.Since = h.evictionCause
		e.Wait = waited
		e.Setting = setting
	}
	h.evictionCause = 0
	nc.emitTaintChanges(e, corev1.TaintEffectNoExecute, []string{wanted}, nil)
	return true
}
