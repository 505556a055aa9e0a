package interactive

import (
	"fmt"
	"os/signal"
	"syscall"

	"ksim/internal/live/session"
	"ksim/internal/report/debrief"
	"ksim/internal/report/story"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/prompt"
)

// DrillOptions holds the options of `ksim drill`.
type DrillOptions struct {
	sessionOptions
	cli.StrictOption
	RandomOptions
	ReplayFile string // a file to replay instead of prompting the user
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
	s.WarnAboutSettings(in.Scenario)
	if in.IsHiddenFromLearner() && o.ReplayFile != "" {
		return fmt.Errorf("--session: %s is sealed for learners; replay the session with the teacher's file", in.Word)
	}
	typed, err := o.readSession(s, o.ReplayFile, in)
	if err != nil {
		return err
	}
	shown := o.interactiveStreams(s)
	f, release, err := o.runPrompt(s, shown, in, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	if o.ReplayFile == "" {
		f.SaveDrill()
	}
	release()
	if in.IsHiddenFromLearner() {
		fmt.Fprintln(shown.Out, f.SubmissionInstructions())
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

// interactiveStreams returns the streams for interacting with the learner. They use standard error if standard output is
// machine-readable.
func (o *DrillOptions) interactiveStreams(s *cli.Streams) *cli.Streams {
	shown := *s
	if o.Output != "text" {
		shown.Out, shown.OutIsTerminal = s.Err, s.ErrIsTerminal
	}
	return &shown
}

// runPrompt prints a drill's task and runs the learner's commands, taken from typed, or from the terminal if that is
// nil. The caller must close the session, and call release once the commands are saved.
func (o *DrillOptions) runPrompt(s, shown *cli.Streams, in cli.ScenarioInput, typed *drill.SavedSession) (f *session.Session,
	release func(), err error) {
	in.Moment.DrillSubcommand = "drill"
	f, err = o.open(in, typed)
	if err != nil {
		return nil, nil, err
	}
	defer saveOnPanic(s, f)
	story.WriteDrillTask(shown.Out, f.Report(), f.Drill.Played.Task, shown.Style("auto"))
	if wrong := f.Drill.InitialStateProblem; wrong != "" {
		s.PrintNote("warning: this drill does not start as it should: %s", wrong)
	}
	p := &prompt.Prompt{Streams: shown, Session: f}
	if typed != nil {
		p.RunScript(typed.RecordedCommands())
		return f, func() {}, nil
	}

	// Neither Ctrl-C nor closing the terminal may terminate ksim before the commands are saved.
	_, release = s.Interrupts.Capture()
	signal.Ignore(syscall.SIGHUP)
	s.PrintNote("Time passes only while a command runs. Also: task, status, hint, done, help.\n")
	if err := p.RunInteractive(); err != nil {
		release()
		f.Close()
		return nil, nil, err
	}
	return f, release, nil
}
