package integration_test

import (
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
	"ksim/internal/scenario/condition"
	"ksim/internal/scenario/dump"
	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/internal/thorough"
)

// loadRealClusterDump loads the kubectl output of a cluster with 27 nodes and 223 pods.
func loadRealClusterDump(t *testing.T) *dump.Dump {
	t.Helper()
	file, err := os.Open("../../internal/scenario/dump/testdata/cluster.yaml.gz")
	require.NoError(t, err)
	defer file.Close()
	text, err := gzip.NewReader(file)
	require.NoError(t, err)
	data, err := io.ReadAll(text)
	require.NoError(t, err)
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: data}}, dump.Options{})
	require.NoError(t, err)
	return d
}

// clusterCopy is a copy of a cluster together with its baseline.
type clusterCopy struct {
	*scenario.ClusterCopy
	*whatif.Baseline
}

func runBaseline(t *testing.T, d *dump.Dump) clusterCopy {
	t.Helper()
	c := scenario.CopyOfDump(d)
	b, err := whatif.RunBaseline(c, "", time.Minute, nil)
	require.NoError(t, err)
	return clusterCopy{c, b}
}

func TestReplicaSetsOfAMissingDeploymentAreOneWorkloadAndRefusedPodsAreNotExamined(t *testing.T) {
	const pod = `{apiVersion: v1, kind: Pod, metadata: {name: web-HASH-x, labels: {app: web, pod-template-hash: HASH},
    ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-HASH, uid: HASH, controller: true}]},
  spec: {nodeName: a, containers: [{name: c, image: nginx}]}}`
	text := strings.Join([]string{
		`{apiVersion: v1, kind: Node, metadata: {name: a}, status: {conditions: [{type: Ready, status: "True"}]}}`,
		strings.ReplaceAll(pod, "HASH", "old"),
		strings.ReplaceAll(pod, "HASH", "new"),
		`{apiVersion: apps/v1, kind: Deployment, metadata: {name: api},
  spec: {selector: {matchLabels: {app: api}}, template: {metadata: {labels: {app: api}}, spec: {containers: [{name: c, image: nginx}]}}},
  status: {conditions: [{type: ReplicaFailure, status: "True", reason: FailedCreate, message: a webhook denied the request}]}}`,
	}, "\n---\n")
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{})
	require.NoError(t, err)
	b := runBaseline(t, d).Baseline
	require.Len(t, b.Workloads, 1)
	assert.Equal(t, 2, b.Workloads[0].Replicas)
	require.Len(t, b.NotExamined, 1)
	assert.Contains(t, b.NotExamined[0].Why, "a webhook denied the request")
}

// expectedOutcome is a workload's expected result, derived by hand from the dump.
type expectedOutcome struct {
	desiredReplicas int
	recovers        bool
	why             string // the expected reason, if the workload does not recover
}

