package controllers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models kube-controller-manager's pod garbage collector (pkg/controller/podgc/gc_controller.go, v1.36): it deletes
// terminated pods above a threshold, terminating pods on out-of-service nodes, pods of deleted nodes, and terminating
// pods that were never scheduled.

const (
	// Interval between collections, and how long a node must be missing before its pods are deleted (podgc gcCheckPeriod
	// and quarantineTime).
	podGCPeriod            = 20 * time.Second
	missingNodeGracePeriod = 40 * time.Second
)

// podGC is the controller that force-deletes terminated, orphaned and stuck pods.
type podGC struct {
	*manager
	missingNodeDeadlines        map[string]sim.Time    // end of the quarantine for each missing node that still has pods
	unscheduledTerminatingCount int                    // number of terminating pods that were never scheduled
	lastEventByNode             map[string]sim.EventID // the last trace event of each node, up to lastScannedEvent
	lastScannedEvent            sim.EventID
}

func newPodGC(m *manager) *podGC {
	gcc := &podGC{manager: m, missingNodeDeadlines: map[string]sim.Time{}, lastEventByNode: map[string]sim.EventID{}}
	m.pods.AddDeltaCallback(func(pod *corev1.Pod, sign int) {
		if isUnscheduledTerminating(pod) {
			gcc.unscheduledTerminatingCount += sign
		}
	})
	return gcc
}

func isUnscheduledTerminating(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp != nil && pod.Spec.NodeName == ""
}

func (gcc *podGC) run() {
	gcc.whenSynced("podgc", func(p *sim.Proc) {
		for {
			tick := gcc.kernel.Cause()
			gcc.gcTerminated(p)
			if gcc.release.OutOfServiceTaint && !gcc.kernel.Broken("out-of-service taint") {
				gcc.gcTerminating(p)
			}
			gcc.gcOrphaned(p)
			gcc.gcUnscheduledTerminating(p)
			p.Sleep(podGCPeriod)
			gcc.kernel.SetCause(tick)
		}
	}, gcc.pods, gcc.nodes)
}

// gcTerminated deletes the oldest terminated pods above --terminated-pod-gc-threshold, evicted pods first.
func (gcc *podGC) gcTerminated(p *sim.Proc) {
	threshold := int(gcc.options.TerminatedPodGCThreshold)
	if threshold <= 0 || gcc.pods.Len() <= threshold {
		return
	}
	var ended []*corev1.Pod
	for i := range gcc.pods.Len() {
		if pod := gcc.pods.At(i); isPodTerminal(pod) {
			ended = append(ended, pod)
		}
	}
	slices.SortStableFunc(ended, func(a, b *corev1.Pod) int {
		evictedA, evictedB := a.Status.Reason == "Evicted", b.Status.Reason == "Evicted"
		switch {
		case evictedA != evictedB:
			return lessToCmp(evictedA)
		case !a.CreationTimestamp.Equal(&b.CreationTimestamp):
			return lessToCmp(a.CreationTimestamp.Before(&b.CreationTimestamp))
		}
		return lessToCmp(a.Name < b.Name)
	})
	for i := 0; i < len(ended)-threshold; i++ {
		gcc.setTraceCause(ended[i])
		gcc.markFailedAndDelete(p, ended[i], "",
			"there were too many terminated pods (terminated-pod-gc-threshold)")
	}
}

func hasOutOfServiceTaint(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeOutOfService })
}

// gcTerminating deletes the terminating pods of NotReady nodes that have the out-of-service taint.
func (gcc *podGC) gcTerminating(p *sim.Proc) {
	for _, node := range gcc.nodes.List() {
		if !hasOutOfServiceTaint(node) || isNodeReady(node) {
			continue
		}
		for _, pod := range gcc.podsByNode.Get(node.Name) {
			if pod.DeletionTimestamp != nil {
				gcc.kernel.SetCause(gcc.lastTaintWrite(node))
				gcc.markFailedAndDelete(p, pod, "", fmt.Sprintf("terminating on %s, which is out of service", node.Name))
			}
		}
	}
}

