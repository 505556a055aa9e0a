package condition

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario/source"
)

// This file finds the parts of a valid condition that cannot do what their author meant. In a "never" expectation, such a mistake would
// always pass.

// linter collects the warnings about one condition.
type linter struct {
	*Language
	text    string
	checked *celast.AST
	// guardedFields holds the names of the fields for whose absence the condition provides, as in !has(x.f) || x.f < 3, or with x.?f.
	guardedFields []string
	warnings      []CompileIssue
}

// lint returns the warnings about a condition that has passed the type check.
func (l *Language) lint(text string, checked *celast.AST) []CompileIssue {
	lint := &linter{Language: l, text: text, checked: checked}
	root := celast.NavigateAST(checked)
	selections := celast.MatchDescendants(root, celast.KindMatcher(celast.SelectKind))
	for _, e := range selections {
		parent, hasParent := e.Parent()
		requiresPresence := hasParent && isCallOf(parent, operators.LogicalAnd)
		if e.AsSelect().IsTestOnly() && !requiresPresence {
			lint.guardedFields = append(lint.guardedFields, e.AsSelect().FieldName())
		}
	}
	for _, e := range celast.MatchDescendants(root, celast.FunctionMatcher(operators.OptSelect)) {
		name, _ := stringLiteral(e.AsCall().Args()[1])
		lint.guardedFields = append(lint.guardedFields, name)
	}
	for _, e := range selections {
		lint.checkOmittedZero(e)
	}
	for _, e := range celast.MatchDescendants(root, celast.KindMatcher(celast.CallKind)) {
		forEachEqualityTest(e.AsCall(), lint.checkPossibleValue)
	}
	return lint.warnings
}

func (l *linter) warn(at celast.Expr, format string, args ...any) {
	location := l.checked.SourceInfo().GetStartLocation(at.ID())
	l.warnings = append(l.warnings, CompileIssue{byteOffset(l.text, location.Line(), location.Column()), fmt.Sprintf(format, args...)})
}

// selectedField returns the struct and the field that an expression such as x.status.phase reads. It returns nil for any other expression.
func (l *linter) selectedField(e celast.Expr) (*structType, *structField) {
	if e.Kind() != celast.SelectKind || e.AsSelect().IsTestOnly() {
		return nil, nil
	}
	owner := l.registry.structs[l.checked.GetType(e.AsSelect().Operand().ID()).TypeName()]
	if owner == nil || owner.fields[e.AsSelect().FieldName()] == nil {
		return nil, nil
	}
	return owner, owner.fields[e.AsSelect().FieldName()]
}

// checkOmittedZero warns if a field is tested for its zero value, although the API omits it then. Reading an omitted field is an error,
// which counts as false, so readyReplicas == 0 never holds.
func (l *linter) checkOmittedZero(selection celast.NavigableExpr) {
	owner, field := l.selectedField(selection)
	if field == nil || !field.omitEmpty || slices.Contains(l.guardedFields, field.name) {
		return
	}
	var zero string
	switch owner.goType.FieldByIndex(field.index).Type.Kind() {
	case reflect.Int32:
		if !strings.HasSuffix(owner.goType.Name(), "Status") { // Outside a status, as for nodePort, 0 means "not set" and is no count.
			return
		}
		zero = "0"
	case reflect.Bool:
		zero = "false"
	case reflect.String:
		zero = `""`
	default:
		return
	}
	if isMeantToHoldForZero(selection, zero == `""`) {
		l.warn(selection, "%s is absent when it is %s, so this test cannot hold then; write .?%[1]s.orValue(%[2]s)", field.name, zero)
	}
}

// isMeantToHoldForZero reports whether the test around a field would hold if the field had its zero value. For a string, only a
// comparison with "" counts: in phase != "Running", the author hardly thinks of an empty phase.
func isMeantToHoldForZero(selection celast.NavigableExpr, isString bool) bool {
	test, holds := selection, false // A boolean field is a test by itself.
	if parent, found := selection.Parent(); found && isCallOf(parent, comparisonOperators[:]...) {
		operands := parent.AsCall().Args()
		other, isOnTheLeft := operands[0], operands[0].ID() == selection.ID()
		if isOnTheLeft {
			other = operands[1]
		}
		order, known := compareZeroWith(other, isString)
		if !known {
			return false
		}
		if !isOnTheLeft {
			order = -order
		}
		test, holds = parent, isSatisfiedBy(parent.AsCall().FunctionName(), order)
	}
	for parent, found := test.Parent(); found && isCallOf(parent, operators.LogicalNot); parent, found = parent.Parent() {
		holds = !holds
	}
	return holds
}

// compareZeroWith returns -1, 0 or +1 if the zero value is less than, equal to or greater than an operand. A number that is not a literal,
// such as spec.replicas, is taken to be positive.
func compareZeroWith(operand celast.Expr, isString bool) (order int, known bool) {
	if operand.Kind() != celast.LiteralKind {
		return -1, !isString
	}
	switch value := operand.AsLiteral().(type) {
	case types.Int:
		return cmp.Compare(0, value), true
	case types.Bool:
		if value {
			return -1, true
		}
		return 0, true
	case types.String:
		return 0, value == ""
	}
	return 0, false
}

