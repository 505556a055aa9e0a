package kustomize

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	kjson "sigs.k8s.io/json"
	"sigs.k8s.io/yaml"

	"ksim/sim/api"
)

// patch is an entry in a kustomization's patches field: a strategic merge patch or a JSON patch, inline or in a file.
type patch struct {
	Path   string       `json:"path"`
	Patch  string       `json:"patch"`
	Target *patchTarget `json:"target"`
}

// patchTarget selects resources. All fields but the label selector are regular expressions.
type patchTarget struct {
	Group         string `json:"group"`
	Version       string `json:"version"`
	Kind          string `json:"kind"`
	Name          string `json:"name"`
	Namespace     string `json:"namespace"`
	LabelSelector string `json:"labelSelector"`
}

// selectFrom returns the resources that the target selects.
func (t *patchTarget) selectFrom(all []*resource) ([]*resource, error) {
	selector, err := labels.Parse(t.LabelSelector)
	if err != nil {
		return nil, err
	}
	matches := func(pattern string, texts ...string) bool {
		expression, invalid := regexp.Compile("^(?:" + cmp.Or(pattern, ".*") + ")$")
		err = cmp.Or(err, invalid)
		return invalid == nil && slices.ContainsFunc(texts, expression.MatchString)
	}
	var selected []*resource
	for _, r := range all {
		gvk := r.gvk()
		if matches(t.Group, gvk.Group) && matches(t.Version, gvk.Version) && matches(t.Kind, gvk.Kind) &&
			matches(t.Name, append([]string{r.name()}, r.previousNames...)...) && matches(t.Namespace, cmp.Or(r.namespace(), "default")) &&
			selector.Matches(labels.Set((&unstructured.Unstructured{Object: r.content}).GetLabels())) {
			selected = append(selected, r)
		}
	}
	return selected, err
}

// applyPatches applies the patches in order, and returns the resources that they have not deleted.
func (b *builder) applyPatches(dir string, patches []patch, all []*resource) ([]*resource, error) {
	for _, p := range patches {
		text, err := []byte(p.Patch), error(nil)
		switch {
		case (p.Path == "") == (p.Patch == ""):
			err = errors.New("must specify one of patch and path")
		case p.Path != "":
			text, err = b.readFileInsideDir(dir, p.Path)
		}
		if err != nil {
			return nil, err
		}
		if encoded, _ := yaml.YAMLToJSON(text); bytes.HasPrefix(encoded, []byte("[")) {
			err = applyJSONPatch(encoded, p.Target, all)
		} else {
			err = applyMergePatches(text, p.Target, all)
		}
		if err != nil {
			return nil, err
		}
		all = slices.DeleteFunc(all, func(r *resource) bool { return r.content == nil })
	}
	return all, nil
}

func applyJSONPatch(text []byte, t *patchTarget, all []*resource) error {
	if t == nil {
		return fmt.Errorf("must specify a target for JSON patch %s", text)
	}
	operations, err := jsonpatch.DecodePatch(text)
	if err != nil {
		return err
	}
	selected, err := t.selectFrom(all)
	for _, r := range selected {
		err = cmp.Or(err, r.transformJSON(operations.Apply))
	}
	return err
}

// applyMergePatches applies each document to the target or, without one, to the resource that the document names.
func applyMergePatches(text []byte, t *patchTarget, all []*resource) error {
	documents, err := parseResources(text)
	if err != nil {
		return fmt.Errorf("unable to parse SM or JSON patch: %w", err)
	}
	for _, document := range documents {
		id, selected := document.id(), slices.DeleteFunc(slices.Clone(all), func(r *resource) bool { return r.content == nil })
		if t != nil {
			selected, err = t.selectFrom(selected)
		} else {
			selected = slices.DeleteFunc(selected, func(r *resource) bool {
				return r.gvk() != document.gvk() || !r.wasNamed(document.name()) ||
					document.namespace() != "" && r.namespace() != "" && document.namespace() != r.namespace()
			})
		}
		if t == nil && len(selected) == 0 {
			err = fmt.Errorf("no resource matches strategic merge patch %q: no matches for Id %s; failed to find unique target for "+
				"patch %[2]s", id, id)
		}
		if err != nil {
			return err
		}
		delete(document.content, "apiVersion")
		delete(document.content, "kind")
		delete(document.metadata(), "name")
		delete(document.metadata(), "namespace")
		for _, r := range selected {
			if err := r.merge(document.content); err != nil {
				return err
			}
		}
	}
	return nil
}

// merge applies a strategic merge patch. For a kind without a Go type it applies a JSON merge patch, which replaces lists.
func (r *resource) merge(patch object) error {
	if patch["$patch"] == "delete" {
		r.content = nil
		return nil
	}
	encoded, err := json.Marshal(patch)
	if err != nil {
		return err
	}
	return r.transformJSON(func(original []byte) ([]byte, error) {
		if known := api.ResourceByGVK(r.gvk()); known != nil {
			if _, untyped := known.New().(*unstructured.Unstructured); !untyped {
				return strategicpatch.StrategicMergePatch(original, encoded, known.New())
			}
		}
		return jsonpatch.MergePatch(original, encoded)
	})
}

// transformJSON passes the resource's JSON to apply, and replaces the content with the result.
func (r *resource) transformJSON(apply func([]byte) ([]byte, error)) error {
	text, err := json.Marshal(r.content)
	if err == nil {
		text, err = apply(text)
	}
	var content object
	if err == nil {
		err = kjson.UnmarshalCaseSensitivePreserveInts(text, &content)
	}
	if err != nil {
		return err
	}
	r.previousNames = append(r.previousNames, r.name())
	r.content = content
	return nil
}
