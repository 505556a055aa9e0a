package story

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
	"ksim/sim"
)

// newFaultRun returns a run with a partition, an isolated zone and a zone state change.
func newFaultRun() *RunRecord {
	run := &RunRecord{Name: "acts", Source: "acts", Seed: 1, Duration: 3 * time.Minute, Passed: true,
		Steps: []runner.StepResult{{Name: "cut", Command: "fault partition worker-1,worker-2 cp-1", T: time.Minute},
			{Name: "get", Command: "kubectl get nodes",
				TerminalOutput: []string{"NAME     STATUS\nworker-1 Ready\n"}, T: 90 * time.Second},
			{Name: "zone", Command: "fault isolate zone/a", T: 2 * time.Minute}}}
	add := func(t time.Duration, e sim.Event) {
		e.T, e.Seq = sim.Time(t), sim.EventID(len(run.Trace)+1)
		run.Trace = append(run.Trace, e)
	}
	add(0, sim.Event{Level: sim.LevelSignificant, Reason: "Ready", Object: "scenario/acts", Message: "the cluster is ready"})
	cut := func(t time.Duration, message string, machines ...string) {
		add(t, sim.Event{Level: sim.LevelFault, Reason: "Step"})
		step := sim.EventID(len(run.Trace))
		for _, m := range machines {
			add(t, sim.Event{Level: sim.LevelFault, Reason: "Cut", Object: "machine/" + m, Machine: m, Message: message, Cause: step})
		}
	}
	cut(time.Minute, "worker-1, worker-2 and cp-1 cannot reach each other", "worker-1", "worker-2", "cp-1")
	cut(2*time.Minute, "zone a is cut off", "worker-3", "worker-4")
	add(150*time.Second, sim.Event{Level: sim.LevelSignificant, Reason: "ZoneStateChanged", Machine: "cp-1", Cause: 2,
		Component: "kube-controller-manager", Object: "controller/node-lifecycle-controller",
		Message: "zone a is in FullDisruption"})
	run.Steps[0].Event, run.Steps[2].Event = 2, 6
	return run
}

func TestFaultIsReportedOnceUnlessCommandNamesIt(t *testing.T) {
	var text bytes.Buffer
	WriteText(&text, newFaultRun(), Style{Width: 80})
	assert.NotContains(t, text.String(), "cannot reach", "the command says it already")
	assert.Equal(t, 1, bytes.Count(text.Bytes(), []byte("zone a is cut off")), text.String())
	assert.Contains(t, text.String(), "  NAME     STATUS\n", "a table keeps its columns")
	assert.Contains(t, text.String(), "2:30  nodes     zone a is in FullDisruption")
}

func TestWhyHintPicksEventWithCause(t *testing.T) {
	hints := FollowUpHints(newFaultRun())
	require.Len(t, hints, 1)
	assert.Equal(t, "ksim why acts controller/node-lifecycle-controller", hints[0].Command)
}

func TestTimeoutEvictionDoesNotMentionTaint(t *testing.T) {
	run := newFaultRun()
	run.Trace = append(run.Trace, sim.Event{Seq: sim.EventID(len(run.Trace) + 1), T: sim.Time(170 * time.Second),
		Level: sim.LevelSignificant, Reason: "NodeControllerEviction", Object: "pod/default/p", Related: "node/worker-1", Cause: 2,
		Since: 1, Wait: 5 * time.Minute, Setting: "pod-eviction-timeout", Component: "kube-controller-manager"})
	var text bytes.Buffer
	WriteText(&text, run, Style{Width: 120})
	assert.Contains(t, text.String(), "the controller manager had seen no heartbeat for 300 s (pod-eviction-timeout)")
	assert.NotContains(t, text.String(), "tolerated")
}

