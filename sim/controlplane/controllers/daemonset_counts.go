package controllers

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// Upstream visits every node in each sync of a DaemonSet, and syncs whenever one of its pods changes. The loss of a zone would
// therefore cost time in proportion to the square of the nodes. This file keeps running totals instead, and recounts only the
// nodes that have changed. It changes no result.

// daemonCounts holds a DaemonSet's counts for one node, or their totals over all nodes.
type daemonCounts struct {
	// Numbers of nodes, as in DaemonSetStatus.
	desired, current, misscheduled, ready, available, updated int32

	nodesToReconcile int32 // nodes on which a pod may have to be created or deleted, other than for an update
	outdatedPods     int32 // pods of another revision
	unselectedPods   int32 // pods that no longer match the DaemonSet's selector
}

// add adds other to c (sign +1) or subtracts it (sign -1).
func (c *daemonCounts) add(other daemonCounts, sign int32) {
	c.desired += sign * other.desired
	c.current += sign * other.current
	c.misscheduled += sign * other.misscheduled
	c.ready += sign * other.ready
	c.available += sign * other.available
	c.updated += sign * other.updated
	c.nodesToReconcile += sign * other.nodesToReconcile
	c.outdatedPods += sign * other.outdatedPods
	c.unselectedPods += sign * other.unselectedPods
}

// daemonCounter holds the counts of one DaemonSet between syncs.
type daemonCounter struct {
	version    daemonSetVersion
	countedAt  time.Time
	total      daemonCounts
	byNode     map[string]daemonCounts
	staleNodes map[string]bool // the nodes that must be counted again
}

// daemonSetVersion identifies the spec that counts are valid for. The generation is not enough, because it can repeat after a
// restore of etcd.
type daemonSetVersion struct {
	uid             types.UID
	generation      int64
	hash            string
	minReadySeconds int32
}

// daemonPodIndexValue returns the value in podsByDaemonSetAndNode for the given owner and node.
func daemonPodIndexValue(owner types.UID, node string) string { return string(owner) + "/" + node }

// trackStaleCounts makes every change of a node or of a daemon pod invalidate the counts of that node.
func (dsc *daemonSetController) trackStaleCounts() {
	dsc.podsByDaemonSetAndNode = dsc.pods.AddIndex(func(pod *corev1.Pod) string {
		if owner := controllerOf(pod); owner != nil && owner.Kind == "DaemonSet" {
			return daemonPodIndexValue(owner.UID, targetNode(pod))
		}
		return ""
	})
	dsc.pods.AddDeltaCallback(func(pod *corev1.Pod, _ int) {
		if owner := controllerOf(pod); owner != nil && owner.Kind == "DaemonSet" {
			dsc.invalidateCounts(targetNode(pod))
		}
	})
	dsc.nodes.AddDeltaCallback(func(node *corev1.Node, _ int) { dsc.invalidateCounts(node.Name) })
}

func (dsc *daemonSetController) invalidateCounts(node string) {
	for _, counter := range dsc.counters { // any order: the counters are independent
		counter.staleNodes[node] = true
	}
}

// counts returns the current totals of a DaemonSet whose newest revision has the given hash.
func (dsc *daemonSetController) counts(ds *appsv1.DaemonSet, hash string) daemonCounts {
	version := daemonSetVersion{ds.UID, ds.Generation, hash, ds.Spec.MinReadySeconds}
	now := dsc.now().Time
	counter := dsc.counters[api.KeyOf(ds)]
	// Also recount if the clock was set back, because pods may no longer satisfy minReadySeconds.
	if counter == nil || counter.version != version || now.Before(counter.countedAt) {
		counter = dsc.newCounter(version)
		dsc.counters[api.KeyOf(ds)] = counter
	}
	counter.countedAt = now
	stillStale := map[string]bool{}
	for name := range counter.staleNodes { // any order: the counts are added up
		counts := dsc.countNode(ds, hash, name)
		counter.total.add(counter.byNode[name], -1)
		counter.total.add(counts, 1)
		counter.byNode[name] = counts
		if counts.available < counts.ready { // Recount this node next time: no watch event signals that its pod has been ready for minReadySeconds.
			stillStale[name] = true
		}
	}
	counter.staleNodes = stillStale
	return counter.total
}

// newCounter returns a counter with every node marked for recounting, including deleted nodes that still have a pod.
func (dsc *daemonSetController) newCounter(version daemonSetVersion) *daemonCounter {
	counter := &daemonCounter{version: version, byNode: map[string]daemonCounts{}, staleNodes: map[string]bool{}}
	for _, node := range dsc.nodes.List() {
		counter.staleNodes[node.Name] = true
	}
	for _, pod := range dsc.podsByOwner.Get(string(version.uid)) {
		counter.staleNodes[targetNode(pod)] = true
	}
	return counter
}

// countNode returns the counts for the named node, which need not exist.
func (dsc *daemonSetController) countNode(ds *appsv1.DaemonSet, hash, name string) daemonCounts {
	var counts daemonCounts
	pods := dsc.podsByDaemonSetAndNode.Get(daemonPodIndexValue(ds.UID, name))
	for _, pod := range pods {
		if !selectorMatchesLabels(ds.Spec.Selector, pod.Labels) {
			counts.unselectedPods++
		}
		if !hasRevisionHash(pod, hash) {
			counts.outdatedPods++
		}
	}
	pods = slices.DeleteFunc(pods, dsc.ignoresPod)
	var run, stay bool
	node, exists := dsc.nodes.GetByName("", name)
	if exists {
		run, stay = ShouldRunDaemonPod(node, ds)
	}
	needsNoPod := !run && len(pods) == 0
	keepsItsPod := stay && len(pods) == 1 && !isPodTerminal(pods[0]) && pods[0].DeletionTimestamp == nil
	if !needsNoPod && !keepsItsPod {
		counts.nodesToReconcile = 1
	}
	if run {
		counts.desired = 1
	}
	if !exists || len(pods) == 0 {
		return counts
	}
	if !run {
		counts.misscheduled = 1
		return counts
	}
	counts.current = 1
	oldest := slices.MinFunc(pods, comparePodsScheduledThenAge)
	if isPodReady(oldest) {
		counts.ready = 1
		if isPodAvailable(oldest, ds.Spec.MinReadySeconds, dsc.now()) {
			counts.available = 1
		}
	}
	if hasRevisionHash(oldest, hash) {
		counts.updated = 1
	}
	return counts
}
