package kubectl

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// Models which pods kubectl drain removes (pkg/drain/filters.go, v0.36, with the messages of releases since v1.11).

// podDrainVerdict is the drain filters' decision about one pod.
type podDrainVerdict struct {
	pod            *corev1.Pod
	podDisplayName string // the pod's name as shown in messages
	remove         bool
	refusal        string // if not empty, the reason that blocks draining the whole node
	warnings       []string
}

func (v *podDrainVerdict) refuse(why string) { v.remove, v.refusal = false, why }

func (v *podDrainVerdict) warn(text string) { v.warnings = append(v.warnings, text) }

type podDrainVerdicts []podDrainVerdict

// podsToRemove returns the pods that are to be evicted or deleted.
func (list podDrainVerdicts) podsToRemove() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, j := range list {
		if j.remove {
			pods = append(pods, j.pod)
		}
	}
	return pods
}

func (list podDrainVerdicts) refusals() []string {
	return list.groupByMessage(func(j *podDrainVerdict) []string {
		if j.refusal == "" {
			return nil
		}
		return []string{j.refusal}
	})
}

func (list podDrainVerdicts) warnings() []string {
	return list.groupByMessage(func(j *podDrainVerdict) []string { return j.warnings })
}

// groupByMessage groups pods by message, formatted as "TEXT: POD, POD". The real kubectl prints the messages in random
// map order.
func (list podDrainVerdicts) groupByMessage(messagesOf func(*podDrainVerdict) []string) []string {
	var texts []string
	pods := map[string][]string{}
	for i := range list {
		for _, text := range messagesOf(&list[i]) {
			if !slices.Contains(texts, text) {
				texts = append(texts, text)
			}
			pods[text] = append(pods[text], list[i].podDisplayName)
		}
	}
	for i, text := range texts {
		texts[i] = text + ": " + strings.Join(pods[text], ", ")
	}
	return texts
}

// applyFilters runs the drain filters in order until one keeps the pod. Since v1.14, only the last filter's warning is
// retained.
func (d *drainer) applyFilters(pod *corev1.Pod) podDrainVerdict {
	j := podDrainVerdict{pod: pod, podDisplayName: pod.Namespace + "/" + pod.Name, remove: true}
	if d.Drain.LegacyFilterMessages {
		j.podDisplayName = pod.Name
	}
	filters := [...]func(*corev1.Pod, *podDrainVerdict){d.skipDeletedFilter, d.daemonSetFilter, mirrorPodFilter, d.localStorageFilter, d.unreplicatedFilter}
	for _, filter := range filters {
		if d.Drain.KeepsLastWarningOnly {
			j.warnings = nil
		}
		filter(pod, &j)
		if !j.remove {
			break
		}
	}
	if j.refusal != "" {
		// kubectl reports only one missing flag per pod. Run this filter anyway, so that missingFlagAdvice can list all of them.
		d.unreplicatedFilter(pod, &podDrainVerdict{})
	}
	return j
}

func (d *drainer) skipDeletedFilter(pod *corev1.Pod, j *podDrainVerdict) {
	if d.shouldSkip(pod) {
		j.remove = false
	}
}

// shouldSkip reports whether a pod has been terminating for longer than --skip-wait-for-delete-timeout.
func (d *drainer) shouldSkip(pod *corev1.Pod) bool {
	if d.skipWaitTimeout == 0 || pod.DeletionTimestamp == nil {
		return false
	}
	since := d.Env.Machine.Clock().Now().Sub(pod.DeletionTimestamp.Time)
	return since.Truncate(1e9) > d.skipWaitTimeout // kubectl compares whole seconds
}

func (d *drainer) daemonSetFilter(pod *corev1.Pod, j *podDrainVerdict) {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || owner.Kind != "DaemonSet" || d.Drain.ChecksDaemonSetAPIVersion && owner.APIVersion != "apps/v1" ||
		isPodFinished(pod) {
		return
	}
	_, err := d.sendRequest(&api.Request{Verb: api.Get, Resource: api.DaemonSets, Namespace: pod.Namespace, Name: owner.Name})
	switch {
	case api.IsNotFound(err) && d.boolFlag("force"):
		j.warn(err.Error())
	case err != nil:
		j.refuse(err.Error())
	case !d.boolFlag("ignore-daemonsets"):
		d.refuseForMissingFlag("--ignore-daemonsets", j, d.useLegacyCapitalization("DaemonSet-managed Pods"), "ignore")
	default:
		j.remove = false
		j.warn(d.useLegacyCapitalization("ignoring DaemonSet-managed Pods"))
	}
}

func mirrorPodFilter(pod *corev1.Pod, j *podDrainVerdict) {
	if _, found := pod.Annotations[corev1.MirrorPodAnnotationKey]; found {
		j.remove = false
	}
}

func (d *drainer) localStorageFilter(pod *corev1.Pod, j *podDrainVerdict) {
	local := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil })
	switch {
	case !local || isPodFinished(pod):
	case d.deleteLocalData:
		j.warn(d.useLegacyCapitalization("deleting Pods with local storage"))
	case d.Drain.DeleteEmptyDirData:
		d.refuseForMissingFlag("--delete-emptydir-data", j, "Pods with local storage", "override")
	default:
		d.refuseForMissingFlag("--delete-local-data", j, d.useLegacyCapitalization("Pods with local storage"), "override")
	}
}

func (d *drainer) unreplicatedFilter(pod *corev1.Pod, j *podDrainVerdict) {
	if metav1.GetControllerOf(pod) != nil || isPodFinished(pod) || d.proc.Kernel().Broken("drain refusal") {
		return
	}
	if d.boolFlag("force") {
		text := "deleting Pods that declare no controller"
		if d.Drain.WarningListsControllers {
			text = d.useLegacyCapitalization("deleting Pods not managed by ReplicationController, ReplicaSet, Job, DaemonSet or StatefulSet")
		}
		j.warn(text)
		return
	}
	d.refuseForMissingFlag("--force", j, d.useLegacyCapitalization(d.Drain.UnmanagedPodsMessage), "override")
}

// refuseForMissingFlag refuses to remove a pod because a flag is missing, and records the flag for missingFlagAdvice.
func (d *drainer) refuseForMissingFlag(flag string, j *podDrainVerdict, pods, verb string) {
	j.refuse(pods + " (use " + flag + " to " + verb + ")")
	if !slices.Contains(d.missingFlags, flag) {
		d.missingFlags = append(d.missingFlags, flag)
	}
}

// useLegacyCapitalization rewrites a message with the capitalization that kubectl used up to v1.13, if this release is that
// old.
func (d *drainer) useLegacyCapitalization(text string) string {
	if !d.Drain.LegacyFilterMessages {
		return text
	}
	text = strings.Replace(text, "Pods", "pods", 1)
	if strings.HasPrefix(text, "ignoring") || strings.HasPrefix(text, "deleting") {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}

// isPodFinished reports whether a pod has succeeded or failed. Such a pod can always be removed.
func isPodFinished(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}
