package scheduler

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// withNodeAffinityTo pins a pod to node by node affinity, as the DaemonSet controller does.
func withNodeAffinityTo(node string) func(*corev1.Pod) {
	return func(p *corev1.Pod) {
		p.Spec.Affinity = &corev1.Affinity{NodeAffinity: &corev1.NodeAffinity{
			RequiredDuringSchedulingIgnoredDuringExecution: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{
				{MatchFields: []corev1.NodeSelectorRequirement{{Key: metav1.ObjectNameField,
					Operator: corev1.NodeSelectorOpIn, Values: []string{node}}}}}}}}
	}
}

// The expected messages follow FitError.Error, the filters and the preemption code of each release.
func TestFailedSchedulingMessageByRelease(t *testing.T) {
	const cp = "{node-role.kubernetes.io/control-plane: }"
	big := makePod("big", 3000, withPriority(7))
	agent := makePod("agent", 3000, withNodeAffinityTo("worker-1"))
	nowhere := makePod("nowhere", 3000, withNodeSelector("nobody", "here"))
	for _, tc := range []struct {
		minor int
		pod   *corev1.Pod
		want  string
	}{
		{11, nowhere, "0/5 nodes are available: 4 Insufficient cpu, 5 node(s) didn't match node selector."},
		{16, big, "0/5 nodes are available: 1 node(s) had taints that the pod didn't tolerate, 4 Insufficient cpu."},
		{17, nowhere, "0/5 nodes are available: 1 node(s) didn't match node selector, 4 Insufficient cpu."},
		{19, big, "0/5 nodes are available: 1 node(s) had taint " + cp +
			", that the pod didn't tolerate, 4 Insufficient cpu."},
		{23, agent, "0/5 nodes are available: 1 Insufficient cpu, 1 node(s) had taint " + cp +
			", that the pod didn't tolerate, 3 node(s) didn't match Pod's node affinity/selector."},
		{25, agent, "0/5 nodes are available: 1 Insufficient cpu. preemption: 0/5 nodes are available: " +
			"5 No preemption victims found for incoming pod."},
		{26, agent, "0/5 nodes are available: 1 Insufficient cpu. preemption: 0/5 nodes are available: " +
			"5 No preemption victims found for incoming pod.."},
		{28, nowhere, "0/5 nodes are available: 1 node(s) had untolerated taint " + cp + ", 4 node(s) didn't match Pod's " +
			"node affinity/selector. preemption: 0/5 nodes are available: 5 Preemption is not helpful for scheduling.."},
		{29, nowhere, "0/5 nodes are available: 1 node(s) had untolerated taint " + cp + ", 4 node(s) didn't match Pod's " +
			"node affinity/selector. preemption: 0/5 nodes are available: 5 Preemption is not helpful for scheduling."},
		{32, agent, "0/5 nodes are available: 1 Insufficient cpu, 4 node(s) didn't satisfy plugin(s) [NodeAffinity]. " +
			"preemption: 0/5 nodes are available: 1 No preemption victims found for incoming pod, " +
			"4 Preemption is not helpful for scheduling."},
		{35, nowhere, "0/5 nodes are available: 1 node(s) had untolerated taint(s), 4 node(s) didn't match Pod's node " +
			"affinity/selector. no new claims to deallocate, preemption: 0/5 nodes are available: " +
			"5 Preemption is not helpful for scheduling."},
	} {
		w := newFixture(t, 1, tc.minor)
		w.addReferenceClusterNodes()
		for i := range 4 {
			w.putObject(makePod(fmt.Sprintf("there-%d", i), 2000, withNodeName(fmt.Sprintf("worker-%d", i+1)), withPriority(7)))
		}
		p := tc.pod.DeepCopy()
		w.putObject(p)
		w.runFor(5 * time.Second)
		assert.Equal(t, tc.want, w.scheduledMessage(p.Name), "v1.%d", tc.minor)
	}
}

func TestPreemptedMessageByRelease(t *testing.T) {
	for minor, want := range map[int]struct{ text, condition string }{ // any order: each release runs in its own simulation
		15: {"by default/high on node worker-1", ""},
		16: {"Preempted by default/high on node worker-1", ""},
		26: {"Preempted by default/high on node worker-1", "PreemptionByKubeScheduler"},
		27: {"Preempted by a pod on node worker-1", "PreemptionByScheduler"},
		29: {"Preempted by pod uid-4 on node worker-1", "PreemptionByScheduler"},
		36: {"Preempted by pod uid-4 on node worker-1", "PreemptionByScheduler"},
	} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makePod("low", 3000, withNodeName("worker-1")))
		w.runFor(time.Second)
		w.putObject(makePod("high", 3000, withPriority(100)))
		w.runFor(2 * time.Second)
		assert.Equal(t, []string{want.text}, w.eventMessages("Preempted"), "v1.%d", minor)
		reason := ""
		for _, c := range w.pod("low").Status.Conditions {
			if c.Type == corev1.DisruptionTarget {
				reason = c.Reason
			}
		}
		assert.Equal(t, want.condition, reason, "v1.%d", minor)
	}
}

// eventMessages returns the messages of the Events with the given reason.
func (f *fixture) eventMessages(reason string) (texts []string) {
	for _, obj := range f.server.List(api.Events) {
		if e := obj.(*corev1.Event); e.Reason == reason {
			texts = append(texts, e.Message)
		}
	}
	return texts
}

