package outage

import (
	"math"
	"slices"

	"ksim/internal/scenario/availability"
	"ksim/sim/cluster/spec"
)

// group has parts that are played with the same seeds, because their runs are not independent: with each seed, exactly
// one of the control plane nodes leads etcd. The sum over all of them is one sample.
type group struct {
	name  string // the same in each topology
	parts []int  // indexes, as in a sequence
}

// grouped returns the groups: machines by their role, zones, common causes, and each planned work.
func (s *Study) grouped() []group {
	roles := map[string]spec.Role{}
	for _, m := range s.Spec.Machines() {
		roles[m.Name] = m.Role
	}
	var all []group
	at := map[string]int{}
	for i := range len(s.Parts) + len(s.works) {
		part := s.parts(sequence{i})[0]
		name := string(part.Kind)
		switch part.Kind {
		case Machine:
			name = string(roles[part.Name])
		case Disk, Link, Process:
			continue
		}
		if _, known := at[name]; !known {
			at[name], all = len(all), append(all, group{name: name})
		}
		all[at[name]].parts = append(all[at[name]].parts, i)
	}
	return all
}

// first returns with how many seeds a group is played at first. chosen: planned work costs more seconds than all
// failovers, and they vary by a third; fewer than four samples hardly show by how much.
func (g *group) first() int {
	if g.name == string(Upgrade) || g.name == string(Reboot) {
		return 4
	}
	return 1
}

// samples returns the runs of a part of the group, by seed.
func (s *Study) samples(part int) []*Observation { return s.played[sequence{part}.key()] }

// again returns the runs that are missing until a group has been played with so many seeds.
func (s *Study) again(g group, seeds int) []Play {
	var plays []Play
	for seed := len(s.samples(g.parts[0])) + 1; seed <= seeds; seed++ {
		for _, i := range g.parts {
			plays = append(plays, Play{s, sequence{i}, uint64(seed)})
		}
	}
	return plays
}

// estimate returns the minutes a year that the parts of a group cost, each alone. A single run does not show how much
// the lost seconds vary; then they are assumed to vary by as much as they are, and by a second at least.
func (s *Study) estimate(g group, p Promise, rates *availability.Rates) availability.Estimate {
	samples, assumed := make([]float64, len(s.samples(g.parts[0]))), 0.0
	for _, i := range g.parts {
		rate := s.parts(sequence{i})[0].Rate(rates).Part("")
		for n, o := range s.samples(i) {
			settled, lost := o.Down[0][p].Settled, o.Down[0][p].Lost+o.Back[0][p].Lost
			samples[n] += rate.Lost(settled, lost)
			assumed += rate.Lost(min(settled, 1-settled), max(lost, 1))
		}
	}
	return availability.EstimateOf(samples, assumed)
}

// sampled returns what the groups of each study have shown so far.
func sampled(studies []*Study, rates *availability.Rates) []*Result {
	var results []*Result
	for _, s := range studies {
		r := &Result{Name: s.Name, Promises: map[Promise]*Summary{}}
		for _, p := range s.promises() {
			r.Promises[p] = &Summary{estimate: s.sum(p, rates)}
		}
		results = append(results, r)
	}
	return results
}

// sum returns the sum over all groups.
func (s *Study) sum(p Promise, rates *availability.Rates) availability.Estimate {
	var sum availability.Estimate
	for _, g := range s.groups {
		sum = sum.Plus(s.estimate(g, p, rates))
	}
	return sum
}

// Budget limits how many runs are added to those that each study needs.
type Budget struct {
	Events uint64 // of the simulations; unlike seconds, they are the same on each machine
	looks  int
}

// looks is how often results are looked at, and so how often chance can make two equal topologies differ: after the
// first runs, and after each addition. chosen: each addition has up to four times as many runs as there were.
const (
	looks  = 4
	growth = 4
	spare  = 4 // chosen: more seeds than thirty degrees of freedom would need, as there are fewer
)

// More returns the runs that narrow the comparison of studies most, after Neyman: the more a group's minutes vary and
// the fewer events its runs take, the more seeds it gets. All topologies get the same seeds. none: each pair is told
// apart or found alike, or the budget is used up. A topology that is alone is compared with itself.
func More(studies []*Study, rates *availability.Rates, budget *Budget) []Play {
	budget.looks++
	if budget.looks == looks {
		return nil
	}
	testHeartbeats(studies)
	compared := studies
	if len(studies) == 1 {
		compared = []*Study{studies[0], studies[0]}
	}
	results := sampled(compared, rates)
	seeds, open := map[string]int{}, false // by group
	for _, c := range compare(results) {
		if c.Says == Open {
			open = true
			for _, i := range c.sides {
				compared[i].wants(&c, results[i].Promises[c.Promise].estimate.Mean, rates, seeds)
			}
		}
	}
	plays := budget.afford(studies, seeds)
	if open && len(plays) == 0 { // only too few samples keep the ranges wide: planned work has most of the variance
		for _, work := range []Kind{Upgrade, Reboot} {
			seeds[string(work)] = (&group{name: string(work)}).first() + spare*budget.looks
		}
		plays = budget.afford(studies, seeds)
	}
	return plays
}

// wants notes how many seeds each group needs so that a comparison is decided.
func (s *Study) wants(c *Comparison, minutes float64, rates *availability.Rates, seeds map[string]int) {
	apart := math.Abs(math.Log(c.Ratio[0]*c.Ratio[1])) / 2 // the middle, as a logarithm
	apart = max(apart, math.Log(alike)-apart)
	precise := minutes * apart / availability.Student(c.misses, 30) // chosen: so many degrees of freedom
	deviations, sum := make([]float64, len(s.groups)), 0.0
	for i, g := range s.groups {
		n := float64(len(s.samples(g.parts[0])))
		deviations[i] = math.Sqrt(s.estimate(g, c.Promise, rates).Variance * n)
		sum += deviations[i] * math.Sqrt(float64(s.cost(g)))
	}
	for i, g := range s.groups {
		has := float64(len(s.samples(g.parts[0])))
		n := deviations[i] / math.Sqrt(float64(s.cost(g))) * sum / (precise * precise / 2)
		if n > has {
			n += spare
		}
		seeds[g.name] = max(seeds[g.name], int(min(math.Ceil(n), growth*has)))
	}
}

// cost returns how many events the runs of a group take with one seed.
func (s *Study) cost(g group) uint64 {
	events := uint64(1)
	for _, i := range g.parts {
		events += s.samples(i)[0].Events
	}
	return events
}

// afford returns the runs with so many seeds of each group. If they take more events than are left, each group gets the
// same share of what it needs. A group in which only some writes fail until the repair gets its first seeds in any
// case, unless nothing is left: one run says so little about that share that no comparison could be decided.
func (b *Budget) afford(studies []*Study, seeds map[string]int) []Play {
	within := func(share float64) (plays []Play, events uint64) {
		for _, s := range studies {
			for _, g := range s.groups {
				has := len(s.samples(g.parts[0]))
				more := int(float64(max(seeds[g.name]-has, 0)) * share)
				if has == 1 && share > 0 && slices.ContainsFunc(g.parts, s.partly) {
					more = max(seeds[g.name]-has, 0)
				}
				plays, events = append(plays, s.again(g, has+more)...), events+uint64(more)*s.cost(g)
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

// partly reports whether some writes fail while a part is down, but not all.
func (s *Study) partly(part int) bool {
	settled := s.samples(part)[0].Down[0][Write].Settled
	return settled >= availability.Lasting && settled < 1
}
