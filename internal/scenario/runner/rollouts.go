package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// StuckRollout is a workload that still has pods from its old template after the user's manifests were applied to a copied cluster.
type StuckRollout struct {
	Kind, Namespace, Name string
	Why                   string
}

// StuckRollouts returns the rollouts that had not ended when Prepare returned.
func (r *ScenarioRun) StuckRollouts() []StuckRollout { return r.rollouts.stuck }

// rolloutSet holds the workloads that the user's manifests have created or changed in a copied cluster.
type rolloutSet struct {
	resources []*api.Resource
	workloads map[scenario.ObjectRef]bool
	stuck     []StuckRollout
	timedOut  map[scenario.ObjectRef]bool // the rollouts that were still making progress after maxRolloutDuration
}

// add adds an object if it is a workload that keeps pods running.
func (s *rolloutSet) add(ref scenario.ObjectRef) {
	kinds := []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets, api.ReplicaSets, api.ReplicationControllers, api.Pods}
	if !slices.Contains(kinds, ref.Resource) {
		return
	}
	if s.workloads == nil {
		s.workloads = map[scenario.ObjectRef]bool{}
	}
	s.workloads[ref] = true
	if !slices.Contains(s.resources, ref.Resource) {
		s.resources = append(s.resources, ref.Resource)
	}
}

// rolloutStatus is the progress of a workload's rollout, as kubectl rollout status reads it.
type rolloutStatus struct {
	workload        scenario.ObjectRef
	isObserved      bool // the workload's controller has seen the latest spec
	wanted, updated int32
	existing, ready int32
	available       int32
	minReadySeconds int32
}

func (s rolloutStatus) isComplete() bool {
	return s.isObserved && s.updated >= s.wanted && s.existing <= s.updated && s.available >= s.wanted
}

func rolloutStatusOf(obj api.Object) rolloutStatus {
	switch o := obj.(type) {
	case *appsv1.Deployment:
		return rolloutStatus{isObserved: o.Status.ObservedGeneration >= o.Generation, wanted: ptr.Deref(o.Spec.Replicas, 1),
			updated: o.Status.UpdatedReplicas, existing: o.Status.Replicas, ready: o.Status.ReadyReplicas,
			available: o.Status.AvailableReplicas, minReadySeconds: o.Spec.MinReadySeconds}
	case *appsv1.StatefulSet: // Use ReadyReplicas as the available count, because old releases do not report AvailableReplicas for StatefulSets.
		return rolloutStatus{isObserved: o.Status.ObservedGeneration >= o.Generation, wanted: ptr.Deref(o.Spec.Replicas, 1),
			updated: o.Status.UpdatedReplicas, existing: o.Status.Replicas, ready: o.Status.ReadyReplicas,
			available: o.Status.ReadyReplicas, minReadySeconds: o.Spec.MinReadySeconds}
	case *appsv1.DaemonSet:
		return rolloutStatus{isObserved: o.Status.ObservedGeneration >= o.Generation, wanted: o.Status.DesiredNumberScheduled,
			updated: o.Status.UpdatedNumberScheduled, existing: o.Status.CurrentNumberScheduled, ready: o.Status.NumberReady,
			available: o.Status.NumberAvailable, minReadySeconds: o.Spec.MinReadySeconds}
	case *appsv1.ReplicaSet:
		return nonRollingWorkloadStatus(ptr.Deref(o.Spec.Replicas, 1), o.Status.ReadyReplicas)
	case *corev1.ReplicationController:
		return nonRollingWorkloadStatus(ptr.Deref(o.Spec.Replicas, 1), o.Status.ReadyReplicas)
	case *corev1.Pod:
		if isPodReady(o) || o.Status.Phase == corev1.PodSucceeded || o.Status.Phase == corev1.PodFailed {
			return nonRollingWorkloadStatus(1, 1)
		}
	}
	return nonRollingWorkloadStatus(1, 0)
}

// nonRollingWorkloadStatus returns the status of a workload that never replaces running pods.
func nonRollingWorkloadStatus(wanted, ready int32) rolloutStatus {
	return rolloutStatus{isObserved: true, wanted: wanted, updated: ready, existing: ready, ready: ready, available: ready}
}

// incompleteRollouts returns the workloads whose rollouts have not ended, and the status of each.
func (r *ScenarioRun) incompleteRollouts() (workloads []api.Object, statuses []rolloutStatus) {
	for _, resource := range r.rollouts.resources {
		for _, obj := range r.actualClusterState.Objects(resource) {
			ref := scenario.ObjectRef{Resource: resource, Namespace: obj.GetNamespace(), Name: obj.GetName()}
			if status := rolloutStatusOf(obj); r.rollouts.workloads[ref] && !status.isComplete() {
				status.workload = ref
				workloads = append(workloads, obj)
				statuses = append(statuses, status)
			}
		}
	}
	return workloads, statuses
}

