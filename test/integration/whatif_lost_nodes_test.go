package integration_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
)

// replaceFirst edits the first match in the YAML that has been added so far.
func (b *dumpBuilder) replaceFirst(old, replacement string) {
	text := strings.Replace(b.String(), old, replacement, 1)
	b.Reset()
	b.WriteString(text)
}

func (b *dumpBuilder) lose(t *testing.T, target string, length time.Duration) *whatif.DisruptionResult {
	t.Helper()
	cluster := scenario.CopyOfDump(b.parse(t))
	baseline, err := whatif.RunBaseline(cluster, "", length, nil)
	require.NoError(t, err)
	result, err := whatif.Simulate(cluster, baseline, whatif.Disruption{Action: "lose", Target: target}, length, nil)
	require.NoError(t, err)
	return result
}

func TestTheTimeBetweenTheFirstAndLastTaintIsReported(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2 a3 a4 b1", "", "")
	o.addPods("ReplicaSet", "web", "a1", "", "")
	order := o.lose(t, "zone/a", 3*time.Minute).EvictionOrder
	assert.InDelta(t, 30, order.Spread, 11)
	assert.False(t, order.Incomplete)
	assert.True(t, o.lose(t, "zone/a", 70*time.Second).EvictionOrder.Incomplete)
}

func TestAPodWaitsForTheEvictionLimitOfItsOwnZone(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2 a3 a4 b1 b2 b3 b4", "", "")
	o.addPods("ReplicaSet", "web", "a1 a2 a3 a4", "", "")
	result := o.lose(t, "node/a1,node/a2,node/a3,node/a4,node/b1,node/b2,node/b3", 70*time.Second)
	require.Len(t, result.Workloads, 1)
	reasons := fmt.Sprint(result.Workloads[0].NotRescheduled)
	assert.Contains(t, reasons, "node-eviction-rate")
	assert.NotContains(t, reasons, "unhealthy-zone-threshold")
}

// As in a real cluster (v1.34), a4 counts as a zone of its own, so zone a is lost entirely and its evictions go on.
func TestTheDeprecatedZoneLabelDecidesEvictions(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a4 a1 a2 a3", "", "")
	o.replaceFirst("labels: {", "labels: {failure-domain.beta.kubernetes.io/zone: old, ")
	o.addPods("ReplicaSet", "web", "a1 a2 a3", "", "")
	result := o.lose(t, "node/a1,node/a2,node/a3", 8*time.Minute)
	require.Len(t, result.Workloads, 1)
	assert.True(t, result.Workloads[0].Recovers)
}

func TestAReplacementOnALostNodeIsExplained(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 b1", "", "")
	o.addPods("ReplicaSet", "web", "a1", "", "nodeSelector: {kubernetes.io/hostname: a1}, tolerations: [{operator: Exists, effect: NoSchedule}]")
	result := o.lose(t, "zone/a", 8*time.Minute)
	assert.Contains(t, fmt.Sprint(result.Workloads), "its replacements can be scheduled onto lost nodes")
}

func TestALossIsNotBlamedForANodeThatWasAlreadyLost(t *testing.T) {
	var o dumpBuilder
	o.addNodes("c1 a1 b1", "", "")
	o.replaceFirst(`status: "True"`, "status: Unknown")
	o.add(`{apiVersion: batch/v1, kind: Job, metadata: {name: job, namespace: job, uid: job}, spec: {backoffLimit: 0, manualSelector: true,
  selector: {matchLabels: {app: job}}, template: {metadata: {labels: {app: job}}, spec: {restartPolicy: Never,
  containers: [{name: a, image: a}]}}, podReplacementPolicy: Failed}}`)
	o.addPods("Job", "job", "c1", "cpu: 1", "restartPolicy: Never")
	o.replaceFirst("apps/v1, kind: Job", "batch/v1, kind: Job")
	o.replaceFirst("uid: job-0,", `uid: job-0, deletionTimestamp: "2020-01-01T00:00:00Z", deletionGracePeriodSeconds: 30,`)
	capacity := o.loseZoneA(t)
	assert.Empty(t, capacity.Obstacles)
	assert.Zero(t, capacity.CPU.Requested)
}

