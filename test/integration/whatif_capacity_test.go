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
	"ksim/internal/scenario/dump"
	"ksim/internal/thorough"
)

// dumpBuilder builds the YAML of a cluster dump. The first letter of a node's name is its zone.
type dumpBuilder struct{ strings.Builder }

func (b *dumpBuilder) add(format string, args ...any) { fmt.Fprintf(b, "---\n"+format+"\n", args...) }

// addNodes adds the named nodes to the dump, each with 4 CPUs.
func (b *dumpBuilder) addNodes(names, resources, spec string) {
	for name := range strings.FieldsSeq(names) {
		b.add(`{apiVersion: v1, kind: Node, metadata: {name: %[1]s, uid: %[1]s, labels: {kubernetes.io/hostname: %[1]s,
  topology.kubernetes.io/zone: %.1[1]s}}, spec: {%[3]s},
  status: {allocatable: {cpu: "4", memory: 8Gi, pods: "20", %[2]s},
  nodeInfo: {kubeletVersion: v1.36.0}, conditions: [{type: Ready, status: "True"}]}}`, name, resources, spec)
	}
}

// addPods adds a workload with one pod on each listed node. An empty kind adds pods without a controller.
func (b *dumpBuilder) addPods(kind, app, nodes, resources, spec string) {
	owner := fmt.Sprintf("{apiVersion: apps/v1, kind: %s, name: %s, uid: %[2]s, controller: true}", kind, app)
	if kind == "" {
		owner = ""
	}
	if !strings.Contains(spec, "tolerations") {
		spec = "tolerations: [" + defaultToleration + "], " + spec
	}
	for i, node := range strings.Fields(nodes) {
		b.add(`{apiVersion: v1, kind: Pod, metadata: {name: %[1]s-%[2]d, namespace: %[1]s, uid: %[1]s-%[2]d,
  labels: {app: %[1]s}, ownerReferences: [%[3]s]}, spec: {nodeName: %[4]s, containers: [{name: a, image: a,
  resources: {requests: {%[5]s}, limits: {%[5]s}}}], %[6]s},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`,
			app, i, owner, node, resources, spec)
	}
}

const defaultToleration = "{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 300}"

func (b *dumpBuilder) parse(t *testing.T) *dump.Dump {
	t.Helper()
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(b.String())}}, dump.Options{})
	require.NoError(t, err)
	return d
}

// loseZoneA measures the capacity after losing zone a. It observes for only a minute, but capacity is still measured
// after the evictions have finished.
func (b *dumpBuilder) loseZoneA(t *testing.T) *whatif.Capacity {
	t.Helper()
	return b.capacityAfterLosing(t, "zone/a")
}

// TestFragmentedCapacityNeedsNewNodes uses nodes that have 3 CPUs left after their DaemonSet pod and so fit one 2-CPU
// pod each. Both lost pods need a new node, even though total capacity would suffice and the dump contains only the
// DaemonSet's pods, not the DaemonSet.
func TestFragmentedCapacityNeedsNewNodes(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2 b1 b2 c1 c2", "", "")
	o.addNodes("c3", "", "unschedulable: true")
	o.addPods("DaemonSet", "agent", "a1 a2 b1 b2 c1 c2", "cpu: 1", "")
	o.addPods("ReplicaSet", "web", "a1 a2 b1 b2 c1 c2", "cpu: 2", "")
	k := o.loseZoneA(t)
	assert.Equal(t, whatif.ResourceUsage{Requested: 12, RemainingAllocatable: 12}, k.CPU)
	assert.Equal(t, whatif.ResourceUsage{Requested: 6, RemainingAllocatable: 76}, k.Pods)
	assert.Equal(t, []whatif.NoRoomReason{{Rule: "cpu", Workload: "replicaset/web/web", Pods: 2, Why: "Insufficient cpu"}},
		k.NoRoomReasons)
	assert.Equal(t, 2, k.ExtraNodesNeeded)
	assert.True(t, k.NodesToAddAreMinimal)
	assert.False(t, k.AllPodsFit)
	cluster := runBaseline(t, o.parse(t))
	// any order: each test case is independent
	for add, enough := range map[string]bool{whatif.FormatNodeAdditions("", k.NodesToAdd): true, "b1": false} {
		c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline,
			whatif.Disruption{Action: "lose", Target: "zone/a", AddNodes: add}, 10*time.Minute, nil)
		require.NoError(t, err)
		assert.Equal(t, enough, c.Workloads[0].Recovers, add)
	}
}

