package main

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

// A shorter grace period detects a dead node correspondingly sooner, but marks more healthy nodes NotReady.
func TestSweepShowsBenefitAndCostOfSetting(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	run := func(status int, args ...string) string { return runKsim(t, status, args...) }
	command := []string{"sweep", "node-failure", "-o", "json", "--set",
		"flags.kube-controller-manager.node-monitor-grace-period=20s,50s"}
	whole := run(cli.ExitOK, command...)
	type column struct {
		Figures []struct {
			Name  string
			Value float64
		}
	}
	var columns []column
	require.NoError(t, json.Unmarshal([]byte(whole), &columns))
	require.Len(t, columns, 2)
	value := func(c column, name string) float64 {
		for _, f := range c.Figures {
			if f.Name == name {
				return f.Value
			}
		}
		t.Fatalf("no figure %q in %v", name, c.Figures)
		return 0
	}
	notReady := columns[0].Figures[0].Name
	// node status is checked every 5s
	assert.InDelta(t, 30, value(columns[1], notReady)-value(columns[0], notReady), 5, notReady)
	assert.Greater(t, value(columns[0], "false alarms (of 5)"), value(columns[1], "false alarms (of 5)"))

	for _, shard := range []string{"1", "2"} {
		run(cli.ExitOK, append(command, "--results", "runs", "--shard", shard+"/2")...)
	}
	assert.Equal(t, whole, run(cli.ExitOK, append(command, "--results", "runs")...))

	for set, wantError := range map[string]string{"workers=2": "want several values", "workers": "want name=value,value",
		"wrokers=2,3": `"wrokers"`, "workers=2,many": "many"} {
		assert.Contains(t, run(cli.ExitUsage, "sweep", "node-failure", "--set", set), wantError)
	}
}
