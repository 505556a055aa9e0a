package judge_test

import (
	"fmt"
	"strings"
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
	s := largeFailureScenarioLasting(t, duration, `node-eviction-rate: "10", unhealthy-zone-threshold: "1"`, steps)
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

	const noRetries = ` | .spec.completionMode = "Indexed" | .spec.completions = 36 | .spec.backoffLimitPerIndex = 0`
	run, _ = largeReport(t, 5*time.Minute, createWorkload(1, job+noRetries)+`{at: 20s, run: fault crash zone/a}`)
	assert.Empty(t, story.DescribeLargeFailure(run).Unfinished, "failed indexes are not retried")

	// The quota has refused only earlier pods. Deleting the Nodes removes the lost pods, which makes room for their replacements.
	run, _ = largeReport(t, 6*time.Minute, `{at: 0s, run: kubectl create quota pods --hard pods=105}, `+steps+
		`, {at: 21s, run: 'kubectl delete nodes `+zoneAWorkers+`'}`)
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "a Job had not replaced")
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

func TestNodesDoNotKeepAllPodsIfOneIsEvictedBeforeItsTaintIsRemoved(t *testing.T) {
	// The kubelets return just before the first eviction is due, and the controller notices that only in its next pass.
	_, report := largeReport(t, 2*time.Minute, `{at: 10s, run: 'for n in `+zoneAWorkers+`; do ssh $n systemctl stop kubelet; done'}, `+
		`{when: 'nodes.exists(n, nodes[n].ready == "Unknown")', run: 'sleep 27; for n in `+zoneAWorkers+`; do ssh $n systemctl start kubelet & done'}`)
	require.Contains(t, report, "marked for deletion")
	assert.NotContains(t, report, "none of their pods was evicted")
}

func TestANodeIsNotSaidToKeepATaintThatItGetsOnlyLater(t *testing.T) {
	s := largeFailureScenario(t, "", `{at: 10s, run: 'fault crash `+zoneAWorkers+`'}, {at: 70s, run: 'fault start `+zoneAWorkers+`'}, `+
		`{at: 3m, run: 'fault crash worker-34; sleep 70; kubectl taint node worker-34 node.kubernetes.io/out-of-service=x:NoExecute'}, `+
		`{at: 5m, run: fault start worker-34}`)
	_, report := reportOf(t, s, 1)
	assert.Equal(t, 1, strings.Count(report, "a NoExecute taint that Kubernetes does not remove"), report)
}

func TestTimersOfAnotherTaintCountOnEveryNode(t *testing.T) {
	const tolerate = `kubectl get pods -o name | xargs kubectl patch --type json -p ` +
		`"[{\"op\": \"add\", \"path\": \"/spec/tolerations/-\", \"value\": {\"key\": \"x\", \"operator\": \"Exists\", ` +
		`\"effect\": \"NoExecute\", \"tolerationSeconds\": 600}}]"`
	_, report := largeReport(t, 2*time.Minute, `{at: 1s, run: '`+tolerate+`'}, `+
		`{at: 10s, run: 'kubectl taint nodes `+zoneAWorkers+` x=y:NoExecute; fault crash worker-2; sleep 15; fault crash `+zoneAWorkers+`'}`)
	assert.Regexp(t, `12 nodes (.|\n)*eviction timers that another taint has started are not restarted`, report)
	assert.NotContains(t, report, "after each taint")
}

func TestSlowReplacementsAreNotCollapsedWithFastOnes(t *testing.T) {
	steps := createWorkload(36, `.spec.template.spec.containers[0].readinessProbe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 70} | `+
		`.spec.template.spec.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 35}]`)
	_, report := reportOf(t, largeFailureScenario(t, "", steps+`{at: 80s, run: fault crash zone/a}`), 1)
	assert.Regexp(t, `db-\S+ replaces .*; not ready until`, report)
	assert.Regexp(t, `12 pods in total; the last to become ready does so at`, report)
}

func TestHiddenEventsAreCountedOneByOne(t *testing.T) {
	_, report := largeReport(t, 2*time.Minute, `{at: 10s, run: 'kubectl delete nodes `+zoneAWorkers+`'}`)
	assert.Contains(t, report, "and 16 more events like these", "4 of the 12 nodes have a line, and each has 2 pods")
}

