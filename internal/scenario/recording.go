//go:build !js

package scenario

import (
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
)

func readRecording(text string, of *spec.ClusterSpec) ([]*gateway.Message, error) {
	return gateway.ReadRecording(text, gateway.ClusterPorts(of))
}
