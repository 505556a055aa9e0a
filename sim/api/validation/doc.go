// Package validation validates API objects, using kube-apiserver's error messages (pkg/apis/*/validation, v1.36).
//
// It leaves out the rules for Windows and for alpha features. For rarely used kinds it validates only the metadata.
// test/conformance compares it with real API servers, and lists the known differences.
//
// Validation never modifies an object, errors are returned in upstream's order, and a valid object remains valid after
// a round trip through storage.
//
// Objects must be defaulted first. Start reading at ValidateCreate and ValidateUpdate, then pod.go.
package validation
