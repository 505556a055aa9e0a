package dump

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim/api"
)

const agentDaemonSet = `{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent, namespace: shop, uid: u},
  spec: {selector: {matchLabels: {app: agent}}, template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: c, image: a.io/agent}]}}}}`

// agentMetadata returns the metadata of a pod or ControllerRevision of agentDaemonSet. Objects with higher numbers are newer.
func agentMetadata(number int) string {
	return fmt.Sprintf(`{name: agent-r%[1]d, namespace: shop, creationTimestamp: "2026-06-10T13:0%[1]d:00Z",
  labels: {app: agent, controller-revision-hash: r%[1]d},
  ownerReferences: [{apiVersion: apps/v1, kind: DaemonSet, name: agent, uid: u, controller: true}]}`, number)
}

func agentPod(number int, node, image string) string {
	return fmt.Sprintf(`{apiVersion: v1, kind: Pod, metadata: %s, spec: {nodeName: %s, containers: [{name: c, image: %s}]}}`,
		agentMetadata(number), node, image)
}

func TestAPodFromAnotherRegistryIsOutdatedIfAnotherHasTheExactImage(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), nodeReportingAt("b", "14:00"), agentDaemonSet,
		agentPod(1, "a", "a.io/agent"), agentPod(2, "b", "b.io/agent"))
	assert.Equal(t, "r2", revisionHashOf(podOf(d, "agent-r2")), "only the current hash is rewritten")
}

func agentRevision(number int, image string) string {
	return fmt.Sprintf(`{apiVersion: apps/v1, kind: ControllerRevision, metadata: %s, revision: %d,
  data: {spec: {template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: c, image: %s}]}}}}}`, agentMetadata(number), number, image)
}

func TestThePodWithTheGenerationOfTheTemplateIsUpToDate(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), nodeReportingAt("b", "14:00"), agentPod(1, "a", "a.io/agent"),
		strings.Replace(agentDaemonSet, "uid: u", `uid: u, annotations: {deprecated.daemonset.template.generation: "2"}`, 1),
		strings.Replace(agentPod(2, "b", "mirror.io/agent"), "labels: {", `labels: {pod-template-generation: "2", `, 1))
	assert.Equal(t, "r1", revisionHashOf(podOf(d, "agent-r1")))
}

func TestAControllerRevisionWithAnotherTemplateKeepsItsName(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), agentDaemonSet, agentPod(1, "a", "old"), agentRevision(1, "old"))
	assert.NotNil(t, d.objectStore.find(api.ControllerRevisions, "shop", "agent-r1"))
}

func TestTheCurrentControllerRevisionGetsTheHashOfItsPods(t *testing.T) {
	d := mustRead(t, nodeReportingAt("a", "14:00"), agentDaemonSet, agentPod(2, "a", "a.io/agent"),
		agentRevision(1, "old"), agentRevision(2, "a.io/agent"))
	hash := revisionHashOf(podOf(d, "agent-r2"))
	current := d.objectStore.find(api.ControllerRevisions, "shop", "agent-"+hash)
	require.NotNil(t, current)
	assert.Equal(t, hash, current.GetLabels()["controller-revision-hash"])
	assert.NotNil(t, d.objectStore.find(api.ControllerRevisions, "shop", "agent-r1"))
	assert.Nil(t, d.objectStore.find(api.ControllerRevisions, "shop", "agent-r2"))
}