// The timing of awaitRollouts. These are heuristics.
const (
	rolloutPollInterval = 500 * time.Millisecond
	// rolloutQuietPeriod is how long a rollout may stand still although no pod is starting or terminating. It exceeds the
	// scheduler's longest backoff, 10s, plus a sync of the volume controller, 15s.
	rolloutQuietPeriod = 30 * time.Second
	// rolloutStatusDelay is how long it may take until the status of a workload shows that a pod has become ready or has ended. In a large
	// cluster, the controllers of the ReplicaSet and of the Deployment each collect changes for a while before time zero.
	rolloutStatusDelay = 3 * controlplane.SettlingBatchPeriod
	// maxRolloutStepDuration is how long rollouts may keep changing without updating a further pod, as they do in a crash loop.
	maxRolloutStepDuration = time.Hour
	// maxRolloutDuration limits the total wait for rollouts. It is enough for a thousand pods that start one after another.
	maxRolloutDuration = 24 * time.Hour
)

// awaitRollouts runs the cluster until all rollouts have ended, or have stopped making progress. began is when the manifests
// were applied.
func (r *ScenarioRun) awaitRollouts(began time.Time) error {
	var last []rolloutStatus
	mostUpdated := map[scenario.ObjectRef]int32{}
	lastUpdatedAt := map[scenario.ObjectRef]sim.Time{}
	start := r.Kernel.Now()
	changedAt, updatedAt := start, start // when a status last changed, and when a rollout last updated a further pod
	busyAt := start                      // when there was last a reason to wait
	for now := start; now.Sub(updatedAt) < maxRolloutStepDuration; {
		if now.Sub(start) >= maxRolloutDuration {
			r.rollouts.timedOut = map[scenario.ObjectRef]bool{}
			for _, s := range last {
				r.rollouts.timedOut[s.workload] = now.Sub(lastUpdatedAt[s.workload]) < maxRolloutStepDuration
			}
			return nil
		}
		now = now.Add(rolloutPollInterval)
		if err := r.runEventsUntil(now); err != nil {
			return err
		}
		_, statuses := r.incompleteRollouts()
		if !slices.Equal(statuses, last) {
			last = statuses
			changedAt = now
		}
		var allowed time.Duration
		for _, s := range statuses {
			// Allow twice minReadySeconds: a controller that checks a pod slightly too early may wait that long again.
			allowed = max(allowed, rolloutQuietPeriod+2*time.Duration(s.minReadySeconds)*time.Second)
			if s.isObserved && s.updated > mostUpdated[s.workload] {
				mostUpdated[s.workload] = s.updated
				lastUpdatedAt[s.workload] = now
				updatedAt = now
			}
		}
		if idle := now.Sub(changedAt); idle < allowed || idle < r.longestPodTransition(began) {
			busyAt = now
		} else if len(statuses) == 0 || now.Sub(busyAt) >= rolloutStatusDelay {
			return nil
		}
	}
	return nil
}

// longestPodTransition returns an upper bound on the time that pods need to finish starting or terminating. It considers only pods
// created or deleted at or after since, and returns 0 if there are none.
func (r *ScenarioRun) longestPodTransition(since time.Time) time.Duration {
	since = since.Truncate(time.Second) // Kubernetes timestamps have a precision of one second
	var longest time.Duration
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		switch {
		case pod.DeletionTimestamp != nil && len(pod.Finalizers) == 0 && !pod.DeletionTimestamp.Time.Before(since):
			longest = max(longest, rolloutQuietPeriod+time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0))*time.Second)
		case !pod.CreationTimestamp.Time.Before(since) && isStarting(pod):
			longest = max(longest, podsReadyTimeout+probeDelays(pod))
		}
	}
	return longest
}

// isStarting reports whether a pod is on its way to becoming ready: it has a node, and nothing has failed.
func isStarting(pod *corev1.Pod) bool {
	return pod.Spec.NodeName != "" && !hasEnded(pod) && !isPodReady(pod) && ContainerFailure(pod) == ""
}

// ContainerFailure returns the reason and message of the first container of a pod that is waiting because of an error, such as
// ImagePullBackOff. It returns "" if there is none.
func ContainerFailure(pod *corev1.Pod) string {
	for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if w := c.State.Waiting; w != nil && w.Reason != "ContainerCreating" && w.Reason != "PodInitializing" {
			return strings.TrimSuffix(w.Reason+": "+w.Message, ": ")
		}
	}
	return ""
}

// probeDelays returns an upper bound for the time that a healthy pod's probes keep it from being ready.
func probeDelays(pod *corev1.Pod) time.Duration {
	var seconds int64
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		for _, probe := range []*corev1.Probe{c.StartupProbe, c.ReadinessProbe} {
			if probe != nil {
				seconds += int64(probe.InitialDelaySeconds) + int64(probe.PeriodSeconds)*int64(probe.SuccessThreshold)
			}
		}
	}
	return time.Duration(min(seconds, int64(maxRolloutStepDuration/time.Second))) * time.Second
}

