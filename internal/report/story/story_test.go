package story

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/internal/golden"
	"ksim/internal/report/layout"
	"ksim/internal/scenario/runner"
	"ksim/sim"
	"ksim/sim/cluster/truth"
)

// nodeFailureRun returns a hand-built run in which a worker loses power, its pods are replaced, and it comes back
// empty.
func nodeFailureRun() *RunRecord {
	web := func(name, node string) *PodLifecycle {
		return &PodLifecycle{Name: "pod/default/web-7c9d-" + name, Node: node, Owner: "replicaset/default/web-7c9d",
			Workload: "web", tolerationChanges: tolerating(corev1.TaintNodeUnreachable, new(int64(300)))}
	}
	agent := func(name, node string) *PodLifecycle {
		return &PodLifecycle{Name: "pod/default/agent-" + name, Node: node, Owner: "daemonset/default/agent",
			Workload: "agent", tolerationChanges: tolerating(corev1.TaintNodeUnreachable, nil)}
	}
	run := &RunRecord{
		Name: "node-failure", Title: "A worker dies; six minutes later its pods are replaced elsewhere",
		Level: "beginner", Seed: 1,
		Cluster: "v1.36, 3 stacked control plane nodes, 4 workers in zones a b c",
		Lesson:  "A node's death costs **two** waits, not one:\n\n1. until it is noticed\n2. until its pods are given up",
		Start:   sim.Time(time.Minute), Duration: 12 * time.Minute, Wall: 90 * time.Millisecond, Passed: true,
		Before: &Snapshot{Etcd: truth.Etcd{Leader: "cp-2"}},
		Pods: []*PodLifecycle{web("x2k9p", "worker-1"), web("aaaaa", "worker-2"), web("bbbbb", "worker-3"),
			web("ccccc", "worker-4"), {Name: "pod/default/lonely", Node: "worker-1", Workload: "lonely",
				tolerationChanges: tolerating(corev1.TaintNodeUnreachable, new(int64(300)))},
			agent("k4f2z", "worker-1"), agent("22222", "worker-2"), agent("33333", "worker-3"),
			agent("44444", "worker-4")},
		Steps: []runner.StepResult{{Name: "worker-1 loses power", Command: "fault crash worker-1", T: time.Minute},
			{Name: "it returns", Command: "fault start worker-1", T: 8 * time.Minute}},
		Expectations: []runner.ExpectationResult{
			{Name: "NotReady comes a grace period after the last heartbeat", Verdict: runner.VerdictPass, T: 110 * time.Second,
				Detail: "1:50, wanted 1:43 to 1:55"},
			{Name: "the ReplicaSet's pod is replaced", Verdict: runner.VerdictPass, T: 412 * time.Second,
				Detail: "after 5 min 50 s without it"}},
	}
	at := func(t time.Duration) sim.Time { return run.Start.Add(t) }
	for _, p := range run.Pods {
		p.CreatedAt = run.Start
		p.ScheduledAt = run.Start
		p.ReadyAt = run.Start
		p.MarkedForDeletionAt = neverHappenedTime
		p.RemovedAt = neverHappenedTime
		if name := objectBaseName(p.Name); name == "web-7c9d-x2k9p" || name == "lonely" {
			p.MarkedForDeletionAt, p.RemovedAt = at(410100*time.Millisecond), at(512*time.Second)
		}
	}
	replacement := web("q8s4n", "worker-3")
	replacement.CreatedAt, replacement.ScheduledAt = at(410120*time.Millisecond), at(410200*time.Millisecond)
	replacement.ReadyAt = at(412 * time.Second)
	replacement.MarkedForDeletionAt = neverHappenedTime
	replacement.RemovedAt = neverHappenedTime
	run.Pods = append(run.Pods, replacement)
	for _, node := range []string{"worker-1", "worker-2", "worker-3", "worker-4"} {
		run.Changes = append(run.Changes, StateChange{Time: run.Start, Kind: NodeChange, Name: node, State: NodeReady})
	}
	run.Changes = append(run.Changes, []StateChange{
		{Time: run.Start, Kind: LeaderChange, Name: "etcd", Leaders: []string{"cp-2"}},
		{Time: run.Start, Kind: LeaderChange, Name: "kube-controller-manager", Leaders: []string{"cp-1"}},
		{Time: run.Start, Kind: LeaderChange, Name: "kube-scheduler", Leaders: []string{"cp-3"}},
		{Time: at(time.Minute), Kind: PowerChange, Name: "worker-1", State: MachineDown},
		{Time: at(110 * time.Second), Kind: NodeChange, Name: "worker-1", State: NodeUnknown},
		{Time: at(8 * time.Minute), Kind: PowerChange, Name: "worker-1", State: MachineUp},
		{Time: at(511 * time.Second), Kind: NodeChange, Name: "worker-1", State: NodeReady},
	}...)
	add := func(t time.Duration, e sim.Event) sim.EventID {
		e.T, e.Seq = run.Start.Add(t), sim.EventID(len(run.Trace)+1)
		run.Trace = append(run.Trace, e)
		return e.Seq
	}
	kcm := func(e sim.Event) sim.Event {
		e.Machine, e.Component = "cp-1", "kube-controller-manager"
		return e
	}
	heartbeat := add(59300*time.Millisecond, sim.Event{Level: sim.LevelRoutine, Reason: "Updated", Machine: "worker-1",
		Component: "kubelet", Object: "lease/kube-node-lease/worker-1"})
	typed := add(time.Minute, sim.Event{Level: sim.LevelFault, Reason: "Step", Object: "step/crash", Machine: "admin",
		Name: "fault crash worker-1"})
	run.Steps[0].Event = typed
	crash := add(time.Minute, sim.Event{Level: sim.LevelFault, Reason: "MachineCrashed", Object: "machine/worker-1",
		Machine: "worker-1", Message: "worker-1 lost power", Cause: typed})
	unknown := add(110*time.Second, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "NodeNotReady", Object: "node/worker-1",
		Message: "Node worker-1 status is now: NodeNotReady", Cause: crash, Since: heartbeat,
		Wait: 50 * time.Second, Setting: "node-monitor-grace-period"}))
	add(110*time.Second, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "PodsMarkedNotReady", Object: "node/worker-1",
		Count: 3, Cause: unknown}))
	taint := add(110100*time.Millisecond, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "TaintAdded", Object: "node/worker-1",
		Name: "node.kubernetes.io/unreachable:NoExecute", Cause: unknown}))
	for _, pod := range []string{"web-7c9d-x2k9p", "lonely"} {
		evicted := add(410100*time.Millisecond, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "TaintManagerEviction",
			Object: "pod/default/" + pod, Message: "Marking for deletion Pod default/" + pod, Cause: taint, Since: taint,
			Wait: 300 * time.Second, Setting: "tolerationSeconds",
			Name: "node.kubernetes.io/unreachable"}))
		if pod != "lonely" {
			add(410120*time.Millisecond, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "SuccessfulCreate", Cause: evicted,
				Object: "replicaset/default/web-7c9d", Related: "pod/default/web-7c9d-q8s4n",
				Message: "Created pod: web-7c9d-q8s4n"}))
		}
	}
	add(410200*time.Millisecond, sim.Event{Level: sim.LevelSignificant, Reason: "Scheduled", Object: "pod/default/web-7c9d-q8s4n",
		Machine: "cp-3", Component: "kube-scheduler", Related: "node/worker-3",
		Message: "Successfully assigned default/web-7c9d-q8s4n to worker-3"})
	typed = add(480*time.Second, sim.Event{Level: sim.LevelFault, Reason: "Step", Object: "step/start", Machine: "admin",
		Name: "fault start worker-1"})
	run.Steps[1].Event = typed
	start := add(480*time.Second, sim.Event{Level: sim.LevelFault, Reason: "MachineStarted", Object: "machine/worker-1",
		Machine: "worker-1", Message: "worker-1 is powered on", Cause: typed})
	ready := add(511*time.Second, sim.Event{Level: sim.LevelSignificant, Reason: "NodeReady", Object: "node/worker-1", Cause: start,
		Machine: "worker-1", Component: "kubelet", Message: "kubelet is posting ready status"})
	add(513*time.Second, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "TaintRemoved", Object: "node/worker-1", Cause: ready,
		How: "NodeReady", Name: "node.kubernetes.io/unreachable:NoExecute"}))
	for _, pod := range []string{"web-7c9d-x2k9p", "lonely"} {
		add(512*time.Second, sim.Event{Level: sim.LevelSignificant, Reason: "PodGone", Object: "pod/default/" + pod, Cause: start,
			Machine: "worker-1", Component: "kubelet", Related: "node/worker-1"})
	}
	add(600*time.Second, kcm(sim.Event{Level: sim.LevelSignificant, Reason: "SomethingNobodyForesaw", Object: "pod/default/lonely",
		Message: "a thing happened."}))
	return run
}

