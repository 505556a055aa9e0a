package runner

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/sim"
	"ksim/sim/api"
)

// The timing of waitForPods. These are heuristics.
const (
	progressCheckInterval = 15 * time.Second
	// progressTimeout is how long waitForPods waits for pods that make no progress. It exceeds the kubelet's longest wait between two
	// attempts to mount a volume, and lets a crashing container restart four times.
	progressTimeout = 4 * time.Minute
)

// awaitedWorkload is a workload whose pods should be up at time zero.
type awaitedWorkload struct {
	object         api.Object
	needsReadyPods bool // if false, it is enough that the pods are running
	desired        int
	pods           []*corev1.Pod
}

// awaitedObjects names the objects whose pods should be up at time zero. It may include objects that have no pods, such as Services.
type awaitedObjects struct {
	refs           []scenario.ObjectRef
	needsReadyPods map[scenario.ObjectRef]bool // has an entry for each of refs
}

// add adds objects to the set. If an object is already present, only its needsReadyPods value is updated.
func (a *awaitedObjects) add(needsReadyPods bool, refs ...scenario.ObjectRef) {
	if a.needsReadyPods == nil {
		a.needsReadyPods = map[scenario.ObjectRef]bool{}
	}
	for _, ref := range refs {
		if _, known := a.needsReadyPods[ref]; !known {
			a.refs = append(a.refs, ref)
		}
		a.needsReadyPods[ref] = needsReadyPods
	}
}

func refOf(obj api.Object) scenario.ObjectRef {
	return scenario.ObjectRef{Resource: api.ResourceOf(obj), Namespace: obj.GetNamespace(), Name: obj.GetName()}
}

// awaitedWorkloads returns the current state of the workloads whose pods should be up at time zero.
func (r *ScenarioRun) awaitedWorkloads() []awaitedWorkload {
	if len(r.awaited.refs) == 0 {
		return nil
	}
	var workloads []awaitedWorkload
	owned := r.podsByOwner()
	for _, obj := range r.currentObjects(r.awaited.refs) {
		if desired := desiredPods(obj); desired > 0 {
			workloads = append(workloads, awaitedWorkload{object: obj, needsReadyPods: r.awaited.needsReadyPods[refOf(obj)],
				desired: desired, pods: owned[obj.GetUID()]})
		}
	}
	return workloads
}

// currentObjects returns those of the named objects that exist, as they are stored in etcd.
func (r *ScenarioRun) currentObjects(refs []scenario.ObjectRef) []api.Object {
	stored := map[scenario.ObjectRef]api.Object{}
	isRead := map[*api.Resource]bool{}
	var all []api.Object
	for _, ref := range refs {
		if !isRead[ref.Resource] {
			isRead[ref.Resource] = true
			for _, obj := range r.actualClusterState.Objects(ref.Resource) {
				stored[scenario.ObjectRef{Resource: ref.Resource, Namespace: obj.GetNamespace(), Name: obj.GetName()}] = obj
			}
		}
		if obj := stored[ref]; obj != nil {
			all = append(all, obj)
		}
	}
	return all
}

// waitForPods runs the simulation until pending returns an empty list. It gives up without an error if podsReadyTimeout
// has passed and the awaited workloads have made no progress for progressTimeout, or for the delays of their probes
// if those are longer. During the fast start of a large cluster, it gives up sooner if all remaining pods have failed.
func (r *ScenarioRun) waitForPods(pending func() []string) error {
	begin := r.Kernel.Now()
	progressAt := begin
	best := 0
	_, err := r.runUntilNothingMissing(pending, progressCheckInterval, func(now sim.Time) bool {
		workloads := r.awaitedWorkloads()
		if steps := countPodStartupMilestones(workloads); steps > best {
			best = steps
			progressAt = now
		}
		idle := now.Sub(progressAt)
		if r.isFastStartOn() && r.canGiveUpOnFailedPods(workloads, progressAt.Sub(begin), idle) {
			return true
		}
		return now.Sub(begin) >= podsReadyTimeout && idle >= progressTimeout && idle > r.longestAwaitedProbeDelay(workloads)
	})
	return err
}

