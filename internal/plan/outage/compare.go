package outage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
)

// Verdict is the outcome of comparing the annual downtime of two topologies.
type Verdict string

// Possible outcomes of a Comparison.
const (
	Fewer Verdict = "fewer" // topology A has less downtime than B
	Same  Verdict = "same"  // both topologies have about the same downtime
	Open  Verdict = "open"  // the runs cannot distinguish the topologies, or the result depends on common-cause failures

	turned Verdict = "turned" // used only for report text: inconclusive because of common-cause failures
)

// Comparison compares the annual downtime of two topologies for one SLO.
type Comparison struct {
	Promise Promise `json:"promise"`
	A       string  `json:"a"` // the topology with the lower mean downtime
	B       string  `json:"b"`
	// Ratio is the confidence interval for the downtime of A divided by the downtime of B.
	Ratio [2]float64 `json:"ratio"`
	Says  Verdict    `json:"says"`
	// CommonCauseNote explains how the ranking depends on common-cause failures, if that is why the comparison is
	// inconclusive.
	Turns string `json:"turns,omitempty"`

	sides  [2]int // indexes of A and B in the list of results
	misses float64
}

// Heuristic thresholds for downtime ratios. Two topologies are equivalent if they are within 25% of each other, since
// the failure rates are no more precise than that. One is better only if the ratio is at least 1.1.
const (
	alike   = 1.25
	differs = 1.1
)

// compare compares every pair of topologies on every SLO. The confidence intervals are corrected for multiple
// comparisons and repeated interim analyses, so that together they have 95% coverage.
func compare(results []*Result) []Comparison {
	all := []Comparison{}
	promises := results[0].tested()
	pairs := len(results) * (len(results) - 1) / 2
	misses := 0.05 / float64(max(len(promises)*pairs, 1)*looks)
	for _, p := range promises {
		for i := range results {
			for j := range i {
				sides := [2]int{j, i}
				slices.SortStableFunc(sides[:], func(a, b int) int {
					return cmp.Or(cmp.Compare(results[a].Promises[p].estimate.Mean, results[b].Promises[p].estimate.Mean),
						cmp.Compare(results[a].Name, results[b].Name))
				})
				a, b := results[sides[0]], results[sides[1]]
				c := Comparison{Promise: p, A: a.Name, B: b.Name, Says: Open, sides: sides, misses: misses}
				low, high := a.Promises[p].estimate.Over(b.Promises[p].estimate, misses)
				c.Ratio = [2]float64{low, high}
				switch middle := a.Promises[p].estimate.Ratio(b.Promises[p].estimate); {
				case high < 1 && middle < 1/differs:
					c.Says = Fewer
				case low >= 1/alike && high <= alike:
					c.Says = Same
				}
				all = append(all, c)
			}
		}
	}
	return all
}

// verdict returns Outcome, but distinguishes comparisons that are inconclusive because of common-cause failures.
func (c *Comparison) verdict() Verdict {
	if c.Turns != "" {
		return turned
	}
	return c.Says
}

// findComparison returns the comparison of two topologies for SLO p, regardless of which one is listed first.
func between(all []Comparison, p Promise, sides [2]int) *Comparison {
	return &all[slices.IndexFunc(all, func(c Comparison) bool {
		return c.Promise == p && (c.sides == sides || c.sides == [2]int{sides[1], sides[0]})
	})]
}

// comparisonSummary is a comparison outcome together with all the SLOs for which it holds.
type statement struct {
	says      Verdict
	a, b      string // topology names; if b is empty, a lists several topologies and the outcome holds for every pair
	promises  []Promise
	low, high float64 // the range that covers all the downtime ratios
}

// summarizeComparisons merges comparisons that have the same outcome. An outcome that holds for every pair of
// topologies is stated only once.
func statements(compared []Comparison, results []*Result) []statement {
	var all []statement
	var names []string
	for _, r := range results {
		names = append(names, r.Name)
	}
	for _, c := range compared {
		s := statement{says: c.verdict(), a: c.A, b: c.B}
		pairs := 0
		for _, o := range compared {
			if o.Promise == c.Promise && o.verdict() == s.says {
				pairs++
			}
		}
		if c.Says != Fewer && pairs == len(names)*(len(names)-1)/2 {
			s.a, s.b = listed(names, "and"), ""
		} else if c.Says != Fewer && slices.Index(names, s.a) > slices.Index(names, s.b) {
			s.a, s.b = s.b, s.a
			c.Ratio = [2]float64{1 / c.Ratio[1], 1 / c.Ratio[0]}
		}
		i := slices.IndexFunc(all, func(o statement) bool { return o.says == s.says && o.a == s.a && o.b == s.b })
		if i < 0 {
			s.low, s.high = c.Ratio[0], c.Ratio[1]
			i, all = len(all), append(all, s)
		}
		if !slices.Contains(all[i].promises, c.Promise) {
			all[i].promises = append(all[i].promises, c.Promise)
		}
		all[i].low, all[i].high = min(all[i].low, c.Ratio[0]), max(all[i].high, c.Ratio[1])
	}
	return all
}

