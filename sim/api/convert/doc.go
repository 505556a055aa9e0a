// Package convert converts objects between other API versions of their kind and ksim's storage version, as
// kube-apiserver does when it decodes a request and encodes a response.
//
// It operates on the maps that YAML is parsed into, and leaves unknown fields in place for the strict decoder to
// reject. It does not support fields that were removed along with their version, such as a Deployment's
// spec.rollbackTo.
//
// Invariants: an object whose version has the same fields and defaults as the storage version is left unchanged, and
// defaults that the storage version would also apply are not applied here.
//
// Start reading at ToStorage, ApplyLegacyDefaults and FromStorage.
package convert
