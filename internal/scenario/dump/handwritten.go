package dump

import (
	"cmp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// A handwritten or anonymized dump lacks fields that an API server always sets. This file fills in those that change the results.

// linkOwnersByName sets the UID in an owner reference if the files give none, either in the reference or in the owner. It
// finds the owner by kind and name. lacksUID is true for the objects whose UID ksim has generated.
func (s *objectStore) linkOwnersByName(lacksUID map[storeKey]bool) {
	for _, obj := range s.all {
		refs := obj.GetOwnerReferences()
		for i := range refs {
			ref := &refs[i]
			owner := s.find(api.ResourceByKind(ref.Kind), obj.GetNamespace(), ref.Name)
			switch {
			case owner != nil && (ref.UID == "" || lacksUID[storeKeyOf(owner)]):
				ref.UID = owner.GetUID()
			case ref.UID == "":
				ref.UID = types.UID(ref.Kind + "/" + obj.GetNamespace() + "/" + ref.Name)
			}
		}
		obj.SetOwnerReferences(refs)
	}
}

// resolvePriorities sets the priority of pods that lack one, as the admission plugin Priority does for every real pod. Without it, a pod
// counts as priority 0, and the replacement of one of its siblings may preempt it.
func (d *Dump) resolvePriorities(notes *caveatSet) {
	defaultClass := d.defaultPriorityClass()
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if pod.Spec.Priority != nil {
			continue
		}
		name := pod.Spec.PriorityClassName
		if name == "" && metav1.GetControllerOfNoCopy(pod) != nil {
			if template := d.templateOf(pod); template != nil {
				name = template.Spec.PriorityClassName
			}
		}
		value := api.SystemPriority(name)
		if class, exists := d.objectStore.find(api.PriorityClasses, "", cmp.Or(name, defaultClass)).(*schedulingv1.PriorityClass); exists {
			value = class.Value
			pod.Spec.PreemptionPolicy = cmp.Or(pod.Spec.PreemptionPolicy, class.PreemptionPolicy)
		}
		if value != 0 {
			pod.Spec.Priority = &value
			notes.assume("pods without spec.priority (%s) have the value of their priority class", api.KeyOf(pod).String())
		}
	}
}

// defaultTolerationSeconds is the default of the API server's --default-not-ready-toleration-seconds and
// --default-unreachable-toleration-seconds.
const defaultTolerationSeconds = 300

// addDefaultTolerations gives the pods the tolerations that the admission plugin DefaultTolerationSeconds adds to every real pod.
// Without them, a pod is evicted the moment that its node is found to be lost, and its outage seems five minutes shorter.
func (d *Dump) addDefaultTolerations(notes *caveatSet) {
	all := []corev1.Toleration{
		d.defaultToleration(corev1.TaintNodeNotReady, "default-not-ready-toleration-seconds"),
		d.defaultToleration(corev1.TaintNodeUnreachable, "default-unreachable-toleration-seconds"),
	}
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if d.lostNodes[pod.Spec.NodeName] || managerOf(pod).Kind == "DaemonSet" {
			continue
		}
		for _, toleration := range all {
			if api.FindToleration(pod.Spec.Tolerations, &corev1.Taint{Key: toleration.Key, Effect: toleration.Effect}) == nil {
				pod.Spec.Tolerations = append(slices.Clip(pod.Spec.Tolerations), toleration)
				notes.assume("pods that lack the tolerations that an API server adds by default (%s) have them", api.KeyOf(pod).String())
			}
		}
	}
}

// defaultToleration returns the default toleration for a taint. flagName is the API server's flag that sets its tolerationSeconds.
func (d *Dump) defaultToleration(taint, flagName string) corev1.Toleration {
	seconds := int64(defaultTolerationSeconds)
	for _, flag := range d.flags[apiServer] {
		if value, err := strconv.ParseInt(flag.Value, 10, 64); err == nil && flag.Name == flagName {
			seconds = value
		}
	}
	return corev1.Toleration{Key: taint, Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoExecute, TolerationSeconds: &seconds}
}
