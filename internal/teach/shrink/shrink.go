// Package shrink reduces a failing scenario to a smaller one that fails in the same way.
//
// It uses delta debugging: it removes parts of the file, lowers numbers and shortens times. After each change it runs
// the scenario, and keeps the change if the same expectation still fails for the same reason.
//
// The smaller scenario must not fail merely because the objects that it expects were removed. So an expectation that
// holds without the steps, outside its window or in a longer run must continue to do so. Otherwise, everything that its
// condition names is kept, and the condition must see the same values. The objects that a failing step waits for are
// kept in the same way. A failing step must keep its exit status, and must still succeed without the steps that make it fail. Steps that
// succeed in the original must still succeed.
//
// Start reading at Minimize.
package shrink

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/proof"
)

// ErrScenarioPasses means that there is nothing to shrink, because every expectation holds.
var ErrScenarioPasses = errors.New("it passes")

// ErrCopiedCluster means that the scenario's cluster comes from a dump. Its machines and objects are not in the file, so they
// cannot be removed from it.
var ErrCopiedCluster = errors.New("its cluster is a copy")

// ErrNotSelfContained means that the failure depends on something that the smaller file cannot hold.
var ErrNotSelfContained = errors.New("it fails differently as a single file, which has no clients section and no names for its manifests")

// extraRunDuration is how much longer a scenario runs to find out whether it merely ended too early. A heuristic: it covers the
// default toleration of five minutes and the longest back-offs. Slower settings of the cluster or its pods add to it.
const extraRunDuration = 15 * time.Minute

// Result is a minimized scenario.
type Result struct {
	Text []byte
	// FailingCheck names the expectation or step that still fails, and Detail says how.
	FailingCheck, Detail string
	// Explanation tells the user that the run ends too early, or that steps which matter may have been removed. It may be empty.
	Explanation string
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
	detail                string // the verdict's detail with times and pod names masked; numbers are masked too, unless isUnexplained is true
	exitStatus            int    // the exit status of the failing step; 0 for an expectation
	heldOutsideTimeWindow bool   // an "eventually" expectation becomes true, but outside its window
	causedBySteps         bool   // the expectation holds without the steps
	holdsInLongerRun      bool   // the run ends before the condition becomes true or the step finishes
}

// isUnexplained reports whether the failure cannot be attributed to the scenario's steps, to the expectation's time window, or to the run
// ending too early.
func (s failureSignature) isUnexplained() bool {
	return !s.heldOutsideTimeWindow && !s.causedBySteps && !s.holdsInLongerRun
}

// shrinker holds the state of the search for a smaller scenario.
type shrinker struct {
	candidateYAML *source.Node // the current candidate
	seed          uint64
	failure       failureSignature
	// names that the failing condition mentions, which shrinking must not remove; set only if failure.isUnexplained().
	requiredNames   []string
	necessarySteps  []*source.Node  // the original passes if any one of these steps is removed
	failingStep     *source.Node    // the step whose failure is being shrunk; nil if it is an expectation's
	necessaryLines  []scriptLine    // the original passes if any one of these lines is removed from its step
	failingSteps    []string        // the names of the steps that fail in the original
	triedCandidates map[string]bool // whether each candidate, keyed by its text, failed in the same way
	progress        func(time.Duration) bool
	err             error            // the first internal error of the simulator, or runner.ErrInterrupted
	best            *reducedScenario // the smallest candidate that still fails
}

// reducedScenario is a scenario that reproduces the failure.
type reducedScenario struct {
	text   []byte
	run    *proof.SeedRun
	detail string
}

