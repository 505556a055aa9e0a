package story

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/truth"
)

// TestForecastMatchesGolden runs scenarios to the end and checks the forecast from a point in the middle. When updating
// the golden file, check that each line is true at its time.
func TestForecastMatchesGolden(t *testing.T) {
	var text strings.Builder
	for _, m := range []struct {
		scenario string
		at       time.Duration
	}{{"node-failure", 80 * time.Second}, {"quorum-loss", 80 * time.Second}, {"crashloop-budget", 140 * time.Second},
		{"wrong-image", 80 * time.Second}, {"volume-six-minutes", 80 * time.Second}, {"countdown", 70 * time.Second}} {
		source, err := scenario.Builtin(m.scenario)
		require.NoError(t, err)
		s, err := scenario.Parse(source)
		require.NoError(t, err)
		record, err := Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true})
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s at %s\n", m.scenario, scenario.FormatScenarioTime(m.at))
		for _, c := range Forecast(record, m.at) {
			assert.Greater(t, c.T, m.at)
			fmt.Fprintf(&text, "  %5s  %s", scenario.FormatScenarioTime(c.T.Truncate(time.Second)), c.What)
			if c.Setting != "" {
				fmt.Fprintf(&text, "  (%s)", strings.TrimSuffix(fmt.Sprintf("%s %s", c.Setting, c.Value), " 0s"))
			}
			fmt.Fprintln(&text)
		}
		effects, faults := Diagnose(record, record, false)
		for _, trouble := range append(effects, faults...) {
			fmt.Fprintf(&text, "  still  %s\n", trouble.TextWithReason())
		}
	}
	assertGolden(t, "next.txt", []byte(text.String()))
}

// TestDiagnoseReportsPermanentPodLoss covers failed pods without a controller, and pods that a controller never
// created.
func TestDiagnoseReportsPermanentPodLoss(t *testing.T) {
	life := func(name, owner, workload, status string, ready bool) *PodLifecycle {
		return &PodLifecycle{Name: "pod/default/" + name, Owner: owner, Workload: workload, Node: "worker-1",
			MarkedForDeletionAt: neverHappenedTime, RemovedAt: neverHappenedTime, StatusChanges: []PodStatusChange{{0, status, ready}}}
	}
	failed := life("lonely", "", "lonely", "Evicted", false)
	failed.TerminatedAt = 1
	agent := life("agent-x", "daemonset/default/agent", "agent", "Running", true)
	// this pod runs on a node whose containerd has stopped
	runs := life("log-x", "daemonset/default/log", "log", "Running", true)
	runs.Node, runs.UnreachableToleration = "worker-2", tolerateForever
	run := &RunRecord{Duration: time.Minute, Pods: []*PodLifecycle{failed, agent, runs},
		Changes: []StateChange{
			{Kind: NodeChange, Name: "worker-1", State: NodeReady},
			{Kind: NodeChange, Name: "worker-2", State: NodeNotReady},
			{Kind: APIServerChange, Name: "cp-1", State: APIServerReady}},
		Before: &Snapshot{}, After: &Snapshot{Etcd: truth.Etcd{Quorum: true, Leader: "cp-1"},
			Workloads: []Workload{{Kind: "daemonset", Name: "agent", Namespace: "default", Wanted: 2}}}}
	for _, component := range leaderElectedComponents {
		run.Changes = append(run.Changes, StateChange{Kind: LeaderChange, Name: component, Leaders: []string{"cp-1"}})
	}
	var lines []string
	effects, _ := Diagnose(run, run, false)
	for _, trouble := range effects {
		lines = append(lines, trouble.TextWithReason())
	}
	assert.Equal(t, []string{"1 of 3 pods is not ready: lonely has failed and will not be replaced",
		"agent has 1 of 2 pods", "worker-2 is NotReady"}, lines)
}

