package stage

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
	"ksim/internal/report/steps"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

// recordedRun is the input of NewScene.
type recordedRun struct {
	recording *film.Recording
	steps     []film.Step
}

func (r recordedRun) scene() *Scene { return NewScene(r.recording, r.steps) }

// record runs a built-in scenario, or testdata/troubles.yaml if the name is "troubles". Each parameter is NAME=VALUE.
func record(t *testing.T, name string, params ...string) recordedRun {
	t.Helper()
	source, err := scenario.Builtin(name)
	if name == "troubles" {
		source = scenario.Source{Name: "troubles.yaml"}
		source.Data, err = os.ReadFile("testdata/troubles.yaml")
	}
	require.NoError(t, err)
	var set []scenario.Param
	for _, param := range params {
		name, value, _ := strings.Cut(param, "=")
		set = append(set, scenario.Param{Name: name, Value: value})
	}
	return recordSource(t, source, set...)
}

// recordText runs the scenario with the given text.
func recordText(t *testing.T, text string) recordedRun {
	t.Helper()
	return recordSource(t, scenario.Source{Name: "mine.yaml", Data: []byte(text)})
}

func recordSource(t *testing.T, source scenario.Source, set ...scenario.Param) recordedRun {
	t.Helper()
	s, err := scenario.Parse(source, set...)
	require.NoError(t, err)
	run, err := story.Simulate(s, 1, runner.Options{RecordAnimation: true, OmitEvents: true})
	require.NoError(t, err)
	derived := steps.Derive(run)
	require.NotEmpty(t, derived)
	return recordedRun{run.Recording, derived}
}

// forEachRun runs a subtest for clusters of each shape. The full suite adds all built-in topologies, and CI a sample of them.
func forEachRun(t *testing.T, test func(*testing.T, recordedRun)) {
	runs := [][]string{
		{"troubles", "topology=single", "workers=2"},
		{"troubles", "topology=stacked-3"},
		{"troubles", "topology=stacked-5", "workers=20", "replicas=150"},
		{"troubles", "topology=external-3+3-two-balancers", "workers=5"},
		{"even-split"},
		{"same-machine"},
		{"etcd-restore"},
	}
	alwaysRunCount := len(runs)
	if thorough.FullSuiteEnabled() {
		for _, topology := range scenario.TopologyNames() {
			named, err := scenario.NamedTopology(topology)
			require.NoError(t, err)
			// troubles names its workers, and needs kubeadm's add-ons. The other topologies have scenarios below.
			if named.Spec.Workers()[0].Name == "worker-1" && !named.Spec.HasManagedControlPlane() {
				runs = append(runs, []string{"troubles", "topology=" + topology, "replicas=5"})
			}
		}
		for _, name := range []string{"one-to-seven", "workers-one-by-one", "workers-replaced", "second-master", "no-room", "master-loss",
			"all-in-one", "distant-witness", "managed-control-plane"} {
			runs = append(runs, []string{name})
		}
	}
	for i, run := range runs {
		t.Run(strings.Join(run, ","), func(t *testing.T) {
			if i >= alwaysRunCount {
				thorough.SkipUnlessSampledWithCI(4, 4, t)
			}
			test(t, record(t, run[0], run[1:]...))
		})
	}
}
