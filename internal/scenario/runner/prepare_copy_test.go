package runner

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/sim/api"
)

// prepareCopy applies the files one after another to a node in each of three zones.
func prepareCopy(t *testing.T, texts ...string) (*ScenarioRun, error) {
	t.Helper()
	var files []scenario.Source
	for i, text := range texts {
		files = append(files, scenario.Source{Name: fmt.Sprintf("%d.yaml", i+1), Data: []byte(text)})
	}
	c, err := scenario.NewClusterCopy(files, scenario.CopyOptions{Nodes: "3x1"})
	require.NoError(t, err)
	s, err := c.Scenario()
	require.NoError(t, err)
	r, err := NewRun(s, Options{OmitEvents: true})
	require.NoError(t, err)
	t.Cleanup(r.Kernel.Close)
	return r, r.Prepare()
}

// podStates returns a word or two about each pod, such as "web ready".
func podStates(r *ScenarioRun) []string {
	var states []string
	for _, obj := range r.Cluster.World().Objects(api.Pods) {
		pod := obj.(*corev1.Pod)
		name, _, _ := strings.Cut(pod.Name, "-")
		if isPodReady(pod) {
			states = append(states, name+" ready")
		} else {
			states = append(states, name+" "+string(pod.Status.Phase))
		}
	}
	return states
}

func TestAChartStartsInACopyAndCanBeUpgraded(t *testing.T) {
	chart, err := os.ReadFile("testdata/chart.yaml")
	require.NoError(t, err)
	upgraded := strings.NewReplacer("image: redis", "image: redis:8", "/migrate.sh", "/migrate-2.sh").Replace(string(chart))
	r, err := prepareCopy(t, string(chart), upgraded)
	require.NoError(t, err)
	assert.ElementsMatch(t, []string{"db ready", "web ready", "web ready", "web ready", "crashing Running", "migrate Succeeded",
		"sleeper Succeeded"}, podStates(r))
	assert.Empty(t, r.StuckRollouts())
}

// onePerNode is a Deployment that has a pod on every node, so that a surge has no room.
const onePerNode = `apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers: [{name: c, image: "shop/web:1"}]
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]
`

func TestAStuckRolloutIsReportedWithoutALongWait(t *testing.T) {
	r, err := prepareCopy(t, onePerNode, strings.Replace(onePerNode, "web:1", "web:2", 1))
	require.NoError(t, err)
	require.Len(t, r.StuckRollouts(), 1)
	assert.Regexp(t, "old template remains in 3 of 4 pods: .*anti-affinity", r.StuckRollouts()[0].Why)
	assert.Less(t, time.Duration(r.Start), 3*time.Minute)
}

func TestAnObjectThatAdmissionRefusesIsNamedWithFileAndLine(t *testing.T) {
	const service = "---\n{apiVersion: v1, kind: Service, metadata: {name: %s}, spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}}\n"
	_, err := prepareCopy(t, fmt.Sprintf(service, "a")+fmt.Sprintf(service, "b"))
	require.ErrorAs(t, err, new(*ManifestsRejectedError))
	assert.Regexp(t, "1.yaml:4: .*already allocated", err.Error())
}
