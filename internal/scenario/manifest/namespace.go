package manifest

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// chooseNamespace returns the namespace for the manifests that name none. kubectl and Helm take it from their command line, and helm
// template does not print it. So if the dump has workloads with the manifests' names in exactly one namespace, that namespace is chosen.
// Applying the manifests to "default" instead would create duplicates, and the change to the real workloads would not be tested.
func (p *planner) chooseNamespace(inputs []*Input) string {
	if p.dump == nil {
		return corev1.NamespaceDefault
	}
	matches := map[string]bool{}
	for _, resource := range []*api.Resource{api.Deployments, api.StatefulSets, api.DaemonSets, api.PodDisruptionBudgets} {
		names := namesWithoutNamespace(inputs, resource)
		for _, obj := range p.dump.List(resource) {
			if names[obj.GetName()] {
				matches[obj.GetNamespace()] = true
			}
		}
	}
	namespaces := slices.Sorted(maps.Keys(matches))
	if len(namespaces) != 1 || namespaces[0] == corev1.NamespaceDefault {
		return corev1.NamespaceDefault
	}
	p.notes.add("manifests without a namespace are meant for %s, which alone has objects of their names", namespaces[0])
	return namespaces[0]
}

// namesWithoutNamespace returns the names of the manifests of a resource that have no namespace.
func namesWithoutNamespace(inputs []*Input, resource *api.Resource) map[string]bool {
	names := map[string]bool{}
	for _, in := range inputs {
		for _, o := range in.Manifests {
			if o.Namespace == "" && o.gvk().GroupKind() == resource.GVK.GroupKind() {
				names[o.Name] = true
			}
		}
	}
	return names
}
