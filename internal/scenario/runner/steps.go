package runner

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/shell"
)

// stepSequence runs the steps of a scenario in order.
type sequence struct {
	run      *Run
	next     int // index of the next step to start
	list     []*stepRun
	pressed  []*stepRun           // started steps that have an "interrupt" time
	waiting  *condition.Condition // the "when" condition that the next step is waiting for, or nil
	coming   sim.Timer            // fires when the next step is due to start
	problems []ExpectationResult
	last     time.Duration // the start time of the most recent step
	patience sim.Timer     // ends the run if the current step exceeds StepTimeLimit
	done     bool          // true once all steps have started and every foreground step has finished or timed out
	finish   time.Duration // the end of the run if the scenario sets no duration; valid once done is true
}

// stepRun is the state of a step that has started.
type stepRun struct {
	*scenario.Step
	result  StepResult
	began   time.Duration
	session *shell.Session
	before  *shell.Session // a clone of the shell session from before the step, used if the step moves to the background
	number  int            // index in the scenario's list of steps
	ended   bool
	stopped bool // true if the step was interrupted with Ctrl-C
}

// scheduleNext schedules the next step. It is called at time zero and whenever a step finishes.
func (q *sequence) begin() {
	r := q.run
	if q != r.steps { // this sequence belongs to an earlier phase of the run
		return
	}
	if q.next >= len(r.Scenario.Steps) {
		last := q.last
		if r.later { // in a drill's later phases, also wait for pending reboots and pauses to finish
			last = max(last, r.Cluster.Faults().Over().Sub(r.Start))
		}
		q.done, q.finish = true, max(last+scenario.AfterLastStep, r.Now())
		return
	}
	s := &r.Scenario.Steps[q.next]
	r.Kernel.Outside(func() {
		switch {
		case s.At != nil:
			q.schedule(*s.At)
		case s.When != "":
			q.await(s)
		default:
			q.schedule(r.Now() + ptr.Deref(s.After, 0))
		}
	})
}

// schedule starts the next step at the given time, unless the interactive prompt opens first.
func (q *sequence) schedule(at time.Duration) {
	if prompt := q.run.Scenario.PromptAt; prompt == 0 || at < prompt {
		q.run.Kernel.Outside(func() { q.coming = q.run.scope.At(q.run.Start.Add(at), "step", q.start) })
	}
}

// detach moves the running foreground step to the background. Further commands go to a new terminal with the shell
// state from before that step.
func (q *sequence) detach() {
	if len(q.list) == 0 {
		return
	}
	if run := q.list[len(q.list)-1]; !run.ended && !run.Background {
		run.Background = true
		q.patience.Stop()
		q.run.sessions[cmp.Or(run.On, q.run.place)] = run.before
	}
}

// dropRemaining discards the steps that have not started.
func (q *sequence) drop() {
	q.coming.Stop()
	q.waiting = nil
	q.run.Scenario.Steps, q.run.Scenario.PromptAt = q.run.Scenario.Steps[:q.next], 0
}

// await waits for a step's "when" condition. Waiting must not create a kernel event, because a saved session omits
// steps that never started and must replay identically.
func (q *sequence) await(s *scenario.Step) {
	r := q.run
	cond, issues := r.language.Compile(string(s.When))
	sim.Assert(issues == nil, "a checked condition does not compile: %v", issues)
	q.waiting = cond
	for _, at := range cond.Moments {
		if at > r.Now() {
			r.boundaries = append(r.boundaries, boundary{at: at, fire: func(time.Duration) { q.look(true) }})
		}
	}
	within := ptr.Deref(s.Timeout, scenario.DefaultWhenTimeout)
	r.boundaries = append(r.boundaries, boundary{at: r.Now() + within, fire: func(now time.Duration) {
		if q.waiting != cond {
			return
		}
		q.waiting = nil
		q.problem(s.Name, "did not begin: its condition did not hold within %s%s", scenario.Duration(within), explained(cond, r))
		q.last = now
		q.next++
		q.begin()
	}})
	r.sortBoundaries()
	q.look(true)
}

func explained(cond *condition.Condition, r *Run) string {
	if text := cond.Explain(r.observer); text != "" {
		return " (" + text + ")"
	}
	return ""
}

// checkWaiting starts the waiting step if its condition now holds.
func (q *sequence) look(changed bool) {
	if q.waiting == nil || !changed && !q.waiting.Clock {
		return
	}
	if value, _ := q.waiting.Evaluate(q.run.observer); !value.Holds {
		return
	}
	q.waiting = nil
	q.schedule(q.run.Now())
}

