package spec

import (
	"fmt"
	"time"
)

// Kind says how clients find an API server.
type Kind string

// The kinds of load balancers.
const (
	HAProxy    Kind = "haproxy"    // haproxy; several share an address by keepalived, which does not check haproxy
	KubeVIP    Kind = "kube-vip"   // the control plane node that holds a Lease has the address
	Keepalived Kind = "keepalived" // haproxy and keepalived, with a script that checks haproxy
	PerNode    Kind = "per-node"   // each node has a proxy of its own
	DNS        Kind = "dns"        // one name has the addresses of all API servers
	AWS        Kind = "aws"
	Azure      Kind = "azure"
	GCP        Kind = "gcp"
)

// Cloud reports whether it is a cloud's load balancer, which is no machine and never fails.
func (k Kind) Cloud() bool { return k == AWS || k == Azure || k == GCP }

// Hairpin says what a control plane node gets when it calls a cloud's load balancer.
type Hairpin string

// The hairpins. With any other, the node is a client like all others.
const (
	HairpinFails  Hairpin = "fails"  // no answer, if the connection comes back to the node
	HairpinItself Hairpin = "itself" // always its own API server
)

// Placement says which machines run the load balancer.
type Placement string

// The placements. They apply to HAProxy, Keepalived and KubeVIP; other kinds have none.
const (
	OnMachines      Placement = "machines" // lb-1 and lb-2
	OnControlPlanes Placement = "control-planes"
)

// LoadBalancer stands between the clients and the API servers.
type LoadBalancer struct {
	Kind        Kind
	On          Placement
	Script      Script // of Keepalived
	Lease       Lease  // of KubeVIP
	Balance     bool   // kube-vip spreads the connections over all API servers
	Check       string // /healthz | /readyz | /livez | tcp
	Inter       time.Duration
	Fall, Rise  int
	Timeout     time.Duration // of idle connections, client and server
	Count       int           // of machines, with OnMachines; 0 is 1
	NoPreempt   bool          // the address stays where it is when the first machine returns
	AdvertInt   time.Duration // between keepalived's VRRP advertisements; 0: one second
	Priority    int           // keepalived's priority on the first machine; 0: see FirstPriority
	Zones       []string      // of these machines, in turn; none: they stand in no zone
	Proxy       string        // the program on each node, with PerNode: nginx | haproxy | k3s-agent
	FailTimeout time.Duration // how long nginx skips a server after a failed connection; 0: its default
	TTL         time.Duration // of the record, with DNS
	Hairpin     Hairpin       // of a cloud
}

// FirstPriority returns keepalived's priority on the first machine, which is the highest. The default is 100, or 101
// with a check script, as in kubeadm's ha-considerations.md.
func (lb *LoadBalancer) FirstPriority() int {
	switch {
	case lb.Priority > 0:
		return lb.Priority
	case lb.Kind == Keepalived:
		return 101
	}
	return 100
}

// Script says how keepalived runs its check script, in the words of vrrp_script.
type Script struct {
	Interval           time.Duration
	Fall, Rise, Weight int
}

// Lease has the times of kube-vip's leader election.
type Lease struct{ Duration, RenewDeadline, RetryPeriod time.Duration }

// APIPort is the port of the API servers.
const APIPort = 6443

// besidePort is the port of a haproxy beside an API server, which has APIPort on all addresses. chosen: the usual one.
const besidePort = 8443

// Balancer returns the kind of the cluster's load balancer, "" if it has none.
func (c *Cluster) Balancer() Kind {
	if c.LoadBalancer == nil {
		return ""
	}
	return c.LoadBalancer.Kind
}

// balancerMachines returns the machines that are there only for the load balancer.
func (c *Cluster) balancerMachines() (all []Machine) {
	lb := c.LoadBalancer
	if lb == nil || lb.On != OnMachines {
		return nil
	}
	for i := range max(lb.Count, 1) {
		m := Machine{Name: fmt.Sprintf("lb-%d", i+1), Role: RoleLoadBalancer}
		if len(lb.Zones) > 0 {
			m.Zone = lb.Zones[i%len(lb.Zones)]
		}
		all = append(all, m)
	}
	return all
}

// Shared reports whether the address SharedName moves between machines.
func (c *Cluster) Shared() bool {
	return c.LoadBalancer != nil && (c.LoadBalancer.On == OnControlPlanes || c.LoadBalancer.Count > 1)
}

// Holds reports whether a machine can be the one that has the address Server.
func (c *Cluster) Holds(m Machine) bool {
	if lb := c.LoadBalancer; lb != nil && lb.On == OnControlPlanes {
		return m.Role == RoleControlPlane
	}
	return m.Role == RoleLoadBalancer
}

// Stretched reports whether the shared address moves between zones. That takes one subnet in all of them, because the
// address moves by ARP. ksim's network is one subnet; that of most clouds is not.
func (c *Cluster) Stretched() bool {
	zones := map[string]bool{}
	for _, m := range c.Machines() {
		if c.Holds(m) {
			zones[m.Zone] = true
		}
	}
	return len(zones) > 1
}

// Balancing returns the processes of the load balancer that run on a machine.
func (c *Cluster) Balancing(m Machine) []string {
	switch {
	case c.hasLocalProxy(m):
		return []string{c.LoadBalancer.Proxy}
	case !c.Holds(m):
		return nil
	case c.Balancer() == KubeVIP:
		return []string{"kube-vip"}
	case c.Shared():
		return []string{"haproxy", "keepalived"}
	}
	return []string{"haproxy"}
}

// hasLocalProxy reports whether a machine reaches the API through a proxy of its own. Control plane nodes need none.
func (c *Cluster) hasLocalProxy(m Machine) bool {
	return c.Balancer() == PerNode && (m.Role == RoleWorker || m.Role == RoleAdmin && c.AdminProxy)
}

// Server returns the name under which administrators reach the API: the load balancer, the address that several
// machines share, or the first control plane node if there is no load balancer for them.
func (c *Cluster) Server() string {
	switch {
	case c.Shared(), c.Balancer() == DNS, c.Balancer().Cloud():
		return SharedName
	case c.LoadBalancer != nil && c.Balancer() != PerNode:
		return BalancerName
	}
	return c.FirstControlPlane()
}

// Port returns the port of Server.
func (c *Cluster) Port() int {
	if lb := c.LoadBalancer; lb != nil && lb.On == OnControlPlanes && lb.Kind != KubeVIP {
		return besidePort
	}
	return APIPort
}

// Endpoint returns Server with its port, which is kubeadm's controlPlaneEndpoint: lb-1:6443.
func (c *Cluster) Endpoint() string { return fmt.Sprintf("%s:%d", c.Server(), c.Port()) }

// EndpointOf returns where the kubelet and kube-proxy of a machine reach the API. That is Endpoint, unless each node
// has a proxy of its own; control plane nodes then ask their own API server.
func (c *Cluster) EndpointOf(m Machine) string {
	switch {
	case c.hasLocalProxy(m):
		return fmt.Sprintf("127.0.0.1:%d", APIPort)
	case c.Balancer() == PerNode && m.Role == RoleControlPlane:
		return fmt.Sprintf("%s:%d", m.Name, APIPort)
	}
	return c.Endpoint()
}

// ProxyEndpoint returns what the ConfigMap of the add-on kube-proxy names. Where each node has a proxy of its own,
// kubespray puts 127.0.0.1 there.
func (c *Cluster) ProxyEndpoint() string { return c.EndpointOf(Machine{Role: RoleWorker}) }
