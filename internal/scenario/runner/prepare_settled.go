package runner

import (
	"slices"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/node/kubelet"
)

// Clusters of at least this size use the fast start, also called settling (see controlplane.Settling). A heuristic: a smaller cluster
// starts normally in about a second, and learners like to read the Events that the fast start omits.
const (
	largeClusterNodes = 100
	largeClusterPods  = 500
)

// useFastStartIfClusterIsLarge turns on the fast start if the cluster has many nodes, or many pods among those that are known so far.
func (r *ScenarioRun) useFastStartIfClusterIsLarge() {
	if r.fastStartDisabled || r.isFastStartOn() {
		return
	}
	pods := 0
	for _, obj := range r.currentObjects(r.awaited.refs) {
		pods += desiredPods(obj)
	}
	if r.Scenario.Dump != nil {
		pods = max(pods, r.Scenario.Dump.Pods)
	}
	nodes := len(r.Scenario.NamesUsableInConditions().Nodes)
	controlplane.SettlingOf(r.Kernel).On = nodes >= largeClusterNodes || pods >= largeClusterPods
}

func (r *ScenarioRun) isFastStartOn() bool { return controlplane.SettlingOf(r.Kernel).On }

// applyWorkloads calls apply, which must create or change the given objects. It then turns on the fast start if the workloads in r.awaited
// have made the cluster large. Even in the fast start, workloads at first create their pods at the usual rate.
func (r *ScenarioRun) applyWorkloads(refs []scenario.ObjectRef, apply func() error) error {
	r.reportReplacedDumpPods()
	r.appliedObjects = append(r.appliedObjects, refs...)
	settling := controlplane.SettlingOf(r.Kernel)
	settling.LimitsPodCreation = true
	defer func() { settling.LimitsPodCreation = false }()
	if err := apply(); err != nil {
		return err
	}
	r.useFastStartIfClusterIsLarge()
	if !settling.On {
		return nil
	}
	return r.waitWhileWorkloadsCompete(refs)
}

// limitedCreationPeriod is how long workloads create their pods at the usual rate in the fast start. A heuristic: it is enough for about
// 200 pods of each controller, and for a small StatefulSet whose pods start quickly.
const limitedCreationPeriod = 10 * time.Second

// waitWhileWorkloadsCompete runs the cluster until at most one of the given objects still has pods to create. It gives up after
// limitedCreationPeriod, and then records the remaining workloads in r.competingWorkloads.
func (r *ScenarioRun) waitWhileWorkloadsCompete(refs []scenario.ObjectRef) error {
	competitors := func() (names []string) {
		owned := r.podsByOwner()
		for _, obj := range r.currentObjects(refs) {
			if countUncreatedPods(obj, owned[obj.GetUID()]) > 0 {
				names = append(names, api.TraceObjectName(obj))
			}
		}
		if len(names) < 2 {
			return nil
		}
		return names
	}
	remaining, err := r.runUntilNothingMissing(competitors, limitedCreationPeriod, func(sim.Time) bool { return true })
	r.competingWorkloads = append(r.competingWorkloads, remaining...)
	return err
}

// reportCompetitionInFastStart gives a notice if the fast start has lifted the rate limits while several workloads were creating pods, and
// one of those has run out of room or quota.
func (r *ScenarioRun) reportCompetitionInFastStart() {
	if len(r.competingWorkloads) == 0 {
		return
	}
	warnings := r.latestWarnings()
	for _, w := range r.awaitedWorkloads() {
		lacksQuota := countUncreatedPods(w.object, w.pods) > 0 && strings.Contains(creationError(w.object, w.pods, warnings), "exceeded quota")
		if (lacksQuota || slices.ContainsFunc(w.pods, lacksRoom)) && slices.Contains(r.competingWorkloads, api.TraceObjectName(w.object)) {
			r.Kernel.ReportUnmodeled("", "room or quota ran out before 0:00, while a large cluster creates pods without rate limits",
				"on a real cluster, other workloads may be the ones that lack pods")
			return
		}
	}
}

