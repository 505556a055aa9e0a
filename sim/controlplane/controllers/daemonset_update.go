package controllers

import (
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
)

// Models the rolling update and status of DaemonSets (pkg/controller/daemon update.go, v1.36): old pods are deleted
// first or, with maxSurge, new pods are created first. Nodes are processed in a fixed order, whereas upstream iterates
// over a map.

// allowsSurge reports whether a rolling update of ds creates new pods before it deletes the old ones.
func (dsc *daemonSetController) allowsSurge(ds *appsv1.DaemonSet) bool {
	return dsc.maxSurge(ds, 1) > 0
}

func (dsc *daemonSetController) maxSurge(ds *appsv1.DaemonSet, desired int32) int32 {
	update := ds.Spec.UpdateStrategy.RollingUpdate
	if ds.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType || update == nil ||
		!dsc.release.DaemonSetMaxSurge {
		return 0
	}
	return resolveIntOrPercent(update.MaxSurge, desired, true)
}

// rollingUpdateLimits returns the DaemonSet's maxSurge and maxUnavailable as absolute numbers.
func (dsc *daemonSetController) rollingUpdateLimits(ds *appsv1.DaemonSet, desired int32) (surge, unavailable int32) {
	one := intOrPercent("1") // the default maxUnavailable (pkg/apis/apps/v1/defaults.go)
	limit := &one
	if update := ds.Spec.UpdateStrategy.RollingUpdate; update != nil && update.MaxUnavailable != nil {
		limit = update.MaxUnavailable
	}
	surge, unavailable = dsc.maxSurge(ds, desired), resolveIntOrPercent(limit, desired, true)
	if desired > 0 && surge == 0 && unavailable == 0 {
		unavailable = 1
	}
	return surge, unavailable
}

// comparePodsScheduledThenAge sorts scheduled pods before unscheduled ones, then older before newer
// (podByCreationTimestampAndPhase).
func comparePodsScheduledThenAge(a, b *corev1.Pod) int {
	switch {
	case (a.Spec.NodeName != "") != (b.Spec.NodeName != ""):
		return lessToCmp(a.Spec.NodeName != "")
	case a.CreationTimestamp.Equal(&b.CreationTimestamp):
		return lessToCmp(a.Name < b.Name)
	}
	return lessToCmp(a.CreationTimestamp.Before(&b.CreationTimestamp))
}

func hasRevisionHash(pod *corev1.Pod, hash string) bool {
	return pod.Labels[appsv1.DefaultDaemonSetUniqueLabelKey] == hash
}

// excessSurgePods returns the running pods of a node that a surge update does not need. At most one new and one old pod
// are kept. If both exist, the old pod is deleted once it is not ready or the new pod is available.
func (dsc *daemonSetController) excessSurgePods(ds *appsv1.DaemonSet, running []*corev1.Pod, hash string) []*corev1.Pod {
	var fresh, old *corev1.Pod
	var victims []*corev1.Pod
	for _, pod := range running {
		switch isNew := hasRevisionHash(pod, hash); {
		case isNew && fresh == nil:
			fresh = pod
		case !isNew && old == nil:
			old = pod
		default:
			victims = append(victims, pod)
		}
	}
	if fresh != nil && old != nil && !isStartingFromDump(old, hash) && (!isPodReady(old) || isPodAvailable(fresh, ds.Spec.MinReadySeconds, dsc.now())) {
		victims = append(victims, old)
	}
	return victims
}

// daemonSetNodeState is the state of one node during a DaemonSet's rolling update.
type daemonSetNodeState struct {
	name           string
	newPod, oldPod *corev1.Pod
	shouldRun      bool // the node should run a daemon pod
	hasExcessPods  bool // the node has more than one old pod or more than one new pod
}

// collectNodeStates returns the nodes that have or should have a pod of the DaemonSet, and the number of nodes that
// should.
func (dsc *daemonSetController) collectNodeStates(ds *appsv1.DaemonSet, hash string) (nodes []daemonSetNodeState, desired int32) {
	byNode := dsc.podsByTargetNode(ds)
	add := func(name string, run bool) {
		n := daemonSetNodeState{name: name, shouldRun: run}
		for _, pod := range byNode[name] {
			if pod.DeletionTimestamp != nil {
				continue
			}
			slot := &n.oldPod
			if hasRevisionHash(pod, hash) {
				slot = &n.newPod
			}
			n.hasExcessPods = n.hasExcessPods || *slot != nil
			*slot = pod
		}
		nodes = append(nodes, n)
		delete(byNode, name)
	}
	for i := range dsc.nodes.Len() {
		node := dsc.nodes.At(i)
		run, _ := ShouldRunDaemonPod(node, ds)
		if run {
			desired++
		}
		if run || len(byNode[node.Name]) > 0 {
			add(node.Name, run)
		}
	}
	var gone []string
	for name := range byNode { // any order: sorted below
		gone = append(gone, name)
	}
	for _, name := range sortedStrings(gone) {
		add(name, false)
	}
	return nodes, desired
}

