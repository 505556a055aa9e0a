//go:build !js

package runner

import (
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/gateway/etcdapi"
	"ksim/sim/gateway/kubeapi"
)

// protocols are what real clients can speak.
func protocols(release *api.Release, apiServers bool) map[string]gateway.Protocol {
	return map[string]gateway.Protocol{gateway.Kubernetes: kubeapi.Protocol,
		gateway.Etcd: etcdapi.Protocol(release, apiServers)}
}
