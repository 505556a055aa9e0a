package quota

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Requests and Limits are the two halves of what a container says of its resources, for Total.
func Requests(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Requests }

// Limits is the other half.
func Limits(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Limits }

// Total returns what a pod needs of each resource: the sum of its containers and sidecars, or more if an init
// container needs more, or what the pod itself says (component-helpers resource/helpers.go PodRequests, PodLimits,
// v0.36). Leaves out: overhead, which RuntimeClasses do not add here.
func Total(spec *corev1.PodSpec, of func(*corev1.ResourceRequirements) corev1.ResourceList) corev1.ResourceList {
	sum := corev1.ResourceList{}
	sidecars := corev1.ResourceList{}
	least := corev1.ResourceList{}
	for i := range spec.Containers {
		Add(sum, of(&spec.Containers[i].Resources))
	}
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			Add(sum, of(&c.Resources))
			Add(sidecars, of(&c.Resources))
			raise(least, sidecars)
			continue
		}
		now := maps.Clone(sidecars)
		Add(now, of(&c.Resources))
		raise(least, now)
	}
	raise(sum, least)
	if spec.Resources != nil {
		maps.Copy(sum, of(spec.Resources))
	}
	return sum
}

// Add adds quantities to a list.
func Add(to, more corev1.ResourceList) {
	for name, value := range more { // any order: each name for itself
		q := to[name].DeepCopy()
		q.Add(value)
		to[name] = q
	}
}

func raise(to, least corev1.ResourceList) {
	for name, value := range least { // any order: each name for itself
		if q, has := to[name]; !has || value.Cmp(q) > 0 {
			to[name] = value
		}
	}
}

// Names returns the names of a list, sorted.
func Names(list corev1.ResourceList) []corev1.ResourceName { return slices.Sorted(maps.Keys(list)) }

// Format writes the quantities of some names as refusals do: limits.cpu=1,pods=2.
func Format(list corev1.ResourceList, names []corev1.ResourceName) string {
	parts := make([]string, len(names))
	for i, name := range names {
		q := list[name]
		parts[i] = string(name) + "=" + q.String()
	}
	return strings.Join(parts, ",")
}