func TestPodsThatAreDeletedWhilePendingCountAsDeleted(t *testing.T) {
	_, report := largeReport(t, time.Minute, createWorkload(120, `.spec.template.spec.nodeSelector = {"no": "where"}`)+
		`{at: 30s, run: kubectl delete deployment db}`)
	assert.Contains(t, report, "120 are deleted before they are ready")
}

func TestATaintThatIsWrittenAgainIsNotCalledAnotherTaint(t *testing.T) {
	s := throttledZoneLoss(t, "node-eviction-rate: 1", `{at: 70s, run: "true"}, {at: 90s, run: "true"}`)
	*s.Duration = 2 * time.Minute
	for seed := uint64(2); seed <= 4; seed++ { // The throttled controller repeats a taint in most runs.
		_, report := reportOf(t, s, seed)
		assert.NotContains(t, report, "another taint", "seed %d", seed)
	}
}

func TestTheLastReplacementToBecomeReadyMayHaveWaitedForANode(t *testing.T) {
	// Each worker has room for three of these pods, so one has to wait until a lost worker is back.
	steps := createWorkload(73, `.spec.template.spec.containers[0].resources.requests.cpu = "1200m" | `+
		`.spec.template.spec.containers[0].readinessProbe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 70} | `+
		`.spec.template.spec.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 35}]`) +
		`{at: 80s, run: fault crash zone/a}, {at: 8m, run: fault start zone/a}`
	_, report := reportOf(t, largeFailureScenarioLasting(t, 11*time.Minute, "", steps), 1)
	assert.Regexp(t, `the last to become ready does so at 9:\d\d`, report)
}

func TestHiddenEventsOfSeveralKindsAreCountedByReason(t *testing.T) {
	steps := createWorkload(36, `.spec.template.spec.containers[0].resources.requests.cpu = "3"`) +
		`{at: 20s, run: 'kubectl drain --ignore-daemonsets ` + zoneAWorkers + `'}, ` +
		`{at: 2m, run: kubectl uncordon worker-1 worker-4 worker-7 worker-10 worker-13}`
	_, report := largeReport(t, 3*time.Minute, steps)
	assert.Regexp(t, `and \d+ more events \(\d+ FailedScheduling, \d+ Scheduled\)`, report)
}

func TestACommandThatSSHRunsIsNotShownAsAStepWithoutItsHost(t *testing.T) {
	_, report := largeReport(t, time.Minute, `{at: 10s, run: 'for i in $(seq 12); do ssh worker-$i date -s 2028-01-01; done'}`)
	assert.NotRegexp(t, `\d:\d\d +date -s`, report)
	assert.Contains(t, report, "ssh worker-12 date -s")
}

func TestTaintsWithOtherEvictionDeadlinesAreNotCollapsed(t *testing.T) {
	// With another kind of taint on half of the nodes, neither kind is frequent enough for a summary.
	steps := createWorkload(1, `.spec.template.spec.nodeName = "worker-7" | `+
		`.spec.template.spec.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 10}]`) +
		`{at: 20s, run: 'fault crash $(for i in $(seq 1 3 16); do echo worker-$i; done); ` +
		`for i in $(seq 19 3 34); do ssh worker-$i systemctl stop containerd; done'}`
	_, report := reportOf(t, largeFailureScenario(t, `node-eviction-rate: "0.05", unhealthy-zone-threshold: "1"`, steps), 1)
	assert.Contains(t, report, "will be evicted in 10 s to 30 s")
	assert.Contains(t, report, "will be evicted in 30 s")
}

func TestNodesThatReturnAfterEvictionsAreNotCollapsedWithOthers(t *testing.T) {
	// Six nodes are lost twice, one after another: first too briefly for evictions, then for long enough.
	_, report := largeReport(t, 12*time.Minute, `{at: 10s, run: 'for down in 62 120; do for i in $(seq 1 3 16); do `+
		`(ssh worker-$i systemctl stop kubelet; sleep $down; ssh worker-$i systemctl start kubelet) & sleep 30; done; wait; done'}`)
	assert.Regexp(t, `none of its 2 pods was evicted\s+and the same for 5 more nodes until 3:`, report)
	assert.Regexp(t, `Ready; taints removed\s+and the same for 5 more nodes until 8:`, report)
}
