// Package openapi generates an API server's OpenAPI v2 and v3 documents.
//
// It builds them from the discovery catalog, from the API's Go types with their documentation and markers, and from the
// schemas of CustomResourceDefinitions. They therefore describe what the simulated server accepts.
//
// Each document is generated once per run, and again only when one of its CRDs changes.
//
// Start reading at Documents.V3.
package openapi

import (
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"
	"strings"

	openapiv2 "github.com/google/gnostic-models/openapiv2"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/discovery"
	"ksim/sim/api/markers"
	"ksim/sim/shell/kubectl/explain"
)

// Models /openapi/v2 and /openapi/v3 (kube-openapi pkg/builder, pkg/builder3, pkg/handler3, v0.36). Leaves out:
// documents for aggregated API servers and non-resource paths, OpenAPI v3 as protobuf, and ETags.

// jsonObject is a JSON object.
type jsonObject = map[string]any

// Documents generates and caches the OpenAPI documents of one Kubernetes release.
type Documents struct {
	builtinCatalog  *discovery.Catalog
	typeDefinitions explain.Definitions
	fieldMarkers    markers.Table
	stableAPITypes  map[string]swaggerDocumented
	cache           map[string]document // v3 documents by path, and the v2 document by format
}

type document struct {
	hash string // hash of the inputs that the document was generated from
	body []byte
}

type releaseCacheKey struct{ minorVersion int }

// ForRelease returns the documents of a release. They are shared by all API servers in a run.
func ForRelease(k *sim.Kernel, release *api.Release) *Documents {
	return k.Singleton(releaseCacheKey{release.Minor}, func() any {
		return &Documents{builtinCatalog: discovery.BuiltinCatalog(release), typeDefinitions: explain.ReadDefinitions(), fieldMarkers: markers.LoadTable(),
			stableAPITypes: stableAPITypes(), cache: map[string]document{}}
	}).(*Documents)
}

// V3Index returns the document at /openapi/v3.
func (d *Documents) V3Index(custom []*api.Resource) ([]byte, error) {
	paths := jsonObject{}
	for _, v := range d.builtinCatalog.WithAPIExtensions(custom, nil).Versions {
		path := discovery.GroupVersionPath(v.GroupVersion)
		paths[path[1:]] = jsonObject{"serverRelativeURL": "/openapi/v3" + path + "?hash=" + d.hash(v)}
	}
	// drop cached documents for versions whose last CRD was deleted
	maps.DeleteFunc(d.cache, func(name string, _ document) bool {
		return strings.HasPrefix(name, "/") && paths[name[1:]] == nil
	})
	return json.Marshal(jsonObject{"paths": paths})
}

// V3 returns the OpenAPI v3 document for a path such as /apis/apps/v1, or nil if no API version has that path.
func (d *Documents) V3(custom []*api.Resource, path string) ([]byte, error) {
	for _, v := range d.builtinCatalog.WithAPIExtensions(custom, nil).Versions {
		if discovery.GroupVersionPath(v.GroupVersion) == path {
			return d.cachedOrGenerate(path, d.hash(v), func() ([]byte, error) { return d.generate(false, v) })
		}
	}
	return nil, nil
}

// V2 returns the single OpenAPI v2 document, as JSON or protobuf.
func (d *Documents) V2(custom []*api.Resource, protobuf bool) ([]byte, error) {
	all := d.builtinCatalog.WithAPIExtensions(custom, nil).Versions
	text, err := d.cachedOrGenerate("json", d.hash(all...), func() ([]byte, error) { return d.generate(true, all...) })
	if err != nil || !protobuf {
		return text, err
	}
	return d.cachedOrGenerate("protobuf", d.hash(all...), func() ([]byte, error) {
		parsed, err := openapiv2.ParseDocument(text)
		if err != nil {
			return nil, err
		}
		return proto.Marshal(parsed)
	})
}

func (d *Documents) cachedOrGenerate(name, hash string, write func() ([]byte, error)) ([]byte, error) {
	if d.cache[name].hash != hash {
		body, err := write()
		if err != nil {
			return nil, err
		}
		d.cache[name] = document{hash, body}
	}
	return d.cache[name].body, nil
}

// hash returns a value that changes whenever the document for the given API versions changes.
func (d *Documents) hash(versions ...*discovery.Version) string {
	sum := sha512.New()
	for _, v := range versions {
		fmt.Fprintln(sum, d.builtinCatalog.Release.Minor, v.GroupVersion)
		for _, r := range v.Resources {
			if r.Definition != nil && r.Definition.Definition != nil {
				fmt.Fprintln(sum, r.Definition.Definition.UID, r.Definition.Definition.ResourceVersion)
			}
		}
	}
	return fmt.Sprintf("%X", sum.Sum(nil))
}

// documentBuilder builds one OpenAPI document.
type documentBuilder struct {
	*Documents
	isOpenAPIV2                bool
	minorVersion               int
	paths, schemas, parameters jsonObject
}

func (d *Documents) generate(v2 bool, versions ...*discovery.Version) ([]byte, error) {
	w := &documentBuilder{Documents: d, isOpenAPIV2: v2, minorVersion: d.builtinCatalog.Release.Minor, paths: jsonObject{}, schemas: jsonObject{},
		parameters: jsonObject{}}
	for _, v := range versions {
		w.addAPIVersion(v)
	}
	doc := jsonObject{"info": jsonObject{"title": "Kubernetes", "version": "1." + strconv.Itoa(w.minorVersion)}, "paths": w.paths}
	security := jsonObject{"BearerToken": jsonObject{"type": "apiKey", "name": "authorization", "in": "header",
		"description": "Bearer Token authentication"}}
	if v2 {
		maps.Copy(doc, jsonObject{"swagger": "2.0", "definitions": w.schemas, "parameters": w.parameters,
			"securityDefinitions": security, "security": []any{jsonObject{"BearerToken": []any{}}}})
	} else {
		maps.Copy(doc, jsonObject{"openapi": "3.0.0", "components": jsonObject{"schemas": w.schemas, "securitySchemes": security}})
	}
	return json.Marshal(doc)
}

// setIfNotEmpty sets o[key] to value unless value is empty.
func setIfNotEmpty[T ~string | ~[]string](o jsonObject, key string, value T) {
	if len(value) > 0 {
		o[key] = value
	}
}
