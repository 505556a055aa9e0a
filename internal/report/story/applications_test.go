package story

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func applyCommand(manifest string) string { return "echo '" + manifest + "' | kubectl apply -f -" }

// deploymentWith returns the manifest of a Deployment. container holds the fields of its container, and spec further fields of its pods.
func deploymentWith(name, container, spec string) string {
	return strings.Replace(workloadManifest("Deployment", name, spec), "image: nginx", container, 1)
}

func TestFailureOfAPodIsNotBlamedOnItsNeighbor(t *testing.T) {
	const same = "nodeName: worker-1"
	run := tracedRun(t, "cluster: "+threeWorkers,
		"1s "+applyCommand(deploymentWith("crash", `image: busybox, command: [sh, -c, "exit 2"]`, same)),
		"2s "+applyCommand(deploymentWith("web", "image: nginx, envFrom: [{configMapRef: {name: missing}}]", same)))
	got := explanationOf(t, run, "pod/web")
	assert.Contains(t, got, `configmap "missing" not found`)
	assert.NotContains(t, got, "crash")
}
