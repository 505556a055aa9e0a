package integration_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/teach/drill"
)

// The first repair outlasts the time limit. Without the bound it would end after an hour, and the later evidence would have output.
func TestEvidenceAfterAnOverlongRepairIsListedWithoutOutput(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "stopped.yaml", Data: []byte(`ksim: 1
name: stopped
cluster: {controlPlanes: 1, workers: 1}
timeLimit: 5s
steps: [{run: ssh worker-1 systemctl stop kubelet}]
grade: [{name: the node is Ready, points: 1, finally: 'nodes["worker-1"].ready == "True"'}]
causes:
  - name: first
    title: Its repair takes too long
    evidence: [{run: echo first, shows: first}]
    repair: sleep 1h
  - name: second
    title: It is never reached
    evidence: [{run: echo second, shows: second}]
`)})
	require.NoError(t, err)
	outputs, err := drill.GatherEvidence(s, drill.Options{})
	require.NoError(t, err)
	require.Len(t, outputs, 2)
	require.Len(t, outputs[0], 1)
	assert.True(t, outputs[0][0].ShowsCause())
	require.Len(t, outputs[1], 1)
	assert.Equal(t, "echo second", outputs[1][0].Command)
	assert.Empty(t, outputs[1][0].Lines)
}
