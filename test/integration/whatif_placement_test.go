package integration_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
)

// deploymentManifest returns a Deployment whose pods request cpu. podSpec holds further fields, each followed by a comma.
func deploymentManifest(name string, replicas int, cpu, podSpec string) string {
	return fmt.Sprintf(`---
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s}
spec:
  replicas: %[2]d
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec: {%[4]s containers: [{name: c, image: "shop/%[1]s:1", resources: {requests: {cpu: "%[3]s"}}}]}
`, name, replicas, cpu, podSpec)
}

// fourCoreNodes returns the nodes n-a, n-b and n-c, each in a zone of its own.
func fourCoreNodes() string {
	var text strings.Builder
	for _, zone := range []string{"a", "b", "c"} {
		fmt.Fprintf(&text, `---
apiVersion: v1
kind: Node
metadata: {name: n-%[1]s, labels: {kubernetes.io/hostname: n-%[1]s, topology.kubernetes.io/zone: %[1]s}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}, nodeInfo: {kubeletVersion: v1.34.3}}
`, zone)
	}
	return text.String()
}

func copyOfText(t *testing.T, nodes, text string) *scenario.ClusterCopy {
	c, err := scenario.NewClusterCopy([]scenario.Source{{Name: "shop.yaml", Data: []byte(text)}}, scenario.CopyOptions{Nodes: nodes})
	require.NoError(t, err)
	return c
}

// completeBaseline runs a copy without any loss, and requires that all its workloads could be examined.
func completeBaseline(t *testing.T, c *scenario.ClusterCopy, observeFor time.Duration) *whatif.Baseline {
	t.Helper()
	b, err := whatif.RunBaseline(c, "", observeFor, nil)
	require.NoError(t, err)
	require.Empty(t, b.NotExamined)
	return b
}

// simulateLoss returns the result of a loss that is observed for half a minute, and the fewest ready pods of each workload that it hits.
func simulateLoss(t *testing.T, c *scenario.ClusterCopy, target string) (*whatif.DisruptionResult, map[string]int) {
	const observeFor = 30 * time.Second
	b := completeBaseline(t, c, observeFor)
	result, err := whatif.Simulate(c, b, whatif.Disruption{Action: "lose", Target: target}, observeFor, nil)
	require.NoError(t, err)
	lowest := map[string]int{}
	for _, w := range result.Workloads {
		lowest[strings.TrimPrefix(w.Name, "deployment/default/")] = w.Lowest
	}
	return result, lowest
}

func TestLossHitsNewPodsWhateverTheirNames(t *testing.T) {
	const hostsOnly = "topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, " +
		"whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: hosts-only}}}],"
	for _, other := range []string{"aaa", "zzz"} {
		c := copyOfText(t, "3x2", deploymentManifest(other, 1, "2", "")+deploymentManifest("checkout", 1, "1", "")+
			deploymentManifest("spread", 2, "1", "")+deploymentManifest("hosts-only", 2, "1", hostsOnly))
		result, lowest := simulateLoss(t, c, "zone/b")
		assert.Equal(t, map[string]int{other: 0, "checkout": 0, "spread": 1, "hosts-only": 0}, lowest)
		assert.Empty(t, result.Reruns)
	}
}

func TestWorkloadsThatDoNotFitOnTheLostNodeTogetherGetRunsOfTheirOwn(t *testing.T) {
	c := copyOfText(t, "", fourCoreNodes()+deploymentManifest("one", 1, "3", "")+deploymentManifest("two", 1, "3", "")+
		deploymentManifest("three", 1, "3", ""))
	result, lowest := simulateLoss(t, c, "node/n-b")
	assert.Equal(t, map[string]int{"one": 0, "two": 0, "three": 0}, lowest)
	assert.Len(t, result.Reruns, 2)
}

// withNeed makes the workload of a manifest from deploymentManifest depend on another workload or a Service.
func withNeed(manifest, needed string) string {
	return strings.Replace(manifest, "metadata: {", "metadata: {annotations: {ksim.dev/needs: "+needed+"}, ", 1)
}

func downSeconds(result *whatif.DisruptionResult, workload string) float64 {
	for _, w := range result.Workloads {
		if w.Name == workload {
			return w.Down
		}
	}
	return 0
}

