//go:build !js

package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/gateway/kubeapi"
	"ksim/sim/node/containerd"
)

// clientWireProtocols returns the wire protocols that real clients can use, by API name.
func clientWireProtocols(release *api.Release, apiServers bool, registry *containerd.ImageRegistry) map[string]gateway.ProtocolFunc {
	served := map[string]gateway.ProtocolFunc{gateway.KubernetesAPI: kubeapi.Protocol(registry)}
	if etcdProtocol != nil {
		served[gateway.EtcdAPI] = etcdProtocol(release, apiServers)
	}
	return served
}
