package story

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/internal/scenario/recovery"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
)

// Problem is something that is wrong at the end of a run: either a fault on one or more machines, or an effect that
// users or administrators notice. Its texts are only for display; logic uses Severity, Fault and Causes.
type Problem struct {
	Severity       Severity
	Fault          hardware.Fault // has kind NoFault if the problem is a symptom rather than a fault
	FaultyMachines []string       // the machines that have the fault
	Causes         []*Problem     // the faults that are known to lead to the effect, machine by machine; see GroupFaults
	EndsAt         time.Duration  // when the problem ends by itself; NeverTime if it does not; 0 to show no end time
	Object         string         // the object to pass to ksim why

	What             string // description, such as "API writes fail"
	ShortDescription string // short form of What; empty if What has no details to omit
	Why              string // reason, such as "etcd has 1 of 3 members but needs 2"; empty if unknown
	Trigger          string // the command or event that led to the effect; shown instead of Why

	index               int  // the fault's index in diagnosis.faults, which sets the order of reporting
	affectsOnlyKubectl  bool // only the administrator's kubectl is affected, so the cluster counts as recovered
	recoveryTimesDiffer bool // some of FaultyMachines recover before EndsAt

	pods []*PodLifecycle // the affected pods, if the problem is that pods are down or not ready
}

// Continues reports whether p is the same problem as one that was diagnosed at an earlier time. A problem of several pods continues as long
// as one of them has it.
func (p *Problem) Continues(earlier *Problem) bool {
	affected := map[string]bool{}
	for _, pod := range earlier.pods {
		affected[pod.Name] = true
	}
	return p.Object == earlier.Object || slices.ContainsFunc(p.pods, func(pod *PodLifecycle) bool { return affected[pod.Name] })
}

// AffectsOnlyKubectl reports whether the problem blocks only the administrator's kubectl, while other clients may still reach the API.
func (p *Problem) AffectsOnlyKubectl() bool { return p.affectsOnlyKubectl }

// Text describes the problem and, if known, when it ends.
func (p *Problem) Text() string {
	if p.EndsAt <= 0 || p.EndsAt == NeverTime {
		return p.What
	}
	until := "until " + FormatClock(p.EndsAt)
	if p.recoveryTimesDiffer {
		until = "(the last " + until + ")"
	}
	return cmp.Or(p.ShortDescription, p.What) + " " + until
}

// TextWithReason returns Text followed by the reason, if one is known.
func (p *Problem) TextWithReason() string {
	switch {
	case p.Trigger != "":
		return p.Text() + " after " + strings.TrimSuffix(p.Trigger, ".")
	case p.Why != "":
		return p.Text() + ": " + strings.TrimSuffix(p.Why, ".")
	}
	return p.Text()
}

// NamesOrCount lists machine names, or returns their count if the list would be too long.
func NamesOrCount(machines []string) string {
	const most = 30 // maximum length of the list in characters; about half a line of a small terminal
	if names := JoinNames(machines); len(names) <= most || len(machines) == 1 {
		return names
	}
	return FormatCountWithNoun(len(machines), "machine")
}

// diagnosis holds the state used to determine what is wrong at the end of a run.
type diagnosis struct {
	*runIndex
	now              sim.Time
	endpoint         apiEndpoint
	futureStates     *StateIndex // states of the same run, simulated beyond now
	shouldFindCauses bool        // whether effects are traced back to faults and commands
	faults           []*Problem  // one for each fault of each machine, except that all partitioned machines share one
	observedEffects  []*Problem
}

// Diagnose returns what is wrong at the end of a run, with the worst effect first. future is the same run simulated
// further, and is used to find when each problem ends. If findCauses is set, effects are traced back to their causes.
func Diagnose(run, future *RunRecord, findCauses bool) (effects, faults []*Problem) {
	if run.After == nil {
		return nil, nil
	}
	d := &diagnosis{
		runIndex:         newRunIndex(run),
		now:              run.Start.Add(run.Duration),
		futureStates:     future.IndexStates(),
		shouldFindCauses: findCauses,
	}
	if run.Scenario != nil {
		d.endpoint = findAPIEndpoint(run.Scenario.Spec)
	}
	etcd := &run.After.Etcd
	apiAvailable := etcd.Quorum && etcd.Leader != "" && len(d.NamesInState(APIServerChange, APIServerReady)) > 0
	d.checkMachines()
	d.checkControlPlane()
	d.checkRequests(apiAvailable && !d.endpointBlocksClients())
	d.checkApplications()
	if apiAvailable { // An unavailable API already explains missing leaders and NotReady nodes.
		d.checkLeaders()
		d.checkNodes()
		d.checkKubectlTLS()
	}
	d.checkDrains()
	slices.SortStableFunc(d.observedEffects, func(a, b *Problem) int { return cmp.Compare(a.Severity, b.Severity) })
	return d.observedEffects, GroupFaults(d.faults)
}

