package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"ksim/test/conformance"
)

// object is a decoded JSON object.
type object = map[string]any

// kind is what the generator knows about a kind of object.
type kind struct {
	name         string
	namespace    string // "" if the kind is not namespaced
	url          string // the path of the collection, such as /api/v1/nodes
	subresources []string
	schema       *schema
	validObject  object // a valid object of this kind, named "seed", which the cases mutate
}

// copyWithName returns a copy of the valid object with another name.
func (k *kind) copyWithName(name string) object {
	o := runtime.DeepCopyJSON(k.validObject)
	o["metadata"].(object)["name"] = name
	return o
}

// schema is the part of an OpenAPI v3 schema that the generator needs.
type schema struct {
	name string // the name of the type, such as Quantity; "" for a schema that is written inline

	Ref                  string `json:"$ref"`
	AllOf                []*schema
	Type, Format         string
	Enum                 []any
	Items                *schema
	Properties           map[string]*schema
	AdditionalProperties *schema
	Required             []string
	Kinds                []metav1.GroupVersionKind `json:"x-kubernetes-group-version-kind"`
}

// child returns the schema of a struct field or map entry if step is a string, and that of a list item otherwise.
func (s *schema) child(step any) *schema {
	name, isName := step.(string)
	switch {
	case !isName:
		return s.Items
	case s.Properties[name] != nil:
		return s.Properties[name]
	case s.AdditionalProperties != nil:
		return s.AdditionalProperties
	}
	return &schema{}
}

func (s *schema) propertyNames() []string { return slices.Sorted(maps.Keys(s.Properties)) }

// resolve returns the schema that s refers to. If s is not a reference, it resolves the references nested in s and returns s.
func (s *schema) resolve(all map[string]*schema) *schema {
	switch {
	case s == nil:
		return nil
	case len(s.AllOf) == 1:
		return s.AllOf[0].resolve(all)
	case s.Ref != "":
		return all[strings.TrimPrefix(s.Ref, "#/components/schemas/")]
	}
	s.Items = s.Items.resolve(all)
	s.AdditionalProperties = s.AdditionalProperties.resolve(all)
	for _, name := range s.propertyNames() {
		s.Properties[name] = s.Properties[name].resolve(all)
	}
	return s
}

// loadKinds reads the valid objects, and asks the server for their resources and schemas.
func loadKinds(client *conformance.Client, file string) ([]*kind, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var kinds []*kind
	for document := range strings.SplitSeq(string(text), "\n---\n") {
		k := &kind{}
		if err := yaml.Unmarshal([]byte(document), &k.validObject); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		if k.validObject == nil { // the YAML document contains only comments
			continue
		}
		k.name = fmt.Sprint(k.validObject["kind"])
		if err := k.discover(client); err != nil {
			return nil, fmt.Errorf("%s: %w", k.name, err)
		}
		labels := object{"app": "web"}
		if metadata, ok := k.validObject["metadata"].(object); ok {
			own, _ := metadata["labels"].(object)
			maps.Copy(labels, own)
		}
		k.validObject["metadata"] = object{"name": "seed", "labels": labels, "annotations": object{"note": "a"}}
		kinds = append(kinds, k)
	}
	return kinds, nil
}

func (k *kind) discover(client *conformance.Client) error {
	base := fmt.Sprint("/apis/", k.validObject["apiVersion"])
	if k.validObject["apiVersion"] == "v1" {
		base = "/api/v1"
	}
	var list metav1.APIResourceList
	if err := getJSON(client, base, &list); err != nil {
		return err
	}
	plural := ""
	for _, r := range list.APIResources { // a resource is listed before its subresources
		resource, subresource, isSubresource := strings.Cut(r.Name, "/")
		switch {
		case isSubresource && resource == plural:
			k.subresources = append(k.subresources, subresource)
		case !isSubresource && r.Kind == k.name:
			plural = resource
			k.url = base + "/" + plural
			if r.Namespaced {
				k.namespace = "t-" + strings.ToLower(k.name)
				k.url = base + "/namespaces/" + k.namespace + "/" + plural
			}
		}
	}
	var document struct {
		Components struct{ Schemas map[string]*schema }
	}
	if err := getJSON(client, "/openapi/v3"+base, &document); err != nil {
		return err
	}
	all := document.Components.Schemas
	for _, name := range slices.Sorted(maps.Keys(all)) {
		s := all[name].resolve(all)
		s.name = name[strings.LastIndex(name, ".")+1:]
		if s.name == k.name && len(s.Kinds) > 0 {
			k.schema = s
		}
	}
	if plural == "" || k.schema == nil {
		return fmt.Errorf("the server does not have this kind under %s", base)
	}
	return nil
}

func getJSON(client *conformance.Client, path string, into any) error {
	r, err := client.Send(conformance.Request{Method: http.MethodGet, Path: path})
	if err != nil {
		return err
	}
	if r.Code != http.StatusOK {
		return fmt.Errorf("GET %s: status %d", path, r.Code)
	}
	return json.Unmarshal(mustMarshalJSON(r.Body), into)
}

func mustMarshalJSON(value any) json.RawMessage {
	text, err := json.Marshal(value)
	if err != nil {
		panic(err) // cannot fail: the values are made of JSON's types
	}
	return text
}
