package runner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/sim"
	"ksim/sim/api"
)

// expectationTracker evaluates one expectation over the course of a run.
type expectationTracker struct {
	// earnsPoints is set while a drill is being graded. If grading ends before the expectation's window opens, the condition is checked at
	// the end of grading instead.
	earnsPoints bool

	*scenario.Expectation
	temporalOperator     string
	cond                 *condition.Condition
	window               scenario.Window
	lastsUntilRunEnd     bool // true if the window lasts until the end of the run
	active               bool // true while the condition is being monitored
	decided              bool
	result               ExpectationResult
	everEvaluated        bool             // true if the condition was evaluated without error at least once
	firstMissing         *failedLookup    // the first evaluation that failed because an object or a field did not exist
	history              conditionHistory // earlier results, for an expectation with "again: true"
	heldAtLastEvaluation bool             // whether the condition held at the last evaluation
	changeThatMadeTrue   stateChange
	describeState        func() string // describes the actual cluster state on failure; nil outside of drills
	// describeSilentProbes returns a remark for each probe of the condition that cannot send requests at the moment.
	describeSilentProbes func() []string
	// describePassCaveats returns remarks about why the condition may hold for another reason than its author thinks.
	describePassCaveats func() []string
	// awaitsFirstResult reports whether the condition cannot be evaluated yet; see ScenarioRun.awaitsFirstResult.
	awaitsFirstResult func() bool
	isOpeningDeferred bool // the window has opened, but the condition could not be evaluated yet
}

// failedLookup records that a condition looked up something that did not exist.
type failedLookup struct {
	at      time.Duration
	message string
}

// conditionHistory tracks the earlier results of an "eventually" expectation with "again: true".
type conditionHistory struct {
	wasTrue, becameFalse bool          // whether the condition has ever been true, and whether it has become false since
	recovered            bool          // whether the condition has ever become true again after becoming false
	trueSince            time.Duration // the time at which the condition last became true
}

func newExpectationTracker(e *scenario.Expectation, language *condition.Language) (*expectationTracker, error) {
	t := &expectationTracker{Expectation: e, lastsUntilRunEnd: true, result: ExpectationResult{Name: e.Name, Verdict: VerdictUndecided}}
	for _, v := range e.Clauses() {
		if *v.Condition == "" {
			continue
		}
		cond, issues := language.Compile(string(*v.Condition))
		if issues != nil {
			return nil, fmt.Errorf("%s: %s", e.Name, issues[0].Message)
		}
		t.temporalOperator, t.cond = v.Keyword, cond
	}
	if e.Between != nil {
		t.window, t.lastsUntilRunEnd = *e.Between, false
	}
	if t.temporalOperator == "that" {
		t.window, t.lastsUntilRunEnd = scenario.Window{From: *e.At, To: *e.At}, false
	}
	// monitor from the start, because the condition must not be true before its window
	t.active = t.temporalOperator == "eventually"
	return t, nil
}

func (t *expectationTracker) decide(verdict string, at time.Duration, format string, args ...any) {
	t.decided, t.active = true, false
	t.result.Verdict = verdict
	t.result.T = at
	t.result.Detail = fmt.Sprintf(format, args...)
	if verdict == VerdictFail && t.describeSilentProbes != nil {
		t.result.Detail = strings.Join(append([]string{t.result.Detail}, t.describeSilentProbes()...), "; ")
	}
	if verdict == VerdictFail && t.describeState != nil {
		t.result.ObservedState = t.describeState()
	}
}

// evaluate returns whether the condition currently holds. changed is false if none of its inputs has changed since the
// last call.
func (t *expectationTracker) evaluate(o *condition.Observer) (holds, changed bool) {
	value, changed := t.cond.Evaluate(o)
	t.everEvaluated = t.everEvaluated || value.Err == ""
	switch {
	case value.Err == "" || t.decided:
	case value.TooExpensive:
		t.decide(VerdictFail, o.Now(), "%s", value.Err)
		return false, false
	case t.temporalOperator != "never" || o.Now() < t.window.From:
	case !value.IsNotFoundError: // Counting the error as false would let the expectation pass.
		t.decide(VerdictFail, o.Now(), "it could not be evaluated at %s (%s)", scenario.FormatScenarioTime(o.Now()), value.Err)
		return false, false
	case t.firstMissing == nil:
		t.firstMissing = &failedLookup{at: o.Now(), message: value.Err}
	}
	return value.Holds, changed
}

// stateChange identifies the point in the trace at which the cluster's state changed.
type stateChange struct {
	event    sim.EventID // the last trace event or, if the kernel step emitted none, the step's cause
	revision int64       // the etcd revision after the change
	isWrite  bool        // true if the change was an etcd write
}

