package ksim

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

var (
	// ErrClosed is returned by the methods of a [Cluster] that has been closed.
	ErrClosed = errors.New("the cluster is closed")
	// ErrTimeout is wrapped by the error of [Cluster.Exec] for a command that outlasts [Options.ExecTimeout].
	ErrTimeout = errors.New("the command did not finish")

	errConcurrentCall = errors.New("the cluster is busy with another call: use it from one goroutine, and not from a controller")
)

// Cluster is a simulated cluster that the caller drives. Its time is virtual and passes only during [Cluster.Exec] and
// [Cluster.Advance], up to 30 days in total.
//
// A Cluster serves one call at a time. A call that overlaps another returns an error, except for Now, StartWarnings and Close.
type Cluster struct {
	scenarioRun   *runner.ScenarioRun
	execTimeout   time.Duration
	startWarnings []string
	// What the background jobs of earlier commands have written, and Exec has not returned yet.
	jobStdout, jobStderr strings.Builder

	mu             sync.Mutex // guards the fields below
	now            time.Duration
	callInProgress bool // a method call is in progress and has exclusive use of scenarioRun
	closed         bool
}

// Start builds the cluster of a scenario, and returns it at time zero: the cluster is ready, the manifests are applied
// and the traffic begins. The scenario's steps do not run, recorded requests of real clients are not replayed, and its
// expectations are not checked. The caller must close the cluster.
//
// Start fails if the arguments are invalid, the cluster never becomes ready, or it refuses the manifests. A workload that
// does not come up is no error: see [Cluster.StartWarnings].
func Start(s *Scenario, o Options) (cluster *Cluster, err error) {
	defer catchPanic(&err)
	parsed, err := validateArgs(s, &o)
	if err != nil {
		return nil, err
	}
	c := &Cluster{execTimeout: cmp.Or(o.ExecTimeout, scenario.StepTimeLimit)}
	options := o.runnerOptions(c.isClosed)
	options.OnJobOutput = c.keepJobOutput
	c.scenarioRun, err = runner.NewRun(parsed.InteractiveCopy(0), options)
	if err != nil {
		return nil, err
	}
	if err := c.scenarioRun.Prepare(); err != nil {
		c.Close()
		return nil, err
	}
	c.startWarnings = append(c.scenarioRun.StartWarnings(), c.scenarioRun.UnschedulableWorkloads()...)
	startControllers(c.scenarioRun, o.Controllers)
	return c, nil
}

// StartWarnings returns warnings about anything that was not ready at time zero, such as a workload whose pods could not be created. They
// are the messages in [Result.MissingPods] and [Result.Backlog], and one for each workload with pods that cannot be scheduled.
func (c *Cluster) StartWarnings() []string {
	if c == nil {
		return nil
	}
	return slices.Clone(c.startWarnings)
}

// Exec runs a shell command or script on the administrator's machine, and lets virtual time pass until it has ended.
// The shell has kubectl, etcdctl, ssh, fault, wait and the other commands of a scenario's steps. All calls run in the
// same shell, so its variables, its working directory and options such as "set -e" carry over. After "ssh cp-1" without a
// command, later calls run on cp-1 until "exit". Standard input is empty. The output begins with what background jobs of
// earlier calls have written in the meantime.
//
// A command that fails is not an error: see [Output.ExitCode]. A command that still runs after [Options.ExecTimeout] is
// interrupted as by Ctrl-C. Exec then returns its output so far and an error that wraps [ErrTimeout], and the cluster
// remains usable. Other errors are as for [Cluster.Advance].
func (c *Cluster) Exec(command string) (Output, error) {
	output := Output{ExitCode: -1}
	err := c.withExclusiveAccess(func() error {
		typed := c.scenarioRun.TypeCommand(command)
		limit := min(c.execTimeout, scenario.MaxDuration-c.scenarioRun.Now())
		err := c.awaitCommand(typed, limit)
		if err == nil && !typed.Done() {
			err = c.interruptCommand(typed)
			if err == nil {
				err = fmt.Errorf("%s: %w within %v", scenario.FirstLine(command), ErrTimeout, limit)
			}
		}
		output = outputFromStepResult(typed.Result())
		output.Stdout = c.jobStdout.String() + output.Stdout
		output.Stderr = c.jobStderr.String() + output.Stderr
		c.jobStdout.Reset()
		c.jobStderr.Reset()
		return err
	})
	return output, err
}

func (c *Cluster) keepJobOutput(text string, isError bool) {
	if isError {
		c.jobStderr.WriteString(text)
	} else {
		c.jobStdout.WriteString(text)
	}
}

