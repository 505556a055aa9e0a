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

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario/source"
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

// readText reads a file that was named on the command line, and returns its name for messages; "" and "-" mean standard
// input.
func readText(s *cli.Streams, file string) (name string, text []byte) {
	var err error
	if file == "" || file == "-" {
		file = cli.StandardInput
		text, err = files.Text(s.In, source.MaxBytes)
	} else {
		text, err = files.Read(file, source.MaxBytes)
	}
	cli.Refuse(err != nil, "%s: %s", file, files.Reason(err))
	return file, text
}

type shellOptions struct {
	driveOptions
	At               *time.Duration // nil: the scenario's start
	Transcript, Save cli.File
}

// Do opens the prompt of a cluster, or runs a script there.
func (o *shellOptions) Do(s *cli.Streams, args []string) {
	in := o.Load(append(args, "sandbox")[0])[0]
	o.Save.Check([]cli.Input{in})
	o.Transcript.Check([]cli.Input{in})
	s.WarnOfLeftOut(in.Scenario)
	s.WarnOfSettings(in.Scenario)
	typed := o.readSession(s, "", in)
	in.Moment.Script, in.Moment.At = typed != nil, ptr.Deref(o.At, in.Moment.At)
	f := o.Open(asTyped(in, typed))
	defer f.Close()
	p := &prompt.Prompt{Streams: s, Session: f}
	if o.Transcript.Path != "" {
		file, err := os.Create(o.Transcript.Path)
		cli.Refuse(err != nil, "--transcript: %v", err)
		defer file.Close()
		p.Transcript = file
	}
	status := 0
	if typed == nil {
		s.Note("%s", story.Describe(in.Spec))
		s.Note("The cluster is ready. Type help for what to try first; Ctrl-D leaves.")
		p.Talk()
	} else {
		status = p.Play(typed.Lines())
	}
	if o.Save.Path != "" {
		err := f.SaveOver(o.Save.Path)
		cli.Refuse(err != nil, "--save: %v", err)
		if in.Dump != nil { // it needs other files, too
			s.Note("saved; to replay it: %s", f.Replay(o.Save.Path))
		}
	}
	cli.Exit(status, "")
}

type drillOptions struct {
	driveOptions
	Session string // a file
}

// Do has a person type at the prompt of a drill, or plays what a file has, or standard input.
func (o *drillOptions) Do(s *cli.Streams, args []string) {
	o.Learner, o.AsWritten = true, true
	if exam := cli.ExamOf(args[0], true); exam != nil {
		o.sit(s, exam)
		return
	}
	in := o.LoadWhole(s, args...)[0]
	in.MustBeDrill()
	s.WarnOfSettings(in.Scenario)
	cli.Refuse(in.Sealed() && o.Session != "",
		"--session: %s is sealed for learners; play the session with the teacher's file", in.Word)
	typed := o.readSession(s, o.Session, in)
	shown := o.shown(s)
	f, release := o.begin(s, shown, in, typed)
	defer f.Close()
	if o.Session == "" {
		f.Keep()
	}
	release()
	if in.Sealed() {
		fmt.Fprintln(shown.Out, f.HandIn())
		return
	}
	f.Examine()
	f.Tell(shown.Out, shown.Style("auto"))
	if o.Output == "json" {
		cli.WriteJSON(s.Out, f.Drill.Result)
	}
	cli.Verdict(f.Drill.Result.Passed)
}

// shown returns where what is typed and said goes: it is no answer for a program.
func (o *drillOptions) shown(s *cli.Streams) *cli.Streams {
	shown := *s
	if o.Output != "text" {
		shown.Out, shown.OutTerm = s.Err, s.ErrTerm
	}
	return &shown
}

// begin tells the task of a drill, and has a person type until it is over, or plays what was typed, if that is known.
// Call release when what was typed is kept.
func (o *drillOptions) begin(s, shown *cli.Streams, in cli.Input, typed *drill.Session) (f *session.Session,
	release func()) {
	in.Moment.Drill = "drill"
	f = o.Open(asTyped(in, typed))
	story.Task(shown.Out, f.Report(), f.Drill.Played.Task, shown.Style("auto"))
	if wrong := f.Drill.Wrong; wrong != "" {
		s.Note("warning: this drill does not start as it should: %s", wrong)
	}
	p := &prompt.Prompt{Streams: shown, Session: f}
	release = func() {}
	if typed == nil { // neither Ctrl-C nor a terminal that is closed ends the program before what was typed is kept
		_, release = s.Keys.Take()
		signal.Ignore(syscall.SIGHUP)
		s.Note("Time passes only while a command runs. Also: task, status, hint, done, help.\n")
		p.Talk()
	} else {
		p.Play(typed.Lines())
	}
	return f, release
}

