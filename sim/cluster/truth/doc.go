// Package truth defines the ground truth of a running cluster as observers see it: expectations, reports and the
// terminal UI.
//
// It models nothing itself. It declares what can be observed about machines, etcd, the control plane and API objects,
// and how to detect changes. It offers no way to modify the cluster.
//
// An implementation of ActualClusterState must call ChangeCounters.Increment in the same kernel event that changes the state, so an
// observer that reads only after a counter has changed misses nothing.
//
// Observers read the state between kernel events. Start reading at ActualClusterState.
package truth
