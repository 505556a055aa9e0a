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
	nodes    *controlplane.Informer[*corev1.Node]
	backends []*backend
	clients  map[string]api.Client // API clients, by server address
	next     int
}

// balance watches the control plane nodes and health-checks their API servers until kube-vip shuts down. The default
// forwarding method, "local", sends every connection to the node's own API server.
func (i *instance) balance(proc *sim.Proc) {
	controlPlanes, _ := labels.Parse("node-role.kubernetes.io/control-plane") // cannot fail: the selector is a constant
	v := &virtualServer{instance: i, clients: map[string]api.Client{}, nodes: controlplane.NewInformer[*corev1.Node](
		i.client, controlplane.InformerConfig{Resource: api.Nodes, Labels: controlPlanes})}
	v.nodes.Handle(controlplane.Handler[*corev1.Node]{OnAdd: v.syncNode,
		OnUpdate: func(_, node *corev1.Node) { v.syncNode(node) },
		OnDelete: func(node *corev1.Node, _ bool) { v.remove(node.Name) }})
	v.nodes.Start()
	for {
		proc.Sleep(i.config.checkEvery - proc.Now().Sub(i.leaderSince)%i.config.checkEvery)
		for _, b := range slices.Clone(v.backends) {
			v.check(proc, b)
			if !b.healthy && i.config.forwarding == "local" && b.ip == i.process.Machine().IP() {
				i.running.After(0, "shutdown", func() { i.shutDown("no local backends available, restarting kube-vip") })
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
		v.remove(node.Name)
	case !slices.ContainsFunc(v.backends, func(b *backend) bool { return b.node == node.Name }):
		b := &backend{node: node.Name, ip: node.Status.Addresses[internal].Address}
		v.backends = append(v.backends, b)
		v.running.Go("check", func(proc *sim.Proc) { v.check(proc, b) })
	}
}

func (v *virtualServer) remove(node string) {
	v.backends = slices.DeleteFunc(v.backends, func(b *backend) bool { return b.node == node })
}

func (v *virtualServer) address(b *backend) string { return fmt.Sprintf("%s:%d", b.ip, v.config.Port) }

// check requests an API server's /version, which succeeds even if etcd is down.
func (v *virtualServer) check(proc *sim.Proc, b *backend) {
	address := v.address(b)
	if v.clients[address] == nil {
		v.clients[address] = v.clientOf(address)
	}
	_, err := v.clients[address].Do(proc, &api.Request{Verb: api.Get, Path: "/version", Timeout: requestTimeout})
	switch was := b.healthy; {
	case err == nil && !was:
		v.log("INFO backend added address=%s port=%d", b.ip, v.config.Port)
		if v.config.forwarding != "local" {
			v.process.Divert(v.config.Address, v.config.Port, v.accept)
		}
	case err != nil && was:
		v.log("INFO healthCheck failed - removing backend address=%s port=%d", b.ip, v.config.Port)
	}
	b.healthy = err == nil
}

// accept proxies a connection to the next healthy API server. Like IPVS, it does not retry on another one.
func (v *virtualServer) accept(client *hardware.Conn) {
	for range v.backends {
		v.next = (v.next + 1) % len(v.backends)
		if b := v.backends[v.next]; b.healthy {
			v.process.Dial(v.address(b), sim.Forever, func(server *hardware.Conn, err error) { join(client, server, err) })
			return
		}
	}
	client.Close()
}

func join(client, server *hardware.Conn, err error) {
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
