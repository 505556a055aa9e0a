package cli

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"ksim/internal/host/memory"
	"ksim/internal/live/session"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// Executor runs simulations on all cores without exceeding the available memory, and shows their progress on a terminal.
//
// Ctrl-C or a lack of memory ends the process at once, so that nothing is concluded from runs that were cut short. A command
// that can report the finished part of its work calls StopGracefully.
type Executor struct {
	*Streams
	gcTuner *memory.GCTuner
	batch   atomic.Pointer[batch] // the outermost call of ForEachParallel; nil if there is none

	stopsGracefully atomic.Bool // StopGracefully is in effect
	hasResults      atomic.Bool // partial results can be reported: a run has finished cluster setup, or a ForEachParallel callback has returned
	stopReason      atomic.Pointer[StatusError]

	runningMu    sync.Mutex
	runningNames []string // the scenario name of each run in progress, for the out-of-memory message; may contain duplicates
}

// batch is the state of one call of ForEachParallel.
type batch struct {
	progressLabel string
	size          int
	began         time.Time
	throttle      *memory.Throttle

	doneCount              atomic.Int64              // the number of ForEachParallel callbacks that have returned
	partialProgressUnits   atomic.Int64              // the progress of the unfinished runs that TrackRun knows; a whole run counts as progressUnitsPerRun
	virtualTime            atomic.Int64              // the time most recently passed to OnProgress; negative before time zero
	expectedVirtualEndTime atomic.Int64              // the virtual time at which a run is expected to end; 0 if it is unknown
	timeZeroReachedAt      atomic.Pointer[time.Time] // when the first run reached time zero
}

// progressUnitsPerRun is the number of units that one whole run counts for, so that partial progress can be summed in an atomic integer.
const progressUnitsPerRun = 1000

// noProgressYet is the value of batch.virtualTime until a call reports progress. Calls that run no simulation never do.
const noProgressYet = -1

// describe returns the text of the progress line at the given wall-clock time.
func (b *batch) describe(now time.Time) string {
	if b.size > 1 {
		done := b.doneCount.Load()
		text := fmt.Sprintf("%s: %d of %d done", b.progressLabel, done, b.size)
		runs := float64(done) + float64(b.partialProgressUnits.Load())/progressUnitsPerRun
		since := b.began
		// Leave cluster startup out of the estimate, because it is slow for a large cluster.
		if zeroReached := b.timeZeroReachedAt.Load(); zeroReached != nil && done == 0 {
			since = *zeroReached
		}
		return text + describeTimeLeft(runs/float64(b.size), now.Sub(since))
	}
	at, end := time.Duration(b.virtualTime.Load()), time.Duration(b.expectedVirtualEndTime.Load())
	zeroReached := b.timeZeroReachedAt.Load()
	switch {
	case at == noProgressYet && end == 0:
		return b.progressLabel
	case at < 0 || zeroReached == nil:
		return b.progressLabel + ": starting the cluster"
	}
	text := b.progressLabel + ": at " + scenario.FormatScenarioTime(at.Truncate(time.Second))
	if at > end {
		return text
	}
	return text + " of " + scenario.FormatScenarioTime(end) + describeTimeLeft(float64(at)/float64(max(end, 1)), now.Sub(*zeroReached))
}

// NewExecutor returns an Executor and starts enforcing the memory budget. Call it before loading scenarios, which also
// allocates a few MiB.
func NewExecutor(s *Streams) *Executor {
	return &Executor{Streams: s, gcTuner: memory.NewGCTuner(memory.DefaultHeapBudget)}
}

// StopGracefully makes Ctrl-C or a lack of memory stop only the runs, not the whole process, until release is called. The caller
// must then check StopReason. If no run has reached time zero yet, there is nothing to report, and the process still exits.
func (e *Executor) StopGracefully() (release func()) {
	e.stopsGracefully.Store(true)
	releaseInterrupts := e.Interrupts.OnFirstInterrupt(func() bool {
		if !e.stop(ErrInterrupted) {
			return false
		}
		if e.Interrupts.Signal() == syscall.SIGTERM {
			e.printNoteUnlessBlocked("stopping because of SIGTERM")
		} else {
			e.printNoteUnlessBlocked("stopping; press Ctrl-C again to quit without a report")
		}
		return true
	})
	return func() {
		releaseInterrupts()
		e.stopsGracefully.Store(false)
	}
}

