package scenarios_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

const scenarioDir = "testdata/handwritten"

func parseScenario(t *testing.T, name, text string, set ...scenario.Param) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Parse(scenario.Source{Name: name, Data: []byte(text),
		ReadFile: func(path string) ([]byte, error) { return os.ReadFile(filepath.Join(scenarioDir, path)) }}, set...)
	require.NoError(t, err)
	return s
}

func failedExpectations(r *runner.Result) []string {
	var failed []string
	for _, e := range r.Expectations {
		if e.Verdict != runner.VerdictPass {
			failed = append(failed, e.Name+": "+e.Detail)
		}
	}
	return failed
}

// These scenario files were written from the format documentation alone, by someone who knows Kubernetes but not ksim.
// Each one must pass its own expectations on a full cluster.
func TestScenariosWrittenFromTheFormatAloneRunAsMeant(t *testing.T) {
	files, err := filepath.Glob(scenarioDir + "/*.yaml")
	require.NoError(t, err)
	for _, file := range files {
		name := filepath.Base(file)
		if name == "dep.yaml" { // not a scenario, but a manifest that several scenarios share
			continue
		}
		t.Run(name, func(t *testing.T) {
			thorough.SkipUnlessSampled(6, t)
			t.Parallel()
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			_, result, err := runner.Execute(parseScenario(t, name, string(text)), runner.Options{})
			require.NoError(t, err)
			require.Empty(t, failedExpectations(result))
			known := map[uint64]bool{0: true}
			for _, e := range result.Events {
				require.True(t, known[e.Cause], "the cause of event %d, %s, should be there", e.Seq, e.Object)
				known[e.Seq] = true
			}
		})
	}
}

// In an idle cluster of any release, nothing restarts, loses its leader Lease or moves.
func TestIdleClusterIsStableInEveryRelease(t *testing.T) {
	for minor := 11; minor <= 38; minor++ {
		s := parseScenario(t, "steady.yaml", fmt.Sprintf(`ksim: 1
name: steady
duration: 3m
cluster: {kubernetes: v1.%d, topology: single, workers: 2}
manifests: [dep.yaml]
expect:
  - {name: controllers, always: 'leaders("kube-controller-manager") == ["cp-1"]'}
  - {name: scheduler, always: 'leaders("kube-scheduler") == ["cp-1"]'}
  - {name: API, always: 'api.ready["cp-1"]'}
  - {name: nodes, always: 'nodes.all(n, nodes[n].ready == "True")'}
  - {name: pods, always: 'podsOf("dep").ready().size() == 3'}
`, minor))
		_, result, err := runner.Execute(s, runner.Options{})
		require.NoError(t, err, s.Spec.KubernetesVersion)
		require.Empty(t, failedExpectations(result), s.Spec.KubernetesVersion)
		for _, e := range result.Events {
			kind, _, _ := strings.Cut(e.Object, "/")
			require.False(t, e.T > runner.Seconds(90*time.Second) && slices.Contains([]string{"lease", "endpoints", "node"}, kind),
				"%s: %s %s at %v repeats, and means that all is well", s.Spec.KubernetesVersion, e.Component, e.Object, time.Duration(e.T))
		}
	}
}

// The phase of the cluster's control loops relative to a scenario's steps must depend on the seed, and not be fixed by
// the startup sequence.
func TestNodeFailureDetectionTimeVariesWithSeed(t *testing.T) {
	s := parseScenario(t, "death.yaml", `ksim: 1
name: death
duration: 2m30s
cluster: {topology: single, workers: 1}
steps: [{name: crash, at: 1m, run: fault crash worker-1}]
expect: [{name: noticed, eventually: 'nodes["worker-1"].ready == "Unknown"', between: [1m40s, 2m1s]}]
`)
	phases := map[time.Duration]bool{}
	for seed := range uint64(24) {
		_, result, err := runner.Execute(s, runner.Options{Seed: &seed})
		require.NoError(t, err)
		require.Empty(t, failedExpectations(result))
		at := result.Expectations[0].T
		phases[at%(5*time.Second)/time.Second] = true
	}
	require.Len(t, phases, 5, "each second of the monitor's period of 5 s")
}

// Requests that were in flight when their machine crashed are discarded, and traffic is counted again after it boots.
func TestTrafficGoesOnAfterItsMachineWasRebooted(t *testing.T) {
	s := parseScenario(t, "rebooted.yaml", `ksim: 1
name: rebooted
duration: 4m
cluster: {topology: single, workers: 2}
traffic: [{name: reads, api: read, every: 200ms, timeout: 1s, from: worker-1}]
steps:
  - {name: cut, at: 30s, run: fault isolate worker-1}
  - {name: crash, at: 40s, run: fault crash worker-1; fault heal; fault start worker-1}
expect: [{name: answered, finally: 'traffic["reads"].up'}]
`)
	_, result, err := runner.Execute(s, runner.Options{})
	require.NoError(t, err)
	require.Empty(t, failedExpectations(result))
	require.Len(t, result.Traffic[0].Outages, 1)
	require.False(t, result.Traffic[0].Outages[0].Ongoing, "the trouble is over")
}
