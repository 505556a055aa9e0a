package scenarios_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
)

// Each built-in scenario goes as it says, and each drill begins with what its steps should bring about. The seed is one
// that CI does not play: it proves scenarios with two others (ksim check), and compares the digests of their runs.
func TestBuiltinScenariosDoWhatTheySay(t *testing.T) {
	seed := uint64(3)
	for _, name := range scenario.Builtins() {
		t.Run(name, func(t *testing.T) {
			thorough.OneOf(6, t)
			t.Parallel()
			from, err := scenario.Builtin(name)
			require.NoError(t, err)
			s, err := scenario.Parse(from)
			require.NoError(t, err)
			_, result, err := runner.Play(s, runner.Options{Seed: &seed, Quiet: true})
			require.NoError(t, err)
			assert.Equal(t, runner.Pass, result.Verdict, "%+v", result.Expectations)
			if !drill.Is(s) {
				return
			}
			d, err := drill.Open(s, drill.Options{Seed: &seed})
			require.NoError(t, err)
			defer d.Kernel.Close()
			for _, step := range d.Staged {
				assert.Equal(t, runner.Pass, step.Verdict, "%+v", step)
			}
		})
	}
}