// findStuckRollouts returns the workloads that still have pods of an old template.
func (r *ScenarioRun) findStuckRollouts() []StuckRollout {
	var stuck []StuckRollout
	workloads, statuses := r.incompleteRollouts()
	for i, s := range statuses {
		if s.existing <= s.updated {
			continue
		}
		why := fmt.Sprintf("its rollout does not end, and the old template remains in %d of %d pods", s.existing-s.updated, s.existing)
		if r.rollouts.timedOut[s.workload] {
			why = fmt.Sprintf("its rollout has not ended after %s, which is as long as ksim waits; the old template remains in %d of %d pods",
				scenario.FormatDuration(maxRolloutDuration), s.existing-s.updated, s.existing)
		} else if cause := r.whyRolloutIsStuck(workloads[i]); cause != "" {
			why += ": " + cause
		}
		stuck = append(stuck, StuckRollout{Kind: s.workload.Resource.GVK.Kind, Namespace: s.workload.Namespace, Name: s.workload.Name, Why: why})
	}
	return stuck
}

// describeStuckRollouts returns a line for each stuck rollout, for StartWarnings.
func (r *ScenarioRun) describeStuckRollouts() []string {
	var lines []string
	for _, s := range r.rollouts.stuck {
		lines = append(lines, fmt.Sprintf("at 0:00, %s/%s/%s is not up to date: %s", strings.ToLower(s.Kind), s.Namespace, s.Name, s.Why))
	}
	return lines
}

// whyRolloutIsStuck says what keeps a workload from replacing its old pods, or returns "" if that is unknown.
func (r *ScenarioRun) whyRolloutIsStuck(workload api.Object) string {
	if why := cmp.Or(whyRolloutIsHeld(workload), creationError(workload, nil, nil)); why != "" {
		return why
	}
	var selector *metav1.LabelSelector
	switch w := workload.(type) {
	case *appsv1.Deployment:
		selector = w.Spec.Selector
	case *appsv1.StatefulSet:
		selector = w.Spec.Selector
	case *appsv1.DaemonSet:
		selector = w.Spec.Selector
	}
	return r.whyNewestPodIsUnready(workload.GetNamespace(), selector)
}

// whyRolloutIsHeld names the setting that tells a workload to keep its old pods, or returns "" if there is none.
func whyRolloutIsHeld(workload api.Object) string {
	const onDelete = "its update strategy is OnDelete"
	switch w := workload.(type) {
	case *appsv1.Deployment:
		if w.Spec.Paused {
			return "it is paused"
		}
	case *appsv1.StatefulSet:
		if w.Spec.UpdateStrategy.Type == appsv1.OnDeleteStatefulSetStrategyType {
			return onDelete
		}
		if rolling := w.Spec.UpdateStrategy.RollingUpdate; rolling != nil && ptr.Deref(rolling.Partition, 0) > 0 {
			return fmt.Sprintf("its update strategy has the partition %d", *rolling.Partition)
		}
	case *appsv1.DaemonSet:
		if w.Spec.UpdateStrategy.Type == appsv1.OnDeleteDaemonSetStrategyType {
			return onDelete
		}
	}
	return ""
}

// whyNewestPodIsUnready explains why the newest unready pod that matches the selector is not ready. It returns "" if all are ready.
func (r *ScenarioRun) whyNewestPodIsUnready(namespace string, selector *metav1.LabelSelector) string {
	selected, err := metav1.LabelSelectorAsSelector(selector)
	if err != nil {
		return "" // unreachable: the API server has validated the selector
	}
	var newest *corev1.Pod
	for _, obj := range r.actualClusterState.Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		isNewer := newest == nil || newest.CreationTimestamp.Before(&pod.CreationTimestamp)
		if pod.Namespace == namespace && isNewer && !isPodReady(pod) && selected.Matches(labels.Set(pod.Labels)) {
			newest = pod
		}
	}
	if newest == nil {
		return ""
	}
	return r.whyPodIsUnready(newest, r.latestWarnings())
}

// whyPodIsUnready explains why a pod is not ready. warnings is the result of latestWarnings.
func (r *ScenarioRun) whyPodIsUnready(pod *corev1.Pod, warnings map[types.UID]*corev1.Event) string {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse {
			return strings.TrimSuffix(ShortenUnschedulableMessage(c.Message), ".")
		}
	}
	if r.isOnStoppedMachine(pod) && !hasEnded(pod) {
		return "pod " + pod.Name + " is still on " + pod.Spec.NodeName + ", which is down"
	}
	if r.Scenario.Dump != nil && r.Scenario.Dump.PodFailure(pod) != "" {
		return "the dump shows a pod failing: " + r.Scenario.Dump.PodFailure(pod)
	}
	return cmp.Or(podFailureReason(pod, warnings), podWaitReason(pod))
}

func (r *ScenarioRun) isOnStoppedMachine(pod *corev1.Pod) bool {
	machine := r.Cluster.Machine(pod.Spec.NodeName)
	return machine != nil && !machine.Up()
}

// ShortenUnschedulableMessage shortens the scheduler's message about an unschedulable pod. It removes the final part, which reports the
// attempts to deallocate ResourceClaims and to preempt other pods.
func ShortenUnschedulableMessage(why string) string {
	why, _, _ = strings.Cut(why, " no new claims")
	why, _, _ = strings.Cut(why, " preemption:")
	return why
}