// TestForecastIgnoresBriefRecovery checks that a workload does not count as recovered if it has all its pods for only a
// moment, as during a rollout.
func TestForecastIgnoresBriefRecovery(t *testing.T) {
	at := func(seconds int) sim.Time { return sim.Time(seconds) * sim.Time(time.Second) }
	pod := &PodLifecycle{Name: "pod/default/web-1", Owner: "statefulset/default/web", Workload: "web",
		MarkedForDeletionAt: neverHappenedTime, RemovedAt: neverHappenedTime, StatusChanges: []PodStatusChange{{0, "Pending", false}, {at(10), "Running", true},
			{at(12), "Running", false}, {at(40), "Running", true}}}
	exists := &Snapshot{Workloads: []Workload{{Kind: "statefulset", Name: "web", Namespace: "default", Wanted: 1}}}
	next := Forecast(&RunRecord{Duration: time.Minute, Pods: []*PodLifecycle{pod}, Before: exists, After: exists}, 5*time.Second)
	require.Len(t, next, 1)
	assert.Equal(t, "web has its pod again", next[0].What)
	assert.Equal(t, 40*time.Second, next[0].T)
}

// TestForecastUsesEvictionWriteTime checks that an eviction is forecast for when it is written, which is later than the
// decision if etcd is slow. The trace has no scheduling event, so the forecast gives no reason for the replacement's wait.
func TestForecastUsesEvictionWriteTime(t *testing.T) {
	at := func(seconds int) sim.Time { return sim.Time(seconds) * sim.Time(time.Second) }
	pod := func(name string, created, marked sim.Time) *PodLifecycle {
		return &PodLifecycle{Name: "pod/default/" + name, Owner: "replicaset/default/web", Workload: "web",
			CreatedAt: created, ScheduledAt: created, MarkedForDeletionAt: marked, RemovedAt: neverHappenedTime, StatusChanges: []PodStatusChange{{created, "Running", true}}}
	}
	lost, waits := pod("web-1", 0, at(30)), pod("web-2", at(31), neverHappenedTime)
	waits.ScheduledAt = neverHappenedTime
	next := Forecast(&RunRecord{Duration: time.Minute, Pods: []*PodLifecycle{lost, waits}, Trace: []sim.Event{{Seq: 1, T: at(10),
		Reason: "TaintManagerEviction", Object: lost.Name, Level: sim.LevelSignificant}}}, 5*time.Second)
	require.Len(t, next, 1)
	assert.Equal(t, "web-1 is deleted; its replacement waits for a node", next[0].What)
	assert.Equal(t, 30*time.Second, next[0].T)
}

func TestForecastDoesNotBlameAProbeForAChangedImage(t *testing.T) {
	s, err := scenario.Parse(scenario.Source{Name: "image.yaml", Data: []byte(`ksim: 1
name: image
duration: 1m
cluster: {topology: single, workers: 1}
manifests:
  - "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: c, image: 'nginx:1.26'}]}}"
steps:
  - {at: 30s, run: "kubectl set image pod/web c=nginx:1.27"}
`)})
	require.NoError(t, err)
	record, err := Simulate(s, s.DefaultSeed(), runner.Options{OmitEvents: true})
	require.NoError(t, err)
	var lines []string
	for _, change := range Forecast(record, 20*time.Second) {
		lines = append(lines, change.What)
	}
	assert.Contains(t, lines, "web is restarted: its definition has changed")
}

// ksim never raises CORRUPT itself, but a real etcd client can.
func TestForecastSaysOutOfSpaceOnlyForThatAlarm(t *testing.T) {
	next := func(alarm string) string {
		e := &sim.Event{Reason: "AlarmRaised", Object: "etcdmember/cp-1", Details: sim.Details{Name: alarm}}
		wording, _ := wordingForEvent(e)
		return expandWordingPlaceholders(wording.Next, e)
	}
	assert.Equal(t, "is out of space: etcd rejects writes", next("NOSPACE"))
	assert.Equal(t, "raises the alarm CORRUPT: etcd rejects writes", next("CORRUPT"))
}
