package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/thorough"
	"ksim/internal/ui/cli"
)

func TestChangeIsCheckedOnANodeThatALargeClusterWouldSkip(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	// Each node hosts a pod of web, except for the last one, which hosts a standalone pod and so ranks lowest.
	var dump strings.Builder
	addPod := func(name, app, node, owners string) {
		fmt.Fprintf(&dump, `%s---
{apiVersion: v1, kind: Pod, metadata: {name: %s, uid: %[2]s, labels: {app: %s}, ownerReferences: [%s]},
  spec: {nodeName: %s, containers: [{name: c, image: app}]}, status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
`, changeNodes(node), name, app, owners, node)
	}
	for i := range 101 {
		addPod(fmt.Sprint("web-", i), "web", fmt.Sprint("a", i), "{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}")
	}
	addPod("billing", "billing", "a999", "")
	require.NoError(t, os.WriteFile("cluster.yaml", []byte(dump.String()), 0o644))
	require.NoError(t, os.WriteFile("pdb.yaml", []byte(changePDB("billing", "billing", "minAvailable: 1")), 0o644))

	printed := runKsim(t, cli.ExitFailed, "whatif", "-f", "cluster.yaml", "--change", "pdb.yaml", "--for", "10s")
	assert.Contains(t, printed, "block the drain of node a999")
	assert.Contains(t, printed, "not tried, as the cluster is large")
	assert.Regexp(t, `nodes\s+were\s+not\s+tried\.`, printed)
}

func TestChangeIsNotHiddenByTheEvictionQueueOfALargeZone(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	// Some of these pods are so far back in the queue that their outages outlast the run even without the change.
	const forever = "tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute}],"
	var before, after string
	for i := range 8 {
		before += changeDeployment(fmt.Sprint("app-", i), 1, "")
		after += changeDeployment(fmt.Sprint("app-", i), 1, forever)
	}
	require.NoError(t, os.WriteFile("before.yaml", []byte(before), 0o644))
	require.NoError(t, os.WriteFile("after.yaml", []byte(after), 0o644))
	require.NoError(t, os.WriteFile("image.yaml", []byte(withNewImage(before)), 0o644))
	command := strings.Fields("whatif --nodes 2x40 -f before.yaml --lose zone/a --change")

	printed := runKsim(t, cli.ExitFailed, append(command, "after.yaml")...)
	assert.Contains(t, printed, "the change makes 8 workloads worse")
	assert.Regexp(t, `wait\s+in\s+line\s+for\s+eviction,\s+this\s+change`, printed)
	runKsim(t, cli.ExitOK, append(command, "image.yaml")...)
}

func readyAfter(manifest string, seconds int) string {
	return strings.Replace(manifest, "resources: {}", fmt.Sprintf("readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: %d}", seconds), 1)
}

func oneAtATime(manifest string) string {
	return strings.Replace(manifest, "  replicas:", "  strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}\n  replicas:", 1)
}

func TestHealthyRolloutsAreAwaitedInLargeClustersAndForHours(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	t.Chdir(t.TempDir())
	for _, c := range []struct{ nodes, manifest string }{
		{"1x102", readyAfter(changeDeployment("web", 6, ""), 45)},
		{"1x2", oneAtATime(readyAfter(changeDeployment("web", 8, ""), 540))},
	} {
		require.NoError(t, os.WriteFile("old.yaml", []byte(c.manifest), 0o644))
		require.NoError(t, os.WriteFile("new.yaml", []byte(withNewImage(c.manifest)), 0o644))
		printed := runKsim(t, cli.ExitOK, "run", "old.yaml", "new.yaml", "--set", "nodes="+c.nodes)
		assert.NotContains(t, printed, "not up to date", c.nodes)
	}
}

func TestRolloutThatTakesTooLongDoesNotHideWhyAnotherIsStuck(t *testing.T) {
	thorough.SkipUnlessAll(t)
	t.Chdir(t.TempDir())
	web, api := oneAtATime(changeDeployment("web", 32, "")), changeDeployment("api", 1, "")
	require.NoError(t, os.WriteFile("old.yaml", []byte(web+api), 0o644))
	require.NoError(t, os.WriteFile("new.yaml", []byte(readyAfter(web, 3000)+withCPUs(api, 100)), 0o644))

	printed := runKsim(t, cli.ExitFailed, "run", "old.yaml", "new.yaml", "--set", "nodes=1x1")
	assert.Regexp(t, `has\s+not\s+ended\s+after\s+24h`, printed)
	assert.Regexp(t, `in\s+1\s+of\s+2\s+pods:\s+0/1\s+nodes\s+are\s+available`, printed)
}
