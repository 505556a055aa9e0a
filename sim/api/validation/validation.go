package validation

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	nodev1 "k8s.io/api/node/v1"
	policyv1 "k8s.io/api/policy/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apivalidation "k8s.io/apimachinery/pkg/api/validation"
	"k8s.io/apimachinery/pkg/api/validation/path"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	metavalidation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// ValidateMeta validates an object's metadata by the generic rules that apply when its kind has no stricter ones (apiserver
// pkg/registry/rest/create.go, v0.36).
func ValidateMeta(obj metav1.Object, namespaced bool) field.ErrorList {
	errs := apivalidation.ValidateObjectMetaAccessor(obj, namespaced, path.ValidatePathSegmentName, field.NewPath("metadata"))
	return sortMetaErrors(errs, obj)
}

// ValidateMetaUpdate validates the metadata of an object that replaces old, and checks that its immutable metadata is
// unchanged.
func ValidateMetaUpdate(obj, old metav1.Object, namespaced bool) field.ErrorList {
	if sameMeta(obj, old) {
		return nil // fast path for status and Lease updates: this metadata was validated when old was stored
	}
	errs := apivalidation.ValidateObjectMetaAccessorUpdate(obj, old, field.NewPath("metadata"))
	return append(ValidateMeta(obj, namespaced), sortMetaErrors(errs, obj)...)
}

// sameStringMap is like maps.Equal with a fast path for an identical map, which successive versions of an object
// usually share.
func sameStringMap(a, b map[string]string) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer() || maps.Equal(a, b)
}

// sameMeta reports whether two versions of an object agree on all the metadata that is validated.
func sameMeta(obj, old metav1.Object) bool {
	return obj.GetName() == old.GetName() && obj.GetNamespace() == old.GetNamespace() && obj.GetUID() == old.GetUID() &&
		obj.GetGenerateName() == old.GetGenerateName() && obj.GetResourceVersion() != "" &&
		obj.GetGeneration() >= old.GetGeneration() && obj.GetCreationTimestamp() == old.GetCreationTimestamp() &&
		obj.GetDeletionTimestamp().Equal(old.GetDeletionTimestamp()) &&
		ptr.Equal(obj.GetDeletionGracePeriodSeconds(), old.GetDeletionGracePeriodSeconds()) &&
		sameStringMap(obj.GetLabels(), old.GetLabels()) && sameStringMap(obj.GetAnnotations(), old.GetAnnotations()) &&
		slices.Equal(obj.GetFinalizers(), old.GetFinalizers()) && len(obj.GetManagedFields()) == 0 &&
		slices.EqualFunc(obj.GetOwnerReferences(), old.GetOwnerReferences(), sameOwner)
}

func sameOwner(a, b metav1.OwnerReference) bool {
	return a.APIVersion == b.APIVersion && a.Kind == b.Kind && a.Name == b.Name && a.UID == b.UID &&
		ptr.Equal(a.Controller, b.Controller) && ptr.Equal(a.BlockOwnerDeletion, b.BlockOwnerDeletion)
}

// AnyRelease stands for an unknown release. The rules that only some releases have are then skipped.
const AnyRelease = 0

// ValidateCreate validates a new object, which must already be defaulted and named. metaChecked is true if the kind has its own
// naming rule, in which case the metadata was validated too. Otherwise the caller must call ValidateMeta. minor is the release of the API
// server, or AnyRelease.
func ValidateCreate(obj runtime.Object, minor int) (errs field.ErrorList, metaChecked bool) {
	f := &validator{minor: minor}
	switch o := obj.(type) {
	case *corev1.Pod:
		f.validatePodCreate(o)
	case *appsv1.Deployment:
		f.validateMeta(o, validateSubdomainName)
		f.validateDeploymentSpec(&o.Spec)
	case *appsv1.ReplicaSet:
		f.validateMeta(o, validateSubdomainName)
		f.validateReplicaSetSpec(&o.Spec)
	case *appsv1.StatefulSet:
		f.validateMeta(o, validateDNSLabelName)
		f.validateStatefulSetSpec(&o.Spec)
		f.validateStatefulSetIdentity(&o.Spec)
	case *appsv1.DaemonSet:
		f.validateMeta(o, validateSubdomainName)
		f.validateDaemonSetSpec(&o.Spec)
	case *batchv1.Job:
		f.validateJob(o)
	case *policyv1.PodDisruptionBudget:
		f.validatePDB(o)
	case *corev1.Service:
		f.validateClusterIPs(o)
		if len(f.errs) > 0 { // Upstream validates the cluster IPs first, before it allocates addresses, and stops if they are invalid.
			break
		}
		if f.isBeforeMinor(relaxedServiceNamesMinor) {
			f.validateMeta(o, apivalidation.NameIsDNS1035Label)
		} else {
			f.validateMeta(o, validateDNSLabelName)
		}
		f.validateService(o)
	case *corev1.Node:
		f.validateMeta(o, validateSubdomainName)
		f.validateTaints(o.Spec.Taints)
		f.validatePodCIDRs(o.Spec.PodCIDRs)
	case *coordinationv1.Lease:
		f.validateMeta(o, validateSubdomainName)
		f.validateLease(&o.Spec)
	case *discoveryv1.EndpointSlice:
		f.validateMeta(o, validateSubdomainName)
		f.validateEndpointSlice(o)
	case *schedulingv1.PriorityClass:
		f.validateMeta(o, validateSubdomainName)
		f.validatePriorityClass(o)
	default:
		f.validateOtherKindCreate(obj)
	}
	f.validateFinalizers(obj)
	return f.errs, f.metaChecked
}

