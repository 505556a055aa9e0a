package session

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

// Advice is recomputed after a new event: here, a node becomes NotReady between the two checks.
func TestAdviceIsRecomputedAfterNewEvents(t *testing.T) {
	source, err := scenario.Builtin("node-failure")
	require.NoError(t, err)
	scenario, err := scenario.Parse(source)
	require.NoError(t, err)
	s, err := New(scenario, Options{Seed: 1})
	require.NoError(t, err)
	defer s.Close()
	s.Running = true
	ahead := s.replay(nil, nil, 0)
	defer ahead.close()
	lost, err := ahead.CompileCondition(`nodes["worker-1"].ready == "Unknown"`)
	require.NoError(t, err)
	ahead.Advance(5*time.Minute, lost)
	for _, at := range []time.Duration{ahead.Now() - time.Second, ahead.Now() + time.Second} {
		s.Advance(at, func() bool { return false })
		for !s.Prepare(at, neverStop) {
			continue
		}
		require.NotNil(t, s.Advice)
		require.Equal(t, at, s.advisedAt)
	}

	s.Advance(s.Now()+time.Millisecond, neverStop)
	require.True(t, s.adviceIsCurrent(), "while the clock runs")
	s.Running = false
	require.False(t, s.adviceIsCurrent(), "when it has stopped")
}
