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
	prevArrival  sim.Time // the destination's lastInFlightArrival before this frame was sent
}

// proxyFastPathQueue holds the fast-path frames in flight, in send order. Entries before headIndex have already passed their proxy.
type proxyFastPathQueue struct {
	frames    []proxyFastPathFrame
	headIndex int
}

func (q *proxyFastPathQueue) push(p proxyFastPathFrame, now sim.Time) {
	for q.headIndex < len(q.frames) && q.frames[q.headIndex].proxyArrival <= now {
		q.headIndex++
	}
	if 2*q.headIndex >= len(q.frames) {
		q.frames = q.frames[:copy(q.frames, q.frames[q.headIndex:])]
		q.headIndex = 0
	}
	q.frames = append(q.frames, p)
}

// canUseProxyFastPath reports whether the next frame arriving at c can skip its stop at the proxy. It must not overtake
// an earlier frame that does stop there.
func (n *network) canUseProxyFastPath(c *Conn) bool {
	next, now := c.forwardTo, n.datacenter.kernel.Now()
	return next != nil && c.lastUnforwardedArrival < now && n.fastPathsCanceledAt < now && !next.closed && !next.peer.closed && c.scope.Alive() &&
		!c.scope.Frozen() && (n.frozenMachineCount == 0 || next.peer.machine.isResponsive()) && n.isLinkHealthy(next.machine, next.peer.machine) &&
		!next.firewallResult().blocked() && len(next.lossQueue) == 0
}

// isLinkHealthy reports whether the link between two machines is free of faults in both directions.
func (n *network) isLinkHealthy(from, to *Machine) bool {
	return n.cutLinkCount == 0 && len(n.faults) == 0 ||
		!n.isCut(from, to) && n.linkFaultBetween(from, to) == nil && n.linkFaultBetween(to, from) == nil
}

// sendViaProxyFastPath schedules a frame's delivery at the far side of a proxy, as if it reached the proxy at
// proxy.lastInFlightArrival.
func (n *network) sendViaProxyFastPath(proxy *Conn, d *packetInFlight) {
	from := proxy.forwardTo
	to, at := from.peer, proxy.lastInFlightArrival
	delay := from.latency
	if !from.peerOnSameMachine {
		delay = n.deliveryTime(delay, from.machine, to.machine)
	}
	p := proxyFastPathFrame{packet: d, cause: n.datacenter.kernel.Cause(), proxy: proxy, proxyArrival: at, prevArrival: to.lastInFlightArrival}
	proxy.lastReceived = at
	to.lastInFlightArrival = max(to.lastInFlightArrival, at.Add(delay))
	d.destination = to
	p.timer = to.scope.ScheduleRunnerAt(to.lastInFlightArrival, "packet", d)
	n.proxyFastPathFrames.push(p, n.datacenter.kernel.Now())
}

// cancelProxyFastPaths reschedules every frame that has not reached its proxy yet, so that it stops there.
func (n *network) cancelProxyFastPaths() {
	k := n.datacenter.kernel
	now, cause := k.Now(), k.Cause()
	n.fastPathsCanceledAt = now
	list := n.proxyFastPathFrames.frames[n.proxyFastPathFrames.headIndex:]
	for i := len(list) - 1; i >= 0; i-- { // iterate backward to undo each change to the destination's lastInFlightArrival
		if p := &list[i]; p.proxyArrival <= now || !p.timer.Stop() {
			p.proxy = nil
		} else {
			p.packet.destination.lastInFlightArrival = p.prevArrival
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
	clear(n.proxyFastPathFrames.frames)
	n.proxyFastPathFrames = proxyFastPathQueue{frames: n.proxyFastPathFrames.frames[:0]}
}
