package interactive

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"ksim/internal/host/files"
	"ksim/internal/live/serve"
	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/cockpit"
	"ksim/sim/shell"
)

// realClientOptions holds the options that ksim serve and ksim test have in common.
type realClientOptions struct {
	cli.SessionOptions
	SimulationSpeed cli.SpeedFlag
	SaveFile        cli.OutputFile
}

// listen starts a session and opens its ports. The kubeconfig is written to folder, or to a temporary one if that is
// empty.
func (o *realClientOptions) listen(s *cli.Streams, word, folder string,
	checkExpectations bool) (*session.Session, *serve.Server, error) {
	in, err := o.LoadForRealClients(word, o.SimulationSpeed > 0)
	if err != nil {
		return nil, nil, err
	}
	if err := o.SaveFile.CheckSafeToWrite([]cli.ScenarioInput{in}); err != nil {
		return nil, nil, err
	}
	if err := cmp.Or(o.SaveFile.CheckStdin(s), o.SaveFile.CheckReplacesNoYAML(scenario.IsSavedSession)); err != nil {
		return nil, nil, err
	}
	s.WarnAboutOmittedObjects(in.Scenario)
	s.WarnAboutScenario(in.Scenario)
	in.ParsedArg.NonInteractive = true
	in.ParsedArg.DiscardHistory = true
	in.ParsedArg.HasNoTimeline = true
	in.ParsedArg.CheckExpectations = checkExpectations
	f, err := o.Open(in)
	if err != nil {
		return nil, nil, err
	}
	server, err := serve.Listen(f, folder)
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	// Make sure that --save does not overwrite the clients' configuration files. Check only now that they exist, so that file system links to
	// them are detected too.
	if file := files.FindOverwrittenFile(o.SaveFile.Path, server.ClientConfig.Files); file != "" {
		server.Close()
		f.Close()
		return nil, nil, fmt.Errorf("--save: clients need %s, which must not be overwritten", file)
	}
	if o.SimulationSpeed > 1 {
		s.PrintNote("warning: at --speed %g the cluster's clocks run ahead of yours. %s", o.SimulationSpeed, cockpit.FasterThanRealTimeWarning)
	}
	return f, server, nil
}

// saveSession writes the session to the file of --save, if there is one.
func (o *realClientOptions) saveSession(s *cli.Streams, f *session.Session) error {
	saved, err := saveAtEnd(s, f, o.SaveFile.Path)
	if saved {
		s.PrintNote("saved with the digest %s; to replay it: %s", f.Digest(), f.ReplayCommand(o.SaveFile.Path))
		if len(f.Scenario.Expect) > 0 {
			s.PrintNote("note: the replay ends at %s, and does not check the scenario's expectations", scenario.FormatScenarioTime(f.Now()))
		}
	}
	return err
}

// ServeOptions holds the options of `ksim serve`.
type ServeOptions struct {
	realClientOptions
	KubeconfigDir string
}

