package controllers

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// ReadyInDumpAnnotation marks an outdated pod of a DaemonSet or StatefulSet that was Ready in the real cluster. Its containers have to
// start again in the copy. A rolling update waits for that, because it would otherwise replace all such pods at once, as unavailable.
// The value is the revision hash that was being rolled out. Later rollouts do not wait.
const ReadyInDumpAnnotation = "dump.ksim.dev/was-ready"

// isStartingFromDump reports whether a pod has ReadyInDumpAnnotation for the given revision hash, and has neither become Ready nor
// failed in the copy. pod may be nil.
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