// awaitCommand runs the simulation until a command has ended or the limit has passed.
func (c *Cluster) awaitCommand(command *runner.InteractiveCommand, limit time.Duration) error {
	deadline := c.scenarioRun.Now() + limit
	for !command.Done() {
		if next, ok := c.scenarioRun.NextEventTime(); !ok || next > deadline {
			return c.scenarioRun.RunUntil(deadline)
		}
		if err := c.scenarioRun.Step(); err != nil {
			return err
		}
	}
	return nil
}

// interruptCommand interrupts a command as Ctrl-C does, and lets the shell collect the command's output and exit status.
func (c *Cluster) interruptCommand(command *runner.InteractiveCommand) error {
	if err := command.Interrupt(); err != nil {
		return err
	}
	return c.awaitCommand(command, 0)
}

// Advance advances virtual time by d.
//
// It fails if d is negative or would exceed the limit of 30 days, and with [ErrClosed] after Close. If a [Controller]
// panics or ksim has a bug, the error includes the stack, and the simulation cannot continue.
func (c *Cluster) Advance(d time.Duration) error {
	return c.withExclusiveAccess(func() error {
		if d < 0 {
			return fmt.Errorf("cannot advance by %v: the duration is negative", d)
		}
		if d > scenario.MaxDuration-c.scenarioRun.Now() {
			return fmt.Errorf("cannot advance by %v: a simulation lasts at most %v", d, scenario.MaxDuration)
		}
		return c.scenarioRun.RunUntil(c.scenarioRun.Now() + d)
	})
}

// Eval reports whether a condition holds now. Conditions are CEL expressions, as in a scenario's expectations; see "ksim
// help conditions". Eval reads the simulator's state directly, so it works while the API is down, takes no virtual time,
// and does not affect the simulation.
//
// It fails if the condition is invalid, is not boolean, or looks up a key that does not exist, as in nodes["x"], and
// with [ErrClosed] after Close. podsOf gives an empty list for a workload that does not exist.
func (c *Cluster) Eval(condition string) (bool, error) {
	var holds bool
	err := c.withExclusiveAccess(func() (err error) {
		holds, err = c.scenarioRun.EvaluateCondition(condition)
		if err != nil {
			return fmt.Errorf("condition %q: %w", condition, err)
		}
		return nil
	})
	return holds, err
}

// Events returns what has happened so far, like [Result.Events]. It fails with [ErrClosed] after Close.
func (c *Cluster) Events() ([]Event, error) {
	var events []Event
	err := c.withExclusiveAccess(func() error {
		events = eventsFromTrace(runner.TraceEventsToJSON(c.scenarioRun.Kernel.Trace(), c.scenarioRun.Start, false))
		return nil
	})
	return events, err
}

// Unmodeled returns a notice for each input so far that ksim does not model, like [Result.Unmodeled]. It fails with [ErrClosed] after
// Close.
func (c *Cluster) Unmodeled() ([]Notice, error) {
	var notices []Notice
	err := c.withExclusiveAccess(func() error {
		notices = noticesFromRun(c.scenarioRun.Notices(c.scenarioRun.Start))
		return nil
	})
	return notices, err
}

// Now returns the virtual time since time zero, as of the end of the latest call.
func (c *Cluster) Now() time.Duration {
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// Close ends the simulation and frees its goroutines. It may be called more than once, and from any goroutine: an Exec
// or Advance that is under way then stops soon and returns [ErrClosed].
func (c *Cluster) Close() {
	if c == nil {
		return
	}
	c.mu.Lock()
	idle := !c.closed && !c.callInProgress && c.scenarioRun != nil
	c.closed = true
	c.mu.Unlock()
	if idle { // If a call is in progress, endExclusiveCall closes the kernel when that call returns.
		c.scenarioRun.Close()
	}
}

func (c *Cluster) isClosed() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closed
}

// withExclusiveAccess calls fn with exclusive access to the run. It does not wait for access, because a controller that calls its own
// cluster would deadlock.
func (c *Cluster) withExclusiveAccess(fn func() error) (err error) {
	if err := c.beginExclusiveCall(); err != nil {
		return err
	}
	defer c.endExclusiveCall()
	defer catchPanic(&err)
	err = fn()
	if errors.Is(err, runner.ErrInterrupted) {
		return ErrClosed
	}
	return withScenarioTime(err, c.scenarioRun)
}

func (c *Cluster) beginExclusiveCall() error {
	if c == nil || c.scenarioRun == nil {
		return errors.New("no cluster: get one from Start")
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return ErrClosed
	}
	if c.callInProgress {
		return errConcurrentCall
	}
	c.callInProgress = true
	return nil
}

func (c *Cluster) endExclusiveCall() {
	c.mu.Lock()
	c.callInProgress = false
	c.now = c.scenarioRun.Now()
	closed := c.closed
	c.mu.Unlock()
	if closed {
		c.scenarioRun.Close()
	}
}