// TestLossOfThreeNodes compares the results with those derived by hand from the dump. Each workload with a pod on the
// lost node is one pod short. Detection takes 40 to 55s: the 50s grace period starts at the last heartbeat, which is up
// to 10s old, and is checked every 5s. The pods then tolerate the taint for 300s, and their replacements start within
// seconds.
func TestLossOfThreeNodes(t *testing.T) {
	const confirmed = "a lost node cannot"
	cluster := runBaseline(t, loadRealClusterDump(t))
	for node, want := range map[string]map[string]expectedOutcome{
		// The pods on worker-5 request 0.25 to 0.7 CPUs and 0.5 to 3 GiB and can run anywhere. All but two of the other
		// workers have room.
		"node/worker-5": {
			"deployment/batch/batch-worker":     {8, true, ""},
			"deployment/monitoring/grafana":     {1, true, ""},
			"deployment/platform/config-server": {1, true, ""},
			"deployment/platform/sessions":      {3, true, ""},
			"deployment/shop/cart":              {6, true, ""},
			"deployment/shop/catalog":           {8, true, ""},
		},
		// The three payments pods must be in different zones, and there are three zones. The lost pod stays Terminating and
		// keeps its zone occupied, even though six of the seven other workers there have room.
		"node/worker-12": {
			"deployment/batch/batch-worker":      {8, true, ""},
			"deployment/monitoring/alertmanager": {3, true, ""},
			"deployment/shop/orders":             {6, true, ""},
			"deployment/shop/payments":           {3, false, "20 node(s) didn't match pod anti-affinity rules"},
			"pod/ops/tool-3":                     {1, false, "nothing replaces it"},
		},
		// Only the kubelet on worker-22 could confirm that postgres-2 has terminated.
		"node/worker-22": {
			"statefulset/data/postgres":       {3, false, confirmed},
			"deployment/platform/users":       {3, true, ""},
			"deployment/shop/cart":            {6, true, ""},
			"deployment/shop/checkout":        {4, true, ""},
			"deployment/shop/recommendations": {4, true, ""},
			"deployment/shop/search":          {4, true, ""},
		},
	} {
		c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "lose", Target: node}, 10*time.Minute, nil)
		require.NoError(t, err)
		assert.Len(t, c.Workloads, len(want), node)
		for _, w := range c.Workloads {
			expected, known := want[w.Name]
			if !assert.True(t, known, "%s: %s", node, w.Name) {
				continue
			}
			assert.Equal(t, expected.desiredReplicas, w.Wanted, w.Name)
			assert.Equal(t, expected.desiredReplicas-1, w.Lowest, w.Name)
			assert.Equal(t, expected.recovers, w.Recovers, w.Name)
			if expected.recovers {
				assert.Empty(t, w.NotRescheduled, w.Name)
				assert.InDelta(t, 350, w.Below, 10, w.Name)
			} else if assert.Len(t, w.NotRescheduled, 1, w.Name) {
				assert.Contains(t, w.NotRescheduled[0].Why, expected.why, w.Name)
				assert.EqualValues(t, 600, w.Below, w.Name)
			}
			if w.Wanted == 1 {
				assert.Equal(t, w.Below, w.Down, w.Name)
			}
		}
	}
}

// TestReadyPodsAreReadyInTheCopy guards against pods that fail to start in the simulated copy and would be missing from
// the results. It covers hostPath files and sockets, volumes that must be attached before any node is lost, and Windows
// nodes.
func TestReadyPodsAreReadyInTheCopy(t *testing.T) {
	const pod = `
---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: default, uid: %[1]s}
spec: {nodeName: %[1]s, containers: [{name: a, image: a}], %[2]s}
status: {phase: Running, podIP: 10.0.0.1, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Node
metadata: {name: %[1]s, uid: n-%[1]s}
status: {allocatable: {cpu: "1", memory: 1Gi, pods: "9"}, nodeInfo: {operatingSystem: %[3]s, kubeletVersion: v1.36.0},
  conditions: [{type: Ready, status: "True"}]}`
	text := fmt.Sprintf(pod, "files", `volumes: [{name: a, hostPath: {path: /etc/agent.conf, type: File}},
  {name: b, hostPath: {path: /var/run/agent.sock, type: Socket}}]`, "linux") +
		fmt.Sprintf(pod, "disk", "volumes: [{name: a, persistentVolumeClaim: {claimName: data}}]", "linux") +
		fmt.Sprintf(pod, "iis", "os: {name: windows}", "windows") +
		fmt.Sprintf(pod, "patient", "tolerations: [{operator: Exists}]", "linux")
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{})
	require.NoError(t, err)
	cluster := runBaseline(t, d)
	c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "lose", Target: "node/patient"}, 10*time.Minute, nil)
	require.NoError(t, err)
	assert.Empty(t, c.UnexpectedlyNotReadyPods)
	require.Len(t, c.Workloads, 1)
	assert.Contains(t, c.Workloads[0].NotRescheduled[0].Why, "nothing replaces it")
}

