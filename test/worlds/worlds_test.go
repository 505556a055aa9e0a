package worlds

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
	"ksim/sim"
)

var (
	worldCount = flag.Uint64("seeds", 0, "how many worlds are played; default 3, with KSIM_TESTS=all 40")
	firstSeed  = flag.Uint64("first", 1, "the seed of the first one")
	onlySeed   = flag.Uint64("seed", 0, "the only world that is played")
	shrink     = flag.Bool("shrink", false, "reduce a world that fails before it is saved")
	savedWorld = flag.String("world", "", "play this file instead of random worlds")
)

const (
	// settleTimeout is how long a fault-free cluster may take to finish a step or to converge. The longest waits in
	// Kubernetes are 1000s between two retries of a controller, and 15 minutes until TCP gives up on a connection.
	settleTimeout = 35 * time.Minute
	// quietPeriod is how long a converged cluster must remain unchanged.
	quietPeriod   = 30 * time.Second
	checkInterval = 10 * time.Second
	// maxEvents aborts a world in which a component is stuck in a busy loop.
	maxEvents = 3_000_000
)

func TestMain(m *testing.M) {
	debug.SetGCPercent(600) // a world retains little of what it allocates
	os.Exit(m.Run())
}

// Whatever happens to a cluster, it must never violate an invariant, and must converge once all faults have ended.
func TestRandomWorldsSettle(t *testing.T) {
	if *savedWorld != "" {
		text, err := os.ReadFile(*savedWorld)
		require.NoError(t, err)
		require.NoError(t, runWorld(string(text), "").err)
		return
	}
	from, count := *firstSeed, *worldCount
	switch {
	case *onlySeed != 0:
		from, count = *onlySeed, 1
	case count == 0 && thorough.All():
		count = 40
	case count == 0:
		count = 3
	}
	worked := map[string]int{}
	passed := 0
	virtual := time.Duration(0)
	for seed := from; seed < from+count; seed++ {
		w := newWorld(seed)
		o := runWorld(w.String(), "")
		if o.events > maxEvents/6 {
			t.Logf("world %d is large: %d events in %s", seed, o.events, o.at.Round(time.Second))
		}
		for _, name := range o.succeededSteps {
			worked[name]++
		}
		virtual += o.at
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
func reportFailure(t *testing.T, w *world, o outcome) {
	t.Helper()
	if *shrink {
		o = w.shrink(o)
	}
	file := filepath.Join(os.TempDir(), fmt.Sprintf("ksim-world-%d.yaml", w.seed))
	end := o.at + time.Second
	for _, s := range w.steps { // the duration must be long enough for every step to start
		end += s.after
	}
	text := fmt.Sprintf("%sduration: %s\n", w, end.Round(time.Second))
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
	t.Errorf("world %d (v1.%d) at %s: %v\n  go test ./test/worlds -seed %d -shrink; ksim shell %s --at %[3]s",
		w.seed, w.minor, o.at.Round(time.Millisecond), o.err, w.seed, file)
}

// shrink removes every workload and disruption that is not needed to reproduce the same kind of failure.
func (w *world) shrink(o outcome) outcome {
	try := func(smaller world) {
		if again := runWorld(smaller.String(), ""); again.err != nil && again.kind() == o.kind() {
			*w, o = smaller, again
		}
	}
	for before := -1; before != len(w.steps)+len(w.manifests); {
		before = len(w.steps) + len(w.manifests)
		for i := len(w.steps) - 1; i >= 0; i-- {
			if smaller := *w; w.steps[i].isDisruption {
				smaller.steps = slices.Delete(slices.Clone(w.steps), i, i+1)
				smaller.steps[i].after += w.steps[i].after
				try(smaller)
			}
		}
		for i := len(w.manifests) - 1; i >= 0; i-- {
			smaller := *w
			smaller.manifests = slices.Delete(slices.Clone(w.manifests), i, i+1)
			try(smaller)
		}
	}
	return o
}

// outcome is the result of running a world.
type outcome struct {
	err            error // nil on success; the message starts with the kind of failure and a colon
	at             time.Duration
	events         uint64
	succeededSteps []string // the names of the steps that succeeded
}

func (o outcome) kind() string {
	kind, _, _ := strings.Cut(o.err.Error(), ":")
	return kind
}

// runWorld runs a world. If broken is not empty, that mechanism is disabled.
func runWorld(text, broken string) (o outcome) {
	text, _, _ = strings.Cut(text, "\nduration: ")
	s, err := scenario.Parse(scenario.Source{Name: "world.yaml", Data: []byte(text + "\nduration: 24h\n")})
	if err != nil {
		return outcome{err: fmt.Errorf("no scenario: %w", err)}
	}
	r, err := runner.NewRun(s, runner.Options{OmitEvents: true})
	if err != nil {
		return outcome{err: fmt.Errorf("no cluster: %w", err)}
	}
	defer func() { r.Kernel.Close() }()
	if err := r.Prepare(); err != nil {
		return outcome{err: fmt.Errorf("no start: %w", err)}
	}
	r.Kernel.Break(broken)
	o.err = runUntilSettled(r)
	o.at = r.Now()
	o.events = r.Kernel.Steps()
	for _, step := range r.PartialResult().Steps {
		if step.Exit == 0 {
			name, _, _ := strings.Cut(step.Name, " (")
			o.succeededSteps = append(o.succeededSteps, name)
		}
	}
	return o
}

// runUntilSettled runs all steps, and continues until the cluster has converged.
func runUntilSettled(r *runner.ScenarioRun) error {
	watch := newInvariants(r)
	steps := r.Scenario.Steps
	begun := 0
	latest := r.Now()
	r.Kernel.Observe(func(e sim.Event) {
		if e.Reason == "Step" && begun < len(steps) {
			watch.relaxFor(steps[begun].Run)
			begun, latest = begun+1, r.Now()
		}
	})
	var state string
	var since time.Duration
	for next := r.Now(); ; {
		if err := errors.Join(r.Step(), watch.check()); err != nil {
			return err
		}
		if r.Kernel.Steps() > maxEvents {
			return fmt.Errorf("something never comes to rest: %v", checkSettled(r))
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
			if step.Exit != 0 && !steps[i].Exit.Any && (step.Exit > 0 || late) {
				return fmt.Errorf("%s: status %d\n%s\n%v", step.Name, step.Exit, tail(step.Stdout+step.Stderr), checkSettled(r))
			}
		}
		wrong := checkSettled(r)
		if wrong == nil {
			if seen := resourceVersions(r); seen != state {
				wrong = fmt.Errorf("objects keep changing: %s", firstDifference(state, seen))
				state, since = seen, now
			} else if now-since >= quietPeriod {
				return nil
			}
		}
		if late && wrong != nil {
			return wrong
		}
	}
}

func tail(text string) string {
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
func TestWorldsNoticeBrokenMechanisms(t *testing.T) {
	thorough.Skip(t)
	for _, m := range []struct{ mechanism, needs, kind string }{
		{"exclusive attachment", `StatefulSet(?s).*delete pods`, "a ReadWriteOnce volume is at two nodes"},
		{"grace period", `StatefulSet(?s).*delete pods`, "two pods of one name run at once"},
		{"durable log", `controlPlanes: 1(?s).*note last`, "no acknowledged write is lost"},
		{"garbagecollector", `crash holder(?s).*kubectl delete (deployment|replicaset)`, "an object outlives its owner"},
		{"container restart", `fault kill \$`, "a pod is not ready"},
	} {
		t.Run(m.mechanism, func(t *testing.T) {
			t.Parallel()
			needs := regexp.MustCompile(m.needs)
			for seed, played := uint64(1), 0; played < 20; seed++ {
				text := newWorld(seed).String()
				if !needs.MatchString(text) {
					continue
				}
				played++
				if o := runWorld(text, m.mechanism); o.err != nil {
					t.Logf("world %d: %s", seed, o.kind())
					if strings.HasPrefix(o.kind(), m.kind) {
						return
					}
				}
			}
			t.Error("no world has noticed")
		})
	}
}