// TestRuleDoesNotDependOnTheSchedulersWording uses releases whose schedulers word a conflict of anti-affinity differently. The
// older ones also check resources before taints, and so report that the tainted nodes are full.
func TestRuleDoesNotDependOnTheSchedulersWording(t *testing.T) {
	for _, version := range []string{"v1.16.0", "v1.20.0", "v1.36.0"} {
		var o dumpBuilder
		o.addNodes("a1 b1", "", "")
		o.addNodes("b2 b3", "", "taints: [{key: db, effect: NoSchedule}]")
		o.addPods("ReplicaSet", "db", "b2 b3", "cpu: 4", "tolerations: [{operator: Exists}]")
		o.addPods("ReplicaSet", "web", "a1 b1", "cpu: 1", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}}`)
		var ofRelease dumpBuilder
		ofRelease.WriteString(strings.ReplaceAll(o.String(), "v1.36.0", version))
		reasons := ofRelease.loseZoneA(t).NoRoomReasons
		require.Len(t, reasons, 1, version)
		assert.Equal(t, whatif.RuleAntiAffinity, reasons[0].Rule, version)
	}
}

// TestSufficientCapacityNeedsNoExtraRuns covers a lost pod that fits on the surviving node.
func TestSufficientCapacityNeedsNoExtraRuns(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 b1", "", "")
	o.addPods("ReplicaSet", "web", "a1 b1", "cpu: 2", "")
	k := o.loseZoneA(t)
	assert.True(t, k.AllPodsFit)
	assert.Zero(t, k.ExtraNodesNeeded+k.Runs)
}

// TestPoolsAndPreemption checks that a GPU pool whose only node is in the lost zone is copied to the surviving zone. A
// high-priority pod also preempts a bare pod, which one more ordinary node prevents.
func TestPoolsAndPreemption(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	var o dumpBuilder
	o.addNodes("a1 b1", "", "")
	o.addNodes("a-gpu", "nvidia.com/gpu: 1", "taints: [{key: gpu, effect: NoSchedule}]")
	o.addPods("ReplicaSet", "train", "a-gpu", "nvidia.com/gpu: 1", "tolerations: [{key: gpu, operator: Exists}, "+defaultToleration+"]")
	o.addPods("ReplicaSet", "shop", "a1", "cpu: 3", "priorityClassName: high, priority: 1000")
	o.addPods("", "tool", "b1", "cpu: 3", "")
	k := o.loseZoneA(t)
	assert.Equal(t, []whatif.NodeAddition{{Nodes: 1, TemplateNode: "a-gpu", Zone: "b"}, {Nodes: 1, TemplateNode: "b1", Zone: "b"}}, k.NodesToAdd)
	assert.Equal(t, []whatif.ResourceUsage{{Name: "nvidia.com/gpu", Requested: 1}}, k.ExtendedResources)
	assert.Equal(t, 1, k.PreemptedPods)
	assert.Empty(t, k.Obstacles)
}

// TestObstaclesThatMoreNodesCannotFix uses a cluster with enough capacity, in which every workload except "honor" is
// blocked by some other constraint.
func TestObstaclesThatMoreNodesCannotFix(t *testing.T) {
	const all, zone = "a1 b1 c1", "topology.kubernetes.io/zone"
	var o dumpBuilder
	o.addNodes(all, "", "")
	for _, app := range [][2]string{{"spread", ""}, {"honor", "nodeTaintsPolicy: Honor"},
		{"domains", "nodeTaintsPolicy: Honor, minDomains: 3"}} {
		o.addPods("ReplicaSet", app[0], all, "", fmt.Sprintf(`topologySpreadConstraints: [{maxSkew: 1, topologyKey: %s,
  whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: %s}}, %s}]`, zone, app[0], app[1]))
	}
	o.addPods("ReplicaSet", "apart", all, "", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: `+zone+`, labelSelector: {matchLabels: {app: apart}}}]}}`)
	o.addPods("ReplicaSet", "pinned", "a1", "cpu: 1", "nodeSelector: {"+zone+": a}")
	o.addPods("ReplicaSet", "patient", "a1", "", "tolerations: [{operator: Exists}]")
	o.addPods("ReplicaSet", "counted", all, "", "")
	o.add(`{apiVersion: v1, kind: ResourceQuota, metadata: {name: three, namespace: counted},
  spec: {hard: {count/pods: 3}}}`)
	o.add(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: two, namespace: apart},
  spec: {minAvailable: 2, selector: {matchLabels: {app: apart}}}}`)
	o.addPods("StatefulSet", "db", "a1", "", "volumes: [{name: data, persistentVolumeClaim: {claimName: data-db-0}}]")
	o.add(`{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0, namespace: db, uid: claim},
  spec: {accessModes: [ReadWriteOnce], volumeName: disk}, status: {phase: Bound}}`)
	o.add(`{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {accessModes: [ReadWriteOnce],
  csi: {driver: disks, volumeHandle: disk}, claimRef: {name: data-db-0, namespace: db, uid: claim},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: %s, operator: In, values: [a]}]}]}}},
  status: {phase: Bound}}`, zone)
	k := o.loseZoneA(t)
	found := map[string]string{}
	for _, obstacle := range k.Obstacles {
		found[obstacle.Workload[strings.LastIndex(obstacle.Workload, "/")+1:]+", "+string(obstacle.Rule)] = obstacle.Why
	}
	want := map[string]string{"spread, spread": "With nodeTaintsPolicy: Honor",
		"domains, spread":      "minDomains (3)",
		"apart, anti-affinity": zone, "pinned, node affinity": zone + "=a", "patient, not evicted": "never evicted",
		"counted, quota": "exceeded quota: three", "db, StatefulSet": "Terminating", "db, volume": zone + "=a"}
	assert.Len(t, found, len(want), found)
	for key, why := range want { // any order: each obstacle is checked independently
		assert.Contains(t, found[key], why, key)
	}
	assert.Equal(t, []whatif.BlockingPDB{{Name: "apart/two", Why: "2 of 2 healthy pods must stay"}}, k.Budgets)
	assert.Equal(t, 7, k.StuckPods)
	assert.InDelta(t, 1, k.CPU.RequestedByStuckPods, 0)
	assert.Zero(t, k.ExtraNodesNeeded+k.Runs)
}

// TestWorstCaseFailureTargets checks that a single-zone cluster is sized by the loss of its fullest nodes, since it cannot
// survive the loss of its zone.
func TestWorstCaseFailureTargets(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2", "", "")
	o.addNodes("a3", "nvidia.com/gpu: 1", "")
	o.addPods("ReplicaSet", "web", "a1 a2 a2", "cpu: 1", "")
	assert.Equal(t, []string{"node/a2", "node/a3"}, whatif.WorstCaseFailureTargets(o.parse(t)))
	o.addNodes("b1", "", "")
	assert.Equal(t, []string{"zone/a", "zone/b"}, whatif.WorstCaseFailureTargets(o.parse(t)))
}

// measureLoss measures the capacity of a copy after a loss that is observed for ten seconds.
func measureLoss(t *testing.T, c *scenario.ClusterCopy, target string) *whatif.Capacity {
	t.Helper()
	const observeFor = 10 * time.Second
	b := completeBaseline(t, c, observeFor)
	result, err := whatif.MeasureCapacity(c, b, whatif.Disruption{Action: "lose", Target: target}, observeFor, nil)
	require.NoError(t, err)
	return result.Capacity
}

// TestCapacityCoversTheWorstPlacementOfEachWorkload uses two workloads of which only one fits on the node that fails. The Deployment
// gets there first, and is replaced without trouble.
func TestCapacityCoversTheWorstPlacementOfEachWorkload(t *testing.T) {
	db := strings.Replace(deploymentManifest("db", 1, "20", ""), "Deployment", "StatefulSet", 1)
	k := measureLoss(t, copyOfText(t, "3x1", deploymentManifest("app", 1, "20", "")+db), "zone/a")
	assert.False(t, k.AllPodsFit)
	require.Len(t, k.Obstacles, 1)
	assert.Equal(t, "statefulset/default/db", k.Obstacles[0].Workload)
}

// TestQuotaBlocksTheReplacementsOfEveryController uses a quota that still counts the pods on the lost node.
func TestQuotaBlocksTheReplacementsOfEveryController(t *testing.T) {
	k := measureLoss(t, copyOfText(t, "2x1", `
{apiVersion: v1, kind: ResourceQuota, metadata: {name: two}, spec: {hard: {count/pods: "2"}}}
---
{apiVersion: v1, kind: ReplicationController, metadata: {name: web}, spec: {selector: {app: web},
  template: {metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx}]}}}}
