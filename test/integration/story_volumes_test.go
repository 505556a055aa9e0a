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