// TestDrainOnOldRelease covers releases before v1.20, where kubectl drain used a different flag for pods with an
// emptyDir volume.
func TestDrainOnOldRelease(t *testing.T) {
	const text = `{apiVersion: v1, kind: Node, metadata: {name: %[1]s, uid: %[1]s}, status: {allocatable: {cpu: "1",
  memory: 1Gi, pods: "9"}, nodeInfo: {kubeletVersion: v1.18.0}, conditions: [{type: Ready, status: "True"}]}}
`
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(fmt.Sprintf(text, "a") + "---\n" +
		fmt.Sprintf(text, "b") + `---
{apiVersion: v1, kind: Pod, metadata: {name: web-x, namespace: default, uid: x, labels: {app: web}, ownerReferences: [
  {apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]}, spec: {nodeName: a,
  containers: [{name: a, image: a}], volumes: [{name: a, emptyDir: {}}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}`)}}, dump.Options{})
	require.NoError(t, err)
	cluster := runBaseline(t, d)
	c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "drain", Target: "node/a"}, time.Minute, nil)
	require.NoError(t, err)
	assert.Empty(t, c.BlockedDrains)
	require.Len(t, c.Workloads, 1, "the pod has moved")
	assert.True(t, c.Workloads[0].Recovers)
}

// TestNodePairsHostingWholeWorkload expects one node pair for each multi-pod workload that runs on exactly two workers.
func TestNodePairsHostingWholeWorkload(t *testing.T) {
	d := loadRealClusterDump(t)
	assert.Equal(t, []string{
		"node/worker-14,node/worker-23", // hosts the ml-scoring workload
		"node/worker-15,node/worker-18", // hosts the report-gen workload
		"node/worker-14,node/worker-24", // hosts the metrics workload
		"node/worker-15,node/worker-2",  // hosts the tracing workload
		"node/worker-20,node/worker-4",  // hosts the notifications workload
	}, d.NodePairsWithWholeWorkload())
	assert.Len(t, d.MostCriticalWorkers(5), 5)
	all, left, err := whatif.Disruptions(scenario.CopyOfDump(d))
	require.NoError(t, err)
	assert.Len(t, all, 24+3+5+3+24+2, "two control plane nodes run CoreDNS, so they are drained as well")
	assert.True(t, left.IsZero())
}

// TestDrainRespectsPDB drains a node that runs the only config-server pod, which its PDB requires. All other pods are
// evicted immediately.
func TestDrainRespectsPDB(t *testing.T) {
	cluster := runBaseline(t, loadRealClusterDump(t))
	c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "drain", Target: "node/worker-5"}, time.Minute, nil)
	require.NoError(t, err)
	assert.Equal(t, []whatif.BlockedEviction{{Pod: "platform/config-server-86c855d7bb-998xv",
		Workload: "deployment/platform/config-server", PDBName: "platform/config-server",
		Why: "1 of 1 healthy pods must stay"}}, c.BlockedDrains)
	assert.Len(t, c.Workloads, 5)
	for _, w := range c.Workloads {
		assert.True(t, w.Recovers && w.Below < 10, w.Name)
	}
}

