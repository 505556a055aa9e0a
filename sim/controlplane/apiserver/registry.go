package apiserver

import (
	"cmp"
	"fmt"
	"strconv"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/metrics"
	"ksim/sim/api/validation"
	"ksim/sim/api/warnings"
	"ksim/sim/controlplane"
)

// Models the generic registry (apiserver pkg/registry/generic/registry/store.go, pkg/registry/rest, v0.36): the steps
// of a create or update before and after storage. Leaves out: create-on-update for the built-in components.

// optimisticLockMessage is the conflict message for an update with a stale resourceVersion (registry/store.go
// OptimisticLockErrorMsg).
const optimisticLockMessage = "the object has been modified; please apply your changes to the latest version and try again"

// maxGenerateNameAttempts is how many generated names a create tries (registry/store.go
// maxNameGenerationCreateAttempts).
const maxGenerateNameAttempts = 8

func (q *request) createObject(p *sim.Proc) (*api.Response, error) {
	if err := q.checkNoResourceVersion(); err != nil {
		return nil, err
	}
	o := q.trackFieldOwnership(nil)
	if o == nil {
		return q.createWithFieldOwnership(p, nil, q.Object)
	}
	return q.createWithFieldOwnership(p, o, q.updateFieldOwnership(o, q.Object))
}

func (q *request) createWithFieldOwnership(p *sim.Proc, o *fieldOwnership, obj api.Object) (*api.Response, error) {
	generate := obj.GetGenerateName()
	if q.Resource.Namespaced && obj.GetNamespace() != "" && obj.GetNamespace() != q.Namespace {
		return nil, apierrors.NewBadRequest(
			"the namespace of the provided object does not match the namespace sent on the request")
	}
	tries := 1
	if generate != "" && obj.GetName() == "" && q.server.release.RetryGenerateName {
		tries = maxGenerateNameAttempts
	}
	for {
		stored, err := q.tryCreate(p, obj)
		tries--
		if tries > 0 && apierrors.IsAlreadyExists(err) {
			obj.SetName("")
			continue
		}
		if err != nil {
			return nil, err
		}
		q.recordFieldOwnership(o, stored)
		if warning := q.notSimulatedWarning(stored); warning != "" {
			q.warnings = append(q.warnings, warning)
		}
		q.addWarnings(p, stored)
		q.reportUnmodeledParts(stored, nil)
		return &api.Response{Object: stored, Status: 201}, nil
	}
}

func (q *request) tryCreate(p *sim.Proc, obj api.Object) (api.Object, error) {
	if err := q.normalize(obj, nil); err != nil {
		return nil, err
	}
	if err := q.admitCreate(p, obj); err != nil {
		return nil, err
	}
	if err := q.restrictNodeCreate(p, obj); err != nil {
		return nil, err
	}
	if err := q.preventEscalation(p, obj, nil); err != nil {
		return nil, err
	}
	review := admissionAttributes{operation: admissionv1.Create, object: obj}
	if err := q.callMutatingWebhooks(p, review); err != nil {
		return nil, err
	}
	err := api.BeforeCreate(q.Resource, obj, api.CreateOptions{Namespace: q.Namespace, Now: q.server.now(),
		ServerMinor: q.server.release.Minor, Random: q.server.random, ReservedUIDs: q.server.sharedState.reservedUIDs})
	if err == nil {
		err = q.validateForAPIVersion(obj, nil)
	}
	if err == nil {
		err = q.validateCRDWrite(obj, nil)
	}
	if err != nil {
		return nil, err
	}
	if q.Object != nil && q.Name == "" {
		// obj may be a copy, so set the generated name on the request too, for the error messages of later admission plugins.
		q.Object.SetName(obj.GetName())
	}
	if pod, ok := obj.(*corev1.Pod); ok {
		if !q.server.release.PodGeneration {
			obj.SetGeneration(0)
		}
		if err := q.enforcePodSecurity(p, pod); err != nil {
			return nil, err
		}
	}
	if namespace, ok := obj.(*corev1.Namespace); ok {
		if err := q.admitPodSecurityLabels(namespace, nil); err != nil {
			return nil, err
		}
	}
	if err := q.enforceLimits(obj); err != nil {
		return nil, err
	}
	if err := q.callValidatingWebhooks(p, review); err != nil {
		return nil, err
	}
	if err := q.admitQuota(p, obj, nil); err != nil {
		return nil, err
	}
	release, err := q.allocateServiceResources(p, obj)
	if err != nil {
		return nil, err
	}
	lease, err := q.etcdLease(p)
	if err != nil {
		return nil, err
	}
	stored, err := q.create(p, obj, lease)
	if err != nil {
		release()
	}
	return stored, err
}

