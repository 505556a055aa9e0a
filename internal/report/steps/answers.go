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

// A quizAnswer links one of the scenario's quiz questions to the steps of the run: where it is asked, and where its answer is shown.
type quizAnswer struct {
	question       scenario.Question
	askedBefore    *stepDraft // the action before which the quiz question is asked
	timeAskedAbout float64    // the time that the quiz question is about
	step           *stepDraft // the step that shows the answer to the quiz question
}

// findAnswers finds the step that shows the answer to each question. Where no step does, it adds one that states the question's
// expectation.
func (n *narrator) findAnswers() {
	for _, q := range learn.QuestionsInOrder(n.run.Scenario) {
		if asked := n.actionOf(q.BeforeStep); asked != nil {
			n.answers = append(n.answers, &quizAnswer{question: q, askedBefore: asked})
		}
	}
	for _, a := range n.answers {
		expectation, result := n.expectationOf(&a.question)
		a.timeAskedAbout = n.timeAskedAbout(a, expectation, result)
		a.step = n.stepThatShows(a, expectation, result)
		n.followUserRequest(a.step, expectation)
	}
}

// followUserRequest adds a user request and its response to the messages that d shows, if the expectation e refers to a traffic probe
// of a Service. It does nothing if d already shows a user request.
func (n *narrator) followUserRequest(d *stepDraft, e *scenario.Expectation) {
	if len(n.filterMessages(slices.Concat(d.hops...), ofKind(film.UserRequest))) > 0 {
		return
	}
	for _, probe := range n.run.Traffic {
		if probe.Service == "" || !referencesOf(e).HasProbe(probe.Name) {
			continue
		}
		from := d.at
		for _, h := range d.hops {
			_, arrived := n.sendAndArrivalTimes(h)
			from = max(from, arrived)
		}
		request := firstOf(n.sentBetween(from, from+maxEffectDelaySeconds, ofKind(film.UserRequest), aboutObject(probe.Name)))
		d.hops = append(d.hops, request, n.responseTo(request))
		return
	}
}

func (n *narrator) isAnswer(d *stepDraft) bool {
	return slices.ContainsFunc(n.answers, func(a *quizAnswer) bool { return a.step == d })
}

func (n *narrator) isAskedAbout(d *stepDraft) bool {
	return slices.ContainsFunc(n.answers, func(a *quizAnswer) bool { return a.askedBefore == d })
}

// expectationOf returns the expectation that shows the answer to a quiz question, or nil if there is none or it does not hold.
func (n *narrator) expectationOf(q *scenario.Question) (*scenario.Expectation, *runner.ExpectationResult) {
	right, err := n.run.Result.CorrectQuizAnswer(q)
	if err != nil || right.DemonstratingExpectation == nil {
		return nil, nil
	}
	all := n.run.Scenario.Expect
	return &all[slices.IndexFunc(all, func(e scenario.Expectation) bool { return e.Name == right.DemonstratingExpectation.Name })], right.DemonstratingExpectation
}

