package steps

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/dustin/go-humanize"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// explainTraffic adds steps for the beginning and end of each outage that a traffic probe saw. A sentence that counts failed requests
// also says which period it covers.
func (n *narrator) explainTraffic() {
	for i := range n.run.Traffic {
		probe := &n.run.Traffic[i]
		for j := range probe.Outages {
			n.addOutage(probe, &probe.Outages[j])
		}
		if probe.Service != "" {
			n.addUndisturbedRequests(probe)
		}
	}
}

// describeProbeRequests names the requests of a probe.
func describeProbeRequests(probe *runner.TrafficResult) string {
	switch probe.APIRequestKind {
	case "":
		return "requests to " + probe.Service
	case "write", "read":
		return "API " + probe.APIRequestKind + "s"
	}
	return "checks of the probe " + probe.Name
}

// describeOwnRequests is like describeProbeRequests, but tells the requests apart from those of the run's other probes of the same kind.
func (n *narrator) describeOwnRequests(probe *runner.TrafficResult) string {
	requests := describeProbeRequests(probe)
	namesakes := filter(n.run.Traffic, func(other runner.TrafficResult) bool {
		return other.Name != probe.Name && describeProbeRequests(&other) == requests
	})
	switch {
	case len(namesakes) == 0:
		return requests
	case slices.ContainsFunc(namesakes, func(other runner.TrafficResult) bool { return other.From == probe.From }):
		return requests + " of the probe " + probe.Name
	}
	return requests + " from " + probe.From
}

// lensOfProbe returns the topic (lens) for the requests of a traffic probe: LensTraffic if they go to a Service, and LensWrite otherwise.
func lensOfProbe(probe *runner.TrafficResult) film.Lens {
	if probe.Service == "" {
		return film.LensWrite
	}
	return film.LensTraffic
}

// newTrafficStep returns a draft step about a traffic probe. If several API probes see the same change at about the same time, all but the
// first get minor importance.
func (n *narrator) newTrafficStep(kind string, probe *runner.TrafficResult, at float64) *stepDraft {
	d := &stepDraft{id: kind + "/" + probe.Name, lens: lensOfProbe(probe), importance: importanceMajor, at: at}
	if probe.Service != "" {
		return d
	}
	d.importance = importanceNotable
	if slices.ContainsFunc(n.drafts, func(other *stepDraft) bool {
		return other.kind() == kind && other.id != d.id && other.lens == d.lens && math.Abs(other.at-at) < podGroupingSeconds
	}) {
		d.importance = importanceMinor
	}
	return d
}

// addOutage adds one step for a short outage. A long one gets a step for each change between some and all requests failing, and
// one for its end.
func (n *narrator) addOutage(probe *runner.TrafficResult, outage *runner.Outage) {
	const (
		longestShort = 15.0 // seconds; an outage up to this long gets a single step
		fewFailures  = 3
	)
	from, to := toSeconds(outage.From), toSeconds(outage.End())
	// A recorded outage lasts until the dead endpoint is removed. If only one request failed in that time, report just that request.
	if outage.Failed == 1 && outage.Sent > 1 && to-from > longestShort && n.gapDuring(probe, outage) == nil {
		d := n.addFailingRequestsStep(probe, outage, interval{from, from + toSeconds(probe.RequestInterval)})
		d.importance = importanceMinor
		d.sentence = inflect(1, "{n} of the %s {fails|fail}", n.describeOwnRequests(probe))
		return
	}
	// If the probe's machine stops, the recorded outage lasts until the machine is back, although only the requests in flight failed.
	onlyInFlight := outage.Failed < fewFailures && n.gapDuring(probe, outage) != nil
	if !outage.Ongoing && to-from <= longestShort || onlyInFlight {
		d := n.addFailingRequestsStep(probe, outage, interval{from, to})
		d.sentence = fmt.Sprintf("for %s, %s fail", formatDuration(to-from),
			describeFailedCount(outage.Failed, outage.Sent, n.describeOwnRequests(probe)))
		if outage.Failed < fewFailures {
			d.importance = importanceMinor
			d.sentence = inflect(outage.Failed, "{n} of the %s {fails|fail}", n.describeOwnRequests(probe))
		}
		return
	}
	phases := n.run.TimelinePhases(probe, outage)
	for i, phase := range phases {
		if !phase.State.Failing() || i > 0 && phase.State == phases[i-1].State {
			continue
		}
		d := n.addFailingRequestsStep(probe, outage, interval{toSeconds(phase.From), toSeconds(phase.To)})
		d.sentence = fmt.Sprintf("%s of the %s now fail", phase.FailureRate(), n.describeOwnRequests(probe))
		if phase.State == story.AllRequestsFail {
			d.sentence = "all " + n.describeOwnRequests(probe) + " now fail"
		} else if isBriefOnset(phases, i) { // A lesson has room for few steps, and must not show the onset instead of the total outage.
			d.importance = importanceMinor
		}
	}
	if !outage.Ongoing {
		n.addRecovery(probe, outage)
	}
}

