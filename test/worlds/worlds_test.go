package worlds

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
	"ksim/sim"
)

var (
	randomScenarioCount  = flag.Uint64("seeds", 0, "how many worlds are played; default 3, with KSIM_TESTS=all 40")
	firstSeed            = flag.Uint64("first", 1, "the seed of the first one")
	singleSeedFlag       = flag.Uint64("seed", 0, "the only world that is played")
	minimizeFailuresFlag = flag.Bool("shrink", false, "reduce a world that fails before it is saved")
	savedScenarioFile    = flag.String("world", "", "play this file instead of random worlds")
)

const (
	// settleTimeout is how long a fault-free cluster may take to finish a step or to converge. The longest waits in
	// Kubernetes are 1000s between two retries of a controller, and 15 minutes until TCP gives up on a connection.
	settleTimeout = 35 * time.Minute
	// requiredStablePeriod is how long a converged cluster must remain unchanged.
	requiredStablePeriod = 30 * time.Second
	checkInterval        = 10 * time.Second
	// maxSimulationEvents aborts a world in which a component is stuck in a busy loop.
	maxSimulationEvents = 3_000_000
)

// Whatever happens to a cluster, it must never violate an invariant, and must converge once all faults have ended.
func TestRandomScenariosConverge(t *testing.T) {
	if *savedScenarioFile != "" {
		text, err := os.ReadFile(*savedScenarioFile)
		require.NoError(t, err)
		require.NoError(t, runRandomScenario(string(text), "").err)
		return
	}
	from, count := *firstSeed, *randomScenarioCount
	switch {
	case *singleSeedFlag != 0:
		from, count = *singleSeedFlag, 1
	case count == 0 && thorough.FullSuiteEnabled():
		count = 40
	case count == 0:
		count = 3
	}
	worked := map[string]int{}
	passed := 0
	virtual := time.Duration(0)
	for seed := from; seed < from+count; seed++ {
		w := newRandomScenario(seed)
		o := runRandomScenario(w.String(), "")
		if o.eventCount > maxSimulationEvents/6 {
			t.Logf("world %d is large: %d events in %s", seed, o.eventCount, o.endTime.Round(time.Second))
		}
		for _, name := range o.succeededSteps {
			worked[name]++
		}
		virtual += o.endTime
		if o.err == nil {
			passed++
		} else {
			reportFailure(t, w, o)
		}
		if (seed-from+1)%250 == 0 {
			t.Logf("up to seed %d, %d worlds have settled", seed, passed)
		}
	}
	t.Logf("%d of %d worlds settled, in %s of virtual time", passed, count, virtual.Round(time.Minute))
	if count >= 500 { // a step with a broken command would always fail and test nothing
		for _, name := range stepNames() {
			t.Logf("%5d times: %s", worked[name], name)
			if worked[name] == 0 {
				t.Errorf("the step %q has never succeeded", name)
			}
		}
	}
}

// reportFailure fails the test and saves the world as a scenario file.
func reportFailure(t *testing.T, w *randomScenario, o scenarioOutcome) {
	t.Helper()
	if *minimizeFailuresFlag {
		o = w.minimizeFailure(o)
	}
	file := filepath.Join(os.TempDir(), fmt.Sprintf("ksim-world-%d.yaml", w.seed))
	end := o.endTime + time.Second
	for _, s := range w.steps { // the duration must be long enough for every step to start
		end += s.delay
	}
	text := fmt.Sprintf("%sduration: %s\n", w, end.Round(time.Second))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	t.Errorf("world %d (v1.%d) at %s: %v\n  go test ./test/worlds -seed %d -shrink; ksim shell %s --at %[3]s",
		w.seed, w.kubernetesMinor, o.endTime.Round(time.Millisecond), o.err, w.seed, file)
}

// minimizeFailure removes every workload and disruption that is not needed to reproduce the same kind of failure.
func (r *randomScenario) minimizeFailure(o scenarioOutcome) scenarioOutcome {
	try := func(smaller randomScenario) {
		if again := runRandomScenario(smaller.String(), ""); again.err != nil && again.failureKind() == o.failureKind() {
			*r, o = smaller, again
		}
	}
	for before := -1; before != len(r.steps)+len(r.manifests); {
		before = len(r.steps) + len(r.manifests)
		for i := len(r.steps) - 1; i >= 0; i-- {
			if r.steps[i].isDisruption {
				smaller := *r
				smaller.steps = slices.Delete(slices.Clone(r.steps), i, i+1)
				smaller.steps[i].delay += r.steps[i].delay
				try(smaller)
			}
		}
		for i := range slices.Backward(r.manifests) {
			smaller := *r
			smaller.manifests = slices.Delete(slices.Clone(r.manifests), i, i+1)
			try(smaller)
		}
	}
	return o
}

// scenarioOutcome is the result of running a world.
type scenarioOutcome struct {
	err            error // nil on success; the message starts with the kind of failure and a colon
	endTime        time.Duration
	eventCount     uint64
	succeededSteps []string // the names of the steps that succeeded
}

