package hardware

import "ksim/sim"

// directForward is a frame that passes through a proxy in a single event. While the network is healthy, both hops are
// known at send time, so only the final delivery is scheduled. Anything that could stop or delay the frame at the proxy
// first calls cancelDirectForwards, which reschedules the frames that have not reached the proxy yet. The timing is
// identical either way.
type passing struct {
	delivery *delivery
	timer    sim.Timer
	cause    sim.EventID
	proxy    *Conn    // the proxy's end of the first hop
	at       sim.Time // when the frame reaches the proxy
	before   sim.Time // the destination's lastArrival before this frame was sent
}

// directForwardQueue holds the direct forwards in flight, in send order. Entries before index first have already passed
// their proxy.
type passings struct {
	list  []passing
	first int
}

func (q *passings) push(p passing, now sim.Time) {
	for q.first < len(q.list) && q.list[q.first].at <= now {
		q.first++
	}
	if 2*q.first >= len(q.list) {
		q.list = q.list[:copy(q.list, q.list[q.first:])]
		q.first = 0
	}
	q.list = append(q.list, p)
}

// canForwardDirectly reports whether the next frame arriving at c can skip its stop at the proxy. It must not overtake
// an earlier frame that does stop there.
func (n *network) passes(c *Conn) bool {
	next, now := c.next, n.dc.kernel.Now()
	return next != nil && c.staged < now && n.settled < now && !next.closed && !next.peer.closed && c.scope.Alive() &&
		!c.scope.Frozen() && (n.frozen == 0 || next.peer.machine.answers()) && n.clear(next.machine, next.peer.machine)
}

// isHealthy reports whether the link between two machines is free of faults in both directions.
func (n *network) clear(from, to *Machine) bool {
	return n.cuts == 0 && len(n.faults) == 0 ||
		!n.cut(from, to) && n.fault(from, to) == nil && n.fault(to, from) == nil
}

// forwardDirectly schedules a frame's delivery at the far side of a proxy, as if it reached the proxy at
// proxy.lastArrival.
func (n *network) pass(proxy *Conn, d *delivery) {
	from := proxy.next
	to, at := from.peer, proxy.arrival
	takes := from.latency
	if !from.local {
		takes = n.disturbed(takes, from.machine, to.machine)
	}
	p := passing{delivery: d, cause: n.dc.kernel.Cause(), proxy: proxy, at: at, before: to.arrival}
	proxy.received = at
	to.arrival = max(to.arrival, at.Add(takes))
	d.to = to
	p.timer = to.scope.AtRun(to.arrival, "packet", d)
	n.passing.push(p, n.dc.kernel.Now())
}

// cancelDirectForwards reschedules every frame that has not reached its proxy yet, so that it stops there.
func (n *network) settle() {
	k := n.dc.kernel
	now, cause := k.Now(), k.Cause()
	n.settled = now
	list := n.passing.list[n.passing.first:]
	for i := len(list) - 1; i >= 0; i-- { // iterate backward to undo each change to the destination's lastArrival
		if p := &list[i]; p.at <= now || !p.timer.Stop() {
			p.proxy = nil
		} else {
			p.delivery.to.arrival = p.before
		}
	}
	for i := range list {
		p := &list[i]
		if p.proxy == nil {
			continue
		}
		p.delivery.to, p.proxy.staged = p.proxy, max(p.proxy.staged, p.at)
		k.Because(p.cause)
		p.proxy.scope.AtRun(p.at, "packet", p.delivery)
	}
	k.Because(cause)
	clear(n.passing.list)
	n.passing = passings{list: n.passing.list[:0]}
}
