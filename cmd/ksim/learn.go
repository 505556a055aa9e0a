package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/learn"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/internal/ui/studies"
)

type learnOptions struct {
	cli.Request
	Answers       string // a file
	Output, Color cli.Choice
}

// Do asks the questions in the terminal UI, or marks the answers in a file.
func (o *learnOptions) Do(s *cli.Streams, args []string) error {
	if len(args) == 0 && len(o.Set) > 0 {
		return fmt.Errorf("--set: name the scenario to change, as in ksim learn node-failure --set %s",
			strings.Join(o.Set, " --set "))
	}
	if len(args) > 0 {
		moment, err := cli.MomentOf(args[0])
		if err != nil {
			return err
		}
		if o.isVariant(moment) {
			return o.reportVariant(s, args[0])
		}
	}
	if o.Answers == "" && s.InTerm && s.OutTerm && o.Output == "text" {
		return newCourse(s, o.Request, args...).run()
	}
	if o.Answers == "" && s.InTerm {
		return errors.New("ksim learn asks on a terminal. Its output can go elsewhere only with --answers FILE.")
	}
	if len(args) == 0 {
		return errors.New("ksim learn: want the scenario that the answers belong to")
	}
	return judgeAnswers(s, o, args[0])
}

// isVariant reports whether the user asks for a built-in scenario with changed settings.
func (o *learnOptions) isVariant(moment cli.Moment) bool {
	return len(moment.Set)+len(o.Set) > 0 && slices.Contains(scenario.Builtins(), moment.Word)
}

// reportVariant shows what differs from the unchanged scenario, as ksim run does. There is nothing to ask: the
// questions and their answers were written for the scenario's own settings.
func (o *learnOptions) reportVariant(s *cli.Streams, word string) error {
	run := &studies.Run{Request: o.Request, Runs: 1, Output: o.Output, Color: o.Color}
	if err := run.Do(s, []string{word}); err != nil {
		return err
	}
	s.Note("\nnote: no questions were asked or marked, because they are about the scenario's own settings:  "+
		"ksim learn %s", cli.ScenarioIn(word))
	return nil
}

// judgeAnswers marks the answers in a file or on standard input against what happens in the run.
func judgeAnswers(s *cli.Streams, o *learnOptions, word string) error {
	f, err := (&cli.Driver{Request: o.Request, Watched: true}).Play(word)
	if err != nil {
		return err
	}
	defer f.Close()
	questions, err := questionsOf(f, word)
	if err != nil {
		return err
	}
	name, text, err := s.ReadText(o.Answers)
	if err != nil {
		return err
	}
	replies, err := learn.ReadAll(learn.Questions(f.Scenario), name, string(text))
	if err != nil {
		return err
	}
	result := &learn.Result{Scenario: f.Scenario.Name, Seed: questions[0].Run.Seed, Max: len(questions)}
	for i := range questions {
		q := &questions[i]
		q.Answer = learn.Judge(q.Question, replies[i], q.Correct)
		result.Questions = append(result.Questions, q.Answer)
		if q.Answer.Right {
			result.Score++
		}
	}
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, result)
	}
	printAnswers(s.Out, questions, result, s.Style(o.Color))
	return nil
}

// questionsOf returns the questions of a scenario. It is an error if there are none, or if the run does not answer one
// of them.
func questionsOf(f *session.Session, word string) ([]session.Question, error) {
	questions, unfit := f.Questions()
	word = printable.Quoted(word)
	if len(unfit) > 0 {
		return nil, cli.StatusErrorf(cli.ExitFailed, "%s: %v\n(ksim run %[1]s shows what happens)", word, unfit[0])
	}
	if len(questions) == 0 {
		return nil, fmt.Errorf("%s has no questions; run it with ksim run %[1]s, or choose another one from ksim list",
			word)
	}
	return questions, nil
}

