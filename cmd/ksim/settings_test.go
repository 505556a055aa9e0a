package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// TestEveryScenarioTakesChangedSettings runs each built-in scenario that is not a drill with each setting that its
// report names, halved and doubled, with one, three and five control plane nodes, and with the change that its report
// suggests. With -v it prints every comparison and refusal.
func TestEveryScenarioTakesChangedSettings(t *testing.T) {
	always := []string{"node-failure", "master-loss", "quorum-loss"}
	for _, name := range scenario.Builtins() {
		t.Run(name, func(t *testing.T) {
			if !slices.Contains(always, name) {
				thorough.SkipUnlessSampledWithCI(25, 25, t)
			}
			t.Parallel()
			original, unchanged, err := runWithSettings(name)
			require.NoError(t, err)
			if drill.IsDrill(original) {
				t.Skip("a drill")
			}
			for _, change := range settingOverridesToTest(t, original, unchanged) {
				t.Run(change, func(t *testing.T) {
					variant, run, err := runWithSettings(name, change)
					if err != nil {
						t.Log(err)
						assertAcceptableOverrideError(t, err, change)
						return
					}
					assertModifiedScenarioReport(t, original, variant, run, unchanged)
				})
			}

			suggested := original.SuggestedOverride(unchanged.SettingsAffectingTimeline(), unchanged.ControlPlaneWasInterrupted())
			require.NotEmpty(t, suggested, "each report ends with a setting to try")
			for _, change := range append(slices.Clone(original.SuggestedOverrides), suggested) {
				variant, _, err := runWithSettings(name, change)
				require.NoError(t, err, "it suggests %s", change)
				if name != "the-dead-flag" { // this scenario demonstrates a flag that has no effect
					assert.Empty(t, variant.Warnings, "it suggests %s", change)
				}
			}
		})
	}
}

// runWithSettings runs a built-in scenario as "ksim run --set" does. An error means that the settings were rejected.
func runWithSettings(name string, set ...string) (scenario *scenario.Scenario, run *story.RunRecord, err error) {
	in, err := (&cli.LoadOptions{SetFlagValues: set, SkipValidation: true}).LoadOne(name)
	if err != nil {
		return nil, nil, err
	}
	run, err = story.Simulate(in.Scenario, in.ParsedArg.Seed, runner.Options{OmitEvents: true})
	if err != nil {
		panic(err)
	}
	return in.Scenario, run, in.CheckClusterStarted(run)
}

func settingOverridesToTest(t *testing.T, s *scenario.Scenario, unchanged *story.RunRecord) []string {
	changes := []string{"controlPlanes=1", "controlPlanes=3", "controlPlanes=5"}
	for _, name := range unchanged.SettingsAffectingTimeline() {
		setting, known := s.Setting(name)
		require.True(t, known, "the report names %s, which --set does not know", name)
		half, isNumber := setting.Scaled(1, 2)
		double, _ := setting.Scaled(2, 1)
		switch {
		case setting.ReadOnly:
			changes = append(changes, name+"=1")
		case isNumber:
			changes = append(changes, name+"="+half, name+"="+double)
		default:
			changes = append(changes, name+"="+setting.Value)
		}
	}
	return changes
}

// acceptableOverrideErrorPattern matches the acceptable reasons for rejecting a changed setting.
var acceptableOverrideErrorPattern = regexp.MustCompile(`^(its step ".*" needs .*, which this cluster does not have` +
	`|the only control plane node would never reach its own API server through this load balancer, .*)$`)

func assertAcceptableOverrideError(t *testing.T, err error, change string) {
	var refusal *scenario.OverrideError
	if !errors.As(err, &refusal) {
		assert.ErrorContains(t, err, "--set "+change+": this cannot be set: ")
		return
	}
	for _, reason := range refusal.Reasons {
		assert.Regexp(t, acceptableOverrideErrorPattern, reason)
	}
}

// assertModifiedScenarioReport checks that the report of a modified scenario omits the author's claims, and that the change took
// effect in the run.
func assertModifiedScenarioReport(t *testing.T, original, variant *scenario.Scenario, run, unchanged *story.RunRecord) {
	var err error
	run.Diff, err = story.Baseline{SkipExtraSeeds: true, RunScenarios: func([]*scenario.Scenario, []uint64) ([]*story.RunRecord, error) {
		return []*story.RunRecord{unchanged}, nil
	}}.Compare(variant, []*story.RunRecord{run})
	require.NoError(t, err)
	for _, line := range run.Diff.Lines() {
		t.Log(line.Text)
	}
	var text strings.Builder
	story.WriteText(&text, run, story.Style{Width: 10_000})
	report := text.String()

	assert.Equal(t, runner.VerdictUndecided, run.Result.Verdict)
	assert.Contains(t, report, "Compared with the unchanged scenario")
	assert.NotRegexp(t, `(?m)[✗✓]|^(pass|fail) |, wanted \d|does not match`, report)
	firstSentence, _, _ := strings.Cut(strings.ReplaceAll(original.Lesson, "`", ""), "\n")
	assert.NotContains(t, report, firstSentence)
	assert.NotContains(t, report, original.Title)
	for _, step := range run.Steps {
		assert.Empty(t, step.Headline())
	}

	change := variant.Overrides()[0]
	if change.Name == "controlPlanes" {
		servers := 0
		for _, machine := range run.Before.Machines {
			if slices.Contains(machine.Processes, "kube-apiserver") {
				servers++
			}
		}
		assert.Equal(t, change.Value, fmt.Sprint(servers), "API servers at the start")
		return
	}
	setting, _ := variant.Setting(change.Name)
	assert.Equal(t, change.Value, setting.Value)
	assertChangedTimeoutApplied(t, run, change)
}

// assertChangedTimeoutApplied checks that the events attributed to a changed timeout waited for the new value.
func assertChangedTimeoutApplied(t *testing.T, run *story.RunRecord, change scenario.Param) {
	value := change.Value
	switch change.Name {
	case "leaseDurationSeconds":
		value += "s"
	case "node-monitor-grace-period", "pod-eviction-timeout", "renewDeadline":
	default: // other settings are rates or counts, or can be overridden per pod
		return
	}
	want, err := time.ParseDuration(value)
	require.NoError(t, err)
	for _, e := range run.Trace {
		if e.Setting == change.Name && e.Wait != 0 {
			assert.Equal(t, want, e.Wait, "%s of %s", e.Reason, e.Object)
		}
	}
}
