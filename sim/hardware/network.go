package hardware

import (
	"time"

	"ksim/sim"
)

// network models the links between machines: latency, packet loss and faults.
type network struct {
	dc                           *Datacenter
	config                       NetworkConfig
	random                       *sim.Stream
	intraZoneTail, interZoneTail *latencyTail            // latency tails within a zone and between zones
	faults                       map[linkKey]*linkFault  // current link faults; empty while the network is healthy
	linkHistories                map[linkKey]linkHistory // outage history of every link that has ever had a fault
	// number of isolated machines plus cut links; if 0, nothing can be blocked
	cuts              int
	frozen            int     // number of frozen machines; if 0, every powered machine responds
	stalled           []*Conn // connections blocked by a partition, in the order they stalled
	free              *delivery
	calls             sim.FreeList[Call]
	directForwards    directForwardQueue
	lastForwardCancel sim.Time      // time of the most recent call to cancelDirectForwards
	elidedConns       []*clientConn // connections whose pings are elided
	quiescedConns     []*Conn       // connections whose owners have stopped pinging; see Conn.Quiesce
}

type linkKey struct{ from, to int }

// linkFault holds the faults of one direction of the link between two machines.
type linkFault struct {
	cut            int // number of partitions that cut the link
	reject         int // number of those partitions that reject packets with a reset
	slow           time.Duration
	slowJitter     time.Duration
	lossPerMillion int64
}

// loopbackLatency is the one-way latency between two processes on the same machine. It is an estimate, not a
// measurement.
const loopbackLatency = 20 * time.Microsecond

func newNetwork(d *Datacenter, config NetworkConfig) network {
	return network{dc: d, config: config, random: d.kernel.Rand("network"), faults: map[linkKey]*linkFault{},
		linkHistories: map[linkKey]linkHistory{}, intraZoneTail: newLatencyTail(config.Latency, config.LatencyP99),
		interZoneTail: newLatencyTail(config.BetweenZones, config.BetweenZonesP99)}
}

func (n *network) fault(from, to *Machine) *linkFault {
	if len(n.faults) == 0 {
		return nil
	}
	return n.faults[linkKey{from.index, to.index}]
}

// isCut reports whether all packets from one machine to the other are dropped.
func (n *network) isCut(from, to *Machine) bool {
	if n.cuts == 0 || from == to {
		return false
	}
	if from.isolated || to.isolated {
		return true
	}
	f := n.fault(from, to)
	return f != nil && f.cut > 0
}

// rejects reports whether a firewall between the two machines responds with resets.
func (n *network) rejects(from, to *Machine) bool {
	f := n.fault(from, to)
	return f != nil && f.reject > 0
}

// latency returns the base one-way latency between two machines, without jitter or faults.
func (n *network) latency(from, to *Machine) time.Duration {
	if from == to {
		return loopbackLatency
	}
	if n.isCrossZone(from, to) {
		return n.config.BetweenZones
	}
	return n.config.Latency
}

// isCrossZone reports whether the inter-zone latency applies between two machines.
func (n *network) isCrossZone(from, to *Machine) bool {
	return n.config.BetweenZones > 0 && from.Zone != to.Zone
}

// delay returns a random delivery time for one message, including retransmissions.
func (n *network) delay(from, to *Machine) time.Duration {
	if from == to {
		return loopbackLatency
	}
	return n.deliveryTime(n.latency(from, to), from, to)
}

// deliveryTime adds the effects of jitter, faults and retransmissions to the base latency d of one message.
func (n *network) deliveryTime(d time.Duration, from, to *Machine) time.Duration {
	d, loss := n.sampleLink(d, from, to)
	for rto := minRTO; loss > 0 && rto < time.Minute && n.random.Chance(loss); rto *= 2 {
		d += rto
	}
	return d
}

// sampleLink adds the latency tail, jitter and faults to the base latency d. It also returns the link's packet loss
// rate per million.
func (n *network) sampleLink(d time.Duration, from, to *Machine) (latency time.Duration, loss int64) {
	switch {
	case n.intraZoneTail == nil && n.interZoneTail == nil || from == to:
	case n.isCrossZone(from, to):
		d += n.interZoneTail.draw(n.random)
	default:
		d += n.intraZoneTail.draw(n.random)
	}
	if n.config.Jitter > 0 {
		d += time.Duration(n.random.Int64N(int64(n.config.Jitter)))
	}
	loss = n.config.LossPerMillion
	if f := n.fault(from, to); f != nil {
		d += f.slow
		if f.slowJitter > 0 {
			d += time.Duration(n.random.Int64N(int64(f.slowJitter)))
		}
		loss = max(loss, f.lossPerMillion)
	}
	return d, loss
}

