package condition

import (
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
)

// How much CEL may reckon, in its own units of cost and of elements kept. chosen: half a second at most for one
// evaluation, and some ten seconds for all those of a run. A loop over 300 pods inside another one costs one million.
const (
	maxCost     = 10_000_000
	maxElements = 1_000_000
	maxSpent    = 300_000_000
)

// limits returns what keeps an expression from taking forever. One loop alone is as long as its list, and is not
// watched, since watching costs time; loops in loops and behind loops can multiply, and so can the library's functions.
func limits(checked *celast.AST) []cel.ProgramOption {
	loops := celast.MatchDescendants(celast.NavigateAST(checked), celast.KindMatcher(celast.ComprehensionKind))
	calls := celast.MatchDescendants(celast.NavigateAST(checked), func(e celast.NavigableExpr) bool {
		return e.Kind() == celast.CallKind && slices.Contains(libraryNames, e.AsCall().FunctionName())
	})
	if len(loops) < 2 && len(calls) == 0 {
		return nil
	}
	return []cel.ProgramOption{cel.CostTracking(libraryCost{}), cel.CostLimit(maxCost), cel.MemoryLimit(maxElements)}
}

// tooMuch reports whether the limits stopped an evaluation.
func tooMuch(err error) bool { return err != nil && strings.Contains(err.Error(), "limit exceeded") }

const tooMuchText = "it takes too long to evaluate: nested loops, or loops over the results of loops, multiply"

// worded returns the message that people see for an error of CEL.
func worded(err error) string {
	if tooMuch(err) {
		return tooMuchText
	}
	return err.Error()
}

// Objects of the cluster and maps of them are only looked at, so they count as one element kept, whatever is in them.

// AggregateSize implements types.AggregateSizeVisitor.
func (o *object) AggregateSize(types.AggregateSizer) uint32 { return 1 }

// AggregateSize implements types.AggregateSizeVisitor.
func (m *mapping) AggregateSize(types.AggregateSizer) uint32 { return 1 }

// AggregateSize implements types.AggregateSizeVisitor.
func (s *selection) AggregateSize(types.AggregateSizer) uint32 { return 1 }
