package discovery

import (
	"encoding/json"
	"slices"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// Models the discovery documents in JSON (apiserver pkg/endpoints/discovery and its aggregated subpackage,
// kube-aggregator pkg/apiserver/handler_apis.go, v0.36). Leaves out: YAML, protobuf, ETags, and merging in the
// resources served by the cluster's other API servers.

const jsonContentType = "application/json"

// DocumentRef identifies a discovery document.
type DocumentRef struct {
	IsCoreGroup bool // the document is under /api rather than /apis
	schema.GroupVersion
}

// ParseDocumentPath parses a URL path without a query string. ok is false if the path does not name a discovery document.
func ParseDocumentPath(path string) (t DocumentRef, ok bool) {
	parts := strings.Split(strings.Trim(path, "/"), "/")
	t.IsCoreGroup = parts[0] == "api"
	if t.IsCoreGroup {
		parts = slices.Insert(parts, 1, "")
	} else if parts[0] != "apis" || slices.Contains(parts, "") {
		return t, false
	}
	ok = len(parts) <= 3
	parts = append(parts, "", "")
	t.Group, t.Version = parts[1], parts[2]
	return t, ok
}

// GroupVersionPath returns the URL path of a group version, such as /api/v1 or /apis/apps/v1.
func GroupVersionPath(gv schema.GroupVersion) string {
	if gv.Group == "" {
		return "/api/" + gv.Version
	}
	return "/apis/" + gv.String()
}

// Serve returns a discovery document in the format selected by the Accept header. address is the server's own host and
// port.
func (c *Catalog) Serve(t DocumentRef, accept, address string) *api.Response {
	var doc any
	contentType := jsonContentType
	form := c.aggregatedVersion(accept)
	switch v := c.Version(t.GroupVersion); {
	case v != nil && v.Stale:
		return &api.Response{Status: 503, Body: "service unavailable\n"}
	case v != nil:
		doc = v.resourceList()
	case t.Version != "":
	case t.Group != "":
		for _, g := range c.groups() {
			if g.Name == t.Group {
				g.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "APIGroup"}
				doc = g
			}
		}
	case form != "":
		doc = c.aggregatedList(t.IsCoreGroup, form)
		contentType += ";g=apidiscovery.k8s.io;v=" + form + ";as=APIGroupDiscoveryList"
	case t.IsCoreGroup:
		doc = metav1.APIVersions{Kind: "APIVersions", Versions: []string{"v1"},
			ServerAddressByClientCIDRs: []metav1.ServerAddressByClientCIDR{{ClientCIDR: "0.0.0.0/0", ServerAddress: address}}}
	default:
		doc = metav1.APIGroupList{APIVersion: "v1", Kind: "APIGroupList", Groups: c.groups()}
	}
	if doc == nil {
		return &api.Response{Status: 404, Body: "404 page not found\n"}
	}
	text, _ := json.Marshal(doc) // cannot fail: the documents contain only strings and booleans
	return &api.Response{Status: 200, ContentType: contentType, Body: string(text) + "\n", Release: c.Release}
}

// aggregatedVersion returns the first version of aggregated discovery that the client accepts and the release serves,
// or "" if there is none.
func (c *Catalog) aggregatedVersion(accept string) string {
	for clause := range strings.SplitSeq(strings.ReplaceAll(accept, " ", ""), ",") {
		params := strings.Split(clause, ";")
		switch {
		case !slices.Contains(params, "g=apidiscovery.k8s.io") || !slices.Contains(params, "as=APIGroupDiscoveryList"):
		case slices.Contains(params, "v=v2") && c.Release.AggregatedDiscoveryV2:
			return "v2"
		case slices.Contains(params, "v=v2beta1") && c.Release.AggregatedDiscoveryV2Beta1:
			return "v2beta1"
		}
	}
	return ""
}

// groups lists the groups under /apis.
func (c *Catalog) groups() []metav1.APIGroup {
	var groups []metav1.APIGroup
	for _, v := range c.Versions {
		if v.Group == "" {
			continue
		}
		name := metav1.GroupVersionForDiscovery{GroupVersion: v.String(), Version: v.Version}
		if len(groups) == 0 || groups[len(groups)-1].Name != v.Group {
			groups = append(groups, metav1.APIGroup{Name: v.Group, PreferredVersion: name})
		}
		last := &groups[len(groups)-1]
		last.Versions = append(last.Versions, name)
	}
	return groups
}

func (v *Version) resourceList() metav1.APIResourceList {
	list := metav1.APIResourceList{Kind: "APIResourceList", GroupVersion: v.String(),
		APIResources: []metav1.APIResource{}}
	if v.Group != "" {
		list.APIVersion = "v1"
	}
	for _, r := range v.Resources {
		list.APIResources = append(list.APIResources, r.APIResource)
		for _, sub := range r.Subresources {
			sub.Name = r.Name + "/" + sub.Name
			list.APIResources = append(list.APIResources, sub)
		}
	}
	return list
}

// aggregatedList returns the aggregated discovery document for /api or /apis. Its v2 and v2beta1 formats have the same
// fields.
func (c *Catalog) aggregatedList(core bool, form string) apidiscoveryv2.APIGroupDiscoveryList {
	list := apidiscoveryv2.APIGroupDiscoveryList{
		APIVersion: "apidiscovery.k8s.io/" + form, Kind: "APIGroupDiscoveryList"}
	for _, v := range c.Versions {
		if core != (v.Group == "") {
			continue
		}
		if len(list.Items) == 0 || list.Items[len(list.Items)-1].Name != v.Group {
			list.Items = append(list.Items, apidiscoveryv2.APIGroupDiscovery{Name: v.Group})
		}
		entry := apidiscoveryv2.APIVersionDiscovery{Version: v.Version, Freshness: apidiscoveryv2.DiscoveryFreshnessCurrent}
		if v.Stale {
			entry.Freshness = apidiscoveryv2.DiscoveryFreshnessStale
		}
		for i := range v.Resources {
			entry.Resources = append(entry.Resources, v.Resources[i].aggregatedEntry())
		}
		last := &list.Items[len(list.Items)-1]
		last.Versions = append(last.Versions, entry)
	}
	return list
}

func (r *Resource) aggregatedEntry() apidiscoveryv2.APIResourceDiscovery {
	kindOf := func(of *metav1.APIResource) *metav1.GroupVersionKind {
		// upstream omits the version for built-in kinds only
		if of.Version == "" && r.Definition != nil && r.Definition.Definition != nil {
			return (*metav1.GroupVersionKind)(new(r.Definition.GVK))
		}
		return &metav1.GroupVersionKind{Group: of.Group, Version: of.Version, Kind: of.Kind}
	}
	entry := apidiscoveryv2.APIResourceDiscovery{Resource: r.Name, ResponseKind: kindOf(&r.APIResource),
		Scope: apidiscoveryv2.ScopeCluster, SingularResource: r.SingularName, Verbs: r.Verbs, ShortNames: r.ShortNames,
		Categories: r.Categories}
	if r.Namespaced {
		entry.Scope = apidiscoveryv2.ScopeNamespace
	}
	for _, sub := range r.Subresources {
		entry.Subresources = append(entry.Subresources, apidiscoveryv2.APISubresourceDiscovery{Subresource: sub.Name,
			ResponseKind: kindOf(&sub), Verbs: sub.Verbs})
	}
	return entry
}
