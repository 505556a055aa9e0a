package story

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// This file attributes symptoms to faults. Being on the same machine is not enough: clock skew does not explain a lost
// quorum. If no fault is known to be the cause, none is reported.

// symptom describes something on a machine that is not working.
type symptom struct {
	machine string
	program string // the program that the failing function depends on, if any
	since   sim.Time
	event   sim.EventID // the event that started the symptom, or 0 if unknown
	// couldBeCausedBy reports whether a fault can lead to the symptom. It may be nil.
	couldBeCausedBy func(hardware.Fault) bool
}

// faultBehindSymptom returns the fault that explains a symptom, or nil. It uses the first rule that applies:
//
//  1. the symptom's program is stopped or paused;
//  2. the trace leads from the symptom's event to a fault that is still active;
//  3. the trace leads to no fault, and the machine has exactly one earlier fault that is a plausible cause;
//  4. a fault halts the whole machine.
func (d *diagnosis) faultBehindSymptom(s symptom) *Problem {
	current := d.currentFaults(s.machine)
	stopsProgram := func(f hardware.Fault) bool {
		return (f.Kind == hardware.FaultServiceStopped || f.Kind == hardware.FaultProcessPaused) && f.Process == s.program
	}
	if cause := d.problemForFaults(s.machine, filter(current, stopsProgram)); cause != nil {
		return cause
	}

	var cause *Problem
	if origin, known := d.rootCauseEvent(s.event); known && origin.IsFault() {
		cause = d.faultInjectedBy(&origin)
	} else if s.couldBeCausedBy != nil {
		earlier := d.At(FaultChange, s.machine, s.since).Faults
		candidates := filter(current, func(f hardware.Fault) bool { return earlier.Includes(f) && s.couldBeCausedBy(f) })
		if len(candidates) == 1 {
			cause = d.problemForFaults(s.machine, candidates)
		}
	}
	if cause != nil {
		return cause
	}
	return d.problemForFaults(s.machine, filter(current, haltsMachine))
}

// haltsMachine reports whether a fault keeps everything on a machine from working.
func haltsMachine(f hardware.Fault) bool {
	switch f.Kind {
	case hardware.FaultPoweredOff, hardware.FaultBooting, hardware.FaultMachinePaused, hardware.FaultIsolated:
		return true
	}
	return false
}

// faultKindPredicate returns a predicate that accepts faults of the given kinds.
func faultKindPredicate(kinds ...hardware.FaultKind) func(hardware.Fault) bool {
	return func(f hardware.Fault) bool { return slices.Contains(kinds, f.Kind) }
}

// causesIfAllKnown returns the causes of several symptoms, or nil if the cause of any of them is unknown.
func causesIfAllKnown(causes []*Problem) []*Problem {
	if slices.Contains(causes, nil) {
		return nil
	}
	return causes
}

// withSameFaults returns causes plus any identical faults on the given machines. Use it when the evidence names only some of the
// machines that are to blame.
func (d *diagnosis) withSameFaults(causes []*Problem, machines []string) []*Problem {
	return filter(d.faults, func(t *Problem) bool {
		isSame := func(cause *Problem) bool { return cause != nil && cause.Fault.Equal(t.Fault) }
		return slices.Contains(causes, t) || slices.Contains(machines, t.FaultyMachines[0]) && slices.ContainsFunc(causes, isSame)
	})
}

// findFault returns the first diagnosed fault on a machine that matches, or nil.
func (d *diagnosis) findFault(machine string, matches func(hardware.Fault) bool) *Problem {
	for _, t := range d.faults {
		if slices.Contains(t.FaultyMachines, machine) && matches(t.Fault) {
			return t
		}
	}
	return nil
}

// problemForFaults returns the first Problem that reports one of the given faults of a machine, or nil.
func (d *diagnosis) problemForFaults(machine string, faults []hardware.Fault) *Problem {
	return d.findFault(machine, func(reported hardware.Fault) bool {
		return slices.ContainsFunc(faults, func(f hardware.Fault) bool { return normalizeFaultForGrouping(f).Equal(reported) })
	})
}

