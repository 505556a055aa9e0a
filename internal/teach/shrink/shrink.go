// Package shrink makes a scenario that fails smaller, as long as it fails in the same way.
//
// It is delta debugging: it leaves out parts of the file, lowers numbers and shortens times. After each change the
// scenario is played, and the change stays if the same expectation still fails for the same reason.
//
// What must not happen is that the smaller scenario fails because what it expects is gone, too. So an expectation that
// holds without the steps must go on doing so; where it does not, all that its condition names stays.
//
// It is plain functions. Start reading at File.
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

// ErrPasses says that there is nothing to find: every expectation holds.
var ErrPasses = errors.New("it passes")

// Smaller is the scenario that is left.
type Smaller struct {
	Text []byte
	// Fails is the expectation, or the step, that still fails; Detail says how.
	Fails, Detail string
	// Before and After say how much there was, and is.
	Before, After Size
}

// Size is how large a scenario is.
type Size struct {
	Steps, Machines int
	Length          time.Duration
}

// failure is how a scenario fails.
type failure struct {
	name   string // of the expectation, or "step X"
	how    string // the verdict's detail, without what differs from run to run
	late   bool   // an eventually that becomes true, but not in its window
	caused bool   // by the steps: without them it holds
}

// search is the way to a smaller scenario.
type search struct {
	file     *source.Node // as it is now
	seed     uint64
	failure  failure
	named    []string        // what must stay, if the failure is not caused by the steps
	tried    map[string]bool // by text: it failed in the same way
	progress func(time.Duration) bool
	err      error  // the simulator has failed
	last     *state // the smallest that still fails
}

// state is a scenario that fails as it should.
type state struct {
	text   []byte
	played *proof.Played
	detail string
}

// File makes a scenario smaller that fails with a seed. progress is called now and then with the number of changes that
// were tried. Errors: ErrPasses, or the simulator has failed.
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
	var expected *scenario.Expectation // nil: a step fails, or the cluster never became ready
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

// fails plays the file as it is now, and reports whether it still fails in the same way.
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
	numbers    = regexp.MustCompile(`\d*[1-9]\d*`) // but 0: none is not the same as some
)

// failureOf returns how a play fails by the verdict with that index. Whether the steps cause it costs another play: it
// is found out if that is asked.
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

// literals returns the texts that stand in the condition of an expectation: names of machines, pods, workloads.
func literals(e *scenario.Expectation) []string {
	var list []string
	for _, c := range []scenario.Condition{e.Eventually, e.Always, e.Never, e.Finally, e.That} {
		for _, match := range literal.FindAllStringSubmatch(string(c), -1) {
			list = append(list, match[1]+match[2])
		}
	}
	return list
}
