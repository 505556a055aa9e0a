package scenarios_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/thorough"
)

var seedsPerScenario = flag.Uint64("seeds", 1, "how many seeds TestRegressionScenarios and TestPublicIncidentsAreReproduced play")

// Each file in testdata/field is a minimal input on which ksim was once wrong, with the correct result in its
// expectations and outputs. It must pass with any seed, and with each extra parameter set listed in a `# also:
// name=value name=value` comment.
func TestRegressionScenarios(t *testing.T) { runScenariosIn(t, "testdata/field", 6) }

// Each file in testdata/reports reproduces a public incident report from docs/trials/reports.md and expects the
// reported behavior. A file with a `# differs: why` comment must fail, so that the page is updated once ksim matches
// the report.
func TestPublicIncidentsAreReproduced(t *testing.T) { runScenariosIn(t, "testdata/reports", 10) }

const knownDeviationMarker = "\n# differs: "

func TestDocsListUnreproducedIncidents(t *testing.T) {
	requireListedDeviations(t, "../../docs/trials/reports.md", 40)
	requireListedDeviations(t, "../../docs/trials/rounds.md", 80)
}

// requireListedDeviations checks that a page lists the given number of scenarios, and says of each whether it deviates.
func requireListedDeviations(t *testing.T, file string, count int) {
	page, err := os.ReadFile(file)
	require.NoError(t, err)
	row := regexp.MustCompile(`(?m)^\| \[\d+\]\(\.\./\.\./test/scenarios/(.+?)\).*\| (.+) \|$`)
	rows := row.FindAllStringSubmatch(string(page), -1)
	require.Len(t, rows, count)
	for _, row := range rows {
		text, err := os.ReadFile(row[1])
		require.NoError(t, err)
		require.Equal(t, strings.Contains(string(text), knownDeviationMarker), row[2] != "as reported", row[1])
	}
}

// runScenariosIn runs the scenarios in a directory. Unless KSIM_TESTS=all is set, it runs only about one in oneOf of
// them.
func runScenariosIn(t *testing.T, folder string, oneOf uint32) {
	files, err := filepath.Glob(folder + "/*.yaml")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".yaml"), func(t *testing.T) {
			thorough.SkipUnlessSampled(oneOf, t)
			t.Parallel()
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			if strings.Contains(string(text), knownDeviationMarker) {
				require.NotEmpty(t, failedExpectations(runWithSeed(t, file, 0)), "it replays as reported now")
				return
			}
			requirePassesWithSeeds(t, file, *seedsPerScenario)
			for line := range strings.Lines(string(text)) {
				if params, ok := strings.CutPrefix(strings.TrimSpace(line), "# also: "); ok {
					requirePassesWithSeeds(t, file, 1, parseScenarioParams(t, params)...)
				}
			}
		})
	}
}

func parseScenarioParams(t *testing.T, text string) []scenario.Param {
	t.Helper()
	var set []scenario.Param
	for word := range strings.FieldsSeq(text) {
		name, value, ok := strings.Cut(word, "=")
		require.True(t, ok, "%q is no name=value", word)
		set = append(set, scenario.Param{Name: name, Value: value})
	}
	return set
}
