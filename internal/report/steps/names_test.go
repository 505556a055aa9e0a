package steps

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestCaptionsKeepWorkloadsWithOneNameApart(t *testing.T) {
	t.Parallel()
	const namespace = `
  - "{apiVersion: v1, kind: Namespace, metadata: {name: %[1]s}}"
  - "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, namespace: %[1]s}, spec: {selector: {matchLabels: {app: db}},
    template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: nginx}]}}}}"
  - "{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: db, namespace: %[1]s},
    spec: {minAvailable: 1, selector: {matchLabels: {app: db}}}}"`
	run := recordText(t, `ksim: 1
name: twins
duration: 1m
cluster: {workers: 1}
steps:
  - {at: 10s, run: "kubectl drain worker-1 --ignore-daemonsets --timeout=20s || true"}
manifests:`+fmt.Sprintf(namespace, "prod")+fmt.Sprintf(namespace, "test"))

	var sentences []string
	for _, step := range Derive(run) {
		sentences = append(sentences, step.Sentence)
	}
	assert.Subset(t, sentences, []string{
		"The PodDisruptionBudget prod/db blocks the eviction of the pod prod/db-0.",
		"The PodDisruptionBudget test/db blocks the eviction of the pod test/db-0.",
	})
}
