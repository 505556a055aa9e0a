// Package podresources adds up the requests and limits of a pod's containers.
package podresources

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
)

// Requests returns the resource requests of r. It is meant to be passed to Total.
func Requests(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Requests }

// Limits returns the resource limits of r. It is meant to be passed to Total.
func Limits(r *corev1.ResourceRequirements) corev1.ResourceList { return r.Limits }

// Total returns a pod's effective requests or limits: those of OfContainers, unless pod-level resources override them
// (component-helpers resource/helpers.go PodRequests, PodLimits, v0.36). It omits pod overhead.
func Total(spec *corev1.PodSpec, selectList func(*corev1.ResourceRequirements) corev1.ResourceList) corev1.ResourceList {
	sum := OfContainers(spec, selectList)
	if spec.Resources != nil {
		maps.Copy(sum, selectList(spec.Resources))
	}
	return sum
}

// OfContainers returns the sum of the requests or limits of a pod's containers and sidecars, raised to the peak needed by any init
// container.
func OfContainers(spec *corev1.PodSpec, selectList func(*corev1.ResourceRequirements) corev1.ResourceList) corev1.ResourceList {
	sum := corev1.ResourceList{}
	sidecars := corev1.ResourceList{}
	least := corev1.ResourceList{}
	for i := range spec.Containers {
		Add(sum, selectList(&spec.Containers[i].Resources))
	}
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			Add(sum, selectList(&c.Resources))
			Add(sidecars, selectList(&c.Resources))
			raiseToAtLeast(least, sidecars)
			continue
		}
		now := maps.Clone(sidecars)
		Add(now, selectList(&c.Resources))
		raiseToAtLeast(least, now)
	}
	raiseToAtLeast(sum, least)
	return sum
}

// Add adds each quantity in more to the same resource in to.
func Add(to, more corev1.ResourceList) {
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