// isBriefOnset reports whether a phase lasts only a few seconds, and leads to a longer one in which all requests fail.
func isBriefOnset(phases []story.OutagePhase, i int) bool {
	if i+1 == len(phases) || phases[i+1].State != story.AllRequestsFail {
		return false
	}
	length := phases[i].To - phases[i].From
	return length < 5*time.Second && phases[i+1].To-phases[i+1].From > length
}

// gapDuring returns the first interval during an outage in which the probe sent no requests, or nil.
func (n *narrator) gapDuring(probe *runner.TrafficResult, outage *runner.Outage) *story.ProbeGap {
	for _, gap := range n.run.ProbeGaps(probe) {
		if gap.From < outage.End() && outage.From < gap.To {
			return &gap
		}
	}
	return nil
}

// addFailingRequestsStep adds the step in which requests begin to fail. It has no sentence yet.
func (n *narrator) addFailingRequestsStep(probe *runner.TrafficResult, outage *runner.Outage, during interval) *stepDraft {
	begin := during.from
	// The first request that fails may have been on its way before the fault.
	if cause := n.event(outage.CauseAt(toDuration(begin))); cause != nil && n.timeOf(cause) < min(during.to, begin+pendingThresholdSeconds) {
		begin = max(begin, n.timeOf(cause))
	}
	if change := n.nextChangeTime(begin); change < during.to && change-begin < maxEffectDelaySeconds {
		begin = change
	}
	d := n.newTrafficStep("failing", probe, roundTime(begin+defaultHoldSimSeconds))
	d.isReferencedBy = func(r condition.References) bool { return r.HasProbe(probe.Name) }
	d.stateLastsUntil = during.to
	all := n.sentBetween(begin+minShownWaitSimSeconds, min(during.to, begin+2*pendingThresholdSeconds), aboutObject(probe.Name), isFailedRequest)
	failed := n.clearestFailure(all)
	if len(failed) > 0 {
		d.at = roundTime(n.sentAt(failed) + minStepGapSimSeconds)
		d.hops = []messageHop{failed}
		d.showsMessagesInFlight = true
		d.focus = n.endpointsOf(failed)
	}
	d.reason = n.whyRequestsFail(probe, failed, d.at)
	if workload := n.stoppedWorkload(firstOf(all), d.at); workload != "" && n.isMachineOn(last(n.message(all[0]).Path).Machine(), d.at) {
		d.reason = "no pod of " + workload + " is running"
	}
	n.add(d)
	return d
}

func isFailedRequest(m *film.Message) bool { return m.Kind == film.UserRequest && m.Failed }

// describeFailedCount returns a phrase for how many of the sent requests failed, such as "all 20 API writes" or "50 of 150 API writes".
func describeFailedCount(failed, sent int, requests string) string {
	if failed == sent {
		return fmt.Sprintf("all %s %s", humanize.Comma(int64(sent)), requests)
	}
	return fmt.Sprintf("%s of %s %s", humanize.Comma(int64(failed)), humanize.Comma(int64(sent)), requests)
}

