// Package describe formats objects in human-readable form, like `kubectl describe`.
//
// It models the layouts of kubectl's describers (pkg/describe, v0.32 to v0.36), including the related events, pods,
// Leases and EndpointSlices that they fetch. It leaves out cloud provider volumes, certificate requests and devices. A
// kind without its own layout gets a generic field listing, as custom resources do in kubectl.
//
// Start reading at Object.
package describe