func TestFaultIsAttributedToItsOwnStep(t *testing.T) {
	run := &RunRecord{Name: "acts", Seed: 1, Duration: time.Minute, Passed: true, Steps: []runner.StepResult{
		{Name: "crash", Command: "fault crash role/worker", T: time.Second, Event: 1},
		{Name: "look", Command: "kubectl get nodes", T: time.Second, Event: 3}}}
	for i, e := range []sim.Event{
		{Reason: "Step", Object: "step/crash"},
		{Reason: "MachineCrashed", Object: "machine/worker-1", Message: "worker-1 loses power", Cause: 1},
		{Reason: "Step", Object: "step/look"},
	} {
		e.Seq = sim.EventID(i + 1)
		e.T = sim.Time(time.Second)
		e.Level = sim.LevelFault
		run.Trace = append(run.Trace, e)
	}
	scenes := BuildTimeline(run)
	require.Len(t, scenes, 2)
	assert.Equal(t, []Line{{ToneAction, "worker-1 loses power"}}, scenes[0].Lines)
	assert.Empty(t, scenes[1].Lines)
}

// If a script sleeps between faults, each fault is reported at its own time.
func TestDelayedFaultGetsOwnEntry(t *testing.T) {
	run := &RunRecord{Name: "acts", Seed: 1, Duration: 3 * time.Minute, Passed: true, Steps: []runner.StepResult{
		{Name: "power cuts", Command: "fault crash zone/a; sleep 1m; fault crash zone/b; sleep 1m", T: time.Second,
			Event: 1}}}
	for i, e := range []sim.Event{
		{Reason: "Step", Object: "step/power cuts"},
		{Reason: "Command", Object: "command/fault", Message: "fault crash zone/a", Cause: 1},
		{Reason: "MachineCrashed", Object: "machine/cp-1", Message: "cp-1 loses power", Cause: 2},
		{Reason: "Command", Object: "command/fault", Message: "fault crash zone/b", Cause: 1, T: sim.Time(time.Minute)},
		{Reason: "MachineCrashed", Object: "machine/cp-2", Message: "cp-2 loses power", Cause: 4, T: sim.Time(time.Minute)},
		{Reason: "MachineCrashed", Object: "machine/cp-3", Message: "cp-3 loses power", Cause: 4, T: sim.Time(time.Minute)},
		{Reason: "Command", Object: "command/sleep", Message: "sleep 1m", Cause: 1, T: sim.Time(time.Minute)},
	} {
		e.Seq = sim.EventID(i + 1)
		e.T = e.T + sim.Time(time.Second)
		e.Level = sim.LevelFault
		run.Trace = append(run.Trace, e)
	}
	var text bytes.Buffer
	WriteText(&text, run, Style{Width: 100})
	assert.Contains(t, text.String(), "cp-1 loses power\n")
	assert.Contains(t, text.String(), "▶ 1:01  fault crash zone/b\n        cp-2 and cp-3 lose power\n")
	assert.NotContains(t, text.String(), "▶ 1:01  sleep")
}

func TestSimilarNodeEventsAreCollapsed(t *testing.T) {
	run := &RunRecord{Name: "zone", Seed: 1, Duration: 3 * time.Minute, Passed: true,
		Steps: []runner.StepResult{{Name: "crash", Command: "fault crash zone/a", T: time.Second, Event: 1}}}
	add := func(at time.Duration, e sim.Event) {
		e.Seq, e.T = sim.EventID(len(run.Trace)+1), sim.Time(at)
		run.Trace = append(run.Trace, e)
	}
	add(time.Second, sim.Event{Level: sim.LevelFault, Reason: "Step", Object: "step/crash"})
	const nodes = 12
	for i := range nodes {
		name := fmt.Sprintf("worker-%d", i+1)
		add(time.Second, sim.Event{Level: sim.LevelFault, Reason: "MachineCrashed", Object: "machine/" + name,
			Message: name + " loses power", Cause: 1})
	}
	for i := range nodes {
		add(time.Duration(60+i)*time.Second, sim.Event{Level: sim.LevelSignificant, Reason: "NodeNotReady",
			Object: fmt.Sprintf("node/worker-%d", i+1), Message: "NotReady", Cause: sim.EventID(i + 2)})
	}
	for i := range nodes {
		add(time.Duration(100+i)*time.Second, sim.Event{Level: sim.LevelSignificant, Reason: "NodeReady",
			Object: fmt.Sprintf("node/worker-%d", i+1)})
	}
	var text bytes.Buffer
	WriteText(&text, run, Style{Width: 100})
	assert.Contains(t, text.String(), "worker-1..12 lose power\n")
	assert.Contains(t, text.String(), "1:00  12 nodes  NotReady", "at about the same time")
	assert.Contains(t, text.String(), "1:40  12 nodes  Ready\n")
	assert.Contains(t, text.String(), "the last at 1:51\n")
	assert.NotContains(t, text.String(), "worker-7")
}

