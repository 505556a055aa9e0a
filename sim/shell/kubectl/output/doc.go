// Package output prints objects in the formats of kubectl's -o flag: YAML, JSON, names, templates and custom columns.
//
// It reimplements the printers of kubectl and k8s.io/cli-runtime, and the sorting of --sort-by. It prints the tables
// that API servers return but does not build them; see package table for that.
//
// Start reading at Format.Printer.
package output
