//go:build !js

package scenarios

import (
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/outside"
	"ksim/sim/outside/etcdapi"
	"ksim/sim/outside/kubeapi"
)

// protocols are what real clients can speak.
func protocols(release *api.Release, apiServers bool) map[string]outside.Protocol {
	return map[string]outside.Protocol{outside.Kubernetes: kubeapi.Protocol,
		outside.Etcd: etcdapi.Protocol(release, apiServers)}
}

func readRecording(text string, of *spec.Cluster) ([]*outside.Message, error) {
	return outside.ReadRecording(text, outside.PortsOf(of))
}