// faultInjectedBy returns the fault that an event injected, or nil if it injected none or the fault has ended.
func (d *diagnosis) faultInjectedBy(e *sim.Event) *Problem {
	machine := strings.Split(e.Object+"/", "/")[1] // e.Object has the form machine/cp-1 or process/cp-1/etcd
	return d.findFault(machine, func(f hardware.Fault) bool {
		if f.Kind == hardware.FaultEtcdFailing { // The member was killed or damaged, and has not come back.
			return e.Object == "process/"+machine+"/etcd" || e.Reason == "DatabaseCorrupted"
		}
		if f.Kind == hardware.FaultProcessPaused && e.Object != "process/"+machine+"/"+f.Process {
			return false
		}
		return slices.Contains(faultDescriptions[f.Kind].eventReasons, e.Reason)
	})
}

// faultHasEnded reports whether e injected a persistent fault, and its machine no longer has it.
func (d *diagnosis) faultHasEnded(e *sim.Event) bool {
	injects := func(kind faultDescription) bool { return slices.Contains(kind.eventReasons, e.Reason) }
	return slices.ContainsFunc(faultDescriptions[:], injects) && d.faultInjectedBy(e) == nil
}

// rootCauseEvent returns the injected fault or user command that is the root cause of an event. known is false if there is
// none, or if the diagnosis must not reveal causes.
func (d *diagnosis) rootCauseEvent(id sim.EventID) (origin sim.Event, known bool) {
	if !d.shouldFindCauses {
		return sim.Event{}, false
	}
	return RootCause(d.run.FullTrace, id)
}

// describeRootCauseEvent describes a root-cause event by its command line, or else by its message.
func describeRootCauseEvent(origin *sim.Event) string {
	return cmp.Or(FirstLine(origin.Name), origin.Message)
}

// latestEvent returns the last event about an object that has one of the given reasons and is not after until, or nil.
func (d *diagnosis) latestEvent(object string, until sim.Time, reasons ...string) *sim.Event {
	for _, e := range slices.Backward(d.eventsByObject[object]) {
		if e.T <= until && slices.Contains(reasons, e.Reason) {
			return e
		}
	}
	return nil
}

// blocksPort reports whether the firewall fault f blocks port. A fault without a port list blocks all ports.
func blocksPort(f hardware.Fault, port int) bool {
	return len(f.Ports) == 0 || slices.Contains(f.Ports, port)
}

// affectsEtcdLink reports whether f is a network fault with an etcd member at the other end.
func (d *diagnosis) affectsEtcdLink(f hardware.Fault) bool {
	if f.Kind == hardware.FaultFirewall && !blocksPort(f, 2379) && !blocksPort(f, 2380) {
		return false
	}
	return slices.ContainsFunc(d.run.After.Etcd.Members, func(m truth.EtcdMember) bool {
		return slices.Contains(f.Peers, m.Machine)
	})
}

// blameEtcdMember returns the fault that keeps an etcd member from working, or nil.
func (d *diagnosis) blameEtcdMember(m *truth.EtcdMember) *Problem {
	s := symptom{machine: m.Machine, program: "etcd", since: d.now}
	if m.Up {
		isCut := faultKindPredicate(hardware.FaultPartitioned, hardware.FaultInboundCut, hardware.FaultOutboundCut, hardware.FaultFirewall)
		s.couldBeCausedBy = func(f hardware.Fault) bool { return isCut(f) && d.affectsEtcdLink(f) }
		return d.faultBehindSymptom(s)
	}
	s.couldBeCausedBy = faultKindPredicate(hardware.FaultShuttingDown)
	last := d.latestEvent("etcdmember/"+m.Name, d.now, "MemberReady", "MemberStopping", "MemberFailed", "MemberPanicked")
	if last != nil && last.Reason != "MemberReady" {
		s.since = last.T
		s.event = last.Seq
	}
	return cmp.Or(d.faultBehindSymptom(s), d.findFault(m.Machine, faultKindPredicate(hardware.FaultEtcdFailing)))
}

