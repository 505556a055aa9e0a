package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"ksim/sim/api/convert"
	"ksim/sim/api/fields"
	"ksim/sim/api/quantity"
)

// servedVersion is an API version in which a range of releases serves some resources by default. If a resource's
// storage version has no entry, every release serves it.
type servedVersion struct {
	apiVersion            string
	firstMinor, lastMinor int // first and last minor release that serve the version; 0 means unbounded
	resources             []*Resource
}

// servedVersions lists the API versions of each resource, newest first. Sources: pkg/master/master.go,
// pkg/controlplane/instance.go (DefaultAPIResourceConfigSource) and pkg/registry/*/rest/storage_*.go, v1.11 to v1.37;
// kubernetes.io/docs/reference/using-api/deprecation-guide.
var servedVersions = [...]servedVersion{
	{"v1", 0, 0, resourceList(Events)},
	{"events.k8s.io/v1", 19, 0, resourceList(Events)},
	{"events.k8s.io/v1beta1", 0, 24, resourceList(Events)},
	{"extensions/v1beta1", 0, 15, resourceList(Deployments, DaemonSets, ReplicaSets, NetworkPolicies, PodSecurityPolicies)},
	{"apps/v1beta2", 0, 15, resourceList(Deployments, DaemonSets, ReplicaSets, StatefulSets, ControllerRevisions)},
	{"apps/v1beta1", 0, 15, resourceList(Deployments, StatefulSets, ControllerRevisions)},
	{"batch/v1", 21, 0, resourceList(CronJobs)},
	{"batch/v1beta1", 0, 24, resourceList(CronJobs)},
	{"policy/v1", 21, 0, resourceList(PodDisruptionBudgets)},
	{"policy/v1beta1", 0, 24, resourceList(PodDisruptionBudgets, PodSecurityPolicies)},
	{"autoscaling/v2", 23, 0, resourceList(HorizontalPodAutoscalers)},
	{"autoscaling/v1", 0, 0, resourceList(HorizontalPodAutoscalers)},
	{"autoscaling/v2beta2", 12, 25, resourceList(HorizontalPodAutoscalers)},
	{"autoscaling/v2beta1", 0, 24, resourceList(HorizontalPodAutoscalers)},
	{"networking.k8s.io/v1", 19, 0, resourceList(Ingresses, IngressClasses)},
	{"networking.k8s.io/v1beta1", 14, 21, resourceList(Ingresses)},
	{"networking.k8s.io/v1beta1", 18, 21, resourceList(IngressClasses)},
	{"extensions/v1beta1", 0, 21, resourceList(Ingresses)},
	{"networking.k8s.io/v1", 33, 0, resourceList(IPAddresses, ServiceCIDRs)},
	{"scheduling.k8s.io/v1", 14, 0, resourceList(PriorityClasses)},
	{"scheduling.k8s.io/v1beta1", 0, 21, resourceList(PriorityClasses)},
	{"coordination.k8s.io/v1", 14, 0, resourceList(Leases)},
	{"coordination.k8s.io/v1beta1", 12, 21, resourceList(Leases)},
	{"discovery.k8s.io/v1", 21, 0, resourceList(EndpointSlices)},
	{"discovery.k8s.io/v1beta1", 17, 24, resourceList(EndpointSlices)},
	{"node.k8s.io/v1", 20, 0, resourceList(RuntimeClasses)},
	{"node.k8s.io/v1beta1", 14, 24, resourceList(RuntimeClasses)},
	{"storage.k8s.io/v1", 13, 0, resourceList(VolumeAttachments)},
	{"storage.k8s.io/v1", 17, 0, resourceList(CSINodes)},
	{"storage.k8s.io/v1", 18, 0, resourceList(CSIDrivers)},
	{"storage.k8s.io/v1beta1", 0, 21, resourceList(StorageClasses, VolumeAttachments)},
	{"storage.k8s.io/v1beta1", 14, 21, resourceList(CSINodes, CSIDrivers)},
	{"storage.k8s.io/v1", 24, 0, resourceList(CSIStorageCapacities)},
	{"storage.k8s.io/v1beta1", 21, 26, resourceList(CSIStorageCapacities)},
	{"storage.k8s.io/v1", 34, 0, resourceList(VolumeAttributesClasses)},
	{"rbac.authorization.k8s.io/v1beta1", 0, 21, resourceList(Roles, RoleBindings, ClusterRoles, ClusterRoleBindings)},
	{"certificates.k8s.io/v1", 19, 0, resourceList(CertificateSigningRequests)},
	{"certificates.k8s.io/v1beta1", 0, 21, resourceList(CertificateSigningRequests)},
	{"certificates.k8s.io/v1", 37, 0, resourceList(ClusterTrustBundles, PodCertificateRequests)},
	{"admissionregistration.k8s.io/v1", 16, 0,
		resourceList(MutatingWebhookConfigurations, ValidatingWebhookConfigurations)},
	{"admissionregistration.k8s.io/v1beta1", 0, 21,
		resourceList(MutatingWebhookConfigurations, ValidatingWebhookConfigurations)},
	{"admissionregistration.k8s.io/v1", 30, 0,
		resourceList(ValidatingAdmissionPolicies, ValidatingAdmissionPolicyBindings)},
	{"admissionregistration.k8s.io/v1", 36, 0, resourceList(MutatingAdmissionPolicies, MutatingAdmissionPolicyBindings)},
	{"flowcontrol.apiserver.k8s.io/v1", 29, 0, resourceList(FlowSchemas, PriorityLevelConfigurations)},
	{"flowcontrol.apiserver.k8s.io/v1beta3", 26, 31, resourceList(FlowSchemas, PriorityLevelConfigurations)},
	{"flowcontrol.apiserver.k8s.io/v1beta2", 23, 28, resourceList(FlowSchemas, PriorityLevelConfigurations)},
	{"flowcontrol.apiserver.k8s.io/v1beta1", 20, 25, resourceList(FlowSchemas, PriorityLevelConfigurations)},
	{"resource.k8s.io/v1", 34, 0, resourceList(DeviceClasses, ResourceClaims, ResourceClaimTemplates, ResourceSlices)},
	{"resource.k8s.io/v1", 37, 0, resourceList(DeviceTaintRules)},
	{"storagemigration.k8s.io/v1", 37, 0, resourceList(StorageVersionMigrations)},
	{"apiextensions.k8s.io/v1", 16, 0, resourceList(CustomResourceDefinitions)},
	{"apiextensions.k8s.io/v1beta1", 0, 21, resourceList(CustomResourceDefinitions)},
	{"apiregistration.k8s.io/v1beta1", 0, 21, resourceList(APIServices)},
	{"authentication.k8s.io/v1", 28, 0, resourceList(SelfSubjectReviews)},
	{"authentication.k8s.io/v1beta1", 0, 21, resourceList(TokenReviews)},
	{"authorization.k8s.io/v1beta1", 0, 21,
		resourceList(LocalSubjectAccessReviews, SelfSubjectAccessReviews, SelfSubjectRulesReviews, SubjectAccessReviews)},
}

