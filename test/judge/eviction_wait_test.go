package judge_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// simulateLargeFailure runs largeFailureScenario and keeps all events, as ksim why does.
func simulateLargeFailure(t *testing.T, managerFlags, steps string) *story.RunRecord {
	t.Helper()
	run, err := story.Simulate(largeFailureScenario(t, managerFlags, steps), 1, runner.Options{OmitEvents: true, AllEvents: true})
	require.NoError(t, err)
	return run
}

// whyText returns what ksim why prints for an object at a time.
func whyText(t *testing.T, run *story.RunRecord, object string, at time.Duration) string {
	t.Helper()
	explanation, err := run.Explain(object, at, false)
	require.NoError(t, err)
	var text strings.Builder
	explanation.Write(&text, run, story.Style{Width: 1000})
	return text.String()
}

const loseMostOfZone = `{at: 10s, run: 'fault crash $(for i in $(seq 1 3 28); do echo worker-$i; done)'}`

func TestWhyNamesWhatKeepsAPodOnALostNode(t *testing.T) {
	const loseZone = `{at: 10s, run: fault crash zone/a}`
	const at = 75 * time.Second
	for _, c := range []struct{ flags, steps, reason string }{
		{"", loseZone, "waiting in line for eviction (node-eviction-rate)"},
		{"", loseMostOfZone, "is not evicted: too many nodes in zone a are NotReady (unhealthy-zone-threshold)"},
		{"large-cluster-size-threshold: 5, secondary-node-eviction-rate: 0", loseMostOfZone, "secondary-node-eviction-rate is 0"},
		{"controllers: '*,-taint-eviction-controller'", loseZone, "the taint-eviction-controller is disabled"},
		{"", loseMostOfZone + `, {at: 70s, run: fault crash role/control-plane}`, "no controller manager is active to evict it"},
	} {
		t.Run(c.reason, func(t *testing.T) {
			run := simulateLargeFailure(t, c.flags, c.steps)
			var answers []string
			for _, p := range run.Pods {
				if p.Workload != "web" || p.CreatedAt > run.Start {
					continue
				}
				answer := whyText(t, run, p.Name, at)
				answers = append(answers, answer)
				if p.IsTerminating() { // It was evicted later, although nothing had changed.
					assert.NotContains(t, answer, "is not evicted:")
				}
			}
			assert.True(t, slices.ContainsFunc(answers, func(answer string) bool { return strings.Contains(answer, c.reason) }))
		})
	}
}

func TestWhyNamesEachLimitThatDelayedATaint(t *testing.T) {
	run := simulateLargeFailure(t, "", loseZoneInTwoSteps)
	// The order of the nodes is arbitrary, and only the first is tainted before evictions stop.
	answers := whyText(t, run, "node/worker-25", run.Duration) + whyText(t, run, "node/worker-28", run.Duration)
	assert.Contains(t, answers, "per node-eviction-rate; unhealthy-zone-threshold held it up for")
}

func TestTimelinePromisesNoEvictionWithoutItsController(t *testing.T) {
	report := unwrappedReport(simulateYAML(t, `cluster: {workers: 1, flags: {kube-controller-manager: {controllers: "*,-taint-eviction-controller"}}}
steps: [{at: 1s, run: kubectl run web --image nginx; sleep 9; fault crash worker-1}]`))
	assert.Contains(t, report, "no pod is evicted, because the taint-eviction-controller is disabled")
	assert.NotContains(t, report, "due for eviction")
}

func TestTimelineSaysThatReplacementsAreRejected(t *testing.T) {
	report := unwrappedReport(simulateYAML(t, `duration: 30s
cluster: {workers: 1}
steps: [{at: 1s, run: kubectl create deployment web --image nginx; sleep 9; fault full-disk worker-1}]`))
	assert.Contains(t, report, "on worker-1, whose kubelet rejects")
}

func TestCollapsedReplacementsCountThoseThatNeverStart(t *testing.T) {
	run := simulateLargeFailure(t, "", `{at: 10s, run: fault crash zone/a}, {at: 20s, run: kubectl cordon -l kubernetes.io/os=linux}`)
	assert.Contains(t, unwrappedReport(run), "24 pods in total, of which 24 have not become ready")
}

func TestWhyNamesTheFaultThatKeepsANodeLost(t *testing.T) {
	run := simulateYAML(t, `cluster: {workers: 2}
steps:
  - {at: 1s, run: fault isolate worker-1}
  - {at: 80s, run: fault pause kubelet@worker-1 --for 1h; fault heal}
  - {at: 100s, run: fault crash worker-1}`)
	assert.NotContains(t, whyText(t, run, "node/worker-1", 70*time.Second), "still NotReady")
	assert.Regexp(t, "still NotReady; .* now: paused kubelet", whyText(t, run, "node/worker-1", 90*time.Second))
	assert.Contains(t, whyText(t, run, "node/worker-1", run.Duration), "worker-1 has been off since 1:40")
}

func TestTimelineListsTheRecoveryOfANodeAfterItsLastTaint(t *testing.T) {
	report := unwrappedReport(simulateYAML(t, `duration: 6m
cluster: {controlPlanes: 3, workers: 2}
steps: [{at: 10s, run: fault reboot cp-2 --for 5m}, {at: 100s, run: fault reboot cp-3 --for 20m}]`))
	assert.Less(t, strings.LastIndex(report, "NoExecute added"), strings.Index(report, "Ready; taints removed"), report)
}

func TestEvictionLimitsAreKnownBeforeThePodEvictionTimeout(t *testing.T) {
	const steps = "\nsteps: [{at: 1s, run: kubectl run web --image nginx; sleep 9; fault crash role/worker}]"
	unhealthy := simulateYAML(t, "cluster: {kubernetes: v1.12, workers: 3}"+steps)
	assert.Contains(t, whyText(t, unhealthy, "pod/web", unhealthy.Duration), "(unhealthy-zone-threshold)")
	assert.NotContains(t, unwrappedReport(unhealthy), "due for eviction")
	// A rate of 0 still lets the first node through.
	rateZero := simulateYAML(t, "cluster: {kubernetes: v1.12, workers: 1, flags: {kube-controller-manager: {node-eviction-rate: 0}}}"+steps)
	assert.Contains(t, unwrappedReport(rateZero), "due for eviction")
}
