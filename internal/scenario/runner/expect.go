package runner

import (
	"cmp"
	"fmt"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
)

// tracker follows one expectation through a run.
type tracker struct {
	*scenario.Expectation
	verb    string
	cond    *condition.Condition
	window  scenario.Window
	endless bool // the window ends with the run
	open    bool // the condition is being watched
	decided bool
	result  ExpectationResult
	known   bool // it could be evaluated, once at least
	before  past // of one that is to become true again
	held    bool // at the last look
	since   moment
	saw     func() string // what there is in place of what is wanted; nil: nobody asks
}

// past is the history of an eventually with again: true.
type past struct {
	held, gone bool          // it was true; and then it was not any more
	since      time.Duration // when it last became true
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
	t.open = t.verb == "eventually" // from the start: it must not be true before its window
	return t, nil
}

func (t *tracker) decide(verdict string, at time.Duration, format string, args ...any) {
	t.decided, t.open = true, false
	t.result.Verdict, t.result.T, t.result.Detail = verdict, at, fmt.Sprintf(format, args...)
	if verdict == Fail && t.saw != nil {
		t.result.Saw = t.saw()
	}
}

// evaluate says what the condition is now; changed is false when it need not be asked again.
func (t *tracker) evaluate(o *condition.Observer) (holds, changed bool) {
	value, changed := t.cond.Evaluate(o)
	t.known = t.known || value.Err == ""
	if value.GivenUp && !t.decided {
		t.decide(Fail, o.Now(), "%s", value.Err)
		return false, false
	}
	return value.Holds, changed
}

// moment is a time at which the cluster's state changed.
type moment struct {
	event    sim.EventID // the last one, or the cause of what ran, if that had no event
	revision int64       // of etcd
	written  bool        // a write to etcd was the change
}

// told returns the event that says best what the kernel's last step was about, when there were so many before it. The
// next command of a script begins in the step in which the one before it acts.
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

// causedBy returns the event of the change. That of a write comes after it: when the API server has its answer.
func (m *moment) causedBy(trace *sim.Trace) sim.EventID {
	if m.written {
		return cmp.Or(trace.WriteOf(m.revision), m.event)
	}
	return m.event
}

// follow notes the moment at which the condition has come to hold.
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

// look evaluates the condition after something has changed.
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

// again follows a condition that was true, must become false, and must then become true again inside the window.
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

// words explains why a condition has not become true again.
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

// why returns the value that decided the condition, for the details of the verdict.
func (t *tracker) why(o *condition.Observer) string {
	if text := t.cond.Explain(o); text != "" {
		return " (" + text + ")"
	}
	return ""
}

// seen is like why, for a condition that held as expected. Reports may leave this value out.
func (t *tracker) seen(o *condition.Observer) string {
	t.result.Seen = t.why(o)
	return t.result.Seen
}

// opens starts watching the condition, after all events of the window's first instant.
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

// closes decides the expectation at the end of its window, or of the run.
func (t *tracker) closes(o *condition.Observer, now time.Duration) {
	if t.decided {
		return
	}
	holds, _ := t.evaluate(o)
	if t.decided { // given up
		return
	}
	if (t.verb == "always" || t.verb == "never") && now < t.window.From { // of a part that somebody has ended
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
		unknown := "" // false by definition, and maybe not what was meant
		if !t.known {
			unknown = "; it could not be evaluated at any time" + t.why(o)
		}
		t.decide(Pass, now, "from %s to %s%s", scenario.Clock(t.window.From), scenario.Clock(now), unknown)
	default: // finally, that
		if holds {
			t.decide(Pass, now, "at %s%s", scenario.Clock(now), t.seen(o))
		} else {
			t.decide(Fail, now, "not at %s%s", scenario.Clock(now), t.why(o))
		}
	}
}

// boundary is a time at which a window opens or closes, or something that was waited for may have come. One that is
// before looks at the state as it was when that time came, else all events of that time have happened.
type boundary struct {
	at     time.Duration
	before bool
	fire   func(now time.Duration)
}

// boundaries of a tracker; those of windows that end with the run are the runner's.
func (t *tracker) boundaries(o *condition.Observer) []boundary {
	var list []boundary
	if t.verb == "always" || t.verb == "never" {
		list = append(list, boundary{at: t.window.From, fire: func(now time.Duration) { t.opens(o, now) }})
	}
	if !t.endless {
		// An act at the very end of an always' or never's window is not in it any more: always up until the crash at
		// 1m.
		before := (t.verb == "always" || t.verb == "never") && t.window.To > t.window.From
		list = append(list, boundary{at: t.window.To, before: before, fire: func(now time.Duration) { t.closes(o, now) }})
	}
	return list
}