// Interrupt has the effect of a first Ctrl-C. It is for a command that learns of one from a child process, which may get the
// signal sooner.
func (e *Executor) Interrupt() {
	if !e.stop(ErrInterrupted) {
		e.Abort(ErrInterrupted)
	}
}

// markHasResults records that the command has got far enough to report partial results if it is stopped.
func (e *Executor) markHasResults() {
	e.hasResults.Store(true)
	if k := e.Interrupts; k != nil && k.FakeCtrlCPressed != nil && e.stopsGracefully.Load() && k.FakeCtrlCPressed() {
		e.Interrupt()
	}
}

// stop tells all runs to stop and returns true if the command can report partial results: StopGracefully is in effect, and
// there is something to report. Otherwise it does nothing and returns false.
func (e *Executor) stop(reason *StatusError) bool {
	if !e.stopsGracefully.Load() || !e.hasResults.Load() {
		return false
	}
	e.stopReason.CompareAndSwap(nil, reason)
	return true
}

// StopReason returns the error with which the command must end because its runs were stopped, or nil if they were not.
func (e *Executor) StopReason() error {
	if reason := e.stopReason.Load(); reason != nil {
		return reason
	}
	return nil
}

// MarkRunning records that a scenario is running until done is called, so that it can be named if memory runs out.
func (e *Executor) MarkRunning(name string) (done func()) {
	e.runningMu.Lock()
	defer e.runningMu.Unlock()
	e.runningNames = append(e.runningNames, name)
	return func() {
		e.runningMu.Lock()
		defer e.runningMu.Unlock()
		i := slices.Index(e.runningNames, name)
		e.runningNames = slices.Delete(e.runningNames, i, i+1)
	}
}

// describeLackOfMemory returns the message with which a command ends if memory runs out.
func (e *Executor) describeLackOfMemory() string {
	e.runningMu.Lock()
	defer e.runningMu.Unlock()
	text := fmt.Sprintf("stopped because ksim needs more than %d MiB of memory", memory.Limit()>>20)
	if names := slices.Compact(slices.Sorted(slices.Values(e.runningNames))); len(names) > 0 {
		text += " to run " + layout.JoinTruncatedList(names, len(names))
	}
	if len(e.runningNames) > 1 { // A run that is paused for lack of memory keeps what it has allocated, so suggest starting fewer runs at once.
		text += "; with GOMAXPROCS=1, it starts only one run at a time"
	}
	return text + " (see ksim help limits)"
}

// OnProgress is the callback that runs call periodically with their virtual time. It waits while other runs need the memory,
// and returns false if the run must stop.
func (e *Executor) OnProgress(now time.Duration) bool {
	if now >= 0 {
		e.markHasResults()
	}
	if e.StopReason() != nil {
		return false
	}
	e.gcTuner.CollectIfNeeded()
	if e.gcTuner.Exhausted() {
		reason := &StatusError{Status: ExitUsage, Message: e.describeLackOfMemory()}
		if !e.stop(reason) {
			e.Abort(reason)
		}
		return false
	}
	if b := e.batch.Load(); b != nil {
		if now >= 0 && b.timeZeroReachedAt.Load() == nil {
			b.timeZeroReachedAt.Store(new(time.Now()))
		}
		b.virtualTime.Store(int64(now))
		b.throttle.PauseIfNeeded()
	}
	return e.StopReason() == nil
}

// TrackRun returns a callback like OnProgress for one run that is expected to end at the given virtual time. The estimate of the time
// left then includes that run's progress. Call done when the run has ended.
func (e *Executor) TrackRun(end time.Duration) (onProgress func(time.Duration) bool, done func()) {
	b := e.batch.Load()
	if b == nil || end <= 0 {
		return e.OnProgress, func() {}
	}
	b.expectedVirtualEndTime.Store(int64(end))
	var counted int64
	onProgress = func(now time.Duration) bool {
		if units := int64(min(float64(now)/float64(end), 1) * progressUnitsPerRun); units > counted {
			b.partialProgressUnits.Add(units - counted)
			counted = units
		}
		return e.OnProgress(now)
	}
	return onProgress, func() { b.partialProgressUnits.Add(-counted) }
}

