package main

import (
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"ksim/test/conformance"
)

// The content types of patches.
const (
	jsonPatchType      = "application/json-patch+json"
	mergePatchType     = "application/merge-patch+json"
	strategicPatchType = "application/strategic-merge-patch+json"
	applyPatchType     = "application/apply-patch+yaml"
)

// generator makes random test cases. A case is a short sequence of API requests.
type generator struct {
	random *rand.Rand
	kinds  []*kind
}

func newGenerator(kinds []*kind, seed uint64) *generator {
	return &generator{random: rand.New(rand.NewPCG(seed, 0)), kinds: kinds}
}

// cases returns the cases that create the valid objects, followed by count different random ones.
func (g *generator) cases(count int) []conformance.Case {
	all := g.setupCases()
	// Kinds with many fields are chosen more often.
	weights := map[string]int{"Pod": 8, "Service": 3, "Deployment": 2, "StatefulSet": 2, "Job": 2}
	var weighted []*kind
	for _, k := range g.kinds {
		weighted = append(weighted, slices.Repeat([]*kind{k}, max(1, weights[k.name]))...)
	}
	seen := map[string]bool{}
	for len(seen) < count {
		k := pick(g, weighted)
		c := g.randomCase(k, fmt.Sprint("o", len(seen)))
		c.Kind = k.name
		key := strings.Join([]string{c.Kind, c.Family, c.Field, string(c.Value)}, " ")
		if len(c.Requests) > 0 && !seen[key] {
			seen[key] = true
			all = append(all, c)
		}
	}
	return all
}

func (g *generator) setupCases() []conformance.Case {
	class := object{"provisioner": "x.io/x",
		"metadata": object{"name": "standard", "annotations": object{"storageclass.kubernetes.io/is-default-class": "true"}}}
	boot := conformance.Case{Kind: "-", Family: conformance.FamilyBoot}
	boot.Requests = append(boot.Requests, withoutComparison(post("/apis/storage.k8s.io/v1/storageclasses", class)))
	var seeds []conformance.Case
	for _, k := range g.kinds {
		if k.namespace != "" {
			boot.Requests = append(boot.Requests, withoutComparison(post("/api/v1/namespaces", object{"metadata": object{"name": k.namespace}})),
				withoutComparison(post("/api/v1/namespaces/"+k.namespace+"/serviceaccounts", object{"metadata": object{"name": "default"}})))
		}
		seeds = append(seeds, conformance.Case{Kind: k.name, Family: conformance.FamilySeed,
			Requests: []conformance.Request{post(k.url, k.validObject)}})
	}
	return append([]conformance.Case{boot}, seeds...)
}

// randomCase returns a case of a random family: create, update, patch and so on. If the case creates an object, that has the given
// name. The case has no requests if the family does not apply to the kind.
func (g *generator) randomCase(k *kind, name string) conformance.Case {
	switch percent := g.random.IntN(100); {
	case percent < 25:
		f := g.randomMutation(k, 0)
		return newCase("create", f, post(k.url+"?dryRun=All", f.applyTo(k.copyWithName(name))))
	case percent < 42:
		f := g.randomMutation(k, 100)
		return newCase("create+field", f, post(k.url+"?dryRun=All", f.applyTo(k.copyWithName(name))))
	case percent < 57:
		f := g.randomMutation(k, 30)
		return newCase("update", f,
			conformance.Request{Method: http.MethodPut, Path: k.url + "/seed?dryRun=All", Compared: true, Edit: []any{f.path, f.value}})
	case percent < 75:
		return g.patchCase(k)
	case percent < 85:
		return g.subresourceCase(k, name)
	case percent < 92:
		return g.deleteCase(k, name)
	case percent < 99:
		return g.listOrWatchCase(k, conformance.FamilyList)
	}
	return g.listOrWatchCase(k, conformance.FamilyWatch)
}

func newCase(family string, f field, requests ...conformance.Request) conformance.Case {
	return conformance.Case{Family: family, Field: f.path.String(), Value: mustMarshalJSON(f.value), Requests: requests}
}

func request(method, path string, body any) conformance.Request {
	r := conformance.Request{Method: method, Path: path, Compared: true}
	if body != nil {
		r.Body = mustMarshalJSON(body)
	}
	return r
}

func post(path string, body any) conformance.Request { return request(http.MethodPost, path, body) }

func patch(path, contentType string, body any) conformance.Request {
	r := request(http.MethodPatch, path, body)
	r.ContentType = contentType
	return r
}

// withoutComparison marks a request as setup or cleanup, whose response is not recorded.
func withoutComparison(r conformance.Request) conformance.Request {
	r.Compared = false
	return r
}

// withTemporaryObject returns requests that create the given object, send r, read the object back, and delete it.
func withTemporaryObject(k *kind, own object, r conformance.Request) []conformance.Request {
	path := fmt.Sprint(k.url, "/", own["metadata"].(object)["name"])
	return []conformance.Request{withoutComparison(post(k.url, own)), r, request(http.MethodGet, path, nil),
		withoutComparison(patch(path, mergePatchType, object{"metadata": object{"finalizers": nil}})),
		withoutComparison(request(http.MethodDelete, path+"?gracePeriodSeconds=0", nil))}
}

