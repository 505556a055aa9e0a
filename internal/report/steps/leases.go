package steps

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/sim"
	"ksim/sim/controlplane"
)

// leaderElectedComponents lists the components that use leader election: only the instance that holds the Lease is active.
var leaderElectedComponents = []string{film.ControllerManager, film.Scheduler}

func leaderLeaseTraceName(component string) string { return "lease/kube-system/" + component }

// explainLeases adds steps for controller managers and schedulers that gain or lose leadership.
func (n *narrator) explainLeases() {
	// Leader changes at most this many seconds apart are grouped. The controller manager and the scheduler poll their Leases independently.
	const together = 8.0
	events := filter(n.events("LeaderElection"), func(e *sim.Event) bool { return slices.Contains(leaderElectedComponents, e.Component) })
	for _, all := range n.groupEvents(events, together) {
		// The step is placed at the controller manager's event, if there is one, because the following steps show that component's work.
		main := all[max(slices.IndexFunc(all, func(e *sim.Event) bool { return e.Component == film.ControllerManager }), 0)]
		// Components share a step only if their events name the same Lease holder and the same kind of change.
		covered := filter(all, func(e *sim.Event) bool {
			return e.T <= main.T && e.Name == main.Name && describeLeaseChange(e, 1) == describeLeaseChange(main, 1)
		})
		d := &stepDraft{lens: film.LensLeases, importance: importanceMajor, at: n.timeOf(main)}
		for _, e := range covered {
			d.focus = append(d.focus, endpoints(e.Component, nameOf(e.Related))...)
		}
		if controlplane.IsEndOfLeadership(main) {
			n.describeStepDown(d, main, covered)
		} else {
			n.describeTakeover(d, main, covered)
			d.undoneAt = n.nextLeaderLossTime(main)
		}
		d.id += "/" + strings.TrimPrefix(main.Component, "kube-")
		n.add(d, covered...)

		for _, e := range filter(all, func(e *sim.Event) bool { return !slices.Contains(covered, e) }) {
			n.add(&stepDraft{id: d.kind() + "/" + strings.TrimPrefix(e.Component, "kube-"), lens: film.LensLeases, importance: importanceMinor,
				at: n.timeOf(e), focus: endpoints(e.Component, nameOf(e.Related)),
				sentence: instanceList([]*sim.Event{e}) + " " + describeLeaseChange(e, 1),
				reason:   "each component has a Lease of its own"}, e)
		}
	}
}

// nextLeaderLossTime returns the first time after a takeover at which its component has no leader again, or 0 if there is none. That
// can be a fraction of a second later, if kubeadm replaces the new leader's pod.
func (n *narrator) nextLeaderLossTime(takeover *sim.Event) float64 {
	for _, c := range n.run.Changes {
		if c.Kind == story.LeaderChange && c.Name == takeover.Component && c.Time > takeover.T && c.Leaderless() {
			return n.seconds(c.Time)
		}
	}
	return 0
}

// instanceList names the components that events of leader election are about, as in "the scheduler on cp-1".
func instanceList(events []*sim.Event) string {
	var parts []string
	for _, machine := range distinct(events, func(e *sim.Event) string { return nameOf(e.Related) }) {
		own := filter(events, func(e *sim.Event) bool { return nameOf(e.Related) == machine })
		names := distinct(own, func(e *sim.Event) string { return "the " + componentName(e.Component) })
		slices.Sort(names)
		parts = append(parts, joinWords(names)+" on "+machine)
	}
	return joinWords(parts)
}

// describeLeaseChange returns the verb phrase for a leader election event, such as "takes over". It is in the plural if count is more than 1.
func describeLeaseChange(e *sim.Event, count int) string {
	switch {
	case controlplane.IsEndOfLeadership(e):
		return inflect(count, "{stops|stop} working")
	case e.How == "Expired" && e.Name != nameOf(e.Related):
		return inflect(count, "{takes|take} over")
	}
	return inflect(count, "{becomes|become} active")
}

func (n *narrator) describeStepDown(d *stepDraft, main *sim.Event, events []*sim.Event) {
	d.id = "gives-up"
	d.sentence = instanceList(events) + " " + describeLeaseChange(main, len(events))
	d.reason = inflect(len(events), "{it has|they have} failed to renew {its Lease|their Leases} for %s (%s)",
		formatDuration(main.Wait.Seconds()), main.Setting)
	d.leadInSeconds = main.Wait.Seconds()
	if main.How == "NotRenewed" {
		d.importance = importanceNotable
	}
}

