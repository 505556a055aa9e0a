package kubectl

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
	"ksim/sim/cluster/packages"
	"ksim/sim/shell/admin"
)

// Models what kubectl learns through discovery (client-go restmapper, discovery, v0.36): the server's resource types
// and all their names. Leaves out: the actual discovery requests.

// serverRelease returns the release of the server that last responded, falling back to the discovery cache and then to
// the cluster's initial release. It determines server-side behavior such as types, versions and tables. Client-side
// behavior follows clientRelease.
func (k *kubectl) serverRelease() *api.Release {
	if k.memoizedServerRelease == nil {
		k.memoizedServerRelease = k.releaseFromDiscoveryCache()
	}
	if k.memoizedServerRelease == nil {
		k.memoizedServerRelease = k.initialClusterRelease()
	}
	return k.memoizedServerRelease
}

// initialClusterRelease returns the release with which the cluster was created.
func (k *kubectl) initialClusterRelease() *api.Release {
	release, err := api.ParseRelease(admin.ClusterOf(k.Env).Spec().KubernetesVersion)
	if err != nil {
		panic(err) // cannot fail: the cluster was created with this release
	}
	return release
}

// refreshDiscovery repeats discovery after a type was not found, and reports whether the server's minor release has
// changed.
func (k *kubectl) refreshDiscovery() bool {
	before := k.serverRelease().Minor
	_, err := k.sendRequest(&api.Request{Verb: api.Get, Path: "/version"})
	return err == nil && k.serverRelease().Minor != before
}

// IsVersionedProgramName reports whether a program name, such as kubectl-1.32, selects a specific kubectl release.
func IsVersionedProgramName(name string) bool {
	version, found := strings.CutPrefix(name, "kubectl-")
	_, err := api.ParseRelease(version)
	return found && err == nil
}

// clientRelease returns kubectl's own release, taken from the program name or else from the machine's package.
func (k *kubectl) clientRelease() *api.Release {
	if k.memoizedClientRelease == nil {
		version, _ := strings.CutPrefix(k.Args[0], "kubectl-")
		if named, err := api.ParseRelease(version); err == nil {
			k.memoizedClientRelease = named
		} else if installed := packages.InstalledRelease(k.Env.Machine, "kubectl"); installed != nil {
			k.memoizedClientRelease = installed
		} else {
			k.memoizedClientRelease = k.initialClusterRelease()
		}
	}
	return k.memoizedClientRelease
}

func (k *kubectl) clientMinor() int { return k.clientRelease().Minor }

// customResources returns the resources defined by CustomResourceDefinitions, fetching them on first use.
func (k *kubectl) customResources() ([]*api.Resource, error) {
	if !k.crdsFetched {
		customType, err := api.ListCustomResourceTypes(k.proc, k.client)
		if err != nil {
			return nil, err
		}
		k.crdResources, k.crdsFetched = customType, true
	}
	return k.crdResources, nil
}

// restMapping returns the server's mapping for a group, version and kind, or nil if the server does not serve it.
func (k *kubectl) restMapping(gvk schema.GroupVersionKind) (*api.KindMapping, error) {
	if m := k.serverRelease().KindMappingFor(gvk); m != nil {
		return m, nil
	}
	custom, err := k.customResources()
	if err != nil {
		return nil, err
	}
	if customType := k.serverRelease().CustomKindMappingFor(custom, gvk); customType != nil || !k.refreshDiscovery() {
		return customType, nil
	}
	return k.serverRelease().KindMappingFor(gvk), nil
}

// resourceOf resolves a resource name, short name or kind as typed by the user.
func (k *kubectl) resourceOf(word string) (*api.Resource, error) {
	k.usesDiscovery = true
	plain, group, dotted := strings.Cut(strings.ToLower(word), ".")
	if res := cmp.Or(k.resourceInVersion(plain, group), k.serverRelease().ResourceFor(word)); res != nil {
		return res, nil
	}
	custom, err := k.customResources()
	if err != nil {
		return nil, err
	}
	version, ofVersion, _ := strings.Cut(group, ".")
	for _, short := range [...]bool{false, true} { // full names take precedence over short names
		for _, res := range custom {
			called := res.Plural == plain || res.Singular == plain
			if short {
				called = slices.Contains(res.ShortNames, plain)
			}
			if called && (!dotted || strings.HasPrefix(res.GVK.Group, group) ||
				group == res.GVK.Version+"."+res.GVK.Group) {
				return res, nil
			}
			if v := res.Definition.ServedVersion(version); called && v != nil && ofVersion == res.GVK.Group {
				return api.CustomResource(res.Definition, v), nil
			}
		}
	}
	if res := k.metricsResource(plain, group); res != nil {
		return res, nil
	}
	if k.refreshDiscovery() {
		return k.resourceOf(word)
	}
	return nil, unknownResourceTypeError(plain)
}

