package judge_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/report/pages"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
)

// loseZoneInTwoSteps makes zone a of largeFailureScenario unhealthy, which suspends its evictions, and then loses all of it.
const loseZoneInTwoSteps = `{at: 10s, run: 'fault crash $(for i in $(seq 1 3 28); do echo worker-$i; done)'}, {at: 80s, run: fault crash zone/a}`

// largeFailureScenario returns a scenario with 36 workers in three zones, and 72 pods that tolerate a lost node for 30s.
func largeFailureScenario(t *testing.T, managerFlags, steps string) *scenario.Scenario {
	t.Helper()
	return largeFailureScenarioLasting(t, 6*time.Minute, managerFlags, steps)
}

// largeFailureScenarioLasting is like largeFailureScenario, with another duration.
func largeFailureScenarioLasting(t *testing.T, duration time.Duration, managerFlags, steps string) *scenario.Scenario {
	t.Helper()
	j, err := newFactChecker(fmt.Sprintf(`ksim: 1
name: large
duration: %s
cluster: {controlPlanes: 3, workers: 36, zones: [a, b, c], flags: {kube-controller-manager: {%s}}}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 72
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec:
          containers: [{name: web, image: "nginx:1.28"}]
          tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 30}]
steps: [%s]
`, duration, managerFlags, steps), 1)
	require.NoError(t, err)
	return j.scenario
}

// actualCounts counts what is in a cluster. original holds the names of the pods that it had at the start. In these
// scenarios, a pod only goes by eviction, and each new pod is a replacement.
func actualCounts(world truth.ActualClusterState, original map[string]bool) story.FailureCounts {
	var c story.FailureCounts
	count := func(n *int, holds bool) {
		if holds {
			*n++
		}
	}
	for _, object := range world.Objects(api.Nodes) {
		node := object.(*corev1.Node)
		count(&c.NodesOff, !world.InspectMachine(node.Name).Up)
		count(&c.NodesNotReady, !slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		}))
		count(&c.NodesTainted, slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Effect == corev1.TaintEffectNoExecute }))
		count(&c.NodesCordoned, node.Spec.Unschedulable)
	}
	c.PodsEvicted = len(original)
	for _, object := range world.Objects(api.Pods) {
		pod := object.(*corev1.Pod)
		if pod.DeletionTimestamp != nil {
			continue
		}
		ready := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
			return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
		})
		count(&c.PodsNotReady, !ready)
		if original[pod.Name] {
			c.PodsEvicted--
			continue
		}
		count(&c.ReplacementsPending, pod.Status.Phase == corev1.PodPending)
		count(&c.ReplacementsReady, ready)
	}
	return c
}

// checkCounts compares each row, and the end of the run, with a second run that is stopped at that time.
func checkCounts(t *testing.T, s *scenario.Scenario, rows []story.CountsRow) {
	t.Helper()
	seed := uint64(1)
	r, err := runner.NewRun(s, runner.Options{Seed: &seed, OmitEvents: true})
	require.NoError(t, err)
	defer r.Kernel.Close()
	require.NoError(t, r.Prepare())
	original := map[string]bool{}
	for _, pod := range r.Cluster.World().Objects(api.Pods) {
		original[pod.GetName()] = true
	}
	end := story.CountsRow{T: runner.Seconds(*s.Duration), FailureCounts: rows[len(rows)-1].FailureCounts}
	for _, row := range append(slices.Clone(rows), end) {
		require.NoError(t, r.RunUntil(time.Duration(row.T)))
		assert.Equal(t, actualCounts(r.Cluster.World(), original), row.FailureCounts, "at %s", time.Duration(row.T))
	}
}

