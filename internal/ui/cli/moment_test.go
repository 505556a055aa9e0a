package cli

import (
	"os"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/live/session"
)

// An argument such as quorum-loss@7:12?seed=3 parses back to the values that it was made from, whatever characters they contain.
func TestScenarioArgsRoundTrip(t *testing.T) {
	for _, value := range []string{"3", "20%", "a&b", "%26", "100%25", "a=b?c", "x y", "100%&x", "%2&"} {
		word := session.AppendSettingsToLink("quorum-loss@7:12", []string{"seed=3", "param=" + value})
		m, err := ParseScenarioArg(word)
		require.NoError(t, err)
		require.Len(t, m.ParamOverrides, 1, word)
		assert.Equal(t, "param="+value, m.ParamOverrides[0], word)
		assert.Equal(t, "quorum-loss 7m12s 3", m.ScenarioName+" "+m.StartAt.String()+" "+string(rune('0'+*m.ExplicitSeed)), word)
	}
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("my@1:00?seed=3", nil, 0o644))
	m, err := ParseScenarioArg("my@1:00?seed=3")
	require.NoError(t, err)
	assert.Equal(t, ScenarioArg{ScenarioName: "my@1:00?seed=3"}, m, "a file of that name")
}

func TestScenarioTimesAreCompleted(t *testing.T) {
	run := &cobra.Command{Use: "run <scenario>..."}
	times, _ := CompleteArgs(run, nil, "node-failure@")
	assert.Contains(t, times, "node-failure@1:00\tworker-1 loses power")
	params, _ := CompleteArgs(run, nil, "node-failure@1:00?seed=3&")
	assert.Contains(t, params, "node-failure@1:00?seed=3&outage=\t7m if it is not set")
	none, _ := CompleteArgs(run, nil, "nix@")
	assert.Empty(t, none)
}