// TestNodeFailureReportMatchesGolden checks the full report at several widths, with and without color.
func TestNodeFailureReportMatchesGolden(t *testing.T) {
	for name, style := range map[string]Style{"node-failure.txt": {Width: 80}, "node-failure-wide.txt": {Width: 120},
		"node-failure-narrow.txt": {Width: 44}, "node-failure-color.txt": {Width: 80, Color: true}} {
		var out bytes.Buffer
		WriteText(&out, nodeFailureRun(), style)
		golden.Assert(t, "testdata/"+name, out.String())
		if !style.Color {
			for line := range bytes.SplitSeq(out.Bytes(), []byte("\n")) {
				if !bytes.Contains(line, []byte("ksim why")) { // commands are never wrapped, so that they can be copied
					assert.LessOrEqual(t, len([]rune(string(line))), style.Width, "%s: %s", name, line)
				}
			}
		}
	}
}

// TestCausalChainEndsAtFault checks the causal chain from a pod's deletion back to the power loss, including the waits in
// between.
func TestCausalChainEndsAtFault(t *testing.T) {
	run := nodeFailureRun()
	event, _ := lastEventAbout(run, []string{"pod/default/web-7c9d-x2k9p"}, 7*time.Minute)
	require.NotNil(t, event)
	var out bytes.Buffer
	WriteCausalChain(&out, run, CausalChain(run, event.Seq, false), Style{Width: 80})
	golden.Assert(t, "testdata/why.txt", out.String())
}

