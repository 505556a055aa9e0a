// Package proof verifies, by simulation, that a scenario teaches what it claims.
//
// A ScenarioVerifier collects runs of one scenario: one per seed with its steps, and some without them. Its Findings
// list the claims that the runs do not support, with their positions in the file and how to fix them. For a drill, it also
// runs the solutions, and checks that known cheats earn no points.
//
// Static checks are left to package scenario, which does them while parsing. The caller decides which runs execute in
// parallel. Start reading at ScenarioVerifier.
package proof

import (
	"cmp"
	"slices"
	"time"

	"ksim/internal/scenario"
	"ksim/internal/scenario/recovery"
	"ksim/internal/scenario/runner"
	"ksim/internal/scenario/source"
	"ksim/internal/teach/drill"
	"ksim/sim/api"
)

// Finding is a problem that running a scenario has revealed, such as an expectation that does not hold.
// Its JSON form is the output format of ksim check.
type Finding struct {
	source.Problem
	Fix string `json:"fix,omitempty"`
	// a command that reproduces the finding; set by the caller, which knows the file name
	See        string `json:"see,omitempty"`
	Seed       uint64 `json:"-"` // seed of a run that shows the finding; 0 if any seed does
	Subcommand string `json:"-"` // the subcommand that reproduces the finding: run or drill
}

// SeedRun is the result of running a scenario with one seed.
type SeedRun struct {
	Seed     uint64
	Scenario *scenario.Scenario // the scenario with variants resolved for the seed
	Result   *runner.Result
	// Delays lists what makes the cluster, with the pods that it had at the end, recover later than usual. It is nil if the cluster did
	// not start.
	Delays recovery.Delays

	wallClockAtStart time.Time                // when the machines were first powered on
	observations     []questionObservation    // one observation per question
	drillResults     *drillResults            // nil if the scenario has no drill
	evidence         [][]drill.EvidenceOutput // the output of each evidence command of each cause
}

// ScenarioVerifier is a scenario together with the runs used to verify it.
type ScenarioVerifier struct {
	Scenario    *scenario.Scenario
	Runs        []*SeedRun // one run of the whole scenario for each seed, in order
	ControlRuns []*SeedRun // the runs in which the scenario's steps are left out

	successfulCheats []*cheatAttempt
}

// RunSeed runs a scenario with its steps, and then its drill. An error means that ksim itself failed.
func RunSeed(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*SeedRun, error) {
	seedRun, err := runWithSteps(s, seed, progress)
	if err == nil && seedRun.ClusterStarted() && drill.IsDrill(s) {
		seedRun.drillResults, err = runDrill(seedRun.Scenario, seed, progress)
	}
	if err == nil && seedRun.drillResults != nil {
		seedRun.evidence, err = drill.GatherEvidence(seedRun.Scenario, drill.Options{Seed: &seed, Progress: progress})
	}
	return seedRun, err
}

func runWithSteps(s *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*SeedRun, error) {
	s, err := s.ForSeed(seed)
	if err != nil {
		return nil, err
	}
	timed := *s
	timed.Vary = nil // ForSeed has already resolved the variants
	timed.Expect = append(slices.Clone(s.Expect), withoutTimeWindows(s.Expect)...)
	return simulate(&timed, s, seed, progress)
}

// withoutTimeWindows returns a copy of each "eventually" expectation that has a time window, with the window removed. The
// copies show when the condition really becomes true.
func withoutTimeWindows(list []scenario.Expectation) []scenario.Expectation {
	var more []scenario.Expectation
	for _, e := range list {
		if e.Eventually != "" && e.Between != nil {
			more = append(more, e.AsMeasurement())
		}
	}
	return more
}

// RunWithoutSteps runs the same cluster with the same seed and duration, but without the steps.
func (r *SeedRun) RunWithoutSteps(progress func(time.Duration) bool) (*SeedRun, error) {
	return r.runWithoutSteps(r.Seed, progress)
}

