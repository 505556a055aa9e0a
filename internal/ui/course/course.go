package course

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/internal/ui/interactive"
)

// Course leads a learner from lesson to lesson in the terminal UI. It implements cockpit.Course.
type Course struct {
	*cli.Streams
	*progress
	request cli.Request // load options for the first lesson
	now     *lesson
	Session *session.Session // session of the current lesson; nil if none is open
	left    int              // number of unanswered questions
	err     error            // why Next could not open a lesson
}

// New returns a course that starts with the scenario words[0]. Without one, it continues from the learner's saved
// progress.
func New(s *cli.Streams, request cli.Request, words ...string) *Course {
	c := &Course{Streams: s, progress: readProgress(s), request: request}
	if len(words) == 0 {
		c.now = c.next(nil)
		return c
	}
	c.now = &lesson{word: words[0], scenario: cli.ScenarioIn(words[0])}
	if path, err := filepath.Abs(c.now.scenario); err == nil && cli.IsFile(c.now.scenario) {
		c.now.scenario = path
	}
	return c
}

// showLessons shows lessons in the terminal UI, starting with the current one, until the learner quits.
func (c *Course) showLessons() error {
	defer c.Leave(false)
	questions, err := c.Open()
	if err != nil {
		return err
	}
	reader := &cockpit.Reader{Questions: questions, Course: c}
	if err := interactive.ShowOnTerminal(c.Streams, c.Session, reader); err != nil {
		return err
	}
	return c.err
}

// run shows the lessons, and then prints how to continue the course.
func (c *Course) run() error {
	if c.now != nil {
		if err := c.showLessons(); err != nil {
			return err
		}
	}
	if next := c.next(nil); next != nil {
		fmt.Fprintf(c.Out, "To continue with %s:  ksim learn\n", next.scenario)
	} else {
		fmt.Fprintln(c.Out, "You have done the whole course. ksim list --all shows all scenarios and drills.")
	}
	if len(c.Missed) > 0 {
		first := slices.MinFunc(c.Missed, func(a, b missed) int { return cmp.Compare(a.Due, b.Due) })
		fmt.Fprintf(c.Out, "What you missed returns from %s on: %s.\n", first.Due, story.Count(len(c.Missed), "question"))
	}
	return nil
}

// Open starts the session of the current lesson, and returns the questions to ask.
func (c *Course) Open() ([]session.Question, error) {
	o := cli.Driver{Request: c.request, Watched: !c.now.drill}
	word := cmp.Or(c.now.word, c.now.scenario)
	opened, err := o.Play(word)
	if err != nil {
		return nil, err
	}
	var questions []session.Question
	if !c.now.drill {
		questions, err = questionsOf(opened, word)
		if err != nil {
			opened.Close()
			return nil, err
		}
	}
	missed := func(q session.Question) bool { return slices.Contains(c.now.only, q.Ask) }
	if slices.ContainsFunc(questions, missed) {
		questions = slices.DeleteFunc(questions, func(q session.Question) bool { return !missed(q) })
	} else if c.now.only != nil { // The missed questions have been reworded, so all are asked.
		c.Missed = slices.DeleteFunc(c.Missed, c.now.missed)
	}
	c.Session, c.left = opened, len(questions)
	return questions, nil
}

// CloseLesson closes the current lesson. It is recorded as finished if done is true or nothing is left to do in it.
func (c *Course) Leave(done bool) {
	if c.Session == nil {
		return
	}
	if done || c.left == 0 && (!c.now.drill || c.Session.Drill.Result != nil) {
		c.finish(c.now)
		c.write(c.Streams)
	}
	interactive.SaveUnfinishedDrill(c.Streams, c.Session)
	c.Session.Close()
	c.Session = nil
}

// Heading returns the chapter title of the current lesson.
func (c *Course) Heading() string { return c.now.chapter }

// RecordAnswer records an answer in the progress file.
func (c *Course) Answered(ask string, right bool) {
	c.left--
	c.answered(c.now.scenario, ask, right)
	c.write(c.Streams)
}

// DescribeNext describes what follows the current lesson.
func (c *Course) Coming() string {
	text := ""
	if slices.ContainsFunc(c.Missed, c.now.missed) {
		text = "What you missed returns tomorrow. "
	}
	switch next := c.next(c.now); {
	case next == nil:
		return text + "This was the last lesson."
	case next.drill:
		return text + "Next, repair a cluster yourself: the drill " + next.scenario + "."
	default:
		return text + "Next: " + next.scenario + "."
	}
}

// Next opens the lesson after the current one. It returns a nil session, which ends the terminal UI, if there is no
// such lesson or it cannot be opened.
func (c *Course) Next() (*session.Session, []session.Question) {
	next := c.next(c.now)
	c.Leave(true)
	if next == nil {
		return nil, nil
	}
	c.now, c.request = next, cli.Request{}
	questions, err := c.Open()
	if err != nil {
		c.err = err
		return nil, nil
	}
	return c.Session, questions
}
