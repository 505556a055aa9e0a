package runner

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// This file finds the trace events that explain why a probe's requests fail, and why they succeed again.

// blameOutdatedRule changes the trace cause of a failed request if a current rule would have sent it to a ready endpoint. The cause is
// then what had kept kube-proxy from updating the rule.
func (p *trafficProbe) blameOutdatedRule(s *probeRequest) {
	endpoints := p.storedEndpoints()
	if endpoints == nil || s.route.NATVerdict == hardware.VerdictDropped {
		return
	}
	k := p.run.Kernel
	ready, write := readyIPs(endpoints), api.TraceEventOfWrite(k, endpoints)
	if write == 0 || len(ready) == 0 || slices.Contains(ready, s.route.IP) {
		return
	}
	sent, written := p.run.Start.Add(s.sentAt), k.Trace().TimeOf(write)
	if written > sent && k.Cause() != s.proxyRuleEvent { // The rule may still have been current, and the failure has a cause of its own.
		return
	}
	if blocked := p.proxyBlockedCause(s, written); blocked != 0 && k.Trace().TimeOf(blocked) <= sent {
		k.SetCause(blocked)
		s.hasStaleRule = true
		p.lastMisdirected = s
	}
}

// proxyBlockedCause returns the trace event that has kept kube-proxy from updating a request's rule since the given time, or 0.
func (p *trafficProbe) proxyBlockedCause(s *probeRequest, since sim.Time) sim.EventID {
	machine := p.process.Machine()
	for _, process := range machine.Processes() {
		if process.Name == "kube-proxy" && process.Started() < p.run.Start.Add(s.sentAt) {
			since = max(since, process.Started()+1) // What ended its predecessor does not hold back this process.
		}
	}
	cause := machine.DowntimeCause("kube-proxy", since)
	if before := p.lastMisdirected; cause == 0 && before != nil && before.proxyRuleEvent == s.proxyRuleEvent {
		return before.cause // After a repair, the rule stays stale until kube-proxy has reconnected.
	}
	return cause
}

// storedEndpoints returns the Endpoints object of the probe's Service, or nil if it has none.
func (p *trafficProbe) storedEndpoints() *corev1.Endpoints {
	for _, object := range p.run.actualClusterState.Objects(api.Endpoints) {
		if endpoints, ok := object.(*corev1.Endpoints); ok && endpoints.Name == p.target.Name && endpoints.Namespace == p.target.Namespace {
			return endpoints
		}
	}
	return nil
}

func readyIPs(endpoints *corev1.Endpoints) []string {
	var ips []string
	for _, subset := range endpoints.Subsets {
		for _, address := range subset.Addresses {
			ips = append(ips, address.IP)
		}
	}
	return ips
}

// recentDeletionOf returns the trace event that deleted an object since the probe's previous request, or 0 if there is none.
func (p *trafficProbe) recentDeletionOf(object api.Object) sim.EventID {
	trace, name := p.run.Kernel.Trace(), api.TraceObjectName(object)
	since := p.run.Kernel.Now().Add(-p.interval())
	for id := sim.EventID(trace.Len()); id > 0 && trace.TimeOf(id) >= since; id-- {
		if e := trace.Event(id); e.Reason == "Deleted" && e.Object == name {
			return id
		}
	}
	return 0
}

// recoveryCause returns the trace event that ended an outage: the repair of its fault, unless requests succeeded again before that. If
// another fault or command has prolonged the outage, the repair of the first fault does not count.
func (p *trafficProbe) recoveryCause(s *Outage) sim.EventID {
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
	return s.endCause
}
