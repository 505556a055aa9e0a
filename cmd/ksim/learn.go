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

// Do asks on the screen, or judges the answers that a file has.
func (o *learnOptions) Do(s *cli.Streams, args []string) {
	cli.Refuse(len(args) == 0 && len(o.Set) > 0,
		"--set: name the scenario to change, as in ksim learn node-failure --set %s", strings.Join(o.Set, " --set "))
	if len(args) > 0 && o.isVariant(args[0]) {
		o.reportVariant(s, args[0])
		return
	}
	if o.Answers == "" && s.InTerm && s.OutTerm && o.Output == "text" {
		newCourse(s, o.Request, args...).fly()
		return
	}
	cli.Refuse(o.Answers == "" && s.InTerm,
		"ksim learn asks on a terminal. Its output can go elsewhere only with --answers FILE.")
	cli.Refuse(len(args) == 0, "ksim learn: want the scenario that the answers belong to")
	judgeAnswers(s, o, args[0])
}

// isVariant reports whether the user asks for a built-in scenario with changed settings.
func (o *learnOptions) isVariant(word string) bool {
	moment := cli.MomentOf(word)
	return len(moment.Set)+len(o.Set) > 0 && slices.Contains(scenario.Builtins(), moment.Word)
}

// reportVariant shows what differs from the unchanged scenario, as ksim run does. There is nothing to ask: the
// questions and their answers were written for the scenario's own settings.
func (o *learnOptions) reportVariant(s *cli.Streams, word string) {
	run := &studies.Run{Request: o.Request, Runs: 1, Output: o.Output, Color: o.Color}
	run.Do(s, []string{word})
	s.Note("\nnote: no questions were asked or marked, because they are about the scenario's own settings:  "+
		"ksim learn %s", cli.ScenarioIn(word))
}

// judgeAnswers compares answers that a file has, or standard input, with what happens.
func judgeAnswers(s *cli.Streams, o *learnOptions, word string) {
	f := (&cli.Driver{Request: o.Request, Watched: true}).Play(word)
	defer f.Close()
	questions := mustTeach(f, word)
	name, text := readText(s, o.Answers)
	replies := cli.Got(learn.ReadAll(learn.Questions(f.Scenario), name, string(text)))
	result := &learn.Result{Scenario: f.Scenario.Name, Seed: questions[0].Run.Seed, Max: len(questions)}
	for i := range questions {
		q := &questions[i]
		q.Answer = learn.Judge(q.Question, replies[i], q.Correct)
		if result.Questions = append(result.Questions, q.Answer); q.Answer.Right {
			result.Score++
		}
	}
	s.Answer(o.Output, result)
	tellAnswers(s.Out, questions, result, s.Style(o.Color))
}

// mustTeach returns the questions of a scenario, or ends the command if it cannot be learnt.
func mustTeach(f *session.Session, word string) []session.Question {
	questions, unfit := f.Questions()
	word = printable.Quoted(word)
	if len(unfit) > 0 {
		cli.Exit(cli.ExitFailed, "%s: %v\n(ksim run %[1]s shows what happens)", word, unfit[0])
	}
	cli.Refuse(len(questions) == 0,
		"%s has no questions; run it with ksim run %[1]s, or choose another one from ksim list", word)
	return questions
}

// tellAnswers prints the story of a run with the questions before their steps, and each answer after it was shown.
func tellAnswers(w io.Writer, questions []session.Question, result *learn.Result, style story.Style) {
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
	left    int // questions that are not answered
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

// fly shows the lessons on the terminal, until the learner quits.
func (c *course) fly() {
	if c.now != nil {
		err := cli.Checked(func() {
			questions := c.open()
			onScreen(c.Streams, c.session, &cockpit.Reader{Questions: questions, Course: c})
		})
		c.leave(false)
		cli.Check(err)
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
}

// open opens the current lesson.
func (c *course) open() []session.Question {
	o := cli.Driver{Request: c.request, Watched: !c.now.drill}
	word := cmp.Or(c.now.word, c.now.scenario)
	opened := o.Play(word)
	var questions []session.Question
	if !c.now.drill {
		questions = mustTeach(opened, word)
	}
	missed := func(q session.Question) bool { return slices.Contains(c.now.only, q.Ask) }
	if slices.ContainsFunc(questions, missed) {
		questions = slices.DeleteFunc(questions, func(q session.Question) bool { return !missed(q) })
	} else if c.now.only != nil { // they are worded anew since: all are asked
		c.Missed = slices.DeleteFunc(c.Missed, c.now.missed)
	}
	c.session, c.left = opened, len(questions)
	return questions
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

// Next opens the lesson after the current one.
func (c *course) Next() (*session.Session, []session.Question) {
	next := c.next(c.now)
	if c.leave(true); next == nil {
		return nil, nil
	}
	c.now, c.request = next, cli.Request{}
	questions := c.open()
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
		return cli.Checked(func() { cli.Find(m.Scenario) }) != nil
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
	if m.Days = max(3*m.Days, 1); !right {
		m.Days = 1
	}
	if m.Due = p.in(m.Days); m.Days > known {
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
