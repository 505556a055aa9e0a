package explain

import (
	_ "embed"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/api/fields"
)

// Models the content of the API server's OpenAPI definitions, apart from the documentation of the types
// (pkg/generated/openapi/zz_generated.openapi.go, v1.37): required fields and enum values. tools/upstream derives them
// from the comments in k8s.io/api.

//go:embed definitions.json
var definitionsJSON []byte

// openAPIDefinition is the OpenAPI metadata of one struct type in k8s.io/api.
type openAPIDefinition struct {
	Required     []string            `json:"required"`
	EnumsByField map[string]enumInfo `json:"allowed"`
}

// enumInfo holds a field's allowed values and the text about them that is appended to its description.
type enumInfo struct {
	Values      []string `json:"values"`
	Description string   `json:"means"`
}

// Definitions holds the OpenAPI metadata of all API types, keyed by package path and Go type name.
type Definitions map[string]openAPIDefinition

// ReadDefinitions parses the embedded definitions. Callers should cache the result.
func ReadDefinitions() Definitions {
	var all Definitions
	err := json.Unmarshal(definitionsJSON, &all)
	sim.Assert(err == nil, "the definitions are as tools/upstream wrote them: %v", err)
	return all
}

// lookup returns the definition of t. known is false if t is not from k8s.io/api.
func (d Definitions) lookup(t reflect.Type) (def openAPIDefinition, known bool) {
	path, ours := strings.CutPrefix(t.PkgPath(), "k8s.io/api/")
	return d["k8sio_api_"+strings.ReplaceAll(path, "/", "_")+"_"+t.Name()], ours
}

// Fields returns the fields of struct type t that the given release has, sorted by name and documented as by its API server.
func (d Definitions) Fields(t reflect.Type, release *api.Release) []Field {
	list := slices.DeleteFunc(fieldsOf(t), func(f Field) bool { return !fields.ExistsInRelease(f.DeclaredIn, f.Name, release.Minor) })
	docs := fieldDocsOf(t)
	def, known := d.lookup(t)
	for i := range list {
		f := &list[i]
		f.Description = docs[f.Name]
		if known {
			f.Required = slices.Contains(def.Required, f.Name)
		}
		if a, found := def.EnumsByField[f.Name]; found && release.OpenAPIEnums {
			f.EnumValues = a.Values
			f.Description = strings.TrimSpace(f.Description + "\n\n" + a.Description)
		}
	}
	return list
}

// TypeDescription returns the API documentation of type t.
func TypeDescription(t reflect.Type) string { return fieldDocsOf(t)[""] }