// timeAskedAbout returns the time that a quiz question is about.
func (n *narrator) timeAskedAbout(a *quizAnswer, e *scenario.Expectation, result *runner.ExpectationResult) float64 {
	moment := a.askedBefore.at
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
func (n *narrator) stepThatShows(a *quizAnswer, e *scenario.Expectation, result *runner.ExpectationResult) *stepDraft {
	q := &a.question
	if len(q.ChoiceOutputPatterns) > 0 {
		return a.askedBefore
	}
	asksWhen := len(q.ChoiceTimes) > 0 || q.MeasuredExpectation != ""
	var matching *stepDraft
	if e != nil && result.IsMeasurement {
		matching = n.stepAtMoment(a, toSeconds(result.T), asksWhen)
	}
	if matching != nil && (asksWhen || math.Abs(matching.at-a.timeAskedAbout) < maxEffectDelaySeconds) {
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
func (n *narrator) stepAtMoment(a *quizAnswer, t float64, roughly bool) *stepDraft {
	var best *stepDraft
	shortest := 0.05 // tolerance in seconds, because the trace and the recording give a change slightly different times
	if roughly {
		shortest = 1.5
	}
	for _, d := range n.drafts {
		// Skip the steps for a pod's creation and scheduling: the step in which the pod runs shows both, and says more.
		if d.at < a.askedBefore.at || d.showsNormalOperation || d.isUserAction || d.kind() == "create" || d.kind() == "schedule" {
			continue
		}
		distance := math.Abs(d.at - t)
		for _, h := range d.hops {
			// Ignore Raft messages: several steps of an election list the same ones, so they cannot identify a step.
			if len(h) > 0 && d.lens != film.LensRaft {
				_, arrived := n.sendAndArrivalTimes(h)
				distance = min(distance, math.Abs(arrived-t))
			}
		}
		if d.importance == importanceMinor {
			distance += 0.02
		}
		if distance < shortest {
			best, shortest = d, distance
		}
	}
	return best
}

// observationNear returns the narration step of a command whose output shows the state that a quiz question is about, or nil.
func (n *narrator) observationNear(a *quizAnswer, e *scenario.Expectation) *stepDraft {
	if step := a.askedBefore.step; len(a.askedBefore.command.Deciding) > 0 && math.Abs(n.endOf(step)-a.timeAskedAbout) < 2*maxEffectDelaySeconds {
		return a.askedBefore
	}
	slack := max(a.timeAskedAbout-a.askedBefore.at, lateStartThresholdSeconds) + maxEffectDelaySeconds
	var best *stepDraft
	for _, d := range n.drafts {
		if d.isReadOnly && d.at >= a.askedBefore.at && n.isAboutLastingEffect(a, e, d) {
			return d
		}
		if !d.isReadOnly || d.at < a.askedBefore.at || math.Abs(d.at-a.timeAskedAbout) > slack || d != a.askedBefore && n.isAskedAbout(d) {
			continue
		}
		// A command is evidence for a quiz question about a probe's requests only if the command fails.
		if referencesOf(e).HasTraffic() && d.step.ExitCode == 0 {
			continue
		}
		if !n.changesBetween(a, d) && (best == nil || math.Abs(d.at-a.timeAskedAbout) < math.Abs(best.at-a.timeAskedAbout)) {
			best = d
		}
	}
	return best
}

// isAboutLastingEffect reports whether a read-only command (the observation) can answer a quiz question about a later time. That is so if
// the question's expectation is an "always" condition, and the command runs before the next action that changes something, while the
// question is about a time after that action.
func (n *narrator) isAboutLastingEffect(a *quizAnswer, e *scenario.Expectation, observation *stepDraft) bool {
	next := n.nextChangeTime(a.askedBefore.at + maxEffectDelaySeconds)
	if e == nil || e.Always == "" || a.timeAskedAbout < next || observation.at > next || n.isAskedAbout(observation) {
		return false
	}
	return !referencesOf(e).HasTraffic() && (e.Between == nil || observation.at >= toSeconds(e.Between.From))
}

// changesBetween reports whether an action or a major event happens between the time that a quiz question is about and a read-only command
// (the observation). An action or event at exactly one of those times counts as happening just after it.
func (n *narrator) changesBetween(a *quizAnswer, observation *stepDraft) bool {
	from := min(a.timeAskedAbout, observation.at) - secondsBeforeAction
	to := max(a.timeAskedAbout, observation.at) - secondsBeforeAction
	return slices.ContainsFunc(n.drafts, func(d *stepDraft) bool {
		isWait := d.holdSeconds > 0 && !d.isUserAction
		return d.at > from && d.at < to && d != a.askedBefore && d.importance == importanceMajor && !d.isReadOnly && !isWait && !d.isConclusion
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
func (n *narrator) stepForLastingState(a *quizAnswer, e *scenario.Expectation) *stepDraft {
	for _, d := range n.drafts {
		refers := d.isReferencedBy != nil && d.isReferencedBy(referencesOf(e))
		if refers && d.at >= a.askedBefore.at && d.at-d.leadInSeconds <= a.timeAskedAbout && a.timeAskedAbout <= d.stateLastsUntil {
			return d
		}
	}
	return nil
}

// whenExpectationHolds returns a time near the moment that a quiz question is about, at which the question's expectation is known to hold.
func (n *narrator) whenExpectationHolds(a *quizAnswer, e *scenario.Expectation, result *runner.ExpectationResult) (at float64, ok bool) {
	switch {
	case e == nil:
		return 0, false
	case e.Always != "" || e.Never != "":
		at = a.timeAskedAbout
		if change := n.nextChangeTime(at - maxEffectDelaySeconds); change > a.askedBefore.at && change < at+maxEffectDelaySeconds {
			at = change - maxEffectDelaySeconds // the picture must not show the next action yet
		}
		if e.Between != nil {
			at = min(max(at, toSeconds(e.Between.From)), toSeconds(e.Between.To))
		}
	case e.Finally != "":
		at = n.recording.Length
		if n.nextChangeTime(a.timeAskedAbout) < at {
			return 0, false
		}
	default:
		at = toSeconds(result.T)
	}
	at = min(at, n.recording.Length-defaultHoldSimSeconds)
	return at, at > a.askedBefore.at
}

// addConclusion adds and returns a step that states one of the scenario's expectations. If that step was already added for another quiz
// question, it is reused.
func (n *narrator) addConclusion(e *scenario.Expectation, at float64) *stepDraft {
	id := "shown/" + cmp.Or(slug(e.Name), "expectation")
	if d := n.draftWithID(id); d != nil && d.at == at {
		return d
	}
	d := &stepDraft{id: id, importance: importanceMajor, isConclusion: true, at: at, leadInSeconds: at - n.lastChangeTime(at),
		sentence: e.Name, focus: n.troubledMachines(at)}
	// Also highlight the pods from the major steps since the last action, because the conclusion follows from what happened to them.
	for _, earlier := range n.drafts {
		if earlier.at >= n.lastChangeTime(at) && earlier.at <= at && earlier.importance == importanceMajor {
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
			d.reason = describeRequestsSoFar(probe, at)
		}
		break
	}
	n.add(d)
	return d
}

// latestMajorStep returns the last major step up to the time that a quiz question is about. If there is none after the question is asked,
// it returns the action before which the question is asked.
func (n *narrator) latestMajorStep(a *quizAnswer) *stepDraft {
	latest := a.askedBefore
	for _, d := range n.drafts {
		if d.at > latest.at && d.at <= a.timeAskedAbout+maxEffectDelaySeconds && d.importance == importanceMajor && !d.explainsMechanism &&
			!d.excludedFromLesson && !n.isAskedAbout(d) {
			latest = d
		}
	}
	return latest
}