// GroupFaults merges per-machine faults, such as an effect's Causes, into one Problem for all machines that have the same fault.
func GroupFaults(faults []*Problem) (groups []*Problem) {
	byIndex := func(a, b *Problem) int { return cmp.Compare(a.index, b.index) }
	for _, t := range slices.Compact(slices.SortedFunc(slices.Values(faults), byIndex)) {
		i := slices.IndexFunc(groups, func(group *Problem) bool { return group.Fault.Equal(t.Fault) })
		if i < 0 {
			group := *t
			group.FaultyMachines = slices.Clone(t.FaultyMachines)
			groups = append(groups, &group)
			continue
		}
		group := groups[i]
		group.FaultyMachines = append(group.FaultyMachines, t.FaultyMachines...)
		group.recoveryTimesDiffer = group.recoveryTimesDiffer || FormatClock(group.EndsAt) != FormatClock(t.EndsAt)
		group.EndsAt = max(group.EndsAt, t.EndsAt)
	}
	for _, group := range groups {
		if len(group.FaultyMachines) > 1 && group.Fault.Kind != hardware.FaultPartitioned {
			group.What, group.ShortDescription = describeFault(group.Fault, group.FaultyMachines)
		}
	}
	return groups
}

// add records a problem that users or administrators notice. Its causes are put in the order of d.faults, without duplicates and nil
// entries.
func (d *diagnosis) add(t Problem) {
	t.Causes = filter(d.faults, func(f *Problem) bool { return slices.Contains(t.Causes, f) })
	d.observedEffects = append(d.observedEffects, &t)
}

func (d *diagnosis) state(kind ChangeKind, name string) State {
	return d.At(kind, name, neverHappenedTime).State
}

func (d *diagnosis) isMachineOn(machine string) bool {
	return d.isPoweredOn(machine, neverHappenedTime)
}

// firstTimeWhen returns the first time after now at which a condition holds, or NeverTime if it does not hold in the
// simulated future.
func (d *diagnosis) firstTimeWhen(holds func(at sim.Time) bool) time.Duration {
	for _, c := range d.futureStates.run.Changes {
		if c.Time > d.now && holds(c.Time) {
			return d.sinceScenarioStart(c.Time)
		}
	}
	return NeverTime
}

// checkControlPlane reports the worst problem of etcd, the API servers and their endpoint. One is enough: an outage explains the lesser
// problems, and a lost member and a lost API server are usually the same machine.
func (d *diagnosis) checkControlPlane() {
	etcd := &d.run.After.Etcd
	servers := d.NamesInState(APIServerChange, APIServerReady, APIServerNotReady)
	down := d.NamesInState(APIServerChange, APIServerNotReady)
	up, all := d.CountEtcdVoters(etcd)
	needed := QuorumSize(all)
	var about string
	var causes []*Problem
	for m := range elementPointers(etcd.Members) {
		if m.Alarm == "NOSPACE" {
			d.add(Problem{What: "API writes fail", Why: "etcd's database is full", Object: "etcdmember/" + m.Name})
			return
		}
		if !m.Connected && !m.IsLearner {
			causes = append(causes, d.blameEtcdMember(m))
			about = "etcdmember/" + m.Name
		}
	}
	switch {
	case all > 0 && !etcd.Quorum:
		why := fmt.Sprintf("etcd has %d of %d members but needs %d", up, all, needed)
		if up >= needed {
			why = "the etcd members cannot reach each other"
		}
		d.add(Problem{What: "API writes fail", Why: why, EndsAt: d.writesResumeAt(servers), Causes: causes, Object: about})
	case all > 0 && etcd.Leader == "":
		causes = append(causes, d.blameSlowElection()...)
		d.add(Problem{What: "API writes fail while etcd elects a leader", Causes: causes, Object: about})
	case len(down) > 0 && len(down) == len(servers):
		d.add(Problem{What: "no API server is ready, so writes fail", EndsAt: d.writesResumeAt(servers),
			Causes: d.blameAPIServers(down)})
	case len(servers) > 0 && d.endpointBlocksClients():
		if d.endpoint.isDead(d.StateIndex, d.now) {
			d.reportDeadAPIEndpoint(servers)
		} else {
			d.reportUnreachableAPI()
		}
	case up < all:
		spare, noun := "cannot lose another", "member"
		if up > needed {
			spare = fmt.Sprintf("can lose %d more", up-needed)
			noun = InflectForCount(up-needed, "{member|members}")
		}
		d.add(Problem{Severity: SeverityClusterImpact, What: fmt.Sprintf("etcd has %d of %d members and %s", up, all, spare),
			ShortDescription: "etcd " + spare + " " + noun, Causes: causes, Object: about})
	case len(down) > 0:
		d.add(Problem{Severity: SeverityClusterImpact, What: "the API server on " + JoinNames(down) + " is not ready; the others are still serving",
			Causes: d.blameAPIServers(down), Object: "pod/kube-system/kube-apiserver-" + down[0]})
	}
}

// endpointBlocksClients reports whether clients cannot reach the API. If the run has a history, the answer is recorded there.
// Otherwise it reports whether the API endpoint is dead with no sign of a replacement: an administrator may have started another
// balancer, or pointed the endpoint's host name at another machine.
func (d *diagnosis) endpointBlocksClients() bool {
	if h := d.futureStates.run.History; h != nil {
		blockage, _ := h.APIBlockage(d.now)
		return len(blockage.Obstacles) > 0
	}
	if !d.endpoint.isDead(d.StateIndex, d.now) {
		return false
	}
	// A worker that is still Ready this long after the endpoint died must be reaching the API another way. A heuristic: longer than it takes
	// to mark a node NotReady.
	longestDetection := 2*time.Minute + recovery.DetectionDelay(d.run.Scenario.Spec)
	deadSince := d.endpoint.deadSince(d.StateIndex, d.now)
	servers := d.NamesInState(APIServerChange, APIServerReady, APIServerNotReady)
	reachesAPI := func(node string) bool {
		recovered := d.At(NodeChange, node, d.now).Time > deadSince
		return !slices.Contains(servers, node) && (recovered || d.now.Sub(deadSince) > longestDetection)
	}
	return !slices.ContainsFunc(d.NamesInState(NodeChange, NodeReady), reachesAPI)
}

