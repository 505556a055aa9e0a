//go:build !js

package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/gateway/etcdapi"
	"ksim/sim/gateway/kubeapi"
	"ksim/sim/node/containerd"
)

// protocols are what real clients can speak.
func protocols(release *api.Release, apiServers bool, registry *containerd.Registry) map[string]gateway.Protocol {
	return map[string]gateway.Protocol{gateway.Kubernetes: kubeapi.Protocol(registry),
		gateway.Etcd: etcdapi.Protocol(release, apiServers)}
}
