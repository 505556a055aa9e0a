// Package experiment lets users check ksim's predictions against a real cluster. It writes a scenario's steps as a bash
// script, together with the timeline that ksim expects, and compares that timeline with what was observed.
//
// Only Kubernetes Events and probe results are compared, and only the first Event of each kind per node or workload
// after each step.
//
// Simulated runs and real clusters are both converted to an Observation, so the same code measures both. Every fault
// and step is either translated to bash or rejected with an error that names it.
//
// The package never contacts a real cluster; it only reads and writes text.
//
// Start reading at Timeline, then PredictTimeline and Verify.
package experiment
