package course

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/teach/exam"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/internal/ui/interactive"
)

// Course leads a learner from lesson to lesson in the terminal UI. It implements cockpit.Course.
type Course struct {
	*cli.Streams
	*progress
	firstLessonLoadOptions cli.LoadOptions   // load options for the first lesson
	color                  cli.EnumFlagValue // the value of --color, for the mock exam's output; "" means "auto"
	currentLesson          *lesson
	Session                *session.Session // session of the current lesson; nil if none is open
	unansweredCount        int              // number of unanswered questions
	nextLessonErr          error            // why Next could not open a lesson
}

// New returns a course that starts with the scenario words[0]. Without one, it continues from the learner's saved
// progress.
func New(s *cli.Streams, request cli.LoadOptions, words ...string) *Course {
	c := &Course{Streams: s, progress: readProgress(s), firstLessonLoadOptions: request}
	if len(words) == 0 {
		c.currentLesson = c.nextLesson(nil)
		return c
	}
	c.currentLesson = &lesson{scenarioArg: words[0], scenario: cli.ScenarioNameInArg(words[0])}
	if path, err := filepath.Abs(c.currentLesson.scenario); err == nil && cli.IsFileArg(c.currentLesson.scenario) {
		c.currentLesson.scenario = path
	}
	return c
}

// showLessons shows lessons in the terminal UI, starting with the current one, until the learner quits.
func (c *Course) showLessons() error {
	defer c.CloseLesson(false)
	questions, err := c.OpenLesson()
	if err != nil {
		return err
	}
	options := &cockpit.Options{Questions: questions, Course: c}
	if err := interactive.ShowOnTerminal(c.Streams, c.Session, options); err != nil {
		return err
	}
	return c.nextLessonErr
}

// run shows the lessons, and then prints how to continue the course.
func (c *Course) run() error {
	defer func() { // Print the notes last, because the terminal UI would hide them.
		for _, note := range c.notes {
			c.PrintNote("%s", note)
		}
	}()
	if c.currentLesson != nil && !c.currentLesson.isMockExam() {
		if err := c.showLessons(); err != nil {
			return err
		}
	}
	if c.currentLesson.isMockExam() { // showLessons may have advanced to the mock exam.
		if err := c.takeMockExam(); err != nil {
			return err
		}
	}
	if next := c.nextLesson(nil); next != nil {
		fmt.Fprintf(c.Out, "To continue with %s:  ksim learn\n", next.scenario)
	} else {
		fmt.Fprintln(c.Out, "You have finished the course. ksim list --all shows all scenarios and drills.")
	}
	if len(c.MissedQuestions) > 0 {
		first := slices.MinFunc(c.MissedQuestions, func(a, b missedQuestion) int { return cmp.Compare(a.Due, b.Due) })
		fmt.Fprintf(c.Out, "Due for review from %s: %s.\n", first.Due, story.FormatCountWithNoun(len(c.MissedQuestions), "question"))
	}
	return nil
}

// takeMockExam runs the mock exam at a prompt. It counts as done whether it is passed or not.
func (c *Course) takeMockExam() error {
	o := &interactive.DrillOptions{Color: c.color}
	o.LoadOptions = c.firstLessonLoadOptions
	o.Output = "text"
	if err := o.Do(c.Streams, []string{exam.MockName}); err != nil && cli.ExitStatusOf(err) != cli.ExitFailed {
		return err
	}
	c.update(func() { c.markDone(&lesson{scenario: exam.MockName, isDrill: true}) })
	fmt.Fprintf(c.Out, "\nFor another one, with new incidents:  ksim learn %s\n", exam.MockName)
	return nil
}

// OpenLesson starts the session of the current lesson, and returns the questions to ask. A review that cannot be opened is
// dropped, because reviews come first, and it would block all other lessons.
func (c *Course) OpenLesson() ([]session.Question, error) {
	questions, err := c.openSession()
	if err != nil && c.currentLesson.reviewQuestions != nil {
		c.forgetMissedQuestions()
		return nil, fmt.Errorf("%w\nIts questions were due for review, and have been dropped. To go on:  ksim learn", err)
	}
	return questions, err
}

