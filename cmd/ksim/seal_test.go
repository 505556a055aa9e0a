package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

// TestSealedDrillRevealsNothing checks that the terminal UI never shows the fault or the grading of a sealed drill,
// even after "done".
func TestSealedDrillRevealsNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	from, err := scenario.Builtin("node-repair")
	require.NoError(t, err)
	whole, err := scenario.Parse(from)
	require.NoError(t, err)
	copied, err := drill.SealForLearners(from, whole)
	require.NoError(t, err)
	source, sealed, err := drill.DecodeSealedDrill("exam.yaml", copied)
	require.NoError(t, err)
	require.True(t, sealed)
	s, err := scenario.Parse(source)
	require.NoError(t, err)
	for exam, ends := range map[string]string{ // any order: each case is checked independently
		"": "Hand in the file ann.yaml", "week-7": "Your commands are saved for the exam. Go back to the exam",
	} {
		f, err := session.New(s, session.Options{Seed: 1, DrillSubcommand: "play", ScenarioName: "exam.yaml", Student: "ann", ExamName: exam})
		require.NoError(t, err)
		defer f.Close()
		assert.Contains(t, finishSealedDrill(t, newUIDriver(f)), ends)
	}
}

// finishSealedDrill completes a sealed drill, checks that it reveals nothing, and returns the text of the screens.
func finishSealedDrill(t *testing.T, d *uiDriver) string {
	screen := ""
	for _, command := range []string{"wait 10s", "done", ":scenario"} {
		d.Cockpit.Paste(command)
		d.HandleKey("enter")
		d.waitForSimulation()
		d.Cockpit.WaitForUpcomingEvents()
		for _, line := range d.RenderSpans(120, 40) {
			for _, piece := range line {
				screen += piece.Text
			}
		}
		assert.NotRegexp(t, `stopped|systemctl|PASSED|points`, screen, command)
	}
	return screen
}
