package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/controlplane/controllers"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubelet"
)

// MissingPods describes a workload that unexpectedly has too few working pods at time zero.
type MissingPods struct {
	Workload string `json:"workload"` // such as deployment/NAMESPACE/NAME
	Missing  int    `json:"missing"`
	Desired  int    `json:"desired"`
	Why      string `json:"why"` // why one of the missing pods is not up
}

// StartWarnings returns lines that say what was not in place when Prepare returned: missing pods, outdated endpoints, statuses and rules,
// and stuck rollouts. Pods that are unschedulable, or that the input describes as failing, do not count as missing. It returns nil in a
// graded drill, where the lines could give away the root cause.
func (r *ScenarioRun) StartWarnings() []string {
	return append(DescribeMissingPods(r.missingPods), r.startupBacklog...)
}

// StartWarnings returns lines that say what was not ready at time zero, such as missing pods, outdated endpoints and stuck rollouts.
func (r *Result) StartWarnings() []string {
	return append(DescribeMissingPods(r.MissingPods), r.StartupBacklog...)
}

// maxDescribedWorkloads is how many workloads DescribeMissingPods names. A heuristic: more would hide the rest of a report.
const maxDescribedWorkloads = 5

// DescribeMissingPods returns a line for each of the first few workloads, and one for all others. The lines may contain
// control characters from the input.
func DescribeMissingPods(workloads []MissingPods) []string {
	return describeMissingPods(workloads, "-o json")
}

// describeMissingPods is DescribeMissingPods with the name of the flag or command that lists all workloads.
func describeMissingPods(workloads []MissingPods, fullList string) []string {
	described := workloads
	if len(workloads) > maxDescribedWorkloads+1 {
		described = workloads[:maxDescribedWorkloads]
	}
	var lines []string
	for _, w := range described {
		if w.Desired == 1 {
			lines = append(lines, fmt.Sprintf("at 0:00, %s is not up: %s", w.Workload, w.Why))
		} else {
			lines = append(lines, fmt.Sprintf("at 0:00, %s lacks %d of its %d pods: %s", w.Workload, w.Missing, w.Desired, w.Why))
		}
	}
	if others := workloads[len(described):]; len(others) > 0 {
		pods := 0
		for _, w := range others {
			pods += w.Missing
		}
		lines = append(lines, fmt.Sprintf("at 0:00, %d more workloads lack %d pods in all; %s lists them", len(others), pods, fullList))
	}
	return lines
}

// findMissingPods returns the workloads that should be up at time zero but currently have too few working pods.
func (r *ScenarioRun) findMissingPods() []MissingPods {
	var all []MissingPods
	var warnings map[types.UID]*corev1.Event
	for _, w := range r.awaitedWorkloads() {
		if ds, ok := w.object.(*appsv1.DaemonSet); ok && ds.Status.ObservedGeneration == 0 {
			w.desired = r.countEligibleNodes(ds) // up to v1.24, a DaemonSet gets no status while its pods are refused
		}
		missing, example := r.countMissingPods(w)
		if missing == 0 {
			continue
		}
		if warnings == nil {
			warnings = r.latestWarnings()
		}
		why := cmp.Or(w.failureReason(example, warnings), w.waitReason(example))
		all = append(all, MissingPods{Workload: api.TraceObjectName(w.object), Missing: missing, Desired: w.desired, Why: why})
	}
	return all
}

// UnschedulableWorkloads returns lines about the workloads that had pods for which no node could be found at time zero. StartWarnings
// leaves these out, because a report shows them in its description of the initial state.
func (r *ScenarioRun) UnschedulableWorkloads() []string {
	return describeMissingPods(r.unschedulableAtStart, "kubectl get pods -A")
}

// findUnschedulableWorkloads returns the workloads that have pods for which no node can be found now.
func (r *ScenarioRun) findUnschedulableWorkloads() []MissingPods {
	var all []MissingPods
	for _, w := range r.awaitedWorkloads() {
		up, unschedulable := 0, 0
		for _, pod := range w.pods {
			if isUnschedulable(pod) {
				unschedulable++
			} else if w.isUp(pod) {
				up++
			}
		}
		if unschedulable == 0 {
			continue
		}
		why := "a pod cannot be scheduled"
		if unschedulable > 1 {
			why = fmt.Sprintf("%d pods cannot be scheduled", unschedulable)
		} else if _, isBarePod := w.object.(*corev1.Pod); isBarePod {
			why = "it cannot be scheduled"
		}
		// The later pods of an ordered StatefulSet are missing as well.
		missing := max(unschedulable, w.desired-up)
		all = append(all, MissingPods{Workload: api.TraceObjectName(w.object), Missing: missing, Desired: w.desired, Why: why})
	}
	return all
}

