package interactive

import (
	"fmt"

	"ksim/internal/live/session"
	"ksim/internal/report/debrief"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/prompt"
)

// DrillOptions holds the options of `ksim drill`.
type DrillOptions struct {
	sessionOptions
	cli.StrictOption
	RandomIncidentOptions
	ReplayFile      string // a file to replay instead of prompting the user
	StartNewAttempt bool   // begin a new attempt even if an unfinished one could be resumed
	// Color is the value of --color, for the debriefs of a mock exam; "" means "auto".
	Color cli.EnumFlagValue
}

// Do runs a drill or an exam and grades it. The commands come from the terminal, a file or standard input.
func (o *DrillOptions) Do(s *cli.Streams, args []string) error {
	word, err := o.drillArgument(s, args)
	if err != nil {
		return err
	}
	args = []string{word}
	o.AllowSealedDrills, o.KeepAllSections = true, true
	exam, err := cli.LoadExam(args[0], true)
	if err != nil {
		return err
	}
	if exam != nil {
		return o.runExam(s, exam)
	}
	loaded, err := o.LoadIgnoringTime(s, args...)
	if err != nil {
		return err
	}
	in := loaded[0]
	if err := in.CheckDrill(); err != nil {
		return err
	}
	s.WarnAboutScenario(in.Scenario)
	if in.IsHiddenFromLearner() && o.ReplayFile != "" {
		return fmt.Errorf("--session: %s is sealed for learners; replay the session with the teacher's file", in.Word)
	}
	typed, err := o.readSession(s, o.ReplayFile, in)
	if err != nil {
		return err
	}
	shown := o.interactiveStreams(s)
	f, err := o.openDrill(in, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	defer saveOnPanic(s, f)
	if err := o.runLearnerCommands(shown, f, typed); err != nil {
		return err
	}
	if in.IsHiddenFromLearner() {
		fmt.Fprintln(shown.Out, f.SubmissionInstructions())
		o.noteMissingGrade(s)
		return nil
	}
	f.FinishDrill()
	f.PrintDrillResult(shown.Out, shown.Style("auto"))
	if o.Output == "json" {
		if err := cli.WriteJSON(s.Out, debrief.GradedDrill{Result: f.Drill.Result, Debrief: f.Drill.Debrief()}); err != nil {
			return err
		}
	}
	if !f.Drill.Result.Passed {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return o.CheckNotices(f.Drill.Result.Unmodeled)
}

// noteMissingGrade tells the user that a sealed copy has no grade to print, if -o asks for a format other than text.
func (o *DrillOptions) noteMissingGrade(s *cli.Streams) {
	if o.Output != "text" {
		s.PrintNote("-o %s prints nothing, because a sealed copy is graded by the instructor.\n", o.Output)
	}
}

// interactiveStreams returns the streams for interacting with the learner. They use standard error if standard output is
// machine-readable.
func (o *DrillOptions) interactiveStreams(s *cli.Streams) *cli.Streams {
	shown := *s
	if o.Output != "text" {
		shown.Out, shown.OutIsTerminal = s.Err, s.ErrIsTerminal
	}
	return &shown
}

// openDrill runs a drill up to its prompt. typed is the script that will run there, or nil.
func (o *DrillOptions) openDrill(in cli.ScenarioInput, typed *drill.SavedSession) (*session.Session, error) {
	in.ParsedArg.DrillSubcommand = "drill"
	return o.open(in, typed)
}

// runLearnerCommands prints a drill's task, and runs and saves the learner's commands. They come from typed, or from the
// terminal if that is nil. Only at a terminal is an unfinished session resumed: a script always starts afresh.
func (o *DrillOptions) runLearnerCommands(s *cli.Streams, f *session.Session, typed *drill.SavedSession) error {
	if typed != nil {
		printTask(s, f)
		runScript(s, f, typed)
		if o.ReplayFile == "" {
			f.SaveDrill()
			printMessages(s, f)
		}
		return nil
	}
	found, err := findUnfinishedSession(s, f.DrillFile(), o.StartNewAttempt, freshHint)
	if err != nil {
		return err
	}
	printTask(s, f)
	drillChanged := false
	if found.Session != nil {
		s.PrintNote("Resuming your session from %s. %s", printable.ShellQuote(found.From), freshHint)
		drillChanged = f.ResumeDrill(found.Session)
	}
	f.KeepJournal(func() { f.SaveDrill() })
	if f.PromptClosed() { // The drill has changed since the session was saved, and the replayed commands now end it.
		f.SaveDrill()
	}
	return runAtTerminal(&prompt.Prompt{Streams: s, Session: f}, drillChanged)
}

// printTask prints the task of a drill that has just been opened.
func printTask(s *cli.Streams, f *session.Session) {
	story.WriteDrillTask(s.Out, f.Report(), f.Drill.Attempt.Task, s.Style("auto"))
	if wrong := f.Drill.InitialStateProblem; wrong != "" {
		s.PrintNote("warning: this drill does not start as it should: %s", wrong)
	}
}

// runScript runs a script at a drill's prompt, and ends the drill.
func runScript(s *cli.Streams, f *session.Session, typed *drill.SavedSession) {
	if f.Drill.Attempt.DiffersFromThatOf(typed) {
		s.PrintNote("warning: this session was saved with another setup, task, time limit or parameters, so its commands may have other effects")
	}
	(&prompt.Prompt{Streams: s, Session: f}).RunScript(typed.RecordedCommands())
}

// runAtTerminal prompts for the commands of a drill until it is over. It fails if the terminal is closed before that.
func runAtTerminal(p *prompt.Prompt, drillChanged bool) error {
	s, f := p.Streams, p.Session
	if drillChanged {
		s.PrintNote("%s", drillChangedWarning)
	}
	printTypedSoFar(s, f)
	s.PrintNote("Time passes only while a command runs. Also: %s.\n", f.Drill.Attempt.BuiltinCommandList())
	return p.RunInteractive()
}
