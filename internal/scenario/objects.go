package scenario

import (
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
)

// ObjectRef identifies a Kubernetes object in the scenario's manifests.
type ObjectRef struct {
	Resource        *api.Resource
	Namespace, Name string
}

// ManifestObjects returns a reference to each object in the scenario's manifests.
func (s *Scenario) ManifestObjects() []ObjectRef {
	var names []ObjectRef
	release, err := api.ParseRelease(s.Spec.KubernetesVersion)
	if err != nil {
		return nil // unreachable: the version was validated during parsing
	}
	for _, m := range s.LoadedManifests {
		for _, document := range DocumentSeparator.Split(m.Text, -1) {
			names = append(names, objectRefsIn(release, []byte(document))...)
		}
	}
	return names
}

// objectRefsIn returns a reference to the object in a YAML document, or to each item if the document is a List.
func objectRefsIn(release *api.Release, document []byte) []ObjectRef {
	var head struct {
		metav1.TypeMeta `json:",inline"`
		Metadata        metav1.ObjectMeta `json:"metadata"`
		Items           []any             `json:"items"`
	}
	if yaml.Unmarshal(document, &head) != nil || head.Kind == "" {
		return nil
	}
	if head.Items != nil {
		var names []ObjectRef
		for _, item := range head.Items {
			api.SetListItemKind(map[string]any{"kind": head.Kind, "apiVersion": head.APIVersion}, item)
			text, _ := json.Marshal(item) // cannot fail: the item was decoded from YAML
			names = append(names, objectRefsIn(release, text)...)
		}
		return names
	}
	res := release.ResourceByGVK(schema.FromAPIVersionAndKind(head.APIVersion, head.Kind))
	if res == nil {
		return nil
	}
	if res.Namespaced && head.Metadata.Namespace == "" {
		head.Metadata.Namespace = metav1.NamespaceDefault
	}
	return []ObjectRef{{res, head.Metadata.Namespace, head.Metadata.Name}}
}
