package kubelet

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// The kubelet's rate limits default by release. The configuration file overrides the defaults, and flags override the
// file.
func TestRateLimitsComeFromReleaseFileAndFlags(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	write := func(text string) {
		require.NoError(t, b.machine.Disk().WriteFileSync("/var/lib/kubelet/config.yaml", []byte(text)))
	}
	for _, tt := range []struct {
		minor       int
		file        string
		args        []string
		api, events clientRateLimit
		failure     string
	}{
		{minor: 26, api: clientRateLimit{5, 10}, events: clientRateLimit{5, 10}},
		{minor: 27, api: clientRateLimit{50, 100}, events: clientRateLimit{50, 100}},
		{minor: 36, file: "kubeAPIQPS: 7\nkubeAPIBurst: 8\neventRecordQPS: 0\neventBurst: 9\n", api: clientRateLimit{7, 8},
			events: clientRateLimit{0, 9}},
		{minor: 36, file: "kubeAPIQPS: 7\n", args: []string{"--kube-api-qps=3", "--event-burst=4"},
			api: clientRateLimit{3, 100}, events: clientRateLimit{50, 4}},
		{minor: 36, args: []string{"--kube-api-qps=-1"}, failure: "failed to validate kubelet configuration, error: " +
			"invalid configuration: kubeAPIQPS (--kube-api-qps) -1 must not be a negative number"},
	} {
		args := tt.args
		if tt.file != "" {
			write("apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n" + tt.file)
			args = append(args, "--config=/var/lib/kubelet/config.yaml")
		}
		done := false
		b.machine.StartProcess("test", func(p *hardware.Process) {
			for range 2 { // the second call is served from the cache
				c, err := loadConfig(p, args, api.ReleaseOf(tt.minor))
				if tt.failure != "" {
					assert.EqualError(t, err, tt.failure)
					continue
				}
				require.NoError(t, err)
				assert.Equal(t, tt.api, c.apiRateLimit, "%v", tt)
				assert.Equal(t, tt.events, c.eventRateLimit, "%v", tt)
			}
			done = true
		})
		b.runFor(time.Second)
		assert.True(t, done)
	}
}

// A zero duration in the file means the default, whereas a zero flag stays zero. Only the file ties the report
// frequency to the update frequency.
func TestZeroDurationsOfTheFileAreDefaults(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	for _, tt := range []struct {
		file           string
		args           []string
		minor          int
		update, report time.Duration
	}{
		{"nodeStatusUpdateFrequency: 0s\nsyncFrequency: 0s", nil, 36, 10 * time.Second, 5 * time.Minute},
		{"nodeStatusUpdateFrequency: 4s", nil, 36, 4 * time.Second, 4 * time.Second},
		{"nodeStatusUpdateFrequency: 4s\nnodeStatusReportFrequency: 1m", nil, 36, 4 * time.Second, time.Minute},
		{"", []string{"--node-status-update-frequency=4s"}, 36, 4 * time.Second, 5 * time.Minute},
		{"", []string{"--node-status-update-frequency=0s"}, 36, 0, 5 * time.Minute},
		{"", []string{"--node-status-update-frequency=4s"}, 12, 4 * time.Second, 4 * time.Second},
	} {
		require.NoError(t, b.machine.Disk().WriteFileSync("/c.yaml", []byte(
			"apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"+tt.file)))
		b.machine.StartProcess("test", func(p *hardware.Process) {
			c, err := loadConfig(p, append(tt.args, "--config=/c.yaml"), api.ReleaseOf(tt.minor))
			require.NoError(t, err)
			assert.Equal(t, []time.Duration{tt.update, tt.report, time.Minute},
				[]time.Duration{c.statusUpdateFrequency, c.statusReportFrequency, c.syncFrequency}, "%v", tt)
		})
		b.runFor(time.Second)
	}
}

// With an update frequency of zero, the real kubelet keeps a CPU busy but posts no more statuses than usual.
func TestZeroUpdateFrequencyPostsNoExtraStatuses(t *testing.T) {
	b := newFixture(t, 1)
	b.kubeletArgs = append(b.kubeletArgs, "--node-status-update-frequency=0s")
	b.runFor(30 * time.Second)
	steps, writes := b.kernel.Steps(), len(b.server.writes)
	b.runFor(10 * time.Second)
	assert.LessOrEqual(t, len(b.server.writes)-writes, 2, "its lease")
	assert.Less(t, b.kernel.Steps()-steps, uint64(10000))
}

// Kubelets with the same arguments share one parsed configuration, even though each machine has its own copy of the
// release.
func TestConfigurationIsReadOnce(t *testing.T) {
	b := newFixture(t, 1)
	b.runFor(5 * time.Second)
	var read []config
	b.machine.StartProcess("test", func(p *hardware.Process) {
		for range 2 {
			c, err := loadConfig(p, []string{"--node-labels=a=b"}, api.ReleaseOf(36))
			require.NoError(t, err)
			read = append(read, c)
		}
	})
	b.runFor(time.Second)
	require.Len(t, read, 2)
	read[0].labels["a"] = "changed"
	assert.Equal(t, "changed", read[1].labels["a"], "the same map")
}

// Pod statuses and Events are throttled by separate rate limiters, and Lease renewals are not throttled.
func TestLeasesDoNotWaitForTheRateLimit(t *testing.T) {
	b := newFixture(t, 1)
	b.kubeletArgs = append(b.kubeletArgs, "--kube-api-qps=1", "--kube-api-burst=1", "--event-qps=1", "--event-burst=2")
	b.runFor(time.Minute)
	began := b.kernel.Now()
	for i := range 10 {
		b.putPod(testPod(fmt.Sprintf("pod-%d", i), "", ""))
	}
	b.runFor(45 * time.Second)
	times := map[*api.Resource][]sim.Time{}
	for _, w := range b.server.writes {
		if w.at > began && w.request != nil {
			times[w.request.Resource] = append(times[w.request.Resource], w.at)
		}
	}
	every := func(res *api.Resource, from int) (shortest, longest time.Duration) {
		shortest = time.Hour
		for i, at := range times[res][from:] {
			if i > 0 {
				d := at.Sub(times[res][from+i-1])
				shortest, longest = min(shortest, d), max(longest, d)
			}
		}
		return shortest, longest
	}
	shortest, _ := every(api.Pods, 0)
	assert.GreaterOrEqual(t, shortest, 1900*time.Millisecond, "a read and a write, a second each")
	shortest, longest := every(api.Events, 3)
	assert.InDelta(t, time.Second, shortest, float64(10*time.Millisecond))
	assert.InDelta(t, time.Second, longest, float64(10*time.Millisecond))
	_, longest = every(api.Leases, 0)
	assert.Len(t, times[api.Leases], 5)
	assert.LessOrEqual(t, longest, 10500*time.Millisecond)
}