// Do serves a cluster until the user presses Ctrl-C or types exit.
func (o *ServeOptions) Do(s *cli.Streams, args []string) error {
	f, server, err := o.listen(s, o.FirstArgOrDefault(args, "sandbox"), o.KubeconfigDir, false)
	if err != nil {
		return err
	}
	defer f.Close()
	defer server.Close()
	journal := keepScenarioJournal(s, f, "serve", o.SaveFile.Path)
	defer journal.close()
	pressed, release := s.Interrupts.Capture()
	defer release()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	ended := make(chan os.Signal, 1)
	signal.Notify(ended, syscall.SIGTERM, syscall.SIGHUP)

	s.PrintNote("%s\nThe cluster is ready. In another terminal, type:", story.DescribeCluster(f.Scenario.Spec))
	fmt.Fprintln(s.Out, strings.Join(server.ClientConfig.ExportLines(), "\n"))
	s.PrintNote("\nHere you can type simulator commands, such as: fault crash %s. exit or Ctrl-C ends it.",
		f.Scenario.Spec.FirstControlPlane())
	if drill.IsDrill(f.Scenario) {
		s.PrintNote("%s is a drill, but only its steps run here. ksim drill has its task, its hints and its grade.",
			f.Scenario.Name)
	}
	screen := &transcript{streams: s, session: f}
	f.Terminal = &shell.LiveIO{Stdout: screen, Stderr: screen}
	typed := make(chan string, maxQueuedCommands)
	used, exited := false, false
	go readCommands(ctx, s, typed)
	server.Run(ctx, float64(o.SimulationSpeed), func() {
		f.UpdateJournal()
		screen.printNewSteps()
		printNotices(s, f)
		switch {
		case pressed() || len(ended) > 0:
			stop()
		// only the user's exit stops the cluster, not one in a step
		case used && f.PromptClosed() && !f.IsCommandRunning():
			exited = true
			stop()
		case !f.IsCommandRunning():
			used = false
			select {
			case command := <-typed:
				f.TypeWithoutSuspendingSteps(command)
				used = true
			default:
			}
		}
	})
	screen.closed = true
	if !exited {
		warnAboutQueuedCommands(s, typed)
	}
	journal.endedAbnormally = len(ended) > 0 && <-ended == syscall.SIGHUP
	if err := o.saveSession(s, f); err != nil {
		return err
	}
	if err := server.TimeLimitError(); err != nil {
		return cli.StatusErrorf(cli.ExitFailed, "%v", err)
	}
	return nil
}

// maxQueuedCommands is how many commands are read ahead while one runs. A terminal discards unread input on Ctrl-C, so only commands that
// were read ahead can be reported as not run. A heuristic: more than anybody pastes.
const maxQueuedCommands = 1000

// warnAboutQueuedCommands lists the commands that were typed but never started.
func warnAboutQueuedCommands(s *cli.Streams, typed <-chan string) {
	const mostListed = 10 // The maximum number of commands that the warning lists. A heuristic: few enough that it does not scroll off the screen.
	queued := len(typed)
	if queued == 0 {
		return
	}
	count := story.FormatCountWithNoun(queued, "queued command")
	if queued == cap(typed) {
		count = "at least " + count
	}
	s.PrintNote("warning: %s did not run:", count)
	for range min(queued, mostListed) {
		s.PrintNote("  %s", printable.EscapeLine(story.FirstLine(<-typed)))
	}
	if queued > mostListed {
		s.PrintNote("  and %d more", queued-mostListed)
	}
}

// printNotices prints the session's new notices about inputs that are not modelled.
func printNotices(s *cli.Streams, f *session.Session) {
	for _, line := range f.TakeNotices() {
		s.PrintNote("%s", line)
	}
}

// transcript prints each step and typed command of a session, the output of typed commands, and the failures of steps.
type transcript struct {
	streams             *cli.Streams
	session             *session.Session
	printedStepCount    int  // number of steps shown so far
	printedFailureCount int  // number of step failures shown so far
	closed              bool // set during shutdown, when command output is discarded
}

// printNewSteps prints the steps that have started or failed since the last call.
func (t *transcript) printNewSteps() {
	for _, step := range t.session.StartedSteps(t.printedStepCount) {
		t.streams.PrintNote("%s $ %s", scenario.FormatScenarioTime(step.T), story.FirstLine(step.Command))
		t.printedStepCount++
	}
	for _, failure := range t.session.StepFailures(t.printedFailureCount) {
		t.streams.PrintNote("warning: %s", printable.EscapeLine(failure.Name+" failed: "+failure.Detail))
		t.printedFailureCount++
	}
}

func (t *transcript) Write(text []byte) (int, error) {
	if t.closed {
		return len(text), nil
	}
	t.printNewSteps()
	return t.streams.Err.Write(text)
}

// readCommands reads shell commands from standard input and sends them on typed, until the input ends.
func readCommands(ctx context.Context, s *cli.Streams, typed chan<- string) {
	cli.IgnoreSIGTTIN()
	lines := bufio.NewReader(s.In)
	partial := ""
	for more := true; more && ctx.Err() == nil; {
		line, err := lines.ReadString('\n')
		if s.InIsTerminal && errors.Is(err, syscall.EIO) { // ksim is a background job; retry until the user types fg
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
