package outage

import (
	"cmp"
	"math"
	"slices"
	"time"

	"ksim/internal/scenario/availability"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

// assess combines the study's runs with the given failure rates into a Result.
func (s *Study) assess(rates *availability.Rates) *Result {
	r := &Result{Name: s.Name, Title: s.Title, Promises: s.minutes(rates), Slow: s.timings(),
		Guidance: append([]runner.Crossing{}, runner.Guidance(s.Spec)...), Alarms: s.alarms(rates),
		Restore: s.restore(rates), infallible: s.Spec.Balancer().Cloud() || s.Spec.Balancer() == spec.DNS}
	for i := range s.Parts {
		if s.Parts[i].Kind == Machine {
			r.Machines++
		}
	}
	for _, all := range s.played { // any order: the runs are only counted
		r.Runs += len(all)
	}
	for p, sum := range r.Promises { // any order: each SLO is summarized independently
		sum.Worst = s.worst(p)
		sum.Minimal = [][]string{}
		sum.Causes = s.causes(p, sum, rates)
		for _, set := range s.minimal(p) {
			sum.Minimal = append(sum.Minimal, s.names(set))
		}
	}
	for _, set := range s.sets() {
		var differing []sequence
		for _, q := range set.orders() {
			if !slices.ContainsFunc(differing, func(other sequence) bool { return !s.differ(q, other) }) {
				differing = append(differing, q)
			}
		}
		for _, q := range differing {
			r.Sets = append(r.Sets, s.result(q, len(differing) > 1))
		}
	}
	return r
}

// testedSLOs returns the SLOs that the study's runs measure.
func (s *Study) promises() []Promise {
	return slices.DeleteFunc(Promises(), func(p Promise) bool {
		_, tested := s.samples(0)[0].Down[0][p]
		return !tested || p == Heartbeat && !s.apart
	})
}

func (s *Study) names(q sequence) []string {
	var names []string
	for _, p := range s.parts(q) {
		names = append(names, p.Name)
	}
	return names
}

func (s *Study) result(q sequence, order bool) Set {
	r := Set{Failed: s.names(q), Order: order, Promises: map[Promise]Loss{}}
	for _, p := range s.promises() {
		r.Promises[p] = s.loss(q, p)
	}
	if all, played := s.seen(q); all != nil {
		r.Run, r.WritesLost = Play{s, played, 1}.Command(), all[0].WritesLost
	}
	return r
}

// maxOrderNoise is the difference in downtime, in seconds, that two orderings of the same failures may show by chance.
// A heuristic: a few requests of a probe that sends one every ten seconds.
const noticeable = 60

// impactDiffers reports whether two orderings of the same failures have a different impact on any SLO.
func (s *Study) differ(a, b sequence) bool {
	return slices.ContainsFunc(s.promises(), func(p Promise) bool {
		lost := func(q sequence) (seconds float64) {
			for n := range q {
				seconds += s.loss(q[:n+1], p).Failover
			}
			return seconds
		}
		settled := s.loss(a, p).Settled
		return math.Abs(settled-s.loss(b, p).Settled) > 0.1 || settled < 1 && math.Abs(lost(a)-lost(b)) > noticeable
	})
}

// annualDowntime computes the rate-dependent results for each SLO: minutes of downtime and number of outages per year.
func (s *Study) minutes(rates *availability.Rates) map[Promise]*Summary {
	var parts []availability.Part
	for i := range s.Parts {
		parts = append(parts, s.Parts[i].Rate(rates).Part(s.Parts[i].Name))
	}
	all := map[Promise]*Summary{}
	for _, p := range s.promises() {
		lost := losses{s, p}
		year := availability.Of(parts, s.most, lost)
		sum := &Summary{Shares: []Share{}, OutagesPerYear: year.Outages, OutageMinutes: year.Length.Minutes(),
			MinutesPerYear: Minutes{Settled: year.Settled, Failover: year.Failover, NotCovered: year.NotCovered}}
		minutes := &sum.MinutesPerYear
		for i := range s.works {
			perYear, loss := float64(s.works[i].Rate(rates).PerYear), s.loss(sequence{len(s.Parts) + i}, p)
			minutes.Planned += perYear * loss.Failover / 60
			sum.DuringWork += perYear * s.risk(i, parts, lost)
		}
		for down, share := range year.Shares { // any order: the result is sorted below
			common := slices.ContainsFunc(down.Parts(), func(i int) bool { return s.Parts[i].Kind == Common })
			sum.Shares = append(sum.Shares, Share{s.names(down.Parts()), share, common})
		}
		slices.SortFunc(sum.Shares, func(a, b Share) int {
			return cmp.Or(cmp.Compare(b.Minutes, a.Minutes), slices.Compare(a.Failed, b.Failed))
		})
		for _, share := range sum.Shares {
			if share.common {
				minutes.Common += share.Minutes
			}
		}
		sum.estimate = s.sum(p, rates)
		sum.estimate.Mean = minutes.Total()
		minutes.Low, minutes.High = sum.estimate.Interval(0.05)
		all[p] = sum
	}
	return all
}

// outagesDuringMaintenance returns the expected number of outages per maintenance round that occur because a unit fails
// while a machine is out of service, where the cluster would tolerate either event alone. It assumes that exactly one
// machine is out of service at any time during maintenance.
func (s *Study) risk(work int, parts []availability.Part, lost losses) float64 {
	outages, machines := 0.0, s.works[work].Machines
	took := s.samples(len(s.Parts) + work)[0].Took
	stops := func(parts ...int) bool {
		down := availability.Set("")
		for _, i := range parts {
			down = down.With(i)
		}
		return lost.Settled(down) >= availability.Lasting
	}
	for i := range s.Parts {
		if s.Parts[i].Kind != Machine || !slices.Contains(machines, s.Parts[i].Name) || stops(i) {
			continue
		}
		for j := range parts {
			if j != i && !stops(j) && stops(i, j) {
				outages += parts[j].PerYear * took / float64(len(machines)) / secondsInAYear
			}
		}
	}
	return outages
}

const secondsInAYear = 365 * 24 * 3600

// minimalCutSets returns the smallest sets of failed units that violate SLO p until a repair. Common-cause groups, such
// as "all workers", are omitted as obvious.
func (s *Study) minimal(p Promise) []sequence {
	var all []sequence
	for _, set := range s.sets() { // subsets are listed before their supersets
		contained := func(other sequence) bool { return s.contains(set, other) }
		if s.Parts[set[0]].Kind != Common && !slices.ContainsFunc(all, contained) &&
			s.mean(set, nil, p).Settled >= availability.Lasting {
			all = append(all, set)
		}
	}
	return all
}

// contains reports whether every unit that fails in other also fails in set. A hung process is not implied by the loss
// of its machine and may be worse: it keeps its role, whereas a dead process is replaced.
func (s *Study) contains(set, other sequence) bool {
	var machines []string
	for _, p := range s.parts(set) {
		if p.Kind != Process {
			machines = append(machines, p.Machines...)
		}
	}
	return !slices.ContainsFunc(other, func(i int) bool {
		return !slices.Contains(set, i) && (s.Parts[i].Kind == Process || !s.Parts[i].within(machines))
	})
}

// worstOutage returns the longest outage of SLO p. An outage that needs manual recovery ranks above one that ends with
// the repair, which ranks above one from which the cluster recovers on its own.
func (s *Study) worst(p Promise) Worst {
	worst, longest := Worst{Failed: []string{}, Outage: "0s"}, []float64{0, 0, 0}
	for _, set := range s.sets() {
		for _, q := range set.orders() {
			loss := s.loss(q, p)
			seconds := max(loss.Failover, loss.Return)
			length, text := []float64{0, 0, seconds}, (time.Duration(seconds) * time.Second).String()
			switch {
			case loss.Recovers == ByHand:
				length, text = []float64{1, 0, 0}, "until repaired by hand"
			case loss.Settled >= availability.Lasting:
				length, text = []float64{0, loss.Settled, 0}, "until repaired"
			}
			if slices.Compare(length, longest) > 0 {
				longest, worst = length, Worst{s.names(q), text}
			}
		}
	}
	return worst
}
