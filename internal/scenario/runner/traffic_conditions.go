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

// isFirstResultPending reports whether a probe without a late start time has no result yet, and no reason to expect a failure. Its .up is
// false, although nothing has failed.
func (p *trafficProbe) isFirstResultPending() bool {
	return !p.run.pastFirstPhase && p.startAt <= serviceProbeDelay && p.stats.hasNoResult() && !p.stats.isHanging(p.run.Now())
}

// awaitsFirstResponse reports whether the value of a condition depends on a probe's first result, which is still pending. Such a
// condition must not decide an expectation or start a step yet.
func (r *ScenarioRun) awaitsFirstResponse(c *condition.Condition) bool {
	if !readsTraffic(c) || !slices.ContainsFunc(r.probes, (*trafficProbe).isFirstResultPending) {
		return false
	}
	holdsIf := func(up bool) bool {
		return c.HoldsWithoutCaching(r.newObserver(r.actualClusterState, func() map[string]condition.TrafficView {
			views := r.trafficViews()
			for _, p := range r.probes {
				if view := views[p.spec.Name]; p.isFirstResultPending() {
					view.Up = up
					views[p.spec.Name] = view
				}
			}
			return views
		}))
	}
	return holdsIf(true) != holdsIf(false)
}

// newObserver returns an observer of the given state that has not cached anything yet.
func (r *ScenarioRun) newObserver(state truth.ActualClusterState, traffic func() map[string]condition.TrafficView) *condition.Observer {
	return r.conditionLanguage.InitObserver(&condition.Observer{World: state, Now: r.Now, TrafficStats: traffic})
}

// observerForWindowEdge returns the observer on which an expectation is evaluated when its window opens or closes. An outage grows
// between a probe's requests, while nothing signals a change, so the shared observer's statistics may be too old. They are not
// refreshed, because then one expectation could make another one fail, or a step start sooner.
func (r *ScenarioRun) observerForWindowEdge(c *condition.Condition) *condition.Observer {
	if !readsTraffic(c) || !slices.ContainsFunc(r.probes, func(p *trafficProbe) bool { return p.stats.hasOngoingOutage(r.Now()) }) {
		return r.expectationObserver
	}
	c.ForgetResult()
	return r.newObserver(r.expectationObserver.World, r.trafficViews)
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
