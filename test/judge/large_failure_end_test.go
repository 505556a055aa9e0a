package judge_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
)

// These tests compare the warning at the end of a large failure with what a longer run of the same scenario shows.

// These are jq filters for createWorkload. The Job's pods finish after two seconds.
const (
	asDaemonSet = `.kind = "DaemonSet" | del(.spec.replicas)`
	asJob       = `.apiVersion = "batch/v1" | .kind = "Job" | del(.spec.replicas, .spec.selector) | .spec.parallelism = 24 | ` +
		`.spec.backoffLimit = 100 | .spec.template.spec.restartPolicy = "Never"`
)

// blockedDrain holds two steps. The second one never ends, because a PodDisruptionBudget refuses all its evictions.
const blockedDrain = `{at: 1s, run: kubectl create pdb web --selector app=web --max-unavailable 0}, ` +
	`{at: 10s, background: true, run: 'kubectl drain --ignore-daemonsets ` + zoneAWorkers + `'}`

func lastCounts(failure *story.LargeFailure) story.FailureCounts {
	return failure.Rows[len(failure.Rows)-1].FailureCounts
}

func TestTheReportSaysWhyTheLastCountsMayStillChange(t *testing.T) {
	const fillDisks = `{at: 10s, run: fault full-disk ` + zoneAWorkers + `}, `
	const onePerNode = `.spec.template.spec.containers[0].resources.requests.cpu = "3" | ` +
		`.spec.template.spec.tolerations = [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 0}]`
	const ignoresSIGTERM = `.spec.template.metadata.annotations["container.ksim.dev/nginx"] = "stops=never" | ` +
		`.spec.template.spec.terminationGracePeriodSeconds = 240`
	for _, c := range []struct {
		name, steps string
		end, longer time.Duration
		warning     string
	}{
		{"preempted pods on healthy nodes shut down",
			`{at: 0s, run: kubectl create priorityclass high --value 1000}, ` +
				createWorkload(12, onePerNode+` | .spec.template.spec.priorityClassName = "high"`) +
				createWorkload(24, onePerNode+` | `+ignoresSIGTERM+` | .metadata.name = "low" | .spec.selector.matchLabels.app = "low" | `+
					`.spec.template.metadata.labels.app = "low"`) + `{at: 20s, run: fault crash zone/a}`,
			4 * time.Minute, 6 * time.Minute, "still shutting down"},
		{"a loop drains one node after another",
			`{at: 10s, background: true, run: 'for i in $(seq 14); do kubectl drain worker-$i --ignore-daemonsets; sleep 20; done'}`,
			4 * time.Minute, 5 * time.Minute, "a step was still running"},
		{"kubelets still report pressure after a repair", createWorkload(36, onePerNode) + fillDisks + `{at: 1m, run: fault heal}`,
			5 * time.Minute, 7 * time.Minute, "evictionPressureTransitionPeriod"},
		{"a DaemonSet backs off", createWorkload(1, asDaemonSet) + fillDisks + `{at: 1m, run: fault heal}`,
			7 * time.Minute, 10 * time.Minute, "a DaemonSet had not replaced"},
		{"finished pods still tolerate the taints", createWorkload(1, asJob) + `{at: 20s, run: fault crash zone/a}`,
			3 * time.Minute, 7 * time.Minute, "pods that had already finished"},
		{"pods that were created just before the failure are starting",
			createWorkload(36, `.spec.template.spec.containers[0].readinessProbe = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 200}`) +
				`{at: 10s, run: 'kubectl cordon ` + zoneAWorkers + `'}`, 3 * time.Minute, 4 * time.Minute, "36 new pods had a node"},
		{"another step runs beside a blocked drain", blockedDrain + `, {at: 20s, background: true, run: sleep 200; fault crash worker-2}`,
			3 * time.Minute, 4 * time.Minute, "a step was still running"},
		{"a script goes on after its blocked drain has timed out", `{at: 1s, run: kubectl create pdb web --selector app=web --max-unavailable 0}, ` +
			`{at: 10s, background: true, run: 'kubectl drain --ignore-daemonsets --timeout 15s ` + zoneAWorkers + ` || fault crash worker-2'}`,
			3 * time.Minute, 4 * time.Minute, "a step was still running"},
		{"new pods that replace none are starting", `{at: 10s, run: fault crash zone/a}, {at: 2m, run: 'kubectl run slow --image nginx ` +
			`--annotations container.ksim.dev/slow=starts=100s'}`,
			3 * time.Minute, 4 * time.Minute, "1 new pod had a node but was not ready"},
	} {
		t.Run(c.name, func(t *testing.T) {
			shortRun, report := largeReport(t, c.end, c.steps)
			longRun, _ := largeReport(t, c.longer, c.steps)
			short, long := story.DescribeLargeFailure(shortRun), story.DescribeLargeFailure(longRun)
			require.NotEqual(t, lastCounts(short), lastCounts(long), report)
			assert.Contains(t, short.Unfinished, c.warning)
		})
	}
}