func (g *generator) patchCase(k *kind) conformance.Case {
	f, path := g.randomMutation(k, 30), k.url+"/seed?dryRun=All"
	switch g.random.IntN(4) {
	case 0:
		return newCase("patch:json", f, patch(path, jsonPatchType, []any{f.jsonPatchOperation()}))
	case 1:
		return newCase("patch:merge", f, patch(path, mergePatchType, f.mergePatch(k.validObject)))
	case 2:
		return newCase("patch:smp", f, patch(path, strategicPatchType, f.mergePatch(k.validObject)))
	}
	return newCase("patch:apply", f, patch(fmt.Sprint(path, "&fieldManager=other&force=", g.chance(67)), applyPatchType, f.applyTo(k.validObject)))
}

func (f field) jsonPatchOperation() object {
	pointer := ""
	for _, step := range f.path {
		pointer += "/" + strings.ReplaceAll(fmt.Sprint(step), "/", "~1")
	}
	switch {
	case f.value == conformance.RemovedFieldValue:
		return object{"op": "remove", "path": pointer}
	case isIndex(f.path[len(f.path)-1]):
		return object{"op": "replace", "path": pointer, "value": f.value}
	}
	return object{"op": "add", "path": pointer, "value": f.value}
}

// mergePatch returns a merge patch that applies the mutation f. If the field is inside a list, the patch contains the entire outermost
// list.
func (f field) mergePatch(valid object) any {
	keys := f.path
	if i := slices.IndexFunc(keys, isIndex); i >= 0 {
		keys = keys[:i]
	}
	var value any = f.applyTo(valid)
	for _, key := range keys {
		value = value.(object)[key.(string)]
	}
	for _, key := range slices.Backward(keys) {
		value = object{key.(string): value}
	}
	return value
}

func (g *generator) subresourceCase(k *kind, name string) conformance.Case {
	if len(k.subresources) == 0 {
		return conformance.Case{}
	}
	subresource := pick(g, k.subresources)
	path := k.url + "/" + name + "/" + subresource
	var f field
	var r conformance.Request
	switch subresource {
	case "status":
		status := k.schema.child("status")
		property := pick(g, status.propertyNames())
		f = field{path: fieldPath{"status", property}, value: g.newValue(status.child(property), property)}
		r = patch(path, pick(g, []string{mergePatchType, strategicPatchType}), object{"status": object{property: f.value}})
	case "scale":
		f = field{path: fieldPath{"spec", "replicas"}, value: g.oneOf(0, 5, -1, nil, "2", int64(math.MaxInt32)+1)}
		spec := object{"replicas": f.value}
		metadata := g.metadata(name, nil, object{"resourceVersion": "1"}, object{"uid": "x"}, object{"name": "x"})
		r = pick(g, []conformance.Request{request(http.MethodGet, path, nil), patch(path, mergePatchType, object{"spec": spec}),
			request(http.MethodPut, path, object{"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": metadata, "spec": spec})})
	case "eviction":
		f = field{path: fieldPath{"deleteOptions"}, value: g.deleteOptions()}
		r = post(path, object{"apiVersion": "policy/v1", "kind": "Eviction", "deleteOptions": f.value,
			"metadata": g.metadata(name, nil, nil, nil, object{"name": "x"})})
	case "binding":
		f = field{path: fieldPath{"target"},
			value: g.oneOf(object{"name": "n1"}, object{"kind": "Node", "name": "n1"}, object{"kind": "Pod", "name": "n1"}, object{})}
		r = post(path, object{"apiVersion": "v1", "kind": "Binding", "target": f.value,
			"metadata": g.metadata(name, object{"annotations": object{"x": "y"}}, object{"uid": "x"})})
	case "ephemeralcontainers":
		container := g.plausibleValue(k.schema.child("spec").child("ephemeralContainers").Items, "", 0).(object)
		maps.Copy(container, object{"name": g.oneOf("d", "d", "d", "c"), "image": "busybox"})
		f = field{path: fieldPath{"spec", "ephemeralContainers"}, value: []any{container}}
		r = patch(path, strategicPatchType, object{"spec": object{"ephemeralContainers": f.value}})
	case "resize":
		amount := object{pick(g, []string{"cpu", "memory", "ephemeral-storage"}): g.oneOf("200m", "2", "100Mi", nil)}
		f = field{path: fieldPath{"spec", "containers", 0.0, "resources"}, value: object{pick(g, []string{"requests", "limits"}): amount}}
		r = patch(path, strategicPatchType, object{"spec": object{"containers": []any{object{"name": "c", "resources": f.value}}}})
	case "token":
		spec := object{"audiences": []any{"a"}}
		maps.Copy(spec, pick(g, []object{nil, {"expirationSeconds": 60}, {"expirationSeconds": 7200},
			{"boundObjectRef": object{"kind": "Pod", "apiVersion": "v1", "name": "x"}}}))
		f = field{path: fieldPath{"spec"}, value: spec}
		r = post(path, object{"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": spec})
	case "finalize":
		f = field{path: fieldPath{"spec"}, value: object{"finalizers": g.oneOf([]any{}, []any{"x"}, []any{"example.com/x"})}}
		r = request(http.MethodPut, path, f.applyTo(k.copyWithName(name)))
	default: // logs, exec and proxies need a kubelet
		return conformance.Case{}
	}
	return newCase("subresource:"+subresource, f, withTemporaryObject(k, k.copyWithName(name), r)...)
}

