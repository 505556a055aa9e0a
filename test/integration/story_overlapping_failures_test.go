package integration_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

const threeZonesOfTen = "cluster: {controlPlanes: 3, workers: 30, zones: [a, b, c]}"

func TestAPartitionOfZonesSaysThatTheBalancerBridgesIt(t *testing.T) {
	timeline := timelineOf(simulatedRun(t, "duration: 2m\ncluster: {controlPlanes: 3, workers: 45, zones: [a, b, c]}", nil,
		"10s fault partition zone/c zone/a,zone/b"))
	assert.Contains(t, timeline, "neither side includes lb-1")
	assert.Regexp(t, `\d+ in zone a, \d+ in zone b`, timeline)

	timeline = timelineOf(simulatedRun(t, "duration: 15s\n"+threeZonesOfTen, nil, "10s fault partition zone/c zone/a,zone/b,lb-1"))
	assert.NotContains(t, timeline, "neither side")

	timeline = timelineOf(simulatedRun(t, "duration: 15s\n"+threeZonesOfTen, nil,
		"5s ssh lb-1 systemctl stop haproxy", "10s fault partition zone/c zone/a,zone/b"))
	assert.NotContains(t, timeline, "neither side")
}

func TestTerminatingPodsAreNotSaidToBeShownAsRunning(t *testing.T) {
	timeline := timelineOf(probedRun(t, "10s fault crash worker-2", "20s kubectl delete pod -l app=web --wait=false"))
	assert.Contains(t, timeline, "marked not ready")
	assert.NotContains(t, timeline, "as Running")
}

func TestTheOutdatedViewOfAThrottledControllerIsNotStatedAsFact(t *testing.T) {
	const cluster = `cluster: {controlPlanes: 3, workers: 90, zones: [a, b, c],
  flags: {kube-controller-manager: {kube-api-qps: 2, kube-api-burst: 2, node-eviction-rate: 0.5}}}`
	timeline := timelineOf(simulatedRun(t, "duration: 4m\n"+cluster, []string{manyPods("web", 120, "", "")},
		"1m fault crash zone/c", "2m fault start zone/c"))
	assert.Contains(t, timeline, "the controller's count is out of date")
	assert.Contains(t, timeline, "already on its way when the node became Ready again")
}

func TestAnAutoscalerThatLosesItsMetricsIsReported(t *testing.T) {
	timeline := timelineOf(simulatedRun(t, "duration: 4m\ncluster: "+threeWorkers,
		[]string{manyPods("web", 2, "", "resources: {requests: {cpu: 100m}},")},
		"1s kubectl apply -f https://github.com/kubernetes-sigs/metrics-server/releases/latest/download/components.yaml",
		"2s kubectl autoscale deploy web --min 2 --max 4", "3m kubectl -n kube-system scale deploy metrics-server --replicas 0"))
	assert.Regexp(t, `3:\d\d the autoscaler lacks usable metrics`, timeline)
	assert.NotRegexp(t, `0:\d\d the autoscaler lacks`, timeline)
}
