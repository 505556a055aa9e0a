package judge_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
)

// These tests check that a summary of many events is true of all of them, and not only of the first.

// zoneAWorkers is shell syntax for the 12 workers in zone a of largeFailureScenario.
const zoneAWorkers = `$(for i in $(seq 1 3 36); do echo worker-$i; done)`

// largeReport runs largeFailureScenario with the given steps, and returns its record and report. No zone limits the tainting of nodes.
func largeReport(t *testing.T, duration time.Duration, steps string) (*story.RunRecord, string) {
	t.Helper()
	s := largeFailureScenario(t, `node-eviction-rate: "10", unhealthy-zone-threshold: "1"`, steps)
	*s.Duration = duration
	run, report := reportOf(t, s, 1)
	require.True(t, run.Passed, report)
	return run, report
}

// createWorkload returns a step that creates a Deployment named db at 0:01, after a jq filter has edited it.
func createWorkload(replicas int, filter string) string {
	command := fmt.Sprintf(`kubectl create deployment db --image nginx --replicas %d --dry-run=client -o json | `+
		`jq 'del(.spec.strategy, .status) | %s' | kubectl create -f -`, replicas, filter)
	return fmt.Sprintf("{at: 1s, run: %q}, ", command)
}

func TestNodesThatReturnOftenAreNotSaidToKeepPodsThatALaterOutageEvicts(t *testing.T) {
	_, report := largeReport(t, 15*time.Minute, `{at: 10s, run: 'for down in 62 62 62 120; do `+
		`for n in `+zoneAWorkers+`; do ssh $n systemctl stop kubelet; done; sleep $down; `+
		`for n in `+zoneAWorkers+`; do ssh $n systemctl start kubelet; done; sleep 130; done'}`)
	require.Contains(t, report, "up to 4 times per node")
	assert.Contains(t, report, "24 pods marked for deletion")
	assert.NotContains(t, report, "none of their pods was evicted")
}

func TestAStatefulSetPodThatIsEvictedTwiceCountsTwice(t *testing.T) {
	run, report := largeReport(t, 2*time.Minute, createWorkload(36, `.kind = "StatefulSet" | .spec.podManagementPolicy = "Parallel"`)+
		`{at: 20s, run: 'for zone in a b; do kubectl taint nodes -l topology.kubernetes.io/zone=$zone x=y:NoExecute; sleep 40; done'}`)
	rows := story.DescribeLargeFailure(run).Rows
	assert.Regexp(t, fmt.Sprintf(` %d pods (marked for deletion|to be deleted)`, rows[len(rows)-1].PodsEvicted), report)
}

func TestCollapsedReplacementsDoNotHidePendingPods(t *testing.T) {
	// Each worker has room for three of these pods, so one does not fit on the 24 that remain. It is created right after one that does.
	steps := createWorkload(73, `.spec.template.spec.containers[0].resources.requests.cpu = "1200m" | `+
		`.spec.template.spec.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 30}]`) +
		`{at: 20s, run: fault crash zone/a}, {at: 5m, run: fault start zone/a}`
	s := largeFailureScenario(t, "", steps)
	_, report := reportOf(t, s, 1)
	assert.Regexp(t, `1 of the new pods is Pending for up to .*Insufficient cpu`, report)
}

func TestAJobInBackoffMayStillChangeTheCounts(t *testing.T) {
	const job = `.apiVersion = "batch/v1" | .kind = "Job" | del(.spec.replicas, .spec.selector) | .spec.parallelism = 36 | ` +
		`.spec.backoffLimit = 100 | .spec.template.spec.containers[0].command = ["sleep", "3600"] | ` +
		`.spec.template.spec.restartPolicy = "Never" | .spec.template.spec.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 0}]`
	steps := createWorkload(1, job) + `{at: 20s, run: fault crash zone/a}`
	run, report := largeReport(t, 5*time.Minute, steps)
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "a Job had not replaced", report)
	run, _ = largeReport(t, 13*time.Minute, steps)
	assert.Empty(t, story.DescribeLargeFailure(run).Unfinished)
}

func TestSwappedTaintsAreNotSummarizedWithANewOne(t *testing.T) {
	_, report := largeReport(t, 4*time.Minute, `{at: 10s, run: 'for n in `+zoneAWorkers+`; do ssh $n systemctl stop containerd; done'}, `+
		`{at: 90s, run: 'fault crash worker-2; sleep 15; fault crash `+zoneAWorkers+`'}`)
	assert.Regexp(t, `12 nodes +taint unreachable:NoExecute added: eviction timers that are already running are not restarted`, report)
}

func TestManyNodesThatReturnOutOfServiceAreSaidToStayTainted(t *testing.T) {
	_, report := largeReport(t, 4*time.Minute, `{at: 10s, run: fault crash zone/a}, `+
		`{at: 80s, run: 'kubectl taint nodes `+zoneAWorkers+` node.kubernetes.io/out-of-service=x:NoExecute'}, {at: 2m, run: fault start zone/a}`)
	assert.Contains(t, report, "12 machines still have a NoExecute taint that Kubernetes does not remove by itself")
}

func TestZonesInTheReportFollowTheLabelsOfNodes(t *testing.T) {
	_, report := largeReport(t, 2*time.Minute, `{at: 5s, run: 'kubectl label nodes --overwrite worker-1 worker-4 topology.kubernetes.io/zone=x'}, `+
		`{at: 10s, run: 'fault crash `+zoneAWorkers+`'}`)
	assert.Contains(t, report, "10 in zone a, 2 in zone x")
}