// countEligibleNodes returns how many nodes should run a pod of the DaemonSet.
func (r *ScenarioRun) countEligibleNodes(ds *appsv1.DaemonSet) int {
	count := 0
	for _, node := range r.actualClusterState.Objects(api.Nodes) {
		if run, _ := controllers.ShouldRunDaemonPod(node.(*corev1.Node), ds); run {
			count++
		}
	}
	return count
}

// countMissingPods returns how many of a workload's desired pods are not up, excluding those that are unschedulable or meant to
// fail. example is one of the missing pods, or nil if none of them has been created.
func (r *ScenarioRun) countMissingPods(w awaitedWorkload) (missing int, example *corev1.Pod) {
	missing = w.desired
	isBlocked := false
	for _, pod := range w.pods {
		switch {
		case w.isUp(pod) && describeCrash(pod) == "":
			missing--
		case isUnschedulable(pod) || r.isMeantToFail(pod):
			missing--
			isBlocked = startsPodsInOrder(w.object)
		case pod.DeletionTimestamp != nil && example != nil: // A pod that is being deleted is the example only if there is no other.
		case example == nil || example.DeletionTimestamp != nil || ContainerFailure(example) == "" && ContainerFailure(pod) != "":
			example = pod
		}
	}
	if isBlocked { // The pods that do not exist yet are waiting for one that will not come up, so they do not count.
		missing -= max(w.desired-len(w.pods), 0)
	}
	return max(missing, 0), example
}

// isUp reports whether one of the workload's pods is in the state that Prepare waits for.
func (w awaitedWorkload) isUp(pod *corev1.Pod) bool {
	switch w.object.(type) {
	case *corev1.Pod, *batchv1.Job:
		if hasEnded(pod) {
			return true
		}
	}
	if w.needsReadyPods {
		return isPodReady(pod)
	}
	return pod.Status.Phase == corev1.PodRunning && ContainerFailure(pod) == ""
}

// describeCrash says which container of a running pod has just failed, or returns "". A container that keeps crashing is in this
// state for a while before it shows CrashLoopBackOff.
func describeCrash(pod *corev1.Pod) string {
	for _, c := range pod.Status.ContainerStatuses {
		if ended := c.State.Terminated; ended != nil && ended.ExitCode != 0 && pod.Status.Phase == corev1.PodRunning {
			return fmt.Sprintf("%s: container %s exited with status %d", ended.Reason, c.Name, ended.ExitCode)
		}
	}
	return ""
}

// describeCrashLoop says which container of a pod is in CrashLoopBackOff and how it last ended, or returns "".
func describeCrashLoop(pod *corev1.Pod) string {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		waiting, last := c.State.Waiting, c.LastTerminationState.Terminated
		if waiting == nil || waiting.Reason != "CrashLoopBackOff" || last == nil {
			continue
		}
		text := fmt.Sprintf("CrashLoopBackOff: container %s of pod %s exited with status %d", c.Name, pod.Name, last.ExitCode)
		if last.Reason != "Error" && last.Reason != "Completed" { // these two only repeat the status
			text += " (" + last.Reason + ")"
		}
		return text
	}
	return ""
}

// isProbeFailure reports whether an Event is about a failed probe or postStart hook.
func isProbeFailure(event *corev1.Event) bool {
	return event.Reason == "Unhealthy" || event.Reason == "FailedPostStartHook"
}

// withProbeFailure appends the message of a pod's Warning Event to a description, if it reports a failed probe or postStart hook.
// warning may be nil.
func withProbeFailure(description string, warning *corev1.Event) string {
	if warning == nil || !isProbeFailure(warning) {
		return description
	}
	return description + "; " + strings.TrimRight(scenario.FirstLine(warning.Message), ": ")
}

