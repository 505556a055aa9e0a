// Package defaults fills in the default values of API objects, as kube-apiserver does for every request body it decodes
// (pkg/apis/*/v1/defaults.go and zz_generated.defaults.go, v1.36).
//
// It leaves out the volume types of PersistentVolumes, and differences between releases, which api.Release.SetDefaults
// adds. Values that depend on cluster state (Service IPs, tolerations, priority) are not defaults and are set by the
// API server.
//
// Defaulting is idempotent.
//
// Start reading at Set, the only entry point, then pod.go.
package defaults
