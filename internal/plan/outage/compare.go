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
	LessDowntime Verdict = "fewer" // topology A has less downtime than B
	SameDowntime Verdict = "same"  // both topologies have about the same downtime
	// the runs cannot distinguish the topologies, or the result depends on common-cause failures
	Inconclusive Verdict = "open"

	// used only for report text: inconclusive because of common-cause failures
	verdictDependsOnCommonCauses Verdict = "turned"
)

// Comparison compares the annual downtime of two topologies for one SLO.
type Comparison struct {
	SLO SLO    `json:"promise"`
	A   string `json:"a"` // the topology with the lower mean downtime
	B   string `json:"b"`
	// DowntimeRatioInterval is the confidence interval for the downtime of A divided by the downtime of B.
	DowntimeRatioInterval [2]float64 `json:"ratio"`
	Says                  Verdict    `json:"says"`
	// CommonCauseNote explains how the ranking depends on common-cause failures, if that is why the comparison is
	// inconclusive.
	CommonCauseNote string `json:"turns,omitempty"`

	topologyIndexes   [2]int // indexes of A and B in the list of results
	significanceLevel float64
	isIncomplete      bool // the comparison is inconclusive because of the failure states that were not simulated
}

// Heuristic thresholds for downtime ratios. Two topologies are equivalent if they are within 25% of each other, since
// the failure rates are no more precise than that. One is better only if the ratio is at least 1.1.
const (
	equivalentDowntimeRatio     = 1.25
	minSignificantDowntimeRatio = 1.1
)

// compareTopologyPairs compares every pair of topologies on every SLO. The confidence intervals are corrected for multiple
// comparisons and repeated interim analyses, so that together they have 95% coverage.
func compareTopologyPairs(results []*Result) []Comparison {
	all := []Comparison{}
	slos := results[0].testedSLOs()
	pairs := len(results) * (len(results) - 1) / 2
	misses := 0.05 / float64(max(len(slos)*pairs, 1)*maxInterimAnalyses)
	for _, p := range slos {
		for i := range results {
			for j := range i {
				sides := [2]int{j, i}
				slices.SortStableFunc(sides[:], func(a, b int) int {
					return cmp.Or(cmp.Compare(results[a].SLOs[p].annualDowntimeEstimate.Mean, results[b].SLOs[p].annualDowntimeEstimate.Mean),
						cmp.Compare(results[a].Name, results[b].Name))
				})
				a, b := results[sides[0]], results[sides[1]]
				c := Comparison{SLO: p, A: a.Name, B: b.Name, Says: Inconclusive, topologyIndexes: sides, significanceLevel: misses}
				low, high := a.SLOs[p].annualDowntimeEstimate.RatioInterval(b.SLOs[p].annualDowntimeEstimate, misses)
				c.DowntimeRatioInterval = [2]float64{low, high}
				switch middle := a.SLOs[p].annualDowntimeEstimate.RatioOfMeans(b.SLOs[p].annualDowntimeEstimate); {
				case high < 1 && middle < 1/minSignificantDowntimeRatio:
					c.Says = LessDowntime
				case low >= 1/equivalentDowntimeRatio && high <= equivalentDowntimeRatio:
					c.Says = SameDowntime
				}
				all = append(all, c)
			}
		}
	}
	return all
}

// compareAllowingForUnsimulated is like compareTopologyPairs, but a comparison is inconclusive if the failure states that were not
// simulated could overturn it. The totals include no downtime for those states, which favours the topology with more machines. More seeds
// cannot decide such a comparison.
func compareAllowingForUnsimulated(results []*Result) []Comparison {
	all := compareTopologyPairs(results)
	for i := range all {
		c := &all[i]
		a := &results[c.topologyIndexes[0]].SLOs[c.SLO].AnnualDowntime
		b := &results[c.topologyIndexes[1]].SLOs[c.SLO].AnnualDowntime
		switch c.Says {
		case LessDowntime:
			c.isIncomplete = a.isIncomplete() && a.mayExceed(b.Total())
		case SameDowntime:
			c.isIncomplete = a.isIncomplete() || b.isIncomplete()
		}
		if c.isIncomplete {
			c.Says = Inconclusive
		}
	}
	return all
}

// verdict returns c.Says, or verdictDependsOnCommonCauses if common-cause failures make the comparison inconclusive.
func (c *Comparison) verdict() Verdict {
	if c.CommonCauseNote != "" {
		return verdictDependsOnCommonCauses
	}
	return c.Says
}

