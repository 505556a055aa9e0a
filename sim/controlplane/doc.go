// Package controlplane models the code that clients of the API server share: client-go's REST client, informers, work
// queues, leader election and event recorder, and the flags and health endpoints of a component.
//
// It leaves out details that do not affect failure behavior: metrics, tracing, resync periods and the per-handler
// buffers of shared informers (handlers run immediately). A streaming list arrives as a single response, and the watch
// that follows it is a separate request.
//
// Invariants: objects in an informer's cache are shared and never modified; handlers see the states of each object in
// order, but may miss some; two workers never sync the same key concurrently; a component acts as Lease holder only
// from the write that acquired the Lease until its renew deadline expires; an action triggered by a change has that
// change as its cause in the trace.
//
// Informers and queues are driven by callbacks in the client's scope; workers and leader election run as simulated
// processes.
//
// Start reading at Informer, then WorkQueue.Run, then LeaderElector.Run.
package controlplane
