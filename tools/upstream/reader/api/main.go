//go:build ignore

// Command api imports the libraries of one Kubernetes release and prints its kinds, fields and feature gates as JSON.
// The upstream command compiles it in a separate module, so neither ksim nor upstream depends on these libraries.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	_ "k8s.io/apiserver/pkg/features" // registers the API server's gates
	"k8s.io/apiserver/pkg/util/feature"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/kubelet/config/v1beta1"
)

// features maps the name of each kind, field and feature gate in the release to an optional detail. See known.txt for
// examples.
var features = map[string]string{}

func main() {
	log.SetFlags(0)
	readKinds()
	readFields("kubelet", reflect.TypeFor[v1beta1.KubeletConfiguration](), map[reflect.Type]bool{})
	for name, gate := range feature.DefaultMutableFeatureGate.GetAll() {
		stage := strings.ToLower(string(gate.PreRelease))
		if stage == "" {
			stage = "stable"
		}
		state := "off"
		if gate.Default {
			state = "on"
		}
		features["gate "+string(name)] = stage + ", " + state
	}
	err := json.NewEncoder(os.Stdout).Encode(map[string]any{"Features": features, "Kubelet": readKubelet()})
	if err != nil {
		log.Fatal(err)
	}
}

// readKinds records every kind that has object metadata, and the fields of the kinds in stable API versions.
func readKinds() {
	seen := map[reflect.Type]bool{}
	for gvk, t := range scheme.Scheme.AllKnownTypes() {
		if _, object := t.FieldByName("ObjectMeta"); !object || !strings.HasPrefix(t.PkgPath(), "k8s.io/api/") {
			continue
		}
		features["kind "+gvk.GroupVersion().String()+" "+gvk.Kind] = lifecycle(reflect.New(t).Interface())
		if !strings.Contains(gvk.Version, "alpha") && !strings.Contains(gvk.Version, "beta") {
			readFields("field", t, seen)
		}
	}
}

// lifecycle describes when a kind is deprecated and removed, and which API version replaces it.
func lifecycle(object any) string {
	var phrases []string
	if o, ok := object.(interface{ APILifecycleDeprecated() (int, int) }); ok {
		_, minor := o.APILifecycleDeprecated()
		phrases = append(phrases, fmt.Sprintf("deprecated in v1.%d", minor))
	}
	if o, ok := object.(interface{ APILifecycleRemoved() (int, int) }); ok {
		_, minor := o.APILifecycleRemoved()
		phrases = append(phrases, fmt.Sprintf("removed in v1.%d", minor))
	}
	if o, ok := object.(interface {
		APILifecycleReplacement() schema.GroupVersionKind
	}); ok {
		phrases = append(phrases, "replaced by "+o.APILifecycleReplacement().GroupVersion().String())
	}
	return strings.Join(phrases, ", ")
}

// readFields records the JSON fields of a struct and of all structs nested in it. category is the first word of their names
// in features.
func readFields(category string, t reflect.Type, seen map[reflect.Type]bool) {
	for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice || t.Kind() == reflect.Map {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || seen[t] || category == "kubelet" && importNames[t.PkgPath()] != "" {
		return
	}
	seen[t] = true
	steps := strings.Split(t.PkgPath(), "/")
	owner := strings.Join(steps[max(len(steps)-2, 0):], "/") + "." + t.Name()
	for i := range t.NumField() {
		f := t.Field(i)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if !f.IsExported() || name == "-" {
			continue
		}
		if name != "" {
			features[category+" "+owner+" "+name] = ""
		}
		readFields(category, f.Type, seen)
	}
}
