package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	utilruntime "k8s.io/apimachinery/pkg/util/runtime"

	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/sim/shell"
)

// The commands in this file open a cluster to real programs: ksim serve and ksim test.

// Kubernetes' libraries would log some malformed objects of clients to the terminal, and so into the cockpit.
func init() { utilruntime.ErrorHandlers = nil }

// clientOptions are the flags that both commands have.
type clientOptions struct {
	cli.Driver
	Speed cli.Speed
	Save  cli.File
}

// listen starts a session and opens its ports. The kubeconfig is written to folder, or to a temporary one if that is
// empty.
func (o *clientOptions) listen(s *cli.Streams, word, folder string) (*session.Session, *serve.Server, error) {
	in, err := o.Live(word, o.Speed > 0)
	if err != nil {
		return nil, nil, err
	}
	if err := o.Save.Check([]cli.Input{in}); err != nil {
		return nil, nil, err
	}
	s.WarnOfLeftOut(in.Scenario)
	s.WarnOfSettings(in.Scenario)
	in.Moment.Script = true
	in.Moment.Untold = true
	in.Moment.Judged = s.Command.Name() == "test"
	f, err := o.Open(in)
	if err != nil {
		return nil, nil, err
	}
	server, err := serve.Listen(f, folder)
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	if o.Speed > 1 {
		s.Note("warning: at --speed %g the cluster's clocks run ahead of yours. %s", o.Speed, cockpit.TooFast)
	}
	return f, server, nil
}

// save writes the session to the file of --save, if there is one.
func (o *clientOptions) save(s *cli.Streams, f *session.Session) error {
	if o.Save.Path != "" {
		err := f.SaveOver(o.Save.Path)
		if err != nil {
			return fmt.Errorf("--save: %v", err)
		}
		s.Note("saved with the digest %s; to replay it: %s", f.Digest(), f.Replay(o.Save.Path))
	}
	return nil
}

// listen shows a session on the screen while real clients use it.
func (o *playOptions) listen(s *cli.Streams, word string) error {
	if o.Print || o.Student != "" {
		return errors.New("--listen cannot be combined with --print or --student")
	}
	in, err := o.Live(word, true)
	if err != nil {
		return err
	}
	f, err := o.Open(in)
	if err != nil {
		return err
	}
	defer f.Close()
	server, err := serve.Listen(f, o.Dir)
	if err != nil {
		return err
	}
	defer server.Close()
	server.Patient = true
	clients := &cockpit.Clients{Serve: server.Run, Lines: server.Folder.ShortLines()}
	return onScreen(s, f, &cockpit.Reader{Clients: clients})
}

type serveOptions struct {
	clientOptions
	Dir string
}

// Do serves a cluster until Ctrl-C or exit.
func (o *serveOptions) Do(s *cli.Streams, args []string) error {
	f, server, err := o.listen(s, scenarioOr(args, "sandbox"), o.Dir)
	if err != nil {
		return err
	}
	defer f.Close()
	defer server.Close()
	pressed, release := s.Keys.Take()
	defer release()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM, syscall.SIGHUP)

	s.Note("%s\nThe cluster is ready. In another terminal, type:", story.Describe(f.Scenario.Spec))
	fmt.Fprintln(s.Out, strings.Join(server.Folder.Lines(), "\n"))
	s.Note("\nHere you can type commands of the simulation, such as: fault crash %s. exit or Ctrl-C ends it.",
		f.Scenario.Spec.FirstControlPlane())
	if drill.Is(f.Scenario) {
		s.Note("%s is a drill, but here only its steps happen. ksim drill has its task, its hints and its grade.",
			f.Scenario.Name)
	}
	screen := &transcript{streams: s, session: f}
	f.Terminal = &shell.Live{Stdout: screen, Stderr: screen}
	typed, used := make(chan string), false
	go readCommands(ctx, s, typed)
	server.Run(ctx, float64(o.Speed), func() {
		switch screen.announce(); {
		case pressed() || len(ended) > 0, used && f.Over() && !f.Busy(): // a step's exit does not end the cluster
			stop()
		case !f.Busy():
			used = false
			select {
			case command := <-typed:
				f.TypeBeside(command)
				used = true
			default:
			}
		}
	})
	screen.closed = true
	if err := o.save(s, f); err != nil {
		return err
	}
	if err := server.Expired(); err != nil {
		return cli.StatusErrorf(cli.ExitFailed, "%v", err)
	}
	return nil
}