// TestMatchObjectsAcceptsShortNames checks that an object can be named in full, without its namespace, by name alone,
// or by a prefix.
func TestMatchObjectsAcceptsShortNames(t *testing.T) {
	subjects := []string{"node/worker-1", "pod/default/web-1", "pod/default/web-10", "machine/worker-1"}
	assert.Equal(t, []string{"pod/default/web-1"}, matchObjects("pod/default/web-1", subjects))
	assert.Equal(t, []string{"pod/default/web-1"}, matchObjects("pod/web-1", subjects))
	assert.Equal(t, []string{"pod/default/web-1"}, matchObjects("web-1", subjects))
	assert.Equal(t, []string{"pod/default/web-1", "pod/default/web-10"}, matchObjects("pod/web", subjects))
	assert.Equal(t, []string{"node/worker-1", "machine/worker-1"}, matchObjects("worker-1", subjects))
	assert.Empty(t, matchObjects("db", subjects))
}

func TestDurationsAndNamesAreHumanReadable(t *testing.T) {
	for d, want := range map[time.Duration]string{
		3 * time.Millisecond: "3 ms", 300 * time.Millisecond: "0.3 s", 50 * time.Second: "50 s",
		50700 * time.Millisecond: "50.7 s", 300 * time.Second: "300 s", 350 * time.Second: "5 min 50 s",
		12 * time.Minute: "12 min", 125 * time.Minute: "2 h 5 min"} {
		assert.Equal(t, layout.WithNonBreakingSpaces(want), FormatDuration(d))
	}
	var nineRanges []string
	for _, stem := range "abcdefghi" {
		nineRanges = append(nineRanges, string(stem)+"1", string(stem)+"2", string(stem)+"3")
	}
	assert.Equal(t, "a1..3, b1..3, c1..3, d1..3, e1..3, f1..3, g1..3, h1..3 and 3 more", JoinNames(nineRanges))
	assert.Equal(t, "worker-1..4", JoinNames([]string{"worker-1", "worker-2", "worker-3", "worker-4"}))
	assert.Equal(t, "worker-1, worker-2 and worker-4", JoinNames([]string{"worker-1", "worker-2", "worker-4"}))
	assert.Equal(t, "8,100", formatThousands(roundDownToTwoDigits(8123)))
}

