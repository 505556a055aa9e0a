package site

import (
	"fmt"

	"ksim/internal/live/session"
	"ksim/internal/report/film"
	"ksim/internal/report/stage"
	"ksim/internal/report/steps"
	"ksim/internal/scenario"
	"ksim/internal/teach/learn"
)

// lesson explains a run in a few animated steps, with questions that the learner answers before watching.
type lesson struct {
	Scene     string // site path of the JavaScript file with the animation data
	Steps     []lessonStep
	Questions []*lessonQuestion
	Variation *changedSettingRun // nil if the scenario suggests no setting to change
}

// lessonStep is one step of a lesson's animation, with the questions that this step answers.
type lessonStep struct {
	film.Step
	Answers []*lessonQuestion
}

// lessonQuestion is a question with its place in the lesson.
type lessonQuestion struct {
	session.Question
	Index      int    // the question's position in the lesson
	Before     int    // index of the step before which the question is asked
	AnswerText string // the right answer in words
}

// changedSettingRun is a lesson's run with one setting changed.
type changedSettingRun struct {
	Scene       string // site path of the JavaScript file with the animation data
	Setting     string // the changed setting, in --set syntax
	Steps       []lessonStep
	Differences []string
}

// prepareLesson builds the scenario's lesson, stores it in e.Guided, and adds the data for its animations to the entry.
func (e *scenarioEntry) prepareLesson(questions []session.Question) error {
	var asked []*scenario.Question
	for _, q := range questions {
		asked = append(asked, q.Question)
	}
	derived := steps.NewLesson(e.RunRecord, asked...)
	scene, err := e.addScene("lesson", stage.NewScene(e.Recording, derived.Steps))
	if err != nil {
		return err
	}
	e.Guided = &lesson{Scene: scene, Steps: newLessonSteps(derived.Steps)}
	for i, q := range questions {
		place := derived.Questions[i]
		question := &lessonQuestion{Question: q, Index: i, Before: place.Before,
			AnswerText: learn.CheckAnswer(q.Question, learn.ParsedAnswer{}, q.CorrectAnswer).Answer}
		e.Guided.Questions = append(e.Guided.Questions, question)
		step := &e.Guided.Steps[place.Answer]
		step.Answers = append(step.Answers, question)
	}
	return e.prepareVariation()
}

// prepareVariation runs the scenario with its first suggested setting, if it has one, and adds that run to the lesson.
func (e *scenarioEntry) prepareVariation() error {
	changed, err := steps.NewVariation(e.RunRecord)
	if err != nil {
		return fmt.Errorf("try: %w", err)
	}
	if changed == nil {
		return nil
	}
	scene, err := e.addScene("variation", stage.NewScene(changed.Run.Recording, changed.Steps))
	if err != nil {
		return err
	}
	e.Guided.Variation = &changedSettingRun{Scene: scene, Setting: changed.Setting, Steps: newLessonSteps(changed.Steps),
		Differences: changed.Differences}
	return nil
}

func newLessonSteps(all []film.Step) []lessonStep {
	var wrapped []lessonStep
	for _, step := range all {
		wrapped = append(wrapped, lessonStep{Step: step})
	}
	return wrapped
}

// lessonOnPage is the data of the template "lesson".
type lessonOnPage struct {
	*scenarioEntry
	Root      string // the relative path from the page to the site's root
	InChapter bool   // the lesson is a part of a chapter's page, and not a page of its own
}

func newLessonOnPage(p pageData, e *scenarioEntry) lessonOnPage {
	return lessonOnPage{scenarioEntry: e, Root: p.root(), InChapter: p.Chapter != nil}
}
