package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"

	"sigs.k8s.io/yaml"
)

// typeID identifies a Go type in an API group, regardless of the API version. group is its folder in k8s.io/api, such as core.
type typeID struct{ group, typeName string }

// fieldID names a field by its name in JSON.
type fieldID struct {
	typeID
	name string
}

// fieldGates maps each field of a release to the names of its feature gates.
type fieldGates map[fieldID][]string

func (f fieldGates) has(field fieldID) bool {
	_, has := f[field]
	return has
}

var gateMarker = regexp.MustCompile(`\+featureGate=([\w,]+)`)

// readFields returns the JSON fields of all structs in the k8s.io/api module in dir, with their feature gates.
func readFields(dir string) (fieldGates, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*", "v*", "types*.go"))
	if err != nil {
		return nil, err
	}
	fields := fieldGates{}
	for _, path := range paths {
		group := filepath.Base(filepath.Dir(filepath.Dir(path)))
		if group == "extensions" { // its kinds have moved to other groups
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		ast.Inspect(file, func(node ast.Node) bool {
			if spec, isType := node.(*ast.TypeSpec); isType {
				if structType, isStruct := spec.Type.(*ast.StructType); isStruct {
					fields.addStruct(typeID{group, spec.Name.Name}, structType)
				}
			}
			return true
		})
	}
	return fields, nil
}

func (f fieldGates) addStruct(id typeID, structType *ast.StructType) {
	for _, field := range structType.Fields.List {
		if field.Tag == nil {
			continue
		}
		name, _, _ := strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
		if name == "" || name == "-" {
			continue
		}
		gates := f[fieldID{id, name}]
		for _, match := range gateMarker.FindAllStringSubmatch(field.Doc.Text(), -1) {
			gates = append(gates, strings.Split(match[1], ",")...)
		}
		f[fieldID{id, name}] = gates
	}
}

// readGates returns for each feature gate the minor release since which it has been on by default, or never.
func readGates() (map[string]int, error) {
	enabled := map[string]int{}
	for _, version := range gateHistoryVersions {
		dir, err := downloadModule("k8s.io/kubernetes@" + version)
		if err != nil {
			return nil, err
		}
		text, err := os.ReadFile(filepath.Join(dir, "test/compatibility_lifecycle/reference/versioned_feature_list.yaml"))
		if err != nil {
			return nil, err
		}
		var gates []struct {
			Name           string
			VersionedSpecs []struct {
				Default bool
				Version string
			}
		}
		if err := yaml.Unmarshal(text, &gates); err != nil {
			return nil, err
		}
		for _, gate := range gates {
			since := neverEnabledMinor
			for _, spec := range gate.VersionedSpecs {
				if spec.Default {
					since = min(since, minorOf(spec.Version))
				} else {
					since = neverEnabledMinor
				}
			}
			enabled[gate.Name] = since
		}
	}
	return enabled, nil
}