// longestAwaitedProbeDelay returns the longest time for which probes may hold back a healthy pod that has to become ready.
func (r *ScenarioRun) longestAwaitedProbeDelay(workloads []awaitedWorkload) time.Duration {
	var longest time.Duration
	for _, w := range workloads {
		for _, pod := range w.pods {
			if w.needsReadyPods && isStarting(pod) && !r.isMeantToFail(pod) && !r.isOnStoppedMachine(pod) {
				longest = max(longest, probeDelays(pod))
			}
		}
	}
	return longest
}

// countPodStartupMilestones measures the progress of workloads. A pod counts once each for being created, scheduled, started and
// ready. Pods beyond the desired number do not count, so that a controller that keeps replacing pods makes no progress.
func countPodStartupMilestones(workloads []awaitedWorkload) int {
	steps := 0
	for _, w := range workloads {
		var scheduled, started, ready int
		for _, pod := range w.pods {
			if pod.Spec.NodeName != "" {
				scheduled++
			}
			if isStartedOrUnschedulable(pod) {
				started++
			}
			if isPodReady(pod) {
				ready++
			}
		}
		steps += min(len(w.pods), w.desired) + min(scheduled, w.desired) + min(started, w.desired) + min(ready, w.desired)
	}
	return steps
}

// waitUntilPodsRun waits, like waitForPods, until each pod of the named objects is running, unschedulable or on a lost node.
func (r *ScenarioRun) waitUntilPodsRun(refs []scenario.ObjectRef) error {
	var pending []string
	canStillStart := func(pod *corev1.Pod) bool { return isPending(pod) && !r.isOnStoppedMachine(pod) }
	minPodCount := 0 // skip the full check until the cluster has at least this many pods
	return r.waitForPods(func() []string {
		podCount := len(r.actualClusterState.Objects(api.Pods))
		if podCount < minPodCount {
			return pending
		}
		pending = nil
		minPodCount = 0
		owned := r.podsByOwner()
		for _, obj := range r.currentObjects(refs) {
			pods := owned[obj.GetUID()]
			if count := countUncreatedPods(obj, pods); count > 0 {
				if count > 1 { // a count of 1 may stand for a new DaemonSet, which can turn out to need no pod
					minPodCount = max(minPodCount, podCount+count)
				}
				pending = []string{fmt.Sprintf("%s lacks %d pods", obj.GetName(), count)}
			} else if pending == nil && slices.ContainsFunc(pods, canStillStart) {
				pending = []string{obj.GetName() + " has a pod that is not running"}
			}
		}
		return pending
	})
}

// countUncreatedPods returns a lower bound on how many of an object's pods have yet to be created.
func countUncreatedPods(obj api.Object, pods []*corev1.Pod) int {
	if set, ok := obj.(*appsv1.DaemonSet); ok && set.Status.ObservedGeneration < set.Generation {
		return 1 // keep waiting until the controller reports the desired number
	}
	if startsPodsInOrder(obj) && slices.ContainsFunc(pods, isUnschedulable) {
		return 0
	}
	return max(desiredPods(obj)-len(pods), 0)
}

func isPending(pod *corev1.Pod) bool { return !isStartedOrUnschedulable(pod) }

func isStartedOrUnschedulable(pod *corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodPending && pod.Status.Phase != "" || isUnschedulable(pod)
}

// isUnschedulable reports whether the scheduler has rejected a pod or scheduling gates are blocking it. A pod that is preempting others
// does not count, because it is about to be scheduled.
func isUnschedulable(pod *corev1.Pod) bool {
	if pod.Status.NominatedNodeName != "" {
		return false
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return c.Reason == corev1.PodReasonUnschedulable || c.Reason == corev1.PodReasonSchedulingGated
		}
	}
	return false
}
