package review

import (
	"cmp"
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/plan/outage"
	"ksim/internal/report/layout"
	"ksim/internal/scenario/runner"
)

//go:embed review.txt
var text string

// Text writes the review as plain text: the answer, the tables, the conclusions and the underlying assumptions.
func (d *Document) Text(page layout.Page) error {
	page.Say("%s", d.Answer.Verdict)
	for _, f := range d.Answer.Findings {
		page.Say("- %s: %s", f.Topic, f.Text)
		for _, run := range f.Runs {
			page.Say("    %s", layout.Whole("$ "+run))
		}
	}
	rows := [][]string{{"UNAVAILABLE", "MINUTES A YEAR", "LONGEST OUTAGE", "REQUESTS FAIL UNTIL THE REPAIR OF"}}
	times := [][]string{{"HOW SLOW", "WRITE p50", "p90", "p99", "READ p50", "p90", "p99"}}
	for _, t := range d.Topologies {
		rows = append(rows, []string{""}, []string{fmt.Sprintf("%s: %d machines", t.Name, t.Machines)})
		for _, l := range lossesOf(t) {
			rows = append(rows, []string{"  " + l.Lost, l.Minutes, l.Longest, l.Stopped})
		}
		times = append(times, []string{t.Name})
		for _, state := range t.Notable() {
			times = append(times, append([]string{"  " + when(state)}, percentiles(state)...))
		}
	}
	for _, table := range [][][]string{rows, times} {
		page.Say("")
		page.Table(table)
	}
	page.Say("Each request opens a new connection from outside the zones. That costs two or three round trips, which " +
		"a client beside an API server does not pay.\n")
	return page.Fill(text, words(), d)
}

// describeState names the cluster state of a latency result, and adds the percentage of failed requests if it is at
// least 1%.
func when(t outage.Times) string {
	if share := max(t.Write.Failed, t.Read.Failed); share >= 0.01 {
		return fmt.Sprintf("%s (%s %% fail)", t.When, outage.Digits(100*share))
	}
	return t.When
}

// formatPercentiles returns the formatted p50, p90 and p99 latency of writes, followed by those of reads.
func percentiles(t outage.Times) (all []string) {
	for _, seconds := range []float64{t.Write.P50, t.Write.P90, t.Write.P99, t.Read.P50, t.Read.P90, t.Read.P99} {
		all = append(all, outage.Latency(seconds))
	}
	return all
}

// exceededLimit is a published recommended limit, together with the topologies that exceed it by the same amount.
type crossing struct {
	runner.Crossing
	Names []string
}

func crossings(d *Document) (all []crossing) {
	for _, t := range d.Topologies {
		for _, c := range t.Guidance {
			i := slices.IndexFunc(all, func(o crossing) bool { return o.Crossing == c })
			if i < 0 {
				i, all = len(all), append(all, crossing{Crossing: c})
			}
			all[i].Names = append(all[i].Names, t.Name)
		}
	}
	return all
}

// templateFuncs returns the functions shared by the text and HTML templates.
func words() map[string]any {
	return map[string]any{"losses": lossesOf, "notable": (*outage.Result).Notable, "crossings": crossings,
		"when": when, "percentiles": percentiles, "digits": outage.Digits, "join": strings.Join, "whole": layout.Whole,
		"often": (*outage.Restored).Often, "length": outage.Length}
}

// downtimeRow is one row of a topology's downtime table. SLOs with identical results share a row.
type loss struct {
	Lost    string // the SLO names, such as "API writes, API reads"
	Minutes string // minutes of downtime per year
	Longest string // length of the longest outage
	Failed  string // the units that cause the longest outage, in order of failure
	Stopped string // the smallest sets of failed units that violate the SLO until they are repaired
}

// downtimeRows returns the rows of a topology's downtime table.
func lossesOf(r *outage.Result) (all []loss) {
	for _, p := range outage.Promises() {
		sum := r.Promises[p]
		if sum == nil {
			continue
		}
		var failed []string
		for _, name := range sum.Worst.Failed {
			failed = append(failed, outage.Spoken(name))
		}
		stopped := outage.Sets(sum.Minimal)
		if stopped == "" && strings.HasPrefix(sum.Worst.Outage, "until ") { // minimal cut sets exclude common-cause failures
			stopped = strings.Join(failed, " and ") + " at once"
		}
		one := loss{p.What(), sum.MinutesPerYear.Range(), sum.Worst.Outage, strings.Join(failed, ", then "),
			cmp.Or(stopped, "nothing that was tested")}
		if i := slices.IndexFunc(all, func(l loss) bool { l.Lost = one.Lost; return l == one }); i >= 0 {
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
