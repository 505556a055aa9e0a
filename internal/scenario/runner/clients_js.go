package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/node/containerd"
)

// clientWireProtocols returns nothing in the WebAssembly build: real clients cannot connect to it, and the protocol code is
// large.
func clientWireProtocols(*api.Release, bool, *containerd.ImageRegistry) map[string]gateway.ProtocolFunc {
	return nil
}