// mainTraceEventOfStep returns the trace event that best describes the kernel's last step, given the trace length before
// that step. It skips events that start a command, because a script's next command starts in the same step in which the
// previous one takes effect.
func mainTraceEventOfStep(k *sim.Kernel, before int) sim.EventID {
	last := sim.EventID(k.Trace().Len())
	for id := last; id > sim.EventID(before); id-- {
		if e := k.Trace().Event(id); !e.IsUserAction() {
			return id
		}
	}
	if last > sim.EventID(before) {
		return last
	}
	return k.Cause()
}

func (c *stateChange) updateRevision(revision int64) {
	c.isWrite, c.revision = revision != c.revision, revision
}

// causeEvent returns the trace event for the change. For an etcd write, that event is emitted later, when the API
// server receives the response.
func (c *stateChange) causeEvent(trace *sim.Trace) sim.EventID {
	if c.isWrite {
		return cmp.Or(trace.EventOfRevision(c.revision), c.event)
	}
	return c.event
}

// recordCausingChange records the state change at which the condition became true.
func (t *expectationTracker) recordCausingChange(o *condition.Observer, latest stateChange) {
	value, _ := t.cond.Evaluate(o)
	switch {
	case !value.Holds:
		t.changeThatMadeTrue = stateChange{}
	case !t.heldAtLastEvaluation:
		t.changeThatMadeTrue = latest
	}
	t.heldAtLastEvaluation = value.Holds
}

// update reevaluates the condition after a state change, and decides the expectation if possible.
func (t *expectationTracker) update(o *condition.Observer, now time.Duration) {
	if t.isOpeningDeferred {
		t.openWindow(o, now)
		return
	}
	if t.awaitsFirstResult() {
		return
	}
	holds, changed := t.evaluate(o)
	if !changed {
		return
	}
	switch {
	case t.temporalOperator == "eventually" && t.MustBecomeTrueAgain:
		t.updateRecoveryExpectation(holds, now)
	case t.temporalOperator == "eventually" && holds:
		t.onConditionTrue(now)
	case t.temporalOperator == "always" && !holds:
		t.decide(VerdictFail, now, "no longer true at %s%s, wanted %s", scenario.FormatScenarioTime(now), t.explain(o), t.formatWindow())
	case t.temporalOperator == "never" && holds:
		t.decide(VerdictFail, now, "held at %s%s, wanted never%s", scenario.FormatScenarioTime(now), t.explain(o), t.windowMessageSuffix())
	}
}

// updateRecoveryExpectation handles an "again" expectation, whose condition must be true, then false, and then true again inside the
// window.
func (t *expectationTracker) updateRecoveryExpectation(holds bool, now time.Duration) {
	window := cmp.Or(t.OriginalWindow, &t.window)
	switch {
	case now > window.To && t.hasOnlyEarlyRecovery():
		t.onConditionTrue(t.history.trueSince)
	case holds && t.history.wasTrue && t.history.becameFalse && now >= window.From:
		t.onConditionTrue(now)
	case holds:
		if !t.history.wasTrue || t.history.becameFalse {
			t.history.trueSince = now
		}
		t.history.recovered = t.history.recovered || t.history.becameFalse
		t.history.wasTrue, t.history.becameFalse = true, false
	default:
		t.history.becameFalse = t.history.wasTrue
	}
}

// hasOnlyEarlyRecovery reports whether a measured condition recovered before the expectation's original window (OriginalWindow), and has
// held since. That recovery is the one to measure, unless the condition becomes false within the window.
func (t *expectationTracker) hasOnlyEarlyRecovery() bool {
	return t.OriginalWindow != nil && t.history.recovered && !t.history.becameFalse
}

func (t *expectationTracker) onConditionTrue(now time.Duration) {
	switch {
	case t.Between == nil:
		t.decide(VerdictPass, now, "%s", scenario.FormatScenarioTime(now))
	case now < t.window.From:
		t.decide(VerdictFail, now, "already true at %s, wanted %s", scenario.FormatScenarioTime(now), t.formatWindow())
	default:
		t.decide(VerdictPass, now, "%s, wanted %s", scenario.FormatScenarioTime(now), t.formatWindow())
	}
	t.result.IsMeasurement = t.result.Verdict == VerdictPass
}

// describe explains why the condition did not become true again.
func (h *conditionHistory) describe() string {
	switch {
	case !h.wasTrue:
		return "never true before"
	case h.becameFalse:
		return "true at " + scenario.FormatScenarioTime(h.trueSince) + ", but not again after that"
	}
	return "true since " + scenario.FormatScenarioTime(h.trueSince)
}

func (t *expectationTracker) formatWindow() string {
	if t.lastsUntilRunEnd {
		return "to the end"
	}
	return scenario.FormatScenarioTime(t.window.From) + " to " + scenario.FormatScenarioTime(t.window.To)
}

