// Package discovery lists the API groups, versions and resources that an API server serves, and renders the discovery
// documents that clients read.
//
// A Catalog is immutable once created. Start reading at BuiltinCatalog.
package discovery

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	autoscalingv1 "k8s.io/api/autoscaling/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"

	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/metrics"
)

// Models the content of API discovery (apiserver pkg/endpoints/installer.go, apiextensions-apiserver
// pkg/apiserver/customresource_discovery_controller.go, v0.36). Leaves out: deployments/rollback,
// replicationcontrollers in the extensions group, and the older storage versions that some releases use.

// Catalog lists the API versions and resources that one API server serves.
type Catalog struct {
	Release  *api.Release
	Versions []*Version // sorted by group priority, with each group's preferred version first
}

// Version is one version of an API group, with its resources.
type Version struct {
	schema.GroupVersion
	Resources    []Resource
	IsAggregated bool // an APIService delegates this version to an aggregated API server
	Stale        bool // the aggregated API server is unavailable

	groupPriority, priority int
}

// Resource is the discovery entry of a resource in one API version.
type Resource struct {
	metav1.APIResource
	Subresources []metav1.APIResource // named without the resource prefix, such as "status"
	// Definition is ksim's definition of the resource, which may use another version or group. It is nil for bindings and for
	// the resources of aggregated API servers.
	Definition *api.Resource
}

// APIService describes an APIService object that delegates to an aggregated API server.
type APIService struct {
	schema.GroupVersion
	GroupPriority, Priority int
	Available               bool
}

// Priorities of the APIServices that an API server registers itself. Upstream uses different priorities for the
// built-in versions, but they result in the same order as sorting by version name.
const (
	builtinVersionPriority = 15
	customGroupPriority    = 1000
	customVersionPriority  = 100
)

// groupPriorities maps API groups to their discovery priority (pkg/controlplane/apiserver/aggregator.go and
// cmd/kube-apiserver/app/aggregator.go, v1.36).
var groupPriorities = map[string]int{
	"": 18000, "apiregistration.k8s.io": 18000, "extensions": 17900, "apps": 17800, "events.k8s.io": 17750,
	"authentication.k8s.io": 17700, "authorization.k8s.io": 17600, "autoscaling": 17500, "batch": 17400,
	"certificates.k8s.io": 17300, "networking.k8s.io": 17200, "policy": 17100, "rbac.authorization.k8s.io": 17000,
	"storage.k8s.io": 16800, "admissionregistration.k8s.io": 16700, "apiextensions.k8s.io": 16700,
	"scheduling.k8s.io": 16600, "coordination.k8s.io": 16500, "node.k8s.io": 16300, "discovery.k8s.io": 16200,
	"resource.k8s.io": 16200, "flowcontrol.apiserver.k8s.io": 16100, "storagemigration.k8s.io": 15800,
}

// subresourceFirstMinor maps each subresource that older releases lack to the minor release that introduced it.
var subresourceFirstMinor = map[string]int{"token": 12, "ephemeralcontainers": 23, "resize": 33}

// HasSubresource reports whether a minor release serves the subresources with the given name.
func HasSubresource(name string, minor int) bool { return subresourceFirstMinor[name] <= minor }

// BuiltinCatalog returns the catalog of a release without any CustomResourceDefinitions or APIServices.
func BuiltinCatalog(release *api.Release) *Catalog {
	c := &Catalog{Release: release}
	core := schema.GroupVersion{Version: "v1"}
	c.addBuiltin(core, Resource{Name: "bindings", Kind: "Binding", Namespaced: true,
		Verbs: []string{"create"}})
	c.addBuiltin(core, Resource{Name: "componentstatuses", Kind: "ComponentStatus",
		ShortNames: []string{"cs"}, Verbs: []string{"get", "list"}, Definition: api.ComponentStatuses})
	for _, stored := range slices.Concat(api.Resources(), api.ReviewResources()) {
		for _, name := range release.ServedVersionsOf(stored) {
			gv := schema.FromAPIVersionAndKind(name, "").GroupVersion()
			c.addBuiltin(gv, builtinResource(release, gv, stored))
		}
	}
	for _, v := range c.Versions {
		slices.SortFunc(v.Resources, func(a, b Resource) int { return strings.Compare(a.Name, b.Name) })
	}
	c.sort()
	return c
}