func TestCountsAreNotSaidToBeChangingIfThatIsOnlyPossible(t *testing.T) {
	for _, c := range []struct {
		name, steps string
		end         time.Duration
	}{
		{"replacements keep crashing", createWorkload(36, `.spec.template.spec.containers[0].command = ["false"] | `+
			`.spec.template.spec.readinessGates = [{"conditionType": "example.com/never"}]`) +
			`{at: 10s, run: 'kubectl taint nodes ` + zoneAWorkers + ` x=y:NoExecute'}`, 2 * time.Minute},
		{"no standby controller manager is left", `{at: 10s, run: fault crash zone/a cp-2 cp-3}`, 30 * time.Second},
		{"isolated nodes have rebooted", `{at: 1s, run: 'fault isolate ` + zoneAWorkers + `'}, ` +
			`{at: 2m, run: 'fault reboot ` + zoneAWorkers + ` --for 10s'}`, 4 * time.Minute},
		{"a drain has just become blocked", createWorkload(36, `.spec.template.spec.containers[0].resources.requests.cpu = "3"`) +
			`{at: 2s, run: kubectl create pdb db --selector app=db --max-unavailable 1}, ` +
			`{at: 20s, background: true, run: 'kubectl drain --ignore-daemonsets ` + zoneAWorkers + `'}`, 2 * time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			shortRun, report := largeReport(t, c.end, c.steps)
			longRun, _ := largeReport(t, c.end+2*time.Minute, c.steps)
			short, long := story.DescribeLargeFailure(shortRun), story.DescribeLargeFailure(longRun)
			require.Equal(t, lastCounts(short), lastCounts(long), report)
			assert.Contains(t, short.Unfinished, "may not be final")
		})
	}
}

func TestAControllerManagerWithoutLeaderElectionNoticesNothingWhileTheAPIIsDown(t *testing.T) {
	const steps = `{at: 10s, run: fault crash zone/a zone/b}`
	run, report := reportOf(t, largeFailureScenarioLasting(t, 4*time.Minute, `leader-elect: "false"`, steps), 1)
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "may not be final", report)
	run, report = reportOf(t, largeFailureScenarioLasting(t, 8*time.Minute, `leader-elect: "false"`, steps), 1)
	assert.Empty(t, story.DescribeLargeFailure(run).Unfinished, report)
}

func TestTheReportDoesNotAdviseALongerRunIfNothingCanChange(t *testing.T) {
	failedDaemons := createWorkload(1, asDaemonSet) + `{at: 10s, run: fault full-disk ` + zoneAWorkers + `}, {at: 1m, run: fault heal}, `
	for _, c := range []struct {
		name, steps string
		missing     int
	}{
		{"a drain is blocked", blockedDrain, 0},
		{"a step has timed out", `{at: 10s, run: 'kubectl cordon ` + zoneAWorkers + `'}, {when: "false", timeout: 5s, run: "true"}`, 0},
		{"the failed pods have no DaemonSet", failedDaemons + `{at: 2m, run: kubectl delete daemonset db --cascade=orphan}`, 0},
		{"no controller manager is left", failedDaemons + `{at: 2m, run: fault crash role/control-plane}`, 12},
	} {
		t.Run(c.name, func(t *testing.T) {
			run, report := reportOf(t, largeFailureScenarioLasting(t, 8*time.Minute, "", c.steps), 1)
			failure := story.DescribeLargeFailure(run)
			assert.Empty(t, failure.Unfinished)
			assert.Equal(t, c.missing, lastCounts(failure).PodsMissing, report)
		})
	}
}

func TestFailedPodsOfADaemonSetCountAsMissingUntilTheyAreReplaced(t *testing.T) {
	steps := createWorkload(1, asDaemonSet) + `{at: 10s, run: fault full-disk ` + zoneAWorkers + `}, {at: 1m, run: fault heal}, ` +
		`{at: 7m, run: kubectl get daemonset db, output: 'db +36 +\d+ +24 '}`
	run, report := largeReport(t, 7*time.Minute+time.Second, steps)
	assert.Equal(t, 12, lastCounts(story.DescribeLargeFailure(run)).PodsMissing, report)

	run, report = largeReport(t, 10*time.Minute, steps)
	failure := story.DescribeLargeFailure(run)
	assert.Zero(t, lastCounts(failure).PodsMissing, report)
	assert.Equal(t, 12, failure.Peak.PodsMissing)
	assert.Empty(t, failure.Unfinished)
}