func resourceList(resources ...*Resource) []*Resource { return resources }

// KindMapping associates the apiVersion and kind of a manifest with a resource.
type KindMapping struct {
	Resource *Resource
	GVK      schema.GroupVersionKind // the group, version and kind as written in the manifest
	minor    int
}

// DecodeResult is the result of decoding a user-supplied manifest or request body.
type DecodeResult struct {
	Object Object
	// StrictErrors holds the strict decoding errors: unknown and duplicate fields.
	StrictErrors []error
	// IneffectiveFields lists the fields that the release does not know or drops, and those that have no effect in a simulation.
	IneffectiveFields []fields.Finding
}

// isStorageVersion reports whether ksim stores r in this API version.
func (s servedVersion) isStorageVersion(r *Resource) bool {
	return s.apiVersion == r.typeMeta.APIVersion
}

func (s servedVersion) servedIn(minor int) bool {
	return s.firstMinor <= minor && (s.lastMinor == 0 || minor <= s.lastMinor)
}

// KindMappingFor returns the mapping for gvk in this release, or nil if the release does not serve it.
func (r *Release) KindMappingFor(gvk schema.GroupVersionKind) *KindMapping {
	for _, resource := range allResources {
		if resource.GVK.Kind == gvk.Kind && slices.Contains(r.ServedVersionsOf(resource), gvk.GroupVersion().String()) {
			return &KindMapping{resource, gvk, r.Minor}
		}
	}
	return nil
}

// KindMappingOf returns the mapping for the version in which a resource's objects are held, whether or not this release serves it.
func (r *Release) KindMappingOf(resource *Resource) *KindMapping {
	return &KindMapping{resource, resource.GVK, r.Minor}
}