func (c *Catalog) addBuiltin(gv schema.GroupVersion, r Resource) {
	v := c.Version(gv)
	if v == nil {
		v = &Version{GroupVersion: gv, groupPriority: groupPriorities[gv.Group], priority: builtinVersionPriority}
		c.Versions = append(c.Versions, v)
	}
	if c.Release.SingularNames {
		r.SingularName = strings.ToLower(r.Kind)
	}
	v.Resources = append(v.Resources, r)
}

func builtinResource(release *api.Release, gv schema.GroupVersion, stored *api.Resource) Resource {
	r := newResourceEntry(stored)
	if gv.Group == "extensions" { // kubectl get all lists these kinds under their newer groups
		r.Categories = nil
	}
	if stored.IsReviewKind {
		r.Verbs = []string{"create"}
		return r
	}
	r.Verbs = []string{"create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"}
	if stored == api.Namespaces || stored == api.Services && !release.ServiceDeleteCollection {
		r.Verbs = slices.Delete(r.Verbs, 2, 3)
	}
	r.StorageVersionHash = storageVersionHash(release, schema.FromAPIVersionAndKind(release.DisplayAPIVersion(stored), r.Kind))
	for _, name := range slices.Sorted(slices.Values(stored.Subresources)) {
		if HasSubresource(name, release.Minor) {
			r.Subresources = append(r.Subresources, subresourceEntry(release, gv, stored, name))
		}
	}
	return r
}

func newResourceEntry(stored *api.Resource) Resource {
	return Resource{Definition: stored, Name: stored.Plural, Kind: stored.GVK.Kind,
		Namespaced: stored.Namespaced, ShortNames: stored.ShortNames, Categories: stored.Categories}
}

// SubresourceKind returns an empty object and the kind of a subresource that has its own kind, such as scale. It
// returns nil for all other subresources.
func SubresourceKind(subresource string) (api.Object, schema.GroupVersionKind) {
	switch subresource {
	case "scale":
		return &autoscalingv1.Scale{}, autoscalingv1.SchemeGroupVersion.WithKind("Scale")
	case "eviction":
		return &policyv1.Eviction{}, policyv1.SchemeGroupVersion.WithKind("Eviction")
	case "binding":
		return &corev1.Binding{}, corev1.SchemeGroupVersion.WithKind("Binding")
	case "token":
		return &authenticationv1.TokenRequest{}, authenticationv1.SchemeGroupVersion.WithKind("TokenRequest")
	}
	return nil, schema.GroupVersionKind{}
}

// subresourceEntry returns the discovery entry of a subresource, including its kind and verbs (pkg/registry/*/storage,
// v1.36).
func subresourceEntry(release *api.Release, gv schema.GroupVersion, parent *api.Resource, name string) metav1.APIResource {
	s := metav1.APIResource{Name: name, Kind: parent.GVK.Kind, Namespaced: parent.Namespaced, Verbs: []string{"create"}}
	if obj, gvk := SubresourceKind(name); obj != nil && gvk.Group != "" {
		s.Group = gvk.Group
		s.Version = gvk.Version
		s.Kind = gvk.Kind
	}
	switch name {
	case "token":
	case "binding":
		s.Kind = "Binding"
	case "eviction":
		if !release.EvictionV1 {
			s.Version = "v1beta1"
		}
	case "attach", "exec", "portforward":
		s.Kind += map[string]string{"attach": "Attach", "exec": "Exec", "portforward": "PortForward"}[name] + "Options"
		s.Verbs = []string{"create", "get"}
	case "proxy":
		s.Kind, s.Verbs = s.Kind+"ProxyOptions", []string{"create", "delete", "get", "patch", "update"}
	case "log":
		s.Verbs = []string{"get"}
	case "finalize":
		s.Verbs = []string{"update"}
	case "scale":
		if parent.Definition == nil && gv.Version != "v1" { // each beta API version had its own Scale kind
			s.Group, s.Version = gv.Group, gv.Version
		}
		fallthrough
	default:
		s.Verbs = []string{"get", "patch", "update"}
	}
	return s
}

