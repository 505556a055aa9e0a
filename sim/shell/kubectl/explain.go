package kubectl

import (
	"slices"
	"strings"

	autoscalingv1 "k8s.io/api/autoscaling/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/shell/kubectl/explain"
)

// Models kubectl explain (pkg/cmd/explain, v0.36).

func runExplain(k *kubectl, args []string) error {
	switch {
	case len(args) == 0:
		return usageErrorf("You must specify the type of resource to explain. %s\n", apiResourcesHint)
	case len(args) > 1:
		return usageErrorf("We accept only this format: explain RESOURCE\n")
	}
	if k.stringFlag("output") == "plaintext-openapiv2" {
		return sim.Refusalf("kubectl explain -o plaintext-openapiv2 is not modelled by ksim: there is plaintext")
	}
	if _, err := k.sendRequest(&api.Request{Verb: api.Get, Path: "/version"}); err != nil {
		return err
	}
	// In an argument such as deployments.apps.spec, the longest prefix that names a resource is the type, and the rest is
	// the field path.
	parts := strings.Split(args[0], ".")
	var res *api.Resource
	var err error
	path := parts[1:]
	for n := len(parts); n > 0 && res == nil; n-- {
		word := strings.Join(parts[:n], ".")
		res, err = k.resourceOf(word)
		if err == nil && n > 1 && !slices.Contains(apiGroupSuffixes(res), strings.Join(parts[1:n], ".")) {
			res = nil // unlike other commands, explain does not accept a prefix of the group name
		}
		path = parts[n:]
	}
	if res == nil {
		return usageErrorf("the server doesn't have a resource type %q", parts[0])
	}
	if format := k.stringFlag("output"); format != "plaintext" {
		return usageErrorf("unrecognized format: %s", format)
	}
	if v := res.Version; v != nil && v.Schema != nil && v.Schema.OpenAPIV3Schema != nil {
		e := explain.Explainer{Out: k.Stdout, GVK: res.GVK, Recursive: k.boolFlag("recursive")}
		return e.ExplainCustomResource(v.Schema.OpenAPIV3Schema, path)
	}
	object := res.New()
	if _, untyped := object.(*unstructured.Unstructured); untyped {
		return sim.Refusalf("kubectl explain %s is not modelled by ksim", res.Plural)
	}
	gvk := schema.FromAPIVersionAndKind(k.serverRelease().DisplayAPIVersion(res), res.GVK.Kind)
	if version := k.stringFlag("api-version"); version != "" {
		gvk = schema.FromAPIVersionAndKind(version, res.GVK.Kind)
		if served, err := k.restMapping(gvk); err != nil || served == nil {
			return usageErrorf("couldn't find resource for \"%v\"", gvk.GroupVersion().WithResource(res.Plural))
		}
	}
	if gvk == autoscalingv1.SchemeGroupVersion.WithKind("HorizontalPodAutoscaler") {
		object = &autoscalingv1.HorizontalPodAutoscaler{}
	}
	e := explain.Explainer{Out: k.Stdout, GVK: gvk, Recursive: k.boolFlag("recursive"), ServerRelease: k.serverRelease()}
	return e.ExplainField(object, path)
}

// apiGroupSuffixes returns the ways in which a resource's group can be written after its name.
func apiGroupSuffixes(res *api.Resource) []string {
	return []string{res.GVK.Group, res.GVK.Version + "." + res.GVK.Group}
}
