package condition

import (
	"slices"
	"strings"

	"cel.dev/cel-go/cel"
	celast "cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/types"
)

// Limits on CEL evaluation, in CEL cost units and retained elements. Heuristics: they allow about half a second per
// evaluation and about ten seconds per run. For scale, two nested loops over 300 pods cost one million units.
const (
	maxEvaluationCost = 10_000_000
	maxResultElements = 1_000_000
	maxTotalCost      = 300_000_000
)

// costLimitOptions returns the program options that bound an expression's running time. Cost tracking is slow, so it is
// skipped for a single loop, which is linear in its list. It is enabled for multiple loops and for library functions,
// whose costs can multiply.
func costLimitOptions(checked *celast.AST) []cel.ProgramOption {
	loops := celast.MatchDescendants(celast.NavigateAST(checked), celast.KindMatcher(celast.ComprehensionKind))
	calls := celast.MatchDescendants(celast.NavigateAST(checked), func(e celast.NavigableExpr) bool {
		return e.Kind() == celast.CallKind && slices.Contains(libraryFunctionNames, e.AsCall().FunctionName())
	})
	if len(loops) < 2 && len(calls) == 0 {
		return nil
	}
	return []cel.ProgramOption{cel.CostTracking(libraryCostEstimator{}), cel.CostLimit(maxEvaluationCost), cel.MemoryLimit(maxResultElements)}
}

// isLimitExceeded reports whether err means that an evaluation hit a cost or memory limit.
func isLimitExceeded(err error) bool {
	return err != nil && strings.Contains(err.Error(), "limit exceeded")
}

const limitExceededMessage = "it takes too long to evaluate: avoid nested loops and loops over the results of loops"

// errorMessage returns the user-facing message for a CEL evaluation error.
func errorMessage(err error) string {
	if isLimitExceeded(err) {
		return limitExceededMessage
	}
	return err.Error()
}

// Cluster objects and collections of them are only referenced, never copied, so each counts as one element toward CEL's
// memory limit.

// AggregateSize implements types.AggregateSizeVisitor.
func (s *structValue) AggregateSize(types.AggregateSizer) uint32 { return 1 }

// AggregateSize implements types.AggregateSizeVisitor.
func (m *mapValue) AggregateSize(types.AggregateSizer) uint32 { return 1 }

// AggregateSize implements types.AggregateSizeVisitor.
func (l *filteredObjectList) AggregateSize(types.AggregateSizer) uint32 { return 1 }
