package hardware

import (
	"slices"
	"time"

	"ksim/sim"
)

// network models the links between machines: latency, packet loss and faults.
type network struct {
	datacenter                                 *Datacenter
	observer                                   Observer // nil unless the run is observed
	config                                     NetworkConfig
	random                                     *sim.RandomStream
	intraZoneLatencyTail, interZoneLatencyTail *latencyTailDistribution   // latency tails within a zone and between zones
	zoneLinkTails                              []*latencyTailDistribution // the latency tail of each of config.ZoneLinks
	faults                                     map[linkKey]*linkFault     // current link faults; empty while the network is healthy
	slowOrLossyLinks                           map[linkKey]bool           // the faults that delay or lose some packets, rather than all
	linkHistories                              map[linkKey]linkHistory    // outage history of every link that has ever had a fault
	linkChangeCount                            uint64                     // see Datacenter.LinkChangeCount
	// number of isolated machines, plus cut links, plus filteringMachineCount; if 0, nothing can be blocked
	cutLinkCount          int
	filteringMachineCount int     // number of machines that are offline, have a lost or unrouted address, or have a firewall
	frozenMachineCount    int     // number of frozen machines; if 0, every powered machine responds
	stalledConns          []*Conn // connections blocked by a partition, in the order they stalled
	freePackets           *packetInFlight
	callFreeList          sim.FreeList[Call]
	proxyFastPathFrames   proxyFastPathQueue
	fastPathsCanceledAt   sim.Time      // time of the most recent call to cancelProxyFastPaths
	connsSkippingPings    []*clientConn // connections whose pings are elided
	quiescedConns         []*Conn       // connections whose owners have stopped pinging; see Conn.QuiescePings
	elidingCalls          []*Call       // calls whose messages are elided; see Call.TryElideMessages
}

type linkKey struct{ from, to int }

// linkFault holds the faults of one direction of the link between two machines.
type linkFault struct {
	partitionCount          int // number of partitions that cut the link
	rejectingPartitionCount int // number of those partitions that reject packets with a reset
	extraLatency            time.Duration
	extraJitter             time.Duration
	lossPerMillion          int64
}

// loopbackLatency is the one-way latency between two processes on the same machine. It is an estimate, not a
// measurement.
const loopbackLatency = 20 * time.Microsecond

func newNetwork(d *Datacenter, config NetworkConfig) network {
	var zoneLinkTails []*latencyTailDistribution
	for _, link := range config.ZoneLinks {
		zoneLinkTails = append(zoneLinkTails, newLatencyTailDistribution(link.Latency, link.LatencyP99))
	}
	return network{datacenter: d, config: config, random: d.kernel.Rand("network"), faults: map[linkKey]*linkFault{},
		slowOrLossyLinks: map[linkKey]bool{},
		linkHistories:    map[linkKey]linkHistory{}, intraZoneLatencyTail: newLatencyTailDistribution(config.Latency, config.LatencyP99),
		interZoneLatencyTail: newLatencyTailDistribution(config.InterZoneLatency, config.InterZoneLatencyP99), zoneLinkTails: zoneLinkTails}
}

func (n *network) linkFaultBetween(from, to *Machine) *linkFault {
	if len(n.faults) == 0 {
		return nil
	}
	return n.faults[linkKey{from.index, to.index}]
}

// isCut reports whether all packets from one machine to the other are dropped.
func (n *network) isCut(from, to *Machine) bool {
	if n.cutLinkCount == 0 || from == to {
		return false
	}
	if from.isolated || to.isolated || from.isOffline() || to.isOffline() {
		return true
	}
	f := n.linkFaultBetween(from, to)
	return f != nil && f.partitionCount > 0
}

// rejectsWithReset reports whether a firewall answers the packets from one machine to another with resets.
func (n *network) rejectsWithReset(from, to *Machine) bool {
	f := n.linkFaultBetween(from, to)
	return f != nil && f.rejectingPartitionCount > 0 && !from.isolated && !to.isolated
}

// latency returns the base one-way latency between two machines, without jitter or faults.
func (n *network) latency(from, to *Machine) time.Duration {
	if from == to {
		return loopbackLatency
	}
	if i := n.zoneLinkIndex(from, to); i >= 0 {
		return n.config.ZoneLinks[i].Latency
	}
	if n.isCrossZone(from, to) {
		return n.config.InterZoneLatency
	}
	return n.config.Latency
}

// zoneLinkIndex returns the index in config.ZoneLinks of the link between the zones of two machines, or -1.
func (n *network) zoneLinkIndex(from, to *Machine) int {
	for i := range n.config.ZoneLinks {
		ends := &n.config.ZoneLinks[i].Between
		if ends[0] == from.Zone && ends[1] == to.Zone || ends[0] == to.Zone && ends[1] == from.Zone {
			return i
		}
	}
	return -1
}