func (n *narrator) addRecovery(probe *runner.TrafficResult, outage *runner.Outage) {
	end := toSeconds(outage.End())
	shownFrom := end
	// The recorded outage can end a moment before the load balancer removes the dead API server. The removal is the cause of the
	// recovery, so the recovery is shown after it.
	for _, drop := range n.drafts {
		if probe.Service == "" && drop.kind() == "balancer-drops" && drop.at > shownFrom && drop.at < end+pendingThresholdSeconds {
			shownFrom = drop.at
		}
	}
	d := n.newTrafficStep("recovered", probe, shownFrom)
	d.sentence = n.describeOwnRequests(probe) + " succeed again"
	d.reason = fmt.Sprintf("during this outage of %s, %s failed", formatDuration(end-toSeconds(outage.From)),
		describeFailedCount(outage.Failed, outage.Sent, "requests"))
	if gap := n.gapDuring(probe, outage); gap != nil {
		d.reason += fmt.Sprintf("; %s sent none from %s to %s", probe.From, story.FormatClock(gap.From), story.FormatClock(gap.To))
	}
	// The step shows a slightly later request, so that it comes after the step for the repair that ended the outage.
	request := firstOf(n.sentBetween(shownFrom+defaultHoldSimSeconds, shownFrom+pendingThresholdSeconds, ofKind(film.UserRequest),
		aboutObject(probe.Name)))
	if response := n.responseTo(request); len(response) > 0 && !n.message(request[0]).Failed {
		n.addHops(d, request, response)
		return
	}
	n.add(d)
}

// whyRequestsFail returns why a request fails at time t, or "". failed holds the request's message, and is empty if that was not recorded.
func (n *narrator) whyRequestsFail(probe *runner.TrafficResult, failed messageHop, t float64) string {
	if outage := n.apiOutageReason(t); probe.Service == "" && outage != "" {
		return outage
	}
	if n.machines[probe.From] != nil && !n.isMachineOn(probe.From, t) {
		return fmt.Sprintf("the requests come from %s, which is %s", probe.From, n.downOrFrozen(probe.From, t))
	}
	if len(failed) == 0 {
		return ""
	}
	request := n.message(failed[0])
	source, target := request.Path[0].Machine(), last(request.Path).Machine()
	switch {
	case probe.Service != "" && len(request.Path) > 1 && !n.isMachineOn(target, t):
		return fmt.Sprintf("the Service still sends requests to %s, which is %s", target, n.downOrFrozen(target, t))
	case probe.Service != "" && n.isLinkCut(source, target, t) && n.countCutLinks(target, t) > n.countCutLinks(source, t):
		return fmt.Sprintf("the Service still sends requests to %s, which is cut off", target)
	case probe.Service != "" && n.isLinkCut(source, target, t):
		return fmt.Sprintf("they come from %s, which is cut off from the pod on %s", source, target)
	case probe.Service != "" && len(request.Path) > 1 && n.hasEnded(last(request.Path), t):
		return "the Service's rules still lead to a pod that has ended"
	case probe.Service == "" && n.etcd.At(t).leader == nil:
		return "at this moment, etcd has no leader"
	}
	return "the error is: " + request.Failure
}

// clearestFailure chooses which of some failed requests to show. It is the first one, unless the cause is easier to see in the picture
// for one that is sent soon after. That is so if, by then, the API server is not ready, the API server or the etcd member on its
// machine has stopped, or the Service has dropped a deleted pod and has no endpoints left.
func (n *narrator) clearestFailure(failed messageHop) messageHop {
	first := firstOf(failed)
	if len(first) == 0 {
		return nil
	}
	begin := n.sentAt(first)
	limit := begin + pendingThresholdSeconds
	for _, action := range n.scenarioActions() {
		if action.at > begin {
			limit = min(limit, action.at-secondsBeforeAction)
		}
	}
	target := last(n.message(first[0]).Path)
	if target.Name() == film.APIServer && (n.apiOutageReason(begin) != "" || n.etcd.At(begin).leader == nil) {
		return first // the animation already shows why the first request fails
	}
	isGone := n.stoppedWorkload(first, begin) != "" && !n.podExistsInAPI(target.Name(), begin)
	clearer := n.filterMessages(failed, func(m *film.Message) bool {
		hasStopped := func(component string) bool {
			return n.isRunning(target.Machine(), component, 0) && !n.isRunning(target.Machine(), component, m.Sent)
		}
		isTroubled := hasStopped(film.Etcd) || hasStopped(film.APIServer) || n.stateOf(target.Machine(), film.APIServer, m.Sent).Unready
		showsTrouble := target.Name() == film.APIServer && last(m.Path) == target && isTroubled
		return m.Sent < limit && (showsTrouble || isGone && len(m.Path) == 1)
	})
	if len(clearer) > 0 {
		return firstOf(clearer)
	}
	return first
}

