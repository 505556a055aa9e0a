package matrix

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"ksim/internal/scenario/runner"
)

// Compare builds the comparison of studies whose runs have all been recorded.
func Compare(studies []*Study) *Comparison {
	c := newMatrix(studies)
	for i, s := range studies {
		c.Columns[i].API = s.cutSets(s.searches[0])
		c.Columns[i].Application = s.cutSets(s.searches[1])
	}
	c.Verdict = verdict(c, studies)
	return c
}

// CompareFinished is like Compare for incomplete studies. The result has no verdict and no cut sets, and a cell is Unfinished unless all
// its cases have been recorded. A study is left out if its baseline run, in which nothing fails, is missing. If that leaves none, the
// result is nil. The studies cannot be continued afterward.
func CompareFinished(studies []*Study) *Comparison {
	var begun []*Study
	for _, s := range studies {
		if s.baseline() != nil {
			s.updateAddressHolder()
			s.runs = slices.DeleteFunc(s.runs, FailureRun.isMissing)
			begun = append(begun, s)
		}
	}
	if begun == nil {
		return nil
	}
	return newMatrix(begun)
}

// newMatrix returns a comparison without its verdict and its cut sets.
func newMatrix(studies []*Study) *Comparison {
	c := &Comparison{}
	for _, s := range studies {
		baseline := s.baseline()
		c.Columns = append(c.Columns, Column{
			Name:                  s.topology.Name,
			Title:                 s.topology.Title,
			Machines:              len(s.analysis.machines),
			Run:                   s.commandPrefix(),
			WriteSeconds:          baseline.InitialWriteLatency,
			ExaminedWorkloadCount: baseline.ExaminedWorkloadCount,
			NotExamined:           s.notExamined(),
		})
	}
	for _, kind := range rowKinds() {
		row := Row{ID: kind.id, Failure: kind.label, Part: kind.part}
		for _, s := range studies {
			row.Cells = append(row.Cells, s.cell(kind))
		}
		c.Rows = append(c.Rows, row)
	}
	c.Preconditions = preconditions(studies)
	c.Application = describeApplication(studies[0])
	c.Legend = legend(c, studies[0])
	c.Assumed = assumptions(studies)
	c.NotModelled = notModelled(studies)
	return c
}

// notExamined returns the workloads that at least one run could not examine.
func (s *Study) notExamined() []NotExamined {
	all := slices.Clone(s.baseline().NotExamined)
	for _, run := range s.runs {
		for _, w := range run.observation().NotExamined {
			if !slices.ContainsFunc(all, func(other NotExamined) bool { return other.Name == w.Name }) {
				w.Why = fmt.Sprintf("only with the pods placed for the loss of %s: %s", run.failure.description, w.Why)
				all = append(all, w)
			}
		}
	}
	return all
}

// cell returns the matrix cell for one row: the worst impact that any of the row's failures has on the study's topology.
func (s *Study) cell(row rowKind) Cell {
	cases, whyNone := s.analysis.casesOf(row)
	if len(cases) == 0 {
		note := []string{"n/a: " + whyNone}
		return Cell{Outcome: NotApplicable, Lines: note, Notes: note}
	}
	var runs []FailureRun
	for _, f := range cases {
		runs = append(runs, s.runOf(f))
	}
	if slices.ContainsFunc(runs, FailureRun.isMissing) {
		note := []string{string(Unfinished)}
		return Cell{Outcome: Unfinished, Lines: note, Notes: note}
	}
	worst := slices.MaxFunc(runs, func(a, b FailureRun) int { return slices.Compare(severity(a.observation()), severity(b.observation())) })
	cell := Cell{Outcome: Unaffected, Case: worst.failure.description, Run: worst.command}
	for _, subject := range Subjects() {
		effect := worstEffect(subject, runs, worst)
		cell.Effects = append(cell.Effects, effect)
		if effect.Outcome.rank() > cell.Outcome.rank() {
			cell.Outcome = effect.Outcome
		}
		if effect.Outcome != Unaffected {
			cell.Lines = append(cell.Lines, string(subject)+" "+effect.Text)
		}
	}
	if hit := cell.Effects[len(cell.Effects)-1].Workloads; len(hit) > 0 {
		cell.Notes = append(cell.Notes, fmt.Sprintf("workloads: %d of %d", len(hit), s.baseline().ExaminedWorkloadCount))
	}
	if cell.Outcome == NeedsRestore {
		cell.Notes = append(cell.Notes, "restore a backup")
	}
	if cell.Effects[0].Outcome.steadyState() != Down {
		s.noteSlowerWrites(&cell, runs)
	}
	cell.Lines = append(cell.Lines, cell.Notes...)
	if len(cell.Lines) == 0 {
		cell.Lines = []string{"ok"}
	}
	return cell
}

