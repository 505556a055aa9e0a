package outage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario/availability"
)

// Verdict is what may be said about the minutes of two topologies.
type Verdict string

// The verdicts.
const (
	Fewer Verdict = "fewer" // the first one loses fewer
	Same  Verdict = "same"  // about as many
	Open  Verdict = "open"  // these runs do not tell them apart, or common causes decide

	turned Verdict = "turned" // in statements: Open, because common causes decide
)

// Comparison compares the minutes a year that two topologies lose of a promise.
type Comparison struct {
	Promise Promise `json:"promise"`
	A       string  `json:"a"` // the one with fewer minutes
	B       string  `json:"b"`
	// Ratio holds the minutes of A divided by those of B, as far as chance decides.
	Ratio [2]float64 `json:"ratio"`
	Says  Verdict    `json:"says"`
	// Turns says how the order depends on common causes, if that is why it is open.
	Turns string `json:"turns,omitempty"`

	sides  [2]int // the topologies, in the order of the results
	misses float64
}

// Two topologies are alike within a quarter, since rates are no more precise, and differ if the better one has a tenth
// less. chosen, both.
const (
	alike   = 1.25
	differs = 1.1
)

// compare compares each promise of each pair. All intervals together hold the true ratios in 95 of 100 cases, although
// there are several and each is looked at several times.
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

// verdict is Says, but it tells apart the two reasons for Open.
func (c *Comparison) verdict() Verdict {
	if c.Turns != "" {
		return turned
	}
	return c.Says
}

// between returns the comparison of two topologies, in whichever order it has them.
func between(all []Comparison, p Promise, sides [2]int) *Comparison {
	return &all[slices.IndexFunc(all, func(c Comparison) bool {
		return c.Promise == p && (c.sides == sides || c.sides == [2]int{sides[1], sides[0]})
	})]
}

// statement is a verdict, and the promises for which it holds.
type statement struct {
	says      Verdict
	a, b      string // b = "": it holds for each pair of those in a
	promises  []Promise
	low, high float64 // of all ratios
}

// statements joins comparisons that say the same. What holds for all pairs is said once.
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

// span writes a range with two digits.
func span(low, high float64) string {
	if Digits(low) == Digits(high) {
		return Digits(low)
	}
	return Digits(low) + " to " + Digits(high)
}

// Range writes the minutes a year, as far as chance decides.
func (m *Minutes) Range() string { return span(m.Low, m.High) }

// compared says which topologies lose fewer minutes, and whether that depends on the rates.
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

// withRates returns the minutes of each topology with other rates.
func withRates(studies []*Study, rates *availability.Rates) (all []*Result) {
	for _, s := range studies {
		all = append(all, &Result{Name: s.Name, Promises: s.minutes(rates)})
	}
	return all
}

// changed says which verdicts are others with other rates. That topologies cannot be told apart says nothing.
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

// commonly says what common causes and mistakes cost.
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
