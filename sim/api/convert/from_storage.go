package convert

import (
	"maps"
	"reflect"
	"slices"
)

// Models conversion from the storage version to an older one (pkg/apis/*/v1beta1/conversion.go, v1.14 to v1.24). Leaves
// out: fields that the server set only in the older version, such as a DaemonSet's templateGeneration.

// FromStorage is the inverse of ToStorage. It converts raw in place to the field layout of an older API version.
func FromStorage(apiVersion, kind string, raw map[string]any) {
	spec := nestedMap(raw, "spec")
	switch {
	case apiVersion == "policy/v1beta1" && kind == "PodDisruptionBudget":
		if reflect.DeepEqual(spec["selector"], matchNoneSelector()) {
			spec["selector"] = map[string]any{}
		}
	case !NeedsConversion(apiVersion, kind):
	case kind == "Ingress":
		forEachIngressBackend(spec, ingressBackendFromStorage)
		renameKey(spec, "defaultBackend", "backend")
	case kind == "HorizontalPodAutoscaler":
		hpaFromStorage(apiVersion, raw)
	case kind == "EndpointSlice":
		forEachMap(raw["endpoints"], endpointFromStorage)
	case kind == "CustomResourceDefinition":
		crdFromStorage(spec)
	default:
		in, names := fieldsRenamedBetweenVersions(kind, raw)
		for _, pair := range names {
			renameKey(in, pair[1], pair[0])
		}
	}
}

func ingressBackendFromStorage(b map[string]any) {
	service := nestedMap(b, "service")
	delete(b, "service")
	moveMapEntry(service, "name", b, "serviceName")
	moveMapEntry(nestedMap(service, "port"), "number", b, "servicePort")
	moveMapEntry(nestedMap(service, "port"), "name", b, "servicePort")
}

func endpointFromStorage(e map[string]any) {
	renameKey(e, "deprecatedTopology", "topology")
	if e["zone"] != nil {
		moveMapEntry(e, "zone", ensureMap(e, "topology"), "topology.kubernetes.io/zone")
	}
	if node := e["nodeName"]; node != nil {
		setDefault(ensureMap(e, "topology"), "kubernetes.io/hostname", node)
	}
}

// crdFromStorage converts a CRD spec to v1beta1, moving the settings shared by all versions to the top level.
func crdFromStorage(spec map[string]any) {
	var versions []map[string]any
	forEachMap(spec["versions"], func(v map[string]any) { versions = append(versions, v) })
	if len(versions) == 0 {
		return
	}
	const preserves = "x-kubernetes-preserve-unknown-fields"
	prunes := slices.ContainsFunc(versions, func(v map[string]any) bool {
		return nestedMap(nestedMap(v, "schema"), "openAPIV3Schema")[preserves] != true
	})
	spec["version"], spec["preserveUnknownFields"] = versions[0]["name"], !prunes
	for _, v := range versions {
		forEachMap(v["additionalPrinterColumns"], func(column map[string]any) { renameKey(column, "jsonPath", "JSONPath") })
		if !prunes {
			top := maps.Clone(nestedMap(nestedMap(v, "schema"), "openAPIV3Schema"))
			delete(top, preserves)
			v["schema"] = map[string]any{"openAPIV3Schema": top}
		}
	}
	for _, key := range [...]string{"schema", "subresources", "additionalPrinterColumns"} {
		differs := func(v map[string]any) bool { return !reflect.DeepEqual(v[key], versions[0][key]) }
		if !slices.ContainsFunc(versions, differs) {
			for _, v := range versions {
				moveMapEntry(v, key, spec, key)
			}
		}
	}
	renameKey(spec, "schema", "validation")
}
