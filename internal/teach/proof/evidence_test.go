package proof

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
)

func TestEvidenceMustShowWhatItSays(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "stopped.yaml", Data: []byte(`ksim: 1
name: stopped
cluster: {controlPlanes: 1, workers: 1}
timeLimit: 5s
steps: [{run: ssh worker-1 systemctl stop kubelet}]
grade: [{name: the node is Ready, points: 1, finally: 'nodes["worker-1"].ready == "True"'}]
causes:
  - name: kubelet-stopped
    title: The kubelet is stopped
    evidence:
      - {run: sleep 1h, shows: woke up}
      - {run: ssh worker-1 systemctl is-active kubelet, shows: ^inactive$}
      - {run: ssh worker-1 systemctl is-enabled kubelet, shows: disabled}
    repair: ssh worker-1 systemctl start kubelet
  - name: hidden-by-the-first
    title: Its evidence is taken after the first repair
    evidence: [{run: ssh worker-1 systemctl is-active kubelet, shows: ^activ}]
`)})
	require.NoError(t, err)
	run, err := RunSeed(s, 1, nil)
	require.NoError(t, err)
	findings := (&ScenarioVerifier{Scenario: s, Runs: []*SeedRun{run, run}}).checkEvidence()
	require.Len(t, findings, 2)
	require.Equal(t, 11, findings[0].Line)
	require.Equal(t, 13, findings[1].Line)
	require.Contains(t, findings[1].Message, `prints no line that matches "disabled"; its output ends with "enabled"`)
}
