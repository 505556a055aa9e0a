package review

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/plan/outage"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

//go:embed review.txt
var textTemplate string

// Text writes the document as plain text: the failure matrix and, if d.Review is set, an appendix on the annual downtime.
func (d *Document) Text(page layout.Page) error {
	if d.Review != nil && len(d.Missed) > 0 { // a policy violation sets the exit status, so it is shown first
		page.Print("%s See the appendix.\n", d.Missed[0].Text)
	}
	if d.Review != nil {
		for _, statement := range d.PoliciesMet {
			page.Print("%s\n", statement)
		}
	}
	d.Matrix.Text(page)
	if d.Review == nil {
		return nil
	}
	page.Print("\nAppendix: minutes of downtime a year, from assumed failure rates\n")
	return d.availabilityText(page)
}

// availabilityText writes the review: the answer, the tables, the conclusions and the underlying assumptions.
func (d *Document) availabilityText(page layout.Page) error {
	page.Print("%s", d.Answer.Verdict)
	for _, f := range d.Answer.Findings {
		page.Print("- %s: %s", f.Topic, f.Text)
		for _, run := range f.Runs {
			page.Print("    %s", layout.WithNonBreakingSpaces("$ "+run))
		}
	}
	rows := [][]string{{"UNAVAILABLE", "MINUTES A YEAR", "LONGEST OUTAGE", "REQUESTS FAIL UNTIL THE REPAIR OF"}}
	times := [][]string{{"LATENCY", "WRITE p50", "p90", "p99", "READ p50", "p90", "p99"}}
	for _, t := range d.Topologies {
		rows = append(rows, []string{""}, []string{t.Name + ": " + story.FormatCountWithNoun(t.Machines, "machine")})
		for _, l := range downtimeRows(t) {
			rows = append(rows, []string{"  " + l.Lost, l.Minutes, l.Longest, l.Stopped})
		}
		times = append(times, []string{t.Name})
		for _, state := range t.NotableLatencies() {
			times = append(times, append([]string{"  " + describeLatencyClusterState(state)}, formatPercentiles(state)...))
		}
	}
	for _, table := range [][][]string{rows, times} {
		page.Print("")
		page.Table(table)
	}
	page.Print("Each request opens a new connection from outside the zones. That costs two or three round trips, which " +
		"a client next to an API server does not pay.\n")
	return page.Render(textTemplate, templateFuncs(), d)
}

// describeLatencyClusterState names the cluster state of a latency result, and adds the percentage of failed requests if it is at
// least 1%.
func describeLatencyClusterState(t outage.LatencyResult) string {
	if share := max(t.Write.Failed, t.Read.Failed); share >= 0.01 {
		return fmt.Sprintf("%s (%s%% fail)", t.State, outage.FormatNumber(100*share))
	}
	return t.State
}

// formatPercentiles returns the formatted p50, p90 and p99 latency of writes, followed by those of reads.
func formatPercentiles(t outage.LatencyResult) (all []string) {
	for _, seconds := range []float64{t.Write.P50, t.Write.P90, t.Write.P99, t.Read.P50, t.Read.P90, t.Read.P99} {
		all = append(all, outage.FormatLatency(seconds))
	}
	return all
}

// guidelineViolation is a published recommended limit, together with the topologies that exceed it by the same amount.
type guidelineViolation struct {
	runner.GuidelineViolation
	Names []string
}

func guidelineViolations(r *outage.Review) (all []guidelineViolation) {
	for _, t := range r.Topologies {
		for _, c := range t.Guidance {
			i := slices.IndexFunc(all, func(o guidelineViolation) bool { return o.GuidelineViolation == c })
			if i < 0 {
				i, all = len(all), append(all, guidelineViolation{GuidelineViolation: c})
			}
			all[i].Names = append(all[i].Names, t.Name)
		}
	}
	return all
}

// templateFuncs returns the functions shared by the text and HTML templates.
func templateFuncs() map[string]any {
	return map[string]any{"losses": downtimeRows, "notable": (*outage.Result).NotableLatencies, "crossings": guidelineViolations,
		"when": describeLatencyClusterState, "percentiles": formatPercentiles, "digits": outage.FormatNumber, "join": strings.Join, "whole": layout.WithNonBreakingSpaces,
		"often": (*outage.RestoreCost).DescribeFrequency, "length": outage.FormatSeconds}
}

// downtimeRow is one row of a topology's downtime table. SLOs with identical results share a row.
type downtimeRow struct {
	Lost    string // the SLO names, such as "API writes, API reads"
	Minutes string // minutes of downtime per year
	Longest string // length of the longest outage
	Failed  string // the failures that cause the longest outage, in the order in which they occur
	Stopped string // the smallest sets of components, such as machines or zones, whose failure violates the SLO until they are repaired
}

// downtimeRows returns the rows of a topology's downtime table.
func downtimeRows(r *outage.Result) (all []downtimeRow) {
	for _, p := range outage.AllSLOs() {
		sum := r.SLOs[p]
		if sum == nil {
			continue
		}
		var failed []string
		for _, name := range sum.WorstOutage.Failed {
			failed = append(failed, outage.DescribeFailureUnit(name))
		}
		stopped := outage.DescribeFailureSets(sum.MinimalCutSets)
		// Minimal cut sets exclude common-cause failures, so fall back to the failures that cause the worst outage.
		if stopped == "" && sum.WorstOutage.NeedsRepair {
			stopped = strings.Join(failed, " and ") + " at once"
		}
		one := downtimeRow{p.What(), sum.AnnualDowntime.FormatConfidenceInterval(), sum.WorstOutage.Outage, strings.Join(failed, ", then "),
			cmp.Or(stopped, "nothing that was tested")}
		if i := slices.IndexFunc(all, func(l downtimeRow) bool { l.Lost = one.Lost; return l == one }); i >= 0 {
			all[i].Lost += ", " + one.Lost
		} else {
			all = append(all, one)
		}
	}
	for i := len(all) - 1; i > 0; i-- {
		if all[i].Stopped == all[i-1].Stopped {
			all[i].Stopped = "the same"
		}
	}
	return all
}
