package cockpit

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestWorkloadsOfTwoKindsWithOneNameHaveARowEach(t *testing.T) {
	const workload = `  - "{apiVersion: apps/v1, kind: %s, metadata: {name: web}, spec: {replicas: %d, selector: {matchLabels: {app: %[1]s}},
    template: {metadata: {labels: {app: %[1]s}}, spec: {containers: [{name: c, image: nginx}]}}}}"
`
	manifests := "manifests:\n" + fmt.Sprintf(workload, "Deployment", 2) + fmt.Sprintf(workload, "StatefulSet", 1)
	states := map[string]string{}
	for _, r := range newFrame(simulateSteps(t, oneControlPlane+manifests, "1s true"), time.Minute, nil).rows {
		if r.workload != "" {
			states[r.name] = r.state
		}
	}
	assert.Equal(t, map[string]string{"deployment/web": "2/2", "statefulset/web": "1/1"}, states)
}

func TestAUsersWorkloadInKubeSystemHasARow(t *testing.T) {
	run := simulateSteps(t, oneControlPlane, "1s kubectl -n kube-system create deployment mine --image=nginx")
	frame := newFrame(run, time.Minute, nil)
	var names []string
	for _, r := range frame.rows {
		if r.workload != "" {
			names = append(names, r.name)
		}
	}
	assert.Equal(t, []string{"kube-system/mine"}, names)
	assert.Len(t, frame.pods, 1)
}