func (t *expectationTracker) windowMessageSuffix() string {
	if t.lastsUntilRunEnd {
		return ""
	}
	return " from " + t.formatWindow()
}

// explain returns the value that decided the condition, in parentheses, for the result's Detail.
func (t *expectationTracker) explain(o *condition.Observer) string {
	if text := t.cond.Explain(o); text != "" {
		return " (" + text + ")"
	}
	return ""
}

// explainPass returns the value that made the condition pass, for the result's Detail. It also stores that text in PassDetailSuffix so that
// reports can omit it.
func (t *expectationTracker) explainPass(o *condition.Observer) string {
	t.result.PassDetailSuffix = t.explain(o)
	return t.result.PassDetailSuffix
}

// openWindow starts monitoring the condition, after all events at the window's start time have run.
func (t *expectationTracker) openWindow(o *condition.Observer, now time.Duration) {
	if t.decided {
		return
	}
	t.active = true
	t.isOpeningDeferred = t.awaitsFirstResult()
	if t.isOpeningDeferred {
		return
	}
	holds, _ := t.evaluate(o)
	switch {
	case t.decided:
	case t.temporalOperator == "always" && !holds:
		t.decide(VerdictFail, now, "false at %s%s, wanted %s", scenario.FormatScenarioTime(now), t.explain(o), t.formatWindow())
	case t.temporalOperator == "never" && holds:
		t.decide(VerdictFail, now, "held at %s%s, wanted never%s", scenario.FormatScenarioTime(now), t.explain(o), t.windowMessageSuffix())
	}
}

// closeWindow decides the expectation at the end of its window or of the run.
func (t *expectationTracker) closeWindow(o *condition.Observer, now time.Duration) {
	if t.decided {
		return
	}
	holds, _ := t.evaluate(o)
	if t.decided { // The evaluation has failed.
		return
	}
	// this phase of the run ended before the window opened
	if (t.temporalOperator == "always" || t.temporalOperator == "never") && now < t.window.From {
		if t.earnsPoints && holds != (t.temporalOperator == "always") {
			t.decide(VerdictFail, now, "%t at %s%s, when the examination ended", holds, scenario.FormatScenarioTime(now), t.explain(o))
			return
		}
		t.decide(VerdictPass, now, "ended at %s, before %s", scenario.FormatScenarioTime(now), scenario.FormatScenarioTime(t.window.From))
		return
	}
	if t.awaitsFirstResult() {
		t.decide(VerdictFail, now, "still unknown at %s", scenario.FormatScenarioTime(now))
		return
	}
	defer t.addPassCaveats()
	// "always" and "never" have seen every change in their window, except that an outage grows between a probe's requests. A condition on
	// t is not checked again, because the window does not include its end.
	mayMissGrownOutage := readsTraffic(t.cond) && !t.cond.DependsOnTime
	switch t.temporalOperator {
	case "eventually":
		if t.MustBecomeTrueAgain {
			t.updateRecoveryExpectation(holds, now)
			switch {
			case t.decided:
			case t.hasOnlyEarlyRecovery():
				t.onConditionTrue(t.history.trueSince)
			default:
				t.decide(VerdictFail, now, "%s, wanted again %s", t.history.describe(), t.formatWindow())
			}
			return
		}
		if holds {
			t.onConditionTrue(now)
			return
		}
		wanted := ""
		if !t.lastsUntilRunEnd {
			wanted = ", wanted " + t.formatWindow()
		}
		t.decide(VerdictFail, now, "still false at %s%s%s", scenario.FormatScenarioTime(now), t.explain(o), wanted)
	case "always":
		if !holds && mayMissGrownOutage {
			t.decide(VerdictFail, now, "false at %s%s, wanted %s", scenario.FormatScenarioTime(now), t.explain(o), t.formatWindow())
			return
		}
		t.decide(VerdictPass, now, "from %s to %s%s", scenario.FormatScenarioTime(t.window.From), scenario.FormatScenarioTime(now), t.explainPass(o))
	case "never":
		if holds && mayMissGrownOutage {
			t.decide(VerdictFail, now, "held at %s%s, wanted never%s", scenario.FormatScenarioTime(now), t.explain(o), t.windowMessageSuffix())
			return
		}
		detail := "from " + scenario.FormatScenarioTime(t.window.From) + " to " + scenario.FormatScenarioTime(now)
		if remark := t.describeFailedLookups(); remark != "" {
			detail += "; " + remark
			if !t.everEvaluated {
				t.result.Caveat = remark
			}
		}
		t.decide(VerdictPass, now, "%s", detail)
	default: // the "finally" and "that" expectations
		if holds {
			t.decide(VerdictPass, now, "at %s%s", scenario.FormatScenarioTime(now), t.explainPass(o))
		} else {
			t.decide(VerdictFail, now, "false at %s%s", scenario.FormatScenarioTime(now), t.explain(o))
		}
	}
}