// severity returns a key that sorts runs from best to worst. It consists of the ranks of the outcomes for the API, pod replacement and
// the application, worst first, followed by the total seconds of interruption.
func severity(o *Observation) []float64 {
	var ranks []float64
	seconds := 0.0
	for _, subject := range Subjects() {
		ranks = append(ranks, float64(o.Impacts[subject].Outcome.rank()))
		seconds += o.Impacts[subject].Seconds
	}
	slices.Sort(ranks)
	slices.Reverse(ranks)
	return append(ranks, seconds)
}

// worstEffect returns the worst impact that any of the runs has on a subject (API writes, pod replacement or the application). The
// preferred run wins ties. The result lists the workloads of every run that has the same outcome, regardless of how long its outage lasts.
func worstEffect(subject Subject, runs []FailureRun, preferred FailureRun) Effect {
	run := slices.MaxFunc(append([]FailureRun{preferred}, runs...), func(a, b FailureRun) int {
		x := a.observation().Impacts[subject]
		y := b.observation().Impacts[subject]
		return cmp.Or(x.Outcome.rank()-y.Outcome.rank(), cmp.Compare(x.Seconds, y.Seconds), len(x.Workloads)-len(y.Workloads))
	})
	impact := run.observation().Impacts[subject]
	workloads := slices.Clone(impact.Workloads)
	for _, other := range runs {
		otherImpact := other.observation().Impacts[subject]
		for _, name := range otherImpact.Workloads {
			if otherImpact.Outcome == impact.Outcome && !slices.Contains(workloads, name) {
				workloads = append(workloads, name)
			}
		}
	}
	baseline := run.study.baseline().Impacts[subject].Outcome
	failsAnyway := impact.BeganBeforeFault || baseline.steadyState() != Unaffected && baseline == impact.Outcome
	text := impact.text()
	if failsAnyway {
		text += "*"
	}
	return Effect{Subject: subject, Outcome: impact.Outcome, Seconds: impact.Seconds, Workloads: workloads,
		Text: text, Case: run.failure.description, Run: run.command, FailsWithoutFault: failsAnyway}
}

// text returns a short label for the impact, such as "ok", "52 s" or "DOWN", that fits in a field of the matrix.
func (i Impact) text() string {
	switch i.Outcome {
	case NotApplicable:
		return "?"
	case Unaffected:
		return "ok"
	case Interrupted:
		return formatSeconds(i.Seconds)
	case Degraded:
		return "SOME"
	}
	return "DOWN"
}

// noteSlowerWrites records in a cell the highest median write latency after any of the failures, if it is much higher than before that
// failure.
func (s *Study) noteSlowerWrites(cell *Cell, runs []FailureRun) {
	for _, run := range runs {
		o := run.observation()
		if isMuchSlower(o.FinalWriteLatency, o.InitialWriteLatency) && o.FinalWriteLatency > cell.SlowerWriteSeconds {
			cell.SlowerWriteSeconds = o.FinalWriteLatency
			cell.SlowerWriteCommand = run.command
		}
	}
	if cell.SlowerWriteCommand != "" {
		cell.Notes = append(cell.Notes, "writes: "+formatLatency(cell.SlowerWriteSeconds))
	}
}

// isMuchSlower reports whether latency is much higher than other; both are in seconds. A heuristic: it must be higher by more than 50% and
// by more than 10 ms.
func isMuchSlower(latency, other float64) bool {
	return other > 0 && latency > 1.5*other && latency > other+0.01
}

// formatSeconds formats the length of an outage, such as "52 s" or "6 min".
func formatSeconds(seconds float64) string {
	if seconds < 120 {
		return fmt.Sprintf("%.0f s", math.Ceil(seconds))
	}
	return fmt.Sprintf("%.0f min", math.Round(seconds/60))
}

func formatLatency(seconds float64) string {
	return runner.FormatLatency(time.Duration(seconds * float64(time.Second)))
}
