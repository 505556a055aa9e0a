package balancer

import (
	"slices"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models the network load balancers of AWS, Azure and Google Cloud (their documentation of health checks and of
// troubleshooting; the defaults of AWS are those of 2022). They are no proxies: the network sends the packets of a
// connection to one target, so a connection to a dead target hangs and is not tried elsewhere. Leaves out: failures of
// the balancer, its nodes in each zone, idle time-outs, deregistration, the passive checks of AWS, and that Azure takes
// a target out at the first bad HTTP status. AWS resets a connection at its next packet, ksim at once.

// Cloud is a cloud's load balancer.
type Cloud struct {
	Config
	IP        string
	FailsOpen bool // if no target is healthy, all get connections
	Resets    bool // it resets the connections to a target that becomes unhealthy
	// These say what happens when a target calls the balancer. With neither, it is treated as any other client.
	HairpinFails  bool // no answer, if the connection comes back to itself
	HairpinItself bool // its own server, healthy or not
}

// Start has the network steer the connections to the balancer's address. The process is the cloud's own. All targets
// count as healthy, and the checks begin when the returned function is called.
func (c *Cloud) Start(p *hardware.Process) (check func()) {
	dc, random := p.Machine().Datacenter(), p.Kernel().Rand("cloud balancer")
	b := newBalancer(p, &c.Config, policy{punctual: true, failsOpen: c.FailsOpen})
	if c.Resets {
		b.onDown = func(s *server) { dc.ResetSteered(c.IP, c.Port, s.machine()) }
	}
	dc.Steer(c.IP, func(from *hardware.Machine, port int) (*hardware.Machine, sim.EventID) {
		if port != c.Port {
			return nil, 0
		}
		return c.steer(b, from, random)
	})
	return func() {
		for _, s := range b.servers {
			p.Scope().After(random.Between(0, c.Inter), "check", s.begin)
		}
	}
}

// steer chooses the target of a connection. Clouds do that by a hash of its addresses and ports, which is as good as
// chance.
func (c *Cloud) steer(b *balancer, from *hardware.Machine, random *sim.Stream) (*hardware.Machine, sim.EventID) {
	if c.HairpinItself && slices.ContainsFunc(b.servers, func(s *server) bool { return s.machine() == from }) {
		return from, 0
	}
	usable := slices.DeleteFunc(slices.Clone(b.servers), func(s *server) bool { return !s.usable() })
	if len(usable) == 0 {
		return nil, b.lost()
	}
	to := usable[random.IntN(len(usable))].machine()
	if to == from && c.HairpinFails && !b.process.Kernel().Broken("hairpin") {
		return nil, b.process.Scope().Emit(sim.Event{Level: sim.Detail, Reason: "Hairpin", Object: "machine/" + from.Name,
			Setting: "hairpin: fails",
			Message: "the load balancer sends a connection from " + from.Name + " back to it, and it gets no answer"})
	}
	return to, 0
}
