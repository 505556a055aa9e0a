package debrief

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/teach/drill"
)

// check is one grading criterion and its result, as shown to the learner.
type check struct {
	Name   string
	Held   bool
	Points string // such as 2/3, -1 or fatal
	Why    string // why the criterion was not met, or why meeting it proves nothing
}

// checks returns the results of all grading criteria. Those that were not met come last, next to the verdict.
func (d *Debrief) checks() []check {
	var all []check
	for _, c := range d.Result.Grade {
		all = append(all, check{Name: c.Name, Held: c.Held, Points: formatPoints(c, false), Why: cmp.Or(c.Saw, c.Caveat)})
	}
	for _, c := range d.Result.Harm {
		all = append(all, check{Name: c.Name, Held: c.Held, Points: formatPoints(c, true), Why: cmp.Or(describeHarm(c), c.Caveat)})
	}
	printable.SanitizeAllStrings(&all)
	held := slices.DeleteFunc(slices.Clone(all), func(c check) bool { return !c.Held })
	missed := slices.DeleteFunc(all, func(c check) bool { return c.Held })
	return append(held, missed...)
}

// formatPoints formats the points that a criterion earned or, if it checks for harm done by the learner, the points that it cost.
func formatPoints(c drill.CriterionResult, isHarm bool) string {
	switch {
	case c.Fatal:
		return "fatal"
	case isHarm && c.Got < c.Points:
		return fmt.Sprintf("-%d", c.Points-c.Got)
	case !isHarm && c.Points > 0:
		return fmt.Sprintf("%d/%d", c.Got, c.Points)
	}
	return ""
}

// describeHarm says what was damaged, and when. It returns "" if no harm was done. It names no command, because the one that was typed
// last, such as sleep, is often not the cause.
func describeHarm(c drill.CriterionResult) string {
	switch {
	case c.Held:
		return ""
	case strings.HasPrefix(c.Detail, c.Saw): // c.Saw is just the beginning of c.Detail, and already includes the time.
		return c.Saw
	}
	return "at " + formatClock(c.DecidedAt) + ": " + c.Saw
}

// gradeRemarks returns the sentences that follow the list of grading criteria.
func (d *Debrief) gradeRemarks() []string {
	var remarks []string
	if d.SimilarWrongSolution != "" {
		remarks = append(remarks, "Your commands resemble a common mistake: "+d.SimilarWrongSolution+".")
	}
	if reason := d.Result.NotGradedReason(); reason != "" {
		remarks = append(remarks, printable.EscapeLine(reason))
	}
	for _, failure := range d.Result.SetupFailures {
		remarks = append(remarks, "This grade needs a review, because the drill's setup failed: "+printable.EscapeLine(failure))
	}
	return remarks
}

// notices describes what the learner did that ksim does not model.
func (d *Debrief) notices() []string {
	var all []string
	for _, notice := range d.Result.Unmodeled {
		all = append(all, printable.EscapeLine(notice.String()))
	}
	return all
}

// examinationSummary names the first few steps of the examination. It returns "" if there are none, or if d.Examination shows them.
func (d *Debrief) examinationSummary() string {
	const maxNames = 3
	names := d.ExaminationSteps
	if len(names) == 0 || len(d.Examination) > 0 {
		return ""
	}
	if len(names) > maxNames {
		names = append(names[:maxNames:maxNames], "and "+story.FormatCountWithNoun(len(names)-maxNames, "more step"))
	}
	return "Then the cluster was examined: " + strings.Join(names, "; ") + "."
}

// Verdict returns the last line of a drill, which begins with PASSED or NOT PASSED.
func (d *Debrief) Verdict() string {
	r := d.Result
	verdict := "NOT PASSED"
	if r.Passed {
		verdict = "PASSED"
	}
	verdict += fmt.Sprintf("  %d of %s", r.Score, story.FormatCountWithNoun(r.Max, "point"))
	if r.Hints > 0 {
		verdict += "  with " + story.FormatCountWithNoun(r.Hints, "hint")
	}
	return verdict
}
