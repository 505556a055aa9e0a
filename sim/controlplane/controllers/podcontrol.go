package controllers

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
)

// podControl creates and deletes pods for a controller (pkg/controller RealPodControl).
type podControl struct {
	*manager
	events      *controlplane.EventRecorder
	podFreeList sim.FreeList[corev1.Pod] // recycled pod objects from completed create requests
}

func newPodControl(m *manager, component string) *podControl {
	return &podControl{manager: m, events: m.recorder(component)}
}

// recordEvent records an Event about a pod's owner.
func (c *podControl) recordEvent(owner api.Object, kind, reason, message string, related *corev1.Pod) {
	trace := sim.Event{Level: sim.LevelSignificant}
	if related != nil {
		trace.Related = api.TraceNameForResource(api.Pods, related.Namespace, related.Name)
	}
	c.events.Record(controlplane.Event{Resource: api.ResourceOf(owner), Object: owner, Type: kind, Reason: reason,
		Message: message, TraceEvent: trace})
}

// podFromTemplate builds a pod from a template, with a name generated from the owner's.
func (c *podControl) podFromTemplate(template *corev1.PodTemplateSpec, owner api.Object,
	ref *metav1.OwnerReference) *corev1.Pod {
	pod := c.podFreeList.Get()
	pod.ObjectMeta = metav1.ObjectMeta{Namespace: owner.GetNamespace(), GenerateName: owner.GetName() + "-",
		Labels: maps.Clone(template.Labels), Annotations: maps.Clone(template.Annotations),
		Finalizers: slices.Clone(template.Finalizers)}
	template.Spec.DeepCopyInto(&pod.Spec)
	if ref != nil {
		pod.OwnerReferences = []metav1.OwnerReference{*ref}
	}
	return pod
}

// create creates pod in the API. It takes ownership of pod, which the caller must not use afterward.
func (c *podControl) create(p *sim.Proc, pod *corev1.Pod, owner api.Object) error {
	created, err := api.CreateObject(p, c.client, pod)
	if err != nil {
		if !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
			c.recordEvent(owner, corev1.EventTypeWarning, "FailedCreate", "Error creating: "+err.Error(), nil)
		}
		return err
	}
	c.podFreeList.Put(pod)
	c.setTraceCause(created)
	c.recordEvent(owner, corev1.EventTypeNormal, "SuccessfulCreate", "Created pod: "+created.Name, created)
	return nil
}

func (c *podControl) delete(p *sim.Proc, pod *corev1.Pod, owner api.Object) error {
	err := api.DeleteObject[*corev1.Pod](p, c.client, api.KeyOf(pod), api.DeleteOptions{})
	if err != nil {
		if !api.IsNotFound(err) {
			c.recordEvent(owner, corev1.EventTypeWarning, "FailedDelete", "Error deleting: "+err.Error(), pod)
		}
		return err
	}
	c.recordEvent(owner, corev1.EventTypeNormal, "SuccessfulDelete", "Deleted pod: "+pod.Name, pod)
	return nil
}
