package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
)

// protocols are left out of the engine for browsers: no real client can reach it, and they are large.
func protocols(*api.Release, bool) map[string]gateway.Protocol { return nil }
