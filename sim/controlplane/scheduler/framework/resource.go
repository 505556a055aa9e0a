package framework

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

const (
	// DefaultMilliCPURequest is the CPU request assumed for scoring if a container has none
	// (pkg/scheduler/util/pod_resources.go).
	DefaultMilliCPURequest int64 = 100
	// DefaultMemoryRequest is the memory request assumed for scoring if a container has none: 200 MiB.
	DefaultMemoryRequest int64 = 200 * 1024 * 1024
)

// Resource holds an amount of each resource: CPU in millicores, and memory and ephemeral storage in bytes.
type Resource struct {
	MilliCPU         int64
	Memory           int64
	EphemeralStorage int64
	AllowedPodNumber int64
	Scalar           []ScalarResource // extended resources and huge pages, sorted by name
}

// ScalarResource is an amount of one extended resource.
type ScalarResource struct {
	Name     corev1.ResourceName
	Quantity int64
}

// NewResource converts a ResourceList to a Resource.
func NewResource(list corev1.ResourceList) Resource {
	var r Resource
	for name, quantity := range list { // any order: each resource is set independently
		r.set(name, quantityToInt64(name, quantity))
	}
	return r
}

// Get returns the amount of the named resource.
func (r *Resource) Get(name corev1.ResourceName) int64 {
	switch name {
	case corev1.ResourceCPU:
		return r.MilliCPU
	case corev1.ResourceMemory:
		return r.Memory
	case corev1.ResourceEphemeralStorage:
		return r.EphemeralStorage
	case corev1.ResourcePods:
		return r.AllowedPodNumber
	}
	for i := range r.Scalar {
		if r.Scalar[i].Name == name {
			return r.Scalar[i].Quantity
		}
	}
	return 0
}

// IsZero reports whether all amounts other than the pod count are zero.
func (r *Resource) IsZero() bool {
	return r.MilliCPU == 0 && r.Memory == 0 && r.EphemeralStorage == 0 && len(r.Scalar) == 0
}

// Add adds other to r if sign is 1, or subtracts it if sign is -1.
func (r *Resource) Add(other *Resource, sign int64) {
	r.MilliCPU += sign * other.MilliCPU
	r.Memory += sign * other.Memory
	r.EphemeralStorage += sign * other.EphemeralStorage
	for _, s := range other.Scalar {
		r.set(s.Name, r.Get(s.Name)+sign*s.Quantity)
	}
}

// setMax sets each amount to the larger of its own value and that in other.
func (r *Resource) setMax(other *Resource) {
	r.MilliCPU = max(r.MilliCPU, other.MilliCPU)
	r.Memory = max(r.Memory, other.Memory)
	r.EphemeralStorage = max(r.EphemeralStorage, other.EphemeralStorage)
	for _, s := range other.Scalar {
		r.set(s.Name, max(r.Get(s.Name), s.Quantity))
	}
}

func (r *Resource) set(name corev1.ResourceName, value int64) {
	switch name {
	case corev1.ResourceCPU:
		r.MilliCPU = value
	case corev1.ResourceMemory:
		r.Memory = value
	case corev1.ResourceEphemeralStorage:
		r.EphemeralStorage = value
	case corev1.ResourcePods:
		r.AllowedPodNumber = value
	default:
		if strings.HasPrefix(string(name), "attachable-volumes-") {
			return
		}
		i, found := slices.BinarySearchFunc(r.Scalar, name, func(s ScalarResource, name corev1.ResourceName) int {
			return strings.Compare(string(s.Name), string(name))
		})
		if found {
			r.Scalar[i].Quantity = value
			return
		}
		r.Scalar = slices.Insert(slices.Clip(r.Scalar), i, ScalarResource{name, value})
	}
}

func (r *Resource) clone() Resource {
	c := *r
	c.Scalar = slices.Clone(r.Scalar)
	return c
}

func quantityToInt64(name corev1.ResourceName, quantity resource.Quantity) int64 {
	if name == corev1.ResourceCPU {
		return quantity.MilliValue()
	}
	return quantity.Value()
}

// PodRequests returns a pod's total requests: the larger of the sum of its containers and its largest init container,
// including the sidecars that run at that time, plus overhead (component-helpers resource/helpers.go PodRequests,
// v0.36). If useDefaults is true, missing CPU and memory requests count as the defaults.
func PodRequests(spec *corev1.PodSpec, features *Features, useDefaults bool) Resource {
	var total Resource
	for i := range spec.Containers {
		request := containerRequests(&spec.Containers[i], useDefaults)
		total.Add(&request, 1)
	}
	var sidecars, init Resource
	for i := range spec.InitContainers {
		c := &spec.InitContainers[i]
		request := containerRequests(c, useDefaults)
		if c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways {
			total.Add(&request, 1)
			sidecars.Add(&request, 1)
			request = sidecars.clone()
		} else {
			request.Add(&sidecars, 1)
		}
		init.setMax(&request)
	}
	total.setMax(&init)
	if features.PodLevelResources && spec.Resources != nil {
		for name, quantity := range spec.Resources.Requests { // any order: each resource is set independently
			total.set(name, quantityToInt64(name, quantity))
		}
	}
	if len(spec.Overhead) > 0 {
		overhead := NewResource(spec.Overhead)
		total.Add(&overhead, 1)
	}
	return total
}

func containerRequests(c *corev1.Container, useDefaults bool) Resource {
	r := NewResource(c.Resources.Requests)
	if useDefaults {
		if _, specified := c.Resources.Requests[corev1.ResourceCPU]; !specified {
			r.MilliCPU = DefaultMilliCPURequest
		}
		if _, specified := c.Resources.Requests[corev1.ResourceMemory]; !specified {
			r.Memory = DefaultMemoryRequest
		}
	}
	return r
}