// addPassCaveats adds the remarks of describePassCaveats to the result of an expectation that has passed.
func (t *expectationTracker) addPassCaveats() {
	if t.result.Verdict == VerdictPass {
		t.result.Detail = strings.Join(append([]string{t.result.Evidence()}, t.describePassCaveats()...), ", ") + t.result.PassDetailSuffix
	}
}

// describeFailedLookups returns a remark for a "never" expectation that has passed although its condition looked up something that did
// not exist. That counts as false, which the author may not have intended. It returns "" if all lookups succeeded.
func (t *expectationTracker) describeFailedLookups() string {
	switch {
	case t.firstMissing == nil:
		return ""
	case !t.everEvaluated:
		return "it could not be evaluated at any time (" + t.firstMissing.message + ")"
	}
	return fmt.Sprintf("it could not be evaluated at %s (%s), which counts as false", scenario.FormatScenarioTime(t.firstMissing.at),
		t.firstMissing.message)
}

// scheduledAction is a callback that the runner fires at a given scenario time, such as when an expectation's window
// opens or closes. If beforeEvents is set, it fires before the simulation events at that time; otherwise it fires after
// them.
type scheduledAction struct {
	at           time.Duration
	beforeEvents bool
	fire         func(now time.Duration)
}

// windowOpenCloseActions returns the actions that open and close the expectation's window. A window that lasts until the end of
// the run is closed by Finish instead.
func (r *ScenarioRun) windowOpenCloseActions(t *expectationTracker) []scheduledAction {
	var list []scheduledAction
	if t.temporalOperator == "always" || t.temporalOperator == "never" {
		list = append(list, scheduledAction{at: t.window.From, fire: func(now time.Duration) {
			r.forgetResultDuringOutage(t.cond)
			t.openWindow(r.expectationObserver, now)
		}})
	}
	// An outage may pass a limit between two requests, so check the condition one nanosecond before the window.
	if t.temporalOperator == "eventually" && t.window.From > 0 && t.cond.References.HasField("longestOutage") && !t.cond.DependsOnTime {
		list = append(list, scheduledAction{at: t.window.From - 1, fire: func(now time.Duration) {
			if !t.decided {
				r.forgetResultDuringOutage(t.cond)
				t.update(r.expectationObserver, now)
			}
		}})
	}
	if !t.lastsUntilRunEnd {
		// The window of "always" and "never" excludes events at its end time, so a machine that crashes at 1m was "always
		// up" from 0s to 1m.
		before := (t.temporalOperator == "always" || t.temporalOperator == "never") && t.window.To > t.window.From
		list = append(list, scheduledAction{at: t.window.To, beforeEvents: before, fire: func(now time.Duration) {
			r.forgetResultDuringOutage(t.cond)
			t.closeWindow(r.expectationObserver, now)
		}})
	}
	return list
}

// describeMisplacedWorkloads returns a remark for each podsOf in a condition that names a workload which exists only in another namespace.
func (r *ScenarioRun) describeMisplacedWorkloads(c *condition.Condition) (remarks []string) {
	for _, mentioned := range c.MentionedWorkloads {
		wanted := api.Key{Namespace: metav1.NamespaceDefault, Name: mentioned.Name}
		if namespace, name, isQualified := strings.Cut(mentioned.Name, "/"); isQualified {
			wanted = api.Key{Namespace: namespace, Name: name}
		}
		var namesakes []api.Key
		for _, resource := range scenario.PodControllers() {
			for _, object := range r.actualClusterState.Objects(resource) {
				if object.GetName() == wanted.Name {
					namesakes = append(namesakes, api.KeyOf(object))
				}
			}
		}
		if len(namesakes) == 0 || slices.Contains(namesakes, wanted) || r.hasDeletedWorkload(wanted) {
			continue
		}
		if remark := fmt.Sprintf("but there is no workload %s, only %s", wanted, namesakes[0]); !slices.Contains(remarks, remark) {
			remarks = append(remarks, remark)
		}
	}
	return remarks
}

// hasDeletedWorkload reports whether a workload with the given namespace and name has been deleted in this run.
func (r *ScenarioRun) hasDeletedWorkload(key api.Key) bool {
	var names []string
	for _, resource := range scenario.PodControllers() {
		names = append(names, api.TraceNameForResource(resource, key.Namespace, key.Name))
	}
	trace := r.Kernel.Trace()
	for id := sim.EventID(1); id <= sim.EventID(trace.Len()); id++ {
		if e := trace.Event(id); e.Reason == "Deleted" && slices.Contains(names, e.Object) {
			return true
		}
	}
	return false
}
