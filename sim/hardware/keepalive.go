package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// On a healthy connection every HTTP/2 ping would be answered, so pings are elided: they are not sent, and their timing is computed
// when it is needed. The network keeps a list of such connections. Anything that could make a ping fail without notifying either end
// (power loss, a frozen machine or process, a network fault) first calls suspendHealthyNetworkOptimizations. That sets the time of
// the last received byte to that of the last elided ping response and resumes sending real pings.

// skippedPingState is the state of a connection whose pings are elided.
type skippedPingState struct {
	index int           // 1-based index in network.connsSkippingPings; 0 if pings are being sent
	rtt   time.Duration // round-trip time of a ping
	cause sim.EventID   // trace cause of the elided ping timer
}

// Healthy reports whether a ping sent now would be answered: the path has no faults and the peer is running.
func (c *Conn) Healthy() bool {
	_, _, ok := c.healthyPathRTT()
	return ok
}

// QuiescePings lets the owner of a Healthy connection stop sending its own pings. pinger.Resume is called once, just before
// anything that could make a ping fail, unless this end has been closed by then.
func (c *Conn) QuiescePings(pinger PeriodicChecker) {
	n := c.net
	if len(n.quiescedConns) == cap(n.quiescedConns) {
		n.quiescedConns = slices.DeleteFunc(n.quiescedConns, (*Conn).Closed)
	}
	c.quiescedPinger, n.quiescedConns = quiescedChecker{pinger, n.datacenter.kernel.Cause()}, append(n.quiescedConns, c)
}

// pingRTT returns the round-trip time of an HTTP/2 PING. ok is true only if the peer is sure to answer before the ping times out.
func (c *Conn) pingRTT() (trip time.Duration, ok bool) {
	trip, end, ok := c.healthyPathRTT()
	// with a long latency tail, a ping could time out even on a healthy path
	if !ok || c.net.longestLatencyTail() > maxLatencyForQuiescing {
		return 0, false
	}
	_, serves := end.receiver.(*serverConn)
	return trip, serves
}

// healthyPathRTT returns the round-trip time and the far end of the connection, following proxies; ok is false if any hop
// has a fault.
func (c *Conn) healthyPathRTT() (trip time.Duration, to *Conn, ok bool) {
	if c.scope.Frozen() {
		return 0, nil, false
	}
	for end := c; ; end = end.peer.forwardTo {
		peer := end.peer
		if end.closed || peer.closed || end.partitionStall != nil || peer.partitionStall != nil || peer.scope.Frozen() ||
			!peer.scope.Alive() || !c.net.isLinkHealthy(end.machine, peer.machine) || end.firewallResult().blocked() {
			return 0, nil, false
		}
		if end.hasDelayedFrames() || peer.hasDelayedFrames() {
			return 0, nil, false
		}
		trip += 2 * end.latency
		if peer.forwardTo == nil {
			return trip, peer, true
		}
	}
}

// hasDelayedFrames reports whether a fault, which may have ended, still holds up something that this end has sent.
func (c *Conn) hasDelayedFrames() bool {
	soon := c.net.datacenter.kernel.Now().Add(c.latency + maxLatencyForQuiescing)
	return len(c.lossQueue) > 0 || c.peer.lastInFlightArrival > soon
}

// trySkipPings stops sending pings if all of them would be answered, and reports whether it did.
func (cc *clientConn) trySkipPings() bool {
	trip, ok := cc.conn.pingRTT()
	if !ok {
		return false
	}
	net := cc.conn.net
	if !cc.keepAlive.enabled {
		// treat an overdue ping as sent now
		cc.conn.lastReceived = max(cc.conn.lastReceived, net.datacenter.kernel.Now().Add(-cc.readIdleTimeout))
	}
	net.connsSkippingPings = append(net.connsSkippingPings, cc)
	cc.skippedPings = skippedPingState{len(net.connsSkippingPings), trip, net.datacenter.kernel.Cause()}
	cc.pingOutstanding = false
	return true
}

// stopSkippingPings removes the connection from network.connsSkippingPings.
func (cc *clientConn) stopSkippingPings() {
	if cc.skippedPings.index == 0 {
		return
	}
	net := cc.conn.net
	last := len(net.connsSkippingPings) - 1
	moved := net.connsSkippingPings[last]
	net.connsSkippingPings[cc.skippedPings.index-1] = moved
	moved.skippedPings.index = cc.skippedPings.index
	net.connsSkippingPings[last] = nil
	net.connsSkippingPings = net.connsSkippingPings[:last]
	cc.skippedPings.index = 0
}

// accountForSkippedPings updates the last-received times as if the elided pings had been sent and answered.
func (cc *clientConn) accountForSkippedPings() {
	if cc.keepAlive.enabled {
		return
	}
	conn := cc.conn
	conn.accountForElidedMessages()
	period := cc.readIdleTimeout + cc.skippedPings.rtt
	pings := conn.net.datacenter.kernel.Now().Sub(conn.lastReceived) / period
	if pings == 0 {
		return
	}
	conn.lastReceived = conn.lastReceived.Add(pings * period)
	half := conn.lastReceived.Add(-cc.skippedPings.rtt / 2)
	for end := conn; end.peer.forwardTo != nil; end = end.peer.forwardTo {
		end.peer.lastReceived = max(end.peer.lastReceived, half)
		end.peer.forwardTo.lastReceived = max(end.peer.forwardTo.lastReceived, half)
	}
}

