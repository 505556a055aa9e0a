package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/plan/whatif"
	"ksim/internal/scenario"
	"ksim/internal/scenario/dump"
)

func TestUntriedNodesAreChosenByTheRisksThatNoOtherNodeShows(t *testing.T) {
	down := func(workload string) whatif.Risk { return whatif.Risk{Workload: workload, Kind: whatif.RiskOutage} }
	delay := whatif.Risk{Workload: "db", Kind: whatif.RiskDelayedDrain, PDB: "all"}
	risks := whatif.WorkloadsAtRisk{
		"tried":    {Risks: []whatif.Risk{delay}},
		"same":     {Risks: []whatif.Risk{delay}},
		"harmless": {MayPreempt: true},
		"primary":  {Risks: []whatif.Risk{{Workload: "db", Kind: whatif.RiskBlockedDrain, PDB: "primary"}}},
		"two":      {Risks: []whatif.Risk{down("billing"), down("mail")}},
		"wiki":     {Risks: []whatif.Risk{down("wiki")}},
	}
	weak, err := whatif.FindWeakNodes(copyOfText(t, "", fourCoreNodes()), &whatif.Baseline{}, "", nil,
		func(int, func(int) (*whatif.WorkloadsAtRisk, error)) ([]*whatif.WorkloadsAtRisk, error) {
			return []*whatif.WorkloadsAtRisk{&risks}, nil
		})
	require.NoError(t, err)
	untried := []string{"node/same", "node/harmless", "node/primary", "node/two", "node/wiki"}

	chosen, stillAtRisk := weak.ChooseAmongUntried(untried, func(string) bool { return false }, 10)
	assert.Equal(t, []string{"node/two", "node/primary", "node/wiki"}, chosen)
	assert.Empty(t, stillAtRisk)

	chosen, stillAtRisk = weak.ChooseAmongUntried(untried, func(workload string) bool { return workload == "wiki" }, 1)
	assert.Equal(t, []string{"node/wiki", "node/two"}, chosen)
	assert.Equal(t, []string{"db"}, stillAtRisk)
}

// addNodes adds the nodes ZONE1 to ZONE<count>, and returns their names.
func (c *testCluster) addNodes(zone string, count int) (names []string) {
	for i := range count {
		names = append(names, fmt.Sprint(zone, i+1))
		c.add(`{apiVersion: v1, kind: Node, metadata: {name: %[1]s, uid: %[1]s, labels: {topology.kubernetes.io/zone: %[2]s}},
  status: {allocatable: {cpu: "4", memory: 8Gi, pods: "50"}, nodeInfo: {kubeletVersion: v1.36.0},
  conditions: [{type: Ready, status: "True"}]}}`, names[i], zone)
	}
	return names
}

func TestPairsOfNodesAreTriedOrListedAsUntried(t *testing.T) {
	casesFor := func(nodesPerZone int) (triedPairs int, untried whatif.Untried) {
		c := &testCluster{}
		left, right := c.addNodes("a", nodesPerZone), c.addNodes("b", nodesPerZone)
		for _, a := range left {
			for _, b := range right {
				c.addPods(testPods{app: a + b, nodes: a + " " + b, kind: "ReplicaSet"})
			}
		}
		all, untried, err := whatif.Disruptions(scenario.CopyOfDump(mustReadDump(t, c.String())))
		require.NoError(t, err)
		for _, e := range all {
			triedPairs += strings.Count(e.Target, ",")
		}
		return triedPairs, untried
	}
	tried, untried := casesFor(3)
	assert.Equal(t, 9, tried)
	assert.True(t, untried.IsZero())

	tried, untried = casesFor(20)
	assert.Equal(t, 250, tried)
	assert.Len(t, untried.Pairs, 400-250)
}

func TestCapacityIsMeasuredAfterSlowEvictionsHaveEnded(t *testing.T) {
	c := newTestCluster("")
	c.add(`{apiVersion: v1, kind: Node, metadata: {name: cp, uid: cp, labels: {node-role.kubernetes.io/control-plane: ""}},
  status: {allocatable: {cpu: "4", memory: 8Gi, pods: "50"}, nodeInfo: {kubeletVersion: v1.36.0}, conditions: [{type: Ready, status: "True"}]}}`)
	c.add(`{apiVersion: v1, kind: Pod, metadata: {name: kube-controller-manager-cp, namespace: kube-system, uid: kcm,
  labels: {component: kube-controller-manager, tier: control-plane}, annotations: {kubernetes.io/config.mirror: x}},
  spec: {nodeName: cp, containers: [{name: kube-controller-manager, image: kube-controller-manager,
  command: [kube-controller-manager, --node-eviction-rate=0.002]}]}}`)
	c.addPods(testPods{app: "web", nodes: strings.Join(c.addNodes("d", 5), " "), kind: "ReplicaSet"})

	k := measureLoss(t, scenario.CopyOfDump(mustReadDump(t, c.String())), "zone/d")
	assert.Greater(t, k.SecondsUntilStable, 4*500.0, "one node is tainted every 500 s")
	assert.Empty(t, k.Obstacles)
}

func mustReadDump(t *testing.T, text string) *dump.Dump {
	d, err := dump.Read([]dump.File{{Name: "cluster.yaml", Data: []byte(text)}}, dump.Options{})
	require.NoError(t, err)
	return d
}
