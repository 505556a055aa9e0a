package kubelet

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"

	"ksim/sim/api"
)

// restartKubeletWith restarts the kubelet with additional flags, and gives it time to settle.
func (f *fixture) restartKubeletWith(flags ...string) {
	f.kubelet.Exit(137, "fault")
	f.kubeletArgs = append(f.kubeletArgs, flags...)
	f.startKubelet()
	f.runFor(20 * time.Second)
}

func TestExistingNodeGetsOnlyDefaultLabels(t *testing.T) {
	b := newFixtureWithPod(t, 1)
	b.restartKubeletWith("--node-labels=team=a,topology.kubernetes.io/zone=b")
	assert.NotContains(t, b.node().Labels, "team")
	assert.Equal(t, "b", b.node().Labels[corev1.LabelTopologyZone])

	b.server.deleteNow(b.node(), &api.Request{})
	b.restartKubeletWith()
	assert.Equal(t, "a", b.node().Labels["team"])
}

func TestHeartbeatTimeoutFollowsStatusUpdateFrequency(t *testing.T) {
	for frequency, want := range map[string]time.Duration{"4s": 4 * time.Second, "1m": 40 * time.Second} { // any order: independent cases
		b := newFixtureWithPod(t, 1)
		since := b.kernel.Now()
		b.restartKubeletWith("--node-status-update-frequency=" + frequency)
		timeouts := map[*api.Resource]time.Duration{}
		for _, w := range b.server.writes {
			if w.at > since && w.request != nil {
				timeouts[w.request.Resource] = w.request.Timeout
			}
		}
		assert.Equal(t, want, timeouts[api.Leases])
		assert.Equal(t, want, timeouts[api.Nodes])
	}
}