// Minimize shrinks a scenario that fails with the given seed. progress is called periodically with the number of
// candidates tried. The error is ErrScenarioPasses, ErrCopiedCluster, ErrNotSelfContained or an internal error.
//
// If progress returns false, the error is runner.ErrInterrupted, and the result is the smallest failing scenario so far, if any.
func Minimize(s *scenario.Scenario, seed uint64, progress func(tried int) bool) (*Result, error) {
	if len(s.Cluster.Dump) > 0 || s.Cluster.EtcdSnapshotFile != "" {
		return nil, ErrCopiedCluster
	}
	f := &shrinker{seed: seed, triedCandidates: map[string]bool{}}
	f.progress = func(time.Duration) bool { return progress(len(f.triedCandidates)) }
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
	if f.failure, err = f.failureOf(whole, at, failureSignature{causedBySteps: true, holdsInLongerRun: true}); err != nil {
		return nil, err
	}
	f.failingSteps = failingSteps(whole)
	var expected *scenario.Expectation // nil if a step fails or the cluster never became ready
	if whole.ClusterStarted() && at < len(whole.Scenario.Expect) {
		expected = &whole.Scenario.Expect[at]
	}
	if f.failure.isUnexplained() {
		f.requiredNames = conditionLiterals(failingConditions(whole, expected, at))
	}
	f.buildInitialCandidate(whole, expected)
	if !f.stillFails() {
		if f.err == nil {
			f.err = ErrNotSelfContained
		}
		return nil, f.err
	}
	if verdict := whole.Result.Expectations[at]; verdict.FailedStep != "" {
		f.failingStep = yamlListItems(f.candidateYAML.Get("steps"))[verdict.FailedStepIndex]
	}
	f.findNecessarySteps()
	// A failing step is necessary itself, and so is its failing line. Anything beyond that is a cause.
	foundCause := f.failingStep != nil && (len(f.necessarySteps) > 1 || len(f.necessaryLines) > 1)
	for before := (*reducedScenario)(nil); before != f.best && f.err == nil; {
		before = f.best
		f.prune(f.candidateYAML)
		f.shortenTimes(expected)
	}
	result := &Result{Text: f.best.text, FailingCheck: f.failure.name, Detail: f.best.detail, OriginalSize: sizeOf(whole),
		MinimizedSize: sizeOf(f.best.run), Unmodeled: f.best.run.Result.Unmodeled}
	switch {
	case f.failure.holdsInLongerRun && expected != nil && expected.Between != nil:
		result.Explanation = "the condition becomes true only after the end of the run"
	case f.failure.holdsInLongerRun:
		result.Explanation = "it fails only because the run ends too early"
	case f.failure.isUnexplained() && expected != nil && result.MinimizedSize.Steps < result.OriginalSize.Steps:
		result.Explanation = "it also fails without any steps, so the removed steps may be the ones that were meant to make it hold"
	case f.failure.isUnexplained() && whole.ClusterStarted() && !foundCause:
		result.Explanation = "ksim found no change that makes it pass, so the smaller scenario may fail for another reason than the original"
	}
	return result, f.err
}

// findNecessarySteps finds the steps, and lines of steps, that the original needs in order to fail. They must stay: otherwise removing a
// repair could turn a harmless fault into the cause, and the real cause would then seem unnecessary.
func (f *shrinker) findNecessarySteps() {
	for _, step := range yamlListItems(f.candidateYAML.Get("steps")) {
		if !f.passesWithoutStep(step) {
			continue
		}
		f.necessarySteps = append(f.necessarySteps, step)
		run := step.Get("run")
		if run == nil {
			continue
		}
		if lines := scriptLines(run); len(lines) > 1 {
			for _, text := range lines {
				if line := (scriptLine{run, text}); f.passesWithoutLine(line) {
					f.necessaryLines = append(f.necessaryLines, line)
				}
			}
		}
	}
}

// scriptLine is a line of a step's commands.
type scriptLine struct {
	run  *source.Node
	text string
}

func scriptLines(run *source.Node) []string {
	return strings.Split(strings.TrimRight(run.Text, "\n"), "\n")
}

// passesWithoutStep reports whether the current candidate passes if one of its steps is removed.
func (f *shrinker) passesWithoutStep(step *source.Node) bool {
	steps := f.candidateYAML.Get("steps")
	all := steps.Items
	defer func() { steps.Items = all }()
	steps.Items = slices.DeleteFunc(slices.Clone(all), func(other *source.Node) bool { return other == step })
	return f.passes()
}

