// Package scheduler models kube-scheduler: the program with its flags and leader election, the event handlers that feed
// the queue and the cache, and the scheduling cycle that assigns pods to nodes one at a time. The framework, plugins,
// cache and queue are in subpackages.
//
// It leaves out extenders, profiles other than default-scheduler, pod groups, devices, volume limits and most
// fields of the configuration file.
//
// Invariants: only the Lease holder schedules; a pod is bound only to a node that passes all filters at that instant; a
// pod that is bound or being bound counts against its node; a pod does not miss cluster events that occur while it is
// being scheduled.
//
// It is driven by informer callbacks. The scheduling loop, leader election and preemption run as simulated processes.
//
// Start reading at Main, then Scheduler.scheduleOne, then Scheduler.schedulePod.
package scheduler
