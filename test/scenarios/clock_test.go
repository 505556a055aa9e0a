package scenarios_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
)

// All clocks show the scenario's configured time at 0:00, however long the cluster takes to start. In the second case,
// a Pending pod delays the start by five minutes.
func TestClocksShowTheTimeOfTheScenario(t *testing.T) {
	for _, pulls := range []string{"1s", "fail"} {
		s := parseScenario(t, "dated", fmt.Sprintf(`ksim: 1
name: dated
cluster: {topology: single, workers: 1, clock: "2024-02-29T23:59:00+01:00"}
manifests:
  - |
    apiVersion: v1
    kind: Pod
    metadata: {name: web, annotations: {container.ksim.dev/web: pulls=%s}}
    spec: {containers: [{name: web, image: nginx}]}
steps:
  - {at: 1m, run: date, output: "^Thu Feb 29 23:00:00 UTC 2024$"}
  - {after: 1s, run: kubectl create configmap now; kubectl get configmap now -o yaml, output: "2024-02-29T23:00:01Z"}
  - {after: 1s, run: ssh worker-1 journalctl -u kubelet, output: "^Feb 29 22:5"}
  - {after: 1s, run: kubectl auth whoami, output: kubernetes-admin}
`, pulls))
		_, result, err := runner.Execute(s, runner.Options{})
		require.NoError(t, err)
		require.Equal(t, runner.VerdictPass, result.Verdict, "%+v", result.Expectations)
	}
}
