package hardware

import "ksim/sim"

// proxyFastPathFrame is a frame that passes through a proxy in a single event. While the network is healthy, both hops are
// known at send time, so only the final delivery is scheduled. Anything that could stop or delay the frame at the proxy
// first calls cancelProxyFastPaths, which reschedules the frames that have not reached the proxy yet. The timing is
// identical either way.
type proxyFastPathFrame struct {
	packet       *packetInFlight
	timer        sim.Timer
	cause        sim.EventID
	proxy        *Conn    // the proxy's end of the first hop
	proxyArrival sim.Time // when the frame reaches the proxy
	prevArrival  sim.Time // the destination's lastArrival before this frame was sent
}

// proxyFastPathQueue holds the direct forwards in flight, in send order. Entries before index first have already passed
// their proxy.
type proxyFastPathQueue struct {
	list      []proxyFastPathFrame
	headIndex int
}

func (q *proxyFastPathQueue) push(p proxyFastPathFrame, now sim.Time) {
	for q.headIndex < len(q.list) && q.list[q.headIndex].proxyArrival <= now {
		q.headIndex++
	}
	if 2*q.headIndex >= len(q.list) {
		q.list = q.list[:copy(q.list, q.list[q.headIndex:])]
		q.headIndex = 0
	}
	q.list = append(q.list, p)
}

// canUseProxyFastPath reports whether the next frame arriving at c can skip its stop at the proxy. It must not overtake
// an earlier frame that does stop there.
func (n *network) canUseProxyFastPath(c *Conn) bool {
	next, now := c.forwardTo, n.datacenter.kernel.Now()
	return next != nil && c.lastUnforwardedArrival < now && n.fastPathsCanceledAt < now && !next.closed && !next.peer.closed && c.scope.Alive() &&
		!c.scope.Frozen() && (n.frozenMachineCount == 0 || next.peer.machine.isResponsive()) && n.isHealthy(next.machine, next.peer.machine)
}

// isHealthy reports whether the link between two machines is free of faults in both directions.
func (n *network) isHealthy(from, to *Machine) bool {
	return n.cutLinkCount == 0 && len(n.faults) == 0 ||
		!n.isCut(from, to) && n.linkFaultBetween(from, to) == nil && n.linkFaultBetween(to, from) == nil
}

// sendViaProxyFastPath schedules a frame's delivery at the far side of a proxy, as if it reached the proxy at
// proxy.lastArrival.
func (n *network) sendViaProxyFastPath(proxy *Conn, d *packetInFlight) {
	from := proxy.forwardTo
	to, at := from.peer, proxy.lastArrival
	delay := from.latency
	if !from.peerOnSameMachine {
		delay = n.deliveryTime(delay, from.machine, to.machine)
	}
	p := proxyFastPathFrame{packet: d, cause: n.datacenter.kernel.Cause(), proxy: proxy, proxyArrival: at, prevArrival: to.lastArrival}
	proxy.lastReceived = at
	to.lastArrival = max(to.lastArrival, at.Add(delay))
	d.destination = to
	p.timer = to.scope.ScheduleRunnerAt(to.lastArrival, "packet", d)
	n.proxyFastPathFrames.push(p, n.datacenter.kernel.Now())
}

// cancelProxyFastPaths reschedules every frame that has not reached its proxy yet, so that it stops there.
func (n *network) cancelProxyFastPaths() {
	k := n.datacenter.kernel
	now, cause := k.Now(), k.Cause()
	n.fastPathsCanceledAt = now
	list := n.proxyFastPathFrames.list[n.proxyFastPathFrames.headIndex:]
	for i := len(list) - 1; i >= 0; i-- { // iterate backward to undo each change to the destination's lastArrival
		if p := &list[i]; p.proxyArrival <= now || !p.timer.Stop() {
			p.proxy = nil
		} else {
			p.packet.destination.lastArrival = p.prevArrival
		}
	}
	for i := range list {
		p := &list[i]
		if p.proxy == nil {
			continue
		}
		p.packet.destination, p.proxy.lastUnforwardedArrival = p.proxy, max(p.proxy.lastUnforwardedArrival, p.proxyArrival)
		k.SetCause(p.cause)
		p.proxy.scope.ScheduleRunnerAt(p.proxyArrival, "packet", p.packet)
	}
	k.SetCause(cause)
	clear(n.proxyFastPathFrames.list)
	n.proxyFastPathFrames = proxyFastPathQueue{list: n.proxyFastPathFrames.list[:0]}
}
