package scenarios

import (
	"errors"

	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/outside"
)

// protocols are left out of the engine for browsers: no real client can reach it, and they are large.
func protocols(*api.Release, bool) map[string]outside.Protocol { return nil }

func readRecording(string, *spec.Cluster) ([]*outside.Message, error) {
	return nil, errors.New("a browser cannot replay real clients; use the command ksim run")
}
