// Package controllers models kube-controller-manager: node lifecycle and taint eviction, the workload controllers,
// garbage collection, namespaces, pod garbage collection, Service endpoints, PodDisruptionBudgets, volumes, resource
// quotas, autoscaling, ServiceAccounts and their tokens, ClusterRole aggregation and certificate signing. Each controller
// is named and structured like its upstream counterpart, so that the two can be read side by side.
//
// It leaves out controllers that no failure scenario depends on, such as those of cloud providers. knownControllers in
// controller_descriptors.go lists the ones that are modeled.
//
// Invariants: controllers run only in the process that holds the leader election lock; they see the cluster only
// through their informers and API responses; a write based on a stale object fails and is retried.
//
// The controllers are driven by informer handlers, which queue keys, and by workers, which sync them.
//
// Start reading at Main, then nodelifecycle.go.
package controllers
