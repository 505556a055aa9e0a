package kubelet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/hardware"
)

func (f *fixture) process(name string) *hardware.Process {
	for _, p := range f.machine.Processes() {
		if p.Name == name {
			return p
		}
	}
	f.t.Fatalf("no %s", name)
	return nil
}

// readyTransitions returns the times, in seconds after since, and the messages of the changes to the Node's Ready
// condition.
func (f *fixture) readyTransitions(since sim.Time) (at []float64, messages []string) {
	last := corev1.ConditionTrue
	for _, w := range f.server.writes {
		node, ok := w.object.(*corev1.Node)
		if !ok || w.at < since {
			continue
		}
		for _, c := range node.Status.Conditions {
			if c.Type == corev1.NodeReady && c.Status != last {
				last = c.Status
				at, messages = append(at, w.at.Sub(since).Seconds()), append(messages, c.Message)
			}
		}
	}
	return at, messages
}

// The runtime counts as down 30s after its last response, which the next status update reports. It counts as up again
// once it answers one of the checks that run every 5s. Containers keep running throughout.
func TestNodeIsNotReadyHalfAMinuteAfterItsRuntimeDied(t *testing.T) {
	for seed := range uint64(8) {
		b := newFixtureWithPod(t, seed)
		died := b.kernel.Now()
		b.process("containerd").Exit(137, "fault")
		b.runFor(100 * time.Second)
		b.putPod(testPod("late", "", ""))
		b.runFor(10 * time.Second)
		b.startContainerd()
		back := b.kernel.Now()
		b.runFor(30 * time.Second)
		at, messages := b.readyTransitions(died)
		require.Len(t, at, 2)
		assert.True(t, at[0] >= 25 && at[0] <= 41, "%v", at)
		assert.Equal(t, "container runtime is down", messages[0])
		assert.LessOrEqual(t, at[1]-back.Sub(died).Seconds(), 15.5)
		assert.Empty(t, b.podHistory("a", died), "the pod did not notice")
		starts, _ := b.containerStartsAndExits("pod/default/late", back)
		require.Len(t, starts, 1)
		assert.LessOrEqual(t, starts[0], 11.5, "the sync loop looks again at most 5 s after the runtime has answered")
	}
}

// A hanging runtime also blocks Node status updates, so nothing is reported for two minutes while Lease renewals
// continue.
func TestHangingRuntimeIsReportedAfterTwoMinutes(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	runtime := b.process("containerd")
	stopped := b.kernel.Now()
	runtime.Signal(hardware.SIGSTOP)
	b.runFor(100 * time.Second)
	runtime.Signal(hardware.SIGCONT)
	b.runFor(30 * time.Second)
	at, _ := b.readyTransitions(stopped)
	assert.Empty(t, at)
	assert.GreaterOrEqual(t, len(b.leaseWriteTimes(stopped)), 12)

	stopped = b.kernel.Now()
	runtime.Signal(hardware.SIGSTOP)
	b.runFor(200 * time.Second)
	runtime.Signal(hardware.SIGCONT)
	b.runFor(30 * time.Second)
	at, messages := b.readyTransitions(stopped)
	require.Len(t, at, 2)
	assert.True(t, at[0] >= 120 && at[0] <= 131, "%v", at)
	assert.Equal(t, "container runtime is down", messages[0])
	assert.True(t, at[1] >= 200 && at[1] <= 210.5, "%v", at)
}

func TestKubeletExitsWithoutARuntime(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	b.process("containerd").Exit(137, "fault")
	b.kubelet.Exit(137, "fault")
	b.startKubelet()
	b.runFor(time.Second)
	assert.False(t, b.kubelet.Alive())
}