// findComparison returns the comparison of two topologies for SLO p, regardless of which one is listed first.
func findComparison(all []Comparison, p SLO, sides [2]int) *Comparison {
	return &all[slices.IndexFunc(all, func(c Comparison) bool {
		return c.SLO == p && (c.topologyIndexes == sides || c.topologyIndexes == [2]int{sides[1], sides[0]})
	})]
}

// comparisonSummary is a comparison outcome together with all the SLOs for which it holds.
type comparisonSummary struct {
	outcome Verdict
	// topology names; if secondTopology is empty, firstTopology lists all topologies and the outcome holds for every pair
	firstTopology, secondTopology      string
	slos                               []SLO
	minDowntimeRatio, maxDowntimeRatio float64 // the range that covers all the downtime ratios
}

// summarizeComparisons merges comparisons that have the same outcome. An outcome that holds for every pair of
// topologies is stated only once.
func summarizeComparisons(compared []Comparison, results []*Result) []comparisonSummary {
	var all []comparisonSummary
	var names []string
	for _, r := range results {
		names = append(names, r.Name)
	}
	for _, c := range compared {
		s := comparisonSummary{outcome: c.verdict(), firstTopology: c.A, secondTopology: c.B}
		pairs := 0
		for _, o := range compared {
			if o.SLO == c.SLO && o.verdict() == s.outcome {
				pairs++
			}
		}
		if c.Says != LessDowntime && pairs == len(names)*(len(names)-1)/2 {
			s.firstTopology, s.secondTopology = joinWords(names, "and"), ""
		} else if c.Says != LessDowntime && slices.Index(names, s.firstTopology) > slices.Index(names, s.secondTopology) {
			s.firstTopology, s.secondTopology = s.secondTopology, s.firstTopology
			c.DowntimeRatioInterval = [2]float64{1 / c.DowntimeRatioInterval[1], 1 / c.DowntimeRatioInterval[0]}
		}
		i := slices.IndexFunc(all, func(o comparisonSummary) bool {
			return o.outcome == s.outcome && o.firstTopology == s.firstTopology && o.secondTopology == s.secondTopology
		})
		if i < 0 {
			s.minDowntimeRatio, s.maxDowntimeRatio = c.DowntimeRatioInterval[0], c.DowntimeRatioInterval[1]
			i, all = len(all), append(all, s)
		}
		if !slices.Contains(all[i].slos, c.SLO) {
			all[i].slos = append(all[i].slos, c.SLO)
		}
		all[i].minDowntimeRatio, all[i].maxDowntimeRatio = min(all[i].minDowntimeRatio, c.DowntimeRatioInterval[0]), max(all[i].maxDowntimeRatio, c.DowntimeRatioInterval[1])
	}
	return all
}

func (s *comparisonSummary) String() string {
	what := joinWords(sloDisplayNames(s.slos), "and")
	both := s.firstTopology
	if s.secondTopology != "" {
		both += " and " + s.secondTopology
	}
	switch s.outcome {
	case LessDowntime:
		return fmt.Sprintf("%s has less downtime for %s than %s: %s times as much",
			s.firstTopology, what, s.secondTopology, formatRange(s.minDowntimeRatio, s.maxDowntimeRatio))
	case SameDowntime:
		return fmt.Sprintf("%s have about the same downtime for %s", both, what)
	case verdictDependsOnCommonCauses:
		return fmt.Sprintf("The ranking of %s is unclear for %s: it depends on how frequent common causes are", both, what)
	}
	if s.secondTopology == "" {
		return fmt.Sprintf("%s cannot be distinguished by these runs for %s", both, what)
	}
	return fmt.Sprintf("%s cannot be distinguished by these runs for %s: %s has %s times as much downtime as %s", both,
		what, s.firstTopology, formatRange(s.minDowntimeRatio, s.maxDowntimeRatio), s.secondTopology)
}

// formatRange formats a range of numbers with two significant digits, such as "1.2 to 3.4".
func formatRange(low, high float64) string {
	if FormatNumber(low) == FormatNumber(high) {
		return FormatNumber(low)
	}
	return FormatNumber(low) + " to " + FormatNumber(high)
}

// FormatConfidenceInterval formats the confidence interval of the annual downtime, in minutes.
func (d *AnnualDowntime) FormatConfidenceInterval() string {
	return formatRange(d.ConfidenceLow, d.ConfidenceHigh)
}