// Reaches reports whether packets from one machine currently arrive at another. It is for observers only.
func (d *Datacenter) Reaches(from, to *Machine) bool {
	return from.isResponsive() && to.isResponsive() && !d.net.isCut(from, to)
}

// ensureFault returns the fault record for one direction of a link, creating it if needed.
func (n *network) ensureFault(from, to *Machine) *linkFault {
	key := linkKey{from.index, to.index}
	f := n.faults[key]
	if f == nil {
		f = &linkFault{}
		n.faults[key] = f
	}
	return f
}

// Isolate disconnects a machine from all other machines.
func (d *Datacenter) Isolate(m *Machine) {
	if !m.isolated {
		d.net.beforeDisruption()
		m.isolated = true
		m.isolationOutage.begin(d.kernel)
		d.net.cuts++
	}
}

// Isolated reports whether the machine is isolated.
func (m *Machine) Isolated() bool { return m.isolated }

// Cut drops all packets in one direction between two machines until Heal. If reject is true, connections are reset and
// refused instead.
func (d *Datacenter) Cut(from, to *Machine, reject bool) {
	if from == to {
		return
	}
	d.net.beforeDisruption()
	f := d.net.ensureFault(from, to)
	f.cut++
	d.net.cuts++
	w := d.net.linkHistories[linkKey{from.index, to.index}]
	w.cut.begin(d.kernel)
	d.net.linkHistories[linkKey{from.index, to.index}] = w
	if reject {
		f.reject++
		d.resetBetween(from, to)
	}
}

// SlowLink adds a fixed latency and random jitter to one direction between two machines.
func (d *Datacenter) SlowLink(from, to *Machine, latency, jitter time.Duration) {
	d.net.beforeDisruption()
	f := d.net.ensureFault(from, to)
	f.slow, f.slowJitter = latency, jitter
	d.net.recordSlowdown(from, to, latency+jitter)
}

// recordSlowdown records the current trace cause as the reason for an extra delay in one direction of a link.
func (n *network) recordSlowdown(from, to *Machine, delay time.Duration) {
	w := n.linkHistories[linkKey{from.index, to.index}]
	if w.slow.until != ongoing || delay > w.delay {
		w.slow, w.delay = outage{n.dc.kernel.Cause(), ongoing}, delay
	}
	n.linkHistories[linkKey{from.index, to.index}] = w
}

// DropLink drops the given number of messages per million in one direction between two machines. TCP retransmits them
// later.
func (d *Datacenter) DropLink(from, to *Machine, perMillion int64) {
	d.net.beforeDisruption()
	d.net.ensureFault(from, to).lossPerMillion = perMillion
	d.net.recordSlowdown(from, to, minRTO*time.Duration(perMillion)/time.Duration(max(1_000_000-perMillion, 1)))
}

// Heal removes the network faults that involve any of the given machines, or all faults if none is given. Blocked
// messages are then delivered.
func (d *Datacenter) Heal(machines ...*Machine) {
	d.net.beforeDisruption()
	touched := make([]bool, len(d.machines))
	for _, m := range machines {
		touched[m.index] = true
	}
	for _, m := range d.machines {
		if m.isolated && (len(machines) == 0 || touched[m.index]) {
			m.isolated = false
			m.isolationOutage.end(d.kernel)
			d.net.cuts--
		}
	}
	for key, f := range d.net.faults { // any order: each link is healed independently
		if len(machines) == 0 || touched[key.from] || touched[key.to] {
			d.net.cuts -= f.cut
			delete(d.net.faults, key)
			w := d.net.linkHistories[key]
			w.cut.end(d.kernel)
			w.slow.end(d.kernel)
			d.net.linkHistories[key] = w
		}
	}
	d.net.flush()
}

// resetBetween resets every connection between two machines, as a rejecting firewall would on the next packet.
func (d *Datacenter) resetBetween(a, b *Machine) {
	for _, s := range a.allSockets() {
		s.resetTo(b, "")
	}
}

// Impaired reports whether the machine has a network, disk or clock fault.
func (m *Machine) Impaired() bool {
	if m.isolated || m.disk.full || m.disk.slowFsync > 0 || m.clock.skew != 0 {
		return true
	}
	for link := range m.dc.net.faults { // any order: the loop only checks whether any link matches
		if link.from == m.index || link.to == m.index {
			return true
		}
	}
	return false
}
