// Package runner executes a scenario: it builds the cluster, runs the steps, sends the probes' requests, evaluates the
// expectations, and returns a Result. The same scenario, seed and settings always give the same Result.
//
// A ScenarioRun drives the simulation from outside. It executes one event at a time and evaluates conditions between
// events.
//
// Start reading at Execute, then ScenarioRun.
package runner
