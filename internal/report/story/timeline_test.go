package story

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim"
)

func TestPodWaitsForItsNodeOnlyIfItToleratesThatNodesTaint(t *testing.T) {
	waitOf := func(p *PodLifecycle, state State) string {
		p.Node = "worker-1"
		p.MarkedForDeletionAt = neverHappenedTime
		p.RemovedAt = neverHappenedTime
		p.StatusChanges = []PodStatusChange{{}}
		m := newRunIndex(&RunRecord{Changes: []StateChange{{Kind: NodeChange, Name: p.Node, State: state}}})
		_, what := m.podWaitReason(p, 1)
		return what
	}
	const stays = "is not evicted from worker-1, which is NotReady: the taint is tolerated forever"
	assert.Equal(t, stays, waitOf(&PodLifecycle{tolerationChanges: tolerating(corev1.TaintNodeUnreachable, nil)}, NodeUnknown))
	assert.Equal(t, stays, waitOf(&PodLifecycle{tolerationChanges: tolerating(corev1.TaintNodeNotReady, nil)}, NodeNotReady))
	assert.Empty(t, waitOf(&PodLifecycle{tolerationChanges: tolerating(corev1.TaintNodeUnreachable, nil)}, NodeNotReady))
}

func TestElectionJustAfterAHealIsListedAfterIt(t *testing.T) {
	at := time.Minute
	timeline := BuildTimeline(&RunRecord{
		Duration: 2 * at,
		Scenario: &scenario.Scenario{Steps: []scenario.Step{{At: &at}}},
		Steps:    []runner.StepResult{{T: at, Command: "fault heal", Event: 2}},
		Trace: []sim.Event{
			{Seq: 2, T: sim.Time(at), Level: sim.LevelSignificant, Reason: "Step"},
			{Seq: 3, Cause: 1, T: sim.Time(at + 50*time.Millisecond), Level: sim.LevelSignificant, Reason: "BecameLeader",
				Object: "etcdmember/cp-1"},
		},
	})
	require.Len(t, timeline, 2)
	assert.True(t, timeline[0].Act)
}

func TestATolerationThatOverflowsHasNoLimit(t *testing.T) {
	assert.Equal(t, tolerateForever, durationOfToleration(&corev1.Toleration{TolerationSeconds: new(int64(9999999999))}))
	assert.Zero(t, durationOfToleration(&corev1.Toleration{TolerationSeconds: new(int64(-1))}))
}