// readSession reads what is typed from a file, or from standard input; nil: a person types. It is played with the seed
// and the student of that file, unless others are asked for.
func (o *driveOptions) readSession(s *cli.Streams, from string, in cli.Input) *drill.Session {
	if from == "" && s.InTerm && s.OutTerm {
		return nil
	}
	name, text := readText(s, from)
	typed := cli.Got(drill.Read(name, text))
	err := typed.For(in.Scenario)
	cli.Refuse(err != nil, "%s: %v", name, err)
	if other := typed.OtherKsim(session.SavedBy()); other != "" {
		s.Note("warning: %s was %s", name, session.Differs(other))
	}
	if o.Seed == nil && in.Moment.OwnSeed == nil && o.Student == "" {
		o.Seed, o.Student = typed.Seed, typed.Student
	}
	return typed
}

// asTyped returns the input in the Kubernetes release in which a session was typed, unless it names its own.
func asTyped(in cli.Input, typed *drill.Session) cli.Input {
	if typed != nil && !in.Sealed() {
		scenario, err := typed.InItsRelease(in.Scenario)
		cli.Refuse(err != nil, "%s cannot be played in the release of this session: %v", in.Word, err)
		in.Scenario = scenario
	}
	return in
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
func (o *playOptions) Do(s *cli.Streams, args []string) {
	o.Print = o.Print || o.Size != screenSize || o.Output != "text" // which make no sense without it
	// chosen: on a smaller screen the top line says nothing, and no terminal is larger
	const minWidth, minHeight, maxWidth, maxHeight = 40, 10, 500, 200
	var width, height int
	_, err := fmt.Sscanf(o.Size, "%dx%d", &width, &height)
	cli.Refuse(err != nil || width < minWidth || width > maxWidth || height < minHeight || height > maxHeight,
		"--size: %q, want COLUMNSxLINES from %dx%d to %dx%d, such as 80x24", o.Size, minWidth, minHeight, maxWidth,
		maxHeight)
	cli.Refuse(!o.Print && (!s.InTerm || !s.OutTerm),
		"ksim play needs a terminal. Without one, --print prints a screen, and ksim shell runs a script.")
	word := append(args, "playground")[0]
	if o.Listen || o.Dir != "" {
		o.listen(s, word)
		return
	}
	f := o.Play(word)
	defer f.Close()
	s.WarnOfLeftOut(f.Scenario)
	s.WarnOfSettings(f.Scenario)
	if o.Print && o.Output == "json" {
		cli.WriteJSON(s.Out, cockpit.Summarize(f))
		return
	} else if o.Print {
		fmt.Fprint(s.Out, cockpit.Print(f, width, height))
		return
	}
	defer noteUnfinished(s, f)
	onScreen(s, f, cockpit.ReaderOf(f, true))
}

// onScreen shows a session on the terminal until its reader quits.
func onScreen(s *cli.Streams, f *session.Session, reader *cockpit.Reader) {
	screen, err := tcell.NewScreen()
	cli.Refuse(err != nil, "ksim cannot draw on this terminal (TERM=%s): %v. TERM=xterm fits most terminals.",
		s.Getenv("TERM"), err)
	reader.Past = prompt.History()
	_, release := s.Keys.Take() // the terminal is restored before ksim ends
	err = cockpit.Fly(f, screen, reader)
	release()
	prompt.SaveHistory(reader.Past)
	if errors.Is(err, cockpit.ErrInterrupted) {
		cli.Exit(cli.ExitInterrupted, "%v", err)
	}
	cli.Must(err)
}

// noteUnfinished saves what was typed in a drill that is not done, and says so.
func noteUnfinished(s *cli.Streams, f *session.Session) {
	if d := f.Drill; d != nil && !d.Over && len(f.Acts) > 0 {
		if file := f.Keep(); file != "" {
			s.Note("You have not typed done. To grade what you typed so far:  %s", f.Replay(file))
		}
	}
}