// rollingUpdate replaces outdated pods within the limits of maxSurge and maxUnavailable.
func (dsc *daemonSetController) rollingUpdate(p *sim.Proc, ds *appsv1.DaemonSet, hash string) error {
	if dsc.counts(ds, hash).outdatedPods == 0 {
		return nil
	}
	nodes, desired := dsc.collectNodeStates(ds, hash)
	if slices.ContainsFunc(nodes, func(n daemonSetNodeState) bool { return isStartingFromDump(n.oldPod, hash) }) {
		return nil
	}
	surge, unavailable := dsc.rollingUpdateLimits(ds, desired)
	switch {
	case surge == 0 && dsc.release.DaemonSetLegacyUpdate:
		return dsc.syncNodes(p, ds, dsc.oldPodsToDeleteLegacy(ds, nodes, unavailable), nil, hash)
	case surge == 0:
		return dsc.syncNodes(p, ds, dsc.oldPodsToDelete(ds, nodes, unavailable), nil, hash)
	}
	victims, needing := dsc.planSurge(ds, nodes, desired, surge)
	return dsc.syncNodes(p, ds, victims, needing, hash)
}

// oldPodsToDelete returns the old pods to delete now: all unavailable ones, and as many available ones as limit allows.
// A node whose pod is missing or stuck terminating counts as unavailable. In v1.21 to v1.30, a node with an unavailable
// old pod does not count, so those releases replace one pod too many.
func (dsc *daemonSetController) oldPodsToDelete(ds *appsv1.DaemonSet, nodes []daemonSetNodeState, limit int32) []*corev1.Pod {
	unavailable, now := int32(0), dsc.now()
	var broken, candidates []*corev1.Pod
	for _, n := range nodes {
		switch {
		case n.hasExcessPods, (n.newPod == nil) == (n.oldPod == nil):
			unavailable++
		case n.newPod != nil:
			if !isPodAvailable(n.newPod, ds.Spec.MinReadySeconds, now) {
				unavailable++
			}
		case !isPodAvailable(n.oldPod, ds.Spec.MinReadySeconds, now):
			broken = append(broken, n.oldPod)
			if !dsc.release.DaemonSetIgnoresOldUnavailable {
				unavailable++
			}
		case unavailable < limit:
			candidates = append(candidates, n.oldPod)
		}
	}
	allowed := min(max(limit-unavailable, 0), int32(len(candidates)))
	return append(broken, candidates[:allowed]...)
}

// oldPodsToDeleteLegacy is oldPodsToDelete for releases up to v1.20, which count only nodes that should have a pod. A
// dead node whose taint the pod does not tolerate therefore does not block the update (rollingUpdate,
// getUnavailableNumbers, v1.20).
func (dsc *daemonSetController) oldPodsToDeleteLegacy(ds *appsv1.DaemonSet, nodes []daemonSetNodeState, limit int32) []*corev1.Pod {
	isAvailable := func(pod *corev1.Pod) bool {
		return pod != nil && isPodAvailable(pod, ds.Spec.MinReadySeconds, dsc.now())
	}
	unavailable := int32(0)
	for _, n := range nodes {
		if n.shouldRun && !isAvailable(n.oldPod) && !isAvailable(n.newPod) {
			unavailable++
		}
	}
	var victims []*corev1.Pod
	for _, n := range nodes {
		if isAvailable(n.oldPod) {
			if unavailable >= limit {
				continue
			}
			unavailable++
		}
		if n.oldPod != nil {
			victims = append(victims, n.oldPod)
		}
	}
	return victims
}

