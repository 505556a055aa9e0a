package interactive

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"sync/atomic"
	"syscall"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/ui/cli"
)

// ClientTestOptions holds the options of `ksim test`.
type ClientTestOptions struct {
	realClientOptions
	cli.StrictOption
}

// Do runs a command against a fresh cluster, and then checks the scenario's expectations.
func (o *ClientTestOptions) Do(s *cli.Streams, args []string) error {
	dash := s.Command.ArgsLenAtDash()
	if dash < 0 || dash > 1 || dash == len(args) {
		return errors.New(
			"ksim test takes at most one scenario, then --, then a command: ksim test node-failure -- go test ./...")
	}
	command := exec.Command(args[dash], args[dash+1:]...)
	if command.Err != nil {
		return fmt.Errorf("%s: program not found in PATH", args[dash])
	}
	if file := files.FindOverwrittenFile(o.SaveFile.Path, append([]string{command.Path}, args[dash+1:]...)); file != "" {
		return fmt.Errorf("--save: the command uses %s, which must not be overwritten", file)
	}
	f, server, err := o.listen(s, o.FirstArgOrDefault(args[:dash], "sandbox"), "", true)
	if err != nil {
		return err
	}
	defer f.Close()
	defer server.Close()
	if f.HasBegunLastStep() {
		s.PrintNote("warning: the command starts at %s, when the scenario's last step has already begun", scenario.FormatScenarioTime(f.Now()))
	}
	command.Stdin = s.In
	command.Stdout = cli.RawWriter(s.Out, false)
	command.Stderr = cli.RawWriter(s.Err, false)
	// Pass on the real stdout. With a pipe, the command would not detect a terminal, and ksim would wait for its leftover child processes.
	if s.Stdout != nil {
		command.Stdout = os.Stdout
	}
	command.Env = append(os.Environ(), server.ClientConfig.TestEnv()...)
	ctrlCPressed, release := s.Interrupts.Capture() // Ctrl-C terminates the command, and ksim exits after it
	defer release()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP)
	// A terminal already sends Ctrl-C to the command, and many programs skip their cleanup on a second one.
	if !s.InIsTerminal {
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
	var lastSignal atomic.Int32 // the number of the last signal that ksim has received, or 0
	go func() {
		for sent := range signals {
			lastSignal.Store(int32(sent.(syscall.Signal)))
			_ = command.Process.Signal(sent) // the command may have exited already
		}
	}()
	server.Run(ctx, float64(o.SimulationSpeed), nil)
	server.DeliverClientMessages()
	if expired := server.TimeLimitError(); expired != nil {
		s.PrintNote("warning: %v", expired)
		server.Close() // otherwise the command would wait forever for its responses
	}
	<-ctx.Done()
	printNotices(s, f)
	unsaved := o.saveSession(s, f)
	if unsaved != nil {
		s.PrintNote("%v", unsaved)
	}
	signal.Stop(signals)
	release() // from here on, a signal terminates ksim
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return cli.ExitStatus(exitStatusOf(failed))
	}
	if err != nil {
		return cli.InternalError(err)
	}
	if ctrlCPressed() {
		lastSignal.CompareAndSwap(0, int32(syscall.SIGINT)) // At a terminal, it was not forwarded.
	}
	if number := lastSignal.Load(); number != 0 { // Many programs exit with 0 after a signal.
		return cli.StatusErrorf(128+int(number), "interrupted, so the test has no result")
	}
	if err := o.finishScenario(s, f); err != nil || unsaved == nil {
		return err
	}
	return cli.ExitStatus(cli.ExitStatusOf(unsaved))
}

// finishScenario runs the rest of the scenario after the command has succeeded, and checks the expectations. It fails if the command ended
// before the scenario's faults began, because it was then not tested against them.
func (o *ClientTestOptions) finishScenario(s *cli.Streams, f *session.Session) error {
	if !f.Scenario.ChecksExpectations() {
		s.PrintNote("note: the scenario's expectations are for its own settings; --expect checks them anyway")
	}
	result := f.FinishClientTest()
	endedAt := scenario.FormatScenarioTime(result.EndedAt)
	printNotices(s, f)
	for _, e := range result.Expectations {
		s.PrintNote("%-4s  %s", e.Verdict, strings.TrimSuffix(e.Name+": "+e.Evidence(), ": "))
	}
	if result.OutlastedScenario {
		s.PrintNote("warning: the command ran until %s, beyond the scenario's duration, so the expectations were checked until then", endedAt)
	}
	for _, step := range result.UnfinishedSteps {
		s.PrintNote("warning: the command ended at %s, before the step %q had finished, so it may have missed what the step does",
			endedAt, step)
	}
	if result.MissedFaults {
		s.PrintNote("fail  the command ended at %s, before the scenario's faults began, so it was not tested against them. "+
			"Let the steps begin earlier, or raise --speed.", endedAt)
		return cli.ExitStatus(cli.ExitFailed)
	}
	if result.FirstMissedStep != "" {
		s.PrintNote("warning: the command ended at %s, before the step %q began", endedAt, result.FirstMissedStep)
	}
	if result.Verdict == runner.VerdictFail {
		return cli.ExitStatus(cli.ExitFailed)
	}
	return o.CheckNotices(result.Unmodeled)
}

// exitStatusOf returns the exit status of a command as a shell reports it. After a signal, that is 128 plus the signal's
// number.
func exitStatusOf(failed *exec.ExitError) int {
	if status, known := failed.Sys().(syscall.WaitStatus); known && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return failed.ExitCode()
}
