package steps

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestAPodWaitsOnlyForAVolumeThatItMounts(t *testing.T) {
	t.Parallel()
	const statefulSet = `
  - "{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: %[1]s}, spec: {selector: {matchLabels: {app: %[1]s}},
    template: {metadata: {labels: {app: %[1]s}}, spec: {containers: [{name: c, image: nginx, volumeMounts: [%[2]s]}]}},
    volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}"`
	for mount, want := range map[string]string{
		"{name: data, mountPath: /data}": "The pod db-0 waits for its volume.",
		"":                               "The volume of the pod db-0 cannot be attached yet.",
	} {
		run := recordText(t, `ksim: 1
name: volume
duration: 3m
cluster: {workers: 2}
steps:
  - {at: 10s, run: "fault crash $(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')"}
  - {at: 90s, run: "kubectl delete pod db-0 --force --grace-period=0"}
manifests:`+fmt.Sprintf(statefulSet, "db", mount))

		var sentences []string
		for _, step := range Derive(run) {
			sentences = append(sentences, step.Sentence)
		}
		assert.Contains(t, sentences, want)
	}
}
