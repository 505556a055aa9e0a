package dump

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"

	"ksim/sim/api"
)

// inferDefaultPriorityClass infers the global default PriorityClass if the files lack it. Admission assigns that class to every pod whose
// template names none, so the newest such pod reveals it. A caveat is added for pods whose replacements would still get a different class.
// Missing classes must already have been synthesized.
func (d *Dump) inferDefaultPriorityClass(notes *caveatSet) {
	pods := d.podsWithoutPriorityClassInTemplate()
	if len(pods) == 0 {
		return
	}
	newest := slices.MaxFunc(pods, func(a, b *corev1.Pod) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Spec.PriorityClassName, b.Spec.PriorityClassName))
	})
	class, exists := d.objectStore.find(api.PriorityClasses, "", newest.Spec.PriorityClassName).(*schedulingv1.PriorityClass)
	if exists && d.defaultPriorityClass() == "" && d.hasControllerInFiles(newest) {
		if _, isInFiles := d.keysInFiles[storeKeyOf(class)]; !isInFiles {
			class.GlobalDefault = true
			d.AssumedDefaultPriorityClass = class.Name
			notes.assume("the priority class %s is the global default, because pods have it although their template names none; "+
				"add the output of kubectl get priorityclasses -o yaml", class.Name)
		}
	}
	defaultClass := d.defaultPriorityClass()
	for _, pod := range pods {
		if name := pod.Spec.PriorityClassName; name != "" && name != defaultClass {
			workload, _ := api.WorkloadOf(pod)
			notes.add("some pods have a priority class that their template lacks (%s); their replacements get the default priority",
				workload.Key.String())
		}
	}
}

// podsWithoutPriorityClassInTemplate returns the pods that have not ended, and whose template is known and names no PriorityClass.
func (d *Dump) podsWithoutPriorityClassInTemplate() []*corev1.Pod {
	var pods []*corev1.Pod
	for _, pod := range objectsOfType[*corev1.Pod](d.objectStore) {
		if _, hasWorkload := api.WorkloadOf(pod); !hasWorkload || isTerminated(pod) {
			continue
		}
		if template := d.templateOf(pod); template != nil && template.Spec.PriorityClassName == "" {
			pods = append(pods, pod)
		}
	}
	return pods
}

// defaultPriorityClass returns the name of the PriorityClass with globalDefault, or "" if there is none.
func (d *Dump) defaultPriorityClass() string {
	for _, class := range objectsOfType[*schedulingv1.PriorityClass](d.objectStore) {
		if class.GlobalDefault {
			return class.Name
		}
	}
	return ""
}
