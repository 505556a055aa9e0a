package convert

// Models conversion between versions of an API group (pkg/apis/*/v1beta1/conversion.go, v1.14 to v1.24): fields whose
// location or meaning differs between versions.

// NeedsConversion reports whether an API version of a kind has a different field layout than the storage version.
func NeedsConversion(apiVersion, kind string) bool {
	switch kind {
	case "Ingress":
		return apiVersion != "networking.k8s.io/v1"
	case "HorizontalPodAutoscaler":
		return apiVersion == "autoscaling/v1" || apiVersion == "autoscaling/v2beta1"
	case "Event":
		return apiVersion != "v1"
	case "EndpointSlice":
		return apiVersion == "discovery.k8s.io/v1beta1"
	case "CustomResourceDefinition":
		return apiVersion == "apiextensions.k8s.io/v1beta1"
	case "PriorityLevelConfiguration":
		return apiVersion == "flowcontrol.apiserver.k8s.io/v1beta1" || apiVersion == "flowcontrol.apiserver.k8s.io/v1beta2"
	case "SubjectAccessReview", "LocalSubjectAccessReview":
		return apiVersion == "authorization.k8s.io/v1beta1"
	}
	return false
}

// ToStorage converts raw in place from an older API version to the field layout of the storage version.
func ToStorage(apiVersion, kind string, raw map[string]any) {
	spec, _ := raw["spec"].(map[string]any)
	switch {
	case apiVersion == "extensions/v1beta1" && kind == "DaemonSet":
		delete(spec, "templateGeneration")
	case !NeedsConversion(apiVersion, kind):
	case kind == "Ingress":
		renameKey(spec, "backend", "defaultBackend")
		forEachIngressBackend(spec, ingressBackendToStorage)
	case kind == "HorizontalPodAutoscaler":
		hpaToStorage(apiVersion, raw)
	case kind == "EndpointSlice":
		endpointSliceToStorage(raw)
	case kind == "CustomResourceDefinition":
		crdToStorage(spec)
	default:
		in, names := fieldsRenamedBetweenVersions(kind, raw)
		for _, pair := range names {
			renameKey(in, pair[0], pair[1])
		}
	}
}

// fieldsRenamedBetweenVersions handles kinds whose versions differ only in field names. It returns the map that holds those fields,
// and pairs of each field's name in the other version and in the storage version.
func fieldsRenamedBetweenVersions(kind string, raw map[string]any) (map[string]any, [][2]string) {
	switch kind {
	case "Event":
		return raw, [][2]string{{"regarding", "involvedObject"}, {"note", "message"}, {"deprecatedSource", "source"},
			{"deprecatedFirstTimestamp", "firstTimestamp"}, {"deprecatedLastTimestamp", "lastTimestamp"},
			{"deprecatedCount", "count"}, {"reportingController", "reportingComponent"}}
	case "PriorityLevelConfiguration":
		return nestedMap(nestedMap(raw, "spec"), "limited"), [][2]string{{"assuredConcurrencyShares", "nominalConcurrencyShares"}}
	}
	return nestedMap(raw, "spec"), [][2]string{{"group", "groups"}}
}

// nestedMap returns the map stored under key, or nil.
func nestedMap(m map[string]any, key string) map[string]any {
	inner, _ := m[key].(map[string]any)
	return inner
}

// moveMapEntry moves from[key], if it is set, to to[name].
func moveMapEntry(from map[string]any, key string, to map[string]any, name string) {
	if value := from[key]; value != nil {
		to[name] = value
	}
	delete(from, key)
}

// renameKey renames a map key, unless the old key is missing or the new one already exists.
func renameKey(m map[string]any, from, to string) {
	value, exists := m[from]
	if _, taken := m[to]; exists && !taken {
		m[to] = value
		delete(m, from)
	}
}

// forEachMap calls do for every map in list.
func forEachMap(list any, do func(map[string]any)) {
	items, _ := list.([]any)
	for _, item := range items {
		if m, ok := item.(map[string]any); ok {
			do(m)
		}
	}
}

