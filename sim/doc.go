// Package sim is the kernel of the simulator. It provides virtual time, the event queue, scopes (lifetimes), processes,
// random streams and the trace.
//
// It knows nothing about Kubernetes. It gives the packages above it a single clock, a single order of events and a
// single record of what happened.
//
// It has no parallelism: one event runs at a time. To run simulations in parallel, give each its own Kernel.
//
// The kernel guarantees the following. Events run in order of time, then in the order they were scheduled. Nothing
// reads the wall clock or a global source of randomness. The same seed and the same calls produce the same trace, byte
// for byte. Nothing that belongs to a dead Scope runs again. Every trace event has a cause, and the chain of causes
// leads back to an external action (event 0).
//
// Use callbacks (Scope.After) for state machines and processes (Scope.Go) for code that blocks more than once. Start
// reading at Kernel.Step, then Scope, then Proc.
package sim
