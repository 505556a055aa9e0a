// Package wire knows the Go type of each kind that real clients send and get, in the version of their request.
package wire

import (
	authenticationv1 "k8s.io/api/authentication/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// New returns an empty object of a kind. It returns nil if ksim has no Go type for that version of the kind.
func New(gvk schema.GroupVersionKind) api.Object {
	switch gvk.Kind {
	case "Scale":
		return &autoscalingv1.Scale{}
	case "Eviction":
		return &policyv1.Eviction{}
	}
	switch gvk {
	case corev1.SchemeGroupVersion.WithKind("Binding"):
		return &corev1.Binding{}
	case corev1.SchemeGroupVersion.WithKind("ComponentStatus"):
		return &corev1.ComponentStatus{}
	case authenticationv1.SchemeGroupVersion.WithKind("TokenRequest"):
		return &authenticationv1.TokenRequest{}
	case autoscalingv1.SchemeGroupVersion.WithKind("HorizontalPodAutoscaler"):
		return &autoscalingv1.HorizontalPodAutoscaler{}
	case eventsv1.SchemeGroupVersion.WithKind("Event"):
		return &eventsv1.Event{}
	}
	for _, list := range [...][]*api.Resource{api.Resources(), api.Reviews()} {
		for _, r := range list {
			if r.GVK != gvk {
				continue
			}
			if _, untyped := r.New().(*unstructured.Unstructured); !untyped {
				return r.New()
			}
		}
	}
	return nil
}
