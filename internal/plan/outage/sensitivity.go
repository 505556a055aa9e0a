package outage

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ksim/internal/scenario/availability"
)

// DowntimeCause is one term of the annual downtime sum, with enough detail for a reader to recompute it by hand.
type DowntimeCause struct {
	What    string  `json:"what"`
	PerYear float64 `json:"perYear"` // occurrences per year; 0 if this entry aggregates several failures
	Each    string  `json:"each"`    // the downtime per occurrence, formatted for display
	Minutes float64 `json:"minutes"`
	Run     string  `json:"run"`   // the command that reproduces the failure; empty for an aggregate entry
	Seeds   int     `json:"seeds"` // the number of seeds, starting at 1, over which Each is averaged
}

// largestDowntimeCauses returns the largest causes of downtime, followed by one entry that sums up all the others.
func (s *Study) largestDowntimeCauses(p SLO, sum *SLOSummary, rates *availability.Rates) []DowntimeCause {
	const most, least = 5, 0.02 // Heuristics: list at most 5 causes, each with at least 2% of the downtime.
	var all []DowntimeCause
	for i := range len(s.FailureUnits) + len(s.maintenanceUnits) {
		part := s.failureUnitsOf(failureSequence{i})[0]
		loss := s.impactOfSequence(failureSequence{i}, p)
		rate := part.Rate(rates)
		seen, simulated := s.observationsFor(failureSequence{i})
		c := DowntimeCause{What: DescribeFailureUnit(part.Name), PerYear: float64(rate.PerYear), Seeds: len(seen),
			Minutes: rate.NewComponent("").AnnualDowntime(loss.SteadyFailureRatio, loss.FailoverSeconds+loss.FailbackSeconds), Run: StudyRun{s, simulated, 1}.Command(),
			Each: FormatSeconds(loss.FailoverSeconds + loss.FailbackSeconds)}
		if part.Kind == KindCommonCause {
			c.What += " at once"
		}
		if loss.SteadyFailureRatio >= availability.OutageErrorRateThreshold {
			c.Each = formatPercent(loss.SteadyFailureRatio) + " for " + formatDuration(rate.RepairTime)
		}
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b DowntimeCause) int { return cmp.Compare(b.Minutes, a.Minutes) })
	rest := sum.AnnualDowntime.Total()
	small := max(rest*least, availability.NegligibleDowntimeMinutes)
	all = slices.DeleteFunc(all[:min(len(all), most)], func(c DowntimeCause) bool { return c.Minutes < small })
	for _, c := range all {
		rest -= c.Minutes
	}
	if rest >= availability.NegligibleDowntimeMinutes {
		all = append(all, DowntimeCause{What: "everything else", Minutes: rest})
	}
	return all
}

// FormatSeconds formats a duration given in seconds for display, such as "2.5 s", "1 min 10 s" or "4 h 1 min".
func FormatSeconds(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d < time.Minute:
		return FormatNumber(seconds) + " s"
	case d < time.Hour:
		return formatDuration(d.Round(time.Second))
	}
	return formatDuration(d.Round(time.Minute))
}

// maxCommonCauseShare is the largest fraction of common-cause failures (the beta factor) that guides to IEC 61508-6
// expect.
const maxCommonCauseShare = 0.1

func withCommonCauseShare(rates availability.Rates, share availability.Fraction) *availability.Rates {
	rates.CommonCauseFraction = share
	return &rates
}

