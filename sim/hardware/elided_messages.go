package hardware

import (
	"slices"

	"ksim/sim"
)

// On a healthy connection every message of a stream arrives within milliseconds. A server that sends the same messages to
// thousands of clients may therefore elide (skip) them, and let the clients read them from shared memory. As with elided pings,
// suspendHealthyNetworkOptimizations ends this before any fault, and the elided messages count as received.

// MessageElider is the sender of a stream whose messages are elided.
type MessageElider interface {
	// LastElidedAt returns the time of the last elided message.
	LastElidedAt() sim.Time
	// ResumeMessages is called once, just before anything that could stop or delay a message, unless the call is done by then.
	ResumeMessages()
}

// TryElideMessages reports whether the messages of the call may be elided from now on, because each would reach the client
// promptly.
func (c *Call) TryElideMessages(elider MessageElider) bool {
	conn := c.conn.conn
	n := conn.net
	trip, client, ok := conn.healthyPathRTT()
	if !ok || n.config.LossPerMillion > 0 || trip/2+n.config.Jitter+n.longestLatencyTail() > maxLatencyForQuiescing {
		return false
	}
	if _, ok := client.receiver.(*clientConn); !ok {
		return false
	}
	if len(n.elidingCalls) == cap(n.elidingCalls) {
		n.elidingCalls = slices.DeleteFunc(n.elidingCalls, (*Call).Done)
		n.elidingCalls = slices.Grow(n.elidingCalls, len(n.elidingCalls))
	}
	n.elidingCalls = append(n.elidingCalls, c)
	c.elider = elider
	c.conn.hasElidedMessages = true
	return true
}

// ClientGone reports whether the client's end of the connection is closed, so that no message can reach it anymore. A real server could not
// know this, so use it only to skip work that has no effect.
func (c *Call) ClientGone() bool { return c.conn.conn.farEnd().closed }

// farEnd returns the other end of the connection, following proxies.
func (c *Conn) farEnd() *Conn {
	end := c.peer
	for end.forwardTo != nil {
		end = end.forwardTo.peer
	}
	return end
}

// accountForElidedMessages updates the last-received times between c and its server as if the server's elided messages had arrived.
func (c *Conn) accountForElidedMessages() {
	if len(c.net.elidingCalls) == 0 {
		return
	}
	if sc, ok := c.farEnd().receiver.(*serverConn); ok && sc.hasElidedMessages {
		for _, call := range sc.calls {
			call.value.accountForElidedMessages()
		}
	}
}

func (c *Call) accountForElidedMessages() {
	if c.elider == nil {
		return
	}
	at := c.elider.LastElidedAt()
	for end := c.conn.conn; end != nil; end = end.peer.forwardTo {
		end.peer.lastReceived = max(end.peer.lastReceived, at)
	}
}

// resumeElidedMessages makes all servers send their messages again.
func (n *network) resumeElidedMessages() {
	calls := n.elidingCalls
	n.elidingCalls = nil
	for _, c := range calls {
		if elider := c.elider; elider != nil && !c.done {
			c.accountForElidedMessages()
			c.elider = nil
			elider.ResumeMessages()
		}
	}
}
