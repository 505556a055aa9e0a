// Package table builds the tables that API servers return for `kubectl get`: the columns and cells of each kind.
//
// It models pkg/printers/internalversion for every release that ksim supports. Rarely used kinds get only the Name and
// Age columns, and those two are the only built-in columns with descriptions. Laying a table out on the screen is left
// to kubectl.
//
// Start reading at Make.
package table
