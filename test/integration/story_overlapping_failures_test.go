package integration_test

import (
	"strings"
	"testing"

	"ksim/internal/report/story"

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

func TestADaemonPodThatIsEvictedIsNotAlsoListedAsDeleted(t *testing.T) {
	const agent = `{apiVersion: apps/v1, kind: DaemonSet, metadata: {name: agent}, spec: {selector: {matchLabels: {app: agent}},
  template: {metadata: {labels: {app: agent}}, spec: {containers: [{name: c, image: nginx}]}}}}` + "\n"
	timeline := timelineOf(simulatedRun(t, "duration: 30s\ncluster: "+threeWorkers, []string{agent},
		"10s kubectl taint node worker-1 a=b:NoExecute"))
	assert.Contains(t, timeline, "marked for deletion")
	assert.NotContains(t, timeline, "by its controller")
}

func TestAProcessDoesNotContinueOnAFrozenMachine(t *testing.T) {
	timeline := timelineOf(simulatedRun(t, "duration: 30s\ncluster: "+threeWorkers, nil,
		"1s fault pause kubelet@worker-2 --for 10s; fault pause worker-2 --for 20s"))
	assert.Contains(t, timeline, "its machine is still frozen")
}

func TestAReportSaysWhenALongStepEnds(t *testing.T) {
	var report strings.Builder
	run := simulatedRun(t, "cluster: "+threeWorkers, nil, "1s echo short", "10s sleep 60; echo long")
	story.WriteText(&report, run, story.Style{Width: 80})
	assert.Contains(t, report.String(), "(this step ends at 1:10)")
	assert.Equal(t, 1, strings.Count(report.String(), "this step ends"))
}

func TestADeletionThatWaitsForAnImagePullIsExplained(t *testing.T) {
	steps := []string{"1s kubectl run slow --image shop/slow:1 --annotations container.ksim.dev/slow=pulls=2m",
		"20s kubectl delete pod slow --wait=false"}
	during := tracedRun(t, "duration: 1m\ncluster: "+threeWorkers, steps...)
	assert.Contains(t, explanationOf(t, during, "pod/default/slow"), "is Terminating: held up by")

	after := tracedRun(t, "duration: 3m\ncluster: "+threeWorkers, steps...)
	assert.Regexp(t, `(?s)finally removed.*image pull.*kubectl delete`, explanationOf(t, after, "pod/default/slow"))
	assert.NotContains(t, timelineOf(after), "still running")

	steps[0] = "1s kubectl run slow --image shop/slow:1 --annotations 'container.ksim.dev/slow=pulls=45s stops=never'"
	stopping := tracedRun(t, "duration: 50s\ncluster: "+threeWorkers, steps...)
	assert.Contains(t, explanationOf(t, stopping, "pod/default/slow"), "waiting for containers to exit")
}