// longestLatencyTail returns the most that a latency tail can add to the latency between any two machines.
func (n *network) longestLatencyTail() time.Duration {
	longest := max(n.intraZoneLatencyTail.maxLatency(), n.interZoneLatencyTail.maxLatency())
	for _, tail := range n.zoneLinkTails {
		longest = max(longest, tail.maxLatency())
	}
	return longest
}

// isCrossZone reports whether the inter-zone latency applies between two machines.
func (n *network) isCrossZone(from, to *Machine) bool {
	return n.config.InterZoneLatency > 0 && from.Zone != to.Zone
}

// randomMessageDelay returns a random delivery time for one message; see deliveryTime.
func (n *network) randomMessageDelay(from, to *Machine) time.Duration {
	if from == to {
		return loopbackLatency
	}
	return n.deliveryTime(n.latency(from, to), from, to)
}

// deliveryTime adds the effects of jitter, slow links and the network's configured packet loss to the base latency d of one message.
// That loss never changes, so its retransmissions can be drawn in advance. For the loss that a fault adds, see transmitOverLossyLink.
func (n *network) deliveryTime(d time.Duration, from, to *Machine) time.Duration {
	d, _ = n.sampleLinkLatency(d, from, to)
	loss := n.config.LossPerMillion
	for rto := minRTO; loss > 0 && rto < time.Minute && n.random.Chance(loss); rto *= 2 {
		d += rto
	}
	return d
}

// sampleLinkLatency adds the latency tail, jitter and faults to the base latency d. It also returns the link's packet loss
// rate per million.
func (n *network) sampleLinkLatency(d time.Duration, from, to *Machine) (latency time.Duration, loss int64) {
	switch link := n.zoneLinkIndex(from, to); {
	case link >= 0:
		d += n.zoneLinkTails[link].sample(n.random)
	case n.intraZoneLatencyTail == nil && n.interZoneLatencyTail == nil || from == to:
	case n.isCrossZone(from, to):
		d += n.interZoneLatencyTail.sample(n.random)
	default:
		d += n.intraZoneLatencyTail.sample(n.random)
	}
	if n.config.Jitter > 0 {
		d += time.Duration(n.random.Int64N(int64(n.config.Jitter)))
	}
	loss = n.config.LossPerMillion
	if f := n.linkFaultBetween(from, to); f != nil {
		d += f.extraLatency
		if f.extraJitter > 0 {
			d += time.Duration(n.random.Int64N(int64(f.extraJitter)))
		}
		loss = max(loss, f.lossPerMillion)
	}
	return d, loss
}

// CanReach reports whether packets from one machine currently arrive at another. It is for observers only.
func (d *Datacenter) CanReach(from, to *Machine) bool {
	return from.isResponsive() && to.isResponsive() && !d.net.isCut(from, to) && !d.net.losesEveryPacket(from, to) &&
		!d.net.firewallsBlockAllBetween(from, to)
}

// dropsAllBetween reports whether a cut or a packet loss of 100 % stops at least one direction between two machines.
func (n *network) dropsAllBetween(a, b *Machine) bool {
	return n.isCut(a, b) || n.isCut(b, a) || n.losesEveryPacket(a, b) || n.losesEveryPacket(b, a)
}

// losesEveryPacket reports whether one direction of a link has a packet loss of 100 %.
func (n *network) losesEveryPacket(from, to *Machine) bool {
	f := n.linkFaultBetween(from, to)
	return f != nil && f.lossPerMillion >= 1_000_000 && from != to
}

// getOrCreateLinkFault returns the fault record for one direction of a link, creating it if needed, for the caller to change.
func (n *network) getOrCreateLinkFault(from, to *Machine) *linkFault {
	n.linkChangeCount++
	key := linkKey{from.index, to.index}
	f := n.faults[key]
	if f == nil {
		f = &linkFault{}
		n.faults[key] = f
	}
	return f
}

// LinkChangeCount returns a counter that grows whenever a link between machines may have been cut, degraded or healed.
func (d *Datacenter) LinkChangeCount() uint64 { return d.net.linkChangeCount }

// Isolate disconnects a machine from all other machines.
func (d *Datacenter) Isolate(m *Machine) {
	if !m.isolated {
		d.net.suspendHealthyNetworkOptimizations()
		d.net.linkChangeCount++
		m.isolated = true
		m.isolationOutage.begin(d.kernel)
		d.net.cutLinkCount++
	}
}

// Isolated reports whether the machine is isolated.
func (m *Machine) Isolated() bool { return m.isolated }