func TestReportOfALargeFailureHasTheActualCountsAndOnlyTheLimitsThatDelayedIt(t *testing.T) {
	const (
		loseZone   = `{at: 10.5s, run: fault crash zone/a}`
		loseMost   = `{at: 10.5s, run: "for i in 1 4 7 10 13 16 19 22 25 28; do fault crash worker-$i; done"}`
		noAPILimit = "kube-api-qps: 1000, kube-api-burst: 1000"
	)
	cases := []struct {
		name, flags, steps string
		limits             []controlplane.LimitKind
		says, doesNotSay   []string
	}{
		{
			name: "a zone is lost and comes back", flags: noAPILimit, steps: loseZone + `, {at: 4m30.5s, run: fault start zone/a}`,
			limits:     []controlplane.LimitKind{controlplane.LimitNodeEviction},
			says:       []string{"taint unreachable:NoExecute added", "(node-eviction-rate 0.1)"},
			doesNotSay: []string{"kube-api-qps", "secondary-node-eviction-rate", "still unfolding"},
		},
		{
			name: "a throttled controller manager", flags: "kube-api-qps: 1, kube-api-burst: 2", steps: loseZone,
			limits: []controlplane.LimitKind{controlplane.LimitAPIRequests},
			says:   []string{"taint unreachable:NoExecute added", "(kube-api-qps 1, kube-api-burst 2)", "node-lifecycle-controller waited"},
		},
		{
			name: "most of a large zone", flags: noAPILimit + ", large-cluster-size-threshold: 10", steps: loseMost,
			limits: []controlplane.LimitKind{controlplane.LimitSecondaryNodeEviction},
			says: []string{"(secondary-node-eviction-rate 0.01, unhealthy-zone-threshold 0.55, large-cluster-size-threshold 10)",
				"still unfolding when the run ended at 6:00"},
		},
		{
			name: "a drain", flags: noAPILimit,
			steps:      `{at: 10.5s, run: "kubectl drain -l topology.kubernetes.io/zone=a --ignore-daemonsets"}`,
			doesNotSay: []string{"eviction-rate", "kube-api-qps"},
		},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			s := largeFailureScenario(t, c.flags, c.steps)
			run, err := story.Simulate(s, 1, runner.Options{OmitEvents: true})
			require.NoError(t, err)
			failure := story.DescribeLargeFailure(run)
			require.NotNil(t, failure)
			assert.Positive(t, failure.Peak.PodsEvicted)
			checkCounts(t, s, failure.Rows)

			var kinds []controlplane.LimitKind
			for _, limit := range failure.RateLimits {
				kinds = append(kinds, limit.Kind)
			}
			assert.Subset(t, kinds, c.limits)
			var text, page bytes.Buffer
			story.WriteText(&text, run, story.Style{Width: 1000})
			require.NoError(t, pages.HTML(&page, []*story.RunRecord{run}))
			for _, report := range []string{text.String(), strings.ReplaceAll(page.String(), "\u00a0", " ")} {
				for _, phrase := range append(c.says, "Counts over time", "Overload of the API servers and etcd is not modelled") {
					assert.True(t, strings.Contains(report, phrase), "a report lacks %q:\n%s", phrase, &text)
				}
			}
			for _, phrase := range c.doesNotSay {
				assert.NotContains(t, text.String(), phrase)
			}

			// An entry about many nodes has events of one kind, and ends with the last of them.
			for _, entry := range story.BuildTimeline(run) {
				events := entry.Events()
				if entry.Act || len(events) < 10 || !strings.HasPrefix(events[0].Object, "node/") {
					continue
				}
				last := events[len(events)-1]
				assert.Equal(t, events[0].Reason, last.Reason)
				if clock := story.FormatClock(last.T.Sub(run.Start)); clock != story.FormatClock(entry.T) {
					assert.Contains(t, fmt.Sprint(entry.Lines), clock)
				}
			}
		})
	}
}