// The pod of c1 is replaced two minutes before that of a1, and takes the last room.
func TestReplacingThePodsOfAnAlreadyLostNodeIsNoRecovery(t *testing.T) {
	for nodes, recovers := range map[string]bool{"c1 a1 b1": false, "c1 a1 b1 b2": true} { // any order: the cases are independent
		var o dumpBuilder
		o.addNodes(nodes, "", "")
		o.replaceFirst(`status: "True"`, "status: Unknown")
		o.addPods("ReplicaSet", "web", "c1 a1 b1", "cpu: 2", "")
		result := o.lose(t, "zone/a", 8*time.Minute)
		require.Len(t, result.Workloads, 1)
		assert.Equal(t, recovers, result.Workloads[0].Recovers, nodes)
		assert.Greater(t, result.Workloads[0].Below, 330.0, nodes)
	}
}

func TestAPodThatWasStillStartingIsNoRecovery(t *testing.T) {
	// The first pod is the one that is starting. b1 has room for two pods, so one stays missing.
	for _, nodes := range []string{"b1 a1 b1", "a1 a1 b1"} {
		var o dumpBuilder
		o.addNodes("a1 b1", "", "")
		o.addPods("ReplicaSet", "web", nodes, "cpu: 2", "")
		o.replaceFirst("image: a,", "image: a, readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 200},")
		o.replaceFirst(`phase: Running, conditions: [{type: Ready, status: "True"}]`, "phase: Pending")
		result := o.lose(t, "zone/a", 10*time.Minute)
		require.Len(t, result.Workloads, 1)
		assert.False(t, result.Workloads[0].Recovers, nodes)
	}
}

func TestRegainingPodsIsNoEffectOfALoss(t *testing.T) {
	var o dumpBuilder
	o.addNodes("c1 a1 b1", "", "")
	o.replaceFirst(`status: "True"`, "status: Unknown")
	o.addPods("ReplicaSet", "web", "c1 b1", "", "")
	assert.Empty(t, o.lose(t, "zone/a", 8*time.Minute).Workloads)
}

func TestAZoneInSeveralRegionsIsPointedOut(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 b1 a2", "", "")
	assert.NotContains(t, fmt.Sprint(o.parse(t).Assumed), "region")
	o.replaceFirst("labels: {", "labels: {topology.kubernetes.io/region: east, ")
	assert.Contains(t, fmt.Sprint(o.parse(t).Assumed), "differ in their region label (a)")
}

// If the plan went on with two of the three pods, it would drain b1 before the only other pod is ready.
func TestMaintenanceWaitsForThePodsOfAnAlreadyLostNode(t *testing.T) {
	var o dumpBuilder
	o.addNodes("c1 a1 b1", "", "")
	o.replaceFirst(`status: "True"`, "status: Unknown")
	o.addPods("ReplicaSet", "web", "c1 a1 b1", "cpu: 2", "")
	for range 3 {
		o.replaceFirst("image: a,\n", "image: a, readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 30},\n")
	}
	o.replaceFirst("tolerationSeconds: 300", "tolerationSeconds: 720") // longer than a step waits by default
	const poweredOff = 15 * time.Minute
	cluster := scenario.CopyOfDump(o.parse(t))
	baseline, err := whatif.RunBaseline(cluster, "", poweredOff, nil)
	require.NoError(t, err)
	var drains []*whatif.DisruptionResult
	for _, node := range []string{"node/a1", "node/b1"} {
		drain, err := whatif.Simulate(cluster, baseline, whatif.Disruption{Action: "drain", Target: node}, poweredOff, nil)
		require.NoError(t, err)
		drains = append(drains, drain)
	}
	plan, err := whatif.PlanMaintenance(cluster, baseline, drains, poweredOff, nil)
	require.NoError(t, err)
	assert.Empty(t, plan.Stages[0].Failed)
	require.Len(t, plan.Workloads, 1)
	assert.Zero(t, plan.Workloads[0].Down)
	assert.True(t, plan.Workloads[0].Recovers)
}
