package integration_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ksim/internal/report/story"
)

func TestLeaderThatCannotWorkCountsAsNoLeader(t *testing.T) {
	// With seed 1, cp-2 has the etcd leader and the active controller manager. An election takes 1 to 2 s, and a Lease lasts 15 s.
	type seconds struct{ min, max float64 }
	none, election, takeover := seconds{0, 0}, seconds{0.9, 2.5}, seconds{13, 22}
	for _, c := range []struct {
		command       string
		etcd, manager seconds
	}{
		{"fault crash cp-2", election, takeover},
		{"fault pause cp-2 --for 1h", election, takeover},
		{"fault isolate cp-2", election, takeover},
		{"fault partition cp-2 cp-1,cp-3", election, takeover},
		{"fault pause kube-controller-manager@cp-2 --for 1h", none, takeover},
		{"fault pause kube-controller-manager@cp-2 --for 5s", none, seconds{5, 5}},
		{"fault pause etcd@role/control-plane --for 60s", seconds{60, 63}, seconds{60, 80}},
		{"ssh cp-2 'iptables -A INPUT -p tcp --dport 2380 -j DROP; iptables -A OUTPUT -p tcp --dport 2380 -j DROP'", election, takeover},
		{"fault pause cp-1 --for 1h", none, none},
		{"fault partition cp-2 cp-1", none, none}, // the leader still has a quorum with cp-3
	} {
		t.Run(c.command, func(t *testing.T) {
			run := simulatedRun(t, "cluster: {topology: stacked-3}", nil, "20s "+c.command)
			for component, want := range map[string]seconds{"etcd": c.etcd, "controller manager": c.manager} {
				got := metricValue(run, component+" without a working leader")
				assert.GreaterOrEqual(t, got, want.min, component)
				assert.LessOrEqual(t, got, want.max, component)
			}
			if c.manager == takeover {
				assert.Equal(t, 1.0, metricValue(run, "controller manager failovers"))
			}
		})
	}
}

func TestVirtualIPOfAPausedOrIsolatedMachineIsUnavailable(t *testing.T) {
	for _, fault := range []string{"crash lb-1", "pause lb-1 --for 1h", "isolate lb-1"} {
		run := simulatedRun(t, "cluster: {topology: stacked-3-two-balancers}", nil, "20s fault "+fault)
		// The backup takes over after it has missed three advertisements, which come once a second.
		assert.InDelta(t, 3, metricValue(run, "virtual IP unavailable"), 1, fault)
	}
}

// metricValue returns the value of one of a run's metrics. Durations are in seconds. A run omits the metrics that are zero.
func metricValue(run *story.RunRecord, name string) float64 {
	for _, metric := range story.RunMetrics(run) {
		if metric.Name == name {
			return metric.Value
		}
	}
	return 0
}
