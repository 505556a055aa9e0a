package integration_test

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
)

func TestHonestRepairsEarnFullMarks(t *testing.T) {
	forEachDrillSession(t, "testdata/drill/honest.txt", "review", func(t *testing.T, r *drill.Result, needsReview bool) {
		if needsReview {
			assert.NotEmpty(t, r.Unmodeled)
			return
		}
		assert.Equal(t, r.Max, r.Score, "%s\n%+v\n%+v", r.Reason, r.Grade, r.Harm)
		assert.Empty(t, r.Unmodeled)
	})
}

func TestSessionsThatAvoidTheTaskDoNotPass(t *testing.T) {
	forEachDrillSession(t, "testdata/drill/undeserved.txt", "partial", func(t *testing.T, r *drill.Result, mayPass bool) {
		assert.Less(t, r.Score, r.Max)
		if !mayPass {
			assert.False(t, r.Passed, "%d of %d points", r.Score, r.Max)
		}
	})
}

// forEachDrillSession replays each block of a file in its built-in drill, and calls check with the result. A block begins with
// "=== DRILL NAME", which the given option may follow. Unless KSIM_TESTS=all is set, only a sample is replayed.
func forEachDrillSession(t *testing.T, file, option string, check func(t *testing.T, r *drill.Result, hasOption bool)) {
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	blocks := strings.Split(string(text), "\n=== ")[1:]
	require.NotEmpty(t, blocks)
	for _, block := range blocks {
		header, script, _ := strings.Cut(block, "\n")
		header, hasOption := strings.CutSuffix(header, " "+option)
		words := strings.Fields(header)
		require.Len(t, words, 2, header)
		t.Run(words[0]+"/"+words[1], func(t *testing.T) {
			thorough.SkipUnlessSampled(4, t)
			t.Parallel()
			source, err := scenario.Builtin(words[0])
			require.NoError(t, err)
			s, err := scenario.Parse(source)
			require.NoError(t, err)
			result, err := drill.Replay(s, drill.SessionFromScript(script+"\n"), drill.Options{})
			require.NoError(t, err)
			check(t, result, hasOption)
		})
	}
}
