package steps

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"

	"ksim/internal/report/film"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// explainTraffic adds steps for the beginning and end of each outage of a probe. Each number says which period it counts.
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

// requestsOf names the requests of a probe.
func requestsOf(probe *runner.TrafficResult) string {
	switch probe.APIRequestKind {
	case "":
		return "requests to " + probe.Service
	case "write", "read":
		return "API " + probe.APIRequestKind + "s"
	}
	return "checks of the probe " + probe.Name
}

func newTrafficStep(kind string, probe *runner.TrafficResult, at float64) *draft {
	d := &draft{id: kind + "/" + probe.Name, lens: film.LensTraffic, importance: major, at: at}
	if probe.Service == "" {
		d.lens = film.LensWrite
		d.importance = notable
	}
	return d
}

func (n *narrator) addOutage(probe *runner.TrafficResult, outage *runner.Outage) {
	const (
		sample      = 30.0 // seconds for which the first step counts, so that it says nothing of later actions
		fewFailures = 3
	)
	from, to := toSeconds(outage.From), toSeconds(outage.To)
	begin := from
	// The first request that fails may have been on its way before the fault.
	if cause := n.event(outage.CauseAt(outage.From)); cause != nil {
		begin = max(from, min(n.timeOf(cause), to))
	}
	if change := n.nextChange(from); change < to && change-from < faultDelay {
		begin = max(begin, change)
	}
	d := newTrafficStep("failing", probe, roundTime(begin+defaultHold))
	d.subjects = []string{`traffic["` + probe.Name + `"]`}
	d.until = to
	d.reason = n.whyRequestsFail(probe, outage, begin+min((to-begin)/2, faultDelay))
	if failed := firstOf(n.sentBetween(begin, min(to, begin+sample), about(probe.Name), isFailedRequest)); len(failed) > 0 {
		d.at = roundTime(n.sentAt(failed) + shortestStep)
		d.hops = []hop{failed}
		d.inFlight = true
		d.focus = n.endsOf(failed)
	}
	n.add(d)

	if !outage.Ongoing && to-from <= sample {
		d.sentence = fmt.Sprintf("for %s, %s fail", duration(to-from), share(outage.Failed, outage.Sent, requestsOf(probe)))
		if outage.Failed < fewFailures {
			d.importance = minor
			d.sentence = inflect(outage.Failed, "{n} of the %s {fails|fail}", requestsOf(probe))
		}
		return
	}
	end := min(from+sample, to)
	sent, failed := outage.CountRequestsBetween(outage.From, toDuration(end-1))
	d.sentence = fmt.Sprintf("over the next %s, %s fail", duration(end-from), share(failed, sent, requestsOf(probe)))
	if !outage.Ongoing {
		n.addRecovery(probe, outage)
	}
}

func isFailedRequest(m *film.Message) bool {
	return m.Kind == film.UserRequest && (m.Failed || m.Lost())
}

// share words how many of some requests fail, as in "all API writes" or "50 of 150 API writes".
func share(failed, sent int, requests string) string {
	if failed == sent {
		return "all " + requests
	}
	return fmt.Sprintf("%s of %s %s", humanize.Comma(int64(failed)), humanize.Comma(int64(sent)), requests)
}

func (n *narrator) addRecovery(probe *runner.TrafficResult, outage *runner.Outage) {
	d := newTrafficStep("recovered", probe, toSeconds(outage.To))
	d.sentence = requestsOf(probe) + " succeed again"
	d.reason = fmt.Sprintf("this outage lasted %s, and %s failed in it", duration((outage.To - outage.From).Seconds()),
		share(outage.Failed, outage.Sent, "requests"))
	// The first request that succeeds may have waited for the repair, so its answer is what counts.
	const longestAnswer = 15.0
	for _, e := range n.trace {
		if t := n.timeOf(&e); e.Reason == "RequestsSucceed" && e.Object == "traffic/"+probe.Name && t >= d.at {
			if cause := n.event(e.Cause); cause != nil && n.timeOf(cause) < d.at+longestAnswer {
				d.at = max(d.at, n.timeOf(cause))
			}
			break
		}
	}
	if change := n.nextChange(d.at); change < n.recording.Length && change-d.at < longestAnswer && n.apiOutage(d.at) != "" {
		d.at = change
	}
	d.at = roundTime(d.at + defaultHold)
	request := firstOf(n.sentBetween(d.at, d.at+longestBinding, ofKind(film.UserRequest), about(probe.Name)))
	if response := n.responseTo(request); len(response) > 0 && !n.message(response[0]).Failed {
		n.addHops(d, request, response)
		return
	}
	n.add(d)
}