// runWithoutSteps runs r's scenario for the same duration with the given seed, but without its steps and recorded clients. The values
// chosen from the "vary" section stay the same as in r.
func (r *SeedRun) runWithoutSteps(seed uint64, progress func(time.Duration) bool) (*SeedRun, error) {
	idle := *r.Scenario
	length := time.Duration(r.Result.Duration)
	idle.Vary = nil
	idle.Steps = nil
	idle.ClientMessages = nil
	idle.Questions = nil
	idle.Duration = &length
	return simulate(&idle, &idle, seed, progress)
}

// RunLonger runs the same scenario with the same seed, without its drill, and for extra simulated time after the end of r.
func (r *SeedRun) RunLonger(extra time.Duration, progress func(time.Duration) bool) (*SeedRun, error) {
	longer := *r.Scenario
	length := time.Duration(r.Result.Duration) + extra
	longer.Vary = nil
	longer.Duration = &length
	return runWithSteps(&longer, r.Seed, progress)
}

func simulate(s, as *scenario.Scenario, seed uint64, progress func(time.Duration) bool) (*SeedRun, error) {
	run, err := runner.NewRun(s, runner.Options{Seed: &seed, OmitEvents: true, Progress: progress})
	if err != nil {
		return nil, err
	}
	defer run.Close()
	seedRun := &SeedRun{Seed: seed, Scenario: as}
	if err := run.Prepare(); err != nil {
		seedRun.Result = run.SetupFailureResult(err)
		if seedRun.Result != nil {
			return seedRun, nil
		}
		return nil, err
	}
	seedRun.wallClockAtStart = run.Kernel.WallClockTime(0)
	observer, err := newQuestionObserver(run, s)
	if err != nil {
		return nil, err
	}
	for !run.Ended() {
		observer.observeDue(run)
		if err := run.Step(); err != nil {
			return nil, err
		}
	}
	observer.observeAtEnd(run)
	seedRun.Delays = append(recovery.ClusterDelays(s.Spec), recovery.PodDelays(s.Spec, run.Cluster.World().Objects(api.Pods))...)
	seedRun.Result, seedRun.observations = run.Finish(), observer.observations
	return seedRun, nil
}

// ClusterStarted reports whether the cluster became ready and accepted the manifests. If not, the run has no verdicts.
func (r *SeedRun) ClusterStarted() bool { return r.Result.Duration > 0 }

// verdict returns the result of expectation i.
func (r *SeedRun) verdict(i int) *runner.ExpectationResult { return &r.Result.Expectations[i] }

// BecameTrueAt returns when the "eventually" expectation with index i became true, ignoring its window.
func (r *SeedRun) BecameTrueAt(i int) (at time.Duration, becameTrue bool) {
	if e := r.Scenario.Expect[i]; e.Eventually != "" && e.Between != nil {
		i = len(r.Scenario.Expect) + len(withoutTimeWindows(r.Scenario.Expect[:i]))
	}
	v := r.verdict(i)
	return v.T, v.IsMeasurement
}

// stepResult returns the result of the named step, or nil if the step did not start.
func (r *SeedRun) stepResult(name string) *runner.StepResult {
	i := slices.IndexFunc(r.Result.Steps, func(s runner.StepResult) bool { return s.Name == name })
	if i < 0 {
		return nil
	}
	return &r.Result.Steps[i]
}

// minControlSeeds is how many seeds are tried in control runs, which omit the steps, before an expectation is reported as a finding. With
// fewer seeds, the expectation may hold by chance, for example because of who wins the first election. The value equals the default of ksim
// check --seeds.
const minControlSeeds = 5

// controlSeeds returns the seeds of the runs with steps, followed by others if there are fewer than minControlSeeds.
func (v *ScenarioVerifier) controlSeeds() []uint64 {
	var seeds []uint64
	for _, p := range v.Runs {
		seeds = append(seeds, p.Seed)
	}
	for seed := v.Scenario.DefaultSeed(); len(seeds) < minControlSeeds; seed++ {
		if !slices.Contains(seeds, seed) {
			seeds = append(seeds, seed)
		}
	}
	return seeds
}

