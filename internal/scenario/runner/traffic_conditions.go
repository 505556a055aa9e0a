package runner

import (
	"fmt"
	"slices"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim/cluster/truth"
)

func readsTraffic(c *condition.Condition) bool {
	return slices.Contains(c.Inputs, truth.CategoryUserTraffic)
}

// isFirstResultPending reports whether a probe that begins with the run is waiting for its first result, and not yet for
// suspiciously long. Its .up is false, although nothing has failed.
func (p *trafficProbe) isFirstResultPending() bool {
	return !p.run.pastFirstPhase && p.startAt <= serviceProbeDelay && p.stats.hasNoResult() && !p.stats.isHanging(p.run.Now())
}

// awaitsFirstResult reports whether the value of a condition depends on a probe's first result, which is still pending. Such a condition
// must not decide an expectation or start a step yet.
func (r *ScenarioRun) awaitsFirstResult(c *condition.Condition) bool {
	if !readsTraffic(c) || !slices.ContainsFunc(r.probes, (*trafficProbe).isFirstResultPending) || !c.References.HasField("up") {
		return false
	}
	isNamed := func(p *trafficProbe) bool { return c.References.HasProbe(p.spec.Name) }
	computesNames := c.References.HasAllProbes() || !slices.ContainsFunc(r.probes, isNamed)
	var pending []string
	for _, p := range r.probes {
		if p.isFirstResultPending() && (computesNames || isNamed(p)) {
			pending = append(pending, p.spec.Name)
		}
	}
	if len(pending) == 0 {
		return false
	}
	// Try each combination of results: bit i is the result of probe i. With more than maxIndependent probes, some share a bit.
	const maxIndependent = 4
	views := r.trafficViews()
	var outcomes []bool
	for combination := range 1 << min(len(pending), maxIndependent) {
		for i, name := range pending {
			view := views[name]
			view.Up = combination>>(i%maxIndependent)&1 == 1
			views[name] = view
		}
		outcomes = append(outcomes, c.WouldHoldWithTraffic(r.conditionObserver, views))
	}
	return slices.Contains(outcomes, true) && slices.Contains(outcomes, false)
}

// hasOngoingOutage reports whether the longestOutage of some probe may be growing.
func (r *ScenarioRun) hasOngoingOutage() bool {
	return slices.ContainsFunc(r.probes, func(p *trafficProbe) bool { return p.stats.hasOngoingOutage(r.Now()) })
}

// forgetResultDuringOutage makes the next evaluation of a condition on traffic a new one if there is an outage. An outage grows between a
// probe's requests, while nothing signals a change. Other conditions are left alone, so that one expectation cannot make another one fail,
// or a step start sooner.
func (r *ScenarioRun) forgetResultDuringOutage(c *condition.Condition) {
	if readsTraffic(c) && r.hasOngoingOutage() {
		c.ForgetResult()
	}
}

// newObserver returns an observer of the given state and of the run's probes.
func (r *ScenarioRun) newObserver(state truth.ActualClusterState) *condition.Observer {
	return r.conditionLanguage.InitObserver(&condition.Observer{World: state, Now: r.Now, TrafficStats: r.trafficViews,
		HasOngoingOutage: r.hasOngoingOutage})
}

// describeHangingRequests returns a remark for each probe that a condition names and whose requests hang. Until they end, they count
// only for longestOutage.
func (r *ScenarioRun) describeHangingRequests(c *condition.Condition) (remarks []string) {
	for _, p := range r.probes {
		name := p.spec.Name
		if !p.stats.lastRequestSucceeded || !c.References.HasProbe(name) || c.References.HasProbeField(name, "longestOutage") {
			continue
		}
		if request := p.stats.oldestHangingRequest(r.Now()); request != nil {
			remarks = append(remarks, fmt.Sprintf("but the probe %s has been waiting for a response since %s, which is not counted yet",
				name, scenario.FormatScenarioTime(request.sentAt)))
		}
	}
	return remarks
}