func TestReportOfASmallFailureHasNoCounts(t *testing.T) {
	run, err := story.Simulate(largeFailureScenario(t, "", `{at: 10s, run: fault crash worker-1}`), 1, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Nil(t, story.DescribeLargeFailure(run))
}

func TestRunThatEndsDuringEvictionsCountsOnlyWrittenDeletionsAsMarked(t *testing.T) {
	s := largeFailureScenario(t, "kube-api-qps: 1, kube-api-burst: 1", `{at: 10s, run: fault crash zone/a}`)
	whole, err := story.Simulate(s, 1, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	first := slices.IndexFunc(whole.Trace, func(e sim.Event) bool { return e.Reason == "TaintManagerEviction" })
	require.GreaterOrEqual(t, first, 0)

	run, err := story.Simulate(s, 1, runner.Options{OmitEvents: true, StopAt: whole.Trace[first].T.Sub(whole.Start) + time.Millisecond})
	require.NoError(t, err)
	require.Zero(t, story.DescribeLargeFailure(run).Peak.PodsEvicted)
	var text bytes.Buffer
	story.WriteText(&text, run, story.Style{Width: 1000})
	assert.Contains(t, text.String(), "the controller's request has not gone through yet")
	assert.NotContains(t, text.String(), "marked for deletion")
}

// reportOf runs a scenario, and returns its record and its report without line breaks inside sentences.
func reportOf(t *testing.T, s *scenario.Scenario, seed uint64) (*story.RunRecord, string) {
	t.Helper()
	run, err := story.Simulate(s, seed, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	var text bytes.Buffer
	story.WriteText(&text, run, story.Style{Width: 1000})
	return run, text.String()
}

func TestPodsThatStayAreCountedAgainstTheEvictionsOnTheirOwnNode(t *testing.T) {
	// Each of the 12 lost workers has one pod that stays 30s longer than the others, but the workers are tainted 10s apart.
	const patientPods = `{at: 1s, run: 'for i in $(seq 1 3 36); do kubectl run patient-$i --image nginx:1.28 --overrides ` +
		`"{\"spec\": {\"nodeName\": \"worker-$i\", \"tolerations\": [{\"operator\": \"Exists\", \"effect\": \"NoExecute\", ` +
		`\"tolerationSeconds\": 60}]}}"; done'}`
	_, report := reportOf(t, largeFailureScenario(t, "", patientPods+`, {at: 30s, run: fault crash zone/a}`), 1)
	assert.Regexp(t, `(patient-\d+,? ){4}and 8 more stay for now`, report)
}

func TestReportCountsNewPodsThatAreDeletedBeforeTheyAreReady(t *testing.T) {
	run := func(replicas int) (notReady, report string) {
		steps := fmt.Sprintf(`{at: 10s, run: fault crash zone/a}, {at: 20s, run: kubectl create deployment brief --image nginx:1.28 --replicas %d}, `+
			`{at: 40s, run: kubectl get pods -l app=brief --no-headers | grep -c 0/1; kubectl delete deployment brief}`, replicas)
		s := largeFailureScenario(t, "", steps)
		*s.Duration = time.Minute
		record, report := reportOf(t, s, 1)
		notReady, _, _ = strings.Cut(record.Steps[2].Stdout, "\n")
		return notReady, report
	}
	notReady, report := run(150)
	assert.Contains(t, report, " "+notReady+" are deleted before they are ready")
	_, report = run(60) // The first few of these have lines of their own.
	assert.Regexp(t, `more pods on .*; \d+ deleted before they are ready`, report)
}

// throttledZoneLoss returns a scenario in which 30 nodes are lost at 0:10, and the controller manager may make only 7 requests a second.
func throttledZoneLoss(t *testing.T, managerFlags, laterSteps string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Parse(scenario.Source{Name: "again.yaml", Data: fmt.Appendf(nil, `ksim: 1
name: again
duration: 100s
cluster:
  controlPlanes: 1
  workers: 60
  zones: [a, b]
  flags: {kube-controller-manager: {kube-api-qps: 7, kube-api-burst: 7, unhealthy-zone-threshold: 2, %s}}
manifests:
  - |
    apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 180
      selector: {matchLabels: {app: web}}
      template:
        metadata: {labels: {app: web}}
        spec: {containers: [{name: web, image: "nginx:1.28"}]}
steps: [{at: 10s, run: fault crash zone/b}, %s]
`, managerFlags, laterSteps)})
	require.NoError(t, err)
	return s
}

// A throttled controller can queue a node again, because its copy of the Node does not show the first taint yet.
func TestATaintThatIsWrittenAgainPromisesNoNewDeadline(t *testing.T) {
	s := throttledZoneLoss(t, "", "")
	for seed := uint64(1); seed <= 30; seed++ {
		run, report := reportOf(t, s, seed)
		tainted, repeated := map[string]bool{}, false
		for _, e := range run.Trace {
			if e.Reason == "TaintAdded" && e.Name == corev1.TaintNodeUnreachable+":NoExecute" {
				repeated = repeated || tainted[e.Object]
				tainted[e.Object] = true
			}
		}
		require.Equal(t, repeated, strings.Contains(report, "the node already had it, so its eviction timers are not restarted"), report)
		if repeated {
			return
		}
	}
	t.Fatal("no seed repeats a taint")
}

func TestFailureIsCalledUnfinishedOnlyIfALongerRunEndsWithOtherCounts(t *testing.T) {
	const (
		loseZone    = `{at: 10s, run: fault crash zone/a}`
		deleteZone  = `, {at: 80s, run: kubectl delete node -l topology.kubernetes.io/zone=a}`
		customTaint = `{at: 1s, run: 'kubectl get pods -o json | jq ''.items[].spec.tolerations += ` +
			`[{key: "repair", operator: "Exists", effect: "NoExecute", tolerationSeconds: 60}]'' | kubectl replace -f -'}, ` +
			`{at: 20s, run: kubectl cordon -l topology.kubernetes.io/zone=a; kubectl taint node -l topology.kubernetes.io/zone=a repair:NoExecute}`
		budget = `{at: 1s, run: kubectl create pdb web --selector app=web --max-unavailable %d}, `
		drain  = `{at: 10s, run: "for i in $(seq 12); do kubectl drain worker-$i --ignore-daemonsets >/dev/null 2>&1 & done"}`
	)
	for _, c := range []struct {
		name, flags, steps string
		end                time.Duration
		unfinished         bool
	}{
		{"the nodes are not noticed yet", "", loseZone, 40 * time.Second, true},
		{"pods still tolerate the taints", "node-eviction-rate: 100", loseZone, 85 * time.Second, true},
		{"all pods have just been replaced", "node-eviction-rate: 100", loseZone, 110 * time.Second, false},
		{"evictions are switched off", "node-eviction-rate: 0", loseZone, 2 * time.Minute, false},
		{"a negative rate switches evictions off, too", "node-eviction-rate: -1", loseZone, 2 * time.Minute, false},
		{"the nodes are still rebooting", "node-eviction-rate: 0", `{at: 10s, run: fault reboot zone/a --for 150s}`, 2 * time.Minute, true},
		{"a crash has cancelled a reboot", "node-eviction-rate: 0",
			`{at: 10s, run: fault reboot zone/a --for 50s}, {at: 50s, run: fault crash zone/a}`, 3 * time.Minute, false},
		{"a partition has just healed", "node-eviction-rate: 0", `{at: 10s, run: fault isolate zone/a}, {at: 119s, run: fault heal}`,
			2 * time.Minute, true},
		{"more nodes have just been cut off", "node-eviction-rate: 0", loseZone + `, {at: 110s, run: fault isolate worker-2}`,
			2 * time.Minute, true},
		{"the control plane has just come back", "", `{at: 10s, run: fault crash zone/a zone/b}, {at: 50s, run: fault start cp-1 cp-2}`,
			time.Minute, true},
		{"no controller manager is left", "", `{at: 10s, run: fault crash zone/a zone/b}`, time.Minute, false},
		{"a rate of 1 is not restored", "node-eviction-rate: 1", loseZoneInTwoSteps, 4 * time.Minute, false},
		{"pods still tolerate a custom taint", "", customTaint, 40 * time.Second, true},
		{"pods tolerate a custom taint, and evictions are switched off", "node-eviction-rate: 0",
			strings.Replace(customTaint, ", tolerationSeconds: 60", "", 1) + `, {at: 30s, run: fault crash zone/a}`, 3 * time.Minute, false},
		{"the lost nodes have just been deleted", "node-eviction-rate: 0", loseZone + deleteZone, 90 * time.Second, true},
		{"deleted nodes are still in the eviction queue", "node-eviction-rate: 0.01", loseZone + deleteZone, 3 * time.Minute, false},
		{"nodes that are out of service are still in the eviction queue", "node-eviction-rate: 0.01",
			loseZone + `, {at: 80s, run: kubectl taint node -l topology.kubernetes.io/zone=a node.kubernetes.io/out-of-service:NoExecute}`,
			4 * time.Minute, false},
		{"a command has just stopped a kubelet", "node-eviction-rate: 0", loseZone + `, {at: 110s, run: ssh worker-2 systemctl stop kubelet}`,
			2 * time.Minute, true},
		{"a long grace period is still running", "node-eviction-rate: 0, node-monitor-grace-period: 150s",
			loseZone + `, {at: 3m, run: fault isolate worker-2}`, 5 * time.Minute, true},
		{"no controller acts on taints", "node-eviction-rate: 100, controllers: '*,-taint-eviction-controller'", loseZone, 2 * time.Minute, false},
		{"a drain makes progress", "", fmt.Sprintf(budget, 1) + drain, 29 * time.Second, true},
		{"a drain is blocked", "", fmt.Sprintf(budget, 0) + drain, 140 * time.Second, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			failureAt := func(end time.Duration) *story.LargeFailure {
				s := largeFailureScenario(t, c.flags, c.steps)
				s.Duration = &end
				run, err := story.Simulate(s, 1, runner.Options{OmitEvents: true})
				require.NoError(t, err)
				failure := story.DescribeLargeFailure(run)
				require.NotNil(t, failure)
				return failure
			}
			short, long := failureAt(c.end), failureAt(c.end+90*time.Second)
			require.Equal(t, c.unfinished, short.Rows[len(short.Rows)-1].FailureCounts != long.Rows[len(long.Rows)-1].FailureCounts)
			assert.Equal(t, c.unfinished, short.Unfinished != "")
		})
	}
}

func TestReportOfALostZoneSaysWhyEvictionsStopOrAreDelayed(t *testing.T) {
	const (
		loseZone = `{at: 20s, run: fault crash zone/a}`
		crowd    = `{at: 1s, run: "for n in $(seq 9); do for w in 1 4 7; do kubectl run p-$w-$n --image nginx ` +
			`--overrides '{\"spec\": {\"nodeName\": \"worker-'$w'\"}}'; done; done"}, `
		job = `{at: 1s, run: "kubectl create job batch --image busybox --dry-run=client -o json -- sleep 9999 | ` +
			`jq '.spec.parallelism = 36 | .spec.backoffLimit = 0 | .spec.template.spec.tolerations = ` +
			`[{key: \"node.kubernetes.io/unreachable\", operator: \"Exists\", effect: \"NoExecute\", tolerationSeconds: 5}]' | ` +
			`kubectl create -f -"}, `
	)
	for _, c := range []struct{ flags, steps, says, doesNotSay string }{
		{"node-eviction-rate: 0", loseZone, "because node-eviction-rate is 0", "evictions go on"},
		{"node-eviction-rate: 1", loseZoneInTwoSteps, "does not resume suspended evictions at a rate of exactly 1", "evictions go on"},
		{"node-eviction-rate: 0.9", loseZoneInTwoSteps, "evictions go on", "exactly 1"},
		{"node-eviction-rate: -1", loseZone, "because node-eviction-rate is -1", "still unfolding"},
		{"node-eviction-rate: 100, kube-api-qps: 1, kube-api-burst: 1", loseZone, "last request goes through only at", "backoff limit"},
		{"", job + loseZone, "fails: Job has reached the specified backoff limit", "the first pod was marked at"},
		{"kube-api-qps: 1, kube-api-burst: 1", crowd + loseZone, "the first pod was marked at", "backoff limit"},
	} {
		run, err := story.Simulate(largeFailureScenario(t, c.flags, c.steps), 1, runner.Options{OmitEvents: true})
		require.NoError(t, err)
		var text bytes.Buffer
		story.WriteText(&text, run, story.Style{Width: 1000})
		assert.Contains(t, text.String(), c.says)
		assert.NotContains(t, text.String(), c.doesNotSay)
	}
}

func TestReportOfAnUnhealthyZoneMentionsTaintsOnlyIfTheReleaseEvictsByThem(t *testing.T) {
	for release, says := range map[string]string{
		"v1.12": "no further node is cleared of pods",
		"v1.34": "no further node is tainted NoExecute",
	} {
		j, err := newFactChecker(`ksim: 1
name: unhealthy
duration: 100s
cluster: {kubernetes: `+release+`, controlPlanes: 1, workers: 4}
steps: [{at: 10s, run: fault crash worker-1 worker-2 worker-3}]
`, 1)
		require.NoError(t, err)
		run, err := story.Simulate(j.scenario, 1, runner.Options{OmitEvents: true})
		require.NoError(t, err)
		var text bytes.Buffer
		story.WriteText(&text, run, story.Style{Width: 1000})
		assert.Contains(t, text.String(), says, release)
	}
}

func TestEvictionByTimeoutIsStillDueOnNodesWithACustomTaint(t *testing.T) {
	j, err := newFactChecker(`ksim: 1
name: timeout
duration: 4m
cluster: {kubernetes: v1.12, controlPlanes: 3, workers: 30, zones: [a, b, c]}
steps:
  - {at: 1s, run: kubectl taint node worker-1 repair:NoExecute}
  - run: |
      kubectl run patient --image nginx --restart Never \
        --overrides '{"apiVersion": "v1", "spec": {"nodeName": "worker-1", "tolerations": [{"key": "repair", "operator": "Exists"}]}}'
  - {at: 20s, run: fault crash zone/a}
`, 1)
	require.NoError(t, err)
	run, err := story.Simulate(j.scenario, 1, runner.Options{OmitEvents: true})
	require.NoError(t, err)
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "still unfolding")
}

func TestARateThatIsNotRestoredIsBlamedOnlyInItsZone(t *testing.T) {
	steps := loseZoneInTwoSteps + `, {at: 200s, run: 'fault crash $(for i in $(seq 2 3 29); do echo worker-$i; done)'}`
	run, err := story.Simulate(largeFailureScenario(t, "node-eviction-rate: 1", steps), 1, runner.Options{})
	require.NoError(t, err)
	blamed := map[string]bool{}
	for _, p := range run.Pods {
		if !p.Exists() || p.IsTerminating() || p.Workload != "web" {
			continue
		}
		explanation, err := run.Explain(p.Name, run.Duration, false)
		require.NoError(t, err)
		if strings.Contains(fmt.Sprint(*explanation), "exactly 1") {
			i := slices.IndexFunc(run.Before.Machines, func(m truth.Machine) bool { return m.Name == p.Node })
			blamed[run.Before.Machines[i].Zone] = true
		}
	}
	assert.Equal(t, map[string]bool{"a": true}, blamed)
}

// loseZoneWithStatefulSet gives every node one pod of the StatefulSet db, and loses zone a. The replacements fit nowhere, so the first one
// holds up the others.
const loseZoneWithStatefulSet = `{at: 1s, run: "kubectl create deployment db --image nginx --replicas 36 --dry-run=client -o json | jq '` +
	`.kind = \"StatefulSet\" | del(.spec.strategy, .status) | .spec.template.spec.containers[0].ports = [{containerPort: 80, hostPort: 80}]` +
	`' | kubectl create -f -"}, {at: 3m, run: fault crash zone/a}, ` +
	`{at: 4m, run: kubectl taint node -l topology.kubernetes.io/zone=a node.kubernetes.io/out-of-service:NoExecute}`

func TestPodsThatAStatefulSetHasNotRecreatedAreCountedAsMissing(t *testing.T) {
	lastCounts := func(run *story.RunRecord) story.FailureCounts {
		rows := story.DescribeLargeFailure(run).Rows
		return rows[len(rows)-1].FailureCounts
	}
	run, report := reportOf(t, largeFailureScenario(t, "", loseZoneWithStatefulSet), 1)
	assert.Equal(t, 1, lastCounts(run).ReplacementsPending)
	assert.Equal(t, 11, lastCounts(run).PodsMissing)
	assert.Contains(t, report, "Missing pods belong to StatefulSets")
	explanation, err := run.Explain("statefulset/default/db", story.NeverTime, false)
	require.NoError(t, err)
	assert.Contains(t, explanation.WaitingFor, "1 pod that does not work, and 11 more that have finished or do not exist")
}

func TestMissingPodsAgreeWithTheAPIAtEveryMoment(t *testing.T) {
	for name, command := range map[string]string{
		"deleted":        `kubectl delete statefulset db --wait=false`,
		"scaled down":    `kubectl scale statefulset db --replicas 20`,
		"scaled to zero": `kubectl scale statefulset db --replicas 0; sleep 20; kubectl scale statefulset db --replicas 40`,
		"restarted":      `kubectl rollout restart statefulset db`,
		"renumbered":     `kubectl patch statefulset db -p '{\"spec\": {\"ordinals\": {\"start\": 5}}}'`,
		"orphaned": `kubectl get statefulset db -o json | jq 'del(.status, .metadata.uid, .metadata.resourceVersion)' >/tmp/db.json; ` +
			`kubectl delete statefulset db --cascade=orphan; kubectl create -f /tmp/db.json`,
	} {
		t.Run(name, func(t *testing.T) {
			s := largeFailureScenario(t, "", loseZoneWithStatefulSet+`, {at: 5m30s, run: "`+command+`"}`)
			run := runWithHistory(t, s)
			failure := story.DescribeLargeFailure(run)
			assert.GreaterOrEqual(t, failure.Peak.PodsMissing, 11)
			for _, row := range failure.Rows {
				at := time.Duration(row.T)
				assert.Equal(t, missingPodsInAPI(run, run.Start.Add(at)), row.PodsMissing, "at %v", at)
			}
		})
	}
}

func TestAStatefulSetThatWaitsForMinReadySecondsMayStillChangeTheCounts(t *testing.T) {
	const steps = `{at: 1s, run: "kubectl create deployment db --image nginx --replicas %d --dry-run=client -o json | ` +
		`jq '.kind = \"StatefulSet\" | del(.spec.strategy, .status) | .spec.minReadySeconds = 100' | kubectl create -f -"}, ` +
		`{at: 5s, run: kubectl cordon -l topology.kubernetes.io/zone=a}`
	run, _ := reportOf(t, largeFailureScenario(t, "", fmt.Sprintf(steps, 9)), 1)
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "minReadySeconds")
	run, _ = reportOf(t, largeFailureScenario(t, "", fmt.Sprintf(steps, 4)), 1)
	assert.Empty(t, story.DescribeLargeFailure(run).Unfinished, "the last pod is not available yet, but none is missing")
}

