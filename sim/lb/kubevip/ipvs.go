package kubevip

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
)

// Models lb_enable (pkg/loadbalancer/ipvs.go, pkg/backend, NodeWatcher in pkg/election, v1.2): round robin over the
// control plane nodes that are Ready and respond to /version. Leaves out: packet forwarding by IPVS in the kernel; here
// the process proxies the connection.

// backend is the API server of a control plane node.
type backend struct {
	node, ip string
	healthy  bool
}

// virtualServer distributes connections to the VIP across the API servers.
type virtualServer struct {
	*instance
	nodes               *controlplane.Informer[*corev1.Node]
	backends            []*backend
	apiClientsByAddress map[string]api.Client // API clients, by server address
	nextBackendIndex    int
}

// runLoadBalancer watches the control plane nodes and health-checks their API servers until kube-vip shuts down. The default
// forwarding method, "local", sends every connection to the node's own API server.
func (i *instance) runLoadBalancer(proc *sim.Proc) {
	controlPlanes, _ := labels.Parse("node-role.kubernetes.io/control-plane") // cannot fail: the selector is a constant
	v := &virtualServer{instance: i, apiClientsByAddress: map[string]api.Client{}, nodes: controlplane.NewInformer[*corev1.Node](
		i.client, controlplane.InformerConfig{Resource: api.Nodes, Labels: controlPlanes})}
	v.nodes.AddHandler(controlplane.InformerHandler[*corev1.Node]{OnAdd: v.syncNode,
		OnUpdate: func(_, node *corev1.Node) { v.syncNode(node) },
		OnDelete: func(node *corev1.Node, _ bool) { v.removeBackend(node.Name) }})
	v.nodes.Start()
	for {
		proc.Sleep(i.config.healthCheckInterval - proc.Now().Sub(i.leaderSince)%i.config.healthCheckInterval)
		for _, b := range slices.Clone(v.backends) {
			v.checkBackendHealth(proc, b)
			if !b.healthy && i.config.ipvsForwardingMethod == "local" && b.ip == i.process.Machine().IP() {
				i.runScope.After(0, "shutdown", func() { i.shutDown("no local backends available, restarting kube-vip") })
			}
		}
	}
}

// syncNode adds the node as a backend if it is Ready, and removes it otherwise.
func (v *virtualServer) syncNode(node *corev1.Node) {
	ready := slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
	internal := slices.IndexFunc(node.Status.Addresses, func(a corev1.NodeAddress) bool {
		return a.Type == corev1.NodeInternalIP
	})
	switch {
	case !ready || internal < 0:
		v.removeBackend(node.Name)
	case !slices.ContainsFunc(v.backends, func(b *backend) bool { return b.node == node.Name }):
		b := &backend{node: node.Name, ip: node.Status.Addresses[internal].Address}
		v.backends = append(v.backends, b)
		v.runScope.Go("check", func(proc *sim.Proc) { v.checkBackendHealth(proc, b) })
	}
}

func (v *virtualServer) removeBackend(node string) {
	v.backends = slices.DeleteFunc(v.backends, func(b *backend) bool { return b.node == node })
}

func (v *virtualServer) backendAddress(b *backend) string {
	return fmt.Sprintf("%s:%d", b.ip, v.config.Port)
}

// checkBackendHealth requests an API server's /version, which succeeds even if etcd is down.
func (v *virtualServer) checkBackendHealth(proc *sim.Proc, b *backend) {
	address := v.backendAddress(b)
	if v.apiClientsByAddress[address] == nil {
		v.apiClientsByAddress[address] = v.clientForAddress(address)
	}
	_, err := v.apiClientsByAddress[address].Do(proc, &api.Request{Verb: api.Get, Path: "/version", Timeout: requestTimeout})
	switch was := b.healthy; {
	case err == nil && !was:
		v.log("INFO backend added address=%s port=%d", b.ip, v.config.Port)
		if v.config.ipvsForwardingMethod != "local" {
			v.process.InterceptFloatingIPPort(v.config.VirtualIP, v.config.Port, v.accept)
		}
	case err != nil && was:
		v.log("INFO healthCheck failed - removing backend address=%s port=%d", b.ip, v.config.Port)
	}
	b.healthy = err == nil
}

// accept proxies a connection to the next healthy API server. Like IPVS, it does not retry on another one.
func (v *virtualServer) accept(client *hardware.Conn) {
	for range v.backends {
		v.nextBackendIndex = (v.nextBackendIndex + 1) % len(v.backends)
		if b := v.backends[v.nextBackendIndex]; b.healthy {
			v.process.Dial(v.backendAddress(b), sim.NoTimeout, func(server *hardware.Conn, err error) { joinConnections(client, server, err) })
			return
		}
	}
	client.Close()
}

func joinConnections(client, server *hardware.Conn, err error) {
	switch {
	case err != nil:
		client.Close()
	case client.Closed():
		server.Close()
	default:
		client.OnClose(func(error) { server.Close() })
		server.OnClose(func(error) { client.Close() })
		server.Forward(client)
		client.Forward(server)
	}
}
