package kustomize

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim/api"
)

// object is a decoded JSON object.
type object = map[string]any

// resource is one Kubernetes object during a build.
type resource struct {
	content       object
	previousNames []string
	needsHash     bool // the name gets a hash of the content at the end of the build
}

func (r *resource) metadata() object  { return ensureObjectAtPath(r.content, "metadata") }
func (r *resource) kind() string      { return stringField(r.content, "kind") }
func (r *resource) name() string      { return stringField(r.metadata(), "name") }
func (r *resource) namespace() string { return stringField(r.metadata(), "namespace") }

func (r *resource) gvk() schema.GroupVersionKind {
	return schema.FromAPIVersionAndKind(stringField(r.content, "apiVersion"), r.kind())
}

// id identifies the resource as kustomize's messages do.
func (r *resource) id() string {
	gvk := r.gvk()
	return gvk.Kind + "." + gvk.Version + "." + cmp.Or(gvk.Group, "[noGrp]") + "/" + r.name() + "." + cmp.Or(r.namespace(), "[noNs]")
}

// isNamespaced reports whether the resource belongs in a namespace. Unknown kinds are assumed to be namespaced.
func (r *resource) isNamespaced() bool {
	known := api.ResourceByKind(r.kind())
	return known == nil || known.Namespaced
}

func (r *resource) rename(name string) {
	r.previousNames = append(r.previousNames, r.name())
	r.metadata()["name"] = name
}

// wasNamed reports whether the resource has this name, or had it earlier in the build.
func (r *resource) wasNamed(name string) bool {
	return r.name() == name || slices.Contains(r.previousNames, name)
}

// templatePath returns the path of the resource's pod template, or "" if it has none.
func (r *resource) templatePath() string {
	switch r.kind() {
	case "Deployment", "ReplicaSet", "DaemonSet", "StatefulSet", "Job", "ReplicationController":
		return "spec/template"
	case "CronJob":
		return "spec/jobTemplate/spec/template"
	}
	return ""
}

// podSpecs returns the pod specification of the resource, if it has one.
func (r *resource) podSpecs() []object {
	if r.kind() == "Pod" {
		return objectsAtPath(r.content, "spec")
	}
	return objectsAtPath(r.content, r.templatePath()+"/spec")
}

// stringField returns a field's value, or "" if it is not a string.
func stringField(o object, field string) string {
	text, _ := o[field].(string)
	return text
}

// objectsAtPath returns the objects at a path such as spec/volumes/secret, descending into all elements of lists.
func objectsAtPath(value any, path string) []object {
	switch value := value.(type) {
	case []any:
		var all []object
		for _, element := range value {
			all = append(all, objectsAtPath(element, path)...)
		}
		return all
	case object:
		if path == "" {
			return []object{value}
		}
		field, rest, _ := strings.Cut(path, "/")
		return objectsAtPath(value[field], rest)
	}
	return nil
}

// ensureObjectAtPath returns the object at a path, creating it if necessary.
func ensureObjectAtPath(o object, path string) object {
	for field := range strings.SplitSeq(path, "/") {
		inner, ok := o[field].(object)
		if !ok {
			inner = object{}
			o[field] = inner
		}
		o = inner
	}
	return o
}

// setPairsAtPath copies pairs into the object at a path. It creates that object only if pairs is not empty.
func setPairsAtPath(o object, path string, pairs map[string]string) {
	for key, value := range pairs { // any order: each iteration sets a different key
		ensureObjectAtPath(o, path)[key] = value
	}
}

// nameReference is a field that holds the name of an object of some kind. If kind is "", a sibling field gives the kind.
type nameReference struct{ path, field, kind string }

// The references that are updated when the object they name is renamed (api/internal/konfig/builtinpluginconsts/namereference.go).
var (
	containerReferences = [...]nameReference{
		{"env/valueFrom/configMapKeyRef", "name", "ConfigMap"}, {"envFrom/configMapRef", "name", "ConfigMap"},
		{"env/valueFrom/secretKeyRef", "name", "Secret"}, {"envFrom/secretRef", "name", "Secret"},
	}
	podReferences = [...]nameReference{
		{"volumes/configMap", "name", "ConfigMap"}, {"volumes/projected/sources/configMap", "name", "ConfigMap"},
		{"volumes/secret", "secretName", "Secret"}, {"volumes/projected/sources/secret", "name", "Secret"},
		{"imagePullSecrets", "name", "Secret"}, {"volumes/persistentVolumeClaim", "claimName", "PersistentVolumeClaim"},
		{"", "serviceAccountName", "ServiceAccount"}, {"", "priorityClassName", "PriorityClass"},
	}
	referencesByKind = map[string][]nameReference{
		"StatefulSet": {{"spec", "serviceName", "Service"}, {"spec/volumeClaimTemplates/spec", "storageClassName", "StorageClass"}},
		"Ingress": {{"spec/rules/http/paths/backend/service", "name", "Service"}, {"spec/defaultBackend/service", "name", "Service"},
			{"spec/tls", "secretName", "Secret"}},
		"HorizontalPodAutoscaler":        {{"spec/scaleTargetRef", "name", ""}},
		"RoleBinding":                    {{"roleRef", "name", ""}, {"subjects", "name", ""}},
		"ClusterRoleBinding":             {{"roleRef", "name", ""}, {"subjects", "name", ""}},
		"ServiceAccount":                 {{"imagePullSecrets", "name", "Secret"}},
		"PersistentVolume":               {{"spec", "storageClassName", "StorageClass"}},
		"PersistentVolumeClaim":          {{"spec", "volumeName", "PersistentVolume"}, {"spec", "storageClassName", "StorageClass"}},
		"APIService":                     {{"spec/service", "name", "Service"}},
		"MutatingWebhookConfiguration":   {{"webhooks/clientConfig/service", "name", "Service"}},
		"ValidatingWebhookConfiguration": {{"webhooks/clientConfig/service", "name", "Service"}},
	}
)

// updateReferences makes the references between the resources use their current names.
func updateReferences(all []*resource) {
	for _, r := range all {
		r.renameReferences(all, r.content, referencesByKind[r.kind()])
		for _, spec := range r.podSpecs() {
			r.renameReferences(all, spec, podReferences[:])
			for _, container := range containersOf(spec) {
				r.renameReferences(all, container, containerReferences[:])
			}
		}
	}
}

func containersOf(podSpec object) []object {
	return append(objectsAtPath(podSpec, "containers"), objectsAtPath(podSpec, "initContainers")...)
}

// renameReferences makes the given references below root use the new names of the objects in all. root is r or a map within r.
func (r *resource) renameReferences(all []*resource, root object, references []nameReference) {
	for _, ref := range references {
		for _, holder := range objectsAtPath(root, ref.path) {
			kind := cmp.Or(ref.kind, stringField(holder, "kind"))
			name := stringField(holder, ref.field)
			namesNamespace := kind == "ServiceAccount" && ref.path == "subjects" || strings.HasSuffix(ref.path, "/service") && !r.isNamespaced()
			i := slices.IndexFunc(all, func(target *resource) bool {
				return target.kind() == kind && target.wasNamed(name) &&
					(namesNamespace || !target.isNamespaced() || cmp.Or(target.namespace(), "default") == cmp.Or(r.namespace(), "default"))
			})
			if i < 0 {
				continue
			}
			holder[ref.field] = all[i].name()
			if namesNamespace && all[i].namespace() != "" {
				holder["namespace"] = all[i].namespace()
			}
		}
	}
}