// runWithHistory runs a scenario and keeps every version of each object.
func runWithHistory(t *testing.T, s *scenario.Scenario) *story.RunRecord {
	t.Helper()
	var recorder *story.Recorder
	var run *story.RunRecord
	_, _, err := runner.Execute(s, runner.Options{
		OmitEvents: true,
		AtStart: func(r *runner.ScenarioRun) error {
			recorder = story.NewRecorder(r, true)
			return nil
		},
		AtEnd: func(r *runner.ScenarioRun, result *runner.Result) { run = story.NewRunRecord(r, result, recorder) },
	})
	require.NoError(t, err)
	return run
}

func TestCountsFitANarrowTerminal(t *testing.T) {
	const steps = loseZoneWithStatefulSet + `, {at: 5m, run: kubectl cordon worker-2; kubectl delete node worker-1}`
	run, _ := reportOf(t, largeFailureScenario(t, "", steps), 1)
	var text bytes.Buffer
	story.WriteText(&text, run, story.Style{Width: 80})
	_, counts, _ := strings.Cut(text.String(), "Counts over time")
	counts, _, _ = strings.Cut(counts, "Missing pods belong")
	for _, title := range story.DescribeLargeFailure(run).Table().Titles {
		assert.Contains(t, counts, title)
	}
	for line := range strings.Lines(counts) {
		assert.LessOrEqual(t, len(strings.TrimSuffix(line, "\n")), 80, line)
	}
}