// passesWithoutLine reports whether the current candidate passes if the first occurrence of a line is removed from its step.
func (f *shrinker) passesWithoutLine(line scriptLine) bool {
	whole, lines := line.run.Text, scriptLines(line.run)
	defer func() { line.run.Text = whole }()
	i := slices.Index(lines, line.text)
	if i < 0 { // It is an empty line, and has become the last one.
		return f.passes()
	}
	line.run.Text = cmp.Or(strings.Join(slices.Delete(lines, i, i+1), "\n"), "true") // A step must have a command.
	return f.passes()
}

// passes runs the current candidate, and reports whether it is valid and no longer shows the failure. If that is a step's, other failures
// do not matter. Otherwise nothing may fail.
func (f *shrinker) passes() bool {
	text, err := marshalFile(f.candidateYAML)
	if err != nil {
		return false
	}
	run := f.runCandidate(text)
	if run == nil || f.failingStep == nil {
		return run != nil && run.Result.Verdict == runner.VerdictPass
	}
	index := slices.Index(yamlListItems(f.candidateYAML.Get("steps")), f.failingStep)
	return run.ClusterStarted() && !slices.ContainsFunc(run.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.FailedStep != "" && e.FailedStepIndex == index
	})
}

// keepsCauseOfFailingStep reports whether the failing step still succeeds without any one of the necessary steps and lines. If it does not,
// it now fails for another reason.
func (f *shrinker) keepsCauseOfFailingStep() bool {
	for _, step := range f.necessarySteps {
		if step != f.failingStep && !f.passesWithoutStep(step) {
			return false
		}
	}
	return !slices.ContainsFunc(f.necessaryLines, func(line scriptLine) bool { return !f.passesWithoutLine(line) })
}

// runCandidate runs a scenario file. It returns nil if the file is invalid, or if f.err is set before or by the run.
func (f *shrinker) runCandidate(text []byte) *proof.SeedRun {
	s, err := scenario.Parse(scenario.Source{Name: "smaller.yaml", Data: text})
	if err != nil || f.err != nil {
		return nil
	}
	run, err := proof.RunSeed(s, f.seed, f.progress)
	if err != nil {
		f.err = err
		return nil
	}
	return run
}

// failingSteps returns the names of the steps that failed in a run.
func failingSteps(p *proof.SeedRun) []string {
	var names []string
	for _, e := range p.Result.Expectations {
		if e.FailedStep != "" {
			names = append(names, e.FailedStep)
		}
	}
	return names
}

func sizeOf(p *proof.SeedRun) ScenarioSize {
	s := p.Scenario
	return ScenarioSize{len(s.Steps), len(s.Spec.Machines()), time.Duration(p.Result.Duration)}
}

// stillFails runs the current candidate and reports whether it fails in the same way as the original.
func (f *shrinker) stillFails() bool {
	if f.err != nil {
		return false
	}
	text, err := marshalFile(f.candidateYAML)
	if err != nil {
		return false
	}
	if failed, known := f.triedCandidates[string(text)]; known {
		return failed
	}
	f.triedCandidates[string(text)] = false
	seedRun := f.runCandidate(text)
	if seedRun == nil {
		return false
	}
	at := slices.IndexFunc(seedRun.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.Verdict == runner.VerdictFail && e.Name == f.failure.name
	})
	isNew := func(step string) bool { return !slices.Contains(f.failingSteps, step) }
	if at < 0 || slices.ContainsFunc(failingSteps(seedRun), isNew) {
		return false
	}
	now, err := f.failureOf(seedRun, at, f.failure)
	f.err = err
	if err != nil || now != f.failure {
		return false
	}
	if f.failingStep != nil && !f.keepsCauseOfFailingStep() {
		return false
	}
	f.triedCandidates[string(text)] = true
	f.best = &reducedScenario{text, seedRun, seedRun.Result.Expectations[at].Detail}
	return true
}

