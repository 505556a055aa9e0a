// Package steps explains a run in steps of one sentence each, and chooses the few that make a lesson.
package steps

import (
	"fmt"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/source"
)

// Derive returns the steps that explain a run, in order of time.
func Derive(run *story.RunRecord) []film.Step {
	var all []film.Step
	for i, entry := range story.BuildTimeline(run) {
		t := entry.T.Seconds()
		step := film.Step{ID: fmt.Sprint("event/", i), Lens: film.LensHeartbeats, Action: entry.Act, Still: t + 0.1,
			Shots: []film.Shot{{From: t, To: t + 0.1, Seconds: 2}}}
		if entry.Act {
			step.Sentence = entry.Step.Name
			step.Command = &film.Command{Text: entry.Step.Command, Output: strings.Split(entry.Step.Stdout, "\n")}
		} else {
			step.Sentence = entry.Who + ": " + entry.Lines[0].Text
		}
		all = append(all, step)
	}
	return all
}

// Check returns an error for each entry of the scenario's "stage" section that names a step which the run lacks.
func Check(run *story.RunRecord) error {
	known := map[string]bool{}
	for _, step := range Derive(run) {
		known[step.ID] = true
	}
	problems := &source.Problems{}
	for i, change := range run.Scenario.Stage.Steps {
		if !known[change.ID] {
			p := run.Scenario.ProblemAtYAMLPath(fmt.Sprintf("stage.steps[%d].step", i), "the run has no step %q", change.ID)
			problems.AddInFile(p.File, p.Line, p.Column, p.Message)
		}
	}
	return problems.Err()
}

// Question is a question of the scenario, with the time at which the run has shown its answer.
type Question struct {
	*scenario.Question
	Shown time.Duration
}

// Lesson is a run told in a few steps, with the places of its questions.
type Lesson struct {
	Steps     []film.Step
	Questions []Placement // one for each question, in the order in which they were given
}

// Placement says where a question belongs in a lesson. Both fields are indexes into Lesson.Steps.
type Placement struct {
	Before int // the question is asked before this step plays
	Answer int // this step shows the answer; it is never less than Before
}

// NewLesson chooses the steps that teach a run and answer the questions.
func NewLesson(run *story.RunRecord, questions ...Question) *Lesson {
	lesson := &Lesson{Steps: Derive(run)}
	for range questions {
		lesson.Questions = append(lesson.Questions, Placement{Answer: len(lesson.Steps) - 1})
	}
	return lesson
}
