package apiserver

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
	"ksim/sim/api/fields"
	"ksim/sim/api/validation"
)

// Models what an API server changes in a written object before admission (apiserver pkg/endpoints/handlers, pkg/registry/*/strategy.go,
// v1.34): disabled fields, defaults and duplicate owner references.

// normalize brings an object into the form that the server's release stores. old is nil for a create.
func (q *request) normalize(obj, old api.Object) error {
	if isFromExternalClient(q.Request) { // objects from built-in components need neither of these steps
		if err := q.dropDisabledFromPatched(obj, old); err != nil {
			return err
		}
		q.normalizeClientObject(obj)
	}
	q.server.release.SetDefaults(obj)
	if volume, ok := obj.(*corev1.PersistentVolume); ok && q.Subresource == "status" {
		q.setPhaseTransitionTime(&volume.Status, &old.(*corev1.PersistentVolume).Status)
	}
	return nil
}

// dropDisabledFromPatched removes from a patched object the fields that are feature-gated off or do not exist in this release. The
// latter are subject to field validation, like any unknown field. For other requests, such fields are dropped when the body is
// decoded. Nothing is removed if the stored object already has such fields.
func (q *request) dropDisabledFromPatched(obj, old api.Object) error {
	minor := q.server.release.Minor
	isPatched := q.Verb == api.Patch || q.isApply() // a server-side apply that creates its object has the verb Create
	if !isPatched || old != nil && hasDisabledFields(old, minor) {
		return nil
	}
	var unknown []error
	for _, f := range fields.FindIneffective(obj, minor) {
		switch {
		case f.Kind != fields.KindUnknownField:
		case q.isApply():
			return unclassifiedError(fmt.Errorf("failed to create typed patch object (%s/%s; %s): .%s: field not declared in schema",
				q.Namespace, q.Name, q.Resource.GVK, f.Path))
		case q.validatesFields():
			unknown = append(unknown, fmt.Errorf("unknown field %q", f.Path))
		}
	}
	if err := q.handleStrictDecodingErrors(unknown, nil); err != nil {
		return invalidPatch(string(q.Patch), err)
	}
	fields.DropDisabled(obj, minor)
	return nil
}

func (q *request) normalizeClientObject(obj api.Object) {
	if owners := obj.GetOwnerReferences(); len(owners) > 1 {
		obj.SetOwnerReferences(uniqueOwners(owners))
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		if q.Subresource == "status" {
			syncPodIPFields(&o.Status)
		}
	case *corev1.Node:
		if !q.server.release.DynamicKubeletConfig {
			o.Spec.ConfigSource, o.Status.Config = nil, nil
		}
	case *discoveryv1.EndpointSlice:
		if q.VersionView == nil { // only v1beta1 clients can set deprecatedTopology
			o.Endpoints = slices.Clone(o.Endpoints)
			for i := range o.Endpoints {
				o.Endpoints[i].DeprecatedTopology = nil
			}
		}
	}
}

func hasDisabledFields(obj api.Object, minor int) bool {
	return slices.ContainsFunc(fields.FindIneffective(obj, minor), func(f fields.Finding) bool {
		return f.Kind == fields.KindUnknownField || f.Kind == fields.KindDroppedByGate
	})
}

// uniqueOwners returns owner references without those that equal an earlier one.
func uniqueOwners(owners []metav1.OwnerReference) []metav1.OwnerReference {
	var unique []metav1.OwnerReference
	for _, owner := range owners {
		isSame := func(other metav1.OwnerReference) bool { return equality.Semantic.DeepEqual(owner, other) }
		if !slices.ContainsFunc(unique, isSame) {
			unique = append(unique, owner)
		}
	}
	return unique
}

// syncPodIPFields makes podIP the first of podIPs. If they disagree, podIP wins (pkg/apis/core/v1/conversion.go).
func syncPodIPFields(s *corev1.PodStatus) {
	switch {
	case s.PodIP != "" && (len(s.PodIPs) == 0 || s.PodIPs[0].IP != s.PodIP):
		s.PodIPs = []corev1.PodIP{{IP: s.PodIP}}
	case s.PodIP == "" && len(s.PodIPs) > 0:
		s.PodIP = s.PodIPs[0].IP
	}
}

// setPhaseTransitionTime sets a PersistentVolume's lastPhaseTransitionTime when its phase changes, unless the client has set it
// (pkg/registry/core/persistentvolume/strategy.go).
func (q *request) setPhaseTransitionTime(s, old *corev1.PersistentVolumeStatus) {
	switch {
	case q.server.release.Minor < api.VolumePhaseTimeMinor:
		s.LastPhaseTransitionTime = nil
	case s.Phase == old.Phase && s.LastPhaseTransitionTime == nil:
		s.LastPhaseTransitionTime = old.LastPhaseTransitionTime
	case s.Phase != old.Phase && (s.LastPhaseTransitionTime == nil || s.LastPhaseTransitionTime.Equal(old.LastPhaseTransitionTime)):
		s.LastPhaseTransitionTime = new(q.server.now())
	}
}

// validateClientStatus validates a status that a user or a real program writes.
func (q *request) validateClientStatus(obj, old api.Object) error {
	if q.Subresource != "status" || !isFromExternalClient(q.Request) {
		return nil
	}
	if errs := validation.ValidateClientStatus(obj, old, q.server.release.Minor); len(errs) > 0 {
		return api.NewInvalidError(q.Resource, obj.GetName(), errs)
	}
	return nil
}

// unclassifiedError returns the response to an error that upstream does not convert to an API error: code 500, without a reason.
func unclassifiedError(err error) error {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: 500, Message: err.Error()}}
}
