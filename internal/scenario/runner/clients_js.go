package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/node/containerd"
)

// protocols are left out of the engine for browsers: no real client can reach it, and they are large.
func protocols(*api.Release, bool, *containerd.Registry) map[string]gateway.Protocol { return nil }
