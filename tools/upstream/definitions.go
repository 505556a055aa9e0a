package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"path"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// "kubectl explain" shows which fields are required and which values they accept. The types in k8s.io/api state this
// only in comments, from which Kubernetes generates its OpenAPI definitions. This file applies the same rules
// (kube-openapi, pkg/generators).

// apiTypeDefinition lists the required fields and enum values of an API type. sim/shell/kubectl/explain reads its JSON form.
type apiTypeDefinition struct {
	Required     []string              `json:"required,omitempty"`
	EnumsByField map[string]enumValues `json:"allowed,omitempty"`
}

type enumValues struct {
	Values      []string `json:"values"`
	Description string   `json:"means,omitempty"`
}

// apiDeclarations indexes the types and constants of all API packages by qualified name, such as core/v1.Protocol.
type apiDeclarations struct {
	structs              map[string]structDecl
	enums                map[string]bool
	constantsByType      map[string][]constantDecl // constants, keyed by the name of their type
	constantStringValues map[string]string         // string values of constants, keyed by constant name
}

// constantDecl is a typed constant and its doc comment. source is its key in constantStringValues: its own name
// if it is declared with a literal, and otherwise the name of the constant that it refers to.
type constantDecl struct{ source, comment string }

// structDecl is a struct type together with its doc comment and the file that declares it.
type structDecl struct {
	*ast.StructType
	doc  *ast.CommentGroup
	file *ast.File
}

// parseDeclarations parses the API types in file trees that have one directory per API group, like k8s.io/api.
func parseDeclarations(folders ...fs.FS) (*apiDeclarations, error) {
	d := &apiDeclarations{map[string]structDecl{}, map[string]bool{}, map[string][]constantDecl{}, map[string]string{}}
	for _, folder := range folders {
		names, _ := fs.Glob(folder, "*/v*/types*.go") // cannot fail: the glob pattern is valid
		if len(names) == 0 {
			return nil, fmt.Errorf("there are no types in %v", folder)
		}
		for _, name := range names {
			text, err := fs.ReadFile(folder, name)
			if err != nil {
				return nil, err
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			d.collect(path.Dir(name), file)
		}
	}
	return d, nil
}

// generateDefinitions returns the contents of definitions.json for a version of k8s.io/api.
func generateDefinitions(module fs.FS) (string, error) {
	d, err := parseDeclarations(module)
	if err != nil {
		return "", err
	}
	all := map[string]apiTypeDefinition{}
	for name := range d.structs { // any order: the results are stored in a map
		def := apiTypeDefinition{EnumsByField: map[string]enumValues{}}
		d.addFields(name, &def)
		if def.Required != nil || len(def.EnumsByField) > 0 {
			all["k8sio_api_"+strings.NewReplacer("/", "_", ".", "_").Replace(name)] = def
		}
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", " ")
	err = encoder.Encode(all)
	return b.String(), err
}

func (d *apiDeclarations) collect(pkg string, file *ast.File) {
	for _, decl := range file.Decls {
		group, ok := decl.(*ast.GenDecl)
		if !ok {
			continue
		}
		for _, spec := range group.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				name := pkg + "." + spec.Name.Name
				d.enums[name] = hasCommentMarker(group.Doc, "enum") || hasCommentMarker(spec.Doc, "enum")
				if s, ok := spec.Type.(*ast.StructType); ok {
					d.structs[name] = structDecl{s, cmp.Or(spec.Doc, group.Doc), file}
				}
			case *ast.ValueSpec:
				d.collectValueSpec(pkg, file, spec)
			}
		}
	}
}

func (d *apiDeclarations) collectValueSpec(pkg string, file *ast.File, spec *ast.ValueSpec) {
	if len(spec.Values) != 1 {
		return
	}
	typeExpr, value := spec.Type, spec.Values[0]
	if conversion, ok := value.(*ast.CallExpr); ok && len(conversion.Args) == 1 {
		typeExpr, value = conversion.Fun, conversion.Args[0]
	}
	source := typeName(pkg, file, value)
	if literal, ok := value.(*ast.BasicLit); ok {
		source = pkg + "." + spec.Names[0].Name
		// numeric constants fail to unquote and are stored as ""
		d.constantStringValues[source], _ = strconv.Unquote(literal.Value)
	}
	comment := strings.Fields(strings.TrimPrefix(spec.Doc.Text(), spec.Names[0].Name))
	name := typeName(pkg, file, typeExpr)
	d.constantsByType[name] = append(d.constantsByType[name], constantDecl{source, strings.Join(comment, " ")})
}

// hasCommentMarker reports whether a comment contains a marker line such as +optional or +k8s:optional.
func hasCommentMarker(comment *ast.CommentGroup, marker string) bool {
	return regexp.MustCompile(`(?m)^\s*\+(k8s:)?` + marker + `\b`).MatchString(comment.Text())
}

// typeName returns the qualified name of a type or constant, dereferencing pointers. It returns "" for an unnamed type.
func typeName(pkg string, file *ast.File, e ast.Expr) string {
	switch e := e.(type) {
	case *ast.StarExpr:
		return typeName(pkg, file, e.X)
	case *ast.Ident:
		return pkg + "." + e.Name
	case *ast.SelectorExpr:
		for _, imported := range file.Imports {
			other := strings.Trim(imported.Path.Value, `"`)
			if as := e.X.(*ast.Ident).Name; imported.Name.String() == as || imported.Name == nil && path.Base(other) == as {
				return strings.TrimPrefix(other, "k8s.io/api/") + "." + e.Sel.Name
			}
		}
	}
	return ""
}

// addFields adds the required and enum fields of the named struct to a definition.
func (d *apiDeclarations) addFields(name string, def *apiTypeDefinition) {
	s, known := d.structs[name]
	if !known {
		return
	}
	pkg, _, _ := strings.Cut(name, ".")
	for _, f := range s.Fields.List {
		if f.Tag == nil {
			continue
		}
		field, options, _ := strings.Cut(reflect.StructTag(strings.Trim(f.Tag.Value, "`")).Get("json"), ",")
		fieldType := typeName(pkg, s.file, f.Type)
		if field == "" {
			d.addFields(fieldType, def)
		}
		if field == "" || field == "-" {
			continue
		}
		if hasCommentMarker(f.Doc, "required") || !hasCommentMarker(f.Doc, "optional") && !strings.Contains(options, "omitempty") {
			def.Required = append(def.Required, field)
		}
		if d.enums[fieldType] && d.constantsByType[fieldType] != nil {
			def.EnumsByField[field] = d.enumValuesOf(fieldType)
		}
	}
}

func (d *apiDeclarations) enumValuesOf(enumType string) enumValues {
	comments := map[string]string{}
	// iterate backward so that the first constant with a given value provides its comment
	for _, c := range slices.Backward(d.constantsByType[enumType]) {
		comments[d.constantStringValues[c.source]] = c.comment
	}
	a := enumValues{slices.Sorted(maps.Keys(comments)), "Possible enum values:"}
	for _, value := range a.Values {
		a.Description += strings.TrimRight(fmt.Sprintf("\n - `%q` %s", value, comments[value]), " ")
	}
	return a
}
