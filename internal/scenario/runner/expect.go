package runner

import (
	"cmp"
	"fmt"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
)

// expectationTracker evaluates one expectation over the course of a run.
type tracker struct {
	*scenario.Expectation
	verb    string
	cond    *condition.Condition
	window  scenario.Window
	endless bool // true if the window lasts until the end of the run
	open    bool // true while the condition is being monitored
	decided bool
	result  ExpectationResult
	known   bool // true if the condition was evaluated without error at least once
	before  past // earlier results, for an expectation with "again: true"
	held    bool // whether the condition held at the last evaluation
	since   moment
	saw     func() string // describes the actual cluster state on failure; nil outside of drills
}

// conditionHistory tracks the earlier results of an "eventually" expectation with "again: true".
type past struct {
	held, gone bool          // whether the condition has ever been true, and whether it has become false since
	since      time.Duration // the time at which the condition last became true
}

func newTracker(e *scenario.Expectation, language *condition.Language) (*tracker, error) {
	t := &tracker{Expectation: e, endless: true, result: ExpectationResult{Name: e.Name, Verdict: Open}}
	for _, v := range e.Verbs() {
		if *v.Condition == "" {
			continue
		}
		cond, issues := language.Compile(string(*v.Condition))
		if issues != nil {
			return nil, fmt.Errorf("%s: %s", e.Name, issues[0].Message)
		}
		t.verb, t.cond = v.Name, cond
	}
	if e.Between != nil {
		t.window, t.endless = *e.Between, false
	}
	if t.verb == "that" {
		t.window, t.endless = scenario.Window{From: *e.At, To: *e.At}, false
	}
	t.open = t.verb == "eventually" // monitor from the start, because the condition must not be true before its window
	return t, nil
}

func (t *tracker) decide(verdict string, at time.Duration, format string, args ...any) {
	t.decided, t.open = true, false
	t.result.Verdict, t.result.T, t.result.Detail = verdict, at, fmt.Sprintf(format, args...)
	if verdict == Fail && t.saw != nil {
		t.result.Saw = t.saw()
	}
}

// evaluate returns whether the condition currently holds. changed is false if none of its inputs has changed since the
// last call.
func (t *tracker) evaluate(o *condition.Observer) (holds, changed bool) {
	value, changed := t.cond.Evaluate(o)
	t.known = t.known || value.Err == ""
	if value.GivenUp && !t.decided {
		t.decide(Fail, o.Now(), "%s", value.Err)
		return false, false
	}
	return value.Holds, changed
}

// stateChange identifies the point in the trace at which the cluster's state changed.
type moment struct {
	event    sim.EventID // the last trace event or, if the kernel step emitted none, the step's cause
	revision int64       // the etcd revision after the change
	written  bool        // true if the change was an etcd write
}

// mainEventOfStep returns the trace event that best describes the kernel's last step, given the trace length before
// that step. It skips events that start a command, because a script's next command starts in the same step in which the
// previous one takes effect.
func told(k *sim.Kernel, before int) sim.EventID {
	last := sim.EventID(k.Trace().Len())
	for id := last; id > sim.EventID(before); id-- {
		if reason := k.Trace().Event(id).Reason; reason != "Command" && reason != "Step" && reason != "ClientRequest" {
			return id
		}
	}
	if last > sim.EventID(before) {
		return last
	}
	return k.Cause()
}

func (m *moment) writes(revision int64) { m.written, m.revision = revision != m.revision, revision }

// causeEvent returns the trace event for the change. For an etcd write, that event is emitted later, when the API
// server receives the response.
func (m *moment) causedBy(trace *sim.Trace) sim.EventID {
	if m.written {
		return cmp.Or(trace.WriteOf(m.revision), m.event)
	}
	return m.event
}

// trackCause records the state change at which the condition became true.
func (t *tracker) follow(o *condition.Observer, latest moment) {
	value, _ := t.cond.Evaluate(o)
	switch {
	case !value.Holds:
		t.since = moment{}
	case !t.held:
		t.since = latest
	}
	t.held = value.Holds
}

// update reevaluates the condition after a state change, and decides the expectation if possible.
func (t *tracker) look(o *condition.Observer, now time.Duration) {
	holds, changed := t.evaluate(o)
	if !changed {
		return
	}
	switch {
	case t.verb == "eventually" && t.Again:
		t.again(holds, now)
	case t.verb == "eventually" && holds:
		t.becameTrue(now)
	case t.verb == "always" && !holds:
		t.decide(Fail, now, "no longer true at %s%s, wanted %s", scenario.Clock(now), t.why(o), t.span())
	case t.verb == "never" && holds:
		t.decide(Fail, now, "held at %s%s, wanted never%s", scenario.Clock(now), t.why(o), t.inside())
	}
}

// updateAgain handles an "again" expectation, whose condition must be true, then false, and then true again inside the
// window.
func (t *tracker) again(holds bool, now time.Duration) {
	switch {
	case holds && t.before.held && t.before.gone && now >= t.window.From:
		t.becameTrue(now)
	case holds:
		if !t.before.held || t.before.gone {
			t.before.since = now
		}
		t.before.held, t.before.gone = true, false
	default:
		t.before.gone = t.before.held
	}
}

