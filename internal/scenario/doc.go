// Package scenario defines the scenario file format, and parses and validates scenario files. It also looks up the
// built-in scenarios and topologies, applies --set overrides, and builds scenarios from exported clusters and
// manifests (ClusterCopy, FromKubernetesObjects). Package runner executes the result.
//
// The package does not read the host's file system; the caller passes in the bytes. Parse reports all errors in a file
// at once, each with its line and column.
//
// Start reading at Scenario, then Parse.
package scenario
