package session

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/internal/host/version"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/learn"
	"ksim/sim"
)

// Question is a quiz question that is shown to the learner before a scenario step.
type Question struct {
	*scenario.Question
	At               time.Duration    // when the question is asked: just before its step
	AnswerRevealedAt time.Duration    // the time at which the run reveals the answer
	AnswerSourceRun  *story.RunRecord // a complete run of the scenario, from which the answer is taken
	CorrectAnswer    runner.QuizAnswer
	Answer           learn.GradedAnswer // the learner's answer and whether it was correct
}

// Questions returns the scenario's questions that come after the session's start time, in order. It returns none in a
// drill, whose steps are hidden. unanswerable has an error for each question that the run does not answer with this
// seed and these parameters.
func (s *Session) Questions() (all []Question, unanswerable []error) {
	if len(s.Scenario.Questions) == 0 || s.Drill != nil {
		return nil, nil
	}
	whole, err := story.Simulate(s.Scenario, s.options.Seed, runner.Options{OmitEvents: true, AllEvents: true, TraceCauses: true})
	must(err)
	whole.Sanitize()
	all, unanswerable = QuizQuestionsOf(s.Scenario, whole)
	return slices.DeleteFunc(all, func(q Question) bool { return q.At < s.options.StartAt }), unanswerable
}

// QuizQuestionsOf returns a scenario's questions, with the answers taken from a complete run of it.
func QuizQuestionsOf(s *scenario.Scenario, whole *story.RunRecord) (all []Question, unanswerable []error) {
	list := learn.QuestionsInOrder(s)
	for i := range list {
		q := &list[i]
		right, err := whole.Result.CorrectQuizAnswer(q)
		step := slices.IndexFunc(whole.Result.Steps, func(r runner.StepResult) bool { return r.Name == q.BeforeStep })
		if err == nil && step < 0 {
			err = fmt.Errorf("its step %q does not run", q.BeforeStep)
		}
		if err != nil {
			unanswerable = append(unanswerable, fmt.Errorf("this run does not show the answer to %q: %w", q.Ask, err))
			continue
		}
		at := time.Duration(whole.Result.Steps[step].T)
		asked := Question{Question: q, At: max(at-time.Microsecond, 0), AnswerRevealedAt: at + time.Second, AnswerSourceRun: whole,
			CorrectAnswer: right}
		if right.DemonstratingExpectation != nil {
			asked.AnswerRevealedAt = max(asked.AnswerRevealedAt, time.Duration(right.DemonstratingExpectation.T))
		}
		if q.At != nil {
			asked.AnswerRevealedAt = max(asked.AnswerRevealedAt, at+*q.At)
		}
		asked.AnswerRevealedAt = min(asked.AnswerRevealedAt, whole.Duration)
		all = append(all, asked)
	}
	return all, unanswerable
}

// AnswerHint returns Markdown that tells the learner how to answer: the numbered choices, or the format for a time.
func (q *Question) AnswerHint() string {
	if len(q.Choices) == 0 {
		return "Answer with a time, such as 50s or 2m30s."
	}
	var choices []string
	for i, choice := range q.Choices {
		choices = append(choices, fmt.Sprintf("%d. %s", i+1, choice))
	}
	return strings.Join(choices, "\n")
}

// Verdict returns a message that says whether the learner was right and gives the correct answer.
func (q *Question) Verdict() string {
	a := q.Answer
	switch {
	case a.IsCorrect && a.Given != a.Answer:
		return fmt.Sprintf("✓ Correct: you said %s, and it was %s.", a.Given, a.Answer)
	case a.IsCorrect:
		return "✓ Correct: " + a.Answer + "."
	case a.Given == "":
		return "✗ The answer is: " + a.Answer + "."
	}
	return fmt.Sprintf("✗ Not quite. The answer is: %s. You said: %s.", a.Answer, a.Given)
}