var (
	clockTimePattern = regexp.MustCompile(`\b\d+(:\d\d){1,2}(\.\d)?\b`)
	podSuffixPattern = regexp.MustCompile(`(-[a-z0-9]{7,10})?-[a-z0-9]{5}\b`)
	// matches the numbers to mask in a failure message; 0 stays, because "none" is a different failure from "some".
	nonzeroNumberPattern = regexp.MustCompile(`\d*[1-9]\d*`)
)

// failureOf describes the failed verdict with the given index. The fields causedBySteps and holdsInLongerRun each take another
// run, so they are determined only if they are set in wanted.
func (f *shrinker) failureOf(p *proof.SeedRun, at int, wanted failureSignature) (failureSignature, error) {
	verdict := &p.Result.Expectations[at]
	withNumbers := podSuffixPattern.ReplaceAllString(clockTimePattern.ReplaceAllString(verdict.Detail, "T"), "-*")
	failed := failureSignature{name: verdict.Name, detail: nonzeroNumberPattern.ReplaceAllString(withNumbers, "#")}
	if !p.ClusterStarted() {
		return failed, nil
	}
	for _, step := range p.Result.Steps {
		if verdict.FailedStep != "" && step.Index == verdict.FailedStepIndex {
			failed.exitStatus = step.ExitCode
		}
	}
	isExpectation := at < len(p.Scenario.Expect) // Result.Expectations lists the scenario's expectations first, and then the failed steps
	if isExpectation && p.Scenario.Expect[at].Eventually != "" {
		_, failed.heldOutsideTimeWindow = p.BecameTrueAt(at)
	}
	if isExpectation && wanted.causedBySteps {
		idle, err := p.RunWithoutSteps(f.progress)
		if err != nil {
			return failed, err
		}
		failed.causedBySteps = idle.ClusterStarted() && idle.Result.Expectations[at].Verdict == runner.VerdictPass
	}
	var err error
	if wanted.holdsInLongerRun && failed.isUnexplained() {
		failed.holdsInLongerRun, err = f.holdsInLongerRun(p, at)
	}
	// Do not mask the numbers in the message: if the reason for a failure is unknown, only the observed values show that a smaller scenario
	// fails in the same way.
	if isExpectation && failed.isUnexplained() {
		failed.detail = withNumbers
	}
	return failed, err
}

// holdsInLongerRun reports whether the failed verdict with the given index is only due to the end of the run.
func (f *shrinker) holdsInLongerRun(p *proof.SeedRun, at int) (bool, error) {
	longer, err := p.RunLonger(extraRunDuration+p.Delays.ExtraTime(), f.progress)
	if err != nil {
		return false, err
	}
	if at < len(p.Scenario.Expect) && p.Scenario.Expect[at].Eventually != "" {
		_, becameTrue := longer.BecameTrueAt(at)
		return becameTrue, nil
	}
	return !slices.ContainsFunc(longer.Result.Expectations, func(e runner.ExpectationResult) bool {
		return e.Verdict == runner.VerdictFail && e.Name == p.Result.Expectations[at].Name
	}), nil
}

// failingConditions returns the conditions behind the failed verdict with the given index. expected is nil if that verdict
// is about a step, or about the start of the cluster.
func failingConditions(p *proof.SeedRun, expected *scenario.Expectation, at int) []scenario.Condition {
	if expected != nil {
		return []scenario.Condition{expected.Eventually, expected.Always, expected.Never, expected.Finally, expected.HoldsAtTime}
	}
	for _, step := range p.Scenario.Steps {
		if step.Name == p.Result.Expectations[at].FailedStep {
			return []scenario.Condition{step.When}
		}
	}
	return nil
}

var stringLiteralPattern = regexp.MustCompile(`"([^"]+)"|'([^']+)'`)

// conditionLiterals returns the string literals in conditions, such as names of machines, pods and workloads.
func conditionLiterals(conditions []scenario.Condition) []string {
	var list []string
	for _, c := range conditions {
		for _, match := range stringLiteralPattern.FindAllStringSubmatch(string(c), -1) {
			list = append(list, match[1]+match[2])
		}
	}
	return list
}