// printAnswers prints the story of a run with the questions before their steps, and each answer after it was shown.
func printAnswers(w io.Writer, questions []session.Question, result *learn.Result, style story.Style) {
	run, told, from := questions[0].Run, 0, time.Duration(0)
	telling, about := story.NewTelling(w, story.Tell(run), style), *run
	about.Title = "" // which may give the answers away
	telling.Open(&about)
	for i := 0; i <= len(questions); i++ {
		now := run.Duration
		if i < len(questions) {
			now = questions[i].At
		}
		part := run.Until(max(now, time.Microsecond))
		part.From, from = from, part.Duration
		telling.Write(story.Tell(part))
		for ; told < i && questions[told].Shown <= now; told++ {
			fmt.Fprintln(w)
			story.Markdown(w, style, questions[told].Ask+"\n\n"+questions[told].Verdict())
			questions[told].Explain(w, style)
		}
		if i < len(questions) {
			fmt.Fprintf(w, "\n  Question %d of %d\n", i+1, len(questions))
			story.Markdown(w, style, questions[i].Ask+"\n\n"+questions[i].Allowed())
		}
	}
	fmt.Fprintln(w)
	story.Markdown(w, style, run.Lesson)
	fmt.Fprintf(w, "You got %d of %d right.\n", result.Score, result.Max)
}

// course is the way of a learner through the lessons, on the screen. It implements cockpit.Course.
type course struct {
	*cli.Streams
	*progress
	request cli.Request // of the first lesson
	now     *lesson
	session *session.Session
	left    int   // number of unanswered questions
	err     error // why Next could not open a lesson
}

