package integration_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

// scenarioWithoutControllers has kubelets, but neither controllers nor a scheduler.
const scenarioWithoutControllers = `ksim: 1
name: without-controllers
cluster: {install: systemd, topology: single, workers: 2}
steps:
  - {at: 0s, run: ssh cp-1 systemctl stop kube-controller-manager kube-scheduler}
`

func TestRealControllerManagerAndSchedulerRunAgainstKsim(t *testing.T) {
	manager := slices.Max(findProgramsOnPath(t, "kube-controller-manager"))
	scheduler := slices.Max(findProgramsOnPath(t, "kube-scheduler"))
	t.Parallel()
	real := &realControlPlane{t: t, dir: t.TempDir()}
	scenario := filepath.Join(real.dir, "scenario.yaml")
	require.NoError(t, os.WriteFile(scenario, []byte(scenarioWithoutControllers), 0o600))
	release := regexp.MustCompile(`v1\.\d+`).FindString(real.run(manager, "--version"))
	cluster := simtest.Start(t, simtest.Options{Scenario: scenario, Set: []string{"kubernetes=" + release}})
	cluster.Run("sleep 2; kubectl create deployment web --image nginx --replicas 3; kubectl expose deployment web --port 80; sleep 2")
	require.NotContains(t, cluster.Run("kubectl get replicasets -o name"), "web", "ksim's own controllers must be stopped")

	// Without ports of their own, the programs talk only to the cluster's port on the loopback interface.
	flags := "--kubeconfig " + cluster.Kubeconfig + " --leader-elect=false --secure-port 0"
	real.startInBackground(manager, flags+" --flex-volume-plugin-dir "+real.dir)
	real.startInBackground(scheduler, flags)
	waitFor := func(command, want string) {
		t.Helper()
		for deadline := time.Now().Add(3 * time.Minute); strings.TrimSpace(cluster.Run(command)) != want; time.Sleep(time.Second) {
			require.True(t, time.Now().Before(deadline), "%s did not print %q\n%s\n%s", command, want, real.readLog(manager), real.readLog(scheduler))
		}
	}
	const readyEndpoints = "kubectl get endpointslices -l kubernetes.io/service-name=web -o jsonpath={..conditions.ready}"
	waitFor(readyEndpoints, "true true true")
	cluster.Run("kubectl set image deployment web nginx=nginx:1.27")
	waitFor("kubectl get pods -l app=web -o jsonpath={..spec.containers[0].image}", "nginx:1.27 nginx:1.27 nginx:1.27")
	cluster.Run("kubectl delete deployment web")
	waitFor("kubectl get pods,replicasets -l app=web -o name", "")
	assert.NotRegexp(t, `(?i)panic|is invalid|decod`, real.readLog(manager)+real.readLog(scheduler))
}
