// Package endpointslice computes the desired EndpointSlices and Endpoints of a Service: which pods they list, in which
// slice and with which ports, and which slices must be created, updated or deleted.
//
// It leaves out topology hints, trafficDistribution, and pod addresses other than IPv4.
//
// Invariants: the package sends no API requests and, except for TruncateSubsets, does not modify its arguments; an
// endpoint stays in its slice for as long as it is needed; as few slices as possible are changed.
//
// It is used by the controllers that write Endpoints and EndpointSlices.
//
// Start reading at Reconciler.Reconcile, then Reconciler.assignEndpointsToSlices.
package endpointslice
