// Package scenarios contains only tests. They run the built-in scenarios, the regression scenarios in
// testdata/field and recordings of real programs on a whole cluster, and check that scenarios fail when a mechanism is disabled.
package scenarios