// lacksRoom reports whether the scheduler has rejected a node for a pod because other pods use up its resources or host ports.
func lacksRoom(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		isMentioned := func(reason string) bool { return strings.Contains(c.Message, reason) }
		return c.Type == corev1.PodScheduled && slices.ContainsFunc([]string{"Insufficient ", "Too many pods", "free ports"}, isMentioned)
	})
}

// finishFastStart turns off the fast start, after all components have caught up with the pods.
func (r *ScenarioRun) finishFastStart() error {
	if err := r.awaitBatchedUpdates(); err != nil {
		return err
	}
	controlplane.SettlingOf(r.Kernel).On = false
	// Let kubelets flush any status updates that they still hold for pods that Prepare did not wait for.
	return r.runEventsUntil(r.Kernel.Now().Add(kubelet.StatusSyncPeriod))
}

// describePodsEndedInFastStart returns a warning if pods of the manifests have ended or restarted before time zero. The fast start
// takes longer in virtual time, so an early fault can miss a short-lived pod that it would hit in a small cluster.
func (r *ScenarioRun) describePodsEndedInFastStart() []string {
	hasEnded := func(pod *corev1.Pod) bool {
		if dump := r.Scenario.Dump; dump != nil && dump.PodFailure(pod) != "" {
			return false // It keeps failing as in the dump.
		}
		return slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
			return c.State.Terminated != nil || c.LastTerminationState.Terminated != nil
		})
	}
	names := r.manifestWorkloadsWithPod(hasEnded)
	for _, name := range r.manifestJobsWithEndedPods() {
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) == 0 {
		return nil
	}
	return []string{"containers of " + listFirstNames(names) + " exited before 0:00; a large cluster starts with different timing, " +
		"so create pods in a step if their timing matters"}
}

// manifestJobsWithEndedPods returns the names of the manifests' Jobs that have had a pod end. That pod may be gone, because a Job deletes
// its pods at its deadline, and ttlSecondsAfterFinished deletes the Job itself.
func (r *ScenarioRun) manifestJobsWithEndedPods() []string {
	isInDump := r.jobsOfDump() // The status of these Jobs also counts the pods that ended in the real cluster.
	refs := slices.DeleteFunc(slices.Clone(r.appliedObjects), func(ref scenario.ObjectRef) bool {
		return ref.Resource != api.Jobs || isInDump[ref]
	})
	existsWithoutEndedPods := map[scenario.ObjectRef]bool{}
	for _, obj := range r.currentObjects(refs) {
		status := obj.(*batchv1.Job).Status
		existsWithoutEndedPods[refOf(obj)] = status.Succeeded == 0 && status.Failed == 0
	}
	var names []string
	for _, ref := range refs {
		if !existsWithoutEndedPods[ref] {
			names = append(names, api.TraceNameForResource(api.Jobs, ref.Namespace, ref.Name))
		}
	}
	return names
}

// jobsOfDump returns the set of the dump's Jobs, which is empty if the scenario has no dump.
func (r *ScenarioRun) jobsOfDump() map[scenario.ObjectRef]bool {
	jobs := map[scenario.ObjectRef]bool{}
	if r.Scenario.Dump != nil {
		for _, job := range r.Scenario.Dump.List(api.Jobs) {
			jobs[refOf(job)] = true
		}
	}
	return jobs
}

// describePodsNotYetReady returns a warning if pods of the manifests are running at time zero but not ready, which Prepare does not wait for.
func (r *ScenarioRun) describePodsNotYetReady() []string {
	names := r.manifestWorkloadsWithPod(func(pod *corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil && !isPodReady(pod) && !r.isMeantToFail(pod)
	})
	if len(names) == 0 {
		return nil
	}
	return []string{"at 0:00, some pods are running but not ready: " + listFirstNames(names)}
}

