// Package source parses and decodes YAML while tracking positions, so that every error can be reported with its line
// and column.
//
// A document is a tree of Nodes with positions and resolved aliases. Errors are collected in Problems and reported
// together.
//
// Parse does not support tags, merge keys or multiple documents per file, and reports each as an error.
//
// No input may cause a panic, disproportionate memory use, or an error without a position.
//
// Start reading at Parse, then Node.
package source
