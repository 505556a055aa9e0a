// Package drill runs and grades drills. A scenario sets up a fault, a learner repairs or prepares the cluster at a
// prompt, and an examination afterward determines the grade. The package also seals drills for learners, and reads saved
// sessions.
//
// Start reading at Open and Replay.
package drill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// Result is the outcome of a drill. Its JSON form is the output format of ksim drill and ksim grade.
type Result struct {
	Scenario string            `json:"scenario"`
	Seed     uint64            `json:"seed"`
	Student  string            `json:"student"`
	Score    int               `json:"score"`
	Max      int               `json:"max"`
	Passed   bool              `json:"passed"`
	Grade    []CriterionResult `json:"grade"`
	Harm     []CriterionResult `json:"harm"`
	Hints    int               `json:"hints"`    // number of hints given
	Duration runner.Seconds    `json:"duration"` // virtual time from the first prompt to "done"
	Digest   string            `json:"digest"`   // digest of the whole trace; for an exam, see each of Drills
	// Kubernetes is the release that the drill ran in. For an exam, see each of Drills.
	Kubernetes string `json:"kubernetes,omitempty"`
	// Unmodeled lists the inputs that had no effect in ksim, with times that count from the first prompt. If there are any,
	// the grade needs a review. It is never nil.
	Unmodeled []runner.Notice `json:"unmodelled"`
	// SetupFailures describes the setup steps that did not end as the scenario specifies. If there are any, the cluster may not have been
	// broken in the way that the task describes, so the grade needs a review.
	SetupFailures []string `json:"setupFailures,omitempty"`
	// Causes holds the names of the drill's root causes, if it lists any.
	Causes []string `json:"causes,omitempty"`
	// Notes are remarks for the instructor; see the Grade function.
	Notes []string `json:"-"`
	// Examined is false if an examination step did not end as the scenario specifies, which makes the grade meaningless.
	// Reason then says why, and all grade entries count as failed.
	Examined bool   `json:"examined"`
	Reason   string `json:"reason,omitempty"`
	// Drills holds the results of the exam drills that were started. Each also has an entry in Grade.
	Drills []*Result `json:"drills,omitempty"`
	// Unfinished is true if a replayed session ends without "done" and without exiting the shell. For an exam, it refers
	// to the last drill that was started.
	Unfinished bool `json:"-"`
	// FailedStepIndex is the index of the examination step that failed, or -1 if none did.
	FailedStepIndex int `json:"-"`
	// After is the result of the examination phase: the hidden steps after "done", and the traffic.
	After *runner.Result `json:"-"`
}

// CriterionResult is the verdict on one entry of a scenario's grade or harm section.
type CriterionResult struct {
	Name   string `json:"name"`
	Points int    `json:"points"`          // points that the entry is worth
	Got    int    `json:"got"`             // points earned; for a harm entry, points not lost
	Fatal  bool   `json:"fatal,omitempty"` // the entry failed, and that fails the whole drill
	Detail string `json:"detail"`
	Saw    string `json:"saw"` // description of what was observed instead; "" if the entry held
	Held   bool   `json:"-"`
	// Caveat says why it proves nothing that the entry held, if that is so. Detail includes it.
	Caveat string `json:"-"`
	// DecidedAt is when the entry was found to hold or to fail, measured from the start of its phase.
	DecidedAt runner.Seconds `json:"-"`
	// StepsStarted is the number of commands or steps that had started by DecidedAt, or 0 if that is unknown.
	StepsStarted int `json:"-"`
	// FailureAlreadyReported is set if the entry failed because of a step that an earlier entry has already reported.
	FailureAlreadyReported bool `json:"-"`
}

func criterionPoints(g *scenario.GradeCriterion) int {
	if g.Points == nil {
		return 0
	}
	return *g.Points
}

// criterionResults returns the verdicts on a list of grade or harm entries.
func criterionResults(list []scenario.GradeCriterion, result *runner.Result) []CriterionResult {
	all := []CriterionResult{}
	for i, g := range list {
		verdict := result.Expectations[i]
		e := CriterionResult{Name: g.Name, Points: criterionPoints(&g), Detail: strings.TrimSuffix(verdict.Detail, verdict.PassDetailSuffix),
			Held: verdict.Verdict == runner.VerdictPass, DecidedAt: runner.Seconds(verdict.T), StepsStarted: verdict.StepsStarted,
			Caveat: verdict.Caveat}
		if e.Held {
			e.Got = e.Points
		}
		e.Fatal = g.Fatal && !e.Held
		if !e.Held {
			e.Saw = cmp.Or(verdict.ObservedState, verdict.Detail)
		}
		all = append(all, e)
	}
	return all
}

// checkGradingSteps records whether the examination steps ended as specified. problems holds the failures of those that
// did not.
func (r *Result) checkGradingSteps(then []scenario.Step, problems []runner.ExpectationResult) {
	r.FailedStepIndex = slices.IndexFunc(then, func(s scenario.Step) bool {
		return slices.ContainsFunc(problems, func(p runner.ExpectationResult) bool { return p.FailedStep == s.Name })
	})
	r.Examined = r.FailedStepIndex < 0
	if r.Examined {
		return
	}
	name := then[r.FailedStepIndex].Name
	for _, p := range problems {
		if p.FailedStep == name {
			r.Reason = fmt.Sprintf("the step %q after done: %s", name, p.Detail)
			break
		}
	}
	for i := range r.Grade {
		e := &r.Grade[i]
		e.Got = 0
		e.Held = false
		e.Fatal = false
		e.Detail = "not examined"
		e.Saw = "not checked, because the drill could not be examined"
	}
}

// NotGradedReason explains why the drill could not be examined, or returns "" if it was.
func (r *Result) NotGradedReason() string {
	if r.Examined || r.Reason == "" {
		return ""
	}
	return "This could not be examined: " + r.Reason
}

// ZeroScoreResult returns the result for a student whose session cannot be replayed: every entry failed.
func ZeroScoreResult(s *scenario.Scenario, student string) *Result {
	r := &Result{Scenario: s.Name, Seed: SeedForStudent(student, s.Name), Student: student, Grade: []CriterionResult{}, Harm: []CriterionResult{},
		Unmodeled: []runner.Notice{}}
	for _, g := range s.Grade {
		r.Max += criterionPoints(&g)
		r.Grade = append(r.Grade, CriterionResult{Name: g.Name, Points: criterionPoints(&g)})
	}
	for _, g := range s.Harm {
		r.Harm = append(r.Harm, CriterionResult{Name: g.Name, Points: criterionPoints(&g)})
	}
	return r
}

// computeScore sets the score and whether it passes. pass is the required fraction of points, in millionths.
func (r *Result) computeScore(pass int64) {
	fatal := false
	for _, e := range r.Grade {
		r.Max += e.Points
		r.Score += e.Got
		fatal = fatal || e.Fatal
	}
	for _, e := range r.Harm {
		r.Score -= e.Points - e.Got
		fatal = fatal || e.Fatal
	}
	r.Score = max(r.Score, 0)
	if fatal || !r.Examined {
		r.Score = 0
	}
	r.Passed = !fatal && r.Examined && int64(r.Score)*1_000_000 >= pass*int64(r.Max)
}