// rankingConclusions states which topologies have less downtime, and whether that depends on the failure rates.
func rankingConclusions(studies []*Study, r *Review, rates *availability.Rates) []Conclusion {
	results := r.Topologies
	var all []Conclusion
	for _, s := range summarizeComparisons(r.Comparisons, results) {
		all = append(all, Conclusion{s.String() + ".", []string{}})
	}
	higherRates, lowerRates := rates.Scaled(10), rates.Scaled(0.1)
	others := append(describeChangedVerdicts(studies, results, &higherRates, "With ten times as many failures"),
		describeChangedVerdicts(studies, results, &lowerRates, "With a tenth of the failures")...)
	var unknown []SLO
	for _, c := range compareAllowingForUnsimulated(resultsWithRates(studies, &higherRates)) {
		if c.isIncomplete && !slices.Contains(unknown, c.SLO) && findComparison(r.Comparisons, c.SLO, c.topologyIndexes).Says != Inconclusive {
			unknown = append(unknown, c.SLO)
		}
	}
	if unknown != nil {
		others = append(others, "With ten times as many failures, the result for "+joinWords(sloDisplayNames(unknown), "and")+
			" is unknown: more parts would often be down at once than were simulated.")
	}
	if others == nil {
		others = []string{"The result is the same with ten times as many failures, and with a tenth of them."}
	}
	return append(all, Conclusion{strings.Join(others, " "), []string{}})
}

// resultsWithRates recomputes the annual downtime of each topology with different failure rates.
func resultsWithRates(studies []*Study, rates *availability.Rates) (all []*Result) {
	for _, s := range studies {
		all = append(all, &Result{Name: s.Name, SLOs: s.annualDowntime(rates)})
	}
	return all
}

// describeChangedVerdicts describes the verdicts that change under different failure rates. Verdicts that merely become
// inconclusive are ignored.
func describeChangedVerdicts(studies []*Study, results []*Result, rates *availability.Rates, with string) []string {
	usual := compareAllowingForUnsimulated(results)
	differing := slices.DeleteFunc(compareAllowingForUnsimulated(resultsWithRates(studies, rates)), func(c Comparison) bool {
		was := findComparison(usual, c.SLO, c.topologyIndexes)
		return c.Says == Inconclusive || c.Says == SameDowntime && was.Says != LessDowntime || c.Says == was.Says && c.topologyIndexes == was.topologyIndexes
	})
	var sentences []string
	for _, s := range summarizeComparisons(differing, results) {
		sentences = append(sentences, with+", "+s.String()+".")
	}
	return sentences
}

// commonCauseConclusions states how much downtime common-cause failures and operator mistakes add.
func commonCauseConclusions(studies []*Study, review *Review, rates *availability.Rates) []Conclusion {
	results := review.Topologies
	rankingDependsOnThem := slices.ContainsFunc(review.Comparisons, func(c Comparison) bool { return c.CommonCauseNote != "" })
	var all []Conclusion
	var shares []string
	p := results[0].testedSLOs()[0]
	for _, r := range results {
		if m := &r.SLOs[p].AnnualDowntime; m.CommonCause >= availability.NegligibleDowntimeMinutes {
			shares = append(shares, fmt.Sprintf("%s of %s minutes in %s", FormatNumber(m.CommonCause), FormatNumber(m.Total()), r.Name))
		}
	}
	if shares != nil {
		sentences := []string{fmt.Sprintf("Common causes (a bad update, a full disk, an expired certificate) cost users of %s %s.",
			p.What(), joinWords(shares, "and"))}
		if len(results) > 1 {
			without := *rates
			without.CommonCauseFraction = 0
			others := describeChangedVerdicts(studies, results, &without, "Without them")
			if others == nil && !rankingDependsOnThem {
				others = []string{"Without them, the result is the same."}
			}
			sentences = append(sentences, others...)
		}
		all = append(all, Conclusion{strings.Join(sentences, " "), []string{}})
	}
	m := &rates.HumanError
	minutes := float64(m.PerYear) * m.RepairTime.Minutes()
	return append(all, Conclusion{fmt.Sprintf("Mistakes that stop the whole cluster are not included. They cost each "+
		"topology another %s minutes a year: %s mistakes of %s each. Source: %s.", FormatNumber(minutes),
		formatRate(float64(m.PerYear)), formatDuration(m.RepairTime), m.Citation), []string{}})
}
