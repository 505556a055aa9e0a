package scenarios_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
	"ksim/internal/thorough"
)

// This test measures how long the API is unreachable after a fault on the machine that holds the virtual IP. Each
// expected window follows from the settings, plus up to one second for the probe. etcd runs on separate machines, so
// that no etcd election interferes.
func TestVirtualIPFailoverTimeFollowsSettings(t *testing.T) {
	const (
		short   = "{kind: kube-vip, lease: {duration: 5s, renewDeadline: 3s, retryPeriod: 1s}}"
		crash   = "fault crash $it"
		hang    = "fault pause haproxy@$it --for 1m"
		stopAPI = "ssh $it mv /etc/kubernetes/manifests/kube-apiserver.yaml /root"
	)
	for _, c := range []struct {
		name, balancer, fault string
		least, most           float64 // the expected range of the outage, in seconds
	}{
		// The last renewal was up to one retryPeriod ago. A standby polls every 1 to 2.2 retryPeriods: once to see that
		// renewal, and once more after the Lease has expired. It announces the address within another 3s.
		{"kube-vip loses power", "{kind: kube-vip}", crash, 15 - 2, 15 + 2*4.4 + 3},
		{"kube-vip loses its API server", "{kind: kube-vip}", stopAPI, 15 - 2, 15 + 2*4.4 + 3},
		{"kube-vip with a short Lease", short, crash, 5 - 1, 5 + 2*2.2 + 3},
		{"kube-vip releases the Lease", "{kind: kube-vip}",
			"ssh $it mv /etc/kubernetes/manifests/kube-vip.yaml /root", 0, 4.4 + 3},
		// The last VRRP advertisement was up to a second ago, and a backup waits 3.6s.
		{"keepalived loses power", "{kind: keepalived, on: machines}", crash, 2.6, 3.6},
		// The check script must fail ten times, 3s apart. The first run starts within 3s, and the last one takes 2s.
		{"haproxy hangs", "{kind: keepalived}", hang, 27 + 2 + 2.6, 30 + 2 + 3.6},
		{"haproxy is stopped", "{kind: keepalived, on: machines}", "ssh $it systemctl stop haproxy", 27 + 2.6, 30 + 3.6},
		{"a script without a weight", "{kind: keepalived, nopreempt: true, script: {fall: 2, weight: 0}}", hang,
			3 + 2 + 0.6, 6 + 2 + 0.6},
		{"no script", "{kind: haproxy, on: control-planes}", "fault pause haproxy@$it --for 40s", 39, 40},
	} {
		t.Run(c.name, func(t *testing.T) {
			thorough.SkipUnlessSampled(3, t)
			t.Parallel()
			seeds := 1
			if thorough.FullSuiteEnabled() {
				seeds = 5
			}
			for seed := range seeds {
				_, result, err := runner.Execute(parseScenario(t, "moves", fmt.Sprintf(`ksim: 1
name: moves
seed: %d
duration: 70s
cluster: {topology: external, controlPlanes: 3, etcd: 1, workers: 1, loadBalancer: %s}
traffic: [{name: users, api: read, every: 200ms, timeout: 500ms}]
steps: [{at: 15s, run: "it=$(ssh lb hostname); %s"}]
expect: [{name: the API is back, finally: 'traffic["users"].up'}]
`, seed+1, c.balancer, c.fault)), runner.Options{})
				require.NoError(t, err)
				require.Equal(t, runner.VerdictPass, result.Verdict, "seed %d: %+v", seed+1, result.Expectations)
				outage := result.Traffic[0].LongestOutage.Seconds()
				t.Logf("seed %d: %.1f s", seed+1, outage)
				require.True(t, outage >= c.least-0.2 && outage <= c.most+1, "seed %d: %.1f s", seed+1, outage)
			}
		})
	}
}