// reportDeadAPIEndpoint reports that the API cannot be reached although one of the given API servers is ready.
func (d *diagnosis) reportDeadAPIEndpoint(servers []string) {
	t := Problem{What: "the API is unreachable at " + d.endpoint.address, ShortDescription: "the API is unreachable",
		EndsAt: d.writesResumeAt(servers), Causes: d.blameAPIEndpoint(), Object: "machine/" + d.endpoint.machines[0]}
	if len(t.Causes) > 0 {
		t.Object = t.Causes[0].Object
	} else if d.shouldFindCauses && d.endpoint.isVirtual {
		t.Why = "no machine has the virtual IP"
		t.Trigger = d.commandThatDroppedVirtualIP()
	}
	d.add(t)
}

// writesResumeAt returns when the API accepts writes again, or NeverTime. If a probe sends writes, their outcome decides, as it does in
// the timeline: a load balancer takes a few seconds to notice that an API server is ready.
func (d *diagnosis) writesResumeAt(servers []string) time.Duration {
	ready := d.controlPlaneRecoversAt(servers)
	end := ready
	for probe := range elementPointers(d.futureStates.run.Traffic) {
		if probe.APIRequestKind != "write" {
			continue
		}
		for outage := range elementPointers(probe.Outages) {
			for _, phase := range OutagePhases(probe, outage) {
				if phase.State != AllRequestsFail || phase.From > ready || phase.To <= ready {
					continue
				}
				if phase.Ongoing {
					return NeverTime
				}
				end = max(end, phase.To)
			}
		}
	}
	return end
}

// controlPlaneRecoversAt returns when etcd has a leader, the endpoint answers and one of the API servers is ready for more than a moment,
// or NeverTime.
func (d *diagnosis) controlPlaneRecoversAt(servers []string) time.Duration {
	// How long an API server must stay ready to count as recovered. A heuristic: with slow disks, readiness flaps every few seconds while all
	// writes fail.
	const moment = 10 * time.Second
	future := d.futureStates.run
	works := func(at sim.Time) bool {
		if d.endpoint.isDead(d.futureStates, at) {
			return false
		}
		etcd := future.History.Etcd(at)
		return etcd.Quorum && etcd.Leader != "" && slices.ContainsFunc(servers, func(server string) bool {
			return d.futureStates.At(APIServerChange, server, at).State == APIServerReady
		})
	}
	return d.firstTimeWhen(func(at sim.Time) bool {
		failsAgain := func(c StateChange) bool { return c.Time > at && c.Time.Sub(at) < moment && !works(c.Time) }
		return d.sinceScenarioStart(at)+moment <= future.Duration && works(at) && !slices.ContainsFunc(future.Changes, failsAgain)
	})
}

// checkRequests reports the probes whose requests are failing.
func (d *diagnosis) checkRequests(apiAvailable bool) {
	at := d.run.Duration
	for i := range d.run.Traffic {
		probe := &d.run.Traffic[i]
		status := d.run.RequestsAt(probe, at)
		if status.Outage == nil || status.Now == RequestsSucceed || status.Now == NoRequestsSent {
			continue
		}
		if probe.Service == "" && !apiAvailable { // Skip API probes while the API is down, because checkControlPlane already reports that.
			continue
		}
		s := status.Outage
		future := &d.futureStates.run.Traffic[i]
		index := len(probe.Outages) - 1
		if status.Phase.State.Failing() && !future.Outages[index].IsFailingAt(at) {
			continue
		}
		t := Problem{Severity: SeverityUserImpact, What: describeRequestsNow(probe, status.Phase), Why: status.Phase.Reasons,
			Object: "traffic/" + probe.Name}
		recent := recentFailures(probe, status.Phase, at)
		if len(recent) > 0 { // A long phase can include errors that have ended.
			t.Why = failureReasons(probe.GroupFailures(recent))
		}
		d.forecastEndOfOutage(&t, future, index)
		firstCommand := d.commandBehindLastingFailure(probe, status.Phase, recent)
		switch act, known := d.rootCauseEvent(s.CauseAt(at)); {
		case d.scaledToZero(probe.Service):
			t.Why = "the Service has no pods"
		case known && act.IsUserAction() && !d.outagePredatesCommand(status.Phase, &act):
			t.Trigger = describeRootCauseEvent(&act)
		case firstCommand != "":
			t.Trigger = firstCommand
		default:
			t.Causes = d.blameFailedRequests(probe, s)
		}
		d.add(t)
	}
}

// recentFailures returns the failed requests of the current phase of an outage that were sent shortly before the time at.
func recentFailures(probe *runner.TrafficResult, phase *OutagePhase, at time.Duration) []runner.Request {
	const window = 30 * time.Second // A heuristic: long enough for each of a few backends to receive some requests.
	return filter(probe.RequestsBetween(max(phase.From, at-window), at+1), func(q runner.Request) bool { return q.Failed() })
}

