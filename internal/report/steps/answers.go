package steps

import (
	"cmp"
	"math"
	"slices"

	"ksim/internal/report/film"
	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/learn"
)

// An answer links one of the scenario's quiz questions to the steps of the run: where it is asked, and where its answer is shown.
type answer struct {
	question scenario.Question
	asked    *draft  // the action before which the question is asked
	moment   float64 // the time that the question is about
	step     *draft  // the step that shows the answer
}

// findAnswers finds the step that shows the answer to each question. Where no step does, it adds one that states the question's
// expectation.
func (n *narrator) findAnswers() {
	for _, q := range learn.QuestionsInOrder(n.run.Scenario) {
		if asked := n.actionOf(q.BeforeStep); asked != nil {
			n.answers = append(n.answers, &answer{question: q, asked: asked})
		}
	}
	for _, a := range n.answers {
		expectation, result := n.expectationOf(&a.question)
		a.moment = n.momentOf(a, expectation, result)
		a.step = n.stepThatShows(a, expectation, result)
		n.followUserRequest(a.step, expectation)
	}
}

// followUserRequest adds a user request and its response to the messages that d shows, if the expectation e refers to a traffic probe
// of a Service. It does nothing if d already shows a user request.
func (n *narrator) followUserRequest(d *draft, e *scenario.Expectation) {
	if len(n.where(slices.Concat(d.hops...), ofKind(film.UserRequest))) > 0 {
		return
	}
	for _, probe := range n.run.Traffic {
		if probe.Service == "" || !referencesOf(e).HasProbe(probe.Name) {
			continue
		}
		from := d.at
		for _, h := range d.hops {
			_, arrived := n.flightOf(h)
			from = max(from, arrived)
		}
		request := firstOf(n.sentBetween(from, from+shortDelay, ofKind(film.UserRequest), about(probe.Name)))
		d.hops = append(d.hops, request, n.responseTo(request))
		return
	}
}

func (n *narrator) isAnswer(d *draft) bool {
	return slices.ContainsFunc(n.answers, func(a *answer) bool { return a.step == d })
}

func (n *narrator) isAskedAbout(d *draft) bool {
	return slices.ContainsFunc(n.answers, func(a *answer) bool { return a.asked == d })
}

// expectationOf returns the expectation that shows the answer to a question, or nil if there is none or it does not hold.
func (n *narrator) expectationOf(q *scenario.Question) (*scenario.Expectation, *runner.ExpectationResult) {
	right, err := n.run.Result.CorrectQuizAnswer(q)
	if err != nil || right.Shown == nil {
		return nil, nil
	}
	all := n.run.Scenario.Expect
	return &all[slices.IndexFunc(all, func(e scenario.Expectation) bool { return e.Name == right.Shown.Name })], right.Shown
}

// momentOf returns the time that a question is about.
func (n *narrator) momentOf(a *answer, e *scenario.Expectation, result *runner.ExpectationResult) float64 {
	moment := a.asked.at
	switch {
	case a.question.At != nil:
		moment += toSeconds(*a.question.At)
	case e != nil:
		moment = max(moment, toSeconds(result.T))
	}
	return min(moment, n.recording.Length)
}

// stepThatShows returns the step of a lesson's animation that reveals the answer to one of its quiz questions. It prefers a step with a
// command's output, unless the question asks when something happens.
func (n *narrator) stepThatShows(a *answer, e *scenario.Expectation, result *runner.ExpectationResult) *draft {
	q := &a.question
	if len(q.ChoiceOutputPatterns) > 0 {
		return a.asked
	}
	asksWhen := len(q.ChoiceTimes) > 0 || q.MeasuredExpectation != ""
	var matching *draft
	if e != nil && result.IsMeasurement {
		matching = n.stepAtMoment(a, toSeconds(result.T), asksWhen)
	}
	if matching != nil && (asksWhen || math.Abs(matching.at-a.moment) < shortDelay) {
		return matching
	}
	if found := cmp.Or(n.observationNear(a, e), n.stepForLastingState(a, e), matching); found != nil {
		return found
	}
	if at, ok := n.whenExpectationHolds(a, e, result); ok {
		return n.addConclusion(e, at)
	}
	return n.latestMajorStep(a)
}

// stepAtMoment returns the step that is closest in time to t, or nil if none is close enough. It must be within 0.05 seconds, or within
// 1.5 seconds if roughly is set.
func (n *narrator) stepAtMoment(a *answer, t float64, roughly bool) *draft {
	var best *draft
	shortest := 0.05 // seconds; the trace and the recording note a change a little apart
	if roughly {
		shortest = 1.5
	}
	for _, d := range n.drafts {
		// Skip the steps for a pod's creation and scheduling: the step in which the pod runs shows both, and says more.
		if d.at < a.asked.at || d.opening || d.action || d.kind() == "create" || d.kind() == "schedule" {
			continue
		}
		distance := math.Abs(d.at - t)
		for _, h := range d.hops {
			// Ignore Raft messages: several steps of an election list the same ones, so they cannot identify a step.
			if len(h) > 0 && d.lens != film.LensRaft {
				_, arrived := n.flightOf(h)
				distance = min(distance, math.Abs(arrived-t))
			}
		}
		if d.importance == minor {
			distance += 0.02
		}
		if distance < shortest {
			best, shortest = d, distance
		}
	}
	return best
}