// checkCommonCauseSensitivity marks comparisons as inconclusive if their outcome depends on common-cause failures.
// Since the frequency of such failures is unknown, a topology wins only if it also wins without them and does not lose
// when they are frequent.
func checkCommonCauseSensitivity(all []Comparison, studies []*Study, rates *availability.Rates) {
	most := max(rates.CommonCauseFraction, maxCommonCauseShare)
	none, many := resultsWithRates(studies, withCommonCauseShare(*rates, 0)), resultsWithRates(studies, withCommonCauseShare(*rates, most))
	withNone, withMany := compareTopologyPairs(none), compareTopologyPairs(many)
	for i := range all {
		c := &all[i]
		low, high := findComparison(withNone, c.SLO, c.topologyIndexes), findComparison(withMany, c.SLO, c.topologyIndexes)
		mean := func(results []*Result, side int) availability.Estimate {
			return results[low.topologyIndexes[side]].SLOs[c.SLO].annualDowntimeEstimate
		}
		switch {
		case low.topologyIndexes != high.topologyIndexes && (low.Says == LessDowntime || mean(many, 1).RatioOfMeans(mean(many, 0)) < 1/minSignificantDowntimeRatio):
			ahead, behind := mean(none, 1).Mean-mean(none, 0).Mean, mean(many, 0).Mean-mean(many, 1).Mean
			c.Says, c.CommonCauseNote = Inconclusive, fmt.Sprintf("on average, %s has less downtime if less than %s%% of the failures "+
				"have a common cause, and %s if more do", low.A, FormatNumber(100*float64(most)*ahead/(ahead+behind)), low.B)
		case c.Says == LessDowntime && (low.topologyIndexes != c.topologyIndexes || mean(none, 0).RatioOfMeans(mean(none, 1)) > 1/minSignificantDowntimeRatio):
			c.Says, c.CommonCauseNote = Inconclusive, fmt.Sprintf("%s has less downtime only because of the assumed common causes; "+
				"without them, %s loses %s, and %s %s", c.A, low.A, FormatNumber(mean(none, 0).Mean), low.B, FormatNumber(mean(none, 1).Mean))
		}
	}
}

// SensitivityCase is one row of the sensitivity analysis: the annual downtime under a changed assumption.
type SensitivityCase struct {
	With    string            `json:"with"`
	Minutes map[SLO][]float64 `json:"minutes"` // minutes of downtime per year, in topology order
	// Behind reports, for each topology, whether its confidence interval lies above that of another topology and its mean
	// is over 10% higher.
	Behind map[SLO][]bool `json:"behind"`
	// Incomplete reports, for each topology, whether its minutes may be much higher, because more parts are often down at once than were
	// simulated.
	Incomplete map[SLO][]bool `json:"incomplete"`
}

// Indexes in Review.Sensitivity of the variations with halved and doubled failure rates.
const (
	HalvedRatesIndex  = 1
	DoubledRatesIndex = 2
)

// sensitivityAnalysis recomputes the downtime while changing one assumption at a time. The first variation is the
// unchanged baseline.
func sensitivityAnalysis(studies []*Study, usual *availability.Rates) []SensitivityCase {
	var all []SensitivityCase
	add := func(with string, rates availability.Rates) {
		results := resultsWithRates(studies, &rates)
		v := SensitivityCase{with, map[SLO][]float64{}, map[SLO][]bool{}, map[SLO][]bool{}}
		for _, p := range results[0].testedSLOs() {
			for _, r := range results {
				own := &r.SLOs[p].AnnualDowntime
				v.Minutes[p] = append(v.Minutes[p], own.Total())
				v.Incomplete[p] = append(v.Incomplete[p], own.isIncomplete())
				v.Behind[p] = append(v.Behind[p], slices.ContainsFunc(results, func(other *Result) bool {
					better := &other.SLOs[p].AnnualDowntime
					if better.isIncomplete() && better.mayExceed(own.Total()) {
						return false
					}
					return own.ConfidenceLow > better.ConfidenceHigh && own.Total() > minSignificantDowntimeRatio*better.Total()
				}))
			}
		}
		all = append(all, v)
	}
	add("as assumed", *usual)
	add("half as many failures", usual.Scaled(0.5))
	add("twice as many failures", usual.Scaled(2))
	add("ten times as many failures", usual.Scaled(10))
	other := *usual
	other.Machine.RepairTime = other.Machine.RepairTime / 6
	other.Disk.RepairTime = other.Disk.RepairTime / 6
	other.Zone.RepairTime = other.Zone.RepairTime / 6
	add("repairs six times as fast (a machine in "+formatDuration(other.Machine.RepairTime.Round(time.Second))+")", other)
	add("no common causes", *withCommonCauseShare(*usual, 0))
	add("10% common causes", *withCommonCauseShare(*usual, maxCommonCauseShare))
	other = *usual
	other.Upgrade.PerYear, other.Reboot.PerYear = 0, 0
	add("no reboots and upgrades", other)
	other = *usual
	// The link and process rates below are not measured; they are the examples from rates.yaml.
	if !other.ZoneLink.IsKnown() {
		other.ZoneLink = availability.FailureRate{PerYear: 2, RepairTime: 10 * time.Minute}
		add("each link between zones breaks twice a year, for 10 min", other)
	}
	other = *usual
	if !other.Process.IsKnown() {
		other.Process = availability.FailureRate{PerYear: 0.1, RepairTime: 5 * time.Minute}
		add("each process hangs once in 10 years, for 5 min", other)
	}
	return all
}