// CustomKindMappingFor returns the mapping for gvk among the given custom resources, or nil if none of them serves it.
func (r *Release) CustomKindMappingFor(custom []*Resource, gvk schema.GroupVersionKind) *KindMapping {
	for _, c := range custom {
		if c.GVK.Group != gvk.Group || c.GVK.Kind != gvk.Kind {
			continue
		}
		if v := c.Definition.ServedVersion(gvk.Version); v != nil {
			return &KindMapping{CustomResource(c.Definition, v), gvk, r.Minor}
		}
	}
	return nil
}

// ResourceByGVK returns the resource for gvk, or nil if this release does not serve that kind and version.
func (r *Release) ResourceByGVK(gvk schema.GroupVersionKind) *Resource {
	if m := r.KindMappingFor(gvk); m != nil {
		return m.Resource
	}
	return nil
}

// ServedVersionsOf returns the API versions in which this release serves a resource, newest first. The result is empty if the
// release does not serve the resource.
func (r *Release) ServedVersionsOf(resource *Resource) []string {
	var versions []string
	listed := false // whether the storage version has an entry in servedVersions
	for _, s := range servedVersions {
		if !slices.Contains(s.resources, resource) {
			continue
		}
		listed = listed || s.isStorageVersion(resource)
		if s.servedIn(r.Minor) {
			versions = append(versions, s.apiVersion)
		}
	}
	if !listed {
		versions = slices.Insert(versions, 0, resource.typeMeta.APIVersion)
	}
	return versions
}

// Serves reports whether the release serves the resource in any version.
func (r *Release) Serves(resource *Resource) bool { return len(r.ServedVersionsOf(resource)) > 0 }

// Resources returns the resources that the release serves, ordered by API group.
func (r *Release) Resources() []*Resource {
	var known []*Resource
	for _, resource := range resources {
		if r.Serves(resource) {
			known = append(known, resource)
		}
	}
	return known
}

// ServedKinds returns the kinds that the release serves, each in its newest version, ordered by API group.
func (r *Release) ServedKinds() []schema.GroupVersionKind {
	var kinds []schema.GroupVersionKind
	for _, resource := range resources {
		if versions := r.ServedVersionsOf(resource); len(versions) > 0 {
			kinds = append(kinds, schema.FromAPIVersionAndKind(versions[0], resource.GVK.Kind))
		}
	}
	return kinds
}

// ServedMinorRange returns the first and last supported minor release that serve gvk. last is 0 if the newest release still
// serves it, and ok is false if no release does.
func ServedMinorRange(gvk schema.GroupVersionKind) (first, last int, ok bool) {
	for minor := OldestMinor; minor <= NewestMinor; minor++ {
		if ReleaseOf(minor).KindMappingFor(gvk) == nil {
			continue
		}
		if !ok {
			first, ok = minor, true
		}
		last = minor
	}
	if last == NewestMinor {
		last = 0
	}
	return first, last, ok
}

// resourceInGroup returns the resource that this release serves under the given name and group, such as
// deployments.extensions, or nil.
func (r *Release) resourceInGroup(name, group string) *Resource {
	for _, s := range servedVersions {
		if g, _, _ := strings.Cut(s.apiVersion, "/"); g != group || !s.servedIn(r.Minor) {
			continue
		}
		for _, resource := range s.resources {
			if resource.Plural == name || resource.Singular == name || slices.Contains(resource.ShortNames, name) {
				return resource
			}
		}
	}
	return nil
}

// ResourceFor is like the ResourceFor function, but is limited to the resources that this release serves.
func (r *Release) ResourceFor(name string) *Resource {
	if resource := ResourceFor(name); resource != nil && r.Serves(resource) {
		return resource
	}
	plain, group, _ := strings.Cut(strings.ToLower(name), ".")
	return r.resourceInGroup(plain, group)
}

// SetListItemKind derives a list item's kind and apiVersion from its list if the item has neither (apimachinery
// unstructured/helpers.go decodeToList).
func SetListItemKind(list map[string]any, item any) {
	fields, ok := item.(map[string]any)
	kind, _ := list["kind"].(string)
	if ok && fields["kind"] == nil && fields["apiVersion"] == nil && kind != "List" {
		fields["kind"], fields["apiVersion"] = strings.TrimSuffix(kind, "List"), list["apiVersion"]
	}
}