// stoppedWorkload returns the workload of the pod that a request went to if none of its pods runs at time t, and otherwise "".
func (n *narrator) stoppedWorkload(request messageHop, t float64) string {
	if len(request) == 0 {
		return ""
	}
	pods := n.recording.Pods
	target := slices.IndexFunc(pods, func(p film.Pod) bool { return podTraceName(&p) == last(n.message(request[0]).Path).Name() })
	if target < 0 {
		return ""
	}
	workload := n.workloadLabel(&pods[target])
	if slices.ContainsFunc(pods, func(p film.Pod) bool { return p.Runs.At(t).Containers > 0 && n.workloadLabel(&p) == workload }) {
		return ""
	}
	return workload
}

// hasEnded reports whether an endpoint is a pod of which no container runs.
func (n *narrator) hasEnded(e film.Endpoint, t float64) bool {
	return kindOf(e.Name()) == "pod" && !slices.ContainsFunc(n.recording.Pods, func(p film.Pod) bool {
		return podTraceName(&p) == e.Name() && p.Runs.At(t).Containers > 0
	})
}

// addUndisturbedRequests adds a step if requests to a Service keep succeeding during an outage of the API.
func (n *narrator) addUndisturbedRequests(probe *runner.TrafficResult) {
	const after = 5.0 // how many seconds into the API outage the requests are shown
	for _, change := range n.etcd {
		t := change.T + after
		disturbed := slices.ContainsFunc(probe.Outages, func(o runner.Outage) bool {
			return toSeconds(o.From) <= t+after && t <= toSeconds(o.To)
		})
		if change.T < 0 || n.apiOutageReason(t) == "" || disturbed {
			continue
		}
		request := firstOf(n.sentBetween(t, t+after, ofKind(film.UserRequest), aboutObject(probe.Name)))
		response := n.responseTo(request)
		if len(response) == 0 || n.message(response[0]).Failed || n.apiOutageReason(n.sentAt(response)) == "" {
			continue
		}
		d := n.newTrafficStep("undisturbed", probe, 0)
		d.leadInSeconds = after
		d.sentence = describeProbeRequests(probe) + " still succeed"
		d.reason = "running pods and kube-proxy's rules need no control plane"
		n.addHops(d, request, response)
		return
	}
}

// explainBalancers adds steps for API servers that a load balancer stops or begins to use, and for virtual IPs that move.
func (n *narrator) explainBalancers() {
	for _, events := range n.groupEvents(n.events("ServerDown", "ServerUp"), pendingThresholdSeconds) {
		e, servers := last(events), objectNames(events)
		d := &stepDraft{id: "balancer-drops/" + servers[0], lens: film.LensWrite, importance: importanceMinor, at: n.timeOf(e),
			focus: append(endpoints(film.APIServer, servers...), e.Machine)}
		balancer := n.describeBalancer(events)
		switch {
		case e.Reason == "ServerUp":
			d.id = "balancer-uses/" + servers[0]
			d.sentence = balancer + " sends connections to " + machineList(servers) + " again"
		case e.How == "FailsOpen":
			d.sentence = "no API server is healthy, so " + balancer + " uses all of them"
		case e.Count == 0:
			d.sentence = balancer + " has no healthy API server left"
		default:
			d.importance = importanceNotable
			d.sentence = balancer + " sends no more connections to " + machineList(servers)
			d.reason = "it has failed to reach that API server"
			if e.How == "" {
				d.reason = "several health checks in a row have failed (" + e.Setting + ")"
				if e.Setting == "" {
					d.reason = "its first health check after the load balancer started has failed"
				}
				d.hops = []messageHop{n.lastFailedCheck(e.Machine, nameOf(e.Object), d.at)}
			}
		}
		n.add(d, events...)
	}

	for _, e := range n.events("BecameMaster", "AddressTaken") {
		if m := n.machines[nameOf(e.Object)]; m != nil && len(m.VirtualIPs.At(n.timeOf(e)+defaultHoldSimSeconds)) == 0 {
			n.markExplained(e) // Add no step: another machine claimed the virtual IP at the same moment, and keeps it.
			n.markExplained(n.eventsBetween(n.timeOf(e), n.timeOf(e)+defaultHoldSimSeconds, "AddressYielded")...)
			continue
		}
		d := &stepDraft{id: "virtual-ip/" + nameOf(e.Object), lens: film.LensWrite, importance: importanceMajor, at: n.timeOf(e),
			leadInSeconds: e.Wait.Seconds(),
			focus:         []string{nameOf(e.Object)}, sentence: nameOf(e.Object) + " takes over the virtual IP",
			reason: "clients keep using the same address, which now leads to another machine"}
		others := n.otherHoldersOfVirtualIP(nameOf(e.Object), d.at+maxEffectDelaySeconds)
		switch {
		case len(others) > 0:
			d.reason = inflect(len(others), "%s {has|have} not given it up, so %s machines have the same address", machineList(others),
				spellOutNumber(len(others)+1))
		case n.lastHolderOfVirtualIP(d.at-minShownWaitSimSeconds) == nameOf(e.Object):
			d.sentence = nameOf(e.Object) + " has the virtual IP again"
			d.reason = "no other machine has taken it in the meantime"
		}
		n.add(d, e)
		n.markExplained(filter(n.eventsBetween(d.at-maxEffectDelaySeconds, d.at, "LeaderElection"), func(other *sim.Event) bool {
			return other.Machine == e.Machine && other.Component == e.Component
		})...)
	}
}

