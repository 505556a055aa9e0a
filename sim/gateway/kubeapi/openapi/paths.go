package openapi

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
	"ksim/sim/api/crd"
	"ksim/sim/api/discovery"
)

// Models the OpenAPI paths and operations of resources (apiserver pkg/endpoints/installer.go, v0.36). Leaves out: the
// deprecated paths under /watch, paths below a proxy, and delete operations that return the object.

// firstReleaseByParameter maps query parameters that older releases lack to the minor release that introduced them.
var firstReleaseByParameter = map[string]int{"dryRun": 13, "fieldManager": 14, "force": 14, "allowWatchBookmarks": 15,
	"resourceVersionMatch": 19, "fieldValidation": 25, "sendInitialEvents": 27,
	"ignoreStoreReadErrorWithClusterBreakingPotential": 32, "stream": 32, "shardSelector": 36}

// endpoint is a resource or a subresource.
type endpoint struct {
	groupVersion schema.GroupVersion
	resource     *discovery.Resource
	subresource  string
	kind         schema.GroupVersionKind
	lacksGoType  bool   // ksim has no Go type for the endpoint's kind
	schemaName   string // schema name of the endpoint's kind; "" for streaming and proxy endpoints
}

// operation describes one HTTP method on a path.
type operation struct {
	method, action                     string
	idFormat                           string // operationId format, in which %s is the group and version
	description                        string
	queryOptionsType                   reflect.Type // the options struct that defines the query parameters
	bodySchemaName, responseSchemaName string       // schema names of the request and response bodies
	extraSuccessCodes                  []string     // success status codes other than 200
}

func (b *documentBuilder) addAPIVersion(v *discovery.Version) {
	b.paths[discovery.GroupVersionPath(v.GroupVersion)+"/"] = jsonObject{"get": b.operation(&endpoint{groupVersion: v.GroupVersion}, &operation{
		idFormat: "get%sAPIResources", description: "get available resources",
		responseSchemaName: b.defineStructSchema(reflect.TypeFor[metav1.APIResourceList]())})}
	for i := range v.Resources {
		r := &v.Resources[i]
		e := &endpoint{groupVersion: v.GroupVersion, resource: r, kind: v.WithKind(r.Kind)}
		e.schemaName = b.defineKindSchema(e)
		b.addVerbs(e, r.Verbs)
		for _, s := range r.Subresources {
			sub := &endpoint{groupVersion: e.groupVersion, resource: r, subresource: s.Name, kind: v.WithKind(s.Kind)}
			if s.Version != "" {
				sub.kind.Group, sub.kind.Version = s.Group, s.Version
			}
			if !strings.HasSuffix(s.Kind, "Options") && s.Name != "log" {
				sub.schemaName = b.defineKindSchema(sub)
			}
			b.addVerbs(sub, s.Verbs)
		}
	}
}

// newObject returns an empty object of the endpoint's kind and version.
func (e *endpoint) newObject() api.Object {
	own, _ := discovery.SubresourceKind(e.subresource)
	switch {
	case own != nil:
		return own
	case e.resource.Definition != nil && e.resource.Definition.GVK == e.kind:
		return e.resource.Definition.New()
	case e.resource.Definition != nil:
		return e.resource.Definition.WithVersion(e.groupVersion).New()
	case e.kind.Kind == "Binding":
		return &corev1.Binding{}
	}
	return &corev1.ComponentStatus{}
}

// defineKindSchema adds the schema of the endpoint's kind and returns the schema's name.
func (b *documentBuilder) defineKindSchema(e *endpoint) string {
	var name string
	stored := e.resource.Definition
	obj := e.newObject()
	version := e.kind.GroupVersion().String()
	_, e.lacksGoType = obj.(*unstructured.Unstructured)
	switch {
	case stored != nil && stored.Definition != nil && stored.GVK == e.kind:
		name = b.defineCRDSchema(e.kind, stored.Version)
	case e.kind == api.CustomResourceDefinitions.GVK:
		name = b.defineStructSchema(reflect.TypeFor[crd.Definition]())
	// Use a generic schema. These two beta versions require fewer fields than the Go types that ksim has for them.
	case e.lacksGoType, version == "extensions/v1beta1", version == "apps/v1beta1":
		name = b.defineCRDSchema(e.kind, &crd.Version{})
	default:
		name = b.defineStructSchema(reflect.TypeOf(obj).Elem())
	}
	b.addGVKExtension(name, e.kind)
	return name
}

func (b *documentBuilder) addVerbs(e *endpoint, verbs []string) {
	root := discovery.GroupVersionPath(e.groupVersion)
	scope := ""
	if e.resource.Namespaced {
		root, scope = root+"/namespaces/{namespace}", "Namespaced"
	}
	for _, verb := range verbs {
		o := b.operationFor(e, api.Verb(verb), scope)
		path := root + "/" + e.resource.Name
		switch {
		case o == nil:
			continue
		case e.subresource != "":
			path += "/{name}/" + e.subresource
		case o.action != "list" && o.action != "deletecollection" && o.action != "post":
			path += "/{name}"
		}
		b.pathItem(path, e)[o.method] = b.operation(e, o)
		if o.action == "list" && e.resource.Namespaced {
			o.idFormat = "list%s" + e.resource.Kind + "ForAllNamespaces"
			b.pathItem(discovery.GroupVersionPath(e.groupVersion)+"/"+e.resource.Name, e)[o.method] = b.operation(e, o)
		}
	}
}

