package whatif

import (
	"cmp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// The reasons why a workload need not stay available.
const (
	idleReasonRunsToCompletion = "it runs to completion"
	idleReasonBeingDeleted     = "it is being deleted"
	idleReasonScaledToZero     = "it is scaled to zero"
	idleReasonMatchesNoNode    = "it is meant for no node of this cluster"
)

// classify decides whether a workload's availability can be measured in the simulation, and how many pods to expect.
func (v *inventory) classify(c *workloadCandidate) {
	c.Replicas -= v.countEndedPods(c)
	c.Wanted = min(v.byName[c.Name].minReadyPods, c.Replicas)
	switch {
	case hasKind(c.Name, "pod") && slices.ContainsFunc(c.pods(), dump.IsOpenShiftGuard):
		c.whyNotExamined = "OpenShift's guard pods serve no traffic: they exist only to be counted by a PDB"
		c.needNotStayAvailable = true
	case c.whyNotExamined != "":
	case c.Replicas == 0:
		c.whyNotExamined, c.needNotStayAvailable = v.whyNoReplicas(c)
	case v.unexplainedPodRefusal(c) != "":
		c.whyNotExamined = "the real cluster refuses its new pods, and the copy would not: " + v.unexplainedPodRefusal(c)
	case c.Wanted == 0:
		c.whyNotExamined = "no pod is ready, even without a loss: " + v.whyPodsAreMissing(c)
	default:
		if why := v.whyRolloutIsStuck(c); why != "" {
			c.whyNotExamined = why
		} else if c.Wanted < c.Replicas && v.losesPodsToRollout(c) {
			c.whyNotExamined = "its rollout is still in progress, and takes pods away even without a loss"
		} else if c.Wanted < c.Replicas {
			c.Missing = v.whyPodsAreMissing(c)
			if stats := v.byName[c.Name]; !stats.hasLostPod {
				c.Regained = min(stats.readyPods, c.Replicas) - c.Wanted
			}
		}
	}
}

// unexplainedPodRefusal returns the error with which the real cluster rejects a workload's new pods, if the cause is not in the dump and
// the simulated cluster therefore admits them. Otherwise it returns "".
func (v *inventory) unexplainedPodRefusal(c *workloadCandidate) string {
	if v.dump == nil {
		return ""
	}
	for _, part := range c.Parts {
		if message := v.dump.UnexplainedPodRefusal(part); message != "" {
			return message
		}
	}
	return ""
}

// losesPodsToRollout reports whether a workload is in a rollout, and later loses an old pod that is ready when a disruption would start.
func (v *inventory) losesPodsToRollout(c *workloadCandidate) bool {
	for _, part := range c.parts {
		revision := v.newestRevision(part)
		isReplaced := func(pod *corev1.Pod) bool {
			return isServing(pod) && api.RevisionOfPod(pod) != revision && v.podsAtEnd[pod.UID] == nil
		}
		if revision != "" && replacesOldPods(part.object) && slices.ContainsFunc(part.pods, isReplaced) {
			return true
		}
	}
	return false
}

// replacesOldPods reports whether a controller replaces the pods of an old template by itself.
func replacesOldPods(controller api.Object) bool {
	switch c := controller.(type) {
	case *appsv1.Deployment:
		return !c.Spec.Paused
	case *appsv1.StatefulSet:
		return c.Spec.UpdateStrategy.Type != appsv1.OnDeleteStatefulSetStrategyType
	case *appsv1.DaemonSet:
		return c.Spec.UpdateStrategy.Type != appsv1.OnDeleteDaemonSetStrategyType
	}
	return false
}

// whyRolloutIsStuck explains why a workload still runs an old pod template, or returns "" if it does not. Such a workload is not
// examined, because results for the old pods would say nothing about the new template. A rollout that was half done in the dump, with
// some new pods ready, does not count as stuck: it is the real state of the cluster.
func (v *inventory) whyRolloutIsStuck(c *workloadCandidate) string {
	for _, stuck := range v.run.StuckRollouts() {
		if slices.Contains(c.Parts, workloadName(stuck.Kind, stuck.Namespace, stuck.Name)) {
			return stuck.Why
		}
	}
	if why := v.whyNewPodsNeverRan(c); why != "" {
		return "its rollout is stuck, so its new pods never ran: " + why
	}
	return ""
}

// countEndedPods counts a workload's standalone pods that are being deleted, or have terminated and do not have restartPolicy Always. Pods
// on nodes that were already lost in the dump do not count.
func (v *inventory) countEndedPods(c *workloadCandidate) int {
	ended := 0
	for _, part := range c.parts {
		if pod, standalone := part.object.(*corev1.Pod); standalone {
			pod = v.latestVersionOf(pod)
			if isOnLostNode(pod, v.dump) {
				continue
			}
			if pod.DeletionTimestamp != nil || hasEnded(pod) && pod.Spec.RestartPolicy != corev1.RestartPolicyAlways {
				ended++
			}
		}
	}
	return ended
}

// isOnLostNode reports whether a pod's node was already lost when the dump was taken. d may be nil.
func isOnLostNode(pod *corev1.Pod, d *dump.Dump) bool {
	return d != nil && d.IsAlreadyLost(pod.Spec.NodeName)
}

func hasEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// latestVersionOf returns a pod as it is now, or as it was if it no longer exists.
func (v *inventory) latestVersionOf(pod *corev1.Pod) *corev1.Pod {
	return cmp.Or(v.podsAtEnd[pod.UID], pod)
}

// whyNoReplicas explains why a workload's desired number of pods is zero. idle reports whether the workload is known to need no pods. For a
// DaemonSet that matches no simulated node, that is known only if the nodes and the DaemonSet come from a real cluster.
func (v *inventory) whyNoReplicas(c *workloadCandidate) (why string, idle bool) {
	pod, isPod := c.parts[0].object.(*corev1.Pod)
	switch first := c.parts[0].name; {
	case isPod && v.latestVersionOf(pod).DeletionTimestamp != nil:
		return idleReasonBeingDeleted, true
	case hasKind(first, "pod"):
		return idleReasonRunsToCompletion, true
	case !hasKind(first, "daemonset"):
		return idleReasonScaledToZero, true
	case v.dump != nil && v.dump.Pods > 0 && !v.isInManifests(first):
		return idleReasonMatchesNoNode, true
	}
	return "no node matches its node selector, affinity and tolerations", false
}

func (v *inventory) isInManifests(name string) bool {
	return slices.ContainsFunc(v.manifests, func(o scenario.ManifestObject) bool { return workloadName(o.Kind, o.Namespace, o.Name) == name })
}

// whyPodsAreMissing explains why a workload has fewer ready pods than replicas before any failure is injected.
func (v *inventory) whyPodsAreMissing(c *workloadCandidate) string {
	pods := slices.DeleteFunc(c.pods(), hasCompleted)
	if why := v.whyNotReady(pods); why != "" {
		return why
	}
	if len(pods) >= c.Replicas {
		return "its pods become unready at times"
	}
	return cmp.Or(v.whyCreationFails(c), v.whyTerminatingPodIsAwaited(c), "its controller has not created all pods")
}

// whyTerminatingPodIsAwaited names a Terminating pod that a StatefulSet or DaemonSet of the workload cannot replace yet. It returns ""
// if there is none.
func (v *inventory) whyTerminatingPodIsAwaited(c *workloadCandidate) string {
	for _, pod := range listObjects[*corev1.Pod](v.clusterState, api.Pods) {
		part := v.controllerOf(pod)
		if pod.DeletionTimestamp == nil || !hasKind(part, "statefulset", "daemonset") || !slices.Contains(c.Parts, part) {
			continue
		}
		if isOnLostNode(pod, v.dump) {
			return "its pod " + pod.Name + " stays Terminating, because the node " + pod.Spec.NodeName + " is already lost"
		}
		return "its pod " + pod.Name + " is Terminating, and is replaced only when it has gone"
	}
	return ""
}

// whyNotReady finds the first of the given pods that is not ready at the start or at the end of the run, and explains why. A failure
// that is visible in the dump takes precedence. It returns "" if all pods are ready.
func (v *inventory) whyNotReady(pods []*corev1.Pod) string {
	if v.dump != nil {
		for _, pod := range pods {
			if why := v.dump.PodFailure(pod); why != "" {
				return "the dump shows it failing: " + why
			}
		}
	}
	for _, pod := range pods {
		switch latest := v.latestVersionOf(pod); {
		case runner.BlockingReadinessGate(latest) != "":
			return "it waits for its readiness gate " + runner.BlockingReadinessGate(latest)
		case !isServing(latest):
			return runner.ShortenUnschedulableMessage(v.whyNotServing(latest))
		case !isServing(pod):
			return "on " + latest.Spec.NodeName + ", not ready yet when the losses begin"
		}
	}
	return ""
}

// whyCreationFails returns the error with which the API server refuses a workload's pods, or "" if there is none.
func (v *inventory) whyCreationFails(c *workloadCandidate) string {
	for _, set := range listObjects[*appsv1.ReplicaSet](v.clusterState, api.ReplicaSets) {
		if missing, why := rejectedReplicas(set); missing > 0 && slices.Contains(c.Parts, controllerOfReplicaSet(set)) {
			return why
		}
	}
	for _, event := range listObjects[*corev1.Event](v.clusterState, api.Events) {
		about := event.InvolvedObject
		if event.Reason == "FailedCreate" && slices.Contains(c.Parts, workloadName(about.Kind, about.Namespace, about.Name)) {
			return event.Message
		}
	}
	return ""
}

// whyNewPodsNeverRan explains why no pod of a controller's newest revision is ready while older pods exist. It returns "" if that
// is not the case.
func (v *inventory) whyNewPodsNeverRan(c *workloadCandidate) string {
	for _, part := range c.parts {
		revision := v.newestRevision(part)
		isOld := func(pod *corev1.Pod) bool { return api.RevisionOfPod(pod) != revision }
		if revision == "" || !slices.ContainsFunc(part.pods, isOld) {
			continue
		}
		updated := slices.DeleteFunc(slices.Clone(part.pods), isOld)
		if slices.ContainsFunc(updated, v.staysReady) {
			continue
		}
		if len(updated) > 0 {
			return cmp.Or(v.whyNotReady(updated), "they do not stay ready")
		}
		if why := v.whyCreationFails(c); why != "" {
			return why
		}
	}
	return ""
}

// staysReady reports whether a pod is serving at the start of the run and at its end, and has not restarted in between.
func (v *inventory) staysReady(pod *corev1.Pod) bool {
	latest := v.latestVersionOf(pod)
	return isServing(pod) && isServing(latest) && countRestarts(latest) == countRestarts(pod)
}

func countRestarts(pod *corev1.Pod) int32 {
	var restarts int32
	for _, s := range pod.Status.ContainerStatuses {
		restarts += s.RestartCount
	}
	return restarts
}

// newestRevision returns the revision hash that the pods of a controller's current template have as a label, or "" if it is unknown.
func (v *inventory) newestRevision(part *controllerWithPods) string {
	switch controller := part.object.(type) {
	case *appsv1.StatefulSet:
		return controller.Status.UpdateRevision
	case *appsv1.DaemonSet:
		return api.ComputeHash(&controller.Spec.Template, controller.Status.CollisionCount)
	case *appsv1.Deployment:
		const revision = "deployment.kubernetes.io/revision"
		for _, set := range v.clusterState.Objects(api.ReplicaSets) {
			if metav1.IsControlledBy(set, controller) && set.GetAnnotations()[revision] == controller.Annotations[revision] {
				return set.GetLabels()[appsv1.DefaultDeploymentUniqueLabelKey]
			}
		}
	}
	return ""
}

// jobs lists the CronJobs, and the Jobs that no CronJob owns.
func (v *inventory) jobs() []NotExamined {
	all := []NotExamined{}
	for _, obj := range slices.Concat(v.clusterState.Objects(api.CronJobs), v.clusterState.Objects(api.Jobs)) {
		if owner := metav1.GetControllerOfNoCopy(obj); owner == nil || owner.Kind != "CronJob" {
			all = append(all, NotExamined{nameOfObject(obj), idleReasonRunsToCompletion})
		}
	}
	for _, obj := range v.manifests { // Check the manifests too, because a finished Job may have been deleted from the cluster.
		job := NotExamined{workloadName(obj.Kind, obj.Namespace, obj.Name), idleReasonRunsToCompletion}
		if _, isJob := obj.Object.(*batchv1.Job); isJob && !slices.Contains(all, job) {
			all = append(all, job)
		}
	}
	return all
}

// findAbsentWorkloads marks workloads from the dump or the manifests as not examined if they cannot be simulated as specified, or are
// missing from the simulated cluster.
func (v *inventory) findAbsentWorkloads() {
	const podIsRemoved = "it is evicted, preempted or deleted in the copy even without a loss"
	if v.copy == nil {
		return
	}
	for _, obj := range v.manifests {
		name := workloadName(obj.Kind, obj.Namespace, obj.Name)
		if obj.WhyNotSimulated != "" {
			v.markAbsent(name, obj.WhyNotSimulated)
		} else if _, isPod := obj.Object.(*corev1.Pod); isPod && v.byController[name] == nil && obj.Previous == nil {
			v.markAbsent(name, podIsRemoved)
		}
	}
	for _, obj := range v.copy.Workloads() {
		// ReplicaSets are exempt: one that a Deployment has adopted is no longer listed under its own name.
		if name := nameOfObject(obj); v.byController[name] == nil && !hasKind(name, "replicaset") {
			v.markAbsent(name, "it does not exist in the copy")
		}
	}
	if v.dump == nil {
		return
	}
	for _, w := range v.dump.OmittedWorkloads {
		v.markAbsent(w.Name, "it is left out of the copy: "+w.Why)
	}
	exists := map[api.Key]bool{}
	for _, pod := range v.podsAtStart { // any order: the keys are collected in a set
		exists[api.KeyOf(pod)] = true
	}
	for _, pod := range v.dump.StandalonePods() {
		if !exists[api.KeyOf(pod)] {
			v.markAbsent(nameOfObject(pod), podIsRemoved)
		}
	}
}

// markAbsent records why a workload is not examined. That applies even if an older version of the workload is running.
func (v *inventory) markAbsent(name, why string) {
	for _, c := range v.candidates {
		if c.Name == name {
			c.whyNotExamined = why
			return
		}
	}
	v.absentWorkloads = append(v.absentWorkloads, NotExamined{name, why})
}