// describeBalancer returns the subject of a sentence about health checks. It names the machine if only one of several load balancers
// has seen the change.
func (n *narrator) describeBalancer(events []*sim.Event) string {
	balancers := filter(n.recording.Machines, func(m film.Machine) bool { return slices.Contains(m.Roles, film.RoleBalancer) })
	machines := distinct(events, func(e *sim.Event) string { return e.Machine })
	if m := n.machines[machines[0]]; len(balancers) == 0 && m != nil && !slices.Contains(m.Roles, film.RoleControlPlane) {
		return "the local proxy on " + machineList(machines)
	}
	if len(machines) == 1 && len(balancers) > 1 {
		return "the load balancer on " + machines[0]
	}
	return "the load balancer"
}

// otherHoldersOfVirtualIP returns the machines besides the given one that have a virtual IP at time t.
func (n *narrator) otherHoldersOfVirtualIP(machine string, t float64) []string {
	others := filter(n.recording.Machines, func(m film.Machine) bool { return m.Name != machine && len(m.VirtualIPs.At(t)) > 0 })
	return distinct(others, func(m film.Machine) string { return m.Name })
}

// lastHolderOfVirtualIP returns the machine that most recently had a virtual IP before time t, or "".
func (n *narrator) lastHolderOfVirtualIP(t float64) string {
	holder, latest := "", math.Inf(-1)
	for _, m := range n.recording.Machines {
		for _, held := range intervalsWhere(m.VirtualIPs, n.recording.Length, func(ips []string) bool { return len(ips) > 0 }) {
			if held.from < t && held.to > latest {
				holder, latest = m.Name, held.to
			}
		}
	}
	return holder
}

// lastFailedCheck returns the message that shows the failure of a load balancer's latest health check of a server before time t.
// That is the server's refusal, or else the check itself, which got no answer.
func (n *narrator) lastFailedCheck(balancer, server string, t float64) messageHop {
	const longestCheck = 15.0 // how many seconds to look back for the health check
	return lastOf(n.sentBetween(t-longestCheck, t, func(m *film.Message) bool {
		from, to := m.Path[0].Machine(), last(m.Path).Machine()
		if m.Kind == film.HealthCheckResponse {
			return m.Failed && from == server && to == balancer
		}
		isCheck := m.Kind == film.HealthCheck || m.Kind == film.OtherMessage && m.Failed
		return isCheck && from == balancer && to == server
	}))
}

// describeRequestsSoFar says how many of a probe's requests have failed from the start of the run until time t.
func describeRequestsSoFar(probe *runner.TrafficResult, t float64) string {
	past := probe.AsOf(toDuration(t))
	if past.Failed == 0 {
		return fmt.Sprintf("so far, all %s %s have succeeded", humanize.Comma(int64(past.OK)), describeProbeRequests(probe))
	}
	return inflect(past.Failed, "so far in this run, %s {has|have} failed",
		describeFailedCount(past.Failed, past.OK+past.Failed, describeProbeRequests(probe)))
}
