package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// clusterInRollout returns a dump of v1.37 with a workload whose pods on the nodes a and b are outdated and Ready. The pod on c is up to
// date and has the given status. spec holds further fields of the workload's spec.
func clusterInRollout(kind, spec, statusOfNewPod string) *testCluster {
	c := &testCluster{}
	c.add(`{apiVersion: apps/v1, kind: %s, metadata: {name: x, uid: x}, spec: {%s selector: {matchLabels: {app: x}},
  template: {metadata: {labels: {app: x}}, spec: {containers: [{name: c, image: "app:new"}]}}}}`, kind, spec)
	if kind == "StatefulSet" {
		c.replaceFirst("spec: {", "status: {currentRevision: old, updateRevision: new}, spec: {")
	}
	for i, node := range strings.Fields("a b c") {
		c.add(`{apiVersion: v1, kind: Node, metadata: {name: %s, creationTimestamp: "2026-06-10T14:00:00Z"},
  status: {nodeInfo: {kubeletVersion: v1.37.0}, allocatable: {cpu: "4", memory: 8Gi, pods: "110"}}}`, node)
		revision, status := "old", readyPodStatusSince("10:00")
		if node == "c" {
			revision, status = "new", statusOfNewPod
		}
		c.add(`{apiVersion: v1, kind: Pod, metadata: {name: x-%d, labels: {app: x, controller-revision-hash: %s},
  ownerReferences: [{apiVersion: apps/v1, kind: %s, name: x, uid: x, controller: true}]},
  spec: {nodeName: %s, containers: [{name: c, image: "app:%s"}]}, status: {phase: Running, %s}}`, i, revision, kind, node, revision, status)
	}
	return c
}

func readyPodStatusSince(timeOfDay string) string {
	return fmt.Sprintf(`conditions: [{type: Ready, status: "True", lastTransitionTime: "2026-06-10T%s:00Z"}]`, timeOfDay)
}

func TestARolloutInADumpIsNotFinishedWhileTheCopyStarts(t *testing.T) {
	const crashing = `conditions: [{type: Ready, status: "False"}],
  containerStatuses: [{name: c, restartCount: 9, state: {waiting: {reason: CrashLoopBackOff}}}]`
	for name, c := range map[string]struct{ kind, spec, statusOfNewPod, want string }{
		"stuck DaemonSet":   {"DaemonSet", "", crashing, "its rollout is stuck"},
		"stuck StatefulSet": {"StatefulSet", "replicas: 3, podManagementPolicy: Parallel,", crashing, "its rollout is stuck"},
		"slow StatefulSet":  {"StatefulSet", "replicas: 3, minReadySeconds: 300,", readyPodStatusSince("13:58"), "still in progress"},
	} {
		t.Run(name, func(t *testing.T) {
			_, baseline, err := clusterInRollout(c.kind, c.spec, c.statusOfNewPod).runBaseline(t)
			require.NoError(t, err)
			require.Len(t, baseline.NotExamined, 1, "%+v", baseline.Workloads)
			assert.Contains(t, baseline.NotExamined[0].Why, c.want)
		})
	}
}

func TestAnEvictionByATaintIsNotMistakenForARollout(t *testing.T) {
	c := clusterInRollout("StatefulSet", "replicas: 3, updateStrategy: {type: OnDelete},", readyPodStatusSince("10:00"))
	c.replaceFirst("Node, metadata: {name: a,", "Node, spec: {taints: [{key: retired, effect: NoExecute}]}, metadata: {name: a,")
	c.replaceFirst("{nodeName: a,", "{nodeName: a, tolerations: [{key: retired, operator: Exists, effect: NoExecute, tolerationSeconds: 300}],")
	baseline, err := whatif.RunBaseline(scenario.CopyOfDump(mustReadDump(t, c.String())), "", 10*time.Minute, nil)
	require.NoError(t, err)
	assert.Empty(t, baseline.NotExamined)
}