func TestWorkloadWithoutPodsReportsCreateFailure(t *testing.T) {
	missing := Workload{Kind: "deployment", Name: "web", Namespace: "default", Wanted: 2}
	lines := DescribeInitialState(&RunRecord{Duration: time.Minute, Before: &Snapshot{Workloads: []Workload{missing, {Name: "off"}}},
		Trace: []sim.Event{{Seq: 1, Reason: "FailedCreate", Object: "replicaset/default/web-7c9d",
			Message: `pods "web-" is forbidden: service account default/web not found`}}})
	assert.Equal(t, []string{"no etcd leader, no active controller manager, no active scheduler",
		`web 0/2; no pod can be created: pods "web-" is forbidden: service account default/web not found`}, lines)
}

func TestPodReadyBeforeFirstStepOmitsWaitReason(t *testing.T) {
	pod := &PodLifecycle{Name: "pod/default/web-1", Owner: "statefulset/default/web", Workload: "web", Node: "worker-1",
		InitialWaitReason: "container web is not ready", ReadyAt: sim.Time(15 * time.Second)}
	workloads := []Workload{{Kind: "statefulset", Name: "web", Namespace: "default", Wanted: 1}}
	for first, want := range map[time.Duration]string{time.Minute: "web 0/1 on worker-1, ready at 0:15",
		10 * time.Second: "web 0/1 on worker-1; 1 pod: container web is not ready"} {
		lines := DescribeInitialState(&RunRecord{Duration: time.Hour, Steps: []runner.StepResult{{T: first}},
			Before: &Snapshot{Workloads: workloads}, Pods: []*PodLifecycle{pod}})
		assert.Equal(t, want, lines[len(lines)-1])
	}
}

func TestEvictedPodThatWasReplacedBeforeTheStartIsNotCounted(t *testing.T) {
	const start = sim.Time(time.Minute)
	running := &PodLifecycle{Name: "pod/default/web-2", Owner: "replicaset/default/web-7c9d", Workload: "web", Node: "worker-1",
		MarkedForDeletionAt: neverHappenedTime}
	terminating := &PodLifecycle{Name: "pod/default/web-3", Owner: running.Owner, Workload: "web", Node: "worker-3", MarkedForDeletionAt: start}
	evicted := &PodLifecycle{Name: "pod/default/web-1", Owner: running.Owner, Workload: "web", Node: "worker-2",
		ReadyAt: neverHappenedTime, TerminatedAt: start, MarkedForDeletionAt: neverHappenedTime}
	lines := DescribeInitialState(&RunRecord{Start: start, Duration: time.Hour, Pods: []*PodLifecycle{evicted, terminating, running},
		Before: &Snapshot{Workloads: []Workload{{Kind: "deployment", Name: "web", Namespace: "default", Wanted: 1}}}})
	assert.Equal(t, "web 1/1 on worker-1", lines[len(lines)-1])
}

func TestStatefulSetPodReplacesPodWithSameName(t *testing.T) {
	life := func(name string, created, marked time.Duration) *PodLifecycle {
		return &PodLifecycle{Name: "pod/default/" + name, Owner: "statefulset/default/db",
			CreatedAt: sim.Time(created), MarkedForDeletionAt: sim.Time(marked)}
	}
	first, second := life("db-0", 0, time.Minute), life("db-1", 0, 2*time.Minute)
	replacement := life("db-1", 3*time.Minute, time.Hour)
	m := newRunIndex(&RunRecord{Pods: []*PodLifecycle{first, second, replacement}})
	assert.Same(t, second, m.predecessorByPod[replacement])
}

func TestPodsWithTheSameNameEachHaveTheirOwnPredecessor(t *testing.T) {
	life := func(name string, created, marked time.Duration) *PodLifecycle {
		return &PodLifecycle{Name: "pod/default/" + name, Owner: "replicaset/default/web-7c9d",
			CreatedAt: sim.Time(created), MarkedForDeletionAt: sim.Time(marked)}
	}
	original := life("web-a", 0, time.Minute)
	substitute := life("web-b", 2*time.Minute, 3*time.Minute)
	restored := life("web-a", 4*time.Minute, 5*time.Minute)
	restoredAgain := life("web-a", 6*time.Minute, time.Hour)

	replaced := (&RunRecord{Pods: []*PodLifecycle{original, substitute, restored, restoredAgain}}).PredecessorsByPod()

	assert.Nil(t, replaced[original])
	assert.Same(t, substitute, replaced[restored])
	assert.Same(t, restored, replaced[restoredAgain])
}