// Convert converts raw in place from the mapping's API version to the storage version.
func (m *KindMapping) Convert(raw map[string]any) {
	if version := m.GVK.GroupVersion().String(); version != m.Resource.typeMeta.APIVersion {
		convert.ToStorage(version, m.GVK.Kind, raw)
		raw["apiVersion"] = m.Resource.typeMeta.APIVersion
	}
}

// Decode strictly decodes an object from YAML or JSON, either as the user wrote it or as Convert left it. It applies
// the defaults specific to the written version and removes the fields that the release drops. It returns an error if
// text cannot be decoded as this kind at all.
func (m *KindMapping) Decode(text []byte) (*DecodeResult, error) {
	encoded, err := text, error(nil)
	if !json.Valid(text) { // the YAML parser rejects some valid JSON
		if encoded, err = yaml.YAMLToJSON(text); err != nil {
			return nil, err
		}
	}
	d := &DecodeResult{Object: m.Resource.New()}
	if err := quantity.CheckJSON(encoded, d.Object); err != nil {
		return nil, err
	}
	if d.StrictErrors, err = kjson.UnmarshalStrict(encoded, d.Object); err != nil {
		return nil, err
	}
	if u, untyped := d.Object.(*unstructured.Unstructured); untyped {
		unknown, err := cleanMetadata(u, encoded)
		if err != nil {
			return nil, err
		}
		d.StrictErrors = append(d.StrictErrors, unknown...)
	}
	if v := m.Resource.Version; v != nil && v.Schema != nil {
		pruned := d.Object.DeepCopyObject().(*unstructured.Unstructured)
		for _, path := range v.Schema.OpenAPIV3Schema.Prune(pruned.Object, true, "") {
			d.StrictErrors = append(d.StrictErrors, fmt.Errorf("unknown field %q", path))
		}
	}
	d.IneffectiveFields = fields.FindIneffective(d.Object, m.minor)
	d.StrictErrors = slices.DeleteFunc(d.StrictErrors, func(problem error) bool {
		var strict kjson.FieldError
		if !errors.As(problem, &strict) {
			return false
		}
		later := fields.CheckFutureReleaseField(d.Object, strict.FieldPath(), m.minor)
		if later != nil {
			d.IneffectiveFields = append(d.IneffectiveFields, *later)
		}
		return later != nil
	})
	if version := m.GVK.GroupVersion().String(); version != m.Resource.typeMeta.APIVersion {
		if d.Object, err = m.decodeWithDefaults(version, encoded); err != nil {
			return nil, err
		}
	}
	fields.DropDisabled(d.Object, m.minor)
	return d, nil
}

// cleanMetadata normalizes the metadata of an unstructured object to ObjectMeta and returns errors for its unknown
// metadata fields (apiextensions-apiserver pkg/apiserver/schema/objectmeta, v0.36).
func cleanMetadata(u *unstructured.Unstructured, encoded []byte) (unknown []error, err error) {
	var typed metav1.PartialObjectMetadata
	if unknown, err = kjson.UnmarshalStrict(encoded, &typed); err != nil {
		return nil, err
	}
	u.Object["metadata"], err = runtime.DefaultUnstructuredConverter.ToUnstructured(&typed.ObjectMeta)
	return slices.DeleteFunc(unknown, func(e error) bool { return !strings.Contains(e.Error(), ` "metadata.`) }), err
}

// decodeWithDefaults decodes an object and applies the defaults specific to the given API version.
func (m *KindMapping) decodeWithDefaults(version string, encoded []byte) (Object, error) {
	var raw map[string]any
	if err := kjson.UnmarshalCaseSensitivePreserveInts(encoded, &raw); err != nil {
		return nil, err
	}
	convert.ApplyLegacyDefaults(version, m.GVK.Kind, raw)
	encoded, err := json.Marshal(raw)
	if err != nil {
		return nil, err
	}
	obj := m.Resource.New()
	_, err = kjson.UnmarshalStrict(encoded, obj)
	return obj, err
}

// DisplayAPIVersion returns the apiVersion in which the release presents a resource: the storage version if the release
// serves it, or else the newest served version with the same fields.
func (r *Release) DisplayAPIVersion(resource *Resource) string {
	stored := resource.typeMeta.APIVersion
	versions := r.ServedVersionsOf(resource)
	if slices.Contains(versions, stored) {
		return stored
	}
	for _, version := range versions {
		if !convert.NeedsConversion(version, resource.GVK.Kind) {
			return version
		}
	}
	return stored
}
