package api

import (
	admissionv1 "k8s.io/api/admissionregistration/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	certificatesv1 "k8s.io/api/certificates/v1"
	networkingv1 "k8s.io/api/networking/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	migrationv1 "k8s.io/api/storagemigration/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim/api/crd"
)

// Rarely used resources. Their objects are stored but no component acts on them, and they have no overhead until a
// client requests them.
var (
	MutatingAdmissionPolicies = defineRarelyUsedResource[admissionv1.MutatingAdmissionPolicy]("admissionregistration.k8s.io/v1",
		Resource{Plural: "mutatingadmissionpolicies", Categories: []string{"api-extensions"}})
	MutatingAdmissionPolicyBindings = defineRarelyUsedResource[admissionv1.MutatingAdmissionPolicyBinding]("admissionregistration.k8s.io/v1",
		Resource{Categories: []string{"api-extensions"}})
	ValidatingAdmissionPolicies = defineRarelyUsedResource[admissionv1.ValidatingAdmissionPolicy]("admissionregistration.k8s.io/v1",
		Resource{Plural: "validatingadmissionpolicies", Categories: []string{"api-extensions"}, Subresources: []string{"status"}})
	ValidatingAdmissionPolicyBindings = defineRarelyUsedResource[admissionv1.ValidatingAdmissionPolicyBinding](
		"admissionregistration.k8s.io/v1", Resource{Categories: []string{"api-extensions"}})
	ClusterTrustBundles    = defineRarelyUsedResource[certificatesv1.ClusterTrustBundle]("certificates.k8s.io/v1", Resource{})
	PodCertificateRequests = defineRarelyUsedResource[certificatesv1.PodCertificateRequest]("certificates.k8s.io/v1", Resource{
		Namespaced: true, Subresources: []string{"status"}})
	IPAddresses = defineRarelyUsedResource[networkingv1.IPAddress]("networking.k8s.io/v1", Resource{Plural: "ipaddresses",
		ShortNames: []string{"ip"}})
	ServiceCIDRs         = defineRarelyUsedResource[networkingv1.ServiceCIDR]("networking.k8s.io/v1", Resource{Subresources: []string{"status"}})
	CSIStorageCapacities = defineRarelyUsedResource[storagev1.CSIStorageCapacity]("storage.k8s.io/v1", Resource{
		Plural: "csistoragecapacities", Namespaced: true})
	VolumeAttributesClasses = defineRarelyUsedResource[storagev1.VolumeAttributesClass]("storage.k8s.io/v1", Resource{
		Plural: "volumeattributesclasses", ShortNames: []string{"vac"}})
	DeviceClasses    = defineRarelyUsedResource[resourcev1.DeviceClass]("resource.k8s.io/v1", Resource{Plural: "deviceclasses"})
	DeviceTaintRules = defineRarelyUsedResource[resourcev1.DeviceTaintRule]("resource.k8s.io/v1", Resource{Subresources: []string{"status"}})
	ResourceClaims   = defineRarelyUsedResource[resourcev1.ResourceClaim]("resource.k8s.io/v1", Resource{Namespaced: true,
		Subresources: []string{"status"}})
	ResourceClaimTemplates   = defineRarelyUsedResource[resourcev1.ResourceClaimTemplate]("resource.k8s.io/v1", Resource{Namespaced: true})
	ResourceSlices           = defineRarelyUsedResource[resourcev1.ResourceSlice]("resource.k8s.io/v1", Resource{})
	StorageVersionMigrations = defineRarelyUsedResource[migrationv1.StorageVersionMigration]("storagemigration.k8s.io/v1", Resource{
		Subresources: []string{"status"}})

	// Kinds that have no Go type in k8s.io/api, or whose type has been removed from it.
	PodSecurityPolicies = defineUnstructured("policy/v1beta1", "PodSecurityPolicy",
		Resource{Plural: "podsecuritypolicies", ShortNames: []string{"psp"}})
	CustomResourceDefinitions = defineUnstructured("apiextensions.k8s.io/v1", "CustomResourceDefinition",
		Resource{Plural: "customresourcedefinitions", ShortNames: []string{"crd", "crds"},
			EtcdPrefix: "/registry/apiextensions.k8s.io/customresourcedefinitions/", Categories: []string{"api-extensions"},
			Subresources: []string{"status"}})
	APIServices = defineUnstructured("apiregistration.k8s.io/v1", "APIService",
		Resource{Plural: "apiservices", EtcdPrefix: "/registry/apiregistration.k8s.io/apiservices/",
			Categories: []string{"api-extensions"}, Subresources: []string{"status"}})
)

// defineRarelyUsedResource is like defineResource, but sets NoWatchCache.
func defineRarelyUsedResource[T any, P interface {
	*T
	Object
}](apiVersion string, r Resource) *Resource {
	r.NoWatchCache = true
	return defineResource[T, P](apiVersion, r)
}

// defineUnstructured is like defineRarelyUsedResource for a resource whose objects have no Go type.
func defineUnstructured(apiVersion, kind string, r Resource) *Resource {
	gvk := schema.FromAPIVersionAndKind(apiVersion, kind)
	r.NoWatchCache = true
	r.New = func() Object {
		u := &unstructured.Unstructured{}
		u.SetGroupVersionKind(gvk)
		return u
	}
	return fillResourceDefaults(apiVersion, kind, r)
}

