package validation

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// validatePodResize validates a write to the resize subresource (ValidatePodResize in pkg/apis/core/validation/validation.go, v1.33 and
// v1.34). The QoS class in p's status must be that of its new resources.
func (f *validator) validatePodResize(p, old *corev1.Pod) {
	_, isMirror := old.Annotations[corev1.MirrorPodAnnotationKey]
	switch r := old.Spec.Resources; {
	case isMirror:
		f.addForbidden(field.NewPath(""), "static pods cannot be resized")
		return
	case r != nil && len(r.Requests)+len(r.Limits) > 0:
		if !f.isAtLeastMinor(podLevelResizeMinor) { // Later releases can resize a pod with pod-level resources, under rules that ksim does not check.
			f.addForbidden(field.NewPath(""), "pods with pod-level resources cannot be resized")
		}
		return
	case old.Spec.OS != nil && old.Spec.OS.Name == corev1.Windows:
		f.addForbidden(field.NewPath(""), "windows pods cannot be resized")
		return
	}
	f.validatePodMetadataAndSpec(p)
	if old.Status.QOSClass != "" && p.Status.QOSClass != old.Status.QOSClass {
		f.addInvalid(specPath(), old.Status.QOSClass, "Pod QOS Class may not change as a result of resizing")
	}
	sameContainers := f.validateSameContainers(p.Spec.Containers, old.Spec.Containers, "containers")
	if !f.validateSameContainers(p.Spec.InitContainers, old.Spec.InitContainers, "initContainers") || !sameContainers {
		return
	}
	for i := range p.Spec.InitContainers {
		c, was := &p.Spec.InitContainers[i], &old.Spec.InitContainers[i]
		if ptr.Deref(c.RestartPolicy, "") == corev1.ContainerRestartPolicyAlways {
			f.validateContainerResize(c, was, specPath().Child("initContainers").Index(i),
				"only cpu and memory resources for sidecar containers are mutable")
		} else if !equality.Semantic.DeepEqual(c, was) {
			f.addForbidden(specPath(), "resources for non-sidecar init containers are immutable")
		}
	}
	for i := range p.Spec.Containers {
		f.validateContainerResize(&p.Spec.Containers[i], &old.Spec.Containers[i], specPath().Child("containers").Index(i),
			"only cpu and memory resources are mutable")
	}
}

// validateSameContainers reports whether a resize keeps the names and the order of a list of containers.
func (f *validator) validateSameContainers(list, old []corev1.Container, listName string) bool {
	at, before := specPath().Child(listName), len(f.errs)
	if len(list) != len(old) {
		f.addForbidden(at, listName+" may not be added or removed on resize")
		return false
	}
	for i := range list {
		if list[i].Name != old[i].Name {
			f.addForbidden(at.Index(i).Child("name"), listName+" may not be renamed or reordered on resize")
		}
	}
	return len(f.errs) == before
}

// validateContainerResize validates the resize of one container. otherChange is the error message for a change to anything but CPU and
// memory.
func (f *validator) validateContainerResize(c, old *corev1.Container, at *field.Path, otherChange string) {
	at = at.Child("resources")
	if !hasAllResources(c.Resources.Requests, old.Resources.Requests) {
		f.addForbidden(at.Child("requests"), "resource requests cannot be removed")
	}
	if !hasAllResources(c.Resources.Limits, old.Resources.Limits) {
		f.addForbidden(at.Child("limits"), "resource limits cannot be removed")
	}
	restarts := slices.Contains(c.ResizePolicy,
		corev1.ContainerResizePolicy{ResourceName: corev1.ResourceMemory, RestartPolicy: corev1.RestartContainer})
	if limit, limited := c.Resources.Limits[corev1.ResourceMemory]; limited && !restarts && f.isBeforeMinor(memoryDecreaseMinor) {
		if was, wasLimited := old.Resources.Limits[corev1.ResourceMemory]; !wasLimited {
			f.addForbidden(at.Child("limits").Key("memory"), "memory limits cannot be added unless resizePolicy is RestartContainer")
		} else if limit.Cmp(was) < 0 {
			f.addForbidden(at.Child("limits").Key("memory"), "memory limits cannot be decreased unless resizePolicy is RestartContainer")
		}
	}
	if !equality.Semantic.DeepEqual(withoutCPUAndMemory(c), withoutCPUAndMemory(old)) {
		f.addForbidden(specPath(), otherChange)
	}
}

// hasAllResources reports whether list has an amount for each resource in other.
func hasAllResources(list, other corev1.ResourceList) bool {
	for name := range other { // any order: any missing resource counts
		if _, has := list[name]; !has {
			return false
		}
	}
	return true
}

func withoutCPUAndMemory(c *corev1.Container) *corev1.Container {
	c = c.DeepCopy()
	for _, list := range []corev1.ResourceList{c.Resources.Requests, c.Resources.Limits} {
		delete(list, corev1.ResourceCPU)
		delete(list, corev1.ResourceMemory)
	}
	return c
}