// RunWithoutSteps adds control runs, at most one per seed, until each expectation has behaved as it should without the
// steps. Call it after the runs with steps, of which there must be at least one.
func (v *ScenarioVerifier) RunWithoutSteps(progress func(time.Duration) bool) error {
	for i, seed := range v.controlSeeds() {
		p := v.Runs[i%len(v.Runs)]
		if !p.ClusterStarted() || !v.needsControlRun() {
			return nil
		}
		idle, err := p.runWithoutSteps(seed, progress)
		if err != nil {
			return err
		}
		v.ControlRuns = append(v.ControlRuns, idle)
	}
	return nil
}

// needsControlRun reports whether another run without steps could still validate some expectation.
func (v *ScenarioVerifier) needsControlRun() bool {
	for i := range v.Scenario.Expect {
		if len(v.failingRuns(i)) == 0 && !v.controlRunConfirms(i) {
			return true
		}
	}
	return false
}

// controlRunConfirms reports whether expectation i had the required outcome in some run without the scenario's steps. It must fail there,
// or hold if it is marked "steady: true". One such run is enough, because the others may differ by chance.
func (v *ScenarioVerifier) controlRunConfirms(i int) bool {
	return slices.ContainsFunc(v.ControlRuns, func(p *SeedRun) bool {
		return p.ClusterStarted() && (p.verdict(i).Verdict == runner.VerdictPass) == v.Scenario.Expect[i].Steady
	})
}

// failingRuns returns the runs in which expectation i failed.
func (v *ScenarioVerifier) failingRuns(i int) []*SeedRun {
	var list []*SeedRun
	for _, p := range v.Runs {
		if p.ClusterStarted() && p.verdict(i).Verdict == runner.VerdictFail {
			list = append(list, p)
		}
	}
	return list
}

// Findings returns the claims that the runs do not support, in file order.
func (v *ScenarioVerifier) Findings() []Finding {
	if findings := v.checkClusterStarts(); findings != nil {
		return findings
	}
	var findings []Finding
	changes := func(e scenario.Expectation) bool { return !e.Steady }
	switch {
	case drill.IsDrill(v.Scenario) || slices.ContainsFunc(v.Scenario.Expect, changes):
	case len(v.Scenario.Expect) == 0:
		findings = append(findings, v.newFinding("", 0, "add an expectation that shows what the steps do",
			"there are no expectations, so nothing shows what the scenario does"))
	default:
		findings = append(findings, v.newFinding("expect", 0, "add an expectation that shows what the steps do",
			"all expectations are steady, so none shows what the steps do"))
	}
	findings = append(findings, v.checkSteps()...)
	findings = append(findings, v.checkTimesAreReached()...)
	for i := range v.Scenario.Expect {
		findings = append(findings, v.checkExpectation(i)...)
	}
	for i := range v.Scenario.Questions {
		findings = append(findings, v.checkQuestion(i)...)
	}
	findings = append(findings, v.checkDrill()...)
	findings = append(findings, v.checkGradeTimesAreReached()...)
	findings = append(findings, v.checkCheats()...)
	findings = append(findings, v.checkEvidence()...)
	slices.SortStableFunc(findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return findings
}

// FindingsSoFar is like Findings for an interrupted check. It returns only the step, expectation and solution failures in Runs, which
// further runs could not undo.
func (v *ScenarioVerifier) FindingsSoFar() []Finding {
	if findings := v.checkClusterStarts(); findings != nil || len(v.Runs) == 0 {
		return findings
	}
	findings := v.checkSteps()
	for i := range v.Scenario.Expect {
		if len(v.failingRuns(i)) > 0 {
			findings = append(findings, v.checkExpectation(i)...)
		}
	}
	return append(findings, v.checkDrill()...)
}

// checkClusterStarts returns a finding for the first run whose cluster did not start, if there is one.
func (v *ScenarioVerifier) checkClusterStarts() []Finding {
	for _, p := range v.Runs {
		if !p.ClusterStarted() {
			e := p.verdict(0)
			return []Finding{v.newFinding("", p.Seed, "", "%q fails: %s", e.Name, e.Detail)}
		}
	}
	return nil
}

// newFinding returns a Finding for the element at the given path in the scenario file.
func (v *ScenarioVerifier) newFinding(path string, seed uint64, fix, format string, args ...any) Finding {
	return Finding{Problem: v.Scenario.ProblemAtYAMLPath(path, format, args...), Fix: fix, Seed: seed, Subcommand: "run"}
}
