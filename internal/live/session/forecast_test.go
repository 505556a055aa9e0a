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
	s.ClockRunning = true
	ahead := s.replay(nil, nil, 0)
	defer ahead.close()
	lost, err := ahead.CompileCondition(`nodes["worker-1"].ready == "Unknown"`)
	require.NoError(t, err)
	ahead.Advance(5*time.Minute, lost)
	for _, at := range []time.Duration{ahead.Now() - time.Second, ahead.Now() + time.Second} {
		s.Advance(at, func() bool { return false })
		for !s.PrecomputeWhileIdle(at, neverStopCondition) {
			continue
		}
		require.NotNil(t, s.RepairAdvice)
		require.Equal(t, at, s.adviceComputedAt)
	}

	s.Advance(s.Now()+time.Millisecond, neverStopCondition)
	require.True(t, s.repairAdviceIsCurrent(), "while the clock runs")
	s.ClockRunning = false
	require.False(t, s.repairAdviceIsCurrent(), "when it has stopped")
}
