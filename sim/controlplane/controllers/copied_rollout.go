package controllers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// ReadyInDumpAnnotation marks an outdated DaemonSet or StatefulSet pod that was Ready when the real cluster was dumped. Its containers have
// to start again in the simulated copy. A rolling update waits for them, because it would otherwise treat all such pods as unavailable and
// replace them at once. The value is the revision hash that was being rolled out. Later rollouts do not wait.
const ReadyInDumpAnnotation = "dump.ksim.dev/was-ready"

// isStartingFromDump reports whether a pod has ReadyInDumpAnnotation for the given revision hash, and has neither become Ready nor failed
// since it was loaded from the cluster dump. pod may be nil.
func isStartingFromDump(pod *corev1.Pod, hash string) bool {
	if pod == nil || pod.Annotations[ReadyInDumpAnnotation] != hash || isPodReady(pod) || !isPodActive(pod) {
		return false
	}
	ready := podCondition(pod, corev1.PodReady)
	hasRunBefore := func(c corev1.ContainerStatus) bool {
		becameUnready := ready != nil && c.State.Running != nil && ready.LastTransitionTime.After(c.State.Running.StartedAt.Time)
		return becameUnready || c.RestartCount > 0 || c.State.Terminated != nil || c.LastTerminationState.Terminated != nil
	}
	return !slices.ContainsFunc(pod.Status.ContainerStatuses, hasRunBefore)
}