// metadata returns object metadata with the given name and at most one of the additions, chosen at random.
func (g *generator) metadata(name string, additions ...object) object {
	metadata := object{"name": name}
	maps.Copy(metadata, pick(g, append(additions, nil)))
	return metadata
}

func (g *generator) deleteOptions() object {
	options := object{}
	for range pick(g, []int{0, 1, 1, 2}) {
		maps.Copy(options, pick(g, []object{
			{"gracePeriodSeconds": g.oneOf(0, 5, -1)},
			{"propagationPolicy": g.oneOf("Foreground", "Background", "Orphan", "x")},
			{"orphanDependents": g.chance(50)},
			{"dryRun": []any{g.oneOf("All", "x")}},
			{"preconditions": g.oneOf(object{"uid": "x"}, object{"resourceVersion": "1"})},
		}))
	}
	return options
}

func (g *generator) deleteCase(k *kind, name string) conformance.Case {
	own := k.copyWithName(name)
	metadata := own["metadata"].(object)
	metadata["labels"].(object)["own"] = name
	if g.chance(30) {
		metadata["finalizers"] = []any{"example.com/hold"}
	}
	if k.name == "Pod" && g.chance(60) {
		own["spec"].(object)["nodeName"] = "n1"
	}
	f := field{path: fieldPath{"one"}, value: g.deleteOptions()}
	path := k.url + "/" + name
	if g.chance(20) {
		f.path, path = fieldPath{"collection"}, k.url+"?labelSelector=own%3D"+name
	}
	body := object{"apiVersion": "v1", "kind": "DeleteOptions"}
	maps.Copy(body, f.value.(object))
	return newCase("delete", f, withTemporaryObject(k, own, request(http.MethodDelete, path, body))...)
}

// listOrWatchCase returns a case with one list or watch request. Its label selector excludes the objects that a cluster creates for itself.
func (g *generator) listOrWatchCase(k *kind, family string) conformance.Case {
	options := map[string]string{"labelSelector": "app=web,!own"}
	for range pick(g, []int{1, 1, 2}) {
		maps.Copy(options, g.listOption(k))
	}
	if options["limit"] == "1" && k.namespace == "" { // the first page would depend on the cluster's own objects
		delete(options, "limit")
	}
	metadataKind := "PartialObjectMetadataList"
	if family == conformance.FamilyWatch {
		maps.Copy(options, map[string]string{"watch": "true", "timeoutSeconds": "1"})
		metadataKind = "PartialObjectMetadata"
	}
	query := url.Values{}
	for name, value := range options { // any order: Encode sorts them
		query.Set(name, value)
	}
	r := request(http.MethodGet, k.url+"?"+query.Encode(), nil)
	form := pick(g, []string{"plain", "plain", "plain", "as=Table", "as=" + metadataKind})
	if form != "plain" {
		r.Accept = "application/json;" + form + ";v=v1;g=meta.k8s.io"
	}
	return newCase(family, field{path: fieldPath{form}, value: options}, r)
}

func (g *generator) listOption(k *kind) map[string]string {
	text := func(choices ...string) string { return pick(g, choices) }
	selectable := []string{"metadata.namespace", "status.phase", "spec.nodeName", "status.replicas", "status.successful",
		"spec.unschedulable", "spec.clusterIP"}
	for _, f := range (field{schema: k.schema, value: k.validObject}).descendants() {
		if f.schema.Type != "object" && f.schema.Type != "array" && !slices.ContainsFunc(f.path, isIndex) {
			selectable = append(selectable, f.path.String())
		}
	}
	labels := text("app in (web,b)", "app!=web,app", "app==web", "app in ()", "app>1", "a b", "app=Bad Value")
	return pick(g, []map[string]string{
		{"labelSelector": "note notin (z)," + labels + ",!own"},
		{"fieldSelector": pick(g, selectable) + text("=", "!=", "==") + text("", "seed", "Pending", "0", "false")},
		{"fieldSelector": "metadata.name"},
		{"limit": text("1", "0", "-1", "x")},
		{"continue": "x"},
		{"resourceVersion": text("0", "x", "", "-1")},
		{"resourceVersionMatch": text("Exact", "NotOlderThan", "x")},
		{"sendInitialEvents": text("true", "false")},
		{"allowWatchBookmarks": "true"},
	})
}