// blameSlowElection returns the faults of the connected etcd members that are severe enough to hold up a leader election.
func (d *diagnosis) blameSlowElection() []*Problem {
	// The packet loss at which a link is blamed for a slow election. A heuristic: TCP retransmission hides lower rates. Likewise, a slow link
	// or disk is blamed only if it delays a vote by at least half the election timeout.
	const severeLossPercent = 20
	connected := filter(d.run.After.Etcd.Members, func(m truth.EtcdMember) bool { return m.Connected })
	var causes []*Problem
	for _, m := range connected {
		for _, f := range d.currentFaults(m.Machine) {
			severe := f.LossPercent >= severeLossPercent || f.Delay > 0 && f.Delay >= m.ElectionTimeout/2
			isPeer := func(peer truth.EtcdMember) bool { return slices.Contains(f.Peers, peer.Machine) }
			if severe && (f.Kind == hardware.FaultSlowDisk || slices.ContainsFunc(connected, isPeer)) {
				causes = append(causes, d.problemForFaults(m.Machine, []hardware.Fault{f}))
			}
		}
	}
	return causes
}

// blameAPIServers returns the faults that keep the API servers on the given machines from being ready.
func (d *diagnosis) blameAPIServers(machines []string) []*Problem {
	var causes []*Problem
	for _, machine := range machines {
		causes = append(causes, d.blameAPIServer(machine))
	}
	causes = causesIfAllKnown(causes)
	var members []string
	for _, m := range d.run.After.Etcd.Members {
		members = append(members, m.Machine)
	}
	slowDisks := filter(causes, func(t *Problem) bool { return t.Fault.Kind == hardware.FaultSlowDisk })
	return append(causes, d.withSameFaults(slowDisks, members)...)
}

func (d *diagnosis) blameAPIServer(machine string) *Problem {
	s := symptom{machine: machine, program: "kube-apiserver", since: d.At(APIServerChange, machine, neverHappenedTime).Time}
	killed := d.lastRecentEventMatching(s.since, func(e *sim.Event) bool {
		return e.Reason == "Killing" && e.Object == "pod/kube-system/kube-apiserver-"+machine ||
			e.Reason == "ProcessKilled" && e.Object == "process/"+machine+"/kube-apiserver" ||
			e.Reason == "DiskLost" && e.Object == "machine/"+machine
	})
	if killed != nil && s.since.Sub(killed.T) < faultAttributionWindow {
		s.event = killed.Seq
		s.couldBeCausedBy = faultKindPredicate(hardware.FaultShuttingDown)
		return d.faultBehindSymptom(s)
	}

	isLocal := faultKindPredicate(hardware.FaultShuttingDown, hardware.FaultCertificateExpired, hardware.FaultSlowDisk)
	s.couldBeCausedBy = func(f hardware.Fault) bool { return isLocal(f) || d.affectsEtcdLink(f) }
	if cause := d.faultBehindSymptom(s); cause != nil {
		return cause
	}
	// A slow disk under any etcd member can make the API server's readiness check time out.
	for _, m := range d.run.After.Etcd.Members {
		slowMember := symptom{machine: m.Machine, since: s.since, couldBeCausedBy: faultKindPredicate(hardware.FaultSlowDisk)}
		if cause := d.faultBehindSymptom(slowMember); cause != nil {
			return cause
		}
	}
	return nil
}

// blameRejectedCertificates returns the faults that leave a component without a leader by making certificates invalid.
func (d *diagnosis) blameRejectedCertificates(component string) []*Problem {
	// Check every ready API server. Each instance of the component uses the one on its own machine, so one rejected certificate does not stop
	// the other instances.
	servers := d.NamesInState(APIServerChange, APIServerReady)
	var causes []*Problem
	for _, machine := range servers {
		causes = append(causes, d.blameExpiredCertificate(machine))
	}
	if causesIfAllKnown(causes) != nil {
		return causes
	}
	// Certificates are checked only on new connections. The last leader reconnects when it restarts, but the standbys may not.
	for _, c := range slices.Backward(d.changesByProperty[changeSeriesKey{LeaderChange, component}]) {
		if !c.Leaderless() {
			return d.withSameFaults([]*Problem{d.blameExpiredCertificate(c.Leaders[0])}, servers)
		}
	}
	return nil
}

// blameExpiredCertificate returns the fault that makes the programs on a machine reject the certificate of its API server, or nil.
// Either the certificate has expired, or it looks invalid because the machine's clock is far ahead or behind.
func (d *diagnosis) blameExpiredCertificate(machine string) *Problem {
	if expired := d.findFault(machine, faultKindPredicate(hardware.FaultCertificateExpired)); expired != nil {
		return expired
	}
	byOwnClients := filter(d.eventsFor("CertificateRejected", "machine/"+machine), func(e *sim.Event) bool { return e.Name == machine })
	rejected := lastEventUntil(byOwnClients, d.now)
	if rejected == nil {
		return nil
	}
	return d.findFault(machine, func(f hardware.Fault) bool {
		return f.Skew != 0 && d.At(FaultChange, machine, rejected.T).Faults.Includes(f)
	})
}