// gcOrphaned deletes the pods of deleted nodes, once a node has been missing for the quarantine period and the API
// server confirms it.
func (gcc *podGC) gcOrphaned(p *sim.Proc) {
	missing := gcc.podsByNode.Values(func(node string) bool { _, exists := gcc.nodes.GetByName("", node); return !exists })
	if !gcc.release.PodGCQuarantine {
		gcc.gcOrphanedLegacy(p, missing)
		return
	}
	nextDeadline := p.Now().Add(missingNodeGracePeriod)
	for _, name := range missing {
		if _, known := gcc.missingNodeDeadlines[name]; !known {
			gcc.missingNodeDeadlines[name] = nextDeadline
		}
	}
	for name, q := range gcc.missingNodeDeadlines { // any order: each expired quarantine is removed independently
		if p.Now() >= q && !slices.Contains(missing, name) {
			delete(gcc.missingNodeDeadlines, name)
		}
	}
	for _, name := range missing {
		q := gcc.missingNodeDeadlines[name]
		if p.Now() < q {
			continue
		}
		gcc.missingNodeDeadlines[name] = nextDeadline // pods that survive this pass are retried after another quarantine
		if _, err := api.GetObject[*corev1.Node](p, gcc.client, "", name); !api.IsNotFound(err) {
			continue
		}
		for _, pod := range gcc.podsByNode.Get(name) {
			gcc.kernel.SetCause(gcc.nodeDeletionEvent(name, pod))
			gcc.markFailedAndDelete(p, pod, "PodGC: node no longer exists",
				fmt.Sprintf("node %s no longer exists, and was missing for %s", name, formatSeconds(missingNodeGracePeriod)))
		}
	}
}

// gcOrphanedLegacy is gcOrphaned for releases without a quarantine. It decides based on a live list of all nodes.
func (gcc *podGC) gcOrphanedLegacy(p *sim.Proc, missing []string) {
	if len(missing) == 0 {
		return // upstream lists the nodes even in this case, to no effect
	}
	nodes, _, err := api.ListObjects[*corev1.Node](p, gcc.client, "", api.ListOptions{})
	if err != nil {
		return
	}
	for _, name := range missing {
		if slices.ContainsFunc(nodes, func(node *corev1.Node) bool { return node.Name == name }) {
			continue
		}
		for _, pod := range gcc.podsByNode.Get(name) {
			gcc.kernel.SetCause(gcc.nodeDeletionEvent(name, pod))
			gcc.markFailedAndDelete(p, pod, "", fmt.Sprintf("node %s no longer exists", name))
		}
	}
}

// nodeDeletionEvent returns the last trace event of a deleted node, which is its deletion. It falls back to the pod's last
// write.
func (gcc *podGC) nodeDeletionEvent(node string, pod *corev1.Pod) sim.EventID {
	trace := gcc.kernel.Trace()
	prefix := nodeTraceName("")
	for gcc.lastScannedEvent < sim.EventID(trace.Len()) {
		gcc.lastScannedEvent++
		if name, isNode := strings.CutPrefix(trace.Event(gcc.lastScannedEvent).Object, prefix); isNode {
			gcc.lastEventByNode[name] = gcc.lastScannedEvent
		}
	}
	if id, found := gcc.lastEventByNode[node]; found {
		return id
	}
	return api.TraceEventOfWrite(gcc.kernel, pod)
}

// gcUnscheduledTerminating deletes terminating pods that were never scheduled, because no kubelet will finish their
// deletion.
func (gcc *podGC) gcUnscheduledTerminating(p *sim.Proc) {
	if gcc.unscheduledTerminatingCount == 0 {
		return
	}
	var found []*corev1.Pod
	for i := range gcc.pods.Len() {
		if pod := gcc.pods.At(i); isUnscheduledTerminating(pod) {
			found = append(found, pod)
		}
	}
	for _, pod := range found {
		gcc.setTraceCause(pod)
		gcc.markFailedAndDelete(p, pod, "", "terminating, and never scheduled")
	}
}

// markFailedAndDelete sets the phase of a non-terminal pod to Failed and deletes the pod with a grace period of zero.
func (gcc *podGC) markFailedAndDelete(p *sim.Proc, pod *corev1.Pod, condition, why string) {
	name := api.TraceNameForResource(api.Pods, pod.Namespace, pod.Name)
	id := gcc.emitTraceEvent(sim.Event{Level: sim.LevelSignificant, Reason: "DeletionByPodGC", Object: name,
		Message: "deleted without grace: " + why})
	if !isPodTerminal(pod) && gcc.release.PodGCMarksFailed {
		reason := ""
		if condition != "" {
			reason = "DeletionByPodGC"
		}
		if err := gcc.markDisrupted(p, pod, reason, condition, corev1.PodFailed); err != nil {
			return // the next collection retries
		}
	}
	gcc.kernel.SetCause(id)
	zero := int64(0)
	err := api.DeleteObject[*corev1.Pod](p, gcc.client, api.KeyOf(pod), api.DeleteOptions{GracePeriodSeconds: &zero})
	_ = err // the next collection retries
}
