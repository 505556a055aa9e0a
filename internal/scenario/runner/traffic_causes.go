package runner

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/hardware"
	"ksim/sim/node/kubeproxy"
)

// This file finds the trace events that explain why a probe's requests fail, and why they succeed again.

// blameOutdatedRule changes the trace cause of a failed request if an up-to-date kube-proxy rule would have routed it differently. If that
// rule has endpoints, the new cause is the event that kept kube-proxy from installing it.
func (p *trafficProbe) blameOutdatedRule(s *probeRequest) {
	k := p.run.Kernel
	rule := p.upToDateRule()
	if rule == nil {
		return
	}
	endpoints, write := rule.EndpointsFrom(p.process.Machine().Name), k.Trace().EventOfRevision(rule.Revision)
	if write == 0 || hasEndpointWithIP(endpoints, s.route.IP) {
		return
	}
	if len(endpoints) == 0 {
		if s.route.NATVerdict == hardware.VerdictTranslated && k.Cause() == s.proxyRuleEvent {
			k.SetCause(write) // The request would have failed anyway, because the last endpoint is gone.
		}
		return
	}
	sent, written := p.run.Start.Add(s.sentAt), k.Trace().TimeOf(write)
	// The rule changed only after the request was sent, and the failure has another cause, so keep that cause.
	if written > sent && k.Cause() != s.proxyRuleEvent {
		return
	}
	if blocked := p.proxyBlockedCause(s, written); blocked != 0 && k.Trace().TimeOf(blocked) <= sent {
		k.SetCause(blocked)
		s.hasStaleRule = true
		p.lastStaleRuleFailure = s
	}
}

// blameServiceChange makes the Service's last change the trace cause of a request that found no rule and has no other cause. It does
// nothing if the probe's machine has booted since that change, because the boot has cleared the rules.
func (p *trafficProbe) blameServiceChange(s *probeRequest) {
	k := p.run.Kernel
	hasOtherCause := s.hasStaleRule || k.Cause() != s.proxyRuleEvent
	if hasOtherCause || s.route.NATVerdict != hardware.VerdictPassed {
		return
	}
	if s.serviceChangeEvent != 0 && k.Trace().TimeOf(s.serviceChangeEvent) > p.process.StartedAt() {
		k.SetCause(s.serviceChangeEvent)
	}
}

// blameAbsentKubelet makes the exit of a kubelet the trace cause of a request that got no answer from a pod on its machine, and has no
// other cause. Without the kubelet, nothing restarts the pod or reports that it is gone.
func (p *trafficProbe) blameAbsentKubelet(s *probeRequest, err error) {
	k := p.run.Kernel
	if s.route.Machine == nil || k.Cause() != s.proxyRuleEvent || errors.Is(err, hardware.ErrRefused) {
		return
	}
	if slices.ContainsFunc(s.route.Machine.Processes(), func(process *hardware.Process) bool { return process.Name == "kubelet" }) {
		return
	}
	sent := p.run.Start.Add(s.sentAt)
	if outage := s.route.Machine.DowntimeCause("kubelet", sent); outage > s.proxyRuleEvent && k.Trace().TimeOf(outage) <= sent {
		k.SetCause(outage)
	}
}

// proxyBlockedCause returns the trace event that has kept kube-proxy from updating a request's rule since the given time, or 0.
func (p *trafficProbe) proxyBlockedCause(s *probeRequest, since sim.Time) sim.EventID {
	machine := p.process.Machine()
	if proxy := p.kubeProxy(); proxy != nil && proxy.StartedAt() < p.run.Start.Add(s.sentAt) {
		since = max(since, proxy.StartedAt()+1) // Ignore whatever stopped an earlier kube-proxy process.
	}
	cause := machine.DowntimeCause("kube-proxy", since)
	if before := p.lastStaleRuleFailure; cause == 0 && before != nil && before.proxyRuleEvent == s.proxyRuleEvent {
		return before.cause // After a repair, the rule stays stale until kube-proxy has reconnected.
	}
	// A restore of etcd sends no watch events, so kube-proxy keeps its old rules until it relists.
	replaced := p.run.actualClusterState.EtcdReplacementCause()
	if cause == 0 && replaced != 0 && p.run.Kernel.Trace().TimeOf(replaced) > since {
		return replaced
	}
	return cause
}

// kubeProxy returns the kube-proxy process on the probe's machine, or nil if there is none.
func (p *trafficProbe) kubeProxy() *hardware.Process {
	for _, process := range p.run.probeMachine(p.spec).Processes() {
		if process.Name == "kube-proxy" {
			return process
		}
	}
	return nil
}

