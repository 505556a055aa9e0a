package interactive

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/sim/shell"
)

// clientOptions holds the options that ksim serve and ksim test have in common.
type clientOptions struct {
	cli.SessionOptions
	Speed cli.Speed
	Save  cli.OutputFile
}

// listen starts a session and opens its ports. The kubeconfig is written to folder, or to a temporary one if that is
// empty.
func (o *clientOptions) listen(s *cli.Streams, word, folder string,
	checkExpectations bool) (*session.Session, *serve.Server, error) {
	in, err := o.LoadForClients(word, o.Speed > 0)
	if err != nil {
		return nil, nil, err
	}
	if err := o.Save.Check([]cli.Input{in}); err != nil {
		return nil, nil, err
	}
	s.WarnAboutOmitted(in.Scenario)
	s.WarnAboutSettings(in.Scenario)
	in.Moment.NonInteractive = true
	in.Moment.DiscardHistory = true
	in.Moment.CheckExpectations = checkExpectations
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
		s.Note("warning: at --speed %g the cluster's clocks run ahead of yours. %s", o.Speed, cockpit.TooFastWarning)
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
		s.Note("saved with the digest %s; to replay it: %s", f.Digest(), f.ReplayCommand(o.Save.Path))
	}
	return nil
}

// Serve holds the options of `ksim serve`.
type Serve struct {
	clientOptions
	Dir string
}

// Do serves a cluster until the user presses Ctrl-C or types exit.
func (o *Serve) Do(s *cli.Streams, args []string) error {
	f, server, err := o.listen(s, scenarioOr(args, "sandbox"), o.Dir, false)
	if err != nil {
		return err
	}
	defer f.Close()
	defer server.Close()
	pressed, release := s.Interrupts.Claim()
	defer release()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM, syscall.SIGHUP)

	s.Note("%s\nThe cluster is ready. In another terminal, type:", story.DescribeCluster(f.Scenario.Spec))
	fmt.Fprintln(s.Out, strings.Join(server.ClientConfig.ExportLines(), "\n"))
	s.Note("\nHere you can type commands of the simulation, such as: fault crash %s. exit or Ctrl-C ends it.",
		f.Scenario.Spec.FirstControlPlane())
	if drill.IsDrill(f.Scenario) {
		s.Note("%s is a drill, but here only its steps happen. ksim drill has its task, its hints and its grade.",
			f.Scenario.Name)
	}
	screen := &transcript{streams: s, session: f}
	f.Terminal = &shell.LiveIO{Stdout: screen, Stderr: screen}
	typed, used := make(chan string), false
	go readCommands(ctx, s, typed)
	server.Run(ctx, float64(o.Speed), func() {
		screen.announce()
		switch {
		// only the user's exit stops the cluster, not one in a step
		case pressed() || len(ended) > 0, used && f.PromptClosed() && !f.Busy():
			stop()
		case !f.Busy():
			used = false
			select {
			case command := <-typed:
				f.TypeAlongsideSteps(command)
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

// transcript prints each step and typed command of a session, followed by its output.
type transcript struct {
	streams   *cli.Streams
	session   *session.Session
	announced int  // number of steps shown so far
	closed    bool // set during shutdown, when command output is discarded
}

// announce prints the steps that have started since the last call.
func (t *transcript) announce() {
	for _, step := range t.session.StartedSteps(t.announced) {
		t.streams.Note("%s $ %s", scenario.FormatClock(step.T), story.FirstLine(step.Command))
		t.announced++
	}
}

func (t *transcript) Write(text []byte) (int, error) {
	if t.closed {
		return len(text), nil
	}
	t.announce()
	return t.streams.Err.Write(text)
}

// readCommands reads shell commands from standard input and sends them on typed, until the input ends.
func readCommands(ctx context.Context, s *cli.Streams, typed chan<- string) {
	cli.ReadInBackground()
	for lines, partial, more := bufio.NewReader(s.In), "", true; more && ctx.Err() == nil; {
		line, err := lines.ReadString('\n')
		if s.InTerm && errors.Is(err, syscall.EIO) { // ksim is a background job; retry until the user types fg
			time.Sleep(200 * time.Millisecond)
			continue
		}
		var commands []string
		commands, partial = shell.SplitCommands(partial + strings.TrimRight(line, "\r\n") + "\n")
		more = err == nil
		// pass on the incomplete command, so that the shell reports the syntax error
		if !more && strings.TrimSpace(partial) != "" {
			commands = append(commands, partial)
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