func TestVerbsAgreeWithTheirSubjects(t *testing.T) {
	assert.Equal(t, "waits for its volume", conjugateForCount(1, "waits for {its volume|their volumes}"))
	assert.Equal(t, "wait for their volumes", conjugateForCount(2, "waits for {its volume|their volumes}"))
	assert.Equal(t, "are switched on again", conjugateForCount(2, "is switched on again"))
	assert.Equal(t, "2 pods are gone", InflectForCount(2, "{1 pod is|{n} pods are} gone"))
}

// TestEtcdEventsKeepTheirOrder checks that a member that was elected and then stepped down is reported in that order.
func TestEtcdEventsKeepTheirOrder(t *testing.T) {
	event := func(reason, member, text string) *sim.Event {
		return &sim.Event{Level: sim.LevelSignificant, Reason: reason, Object: "etcdmember/" + member, Component: "etcd", Message: text}
	}
	lines := describeEtcd(newRunIndex(&RunRecord{}), &TimelineEntry{Who: "etcd", events: []*sim.Event{
		event("SteppedDown", "cp-2", "cp-2 is no longer leader"), event("BecameLeader", "cp-1", ""),
		event("SteppedDown", "cp-1", "cp-1 stepped down")}})
	var texts []string
	for _, l := range lines {
		texts = append(texts, l.Text)
	}
	assert.Equal(t, []string{"cp-2 is no longer leader", "cp-1 is elected leader", "cp-1 stepped down"}, texts)
}

// When all etcd members are stopped one after another, the last one's brief leadership is not reported.
func TestStoppedEtcdMembersShareOneLine(t *testing.T) {
	events := func(reasons ...string) []*sim.Event { // arguments alternate between reason and member
		var trace []*sim.Event
		for i := 0; i < len(reasons); i += 2 {
			trace = append(trace, &sim.Event{Level: sim.LevelSignificant, Reason: reasons[i], Object: "etcdmember/" + reasons[i+1]})
		}
		return trace
	}
	stopped := describeEtcd(newRunIndex(&RunRecord{}), &TimelineEntry{Who: "etcd", events: events("MemberStopped", "e1",
		"SteppedDown", "e2", "BecameLeader", "e3", "MemberStopped", "e2", "MemberStopped", "e3")})
	assert.Equal(t, []Line{{ToneFailure, "e1..3 have stopped"}}, stopped)
	started := describeEtcd(newRunIndex(&RunRecord{}), &TimelineEntry{Who: "etcd", events: events("BecameLeader", "e1", "MemberReady", "e1",
		"MemberReady", "e2", "MemberReady", "e3")})
	assert.Equal(t, []Line{{ToneRecovery, "e1 is elected leader"}, {ToneRecovery, "e2 and e3 are serving clients"}}, started)
}

// Members that are restored separately each win an election of their own.
func TestSeveralWinnersAreNotElectedTogether(t *testing.T) {
	lines := describeEtcd(newRunIndex(&RunRecord{}), &TimelineEntry{Who: "etcd", events: []*sim.Event{
		{Level: sim.LevelSignificant, Reason: "BecameLeader", Object: "etcdmember/e1"},
		{Level: sim.LevelSignificant, Reason: "BecameLeader", Object: "etcdmember/e3"}}})
	assert.Equal(t, []Line{{ToneRecovery, "e1 and e3 each win a separate election"}}, lines)
}

// TestProcessFaultUsesMachineAsSubject checks the subject of a process fault. A line without a subject would seem to
// belong to the line above.
func TestProcessFaultUsesMachineAsSubject(t *testing.T) {
	assert.Equal(t, "cp-2", objectNameOfEvent(nil, &sim.Event{Level: sim.LevelFault, Object: "process/cp-2/kube-scheduler"}))
	assert.Equal(t, "", objectNameOfEvent(nil, &sim.Event{Level: sim.LevelFault, Object: "network/zone-a"}), "it names all")
}

// tolerating returns the history of a pod that has always had one toleration. If seconds is nil, it has no time limit.
func tolerating(taintKey string, seconds *int64) []tolerationChange {
	return []tolerationChange{{tolerations: []corev1.Toleration{{Key: taintKey, TolerationSeconds: seconds}}}}
}
