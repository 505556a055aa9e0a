package balancer

import (
	"slices"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models the network load balancers of AWS, Azure and Google Cloud (their health check and troubleshooting
// documentation; AWS defaults as of 2022). They are not proxies: the network sends a connection's packets to one
// target, so a connection to a dead target hangs and is not retried elsewhere. Leaves out: failures of the load
// balancer itself, its per-zone nodes, idle timeouts, deregistration, AWS's passive health checks, and Azure's removal
// of a target after the first bad HTTP status. AWS resets a connection on its next packet; ksim does so immediately.

// CloudBalancer describes a cloud provider's network load balancer.
type CloudBalancer struct {
	Config
	IP                   string
	FailsOpen            bool // if no target is healthy, all targets receive connections
	ResetsUnhealthyConns bool // connections to a target are reset when it becomes unhealthy
	// The Hairpin fields determine what happens when a target connects to the load balancer. If neither is set, it is
	// treated like any other client.
	HairpinFails        bool // the connection hangs if it is routed back to the same target
	HairpinRoutesToSelf bool // the connection always goes to the same target, healthy or not
}

// Start makes the network steer connections to the load balancer's address. p represents the cloud provider. All
// targets start out healthy, and health checks begin when the returned function is called.
func (c *CloudBalancer) Start(p *hardware.Process) (check func()) {
	dc := p.Machine().Datacenter()
	random := p.Kernel().Rand("cloud balancer")
	b := newBalancer(p, &c.Config, balancerBehavior{fixedRateChecks: true, checkTimeoutIncludesDial: true, failsOpen: c.FailsOpen})
	if c.ResetsUnhealthyConns {
		b.onServerDown = func(s *server) { dc.ResetLoadBalancedConns(c.IP, c.Port, s.machine()) }
	}
	dc.AddCloudLoadBalancer(c.IP, func(from *hardware.Machine, port int) (*hardware.Machine, sim.EventID) {
		if port != c.Port {
			return nil, 0
		}
		return c.pickTarget(b, from, random)
	})
	return func() {
		for _, s := range b.servers {
			p.Scope().After(random.Between(0, c.CheckInterval), "check", s.startCheck)
		}
	}
}

// pickTarget selects the target for a connection. Cloud providers hash the addresses and ports, which is modeled as a random
// choice.
func (c *CloudBalancer) pickTarget(b *balancer, from *hardware.Machine, random *sim.RandomStream) (*hardware.Machine, sim.EventID) {
	if c.HairpinRoutesToSelf && slices.ContainsFunc(b.servers, func(s *server) bool { return s.machine() == from }) {
		return from, 0
	}
	usable := slices.DeleteFunc(slices.Clone(b.servers), func(s *server) bool { return !s.mayGetNewConnection() })
	if len(usable) == 0 {
		return nil, b.lastTransitionEvent()
	}
	to := usable[random.IntN(len(usable))].machine()
	if to == from && c.HairpinFails && !b.process.Kernel().Broken("hairpin") {
		return nil, b.process.Scope().Emit(sim.Event{Level: sim.LevelDetail, Reason: "Hairpin", Object: "machine/" + from.Name,
			Setting: "hairpin: fails",
			Message: "the load balancer sends a connection from " + from.Name + " back to it, and it gets no answer"})
	}
	return to, 0
}