// resourceInVersion resolves a built-in resource name qualified with a version or another group, such as
// hpa.v1.autoscaling or events.events.k8s.io. It returns nil for any other name. On a match, kubectl uses that version
// for the rest of the command.
func (k *kubectl) resourceInVersion(plain, group string) *api.Resource {
	res := k.serverRelease().ResourceFor(plain)
	if res == nil || group == "" {
		return nil
	}
	for _, version := range k.serverRelease().ServedVersionsOf(res) {
		gvk := schema.FromAPIVersionAndKind(version, res.GVK.Kind)
		if group == gvk.Version+"."+gvk.Group || group == gvk.Group && group != res.GVK.Group {
			k.requestedAPIVersions = append(k.requestedAPIVersions, k.serverRelease().KindMappingFor(gvk))
			return res
		}
	}
	return nil
}

// requestedVersionOf returns the version of a resource that the user named explicitly, or nil.
func (k *kubectl) requestedVersionOf(res *api.Resource) *api.KindMapping {
	if i := slices.IndexFunc(k.requestedAPIVersions, func(m *api.KindMapping) bool { return m.Resource == res }); i >= 0 {
		return k.requestedAPIVersions[i]
	}
	return nil
}

// groupNamedBy returns the API group that the resource name word stands for, after resourceOf has resolved it to res. That is not the
// resource's usual group for a name such as deployments.extensions or events.events.k8s.io.
func (k *kubectl) groupNamedBy(word string, res *api.Resource) string {
	for _, m := range k.requestedAPIVersions {
		if m.Resource == res && strings.HasSuffix(strings.ToLower(word), "."+m.GVK.Group) {
			return m.GVK.Group
		}
	}
	return res.GVK.Group
}

// unknownResourceTypeError returns the error for an unknown resource type (cli-runtime pkg/resource/builder.go).
func unknownResourceTypeError(word string) error {
	return usageErrorf("the server doesn't have a resource type %q", word)
}

// resourcesInCategory returns the resources in a category such as "all". The result is empty if the name is not a category.
func (k *kubectl) resourcesInCategory(category string) ([]*api.Resource, error) {
	k.usesDiscovery = true
	var in []*api.Resource
	if category == "all" && k.proc.Kernel().Broken("category all") {
		return api.Resources(), nil
	}
	for _, res := range api.ResourcesInCategory(category) {
		if k.serverRelease().Serves(res) {
			in = append(in, res)
		}
	}
	if k.serverRelease().ResourceFor(category) != nil {
		return in, nil
	}
	custom, err := k.customResources()
	for _, res := range custom {
		if slices.Contains(res.Categories, category) {
			in = append(in, res)
		}
	}
	return in, err
}

// typeName returns a resource's type as kubectl prints it in results, such as pod or deployment.apps.
func typeName(res *api.Resource) string {
	if res.GVK.Group == "" {
		return res.Singular
	}
	return res.Singular + "." + res.GVK.Group
}

// resourceTarget refers to one object or, if name is "", to all objects of a resource.
type resourceTarget struct {
	resource  *api.Resource
	name      string
	namespace string // "" means the command's namespace
}

// parseTargets parses arguments of the forms TYPE NAME..., TYPE/NAME... and TYPE,TYPE.
func (k *kubectl) parseTargets(args []string) ([]resourceTarget, error) {
	var list []resourceTarget
	if slices.ContainsFunc(args, func(a string) bool { return strings.Contains(a, "/") }) {
		for _, a := range args {
			kind, name, ok := strings.Cut(a, "/")
			if !ok {
				return nil, usageErrorf("there is no need to specify a resource type as a separate argument when passing arguments in " +
					"resource/name form (e.g. 'kubectl get resource/<resource_name>' instead of 'kubectl get " +
					"resource resource/<resource_name>'")
			}
			if strings.Contains(name, "/") {
				return nil, usageErrorf("arguments in resource/name form may not have more than one slash")
			}
			if kind == "" || name == "" {
				return nil, usageErrorf("arguments in resource/name form must have a single resource and name")
			}
			res, err := k.resourceOf(kind)
			if err != nil {
				return nil, err
			}
			list = append(list, resourceTarget{resource: res, name: name})
		}
		return list, nil
	}
	var resources []*api.Resource
	kinds := strings.Split(args[0], ",")
	for i, kind := range kinds {
		if slices.Contains(kinds[:i], kind) {
			continue
		}
		in, err := k.resourcesInCategory(kind)
		if err != nil {
			return nil, err
		}
		if len(in) > 0 {
			resources = append(resources, in...)
			continue
		}
		res, err := k.resourceOf(kind)
		if err != nil {
			return nil, err
		}
		resources = append(resources, res)
	}
	if slices.Contains(args[1:], "") { // an empty name would select all objects
		return nil, usageErrorf("resource name may not be empty")
	}
	for _, res := range resources {
		if len(args) == 1 {
			list = append(list, resourceTarget{resource: res})
		}
		for _, name := range args[1:] {
			list = append(list, resourceTarget{resource: res, name: name})
		}
	}
	return list, nil
}
