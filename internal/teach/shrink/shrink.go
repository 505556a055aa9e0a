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

// ErrPasses means that there is nothing to shrink, because every expectation holds.
var ErrPasses = errors.New("it passes")

// Result is a minimized scenario.
type Smaller struct {
	Text []byte
	// Fails names the expectation or step that still fails, and Detail says how.
	Fails, Detail string
	// Before and After are the sizes of the original and the minimized scenario.
	Before, After Size
}

// Size measures a scenario.
type Size struct {
	Steps, Machines int
	Length          time.Duration
}

// failure identifies the way in which a scenario fails.
type failure struct {
	name   string // name of the expectation, or "step X"
	how    string // the verdict's detail, with times, numbers and pod names masked
	late   bool   // an "eventually" expectation becomes true, but outside its window
	caused bool   // the expectation holds without the steps
}

// shrinker holds the state of the search for a smaller scenario.
type search struct {
	file     *source.Node // the current candidate
	seed     uint64
	failure  failure
	named    []string        // names that must be kept, if the steps do not cause the failure
	tried    map[string]bool // whether each candidate, keyed by its text, failed in the same way
	progress func(time.Duration) bool
	err      error  // the first internal error of the simulator
	last     *state // the smallest candidate that still fails
}

// candidate is a scenario that reproduces the failure.
type state struct {
	text   []byte
	played *proof.Played
	detail string
}

// Minimize shrinks a scenario that fails with the given seed. progress is called periodically with the number of
// candidates tried. The error is ErrPasses or an internal error.
func File(s *scenario.Scenario, seed uint64, progress func(tried int)) (*Smaller, error) {
	f := &search{seed: seed, tried: map[string]bool{}}
	f.progress = func(time.Duration) bool {
		progress(len(f.tried))
		return true
	}
	whole, err := proof.Play(s, seed, f.progress)
	if err != nil {
		return nil, err
	}
	if whole.Result.Verdict != runner.Fail {
		return nil, ErrPasses
	}
	at := slices.IndexFunc(whole.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.Verdict == runner.Fail
	})
	if f.failure, err = f.failureOf(whole, at, true); err != nil {
		return nil, err
	}
	var expected *scenario.Expectation // nil if a step fails or the cluster never became ready
	if whole.Began() && at < len(whole.Scenario.Expect) {
		expected = &whole.Scenario.Expect[at]
	}
	if expected != nil && !f.failure.caused && !f.failure.late {
		f.named = literals(expected)
	}
	f.begin(whole, expected)
	if !f.fails() {
		if f.err == nil {
			f.err = errors.New("the scenario does not fail in the same way when it is written again")
		}
		return nil, f.err
	}
	for before := (*state)(nil); before != f.last && f.err == nil; {
		before = f.last
		f.prune(f.file)
		f.shorten(expected)
	}
	return &Smaller{Text: f.last.text, Fails: f.failure.name, Detail: f.last.detail, Before: sizeOf(whole),
		After: sizeOf(f.last.played)}, f.err
}

func sizeOf(p *proof.Played) Size {
	s := p.Scenario
	return Size{len(s.Steps), len(s.Spec.Machines()), time.Duration(p.Result.Duration)}
}

// stillFails runs the current candidate and reports whether it fails in the same way as the original.
func (f *search) fails() bool {
	text, err := written(f.file)
	if err != nil || f.err != nil {
		return false
	}
	if failed, known := f.tried[string(text)]; known {
		return failed
	}
	f.tried[string(text)] = false
	s, err := scenario.Parse(scenario.Source{Name: "smaller.yaml", Data: text})
	if err != nil {
		return false
	}
	played, err := proof.Play(s, f.seed, f.progress)
	if err != nil {
		f.err = err
		return false
	}
	at := slices.IndexFunc(played.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.Verdict == runner.Fail && e.Name == f.failure.name
	})
	if at < 0 {
		return false
	}
	now, err := f.failureOf(played, at, f.failure.caused)
	if f.err = err; err != nil || now != f.failure {
		return false
	}
	f.tried[string(text)] = true
	f.last = &state{text, played, played.Result.Expectations[at].Detail}
	return true
}

var (
	clockTimes = regexp.MustCompile(`\b\d+:\d\d(\.\d)?\b`)
	podNames   = regexp.MustCompile(`(-[a-z0-9]{7,10})?-[a-z0-9]{5}\b`)
	numbers    = regexp.MustCompile(`\d*[1-9]\d*`) // excludes 0, because "none" differs from "some"
)

// failureOf describes the failed verdict with the given index. Finding out whether the steps cause the failure takes
// another run, which is done only if checkCause is set.
func (f *search) failureOf(p *proof.Played, at int, asked bool) (failure, error) {
	verdict := &p.Result.Expectations[at]
	how := clockTimes.ReplaceAllString(verdict.Detail, "T")
	how = numbers.ReplaceAllString(podNames.ReplaceAllString(how, "-*"), "#")
	failed := failure{name: verdict.Name, how: how}
	if !p.Began() || at >= len(p.Scenario.Expect) {
		return failed, nil
	}
	_, ever := p.Becomes(at)
	failed.late = ever && p.Scenario.Expect[at].Eventually != ""
	if asked {
		idle, err := p.PlayIdle(f.progress)
		if err != nil {
			return failed, err
		}
		failed.caused = idle.Began() && idle.Result.Expectations[at].Verdict == runner.Pass
	}
	return failed, nil
}

var literal = regexp.MustCompile(`"([^"]+)"|'([^']+)'`)

// conditionLiterals returns the string literals in an expectation's condition, such as names of machines, pods and
// workloads.
func literals(e *scenario.Expectation) []string {
	var list []string
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Never, e.Finally, e.That} {
		for _, match := range literal.FindAllStringSubmatch(string(c), -1) {
			list = append(list, match[1]+match[2])
		}
	}
	return list
}
