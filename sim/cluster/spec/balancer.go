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

// Placement says which machines run the load balancer.
type Placement string

// The placements. They apply to HAProxy, Keepalived and KubeVIP; other kinds have none.
const (
	OnMachines      Placement = "machines" // lb-1 and lb-2
	OnControlPlanes Placement = "control-planes"
)

// LoadBalancer stands between the clients and the API servers.
type LoadBalancer struct {
	Kind       Kind
	On         Placement
	Check      string // /healthz | /readyz | /livez | tcp
	Inter      time.Duration
	Fall, Rise int
	Timeout    time.Duration // of idle connections, client and server
	Count      int           // of machines, with OnMachines; 0 is 1
	NoPreempt  bool          // the address stays where it is when the first machine returns
	Zones      []string      // of these machines, in turn; none: they stand in no zone
}

// APIPort is the port of the API servers.
const APIPort = 6443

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

// Balancing returns the processes of the load balancer that run on a machine.
func (c *Cluster) Balancing(m Machine) []string {
	switch {
	case m.Role != RoleLoadBalancer:
		return nil
	case c.Shared():
		return []string{"haproxy", "keepalived"}
	}
	return []string{"haproxy"}
}

// Server returns the name under which administrators reach the API: the load balancer, the address that several
// machines share, or the first control plane node if there is no load balancer.
func (c *Cluster) Server() string {
	switch {
	case c.Shared():
		return SharedName
	case c.LoadBalancer != nil:
		return BalancerName
	}
	return c.FirstControlPlane()
}

// Port returns the port of Server.
func (c *Cluster) Port() int { return APIPort }

// Endpoint returns Server with its port, which is kubeadm's controlPlaneEndpoint: lb-1:6443.
func (c *Cluster) Endpoint() string { return fmt.Sprintf("%s:%d", c.Server(), c.Port()) }