// ExplainAnswer writes the reason for the correct answer and the chain of causes that led to it in this run.
func (q *Question) ExplainAnswer(w io.Writer, style story.Style) {
	story.WriteMarkdown(w, style, q.Because)
	shown := q.CorrectAnswer.DemonstratingExpectation
	if shown == nil {
		return
	}
	story.WriteMarkdown(w, style, fmt.Sprintf("In this run: %s (%s).", shown.Name, story.FormatClock(time.Duration(shown.T))))
	links := story.CausalChain(q.AnswerSourceRun, shown.Event, false)
	if len(links) == 0 || links[0].Time < q.At || len(links) < 3 && links[len(links)-1].Event.Reason == "Command" {
		return // skip a causal chain that predates the quiz question or only repeats the command in that question
	}
	if fault := slices.IndexFunc(links, func(l story.CausalChainStep) bool { return l.Event.Level == sim.LevelFault }); fault >= 0 {
		links = links[:fault+1] // causes before the fault are just the scenario's own steps
	}
	fmt.Fprintf(w, "  Causal chain, latest first: %s\n", links[0].Event.Object)
	var text strings.Builder
	style.Width -= 2
	story.WriteCausalChain(&text, q.AnswerSourceRun, links, style)
	fmt.Fprintln(w, "  "+strings.ReplaceAll(strings.TrimSuffix(text.String(), "\n"), "\n", "\n  "))
}

// ReplayCommand returns the shell command that replays a session saved in file.
func (s *Session) ReplayCommand(file string) string {
	if s.Drill == nil {
		return s.commandOnScenarioFile("run", file)
	}
	return "ksim drill " + s.scenarioArgument() + " --session " + printable.ShellQuote(file)
}

// scenarioArgument returns the scenario's name and settings as a shell-quoted argument, without a time.
func (s *Session) scenarioArgument() string {
	return printable.ShellQuote(AppendSettingsToLink(s.options.ScenarioName, s.options.ParamOverrides))
}

// SaveAfterFailure saves the typed commands after ksim has failed, and returns the file's name. It returns "" if nothing
// was typed, no file can be written, or the file is that of an exam or a ScenarioJournal. It does not advance the
// simulation, which may be broken.
func (s *Session) SaveAfterFailure() string {
	switch {
	case len(s.Actions) == 0, s.journal != nil && s.Drill == nil:
		return ""
	case s.journal != nil:
		s.journal.write()
		return s.Drill.SavedPath
	case s.Drill != nil:
		// Unlike DrillProgress, Transcript does not mark the running command as interrupted, so a replay runs the failed command to its end.
		typed := s.Drill.Attempt.Transcript()
		typed.SavedBy = version.WithProgramName()
		return s.saveDrillSession(typed)
	}
	file := NewDrillFile(s.Scenario.Name, "", s.options.Seed) // This is not a drill, but it uses the same file naming scheme.
	copiedFrom := s.dumpNames(file.stem())
	file.isPrivate = s.mayHoldSecrets()
	file.create(s.Save(copiedFrom...), true)
	return file.Path
}

// SubmissionInstructions tells the learner what to do after a sealed drill, whose grade only the teacher sees.
func (s *Session) SubmissionInstructions() string {
	if s.options.ExamName != "" && s.Drill.SavedPath != "" {
		return examDrillSavedMessage
	}
	return s.DrillFile().SubmissionInstructions()
}

// examDrillSavedMessage is shown in the browser after each drill of an exam. The exam page offers a single file for all its
// drills.
const examDrillSavedMessage = "Your commands are saved for the exam. Go back to the exam for the next drill, or to hand in your work."

// FinishDrill closes the drill's prompt and advances until the drill is graded.
func (s *Session) FinishDrill() {
	s.invalidateForecast()
	s.waitForCommand(nil)
	if !s.Drill.Ended {
		s.closeDrillPrompt()
	}
	s.Advance(unboundedPhaseDuration, func() bool { return s.Drill.Result != nil })
}