// transcript shows each step and typed command of a session, and below it what the command prints.
type transcript struct {
	streams *cli.Streams
	session *session.Session
	told    int  // steps
	closed  bool // what commands print while the cluster is taken apart is not shown
}

// announce shows the steps that have begun since the last call.
func (t *transcript) announce() {
	for _, step := range t.session.Begun(t.told) {
		t.streams.Note("%s $ %s", scenario.Clock(step.T), story.FirstLine(step.Command))
		t.told++
	}
}

func (t *transcript) Write(text []byte) (int, error) {
	if t.closed {
		return len(text), nil
	}
	t.announce()
	return t.streams.Err.Write(text)
}

// readCommands reads commands of the simulation until the input ends.
func readCommands(ctx context.Context, s *cli.Streams, typed chan<- string) {
	cli.ReadInBackground()
	for lines, begun, more := bufio.NewReader(s.In), "", true; more && ctx.Err() == nil; {
		line, err := lines.ReadString('\n')
		if s.InTerm && errors.Is(err, syscall.EIO) { // ksim is a background job, until the user types fg
			time.Sleep(200 * time.Millisecond)
			continue
		}
		var commands []string
		commands, begun = shell.Commands(begun + strings.TrimRight(line, "\r\n") + "\n")
		if more = err == nil; !more && strings.TrimSpace(begun) != "" { // the shell says what is missing
			commands = append(commands, begun)
		}
		for _, command := range commands {
			select {
			case typed <- command:
			case <-ctx.Done():
				return
			}
		}
	}
}

type testOptions struct{ clientOptions }

// Do runs a command against a fresh cluster, and then judges the scenario.
func (o *testOptions) Do(s *cli.Streams, args []string) error {
	dash := s.Command.ArgsLenAtDash()
	if dash < 0 || dash > 1 || dash == len(args) {
		return errors.New(
			"ksim test wants at most one scenario, then --, then a command: ksim test node-failure -- go test ./...")
	}
	command := exec.Command(args[dash], args[dash+1:]...)
	if command.Err != nil {
		return fmt.Errorf("%s: no such program is on the PATH", args[dash])
	}
	f, server, err := o.listen(s, scenarioOr(args[:dash], "sandbox"), "")
	if err != nil {
		return err
	}
	defer f.Close()
	defer server.Close()
	command.Stdin, command.Stdout, command.Stderr = s.In, cli.Exact(s.Out, false), cli.Exact(s.Err, false)
	if s.Stdout != nil { // a pipe would hide the terminal, and keep ksim waiting for children that the command leaves
		command.Stdout = os.Stdout
	}
	command.Env = append(os.Environ(), server.Folder.ForTests()...)
	_, release := s.Keys.Take() // Ctrl-C ends the command, and ksim ends with it
	defer release()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP)
	if !s.InTerm { // a terminal sends Ctrl-C to the command, too, and many programs skip their cleanup at a second one
		signal.Notify(signals, os.Interrupt)
	}
	if err := command.Start(); err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		err = command.Wait()
		stop()
	}()
	go func() {
		for sent := range signals {
			_ = command.Process.Signal(sent) // it may have ended already
		}
	}()
	server.Run(ctx, float64(o.Speed), nil)
	server.Deliver()
	if expired := server.Expired(); expired != nil {
		s.Note("warning: %v", expired)
		server.Close() // or the command would wait for its answers for ever
	}
	<-ctx.Done()
	if err := o.save(s, f); err != nil {
		return err
	}
	signal.Stop(signals)
	release() // from here on, a signal ends ksim
	var failed *exec.ExitError
	if errors.As(err, &failed) {
		return cli.ExitStatus(statusOf(failed))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	if left := f.Coming(); len(left) > 0 {
		s.Note("warning: the command ended at %s, before the step %q began", scenario.Clock(f.Now()), left[0].Name)
	}
	if !f.Scenario.Judged() {
		s.Note("note: the scenario's expectations are for its own settings; --expect judges them all the same")
	}
	result := f.Conclude()
	for _, e := range result.Expectations {
		s.Note("%-4s  %s", e.Verdict, strings.TrimSuffix(e.Name+": "+e.Evidence(), ": "))
	}
	if result.Verdict == runner.Fail {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return nil
}

// statusOf returns the exit status of a command as a shell reports it. After a signal, that is 128 plus the signal's
// number.
func statusOf(failed *exec.ExitError) int {
	if status, known := failed.Sys().(syscall.WaitStatus); known && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return failed.ExitCode()
}
