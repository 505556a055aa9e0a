// Package queue models kube-scheduler's scheduling queue: the active queue (ordered by priority, then age), the backoff
// queues, and the pool of unschedulable pods, which wait for a cluster event that may make them schedulable.
//
// It leaves out pod groups, metrics and multiple profiles.
//
// Invariants: a known pod is in exactly one of those places or in flight (between Pop and its outcome); a pod does not
// miss events that occur while it is in flight; nothing polls: timers are set for the tick at which upstream's polling
// would act.
//
// It is driven by the scheduler's event handlers and by its main loop, which blocks in Pop.
//
// Start reading at PriorityQueue.Pop, then AddUnschedulableIfNotPresent, then MoveAllToActiveOrBackoffQueue.
package queue