func (o scenarioOutcome) failureKind() string {
	kind, _, _ := strings.Cut(o.err.Error(), ":")
	return kind
}

// runRandomScenario runs a world. If broken is not empty, that mechanism is disabled.
func runRandomScenario(text, broken string) scenarioOutcome {
	return runAdjustedScenario(text, func(r *runner.ScenarioRun) { r.Kernel.DisableMechanism(broken) })
}

// runAdjustedScenario runs a world. It calls adjust when the cluster has started, before the first step.
func runAdjustedScenario(text string, adjust func(*runner.ScenarioRun)) (o scenarioOutcome) {
	text, _, _ = strings.Cut(text, "\nduration: ")
	s, err := scenario.Parse(scenario.Source{Name: "world.yaml", Data: []byte(text + "\nduration: 24h\n")})
	if err != nil {
		return scenarioOutcome{err: fmt.Errorf("no scenario: %w", err)}
	}
	r, err := runner.NewRun(s, runner.Options{OmitEvents: true})
	if err != nil {
		return scenarioOutcome{err: fmt.Errorf("no cluster: %w", err)}
	}
	defer func() { r.Kernel.Close() }()
	if err := r.Prepare(); err != nil {
		return scenarioOutcome{err: fmt.Errorf("no start: %w", err)}
	}
	adjust(r)
	o.err = runUntilSettled(r)
	o.endTime = r.Now()
	o.eventCount = r.Kernel.Steps()
	for _, step := range r.PartialResult().Steps {
		if step.ExitCode == 0 {
			name, _, _ := strings.Cut(step.Name, " (")
			o.succeededSteps = append(o.succeededSteps, name)
		}
	}
	return o
}

// runUntilSettled runs all steps, and continues until the cluster has converged.
func runUntilSettled(r *runner.ScenarioRun) error {
	watch := newInvariantChecker(r)
	steps := r.Scenario.Steps
	begun := 0
	latest := r.Now()
	r.Kernel.Observe(func(e sim.Event) {
		if e.Reason == "Step" && begun < len(steps) {
			watch.relaxInvariantsForCommand(steps[begun].Run)
			begun, latest = begun+1, r.Now()
		}
	})
	var state string
	var since time.Duration
	for next := r.Now(); ; {
		if err := errors.Join(r.Step(), watch.check()); err != nil {
			return err
		}
		if r.Kernel.Steps() > maxSimulationEvents {
			return fmt.Errorf("something never comes to rest: %v", checkClusterConverged(r))
		}
		now := r.Now()
		if now < next {
			continue
		}
		next = now + checkInterval
		late := now > latest+settleTimeout
		if begun < len(steps) && !late {
			continue
		}
		all := r.PartialResult().Steps
		for i, step := range all {
			if step.ExitCode != 0 && !steps[i].Exit.Any && (step.ExitCode > 0 || late) {
				return fmt.Errorf("%s: status %d\n%s\n%v", step.Name, step.ExitCode, lastLines(step.Stdout+step.Stderr), checkClusterConverged(r))
			}
		}
		wrong := checkClusterConverged(r)
		if wrong == nil {
			if seen := resourceVersions(r); seen != state {
				wrong = fmt.Errorf("objects keep changing: %s", firstDifference(state, seen))
				state, since = seen, now
			} else if now-since >= requiredStablePeriod {
				return checkRestartedControllersWriteNothing(r)
			}
		}
		if late && wrong != nil {
			return wrong
		}
	}
}

func lastLines(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	return strings.Join(lines[max(0, len(lines)-4):], "\n")
}

func firstDifference(before, after string) string {
	for line := range strings.Lines(after) {
		if !strings.Contains(before, line) {
			return strings.TrimSpace(line)
		}
	}
	return "one is gone"
}

// This test proves that the checks can fail: with each mechanism disabled, one of the first worlds that depend on it
// must report the expected error.
func TestRandomScenariosDetectDisabledMechanisms(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	for _, m := range []struct{ mechanism, needs, kind string }{
		{"exclusive attachment", `StatefulSet(?s).*delete pods`, "a ReadWriteOnce volume is at two nodes"},
		{"grace period", `StatefulSet(?s).*delete pods`, "two pods of one name run at once"},
		{"durable log", `controlPlanes: 1(?s).*note last`, "etcd has forgotten confirmed writes"},
		{"garbagecollector", `crash holder(?s).*kubectl delete (deployment|replicaset)`, "an object outlives its owner"},
		{"container restart", `fault kill \$`, "a pod is not ready"},
	} {
		t.Run(m.mechanism, func(t *testing.T) {
			t.Parallel()
			needs := regexp.MustCompile(m.needs)
			for seed, played := uint64(1), 0; played < 20; seed++ {
				text := newRandomScenario(seed).String()
				if !needs.MatchString(text) {
					continue
				}
				played++
				if o := runRandomScenario(text, m.mechanism); o.err != nil {
					t.Logf("world %d: %s", seed, o.failureKind())
					if strings.HasPrefix(o.failureKind(), m.kind) {
						return
					}
				}
			}
			t.Error("no world has noticed")
		})
	}
}