// storageVersionHash returns the hash that identifies a kind's storage version (apiserver
// pkg/endpoints/discovery/storageversionhash.go).
func storageVersionHash(release *api.Release, gvk schema.GroupVersionKind) string {
	if !release.StorageVersionHashes {
		return ""
	}
	sum := sha256.Sum256([]byte(gvk.Group + "/" + gvk.Version + "/" + gvk.Kind))
	return base64.StdEncoding.EncodeToString(sum[:8])
}

// WithAPIExtensions returns a copy of the catalog that also lists the given custom resources and APIServices. For the same
// group and version, built-in resources take precedence over APIServices, and APIServices over custom resources.
func (c *Catalog) WithAPIExtensions(customs []*api.Resource, services []APIService) *Catalog {
	all := &Catalog{Release: c.Release, Versions: slices.Clone(c.Versions)}
	for _, s := range services {
		if all.Version(s.GroupVersion) == nil {
			all.Versions = append(all.Versions, versionFromAPIService(s))
		}
	}
	for _, r := range customs {
		gv := r.GVK.GroupVersion()
		v := all.Version(gv)
		if v == nil {
			v = &Version{GroupVersion: gv, priority: customVersionPriority,
				groupPriority: cmp.Or(groupPriorities[gv.Group], customGroupPriority)}
			all.Versions = append(all.Versions, v)
		}
		if !v.IsAggregated && c.Version(gv) == nil {
			v.Resources = append(v.Resources, customResource(c.Release, r))
		}
	}
	all.sort()
	return all
}

func customResource(release *api.Release, stored *api.Resource) Resource {
	r, d := newResourceEntry(stored), stored.Definition
	r.SingularName = stored.Singular
	r.Verbs = []string{"delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"}
	if d.IsConditionTrue(crd.Terminating) {
		r.Verbs = []string{"delete", "deletecollection", "get", "list", "watch"}
	}
	r.StorageVersionHash = storageVersionHash(release, schema.GroupVersionKind{Group: d.Spec.Group, Version: d.StorageVersion(), Kind: r.Kind})
	has := stored.Version.Subresources
	if has != nil && has.Status != nil {
		r.Subresources = append(r.Subresources, subresourceEntry(release, stored.GVK.GroupVersion(), stored, "status"))
	}
	if has != nil && has.Scale != nil {
		r.Subresources = append(r.Subresources, subresourceEntry(release, stored.GVK.GroupVersion(), stored, "scale"))
	}
	return r
}

// versionFromAPIService returns the Version served by an APIService. The only aggregated resources that ksim knows are those of
// the metrics server.
func versionFromAPIService(s APIService) *Version {
	v := &Version{GroupVersion: s.GroupVersion, IsAggregated: true, Stale: !s.Available, groupPriority: s.GroupPriority,
		priority: s.Priority}
	if s.Available && s.String() == metrics.GroupVersion {
		read := []string{"get", "list"}
		v.Resources = []Resource{{Name: "nodes", Kind: "NodeMetrics", Verbs: read},
			{Name: "pods", Kind: "PodMetrics", Namespaced: true, Verbs: read}}
	}
	return v
}

// sort orders the versions by priority (kube-aggregator pkg/apis/apiregistration/v1/helper SortedByGroupAndVersion). A
// group's priority is the highest among its versions.
func (c *Catalog) sort() {
	highest := map[string]int{}
	for _, v := range c.Versions {
		highest[v.Group] = max(highest[v.Group], v.groupPriority)
	}
	slices.SortFunc(c.Versions, func(a, b *Version) int {
		if a.Group != b.Group {
			return cmp.Or(cmp.Compare(highest[b.Group], highest[a.Group]), strings.Compare(a.Group, b.Group))
		}
		return cmp.Or(cmp.Compare(b.priority, a.priority), version.CompareKubeAwareVersionStrings(b.Version, a.Version))
	})
}

// Version returns the given group version, or nil if it is not served.
func (c *Catalog) Version(gv schema.GroupVersion) *Version {
	for _, v := range c.Versions {
		if v.GroupVersion == gv {
			return v
		}
	}
	return nil
}

// Find returns the resource with the given group version and plural name, or nil if it is not served.
func (c *Catalog) Find(gv schema.GroupVersion, plural string) *Resource {
	if v := c.Version(gv); v != nil {
		for i := range v.Resources {
			if v.Resources[i].Name == plural {
				return &v.Resources[i]
			}
		}
	}
	return nil
}
