package ksim

import (
	"context"
	"errors"
	"slices"
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// Result is the outcome of [Run]. Its times are virtual and count from time zero: the moment when the cluster is ready
// and the scenario's manifests are applied.
type Result struct {
	Passed   bool          // every expectation held, and every step had the outcome that the scenario specifies
	Seed     uint64        // the seed that was used
	Duration time.Duration // the length of the run
	Digest   string        // a hash of all events; identical runs have the same digest

	Steps        []Step        // the steps that were started, in order
	Expectations []Expectation // the scenario's expectations, followed by a failed entry for each step that failed
	Traffic      []Traffic     // one summary for each entry in the scenario's traffic section
	Events       []Event       // events in chronological order, excluding routine ones such as heartbeats
	MissingPods  []string      // says which workloads lacked pods at time zero, and why; pods that cannot be scheduled do not count
	Backlog      []string      // warnings about work that was still pending at time zero, such as outdated endpoints
	Unmodeled    []Notice      // inputs that had no effect; if there are any, a real cluster may behave differently
	// Warnings holds the other warnings of the report: pods could not be scheduled at time zero, the run ended before a failure had played
	// out, rate limits delayed the recovery from a large failure, the cluster exceeds etcd's published limits, or a [Controller] has
	// reconciled nothing, watches a kind that is no longer served, or was still returning errors.
	Warnings []string
}

// Notice says that ksim has met an input whose effect it does not model, such as a flag, a change to a file or a refused command.
type Notice struct {
	At         time.Duration // when ksim first encountered the input; 0 if that was during cluster setup
	Machine    string        // the machine that received the input; empty if the notice concerns the whole cluster
	What       string        // such as "kube-apiserver --audit-log-path has no effect"
	RealEffect string        // what a real cluster might do; may be empty
}

// Step is a step of a scenario that has been run.
type Step struct {
	Name    string
	Command string
	At      time.Duration // when the step started
	Output
}

// Output holds the output and exit status of a command.
type Output struct {
	Stdout   string
	Stderr   string
	ExitCode int // -1 if the command has not ended
}

// Expectation is the verdict on one expectation of a scenario.
type Expectation struct {
	Name   string
	Passed bool
	At     time.Duration // when the verdict was reached
	Detail string        // human-readable evidence for the verdict
}

// Traffic summarizes the requests of one simulated client.
type Traffic struct {
	Name          string
	OK            int           // the number of requests that succeeded
	Failed        int           // the number of requests that failed or timed out
	LongestOutage time.Duration // the longest time without a successful request; 0 if none failed, stalled or could not be sent
	// Latencies of the successful requests; 0 if there were none.
	P50, P90, P99, Max time.Duration
}

// Event is something that happened in a simulation. It is not an Event object of the Kubernetes API.
type Event struct {
	ID        uint64        // event IDs increase over time but are not consecutive
	Cause     uint64        // the ID of the event that led to this one, or 0
	At        time.Duration // event time; negative for events during cluster setup
	Machine   string        // machine name, such as "cp-1"; may be empty
	Component string        // component name, such as "kube-scheduler"; may be empty
	Reason    string        // machine-readable reason, such as "MachineCrashed"
	Object    string        // the affected object, such as "pod/default/web-1"
	Message   string        // human-readable description; may change between versions of ksim
}

// Run runs a scenario to its end and checks its expectations, as the command "ksim run" does.
//
// A failed expectation is not an error: see [Result.Passed]. A cluster that never becomes ready, or that refuses the
// scenario's manifests, counts as a failed expectation too. Run returns ctx.Err() if ctx ends first. Other errors mean
// invalid arguments, a [Controller] that panics, or a bug in ksim. If a kind that a Controller watches is still not served at
// the end, Run returns both the result, whose steps may show why, and an error.
func Run(ctx context.Context, s *Scenario, o Options) (result *Result, err error) {
	defer catchPanic(&err)
	if ctx == nil {
		return nil, errors.New("the context is nil")
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	parsed, err := validateArgs(s, &o)
	if err != nil {
		return nil, err
	}
	options := o.runnerOptions(func() bool { return ctx.Err() != nil })
	var controllers []*controllerStatus
	var run *runner.ScenarioRun
	options.AtStart = func(started *runner.ScenarioRun) error {
		run = started
		controllers = startControllers(run, o.Controllers)
		return nil
	}
	record, err := story.Simulate(parsed, o.Seed, options)
	if errors.Is(err, runner.ErrInterrupted) {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, withScenarioTime(err, run)
	}
	result = newResult(record)
	result.Warnings = append(result.Warnings, describeFailingControllers(controllers)...)
	return result, checkControllersStarted(controllers)
}

func newResult(record *story.RunRecord) *Result {
	from := record.Result
	result := &Result{
		Passed:      from.Verdict == runner.VerdictPass,
		Seed:        from.Seed,
		Duration:    time.Duration(from.Duration),
		Digest:      from.Digest,
		Events:      eventsFromTrace(from.Events),
		Unmodeled:   noticesFromRun(from.Unmodeled),
		MissingPods: runner.DescribeMissingPods(from.MissingPods),
		Backlog:     from.StartupBacklog,
		Warnings:    slices.Concat(runner.DescribeMissingPods(from.Unschedulable), record.CaveatsAfterStart()),
	}
	for _, violation := range from.Guidance {
		result.Warnings = append(result.Warnings, violation.Says+" "+violation.Beyond)
	}
	for _, step := range from.Steps {
		result.Steps = append(result.Steps, Step{Name: step.Name, Command: step.Command, At: step.T, Output: outputFromStepResult(step)})
	}
	for _, e := range from.Expectations {
		result.Expectations = append(result.Expectations,
			Expectation{Name: e.Name, Passed: e.Verdict == runner.VerdictPass, At: e.T, Detail: e.Detail})
	}
	for _, t := range from.Traffic {
		result.Traffic = append(result.Traffic, Traffic{
			Name:          t.Name,
			OK:            t.OK,
			Failed:        t.Failed,
			LongestOutage: t.LongestOutage,
			P50:           t.P50,
			P90:           t.P90,
			P99:           t.P99,
			Max:           t.Max,
		})
	}
	return result
}

func outputFromStepResult(step runner.StepResult) Output {
	return Output{Stdout: step.Stdout, Stderr: step.Stderr, ExitCode: step.ExitCode}
}

func eventsFromTrace(from []runner.TraceEventJSON) []Event {
	events := make([]Event, len(from))
	for i, e := range from {
		events[i] = Event{
			ID:        e.Seq,
			Cause:     e.Cause,
			At:        time.Duration(e.T),
			Machine:   e.Machine,
			Component: e.Component,
			Reason:    e.Reason,
			Object:    e.Object,
			Message:   e.Message,
		}
	}
	return events
}

func noticesFromRun(from []runner.Notice) []Notice {
	var notices []Notice
	for _, n := range from {
		notices = append(notices, Notice{At: time.Duration(n.T), Machine: n.Machine, What: n.What, RealEffect: n.RealEffect})
	}
	return notices
}
