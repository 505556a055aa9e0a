package kubectl

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// Models which pods kubectl drain removes (pkg/drain/filters.go, v0.36, with the messages of releases since v1.11).

// podVerdict is the drain filters' decision about one pod.
type judgement struct {
	pod      *corev1.Pod
	name     string // the pod's name as shown in messages
	leaves   bool
	refusal  string // if not empty, the reason that blocks draining the whole node
	warnings []string
}

func (j *judgement) refuse(why string) { j.leaves, j.refusal = false, why }

func (j *judgement) warn(text string) { j.warnings = append(j.warnings, text) }

type judgements []judgement

// podsToRemove returns the pods that are to be evicted or deleted.
func (list judgements) leaving() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, j := range list {
		if j.leaves {
			pods = append(pods, j.pod)
		}
	}
	return pods
}

func (list judgements) refusals() []string {
	return list.gather(func(j *judgement) []string {
		if j.refusal == "" {
			return nil
		}
		return []string{j.refusal}
	})
}

func (list judgements) warnings() []string {
	return list.gather(func(j *judgement) []string { return j.warnings })
}

// groupByMessage groups pods by message, formatted as "TEXT: POD, POD". The real kubectl prints the messages in random
// map order.
func (list judgements) gather(said func(*judgement) []string) []string {
	var texts []string
	pods := map[string][]string{}
	for i := range list {
		for _, text := range said(&list[i]) {
			if !slices.Contains(texts, text) {
				texts = append(texts, text)
			}
			pods[text] = append(pods[text], list[i].name)
		}
	}
	for i, text := range texts {
		texts[i] = text + ": " + strings.Join(pods[text], ", ")
	}
	return texts
}

// applyFilters runs the drain filters in order until one keeps the pod. Since v1.14, only the last filter's warning is
// retained.
func (d *drainer) judge(pod *corev1.Pod) judgement {
	j := judgement{pod: pod, name: pod.Namespace + "/" + pod.Name, leaves: true}
	if d.Minor < 14 {
		j.name = pod.Name
	}
	filters := [...]func(*corev1.Pod, *judgement){d.longDeleted, d.ofDaemonSet, mirror, d.withLocalStorage, d.unmanaged}
	for _, filter := range filters {
		if d.Minor >= 14 {
			j.warnings = nil
		}
		filter(pod, &j)
		if !j.leaves {
			break
		}
	}
	if j.refusal != "" {
		// kubectl names only one missing flag per pod, but the advice needs all of them.
		d.unmanaged(pod, &judgement{})
	}
	return j
}

func (d *drainer) longDeleted(pod *corev1.Pod, j *judgement) {
	if d.skips(pod) {
		j.leaves = false
	}
}

// shouldSkip reports whether a pod has been terminating for longer than --skip-wait-for-delete-timeout.
func (d *drainer) skips(pod *corev1.Pod) bool {
	if d.skipAfter == 0 || pod.DeletionTimestamp == nil {
		return false
	}
	since := d.Env.Machine.Clock().Now().Sub(pod.DeletionTimestamp.Time)
	return since.Truncate(1e9) > d.skipAfter // kubectl compares whole seconds
}

func (d *drainer) ofDaemonSet(pod *corev1.Pod, j *judgement) {
	owner := metav1.GetControllerOf(pod)
	if owner == nil || owner.Kind != "DaemonSet" || d.Minor >= 24 && owner.APIVersion != "apps/v1" || finished(pod) {
		return
	}
	_, err := d.do(&api.Request{Verb: api.Get, Resource: api.DaemonSets, Namespace: pod.Namespace, Name: owner.Name})
	switch {
	case api.IsNotFound(err) && d.is("force"):
		j.warn(err.Error())
	case err != nil:
		j.refuse(err.Error())
	case !d.is("ignore-daemonsets"):
		d.refuseWithout("--ignore-daemonsets", j, d.old("DaemonSet-managed Pods"), "ignore")
	default:
		j.leaves = false
		j.warn(d.old("ignoring DaemonSet-managed Pods"))
	}
}

func mirror(pod *corev1.Pod, j *judgement) {
	if _, found := pod.Annotations[corev1.MirrorPodAnnotationKey]; found {
		j.leaves = false
	}
}

func (d *drainer) withLocalStorage(pod *corev1.Pod, j *judgement) {
	local := slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil })
	switch {
	case !local || finished(pod):
	case d.deleteLocalData:
		j.warn(d.old("deleting Pods with local storage"))
	case d.DeleteEmptyDirData:
		d.refuseWithout("--delete-emptydir-data", j, "Pods with local storage", "override")
	default:
		d.refuseWithout("--delete-local-data", j, d.old("Pods with local storage"), "override")
	}
}

func (d *drainer) unmanaged(pod *corev1.Pod, j *judgement) {
	if metav1.GetControllerOf(pod) != nil || finished(pod) || d.proc.Kernel().Broken("drain refusal") {
		return
	}
	if d.is("force") {
		text := "deleting Pods that declare no controller"
		if d.Minor < 24 {
			text = d.old("deleting Pods not managed by ReplicationController, ReplicaSet, Job, DaemonSet or StatefulSet")
		}
		j.warn(text)
		return
	}
	var text string
	switch {
	case d.Minor >= 36:
		text = "Pods that declare no controller"
	case d.Minor >= 30:
		text = "cannot delete Pods that declare no controller"
	case d.Minor >= 24:
		text = "Pods declare no controller"
	default:
		text = d.old("Pods not managed by ReplicationController, ReplicaSet, Job, DaemonSet or StatefulSet")
	}
	d.refuseWithout("--force", j, text, "override")
}

// refuseWithout refuses a pod because a flag is missing, and records the flag for the advice.
func (d *drainer) refuseWithout(flag string, j *judgement, pods, verb string) {
	j.refuse(pods + " (use " + flag + " to " + verb + ")")
	if !slices.Contains(d.missingFlags, flag) {
		d.missingFlags = append(d.missingFlags, flag)
	}
}

// adaptCapitalization rewrites a message with the capitalization that kubectl used up to v1.13, if this release is that
// old.
func (d *drainer) old(text string) string {
	if d.Minor >= 14 {
		return text
	}
	text = strings.Replace(text, "Pods", "pods", 1)
	if strings.HasPrefix(text, "ignoring") || strings.HasPrefix(text, "deleting") {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}

// isPodFinished reports whether a pod has succeeded or failed. Such a pod can always be removed.
func finished(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}