// forEachIngressBackend calls do for every backend of an Ingress (pkg/apis/networking/v1beta1/conversion.go).
func forEachIngressBackend(spec map[string]any, do func(map[string]any)) {
	if b := nestedMap(spec, "defaultBackend"); b != nil {
		do(b)
	}
	forEachMap(spec["rules"], func(rule map[string]any) {
		forEachMap(nestedMap(rule, "http")["paths"], func(path map[string]any) {
			if b := nestedMap(path, "backend"); b != nil {
				do(b)
			}
		})
	})
}

func ingressBackendToStorage(b map[string]any) {
	name, named := b["serviceName"]
	port, ported := b["servicePort"]
	if !named && !ported {
		return
	}
	service := map[string]any{"name": name}
	switch port := port.(type) {
	case nil:
	case string:
		service["port"] = map[string]any{"name": port}
	default:
		service["port"] = map[string]any{"number": port}
	}
	delete(b, "serviceName")
	delete(b, "servicePort")
	b["service"] = service
}

// endpointSliceToStorage converts a v1beta1 EndpointSlice to v1 (pkg/apis/discovery/v1beta1/conversion.go).
func endpointSliceToStorage(raw map[string]any) {
	forEachMap(raw["endpoints"], func(e map[string]any) {
		topology, _ := e["topology"].(map[string]any)
		if zone, ok := topology["topology.kubernetes.io/zone"]; ok {
			e["zone"] = zone
			delete(topology, "topology.kubernetes.io/zone")
		}
		if node, ok := topology["kubernetes.io/hostname"]; ok && (e["nodeName"] == nil || e["nodeName"] == node) {
			e["nodeName"] = node
			delete(topology, "kubernetes.io/hostname")
		}
		if topology != nil {
			delete(e, "topology")
			if len(topology) > 0 {
				e["deprecatedTopology"] = topology
			}
		}
	})
}

// crdToStorage converts a v1beta1 CRD spec to v1 (apiextensions-apiserver
// pkg/apis/apiextensions/v1beta1/conversion.go). v1beta1 has top-level settings that v1 repeats for each version, and
// it prunes unknown fields only if asked to.
func crdToStorage(spec map[string]any) {
	if spec == nil {
		return
	}
	versions, _ := spec["versions"].([]any)
	if len(versions) == 0 && spec["version"] != nil {
		versions = []any{map[string]any{"name": spec["version"], "served": true, "storage": true}}
		spec["versions"] = versions
	}
	delete(spec, "version")
	if conversion, _ := spec["conversion"].(map[string]any); conversion["webhookClientConfig"] != nil {
		spec["conversion"] = map[string]any{"strategy": conversion["strategy"], "webhook": map[string]any{
			"clientConfig":             conversion["webhookClientConfig"],
			"conversionReviewVersions": conversion["conversionReviewVersions"]}}
	}
	validation, _ := spec["validation"].(map[string]any)
	prunes := spec["preserveUnknownFields"] == false
	forEachMap(versions, func(v map[string]any) {
		copySpecFieldToVersion(spec, v, "subresources")
		copySpecFieldToVersion(spec, v, "additionalPrinterColumns")
		if _, own := v["schema"]; !own {
			v["schema"] = map[string]any{"openAPIV3Schema": validation["openAPIV3Schema"]}
		}
		forEachMap(v["additionalPrinterColumns"], func(column map[string]any) { renameKey(column, "JSONPath", "jsonPath") })
		schema, _ := v["schema"].(map[string]any)
		top, _ := schema["openAPIV3Schema"].(map[string]any)
		if !prunes {
			top = withUnknownFieldsPreserved(top)
			schema["openAPIV3Schema"] = top
		}
	})
	for _, key := range [...]string{"validation", "subresources", "additionalPrinterColumns", "preserveUnknownFields"} {
		delete(spec, key)
	}
}

func copySpecFieldToVersion(spec, version map[string]any, key string) {
	if value, ok := spec[key]; ok && version[key] == nil {
		version[key] = value
	}
}

// withUnknownFieldsPreserved returns a copy of schema that keeps unknown fields.
func withUnknownFieldsPreserved(schema map[string]any) map[string]any {
	kept := map[string]any{"type": "object"}
	for key, value := range schema { // any order: entries are copied into another map
		kept[key] = value
	}
	kept["x-kubernetes-preserve-unknown-fields"] = true
	return kept
}
