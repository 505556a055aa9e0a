package observer

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/film"
	"ksim/internal/report/printable"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell"
)

// LabelFuncs supplies the texts that a recording shares with other reports.
type LabelFuncs struct {
	FaultLabel  func(hardware.Fault) string
	Workload    func(*corev1.Pod) (kind, name string) // the lower-case kind and the name of a pod's top-level owner
	IsSystemPod func(*corev1.Pod) bool
}

// Observer records one run. It watches the cluster from power-on, so that it knows the connections and timers that are
// there when the scenario starts, but it keeps a history only from Start on. It implements hardware.Observer.
type Observer struct {
	cluster shell.Cluster
	kernel  *sim.Kernel
	started bool
	start   sim.Time // time zero of the recording

	state     *clusterState
	processes map[*hardware.Process]*processState // the running processes that have communicated or set a timer

	connections    []*connection // in the order in which they were opened
	connectionEnds map[*hardware.Conn]*connectionEnd
	listeners      map[listenerAddress]film.Endpoint // who last accepted a connection at each address

	messageTracks    map[film.Lens]*messageTrack
	significantTimes []sim.Time // the times of significant events since the start, in order
	messageCount     int
	exchangeCount    int
	deliveredMessage *message // the message that the current event has delivered, if any
	writes           writeIndex
	objects          *objectNames
	lockHolders      map[string]string     // the holder of each leader election lock, according to the latest API response
	userRequests     map[string][]*message // by probe: the requests whose outcome is not known yet
	serviceByProbe   map[string]string     // by probe: the name of the Service that it sends requests to

	timers               []*timer // in the order in which they were first set
	timersByKey          map[timerKey]*timer
	ongoingSkippedChecks []*skippedChecks // the periodic checks that the simulator is currently skipping because the cluster is idle
}

// processState is what the observer remembers about a running process.
type processState struct {
	endpoint film.Endpoint
	timers   []*timer
	// the latest request of each kind that the process may send periodically
	periodicRequests []periodicRequest
	// the Raft requests that an etcd member has received and not yet answered
	unansweredRaft map[raftRequestKey][]*message
}

// Attach returns a builder that builds a cluster with build, or with runner.BuildCluster if that is nil, and attaches an
// Observer to it.
func Attach(build runner.ClusterBuilder) runner.ClusterBuilder {
	if build == nil {
		build = runner.BuildCluster
	}
	return func(k *sim.Kernel, s *spec.ClusterSpec) (shell.Cluster, error) {
		cluster, err := build(k, s)
		if err != nil {
			return nil, err
		}
		datacenterOf(cluster).SetObserver(newObserver(cluster))
		return cluster, nil
	}
}

// ForRun returns the observer that Attach has attached to a run's cluster, or nil if there is none.
func ForRun(run *runner.ScenarioRun) *Observer {
	o, _ := datacenterOf(run.Cluster).Observer().(*Observer)
	return o
}

func datacenterOf(cluster shell.Cluster) *hardware.Datacenter {
	return cluster.Machine(spec.AdminMachineName).Datacenter()
}

func newObserver(cluster shell.Cluster) *Observer {
	return &Observer{
		cluster:        cluster,
		kernel:         cluster.Kernel(),
		state:          newClusterState(cluster),
		processes:      map[*hardware.Process]*processState{},
		connectionEnds: map[*hardware.Conn]*connectionEnd{},
		listeners:      map[listenerAddress]film.Endpoint{},
		messageTracks:  newMessageTracks(),
		objects:        newObjectNames(),
		lockHolders:    map[string]string{},
		userRequests:   map[string][]*message{},
		serviceByProbe: map[string]string{},
		timersByKey:    map[timerKey]*timer{},
	}
}

// Start begins the recording, with run.Start as its time zero. From then on, call Sample after every event.
func (o *Observer) Start(run *runner.ScenarioRun, wording LabelFuncs) {
	o.started = true
	o.start = run.Start
	o.significantTimes = []sim.Time{o.start}
	o.kernel.Observe(o.noteSignificantEvent)
	o.kernel.Observe(o.state.noteResignation)
	run.AfterProbeRequest = o.recordProbeOutcome
	for _, probe := range run.Scenario.Traffic {
		if service, err := scenario.ParseServiceRef(probe.Service); probe.Service != "" && err == nil {
			o.serviceByProbe[probe.Name] = sanitized(service.Name)
		}
	}
	o.forgetClosedConnections()
	o.state.start(wording)
	o.Sample(o.start)
}

// Sample records the state that the last event has left behind.
func (o *Observer) Sample(now sim.Time) {
	if o.deliveredMessage != nil {
		o.writes.findEvent(o.deliveredMessage.write, o.kernel.Trace())
		o.deliveredMessage = nil
	}
	o.state.sample(o.seconds(now))
	o.messageTracks[film.LensRaft].recordCount += o.state.sampleRaft(now)
	o.thinIfTooLarge(now)
}

// Recording returns the recording from the start of the run up to the offset length. It may be called again as the run continues.
func (o *Observer) Recording(length time.Duration) *film.Recording {
	end := o.start.Add(length)
	kept := o.finalWindows(end)
	r := &film.Recording{
		Length:      o.seconds(end),
		Machines:    o.recordedMachines(kept[film.LensRaft]),
		Pods:        o.state.recordedPods(),
		LinkCuts:    append([]film.LinkCut{}, o.state.cuts...),
		Voters:      cloneSeries(o.state.voters),
		Connections: o.recordedConnections(kept[backgroundLens]),
		Omissions:   o.omissions(kept),
	}
	skipped := o.reconstruct(kept, end)
	r.Messages = o.recordedMessages(kept, skipped.messages, end)
	r.Timers = o.recordedTimers(kept, skipped.resets)
	return r
}

// seconds converts a simulated time to seconds since the start of the recording, rounded to a microsecond.
func (o *Observer) seconds(t sim.Time) float64 {
	return float64(t.Sub(o.start).Round(time.Microsecond)/time.Microsecond) / 1e6
}

// process returns the observer's state of a process.
func (o *Observer) process(p *hardware.Process) *processState {
	state := o.processes[p]
	if state == nil {
		state = &processState{endpoint: o.endpointOf(p)}
		// Do not cache an etcd process before it has started up, because its member name can depend on its flags.
		isNamed := p.Name != film.Etcd || p.ObservableState() != nil
		if p.Alive() && isNamed {
			o.processes[p] = state
		}
	}
	return state
}

// MachineChanged implements hardware.Observer.
func (o *Observer) MachineChanged(m *hardware.Machine) { o.state.markChanged(m.Name) }

// ProcessExited implements hardware.Observer.
func (o *Observer) ProcessExited(p *hardware.Process) {
	state := o.processes[p]
	if state == nil {
		return
	}
	delete(o.processes, p)
	for _, t := range state.timers {
		if t.process == p {
			o.setTimer(t, countdown{})
			t.process = nil
		}
	}
}

// sanitized returns text that is safe to display. Names and error messages can come from a scenario.
func sanitized(text string) string {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return printable.EscapeLine(text)
		}
	}
	return text
}
