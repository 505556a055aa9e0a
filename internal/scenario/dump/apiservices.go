package dump

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"ksim/sim/api"
)

// dropUnservedAPIServices removes APIServices whose backends are missing from the dump, because they would leave every deleted namespace
// stuck in Terminating. APIServices that are also unavailable in the real cluster are kept.
func (d *Dump) dropUnservedAPIServices(notes *caveatSet) {
	var unserved []api.Object
	for _, u := range objectsOfType[*unstructured.Unstructured](d.objectStore) {
		if api.ResourceOf(u) != api.APIServices || isUnavailable(u) {
			continue
		}
		namespace, _, _ := unstructured.NestedString(u.Object, "spec", "service", "namespace")
		name, _, _ := unstructured.NestedString(u.Object, "spec", "service", "name")
		service, _ := d.objectStore.find(api.Services, namespace, name).(*corev1.Service)
		isExternal := service != nil && service.Spec.Type == corev1.ServiceTypeExternalName
		if name != "" && !isExternal && !d.hasBackend(namespace, name) {
			notes.add("APIServices whose Service or pods are not in the files (%s) are left out: a real one that is down blocks "+
				"the deletion of namespaces", u.GetName())
			unserved = append(unserved, u)
		}
	}
	if unserved != nil {
		d.objectStore.deleteFunc(func(obj api.Object) bool { return slices.Contains(unserved, obj) })
	}
}

// isUnavailable reports whether an APIService has the condition Available=False.
func isUnavailable(apiService *unstructured.Unstructured) bool {
	conditions, _, _ := unstructured.NestedSlice(apiService.Object, "status", "conditions")
	return slices.ContainsFunc(conditions, func(c any) bool {
		condition, _ := c.(map[string]any)
		return condition["type"] == "Available" && condition["status"] == "False"
	})
}
