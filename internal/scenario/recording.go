//go:build !js

package scenario

import (
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
)

func readRecordedClientTraffic(text string, of *spec.ClusterSpec) ([]*gateway.ClientMessage, error) {
	return gateway.ReadRecording(text, gateway.ClusterPorts(of))
}