// manifestWorkloadsWithPod returns the names of the manifests' workloads that have a matching pod. It leaves out those that are already
// reported for missing pods.
func (r *ScenarioRun) manifestWorkloadsWithPod(matches func(*corev1.Pod) bool) []string {
	var names []string
	owned := r.podsByOwner()
	isInDump := r.jobsOfDump()
	for _, job := range r.actualClusterState.Objects(api.Jobs) {
		if cronJob := metav1.GetControllerOfNoCopy(job); cronJob != nil && !isInDump[refOf(job)] {
			owned[cronJob.UID] = append(owned[cronJob.UID], owned[job.GetUID()]...)
		}
	}
	for _, obj := range r.currentObjects(r.appliedObjects) {
		name := api.TraceObjectName(obj)
		hasOwnWarning := slices.ContainsFunc(r.missingPods, func(m MissingPods) bool { return m.Workload == name })
		if !hasOwnWarning && slices.ContainsFunc(owned[obj.GetUID()], matches) {
			names = append(names, name)
		}
	}
	return names
}

// maxCatchUpRounds limits how many times awaitBatchedUpdates waits for workloads to stop changing, because crashing pods and Jobs can keep
// a cluster busy forever. The value is a heuristic.
const maxCatchUpRounds = 5

// awaitBatchedUpdates runs the cluster until its workloads and endpoints have not changed for controlplane.SettlingBatchPeriod.
// It does nothing outside the fast start, because only then do controllers batch their updates.
func (r *ScenarioRun) awaitBatchedUpdates() error {
	if !r.isFastStartOn() {
		return nil
	}
	for range maxCatchUpRounds {
		before := r.countWorkloadChanges()
		if err := r.runEventsUntil(r.Kernel.Now().Add(controlplane.SettlingBatchPeriod + time.Second)); err != nil {
			return err
		}
		if r.countWorkloadChanges() == before {
			break
		}
	}
	return nil
}

// countWorkloadChanges returns how often pods, their controllers, endpoints and PodDisruptionBudgets have changed so far.
func (r *ScenarioRun) countWorkloadChanges() uint64 {
	var count uint64
	for _, category := range []truth.StateCategory{truth.CategoryPods, truth.CategoryDeployments, truth.CategoryReplicaSets,
		truth.CategoryStatefulSets, truth.CategoryDaemonSets, truth.CategoryEndpointSlices, truth.CategoryEndpoints, truth.CategoryPDBs} {
		count += r.actualClusterState.ChangeCounters().ByCategory[category]
	}
	return count
}

// failedPodsTimeout is the shortest time that the fast start of a large cluster waits without progress if all remaining pods have failed.
// It is shorter than progressTimeout because such a cluster is expensive to simulate. A heuristic: it covers the first three attempts of a
// kubelet's backoff.
const failedPodsTimeout = 45 * time.Second

// canGiveUpOnFailedPods reports whether more waiting is pointless, because every pod that the workloads lack is meant to fail or has a
// known error that has outlasted a retry. The workloads made progress for the time busy, and have since made none for the time idle.
func (r *ScenarioRun) canGiveUpOnFailedPods(workloads []awaitedWorkload, busy, idle time.Duration) bool {
	if len(workloads) == 0 || idle < failedPodsTimeout {
		return false
	}
	warnings := r.latestWarnings()
	var hasUnexpectedFailure, hasStartingPod bool
	for _, w := range workloads {
		for _, pod := range w.pods {
			isLeaving := hasEnded(pod) || pod.DeletionTimestamp != nil || r.isOnStoppedMachine(pod)
			if isLeaving || isUnschedulable(pod) || r.isMeantToFail(pod) || w.failureReason(pod, warnings) != "" {
				continue
			}
			if !w.isUp(pod) {
				return false
			}
			hasStartingPod = hasStartingPod || !isPodReady(pod)
		}
		missing, example := r.countMissingPods(w)
		if missing == 0 {
			continue
		}
		if w.failureReason(example, warnings) == "" {
			return false
		}
		hasUnexpectedFailure = true
	}
	// The failed pods may depend on another one, such as a webhook's. After that has become ready, the next retry can take as long as all
	// earlier ones together, because backoff delays double.
	return !hasUnexpectedFailure || !hasStartingPod && idle >= busy+progressCheckInterval
}