// CustomResource returns the Resource for one version of a CustomResourceDefinition.
func CustomResource(d *crd.Definition, v *crd.Version) *Resource {
	n := &d.Spec.Names
	r := Resource{Plural: n.Plural, ShortNames: n.ShortNames, Categories: n.Categories, Definition: d, Version: v,
		Namespaced: d.Spec.Scope == "Namespaced", EtcdPrefix: "/registry/" + d.Spec.Group + "/" + n.Plural + "/"}
	if s := v.Subresources; s != nil && s.Status != nil {
		r.Subresources = []string{"status"}
	}
	if s := v.Subresources; s != nil && s.Scale != nil {
		r.Subresources = append(r.Subresources, "scale")
	}
	custom := defineUnstructured(d.Spec.Group+"/"+v.Name, n.Kind, r)
	custom.Singular = n.Singular
	return custom
}

// hasStatus reports whether a custom resource has the status subresource.
func (r *Resource) hasStatus() bool { return r.HasSubresource("status") }

// prepareCustomResource applies a custom resource's strategy and schema before a create (old is nil) or an update
// (apiextensions-apiserver pkg/registry/customresource/strategy.go, v0.36). It converts u to the storage version,
// prunes unknown fields, applies defaults and returns any validation errors.
func (r *Resource) prepareCustomResource(u, old *unstructured.Unstructured, subresource string) field.ErrorList {
	switch {
	case old == nil:
		if r.hasStatus() {
			delete(u.Object, "status")
		}
		u.SetGeneration(1)
	case subresource == "status":
		status, has := u.Object["status"]
		version := u.GetResourceVersion()
		u.Object = old.DeepCopy().Object
		u.SetResourceVersion(version)
		delete(u.Object, "status")
		if has {
			u.Object["status"] = status
		}
	default:
		if r.hasStatus() {
			delete(u.Object, "status")
			if status, has := old.Object["status"]; has {
				u.Object["status"] = runtime.DeepCopyJSONValue(status)
			}
		}
		if !sameCustomResourceContent(u.Object, old.Object, r.hasStatus()) {
			u.SetGeneration(old.GetGeneration() + 1)
		}
	}
	r.DefaultAndPrune(u)
	errs := r.validateCustomResource(u, old, subresource)
	u.SetAPIVersion(r.GVK.Group + "/" + r.Definition.StorageVersion())
	for i := range r.Definition.Spec.Versions {
		if v := &r.Definition.Spec.Versions[i]; v.Storage && v.Name != r.Version.Name {
			(&Resource{Version: v}).DefaultAndPrune(u)
		}
	}
	return errs
}

// validateCustomResource validates u in the version of the request. old is nil for a new object.
func (r *Resource) validateCustomResource(u, old *unstructured.Unstructured, subresource string) field.ErrorList {
	validator := r.Validator
	if validator == nil {
		validator = crd.NewValidator(r.Version, 0)
	}
	u.SetAPIVersion(r.GVK.GroupVersion().String())
	if old == nil {
		return validator.Validate(u.Object, nil, false)
	}
	old = old.DeepCopy() // a real server converts and defaults the stored object when it reads it
	old.SetAPIVersion(u.GetAPIVersion())
	r.DefaultAndPrune(old)
	return validator.Validate(u.Object, old.Object, subresource == "status")
}

// DefaultAndPrune applies a custom resource's schema defaults and removes the fields that the schema does not define.
// It returns the paths of the removed fields. Built-in objects are left unchanged.
func (r *Resource) DefaultAndPrune(obj Object) (unknown []string) {
	u, ok := obj.(*unstructured.Unstructured)
	if !ok || r.Version == nil || r.Version.Schema == nil {
		return nil
	}
	r.Version.Schema.OpenAPIV3Schema.ApplyDefaults(u.Object)
	return r.Version.Schema.OpenAPIV3Schema.Prune(u.Object, true, "")
}

// ScaleSubresource returns the Resource that describes the scale subresource, which is not stored.
func ScaleSubresource() *Resource {
	return &Resource{GVK: autoscalingv1.SchemeGroupVersion.WithKind("Scale"), Plural: "scales", Namespaced: true,
		New: func() Object { return &autoscalingv1.Scale{} }}
}

// ReplicasPath returns the path of the field that the scale subresource sets.
func (r *Resource) ReplicasPath() []string {
	if r.Definition != nil {
		return r.Version.Subresources.Scale.SpecReplicasPath.Fields()
	}
	return []string{"spec", "replicas"}
}

// sameCustomResourceContent reports whether two custom resources are equal, ignoring the fields that do not affect their generation.
func sameCustomResourceContent(a, b map[string]any, hasStatus bool) bool {
	without := func(m map[string]any) map[string]any {
		kept := make(map[string]any, len(m))
		for key, value := range m { // any order: entries are copied into another map
			if key != "metadata" && key != "apiVersion" && (key != "status" || !hasStatus) {
				kept[key] = value
			}
		}
		return kept
	}
	return equality.Semantic.DeepEqual(without(a), without(b))
}
