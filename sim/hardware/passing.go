package hardware

import "ksim/sim"

// directForward is a frame that passes through a proxy in a single event. While the network is healthy, both hops are
// known at send time, so only the final delivery is scheduled. Anything that could stop or delay the frame at the proxy
// first calls cancelDirectForwards, which reschedules the frames that have not reached the proxy yet. The timing is
// identical either way.
type directForward struct {
	delivery     *delivery
	timer        sim.Timer
	cause        sim.EventID
	proxy        *Conn    // the proxy's end of the first hop
	proxyArrival sim.Time // when the frame reaches the proxy
	prevArrival  sim.Time // the destination's lastArrival before this frame was sent
}

// directForwardQueue holds the direct forwards in flight, in send order. Entries before index first have already passed
// their proxy.
type directForwardQueue struct {
	list  []directForward
	first int
}

func (q *directForwardQueue) push(p directForward, now sim.Time) {
	for q.first < len(q.list) && q.list[q.first].proxyArrival <= now {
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
func (n *network) canForwardDirectly(c *Conn) bool {
	next, now := c.forwardTo, n.dc.kernel.Now()
	return next != nil && c.lastLocalArrival < now && n.lastForwardCancel < now && !next.closed && !next.peer.closed && c.scope.Alive() &&
		!c.scope.Frozen() && (n.frozen == 0 || next.peer.machine.isResponsive()) && n.isHealthy(next.machine, next.peer.machine)
}

// isHealthy reports whether the link between two machines is free of faults in both directions.
func (n *network) isHealthy(from, to *Machine) bool {
	return n.cuts == 0 && len(n.faults) == 0 ||
		!n.isCut(from, to) && n.fault(from, to) == nil && n.fault(to, from) == nil
}

// forwardDirectly schedules a frame's delivery at the far side of a proxy, as if it reached the proxy at
// proxy.lastArrival.
func (n *network) forwardDirectly(proxy *Conn, d *delivery) {
	from := proxy.forwardTo
	to, at := from.peer, proxy.lastArrival
	delay := from.latency
	if !from.local {
		delay = n.deliveryTime(delay, from.machine, to.machine)
	}
	p := directForward{delivery: d, cause: n.dc.kernel.Cause(), proxy: proxy, proxyArrival: at, prevArrival: to.lastArrival}
	proxy.lastReceived = at
	to.lastArrival = max(to.lastArrival, at.Add(delay))
	d.to = to
	p.timer = to.scope.AtRun(to.lastArrival, "packet", d)
	n.directForwards.push(p, n.dc.kernel.Now())
}

// cancelDirectForwards reschedules every frame that has not reached its proxy yet, so that it stops there.
func (n *network) cancelDirectForwards() {
	k := n.dc.kernel
	now, cause := k.Now(), k.Cause()
	n.lastForwardCancel = now
	list := n.directForwards.list[n.directForwards.first:]
	for i := len(list) - 1; i >= 0; i-- { // iterate backward to undo each change to the destination's lastArrival
		if p := &list[i]; p.proxyArrival <= now || !p.timer.Stop() {
			p.proxy = nil
		} else {
			p.delivery.to.lastArrival = p.prevArrival
		}
	}
	for i := range list {
		p := &list[i]
		if p.proxy == nil {
			continue
		}
		p.delivery.to, p.proxy.lastLocalArrival = p.proxy, max(p.proxy.lastLocalArrival, p.proxyArrival)
		k.Because(p.cause)
		p.proxy.scope.AtRun(p.proxyArrival, "packet", p.delivery)
	}
	k.Because(cause)
	clear(n.directForwards.list)
	n.directForwards = directForwardQueue{list: n.directForwards.list[:0]}
}
