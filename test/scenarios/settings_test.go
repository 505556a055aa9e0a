package scenarios_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
)

func parseSettings(set string) []scenario.Param {
	var changes []scenario.Param
	for setting := range strings.FieldsSeq(set) {
		name, value, _ := strings.Cut(setting, "=")
		changes = append(changes, scenario.Param{Name: name, Value: value})
	}
	return changes
}

// parseWithSettings parses a scenario with the given cluster section. set holds space-separated NAME=VALUE pairs.
func parseWithSettings(cluster, set string) (*scenario.Scenario, error) {
	file := scenario.Source{Name: "x.yaml", Data: []byte("{ksim: 1, name: x, cluster: " + cluster + "}")}
	return scenario.Parse(file, parseSettings(set)...)
}

func parseScenarioWithOverrides(t *testing.T, name, set string) *scenario.Scenario {
	t.Helper()
	file, err := scenario.Builtin(name)
	require.NoError(t, err)
	file.OverrideMode = scenario.OverrideDropExpectations
	s, err := scenario.Parse(file, parseSettings(set)...)
	require.NoError(t, err)
	return s
}

func TestSettingsBecomeFlags(t *testing.T) {
	both := func(flags string) string { return "kube-controller-manager " + flags + "; kube-scheduler " + flags }
	for set, want := range map[string]string{
		"node-monitor-grace-period=20s":   "kube-controller-manager node-monitor-grace-period=20s",
		"--node-monitor-grace-period=20s": "kube-controller-manager node-monitor-grace-period=20s",
		"tolerationSeconds=1m":            "kube-apiserver default-unreachable-toleration-seconds=60 default-not-ready-toleration-seconds=60",
		"leaseDurationSeconds=30":         both("leader-elect-lease-duration=30s"),
		"leader-elect-lease-duration=9s":  both("leader-elect-lease-duration=9s leader-elect-renew-deadline=6s"),
		"leader-elect-lease-duration=3s":  both("leader-elect-lease-duration=3s leader-elect-renew-deadline=2s leader-elect-retry-period=400ms"),
		"renewDeadline=20s":               both("leader-elect-renew-deadline=20s leader-elect-lease-duration=30s"),
		"leader-elect-retry-period=10s":   both("leader-elect-retry-period=10s leader-elect-renew-deadline=50s leader-elect-lease-duration=1m15s"),
		"election-timeout=2s":             "etcd election-timeout=2000",
		"election-timeout=300":            "etcd election-timeout=300 heartbeat-interval=30",
		"heartbeat-interval=6s":           "etcd heartbeat-interval=6000 election-timeout=50000",
		"heartbeat-interval=10s":          "etcd heartbeat-interval=10000 election-timeout=50000",
		"election-timeout=5":              "etcd election-timeout=5 heartbeat-interval=1",
		"heartbeat-interval=500ms":        "etcd heartbeat-interval=500 election-timeout=5000",
	} {
		s, err := parseWithSettings("{}", set)
		require.NoError(t, err, set)
		var got []string
		for _, component := range scenario.ComponentsWithSettableFlags() {
			text := component
			for _, flag := range s.Spec.Flags[component] {
				text += " " + flag.Name + "=" + flag.Value
			}
			if text != component {
				got = append(got, text)
			}
		}
		assert.Equal(t, want, strings.Join(got, "; "), set)
		assert.Empty(t, s.Warnings, set)
	}
}

func TestTheRenewDeadlineIsFittedBetweenAGivenLeaseAndRetryPeriod(t *testing.T) {
	for lease, want := range map[string]string{"15s": "12.9s", "20s": "13.3s"} {
		s, err := parseWithSettings("{}", "leader-elect-retry-period=9s leader-elect-lease-duration="+lease)
		require.NoError(t, err)
		assert.Equal(t, want, s.Spec.FlagValue("kube-scheduler", "leader-elect-renew-deadline"))
		remarks := strings.Join(s.Remarks, "\n")
		assert.Contains(t, remarks, "becomes "+want)
		assert.Equal(t, 1, strings.Count(remarks, "becomes"), remarks)
	}
}

func TestTheTopologyFollowsTheNumberOfMachines(t *testing.T) {
	for _, c := range []struct{ cluster, set, want string }{
		{"{topology: single, controlPlanes: 1}", "controlPlanes=3", "stacked 3+0 balancer"},
		{"{topology: single, controlPlanes: 1}", "topology=stacked", "stacked 3+0 balancer"},
		{"{topology: single}", "etcd=3", "external 1+3"},
		{"{topology: stacked, controlPlanes: 3}", "controlPlanes=1", "single 1+0"},
		{"{topology: stacked, controlPlanes: 3}", "etcd=5", "external 3+5 balancer"},
		{"{topology: external, controlPlanes: 2, etcd: 3}", "topology=stacked", "stacked 2+0 balancer"},
		{"{topology: stacked-3}", "controlPlanes=5", "stacked 5+0 balancer"},
	} {
		s, err := parseWithSettings(c.cluster, c.set)
		require.NoError(t, err, c)
		planes := len(s.Spec.ControlPlanes())
		got := fmt.Sprintf("%s %d+%d", s.Spec.Topology(), planes, len(s.Spec.Servers)-planes-len(s.Spec.Workers()))
		if s.Spec.LoadBalancer != nil {
			got += " balancer"
		}
		assert.Equal(t, c.want, got, c)
	}
}