// webThatNeedsPod returns a StatefulSet db, and a Deployment web that depends on the set's last pod. podSpec is that of db.
func webThatNeedsPod(replicas int, podSpec string) string {
	database := strings.Replace(deploymentManifest("db", replicas, "2", podSpec), "Deployment", "StatefulSet", 1)
	return database + webThatNeedsService(fmt.Sprint("statefulset.kubernetes.io/pod-name: db-", replicas-1))
}

func webThatNeedsService(selector string) string {
	service := "---\n{apiVersion: v1, kind: Service, metadata: {name: backend}, spec: {selector: {" + selector + "}, ports: [{port: 80}]}}\n"
	return service + withNeed(deploymentManifest("web", 2, "100m", ""), "backend")
}

func TestLossHitsThePodsThatAWorkloadNeeds(t *testing.T) {
	affinity := func(topologyKey, app string) string {
		return "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
			"[{topologyKey: " + topologyKey + ", labelSelector: {matchLabels: {app: " + app + "}}}]}},"
	}
	backend := func(name string) string {
		return strings.Replace(deploymentManifest(name, 1, "15", ""), "{labels: {", "{labels: {tier: back, ", 1)
	}
	for name, manifests := range map[string]string{
		"the last pod of a StatefulSet": webThatNeedsPod(3, ""),
		"a set that stays in one zone":  webThatNeedsPod(2, affinity("topology.kubernetes.io/zone", "db")),
		"a set that follows a cache":    deploymentManifest("cache", 3, "1", "") + webThatNeedsPod(2, affinity("kubernetes.io/hostname", "cache")),
		"a Service of two workloads":    deploymentManifest("a", 1, "15", "") + backend("blue") + backend("green") + webThatNeedsService("tier: back"),
	} {
		result, _ := simulateLoss(t, copyOfText(t, "3x2", manifests), "node/worker-a1")
		assert.Positive(t, downSeconds(result, "deployment/default/web"), name)
	}
}

func TestARerunInventsNoOutageForOtherWorkloads(t *testing.T) {
	others := deploymentManifest("a", 2, "14", "") + deploymentManifest("cache", 2, "5", "") +
		withNeed(deploymentManifest("front", 2, "100m", ""), "cache")
	result, _ := simulateLoss(t, copyOfText(t, "2x1", others+webThatNeedsPod(2, "")), "zone/a")
	require.Len(t, result.Reruns, 1)
	assert.Zero(t, downSeconds(result, "deployment/default/front"))
	result.Reruns[0].Run = "rerun"
	assert.Equal(t, "rerun", result.WorstReplayCommand(), "only the rerun shows the outage of web")

	encoded, err := json.Marshal(result.Reruns[0])
	require.NoError(t, err)
	assert.Contains(t, string(encoded), `"drains":[]`, "--require cannot read a missing field")
}

func TestABlockedDrainNamesItsOwnRun(t *testing.T) {
	const web = "deployment/default/web"
	const budget = `---
{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web}, spec: {maxUnavailable: 0, selector: {matchLabels: {app: web}}}}
`
	c := copyOfText(t, "3x2", deploymentManifest("db", 1, "20", "")+withNeed(deploymentManifest("web", 2, "20", ""), "db")+budget)
	result, err := whatif.Simulate(c, completeBaseline(t, c, time.Minute), whatif.Disruption{Action: "drain", Target: "node/worker-a1"}, time.Minute, nil)
	require.NoError(t, err)
	require.Len(t, result.Reruns, 1)
	result.Run = "first run"
	result.Reruns[0].Run = "rerun"
	assert.Equal(t, "first run", result.ReplayCommandFor(web), "there, db is evicted")
	assert.Equal(t, "rerun", result.DrainReplayCommandFor(web))
}

func TestARerunDoesNotHideTheOutageOfADependency(t *testing.T) {
	for _, web := range []string{"aaa", "zzz"} {
		c := copyOfText(t, "", fourCoreNodes()+deploymentManifest("db", 1, "3", "")+withNeed(deploymentManifest(web, 2, "3", ""), "db"))
		result, _ := simulateLoss(t, c, "node/n-b")
		assert.Positive(t, downSeconds(result, "deployment/default/"+web), web)
	}
}

