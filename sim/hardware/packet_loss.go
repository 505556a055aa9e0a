package hardware

import (
	"time"

	"ksim/sim"
)

// Models TCP on a link that a fault makes lossy (RFC 6298, 5): a lost message is retransmitted with exponential backoff, and the
// messages behind it wait for it. Each retransmission meets the loss rate of its own moment, because the fault may change or end.
// Leaves out: fast retransmit, lost ACKs and congestion control.

// queuedFrame is a frame that a lossy link has dropped, or that waits behind such a frame.
type queuedFrame struct {
	frame      frame
	cause      sim.EventID
	sentAt     sim.Time
	gotThrough bool
	retry      sim.Timer
}

// hasLossFault reports whether a fault drops some of the packets from one machine to the other.
func (n *network) hasLossFault(from, to *Machine) bool {
	f := n.linkFaultBetween(from, to)
	return f != nil && f.lossPerMillion > 0 && from != to
}

// faultDropsPacket decides at random whether a fault drops a packet that is sent now.
func (n *network) faultDropsPacket(from, to *Machine) bool {
	return n.hasLossFault(from, to) && n.random.Chance(n.linkFaultBetween(from, to).lossPerMillion)
}

// transmitOverLossyLink queues a frame, and makes the first attempt to send it.
func (c *Conn) transmitOverLossyLink(out frame) {
	k := c.net.datacenter.kernel
	queued := &queuedFrame{frame: out, cause: k.Cause(), sentAt: k.Now()}
	c.lossQueue = append(c.lossQueue, queued)
	c.trySending(queued, minRTO)
}

// trySending sends a queued frame once. If it is lost, the next attempt follows after the timeout rto.
func (c *Conn) trySending(queued *queuedFrame, rto time.Duration) {
	switch {
	case c.net.datacenter.kernel.Now().Sub(queued.sentAt) >= tcpRetransmitLimit:
		c.giveUpOnLossQueue()
	case c.net.faultDropsPacket(c.machine, c.peer.machine):
		// The machine's kernel retransmits, even if the process has exited or is paused.
		queued.retry = c.machine.scope.After(rto, "retransmission", func() { c.trySending(queued, min(2*rto, maxRTO)) })
	default:
		queued.gotThrough = true
		if queued == c.lossQueue[0] {
			c.advanceLossQueue()
		}
	}
}

// advanceLossQueue passes on the frames up to the first one that is still lost. If the link is repaired, it passes on all of them,
// because the first ACK makes TCP retransmit the rest.
func (c *Conn) advanceLossQueue() {
	k := c.net.datacenter.kernel
	defer k.SetCause(k.Cause())
	isRepaired := !c.net.hasLossFault(c.machine, c.peer.machine)
	for len(c.lossQueue) > 0 && (isRepaired || c.lossQueue[0].gotThrough) {
		first := c.lossQueue[0]
		c.lossQueue = c.lossQueue[1:]
		first.retry.Stop()
		k.SetCause(first.cause)
		c.transmitWithoutLoss(first.frame)
	}
}

// giveUpOnLossQueue discards the queued frames and fails the connection.
func (c *Conn) giveUpOnLossQueue() {
	c.net.datacenter.kernel.SetCause(c.NoResponseCause(c.lossQueue[0].sentAt))
	for _, queued := range c.lossQueue {
		queued.retry.Stop()
	}
	c.lossQueue = nil
	c.scope.After(0, "retransmission", func() { c.fail(ErrTimedOut) })
}
