// Package table makes the tables that API servers answer `kubectl get` with: the columns of each type, and its cells.
//
// It models pkg/printers/internalversion of every release that ksim knows. It leaves out the rarest types, which have a
// name and an age, and how a table is laid out on a screen: the printer of k8s.io/cli-runtime does that.
//
// Start reading at Make.
package table