func TestInvalidSettingsAreRejectedWithAReason(t *testing.T) {
	for set, reason := range map[string]string{
		"masters=5":                     `(did you mean "controlPlanes"?)`,
		"version=v1.30":                 `(did you mean "kubernetes"?)`,
		"eviction-timeout=1m":           `(did you mean "pod-eviction-timeout"?)`,
		"secure-port=1":                 "specify one, as in --set flags.kube-apiserver.secure-port=1",
		"tolerationSeconds=soon":        "want a number of seconds",
		"tolerationSeconds=1500ms":      "want whole seconds",
		"seed=5":                        "--seed",
		"node-monitor-grace-period=-5s": "want a non-negative duration",
		"leaseDurationSeconds=30 leader-elect-lease-duration=8s": "both change leader-elect-lease-duration",
		"fall=2":                                   "the cluster has none",
		"controlPlanes=3 advert_int=2":             "only for two load balancers that share an address",
		"topology=single controlPlanes=3":          "topology single has 1",
		"maxWaitForUnmountDuration=1m":             "a constant in kube-controller-manager",
		"insecure-port=8080":                       "which v1.24 removed; it was replaced by secure-port",
		"kubernetes=v1.12 livez-grace-period=1s":   "which was added in v1.16",
		"leaseDurationSeconds=5 renewDeadline=10s": "leaseDuration must be greater than renewDeadline",
		"heartbeat-interval=10001":                 "want at most 10000 ms",
		"election-timeout=4":                       "want at least 5 ms",
		"etcd.heartbeat-interval=500":              "as in --set heartbeat-interval=500",
		"kubelet.--max-pods=20":                    "as in --set max-pods=20",
		"cluster.workers=5":                        "as in --set workers=5",
		"kube-scheduler.kube-api-qps=5":            "as in --set flags.kube-scheduler.kube-api-qps=5",
		"etcd.hearbeat-interval=500":               `(did you mean "heartbeat-interval"?)`,
		"kubelet.feature-gates=A=true":             "as in --set flags.kubelet.feature-gates=A=true",
		"etcd.count=5":                             "use --set etcd=NUMBER",
		"workers.count=5":                          "workers can only be set as a whole",
		"zones.0=a":                                "zones can only be set as a whole",
	} {
		_, err := parseWithSettings("{}", set)
		assert.ErrorContains(t, err, reason, set)
	}
}

func TestOnlyIneffectiveEvictionSettingsWarn(t *testing.T) {
	const withoutTaints = "flags.kube-controller-manager.feature-gates=TaintBasedEvictions=false"
	for set, warns := range map[string]bool{
		"kubernetes=v1.12 pod-eviction-timeout=1m":                            false,
		"kubernetes=v1.12 tolerationSeconds=60":                               true,
		"kubernetes=v1.13 pod-eviction-timeout=1m":                            true,
		"kubernetes=v1.13 tolerationSeconds=60":                               false,
		"kubernetes=v1.26 pod-eviction-timeout=1m enable-taint-manager=false": false,
		"kubernetes=v1.16 pod-eviction-timeout=1m " + withoutTaints:           false,
	} {
		s, err := parseWithSettings("{}", set)
		require.NoError(t, err, set)
		assert.Equal(t, warns, len(s.Warnings) > 0, "%s: %v", set, s.Warnings)
	}
}

func TestSettingsOfOtherProgramsReachTheirFiles(t *testing.T) {
	for _, c := range []struct{ balancer, set, machine, file, want string }{
		{"{count: 2}", "advert_int=3", "lb-2", "/etc/keepalived/keepalived.conf", "advert_int 3"},
		{"{count: 2}", "priority=50", "lb-2", "/etc/keepalived/keepalived.conf", "priority 40"},
		{"{kind: keepalived}", "fall=4", "cp-1", "/etc/keepalived/keepalived.conf", "fall 4"},
		{"{kind: keepalived}", "fall=4", "cp-1", "/etc/haproxy/haproxy.cfg", "fall 4"},
		{"{kind: per-node}", "fail_timeout=30", "worker-1", "/etc/nginx/nginx.conf", "fail_timeout=30s"},
		{"true", "StartLimitBurst=2", "lb-1", "/etc/systemd/system/haproxy.service", "StartLimitBurst=2"},
	} {
		s, err := parseWithSettings("{controlPlanes: 3, loadBalancer: "+c.balancer+"}", c.set)
		require.NoError(t, err, c)
		run, err := runner.NewRun(s, runner.Options{})
		require.NoError(t, err, c)
		text, err := run.Cluster.Machine(c.machine).Disk().ReadFile(c.file)
		run.Kernel.Close()
		require.NoError(t, err, c)
		assert.Contains(t, string(text), c.want)
	}
}

func TestLeaseDurationSettingAppliesToKubeVIP(t *testing.T) {
	s := parseScenarioWithOverrides(t, "kube-vip", "leaseDurationSeconds=5")
	want := spec.KubeVIPLeaseTiming{Duration: 5 * time.Second, RenewDeadline: 3 * time.Second, RetryPeriod: 2 * time.Second}
	assert.Equal(t, want, s.Spec.LoadBalancer.Lease)
}

func TestAVariantRunsItsStepsInTheOrderOfTheirTimes(t *testing.T) {
	s := parseScenarioWithOverrides(t, "quorum-loss", "outage=30s")
	assert.Equal(t, "fault start cp-2 cp-3", s.Steps[1].Run)
}

func TestVariantDropsFlagsMissingFromItsRelease(t *testing.T) {
	s := parseScenarioWithOverrides(t, "the-old-timeout", "kubernetes=v1.36")
	assert.Empty(t, s.Spec.Flags["kube-controller-manager"])
	require.Len(t, s.Remarks, 1)
	assert.Contains(t, s.Remarks[0], "--pod-eviction-timeout is left out")
}