// missingPodsInAPI looks up each pod that the StatefulSet db asks for at a time, and counts those that are Terminating or do not exist.
func missingPodsInAPI(run *story.RunRecord, at sim.Time) int {
	set, exists := run.History.Object(api.StatefulSets, "default", "db", at).(*appsv1.StatefulSet)
	if !exists || set.DeletionTimestamp != nil {
		return 0
	}
	missing := 0
	for i := range *set.Spec.Replicas {
		if set.Spec.Ordinals != nil {
			i += set.Spec.Ordinals.Start
		}
		if pod := run.History.Object(api.Pods, "default", fmt.Sprintf("db-%d", i), at); pod == nil || pod.GetDeletionTimestamp() != nil {
			missing++
		}
	}
	return missing
}

func TestPollingAutoscalersDoNotKeepAFailureUnfinished(t *testing.T) {
	const steps = `{at: 1s, run: "for i in $(seq 40); do kubectl create deployment idle-$i --image nginx --replicas 0; ` +
		`kubectl autoscale deployment idle-$i --max 2; done"}, {at: 3m, run: kubectl cordon -l topology.kubernetes.io/zone=a}`
	run, report := reportOf(t, largeFailureScenario(t, "kube-api-qps: 1, kube-api-burst: 1", steps), 1)
	require.True(t, slices.ContainsFunc(run.DelayLogs, func(log controlplane.DelayLog) bool {
		return strings.Contains(log.Subject, "autoscaler") && len(log.Delays) > 0 && log.Delays[len(log.Delays)-1].To > run.Start.Add(run.Duration)
	}), "the autoscaler is throttled at the end")
	assert.Empty(t, story.DescribeLargeFailure(run).Unfinished)
	assert.Contains(t, report, "horizontal-pod-autoscaler-controller waited")

	const scale = `, {at: 3m, run: "kubectl create deployment busy --image nginx; kubectl autoscale deployment busy --min 2 --max 3"}`
	run, _ = reportOf(t, largeFailureScenario(t, "kube-api-qps: 1, kube-api-burst: 1", steps+scale), 1)
	assert.Contains(t, story.DescribeLargeFailure(run).Unfinished, "the autoscaler had recently scaled a workload")
}

