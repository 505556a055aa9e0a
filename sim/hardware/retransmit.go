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
	minRTO = 200 * time.Millisecond
	maxRTO = 120 * time.Second
	// tcpRetransmitLimit is how long a sender keeps retransmitting before it gives up: 15 retransmissions (tcp_retries2).
	tcpRetransmitLimit = 924600 * time.Millisecond
	// synRetries is the number of SYN retransmissions (tcp_syn_retries 6, tcp_syn_linear_timeouts 4), which take 131 s in
	// total.
	synRetries = 10
)

// untilNextRetransmit returns the time until TCP next retransmits data that has been unacknowledged since the given
// time. The first retransmission is a loss probe (RFC 8985, 7). After that the timeout doubles, so each wait equals the
// total time waited so far, up to maxRTO.
func untilNextRetransmit(since, now sim.Time) time.Duration {
	total := minRTO
	for since.Add(total) <= now {
		total += min(total, maxRTO)
	}
	return since.Add(total).Sub(now)
}

// retransmitState is the state of a connection whose data is not being acknowledged.
type retransmitState struct {
	since       sim.Time
	giveUpTimer sim.Timer // fails the connection when TCP gives up
}

// partitionStall is the additional state of a connection that is blocked by a partition. If only the ACK direction is cut, the
// first congestion window is still delivered.
type partitionStall struct {
	firstRetransmitAt sim.Time // time of the first retransmission timeout
	sendWindow        int      // number of messages that can still be sent before the timeout
	heldFrames        []frame
}

// initialCongestionWindow is the number of segments that TCP sends before it needs an ACK (Linux TCP_INIT_CWND). The window does
// not grow unless a connection fills it. Each message counts as one segment.
const initialCongestionWindow = 10

// startRetransmitting starts the timer after which TCP gives up waiting for an ACK.
func (c *Conn) startRetransmitting() {
	if c.retransmission == nil && !c.closed {
		c.retransmission = &retransmitState{since: c.net.datacenter.kernel.Now()}
		c.retransmission.giveUpTimer = c.scope.After(tcpRetransmitLimit, "retransmission", c.giveUpRetransmitting)
	}
}

func (c *Conn) giveUpRetransmitting() {
	if c.net.datacenter.kernel.Broken("tcp_retries2") {
		return
	}
	c.net.datacenter.kernel.SetCause(c.NoResponseCause(c.retransmission.since))
	if c.partitionStall != nil {
		c.partitionStall.heldFrames = nil
	}
	c.fail(ErrTimedOut)
}

// stopRetransmitting cancels the timer started by startRetransmitting.
func (c *Conn) stopRetransmitting() {
	if c.retransmission != nil {
		c.retransmission.giveUpTimer.Stop()
		c.retransmission = nil
	}
}

// onPeerUnresponsive is called when data has been sent to a machine that is off or frozen.
func (c *Conn) onPeerUnresponsive() {
	switch r := c.floatingIPState; {
	case c.closed || c.retransmission != nil:
	case r == nil:
		c.startRetransmitting()
		c.peer.machine.retransmittingConns = append(c.peer.machine.retransmittingConns, c)
	case r.unackedSince == 0 && c.peer.closed:
		r.unackedSince = c.net.datacenter.kernel.Now()
		c.resend()
	}
}

// stopAcknowledging is called when this end's machine stops acknowledging data, including packets already in flight.
func (c *Conn) stopAcknowledging() {
	if c.lastInFlightArrival > c.net.datacenter.kernel.Now() {
		c.peer.onPeerUnresponsive()
	}
}

// resolvePendingRetransmissions handles the connections that were retransmitting to the machine while it was unresponsive. After
// a reboot, their next retransmission is answered with a reset.
func (m *Machine) resolvePendingRetransmissions() {
	list := m.retransmittingConns
	m.retransmittingConns = nil
	for _, c := range list {
		switch {
		case c.closed || c.retransmission == nil:
		case !c.peer.closed: // the retransmitted data arrives now
			c.stopRetransmitting()
		default:
			c.scope.After(untilNextRetransmit(c.retransmission.since, m.datacenter.kernel.Now()), "retransmission", c.retransmitNow)
		}
	}
}

func (c *Conn) retransmitNow() {
	to := c.peer.machine
	switch {
	case c.closed || c.retransmission == nil:
	case c.isCut():
		c.isStalledByPartition()
	case !to.isResponsive():
		to.retransmittingConns = append(to.retransmittingConns, c)
	default:
		c.stopRetransmitting()
		c.onPeerGone()
	}
}

// onPeerGone handles a packet whose destination socket no longer exists. A running machine responds with a reset; a
// machine that is off does not respond.
func (c *Conn) onPeerGone() {
	net, to := c.net, c.peer.machine
	switch {
	case c.retransmission != nil || net.isCut(to, c.machine): // the packet will be retransmitted later, or the reset is lost
	case c.firewallResult().blocked():
		c.isStalledByPartition()
	case !to.isResponsive():
		c.onPeerUnresponsive()
	default:
		c.scope.After(net.randomMessageDelay(c.machine, to)+net.randomMessageDelay(to, c.machine), "reset", func() { c.fail(ErrReset) })
	}
}

// isStalledByPartition reports whether a message sent now is blocked until a partition heals, and updates the stall state.
func (c *Conn) isStalledByPartition() bool {
	if !c.isCut() {
		return false
	}
	net, lost := c.net, c.losesSentPackets()
	now := net.datacenter.kernel.Now()
	if c.partitionStall == nil {
		c.partitionStall = &partitionStall{firstRetransmitAt: now.Add(minRTO), sendWindow: initialCongestionWindow}
		net.stalledConns = append(net.stalledConns, c)
		c.startRetransmitting()
	}
	c.partitionStall.sendWindow--
	return lost || c.partitionStall.sendWindow < 0 || now >= c.partitionStall.firstRetransmitAt
}

// deliverStalledMessages delivers the blocked messages of connections that are no longer partitioned, in the order the connections
// stalled.
func (n *network) deliverStalledMessages() {
	stalled := n.stalledConns
	n.stalledConns = nil
	for _, c := range stalled {
		if c.isCut() {
			n.stalledConns = append(n.stalledConns, c)
			continue
		}
		held := c.partitionStall.heldFrames
		c.partitionStall = nil
		c.stopRetransmitting()
		if !c.machineStayedUp() { // the blocked messages were lost with the machine's memory
			continue
		}
		if len(held) == 0 && c.peer.closed && c.floatingIPState == nil { // the data arrived, but its ACK was lost
			c.onPeerGone()
		}
		for _, h := range held {
			c.transmitWithoutLoss(h) // Held frames are older than those in the loss queue, so they bypass it.
		}
	}
}
