// Package shrink reduces a failing scenario to a smaller one that fails in the same way.
//
// It uses delta debugging: it removes parts of the file, lowers numbers and shortens times. After each change it runs
// the scenario, and keeps the change if the same expectation still fails for the same reason.
//
// The smaller scenario must not fail merely because the objects that it expects were removed. So an expectation that
// holds without the steps must continue to do so; otherwise, everything that its condition names is kept.
//
// Start reading at Minimize.
package shrink

import (
	"errors"
	"regexp"
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
)

// ErrScenarioPasses means that there is nothing to shrink, because every expectation holds.
var ErrScenarioPasses = errors.New("it passes")

// Result is a minimized scenario.
type Result struct {
	Text []byte
	// FailingCheck names the expectation or step that still fails, and Detail says how.
	FailingCheck, Detail string
	// OriginalSize and MinimizedSize are the sizes of the original and the minimized scenario.
	OriginalSize, MinimizedSize ScenarioSize
	// Unmodeled lists the inputs of the minimized scenario that ksim does not model. They may be why it fails.
	Unmodeled []runner.Notice
}

// ScenarioSize measures a scenario.
type ScenarioSize struct {
	Steps, Machines int
	Length          time.Duration
}

// failureSignature identifies the way in which a scenario fails.
type failureSignature struct {
	name                  string // name of the expectation, or "step X"
	detail                string // the verdict's detail, with times, numbers and pod names masked
	heldOutsideTimeWindow bool   // an "eventually" expectation becomes true, but outside its window
	causedBySteps         bool   // the expectation holds without the steps
}

// shrinker holds the state of the search for a smaller scenario.
type shrinker struct {
	candidateYAML   *source.Node // the current candidate
	seed            uint64
	failure         failureSignature
	requiredNames   []string        // names that must be kept, if the steps do not cause the failure
	triedCandidates map[string]bool // whether each candidate, keyed by its text, failed in the same way
	progress        func(time.Duration) bool
	err             error      // the first internal error of the simulator
	best            *candidate // the smallest candidate that still fails
}

// candidate is a scenario that reproduces the failure.
type candidate struct {
	text   []byte
	run    *proof.SeedRun
	detail string
}

// Minimize shrinks a scenario that fails with the given seed. progress is called periodically with the number of
// candidates tried. The error is ErrScenarioPasses or an internal error.
func Minimize(s *scenario.Scenario, seed uint64, progress func(tried int)) (*Result, error) {
	f := &shrinker{seed: seed, triedCandidates: map[string]bool{}}
	f.progress = func(time.Duration) bool {
		progress(len(f.triedCandidates))
		return true
	}
	whole, err := proof.RunSeed(s, seed, f.progress)
	if err != nil {
		return nil, err
	}
	if whole.Result.Verdict != runner.VerdictFail {
		return nil, ErrScenarioPasses
	}
	at := slices.IndexFunc(whole.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.Verdict == runner.VerdictFail
	})
	if f.failure, err = f.failureOf(whole, at, true); err != nil {
		return nil, err
	}
	var expected *scenario.Expectation // nil if a step fails or the cluster never became ready
	if whole.ClusterStarted() && at < len(whole.Scenario.Expect) {
		expected = &whole.Scenario.Expect[at]
	}
	if expected != nil && !f.failure.causedBySteps && !f.failure.heldOutsideTimeWindow {
		f.requiredNames = conditionLiterals(expected)
	}
	f.buildInitialCandidate(whole, expected)
	if !f.stillFails() {
		if f.err == nil {
			f.err = errors.New("the scenario does not fail in the same way when it is written again")
		}
		return nil, f.err
	}
	for before := (*candidate)(nil); before != f.best && f.err == nil; {
		before = f.best
		f.prune(f.candidateYAML)
		f.shortenTimes(expected)
	}
	return &Result{Text: f.best.text, FailingCheck: f.failure.name, Detail: f.best.detail, OriginalSize: sizeOf(whole),
		MinimizedSize: sizeOf(f.best.run), Unmodeled: f.best.run.Result.Unmodeled}, f.err
}

func sizeOf(p *proof.SeedRun) ScenarioSize {
	s := p.Scenario
	return ScenarioSize{len(s.Steps), len(s.Spec.Machines()), time.Duration(p.Result.Duration)}
}

// stillFails runs the current candidate and reports whether it fails in the same way as the original.
func (f *shrinker) stillFails() bool {
	text, err := marshalFile(f.candidateYAML)
	if err != nil || f.err != nil {
		return false
	}
	if failed, known := f.triedCandidates[string(text)]; known {
		return failed
	}
	f.triedCandidates[string(text)] = false
	s, err := scenario.Parse(scenario.Source{Name: "smaller.yaml", Data: text})
	if err != nil {
		return false
	}
	seedRun, err := proof.RunSeed(s, f.seed, f.progress)
	if err != nil {
		f.err = err
		return false
	}
	at := slices.IndexFunc(seedRun.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.Verdict == runner.VerdictFail && e.Name == f.failure.name
	})
	if at < 0 {
		return false
	}
	now, err := f.failureOf(seedRun, at, f.failure.causedBySteps)
	f.err = err
	if err != nil || now != f.failure {
		return false
	}
	f.triedCandidates[string(text)] = true
	f.best = &candidate{text, seedRun, seedRun.Result.Expectations[at].Detail}
	return true
}

var (
	clockTimePattern     = regexp.MustCompile(`\b\d+:\d\d(\.\d)?\b`)
	podSuffixPattern     = regexp.MustCompile(`(-[a-z0-9]{7,10})?-[a-z0-9]{5}\b`)
	nonzeroNumberPattern = regexp.MustCompile(`\d*[1-9]\d*`) // excludes 0, because "none" differs from "some"
)

// failureOf describes the failed verdict with the given index. Finding out whether the steps cause the failure takes
// another run, which is done only if checkCause is set.
func (f *shrinker) failureOf(p *proof.SeedRun, at int, checkCause bool) (failureSignature, error) {
	verdict := &p.Result.Expectations[at]
	how := clockTimePattern.ReplaceAllString(verdict.Detail, "T")
	how = nonzeroNumberPattern.ReplaceAllString(podSuffixPattern.ReplaceAllString(how, "-*"), "#")
	failed := failureSignature{name: verdict.Name, detail: how}
	if !p.ClusterStarted() || at >= len(p.Scenario.Expect) {
		return failed, nil
	}
	_, becameTrue := p.BecameTrueAt(at)
	failed.heldOutsideTimeWindow = becameTrue && p.Scenario.Expect[at].Eventually != ""
	if checkCause {
		idle, err := p.RunWithoutSteps(f.progress)
		if err != nil {
			return failed, err
		}
		failed.causedBySteps = idle.ClusterStarted() && idle.Result.Expectations[at].Verdict == runner.VerdictPass
	}
	return failed, nil
}

var stringLiteralPattern = regexp.MustCompile(`"([^"]+)"|'([^']+)'`)

// conditionLiterals returns the string literals in an expectation's condition, such as names of machines, pods and
// workloads.
func conditionLiterals(e *scenario.Expectation) []string {
	var list []string
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Never, e.Finally, e.HoldsAtTime} {
		for _, match := range stringLiteralPattern.FindAllStringSubmatch(string(c), -1) {
			list = append(list, match[1]+match[2])
		}
	}
	return list
}