func (t *tracker) becameTrue(now time.Duration) {
	switch {
	case t.Between == nil:
		t.decide(Pass, now, "%s", scenario.Clock(now))
	case now < t.window.From:
		t.decide(Fail, now, "already at %s, wanted %s", scenario.Clock(now), t.span())
	default:
		t.decide(Pass, now, "%s, wanted %s", scenario.Clock(now), t.span())
	}
	t.result.Becoming = t.result.Verdict == Pass
}

// describe explains why the condition did not become true again.
func (p *past) words() string {
	switch {
	case !p.held:
		return "never true before"
	case p.gone:
		return "true at " + scenario.Clock(p.since) + ", but not again after that"
	}
	return "true since " + scenario.Clock(p.since)
}

func (t *tracker) span() string {
	if t.endless {
		return "to the end"
	}
	return scenario.Clock(t.window.From) + " to " + scenario.Clock(t.window.To)
}

func (t *tracker) inside() string {
	if t.endless {
		return ""
	}
	return " from " + t.span()
}

// explain returns the value that decided the condition, in parentheses, for the result's Detail.
func (t *tracker) why(o *condition.Observer) string {
	if text := t.cond.Explain(o); text != "" {
		return " (" + text + ")"
	}
	return ""
}

// explainPass is like explain, for a condition that held as expected. It also stores the text separately so that
// reports can omit it.
func (t *tracker) seen(o *condition.Observer) string {
	t.result.Seen = t.why(o)
	return t.result.Seen
}

// openWindow starts monitoring the condition, after all events at the window's start time have run.
func (t *tracker) opens(o *condition.Observer, now time.Duration) {
	if t.decided {
		return
	}
	t.open = true
	holds, _ := t.evaluate(o)
	switch {
	case t.decided:
	case t.verb == "always" && !holds:
		t.decide(Fail, now, "not at %s%s, wanted %s", scenario.Clock(now), t.why(o), t.span())
	case t.verb == "never" && holds:
		t.decide(Fail, now, "held at %s%s, wanted never%s", scenario.Clock(now), t.why(o), t.inside())
	}
}

// closeWindow decides the expectation at the end of its window or of the run.
func (t *tracker) closes(o *condition.Observer, now time.Duration) {
	if t.decided {
		return
	}
	holds, _ := t.evaluate(o)
	if t.decided { // the evaluation exceeded its cost limit
		return
	}
	if (t.verb == "always" || t.verb == "never") && now < t.window.From { // the user ended this phase of the run before the window opened
		t.decide(Pass, now, "over at %s, before %s", scenario.Clock(now), scenario.Clock(t.window.From))
		return
	}
	switch t.verb {
	case "eventually":
		if t.Again {
			t.again(holds, now)
			if !t.decided {
				t.decide(Fail, now, "%s, wanted again %s", t.before.words(), t.span())
			}
			return
		}
		if holds {
			t.becameTrue(now)
			return
		}
		wanted := ""
		if !t.endless {
			wanted = ", wanted " + t.span()
		}
		t.decide(Fail, now, "not by %s%s%s", scenario.Clock(now), t.why(o), wanted)
	case "always":
		t.decide(Pass, now, "from %s to %s%s", scenario.Clock(t.window.From), scenario.Clock(now), t.seen(o))
	case "never":
		unknown := "" // a condition that always errors counts as false, which the author may not have intended
		if !t.known {
			unknown = "; it could not be evaluated at any time" + t.why(o)
		}
		t.decide(Pass, now, "from %s to %s%s", scenario.Clock(t.window.From), scenario.Clock(now), unknown)
	default: // the "finally" and "that" expectations
		if holds {
			t.decide(Pass, now, "at %s%s", scenario.Clock(now), t.seen(o))
		} else {
			t.decide(Fail, now, "not at %s%s", scenario.Clock(now), t.why(o))
		}
	}
}

// scheduledAction is a callback that the runner fires at a given scenario time, such as when an expectation's window
// opens or closes. If beforeEvents is set, it fires before the simulation events at that time; otherwise it fires after
// them.
type boundary struct {
	at     time.Duration
	before bool
	fire   func(now time.Duration)
}

// windowActions returns the actions that open and close the expectation's window. A window that lasts until the end of
// the run is closed by Finish instead.
func (t *tracker) boundaries(o *condition.Observer) []boundary {
	var list []boundary
	if t.verb == "always" || t.verb == "never" {
		list = append(list, boundary{at: t.window.From, fire: func(now time.Duration) { t.opens(o, now) }})
	}
	if !t.endless {
		// The window of "always" and "never" excludes events at its end time, so a machine that crashes at 1m was "always
		// up" from 0s to 1m.
		before := (t.verb == "always" || t.verb == "never") && t.window.To > t.window.From
		list = append(list, boundary{at: t.window.To, before: before, fire: func(now time.Duration) { t.closes(o, now) }})
	}
	return list
}