// observationNear returns the draft of a command whose output shows the state that a question is about, or nil.
func (n *narrator) observationNear(a *answer, e *scenario.Expectation) *draft {
	if step := a.asked.step; len(a.asked.command.Deciding) > 0 && math.Abs(n.endOf(step)-a.moment) < 2*shortDelay {
		return a.asked
	}
	slack := max(a.moment-a.asked.at, longestStart) + shortDelay
	var best *draft
	for _, d := range n.drafts {
		if d.isReadOnly && d.at >= a.asked.at && n.isAboutLastingEffect(a, e, d) {
			return d
		}
		if !d.isReadOnly || d.at < a.asked.at || math.Abs(d.at-a.moment) > slack || d != a.asked && n.isAskedAbout(d) {
			continue
		}
		// A command is evidence for a question about a probe's requests only if the command fails.
		if referencesOf(e).HasTraffic() && d.step.ExitCode == 0 {
			continue
		}
		if !n.changesBetween(a, d) && (best == nil || math.Abs(d.at-a.moment) < math.Abs(best.at-a.moment)) {
			best = d
		}
	}
	return best
}

// isAboutLastingEffect reports whether a read-only command (the observation) can answer a question about a later time. That is so if
// the question's expectation is an "always" condition, and the command runs before the next action that changes something, while the
// question is about a time after that action.
func (n *narrator) isAboutLastingEffect(a *answer, e *scenario.Expectation, observation *draft) bool {
	next := n.nextChange(a.asked.at + shortDelay)
	if e == nil || e.Always == "" || a.moment < next || observation.at > next || n.isAskedAbout(observation) {
		return false
	}
	return !referencesOf(e).HasTraffic() && (e.Between == nil || observation.at >= toSeconds(e.Between.From))
}

// changesBetween reports whether an action or a major event happens between the time that a question is about and a read-only command
// (the observation). An action or event at exactly one of those times counts as happening just after it.
func (n *narrator) changesBetween(a *answer, observation *draft) bool {
	from := min(a.moment, observation.at) - secondsBeforeAction
	to := max(a.moment, observation.at) - secondsBeforeAction
	return slices.ContainsFunc(n.drafts, func(d *draft) bool {
		isWait := d.hold > 0 && !d.action
		return d.at > from && d.at < to && d != a.asked && d.importance == major && !d.isReadOnly && !isWait && !d.conclusion
	})
}

// conditionOf returns the condition of an expectation, or "" if e is nil.
func conditionOf(e *scenario.Expectation) string {
	if e == nil {
		return ""
	}
	return string(cmp.Or(e.Eventually, e.Always, e.Never, e.Finally, e.HoldsAtTime))
}

func referencesOf(e *scenario.Expectation) condition.References {
	return condition.ReferencesOf(conditionOf(e))
}

// stepForLastingState returns a step that describes a lasting state, such as a lost quorum, if the expectation's condition mentions that
// state and it still holds at the time that the question is about. Otherwise it returns nil.
func (n *narrator) stepForLastingState(a *answer, e *scenario.Expectation) *draft {
	for _, d := range n.drafts {
		refers := d.isReferencedBy != nil && d.isReferencedBy(referencesOf(e))
		if refers && d.at >= a.asked.at && d.at-d.lead <= a.moment && a.moment <= d.until {
			return d
		}
	}
	return nil
}

// whenExpectationHolds returns a time near the question's moment at which its expectation is known to hold.
func (n *narrator) whenExpectationHolds(a *answer, e *scenario.Expectation, result *runner.ExpectationResult) (at float64, ok bool) {
	switch {
	case e == nil:
		return 0, false
	case e.Always != "" || e.Never != "":
		at = a.moment
		if change := n.nextChange(at - shortDelay); change > a.asked.at && change < at+shortDelay {
			at = change - shortDelay // the picture must not show the next action yet
		}
		if e.Between != nil {
			at = min(max(at, toSeconds(e.Between.From)), toSeconds(e.Between.To))
		}
	case e.Finally != "":
		at = n.recording.Length
		if n.nextChange(a.moment) < at {
			return 0, false
		}
	default:
		at = toSeconds(result.T)
	}
	at = min(at, n.recording.Length-defaultHold)
	return at, at > a.asked.at
}

// addConclusion adds and returns a step that states one of the scenario's expectations. If that step was already added for another quiz
// question, it is reused.
func (n *narrator) addConclusion(e *scenario.Expectation, at float64) *draft {
	id := "shown/" + cmp.Or(slug(e.Name), "expectation")
	if d := n.draftWithID(id); d != nil && d.at == at {
		return d
	}
	d := &draft{id: id, importance: major, conclusion: true, at: at, lead: at - n.lastChange(at),
		sentence: e.Name, focus: n.troubledMachines(at)}
	// Also highlight the pods from the major steps since the last action, because the conclusion follows from what happened to them.
	for _, earlier := range n.drafts {
		if earlier.at >= n.lastChange(at) && earlier.at <= at && earlier.importance == major {
			d.focus = append(d.focus, filter(earlier.focus, func(name string) bool { return kindOf(name) == "pod" })...)
		}
	}
	for i := range n.run.Traffic {
		probe := &n.run.Traffic[i]
		if !referencesOf(e).HasProbe(probe.Name) {
			continue
		}
		d.lens = lensOfProbe(probe)
		if referencesOf(e).HasProbeField(probe.Name, "up", "failed", "longestOutage") {
			d.reason = requestsSoFar(probe, at)
		}
		break
	}
	n.add(d)
	return d
}

// latestMajorStep returns the last major step up to the time that a question is about. If there is none after the question is asked, it
// returns the action before which the question is asked.
func (n *narrator) latestMajorStep(a *answer) *draft {
	latest := a.asked
	for _, d := range n.drafts {
		if d.at > latest.at && d.at <= a.moment+shortDelay && d.importance == major && !d.detail && !d.excluded && !n.isAskedAbout(d) {
			latest = d
		}
	}
	return latest
}
