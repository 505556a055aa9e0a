package scenarios_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

// Every built-in scenario must pass its expectations, and every drill must start in the state that its steps set up.
// The test uses a seed that CI does not otherwise cover; CI runs ksim check with two other seeds and compares the
// digests.
func TestBuiltinScenariosPass(t *testing.T) {
	seed := uint64(3)
	for _, name := range scenario.Builtins() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			from, err := scenario.Builtin(name)
			require.NoError(t, err)
			s, err := scenario.Parse(from)
			require.NoError(t, err)
			_, result, err := runner.Execute(s, runner.Options{Seed: &seed, OmitEvents: true})
			require.NoError(t, err)
			assert.Equal(t, runner.VerdictPass, result.Verdict, "%+v", result.Expectations)
			if name != "version-skew" && name != "dead-webhook" { // these two have known notices
				assert.Empty(t, result.Unmodeled, "a notice makes the scenario fail with --strict")
			}
			if !drill.IsDrill(s) {
				return
			}
			d, err := drill.Open(s, drill.Options{Seed: &seed})
			require.NoError(t, err)
			defer d.Kernel.Close()
			for _, step := range d.SetupFailures {
				assert.Equal(t, runner.VerdictPass, step.Verdict, "%+v", step)
			}
		})
	}
}
