package observer

import (
	"slices"

	"ksim/internal/report/film"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/shell"
)

// machine is the history of one machine.
type machine struct {
	film.Machine // Components is not set; see the field components
	spec         spec.Machine
	hardware     *hardware.Machine
	runtime      *containerd.Runtime // nil if the machine has none
	components   []*component

	isChanged              bool
	lastRuntimeChangeCount uint64            // the container runtime's change counter when the machine was last inspected
	faultGeneration        uint64            // the generation of the machine's faults when it was last inspected
	versions               map[string]string // by component
	lacksVersion           bool              // a component has been started, but does not know its version yet
	cutLinks               []link            // the cut links that the machine reported when it was last inspected
	runningPods            []*pod
}

// link is one direction of the network between two machines.
type link struct{ from, to string }

func newMachine(cluster shell.Cluster, described spec.Machine) *machine {
	m := &machine{spec: described, hardware: cluster.Machine(described.Name), runtime: cluster.Containerd(described.Name)}
	m.Name = described.Name
	m.Zone = sanitized(described.Zone)
	for _, role := range []struct {
		described spec.Role
		recorded  film.Role
	}{{spec.RoleControlPlane, film.RoleControlPlane}, {spec.RoleEtcd, film.RoleEtcd}, {spec.RoleWorker, film.RoleWorker},
		{spec.RoleLoadBalancer, film.RoleBalancer}, {spec.RoleAdmin, film.RoleAdmin}} {
		if described.HasRole(role.described) {
			m.Roles = append(m.Roles, role.recorded)
		}
	}
	return m
}

// mayHaveChanged reports whether the machine must be inspected even if its power and processes are unchanged: its containers or virtual
// IPs have changed, or the version of a component is still unknown.
func (m *machine) mayHaveChanged() bool {
	if m.lacksVersion || m.runtime != nil && m.runtime.ChangeCount() != m.lastRuntimeChangeCount {
		return true
	}
	addresses, _ := m.hardware.FloatingIPs()
	return !slices.Equal(addresses, lastValue(m.VirtualIPs))
}

func (m *machine) power() film.Power {
	switch {
	case !m.hardware.Up():
		return film.PowerOff
	case m.hardware.Frozen():
		return film.PowerFrozen
	}
	return film.PowerOn
}

func (s *clusterState) inspectChangedMachines() {
	cutsChanged := false
	for _, m := range s.changedMachines {
		actual := s.world.InspectMachine(m.Name)
		setValue(&m.Power, s.now, m.power())
		setValueFunc(&m.VirtualIPs, s.now, actual.Addresses, slices.Equal)
		if generation := s.world.MachineFaultGeneration(m.Name); generation != m.faultGeneration || !s.sampled {
			m.faultGeneration = generation
			labels, cutOff := s.faultLabelsAndCutLinks(m, actual.Faults)
			setValueFunc(&m.Faults, s.now, labels, slices.Equal)
			if !slices.Equal(cutOff, m.cutLinks) {
				m.cutLinks = cutOff
				cutsChanged = true
			}
		}
		m.versions = actual.Releases
		s.findComponents(m)
		s.recordComponents(m)
		s.recordContainers(m)
		m.isChanged = false // Clear the flag last, because finding an etcd member above marks the machine as changed again.
	}
	s.changedMachines = s.changedMachines[:0]
	if cutsChanged {
		s.recordCuts()
	}
}

// faultLabelsAndCutLinks splits a machine's faults into the network links that they cut and labels for the other faults, such as a slow
// disk. A paused machine gets no label, because that is recorded as its power state.
func (s *clusterState) faultLabelsAndCutLinks(m *machine, faults hardware.Faults) (labels []string, cutOff []link) {
	for _, f := range faults {
		switch {
		// Skip these: a pause is recorded as a power state, and an inbound cut as the peer's outbound cut.
		case f.Kind == hardware.FaultMachinePaused, f.Kind == hardware.FaultInboundCut:
		case f.Kind == hardware.FaultIsolated:
			for _, peer := range s.machines {
				if peer != m {
					cutOff = append(cutOff, link{m.Name, peer.Name}, link{peer.Name, m.Name})
				}
			}
		case f.Kind == hardware.FaultPartitioned, f.Kind == hardware.FaultOutboundCut:
			for _, peer := range f.Peers {
				cutOff = append(cutOff, link{m.Name, peer})
			}
		case f.Kind == hardware.FaultFirewall && len(f.Ports) == 0:
			labels = append(labels, sanitized(s.labelFuncs.FaultLabel(f)))
			for _, peer := range f.Peers {
				cutOff = append(cutOff, link{m.Name, peer}, link{peer, m.Name})
			}
		case f.Kind == hardware.FaultLossyLink && f.LossPercent == 100:
			cutOff = append(cutOff, link{m.Name, f.Peers[0]})
		case f.Kind == hardware.FaultServiceStopped && f.Process == film.Kubelet:
			labels = append(labels, film.KubeletStoppedFaultLabel)
		default:
			labels = append(labels, sanitized(s.labelFuncs.FaultLabel(f)))
		}
	}
	return labels, cutOff
}

// recordCuts updates the history of cut network links. It starts a film.LinkCut for each link that is newly cut, and ends those whose links
// work again.
func (s *clusterState) recordCuts() {
	stillOpen := map[link]int{}
	for _, m := range s.machines {
		for _, l := range m.cutLinks {
			_, isKnown := stillOpen[l]
			if isKnown || s.machinesByName[l.from] == nil || s.machinesByName[l.to] == nil {
				continue
			}
			i, wasOpen := s.openCuts[l]
			if !wasOpen {
				i = len(s.cuts)
				s.cuts = append(s.cuts, film.LinkCut{From: l.from, To: l.to, Begin: s.now})
			}
			stillOpen[l] = i
		}
	}
	for l, i := range s.openCuts { // any order: each cut is ended independently
		if _, isOpen := stillOpen[l]; !isOpen {
			s.cuts[i].End = nonZeroSeconds(s.now)
		}
	}
	s.openCuts = stillOpen
}

func lastValue[T any](series film.Series[T]) (value T) {
	if n := len(series); n > 0 {
		value = series[n-1].Value
	}
	return value
}

func (o *Observer) recordedMachines(keptRaft windows) []film.Machine {
	all := []film.Machine{}
	for _, m := range o.state.machines {
		recorded := m.Machine
		recorded.Power = cloneSeries(m.Power)
		recorded.Node = slices.Clone(m.Node)
		recorded.Faults = slices.Clone(m.Faults)
		recorded.VirtualIPs = slices.Clone(m.VirtualIPs)
		recorded.Components = []film.Component{}
		for _, c := range m.components {
			if c.isExpectedOnMachine || len(c.states) > 0 {
				recorded.Components = append(recorded.Components, o.recordedComponent(c, keptRaft))
			}
		}
		all = append(all, recorded)
	}
	return all
}
