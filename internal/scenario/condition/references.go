package condition

import (
	"path"
	"slices"
	"strings"

	"cel.dev/cel-go/common"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/parser"
)

// trafficVariable is the variable that maps the names of traffic probes to their statistics.
const trafficVariable = "traffic"

// References lists what the text of a condition refers to, in whichever syntax: traffic.web.up and traffic['web'].up give the same
// references. A word in a comment or a string is not taken for a variable or a field.
type References struct {
	variables   []string
	fields      []string
	literals    []string            // all string literals
	workloads   []string            // the names passed to podsOf
	probeFields map[string][]string // the fields read from each traffic probe, by probe name
	allProbes   bool                // the map of all probes is used as a whole
}

// ReferencesOf parses a condition and returns its references. It returns none if the text has a syntax error.
func ReferencesOf(text string) References {
	p, err := parser.NewParser(parser.EnablePrattParser(true), parser.EnableOptionalSyntax(true), parser.Macros(parser.AllMacros...))
	if err != nil {
		panic(err) // cannot fail: the options are constant
	}
	tree, issues := p.Parse(common.NewTextSource(text))
	if len(issues.GetErrors()) > 0 {
		return References{}
	}
	return findReferences(tree)
}

func findReferences(tree *celast.AST) References {
	r := References{probeFields: map[string][]string{}}
	var trafficUses []celast.NavigableExpr
	celast.PostOrderVisit(celast.NavigateAST(tree), celast.NewExprVisitor(func(visited celast.Expr) {
		e := visited.(celast.NavigableExpr)
		if text, ok := stringLiteral(e); ok {
			r.literals = append(r.literals, text)
		}
		if e.Kind() == celast.CallKind && e.AsCall().FunctionName() == "podsOf" {
			for _, arg := range e.AsCall().Args() {
				if name, ok := stringLiteral(arg); ok {
					r.workloads = append(r.workloads, name)
				}
			}
		}
		if e.Kind() == celast.SelectKind {
			r.fields = append(r.fields, e.AsSelect().FieldName())
		}
		if e.Kind() == celast.IdentKind && !isMacroBoundVariable(e) {
			r.variables = append(r.variables, variableName(e))
			if variableName(e) == trafficVariable {
				trafficUses = append(trafficUses, e)
			}
		}
	}))
	for _, traffic := range trafficUses {
		probe, name := memberAccess(traffic)
		if probe == nil {
			r.allProbes = true
			continue
		}
		names := []string{name}
		if name == "" { // The name is computed, as in ["a", "b"].all(p, traffic[p].up).
			names = r.literals
		}
		_, field := memberAccess(probe)
		for _, name := range names {
			r.probeFields[name] = append(r.probeFields[name], field)
		}
	}
	return r
}

// variableName returns the name in an identifier, without the leading dot by which CEL can mark a name as global.
func variableName(ident celast.Expr) string { return strings.TrimPrefix(ident.AsIdent(), ".") }

// memberAccess returns the expression of the form operand.name or operand["name"] that encloses operand, or nil if there is none.
// name is "" if the index is not a string literal.
func memberAccess(operand celast.NavigableExpr) (access celast.NavigableExpr, name string) {
	parent, ok := operand.Parent()
	switch {
	case !ok:
		return nil, ""
	case parent.Kind() == celast.SelectKind:
		return parent, parent.AsSelect().FieldName()
	case parent.Kind() != celast.CallKind:
		return nil, ""
	}
	call := parent.AsCall()
	accessOperators := []string{operators.Index, operators.OptIndex, operators.OptSelect}
	if !slices.Contains(accessOperators, call.FunctionName()) || call.Args()[0].ID() != operand.ID() {
		return nil, ""
	}
	name, _ = stringLiteral(call.Args()[1])
	return parent, name
}

// HasVariable reports whether the condition reads a variable, such as pods or capacity.
func (r References) HasVariable(name string) bool { return slices.Contains(r.variables, name) }

// HasOnlyVariables reports whether the condition reads no variables other than the given ones.
func (r References) HasOnlyVariables(names ...string) bool {
	return !slices.ContainsFunc(r.variables, func(name string) bool { return !slices.Contains(names, name) })
}

// HasTraffic reports whether the condition reads the statistics of any traffic probe.
func (r References) HasTraffic() bool { return r.HasVariable(trafficVariable) }

// HasAllProbes reports whether the condition uses the probes as a whole, as in traffic.all(name, traffic[name].up). It may then read
// probes that it does not name.
func (r References) HasAllProbes() bool { return r.allProbes }

// HasField reports whether the condition selects a field with this name from any value.
func (r References) HasField(name string) bool { return slices.Contains(r.fields, name) }

// HasWorkload reports whether the condition passes this name to podsOf.
func (r References) HasWorkload(name string) bool { return slices.Contains(r.workloads, name) }

// HasObjectName reports whether the condition has a string literal of the form NAME or NAMESPACE/NAME.
func (r References) HasObjectName(name string) bool {
	return slices.ContainsFunc(r.literals, func(text string) bool { return path.Base(text) == name })
}

// HasProbe reports whether the condition names a traffic probe and reads its statistics.
func (r References) HasProbe(name string) bool { return len(r.probeFields[name]) > 0 }

// HasProbeField reports whether the condition reads one of the given fields of a traffic probe's statistics.
func (r References) HasProbeField(probe string, fields ...string) bool {
	return slices.ContainsFunc(r.probeFields[probe], func(field string) bool { return slices.Contains(fields, field) })
}
