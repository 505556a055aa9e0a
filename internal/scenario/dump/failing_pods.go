package dump

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// failureAnnotation says why the dump shows a pod failing.
	failureAnnotation = "dump.ksim.dev/failing"
	// failingReadinessGate is a condition that never becomes true. It keeps a failing pod unready, whatever its containers do.
	failingReadinessGate corev1.PodConditionType = "dump.ksim.dev/ready-in-the-dump"
	// containerAnnotationPrefix is followed by a container's name. The annotation says how that container behaves.
	containerAnnotationPrefix = "container.ksim.dev/"

	// maxPodStartupTime is how long a pod may be unready and still count as starting. A heuristic: it is the default of a
	// Deployment's progressDeadlineSeconds.
	maxPodStartupTime = 10 * time.Minute
	// minCrashLoopRestarts is the restart count at which an unready container counts as crashing, even if the dump was taken between two
	// back-offs. A heuristic: containers often restart once or twice while waiting for their dependencies.
	minCrashLoopRestarts = 3
)

// The reasons for which a kubelet makes a container wait after an error (pkg/kubelet/images/types.go and
// pkg/kubelet/kuberuntime/kuberuntime_container.go, v1.36).
var (
	imageErrors = []string{"ImagePullBackOff", "ErrImagePull", "ErrImageNeverPull", "InvalidImageName", "ImageInspectError"}
	startErrors = []string{"CreateContainerConfigError", "CreateContainerError", "RunContainerError", "PostStartHookError"}
)

// PodFailure returns why the dump shows a pod failing, such as "container web is in CrashLoopBackOff", or "" if it does
// not. The pod may also come from the running simulation, in which a failing pod never becomes ready.
func (d *Dump) PodFailure(pod *corev1.Pod) string { return pod.Annotations[failureAnnotation] }

// IsFailingOnReadyNode reports whether the dump shows a pod failing although its node is Ready.
func (d *Dump) IsFailingOnReadyNode(pod *corev1.Pod) bool {
	return d.PodFailure(pod) != "" && !d.lostNodes[pod.Spec.NodeName] && !d.isNodeNotReady(pod.Spec.NodeName)
}

// preservePodFailure makes a pod that is unready in the dump stay unready in the simulation, unless the pod is merely starting.
// It reports whether the pod will stay unready.
func (d *Dump) preservePodFailure(pod *corev1.Pod) bool {
	why := d.whyUnreadyPodIsFailing(pod)
	failsInSameWay := false
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		failure, behavior := containerFailure(&status)
		if failure == "" {
			continue
		}
		why = "container " + status.Name + " " + failure
		if behavior != "" {
			metav1.SetMetaDataAnnotation(&pod.ObjectMeta, containerAnnotationPrefix+status.Name, behavior)
			failsInSameWay = true
		}
		break
	}
	if why == "" {
		return false
	}
	// The pod must stay Pending, because a PDB never protects a Pending pod. A failing image pull keeps it in that phase, whatever
	// the real reason was.
	if !failsInSameWay && pod.Status.Phase == corev1.PodPending && len(pod.Spec.Containers) > 0 {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, containerAnnotationPrefix+pod.Spec.Containers[0].Name, "pulls=fail")
	}
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, failureAnnotation, why)
	pod.Spec.ReadinessGates = append(pod.Spec.ReadinessGates, corev1.PodReadinessGate{ConditionType: failingReadinessGate})
	return true
}

// markOnLostNode marks a pod on a lost node as unready, as the node lifecycle controller does. No kubelet will update its status again.
func markOnLostNode(pod *corev1.Pod) {
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, failureAnnotation, "its node "+pod.Spec.NodeName+" is already lost")
	if ready := podCondition(pod, corev1.PodReady); ready != nil {
		ready.Status = corev1.ConditionFalse
	}
}

// containerFailure says how a container fails, or returns "" if it does not. behavior is the value of the annotation
// that makes a simulated container fail in the same way, if there is one.
func containerFailure(status *corev1.ContainerStatus) (failure, behavior string) {
	const crashes = "runs=1s exits=1"
	reason := ""
	if status.State.Waiting != nil {
		reason = status.State.Waiting.Reason
	}
	switch {
	case reason == "CrashLoopBackOff":
		return "is in " + reason, crashes
	case slices.Contains(imageErrors, reason):
		return "is in " + reason, "pulls=fail"
	case slices.Contains(startErrors, reason):
		return "is in " + reason, ""
	case status.RestartCount >= minCrashLoopRestarts && status.State.Terminated != nil && status.State.Terminated.ExitCode != 0:
		return fmt.Sprintf("has crashed %d times", status.RestartCount+1), crashes
	}
	return "", ""
}

// whyUnreadyPodIsFailing returns why an unready pod counts as failing, or "" if it may just be starting. It does not look at
// errors of the pod's containers; containerFailure does that.
func (d *Dump) whyUnreadyPodIsFailing(pod *corev1.Pod) string {
	ready := podCondition(pod, corev1.PodReady)
	switch {
	case ready == nil:
		return ""
	case d.isNodeNotReady(pod.Spec.NodeName):
		return "its node " + pod.Spec.NodeName + " is not Ready"
	case ready.LastTransitionTime.IsZero() && pod.Status.Phase == corev1.PodRunning:
		return "it is running but not Ready"
	case !ready.LastTransitionTime.IsZero() && d.takenAt.Sub(ready.LastTransitionTime.Time) > maxPodStartupTime:
		return fmt.Sprintf("it has not been Ready for more than %.0f minutes", maxPodStartupTime.Minutes())
	}
	return ""
}

// podCondition returns a pod's condition of the given type, or nil if it has none.
func podCondition(pod *corev1.Pod, kind corev1.PodConditionType) *corev1.PodCondition {
	for i := range pod.Status.Conditions {
		if pod.Status.Conditions[i].Type == kind {
			return &pod.Status.Conditions[i]
		}
	}
	return nil
}

// latestTimestamp returns the latest time at which an object was created or a kubelet reported a status. It ignores the reports of
// nodes whose clocks are ahead.
func (s *objectStore) latestTimestamp() time.Time {
	var latest time.Time
	hasFastClock := s.nodesWithFastClocks()
	note := func(at metav1.Time, reportingNode string) {
		if at.After(latest) && !hasFastClock[reportingNode] {
			latest = at.Time
		}
	}
	for _, obj := range s.all {
		note(obj.GetCreationTimestamp(), "")
		switch o := obj.(type) {
		case *corev1.Node:
			for _, c := range o.Status.Conditions {
				note(c.LastHeartbeatTime, o.Name)
			}
		case *corev1.Pod:
			for _, c := range o.Status.Conditions {
				note(c.LastTransitionTime, o.Spec.NodeName)
			}
		}
	}
	return latest
}