// blameFailedRequests returns the faults behind the most recent failed requests of an outage.
func (d *diagnosis) blameFailedRequests(probe *runner.TrafficResult, outage *runner.Outage) []*Problem {
	// How far back to sample failed requests. A heuristic: long enough for each of a few backends to receive some.
	const window = 10 * time.Second
	var causes []*Problem
	for at := max(d.run.Duration-window, outage.From); at < d.run.Duration+time.Second; at += time.Second {
		if origin, known := d.rootCauseEvent(outage.CauseAt(at)); known && origin.IsFault() {
			causes = append(causes, d.faultInjectedBy(&origin))
		}
	}
	// The sampled requests may not have hit every faulty backend, so add identical faults on the other possible backends.
	if probe.Service == "" {
		return d.withSameFaults(causes, d.NamesInState(APIServerChange, APIServerNotReady))
	}
	var hosts []string
	for _, p := range d.run.Pods {
		if p.Exists() && !p.IsSystemPod() {
			hosts = append(hosts, p.Node)
		}
	}
	return d.withSameFaults(causes, hosts)
}

// commandBehindLastingFailure returns the command that made all of a probe's requests fail, if recent requests still fail with the same error.
// Otherwise it returns "". It looks at the first failed requests, because the recorded cause of a later one is the last change of the
// Service's endpoints, which an unrelated fault may have made.
func (d *diagnosis) commandBehindLastingFailure(probe *runner.TrafficResult, phase *OutagePhase, recent []runner.Request) string {
	const beginning = 10 * time.Second // How much of the phase to sample. A heuristic, as in blameFailedRequests.
	if phase.State != AllRequestsFail {
		return ""
	}
	for _, early := range probe.RequestsBetween(phase.From, phase.From+beginning) {
		// Skip errors that name no backend, such as "no endpoints": they can continue for a new reason after the command has been undone.
		isAtBackend := early.Failed() && probe.FailureKinds[early.Failure-1].Machine != ""
		if !isAtBackend || !slices.ContainsFunc(recent, func(q runner.Request) bool { return q.Failure == early.Failure }) {
			continue
		}
		if origin, known := d.rootCauseEvent(early.Cause); known && origin.IsUserAction() {
			return describeRootCauseEvent(&origin)
		}
	}
	return ""
}

// outagePredatesCommand reports whether all requests were already failing when a command ran. The command is then not their cause, even if it
// was the last to change the Service's endpoints.
func (d *diagnosis) outagePredatesCommand(phase *OutagePhase, command *sim.Event) bool {
	const inFlight = 10 * time.Second // How long before a command a request may have been sent and still fail because of it. A heuristic.
	return phase.State == AllRequestsFail && phase.From+inFlight < d.sinceScenarioStart(command.T)
}

// notReadyEvent returns the event that marked a node NotReady, or 0 if the node is Ready.
func (d *diagnosis) notReadyEvent(node string) sim.EventID {
	current := d.At(NodeChange, node, neverHappenedTime)
	// Ignore events after the node's last state change: they may be for status updates that never reached the API server.
	e := d.latestEvent("node/"+node, current.Time.Add(time.Second), "NodeNotReady")
	if e == nil || current.State == NodeReady {
		return 0
	}
	return e.Seq
}

// blameAPIEndpoint returns the known faults that keep the API endpoint from answering.
func (d *diagnosis) blameAPIEndpoint() []*Problem {
	if !d.endpoint.isDead(d.StateIndex, d.now) {
		return nil
	}
	machines, program := d.endpoint.machinesHoldingAddress(d.StateIndex, d.now), d.endpoint.program
	if len(machines) == 0 {
		machines, program = d.endpoint.machines, "keepalived"
	}
	if program == "kube-apiserver" {
		return d.blameAPIServers(machines)
	}
	var causes []*Problem
	for _, machine := range machines {
		s := symptom{machine: machine, program: program, since: d.now, couldBeCausedBy: faultKindPredicate(hardware.FaultShuttingDown)}
		if cause := d.faultBehindSymptom(s); cause != nil {
			causes = append(causes, cause)
		}
	}
	return causes
}