// describeRequestsNow says what happens to a probe's requests in the current phase of an outage.
func describeRequestsNow(probe *runner.TrafficResult, phase *OutagePhase) string {
	const smallestSample = 5 // The fewest requests for which a failure rate is reported. A heuristic.
	requests := "requests from " + probe.Name
	switch {
	case phase.State == RequestsDelayed:
		return requests + " are delayed"
	case phase.Sent < smallestSample:
		return requests + " are failing"
	case phase.State == AllRequestsFail:
		return "all " + requests + " are failing"
	}
	return phase.FailureRate() + " of " + requests + " are failing"
}

// forecastEndOfOutage sets t.EndsAt to the end of a probe's outage. future is the probe's result in the run that was simulated further,
// and index is the outage's position in future.Outages.
func (d *diagnosis) forecastEndOfOutage(t *Problem, future *runner.TrafficResult, index int) {
	// How long the simulation must continue past the end of an outage for that end to be trusted. A heuristic: if only some requests fail, a
	// shorter failure-free period may be a coincidence.
	const confirmation = 10 * time.Second
	outage := &future.Outages[index]
	t.EndsAt = NeverTime
	if outage.Ongoing || outage.To+confirmation > d.futureStates.run.Duration {
		return
	}
	t.EndsAt = outage.End()
	phases := OutagePhases(future, outage)
	// The failure rate will change before the outage ends, so leave it out of the short description.
	if last := phases[len(phases)-1]; last.From > d.run.Duration {
		t.ShortDescription = "requests from " + future.Name + " are failing"
	}
}

// checkApplications reports pods that do not work: those on faulty machines, those that are not ready for another
// reason, and those that were never created. It also reports replaced pods that are stuck in Terminating.
func (d *diagnosis) checkApplications() {
	var lost, waiting, replaced []*PodLifecycle
	works := 0
	runs := func(p *PodLifecycle) bool {
		return p.TerminatedAt == 0 && p.ReadyAt != neverHappenedTime && p.WaitReason == "" && !d.Evicted(p.Name) &&
			d.ContainersRunning(p.Name, p.Node, d.now) && !d.currentFaults(p.Node).Has(hardware.FaultMachinePaused)
	}
	for _, p := range d.run.Pods {
		switch {
		case p.IsSystemPod() || !p.Exists():
		case p.IsCompletedOrReplaced():
			if p.TerminatedAt == 0 && !p.unschedulable() && d.stuckTerminating(p, d.now) {
				replaced = append(replaced, p)
			}
		case d.isServing(p, d.now):
			works++
		case p.Node != "" && (d.hasDisablingFault(p.Node) || d.state(NodeChange, p.Node) != NodeReady || runs(p)):
			lost = append(lost, p)
		default:
			waiting = append(waiting, p)
		}
	}
	add := func(what, why, about string, pods []*PodLifecycle, causes ...*Problem) {
		d.add(Problem{Severity: SeverityWorkloadImpact, What: what, Why: why, EndsAt: d.podsRecoverAt(pods), Causes: causes, Object: about,
			pods: pods})
	}
	if n := len(lost); n > 0 {
		what := FormatCountWithNoun(n, "pod") + " down"
		if n == len(filter(lost, runs)) {
			what = InflectForCount(n, "{n} {pod is|pods are} running but not ready")
		}
		add(what, d.describePodWaits(lost), "node/"+lost[0].Node, lost, d.blamePods(lost)...)
	}
	if n := len(waiting); n > 0 {
		what := InflectForCount(n, "{n} of %d pods {is|are} not ready", works+n)
		if len(lost) > 0 {
			what = InflectForCount(n, "{n} more {pod is|pods are} not ready")
		}
		add(what, d.describePodWaits(waiting), waiting[0].Name, waiting)
	}
	webhooks := d.blockingWebhooks()
	for w := range elementPointers(d.run.After.Workloads) {
		pods := d.podsOf(w)
		existing := filter(pods, func(p *PodLifecycle) bool { return p.Exists() && !p.IsCompletedOrReplaced() })
		ready := filter(existing, func(p *PodLifecycle) bool { return d.isServing(p, d.now) })
		if len(pods) > 0 && len(existing) < w.Wanted {
			what := fmt.Sprintf("%s has %d of %d pods", d.workloadLabel(w.traceName()), len(ready), w.Wanted)
			why := webhooks[w.traceName()]
			if d.isNamespaceTerminating(w.Namespace, d.now) {
				why = "its namespace is Terminating"
			}
			d.add(Problem{Severity: SeverityWorkloadImpact, What: what, Why: why, EndsAt: cmp.Or(d.shortageEndsAt(*w), NeverTime),
				Object: pods[len(pods)-1].Name})
		}
	}
	if len(replaced) > 0 {
		d.add(Problem{Severity: SeverityWorkloadImpact, What: d.describePodWaits(replaced), Causes: d.blamePods(replaced),
			Object: replaced[0].Name})
	}
}

// describePodWaits says what pods are waiting for: "api-..bwj7r and api-..mpswx are Pending: no node fits".
func (d *diagnosis) describePodWaits(pods []*PodLifecycle) string {
	var waits namesByKey[string]
	for _, p := range pods {
		waits.add(d.describePodWait(p), d.ShortPodLabel(p))
	}
	var all []string
	for _, g := range waits {
		names, n := JoinNames(g.names), len(g.names)
		if n > 2 {
			names = FormatCountWithNoun(n, "pod")
		}
		if g.key != "" {
			all = append(all, names+" "+conjugateForCount(n, g.key))
		}
	}
	return strings.Join(all, "; ")
}

