// Package convert turns an object in another version of its kind into the version that ksim stores, and back, as
// kube-apiserver does when it decodes a body and encodes an answer.
//
// It works on the maps that YAML is read into, so what it does not know it leaves for the strict decoder to refuse. It
// leaves out fields that went with their version, as spec.rollbackTo of a Deployment.
//
// What always holds: a version that has the shape and the defaults of the stored one is not changed; nothing is
// defaulted that the stored version would default in the same way.
//
// It is driven by three plain calls: Shape, Defaults and Unshape. Start reading there.
package convert
