package dump

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/cluster/spec"
)

// Balancer is the way in which a cluster's nodes reach its API servers.
type Balancer struct {
	Kind  spec.BalancerKind // empty if all nodes connect to one API server
	Proxy string            // for spec.BalancerPerNode: nginx, haproxy or k3s

	endpointNode string // if Kind is empty, the node of the API server that all nodes connect to
}

// Balancer returns the load balancer that the dump shows, or nil if it shows none.
func (d *Dump) Balancer() *Balancer { return d.balancer }

// findBalancer determines how the nodes reach the API servers, and records what it has to assume.
func (d *Dump) findBalancer(in *installation, notes *caveatSet) *Balancer {
	// Without a load balancer, clients connect to a control plane node by its name. If that name is a loopback name such as
	// localhost, each client would connect to itself, so a load balancer is needed.
	if i := slices.IndexFunc(d.layout.apiServers, isLoopback); i >= 0 {
		notes.assume("a load balancer that never fails is in front of the API, as other machines cannot reach a node by the name %s",
			d.layout.apiServers[i])
		return &Balancer{Kind: spec.BalancerHAProxy}
	}
	if len(d.layout.apiServers) < 2 {
		return nil
	}
	onWorker := func(pod *corev1.Pod) bool { return !d.layout.includes(pod.Spec.NodeName) }
	perNode := func(proxy, who string) *Balancer {
		notes.assume("each node reaches the API servers through "+who+", with default settings. In the copy, kubectl "+
			"connects to the first control plane node", "")
		return &Balancer{Kind: spec.BalancerPerNode, Proxy: proxy}
	}
	switch {
	case in.rancherDistribution == "k3s" || in.rancherDistribution == "RKE2":
		return perNode("k3s", "the load balancer in its "+in.rancherDistribution+" agent")
	case in.rancherDistribution == "RKE" || len(in.staticPods["nginx-proxy"]) > 0: // nginx-proxy is kubespray's static pod
		return perNode("nginx", "its own nginx")
	case slices.ContainsFunc(in.staticPods["haproxy"], onWorker):
		return perNode("haproxy", "its own HAProxy")
	case d.release.SupportsLeaseLocks && d.runsKubeVIP(in):
		notes.assume("kube-vip moves the API's address between the control plane nodes, with its default timings", "")
		return &Balancer{Kind: spec.BalancerKubeVIP}
	case len(in.staticPods["keepalived"]) > 0:
		notes.assume("keepalived moves the API's address between HAProxies on the control plane nodes, with the settings of "+
			"kubeadm's guide", "")
		return &Balancer{Kind: spec.BalancerKeepalived}
	}
	if node := d.nodeAtControlPlaneEndpoint(in); node != "" {
		notes.assume("there is no load balancer: kubeadm's controlPlaneEndpoint is the address of one node (%s), so all "+
			"kubelets depend on it", node)
		return &Balancer{endpointNode: node}
	}
	notes.assume("a load balancer that never fails is in front of the API servers. The files do not show yours", "")
	return nil
}

// runsKubeVIP reports whether kube-vip serves the control plane. Without cp_enable it serves only Services.
func (d *Dump) runsKubeVIP(in *installation) bool {
	return slices.ContainsFunc(slices.Concat(in.staticPods["kube-vip"], objectsOfType[*corev1.Pod](d.objectStore)), func(pod *corev1.Pod) bool {
		return slices.ContainsFunc(pod.Spec.Containers, func(c corev1.Container) bool {
			i := slices.IndexFunc(c.Env, func(v corev1.EnvVar) bool { return v.Name == "cp_enable" })
			if i < 0 {
				return c.Name == "kube-vip" && isStaticPod(pod)
			}
			return c.Env[i].Value == "true"
		})
	})
}

// nodeAtControlPlaneEndpoint returns the control plane node whose own address is kubeadm's controlPlaneEndpoint, or "".
func (d *Dump) nodeAtControlPlaneEndpoint(in *installation) string {
	if in.kubeadm == nil {
		return ""
	}
	for _, host := range endpointHosts(in.kubeadm.ControlPlaneEndpoint) {
		for _, node := range d.nodes {
			if hasAddress(node, host) && slices.Contains(d.layout.apiServers, node.Name) && !d.lostNodes[node.Name] {
				return node.Name
			}
		}
	}
	return ""
}