// describePodWait says what a non-working pod is waiting for, or returns "" if that is unknown.
func (d *diagnosis) describePodWait(p *PodLifecycle) string {
	_, what := d.podWaitReason(p, d.now)
	switch {
	case p.TerminatedAt > 0:
		return "has failed and will not be replaced"
	case p.unschedulable():
		return p.WaitReason
	case what == "" && p.WaitReason != "":
		return "is unavailable: " + p.WaitReason
	}
	return what
}

// podsRecoverAt returns when the workloads of the given pods have all their pods again, or NeverTime.
func (d *diagnosis) podsRecoverAt(pods []*PodLifecycle) (until time.Duration) {
	isAffected := map[string]bool{}
	for _, p := range pods {
		if p.hasNoController() { // A bare pod is never replaced.
			return NeverTime
		}
		isAffected[p.workloadObject()] = true
	}
	for _, w := range d.run.After.Workloads {
		if isAffected[w.traceName()] {
			until = max(until, d.shortageEndsAt(w))
		}
	}
	return cmp.Or(until, NeverTime)
}

// shortageEndsAt returns when a workload has all its pods again. That is NeverTime if it does not in the simulated future, and 0 if it lacks
// none now.
func (d *diagnosis) shortageEndsAt(w Workload) time.Duration {
	pods := filter(d.podsOf(&w), func(p *PodLifecycle) bool { return p.Exists() && !p.IsCompletedOrReplaced() })
	// A DaemonSet's desired count excludes lost nodes, so count its existing pods, too.
	if len(pods) > 0 && objectKind(pods[0].Owner) == "daemonset" {
		w.Wanted = max(w.Wanted, len(pods))
	}
	for _, p := range d.futureStates.podShortagePeriods(&w) {
		if p.From <= d.run.Duration && p.To > d.run.Duration {
			return p.To
		}
	}
	return 0
}

// checkLeaders reports a controller manager or scheduler that has no working leader.
func (d *diagnosis) checkLeaders() {
	d.checkLeader("kube-controller-manager", "failed pods are not replaced")
	d.checkLeader("kube-scheduler", "new pods are not scheduled")
}

func (d *diagnosis) checkLeader(component, consequence string) {
	leaders := d.At(LeaderChange, component, neverHappenedTime).Leaders
	works := func(machine string) bool {
		faults := d.currentFaults(machine)
		// An isolated machine that holds etcd's quorum by itself needs no network to stay the leader.
		inQuorum := func(m truth.EtcdMember) bool { return m.Machine == machine && m.Connected }
		if faults.Has(hardware.FaultIsolated) && !slices.ContainsFunc(d.run.After.Etcd.Members, inQuorum) {
			return false
		}
		return !faults.Has(hardware.FaultPoweredOff) && !faults.PausesProcess(component)
	}
	if slices.ContainsFunc(leaders, works) {
		return
	}
	causes := d.blameRejectedCertificates(component)
	for _, machine := range leaders {
		causes = append(causes, d.faultBehindSymptom(symptom{machine: machine, program: component}))
	}
	d.add(Problem{
		Severity: SeverityClusterImpact,
		What:     consequence,
		Why:      "no " + displayName(component) + " is active",
		Causes:   causes,
		Object:   "lease/kube-system/" + component,
		EndsAt: d.firstTimeWhen(func(at sim.Time) bool {
			next := d.futureStates.At(LeaderChange, component, at).Leaders
			return len(next) > 0 && !slices.Equal(next, leaders)
		}),
	})
}

// checkNodes reports nodes that are NotReady although their machines have no fault that explains it, and kubelets that run although
// their Node was deleted.
func (d *diagnosis) checkNodes() {
	isExplained := func(node string) bool {
		// A failing etcd member does not count, because a reader would not expect it to make its node NotReady.
		isOwnFault := func(cause *Problem) bool {
			return cause != nil && cause.Fault.Kind != hardware.FaultEtcdFailing && slices.Contains(cause.FaultyMachines, node)
		}
		return d.hasDisablingFault(node) || slices.ContainsFunc(d.blameNode(node, d.now), isOwnFault)
	}
	if lost := slices.DeleteFunc(d.NamesInState(NodeChange, NodeNotReady, NodeUnknown), isExplained); len(lost) > 0 {
		var causes []*Problem
		for _, node := range lost {
			causes = append(causes, d.blameNode(node, d.now)...)
		}
		t := Problem{
			Severity: SeverityClusterImpact,
			What:     JoinNames(lost) + InflectForCount(len(lost), " {is|are} NotReady"),
			Causes:   causesIfAllKnown(causes),
			Object:   "node/" + lost[0],
		}
		for _, node := range lost {
			ready := func(at sim.Time) bool { return d.futureStates.At(NodeChange, node, at).State == NodeReady }
			t.EndsAt = max(t.EndsAt, d.firstTimeWhen(ready))
		}
		if origin, known := d.rootCauseEvent(d.notReadyEvent(lost[0])); known {
			t.Trigger = describeRootCauseEvent(&origin)
			if d.faultHasEnded(&origin) { // The event's message is in the present tense, which would wrongly suggest that the fault is still active.
				t.Trigger = "an earlier fault (at " + FormatClock(d.sinceScenarioStart(origin.T)) + ")"
			}
		}
		d.add(t)
	}
	for _, m := range d.run.Before.Machines {
		if d.state(NodeChange, m.Name) == NodeDeleted && d.isMachineOn(m.Name) &&
			slices.Contains(m.Processes, "kubelet") {
			d.add(Problem{Severity: SeverityOther, What: m.Name + " is running, but its Node object was deleted", Object: "node/" + m.Name})
		}
	}
}

