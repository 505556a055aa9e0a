package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// On a healthy connection every HTTP/2 ping would be answered, so pings are elided: they are computed instead of sent.
// The network keeps a list of such connections. Anything that could make a ping fail without notifying either end
// (power loss, a frozen machine or process, a network fault) first calls beforeDisruption. That sets the time of the
// last received byte to that of the last elided ping response and resumes sending real pings.

// pingElision is the state of a connection whose pings are elided.
type kept struct {
	place int           // 1-based index in network.elidedConns; 0 if pings are being sent
	trip  time.Duration // round-trip time of a ping
	cause sim.EventID   // trace cause of the elided ping timer
}

// Healthy reports whether a ping sent now would be answered: the path has no faults and the peer is running.
func (c *Conn) Sound() bool {
	_, _, ok := c.way()
	return ok
}

// Quiesce lets the owner of a Healthy connection stop sending its own pings. pinger.Resume is called once, just before
// anything that could make a ping fail, unless this end has been closed by then.
func (c *Conn) Rest(pinger Checker) {
	n := c.net
	if len(n.resting) == cap(n.resting) {
		n.resting = slices.DeleteFunc(n.resting, (*Conn).Closed)
	}
	c.pinger, n.resting = resting{pinger, n.dc.kernel.Cause()}, append(n.resting, c)
}

// pingRTT returns the round-trip time of a ping; ok is true only if a Server is certain to answer it in time.
func (c *Conn) sound() (trip time.Duration, ok bool) {
	trip, end, ok := c.way()
	if !ok || max(c.net.near.longest(), c.net.far.longest()) > steadyLatency { // a response could be late by chance
		return 0, false
	}
	_, serves := end.receiver.(*serverConn)
	return trip, serves
}

// healthyPath returns the round-trip time and the far end of the connection, following proxies; ok is false if any hop
// has a fault.
func (c *Conn) way() (trip time.Duration, to *Conn, ok bool) {
	if c.scope.Frozen() {
		return 0, nil, false
	}
	for end := c; ; end = end.peer.next {
		peer := end.peer
		if end.closed || peer.closed || end.stall != nil || peer.stall != nil || peer.scope.Frozen() ||
			!peer.scope.Alive() || !c.net.clear(end.machine, peer.machine) {
			return 0, nil, false
		}
		trip += 2 * end.latency
		if peer.next == nil {
			return trip, peer, true
		}
	}
}

// tryElidePings stops sending pings if all of them would be answered, and reports whether it did.
func (cc *clientConn) keep() bool {
	trip, ok := cc.conn.sound()
	if !ok {
		return false
	}
	net := cc.conn.net
	if !cc.silent.counts {
		cc.conn.received = max(cc.conn.received, net.dc.kernel.Now().Add(-cc.readIdle)) // treat an overdue ping as sent now
	}
	net.kept = append(net.kept, cc)
	cc.kept = kept{len(net.kept), trip, net.dc.kernel.Cause()}
	cc.pinged = false
	return true
}

// stopElidingPings removes the connection from network.elidedConns.
func (cc *clientConn) unkeep() {
	if cc.kept.place == 0 {
		return
	}
	net := cc.conn.net
	last := len(net.kept) - 1
	moved := net.kept[last]
	net.kept[cc.kept.place-1] = moved
	moved.kept.place = cc.kept.place
	net.kept[last] = nil
	net.kept = net.kept[:last]
	cc.kept.place = 0
}

// applyElidedPings updates the last-received times as if the elided pings had been sent and answered.
func (cc *clientConn) catchUp() {
	if cc.silent.counts {
		return
	}
	conn := cc.conn
	period := cc.readIdle + cc.kept.trip
	pings := conn.net.dc.kernel.Now().Sub(conn.received) / period
	if pings == 0 {
		return
	}
	conn.received = conn.received.Add(pings * period)
	half := conn.received.Add(-cc.kept.trip / 2)
	for end := conn; end.peer.next != nil; end = end.peer.next {
		end.peer.received = max(end.peer.received, half)
		end.peer.next.received = max(end.peer.next.received, half)
	}
}