// planSurge returns the old pods to delete now, because their replacement is available or they need none, and the nodes
// that get a new pod alongside the old one.
func (dsc *daemonSetController) planSurge(ds *appsv1.DaemonSet, nodes []daemonSetNodeState, desired,
	limit int32) (victims []*corev1.Pod, needing []string) {
	now := dsc.now()
	isAvailable := func(pod *corev1.Pod) bool {
		return pod != nil && isPodAvailable(pod, ds.Spec.MinReadySeconds, now)
	}
	var surging, available int32
	var candidates []string
	var misplaced []*corev1.Pod // old pods on nodes that should have none
	for _, n := range nodes {
		if n.hasExcessPods {
			surging++
			continue
		}
		n.shouldRun = n.shouldRun || !dsc.release.DaemonSetSurgeDeletesMisplaced
		if n.oldPod != nil && isAvailable(n.oldPod) || n.oldPod == nil && isAvailable(n.newPod) {
			available++
		}
		switch {
		case n.oldPod == nil:
		case n.newPod != nil && isAvailable(n.newPod):
			victims = append(victims, n.oldPod)
		case n.newPod != nil:
			surging++
		case !isAvailable(n.oldPod) && !n.shouldRun:
			victims = append(victims, n.oldPod)
		case !isAvailable(n.oldPod):
			needing = append(needing, n.name)
		case !n.shouldRun:
			misplaced = append(misplaced, n.oldPod)
		case surging < limit:
			candidates = append(candidates, n.name)
		}
	}
	if spare := min(available-desired, int32(len(misplaced))); spare > 0 {
		victims = append(victims, misplaced[:spare]...)
	}
	allowed := min(max(limit-surging, 0), int32(len(candidates)))
	return victims, append(needing, candidates[:allowed]...)
}

// cleanupHistory deletes unused ControllerRevisions beyond the revision history limit.
func (dsc *daemonSetController) cleanupHistory(p *sim.Proc, ds *appsv1.DaemonSet, hash string) error {
	revisions, err := dsc.history.revisionsOf(p, ds, ds.Spec.Selector)
	if err != nil || len(revisions) < 2 {
		return err
	}
	old := slices.DeleteFunc(revisions, func(r *appsv1.ControllerRevision) bool {
		return r.Labels[appsv1.DefaultDaemonSetUniqueLabelKey] == hash
	})
	pods := dsc.podsByOwner.Get(string(ds.UID))
	return dsc.history.truncate(p, old, ds.Spec.RevisionHistoryLimit, func(r *appsv1.ControllerRevision) bool {
		return slices.ContainsFunc(pods, func(pod *corev1.Pod) bool {
			return hasRevisionHash(pod, r.Labels[appsv1.DefaultDaemonSetUniqueLabelKey])
		})
	})
}

func (dsc *daemonSetController) updateStatus(p *sim.Proc, ds *appsv1.DaemonSet, hash string, observed bool) error {
	counts := dsc.counts(ds, hash)
	status := *ds.Status.DeepCopy()
	status.DesiredNumberScheduled = counts.desired
	status.CurrentNumberScheduled = counts.current
	status.NumberMisscheduled = counts.misscheduled
	status.NumberReady = counts.ready
	status.UpdatedNumberScheduled = counts.updated
	status.NumberAvailable = counts.available
	status.NumberUnavailable = status.DesiredNumberScheduled - status.NumberAvailable
	if observed {
		status.ObservedGeneration = ds.Generation
	}
	if ds.Spec.MinReadySeconds > 0 && status.NumberReady != status.NumberAvailable {
		dsc.queue.AddAfter(api.KeyOf(ds), time.Duration(ds.Spec.MinReadySeconds)*time.Second)
	}
	if equalDaemonStatus(&ds.Status, &status) {
		return nil
	}
	for try := 0; ; try++ {
		copied := ds.DeepCopy()
		copied.Status = status
		_, err := api.UpdateStatus(p, dsc.client, copied)
		if err == nil || try >= statusUpdateRetries {
			return err
		}
		if ds, err = api.GetObject[*appsv1.DaemonSet](p, dsc.client, ds.Namespace, ds.Name); err != nil {
			return err
		}
	}
}

func equalDaemonStatus(a, b *appsv1.DaemonSetStatus) bool {
	return a.DesiredNumberScheduled == b.DesiredNumberScheduled && a.CurrentNumberScheduled == b.CurrentNumberScheduled &&
		a.NumberMisscheduled == b.NumberMisscheduled && a.NumberReady == b.NumberReady &&
		a.UpdatedNumberScheduled == b.UpdatedNumberScheduled && a.NumberAvailable == b.NumberAvailable &&
		a.NumberUnavailable == b.NumberUnavailable && a.ObservedGeneration == b.ObservedGeneration
}
