package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/gdamore/tcell/v2"
	"k8s.io/utils/ptr"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/internal/ui/prompt"
)

// The commands in this file have somebody drive a session: at a prompt (shell, drill) or on the screen (play).

// driveOptions is what they are asked.
type driveOptions struct {
	cli.Driver
	Output cli.Choice
}

// scenarioOr returns the first argument, or the fallback if there are no arguments.
func scenarioOr(args []string, fallback string) string {
	if len(args) == 0 {
		return fallback
	}
	return args[0]
}

// open starts a session. If typed is not nil and the scenario is not sealed, the cluster has the Kubernetes release in
// which those commands were typed, unless the scenario names its own.
func (o *driveOptions) open(in cli.Input, typed *drill.Session) (*session.Session, error) {
	if typed != nil && !in.Sealed() {
		inRelease, err := typed.InItsRelease(in.Scenario)
		if err != nil {
			return nil, fmt.Errorf("%s cannot be played in the release of this session: %v", in.Word, err)
		}
		in.Scenario = inRelease
	}
	return o.Open(in)
}

type shellOptions struct {
	driveOptions
	At               *time.Duration // nil: the scenario's start
	Transcript, Save cli.File
}

// Do opens the prompt of a cluster, or runs a script there.
func (o *shellOptions) Do(s *cli.Streams, args []string) error {
	in, err := o.LoadOne(scenarioOr(args, "sandbox"))
	if err != nil {
		return err
	}
	if err := o.Save.Check([]cli.Input{in}); err != nil {
		return err
	}
	if err := o.Transcript.Check([]cli.Input{in}); err != nil {
		return err
	}
	s.WarnOfLeftOut(in.Scenario)
	s.WarnOfSettings(in.Scenario)
	typed, err := o.readSession(s, "", in)
	if err != nil {
		return err
	}
	in.Moment.Script = typed != nil
	in.Moment.At = ptr.Deref(o.At, in.Moment.At)
	f, err := o.open(in, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	p := &prompt.Prompt{Streams: s, Session: f}
	if o.Transcript.Path != "" {
		file, err := os.Create(o.Transcript.Path)
		if err != nil {
			return fmt.Errorf("--transcript: %v", err)
		}
		defer file.Close()
		p.Transcript = file
	}
	status := 0
	if typed == nil {
		s.Note("%s", story.Describe(in.Spec))
		s.Note("The cluster is ready. Type help for what to try first; Ctrl-D leaves.")
		if err := p.Talk(); err != nil {
			return err
		}
	} else {
		status = p.Play(typed.Lines())
	}
	if o.Save.Path != "" {
		err := f.SaveOver(o.Save.Path)
		if err != nil {
			return fmt.Errorf("--save: %v", err)
		}
		if in.Dump != nil { // it needs other files, too
			s.Note("saved; to replay it: %s", f.Replay(o.Save.Path))
		}
	}
	if status != cli.ExitOK {
		return cli.ExitStatus(status)
	}
	return nil
}

type drillOptions struct {
	driveOptions
	Session string // a file
}

// Do has a person type at the prompt of a drill, or plays what a file has, or standard input.
func (o *drillOptions) Do(s *cli.Streams, args []string) error {
	o.Learner, o.AsWritten = true, true
	exam, err := cli.ExamOf(args[0], true)
	if err != nil {
		return err
	}
	if exam != nil {
		return o.sit(s, exam)
	}
	loaded, err := o.LoadWhole(s, args...)
	if err != nil {
		return err
	}
	in := loaded[0]
	if err := in.CheckDrill(); err != nil {
		return err
	}
	s.WarnOfSettings(in.Scenario)
	if in.Sealed() && o.Session != "" {
		return fmt.Errorf("--session: %s is sealed for learners; play the session with the teacher's file", in.Word)
	}
	typed, err := o.readSession(s, o.Session, in)
	if err != nil {
		return err
	}
	shown := o.shown(s)
	f, release, err := o.begin(s, shown, in, typed)
	if err != nil {
		return err
	}
	defer f.Close()
	if o.Session == "" {
		f.Keep()
	}
	release()
	if in.Sealed() {
		fmt.Fprintln(shown.Out, f.HandIn())
		return nil
	}
	f.Examine()
	f.Tell(shown.Out, shown.Style("auto"))
	if o.Output == "json" {
		if err := cli.WriteJSON(s.Out, f.Drill.Result); err != nil {
			return err
		}
	}
	if !f.Drill.Result.Passed {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// shown returns the streams for the dialogue with the learner. It goes to standard error if standard output is for a
// program.
func (o *drillOptions) shown(s *cli.Streams) *cli.Streams {
	shown := *s
	if o.Output != "text" {
		shown.Out, shown.OutTerm = s.Err, s.ErrTerm
	}
	return &shown
}

// begin prints the task of a drill and runs the learner's commands: those in typed, or from the terminal if that is
// nil. The caller must close the session, and call release once the commands are saved.
func (o *drillOptions) begin(s, shown *cli.Streams, in cli.Input, typed *drill.Session) (f *session.Session,
	release func(), err error) {
	in.Moment.Drill = "drill"
	f, err = o.open(in, typed)
	if err != nil {
		return nil, nil, err
	}
	story.Task(shown.Out, f.Report(), f.Drill.Played.Task, shown.Style("auto"))
	if wrong := f.Drill.Wrong; wrong != "" {
		s.Note("warning: this drill does not start as it should: %s", wrong)
	}
	p := &prompt.Prompt{Streams: shown, Session: f}
	if typed != nil {
		p.Play(typed.Lines())
		return f, func() {}, nil
	}

	// Neither Ctrl-C nor closing the terminal may end the program before the commands are saved.
	_, release = s.Keys.Take()
	signal.Ignore(syscall.SIGHUP)
	s.Note("Time passes only while a command runs. Also: task, status, hint, done, help.\n")
	if err := p.Talk(); err != nil {
		release()
		f.Close()
		return nil, nil, err
	}
	return f, release, nil
}

// readSession reads commands from a file or from standard input. It returns nil if the user types them at a terminal.
// The file's seed and student apply unless the command line names others.
func (o *driveOptions) readSession(s *cli.Streams, from string, in cli.Input) (*drill.Session, error) {
	if from == "" && s.InTerm && s.OutTerm {
		return nil, nil
	}
	name, text, err := s.ReadText(from)
	if err != nil {
		return nil, err
	}
	typed, err := drill.Read(name, text)
	if err != nil {
		return nil, err
	}
	err = typed.For(in.Scenario)
	if err != nil {
		return nil, fmt.Errorf("%s: %v", name, err)
	}
	if other := typed.OtherKsim(session.SavedBy()); other != "" {
		s.Note("warning: %s was %s", name, session.Differs(other))
	}
	if o.Seed == nil && in.Moment.OwnSeed == nil && o.Student == "" {
		o.Seed, o.Student = typed.Seed, typed.Student
	}
	return typed, nil
}

type playOptions struct {
	driveOptions
	Print  bool   // one screen, without a terminal
	Size   string // of that screen
	Listen bool   // for real clients
	Dir    string // for their kubeconfig
}

// screenSize is the size that is printed if no other is asked for.
const screenSize = "80x24"

// Do shows the cluster on the screen.
func (o *playOptions) Do(s *cli.Streams, args []string) error {
	o.Print = o.Print || o.Size != screenSize || o.Output != "text" // which make no sense without it
	// chosen: on a smaller screen the top line says nothing, and no terminal is larger
	const minWidth, minHeight, maxWidth, maxHeight = 40, 10, 500, 200
	var width, height int
	_, err := fmt.Sscanf(o.Size, "%dx%d", &width, &height)
	if err != nil || width < minWidth || width > maxWidth || height < minHeight || height > maxHeight {
		return fmt.Errorf("--size: %q, want COLUMNSxLINES from %dx%d to %dx%d, such as 80x24",
			o.Size, minWidth, minHeight, maxWidth,
			maxHeight)
	}
	if !o.Print && (!s.InTerm || !s.OutTerm) {
		return errors.New("ksim play needs a terminal. Without one, --print prints a screen, and ksim shell runs a script.")
	}
	word := scenarioOr(args, "playground")
	if o.Listen || o.Dir != "" {
		return o.listen(s, word)
	}
	f, err := o.Play(word)
	if err != nil {
		return err
	}
	defer f.Close()
	s.WarnOfLeftOut(f.Scenario)
	s.WarnOfSettings(f.Scenario)
	if o.Print && o.Output == "json" {
		return cli.WriteJSON(s.Out, cockpit.Summarize(f))
	}
	if o.Print {
		fmt.Fprint(s.Out, cockpit.Print(f, width, height))
		return nil
	}
	defer noteUnfinished(s, f)
	return onScreen(s, f, cockpit.ReaderOf(f, true))
}

// onScreen shows a session in the terminal UI until the user quits.
func onScreen(s *cli.Streams, f *session.Session, reader *cockpit.Reader) error {
	screen, err := tcell.NewScreen()
	if err != nil {
		return fmt.Errorf("ksim cannot draw on this terminal (TERM=%s): %v. TERM=xterm fits most terminals.",
			s.Getenv("TERM"), err)
	}
	reader.Past = prompt.History()
	_, release := s.Keys.Take() // the terminal is restored before ksim ends
	err = cockpit.Fly(f, screen, reader)
	release()
	prompt.SaveHistory(reader.Past)
	if errors.Is(err, cockpit.ErrInterrupted) {
		return cli.StatusErrorf(cli.ExitInterrupted, "%v", err)
	}
	return cli.InternalError(err)
}

// noteUnfinished saves what was typed in a drill that is not done, and says so.
func noteUnfinished(s *cli.Streams, f *session.Session) {
	if d := f.Drill; d != nil && !d.Over && len(f.Acts) > 0 {
		if file := f.Keep(); file != "" {
			s.Note("You have not typed done. To grade what you typed so far:  %s", f.Replay(file))
		}
	}
}