// etcdLease returns the ID of the etcd lease to store the object with, or 0 for none. Only Events have one; they expire
// after --event-ttl.
func (q *request) etcdLease(p *sim.Proc) (int64, error) {
	if q.Resource != api.Events {
		return 0, nil
	}
	lease, err := q.server.eventLeases.getLeaseID(p, q)
	if err != nil {
		return 0, q.etcdError(err)
	}
	return lease, nil
}

// updateObject serves a PUT or PATCH of an object or its status.
func (q *request) updateObject(p *sim.Proc) (*api.Response, error) {
	reason := "Updated"
	if q.Verb == api.Patch {
		reason = "Patched"
	}
	lease, err := q.etcdLease(p)
	if err != nil {
		return nil, err
	}
	version := ""
	if q.Object != nil {
		version = q.Object.GetResourceVersion()
	}
	var old api.Object
	var o *fieldOwnership
	stored, err := q.guaranteedUpdate(p, reason, func(existing api.Object) (updateAction, error) {
		old = existing
		if q.Object != nil {
			q.Object.SetResourceVersion(version) // restore the client's value, which a previous attempt may have overwritten
		}
		o = q.trackFieldOwnership(existing)
		next, err := q.desiredObjectWithManagedFields(o, existing, nil)
		if err != nil {
			return updateAction{}, err
		}
		if err := q.prepareUpdate(p, next, existing); err != nil {
			return updateAction{}, err
		}
		o.setManagedFields(next)
		if shouldDeleteDuringUpdate(existing, next) {
			return updateAction{object: next, remove: true}, nil
		}
		return updateAction{object: next, etcdLeaseID: lease}, nil
	})
	if err != nil {
		if q.allocatedClusterIP != "" {
			q.server.releaseClusterIP(q.allocatedClusterIP)
		}
		return nil, err
	}
	q.afterUpdate(stored, old)
	q.recordFieldOwnership(o, stored)
	q.reportUnmodeledParts(stored, old)
	if isRBACResource(q.Resource) && !sameRulesOrSubjects(stored, old) {
		q.noteChangeToDefaultRole()
	}
	if stored.GetGeneration() != old.GetGeneration() || q.Resource == api.Services {
		q.addWarnings(p, stored)
	}
	return &api.Response{Object: stored, Previous: old, Status: 200}, nil
}

// notSimulatedWarning returns a warning if a real cluster would act on the new object but ksim does not, and "" otherwise.
func (q *request) notSimulatedWarning(stored api.Object) string {
	if q.Resource == api.APIServices && stored.GetName() == metrics.APIService ||
		// An external client that writes a custom resource may be its operator, so it gets no warning.
		q.FromRealClient && q.Resource.Definition != nil {
		return ""
	}
	if q.Resource.Definition != nil && controlplane.HasOperator(q.server.kernel, q.Resource.GVK.GroupKind()) {
		return ""
	}
	return cmp.Or(q.Resource.UnmodeledWarningFor(stored), warnings.ForMissingController(stored))
}

// addWarnings adds the deprecation, consistency and Pod Security warnings for a written object.
func (q *request) addWarnings(p *sim.Proc, stored api.Object) {
	if isFromExternalClient(q.Request) && q.Subresource == "" {
		q.warnings = append(q.warnings, warnings.ForObject(q.server.release, stored)...)
		q.warnPodSecurity(p, stored)
	}
}

// desiredObject returns the state that the client requests: the request body or the patched object.
func (q *request) desiredObject(existing api.Object) (api.Object, error) {
	if q.Verb == api.Patch {
		return q.patchedObject(existing)
	}
	obj := q.Object
	if obj.GetName() != "" && obj.GetName() != q.Name {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("the name of the object (%s) does not match the name on the URL (%s)",
			obj.GetName(), q.Name))
	}
	if q.Resource.Namespaced && obj.GetNamespace() != "" && obj.GetNamespace() != q.Namespace {
		return nil, apierrors.NewBadRequest(fmt.Sprintf(
			"the namespace of the object (%s) does not match the namespace on the URL (%s)", obj.GetNamespace(), q.Namespace))
	}
	obj.SetName(q.Name)
	obj.SetNamespace(q.Namespace)
	return obj, nil
}