// isSatisfiedBy reports whether a comparison operator holds for operands whose order is -1 (less), 0 (equal) or +1 (greater).
func isSatisfiedBy(operator string, order int) bool {
	switch operator {
	case operators.Equals:
		return order == 0
	case operators.NotEquals:
		return order != 0
	case operators.Less:
		return order < 0
	case operators.LessEquals:
		return order <= 0
	case operators.Greater:
		return order > 0
	}
	return order >= 0
}

func isCallOf(e celast.Expr, functions ...string) bool {
	return e.Kind() == celast.CallKind && slices.Contains(functions, e.AsCall().FunctionName())
}

// checkPossibleValue warns if literal is a string that the expression e can never have or contain, or one that seems to be
// misspelled.
func (l *linter) checkPossibleValue(e, literal celast.Expr) {
	word, isString := stringLiteral(literal)
	if !isString || word == "" {
		return
	}
	isMapByMachine := e.Kind() == celast.IdentKind && (e.AsIdent() == "nodes" || e.AsIdent() == "machines")
	if isMapByMachine || isCallOf(e, "holder", "leaders") {
		l.checkMachineName(literal)
	}
	owner, field := l.selectedField(e)
	if field == nil {
		return
	}
	key := fieldKey{owner.goType, field.name}
	switch key {
	case keyOf[corev1.PodSpec]("nodeName"), keyOf[etcdView]("leader"):
		l.checkMachineName(literal)
	case keyOf[machineView]("zone"):
		if zones := l.scenarioNames.Zones; zones != nil && !slices.Contains(zones, word) {
			l.warn(literal, "no zone %q%s; available: %s", word, source.SuggestClosestWord(word, zones), joinTruncated(zones))
		}
	case keyOf[corev1.PodCondition]("type"), keyOf[corev1.NodeCondition]("type"):
		if word == "ready" { // Other words may be the types of custom conditions.
			l.warn(literal, `the type of that condition is spelled "Ready"`)
		}
	}
	values := possibleValues(key)
	switch {
	case values == nil || slices.Contains(values, word):
	case key == keyOf[corev1.PodStatus]("phase") && word == "Terminating":
		l.warn(literal, `a pod's phase is never "Terminating", although kubectl shows that word; use pods.terminating()`)
	default:
		l.warn(literal, "%s is never %q%s; it is one of: %s", field.name, word, source.SuggestClosestWord(word, values), strings.Join(values, ", "))
	}
}

// checkMachineName warns if e is a string literal that resembles a machine's name without being one. Commands can create Nodes and etcd
// members, so it accepts unrelated names, and those that differ only in their number, such as worker-3 next to worker-1.
func (l *linter) checkMachineName(e celast.Expr) {
	const digits = "0123456789"
	word, isString := stringLiteral(e)
	isOfSameSeries := func(name string) bool { return strings.TrimRight(name, digits) == strings.TrimRight(word, digits) }
	if !isString || word == "" || slices.ContainsFunc(l.scenarioNames.Machines, isOfSameSeries) {
		return
	}
	if hint := source.SuggestClosestWord(word, l.scenarioNames.Machines); hint != "" {
		l.warn(e, "no machine %q%s", word, hint)
	}
}

// fieldKey identifies a field by its struct and its name in CEL.
type fieldKey struct {
	owner reflect.Type
	name  string
}

func keyOf[Owner any](name string) fieldKey { return fieldKey{reflect.TypeFor[Owner](), name} }

// possibleValues returns all values that a field can have besides "", or nil if they are not a fixed set (k8s.io/api core/v1, v1.36).
func possibleValues(field fieldKey) []string {
	if field == keyOf[corev1.Node]("ready") || field.name == "status" && strings.HasSuffix(field.owner.Name(), "Condition") {
		return enumFieldValues["ready"]
	}
	switch field {
	case keyOf[corev1.PodStatus]("phase"):
		return []string{"Pending", "Running", "Succeeded", "Failed", "Unknown"}
	case keyOf[corev1.NamespaceStatus]("phase"):
		return []string{"Active", "Terminating"}
	case keyOf[corev1.PersistentVolumeStatus]("phase"):
		return []string{"Pending", "Available", "Bound", "Released", "Failed"}
	case keyOf[corev1.PersistentVolumeClaimStatus]("phase"):
		return []string{"Pending", "Bound", "Lost"}
	case keyOf[corev1.Taint]("effect"), keyOf[corev1.Toleration]("effect"):
		return []string{"NoSchedule", "PreferNoSchedule", "NoExecute"}
	case keyOf[corev1.Event]("type"):
		return []string{"Normal", "Warning"}
	case keyOf[memberView]("role"):
		return enumFieldValues["role"]
	}
	return nil
}