// newCourse begins with a scenario. Without one, it continues the course.
func newCourse(s *cli.Streams, request cli.Request, words ...string) *course {
	c := &course{Streams: s, progress: readProgress(s), request: request}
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
func (c *course) showLessons() error {
	defer c.leave(false)
	questions, err := c.open()
	if err != nil {
		return err
	}
	if err := onScreen(c.Streams, c.session, &cockpit.Reader{Questions: questions, Course: c}); err != nil {
		return err
	}
	return c.err
}

// run shows the lessons, and then tells the learner how to continue.
func (c *course) run() error {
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

// open starts the session of the current lesson, and returns the questions to ask.
func (c *course) open() ([]session.Question, error) {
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
	} else if c.now.only != nil { // they are worded anew since: all are asked
		c.Missed = slices.DeleteFunc(c.Missed, c.now.missed)
	}
	c.session, c.left = opened, len(questions)
	return questions, nil
}

// leave closes the current lesson. It is done if its reader says so, or if nothing is left to do in it.
func (c *course) leave(done bool) {
	if c.session == nil {
		return
	}
	if done || c.left == 0 && (!c.now.drill || c.session.Drill.Result != nil) {
		c.finish(c.now)
		c.write(c.Streams)
	}
	noteUnfinished(c.Streams, c.session)
	c.session.Close()
	c.session = nil
}

// Heading names the chapter of the lesson.
func (c *course) Heading() string { return c.now.chapter }

// Answered remembers an answer.
func (c *course) Answered(ask string, right bool) {
	c.left--
	c.answered(c.now.scenario, ask, right)
	c.write(c.Streams)
}

// Coming says what comes after the lesson.
func (c *course) Coming() string {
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
func (c *course) Next() (*session.Session, []session.Question) {
	next := c.next(c.now)
	c.leave(true)
	if next == nil {
		return nil, nil
	}
	c.now, c.request = next, cli.Request{}
	questions, err := c.open()
	if err != nil {
		c.err = err
		return nil, nil
	}
	return c.session, questions
}

// progress is what ksim learn remembers of its user, in one small file. Trouble with the file is told, and stops
// nobody.
type progress struct {
	path   string
	today  time.Time
	course []scenario.Chapter
	// Scenarios that were played to the end, by name, or by path for files.
	Scenarios map[string]learnt `json:"scenarios"`
	Missed    []missed          `json:"missed"`
}

type learnt struct {
	Drill bool `json:"drill,omitempty"` // its drill is done, too
}

// missed is a question that was not answered right. It returns after a day, and each right answer triples that time.
type missed struct {
	Scenario string `json:"scenario"`
	Ask      string `json:"ask"`
	Due      string `json:"due"` // a date: 2026-12-24
	Days     int    `json:"days"`
}

// lesson is a part of the course: the questions of a scenario, or its drill.
type lesson struct {
	scenario, chapter string
	word              string // that opens it, if the scenario's name is not enough
	drill             bool
	only              []string // the questions that are repeated; nil: all are asked
}

func readProgress(s *cli.Streams) *progress {
	p := &progress{today: time.Now(), course: scenario.Course(), Scenarios: map[string]learnt{}}
	home, err := os.UserHomeDir()
	dir := filepath.Join(home, ".local", "state")
	if given := s.Getenv("XDG_STATE_HOME"); filepath.IsAbs(given) { // others are to be ignored, says its specification
		dir, err = given, nil
	}
	if err == nil {
		p.path = filepath.Join(dir, "ksim", "learn.json")
		var data []byte
		if data, err = os.ReadFile(p.path); err == nil {
			err = json.Unmarshal(data, p)
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Note("note: your progress cannot be read, so the course starts again: %s: %v", p.path, files.Reason(err))
	}
	p.Missed = slices.DeleteFunc(p.Missed, func(m missed) bool {
		_, err := cli.Find(m.Scenario)
		return err != nil
	})
	return p
}

func (p *progress) write(s *cli.Streams) {
	data, _ := json.MarshalIndent(p, "", "  ")   // cannot fail: texts and numbers
	_ = os.MkdirAll(filepath.Dir(p.path), 0o755) // without the folder, the file cannot be written either
	if err := files.Replace(p.path, append(data, '\n')); err != nil {
		s.Note("note: your progress cannot be saved: %s: %s", p.path, files.Reason(err))
	}
}

// in returns the date in some days.
func (p *progress) in(days int) string { return p.today.AddDate(0, 0, days).Format(time.DateOnly) }

// answered remembers an answer.
func (p *progress) answered(scenario, ask string, right bool) {
	const known = 30 // days. chosen: an answer that is still right after a month will stay
	i := slices.IndexFunc(p.Missed, func(m missed) bool { return m.Scenario == scenario && m.Ask == ask })
	switch {
	case i < 0 && right || i >= 0 && right && p.Missed[i].Due > p.in(0):
		return
	case i < 0:
		i, p.Missed = len(p.Missed), append(p.Missed, missed{Scenario: scenario, Ask: ask})
	}
	m := &p.Missed[i]
	m.Days = max(3*m.Days, 1)
	if !right {
		m.Days = 1
	}
	m.Due = p.in(m.Days)
	if m.Days > known {
		p.Missed = slices.Delete(p.Missed, i, i+1)
	}
}

// done reports whether a lesson was played to the end.
func (p *progress) done(l *lesson) bool {
	was, played := p.Scenarios[l.scenario]
	return played && (was.Drill || !l.drill)
}

// finish remembers that a lesson was played to the end.
func (p *progress) finish(l *lesson) {
	if l.only == nil {
		p.Scenarios[l.scenario] = learnt{Drill: l.drill || p.Scenarios[l.scenario].Drill}
	}
}

// missed reports whether a question belongs to the scenario of the lesson.
func (l *lesson) missed(m missed) bool { return m.Scenario == l.scenario }

// next returns the lesson after another one: first the questions that are due, then what has not been played. nil: all
// is done.
func (p *progress) next(after *lesson) *lesson {
	again := &lesson{chapter: "Again"}
	for _, m := range p.Missed {
		if m.Due <= p.in(0) && (again.scenario == "" || again.scenario == m.Scenario) {
			again.scenario, again.only = m.Scenario, append(again.only, m.Ask)
		}
	}
	if again.only != nil {
		return again
	}
	var all []*lesson
	for _, chapter := range p.course {
		for i, name := range slices.Concat(chapter.Lessons, chapter.Drills) {
			all = append(all, &lesson{scenario: name, chapter: chapter.Title, drill: i >= len(chapter.Lessons)})
		}
	}
	same := func(l *lesson) bool { return after != nil && l.scenario == after.scenario }
	start := max(slices.IndexFunc(all, same), 0)
	for _, l := range slices.Concat(all[start:], all[:start]) {
		if !p.done(l) && !(same(l) && l.drill == after.drill) {
			return l
		}
	}
	return nil
}