// suspendHealthyNetworkOptimizations must be called before a change that connections are not notified of. It suspends the optimizations
// that assume a healthy network.
func (n *network) suspendHealthyNetworkOptimizations() {
	n.cancelProxyFastPaths()
	n.resumeElidedMessages()
	n.datacenter.WakePeriodicCheckers()
	k := n.datacenter.kernel
	cause, list := k.Cause(), n.connsSkippingPings
	n.connsSkippingPings = nil
	for _, cc := range list {
		k.SetCause(cc.skippedPings.cause)
		cc.accountForSkippedPings()
		cc.skippedPings.index = 0
		if cc.keepAlive.enabled {
			cc.healthTimer = cc.conn.scope.ScheduleRunnerAfter(cc.readIdleTimeout, "TCP keepalive", cc)
		} else if wait := cc.conn.lastReceived.Add(cc.readIdleTimeout).Sub(k.Now()); wait > 0 {
			cc.healthTimer = cc.conn.scope.ScheduleRunnerAfter(wait, "read idle", cc)
		} else { // an elided ping would be in flight, so send it for real
			cc.ping()
		}
	}
	for _, c := range n.quiescedConns {
		if !c.closed {
			k.SetCause(c.quiescedPinger.cause)
			c.quiescedPinger.checker.Resume()
		}
	}
	k.SetCause(cause)
	clear(list)
	clear(n.quiescedConns)
	n.connsSkippingPings, n.quiescedConns = list[:0], n.quiescedConns[:0]
}

// LastReceivedAt returns when the last message arrived, or when the connection was established. Client pings count as
// messages.
func (c *Conn) LastReceivedAt() sim.Time {
	c.accountForElidedMessages()
	if cc, ok := c.peer.receiver.(*clientConn); ok && cc.skippedPings.index > 0 {
		cc.accountForSkippedPings()
	}
	return c.lastReceived
}

// keepAliveState is the TCP keepalive state of a connection whose client sends no HTTP/2 pings.
type keepAliveState struct {
	enabled           bool // the client relies on TCP keepalive instead of pings
	unresponsive      bool // the peer has not responded since unresponsiveSince
	unresponsiveSince sim.Time
}

// TCP keepalive timing. client-go sets both the idle time and the probe interval to 30 s (transport/cache.go, v0.16),
// and Linux gives up after 9 probes (tcp(7), tcp_keepalive_probes). While data is unacknowledged, Linux retransmits it
// instead of sending probes.
const (
	tcpKeepAliveInterval = 30 * time.Second
	tcpKeepAliveLimit    = 9 * tcpKeepAliveInterval
)

// peerUnresponsive reports whether the machine at the other end fails to respond. A load balancer responds even if the
// server behind it is off.
func (cc *clientConn) peerUnresponsive() bool {
	c := cc.conn
	return c.WouldGoUnacknowledged() || c.isCut()
}

// probeKeepAlive runs one TCP keepalive probe and closes the connection after too many failures.
func (cc *clientConn) probeKeepAlive() {
	if c := cc.conn; c.floatingIPState != nil && c.peer.closed {
		c.queueMisroutedPacket(frame{kind: framePing}) // the probe reaches a different machine
	} else if c.peer.closed && !cc.peerUnresponsive() && !c.net.datacenter.kernel.Broken("TCP keepalive") {
		c.onPeerGone() // a machine that has rebooted answers the probe with a reset
	}
	now := cc.conn.net.datacenter.kernel.Now()
	switch {
	case !cc.peerUnresponsive():
		cc.keepAlive = keepAliveState{enabled: true}
		if cc.trySkipPings() {
			return
		}
	case !cc.keepAlive.unresponsive:
		cc.keepAlive.unresponsive, cc.keepAlive.unresponsiveSince = true, now
	case cc.conn.retransmission == nil && now.Sub(cc.keepAlive.unresponsiveSince) >= tcpKeepAliveLimit:
		cc.conn.net.datacenter.kernel.SetCause(cc.conn.NoResponseCause(cc.keepAlive.unresponsiveSince))
		cc.conn.Close()
		cc.end(ErrTimedOut)
		return
	}
	cc.healthTimer = cc.conn.scope.ScheduleRunnerAfter(tcpKeepAliveInterval, "TCP keepalive", cc)
}

// IsUnresponsive reports whether anything sent now would go unanswered, because a link on the path is cut or a machine or
// process on it is off or frozen. It follows proxies. It is for observers only.
func (c *Conn) IsUnresponsive() bool {
	for end := c; end != nil; end = end.peer.forwardTo {
		if end.WouldGoUnacknowledged() || end.peer.scope.Frozen() {
			return true
		}
	}
	return false
}
