package grading

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/csv"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	htmltemplate "github.com/DataDog/datadog-agent/pkg/template/html"
	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"sigs.k8s.io/yaml"

	"ksim/internal/report/debrief"
	"ksim/internal/report/layout"
	"ksim/internal/report/pages"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/report/theme"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
)

// classReport summarizes the results of a class in a drill.
type classReport struct {
	Drill, Title, Task string
	Max, Passed        int // maximum points, and number of students who passed
	Students           []*submission
	Graded             []*submission // submissions that could be replayed
	ToReview           []*submission // submissions that the instructor should review
	Absent             []*submission // students who submitted nothing
	Scores             []scoreHistogramBar
	Missed             []failedCriterion // failed entries, most frequently failed first

	isStrict bool // input that is not modelled makes the command fail
}

// scoreHistogramBar holds the number of students with a score or score range, such as 12 or 10-14.
type scoreHistogramBar struct {
	Points   string
	Students int
}

// failedCriterion is a grade entry and the students who failed it.
type failedCriterion struct {
	Name string
	By   []string
}

func newClassReport(scenario *scenario.Scenario, all []*submission) *classReport {
	c := &classReport{Drill: scenario.Name, Title: scenario.Title, Students: all, Max: all[0].Max}
	if scenario.Task != "" && drill.TaskForEveryStudent(scenario) == scenario.Task {
		c.Task = strings.TrimSpace(scenario.Task)
	}
	// maxBars is the size limit of the histogram. A heuristic: it fits on a phone, and 100 points split into tens.
	const maxBars = 11
	points := (c.Max + maxBars) / maxBars // points per bar
	for from := 0; from <= c.Max; from += points {
		label := fmt.Sprint(from)
		if to := min(from+points-1, c.Max); to > from {
			label = fmt.Sprintf("%d-%d", from, to)
		}
		c.Scores = append(c.Scores, scoreHistogramBar{Points: label})
	}
	for _, e := range all[0].gradeEntries() {
		c.Missed = append(c.Missed, failedCriterion{Name: e.Name})
	}
	for _, h := range all {
		if h.Passed {
			c.Passed++
		}
		if h.Error == noSubmissionError {
			c.Absent = append(c.Absent, h)
		} else if len(h.Notes) > 0 || h.Error != "" {
			c.ToReview = append(c.ToReview, h)
		}
		if h.Error != "" {
			continue
		}
		c.Graded = append(c.Graded, h)
		c.Scores[min(h.Score, c.Max)/points].Students++
		for i, e := range h.gradeEntries() {
			if !e.Held {
				c.Missed[i].By = append(c.Missed[i].By, h.Student)
			}
		}
	}
	c.Missed = slices.DeleteFunc(c.Missed, func(m failedCriterion) bool { return m.By == nil })
	slices.SortStableFunc(c.Missed, func(a, b failedCriterion) int { return len(b.By) - len(a.By) })
	return c
}

// write prints the grades in the given format.
func (c *classReport) write(s *cli.Streams, format cli.EnumFlagValue) error {
	switch format {
	case "csv":
		return c.writeCSV(s)
	case "json":
		return cli.WriteDocuments(s.Out, "json", c.Students)
	case "junit":
		return c.writeJUnit(s)
	case "html":
		return c.writeHTML(s)
	case "table":
		return c.writeTable(s)
	default:
		return c.writeForLMS(s, format)
	}
}

//go:embed platforms.yaml
var lmsTemplates string