// start runs the next step in its machine's shell session.
func (q *sequence) start() {
	r := q.run
	s, number := &r.Scenario.Steps[q.next], q.next
	q.next++
	q.last = r.Now()
	on := cmp.Or(s.On, r.place)
	id := r.scope.Emit(sim.Event{Level: sim.Fault, Reason: "Step", Object: "step/" + s.Name, Machine: on,
		Component: "shell", Message: strings.TrimSpace(s.Run), Details: sim.Details{Name: strings.TrimSpace(s.Run)}})
	run := &stepRun{
		Step:   s,
		number: number,
		began:  q.last,
		result: StepResult{Name: s.Name, T: q.last, Command: strings.TrimSpace(s.Run), Exit: -1, Event: id,
			Line: s.Line},
	}
	if q.list = append(q.list, run); s.Interrupt != nil {
		q.pressed = append(q.pressed, run)
	}
	r.Kernel.Because(id)
	session := r.Session(on)
	if at, _ := session.At(); s.On != "" && at != s.On {
		// The session is logged in elsewhere through ssh, so a step that names its machine gets a new shell.
		if session = shell.NewSession(r.Cluster, on); !s.Background {
			r.sessions[on] = session
		}
	}
	if run.before = session.Twin(); s.Background { // a background step runs in the clone, leaving the terminal free
		session, run.before = run.before, nil
	}
	run.session = session
	session.Late = run.late
	if !s.Background {
		q.patience = r.scope.After(scenario.StepTimeLimit, "endless step", func() { q.done, q.finish = true, r.Now() })
	}
	session.Run(s.Run).Then(r.scope, func(result shell.Result, _ error) {
		q.ended(run, result)
		if !s.Background {
			q.patience.Stop()
			q.begin()
		}
	})
	if s.Background {
		q.begin()
	}
}

// appendLateOutput records output that a step's background jobs write after the step has finished.
func (run *stepRun) late(text string, isError bool) {
	if n := len(run.result.Screen); n > 0 {
		run.result.Screen[n-1] += text
	}
	if isError {
		run.result.Stderr += text
	} else {
		run.result.Stdout += text
	}
}

// interruptIfDue sends Ctrl-C to a step whose interrupt time falls before the next event and not after the end of the
// run. It reports whether it interrupted a step.
func (q *sequence) interrupts(next time.Duration, more bool, end time.Duration, known bool) bool {
	for _, run := range q.pressed {
		if run.ended || run.stopped {
			continue
		}
		due := run.began + *run.Interrupt
		if (!more || next > due) && (!known || due <= end) {
			q.interrupt(run)
			return true
		}
	}
	return false
}

func (q *sequence) interrupt(run *stepRun) {
	run.stopped = true
	q.run.Kernel.Outside(run.session.Interrupt)
}

// recordResult stores a finished step's output and exit status, and checks them against the scenario's expectations.
func (q *sequence) ended(run *stepRun, result shell.Result) {
	run.ended = true
	run.result.Ended = q.run.Now()
	run.result.Exit, run.result.Stdout, run.result.Stderr = result.Exit, result.Stdout, result.Stderr
	run.result.Screen = run.session.Screen()
	run.result.FailedCommands = run.session.FailedCommands()
	said := scenario.FirstLine(result.Stdout + result.Stderr)
	if said != "" {
		said = ": " + said
	}
	if !run.Exit.Any && result.Exit != run.Exit.Status {
		why := said
		if wrong := telling(result.Stderr); wrong != "" {
			why = ": " + wrong
		}
		q.problem(run.Name, "exited %d, wanted %d%s", result.Exit, run.Exit.Status, why)
	}
	if run.Output == "" {
		return
	}
	// (?m) makes ^ and $ match at line boundaries, as in grep, so patterns work despite the trailing newline.
	if re, err := regexp.Compile("(?m)" + run.Output); err != nil || !re.MatchString(result.Stdout+result.Stderr) {
		q.problem(run.Name, "its output does not match %q%s", run.Output, said)
	}
}

// klogPrefix matches the start of a k8s.io/klog log line, as opposed to a message addressed to the user.
var logged = regexp.MustCompile(`^[EWI][0-9]{4} `)

// firstErrorLine returns the most informative line of stderr: the first one that is not a log line.
func telling(text string) string {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		if !logged.MatchString(line) {
			return strings.TrimSpace(line)
		}
	}
	return scenario.FirstLine(text)
}

func (q *sequence) problem(step, format string, args ...any) {
	now := q.run.Now()
	q.problems = append(q.problems, ExpectationResult{Name: "step " + step, Verdict: Fail, T: now,
		Detail: scenario.Clock(now) + " " + fmt.Sprintf(format, args...)})
}

// end returns when the scenario ends: at its duration, or otherwise two minutes after the last step started. The
// boolean is false if that is not known yet.
func (q *sequence) end() (time.Duration, bool) {
	s := q.run.Scenario
	switch {
	case s.OpenEnded:
		return 0, false
	case s.Duration != nil:
		return *s.Duration, true
	}
	return q.finish, q.done
}

// results returns the results of all started steps, and records a failure for steps that did not start or finish. A
// step that is still running has exit status -1.
func (q *sequence) results() []StepResult {
	list := []StepResult{}
	for _, run := range q.list {
		if !run.ended && !run.Background {
			q.problem(run.Name, "had not ended when the run did")
		}
		list = append(list, run.result)
	}
	for _, s := range q.run.Scenario.Steps[q.next:] {
		if q.run.options.Until == 0 {
			q.problem(s.Name, "had not begun when the run ended")
		}
	}
	return list
}
