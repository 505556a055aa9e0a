package session

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/pmezard/go-difflib/difflib"

	"ksim/internal/host/files"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/teach/learn"
	"ksim/sim"
)

// Question is a question about a scenario that is asked before a step.
type Question struct {
	*scenario.Question
	At      time.Duration // just before the step
	Shown   time.Duration // when the run shows the answer
	Run     *story.Run    // of the whole scenario, which has the answer
	Correct runner.Answer
	Answer  learn.Answer // of the learner, with its verdict
}

// Questions returns what the scenario asks after the session has opened, in that order; nothing in a drill, whose steps
// are hidden. unfit says which questions the scenario's run does not answer, because of its seed or parameters.
func (s *Session) Questions() (all []Question, unfit []error) {
	if len(s.Scenario.Questions) == 0 || s.Drill != nil {
		return nil, nil
	}
	whole, err := story.Play(s.Scenario, s.options.Seed, runner.Options{Quiet: true, AllEvents: true, Causes: true})
	must(err)
	whole.Clean()
	all, unfit = QuestionsOf(s.Scenario, whole)
	return slices.DeleteFunc(all, func(q Question) bool { return q.At < s.options.At }), unfit
}

// QuestionsOf returns what a scenario asks, with the answers that a whole run of it shows.
func QuestionsOf(s *scenario.Scenario, whole *story.Run) (all []Question, unfit []error) {
	list := learn.Questions(s)
	for i := range list {
		q := &list[i]
		right, err := whole.Result.AnswerTo(q)
		step := slices.IndexFunc(whole.Result.Steps, func(r runner.StepResult) bool { return r.Name == q.Before })
		if err == nil && step < 0 {
			err = fmt.Errorf("its step %q does not run", q.Before)
		}
		if err != nil {
			unfit = append(unfit, fmt.Errorf("this run does not show the answer to %q: %w", q.Ask, err))
			continue
		}
		at := time.Duration(whole.Result.Steps[step].T)
		asked := Question{Question: q, At: max(at-time.Microsecond, 0), Shown: at + time.Second, Run: whole,
			Correct: right}
		if right.Shown != nil {
			asked.Shown = max(asked.Shown, time.Duration(right.Shown.T))
		}
		if q.At != nil {
			asked.Shown = max(asked.Shown, at+*q.At)
		}
		asked.Shown = min(asked.Shown, whole.Duration)
		all = append(all, asked)
	}
	return all, unfit
}

// Allowed says how the question can be answered, in Markdown: the choices with their numbers.
func (q *Question) Allowed() string {
	if len(q.Choices) == 0 {
		return "Answer with a time, such as 50s or 2m30s."
	}
	var choices []string
	for i, choice := range q.Choices {
		choices = append(choices, fmt.Sprintf("%d. %s", i+1, choice))
	}
	return strings.Join(choices, "\n")
}

// Verdict says whether an answer was right, and what is right.
func (q *Question) Verdict() string {
	a := q.Answer
	switch {
	case a.Right && a.Given != a.Answer:
		return fmt.Sprintf("✓ Right: you said %s, and it was %s.", a.Given, a.Answer)
	case a.Right:
		return "✓ Right: " + a.Answer + "."
	case a.Given == "":
		return "✗ The answer is: " + a.Answer + "."
	}
	return fmt.Sprintf("✗ Not quite. The answer is: %s. You said: %s.", a.Answer, a.Given)
}

// Explain says why the answer is right, and how it came about in this run.
func (q *Question) Explain(w io.Writer, style story.Style) {
	story.Markdown(w, style, q.Because)
	shown := q.Correct.Shown
	if shown == nil {
		return
	}
	story.Markdown(w, style, fmt.Sprintf("In this run: %s (%s).", shown.Name, story.Clock(time.Duration(shown.T))))
	links := story.Why(q.Run, shown.Event, false)
	if len(links) == 0 || links[0].T < q.At || len(links) < 3 && links[len(links)-1].Event.Reason == "Command" {
		return // what was so before answers nothing, and the question has said what was typed
	}
	if fault := slices.IndexFunc(links, func(l story.Link) bool { return l.Event.Level == sim.Fault }); fault >= 0 {
		links = links[:fault+1] // what came before that is of the scenario
	}
	fmt.Fprintf(w, "  How it came about, the latest first: %s\n", links[0].Event.Object)
	var text strings.Builder
	style.Width -= 2
	story.WhyText(&text, q.Run, links, style)
	fmt.Fprintln(w, "  "+strings.ReplaceAll(strings.TrimSuffix(text.String(), "\n"), "\n", "\n  "))
}

// Replay is the command that plays a saved session again.
func (s *Session) Replay(file string) string {
	if s.Drill == nil {
		if _, outside := s.copiedFrom(file); len(outside) > 0 {
			return fmt.Sprintf("cp %s %s && ksim run %s", strings.Join(outside, " "), printable.Quoted(filepath.Dir(file)),
				printable.Quoted(file))
		}
		return "ksim run " + printable.Quoted(file)
	}
	return "ksim drill " + s.word() + " --session " + printable.Quoted(file)
}