// writeForLMS writes each student's grade in the format of a learning platform. The templates are in platforms.yaml.
func (c *classReport) writeForLMS(s *cli.Streams, name cli.EnumFlagValue) error {
	t := template.Must(template.New("").Funcs(template.FuncMap{"quote": strconv.Quote, "judged": (*submission).EntriesForLMS,
		"said": (*submission).Feedback, "share": (*submission).ScoreFraction,
		"date": func(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05Z") }, "join": strings.Join,
		"env": func(variable, otherwise string) string { return cmp.Or(s.Getenv(variable), otherwise) },
	}).Parse(lmsTemplates))
	var documents []any
	for _, h := range c.Students {
		var text bytes.Buffer
		var document any
		if err := t.ExecuteTemplate(&text, string(name), h); err != nil {
			return err
		}
		if err := yaml.Unmarshal(text.Bytes(), &document); err != nil {
			return err
		}
		documents = append(documents, document)
	}
	return cli.WriteDocuments(s.Out, "json", documents)
}

//go:embed class.txt
var tableTemplate string

// writeTable writes a row for each student, followed by the most frequently failed entries.
func (c *classReport) writeTable(s *cli.Streams) error {
	printable.SanitizeAllStrings(c)
	page := layout.Page{Writer: s.Out, Width: math.MaxInt}
	if s.OutIsTerminal {
		page.Width = s.Style("never").Width
	}
	return page.Render(tableTemplate, template.FuncMap{"clock": story.FormatClock, "length": (*submission).VirtualDuration,
		"shortfall": (*submission).describeShortfall, "hasNotes": (*classReport).hasNotes}, c)
}

// hasNotes reports whether any submission has a remark for the instructor.
func (c *classReport) hasNotes() bool {
	return slices.ContainsFunc(c.Students, func(h *submission) bool { return len(h.Notes) > 0 })
}

// describeShortfall says what cost the student points: why the session was not graded, or else each entry that did not hold
// and what was observed instead. It returns "" if everything held.
func (s *submission) describeShortfall() string {
	if s.Error != "" {
		return "not graded: " + s.Error
	}
	if !s.Examined {
		return "not examined: " + s.Reason
	}
	var failed []string
	for _, e := range s.gradeEntries() {
		if e.Held {
			continue
		}
		text := e.Name
		if e.Fatal {
			text += " (fatal)"
		}
		if e.Saw != "" {
			text += ": " + e.Saw
		}
		failed = append(failed, text)
	}
	return strings.Join(failed, "; ")
}

// writeCSV writes a row for each student, with a column for each grade and harm entry.
func (c *classReport) writeCSV(s *cli.Streams) error {
	// Escape student-controlled text so that a spreadsheet does not evaluate it as a formula.
	cell := func(text string) string {
		if text != "" && strings.ContainsRune("=+-@", rune(text[0])) {
			return "'" + text
		}
		return text
	}
	rows := [][]string{{"student", "score", "max", "passed", "hints", "seconds", "file", "error", "name", "email",
		"section", "same as", "notes"}}
	for _, e := range c.Students[0].gradeEntries() {
		rows[0] = append(rows[0], e.Name)
	}
	for _, h := range c.Students {
		row := []string{cell(h.Student), strconv.Itoa(h.Score), strconv.Itoa(h.Max), strconv.FormatBool(h.Passed),
			strconv.Itoa(h.Hints), fmt.Sprintf("%.1f", h.VirtualDuration().Seconds()), cell(printable.EscapeLine(h.File)),
			cmp.Or(h.Error, h.NotGradedReason()), cell(h.Name), cell(h.Email), cell(h.Section), cell(h.copiedFrom),
			cell(strings.Join(slices.Concat(h.fatalFailures(), h.Notes), "; "))}
		for _, e := range h.EntriesForLMS() {
			row = append(row, strconv.Itoa(e.Got))
		}
		rows = append(rows, row)
	}
	return csv.NewWriter(s.Out).WriteAll(rows)
}

// writeJUnit writes a test suite for each student and a test case for each entry.
func (c *classReport) writeJUnit(s *cli.Streams) error {
	var runs []*story.RunRecord
	for _, h := range c.Students {
		run := &story.RunRecord{Name: c.Drill + "." + h.Student, Seed: h.Seed, File: h.File, Duration: h.VirtualDuration(),
			Unmodeled: h.Unmodeled, IsStrict: c.isStrict, Warnings: h.Notes}
		for _, e := range h.EntriesForLMS() {
			verdict := runner.VerdictFail
			if e.Held {
				verdict = runner.VerdictPass
			}
			run.Expectations = append(run.Expectations, runner.ExpectationResult{Name: e.Name,
				Verdict: verdict,
				Detail:  cmp.Or(h.Error, h.NotGradedReason(), e.Detail)})
		}
		runs = append(runs, run)
	}
	return story.JUnit(s.Out, runs)
}

//go:embed class.html
var htmlTemplate string

//go:embed class.css
var styleSheet string

// writeHTML writes the instructor's page. Its debriefs have the causes and the solutions.
func (c *classReport) writeHTML(s *cli.Streams) error {
	printable.SanitizeAllStrings(c)
	share := func(part, all int) int { return 100 * part / max(all, 1) }
	sheet := func() htmltemplate.CSS {
		return htmltemplate.CSS(theme.StandaloneStyleSheet() + debrief.StyleSheet + styleSheet)
	}
	return pages.Render(cli.RawWriter(s.Out, false), htmlTemplate, template.FuncMap{"share": share, "sheet": sheet, "debriefHTML": debriefHTML,
		"judged": (*submission).EntriesForLMS, "length": (*submission).VirtualDuration}, c)
}

// EntriesForLMS returns all entries in the form that platforms sum up: a harm entry has a maximum of 0 and a negative
// score if it failed. Detail says when an entry was evaluated and what was observed.
func (s *submission) EntriesForLMS() []drill.CriterionResult {
	all := s.gradeEntries()
	for i := range all {
		e := &all[i]
		if !e.Held && !strings.HasPrefix(e.Detail, e.Saw) { // append the observed state (e.Saw), unless Detail already starts with it
			e.Detail += "; " + e.Saw
		}
		if i >= len(s.Grade) {
			e.Got, e.Points = e.Got-e.Points, 0
			if s.Error != "" { // the session was not replayed, so there is no harm to deduct
				e.Got = 0
			}
		}
	}
	return all
}

// fatalFailures returns a phrase for each failed entry that is fatal. They explain a score of 0 that the entries' points do not add up to.
func (s *submission) fatalFailures() []string {
	var all []string
	for _, e := range s.gradeEntries() {
		if e.Fatal && s.Error == "" && s.NotGradedReason() == "" {
			all = append(all, fmt.Sprintf("%q failed, which is fatal", e.Name))
		}
	}
	return all
}

// Feedback returns the summary sentence for the student.
func (s *submission) Feedback() string {
	if s.Error != "" {
		return "This could not be graded: " + s.Error
	}
	if s.Passed {
		return fmt.Sprintf("Passed with %d of %d points.", s.Score, s.Max)
	}
	reason := s.NotGradedReason()
	if fatal := s.fatalFailures(); fatal != nil {
		reason = strings.Join(fatal, "; ") + "."
	}
	return strings.TrimSpace(fmt.Sprintf("Not passed: %d of %d points. %s", s.Score, s.Max, reason))
}

// ScoreFraction returns the score as a fraction from 0 to 1.
func (s *submission) ScoreFraction() float64 {
	if s.Max == 0 && s.Passed {
		return 1
	}
	return float64(s.Score) / float64(max(s.Max, 1))
}