// TestMaintenance plans maintenance for a cluster where a PDB requires all three redis pods. A node with a redis pod
// must come last, and its drain succeeds only after the plan's preparatory commands. While a control plane node is off,
// etcd has two of three members.
func TestMaintenance(t *testing.T) {
	thorough.SkipUnlessFullSuite(t)
	cluster := runBaseline(t, loadRealClusterDump(t))
	var cases []*whatif.DisruptionResult
	for _, node := range []string{"worker-16", "worker-5", "worker-14", "cp-1"} {
		c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "drain", Target: "node/" + node},
			10*time.Second, nil)
		require.NoError(t, err)
		cases = append(cases, c)
	}
	p, err := whatif.PlanMaintenance(cluster.ClusterCopy, cluster.Baseline, cases, 2*time.Minute, nil)
	require.NoError(t, err)
	var order []string
	for _, s := range p.Stages {
		order = append(order, s.Node)
		assert.Empty(t, s.Failed, s.Node)
		assert.InDelta(t, 150, s.Took, 15, s.Node) // two minutes powered off, plus boot time
	}
	assert.Equal(t, []string{"cp-1", "worker-14", "worker-16", "worker-5"}, order)
	assert.Equal(t, []string{"data/redis"}, p.Stages[2].Budgets)
	assert.Contains(t, p.First, "kubectl scale statefulset redis -n data --replicas 4")
	assert.Equal(t, []string{"kubectl scale statefulset redis -n data --replicas 3"}, p.Last)
	// There may be other gaps, because a kubelet that was connected to this API server can miss its heartbeats.
	gaps := p.Stages[0].RedundancyGaps
	etcd := slices.IndexFunc(gaps, func(gap whatif.RedundancyGap) bool { return gap.Workload == "etcd" })
	require.GreaterOrEqual(t, etcd, 0, gaps)
	assert.InDelta(t, 140, gaps[etcd].To-gaps[etcd].From, 10)
	var tight []string
	for _, e := range p.Stages[1].RedundancyGaps {
		tight = append(tight, e.Workload)
	}
	assert.Contains(t, tight, "deployment/batch/ml-scoring") // ml-scoring has two pods, one of them on this node
	assert.Contains(t, p.NeverRedundantWorkloads, "statefulset/data/redis")
	for _, w := range p.Workloads {
		assert.True(t, w.Recovers || w.Name == "pod/ops/tool-2", w.Name)
		assert.NotEqual(t, "deployment/platform/config-server", w.Name, "its new pod is ready before the old one goes")
	}

	// Without the preparatory commands for redis, its PDB blocks the drain, and the plan reports that.
	cases[0].BlockedDrains = nil
	p, err = whatif.PlanMaintenance(cluster.ClusterCopy, cluster.Baseline, cases[:1], 2*time.Minute, nil)
	require.NoError(t, err)
	assert.Contains(t, p.Stages[0].Failed, "redis-2")
}

// TestMaintenanceOfAllWorkers covers a PDB that blocks the drain of every worker, which leaves no unblocked worker to
// move the pods to.
func TestMaintenanceOfAllWorkers(t *testing.T) {
	const node = `{apiVersion: v1, kind: Node, metadata: {name: %[1]s, uid: %[1]s}, status: {allocatable: {cpu: "1",
  memory: 1Gi, pods: "9"}, nodeInfo: {kubeletVersion: v1.36.0}, conditions: [{type: Ready, status: "True"}]}}
---
{apiVersion: v1, kind: Pod, metadata: {name: web-%[1]s, namespace: default, uid: pod-%[1]s, labels: {app: web},
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web-1, uid: set, controller: true}]},
  spec: {nodeName: %[1]s, containers: [{name: a, image: a}]},
  status: {phase: Running, conditions: [{type: Ready, status: "True"}]}}
---
`
	const rest = `{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: default, uid: web},
  spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
  spec: {containers: [{name: a, image: a}]}}}}
---
{apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web-1, namespace: default, uid: set, labels: {app: web},
  ownerReferences: [{apiVersion: apps/v1, kind: Deployment, name: web, uid: web, controller: true}]},
  spec: {replicas: 2, selector: {matchLabels: {app: web}}, template: {metadata: {labels: {app: web}},
  spec: {containers: [{name: a, image: a}]}}}}
---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web, namespace: default},
  spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}}`
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(fmt.Sprintf(node, "a") + fmt.Sprintf(node, "b") +
		rest)}}, dump.Options{})
	require.NoError(t, err)
	cluster := runBaseline(t, d)
	var cases []*whatif.DisruptionResult
	for _, node := range []string{"a", "b"} {
		c, err := whatif.Simulate(cluster.ClusterCopy, cluster.Baseline, whatif.Disruption{Action: "drain", Target: "node/" + node},
			10*time.Second, nil)
		require.NoError(t, err)
		require.Len(t, c.BlockedDrains, 1)
		cases = append(cases, c)
	}
	p, err := whatif.PlanMaintenance(cluster.ClusterCopy, cluster.Baseline, cases, time.Minute, nil)
	require.NoError(t, err)
	assert.Equal(t, "kubectl scale deployment web -n default --replicas 3", p.First[0])
	assert.Equal(t, []string{"kubectl scale deployment web -n default --replicas 2"}, p.Last)
	require.Len(t, p.Stages, 2)
	for _, s := range p.Stages {
		assert.Empty(t, s.Failed, s.Node)
	}
}

