// Package cache models kube-scheduler's cache: the nodes and the pods on them, including pods that are assumed to be on
// a node while their binding is in flight.
//
// It leaves out snapshots, because a scheduling cycle takes place at a single instant of virtual time and can read the
// cache directly. It also leaves out the expiry of assumed pods, which releases up to v1.24 have (durationToExpireAssumedPod in
// pkg/scheduler/scheduler.go).
//
// Invariants: a pod counts against at most one node; an assumed pod counts until its binding is observed or it is
// forgotten; nodes are listed in a deterministic order that interleaves zones; the per-selector pod counts match the
// cached pods.
//
// It is driven by calls from the scheduler.
//
// Start reading at Cache, then nodeTree, then matchingPodCounter.
package cache
