package crd

import (
	"fmt"
	"math"
	"slices"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/cost"
	"cel.dev/cel-go/common/types"
)

// Models the cost limits of CEL rules (apiserver pkg/apis/cel/config.go, pkg/cel/library/cost.go; apiextensions-apiserver
// pkg/apis/apiextensions/validation, v0.37): a definition is refused if the largest possible object would make a rule too
// expensive, and evaluation stops at a limit. Leaves out: the exact cost of library functions, for which ksim counts less,
// the estimated cost of a messageExpression, and the list of the rules that contribute most to a schema's total.

const (
	maxRequestBytes           = 3 * 1024 * 1024
	maxRuntimeCostPerRule     = 1_000_000
	maxRuntimeCostPerObject   = 10_000_000
	maxEstimatedCostPerRule   = 10_000_000
	maxEstimatedCostPerSchema = 100_000_000
)

// minJSONSize returns the length of the shortest JSON text that s accepts.
func (s *Schema) minJSONSize() uint64 {
	switch {
	case s == nil || s.IntOrString || s.Type == "integer" || s.Type == "number":
		return 1
	case s.Type == "boolean":
		return uint64(len("true"))
	case s.Format == "duration":
		return uint64(len(`"0"`))
	case s.Format == "date":
		return uint64(len(`"2006-01-02"`))
	case s.Format == "date-time":
		return uint64(len(`"2006-01-02T15:04:05"`))
	}
	size := uint64(len("{}"))
	for _, name := range s.Required {
		if p := s.Properties[name]; p != nil && p.Default == nil {
			size += uint64(len(name)+len(`"":,`)) + p.minJSONSize()
		}
	}
	return size
}

// declaredMaxSize returns the maxItems of a list or the maxProperties of a map, or nil.
func (s *Schema) declaredMaxSize() *int {
	if s.Type == "array" {
		return s.MaxItems
	}
	return s.MaxProperties
}

// maxSize returns the largest number of items, entries or bytes in a value of s.
func (s *Schema) maxSize() uint64 {
	const content = maxRequestBytes - 2 // the request size limit, minus the value's enclosing brackets or quotes
	switch {
	case (s.Type == "array" || s.valueSchema() != nil) && s.declaredMaxSize() != nil:
		return uint64(max(0, *s.declaredMaxSize()))
	case s.Type == "array":
		return content / (s.Items.minJSONSize() + 1)
	case s.valueSchema() != nil:
		return content / (s.valueSchema().minJSONSize() + 6)
	case s.Type != "string" && !s.IntOrString:
		return 0
	case slices.Contains([]string{"duration", "date", "date-time"}, s.Format):
		return 32
	case s.MaxLength != nil && s.Format == "byte":
		return uint64(max(0, *s.MaxLength))
	case s.MaxLength != nil:
		return multiplyCosts(uint64(max(0, *s.MaxLength)), 4) // a character takes up to 4 bytes in UTF-8
	case len(s.Enum) > 0:
		longest := 0
		for _, value := range s.Enum {
			longest = max(longest, len(fmt.Sprint(value)))
		}
		return uint64(longest)
	}
	return content
}

// multiplyCosts multiplies without overflow.
func multiplyCosts(a, b uint64) uint64 {
	if a != 0 && b > math.MaxUint64/a {
		return math.MaxUint64
	}
	return a * b
}

// costEstimator tells cel-go how large the values in a schema can be.
type costEstimator struct{ self *Schema }

func (e costEstimator) schemaAt(path []string) *Schema {
	if len(path) == 0 {
		return nil
	}
	s := e.self
	for _, step := range path[1:] {
		switch {
		case s == nil:
			return nil
		case step == "@keys":
			s = &Schema{} // upstream estimates the size of map keys as zero
		case step == "@items":
			s = s.Items
		case step == "@values":
			s = s.valueSchema()
		default:
			s = s.celField(step)
		}
	}
	return s
}

// EstimateSize implements cost.Estimator.
func (e costEstimator) EstimateSize(node cost.AstNode) *cost.SizeEstimate {
	expr := node.Expr()
	switch s := e.schemaAt(node.Path()); {
	// has(self.field) is a bool, although its path is that of the field.
	case expr != nil && expr.Kind() == ast.SelectKind && expr.AsSelect().IsTestOnly():
		return &cost.SizeEstimate{Min: 1, Max: 1}
	case s != nil:
		return &cost.SizeEstimate{Max: s.maxSize()}
	case node.Type().Kind() == types.OpaqueKind: // such as a quantity
		return &cost.SizeEstimate{Min: 1, Max: 1}
	}
	return nil
}

// EstimateCallCost implements cost.Estimator. A library function costs as much as reading its first operand once.
func (e costEstimator) EstimateCallCost(function, _ string, target *cost.AstNode, args []cost.AstNode) *cost.CallEstimate {
	switch function {
	case "isSorted", "sum", "min", "max", "indexOf", "lastIndexOf", "includes", "lowerAscii", "upperAscii", "substring", "trim",
		"replace", "split", "join", "find", "findAll", "url", "quantity", "isQuantity", "semver", "isSemver", "validate":
	default:
		return nil
	}
	var operand cost.AstNode
	if target != nil && function != "validate" {
		operand = *target
	} else {
		operand = args[0]
	}
	size := operand.ComputedSize()
	if size == nil {
		size = e.EstimateSize(operand)
	}
	if size == nil {
		return nil
	}
	work := size.Max
	if operand.Type().Kind() != types.ListKind {
		work = size.Max / 10 // ten bytes of a string cost as much as one item
	}
	if function == "validate" {
		work *= 32 // a format check costs as much as matching a 128-byte regular expression
	}
	result := &cost.SizeEstimate{Max: size.Max}
	if function == "split" || function == "findAll" { // each substring is at most as long as the input
		result.Elem = &cost.SizeEstimate{Max: size.Max}
	}
	if limit, isLimited := limitArgOfSplitCall(function, args); isLimited {
		result.Max = limit
	}
	return &cost.CallEstimate{Max: work, ResultSize: result}
}

// limitArgOfSplitCall returns the literal limit in a call such as self.split('/', 2).
func limitArgOfSplitCall(function string, args []cost.AstNode) (limit uint64, ok bool) {
	if function != "split" || len(args) != 2 {
		return 0, false
	}
	literal, ok := args[1].Expr().AsLiteral().(types.Int)
	return uint64(literal), ok && literal >= 0
}

// costMessage explains that an estimated cost exceeds its limit.
func costMessage(what string, estimate, limit uint64) string {
	ratio := float64(estimate) / float64(limit) // float: only for the message
	factor := fmt.Sprintf("%.1fx", ratio)
	switch {
	case estimate > 100*limit:
		factor = "more than 100x"
	case 2*estimate < 3*limit:
		factor = fmt.Sprintf("%fx", ratio)
	}
	return what + " exceeds budget by factor of " + factor +
		" (try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)"
}
