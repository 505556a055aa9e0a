// Package clients tests ksim against the Go libraries that real controllers are built with: client-go and
// controller-runtime.
//
// It is a separate module so that ksim does not depend on those libraries. Its go.mod also shows what a module needs in
// order to use package simtest. Run the tests with: go -C tools/clients test .
package clients