// ForEachParallel calls do for the indexes 0 to n-1 in parallel, and returns all errors joined. An error or panic in one call does
// not stop the others. If the runs are stopped, the remaining calls are left out, and the error is StopReason unless a call
// has failed for another reason.
func (e *Executor) ForEachParallel(n int, what string, do func(i int) error) error {
	tuner := e.gcTuner
	if tuner == nil { // no GC tuning is needed if the calls only wait for child processes
		tuner = &memory.GCTuner{}
	}
	b := &batch{progressLabel: what, size: n, began: time.Now(), throttle: tuner.NewThrottle()}
	b.virtualTime.Store(noProgressYet)
	if e.batch.CompareAndSwap(nil, b) {
		defer e.batch.Store(nil)
		defer e.ShowProgress(func() string { return b.describe(time.Now()) })()
	}
	failed := make([]error, n)
	ParallelFor(n, func(i int) {
		if e.StopReason() != nil {
			return
		}
		b.throttle.Begin()
		if e.StopReason() == nil {
			failed[i] = CallRecoveringPanic(func() error { return do(i) })
		}
		if failed[i] == nil {
			e.markHasResults()
		}
		stopped := e.StopReason() != nil
		if stopped && errors.Is(failed[i], runner.ErrInterrupted) {
			failed[i] = nil
		}
		b.throttle.End(b.doneCount.Add(1) < int64(n) && !stopped)
	})
	if err := errors.Join(failed...); err != nil {
		return err
	}
	return e.StopReason()
}

// ExpectedEnd returns the virtual time at which a run will probably end. Steps that wait for a condition can delay that.
func ExpectedEnd(s *scenario.Scenario) time.Duration {
	var end time.Duration
	for _, step := range s.Steps {
		if step.At != nil {
			end = max(end, *step.At)
		}
	}
	end += scenario.DefaultTimeAfterLastStep
	if s.Duration != nil {
		end = *s.Duration
	}
	return end
}

// ParallelFor calls do for the indexes 0 to n-1 on all cores, starting them in order.
func ParallelFor(n int, do func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(runtime.GOMAXPROCS(0), n) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	workers.Wait()
}

// RunAll runs each scenario with its seed, up to the time in its argument. The error lists the runs that ksim could not
// finish, and their results are nil. what names the runs in the progress line.
func (e *Executor) RunAll(what string, all []ScenarioInput, o runner.Options) ([]*story.RunRecord, error) {
	defer func() {
		if !errors.Is(e.StopReason(), ErrInterrupted) { // Skip the garbage collection after Ctrl-C, so that ksim exits promptly.
			e.gcTuner.CollectAfterRun()
		}
	}()
	runs := make([]*story.RunRecord, len(all))
	return runs, e.ForEachParallel(len(all), what, func(i int) (err error) {
		runs[i], err = e.RunOne(&all[i], o)
		return err
	})
}

// RunOne runs one scenario. It may be called from the function that is passed to ForEachParallel.
func (e *Executor) RunOne(in *ScenarioInput, o runner.Options) (*story.RunRecord, error) {
	defer e.MarkRunning(in.Name)()
	end := ExpectedEnd(in.Scenario)
	if in.ParsedArg.StartAt > 0 {
		end = min(end, in.ParsedArg.StartAt)
	}
	onProgress, done := e.TrackRun(end)
	defer done()
	o.StopAt, o.Progress = in.ParsedArg.StartAt, onProgress
	run, err := story.Simulate(in.Scenario, in.ParsedArg.Seed, o)
	if err != nil {
		return nil, fmt.Errorf("%s with seed %d: %w", in.Word, in.ParsedArg.Seed, err)
	}
	e.hasResults.Store(true)
	run.Source, run.File = in.Source, in.File()
	if in.ParsedArg.HasTime || in.HasActions() {
		run.SourceWithoutTime = session.LinkWithoutTime(in.Source)
	}
	if in.HasActions() && run.Passed { // Typed commands have no expected results, and they cancel the scenario's expectations.
		run.Unjudged = true
		run.Result.Verdict = runner.VerdictUndecided
	}
	run.StoppedByUser = o.StopAt > 0 && run.Duration >= o.StopAt
	run.NeedsExtraManifests = len(in.sources) > 1
	if len(in.Overrides()) > 0 && in.File() == "" {
		for _, warning := range in.WarningsBesidesNotices() {
			run.Warnings = append(run.Warnings, warning.Message)
		}
	}
	run.Suggestion = in.suggestSettingChange(run)
	run.Sanitize()
	return run, nil
}
