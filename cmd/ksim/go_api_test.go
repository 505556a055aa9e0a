package main

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim"
	"ksim/internal/ui/cli"
)

// The command needs more than the Go API offers, so it calls the same runner directly. The two must not drift apart.
func TestRunCommandAndGoAPISimulateTheSameRun(t *testing.T) {
	for _, test := range []struct {
		scenario string
		settings []string
		status   int
	}{
		{"node-failure", nil, cli.ExitOK},
		{"leader-killed", []string{"leaseDurationSeconds=30"}, cli.ExitFailed},
	} {
		const seed = 3
		args := []string{"run", test.scenario, "--seed", fmt.Sprint(seed), "--expect", "-o", "json"}
		for _, setting := range test.settings {
			args = append(args, "--set", setting)
		}
		var printed struct{ Digest, Verdict string }
		require.NoError(t, json.NewDecoder(strings.NewReader(runKsim(t, test.status, args...))).Decode(&printed))

		s, err := ksim.Load(test.scenario, test.settings...)
		require.NoError(t, err)
		result, err := ksim.Run(t.Context(), s, ksim.Options{Seed: seed})
		require.NoError(t, err)
		assert.Equal(t, printed.Digest, result.Digest, test.scenario)
		assert.Equal(t, printed.Verdict == "pass", result.Passed, test.scenario)
	}
}