// upToDateRule returns the rule that the objects in etcd define for the probe's address, or nil if they define none.
func (p *trafficProbe) upToDateRule() *kubeproxy.Rule {
	state := p.run.actualClusterState
	changes := &state.ChangeCounters().ByCategory
	generation := p.serviceGeneration + changes[truth.CategoryEndpointSlices] + changes[truth.CategoryEndpoints]
	if generation == p.cachedRuleGeneration {
		return p.cachedRule
	}
	p.cachedRule, p.cachedRuleGeneration = nil, generation
	if release, err := api.ParseRelease(p.run.Scenario.Spec.KubernetesVersion); err == nil && p.service != nil {
		p.cachedRule = kubeproxy.RuleFor(p.run.Kernel, release, p.service, p.address, state.Objects)
	}
	return p.cachedRule
}

// installedRule returns the rule by which the probe's requests are routed, and whether there is one.
func (p *trafficProbe) installedRule() (kubeproxy.Rule, bool) {
	machine := p.run.probeMachine(p.spec)
	table := p.run.Cluster.KubeProxyRules(machine.Name)
	if machine == p.run.gradingMachine {
		table = p.run.proxyRulesForGrading(machine)
	}
	if table == nil {
		return kubeproxy.Rule{}, false
	}
	return table.Lookup(p.address)
}

// hasEndpointWithIP reports whether one of the endpoints, each of the form IP:PORT, has the given IP address.
func hasEndpointWithIP(endpoints []string, ip string) bool {
	prefix := ip + ":"
	return slices.ContainsFunc(endpoints, func(endpoint string) bool { return strings.HasPrefix(endpoint, prefix) })
}

// canPickDeadEndpoint reports whether the last failed request's endpoint is still unreachable and could be picked again. If a Service has
// many endpoints, requests may miss a dead one for minutes.
func (p *trafficProbe) canPickDeadEndpoint() bool {
	if !p.isUnreachable(p.lastFailedRoute.Machine) {
		return false
	}
	rule, _ := p.installedRule()
	return rule.SessionAffinityTimeout == 0 && hasEndpointWithIP(rule.EndpointsFrom(p.process.Machine().Name), p.lastFailedRoute.IP)
}

// isUnreachable reports whether packets between the probe and a machine are lost in either direction, or take longer than a
// request may. It returns false for nil.
func (p *trafficProbe) isUnreachable(to *hardware.Machine) bool {
	from := p.process.Machine()
	if to == nil {
		return false
	}
	isTooSlow := from.SlowLinkCause(to, p.timeout, p.run.Kernel.Now()) != 0
	return isTooSlow || !from.Datacenter().CanReach(from, to) || !from.Datacenter().CanReach(to, from)
}

// deletionOf returns the trace event that last deleted the object with the given trace name since a time, or 0 if there is none.
func (p *trafficProbe) deletionOf(name string, since sim.Time) sim.EventID {
	return p.lastEventBetween(since, p.run.Kernel.Now(), func(e sim.Event) bool { return e.Reason == "Deleted" && e.Object == name })
}

// lastEventBetween returns the last matching trace event between two times, both included, or 0 if there is none.
func (p *trafficProbe) lastEventBetween(from, to sim.Time, matches func(sim.Event) bool) sim.EventID {
	trace := p.run.Kernel.Trace()
	for id := sim.EventID(trace.Len()); id > 0 && trace.TimeOf(id) >= from; id-- {
		if trace.TimeOf(id) <= to && matches(trace.Event(id)) {
			return id
		}
	}
	return 0
}

// recoveryCause returns the trace event that ended an outage.
func (p *trafficProbe) recoveryCause(s *Outage) sim.EventID {
	repair := p.repairOfFault(s)
	if p.spec.Service != "" {
		return cmp.Or(p.networkPolicyRepairEvent(s), repair)
	}
	repair = cmp.Or(p.laterControlPlaneRepair(s, repair), repair)
	trace := p.run.Kernel.Trace()
	start := p.run.Start.Add(s.From)
	if fault := trace.OriginOf(s.startCause); fault != 0 { // The first failed request may have been sent just before the fault.
		start = max(start, trace.TimeOf(fault))
	}
	origin := trace.OriginOf(repair)
	if origin != 0 && trace.TimeOf(origin) > start {
		return repair
	}
	// The repair goes back to the fault itself, as the restart of a victim does, or to nothing. A later command is the better explanation.
	if byCommand := p.lastChangeDuring(s, start+1, "QuorumRegained", "AlarmDisarmed"); byCommand != 0 {
		return byCommand
	}
	if origin == 0 { // Nothing was repaired, so the cluster has worked around the fault.
		return cmp.Or(p.lastChangeDuring(s, p.run.Start, "ServerDown", "ServerUp", "BecameLeader", "BecameMaster"), repair)
	}
	return repair
}

