// Package table makes the tables that API servers answer `kubectl get` with: the columns of each type, and its cells.
//
// It models pkg/printers/internalversion of every release that ksim knows. It leaves out the rarest types, which have a
// name and an age, and the descriptions of built-in columns other than these two. kubectl lays a table out on a screen.
//
// Start reading at Make.
package table