// validateOtherKindCreate validates a new object of a kind that ValidateCreate does not handle itself, mostly kinds with few rules
// beyond their name.
func (f *validator) validateOtherKindCreate(obj runtime.Object) {
	switch o := obj.(type) {
	case *corev1.Namespace:
		f.validateMeta(o, validateDNSLabelName)
		for _, name := range o.Spec.Finalizers {
			f.validateFinalizer(specPath().Child("finalizers"), string(name))
		}
	case *corev1.ConfigMap:
		f.validateMeta(o, validateSubdomainName)
		f.validateConfigMap(o)
	case *corev1.Secret:
		f.validateMeta(o, validateSubdomainName)
		f.validateSecret(o)
	case *corev1.ServiceAccount:
		f.validateMeta(o, validateSubdomainName)
	case *corev1.Endpoints:
		f.validateMeta(o, validateSubdomainName)
		f.validateEndpoints(o)
	case *corev1.Event:
		f.validateEvent(o)
	case *appsv1.ControllerRevision:
		f.validateMeta(o, validateSubdomainName)
		f.validateNonNegative(field.NewPath("revision"), o.Revision)
	case *corev1.Binding:
		f.validateBinding(o)
	case *networkingv1.Ingress:
		f.validateOtherKindMeta(o)
		f.validateOtherKind(o)
		const old = "kubernetes.io/ingress.class"
		if class, set := o.Annotations[old]; set && o.Spec.IngressClassName != nil && class != *o.Spec.IngressClassName {
			f.addInvalid(field.NewPath("annotations").Child(old), class, "must match `ingressClassName` when both are specified")
		}
	default:
		f.validateOtherKindMeta(obj)
		f.validateOtherKind(obj)
	}
}

// ValidateUpdate validates an update of old or of one of its subresources. The metadata is validated separately by ValidateMeta and
// ValidateMetaUpdate. Errors that old already has are ignored (ratcheting), since it was stored before the rule existed. Upstream has an
// option for each such rule, such as AllowInvalidLabelValueInRequiredNodeAffinity.
func ValidateUpdate(obj, old runtime.Object, subresource string, minor int) field.ErrorList {
	errs := updateErrors(obj, old, subresource, minor)
	if len(errs) == 0 {
		return nil
	}
	stored := updateErrors(old, old, subresource, minor)
	return slices.DeleteFunc(errs, func(err *field.Error) bool {
		if subresource != "" && err.Field == field.NewPath("").String() { // Always keep an error that forbids the whole subresource for this object.
			return false
		}
		return slices.ContainsFunc(stored, func(known *field.Error) bool { return known.Error() == err.Error() })
	})
}

