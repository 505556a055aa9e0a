package session

import (
	"fmt"
	"io"

	"ksim/internal/report/debrief"
	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/teach/incident"
)

// Debrief returns the debrief, or nil until the drill is graded.
func (d *Drill) Debrief() *debrief.Debrief {
	if d.Result != nil && d.cachedDebrief == nil {
		var err error
		d.cachedDebrief, err = d.debriefRecorder.Debrief()
		must(err)
	}
	return d.cachedDebrief
}

// PrintDrillResult prints the debrief of a graded drill, what to do next, the grade and, as the last line, the verdict.
func (s *Session) PrintDrillResult(w io.Writer, style story.Style) {
	d := s.Drill.Debrief()
	d.WriteIncidentReport(w, style)
	if !s.options.InBrowser { // The hints are ksim commands, which cannot be run in the browser.
		const questionWidth = 23
		fmt.Fprintln(w)
		for _, hint := range s.hintsAfterDrill() {
			hint.Write(w, questionWidth, style.Width)
		}
	}
	d.WriteGrade(w, style)
	s.PrintDrillVerdict(w, style)
}

// PrintDrillVerdict prints whether the learner's commands were saved, and then the verdict of a graded drill.
func (s *Session) PrintDrillVerdict(w io.Writer, style story.Style) {
	d := s.Drill
	page := layout.Page{Writer: w, Width: style.Width}
	fmt.Fprintln(w)
	if d.CurrentDirError != "" {
		page.Print("Your commands cannot be saved here: %s", d.CurrentDirError)
	}
	switch {
	case d.SavedPath == "":
	case s.options.ExamName != "":
		page.Print("%s", examDrillSavedMessage)
	case d.Result.Student != "":
		page.Print("Hand in the file %s.", layout.WithNonBreakingSpaces(d.SavedPath))
	}
	fmt.Fprintln(w, d.Debrief().Verdict())
}

// hintsAfterDrill suggests commands to type after a graded drill.
func (s *Session) hintsAfterDrill() []story.Hint {
	d := s.Drill
	var hints []story.Hint
	add := func(question, format string, args ...any) {
		hints = append(hints, story.Hint{Question: question, Command: fmt.Sprintf(format, args...)})
	}
	isPractice := d.Result.Student == ""
	if d.SavedPath != "" && isPractice {
		add("what you typed", "%s", d.SavedPath)
	}
	if d.SavedPath != "" {
		add("replay it", "%s", s.ReplayCommand(d.SavedPath))
	}
	subcommand := s.options.DrillSubcommand
	word := s.scenarioArgument()
	if request, err := incident.ParseName(s.Scenario.Name); err == nil {
		add("try it again", "ksim %s %s", subcommand, word)
		add("try another incident", "%s", commandForAnotherIncident(request))
		return hints
	}
	if !d.Result.Passed {
		add("see how it broke", "ksim run %s --seed %d", word, d.Result.Seed)
	}
	if isPractice && len(s.Scenario.Vary) > 0 {
		add("try another variant", "ksim %s %s --seed %d", subcommand, word, d.Result.Seed+1)
	}
	if isPractice {
		add("submit an attempt", "ksim %s %s --student ID", subcommand, word)
	}
	return hints
}

// commandForAnotherIncident returns the command that draws a new incident of the same level, topic and library.
func commandForAnotherIncident(r incident.Request) string {
	command := "ksim drill --random"
	if r.Level != "" {
		command += " --level " + r.Level
	}
	if r.Topic != "" {
		command += " --topic " + r.Topic
	}
	if r.CauseFolder != "" {
		command += " --causes " + printable.ShellQuote(r.CauseFolder)
	}
	return command
}
