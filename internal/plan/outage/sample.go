package outage

import (
	"math"
	"slices"

	"ksim/internal/scenario/availability"
	"ksim/sim/cluster/spec"
)

// correlatedUnitGroup is a set of failure units, such as the control plane nodes, whose downtimes are correlated: with a given seed,
// exactly one node is the etcd leader, and losing it costs more. So all use the same seeds, and their sum is one statistical sample.
type correlatedUnitGroup struct {
	name        string // identifies the same group across topologies
	unitIndexes []int  // unit indexes, numbered as in failureSequence
}

// buildCorrelatedUnitGroups groups the units that are simulated with several seeds. There is one group for the machines of each role,
// one for zones, one for common causes, and one for each kind of planned maintenance.
func (s *Study) buildCorrelatedUnitGroups() []correlatedUnitGroup {
	roles := map[string]spec.Role{}
	for _, m := range s.Spec.Machines() {
		roles[m.Name] = m.MainRole()
	}
	var all []correlatedUnitGroup
	at := map[string]int{}
	for i := range len(s.FailureUnits) + len(s.maintenanceUnits) {
		part := s.failureUnitsOf(failureSequence{i})[0]
		name := string(part.Kind)
		switch part.Kind {
		case KindMachine:
			name = string(roles[part.Name])
		case KindDisk, KindZoneLink, KindProcess:
			continue
		}
		if _, known := at[name]; !known {
			at[name], all = len(all), append(all, correlatedUnitGroup{name: name})
		}
		all[at[name]].unitIndexes = append(all[at[name]].unitIndexes, i)
	}
	return all
}

// initialSeedCount returns the number of seeds for the group's first round. A heuristic: planned maintenance causes more
// downtime than all failovers together and varies by about a third, and fewer than four samples give a poor estimate of
// that variance.
func (g *correlatedUnitGroup) initialSeedCount() int {
	if g.name == string(KindUpgrade) || g.name == string(KindReboot) {
		return 4
	}
	return 1
}

// singleFailureObservations returns the observations in which only the given unit fails, in seed order.
func (s *Study) singleFailureObservations(part int) []*Observation {
	return s.observations[failureSequence{part}.key()]
}

// missingRuns returns the runs still needed for group g to reach the given number of seeds.
func (s *Study) missingRuns(g correlatedUnitGroup, seeds int) []StudyRun {
	var runs []StudyRun
	for seed := len(s.singleFailureObservations(g.unitIndexes[0])) + 1; seed <= seeds; seed++ {
		for _, i := range g.unitIndexes {
			runs = append(runs, StudyRun{s, failureSequence{i}, uint64(seed)})
		}
	}
	return runs
}

// estimateGroupDowntime returns the annual downtime, in minutes, from single failures of the group's units. One run gives no variance, so
// in that case a standard deviation is assumed: the measured transient downtime (at least one second per failure), plus an allowance for
// steady-state outages in which only some requests fail.
func (s *Study) estimateGroupDowntime(g correlatedUnitGroup, p SLO, rates *availability.Rates) availability.Estimate {
	samples := make([]float64, len(s.singleFailureObservations(g.unitIndexes[0])))
	assumed := 0.0
	for _, i := range g.unitIndexes {
		rate := s.failureUnitsOf(failureSequence{i})[0].Rate(rates).NewComponent("")
		for n, o := range s.singleFailureObservations(i) {
			settled := o.ImpactAfterFailure[0][p].SteadyFailureRatio
			lost := o.ImpactAfterFailure[0][p].TransientDowntimeSeconds + o.ImpactAfterRecovery[0][p].TransientDowntimeSeconds
			samples[n] += rate.AnnualDowntime(settled, lost)
			assumed += rate.AnnualDowntime(min(settled, 1-settled), max(lost, 1))
		}
	}
	return availability.EstimateOf(samples, assumed)
}

// interimResults returns each study's downtime estimates from the samples collected so far.
func interimResults(studies []*Study, rates *availability.Rates) []*Result {
	var results []*Result
	for _, s := range studies {
		r := &Result{Name: s.Name, SLOs: map[SLO]*SLOSummary{}}
		for _, p := range s.testedSLOs() {
			r.SLOs[p] = &SLOSummary{annualDowntimeEstimate: s.estimateTotalDowntime(p, rates)}
		}
		results = append(results, r)
	}
	return results
}

// estimateTotalDowntime returns the annual downtime estimate for SLO p, summed over all correlated unit groups.
func (s *Study) estimateTotalDowntime(p SLO, rates *availability.Rates) availability.Estimate {
	var sum availability.Estimate
	for _, g := range s.correlatedUnitGroups {
		sum = sum.Plus(s.estimateGroupDowntime(g, p, rates))
	}
	return sum
}

// ExtraRunBudget limits the extra runs that are added on top of those each study requires.
type ExtraRunBudget struct {
	RemainingSimEvents  uint64 // remaining simulation events; unlike wall-clock time, this cost is the same on every computer
	interimAnalysesDone int
}

// maxInterimAnalyses is the number of interim analyses: one after the initial runs and one after each batch of extra
// runs. Each is an opportunity for equal topologies to differ by chance. maxSeedGrowthFactor is a heuristic: each batch
// at most quadruples the number of seeds.
const (
	maxInterimAnalyses  = 4
	maxSeedGrowthFactor = 4
	// seedCountMargin is added to each estimate of how many seeds a comparison needs. A heuristic: the estimate assumes a t-distribution with
	// 30 degrees of freedom, but the actual samples have fewer.
	seedCountMargin = 4
)