// beforeDisruption must be called before a change that connections are not notified of. It suspends the optimizations
// that assume a healthy network.
func (n *network) disturb() {
	n.settle()
	n.dc.Stir()
	k := n.dc.kernel
	cause, list := k.Cause(), n.kept
	n.kept = nil
	for _, cc := range list {
		k.Because(cc.kept.cause)
		cc.catchUp()
		cc.kept.place = 0
		if cc.silent.counts {
			cc.health = cc.conn.scope.AfterRun(cc.readIdle, "TCP keepalive", cc)
		} else if wait := cc.conn.received.Add(cc.readIdle).Sub(k.Now()); wait > 0 {
			cc.health = cc.conn.scope.AfterRun(wait, "read idle", cc)
		} else { // an elided ping would be in flight, so send it for real
			cc.ping()
		}
	}
	for _, c := range n.resting {
		if !c.closed {
			k.Because(c.pinger.cause)
			c.pinger.checker.Resume()
		}
	}
	k.Because(cause)
	clear(list)
	clear(n.resting)
	n.kept, n.resting = list[:0], n.resting[:0]
}

// Received returns when the last message arrived, or when the connection was established. Client pings count as
// messages.
func (c *Conn) Received() sim.Time {
	if cc, ok := c.peer.receiver.(*clientConn); ok && cc.kept.place > 0 {
		cc.catchUp()
	}
	return c.received
}

// keepAliveState is the TCP keepalive state of a connection whose client sends no HTTP/2 pings.
type silence struct {
	counts bool // the client relies on TCP keepalive instead of pings
	found  bool // the peer has not responded since the time in since
	since  sim.Time
}

// TCP keepalive timing. client-go sets both the idle time and the probe interval to 30 s (transport/cache.go, v0.16),
// and Linux gives up after 9 probes (tcp(7), tcp_keepalive_probes). While data is unacknowledged, Linux retransmits it
// instead of sending probes.
const (
	tcpKeepAlive      = 30 * time.Second
	tcpKeepAliveLimit = 9 * tcpKeepAlive
)

// peerUnresponsive reports whether the machine at the other end fails to respond. A load balancer responds even if the
// server behind it is off.
func (cc *clientConn) unheard() bool {
	c := cc.conn
	return c.Unacknowledged() || c.net.cut(c.machine, c.peer.machine) || c.net.cut(c.peer.machine, c.machine)
}

// probeKeepAlive runs one TCP keepalive probe and closes the connection after too many failures.
func (cc *clientConn) listen() {
	if c := cc.conn; c.floating != nil && c.peer.closed {
		c.stray(frame{kind: ping}) // the probe reaches a different machine
	} else if c.peer.closed && !cc.unheard() && !c.net.dc.kernel.Broken("TCP keepalive") {
		c.peerGone() // a machine that has rebooted answers the probe with a reset
	}
	now := cc.conn.net.dc.kernel.Now()
	switch {
	case !cc.unheard():
		cc.silent = silence{counts: true}
		if cc.keep() {
			return
		}
	case !cc.silent.found:
		cc.silent.found, cc.silent.since = true, now
	case cc.conn.unheard == nil && now.Sub(cc.silent.since) >= tcpKeepAliveLimit:
		cc.conn.net.dc.kernel.Because(cc.conn.Silence(cc.silent.since))
		cc.conn.Close()
		cc.end(ErrTimedOut)
		return
	}
	cc.health = cc.conn.scope.AfterRun(tcpKeepAlive, "TCP keepalive", cc)
}

// Silent reports whether anything sent now would go unanswered, because a link on the path is cut or a machine or
// process on it is off or frozen. It follows proxies. It is for observers only.
func (c *Conn) Silent() bool {
	for end := c; end != nil; end = end.peer.next {
		if end.Unacknowledged() || end.peer.scope.Frozen() {
			return true
		}
	}
	return false
}
