package kubectl

import (
	"bytes"
	"encoding/json"
	"fmt"

	utiljson "k8s.io/apimachinery/pkg/util/json"

	"ksim/sim/api"
)

// Models the last-applied-configuration annotation (pkg/util/apply.go, v0.36).

// encodeWithLastApplied stores the document in its own last-applied annotation and sets desiredJSON to the result.
func (d *manifestDocument) encodeWithLastApplied() error {
	raw, config, err := d.copyWithLastApplied()
	if err != nil {
		return err
	}
	if d.desiredJSON, err = marshalUnescaped(raw); err != nil {
		return err
	}
	setLastApplied(d.object, config)
	return nil
}

// encodeWithoutLastApplied sets desiredJSON to the document without a last-applied annotation, so that a patch leaves the annotation
// unchanged.
func (d *manifestDocument) encodeWithoutLastApplied() error {
	_, config, err := d.copyWithLastApplied()
	d.desiredJSON = []byte(config)
	return err
}

// copyWithLastApplied returns a copy of the document with the last-applied annotation set, and the annotation's value.
func (d *manifestDocument) copyWithLastApplied() (raw map[string]any, config string, err error) {
	text, err := marshalUnescaped(d.raw)
	if err != nil {
		return nil, "", err
	}
	if err := utiljson.Unmarshal(text, &raw); err != nil {
		return nil, "", err
	}
	config, err = addLastAppliedAnnotation(raw)
	return raw, config, err
}

// addLastAppliedAnnotation stores an object's own JSON in its last-applied annotation and returns that JSON.
func addLastAppliedAnnotation(raw map[string]any) (config string, err error) {
	annotations := ensureAnnotations(raw)
	delete(annotations, lastAppliedAnnotation)
	text, err := marshalUnescaped(raw)
	annotations[lastAppliedAnnotation] = string(text)
	return string(text), err
}

// ensureAnnotations returns the annotations map of an unstructured object, creating it if necessary.
func ensureAnnotations(raw map[string]any) map[string]any {
	meta, _ := raw["metadata"].(map[string]any)
	if meta == nil {
		meta = map[string]any{}
		raw["metadata"] = meta
	}
	annotations, _ := meta["annotations"].(map[string]any)
	if annotations == nil {
		annotations = map[string]any{}
		meta["annotations"] = annotations
	}
	return annotations
}

func setLastApplied(obj api.Object, config string) {
	annotations := map[string]string{}
	for key, value := range obj.GetAnnotations() { // any order: the entries are copied to another map
		annotations[key] = value
	}
	annotations[lastAppliedAnnotation] = config
	obj.SetAnnotations(annotations)
}

// saveAsLastApplied implements --save-config for an object that was generated rather than read from a file.
func saveAsLastApplied(obj api.Object) {
	written := obj.DeepCopyObject().(api.Object)
	written.GetObjectKind().SetGroupVersionKind(api.ResourceOf(obj).GVK)
	setLastApplied(obj, string(mustMarshal(written))+"\n")
}

func marshalUnescaped(value any) ([]byte, error) {
	var b bytes.Buffer
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return b.Bytes(), err
}

// String formats the object as error messages do, like Info in cli-runtime pkg/resource.
func (at *resourceInfo) String() string {
	gvk := at.resource.GVK
	return fmt.Sprintf("Resource: %q, GroupVersionKind: %q\nName: %q, Namespace: %q",
		gvk.GroupVersion().WithResource(at.resource.Plural), gvk, at.name, at.namespace)
}
