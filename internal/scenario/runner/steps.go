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

// sequence runs the steps of a scenario, one after the other.
type sequence struct {
	run      *Run
	next     int // index of the step to come or under way
	list     []*stepRun
	pressed  []*stepRun           // of these, those that Ctrl-C is to end
	waiting  *condition.Condition // of a step with when
	coming   sim.Timer            // begins the next step
	problems []ExpectationResult
	last     time.Duration // when the last step began
	patience sim.Timer     // with the step under way
	done     bool          // all steps have begun, and those to wait for have ended, or are not waited for any more
	finish   time.Duration // the end, where no duration says it: known when done
}

// stepRun is a step that has begun.
type stepRun struct {
	*scenario.Step
	result  StepResult
	began   time.Duration
	session *shell.Session
	before  *shell.Session // a twin of the terminal as it was before the step
	number  int            // of the scenario's steps
	ended   bool
	stopped bool // by Ctrl-C
}

// begin schedules the next step. It is called at time zero and whenever a step has ended.
func (q *sequence) begin() {
	r := q.run
	if q != r.steps { // that part of the run is over
		return
	}
	if q.next >= len(r.Scenario.Steps) {
		last := q.last
		if r.later { // after done, a machine that reboots gets its time, too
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

// schedule starts the next step at a time, unless the shell's prompt opens before that.
func (q *sequence) schedule(at time.Duration) {
	if prompt := q.run.Scenario.PromptAt; prompt == 0 || at < prompt {
		q.run.Kernel.Outside(func() { q.coming = q.run.scope.At(q.run.Start.Add(at), "step", q.start) })
	}
}

// detach has what is typed next go to another terminal, in the place where this one was before the step that still
// works. It is as if the step had begun in the background.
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

// drop forgets the steps that have not begun.
func (q *sequence) drop() {
	q.coming.Stop()
	q.waiting = nil
	q.run.Scenario.Steps, q.run.Scenario.PromptAt = q.run.Scenario.Steps[:q.next], 0
}

// await waits for a step's condition. That alone is no event: a session is saved without the steps that never began.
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

// look begins the step that waits, if its condition holds.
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

// start runs the step.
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
		// ssh has led away: what says where it is typed is typed into a new shell
		if session = shell.NewSession(r.Cluster, on); !s.Background {
			r.sessions[on] = session
		}
	}
	if run.before = session.Twin(); s.Background { // the terminal stays free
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

// late receives the output that a step's background jobs write after the step has ended.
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

// interrupts presses Ctrl-C in a step whose time for that has come: the next event is later, the end of the run is not
// earlier.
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

// ended records how a step ended and whether the scenario expected that.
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
	// (?m): ^ and $ are the ends of lines, as for grep; no output ends without a newline.
	if re, err := regexp.Compile("(?m)" + run.Output); err != nil || !re.MatchString(result.Stdout+result.Stderr) {
		q.problem(run.Name, "its output does not match %q%s", run.Output, said)
	}
}

// logged begins a line that a program has logged, and not said to who uses it (k8s.io/klog).
var logged = regexp.MustCompile(`^[EWI][0-9]{4} `)

// telling returns the line of an error output that says best what was wrong: the first that is no log.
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

// end returns when the run ends by the scenario: its duration, or two minutes after its last step began.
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

// results lists the steps that began; one that has not ended when the run does has exit status -1.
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