func (n *narrator) describeTakeover(d *stepDraft, main *sim.Event, events []*sim.Event) {
	d.id = "takeover"
	d.sentence = instanceList(events) + " " + describeLeaseChange(main, len(events))
	if write := n.event(main.Cause); write != nil && isAPIWrite(write) {
		d.hops = []messageHop{n.requestFor(write)}
	}
	expiry := n.leaseExpiry(main)
	retryPeriod := n.configuredRetryPeriod(main.Component)
	switch {
	case main.How == "Released":
		d.importance = importanceNotable
		d.reason = "the last holder released the Lease when it stopped, so there is no wait"
	case main.How != "Expired":
		d.importance = importanceMinor
	case n.controlPlaneOutageReason(expiry) != "":
		d.reason = fmt.Sprintf("the old Lease expired at %s, but nobody could take it while the API was unavailable", formatClock(expiry))
	case d.at-expiry > maxTakeoverDelay && d.at-expiry <= maxRetryJitter*retryPeriod:
		d.reason = fmt.Sprintf("the old Lease expired at %s, but a standby waits at least %s between attempts (%s)", formatClock(expiry),
			formatDuration(retryPeriod), retryPeriodFlag)
	case d.at-expiry > maxTakeoverDelay:
		d.reason = fmt.Sprintf("the old Lease expired at %s, but no attempt to take it has succeeded until now", formatClock(expiry))
	case main.Name == nameOf(main.Related):
		d.importance = importanceNotable
		d.leadInSeconds = main.Wait.Seconds()
		d.reason = fmt.Sprintf("a restarted process must first wait %s for its own old Lease to expire (%s)",
			formatDuration(main.Wait.Seconds()), main.Setting)
	default:
		d.leadInSeconds = main.Wait.Seconds()
		d.reason = fmt.Sprintf("a standby waits %s for a renewal (%s), and none came from %s", formatDuration(main.Wait.Seconds()), main.Setting,
			main.Name)
		n.addLeaseWait(main)
	}
}

// maxTakeoverDelay is the longest that a standby normally needs to acquire an expired Lease, in seconds. It retries every 2 to 4.4 s.
const maxTakeoverDelay = 6.0

const (
	retryPeriodFlag = "leader-elect-retry-period"
	// maxRetryJitter is the longest pause between a standby's attempts, in retry periods: 1 + JitterFactor in client-go's leaderelection.
	maxRetryJitter = 2.2
)

// configuredRetryPeriod returns the retry period of a component's leader election in seconds, or 0 if the scenario does not set it.
func (n *narrator) configuredRetryPeriod(component string) (seconds float64) {
	for _, flag := range n.run.Scenario.Spec.Flags[component] {
		if period, err := time.ParseDuration(flag.Value); flag.Name == retryPeriodFlag && err == nil {
			seconds = period.Seconds()
		}
	}
	return seconds
}

// leaseExpiry returns when the Lease expired according to the component that took it over. Each candidate counts from when it last
// saw the Lease change. If that timer was not recorded, leaseExpiry returns the time of the takeover.
func (n *narrator) leaseExpiry(takeover *sim.Event) float64 {
	at := n.timeOf(takeover)
	expiry := at
	owner := film.NewEndpoint(nameOf(takeover.Related), takeover.Component)
	for _, timer := range n.recording.Timers {
		if timer.Owner != owner || timer.Setting != "leader-elect-lease-duration" {
			continue
		}
		for _, sample := range timer.Countdowns {
			if sample.T < at && sample.Value.Deadline > 0 {
				expiry = min(sample.Value.Deadline, at)
			}
		}
	}
	return expiry
}

// addLeaseWait adds the step before a takeover, in which the Lease still names an instance that is no longer active.
func (n *narrator) addLeaseWait(takeover *sim.Event) {
	to := n.timeOf(takeover)
	from := to - takeover.Wait.Seconds()
	for _, t := range []float64{from + takeover.Wait.Seconds()/20, to - maxEffectDelaySeconds} {
		if len(n.activeMachines(takeover.Component, t)) > 0 || !n.stateOf(takeover.Name, takeover.Component, t).HoldsLease {
			return
		}
	}
	name := componentName(takeover.Component)
	n.addWaitStep(&stepDraft{id: "lease-wait/" + strings.TrimPrefix(takeover.Component, "kube-"), lens: film.LensLeases, explainsMechanism: true,
		importance: importanceMajor, focus: endpoints(takeover.Component, takeover.Name, nameOf(takeover.Related)),
		sentence: fmt.Sprintf("no %s is working, but the Lease still names %s", name, takeover.Name),
		reason:   "nobody tells the standbys: they only see that the Lease stops changing"},
		from, to)
}