func TestBindingFailureMessageByRelease(t *testing.T) {
	for minor, want := range map[int]struct{ reason, message string }{ // any order: each release runs in its own simulation
		13: {"BindingRejected", "Binding rejected: no"},
		19: {"SchedulerError", "Binding rejected: no"},
		25: {"SchedulerError", `binding rejected: running Bind plugin "DefaultBinder": no`},
		26: {"SchedulerError", `running Bind plugin "DefaultBinder": no`},
	} {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.bindError = func(string) error { return errors.New("no") }
		w.putObject(makePod("web-1", 100))
		w.runFor(500 * time.Millisecond)
		assert.Equal(t, want.message, w.scheduledMessage("web-1"), "v1.%d", minor)
		assert.Equal(t, want.reason, w.pod("web-1").Status.Conditions[0].Reason, "v1.%d", minor)
	}
}

// Up to v1.13, every node status update requeues unschedulable pods, and there is no periodic flush. Later releases add
// backoff and a flush.
func TestHeartbeatsRequeuePodsUpToV113(t *testing.T) {
	attempts := func(minor int) int {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makePod("nowhere", 0, withNodeSelector("nobody", "here")))
		for i := range 5 {
			w.runFor(10 * time.Second)
			w.putObject(makeNode("worker-1", "a", func(n *corev1.Node) {
				n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue,
					LastHeartbeatTime: metav1.Unix(int64(i), 0)}}
			}))
		}
		w.runFor(5 * time.Second)
		return w.countRetries("nowhere")
	}
	assert.Equal(t, 5, attempts(13))
	assert.Equal(t, 1, attempts(14), "the condition is new once")

	quiet := newFixture(t, 1, 13)
	quiet.putObject(makeNode("worker-1", "a"))
	quiet.putObject(makePod("nowhere", 0, withNodeSelector("nobody", "here")))
	quiet.runFor(20 * time.Minute)
	assert.Zero(t, quiet.countRetries("nowhere"), "no flush")
}

// countRetries returns how many scheduling attempts of a pod failed after the first second.
func (f *fixture) countRetries(name string) (n int) {
	for _, at := range f.failureTimes(name) {
		if at > 1 {
			n++
		}
	}
	return n
}

// From v1.14 to v1.22, a pod whose binding fails is retried only if there is a cluster event, which may come during the binding.
// From v1.23 to v1.27, the failure itself is such an event. Since v1.28, none is needed.
func TestBindingErrorsAreRetriedByRelease(t *testing.T) {
	retried := func(minor int, addNodeDuringBinding bool) bool {
		w := newFixture(t, 1, minor)
		w.putObject(makeNode("worker-1", "a"))
		attempts := 0
		w.onBind = func(string) {
			if attempts++; attempts == 1 && addNodeDuringBinding {
				w.putObject(makeNode("worker-2", "a"))
			}
		}
		w.bindError = func(string) error {
			if attempts == 1 {
				return errors.New("no")
			}
			return nil
		}
		w.putObject(makePod("web-1", 100))
		w.runFor(40 * time.Second)
		return w.nodeOf("web-1") != ""
	}
	for _, minor := range []int{11, 13, 23, 25, 27, 28, 33, 36} {
		assert.True(t, retried(minor, false), "v1.%d", minor)
	}
	for _, minor := range []int{19, 22} {
		assert.False(t, retried(minor, false), "v1.%d without an event", minor)
		assert.True(t, retried(minor, true), "v1.%d with an event", minor)
	}
}

// Since v1.31, a pod rejected by spread constraints is requeued when a pod in its namespace is assigned. Before that,
// it waits for the periodic flush.
func TestAssignedPodRequeuesSpreadRejectedPodsSinceV131(t *testing.T) {
	for _, tc := range []struct {
		minor int
		woken bool
	}{{30, false}, {31, true}, {32, true}} {
		w := newFixture(t, 1, tc.minor)
		w.putObject(makeNode("worker-1", "a"))
		w.putObject(makeNode("worker-2", "b", markCordoned))
		w.putObject(makePod("there", 100, withNodeName("worker-1")))
		w.putObject(makePod("web-1", 100, func(p *corev1.Pod) {
			p.Spec.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{MaxSkew: 1,
				TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.DoNotSchedule,
				LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}
		}))
		w.runFor(15 * time.Second)
		require.Empty(t, w.nodeOf("web-1"))
		w.putObject(makePod("forced", 100, withNodeName("worker-2")))
		w.runFor(15 * time.Second)
		assert.Equal(t, tc.woken, w.nodeOf("web-1") == "worker-1", "v1.%d", tc.minor)
	}
}

// Up to v1.15, ties between nodes are broken round-robin. v1.11 first sorts them by name in descending order.
func TestTiesAreBrokenRoundRobinUpToV115(t *testing.T) {
	order := func(minor int) []string {
		w := newFixture(t, 1, minor)
		for _, name := range []string{"a", "b", "c", "d"} {
			w.putObject(makeNode(name, ""))
		}
		w.runFor(time.Second)
		for i := range 4 {
			w.putObject(makePod(fmt.Sprintf("p-%d", i), 0))
			w.runFor(time.Second)
			w.server.Remove(w.pod(fmt.Sprintf("p-%d", i)))
			w.runFor(time.Second)
		}
		return w.completedBindings
	}
	assert.Equal(t, []string{"p-0 d", "p-1 c", "p-2 b", "p-3 a"}, order(11))
	turns := order(15)
	nodes := map[string]bool{}
	for _, b := range turns {
		nodes[b[4:]] = true
	}
	assert.Len(t, nodes, 4, "%v", turns)
}
