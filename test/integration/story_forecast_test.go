package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/golden"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

// TestForecastMatchesGolden runs scenarios to the end and checks the forecast from a point in the middle. When updating
// the golden file, check that each line is true at its time.
func TestForecastMatchesGolden(t *testing.T) {
	var text strings.Builder
	for _, m := range []struct {
		scenario string
		at       time.Duration
	}{{"node-failure", 80 * time.Second}, {"quorum-loss", 80 * time.Second}, {"crashloop-budget", 140 * time.Second},
		{"wrong-image", 80 * time.Second}, {"volume-six-minutes", 80 * time.Second}, {"countdown", 70 * time.Second}} {
		source, err := scenario.Builtin(m.scenario)
		require.NoError(t, err)
		s, err := scenario.Parse(source)
		require.NoError(t, err)
		record, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true})
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s at %s\n", m.scenario, scenario.FormatScenarioTime(m.at))
		for _, c := range story.Forecast(record, m.at) {
			assert.Greater(t, c.T, m.at)
			fmt.Fprintf(&text, "  %5s  %s", scenario.FormatScenarioTime(c.T.Truncate(time.Second)), c.What)
			if c.Setting != "" {
				fmt.Fprintf(&text, "  (%s)", strings.TrimSuffix(fmt.Sprintf("%s %s", c.Setting, c.Value), " 0s"))
			}
			fmt.Fprintln(&text)
		}
		effects, faults := story.Diagnose(record, record, false)
		for _, trouble := range append(effects, faults...) {
			fmt.Fprintf(&text, "  still  %s\n", trouble.TextWithReason())
		}
	}
	golden.Assert(t, "testdata/forecast.txt", text.String())
}

func TestForecastDoesNotBlameAProbeForAChangedImage(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "image.yaml", Data: []byte(`ksim: 1
name: image
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: c, image: 'nginx:1.26'}]}}"
steps:
  - {at: 30s, run: "kubectl set image pod/web c=nginx:1.27"}
`)})
	require.NoError(t, err)
	record, err := story.Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true})
	require.NoError(t, err)
	var lines []string
	for _, change := range story.Forecast(record, 20*time.Second) {
		lines = append(lines, change.What)
	}
	assert.Contains(t, lines, "web is restarted: its definition has changed")
}