// isMeantToFail reports whether the dump shows a pod failing, or an annotation tells one of its containers to fail.
func (r *ScenarioRun) isMeantToFail(pod *corev1.Pod) bool {
	if r.Scenario.Dump != nil && r.Scenario.Dump.PodFailure(pod) != "" {
		return true
	}
	return slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers), func(c corev1.Container) bool {
		behavior, err := containerd.ParseBehavior(pod.Annotations[containerd.AnnotationPrefix+c.Name])
		if err != nil {
			return false
		}
		failsToPull := behavior.PullFails && strings.Contains(c.Image, behavior.MissingImagePattern)
		return failsToPull || behavior.ExitCode != 0
	})
}

// latestWarnings returns the latest Warning Event of each object, by the object's UID. The kubelet's Events about a mount timeout or a
// back-off name no cause, so they do not replace the warning that does.
func (r *ScenarioRun) latestWarnings() map[types.UID]*corev1.Event {
	latest := map[types.UID]*corev1.Event{}
	for _, obj := range r.actualClusterState.Objects(api.Events) {
		event := obj.(*corev1.Event)
		known := latest[event.InvolvedObject.UID]
		switch {
		case event.Type != corev1.EventTypeWarning:
		case known == nil || kubelet.IsMountTimeout(known):
			latest[event.InvolvedObject.UID] = event
		case event.Reason == "BackOff" && isProbeFailure(known):
		case known.Reason == "BackOff" && isProbeFailure(event):
			latest[event.InvolvedObject.UID] = event
		case !kubelet.IsMountTimeout(event) && !event.LastTimestamp.Before(&known.LastTimestamp):
			latest[event.InvolvedObject.UID] = event
		}
	}
	return latest
}

// failureReason returns the error that keeps one of the workload's pods from starting, or "" if none is known. If pod is nil, it
// returns the error that keeps pods from being created.
func (w awaitedWorkload) failureReason(pod *corev1.Pod, warnings map[types.UID]*corev1.Event) string {
	if pod == nil {
		return creationError(w.object, w.pods, warnings)
	}
	return podFailureReason(pod, warnings)
}

// creationError returns the error with which the API server refuses a workload's pods or a CronJob's Jobs, or "" if none is known.
// pods are the workload's existing pods.
func creationError(workload api.Object, pods []*corev1.Pod, warnings map[types.UID]*corev1.Event) string {
	if d, ok := workload.(*appsv1.Deployment); ok {
		for _, c := range d.Status.Conditions {
			if c.Type == appsv1.DeploymentReplicaFailure {
				return c.Message
			}
		}
	}
	event := warnings[workload.GetUID()]
	if event == nil || event.Reason != "FailedCreate" {
		return ""
	}
	// An Event outlives its cause. That has gone if a pod was created later, or if the controller is now waiting for a pod.
	showsSuccess := func(pod *corev1.Pod) bool {
		return event.LastTimestamp.Before(&pod.CreationTimestamp) || startsPodsInOrder(workload) && !isPodReady(pod)
	}
	if slices.ContainsFunc(pods, showsSuccess) {
		return ""
	}
	return event.Message
}

// podFailureReason returns the error that keeps a pod from starting, or "" if none is known.
func podFailureReason(pod *corev1.Pod, warnings map[types.UID]*corev1.Event) string {
	if loop := describeCrashLoop(pod); loop != "" {
		return withProbeFailure(loop, warnings[pod.UID])
	}
	if failure := cmp.Or(ContainerFailure(pod), describeCrash(pod)); failure != "" {
		return failure
	}
	if hasEnded(pod) {
		return strings.TrimSuffix("pod "+pod.Name+" has ended: "+pod.Status.Message, ": ")
	}
	event := warnings[pod.UID]
	// A container starts only after the pod's volumes have been mounted.
	if event != nil && (event.Reason == "FailedMount" || event.Reason == "FailedAttachVolume") && !hasStartedContainer(pod) {
		return event.Reason + ": " + event.Message
	}
	return ""
}

// waitReason says what one of the workload's pods is waiting for. pod is nil if it has not been created.
func (w awaitedWorkload) waitReason(pod *corev1.Pod) string {
	if pod == nil {
		i := slices.IndexFunc(w.pods, func(pod *corev1.Pod) bool { return !isPodReady(pod) })
		if i >= 0 && startsPodsInOrder(w.object) {
			return "pod " + w.pods[i].Name + " is not ready, and the next one waits for it"
		}
		return "its controller has not created all pods"
	}
	return podWaitReason(pod)
}

