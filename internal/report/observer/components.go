package observer

import (
	"slices"
	"strconv"
	"strings"

	"ksim/internal/report/film"
	"ksim/sim"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// component is the history of one long-running program on one machine.
type component struct {
	name                 string
	machine              *machine
	isExpectedOnMachine  bool              // the machine is supposed to run this component, so it is listed even if it never starts
	process              *hardware.Process // the component's latest process, which may have exited; nil if it has had none
	states               film.Series[film.ComponentState]
	processThatLostLease *hardware.Process // the component's most recent process that failed to renew its leader election Lease

	// The remaining fields are for etcd.
	memberName string
	clusterID  uint64
	raft       []change[film.RaftState]
}

const kubeProxy = "kube-proxy"

// isKubernetesComponent reports whether a program is released as a part of Kubernetes, and so has a Kubernetes version.
func isKubernetesComponent(program string) bool {
	switch program {
	case film.APIServer, film.ControllerManager, film.Scheduler, film.Kubelet, kubeProxy:
		return true
	}
	return false
}

// isComponent reports whether a program is a part of the cluster on a machine. A pod's nginx, for example, is not.
func (s *clusterState) isComponent(m *machine, program string) bool {
	return isKubernetesComponent(program) || program == film.Etcd || program == "containerd" ||
		slices.Contains(s.cluster.Spec().BalancerProcesses(m.spec), program)
}

func (s *clusterState) expectComponents(m *machine) {
	for _, program := range s.cluster.Spec().ServerProcessNames(m.spec) {
		s.component(m, program).isExpectedOnMachine = true
	}
}

// component returns the component of a machine with the given name, creating it if necessary.
func (s *clusterState) component(m *machine, name string) *component {
	for _, c := range m.components {
		if c.name == name {
			return c
		}
	}
	c := &component{name: name, machine: m}
	m.components = append(m.components, c)
	if isEtcd(name) {
		s.etcdMembers = append(s.etcdMembers, c)
		// Until its first sample, the member counts as absent from etcd's member list.
		c.raft = []change[film.RaftState]{{value: film.RaftState{Outside: true}}}
	}
	return c
}

// extraMemberPrefix is the prefix of the component name of each additional etcd member on a machine. The first is named "etcd".
const extraMemberPrefix = film.Etcd + ":"

func isEtcd(name string) bool {
	return name == film.Etcd || strings.HasPrefix(name, extraMemberPrefix)
}

func (c *component) isRunning() bool { return c.process != nil && c.process.Alive() }

// etcdComponentName finds or creates the component for an etcd process, assigns the process to it, and returns the component's name. If
// another etcd already runs on the machine and p does not know its member name yet, it assigns nothing and returns film.Etcd.
func (s *clusterState) etcdComponentName(p *hardware.Process) string {
	m := s.machinesByName[p.Machine().Name]
	if m == nil {
		return film.Etcd
	}
	for _, c := range m.components {
		if c.process == p {
			return c.name
		}
	}
	c := s.component(m, film.Etcd)
	if c.isRunning() {
		server, hasStarted := p.ObservableState().(*raft.Server)
		if !hasStarted {
			return film.Etcd
		}
		c = s.component(m, extraMemberPrefix+sanitized(server.Name()))
	}
	c.process = p
	s.markChanged(m.Name)
	return c.name
}

// findComponents assigns the processes of a machine to its components.
func (s *clusterState) findComponents(m *machine) {
	m.lacksVersion = false
	for _, p := range m.hardware.Processes() {
		switch {
		case p.PodIP != "" || !s.isComponent(m, p.Name):
		case p.Name == film.Etcd:
			s.etcdComponentName(p)
		default:
			if c := s.component(m, p.Name); !c.isRunning() {
				c.process = p
			}
			m.lacksVersion = m.lacksVersion || isKubernetesComponent(p.Name) && m.versions[p.Name] == ""
		}
	}
}

func (s *clusterState) recordComponents(m *machine) {
	for _, c := range m.components {
		setValue(&c.states, s.now, s.stateOf(c))
	}
}

func (s *clusterState) stateOf(c *component) film.ComponentState {
	machine := c.machine.Name
	state := film.ComponentState{HoldsLease: s.leaseHolders[c.name] == machine}
	if !c.isRunning() {
		return state
	}
	state.Running = true
	state.Frozen = c.process.Stopped() || c.machine.hardware.Frozen()
	state.Version = c.machine.versions[c.name]
	state.Active = slices.Contains(s.world.ActingLeaders(c.name), machine) && c.processThatLostLease != c.process
	if c.name == film.APIServer {
		state.Unready = !slices.Contains(s.world.APIReady(), truth.APIServerReadiness{Machine: machine, Ready: true})
	}
	if server, isMember := c.process.ObservableState().(*raft.Server); isMember {
		state.Version = server.Version()
	}
	return state
}

// noteResignation handles the trace event in which a controller manager or scheduler reports that it has stopped leading. The process
// counts as inactive from then on, although it can live for some more seconds while it tries in vain to release the Lease.
func (s *clusterState) noteResignation(e sim.Event) {
	m := s.machinesByName[e.Machine]
	if m == nil || !controlplane.IsEndOfLeadership(&e) {
		return
	}
	for _, c := range m.components {
		if c.name == e.Component {
			c.processThatLostLease = c.process
			s.markChanged(m.Name)
		}
	}
}

// sampleRaft records the Raft state of each etcd member, and returns how many have changed. It must be called after every event, because
// no change counter covers the growth of a Raft log.
func (s *clusterState) sampleRaft(now sim.Time) (changes int) {
	for _, c := range s.etcdMembers {
		last := c.raft[len(c.raft)-1].value
		state := s.raftStateOf(c, last)
		if state == last {
			continue
		}
		c.raft = append(c.raft, change[film.RaftState]{now, state})
		changes++
		if last.Role == "" { // The member has just started, so inspect its machine again to pick up its version.
			s.markChanged(c.machine.Name)
		}
	}
	return changes
}

func (s *clusterState) raftStateOf(c *component, last film.RaftState) film.RaftState {
	var server *raft.Server
	if c.process != nil {
		server, _ = c.process.ObservableState().(*raft.Server)
	}
	state := last
	state.Role = ""
	if server != nil {
		state.Role = server.Role()
		if server.IsPreCandidate() {
			state.Role = "pre-candidate"
		}
		state.Term = server.Term()
		state.Last = server.LastIndex()
		state.Commit = min(server.Commit(), state.Last)
		c.memberName = server.Name()
		if id := server.ClusterID(); id != c.clusterID {
			c.clusterID = id
			state.ClusterID = strconv.FormatUint(id, 16)
		}
	}
	inOtherCluster := server != nil && s.etcd.ClusterID != "" && state.ClusterID != s.etcd.ClusterID
	state.Outside = inOtherCluster || !s.isInEtcdMemberList(c)
	return state
}

// isInEtcdMemberList reports whether etcd's member list has an entry for a component.
func (s *clusterState) isInEtcdMemberList(c *component) bool {
	return slices.ContainsFunc(s.etcd.Members, func(entry truth.EtcdMember) bool {
		return entry.Machine == c.machine.Name && (c.name == film.Etcd || entry.Name == c.memberName)
	})
}

// keptRaftStates thins out the history of an etcd member. It keeps the first and last state, the states that are in effect at some time in
// the time windows that the recording keeps, and those in which something other than the last index or the commit index changes.
func keptRaftStates(all []change[film.RaftState], kept windows) []change[film.RaftState] {
	var result []change[film.RaftState]
	for i, c := range all {
		if i > 0 && i+1 < len(all) && !kept.overlap(c.at, all[i+1].at) {
			before := all[i-1].value
			before.Last = c.value.Last
			before.Commit = c.value.Commit
			if before == c.value {
				continue
			}
		}
		result = append(result, c)
	}
	return result
}

func (o *Observer) recordedComponent(c *component, keptRaft windows) film.Component {
	recorded := film.Component{Name: c.name, States: cloneSeries(c.states)}
	for _, state := range keptRaftStates(c.raft, keptRaft) {
		setValue(&recorded.Raft, o.seconds(max(state.at, o.start)), state.value)
	}
	return recorded
}
