package integration_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/load"
	"ksim/internal/scenario"
)

// scenarioOfSmallDump parses a scenario whose dump has one node, and whose manifests have a Deployment with the given name.
func scenarioOfSmallDump(t *testing.T, cache scenario.CopyCache, deployment string, set ...scenario.Param) *scenario.Scenario {
	t.Helper()
	const objects = `
apiVersion: v1
kind: Node
metadata: {name: a, resourceVersion: "1"}
status: {allocatable: {cpu: "4", memory: 8Gi, pods: "110"}, nodeInfo: {kubeletVersion: v1.34.3}, conditions: [{type: Ready, status: "True"}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec: {selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}}, spec: {containers: [{name: c, image: nginx}]}}}
`
	const text = `
ksim: 1
name: small
cluster: {dump: [cluster.yaml]}
vary: {word: [a, b]}
steps: [{at: 1s, run: "echo ${word}"}]
expect: [{name: web runs, finally: 'podsOf("web").size() == 1'}]
`
	readFile := func(string) ([]byte, error) { return []byte(strings.Replace(objects, "NAME", deployment, 1)), nil }
	s, err := scenario.Parse(scenario.Source{Name: "small.yaml", Data: []byte(text), ReadFile: readFile, CopyCache: cache}, set...)
	require.NoError(t, err)
	return s
}

func TestScenariosShareACopyOnlyIfItsInputsAreEqual(t *testing.T) {
	cache := load.NewCopyCache()
	first := scenarioOfSmallDump(t, cache, "web")
	otherSeed, err := first.ForSeed(2)
	require.NoError(t, err)
	assert.Same(t, first.Copy, otherSeed.Copy)
	assert.Same(t, first.Copy, scenarioOfSmallDump(t, cache, "web", scenario.Param{Name: "node-monitor-grace-period", Value: "30s"}).Copy)
	assert.NotSame(t, first.Copy, scenarioOfSmallDump(t, cache, "web", scenario.Param{Name: "kubernetes", Value: "v1.35"}).Copy)
	assert.NotSame(t, first.Copy, scenarioOfSmallDump(t, cache, "shop").Copy)
}

func TestConditionsKnowTheWorkloadsOfACopiedCluster(t *testing.T) {
	assert.Empty(t, scenarioOfSmallDump(t, nil, "web").WarningsBesidesNotices())
	assert.NotEmpty(t, scenarioOfSmallDump(t, nil, "shop").WarningsBesidesNotices())
}
