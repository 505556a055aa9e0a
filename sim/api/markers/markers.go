// Package markers provides the comment markers of the Kubernetes API types: the merge strategies of lists, maps and
// structs, and some defaults (kube-openapi pkg/generators, v0.37). Server-side apply and OpenAPI need them.
// tools/upstream generates markers.txt from k8s.io/api and from meta/v1 in k8s.io/apimachinery.
//
// It leaves out patchStrategy and patchMergeKey, which are available as struct tags.
//
// The table always matches the module versions in go.mod, regardless of the simulated cluster's release.
//
// Start reading at Table.OfField.
package markers

import (
	_ "embed"
	"reflect"
	"strings"
)

// markersText has one line per type or field: its name followed by the fields of Markers, separated by tabs.
//
//go:embed markers.txt
var markersText string

// Markers holds the markers of a type or field. An empty value means that the marker is not set.
type Markers struct {
	ListType    string   // x-kubernetes-list-type: atomic, set or map
	ListMapKeys []string // x-kubernetes-list-map-keys
	MapType     string   // x-kubernetes-map-type of a map or struct: atomic or granular
	Default     string   // the default value as JSON
}

// Table maps names such as core/v1.PodSpec.containers to their markers.
type Table map[string]Markers

// LoadTable parses the embedded marker table. Callers should cache the result.
func LoadTable() Table {
	table := Table{}
	for line := range strings.Lines(markersText) {
		var columns [5]string
		copy(columns[:], strings.Split(strings.TrimSpace(line), "\t"))
		keys := strings.FieldsFunc(columns[2], func(r rune) bool { return r == ',' })
		table[columns[0]] = Markers{columns[1], keys, columns[3], columns[4]}
	}
	return table
}

// OfType returns the markers of a struct type.
func (table Table) OfType(t reflect.Type) Markers { return table[tableKey(t)] }

// OfField returns the markers of the field with the given JSON name. t must be the struct that declares the field, not
// one that embeds it. A non-pointer scalar without omitempty defaults to its zero value even without a marker.
func (table Table) OfField(t reflect.Type, name string) Markers {
	m := table[tableKey(t)+"."+name]
	for f := range t.Fields() {
		if m.Default == "" && f.Tag.Get("json") == name {
			m.Default = zeroValueJSON(f.Type.Kind())
		}
	}
	return m
}

func tableKey(t reflect.Type) string {
	path := strings.TrimPrefix(t.PkgPath(), "k8s.io/apimachinery/pkg/apis/")
	return strings.TrimPrefix(path, "k8s.io/api/") + "." + t.Name()
}

func zeroValueJSON(kind reflect.Kind) string {
	switch kind {
	case reflect.String:
		return `""`
	case reflect.Bool:
		return "false"
	case reflect.Int, reflect.Int32, reflect.Int64:
		return "0"
	}
	return ""
}
