package outage

import (
	"math"
	"slices"

	"ksim/internal/scenario/availability"
	"ksim/sim/cluster/spec"
)

// sampleGroup is a set of units that are simulated with the same seeds because their runs are not independent: for each
// seed, exactly one control plane node is the etcd leader. The sum over the group's units forms one statistical sample.
type sampleGroup struct {
	name  string // identifies the same group across topologies
	units []int  // unit indexes, numbered as in failureSequence
}

// buildGroups returns the sample groups: machines by role, zones, common causes, and each kind of planned maintenance.
func (s *Study) buildGroups() []sampleGroup {
	roles := map[string]spec.Role{}
	for _, m := range s.Spec.Machines() {
		roles[m.Name] = m.Role
	}
	var all []sampleGroup
	at := map[string]int{}
	for i := range len(s.Units) + len(s.maintenance) {
		part := s.unitsOf(failureSequence{i})[0]
		name := string(part.Kind)
		switch part.Kind {
		case KindMachine:
			name = string(roles[part.Name])
		case KindDisk, KindLink, KindProcess:
			continue
		}
		if _, known := at[name]; !known {
			at[name], all = len(all), append(all, sampleGroup{name: name})
		}
		all[at[name]].units = append(all[at[name]].units, i)
	}
	return all
}

// initialSeeds returns the number of seeds for the group's first round. A heuristic: planned maintenance causes more
// downtime than all failovers together and varies by about a third, and fewer than four samples give a poor estimate of
// that variance.
func (g *sampleGroup) initialSeeds() int {
	if g.name == string(KindUpgrade) || g.name == string(KindReboot) {
		return 4
	}
	return 1
}

// samples returns the observations in which only the given unit fails, in seed order.
func (s *Study) samples(part int) []*Observation { return s.observations[failureSequence{part}.key()] }

// missingRuns returns the runs still needed for group g to reach the given number of seeds.
func (s *Study) missingRuns(g sampleGroup, seeds int) []StudyRun {
	var plays []StudyRun
	for seed := len(s.samples(g.units[0])) + 1; seed <= seeds; seed++ {
		for _, i := range g.units {
			plays = append(plays, StudyRun{s, failureSequence{i}, uint64(seed)})
		}
	}
	return plays
}

