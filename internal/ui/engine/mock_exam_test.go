package engine

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/teach/drill"
	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

func TestAMockExamRevealsNothingUntilItIsGraded(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	first := &MockExamDrill{Seed: 7}
	p := openPage(t, "", OpenRequest{Drill: true, MockExam: first})
	assert.Equal(t, first, p.state.MockExam)
	name, err := first.incidentName()
	require.NoError(t, err)
	in, err := (&cli.LoadOptions{}).LoadOne(name)
	require.NoError(t, err)
	for _, line := range drill.SessionFromScript(in.Solutions[0].Run).RecordedCommands() {
		p.requests <- Request{Command: line.Run}
		p.waitFor(func(r Reply) bool { return r.State != nil })
	}
	p.requests <- Request{Command: "done"}
	assert.Nil(t, p.waitFor(func(r Reply) bool { return r.Ended || r.Grade != nil }).Grade)
	assert.Zero(t, p.scenes)
	assert.NotContains(t, p.output, "PASSED")

	p.requests <- Request{GradeMockExam: &MockExamAttempt{Seed: first.Seed, Sessions: []string{p.state.Drill.Session, "", ""}}}
	result := p.waitFor(func(r Reply) bool { return r.MockExamResult != nil }).MockExamResult
	assert.Equal(t, 25, result.Score)
	assert.Equal(t, 100, result.Max)
	assert.False(t, result.Passed)
	require.Len(t, result.Drills, 3)
	assert.Equal(t, name, result.Drills[0].Name)
	assert.Contains(t, result.Drills[2].Debrief, "You finished without typing a command.")
}
