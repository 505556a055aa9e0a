package story

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/cluster/truth"
)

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
	runs.Node = "worker-2"
	runs.tolerationChanges = tolerating(corev1.TaintNodeUnreachable, nil)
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

// ksim never raises CORRUPT itself, but a real etcd client can.
func TestForecastSaysOutOfSpaceOnlyForThatAlarm(t *testing.T) {
	next := func(alarm string) string {
		e := &sim.Event{Reason: "AlarmRaised", Object: "etcdmember/cp-1", Name: alarm}
		wording, _ := wordingForEvent(e)
		return expandWordingPlaceholders(wording.Next, e)
	}
	assert.Equal(t, "is out of space: etcd rejects writes", next("NOSPACE"))
	assert.Equal(t, "raises the alarm CORRUPT: etcd rejects writes", next("CORRUPT"))
}