// CutLink drops all packets in one direction between two machines until HealNetwork. If reject is true, the connections
// between them are reset, and new ones in that direction are refused. New ones in the other direction time out.
func (d *Datacenter) CutLink(from, to *Machine, reject bool) {
	if from == to {
		return
	}
	d.net.suspendHealthyNetworkOptimizations()
	f := d.net.getOrCreateLinkFault(from, to)
	f.partitionCount++
	d.net.cutLinkCount++
	w := d.net.linkHistories[linkKey{from.index, to.index}]
	w.cutPeriod.begin(d.kernel)
	d.net.linkHistories[linkKey{from.index, to.index}] = w
	if reject {
		f.rejectingPartitionCount++
		d.resetConnsBetween(from, to)
	}
}

// SlowLink adds a fixed latency and random jitter to one direction between two machines.
func (d *Datacenter) SlowLink(from, to *Machine, latency, jitter time.Duration) {
	d.net.suspendHealthyNetworkOptimizations()
	f := d.net.getOrCreateLinkFault(from, to)
	f.extraLatency, f.extraJitter = latency, jitter
	d.net.slowdownsOf(from, to).latency.record(d.kernel, latency+jitter, from.Name, to.Name)
	d.net.reclassifyLink(from, to)
}

// slowdownsOf returns the history of slowdowns for one direction of a link, creating it if needed.
func (n *network) slowdownsOf(from, to *Machine) *linkSlowdowns {
	key := linkKey{from.index, to.index}
	history := n.linkHistories[key]
	if history.slowdowns == nil {
		history.slowdowns = &linkSlowdowns{}
		n.linkHistories[key] = history
	}
	return history.slowdowns
}

// reclassifyLink updates the lists of faulty links after the latency or loss of one direction has been set, possibly to zero.
func (n *network) reclassifyLink(from, to *Machine) {
	key := linkKey{from.index, to.index}
	f := n.faults[key]
	if f.extraLatency > 0 || f.extraJitter > 0 || f.lossPerMillion > 0 {
		n.slowOrLossyLinks[key] = true
		return
	}
	delete(n.slowOrLossyLinks, key)
	if f.partitionCount == 0 {
		delete(n.faults, key)
	}
}

// SetLinkPacketLoss drops the given number of messages per million in one direction between two machines. TCP retransmits them
// later.
func (d *Datacenter) SetLinkPacketLoss(from, to *Machine, perMillion int64) {
	d.net.suspendHealthyNetworkOptimizations()
	d.net.getOrCreateLinkFault(from, to).lossPerMillion = perMillion
	typicalDelay := minRTO * time.Duration(perMillion) / time.Duration(max(1_000_000-perMillion, 1))
	d.net.slowdownsOf(from, to).loss.record(d.kernel, typicalDelay, from.Name, to.Name)
	d.net.reclassifyLink(from, to)
}

// HealNetwork removes the network faults that involve any of the given machines, or all faults if none is given. Blocked
// messages are then delivered.
func (d *Datacenter) HealNetwork(machines ...*Machine) {
	d.net.suspendHealthyNetworkOptimizations()
	d.net.linkChangeCount++
	touched := make([]bool, len(d.machines))
	for _, m := range machines {
		touched[m.index] = true
	}
	for _, m := range d.machines {
		if m.isolated && (len(machines) == 0 || touched[m.index]) {
			m.isolated = false
			m.isolationOutage.end(d.kernel)
			d.net.cutLinkCount--
		}
	}
	for key, f := range d.net.faults { // any order: each link is healed independently
		if len(machines) == 0 || touched[key.from] || touched[key.to] {
			d.net.cutLinkCount -= f.partitionCount
			delete(d.net.faults, key)
			delete(d.net.slowOrLossyLinks, key)
			w := d.net.linkHistories[key]
			from, to := d.machines[key.from].Name, d.machines[key.to].Name
			w.cutPeriod.end(d.kernel, from, to)
			if w.slowdowns != nil {
				w.slowdowns.latency.record(d.kernel, 0, from, to)
				w.slowdowns.loss.record(d.kernel, 0, from, to)
			}
			d.net.linkHistories[key] = w
		}
	}
	d.net.deliverStalledMessages()
}

// resetConnsBetween resets every connection between two machines, as a rejecting firewall would on the next packet.
func (d *Datacenter) resetConnsBetween(a, b *Machine) {
	for _, s := range a.allSockets() {
		s.resetConnsTo(b, "")
	}
}

// HasFault reports whether the machine has a faulty link or one of the LocalFaults, other than its own firewall rules.
func (m *Machine) HasFault() bool {
	hasLocalFault := slices.ContainsFunc(m.LocalFaults(), func(f Fault) bool { return f.Kind != FaultFirewall })
	if hasLocalFault || m.isolated || m.clock.skew != 0 { // LocalFaults leaves out a skew of less than a second
		return true
	}
	for link := range m.datacenter.net.faults { // any order: the loop only checks whether any link matches
		if link.from == m.index || link.to == m.index {
			return true
		}
	}
	return false
}
