package main

import (
	"flag"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
)

var runAllScenariosFlag = flag.Bool("longer", false, "play all scenarios, drills and sequences of commands, not only a few")

func neverStopCondition() bool { return false }

// Watching a scenario in the terminal UI gives the same run as `ksim run`: every screen shows the time, the status line
// and the key hints, and the final digests match.
func TestEachScenarioCanBeWatchedToItsEnd(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	quick := []string{"quorum-loss", "expired-certificates", "even-split", "two-balancers"}
	forEachScenario(t, quick, func(t *testing.T, f *session.Session, result *runner.Result) {
		end := time.Duration(result.Duration)
		screen := newScreen(t)
		cockpit := newUIDriver(f)
		for i := range 12 {
			f.Advance(end*time.Duration(i+1)/12, neverStopCondition)
			for _, size := range [][2]int{{60, 20}, {200, 60}} {
				screen.SetSize(size[0], size[1])
				cockpit.Press(screen, "end")
				lines := strings.Split(screenText(screen), "\n")
				assert.Contains(t, lines[0], " "+f.Scenario.Name+"  ")
				assert.NotContains(t, lines[1], "…", "the sentence has no form that is short enough")
				assert.NotEmpty(t, lines[1])
				assert.NotEmpty(t, lines[size[1]-1])
			}
		}
		assert.Equal(t, result.Digest, f.InteractiveRun.Report().FullTrace.Digest())
	})
}

// If the user types a command and resumes the scenario, the remaining steps still run and the saved session replays
// exactly.
func TestScenarioStepsResumeAfterUserCommand(t *testing.T) {
	quick := []string{"drain-budget", "two-of-three-lost"}
	forEachScenario(t, quick, func(t *testing.T, f *session.Session, result *runner.Result) {
		f.Advance(time.Second, neverStopCondition)
		f.TypeCommand("kubectl get nodes")
		f.ToggleScenarioSteps()
		f.Advance(time.Duration(result.Duration)+time.Minute, neverStopCondition)
		assert.Empty(t, f.UpcomingSteps())
		saved := f.Save()
		again, err := scenario.Parse(scenario.Source{Name: "saved.yaml", Data: saved})
		require.NoError(t, err, string(saved))
		_, replayed, err := runner.Execute(again, runner.Options{OmitEvents: true})
		require.NoError(t, err)
		assert.Equal(t, f.InteractiveRun.Report().FullTrace.Digest(), replayed.Digest, string(saved))
		assert.Len(t, replayed.Steps, len(result.Steps)+1)
	})
}

// forEachScenario calls check with a session and the batch result of each named scenario, or of every built-in scenario
// with -longer.
func forEachScenario(t *testing.T, names []string, check func(*testing.T, *session.Session, *runner.Result)) {
	if *runAllScenariosFlag {
		names = scenario.Builtins()
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			if *runAllScenariosFlag {
				t.Parallel()
			}
			f := newSessionAt(t, name, 0)
			_, result, err := runner.Execute(f.Scenario, runner.Options{OmitEvents: true})
			require.NoError(t, err)
			check(t, f, result)
		})
	}
}
