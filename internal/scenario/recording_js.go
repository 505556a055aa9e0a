package scenario

import (
	"errors"

	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
)

func readRecordedClientTraffic(string, *spec.ClusterSpec) ([]*gateway.ClientMessage, error) {
	return nil, errors.New("a browser cannot replay real clients; use ksim run")
}