// checkDrains reports a pod whose PodDisruptionBudget blocks a drain that is still running.
func (d *diagnosis) checkDrains() {
	var refusals []*sim.Event
	for e := range elementPointers(d.run.Trace) {
		p := d.podAt(e.Object, e.T)
		running := func(s runner.StepResult) bool {
			return s.T <= d.sinceScenarioStart(e.T) && (s.EndedAt == 0 || s.EndedAt > d.run.Duration)
		}
		blocked := e.Reason == "EvictionRefused" && p != nil && p.Exists() && !p.IsCompletedOrReplaced()
		if blocked && slices.ContainsFunc(d.run.Steps, running) {
			refusals = append(refusals, e)
		}
	}
	if len(refusals) == 0 {
		return
	}
	retries := d.lastRetries(refusals, d.run.Start.Add(d.run.Duration-maxEvictionRetryGap))
	for _, first := range refusals {
		if e := retries[first.Object]; e != nil { // The latest refusal has the PDB's current numbers.
			p := d.podAt(e.Object, e.T)
			d.add(Problem{Severity: SeverityOther, What: d.ShortPodLabel(p) + " stays on " + p.Node, Object: e.Object,
				Why: fmt.Sprintf("its PDB needs %d ready and has %d", e.Total, e.Count)})
			return
		}
	}
}

// hasDisablingFault reports whether a machine has a fault that usually takes its node or its pods out of service. A skewed clock or a slow
// link rarely does, so it must not hide a node that is NotReady for another reason.
func (d *diagnosis) hasDisablingFault(machine string) bool {
	isCut := faultKindPredicate(hardware.FaultPartitioned, hardware.FaultInboundCut, hardware.FaultOutboundCut)
	return slices.ContainsFunc(d.currentFaults(machine), func(f hardware.Fault) bool { return haltsMachine(f) || isCut(f) || d.canBreakNode(f) })
}

// currentFaults returns the faults of a machine. A power loss hides all other faults.
func (d *diagnosis) currentFaults(machine string) hardware.Faults {
	if !d.isMachineOn(machine) {
		return hardware.Faults{{Kind: hardware.FaultPoweredOff}}
	}
	return d.At(FaultChange, machine, neverHappenedTime).Faults
}

// normalizeFaultForGrouping returns the form in which a fault is reported. It drops the peers of a partition, so that the machines on
// both sides have the same fault.
func normalizeFaultForGrouping(fault hardware.Fault) hardware.Fault {
	if fault.Kind == hardware.FaultPartitioned {
		fault.Peers = nil
	}
	return fault
}

// checkMachines reports machine faults.
func (d *diagnosis) checkMachines() {
	for _, m := range d.run.Before.Machines {
		if m.Name == spec.AdminMachineName {
			continue
		}
		for _, fault := range d.currentFaults(m.Name) {
			d.addFault(normalizeFaultForGrouping(fault), m.Name)
		}
	}
	for m := range elementPointers(d.run.After.Etcd.Members) {
		if m.Machine != "" && !m.Up && d.blameEtcdMember(m) == nil {
			d.addFault(hardware.Fault{Kind: hardware.FaultEtcdFailing, Message: d.startupError(m)}, m.Machine)
		}
	}
	for _, t := range d.faults {
		t.EndsAt = d.faultEndsAt(t)
		t.What, t.ShortDescription = describeFault(t.Fault, t.FaultyMachines)
		if smaller, larger, found := d.sidesOfPartition(t); found {
			verb := InflectForCount(len(smaller), " {is|are} cut off from ")
			t.What = JoinNames(smaller) + verb + JoinNames(larger)
			t.ShortDescription = NamesOrCount(smaller) + verb + NamesOrCount(larger)
		}
		if t.Fault.Kind == hardware.FaultPoweredOff && len(t.FaultyMachines) == 1 {
			t.What = t.FaultyMachines[0] + " has been off since " + FormatClock(d.sinceScenarioStart(d.At(PowerChange, t.FaultyMachines[0], neverHappenedTime).Time))
		}
	}
}

// sidesOfPartition returns the two groups of machines that a partition separates. found is false for other faults, and for overlapping
// partitions, which have no two sides.
func (d *diagnosis) sidesOfPartition(t *Problem) (smaller, larger []string, found bool) {
	if t.Fault.Kind != hardware.FaultPartitioned {
		return nil, nil, false
	}
	peersOf := func(machine string) []string {
		for _, fault := range d.currentFaults(machine) {
			if fault.Kind == hardware.FaultPartitioned {
				return filter(t.FaultyMachines, func(peer string) bool { return slices.Contains(fault.Peers, peer) })
			}
		}
		return nil
	}
	larger = peersOf(t.FaultyMachines[0])
	smaller = filter(t.FaultyMachines, func(machine string) bool { return !slices.Contains(larger, machine) })
	if len(smaller) > len(larger) {
		smaller, larger = larger, smaller
	}
	isCutFrom := func(side, other []string) bool {
		return !slices.ContainsFunc(side, func(machine string) bool { return !slices.Equal(peersOf(machine), other) })
	}
	return smaller, larger, len(smaller) > 0 && isCutFrom(smaller, larger) && isCutFrom(larger, smaller)
}