// forgetMissedQuestions removes the current lesson's questions from the review schedule.
func (c *Course) forgetMissedQuestions() {
	c.update(func() { c.MissedQuestions = slices.DeleteFunc(c.MissedQuestions, c.currentLesson.ownsQuestion) })
}

func (c *Course) openSession() ([]session.Question, error) {
	o := cli.SessionOptions{LoadOptions: c.firstLessonLoadOptions, WatchOnly: !c.currentLesson.isDrill}
	word := cmp.Or(c.currentLesson.scenarioArg, c.currentLesson.scenario)
	opened, err := o.OpenScenarioAtTime(word)
	if err != nil {
		return nil, err
	}
	if opened.Drill != nil {
		restartHint := fmt.Sprintf("To start afresh: ksim play %s --fresh", printable.ShellQuote(word))
		if err := interactive.KeepDrillJournal(c.Streams, opened, false, restartHint); err != nil {
			opened.Close()
			return nil, err
		}
	}
	var questions []session.Question
	if !c.currentLesson.isDrill {
		questions, err = questionsOf(opened, word)
		if err != nil {
			opened.Close()
			return nil, err
		}
	}
	missed := func(q session.Question) bool { return slices.Contains(c.currentLesson.reviewQuestions, q.Ask) }
	if slices.ContainsFunc(questions, missed) {
		questions = slices.DeleteFunc(questions, func(q session.Question) bool { return !missed(q) })
	} else if c.currentLesson.reviewQuestions != nil { // The questions to review no longer exist with that wording, so ask all questions instead.
		c.forgetMissedQuestions()
	}
	c.Session, c.unansweredCount = opened, len(questions)
	return questions, nil
}

// CloseLesson closes the current lesson. It is recorded as finished if done is true or nothing is left to do in it.
func (c *Course) CloseLesson(done bool) {
	if c.Session == nil {
		return
	}
	if done || c.unansweredCount == 0 && (!c.currentLesson.isDrill || c.Session.Drill.Result != nil) {
		c.update(func() { c.markDone(c.currentLesson) })
	}
	interactive.SaveUnfinishedDrill(c.Streams, c.Session)
	c.Session.Close()
	c.Session = nil
}

// Heading returns the chapter title of the current lesson.
func (c *Course) Heading() string { return c.currentLesson.chapter }

// RecordAnswer records an answer in the progress file.
func (c *Course) RecordAnswer(ask string, right bool) {
	c.unansweredCount--
	c.update(func() { c.recordAnswer(c.currentLesson.scenario, ask, right) })
}

// DescribeNext describes what follows the current lesson.
func (c *Course) DescribeNext() string {
	text := ""
	isDueTomorrow := func(m missedQuestion) bool { return c.currentLesson.ownsQuestion(m) && m.Due == c.dateAfterDays(1) }
	if slices.ContainsFunc(c.MissedQuestions, isDueTomorrow) {
		text = "Missed questions come back tomorrow. "
	}
	switch next := c.nextLesson(c.currentLesson); {
	case next == nil:
		return text + "This was the last lesson."
	case next.isMockExam():
		return text + "Next, the mock exam: generated incidents, against the clock."
	case next.isDrill:
		return text + "Next, repair a cluster yourself: the drill " + next.scenario + "."
	default:
		return text + "Next: " + next.scenario + "."
	}
}

// Next opens the lesson after the current one. It returns a nil session, which ends the terminal UI, if there is no
// such lesson, it cannot be opened, or it is the mock exam.
func (c *Course) Next() (*session.Session, []session.Question) {
	next := c.nextLesson(c.currentLesson)
	c.CloseLesson(true)
	if next == nil {
		return nil, nil
	}
	c.currentLesson, c.firstLessonLoadOptions = next, cli.LoadOptions{}
	if next.isMockExam() {
		return nil, nil
	}
	questions, err := c.OpenLesson()
	if err != nil {
		c.nextLessonErr = err
		return nil, nil
	}
	return c.Session, questions
}