// TestCELConditionsOnResults checks CEL conditions that are evaluated over the fields of a DisruptionResult.
func TestCELConditionsOnResults(t *testing.T) {
	c := &whatif.DisruptionResult{Lost: "zone/a", BlockedDrains: []whatif.BlockedEviction{},
		Workloads: []whatif.DegradedWorkload{{Name: "deployment/shop/web", Wanted: 3, Lowest: 1, Below: 352.2}}}
	for text, want := range map[string]bool{
		`workloads.all(w, w.down == 0 && w.below != 352)`:           true,
		`workloads.all(w, w.lowest == 1.0 && w.below / 60 < 6)`:     true,
		`workloads.all(w, w.below in [0, 352]) || api != 0`:         false,
		`workloads.all(w, w.down < 60)`:                             true,
		`workloads.all(w, w.below < 60 && w.lowest > 0)`:            false,
		`workloads.all(w, w.lowest * 2 >= w.wanted)`:                false,
		`blockedDrains.size() == 0 || drained == "node/x"`:          true,
		`!lost.startsWith("zone/") || workloads.size() == 0`:        false,
		`workloads.all(w, w.wanted - w.lowest < 2 || w.wanted > 2)`: true,
	} {
		r, issues := condition.CompileForStruct[whatif.DisruptionResult](text)
		require.Empty(t, issues, text)
		assert.Equal(t, condition.Result{Holds: want}, r.Evaluate(c), text)
	}
	r, issues := condition.CompileForStruct[whatif.DisruptionResult]("workloads[1].down < 60")
	require.Empty(t, issues)
	assert.Contains(t, r.Evaluate(c).Err, "index out of bounds: 1")
	for text, want := range map[string]string{"1 +": "mismatched input", "lost": "want a condition",
		"pods.size() > 0":                "available: api, apiStillDown, blockedDrains, capacity, drainTook, drained, evictionOrder, lost,",
		"workloads.all(w, w.dwn < 60)":   `undefined field 'dwn' (did you mean "down"?)`,
		"workloads.all(w, w.down < '1')": "a number is compared with text"} {
		_, issues := condition.CompileForStruct[whatif.DisruptionResult](text)
		require.NotEmpty(t, issues, text)
		assert.Contains(t, issues[0].Message, want, text)
	}
}

func TestSortPutsWorstCaseFirst(t *testing.T) {
	var cases []*whatif.DisruptionResult
	for lost, w := range map[string]whatif.DegradedWorkload{ // any order: the cases are sorted afterward
		"whole": {Name: "deployment/shop/web", Wanted: 2, Lowest: 0, Below: 100},
		"half":  {Name: "deployment/shop/web", Wanted: 2, Lowest: 1, Below: 100},
		"bare":  {Name: "pod/shop/web", Wanted: 1, Lowest: 0, Below: 100, Down: 100},
	} {
		cases = append(cases, &whatif.DisruptionResult{Lost: lost, Workloads: []whatif.DegradedWorkload{w}})
	}
	whatif.SortWorstFirst(cases)
	assert.Equal(t, []string{"whole", "half", "bare"}, []string{cases[0].Lost, cases[1].Lost, cases[2].Lost})
}
