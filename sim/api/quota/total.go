package quota

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// Requests returns the resource requests of r. It is meant to be passed to PodResourceTotal.
func Requests(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Requests }

// Limits returns the resource limits of r. It is meant to be passed to PodResourceTotal.
func Limits(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Limits }

// PodResourceTotal returns a pod's effective requests or limits: the sum over its containers and sidecars, raised to the peak
// needed by any init container, unless pod-level resources override it (component-helpers resource/helpers.go
// PodRequests, PodLimits, v0.36). It omits pod overhead.
func PodResourceTotal(spec *corev1.PodSpec, selectList func(*corev1.ResourceRequirements) corev1.ResourceList) corev1.ResourceList {
	sum := corev1.ResourceList{}
	sidecars := corev1.ResourceList{}
	least := corev1.ResourceList{}
	for i := range spec.Containers {
		AddResources(sum, selectList(&spec.Containers[i].Resources))
	}
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			AddResources(sum, selectList(&c.Resources))
			AddResources(sidecars, selectList(&c.Resources))
			raiseToAtLeast(least, sidecars)
			continue
		}
		now := maps.Clone(sidecars)
		AddResources(now, selectList(&c.Resources))
		raiseToAtLeast(least, now)
	}
	raiseToAtLeast(sum, least)
	if spec.Resources != nil {
		maps.Copy(sum, selectList(spec.Resources))
	}
	return sum
}

// AddResources adds each quantity in more to the same resource in to.
func AddResources(to, more corev1.ResourceList) {
	for name, value := range more { // any order: each resource is updated independently
		q := to[name].DeepCopy()
		q.Add(value)
		to[name] = q
	}
}

func raiseToAtLeast(to, least corev1.ResourceList) {
	for name, value := range least { // any order: each resource is updated independently
		if q, has := to[name]; !has || value.Cmp(q) > 0 {
			to[name] = value
		}
	}
}

// SortedResourceNames returns the sorted resource names of list.
func SortedResourceNames(list corev1.ResourceList) []corev1.ResourceName {
	return slices.Sorted(maps.Keys(list))
}

// FormatResources formats the named quantities as quota errors do, such as limits.cpu=1,pods=2.
func FormatResources(list corev1.ResourceList, names []corev1.ResourceName) string {
	parts := make([]string, len(names))
	for i, name := range names {
		q := list[name]
		parts[i] = string(name) + "=" + q.String()
	}
	return strings.Join(parts, ",")
}
