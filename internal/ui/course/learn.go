// Package course implements ksim learn: lessons in the terminal UI, grading of answers from a file, and the progress
// file that schedules missed questions for review. The answers themselves are checked by internal/teach/learn.
package course

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/exam"
	"ksim/internal/teach/learn"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/studies"
)

// LearnOptions holds the options of `ksim learn`.
type LearnOptions struct {
	cli.LoadOptions
	AnswersFile   string // a file with answers to grade; "-" means standard input
	Output, Color cli.EnumFlagValue
}

// Do asks the questions in the terminal UI, or grades the answers in a file.
func (o *LearnOptions) Do(s *cli.Streams, args []string) error {
	if len(args) == 0 && len(o.SetFlagValues) > 0 {
		return fmt.Errorf("--set: name the scenario to change, as in ksim learn node-failure --set %s",
			strings.Join(o.SetFlagValues, " --set "))
	}
	if len(args) > 0 {
		moment, err := cli.ParseScenarioArg(args[0])
		if err != nil {
			return err
		}
		if err := cli.RefuseActions(args[0], moment); err != nil {
			return err
		}
		if moment.ScenarioName == exam.MockName && (args[0] != exam.MockName || len(o.SetFlagValues) > 0) {
			return fmt.Errorf("ksim learn %s takes no settings and no time; to choose its incidents, use --seed", exam.MockName)
		}
		if o.overridesBuiltinScenario(moment) {
			return o.reportChangedSettings(s, args[0])
		}
	}
	if o.AnswersFile == "" && s.InIsTerminal && s.OutIsTerminal && o.Output == "text" {
		c := New(s, o.LoadOptions, args...)
		c.color = o.Color
		return c.run()
	}
	if len(args) > 0 && args[0] == exam.MockName {
		return fmt.Errorf("ksim learn %s needs a terminal; ksim drill %[1]s also takes commands from a file", exam.MockName)
	}
	if o.AnswersFile == "" && s.InIsTerminal {
		return errors.New("ksim learn needs a terminal. To redirect its output, use --answers FILE.")
	}
	if len(args) == 0 {
		return errors.New("ksim learn: want the scenario that the answers belong to")
	}
	return gradeAnswers(s, o, args[0])
}

// overridesBuiltinScenario reports whether the user asks for a built-in scenario with changed settings.
func (o *LearnOptions) overridesBuiltinScenario(moment cli.ScenarioArg) bool {
	return len(moment.ParamOverrides)+len(o.SetFlagValues) > 0 && slices.Contains(scenario.Builtins(), moment.ScenarioName)
}

// reportChangedSettings shows what differs from the unchanged scenario, as ksim run does. There is nothing to ask: the
// questions and their answers were written for the scenario's own settings.
func (o *LearnOptions) reportChangedSettings(s *cli.Streams, word string) error {
	run := &studies.RunOptions{LoadOptions: o.LoadOptions, Runs: 1, Output: o.Output, Color: o.Color}
	if err := run.Do(s, []string{word}); err != nil {
		return err
	}
	s.PrintNote("\nnote: no questions were asked or marked, because they are about the scenario's own settings:  "+
		"ksim learn %s", cli.ScenarioNameInArg(word))
	return nil
}

// gradeAnswers checks the answers in a file or on standard input against the run.
func gradeAnswers(s *cli.Streams, o *LearnOptions, word string) error {
	f, err := (&cli.SessionOptions{LoadOptions: o.LoadOptions, WatchOnly: true}).OpenScenarioAtTime(word)
	if err != nil {
		return err
	}
	defer f.Close()
	questions, err := questionsOf(f, word)
	if err != nil {
		return err
	}
	name, text, err := s.ReadText(o.AnswersFile)
	if err != nil {
		return err
	}
	replies, err := learn.ParseReplies(learn.QuestionsInOrder(f.Scenario), name, string(text))
	if err != nil {
		return err
	}
	result := &learn.Result{Scenario: f.Scenario.Name, Seed: questions[0].AnswerSourceRun.Seed, Max: len(questions)}
	for i := range questions {
		q := &questions[i]
		q.Answer = learn.CheckAnswer(q.Question, replies[i], q.CorrectAnswer)
		result.Questions = append(result.Questions, q.Answer)
		if q.Answer.IsCorrect {
			result.Score++
		}
	}
	s.PrintNotices(f.Scenario.Name, questions[0].AnswerSourceRun.Unmodeled)
	if o.Output == "json" {
		return cli.WriteJSON(s.Out, result)
	}
	printAnswers(s.Out, questions, result, s.Style(o.Color))
	return nil
}

// questionsOf returns the questions of a scenario. It is an error if there are none, or if the run does not answer one
// of them.
func questionsOf(f *session.Session, word string) ([]session.Question, error) {
	questions, unanswerable := f.Questions()
	word = printable.ShellQuote(word)
	if len(unanswerable) > 0 {
		return nil, cli.StatusErrorf(cli.ExitFailed, "%s: %v\n(ksim run %[1]s shows what happens)", word, unanswerable[0])
	}
	if len(questions) == 0 {
		return nil, fmt.Errorf("%s has no questions; run it with ksim run %[1]s, or choose another one from ksim list",
			word)
	}
	return questions, nil
}

// printAnswers prints a run's timeline, with each question before its step and each answer after the run has shown it.
func printAnswers(w io.Writer, questions []session.Question, result *learn.Result, style story.Style) {
	run := questions[0].AnswerSourceRun
	revealed := 0
	from := time.Duration(0)
	timeline := story.NewTimelineWriter(w, story.BuildTimeline(run), style)
	about := *run
	about.Title = "" // the title may reveal the answers
	timeline.WriteHeader(&about)
	for i := 0; i <= len(questions); i++ {
		now := run.Duration
		if i < len(questions) {
			now = questions[i].At
		}
		part := run.TruncatedAt(max(now, time.Microsecond))
		part.From, from = from, part.Duration
		timeline.Write(story.BuildTimeline(part))
		for ; revealed < i && questions[revealed].AnswerRevealedAt <= now; revealed++ {
			fmt.Fprintln(w)
			story.WriteMarkdown(w, style, questions[revealed].Ask+"\n\n"+questions[revealed].Verdict())
			questions[revealed].ExplainAnswer(w, style)
		}
		if i < len(questions) {
			fmt.Fprintf(w, "\n  Question %d of %d\n", i+1, len(questions))
			story.WriteMarkdown(w, style, questions[i].Ask+"\n\n"+questions[i].AnswerHint())
		}
	}
	fmt.Fprintln(w)
	story.WriteMarkdown(w, style, run.Lesson)
	fmt.Fprintf(w, "You got %d of %d right.\n", result.Score, result.Max)
}
