//go:build !js

package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/gateway/kubeapi"
	"ksim/sim/node/containerd"
)

// protocols returns the wire protocols that real clients can use, by API name.
func protocols(release *api.Release, apiServers bool, registry *containerd.Registry) map[string]gateway.Protocol {
	served := map[string]gateway.Protocol{gateway.Kubernetes: kubeapi.Protocol(registry)}
	if etcdProtocol != nil {
		served[gateway.Etcd] = etcdProtocol(release, apiServers)
	}
	return served
}
