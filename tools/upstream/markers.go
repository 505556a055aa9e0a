package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"io/fs"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Server-side apply and OpenAPI need to know how lists, maps and structs are merged, and the default values of list
// keys. The API types state this only in marker comments such as +listType=map (kube-openapi, pkg/generators).

var schemaMarkerPattern = regexp.MustCompile(`(?m)^\s*\+(listType|listMapKey|mapType|structType|default)=(.*)$`)

// generateSchemaMarkers returns the contents of markers.txt for the given versions of k8s.io/api and k8s.io/apimachinery.
func generateSchemaMarkers(api, machinery fs.FS) (string, error) {
	apis, _ := fs.Sub(machinery, "pkg/apis") // cannot fail: the path is valid
	d, err := parseDeclarations(api, apis)
	if err != nil {
		return "", err
	}
	var lines []string
	for name, s := range d.structs { // any order: the lines are sorted below
		lines = append(lines, d.formatSchemaMarkers(name, s.doc))
		for _, f := range s.Fields.List {
			if f.Tag == nil {
				continue
			}
			field, _, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
			if field != "" && field != "-" {
				lines = append(lines, d.formatSchemaMarkers(name+"."+field, f.Doc))
			}
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, ""), nil
}

// formatSchemaMarkers returns the markers.txt line for a type or field, or "" if its comment has no markers.
func (d *apiDeclarations) formatSchemaMarkers(name string, comment *ast.CommentGroup) string {
	found := map[string]string{}
	for _, m := range schemaMarkerPattern.FindAllStringSubmatch(comment.Text(), -1) {
		found[m[1]] = strings.TrimPrefix(found[m[1]]+","+strings.TrimSpace(m[2]), ",")
	}
	if len(found) == 0 {
		return ""
	}
	if constant, ok := strings.CutPrefix(found["default"], "ref("); ok {
		pkg, _, _ := strings.Cut(name, ".")
		found["default"] = strconv.Quote(d.constantStringValues[pkg+"."+strings.TrimSuffix(constant, ")")])
	}
	return strings.TrimSpace(fmt.Sprintf("%s\t%s\t%s\t%s\t%s", name, found["listType"], found["listMapKey"],
		cmp.Or(found["mapType"], found["structType"]), found["default"])) + "\n"
}
