package integration_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// replaceFirst edits the first match in the YAML that has been added so far.
func (c *testCluster) replaceFirst(old, replacement string) {
	text := strings.Replace(c.String(), old, replacement, 1)
	c.Reset()
	c.WriteString(text)
}

func TestPDBWithoutALimitIsExplained(t *testing.T) {
	c := newTestCluster("")
	c.addPods(testPods{app: "web", nodes: "a b", kind: "ReplicaSet"})
	c.addPDB("web", "web", "")
	_, result, _ := c.simulate(t, "drain", "node/a")
	require.Len(t, result.BlockedDrains, 1)
	assert.Contains(t, result.BlockedDrains[0].Why, "neither minAvailable nor maxUnavailable")
}

func TestTerminatingPodOnALostNodeIsExplained(t *testing.T) {
	c := newTestCluster("")
	c.replaceFirst(`status: "True"`, "status: Unknown")
	c.addPods(testPods{app: "db", nodes: "b a c", kind: "StatefulSet"})
	c.replaceFirst("uid: db-1,", `uid: db-1, deletionTimestamp: "2020-01-01T00:00:00Z", deletionGracePeriodSeconds: 30,`)
	_, b, err := c.runBaseline(t)
	require.NoError(t, err)
	require.Len(t, b.Workloads, 1)
	assert.Equal(t, "its pod db-1 stays Terminating, because the node a is already lost", b.Workloads[0].Missing)
}

func TestPodWhoseReplacementIsRefusedIsMissing(t *testing.T) {
	c := newTestCluster("")
	c.addPods(testPods{app: "web", nodes: "a b", kind: "ReplicaSet"})
	c.add(`{apiVersion: v1, kind: ResourceQuota, metadata: {name: q, uid: q}, spec: {hard: {count/pods: "1"}}}`)
	_, _, hit := c.simulate(t, "drain", "node/a")
	require.Len(t, hit["web"].NotRescheduled, 1)
	assert.Equal(t, "default/web-0", hit["web"].NotRescheduled[0].Pod)
	assert.Contains(t, hit["web"].NotRescheduled[0].Why, "exceeded quota")
}

func TestPodThatWaitsForItsPredecessorIsMissing(t *testing.T) {
	c := newTestCluster("")
	c.add(`{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, uid: db}, spec: {replicas: 3, selector: {matchLabels: {of: db}},
  template: {metadata: {labels: {of: db}}, spec: {containers: [{name: db, image: db}]}}}}`)
	c.addPods(testPods{app: "db", nodes: "a b c", kind: "StatefulSet"})
	c.makeFirstPodUnready()
	_, _, hit := c.simulate(t, "drain", "node/b")
	require.Len(t, hit["db"].NotRescheduled, 1)
	assert.Contains(t, hit["db"].NotRescheduled[0].Why, "waits for db-0")
}

func (c *testCluster) makeFirstPodUnready() {
	c.replaceFirst(`Running, conditions: [{type: Ready, status: "True"`, `Running, conditions: [{type: Ready, status: "False"`)
}

// clusterWithPrimary returns a cluster in which web needs a Service that selects only db-0, by the given label.
func clusterWithPrimary(label string) *testCluster {
	c := newTestCluster("")
	c.addPods(testPods{app: "db", nodes: "a b", kind: "StatefulSet"})
	c.replaceFirst("of: db,", "of: db, "+label+",")
	c.add(`{apiVersion: v1, kind: Service, metadata: {name: primary, uid: primary}, spec: {selector: {%s}, ports: [{port: 5432}]}}`, label)
	c.addPods(testPods{app: "web", nodes: "c", kind: "ReplicaSet", annotations: "ksim.dev/needs: primary"})
	return c
}

func TestServiceOfOnePodIsDownWithThatPod(t *testing.T) {
	c := clusterWithPrimary("statefulset.kubernetes.io/pod-name: db-0")
	_, _, hit := c.simulate(t, "drain", "node/a")
	assert.Equal(t, []string{"pod/default/db-0"}, hit["web"].Needs)
	assert.True(t, hit["web"].Recovers)

	_, _, hit = c.simulate(t, "lose", "node/b")
	assert.NotContains(t, hit, "web")

	c.makeFirstPodUnready()
	_, b, err := c.runBaseline(t)
	require.NoError(t, err)
	assert.Contains(t, reasonsByName(b.NotExamined)["replicaset/default/web"], "it needs the pod default/db-0")
}

func TestAddressOfOnePodIsDownWithThatPod(t *testing.T) {
	c := newTestCluster("")
	c.add(`{apiVersion: v1, kind: Service, metadata: {name: db, uid: sql}, spec: {selector: {of: db}, clusterIP: None, ports: [{port: 5432}]}}`)
	c.addPods(testPods{app: "db", nodes: "a b", kind: "StatefulSet", annotations: "container.ksim.dev/db: ports=5432"})
	c.replaceFirst("nodeName: a,", "nodeName: a, hostname: db-0, subdomain: db,")
	c.addPods(testPods{app: "web", nodes: "c", kind: "ReplicaSet", annotations: "container.ksim.dev/web: needs=db-0.db:5432"})
	_, _, hit := c.simulate(t, "lose", "node/a")
	assert.Equal(t, []string{"pod/default/db-0"}, hit["web"].Needs)
}

func TestServiceThatSelectsARoleGivesANotice(t *testing.T) {
	_, b, err := clusterWithPrimary("role: primary").runBaseline(t)
	require.NoError(t, err)
	require.NotEmpty(t, b.Notices)
	assert.Contains(t, b.Notices[len(b.Notices)-1].What, "selects only 1 of the 2 pods")
}
