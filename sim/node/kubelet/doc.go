// Package kubelet models the kubelet: the agent that registers a machine as a Node, renews its Lease and status, and
// runs the pods that are bound to the Node or defined in its static pod directory.
//
// It leaves out cgroups, resource managers, in-place resize, PID pressure, and the rotation of its client certificate.
// For volumes, it mainly models the mount time and the ConfigMaps and Secrets that they need. Its HTTP server
// serves no stats and no pod list.
//
// A pod has one worker at a time, which moves from syncing to terminating to terminated and never back. A Pod object is
// deleted only after its containers have exited. The kubelet knows the API's state only through its own watches.
// Containers outlive the kubelet.
//
// Pod workers are simulated processes; the status manager, Lease controller, node status updates, probes and timers are
// callbacks. The real kubelet's polling (PLEG every second, housekeeping every two seconds, resyncs) is not run tick by
// tick: only the ticks that would find work are scheduled.
//
// Start reading at Main, then podWorkers.update, then Kubelet.syncPod.
package kubelet