// addFault records a fault of a machine. A partition is one fault of the machines on all its sides.
func (d *diagnosis) addFault(fault hardware.Fault, machine string) {
	i := slices.IndexFunc(d.faults, func(t *Problem) bool {
		return t.Fault.Equal(fault) && (fault.Kind == hardware.FaultPartitioned || t.FaultyMachines[0] == machine)
	})
	if i < 0 {
		i = len(d.faults)
		d.faults = append(d.faults, &Problem{Severity: SeverityClusterImpact, Fault: fault, Object: "machine/" + machine, index: i})
	}
	if t := d.faults[i]; !slices.Contains(t.FaultyMachines, machine) {
		t.FaultyMachines = append(t.FaultyMachines, machine)
	}
}

// faultEndsAt returns the value of Problem.EndsAt for a fault.
func (d *diagnosis) faultEndsAt(t *Problem) time.Duration {
	switch t.Fault.Kind {
	case hardware.FaultEtcdFailing:
		return NeverTime
	case hardware.FaultShuttingDown: // A shutdown ends with the machine off, which is not a recovery.
		return 0
	}
	var end time.Duration
	for _, machine := range t.FaultyMachines {
		end = max(end, d.faultEndsOnMachineAt(t.Fault, machine))
	}
	for _, step := range d.futureStates.run.Steps {
		// An upcoming scenario step may be what repairs the fault, so do not claim that it ends by itself.
		if step.T > d.run.Duration && step.T <= end {
			return NeverTime
		}
	}
	return end
}

// faultEndsOnMachineAt returns when a fault ends on one machine, or NeverTime.
func (d *diagnosis) faultEndsOnMachineAt(fault hardware.Fault, machine string) time.Duration {
	end := NeverTime
	for _, kind := range []ChangeKind{PowerChange, FaultChange} {
		for _, c := range d.futureStates.changesByProperty[changeSeriesKey{kind, machine}] {
			if c.Time > d.now && !d.faultPersistsAt(fault, machine, c.Time) && !d.faultReturnsSoon(fault, machine, c.Time) {
				end = min(end, d.sinceScenarioStart(c.Time))
			}
		}
	}
	return end
}

// faultReturnsSoon reports whether a machine has a fault again shortly after a future time, as when systemd keeps restarting a program that
// fails at once.
func (d *diagnosis) faultReturnsSoon(fault hardware.Fault, machine string, after sim.Time) bool {
	const moment = 10 * time.Second // How long a fault must stay away to count as ended. A heuristic.
	return slices.ContainsFunc(d.futureStates.changesByProperty[changeSeriesKey{FaultChange, machine}], func(c StateChange) bool {
		return c.Time > after && c.Time.Sub(after) < moment && c.Faults.Includes(fault)
	})
}

// faultPersistsAt reports whether a machine still has a fault, or a worse one that hides it, at a future time.
func (d *diagnosis) faultPersistsAt(fault hardware.Fault, machine string, at sim.Time) bool {
	faults := d.futureStates.At(FaultChange, machine, at).Faults
	if fault.Kind == hardware.FaultPartitioned && faults.Has(hardware.FaultIsolated) {
		return true
	}
	return !d.futureStates.isPoweredOn(machine, at) || faults.Includes(fault)
}

// startupError returns why an etcd member does not start, or "" if it has not logged a reason recently. A reason logged while the
// disk was full is ignored once there is space again: the member may just be waiting for its next restart.
func (d *diagnosis) startupError(member *truth.EtcdMember) string {
	e := d.lastRecentEventMatching(d.now, func(e *sim.Event) bool {
		return e.Reason == "MemberFailed" && e.Object == "etcdmember/"+member.Name
	})
	hasEnded := func(f hardware.Fault) bool {
		return f.Kind == hardware.FaultDiskFull && !d.currentFaults(member.Machine).Includes(f)
	}
	switch {
	case e == nil || slices.ContainsFunc(d.At(FaultChange, member.Machine, e.T).Faults, hasEnded):
		return ""
	case e.Name != "":
		return e.Name + " is missing"
	}
	return FirstLine(e.Message)
}

// lastRecentEventMatching returns the last matching event shortly before a time, or nil. It also searches events that the timeline
// omits.
func (d *diagnosis) lastRecentEventMatching(until sim.Time, fits func(*sim.Event) bool) *sim.Event {
	// How far back to search. A heuristic: this many events span a few minutes, enough to include the last restart of a crashing container.
	const maxEvents = 10_000
	log := d.run.FullTrace
	if log == nil {
		return nil
	}
	last := sort.Search(log.Len(), func(i int) bool { return log.Event(sim.EventID(i+1)).T > until })
	var e sim.Event
	for id := last; id > max(last-maxEvents, 0); id-- {
		e = log.Event(sim.EventID(id))
		if fits(&e) {
			return &e
		}
	}
	return nil
}

// podsOf returns the pods that a workload had at any time, in creation order. The caller must not modify the slice.
func (s *StateIndex) podsOf(w *Workload) []*PodLifecycle {
	if s.podsByWorkload == nil {
		s.podsByWorkload = map[string][]*PodLifecycle{}
		for _, p := range s.run.Pods {
			key := p.workloadObject()
			s.podsByWorkload[key] = append(s.podsByWorkload[key], p)
		}
	}
	return s.podsByWorkload[w.traceName()]
}

