// Package api defines the Kubernetes API as all simulated components see it: the resources and their objects, how
// objects are stored, defaulted, validated and patched, how clients send requests, and how releases differ.
//
// It contains no running components: the server is in sim/controlplane/apiserver. Objects use the types of k8s.io/api;
// kinds that no simulated component acts on are only stored. Each kind has one storage version, and a VersionView
// presents it in another version.
//
// Invariants: objects returned by this package are shared and must not be modified; equal bytes decode to equal
// objects; stored bytes do not include the resourceVersion; and nothing keeps state between calls except a Codec, which
// is only a cache.
//
// All functions return immediately, except for the typed requests in client.go, which block the simulated process
// passed to them.
//
// Start reading at Resource and registry.go, then Request and Client, then strategy.go for the steps of a write.
package api