func updateErrors(obj, old runtime.Object, subresource string, minor int) field.ErrorList {
	f := &validator{minor: minor}
	if subresource == "status" {
		f.validateStatusUpdate(obj, old)
		return f.errs
	}
	switch o := obj.(type) {
	case *corev1.Pod:
		switch subresource {
		case "ephemeralcontainers":
			f.validateEphemeralContainers(&o.Spec, old.(*corev1.Pod))
		case "resize":
			f.validatePodResize(o, old.(*corev1.Pod))
		default:
			f.validatePodUpdate(o, old.(*corev1.Pod))
		}
	case *appsv1.Deployment:
		f.validateDeploymentSpec(&o.Spec)
		f.validateImmutable(specPath().Child("selector"), o.Spec.Selector, old.(*appsv1.Deployment).Spec.Selector)
	case *appsv1.ReplicaSet:
		f.validateReplicaSetSpec(&o.Spec)
		f.validateImmutable(specPath().Child("selector"), o.Spec.Selector, old.(*appsv1.ReplicaSet).Spec.Selector)
	case *appsv1.StatefulSet:
		f.validateStatefulSetUpdate(o, old.(*appsv1.StatefulSet))
	case *appsv1.DaemonSet:
		f.validateDaemonSetSpec(&o.Spec)
		f.validateImmutable(specPath().Child("selector"), o.Spec.Selector, old.(*appsv1.DaemonSet).Spec.Selector)
	case *batchv1.Job:
		f.validateJobUpdate(o, old.(*batchv1.Job))
	case *policyv1.PodDisruptionBudget:
		f.validatePDBUpdate(o, old.(*policyv1.PodDisruptionBudget))
	case *corev1.Service:
		f.validateServiceUpdate(o, old.(*corev1.Service))
	case *corev1.Node:
		f.validateNodeUpdate(o, old.(*corev1.Node))
	case *coordinationv1.Lease:
		f.validateLease(&o.Spec)
	case *discoveryv1.EndpointSlice:
		f.validateEndpointSlice(o)
		f.validateImmutable(field.NewPath("addressType"), o.AddressType, old.(*discoveryv1.EndpointSlice).AddressType)
	case *schedulingv1.PriorityClass:
		f.validatePriorityClassUpdate(o, old.(*schedulingv1.PriorityClass))
	case *corev1.ConfigMap:
		f.validateConfigMapUpdate(o, old.(*corev1.ConfigMap))
	case *corev1.Secret:
		f.validateSecretUpdate(o, old.(*corev1.Secret))
	case *appsv1.ControllerRevision:
		f.validateImmutable(field.NewPath("data"), o.Data.Raw, old.(*appsv1.ControllerRevision).Data.Raw)
	case *corev1.Endpoints:
		f.validateEndpoints(o)
	case *corev1.Namespace:
		if subresource == "finalize" {
			for i, name := range o.Spec.Finalizers {
				f.validateFinalizer(specPath().Child("finalizers").Index(i), string(name))
			}
		}
	default:
		f.validateOtherKindUpdate(obj, old)
	}
	f.validateFinalizers(obj)
	return f.errs
}

// validator accumulates the validation errors of one object.
type validator struct {
	errs        field.ErrorList
	metaChecked bool // the object's metadata has been validated
	minor       int  // the release of the API server, or AnyRelease
}

// isAtLeastMinor reports whether the API server is known to have the given minor release or a later one.
func (f *validator) isAtLeastMinor(minor int) bool { return f.minor >= minor }

// isBeforeMinor reports whether the API server is known to be older than the given minor release.
func (f *validator) isBeforeMinor(minor int) bool { return f.minor != AnyRelease && f.minor < minor }

// validateFinalizers checks that an object's finalizers are standard ones or have a domain. The kinds that are validated by
// apimachinery's generic rules alone accept any name.
func (f *validator) validateFinalizers(obj runtime.Object) {
	switch obj.(type) {
	case *coordinationv1.Lease, *corev1.Event, *policyv1.PodDisruptionBudget, *unstructured.Unstructured,
		*admissionv1.ValidatingWebhookConfiguration, *admissionv1.MutatingWebhookConfiguration, *nodev1.RuntimeClass:
		return
	}
	meta, ok := obj.(metav1.Object)
	if !ok {
		return
	}
	for i, name := range meta.GetFinalizers() {
		if !strings.Contains(name, "/") {
			f.validateFinalizer(field.NewPath("metadata", "finalizers").Index(i), name)
		}
	}
}

func (f *validator) validateFinalizer(at *field.Path, name string) {
	standard := name == string(corev1.FinalizerKubernetes) || name == metav1.FinalizerOrphanDependents ||
		name == metav1.FinalizerDeleteDependents
	if !standard && !strings.Contains(name, "/") {
		f.addInvalid(at, name, "name is neither a standard finalizer name nor is it fully qualified")
	}
}

// validateDNSLabelName validates the names of kinds that must be DNS labels.
var validateDNSLabelName = apivalidation.NameIsDNSLabel

// validateSubdomainName validates a DNS subdomain name. Because it runs for every pod and Event, it accepts clearly valid names
// itself and passes only the rest to the library's regular expression.
func validateSubdomainName(name string, prefix bool) []string {
	before := '.'
	for _, c := range name {
		letter := 'a' <= c && c <= 'z' || '0' <= c && c <= '9'
		if !letter && (c != '-' && c != '.' || before == '.' || c == '.' && before == '-') {
			return apivalidation.NameIsDNSSubdomain(name, prefix)
		}
		before = c
	}
	if before == '-' && !prefix || before == '.' || len(name) > validation.DNS1123SubdomainMaxLength {
		return apivalidation.NameIsDNSSubdomain(name, prefix)
	}
	return nil
}

func specPath() *field.Path { return field.NewPath("spec") }

func (f *validator) add(list ...*field.Error) { f.errs = append(f.errs, list...) }