func TestReportOfALargeBlockedDrainNamesAPodThatBlocksIt(t *testing.T) {
	// Twelve PDBs refuse an eviction each. The first drain is given up, and all PDBs but the last are deleted later.
	const steps = `{at: 1s, run: "for i in $(seq 1 3 36); do ` +
		`kubectl run p$i --image nginx --overrides '{\"spec\": {\"nodeName\": \"worker-'$i'\"}}'; ` +
		`kubectl create pdb p$i --selector run=p$i --min-available 1; done"}, ` +
		`{at: 20s, run: "kubectl cordon -l topology.kubernetes.io/zone=a; ` +
		`kubectl drain worker-1 --force --ignore-daemonsets --timeout 2s >/dev/null 2>&1; ` +
		`for i in $(seq 4 3 36); do kubectl drain worker-$i --force --ignore-daemonsets >/dev/null 2>&1 & sleep 0.1; done"}, ` +
		`{at: 1m, run: "for i in $(seq 1 3 33); do kubectl delete pdb p$i; done"}`
	_, report := reportOf(t, largeFailureScenario(t, "", steps), 1)
	assert.Contains(t, report, "p34: eviction refused")
	assert.Contains(t, report, "and 11 more pods; 2 of the 12 have not been evicted")
	assert.Contains(t, report, "ksim why large pod/default/p34")
}

