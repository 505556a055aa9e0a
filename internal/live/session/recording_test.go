package session

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/film"
	"ksim/internal/scenario"
)

func openBuiltinSession(t *testing.T, name string, options Options) *Session {
	t.Helper()
	from, err := scenario.Builtin(name)
	require.NoError(t, err)
	parsed, err := scenario.Parse(from)
	require.NoError(t, err)
	options.Seed = 1
	s, err := New(parsed, options)
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s
}

func TestReplayedRecordingEqualsThatOfTheLiveRun(t *testing.T) {
	var recordings []*film.Recording
	for _, record := range []bool{true, false} {
		s := openBuiltinSession(t, "node-failure", Options{Record: record, StartAt: 5 * time.Second})
		s.TypeCommand("fault crash cp-1")
		s.Advance(10*time.Second, neverStopCondition)
		if record {
			s.RecordedReport() // taking a recording must not affect later ones
		}
		s.Advance(20*time.Second, neverStopCondition)
		recordings = append(recordings, s.RecordedReport().Recording)
		assert.Nil(t, s.Report().Recording)
	}
	live, replayed := recordings[0], recordings[1]
	assert.InDelta(t, 20, live.Length, 1e-9)
	assert.Equal(t, film.PowerOff, live.Machines[0].Power.At(6))
	assert.True(t, assert.ObjectsAreEqual(live, replayed), "the recordings differ")
}

func TestDrillHasNoRecordingUntilItIsGraded(t *testing.T) {
	s := openBuiltinSession(t, "restore-etcd", Options{Record: true, DrillSubcommand: "drill"})
	s.TypeCommand("kubectl get nodes")
	s.Advance(10*time.Second, neverStopCondition)
	assert.Nil(t, s.RecordedReport().Recording)

	s.TypeCommand("done")
	s.Advance(2*time.Hour, func() bool { return s.Drill.Result != nil })
	r := s.RecordedReport().Recording
	require.NotNil(t, r)
	typed := slices.IndexFunc(r.Messages, func(m film.Message) bool { return m.Path[0].Name() == "kubectl" })
	require.GreaterOrEqual(t, typed, 0)
	assert.Less(t, r.Messages[typed].Sent, 1.0, "times count from the opening of the prompt")
	for _, m := range r.Messages {
		require.True(t, slices.ContainsFunc(r.Machines, func(machine film.Machine) bool { return machine.Name == m.Path[0].Machine() }), "%+v", m)
	}
}
