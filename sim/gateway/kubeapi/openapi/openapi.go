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

// V3MinMinor is the first Kubernetes minor release that serves OpenAPI v3 by default (feature gate OpenAPIV3).
const V3MinMinor = 24

// object is a JSON object.
type object = map[string]any

// Documents generates and caches the OpenAPI documents of one Kubernetes release.
type Documents struct {
	builtin *discovery.Catalog
	types   explain.Definitions
	markers markers.Table
	stable  map[string]swaggerDocumented
	cache   map[string]document // v3 documents by path, and the v2 document by format
}

type document struct {
	hash string // hash of the inputs that the document was generated from
	body []byte
}

type memoKey struct{ minor int }

// ForRelease returns the documents of a release. They are shared by all API servers in a run.
func ForRelease(k *sim.Kernel, release *api.Release) *Documents {
	return k.Memo(memoKey{release.Minor}, func() any {
		return &Documents{builtin: discovery.Builtin(release), types: explain.ReadDefinitions(), markers: markers.Read(),
			stable: stableTypes(), cache: map[string]document{}}
	}).(*Documents)
}

// Index returns the document at /openapi/v3.
func (d *Documents) Index(custom []*api.Resource) ([]byte, error) {
	paths := object{}
	for _, v := range d.builtin.WithExtensions(custom, nil).Versions {
		path := discovery.Path(v.GroupVersion)
		paths[path[1:]] = object{"serverRelativeURL": "/openapi/v3" + path + "?hash=" + d.hash(v)}
	}
	// drop cached documents for versions whose last CRD was deleted
	maps.DeleteFunc(d.cache, func(name string, _ document) bool {
		return strings.HasPrefix(name, "/") && paths[name[1:]] == nil
	})
	return json.Marshal(object{"paths": paths})
}

// V3 returns the OpenAPI v3 document for a path such as /apis/apps/v1, or nil if no API version has that path.
func (d *Documents) V3(custom []*api.Resource, path string) ([]byte, error) {
	for _, v := range d.builtin.WithExtensions(custom, nil).Versions {
		if discovery.Path(v.GroupVersion) == path {
			return d.cached(path, d.hash(v), func() ([]byte, error) { return d.write(false, v) })
		}
	}
	return nil, nil
}

// V2 returns the single OpenAPI v2 document, as JSON or protobuf.
func (d *Documents) V2(custom []*api.Resource, protobuf bool) ([]byte, error) {
	all := d.builtin.WithExtensions(custom, nil).Versions
	text, err := d.cached("json", d.hash(all...), func() ([]byte, error) { return d.write(true, all...) })
	if err != nil || !protobuf {
		return text, err
	}
	return d.cached("protobuf", d.hash(all...), func() ([]byte, error) {
		parsed, err := openapiv2.ParseDocument(text)
		if err != nil {
			return nil, err
		}
		return proto.Marshal(parsed)
	})
}

func (d *Documents) cached(name, hash string, write func() ([]byte, error)) ([]byte, error) {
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
		fmt.Fprintln(sum, d.builtin.Release.Minor, v.GroupVersion)
		for _, r := range v.Resources {
			if r.Stored != nil && r.Stored.Definition != nil {
				fmt.Fprintln(sum, r.Stored.Definition.UID, r.Stored.Definition.ResourceVersion)
			}
		}
	}
	return fmt.Sprintf("%X", sum.Sum(nil))
}

// writer builds one OpenAPI document.
type writer struct {
	*Documents
	v2                         bool
	minor                      int
	paths, schemas, parameters object
}

func (d *Documents) write(v2 bool, versions ...*discovery.Version) ([]byte, error) {
	w := &writer{Documents: d, v2: v2, minor: d.builtin.Release.Minor, paths: object{}, schemas: object{},
		parameters: object{}}
	for _, v := range versions {
		w.addVersion(v)
	}
	doc := object{"info": object{"title": "Kubernetes", "version": "1." + strconv.Itoa(w.minor)}, "paths": w.paths}
	security := object{"BearerToken": object{"type": "apiKey", "name": "authorization", "in": "header",
		"description": "Bearer Token authentication"}}
	if v2 {
		maps.Copy(doc, object{"swagger": "2.0", "definitions": w.schemas, "parameters": w.parameters,
			"securityDefinitions": security, "security": []any{object{"BearerToken": []any{}}}})
	} else {
		maps.Copy(doc, object{"openapi": "3.0.0", "components": object{"schemas": w.schemas, "securitySchemes": security}})
	}
	return json.Marshal(doc)
}

// setIfNotEmpty sets o[key] to value unless value is empty.
func setIfNotEmpty[T ~string | ~[]string](o object, key string, value T) {
	if len(value) > 0 {
		o[key] = value
	}
}