// A step that waited for a condition starts at the same instant as the condition's event, and its time is rounded.
func TestStepIsListedAfterItsTrigger(t *testing.T) {
	for _, rest := range []time.Duration{100, 900} { // nanosecond offsets that round down and up
		at := time.Minute + rest
		run := &RunRecord{Name: "when", Duration: 2 * time.Minute, Passed: true,
			Steps: []runner.StepResult{{Name: "scale", Command: "kubectl scale", T: at.Round(time.Microsecond), Event: 2}},
			Trace: []sim.Event{
				{Seq: 1, T: sim.Time(at), Level: sim.LevelSignificant, Reason: "LeaderElection", Object: "lease/kube-system/kube-scheduler",
					Message: "cp-1 became leader"},
				{Seq: 2, T: sim.Time(at), Cause: 1, Level: sim.LevelFault, Reason: "Step", Object: "step/scale"},
				{Seq: 3, T: sim.Time(at), Cause: 2, Level: sim.LevelSignificant, Reason: "ScalingReplicaSet", Object: "deployment/default/web",
					Related: "replicaset/default/web-7c9d", Total: 1, Count: 3}}}
		var got []string
		for _, s := range BuildTimeline(run) {
			if s.Act {
				got = append(got, s.Step.Command)
				continue
			}
			got = append(got, s.Lines[0].Text)
		}
		assert.Equal(t, []string{"cp-1 became leader", "kubectl scale", "ReplicaSet web-7c9d scales from 1 to 3 pods"}, got)
	}
}

func TestLateSchedulingIsReportedWhenItHappens(t *testing.T) {
	at := func(s int) sim.Time { return sim.Time(time.Duration(s) * time.Second) }
	pod := &PodLifecycle{Name: "pod/default/web-7c9d-new", Owner: "replicaset/default/web-7c9d",
		Workload: "web", Node: "worker-1", CreatedAt: at(60), ScheduledAt: at(500), ReadyAt: at(501), MarkedForDeletionAt: neverHappenedTime, RemovedAt: neverHappenedTime}
	run := &RunRecord{Duration: 10 * time.Minute, Pods: []*PodLifecycle{pod}}
	add := func(s int, reason, object, related, message string) {
		run.Trace = append(run.Trace, sim.Event{T: at(s), Seq: sim.EventID(len(run.Trace) + 1), Level: sim.LevelSignificant,
			Reason: reason, Object: object, Related: related, Message: message})
	}
	add(60, "SuccessfulCreate", pod.Owner, pod.Name, "")
	full := "0/3 nodes are available: 3 Insufficient cpu."
	add(60, "FailedScheduling", pod.Name, "", full)
	add(500, "FailedScheduling", pod.Name, "", full)
	add(500, "Scheduled", pod.Name, "node/worker-1", "")
	var got []string
	var tones []TextTone
	for _, s := range BuildTimeline(run) {
		for _, line := range s.Lines {
			got, tones = append(got, FormatClock(s.T)+" "+line.Text), append(tones, line.Tone)
		}
	}
	assert.Equal(t, []TextTone{ToneFailure, TonePlain}, tones)
	assert.Equal(t, []string{"1:00 web-7c9d-new is created and is Pending: 0/3 nodes are available: 3 Insufficient cpu",
		"8:20 web-7c9d-new: assigned to worker-1"}, got)
}