func (f *validator) validateMeta(obj metav1.Object, name apivalidation.ValidateNameFunc) {
	var clusterScoped bool
	switch obj.(type) {
	case *corev1.Node, *corev1.Namespace, *schedulingv1.PriorityClass:
		clusterScoped = true
	default:
		clusterScoped = isClusterScoped(obj)
	}
	f.metaChecked = true
	if !clusterScoped && hasOnlyNameAndNamespace(obj) && len(name(obj.GetName(), false)) == 0 {
		return
	}
	errs := apivalidation.ValidateObjectMetaAccessor(obj, !clusterScoped, name, field.NewPath("metadata"))
	f.add(sortMetaErrors(errs, obj)...)
}

// hasOnlyNameAndNamespace reports whether an object's metadata has a name, a valid namespace and nothing else to
// validate. This is true of Events, which make up most creates.
func hasOnlyNameAndNamespace(obj metav1.Object) bool {
	return obj.GetName() != "" && obj.GetGenerateName() == "" && obj.GetGeneration() >= 0 &&
		len(obj.GetLabels())+len(obj.GetAnnotations())+len(obj.GetOwnerReferences())+len(obj.GetFinalizers())+
			len(obj.GetManagedFields()) == 0 && isDNSLabel(obj.GetNamespace())
}

// isDNSLabel reports whether name is a valid DNS label.
func isDNSLabel(name string) bool {
	return len(name) <= validation.DNS1123LabelMaxLength && !strings.Contains(name, ".") &&
		len(validateSubdomainName(name, false)) == 0
}

// addInvalid adds an Invalid error for each message.
func (f *validator) addInvalid(at *field.Path, value any, messages ...string) {
	for _, message := range messages {
		f.add(field.Invalid(at, value, message))
	}
}

func (f *validator) addRequired(at *field.Path, detail string)  { f.add(field.Required(at, detail)) }
func (f *validator) addForbidden(at *field.Path, detail string) { f.add(field.Forbidden(at, detail)) }

func (f *validator) validateRequired(at *field.Path, value string) {
	if value == "" {
		f.addRequired(at, "")
	}
}

func (f *validator) validateNonNegative(at *field.Path, value int64) {
	if value < 0 {
		f.add(apivalidation.ValidateNonnegativeField(value, at)...)
	}
}

// validateNonNegative32 checks that an optional number is not negative.
func (f *validator) validateNonNegative32(at *field.Path, value *int32) {
	if value != nil {
		f.validateNonNegative(at, int64(*value))
	}
}

func (f *validator) validateImmutable(at *field.Path, value, old any) {
	if !equality.Semantic.DeepEqual(old, value) {
		f.addInvalid(at, value, apivalidation.FieldImmutableErrorMsg)
	}
}

func (f *validator) validateDNSLabel(at *field.Path, value string) {
	if !isDNSLabel(value) {
		f.addInvalid(at, value, validation.IsDNS1123Label(value)...)
	}
}

func (f *validator) validateDNSSubdomain(at *field.Path, value string) {
	f.addInvalid(at, value, validateSubdomainName(value, false)...)
}

func (f *validator) validateQualifiedName(at *field.Path, value string) {
	f.addInvalid(at, value, validation.IsQualifiedName(value)...)
}

func (f *validator) validateLabels(at *field.Path, labels map[string]string) {
	f.add(ValidateLabels(labels, at)...)
}

func (f *validator) validateLabelName(at *field.Path, name string) {
	f.add(metavalidation.ValidateLabelName(name, at)...)
}

func (f *validator) validateAnnotations(at *field.Path, annotations map[string]string) {
	errs := apivalidation.ValidateAnnotations(annotations, at)
	sortByKey(errs, annotations, at, apivalidation.ValidateAnnotations)
	f.add(errs...)
}

// validateEnum checks that value is one of allowed. It adds a Required error for an empty value and a NotSupported
// error for any other.
func validateEnum[T ~string](f *validator, at *field.Path, value T, allowed ...T) {
	switch {
	case value == "":
		f.addRequired(at, "")
	case !slices.Contains(allowed, value):
		f.add(field.NotSupported(at, value, allowed))
	}
}

// validateOptionalEnum is like validateEnum, but accepts a nil value.
func validateOptionalEnum[T ~string](f *validator, at *field.Path, value *T, allowed ...T) {
	if value != nil && !slices.Contains(allowed, *value) {
		f.add(field.NotSupported(at, *value, allowed))
	}
}

// validateUnique adds a Duplicate error if name is already in seen, and records it there.
func (f *validator) validateUnique(at *field.Path, seen map[string]bool, name string) {
	if seen[name] {
		f.add(field.Duplicate(at, name))
	}
	seen[name] = true
}