// estimate returns the annual downtime, in minutes, from single failures of the group's units. One run gives no
// variance, so in that case the standard deviation is assumed to equal the measured downtime, and to be at least one
// second.
func (s *Study) estimate(g sampleGroup, p SLO, rates *availability.Rates) availability.Estimate {
	samples, assumed := make([]float64, len(s.samples(g.units[0]))), 0.0
	for _, i := range g.units {
		rate := s.unitsOf(failureSequence{i})[0].Rate(rates).Component("")
		for n, o := range s.samples(i) {
			settled, lost := o.Down[0][p].Settled, o.Down[0][p].Lost+o.AfterRecovery[0][p].Lost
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
		r := &Result{Name: s.Name, Promises: map[SLO]*Summary{}}
		for _, p := range s.testedSLOs() {
			r.Promises[p] = &Summary{estimate: s.totalEstimate(p, rates)}
		}
		results = append(results, r)
	}
	return results
}

// totalEstimate returns the annual downtime estimate for SLO p, summed over all sample groups.
func (s *Study) totalEstimate(p SLO, rates *availability.Rates) availability.Estimate {
	var sum availability.Estimate
	for _, g := range s.groups {
		sum = sum.Plus(s.estimate(g, p, rates))
	}
	return sum
}

// Budget limits the extra runs that are added on top of those each study requires.
type Budget struct {
	Events       uint64 // remaining simulation events; unlike wall-clock time, this cost is the same on every computer
	analysesDone int
}

// maxAnalyses is the number of interim analyses: one after the initial runs and one after each batch of extra runs.
// Each is an opportunity for equal topologies to differ by chance. maxSeedGrowth is a heuristic: each batch at most
// quadruples the number of seeds.
const (
	maxAnalyses   = 4
	maxSeedGrowth = 4
	// A heuristic: a margin, because sample sizes are computed for 30 degrees of freedom and there are fewer.
	extraSeeds = 4
)

// ExtraRuns returns the additional runs that best narrow the comparison of the studies. It uses Neyman allocation: a
// group gets more seeds the more its downtime varies and the cheaper its runs are. All topologies get the same seeds.
// The result is empty once every pair is decided or the budget is exhausted. A single topology is compared with itself.
func ExtraRuns(studies []*Study, rates *availability.Rates, budget *Budget) []StudyRun {
	budget.analysesDone++
	if budget.analysesDone == maxAnalyses {
		return nil
	}
	selectHeartbeatSLO(studies)
	compared := studies
	if len(studies) == 1 {
		compared = []*Study{studies[0], studies[0]}
	}
	results := interimResults(compared, rates)
	seeds, open := map[string]int{}, false // seeds is keyed by group name
	for _, c := range compare(results) {
		if c.Says == Inconclusive {
			open = true
			for _, i := range c.topologyIndexes {
				compared[i].requestSeeds(&c, results[i].Promises[c.SLO].estimate.Mean, rates, seeds)
			}
		}
	}
	plays := budget.allocate(studies, seeds)
	// The intervals are wide only because samples are few. Add seeds for planned maintenance, which has most of the
	// variance.
	if open && len(plays) == 0 {
		for _, work := range []UnitKind{KindUpgrade, KindReboot} {
			seeds[string(work)] = (&sampleGroup{name: string(work)}).initialSeeds() + extraSeeds*budget.analysesDone
		}
		plays = budget.allocate(studies, seeds)
	}
	return plays
}

// requestSeeds records in seeds how many seeds each group needs to decide comparison c.
func (s *Study) requestSeeds(c *Comparison, minutes float64, rates *availability.Rates, seeds map[string]int) {
	apart := math.Abs(math.Log(c.Ratio[0]*c.Ratio[1])) / 2 // the midpoint of the ratio interval, on a log scale
	apart = max(apart, math.Log(equivalenceRatio)-apart)
	precise := minutes * apart / availability.StudentTQuantile(c.alpha, 30) // A heuristic: assume 30 degrees of freedom.
	deviations, sum := make([]float64, len(s.groups)), 0.0
	for i, g := range s.groups {
		n := float64(len(s.samples(g.units[0])))
		deviations[i] = math.Sqrt(s.estimate(g, c.SLO, rates).Variance * n)
		sum += deviations[i] * math.Sqrt(float64(s.cost(g)))
	}
	for i, g := range s.groups {
		has := float64(len(s.samples(g.units[0])))
		n := deviations[i] / math.Sqrt(float64(s.cost(g))) * sum / (precise * precise / 2)
		if n > has {
			n += extraSeeds
		}
		seeds[g.name] = max(seeds[g.name], int(min(math.Ceil(n), maxSeedGrowth*has)))
	}
}

// cost returns the number of simulation events needed to run group g with one seed.
func (s *Study) cost(g sampleGroup) uint64 {
	events := uint64(1)
	for _, i := range g.units {
		events += s.samples(i)[0].Events
	}
	return events
}

// allocate returns the runs that bring each group up to the requested number of seeds, and deducts their cost. If they
// exceed the budget, all requests are scaled down by the same factor. A group with a partial write outage always gets
// its first extra seeds while any budget remains, because one run estimates the failing fraction too poorly to decide a
// comparison.
func (b *Budget) allocate(studies []*Study, seeds map[string]int) []StudyRun {
	within := func(share float64) (plays []StudyRun, events uint64) {
		for _, s := range studies {
			for _, g := range s.groups {
				has := len(s.samples(g.units[0]))
				more := int(float64(max(seeds[g.name]-has, 0)) * share)
				if has == 1 && share > 0 && slices.ContainsFunc(g.units, s.causesPartialOutage) {
					more = max(seeds[g.name]-has, 0)
				}
				plays, events = append(plays, s.missingRuns(g, has+more)...), events+uint64(more)*s.cost(g)
			}
		}
		return plays, events
	}
	plays, events := within(1)
	if events > b.Events {
		plays, events = within(float64(b.Events) / float64(events))
	}
	b.Events -= min(events, b.Events)
	return plays
}

// causesPartialOutage reports whether some, but not all, writes fail while the given unit is down.
func (s *Study) causesPartialOutage(part int) bool {
	settled := s.samples(part)[0].Down[0][SLOWrite].Settled
	return settled >= availability.OutageThreshold && settled < 1
}