// stuckTerminating reports whether a pod is marked for deletion and is not expected to be removed soon.
func (r *runIndex) stuckTerminating(p *PodLifecycle, now sim.Time) bool {
	// How overdue a pod's removal must be for the pod to count as stuck. A heuristic: a working kubelet confirms a termination within a few
	// seconds.
	const confirmationTime = 30 * time.Second
	if p.MarkedForDeletionAt > now {
		return false
	}
	if len(p.blockingFinalizers(now)) > 0 {
		return now.Sub(p.finalizerWaits[0].since) > confirmationTime
	}
	if r.isOnLostNode(p, now) {
		return true
	}
	// The Node of a failed machine stays Ready for some time, and for good if no controller manager is active.
	faults := r.At(FaultChange, p.Node, now).Faults
	if !r.isPoweredOn(p.Node, now) || faults.Has(hardware.FaultIsolated) || faults.PausesProcess("kubelet") {
		return now.Sub(p.MarkedForDeletionAt) > confirmationTime
	}
	return now.Sub(p.MarkedForDeletionAt) > p.gracePeriod+confirmationTime
}

// terminationDelayedEvent returns the event which says that a kubelet could not begin to stop a deleted pod. It returns nil if there is
// none by the given time, or if the machine has been off since, which ends that delay.
func (r *runIndex) terminationDelayedEvent(p *PodLifecycle, now sim.Time) *sim.Event {
	delay := lastEventUntil(r.eventsOfPod("TerminationDelayed", p), now)
	if delay == nil || delay.T < p.MarkedForDeletionAt || r.wasOff(p.Node, delay.T, now) {
		return nil
	}
	return delay
}

// isTerminationDelayed reports whether a deleted pod is on a Ready node whose kubelet still cannot begin to stop it.
func (r *runIndex) isTerminationDelayed(p *PodLifecycle, now sim.Time) bool {
	delay := r.terminationDelayedEvent(p, now)
	if delay == nil || r.isOnLostNode(p, now) || r.run.FullTrace == nil {
		return false
	}
	last := r.lastContainerEvent(p, now)
	return last.T < delay.T || last.Reason == "ContainerStarted"
}

// isOnLostNode reports whether a pod is bound to a node that is not Ready.
func (r *runIndex) isOnLostNode(p *PodLifecycle, now sim.Time) bool {
	return p.Node != "" && r.At(NodeChange, p.Node, now).State != NodeReady
}

// podWaitReason returns what a pod is waiting for at a given time, and since when. what is "" if that is unknown.
func (r *runIndex) podWaitReason(p *PodLifecycle, now sim.Time) (since sim.Time, what string) {
	node := r.At(NodeChange, p.Node, now)
	scheduler := r.At(LeaderChange, "kube-scheduler", now)
	switch finalizers := p.blockingFinalizers(now); {
	case len(finalizers) > 0:
		return p.MarkedForDeletionAt, "is Terminating: waiting for the removal of " + describeFinalizers(finalizers)
	case r.isTerminationDelayed(p, now):
		return p.MarkedForDeletionAt, "is Terminating: held up by the kubelet's earlier work, such as an image pull or a lifecycle hook"
	case r.stuckTerminating(p, now):
		return p.MarkedForDeletionAt, "is stuck Terminating: no kubelet has confirmed the deletion"
	case p.MarkedForDeletionAt <= now:
		if fault, _ := r.kubeletBlockingFault(p.Node, now); fault.Kind != hardware.NoFault {
			what, _ = describeFault(fault, []string{p.Node})
			return p.MarkedForDeletionAt, "is Terminating: waiting for its kubelet (" + what + ")"
		}
		return p.MarkedForDeletionAt, "is Terminating: waiting for containers to exit (terminationGracePeriodSeconds)"
	case p.ScheduledAt > now && scheduler.Leaderless() && lastEventUntil(r.eventsOfPod("FailedScheduling", p), now) != nil:
		return scheduler.Time, "is Pending: no node fitted at the last attempt, and no scheduler is active"
	case p.ScheduledAt > now && scheduler.Leaderless():
		return max(p.CreatedAt, scheduler.Time), "is Pending: no scheduler is active"
	case p.ScheduledAt > now && lastEventUntil(r.eventsOfPod("FailedScheduling", p), now) == nil:
		return p.CreatedAt, "is waiting for a node"
	case p.ScheduledAt > now:
		return p.CreatedAt, "is Pending: no node fits"
	// a kubelet without containerd is NotReady, but its pods keep running
	case !r.isOnLostNode(p, now) || r.isServing(p, now):
		return 0, ""
	// A timer can outlive the toleration or the taint that started it.
	case p.tolerationOfNodeState(node.State, now) == tolerateForever && !r.hasEvictionTimer(p, now, now):
		return node.Time, "is not evicted from " + p.Node + ", which is NotReady: the taint is tolerated forever"
	}
	return node.Time, r.evictionBlocker(p, now)
}

// CountEtcdVoters returns the number of voting etcd members (all), and how many of them work or would work given a quorum (up).
func (s *StateIndex) CountEtcdVoters(etcd *truth.Etcd) (up, all int) {
	for _, m := range etcd.Members {
		if m.IsLearner {
			continue
		}
		all++
		faults := s.At(FaultChange, m.Machine, neverHappenedTime).Faults
		canVote := m.Up && !faults.PausesProcess("etcd") && !faults.Has(hardware.FaultDiskFull)
		if m.Connected || canVote && !etcd.Quorum {
			up++
		}
	}
	return up, all
}

// QuorumSize returns the size of a quorum.
func QuorumSize(members int) int { return members/2 + 1 }

// NeverTime is the time reported for an event that does not occur in a run.
const NeverTime = time.Duration(1<<63 - 1)