func TestRolloutEndsOnTheLostNodeAlthoughTheOldPodRepelsTheNewOne(t *testing.T) {
	const alone = "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: " +
		"[{topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: web}}}]}},"
	c := copyOfText(t, "", fourCoreNodes()+deploymentManifest("web", 1, "1", alone))
	c, err := c.WithChange([]scenario.Source{{Name: "change.yaml", Data: []byte(deploymentManifest("web", 1, "2", alone))}})
	require.NoError(t, err)
	_, lowest := simulateLoss(t, c, "node/n-b")
	assert.Equal(t, map[string]int{"web": 0}, lowest)
}

func TestOneMadeUpNodeStandsForItsZoneUnlessAManifestNamesOne(t *testing.T) {
	all, left, err := whatif.Disruptions(copyOfText(t, "3x10", deploymentManifest("web", 1, "1", "")))
	require.NoError(t, err)
	assert.Len(t, all, 3+3+3)
	assert.True(t, left.IsZero())

	pinned := "nodeSelector: {kubernetes.io/hostname: " + strings.TrimPrefix(all[0].Target, "node/") + "},"
	all, _, err = whatif.Disruptions(copyOfText(t, "3x10", deploymentManifest("web", 1, "1", pinned)))
	require.NoError(t, err)
	assert.Len(t, all, 30+3+30)
}

// TestOnlyWeakNodesCauseOutagesOrBlockDrains compares FindWeakNodes with the runs that it saves.
func TestOnlyWeakNodesCauseOutagesOrBlockDrains(t *testing.T) {
	const budget = `---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: strict}
spec: {maxUnavailable: 0, selector: {matchLabels: {app: strict}}}
`
	const notInA = "affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: " +
		"[{matchExpressions: [{key: topology.kubernetes.io/zone, operator: NotIn, values: [a]}]}]}}},"
	c := copyOfText(t, "", fourCoreNodes()+deploymentManifest("spread", 3, "100m", "")+budget+
		deploymentManifest("single", 1, "100m", "nodeSelector: {topology.kubernetes.io/zone: b},")+
		deploymentManifest("strict", 2, "100m", notInA))
	const observeFor = 20 * time.Second
	b, err := whatif.RunBaseline(c, "", observeFor, nil)
	require.NoError(t, err)
	inSequence := func(n int, place func(int) (*whatif.WorkloadsAtRisk, error)) ([]*whatif.WorkloadsAtRisk, error) {
		var results []*whatif.WorkloadsAtRisk
		for i := range n {
			result, err := place(i)
			require.NoError(t, err)
			results = append(results, result)
		}
		return results, nil
	}
	weak, err := whatif.FindWeakNodes(c, b, "", nil, inSequence)
	require.NoError(t, err)

	for _, node := range []string{"node/n-a", "node/n-b", "node/n-c"} {
		harmed := map[string]bool{}
		for _, action := range []string{"lose", "drain"} {
			result, err := whatif.Simulate(c, b, whatif.Disruption{Action: action, Target: node}, observeFor, nil)
			require.NoError(t, err)
			for _, w := range result.Workloads {
				harmed[w.Name] = harmed[w.Name] || w.State.IsDown()
			}
			for _, blocked := range result.BlockedDrains {
				harmed[blocked.Workload] = true
			}
		}
		loss := whatif.Disruption{Action: "lose", Target: node}
		for _, w := range b.Workloads {
			assert.Equal(t, harmed[w.Name], weak.CanHarm(loss, w.Name), "%s on %s", w.Name, node)
		}
		assert.Equal(t, node != "node/n-a", weak.CanHarmAnyWorkload(loss), node)
	}
}

func TestTheMaintenanceOfALargeClusterIncludesTheNodesOfNewPods(t *testing.T) {
	pinned := deploymentManifest("db", 1, "1", "nodeSelector: {kubernetes.io/hostname: worker-a99},")
	drains, left, err := whatif.MaintenanceDrains(copyOfText(t, "1x105", pinned))
	require.NoError(t, err)
	assert.Contains(t, drains, whatif.Disruption{Action: "drain", Target: "node/worker-a99"})
	assert.NotEmpty(t, left.Nodes)
	assert.Len(t, drains, 105-len(left.Nodes))
}
