package integration_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/simtest"
)

const scaledDeploymentYAML = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web, labels: {old: label}}
spec:
  replicas: 1
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: nginx, image: nginx}]}
`

func TestKubectlMovesToServerSideApplyAndLeavesReplicasToAnAutoscaler(t *testing.T) {
	for _, kubectl := range findProgramsOnPath(t, "kubectl") {
		t.Run(kubectl, func(t *testing.T) {
			c := simtest.Start(t, simtest.Options{Speed: 50, Set: versionSettingForKubectl(kubectl)})
			file := filepath.Join(t.TempDir(), "web.yaml")
			write := func(text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
			write(scaledDeploymentYAML)
			runRealProgram(t, c, kubectl, "apply", "-f", file)
			c.Run("kubectl autoscale deployment web --min=3 --max=5")
			runRealProgram(t, c, kubectl, "wait", "deployment/web", "--for=jsonpath={.spec.replicas}=3")

			refused := exec.Command(kubectl, "apply", "--server-side", "-f", file)
			refused.Env = append(os.Environ(), c.Env...)
			out, err := refused.CombinedOutput()
			require.Error(t, err)
			assert.Contains(t, string(out),
				`conflict with "kube-controller-manager" with subresource "scale" using apps/v1: .spec.replicas`)

			write(strings.NewReplacer("  replicas: 1\n", "", "old:", "new:").Replace(scaledDeploymentYAML))
			runRealProgram(t, c, kubectl, "apply", "--server-side", "-f", file)
			assert.Equal(t, `3 {"new":"label"}`,
				runRealProgram(t, c, kubectl, "get", "deployment/web", "-o", "jsonpath={.spec.replicas} {.metadata.labels}"))
			assert.Contains(t, runRealProgram(t, c, kubectl, "get", "pods", "-o", "yaml", "--show-managed-fields"),
				"manager: kube-controller-manager")
		})
	}
}