// prepareUpdate checks an update's resourceVersion and UID, then runs defaulting, admission and validation on the new
// object.
func (q *request) prepareUpdate(p *sim.Proc, next, existing api.Object) error {
	switch version := next.GetResourceVersion(); {
	case version == "" || version == "0":
		if q.Verb == api.Update && (!allowUnconditionalUpdate(q.Resource) || isFromExternalClient(q.Request) && q.requiresResourceVersion()) {
			kind := schema.GroupKind{Group: q.Resource.GVK.Group, Kind: q.Resource.Plural}
			return apierrors.NewInvalid(kind, q.Name, missingResourceVersionError())
		}
		next.SetResourceVersion(existing.GetResourceVersion())
	case version != existing.GetResourceVersion():
		if _, err := strconv.ParseUint(version, 10, 64); err != nil {
			return unclassifiedError(err)
		}
		return q.conflictError(optimisticLockMessage)
	}
	// for a patch, validation catches a changed UID instead
	if q.Verb == api.Update && next.GetUID() != "" && next.GetUID() != existing.GetUID() {
		return q.conflictError(uidMismatchMessage(next.GetUID(), existing.GetUID()))
	}
	if err := q.normalize(next, existing); err != nil {
		return err
	}
	if q.Subresource == "" {
		if err := q.admitUpdate(p, next, existing); err != nil {
			return err
		}
	} else {
		q.defaultCSRConditionTimes(next, existing)
	}
	if err := q.restrictNodeUpdate(next, existing); err != nil {
		return err
	}
	if err := q.preventEscalation(p, next, existing); err != nil {
		return err
	}
	review := admissionAttributes{operation: admissionv1.Update, object: next, old: existing}
	if err := q.callMutatingWebhooks(p, review); err != nil {
		return err
	}
	if err := api.BeforeUpdateInRelease(q.Resource, next, existing, q.Subresource, q.server.release.Minor); err != nil {
		return err
	}
	if err := q.validateClientStatus(next, existing); err != nil {
		return err
	}
	if err := q.validateForAPIVersion(next, existing); err != nil {
		return err
	}
	if err := q.validateCRDWrite(next, existing); err != nil {
		return err
	}
	if pod, ok := next.(*corev1.Pod); ok && q.Subresource != "status" && hasNewImages(pod, existing.(*corev1.Pod)) {
		if err := q.enforcePodSecurity(p, pod); err != nil {
			return err
		}
	}
	if q.Subresource == "" {
		if err := q.admitUpdateAfterValidation(next, existing); err != nil {
			return err
		}
	} else if err := q.admitCSRDecision(p, next, existing); err != nil {
		return err
	}
	if err := q.callValidatingWebhooks(p, review); err != nil {
		return err
	}
	return q.admitQuota(p, next, existing)
}

// validateForAPIVersion applies the validation rules that are specific to the client's API version. old is nil for a
// create.
func (q *request) validateForAPIVersion(obj, old api.Object) error {
	if q.VersionView == nil || q.Resource != api.Events || q.VersionView.GVK.Version != "v1" {
		return nil
	}
	was, _ := old.(*corev1.Event)
	if wrong := validation.ValidateEventV1(obj.(*corev1.Event), was); len(wrong) > 0 {
		return apierrors.NewInvalid(q.Resource.GVK.GroupKind(), obj.GetName(), wrong)
	}
	return nil
}

func (q *request) conflictError(why string) error {
	return apierrors.NewConflict(q.Resource.GroupResource(), q.Name, fmt.Errorf("%s", why))
}

func uidMismatchMessage(wanted, is types.UID) string {
	return fmt.Sprintf("Precondition failed: UID in precondition: %v, UID in object meta: %v", wanted, is)
}

// shouldDeleteDuringUpdate reports whether an update removes the last finalizer that holds a terminating object
// (store.go ShouldDeleteDuringUpdate).
func shouldDeleteDuringUpdate(existing, next api.Object) bool {
	if existing.GetDeletionTimestamp() == nil || len(next.GetFinalizers()) > 0 {
		return false
	}
	if ns, ok := asNamespace(next); ok && len(ns.Spec.Finalizers) > 0 {
		return false
	}
	grace := existing.GetDeletionGracePeriodSeconds()
	return grace == nil || *grace == 0
}

// allowUnconditionalUpdate reports whether a resource can be updated without a resourceVersion
// (pkg/registry/*/strategy.go AllowUnconditionalUpdate, v1.36).
func allowUnconditionalUpdate(r *api.Resource) bool {
	return r != api.Leases && r != api.PodDisruptionBudgets && r != api.FlowSchemas && r != api.PriorityLevelConfigurations
}

// checkPreconditions checks a delete request's UID and resourceVersion preconditions against the object.
func (q *request) checkPreconditions(obj api.Object) error {
	if q.Preconditions == nil {
		return nil
	}
	if uid := q.Preconditions.UID; uid != nil && *uid != obj.GetUID() {
		return q.conflictError(uidMismatchMessage(*uid, obj.GetUID()))
	}
	if version := q.Preconditions.ResourceVersion; version != nil && *version != obj.GetResourceVersion() {
		return q.conflictError(versionMismatchMessage(*version, obj.GetResourceVersion()))
	}
	return nil
}

func versionMismatchMessage(wanted, actual string) string {
	return fmt.Sprintf("Precondition failed: ResourceVersion in precondition: %v, ResourceVersion in object meta: %v", wanted, actual)
}

// now returns the server's clock in UTC, truncated to seconds as API timestamps are when serialized.
func (s *Server) now() metav1.Time {
	return metav1.NewTime(s.process.Machine().Clock().Now().UTC().Truncate(apiTimestampPrecision))
}