// whyRequestsFail gives the reason for the failures at the beginning of an outage.
func (n *narrator) whyRequestsFail(probe *runner.TrafficResult, outage *runner.Outage, t float64) string {
	first := outage.Failures[0]
	switch {
	case probe.Service != "" && first.Machine != "" && !n.isOn(first.Machine, t):
		return fmt.Sprintf("the Service still sends requests to %s, which is down", first.Machine)
	case probe.Service == "" && n.apiOutage(t) != "":
		return n.apiOutage(t)
	case probe.Service == "" && n.etcd.At(t).leader == nil:
		return "etcd has no leader at first"
	case first.Machine != "":
		return fmt.Sprintf("the first error, from %s, is: %s", first.Machine, first.What)
	}
	return "the first error is: " + first.What
}

// addUndisturbedRequests adds a step if a Service's users notice nothing of an outage of the API.
func (n *narrator) addUndisturbedRequests(probe *runner.TrafficResult) {
	const after = 5.0 // seconds into the outage
	for _, change := range n.etcd {
		t := change.T + after
		disturbed := slices.ContainsFunc(probe.Outages, func(o runner.Outage) bool { return toSeconds(o.From) <= t+after && t <= toSeconds(o.To) })
		if change.T < 0 || n.apiOutage(t) == "" || disturbed {
			continue
		}
		request := firstOf(n.sentBetween(t, t+after, ofKind(film.UserRequest), about(probe.Name)))
		response := n.responseTo(request)
		if len(response) == 0 || n.message(response[0]).Failed || n.apiOutage(n.sentAt(response)) == "" {
			continue
		}
		d := newTrafficStep("undisturbed", probe, 0)
		d.lead = after
		d.sentence = requestsOf(probe) + " still succeed"
		d.reason = "running pods and kube-proxy's rules need no control plane"
		n.addHops(d, request, response)
		return
	}
}

// explainBalancers adds steps for API servers that a load balancer stops or begins to use, and for virtual IPs that move.
func (n *narrator) explainBalancers() {
	for _, events := range n.groupEvents(n.events("ServerDown", "ServerUp"), longestBinding) {
		e, servers := last(events), objectNames(events)
		d := &draft{id: "balancer-drops/" + servers[0], lens: film.LensWrite, importance: minor, at: n.timeOf(e),
			focus: append(endpoints(film.APIServer, servers...), e.Machine)}
		switch {
		case e.Reason == "ServerUp":
			d.id = "balancer-uses/" + servers[0]
			d.sentence = "the load balancer sends connections to " + machineList(servers) + " again"
		case e.How == "FailsOpen":
			d.sentence = "no API server is healthy, so the load balancer uses all of them"
		case e.Count == 0:
			d.sentence = "the load balancer has no healthy API server left"
		default:
			d.importance = notable
			d.sentence = "the load balancer sends no more connections to " + machineList(servers)
			d.reason = "it has failed to reach that API server"
			if e.How == "" {
				d.reason = "several health checks in a row have failed (" + e.Setting + ")"
			}
		}
		n.add(d, events...)
	}

	moves := n.events("BecameMaster", "AddressTaken")
	for _, e := range moves {
		d := &draft{id: "virtual-ip/" + nameOf(e.Object), lens: film.LensWrite, importance: major, at: n.timeOf(e), lead: e.Wait.Seconds(),
			focus: []string{nameOf(e.Object)}, sentence: nameOf(e.Object) + " takes over the virtual IP",
			reason: "clients keep using the same address, which now leads to another machine"}
		n.add(d, e)
		n.markExplained(filter(n.eventsBetween(d.at-faultDelay, d.at, "LeaderElection"), func(other *sim.Event) bool {
			return other.Machine == e.Machine && other.Component == e.Component
		})...)
	}
}

// requestsSoFar says how many of a probe's requests have failed from the start of the run until time t.
func requestsSoFar(probe *runner.TrafficResult, t float64) string {
	total := 0
	for i := range probe.Outages {
		if outage := &probe.Outages[i]; toSeconds(outage.From) <= t {
			_, failed := outage.CountRequestsBetween(outage.From, toDuration(t))
			total += failed
		}
	}
	return inflect(total, "so far in this run, {n} of the %s {has|have} failed", requestsOf(probe))
}
