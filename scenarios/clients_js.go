package scenarios

import (
	"ksim/sim/api"
	"ksim/sim/outside"
)

// protocols are left out of the engine for browsers: no real client can reach it, and they are large.
func protocols(*api.Release, bool) map[string]outside.Protocol { return nil }
