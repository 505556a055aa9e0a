package hardware

import (
	"time"

	"ksim/sim"
)

// Models a TCP sender that receives no acknowledgments (RFC 5681, 3.1; Linux tcp_input.c tcp_enter_loss, tcp_timer.c
// tcp_write_timeout; Documentation/networking/ip-sysctl.rst, tcp_retries2 and tcp_syn_retries): it retransmits the same
// data and sends nothing new until it gets a response or the connection ends. A cut in one direction stalls a
// connection in both. A machine that has rebooted does not know the connection and resets it. An idle connection
// detects nothing and may stay open forever. Leaves out: waiting for the next retransmission after a partition heals,
// and congestion window growth.

const (
	// minRTO is TCP's minimum retransmission timeout (Linux TCP_RTO_MIN). Each further loss of a message doubles the
	// timeout, up to maxRTO (TCP_RTO_MAX).
	retransmit    = 200 * time.Millisecond
	maxRetransmit = 120 * time.Second
	// tcpRetransmitLimit is how long a sender keeps retransmitting before it gives up: 15 retransmissions (tcp_retries2).
	tcpRetransmission = 924600 * time.Millisecond
	// synRetries is the number of SYN retransmissions (tcp_syn_retries 6, tcp_syn_linear_timeouts 4), which take 131 s in
	// total.
	synRetries = 10
)

// untilNextRetransmit returns the time until TCP next retransmits data that has been unacknowledged since the given
// time. The first retransmission is a loss probe (RFC 8985, 7). After that the timeout doubles, so each wait equals the
// total time waited so far, up to maxRTO.
func untilNextTry(since, now sim.Time) time.Duration {
	total := retransmit
	for since.Add(total) <= now {
		total += min(total, maxRetransmit)
	}
	return since.Add(total).Sub(now)
}

// retransmitState is the state of a connection whose data is not being acknowledged.
type unheard struct {
	since sim.Time
	end   sim.Timer // fails the connection when TCP gives up
}

// stall is the additional state of a connection that is blocked by a partition. If only the ACK direction is cut, the
// first congestion window is still delivered.
type stall struct {
	timeout sim.Time // time of the first retransmission timeout
	window  int      // number of messages that can still be sent before the timeout
	held    []frame
}

// initialWindow is the number of segments that TCP sends before it needs an ACK (Linux TCP_INIT_CWND). The window does
// not grow unless a connection fills it. Each message counts as one segment.
const initialWindow = 10

// startRetransmitting starts the timer after which TCP gives up waiting for an ACK.
func (c *Conn) retry() {
	if c.unheard == nil && !c.closed {
		c.unheard = &unheard{since: c.net.dc.kernel.Now()}
		c.unheard.end = c.scope.After(tcpRetransmission, "retransmission", c.giveUp)
	}
}

func (c *Conn) giveUp() {
	if c.net.dc.kernel.Broken("tcp_retries2") {
		return
	}
	c.net.dc.kernel.Because(c.Silence(c.unheard.since))
	if c.stall != nil {
		c.stall.held = nil
	}
	c.fail(ErrTimedOut)
}

// stopRetransmitting cancels the timer started by startRetransmitting.
func (c *Conn) answered() {
	if c.unheard != nil {
		c.unheard.end.Stop()
		c.unheard = nil
	}
}

// onPeerUnresponsive is called when data has been sent to a machine that is off or frozen.
func (c *Conn) unanswered() {
	switch r := c.floating; {
	case c.closed || c.unheard != nil:
	case r == nil:
		c.retry()
		c.peer.machine.unheard = append(c.peer.machine.unheard, c)
	case r.first == 0 && c.peer.closed:
		r.first = c.net.dc.kernel.Now()
		c.resend()
	}
}

// stopAcknowledging is called when this end's machine stops acknowledging data, including packets already in flight.
func (c *Conn) deaf() {
	if c.arrival > c.net.dc.kernel.Now() {
		c.peer.unanswered()
	}
}

// resumeAcknowledging handles the connections that were retransmitting to the machine while it was unresponsive. After
// a reboot, their next retransmission is answered with a reset.
func (m *Machine) answersAgain() {
	list := m.unheard
	m.unheard = nil
	for _, c := range list {
		switch {
		case c.closed || c.unheard == nil:
		case !c.peer.closed: // the retransmitted data arrives now
			c.answered()
		default:
			c.scope.After(untilNextTry(c.unheard.since, m.dc.kernel.Now()), "retransmission", c.tryAgain)
		}
	}
}

func (c *Conn) tryAgain() {
	net, to := c.net, c.peer.machine
	switch {
	case c.closed || c.unheard == nil:
	case net.cut(c.machine, to) || net.cut(to, c.machine):
		c.stalls()
	case !to.answers():
		to.unheard = append(to.unheard, c)
	default:
		c.answered()
		c.peerGone()
	}
}

// onPeerGone handles a packet whose destination socket no longer exists. A running machine responds with a reset; a
// machine that is off does not respond.
func (c *Conn) peerGone() {
	net, to := c.net, c.peer.machine
	switch {
	case c.unheard != nil || net.cut(to, c.machine): // the packet will be retransmitted later, or the reset is lost
	case !to.answers():
		c.unanswered()
	default:
		c.scope.After(net.delay(c.machine, to)+net.delay(to, c.machine), "reset", func() { c.fail(ErrReset) })
	}
}

// checkStall reports whether a message sent now is blocked until a partition heals, and updates the stall state.
func (c *Conn) stalls() bool {
	net, to := c.net, c.peer.machine
	lost := net.cut(c.machine, to)
	if !lost && !net.cut(to, c.machine) {
		return false
	}
	now := net.dc.kernel.Now()
	if c.stall == nil {
		c.stall = &stall{timeout: now.Add(retransmit), window: initialWindow}
		net.stalled = append(net.stalled, c)
		c.retry()
	}
	c.stall.window--
	return lost || c.stall.window < 0 || now >= c.stall.timeout
}

// flush delivers the blocked messages of connections that are no longer partitioned, in the order the connections
// stalled.
func (n *network) flush() {
	stalled := n.stalled
	n.stalled = nil
	for _, c := range stalled {
		if n.cut(c.machine, c.peer.machine) || n.cut(c.peer.machine, c.machine) {
			n.stalled = append(n.stalled, c)
			continue
		}
		held := c.stall.held
		c.stall = nil
		c.answered()
		if !c.powered() { // the blocked messages were lost with the machine's memory
			continue
		}
		if len(held) == 0 && c.peer.closed && c.floating == nil { // the data arrived, but its ACK was lost
			c.peerGone()
		}
		for _, h := range held {
			c.transmit(h)
		}
	}
}
