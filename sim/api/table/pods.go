package table

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// podRowSummary summarizes a pod's containers for its table row (upstream's printPod, v1.36).
type podRowSummary struct {
	pod               *corev1.Pod
	reason            string
	ready, containers int
	restarts          int32
	lastRestart       metav1.Time
}

func podCells(pod *corev1.Pod, now time.Time, release *api.Release) []string {
	s := podRowSummaryOf(pod, release)
	restarts := strconv.Itoa(int(s.restarts))
	if s.restarts != 0 && !s.lastRestart.IsZero() && release.Printers.LastRestartAge {
		restarts = fmt.Sprintf("%d (%s ago)", s.restarts, formatAgeSince(s.lastRestart, now))
	}
	gates := "<none>"
	if all := pod.Spec.ReadinessGates; len(all) > 0 {
		open := 0
		for _, gate := range all {
			if hasCondition(pod, gate.ConditionType) {
				open++
			}
		}
		gates = fmt.Sprintf("%d/%d", open, len(all))
	}
	return []string{pod.Name, fmt.Sprintf("%d/%d", s.ready, s.containers), s.reason, restarts, age(pod, now),
		orNoneCell(pod.Status.PodIP), orNoneCell(pod.Spec.NodeName), orNoneCell(pod.Status.NominatedNodeName), gates}
}

var newestRelease = api.ReleaseOf(api.NewestMinor)

// PodStatus returns the STATUS column that kubectl shows for a pod in the newest release.
func PodStatus(pod *corev1.Pod) string { return podRowSummaryOf(pod, newestRelease).reason }

func hasCondition(pod *corev1.Pod, kind corev1.PodConditionType) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == kind && c.Status == corev1.ConditionTrue
	})
}

func podRowSummaryOf(pod *corev1.Pod, release *api.Release) *podRowSummary {
	s := &podRowSummary{pod: pod, reason: string(pod.Status.Phase), containers: len(pod.Spec.Containers)}
	if pod.Status.Reason != "" {
		s.reason = pod.Status.Reason
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && c.Reason == corev1.PodReasonSchedulingGated {
			s.reason = corev1.PodReasonSchedulingGated
		}
	}
	sidecars := map[string]bool{}
	for i := range pod.Spec.InitContainers {
		c := &pod.Spec.InitContainers[i]
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			sidecars[c.Name] = true
			s.containers++
		}
	}
	if initialized := s.scanInitContainers(sidecars); initialized || hasCondition(pod, corev1.PodInitialized) {
		s.restarts, s.lastRestart = 0, metav1.Time{}
		for i := range pod.Status.InitContainerStatuses {
			if c := &pod.Status.InitContainerStatuses[i]; sidecars[c.Name] {
				s.addRestarts(c)
			}
		}
		s.scanContainers()
	}
	ended := pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
	switch {
	case pod.DeletionTimestamp != nil && pod.Status.Reason == "NodeLost":
		s.reason = "Unknown"
	case pod.DeletionTimestamp != nil && (!ended || !release.Printers.TerminalPodStatus):
		s.reason = "Terminating"
	}
	return s
}

func (s *podRowSummary) addRestarts(c *corev1.ContainerStatus) {
	s.restarts += c.RestartCount
	if end := c.LastTerminationState.Terminated; end != nil && s.lastRestart.Before(&end.FinishedAt) {
		s.lastRestart = end.FinishedAt
	}
}

// scanInitContainers adds the init container statuses to s and reports whether initialization is complete.
func (s *podRowSummary) scanInitContainers(sidecars map[string]bool) bool {
	for i := range s.pod.Status.InitContainerStatuses {
		c := &s.pod.Status.InitContainerStatuses[i]
		s.addRestarts(c)
		ended, waiting := c.State.Terminated, c.State.Waiting
		switch {
		case ended != nil && ended.ExitCode == 0:
			continue
		case sidecars[c.Name] && c.Started != nil && *c.Started:
			if c.Ready {
				s.ready++
			}
			continue
		case ended != nil:
			s.reason = "Init:" + terminationReason(ended)
		case waiting != nil && waiting.Reason != "" && waiting.Reason != "PodInitializing":
			s.reason = "Init:" + waiting.Reason
		default:
			s.reason = fmt.Sprintf("Init:%d/%d", i, len(s.pod.Spec.InitContainers))
		}
		return false
	}
	return true
}

func terminationReason(end *corev1.ContainerStateTerminated) string {
	switch {
	case end.Reason != "":
		return end.Reason
	case end.Signal != 0:
		return fmt.Sprintf("Signal:%d", end.Signal)
	}
	return fmt.Sprintf("ExitCode:%d", end.ExitCode)
}

func (s *podRowSummary) scanContainers() {
	running, failure := false, ""
	for i := len(s.pod.Status.ContainerStatuses) - 1; i >= 0; i-- {
		c := &s.pod.Status.ContainerStatuses[i]
		s.addRestarts(c)
		switch {
		case c.State.Waiting != nil && c.State.Waiting.Reason != "":
			s.reason = c.State.Waiting.Reason
		case c.State.Terminated != nil:
			s.reason = terminationReason(c.State.Terminated)
			if c.State.Terminated.ExitCode != 0 {
				failure = s.reason
			}
		case c.Ready && c.State.Running != nil:
			running = true
			s.ready++
		}
	}
	if s.reason != "Completed" {
		return
	}
	switch { // the pod is not Completed if other containers are still running or have failed
	case running && hasCondition(s.pod, corev1.PodReady):
		s.reason = "Running"
	case failure != "":
		s.reason = failure
	case running:
		s.reason = "NotReady"
	}
}