func (s *statement) String() string {
	what, both := listed(whats(s.promises), "and"), s.a
	if s.b != "" {
		both += " and " + s.b
	}
	switch s.says {
	case Fewer:
		return fmt.Sprintf("%s loses fewer minutes of %s than %s: %s times as many", s.a, what, s.b, span(s.low, s.high))
	case Same:
		return fmt.Sprintf("%s lose about the same number of minutes of %s", both, what)
	case turned:
		return fmt.Sprintf("The order of %s is open for %s: it depends on how frequent common causes are", both, what)
	}
	if s.b == "" {
		return fmt.Sprintf("%s cannot be told apart with these runs in %s", both, what)
	}
	return fmt.Sprintf("%s cannot be told apart with these runs in %s: %s loses %s times as many minutes as %s", both,
		what, s.a, span(s.low, s.high), s.b)
}

// formatRange formats a range of numbers with two significant digits, such as "1.2 to 3.4".
func span(low, high float64) string {
	if Digits(low) == Digits(high) {
		return Digits(low)
	}
	return Digits(low) + " to " + Digits(high)
}

// Range formats the confidence interval of the annual downtime, in minutes.
func (m *Minutes) Range() string { return span(m.Low, m.High) }

// rankingConclusions states which topologies have less downtime, and whether that depends on the failure rates.
func compared(studies []*Study, r *Review, rates *availability.Rates) []Sentence {
	results := r.Topologies
	var all []Sentence
	for _, s := range statements(r.Compared, results) {
		all = append(all, Sentence{s.String() + ".", []string{}})
	}
	often, seldom := rates.Times(10), rates.Times(0.1)
	others := append(changed(studies, results, &often, "With ten times as many failures"),
		changed(studies, results, &seldom, "With a tenth of the failures")...)
	if others == nil {
		others = []string{"This is the same with ten times as many failures, and with a tenth of them."}
	}
	return append(all, Sentence{strings.Join(others, " "), []string{}})
}

// resultsWithRates recomputes the annual downtime of each topology with different failure rates.
func withRates(studies []*Study, rates *availability.Rates) (all []*Result) {
	for _, s := range studies {
		all = append(all, &Result{Name: s.Name, Promises: s.minutes(rates)})
	}
	return all
}

// describeChangedVerdicts describes the verdicts that change under different failure rates. Verdicts that merely become
// inconclusive are ignored.
func changed(studies []*Study, results []*Result, rates *availability.Rates, with string) []string {
	usual := compare(results)
	differing := slices.DeleteFunc(compare(withRates(studies, rates)), func(c Comparison) bool {
		was := between(usual, c.Promise, c.sides)
		return c.Says == Open || c.Says == Same && was.Says != Fewer || c.Says == was.Says && c.sides == was.sides
	})
	var said []string
	for _, s := range statements(differing, results) {
		said = append(said, with+", "+s.String()+".")
	}
	return said
}

// commonCauseConclusions states how much downtime common-cause failures and operator mistakes add.
func commonly(studies []*Study, results []*Result, rates *availability.Rates) []Sentence {
	var all []Sentence
	var shares []string
	p := results[0].tested()[0]
	for _, r := range results {
		if m := &r.Promises[p].MinutesPerYear; m.Common >= availability.Least {
			shares = append(shares, fmt.Sprintf("%s of %s minutes in %s", Digits(m.Common), Digits(m.Total()), r.Name))
		}
	}
	if shares != nil {
		said := []string{fmt.Sprintf("Common causes (a bad update, a full disk, an expired certificate) cost users of %s %s.",
			p.What(), listed(shares, "and"))}
		if len(results) > 1 {
			without := *rates
			without.Common = 0
			others := changed(studies, results, &without, "Without them")
			if others == nil {
				others = []string{"Without them, the comparison says the same."}
			}
			said = append(said, others...)
		}
		all = append(all, Sentence{strings.Join(said, " "), []string{}})
	}
	m := &rates.Mistake
	minutes := float64(m.PerYear) * m.Repair.Minutes()
	return append(all, Sentence{fmt.Sprintf("Mistakes that stop the whole cluster are not included. They cost each "+
		"topology another %s minutes a year: %s mistakes of %s each. Source: %s.", Digits(minutes),
		Digits(float64(m.PerYear)), brief(m.Repair), m.From), []string{}})
}
