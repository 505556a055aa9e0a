package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/node/containerd"
)

// protocols returns nothing in the WebAssembly build: real clients cannot connect to it, and the protocol code is
// large.
func protocols(*api.Release, bool, *containerd.Registry) map[string]gateway.Protocol { return nil }