// kubeadm runs a health check Job before an upgrade. The timeline mentions that Job only if it fails.
func TestUpgradeHealthCheckIsReportedOnlyOnFailure(t *testing.T) {
	const job, pod = "job/kube-system/upgrade-health-check-17", "pod/kube-system/upgrade-health-check-17-abcde"
	run := &RunRecord{Name: "upgrade", Duration: time.Minute, Passed: true, Trace: []sim.Event{
		{Seq: 1, T: 1, Cause: 9, Level: sim.LevelSignificant, Reason: "SuccessfulCreate", Object: job, Related: pod},
		{Seq: 2, T: 2, Cause: 9, Level: sim.LevelSignificant, Reason: "Completed", Object: job, Message: "Job completed"}}}
	assert.Empty(t, BuildTimeline(run))
	assert.Empty(t, FollowUpHints(run))

	run.Trace = append(run.Trace, sim.Event{Seq: 3, T: 3, Level: sim.LevelSignificant, Reason: "FailedScheduling", Object: pod,
		Message: "0/1 nodes are available"})
	assert.Len(t, BuildTimeline(run), 1)
}

// An etcd member's restart during a kubeadm upgrade is not reported, but a later unexpected stop is.
func TestUpgradeIsSummarizedInOneSentence(t *testing.T) {
	run := &RunRecord{Duration: 10 * time.Minute}
	add := func(s int, e sim.Event) {
		e.T, e.Seq = sim.Time(time.Duration(s)*time.Second), sim.EventID(len(run.Trace)+1)
		e.Level, e.Machine = sim.LevelSignificant, "cp-1"
		run.Trace = append(run.Trace, e)
	}
	replaces := func(s int, part string) {
		add(s, sim.Event{Reason: "Upgrading", Object: "pod/kube-system/" + part + "-cp-1",
			Name: part})
	}
	replaces(60, "etcd")
	add(67, sim.Event{Reason: "MemberStopped", Object: "etcdmember/cp-1"})
	add(100, sim.Event{Reason: "BecameLeader", Object: "etcdmember/cp-1"})
	replaces(110, "kube-apiserver")
	replaces(130, "kube-scheduler")
	add(400, sim.Event{Reason: "MemberStopped", Object: "etcdmember/cp-1"})
	var got []string
	for _, s := range BuildTimeline(run) {
		for _, line := range s.Lines {
			got = append(got, FormatClock(s.T)+" "+s.Who+" "+line.Text)
		}
	}
	assert.Equal(t, []string{"1:00 cp-1 kubeadm upgrades its etcd, then its API server (1:50) and scheduler (2:10)",
		"6:40 etcd cp-1 has stopped"}, got)
}

// A kubelet replaces the mirror pods of its static pods when it returns. Nothing stops then.
func TestMirrorPodIsNotStoppedWhenItsNodeReturns(t *testing.T) {
	run := nodeFailureRun()
	run.Changes = slices.DeleteFunc(run.Changes, func(c StateChange) bool { return c.Kind == PowerChange })
	for _, p := range run.Pods[:2] {
		p.Node = "worker-1"
		p.Running = true
		p.RemovedAt = run.Start.Add(5 * time.Minute)
	}
	run.Pods[1].Owner = "node/worker-1"
	assert.Equal(t, []string{"web-7c9d-x2k9p"}, newRunIndex(run).orphanedPods("worker-1", run.Start.Add(511*time.Second)))
}

// The pods of a lost node outlast their tolerationSeconds if another controller manager takes over.
func TestEvictionSaysThatANewLeaderRestartedTheTimer(t *testing.T) {
	run := nodeFailureRun()
	run.Changes = append(run.Changes, StateChange{Time: run.Start.Add(110500 * time.Millisecond), Kind: LeaderChange,
		Name: "kube-controller-manager"})
	run.Changes = append(run.Changes, StateChange{Time: run.Start.Add(111 * time.Second), Kind: LeaderChange,
		Name: "kube-controller-manager", Leaders: []string{"cp-1"}})
	assert.Subset(t, timelineText(run), []string{
		"6:50 the controller manager on cp-1 took over at 1:51 and restarted the timer",
		"6:50 they then tolerated the taint for 300 s (tolerationSeconds)",
	})
}