// podWaitReason says what a pod that has not failed is waiting for.
func podWaitReason(pod *corev1.Pod) string {
	switch {
	case pod.Spec.NodeName == "" && pod.Status.NominatedNodeName != "":
		return "pod " + pod.Name + " waits for preempted pods to leave " + pod.Status.NominatedNodeName
	case pod.Spec.NodeName == "":
		return "the scheduler " + pod.Spec.SchedulerName + " has not scheduled pod " + pod.Name
	case BlockingReadinessGate(pod) != "":
		return "pod " + pod.Name + " waits for its readiness gate " + BlockingReadinessGate(pod)
	case pod.Status.Phase == corev1.PodRunning:
		return "pod " + pod.Name + " is running but not ready"
	}
	for _, c := range pod.Status.InitContainerStatuses {
		if !c.Ready && c.State.Waiting == nil {
			return "pod " + pod.Name + " waits for its init container " + c.Name
		}
	}
	return "pod " + pod.Name + " has not started on " + pod.Spec.NodeName
}

// BlockingReadinessGate returns the first readiness gate that keeps a pod unready although its containers are ready, or "".
func BlockingReadinessGate(pod *corev1.Pod) string {
	isTrue := map[corev1.PodConditionType]bool{}
	for _, c := range pod.Status.Conditions {
		isTrue[c.Type] = c.Status == corev1.ConditionTrue
	}
	for _, gate := range pod.Spec.ReadinessGates {
		if isTrue[corev1.ContainersReady] && !isTrue[gate.ConditionType] {
			return string(gate.ConditionType)
		}
	}
	return ""
}

// startsPodsInOrder reports whether a workload creates a pod only when all earlier ones are ready.
func startsPodsInOrder(workload api.Object) bool {
	set, ok := workload.(*appsv1.StatefulSet)
	return ok && set.Spec.PodManagementPolicy != appsv1.ParallelPodManagement
}

func hasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// podsByOwner groups pods by the UID of the workload that owns them, directly or through a ReplicaSet. A bare pod is
// listed under its own UID.
func (r *ScenarioRun) podsByOwner() map[types.UID][]*corev1.Pod {
	above := map[types.UID]types.UID{} // maps each ReplicaSet's UID to its Deployment's UID
	for _, set := range r.actualClusterState.Objects(api.ReplicaSets) {
		if owner := metav1.GetControllerOfNoCopy(set); owner != nil {
			above[set.GetUID()] = owner.UID
		}
	}
	owned := map[types.UID][]*corev1.Pod{}
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		owner := metav1.GetControllerOfNoCopy(pod)
		if owner == nil {
			owned[pod.UID] = append(owned[pod.UID], pod)
			continue
		}
		owned[owner.UID] = append(owned[owner.UID], pod)
		if workload := above[owner.UID]; workload != "" {
			owned[workload] = append(owned[workload], pod)
		}
	}
	return owned
}

// desiredPods returns how many pods an object should have at a time. It is 0 for an object that is no workload.
func desiredPods(obj api.Object) int {
	switch obj := obj.(type) {
	case *corev1.Pod:
		if metav1.GetControllerOfNoCopy(obj) == nil && obj.DeletionTimestamp == nil {
			return 1
		}
	case *appsv1.Deployment:
		if obj.Spec.Paused && obj.Status.Replicas == 0 {
			return 0 // a Deployment that is paused from the start gets no ReplicaSet
		}
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.ReplicaSet:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.StatefulSet:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *corev1.ReplicationController:
		return int(ptr.Deref(obj.Spec.Replicas, 1))
	case *appsv1.DaemonSet:
		if obj.Status.ObservedGeneration == 0 && obj.Status.DesiredNumberScheduled == 0 {
			return 1 // The DaemonSet controller has not reported the number yet. Assume at least one pod.
		}
		return int(obj.Status.DesiredNumberScheduled)
	case *batchv1.Job:
		hasFinished := slices.ContainsFunc(obj.Status.Conditions, func(c batchv1.JobCondition) bool {
			return (c.Type == batchv1.JobComplete || c.Type == batchv1.JobFailed) && c.Status == corev1.ConditionTrue
		})
		if !hasFinished && !ptr.Deref(obj.Spec.Suspend, false) {
			parallelism := ptr.Deref(obj.Spec.Parallelism, 1)
			return int(min(parallelism, ptr.Deref(obj.Spec.Completions, parallelism)))
		}
	}
	return 0
}
