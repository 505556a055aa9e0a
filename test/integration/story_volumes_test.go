package integration_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/sim"
)

func TestAPodIsNotForecastToWaitForAVolumeThatItDoesNotMount(t *testing.T) {
	const db = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
		template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: nginx}]}},
		volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}`
	run := simulatedRun(t, "cluster: "+threeWorkers, []string{db},
		"10s fault crash $(kubectl get pod db-0 -o jsonpath='{.spec.nodeName}')", "90s kubectl delete pod db-0 --force --grace-period=0")
	require.True(t, slices.ContainsFunc(run.Trace, func(e sim.Event) bool { return e.Reason == "FailedAttachVolume" }))

	for _, upcoming := range story.Forecast(run, 85*time.Second) {
		assert.NotContains(t, upcoming.What, "waits for its volume")
	}
}

func TestTheCSIAttacherHasItsOwnRateLimit(t *testing.T) {
	const db = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 0, podManagementPolicy: Parallel,
		selector: {matchLabels: {app: db}}, template: {metadata: {labels: {app: db}}, spec: {containers: [{name: c, image: nginx}]}},
		volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}`
	const cluster = "{topology: single, workers: 3, flags: {kube-controller-manager: {kube-api-qps: 1000, kube-api-burst: 1000}}}"
	run := simulatedRun(t, "duration: 30s\ncluster: "+cluster, []string{db}, "1s kubectl scale statefulset db --replicas 20")

	var delayed []string
	for _, log := range run.DelayLogs {
		if len(log.Delays) > 0 {
			delayed = append(delayed, log.Component)
		}
	}
	assert.Contains(t, delayed, "csi-attacher")
	assert.NotContains(t, delayed, "kube-controller-manager")
}
