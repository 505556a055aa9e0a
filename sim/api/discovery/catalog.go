// Package discovery lists what an API server serves: groups, their versions, and the resources of each version. It
// also writes the documents in which a server tells its clients about them.
//
// A Catalog never changes once it is made. Start reading at Builtin.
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

// Models what discovery lists (apiserver pkg/endpoints/installer.go, apiextensions-apiserver
// pkg/apiserver/customresource_discovery_controller.go, v0.36). Leaves out: deployments/rollback and the
// replicationcontrollers of the group extensions, and that some releases store a kind in an older version.

// Catalog is what one API server serves.
type Catalog struct {
	Release  *api.Release
	Versions []*Version // the groups by priority, and within a group the preferred version first
}

// Version is a version of a group.
type Version struct {
	schema.GroupVersion
	Resources []Resource
	Remote    bool // an APIService names another server for it
	Stale     bool // that server is not available

	groupPriority, priority int
}

// Resource is a resource in one version.
type Resource struct {
	metav1.APIResource
	Subresources []metav1.APIResource // their names are without the resource's: status
	// Stored is the resource as ksim has it, possibly in another version or group. It is nil for bindings, component
	// statuses and the resources of other servers.
	Stored *api.Resource
}

// Service is an APIService that names another server.
type Service struct {
	schema.GroupVersion
	GroupPriority, Priority int
	Available               bool
}

// The priorities of the APIServices that a server registers itself. Those of built-in versions differ upstream, but
// they give the order that the names of the versions give.
const (
	builtinPriority     = 15
	customGroupPriority = 1000
	customPriority      = 100
)

// groupPriorities: pkg/controlplane/apiserver/aggregator.go and cmd/kube-apiserver/app/aggregator.go, v1.36.
var groupPriorities = map[string]int{
	"": 18000, "apiregistration.k8s.io": 18000, "extensions": 17900, "apps": 17800, "events.k8s.io": 17750,
	"authentication.k8s.io": 17700, "authorization.k8s.io": 17600, "autoscaling": 17500, "batch": 17400,
	"certificates.k8s.io": 17300, "networking.k8s.io": 17200, "policy": 17100, "rbac.authorization.k8s.io": 17000,
	"storage.k8s.io": 16800, "admissionregistration.k8s.io": 16700, "apiextensions.k8s.io": 16700,
	"scheduling.k8s.io": 16600, "coordination.k8s.io": 16500, "node.k8s.io": 16300, "discovery.k8s.io": 16200,
	"resource.k8s.io": 16200, "flowcontrol.apiserver.k8s.io": 16100, "storagemigration.k8s.io": 15800,
}

// The minor releases from which discovery says something new.
const (
	hashesFrom            = 15 // storageVersionHash
	evictionV1From        = 22
	serviceCollectionFrom = 23 // Services have the verb deletecollection
	singularsFrom         = 27 // built-in resources have a singularName
)

// subresourcesFrom has the first release of the subresources that not all releases have.
var subresourcesFrom = map[string]int{"token": 12, "ephemeralcontainers": 23, "resize": 33}

