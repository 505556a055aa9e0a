package grading

import (
	"fmt"
	"strings"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/ui/cli"
)

// abortWithPartialScores ends the command after the workers have failed with err. If they were stopped, it prints the scores of the files
// graded so far. These scores are not final, because an ungraded file may be a student's later attempt.
func (g *grader) abortWithPartialScores(all []*submission, err error) error {
	err = cli.InternalError(err)
	if g.executor.StopReason() == nil {
		return err
	}
	finished := []*submission{}
	for _, h := range all {
		if h.isGradingFinished {
			finished = append(finished, h)
		}
	}
	summary := fmt.Sprintf("%d of %s finished. The scores are not final: another file of the same student may count instead, "+
		"and copies may not be flagged.", len(finished), story.FormatCountWithNoun(len(all), "file"))
	if g.DebriefFolder != "" {
		summary += " No debriefs are written."
	}
	writeText := func(page layout.Page) error {
		rows := [][]string{{"FILE", "STUDENT", "SCORE", "TO CHECK"}}
		for _, h := range finished {
			score := fmt.Sprintf("%d/%d", h.Score, h.Max)
			remarks := h.Notes
			if h.Error != "" {
				score = "-"
				remarks = append([]string{"not graded: " + h.Error}, remarks...)
			}
			rows = append(rows, []string{printable.EscapeLine(h.File), h.Student, score, strings.Join(remarks, "; ")})
		}
		page.Table(rows)
		return nil
	}
	return g.executor.ReportPartial(g.Output, cli.PartialResult{Summary: summary, FinishedResults: finished, WriteText: writeText}, err)
}
