package integration_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/teach/drill"
	"ksim/internal/teach/exam"
	"ksim/internal/teach/incident"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
	"ksim/internal/ui/engine"
)

// firstMockExamIncident returns the name of the incident that the mock exam with this seed begins with.
func firstMockExamIncident(t *testing.T, seed uint64) string {
	t.Helper()
	file, err := cli.LoadMockExam()
	require.NoError(t, err)
	library, err := incident.Builtin()
	require.NoError(t, err)
	slots, err := file.ChooseSlots(seed, exam.Catalog{Library: library})
	require.NoError(t, err)
	return slots[0].Drill
}

func TestAMockExamRevealsNothingUntilItIsGraded(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	first := &engine.MockExamDrill{Seed: 7}
	p := openPage(t, "", engine.OpenRequest{Drill: true, MockExam: first})
	assert.Equal(t, first, p.state.MockExam)
	name := firstMockExamIncident(t, first.Seed)
	in, err := (&cli.LoadOptions{}).LoadOne(name)
	require.NoError(t, err)
	for _, line := range drill.SessionFromScript(in.Solutions[0].Run).RecordedCommands() {
		p.requests <- engine.Request{Command: line.Run}
		p.waitFor(func(r engine.Reply) bool { return r.State != nil })
	}
	p.requests <- engine.Request{Command: "done"}
	assert.Nil(t, p.waitFor(func(r engine.Reply) bool { return r.Ended || r.Grade != nil }).Grade)
	assert.Zero(t, p.scenes)
	assert.NotContains(t, p.output, "PASSED")

	attempt := &engine.MockExamAttempt{Seed: first.Seed, Sessions: []string{p.state.Drill.Session, "", ""}}
	p.requests <- engine.Request{GradeMockExam: attempt}
	result := p.waitFor(func(r engine.Reply) bool { return r.MockExamResult != nil }).MockExamResult
	assert.Equal(t, 25, result.Score)
	assert.Equal(t, 100, result.Max)
	assert.False(t, result.Passed)
	require.Len(t, result.Drills, 3)
	assert.Equal(t, name, result.Drills[0].Name)
	assert.Contains(t, result.Drills[2].Debrief, "You finished without typing a command.")
}
