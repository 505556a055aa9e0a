// Package experiment lets people check ksim against a real cluster. It writes a scenario's steps as a bash script,
// with the timeline that ksim expects, and compares that timeline with what was observed.
//
// It leaves out everything that Kubernetes events and probes do not show, and all but the first event of a kind for
// each node or workload after a step.
//
// What always holds: simulated runs and real clusters both become an Observation, and the same code measures both. A
// fault or a step is either translated or refused by name.
//
// Nothing here touches a real cluster: the package only reads and writes text.
//
// Start reading at Timeline, then Predict and Verify.
package experiment