---
{apiVersion: batch/v1, kind: Job, metadata: {name: report}, spec: {template: {spec: {restartPolicy: Never,
  containers: [{name: c, image: busybox, command: [sleep, "86400"]}]}}}}
`), "zone/a")
	rules := map[string]whatif.Rule{}
	for _, obstacle := range k.Obstacles {
		rules[obstacle.Workload] = obstacle.Rule
	}
	assert.Equal(t, map[string]whatif.Rule{"replicationcontroller/default/web": "quota", "job/default/report": "quota"}, rules)
	assert.False(t, k.AllPodsFit)
}

// TestQuotaBlocksAPreemptedStatefulSetPod uses a quota that was lowered after the StatefulSet's pod had been created.
func TestQuotaBlocksAPreemptedStatefulSetPod(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 b1", "", "")
	o.addPods("ReplicaSet", "shop", "a1", "cpu: 3", "priorityClassName: high, priority: 1000")
	o.addPods("StatefulSet", "db", "b1", "cpu: 3", "")
	o.add(`{apiVersion: v1, kind: ResourceQuota, metadata: {name: none, namespace: db}, spec: {hard: {pods: "0"}}}`)
	k := o.loseZoneA(t)
	assert.False(t, k.AllPodsFit)
	assert.Equal(t, 1, k.PreemptedPods)
	require.Len(t, k.Obstacles, 1)
	assert.Equal(t, "statefulset/db/db", k.Obstacles[0].Workload)
	assert.Equal(t, whatif.RuleQuota, k.Obstacles[0].Rule)
}

func TestJobThatReplacesOnlyFailedPodsIsAnObstacle(t *testing.T) {
	const job = `{apiVersion: batch/v1, kind: Job, metadata: {name: %s}, spec: {podReplacementPolicy: %s,
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox, command: [sleep, "86400"]}]}}}}
---
`
	manifests := fmt.Sprintf(job, "waits", "Failed") + fmt.Sprintf(job, "replaces", "TerminatingOrFailed")
	k := measureLoss(t, copyOfText(t, "2x1", manifests), "zone/a")
	require.Len(t, k.Obstacles, 1)
	assert.Equal(t, "job/default/waits", k.Obstacles[0].Workload)
	assert.Equal(t, whatif.RuleJob, k.Obstacles[0].Rule)
	assert.False(t, k.AllPodsFit)
}

func TestPodThatStartsSlowlyIsNoObstacle(t *testing.T) {
	web := strings.Replace(deploymentManifest("web", 1, "1", ""), "name: c,",
		"name: c, readinessProbe: {httpGet: {port: 80}, initialDelaySeconds: 120},", 1)
	k := measureLoss(t, copyOfText(t, "2x1", web), "zone/a")
	assert.Empty(t, k.Obstacles)
	assert.True(t, k.AllPodsFit)
}

// TestPodAffinityIsNamedIfItExcludesAllRemainingNodes loses the only node that a pod can use in the zone of the pod that it needs.
func TestPodAffinityIsNamedIfItExcludesAllRemainingNodes(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 b1", "", "")
	o.addNodes("a2", "", "taints: [{key: db, effect: NoSchedule}]")
	o.addPods("ReplicaSet", "db", "a2", "", "tolerations: [{operator: Exists}]")
	o.addPods("ReplicaSet", "web", "a1", "", `affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: topology.kubernetes.io/zone, namespaces: [db], labelSelector: {matchLabels: {app: db}}}]}}`)
	reasons := measureLoss(t, scenario.CopyOfDump(o.parse(t)), "node/a1").NoRoomReasons
	require.Len(t, reasons, 1)
	assert.Equal(t, whatif.RulePodAffinity, reasons[0].Rule)
}

func TestNodesCanBeAddedWhicheverRackIsLost(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2", "", "")
	o.labelNodes("a1", "rack: first")
	o.labelNodes("a2", "rack: second")
	o.addPods("ReplicaSet", "web", "a1 a2", "cpu: 3", "")
	for _, target := range []string{"rack=first", "rack=second"} {
		capacity := o.capacityAfterLosing(t, target)
		assert.Equal(t, 1, capacity.ExtraNodesNeeded, target)
		assert.Empty(t, capacity.Obstacles, target)
	}
}

func (b *dumpBuilder) capacityAfterLosing(t *testing.T, target string) *whatif.Capacity {
	t.Helper()
	cluster := runBaseline(t, b.parse(t))
	c, err := whatif.MeasureCapacity(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "lose", Target: target}, time.Minute, nil)
	require.NoError(t, err)
	return c.Capacity
}

// labelNodes gives the named nodes a label, such as "rack: r1".
func (b *dumpBuilder) labelNodes(names, label string) {
	for name := range strings.FieldsSeq(names) {
		b.replaceFirst("hostname: "+name+",", "hostname: "+name+", "+label+",")
	}
}

// One working node in zone a would stop its evictions, so that no pod would be Pending.
func TestAddedNodesDoNotStopTheEvictionsOfALostZone(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2 a3 b1 b2 b3", "", "")
	o.addPods("ReplicaSet", "web", "a1 a2 a3 b1 b2 b3", "cpu: 3", "")
	capacity := o.capacityAfterLosing(t, "node/a1,node/a2,node/a3")
	assert.Equal(t, 3, capacity.ExtraNodesNeeded)
	assert.Empty(t, capacity.Obstacles)

	// This pod would fit on one node, but needs it in zone a. Evictions go on if 3 of 6 nodes are lost, but not if 3 of 5 are.
	var pinned dumpBuilder
	pinned.addNodes("a1 a2 a3 b1", "", "")
	pinned.addPods("ReplicaSet", "web", "a1", "", "nodeSelector: {topology.kubernetes.io/zone: a}")
	capacity = pinned.capacityAfterLosing(t, "node/a1,node/a2,node/a3")
	assert.Equal(t, 3, capacity.ExtraNodesNeeded)
	assert.Empty(t, capacity.Obstacles)
}

func TestANodeCannotTakeItsRackOrRegionToAnotherZone(t *testing.T) {
	const spread = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, " +
		"labelSelector: {matchLabels: {app: web}}}]"
	for _, c := range []struct {
		key, nodes, spec string
		rule             whatif.Rule
	}{
		{"rack", "a1 b1", spread, whatif.RuleSpread},
		{"topology.kubernetes.io/region", "a1", "nodeSelector: {topology.kubernetes.io/region: east}", whatif.RuleNodeAffinity},
	} {
		var o dumpBuilder
		o.addNodes("a1 b1", "", "")
		o.labelNodes("a1", c.key+": east")
		o.labelNodes("b1", c.key+": west")
		o.addPods("ReplicaSet", "web", c.nodes, "", c.spec)
		capacity := o.loseZoneA(t)
		assert.Zero(t, capacity.ExtraNodesNeeded, c.key)
		require.Len(t, capacity.Obstacles, 1, c.key)
		assert.Equal(t, c.rule, capacity.Obstacles[0].Rule)
	}
}

func TestAPodIsNotBlamedIfItsWholePoolHasTheLostLabel(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 a2", "", "")
	o.replaceFirst(`cpu: "4"`, `cpu: "16"`)
	o.labelNodes("a1", "rack: first")
	o.addPods("ReplicaSet", "web", "a1", "cpu: 8", "")
	obstacles := o.capacityAfterLosing(t, "rack=first").Obstacles
	require.Len(t, obstacles, 1)
	assert.Equal(t, whatif.RuleNodePool, obstacles[0].Rule)
}

// A copy of a1 in zone b gets the rack of b1, where the pod may not run.
func TestAntiAffinityIsNotBlamedIfAnotherRackIsFree(t *testing.T) {
	var o dumpBuilder
	o.addNodes("a1 b1 b2", "", "")
	o.replaceFirst(`cpu: "4"`, `cpu: "16"`)
	for i, name := range []string{"a1", "b1", "b2"} {
		o.labelNodes(name, fmt.Sprint("rack: r", i))
	}
	o.addPods("ReplicaSet", "cache", "b1", "", "")
	o.addPods("ReplicaSet", "db", "a1", "cpu: 8", `affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [
  {topologyKey: rack, namespaces: [cache], labelSelector: {matchLabels: {app: cache}}}]}}`)
	obstacles := o.loseZoneA(t).Obstacles
	require.Len(t, obstacles, 1)
	assert.Contains(t, obstacles[0].Why, "a node like a1 in the same place as b2")
}
