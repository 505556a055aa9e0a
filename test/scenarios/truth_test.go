package scenarios_test

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
)

// Events recorded on real clusters must happen in the simulation in the same order and within the same time windows,
// for any seed. Each file in testdata/truth is one recorded timeline; its windows are derived from the mechanisms and
// cite the recorded values.
func TestSimulationMatchesRecordedTimelines(t *testing.T) {
	files, err := filepath.Glob("testdata/truth/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	measured, simulated := readRealMeasurements(t), readSimulatedRanges(t)
	seeds := thorough.BySuite[uint64](1, 1, 3)
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			thorough.SkipUnlessSampled(3, t)
			t.Parallel()
			for seed := range seeds {
				result := runWithSeed(t, file, seed)
				require.Empty(t, failedExpectations(result), "seed %d", seed)
				checkWithinDocumentedRanges(t, measured, simulated, result)
			}
		})
	}
}

func requirePassesWithSeeds(t *testing.T, file string, seeds uint64, set ...scenario.Param) {
	t.Helper()
	for seed := range seeds {
		require.Empty(t, failedExpectations(runWithSeed(t, file, seed, set...)), "seed %d, %v", seed, set)
	}
}

// runWithSeed runs a scenario file with the given seed and parameters.
func runWithSeed(t *testing.T, file string, seed uint64, set ...scenario.Param) *runner.Result {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	beside := func(name string) ([]byte, error) { return os.ReadFile(filepath.Join(filepath.Dir(file), name)) }
	s, err := scenario.Parse(scenario.Source{Name: file, Data: text, ReadFile: beside}, set...)
	require.NoError(t, err)
	_, result, err := runner.Execute(s, runner.Options{Seed: &seed})
	require.NoError(t, err)
	return result
}

func TestEtcdToleratesAsManyFailuresAsRecorded(t *testing.T) {
	for i, survived := range []int{0, 0, 1, 1, 2, 2, 3} {
		requirePassesWithSeeds(t, "testdata/truth/13-etcd-even-odd.yaml", 1,
			scenario.Param{Name: "members", Value: strconv.Itoa(i + 1)}, scenario.Param{Name: "survived", Value: strconv.Itoa(survived)})
	}
}