// operationFor returns the operation for a verb. It returns nil for watch, which is a parameter of list.
func (b *documentBuilder) operationFor(e *endpoint, verb api.Verb, scope string) *operation {
	kind := e.resource.Kind
	what := scope + kind + camelCase(e.subresource)
	specified := "the specified " + kind
	one := "a " + kind
	if strings.Contains("AEIOU", kind[:1]) {
		one = "an " + kind
	}
	if e.subresource != "" {
		specified, one = e.subresource+" of "+specified, e.subresource+" of "+one
	}
	if e.schemaName == "" {
		return streamOperation(e, verb, what, specified)
	}
	switch verb {
	case api.Get:
		return &operation{"get", "get", "read%s" + what, "read " + specified, nil, "", e.schemaName, nil}
	case api.List:
		listKind := kind + "List"
		if r := e.resource.Definition; r != nil && r.Definition != nil {
			listKind = r.Definition.Spec.Names.ListKind
		}
		return &operation{"get", "list", "list%s" + what, "list or watch objects of kind " + kind,
			reflect.TypeFor[metav1.ListOptions](), "", b.defineListSchema(e.schemaName, e.kind, listKind), nil}
	case api.Create:
		return &operation{"post", "post", "create%s" + what, "create " + one, reflect.TypeFor[metav1.CreateOptions](),
			e.schemaName, e.schemaName, []string{"201", "202"}}
	case api.Update:
		return &operation{"put", "put", "replace%s" + what, "replace " + specified,
			reflect.TypeFor[metav1.UpdateOptions](), e.schemaName, e.schemaName, []string{"201"}}
	case api.Patch:
		return &operation{"patch", "patch", "patch%s" + what, "partially update " + specified,
			reflect.TypeFor[metav1.PatchOptions](), b.defineStructSchema(reflect.TypeFor[metav1.Patch]()), e.schemaName, []string{"201"}}
	case api.Delete, api.DeleteCollection:
		options := reflect.TypeFor[metav1.DeleteOptions]()
		o := &operation{"delete", string(verb), "delete%s" + what, "delete " + one, options, b.defineStructSchema(options),
			b.defineStructSchema(reflect.TypeFor[metav1.Status]()), []string{"202"}}
		if verb == api.DeleteCollection {
			o.idFormat = "delete%sCollection" + what
			o.description = "delete collection of " + kind
			o.extraSuccessCodes = nil
		}
		return o
	}
	return nil
}

// streamOperation returns the operation for a subresource that connects to a container or node.
func streamOperation(e *endpoint, verb api.Verb, what, specified string) *operation {
	options := map[string]reflect.Type{"log": reflect.TypeFor[corev1.PodLogOptions](),
		"exec": reflect.TypeFor[corev1.PodExecOptions](), "attach": reflect.TypeFor[corev1.PodAttachOptions](),
		"portforward": reflect.TypeFor[corev1.PodPortForwardOptions]()}[e.subresource]
	if e.subresource == "log" {
		return &operation{method: "get", action: "get", idFormat: "read%s" + what, description: "read " + specified,
			queryOptionsType: options}
	}
	method := string(verb)
	switch verb {
	case api.Create:
		method = "post"
	case api.Update:
		method = "put"
	}
	return &operation{method: method, action: "connect", idFormat: "connect%s" + camelCase(method) + what, queryOptionsType: options,
		description: fmt.Sprintf("connect %s requests to %s of %s", strings.ToUpper(method), e.subresource, e.resource.Kind)}
}

// camelCase converts a name separated by dots or dashes to CamelCase.
func camelCase(name string) string {
	var text string
	for word := range strings.FieldsFuncSeq(name, func(r rune) bool { return r == '.' || r == '-' }) {
		text += strings.ToUpper(word[:1]) + word[1:]
	}
	return text
}

// pathItem returns the OpenAPI path item for path, creating it if needed.
func (b *documentBuilder) pathItem(path string, e *endpoint) jsonObject {
	if item, ok := b.paths[path].(jsonObject); ok {
		return item
	}
	var parameters []any
	if strings.Contains(path, "{name}") {
		parameters = append(parameters, b.parameter("path", "name", "string", "name of the "+e.kind.Kind))
	}
	if strings.Contains(path, "{namespace}") {
		parameters = append(parameters, b.parameter("path", "namespace", "string", "namespace of the objects"))
	}
	item := jsonObject{"parameters": append(parameters,
		b.parameter("query", "pretty", "string", "If 'true', the answer is indented."))}
	b.paths[path] = item
	return item
}

