package scenario

import (
	"errors"

	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
)

func readRecording(string, *spec.ClusterSpec) ([]*gateway.Message, error) {
	return nil, errors.New("a browser cannot replay real clients; use ksim run")
}
