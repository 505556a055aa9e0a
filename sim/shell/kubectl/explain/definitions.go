package explain

import (
	_ "embed"
	"encoding/json"
	"reflect"
	"slices"
	"strings"

	"ksim/sim"
)

// Models the content of the API server's OpenAPI definitions, apart from the documentation of the types
// (pkg/generated/openapi/zz_generated.openapi.go, v1.37): required fields, and the values that a field takes.
// tools/upstream derives them from the comments of k8s.io/api.

//go:embed definitions.json
var written []byte

// definition is what the API server knows of a structure of k8s.io/api.
type definition struct {
	Required []string           `json:"required"`
	Allowed  map[string]allowed `json:"allowed"`
}

// allowed are the values that a field takes, and what its description ends with because of that.
type allowed struct {
	Values []string `json:"values"`
	Means  string   `json:"means"`
}

// Definitions are all that there are, by the types' names in package and Go.
type Definitions map[string]definition

// ReadDefinitions reads them. Callers keep the result.
func ReadDefinitions() Definitions {
	var all Definitions
	err := json.Unmarshal(written, &all)
	sim.Assert(err == nil, "the definitions are as tools/upstream wrote them: %v", err)
	return all
}

// of returns the definition of a type.
func (d Definitions) of(t reflect.Type) (def definition, known bool) {
	path, ours := strings.CutPrefix(t.PkgPath(), "k8s.io/api/")
	return d["k8sio_api_"+strings.ReplaceAll(path, "/", "_")+"_"+t.Name()], ours
}

// enumsFrom is the first minor release whose API server tells which values fields take (OpenAPIEnums, beta).
const enumsFrom = 24

// Fields returns a structure's fields by name, with what the API server of a minor release says of them.
func (d Definitions) Fields(t reflect.Type, minor int) []Field {
	list, docs := fieldsOf(t), docOf(t)
	def, known := d.of(t)
	for i := range list {
		f := &list[i]
		f.Description = docs[f.Name]
		if known {
			f.Required = slices.Contains(def.Required, f.Name)
		}
		if a, found := def.Allowed[f.Name]; found && minor >= enumsFrom {
			f.Values = a.Values
			f.Description = strings.TrimSpace(f.Description + "\n\n" + a.Means)
		}
	}
	return list
}

// Description returns what a type is for.
func Description(t reflect.Type) string { return docOf(t)[""] }