// Builtin returns what a release serves without CustomResourceDefinitions and APIServices.
func Builtin(release *api.Release) *Catalog {
	c := &Catalog{Release: release}
	core := schema.GroupVersion{Version: "v1"}
	c.addBuiltin(core, Resource{APIResource: metav1.APIResource{Name: "bindings", Kind: "Binding", Namespaced: true,
		Verbs: []string{"create"}}})
	c.addBuiltin(core, Resource{APIResource: metav1.APIResource{Name: "componentstatuses", Kind: "ComponentStatus",
		ShortNames: []string{"cs"}, Verbs: []string{"get", "list"}}, Stored: api.ComponentStatuses})
	for _, stored := range slices.Concat(api.Resources(), api.Reviews()) {
		for _, name := range release.Versions(stored) {
			gv := schema.FromAPIVersionAndKind(name, "").GroupVersion()
			c.addBuiltin(gv, builtin(release, gv, stored))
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
		v = &Version{GroupVersion: gv, groupPriority: groupPriorities[gv.Group], priority: builtinPriority}
		c.Versions = append(c.Versions, v)
	}
	if c.Release.Minor >= singularsFrom {
		r.SingularName = strings.ToLower(r.Kind)
	}
	v.Resources = append(v.Resources, r)
}

func builtin(release *api.Release, gv schema.GroupVersion, stored *api.Resource) Resource {
	r := named(stored)
	if gv.Group == "extensions" { // kubectl get all lists its kinds under their newer groups
		r.Categories = nil
	}
	if stored.Review {
		r.Verbs = []string{"create"}
		return r
	}
	r.Verbs = []string{"create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"}
	if stored == api.Namespaces || stored == api.Services && release.Minor < serviceCollectionFrom {
		r.Verbs = slices.Delete(r.Verbs, 2, 3)
	}
	r.StorageVersionHash = hash(release, schema.FromAPIVersionAndKind(release.Shown(stored), r.Kind))
	for _, name := range slices.Sorted(slices.Values(stored.Sub)) {
		if release.Minor >= subresourcesFrom[name] {
			r.Subresources = append(r.Subresources, subresource(release, gv, stored, name))
		}
	}
	return r
}

func named(stored *api.Resource) Resource {
	return Resource{Stored: stored, APIResource: metav1.APIResource{Name: stored.Plural, Kind: stored.GVK.Kind,
		Namespaced: stored.Namespaced, ShortNames: stored.ShortNames, Categories: stored.Categories}}
}

// OwnKind returns an empty object of a subresource that has a kind of its own, with that kind; nil for all others.
func OwnKind(subresource string) (api.Object, schema.GroupVersionKind) {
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

// subresource says which kind and which verbs a subresource has (pkg/registry/*/storage, v1.36).
func subresource(release *api.Release, gv schema.GroupVersion, of *api.Resource, name string) metav1.APIResource {
	s := metav1.APIResource{Name: name, Kind: of.GVK.Kind, Namespaced: of.Namespaced, Verbs: []string{"create"}}
	if obj, gvk := OwnKind(name); obj != nil && gvk.Group != "" {
		s.Group = gvk.Group
		s.Version = gvk.Version
		s.Kind = gvk.Kind
	}
	switch name {
	case "token":
	case "binding":
		s.Kind = "Binding"
	case "eviction":
		if release.Minor < evictionV1From {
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
		if of.Definition == nil && gv.Version != "v1" { // each beta version had a Scale of its own
			s.Group, s.Version = gv.Group, gv.Version
		}
		fallthrough
	default:
		s.Verbs = []string{"get", "patch", "update"}
	}
	return s
}

// hash stands for the version that a kind is stored in (apiserver pkg/endpoints/discovery/storageversionhash.go).
func hash(release *api.Release, gvk schema.GroupVersionKind) string {
	if release.Minor < hashesFrom {
		return ""
	}
	sum := sha256.Sum256([]byte(gvk.Group + "/" + gvk.Version + "/" + gvk.Kind))
	return base64.StdEncoding.EncodeToString(sum[:8])
}

// With returns a catalog that also has custom resources and APIServices. A built-in version hides others of its name,
// and an APIService hides custom resources.
func (c *Catalog) With(customs []*api.Resource, services []Service) *Catalog {
	all := &Catalog{Release: c.Release, Versions: slices.Clone(c.Versions)}
	for _, s := range services {
		if all.Version(s.GroupVersion) == nil {
			all.Versions = append(all.Versions, remote(s))
		}
	}
	for _, r := range customs {
		gv := r.GVK.GroupVersion()
		v := all.Version(gv)
		if v == nil {
			v = &Version{GroupVersion: gv, priority: customPriority,
				groupPriority: cmp.Or(groupPriorities[gv.Group], customGroupPriority)}
			all.Versions = append(all.Versions, v)
		}
		if !v.Remote && c.Version(gv) == nil {
			v.Resources = append(v.Resources, custom(c.Release, r))
		}
	}
	all.sort()
	return all
}

func custom(release *api.Release, stored *api.Resource) Resource {
	r, d := named(stored), stored.Definition
	r.SingularName = stored.Singular
	r.Verbs = []string{"delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"}
	if d.True(crd.Terminating) {
		r.Verbs = []string{"delete", "deletecollection", "get", "list", "watch"}
	}
	r.StorageVersionHash = hash(release, schema.GroupVersionKind{Group: d.Spec.Group, Version: d.Stored(), Kind: r.Kind})
	has := stored.Version.Subresources
	if has != nil && has.Status != nil {
		r.Subresources = append(r.Subresources, subresource(release, stored.GVK.GroupVersion(), stored, "status"))
	}
	if has != nil && has.Scale != nil {
		r.Subresources = append(r.Subresources, subresource(release, stored.GVK.GroupVersion(), stored, "scale"))
	}
	return r
}

// remote is the version of an APIService. Of other servers, ksim knows only the resources of the metrics server.
func remote(s Service) *Version {
	v := &Version{GroupVersion: s.GroupVersion, Remote: true, Stale: !s.Available, groupPriority: s.GroupPriority,
		priority: s.Priority}
	if s.Available && s.String() == metrics.GroupVersion {
		read := []string{"get", "list"}
		v.Resources = []Resource{{APIResource: metav1.APIResource{Name: "nodes", Kind: "NodeMetrics", Verbs: read}},
			{APIResource: metav1.APIResource{Name: "pods", Kind: "PodMetrics", Namespaced: true, Verbs: read}}}
	}
	return v
}

// sort orders the versions (kube-aggregator pkg/apis/apiregistration/v1/helper SortedByGroupAndVersion). A group has
// the highest priority that one of its versions asks for.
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

// Version returns a version of a group, or nil if it is not served.
func (c *Catalog) Version(gv schema.GroupVersion) *Version {
	for _, v := range c.Versions {
		if v.GroupVersion == gv {
			return v
		}
	}
	return nil
}

// Find returns the resource that a URL names, or nil if it is not served.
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
