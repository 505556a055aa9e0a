// Package markers has what the types of the API say about themselves only in comments: how their lists, maps and
// structures are merged, and some defaults (kube-openapi pkg/generators, v0.37). Server-side apply and OpenAPI need
// that. tools/upstream writes markers.txt from k8s.io/api and from meta/v1 of k8s.io/apimachinery.
//
// It leaves out what struct tags say: patchStrategy and patchMergeKey.
//
// What always holds: the table fits the types in go.mod, whatever release a cluster has.
//
// Start reading at Table.OfField.
package markers

import (
	_ "embed"
	"reflect"
	"strings"
)

// Each line has a name and the fields of Markers, separated by tabs.
//
//go:embed markers.txt
var written string

// Markers are those of a type or a field. Empty ones are not set.
type Markers struct {
	ListType    string   // x-kubernetes-list-type: atomic, set or map
	ListMapKeys []string // x-kubernetes-list-map-keys
	MapType     string   // x-kubernetes-map-type, of maps and structures: atomic or granular
	Default     string   // as JSON
}

// Table has the markers by names such as core/v1.PodSpec.containers.
type Table map[string]Markers

// Read reads the table. Callers keep it.
func Read() Table {
	table := Table{}
	for line := range strings.Lines(written) {
		var columns [5]string
		copy(columns[:], strings.Split(strings.TrimSpace(line), "\t"))
		keys := strings.FieldsFunc(columns[2], func(r rune) bool { return r == ',' })
		table[columns[0]] = Markers{columns[1], keys, columns[3], columns[4]}
	}
	return table
}

// OfType returns the markers of a struct.
func (table Table) OfType(t reflect.Type) Markers { return table[nameOf(t)] }

// OfField returns the markers of a field, by its name in JSON. t is the struct that declares it, not one that embeds
// that struct. A scalar that is no pointer and lacks omitempty has its zero as a default without any marker.
func (table Table) OfField(t reflect.Type, name string) Markers {
	m := table[nameOf(t)+"."+name]
	for f := range t.Fields() {
		if m.Default == "" && f.Tag.Get("json") == name {
			m.Default = zeroOf(f.Type.Kind())
		}
	}
	return m
}

func nameOf(t reflect.Type) string {
	path := strings.TrimPrefix(t.PkgPath(), "k8s.io/apimachinery/pkg/apis/")
	return strings.TrimPrefix(path, "k8s.io/api/") + "." + t.Name()
}

func zeroOf(kind reflect.Kind) string {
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
