// Package clients tests ksim with the Go libraries that real controllers are made of: client-go and controller-runtime.
//
// It is a module of its own, so that ksim does not depend on them. Its go.mod is also an example of what a module needs
// to use the package simtest. Run the tests with: go -C tools/clients test .
package clients