// copiedFrom returns the names by which a saved scenario refers to the cluster's dump or snapshot. A scenario cannot
// name files outside its folder, so the user has to copy these. They are returned, too, for a command line.
func (s *Session) copiedFrom(file string) (names, outside []string) {
	folder, _ := filepath.Abs(filepath.Dir(file)) // without a working directory, all files count as outside
	for _, path := range s.Scenario.CopiedFrom() {
		whole, _ := filepath.Abs(path)
		name, err := filepath.Rel(folder, whole)
		if err != nil || !filepath.IsLocal(name) {
			name, outside = filepath.Base(path), append(outside, printable.Quoted(path))
		}
		names = append(names, filepath.ToSlash(name))
	}
	return names, outside
}

// word is what the user calls the scenario, without a time.
func (s *Session) word() string { return printable.Quoted(With(s.options.Word, s.options.Set)) }

// Keep writes what was typed at the prompt of a drill to a file, and returns its name; "": there is none.
func (s *Session) Keep() string {
	s.Drill.Kept, s.Drill.NotHere = KeepAs(cmp.Or(s.options.Student, s.Scenario.Name+"-session"), s.Save())
	return s.Drill.Kept
}

// KeepAs writes a text to a new file in the current folder, or to one in the folder for temporary files if that fails;
// notHere says why. file is "" if both fail.
func KeepAs(name string, text []byte) (file, notHere string) {
	file, err := writeNew(name, text)
	if err != nil {
		notHere = files.Reason(err)
		file, _ = writeNew(filepath.Join(os.TempDir(), name), text)
	}
	return file, notHere
}

// HandIn says what to do after a sealed drill, whose grade only the teacher sees.
func (s *Session) HandIn() string {
	if s.options.Exam != "" && s.Drill.Kept != "" {
		return forExam
	}
	return HandIn(s.Drill.Kept, s.Drill.NotHere)
}

// forExam is said on a page after each drill of an exam. The page of the exam has the file for all of them.
const forExam = "What you typed is kept for the exam. Go back to the exam for the next drill, or to hand in your work."

// HandIn names the file to hand in, as KeepAs has written it.
func HandIn(file, notHere string) string {
	if file == "" {
		return "What you typed cannot be saved here: " + notHere
	}
	return "You are done. Hand in the file " + printable.Quoted(file) + "."
}

// writeNew writes a text to name.yaml, or to name-2.yaml if that exists, and so on. A file that has the same text
// already is that one.
func writeNew(name string, text []byte) (file string, err error) {
	file = name + ".yaml"
	for n := 2; ; n++ {
		err = files.New(file, text)
		if there, _ := os.ReadFile(file); string(there) == string(text) { // it was written now, or before
			return file, nil
		} else if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
		file = fmt.Sprintf("%s-%d.yaml", name, n)
	}
}

// Examine closes the prompt of a drill, and plays on to the grade.
func (s *Session) Examine() {
	s.drop()
	if s.finish(nil); !s.Drill.Over {
		s.endPrompt()
	}
	s.Advance(forever, func() bool { return s.Drill.Result != nil })
}

// Tell prints what happened after done, the grade, what the drill was about, and what to do next.
func (s *Session) Tell(w io.Writer, style story.Style) {
	d := s.Drill
	about := struct {
		*Drill
		Missed  []drill.Entry      // what did not hold
		Mistake *scenario.Solution // a known one that looks like what was typed; nil: none does
		Typed   []string           // commands
		Word    string             // what the user calls the scenario
		How     string             // the command that has opened the drill
		Replay  string             // the command that plays it again as it was typed
		Next    uint64             // another seed
		OnPage  bool               // no command of ksim can be typed there
		ForExam string             // what to do after a drill of an exam; "": it belongs to none
	}{Drill: d, Word: s.word(), How: s.options.Drill, Replay: s.Replay(d.Kept), Next: d.Result.Seed + 1,
		OnPage: s.options.OnPage}
	if s.options.Exam != "" {
		about.ForExam = forExam
	}
	for _, line := range d.Played.Typed().Lines() {
		if line.Run != "hint" && line.Run != "done" {
			about.Typed = append(about.Typed, line.Run)
		}
	}
	about.Missed = slices.DeleteFunc(slices.Concat(d.Result.Grade, d.Result.Harm),
		func(e drill.Entry) bool { return e.Held })
	about.Mistake = mistake(d.Played.Told().Wrong, about.Missed, strings.Join(about.Typed, "\n"))
	story.Graded(w, d.After, about, style)
}

// mistake returns the known mistake that looks most like what was typed, if it misses the same; nil: none does.
func mistake(known []scenario.Solution, missed []drill.Entry, typed string) (nearest *scenario.Solution) {
	alike := 0.6 // chosen: most of the mistake has been typed, and most of what was typed belongs to it
	for i, k := range known {
		share := difflib.NewMatcher(strings.Fields(k.Run), strings.Fields(typed)).Ratio()
		fits := func(e drill.Entry) bool { return e.Name == k.Fails }
		if share > alike && slices.ContainsFunc(missed, fits) {
			nearest, alike = &known[i], share
		}
	}
	return nearest
}