// slowlyReadyPods is the manifests section of a scenario with 30 pods that need two and a half minutes to become ready.
const slowlyReadyPods = `manifests:
  - |
    {apiVersion: apps/v1, kind: Deployment, metadata: {name: web}, spec: {replicas: 30, selector: {matchLabels: {app: web}}, template: {
      metadata: {labels: {app: web}}, spec: {containers: [{name: c, image: nginx,
        readinessProbe: {tcpSocket: {port: 80}, initialDelaySeconds: 150}}]}}}}
`

func TestCountsAreNotFinalWhileARepairHasNotTakenEffect(t *testing.T) {
	const tenWorkers = "$(for i in $(seq 10); do echo worker-$i; done)"
	backingOff := simulateYAML(t, `duration: 15m
cluster: {workers: 30, topology: external, etcd: 1}
steps: [{at: 1m, run: 'fault crash `+tenWorkers+`'}, {at: 70s, run: fault crash etcd-1}, {at: 12m, run: fault start etcd-1}]`)
	assert.Contains(t, story.DescribeLargeFailure(backingOff).Unfinished, "no controller manager had become active since the last repair")

	restarting := simulateYAML(t, "duration: 400s\ncluster: {workers: 30}\n"+slowlyReadyPods+
		`steps: [{at: 3m, run: 'fault reboot `+tenWorkers+` --for 60s'}]`)
	assert.Contains(t, story.DescribeLargeFailure(restarting).Unfinished, "10 pods were still not ready on affected nodes that were Ready")
}

func TestPodsOnAPausedMachineDoNotCountAsWorking(t *testing.T) {
	run := simulateYAML(t, `duration: 1m
cluster: {workers: 1}
steps: [{at: 1s, run: kubectl create deployment web --image nginx}, {at: 20s, run: fault crash cp-1; fault pause worker-1 --for 1h}]`)
	counts := run.IndexStates().PodCounts(slices.DeleteFunc(slices.Clone(run.Pods), (*story.PodLifecycle).IsSystemPod))
	assert.Equal(t, 1, counts[len(counts)-1].Ready)
	assert.Zero(t, counts[len(counts)-1].Serving)
}
