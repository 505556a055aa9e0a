// Package condition implements the expression language of scenarios: CEL, evaluated against the actual state of a
// simulated cluster.
//
// It defines the variables and functions that conditions may use, and exposes API objects with their Kubernetes field
// names and types. It tracks which inputs an expression reads, so that the expression is reevaluated only when one of
// them changes. CEL's extension libraries are not included, apart from the string, regular expression, quantity and
// optional-value functions in library.go.
//
// Compile reports every statically detectable error (syntax, names, fields and types) with its position. Evaluation has
// no side effects, and objects are wrapped lazily rather than converted.
//
// The caller evaluates conditions between kernel events. Start reading at Language, then Condition.
package condition