// commandThatDroppedVirtualIP returns the command that made the last owner of a dead endpoint's virtual IP drop it, or "" if none did.
func (d *diagnosis) commandThatDroppedVirtualIP() string {
	deadSince := d.endpoint.deadSince(d.StateIndex, d.now)
	for _, machine := range d.endpoint.machines {
		dropped := d.latestEvent("machine/"+machine, d.now, "AddressDropped")
		if dropped == nil || dropped.T.Sub(deadSince).Abs() > time.Second {
			continue
		}
		if origin, known := d.rootCauseEvent(dropped.Seq); known && origin.IsUserAction() {
			return describeRootCauseEvent(&origin)
		}
	}
	return ""
}

// blameNode returns the faults that have kept a node, or a pod on it, from working since the given time. A nil entry stands for an
// unknown cause.
func (d *diagnosis) blameNode(node string, since sim.Time) []*Problem {
	cause := d.faultBehindSymptom(symptom{machine: node, since: since, event: d.notReadyEvent(node), couldBeCausedBy: d.canBreakNode})
	status := d.At(NodeChange, node, neverHappenedTime)
	if cause == nil && status.State == NodeUnknown && d.endpoint.isDead(d.StateIndex, status.Time) {
		if causes := d.blameAPIEndpoint(); len(causes) > 0 {
			return causes
		}
	}
	return []*Problem{cause}
}

// localProxy returns the program on each worker through which it reaches the API, or "" if there is none.
func (d *diagnosis) localProxy() string {
	if s := d.run.Scenario; s != nil && s.Spec.LoadBalancerKind() == spec.BalancerPerNode {
		return s.Spec.LoadBalancer.PerNodeProxyProgram
	}
	return ""
}

func (d *diagnosis) canBreakNode(f hardware.Fault) bool {
	switch f.Kind {
	case hardware.FaultShuttingDown, hardware.FaultDiskFull:
		return true
	case hardware.FaultFirewall:
		return blocksPort(f, 6443)
	case hardware.FaultProcessPaused, hardware.FaultServiceStopped:
		return f.Process == "kubelet" || f.Process == "containerd" || f.Process == d.localProxy()
	}
	return false
}

// blamePods returns the faults that keep pods from working, or from terminating.
func (d *diagnosis) blamePods(pods []*PodLifecycle) []*Problem {
	type failure struct {
		node  string
		since sim.Time
	}
	seen := map[failure]bool{} // The pods of a node usually fail together, so examine each node and failure time only once.
	var causes []*Problem
	for _, p := range pods {
		f := failure{p.Node, p.lastStatus().Time}
		if !seen[f] {
			seen[f] = true
			causes = append(causes, d.blameNode(f.node, f.since)...)
		}
	}
	return causesIfAllKnown(causes)
}

// scaledToZero reports whether the workloads behind a Service were deleted or scaled to zero. If so, that explains its
// failing requests, regardless of what happened to its last pods.
func (d *diagnosis) scaledToZero(service string) bool {
	if d.run.History == nil {
		return false
	}
	service, _, _ = strings.Cut(service, ":") // strip the port
	in, name, found := strings.Cut(service, "/")
	if !found {
		in, name = corev1.NamespaceDefault, service
	}
	s, exists := d.run.History.Object(api.Services, in, name, d.now).(*corev1.Service)
	if !exists || len(s.Spec.Selector) == 0 {
		return false
	}
	selector := labels.SelectorFromSet(s.Spec.Selector)
	return !slices.ContainsFunc(d.run.Pods, func(p *PodLifecycle) bool {
		wants := func(w Workload) bool { return p.workloadObject() == w.traceName() && w.Wanted > 0 }
		wanted := p.hasNoController() || p.Exists() && !p.IsCompletedOrReplaced() || slices.ContainsFunc(d.run.After.Workloads, wants)
		if !wanted || objectNamespace(p.Name) != in {
			return false
		}
		pod := d.run.History.Object(api.Pods, in, objectBaseName(p.Name), max(p.CreatedAt, d.run.Start))
		return pod != nil && selector.Matches(labels.Set(pod.GetLabels()))
	})
}