// PlanExtraRuns returns the additional runs that best narrow the comparison of the studies. It uses Neyman allocation: a group gets more
// seeds the more its downtime varies and the cheaper its runs are. All topologies get the same seeds. The result is empty once every pair
// is decided, the budget is exhausted, or maxInterimAnalyses is reached. A single topology is compared with itself.
func PlanExtraRuns(studies []*Study, rates *availability.Rates, budget *ExtraRunBudget) []StudyRun {
	budget.interimAnalysesDone++
	if budget.interimAnalysesDone == maxInterimAnalyses {
		return nil
	}
	enableHeartbeatSLOIfRelevant(studies)
	compared := studies
	if len(studies) == 1 {
		compared = []*Study{studies[0], studies[0]}
	}
	results := interimResults(compared, rates)
	// seeds is the number of seeds needed, by correlatedUnitGroup name; open is true if any comparison is inconclusive.
	seeds, open := map[string]int{}, false
	for _, c := range compareTopologyPairs(results) {
		if c.Says == Inconclusive {
			open = true
			for _, i := range c.topologyIndexes {
				compared[i].computeNeededSeeds(&c, results[i].SLOs[c.SLO].annualDowntimeEstimate.Mean, rates, seeds)
			}
		}
	}
	runs := budget.allocate(studies, seeds)
	// A comparison is inconclusive although no extra runs were allocated: its confidence interval is wide only because there are few samples.
	// Add seeds for planned maintenance, which has most of the variance.
	if open && len(runs) == 0 {
		for _, work := range []FailureUnitKind{KindUpgrade, KindReboot} {
			seeds[string(work)] = (&correlatedUnitGroup{name: string(work)}).initialSeedCount() + seedCountMargin*budget.interimAnalysesDone
		}
		runs = budget.allocate(studies, seeds)
	}
	return runs
}

// computeNeededSeeds records in seeds how many seeds each group needs to decide comparison c.
func (s *Study) computeNeededSeeds(c *Comparison, minutes float64, rates *availability.Rates, seeds map[string]int) {
	// distance starts as how far the estimated downtime ratio (the midpoint of its confidence interval) is from 1, on a log scale.
	distance := math.Abs(math.Log(c.DowntimeRatioInterval[0]*c.DowntimeRatioInterval[1])) / 2
	distance = max(distance, math.Log(equivalentDowntimeRatio)-distance)
	// precise is the standard error, in minutes, that is small enough to decide the comparison. A heuristic: assume 30 degrees of freedom.
	precise := minutes * distance / availability.StudentTQuantile(c.significanceLevel, 30)
	deviations := make([]float64, len(s.correlatedUnitGroups))
	sum := 0.0
	for i, g := range s.correlatedUnitGroups {
		n := float64(len(s.singleFailureObservations(g.unitIndexes[0])))
		deviations[i] = math.Sqrt(s.estimateGroupDowntime(g, c.SLO, rates).Variance * n)
		sum += deviations[i] * math.Sqrt(float64(s.simEventsPerSeed(g)))
	}
	for i, g := range s.correlatedUnitGroups {
		has := float64(len(s.singleFailureObservations(g.unitIndexes[0])))
		n := deviations[i] / math.Sqrt(float64(s.simEventsPerSeed(g))) * sum / (precise * precise / 2)
		if n > has {
			n += seedCountMargin
		}
		seeds[g.name] = max(seeds[g.name], int(min(math.Ceil(n), maxSeedGrowthFactor*has)))
	}
}

// simEventsPerSeed returns the number of simulation events needed to run group g with one seed.
func (s *Study) simEventsPerSeed(g correlatedUnitGroup) uint64 {
	events := uint64(1)
	for _, i := range g.unitIndexes {
		events += s.singleFailureObservations(i)[0].EventCount
	}
	return events
}

// allocate returns the runs that bring each group up to the requested number of seeds, and deducts their cost. If they
// exceed the budget, all requests are scaled down by the same factor. A group with a partial write outage always gets
// its first extra seeds while any budget remains, because one run estimates the failing fraction too poorly to decide a
// comparison.
func (b *ExtraRunBudget) allocate(studies []*Study, seeds map[string]int) []StudyRun {
	within := func(share float64) (runs []StudyRun, events uint64) {
		for _, s := range studies {
			for _, g := range s.correlatedUnitGroups {
				has := len(s.singleFailureObservations(g.unitIndexes[0]))
				more := int(float64(max(seeds[g.name]-has, 0)) * share)
				if has == 1 && share > 0 && slices.ContainsFunc(g.unitIndexes, s.causesPartialOutage) {
					more = max(seeds[g.name]-has, 0)
				}
				runs, events = append(runs, s.missingRuns(g, has+more)...), events+uint64(more)*s.simEventsPerSeed(g)
			}
		}
		return runs, events
	}
	runs, events := within(1)
	if events > b.RemainingSimEvents {
		runs, events = within(float64(b.RemainingSimEvents) / float64(events))
	}
	b.RemainingSimEvents -= min(events, b.RemainingSimEvents)
	return runs
}

// causesPartialOutage reports whether some, but not all, writes fail while the given unit is down.
func (s *Study) causesPartialOutage(part int) bool {
	settled := s.singleFailureObservations(part)[0].ImpactAfterFailure[0][SLOWrite].SteadyFailureRatio
	return settled >= availability.OutageErrorRateThreshold && settled < 1
}
