// Package runner runs a scenario: it builds the cluster, types the steps, sends the probes' requests, evaluates the
// expectations, and returns a Result. The same scenario, seed and settings always give the same Result.
//
// A Run drives the simulation from outside. It executes one event at a time, and evaluates conditions between events.
//
// Start reading at Play, then Run.
package runner
