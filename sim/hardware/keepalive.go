package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// The pings of an HTTP/2 client on a connection on which nothing is wrong are computed, not sent: they would all be
// answered. Such a connection is kept in a list of the network. What could make a ping fail without either end being
// told - power, a frozen machine or process, a fault of the network - calls disturb before it happens; then the last
// byte received is the answer to the last ping before that, and pings are sent from there on.

// kept is the place of a connection among those whose pings are computed.
type kept struct {
	place int           // plus one; 0: its pings are sent
	trip  time.Duration // of a ping and its answer
	cause sim.EventID   // of the timer that it does without
}

// Sound reports whether a ping sent now would be answered: nothing is wrong on the way, and the other end runs.
func (c *Conn) Sound() bool {
	_, _, ok := c.way()
	return ok
}

// Rest lets the owner of a Sound connection leave out its own pings. Resume is called once, before something happens
// that could make a ping fail, unless this end has been closed by then.
func (c *Conn) Rest(pinger Checker) {
	n := c.net
	if len(n.resting) == cap(n.resting) {
		n.resting = slices.DeleteFunc(n.resting, (*Conn).Closed)
	}
	c.pinger, n.resting = resting{pinger, n.dc.kernel.Cause()}, append(n.resting, c)
}

// sound returns how long a ping and its answer take, if a server of this package would answer it.
func (c *Conn) sound() (trip time.Duration, ok bool) {
	trip, end, ok := c.way()
	if !ok || max(c.net.near.longest(), c.net.far.longest()) > steadyLatency { // an answer may be late by chance
		return 0, false
	}
	_, serves := end.receiver.(*serverConn)
	return trip, serves
}

// way returns how long a message and its answer take and where it ends, if nothing is wrong on the way, proxies
// included.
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

// keep stops sending pings if they would all be answered.
func (cc *clientConn) keep() bool {
	trip, ok := cc.conn.sound()
	if !ok {
		return false
	}
	net := cc.conn.net
	if !cc.silent.counts {
		cc.conn.received = max(cc.conn.received, net.dc.kernel.Now().Add(-cc.readIdle)) // a ping that is due goes now
	}
	net.kept = append(net.kept, cc)
	cc.kept = kept{len(net.kept), trip, net.dc.kernel.Cause()}
	cc.pinged = false
	return true
}

// unkeep takes the connection off the list.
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

// catchUp notes the last byte of the answers to pings that were not sent.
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

// disturb is called before something happens that nobody is told of.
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
		} else { // a ping is on its way: it is sent again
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

// Received returns when the last message arrived, or when the connection was made. A client's pings count.
func (c *Conn) Received() sim.Time {
	if cc, ok := c.peer.receiver.(*clientConn); ok && cc.kept.place > 0 {
		cc.catchUp()
	}
	return c.received
}

// silence is what a client's kernel knows of a connection whose client sends no pings.
type silence struct {
	counts bool // the client sends none
	found  bool // since
	since  sim.Time
}

// How long a kernel waits for the other one: client-go sets both times of TCP's keepalive to 30 s (transport/cache.go,
// v0.16), Linux gives up after 9 probes (tcp(7), tcp_keepalive_probes). While something is not acknowledged it sends
// that again, and no probes.
const (
	tcpKeepAlive      = 30 * time.Second
	tcpKeepAliveLimit = 9 * tcpKeepAlive
)

// unheard reports whether the machine at the other end of the connection does not answer: a balancer does, be the
// server behind it off.
func (cc *clientConn) unheard() bool {
	c := cc.conn
	return c.Unacknowledged() || c.net.cut(c.machine, c.peer.machine) || c.net.cut(c.peer.machine, c.machine)
}

// listen is TCP's keepalive.
func (cc *clientConn) listen() {
	if c := cc.conn; c.floating != nil && c.peer.closed {
		c.stray(frame{kind: ping}) // its probe meets another machine
	} else if c.peer.closed && !cc.unheard() && !c.net.dc.kernel.Broken("TCP keepalive") {
		c.peerGone() // a machine that has been off answers the probe with a reset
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

// Silent reports whether nothing that is sent now would be answered, however long one waits: a link on the way is cut,
// or a machine or a process there is off or frozen. Proxies are followed. It is for observers.
func (c *Conn) Silent() bool {
	for end := c; end != nil; end = end.peer.next {
		if end.Unacknowledged() || end.peer.scope.Frozen() {
			return true
		}
	}
	return false
}