// lastChangeDuring returns the last event during an outage that has one of the reasons, and goes back to a fault or command at the given
// time or later. It returns 0 if there is none.
func (p *trafficProbe) lastChangeDuring(s *Outage, causedFrom sim.Time, reasons ...string) sim.EventID {
	trace := p.run.Kernel.Trace()
	return p.lastEventBetween(p.run.Start.Add(s.From), p.run.Start.Add(s.endObservedAt), func(e sim.Event) bool {
		if !slices.Contains(reasons, e.Reason) {
			return false
		}
		origin := trace.OriginOf(e.Cause)
		return origin != 0 && trace.TimeOf(origin) >= causedFrom
	})
}

// networkPolicyRepairEvent returns the write that ended an outage if a NetworkPolicy had caused it, or else 0. That is a change of the same
// policy or, if there is none, of another one in its namespace.
func (p *trafficProbe) networkPolicyRepairEvent(s *Outage) sim.EventID {
	if s.lastFailureCause == 0 {
		return 0
	}
	policy := p.run.Kernel.Trace().Event(s.lastFailureCause).Object
	if !strings.HasPrefix(policy, "networkpolicy/") {
		return 0
	}
	from := p.run.Start.Add(s.lastFailureSentAt)
	to := max(p.run.Start.Add(s.endObservedAt), from.Add(p.timeout))
	if change := p.lastEventBetween(from, to, func(e sim.Event) bool { return e.Object == policy }); change > s.lastFailureCause {
		return change
	}
	return p.lastEventBetween(from, to, func(e sim.Event) bool { return e.Object != policy && path.Dir(e.Object) == path.Dir(policy) })
}

// laterControlPlaneRepair returns the event with which etcd or an API server came back at the end of an outage, if the given repair was
// not enough and a later command was needed. Otherwise it returns 0.
func (p *trafficProbe) laterControlPlaneRepair(s *Outage, repair sim.EventID) sim.EventID {
	if repair == 0 {
		return 0
	}
	trace := p.run.Kernel.Trace()
	start, end := p.run.Start.Add(s.From), p.run.Start.Add(s.endObservedAt)
	find := func(reason string, until sim.Time) sim.EventID {
		return p.lastEventBetween(max(trace.TimeOf(repair), start), until, func(e sim.Event) bool {
			if e.Reason != reason {
				return false
			}
			origin := trace.OriginOf(e.Cause)
			return origin > max(repair, s.startCause) && trace.TimeOf(origin) < end && trace.Event(origin).Reason != "ProcessKilled"
		})
	}
	if regained := find("QuorumRegained", end); regained != 0 {
		return regained
	}
	// An etcd member or API server may have started by coincidence. Treat its start as the repair only if no command during the outage is
	// known to have helped.
	if origin := trace.OriginOf(repair); origin != 0 && trace.TimeOf(origin) > start {
		return 0
	}
	// How far past the end of the outage to search for the Serving event, which an API server emits shortly after answering its first
	// requests.
	const servingEventDelay = 5 * time.Second
	return cmp.Or(find("MemberReady", end), find("Serving", end.Add(servingEventDelay)))
}

// repairOfFault returns the trace event that repaired the fault behind an outage. If requests recovered before the repair, it returns the
// cause of the first success instead. If another fault or command prolonged the outage, the first fault's repair does not count.
func (p *trafficProbe) repairOfFault(s *Outage) sim.EventID {
	trace := p.run.Kernel.Trace()
	lastOrigin := s.lastFailureCause
	for lastOrigin != 0 {
		e := trace.Event(lastOrigin)
		if e.IsFault() || e.Reason == "Command" || e.Cause >= lastOrigin {
			break
		}
		lastOrigin = e.Cause
	}
	isPlausible := func(repair sim.EventID) bool {
		return repair != 0 && repair >= lastOrigin && trace.TimeOf(repair) <= p.run.Start.Add(s.endObservedAt)
	}
	if repair := trace.RecoveryEventOf(s.lastFailureCause); isPlausible(repair) && trace.TimeOf(repair) >= p.run.Start.Add(s.From) {
		return repair
	}
	if repair := trace.RecoveryEventOf(s.startCause); isPlausible(repair) {
		return repair
	}
	if stale := p.lastStaleRuleFailure; stale != nil && stale.cause == s.lastFailureCause && s.endCause < stale.cause {
		// After a restore of etcd, the working rule comes from a write that is older than the restore, and that write is not the repair.
		if proxy := p.kubeProxy(); proxy != nil && proxy.StartedAt() > p.run.Start.Add(s.From) && isPlausible(proxy.StartCause()) {
			return proxy.StartCause()
		}
		return stale.cause
	}
	return s.endCause
}