func (b *documentBuilder) parameter(in, name, kind, description string) jsonObject {
	p, value := jsonObject{"in": in, "name": name}, jsonObject{"type": kind, "uniqueItems": true}
	setIfNotEmpty(p, "description", description)
	if in == "path" {
		p["required"] = true
	}
	if !b.isOpenAPIV2 {
		p["schema"] = value
		return p
	}
	maps.Copy(p, value)
	// inline these; kubectl does not resolve references to dryRun or fieldValidation
	if name == "name" || name == "dryRun" || name == "fieldValidation" {
		return p
	}
	shared := fmt.Sprintf("%s-%08x", name, crc32.ChecksumIEEE([]byte(description)))
	b.parameters[shared] = p
	return jsonObject{"$ref": "#/parameters/" + shared}
}

// queryParameters returns an operation's query parameters, which are the non-struct fields of its options type.
func (b *documentBuilder) queryParameters(o *operation) []any {
	if o.queryOptionsType == nil {
		return nil
	}
	list := b.typeDefinitions.Fields(o.queryOptionsType, b.builtinCatalog.Release)
	if o.action == "deletecollection" {
		list = append(list, b.typeDefinitions.Fields(reflect.TypeFor[metav1.ListOptions](), b.builtinCatalog.Release)...)
	}
	var parameters []any
	for _, f := range list {
		t := f.Type
		for t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
			t = t.Elem()
		}
		ofWatch := o.action == "deletecollection" && (f.Name == "watch" || f.Name == "allowWatchBookmarks")
		if t.Kind() != reflect.Struct && f.DeclaredIn != reflect.TypeFor[metav1.TypeMeta]() && !ofWatch &&
			b.minorVersion >= firstReleaseByParameter[f.Name] {
			parameters = append(parameters, b.parameter("query", f.Name, b.schemaFor(t)["type"].(string), f.Description))
		}
	}
	return parameters
}

// mediaTypes returns the media types that an operation consumes and produces.
func (b *documentBuilder) mediaTypes(e *endpoint, o *operation) (consumes, produces []string) {
	consumes, produces = []string{"*/*"}, []string{"application/json", "application/yaml"}
	switch {
	case o.responseSchemaName == "":
		produces = consumes
	case e.resource != nil && !e.lacksGoType && !strings.Contains(e.groupVersion.Version, "beta"):
		produces = append(produces, "application/vnd.kubernetes.protobuf")
	}
	if o.method == "patch" {
		consumes = []string{string(types.JSONPatchType), string(types.MergePatchType)}
		if !e.lacksGoType && e.resource.Definition.Definition == nil {
			consumes = append(consumes, string(types.StrategicMergePatchType))
		}
		if b.builtinCatalog.Release.ServerSideApply {
			consumes = append(consumes, string(types.ApplyYAMLPatchType))
		}
	}
	return consumes, produces
}

// bodyDescription returns the OpenAPI description of a request or response body.
func (b *documentBuilder) bodyDescription(name string, media []string) jsonObject {
	s := jsonObject{"type": "string"}
	if name != "" {
		s = b.schemaRef(name)
	}
	if b.isOpenAPIV2 {
		return jsonObject{"schema": s}
	}
	content := jsonObject{}
	for _, m := range media {
		content[m] = jsonObject{"schema": s}
	}
	return jsonObject{"content": content}
}

func (b *documentBuilder) operation(e *endpoint, o *operation) jsonObject {
	consumes, produces := b.mediaTypes(e, o)
	responses := jsonObject{"401": jsonObject{"description": "Unauthorized"}}
	for _, status := range append([]string{"200"}, o.extraSuccessCodes...) {
		answer := b.bodyDescription(o.responseSchemaName, produces)
		answer["description"] = map[string]string{"200": "OK", "201": "Created", "202": "Accepted"}[status]
		responses[status] = answer
	}
	group := camelCase(cmp.Or(strings.TrimSuffix(e.groupVersion.Group, ".k8s.io"), "core"))
	op := jsonObject{"operationId": fmt.Sprintf(o.idFormat, group+camelCase(e.groupVersion.Version)), "description": o.description,
		"tags": []string{strings.ToLower(group[:1]) + group[1:] + "_" + e.groupVersion.Version}, "responses": responses}
	if o.action != "" {
		op["x-kubernetes-action"], op[gvkExtension] = o.action, metav1.GroupVersionKind(e.kind)
	}
	parameters := b.queryParameters(o)
	if o.bodySchemaName != "" {
		body := b.bodyDescription(o.bodySchemaName, consumes)
		if o.method != "delete" {
			body["required"] = true
		}
		if b.isOpenAPIV2 {
			body["name"], body["in"] = "body", "body"
			parameters = slices.Insert(parameters, 0, any(body))
		} else {
			op["requestBody"] = body
		}
	}
	if len(parameters) > 0 {
		op["parameters"] = parameters
	}
	if b.isOpenAPIV2 {
		op["consumes"] = consumes
		op["produces"] = produces
		op["schemes"] = []string{"https"}
	}
	return op
}
