package hardware

import (
	"cmp"
	"slices"
	"time"
)

// FaultKind identifies what is wrong with a machine.
type FaultKind int

// The kinds of faults. Each kind's comment names the Fault fields that it uses.
const (
	NoFault FaultKind = iota

	// The following kinds are reported by Machine.Faults.

	FaultMachinePaused // the whole machine is frozen, like a suspended VM
	FaultProcessPaused // the process named by Process received SIGSTOP
	FaultIsolated      // no packets reach or leave the machine
	FaultPartitioned   // no packets pass between the machine and Peers
	FaultInboundCut    // packets from Peers are dropped
	FaultOutboundCut   // packets to Peers are dropped
	FaultFirewall      // the machine's firewall blocks connections with Peers on Ports, or all of them if there are no Ports
	FaultLossyLink     // the link to Peers[0] drops LossPercent of the packets
	FaultSlowLink      // the link to Peers[0] adds Delay
	FaultDiskFull      // no space is left on the disk
	FaultSlowDisk      // an fsync takes Delay, and often longer if LongTailLatency is set
	FaultClockSkew     // the clock is off by Skew

	// The following kinds are added by the cluster, which knows what is installed on the machine.

	FaultBooting            // the machine has power but has not finished booting
	FaultShuttingDown       // the machine is stopping its services
	FaultServiceStopped     // the systemd service Process should run but does not
	FaultCertificateExpired // the API server's certificate has expired

	// The following kinds are added by reports when they diagnose a run.

	FaultPoweredOff  // the machine has no power
	FaultEtcdFailing // the etcd member is down and no other fault explains it; Message holds its error, if it logged one

	// NumFaultKinds is the number of kinds, including NoFault.
	NumFaultKinds
)

// Fault is one thing that is wrong with a machine. Only observers see faults; simulated programs notice their effects.
// Kind determines which of the other fields are set.
type Fault struct {
	Kind            FaultKind
	Process         string
	Peers           []string // the machines at the other end of a network fault
	Ports           []int
	Delay           time.Duration
	LongTailLatency bool
	LossPercent     int
	Skew            time.Duration // in whole seconds; positive if the clock is ahead
	Message         string        // a human-readable explanation, for display only
}

// FaultInjection describes how to cause a fault on one machine, and the trace event that records it.
type FaultInjection struct {
	Reason  string // the reason of the trace event, such as "DiskFull"
	Message string // the message of the trace event
	Apply   func(*Machine)
}

// Equal reports whether two faults have the same kind and details.
func (f Fault) Equal(other Fault) bool {
	return f.sameExceptPeers(other) && slices.Equal(f.Peers, other.Peers)
}

// Includes reports whether f equals other, except that f may list additional peers.
func (f Fault) Includes(other Fault) bool {
	for _, peer := range other.Peers {
		if !slices.Contains(f.Peers, peer) {
			return false
		}
	}
	return f.sameExceptPeers(other)
}

func (f Fault) sameExceptPeers(other Fault) bool {
	return f.Kind == other.Kind && f.Process == other.Process && f.Delay == other.Delay &&
		f.LongTailLatency == other.LongTailLatency && f.LossPercent == other.LossPercent && f.Skew == other.Skew &&
		f.Message == other.Message && slices.Equal(f.Ports, other.Ports)
}

// Faults lists everything that is wrong with one machine.
type Faults []Fault

// Has reports whether the list contains a fault of any of the given kinds.
func (faults Faults) Has(kinds ...FaultKind) bool {
	return slices.ContainsFunc(faults, func(f Fault) bool { return slices.Contains(kinds, f.Kind) })
}

// Includes reports whether any fault in the list includes the given one.
func (faults Faults) Includes(fault Fault) bool {
	return slices.ContainsFunc(faults, func(f Fault) bool { return f.Includes(fault) })
}

// PausesProcess reports whether the named process is paused, alone or with its whole machine.
func (faults Faults) PausesProcess(process string) bool {
	return faults.Has(FaultMachinePaused) || faults.Includes(Fault{Kind: FaultProcessPaused, Process: process})
}

// Faults returns the current faults of the machine's processes, network, disk and clock.
func (m *Machine) Faults() Faults { return m.faultsWith(m.datacenter.net.machineFaults(m)) }

// LocalFaults is like Faults without the faults of the links to other machines, which take long to find in a large datacenter.
func (m *Machine) LocalFaults() Faults { return m.faultsWith(nil) }

// faultsWith returns the machine's local faults and the given faults of its links, in the order in which reports list them.
func (m *Machine) faultsWith(linkFaults Faults) Faults {
	var faults Faults
	if m.frozen {
		faults = append(faults, Fault{Kind: FaultMachinePaused})
	}
	for _, p := range m.processes {
		if p.stopped {
			faults = append(faults, Fault{Kind: FaultProcessPaused, Process: p.Name})
		}
	}
	faults = append(faults, linkFaults...)
	if m.firewall != nil {
		if fault := m.firewallFault(); fault.Kind != NoFault {
			faults = append(faults, fault)
		}
	}
	if m.disk.full {
		faults = append(faults, Fault{Kind: FaultDiskFull})
	}
	if longTail := m.disk.slowFsyncLatencyTail != nil; longTail || m.disk.slowFsyncLatency > 0 {
		faults = append(faults, Fault{Kind: FaultSlowDisk, Delay: m.disk.slowFsyncLatency, LongTailLatency: longTail})
	}
	if skew := m.clock.skew.Truncate(time.Second); skew != 0 {
		faults = append(faults, Fault{Kind: FaultClockSkew, Skew: skew})
	}
	return faults
}

// machineFaults returns the faults of the links between m and other machines, partitions first.
func (n *network) machineFaults(m *Machine) Faults {
	if m.isolated || m.isOffline() {
		return Faults{{Kind: FaultIsolated}}
	}
	if n.cutLinkCount == 0 && len(n.faults) == 0 {
		return nil
	}
	partitioned := Fault{Kind: FaultPartitioned}
	outbound := Fault{Kind: FaultOutboundCut}
	inbound := Fault{Kind: FaultInboundCut}
	var degraded Faults
	for _, peer := range n.datacenter.machines {
		if peer == m || peer.isolated || peer.isOffline() { // An isolated peer reports that fault itself.
			continue
		}
		cutOut, cutIn := n.isCut(m, peer), n.isCut(peer, m)
		switch {
		case cutOut && cutIn:
			partitioned.Peers = append(partitioned.Peers, peer.Name)
		case cutOut:
			outbound.Peers = append(outbound.Peers, peer.Name)
		case cutIn:
			inbound.Peers = append(inbound.Peers, peer.Name)
		}
		link := n.linkFaultBetween(m, peer)
		if link == nil {
			continue
		}
		if link.lossPerMillion > 0 {
			percent := int(link.lossPerMillion / 10_000)
			degraded = append(degraded, Fault{Kind: FaultLossyLink, Peers: []string{peer.Name}, LossPercent: percent})
		}
		if link.extraLatency > 0 || link.extraJitter > 0 {
			delay := cmp.Or(link.extraLatency, link.extraJitter/2) // If the link adds only jitter, report the mean jitter as the delay.
			degraded = append(degraded, Fault{Kind: FaultSlowLink, Peers: []string{peer.Name}, Delay: delay})
		}
	}
	var faults Faults
	for _, cut := range []Fault{partitioned, outbound, inbound} {
		if len(cut.Peers) > 0 {
			faults = append(faults, cut)
		}
	}
	return append(faults, degraded...)
}
