// Package scenario defines the format of scenario files, and reads and checks them. It also finds the built-in
// scenarios and topologies, and applies changed settings. Package runner runs the result.
//
// It reads no files of the host: the caller passes bytes. Parse reports all mistakes of a file together, each with its
// line and column.
//
// Start reading at Scenario, then Parse.
package scenario
