package judge_test

import (
	"cmp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// simulateYAML runs a scenario, given without its version and name, with seed 1.
func simulateYAML(t *testing.T, yaml string) *story.RunRecord {
	t.Helper()
	j, err := newFactChecker("ksim: 1\nname: test\n"+yaml, 1)
	require.NoError(t, err)
	run, err := story.Simulate(j.scenario, 1, runner.Options{})
	require.NoError(t, err)
	return run
}

// unwrappedReport returns the text report of a run, with one line for each statement.
func unwrappedReport(run *story.RunRecord) string {
	var text strings.Builder
	story.WriteText(&text, run, story.Style{Width: 1000})
	return text.String()
}

func TestTimelineShowsWhoRestartsAKilledProcess(t *testing.T) {
	report := unwrappedReport(simulateYAML(t, `duration: 30s
cluster: {workers: 10}
steps:
  - {at: 1s, run: fault kill kubelet@role/worker}
  - {at: 20s, run: fault kill kube-scheduler@cp-1}`))
	assert.Regexp(t, `0:11 +10 machines +systemd restarts kubelet \(RestartSec: 10 s\)\n`, report)
	assert.Regexp(t, `0:2\d +cp-1 +its scheduler is restarted by the kubelet`, report)
}

func TestReportWarnsIfARunOfTheDefaultLengthEndsEarly(t *testing.T) {
	const losePod = "kubectl run web --image nginx; sleep 9; fault crash worker-1"
	const (
		longGracePeriod = "flags: {kube-controller-manager: {node-monitor-grace-period: 3m}}"
		silentNode      = "worker-1 had stopped sending heartbeats and was not marked NotReady yet"
	)
	for _, c := range []struct{ name, release, flags, command, more, warning string }{
		{name: "undetected crash", flags: longGracePeriod, command: "fault crash worker-1", warning: silentNode},
		{name: "undetected partition", flags: longGracePeriod, command: "fault isolate worker-1", warning: silentNode},
		{name: "undetected stop of a kubelet", flags: longGracePeriod, command: "ssh worker-1 systemctl stop kubelet", warning: silentNode},
		{name: "undetected partition without Leases", release: "v1.12", flags: longGracePeriod, command: "fault isolate worker-1",
			warning: silentNode},
		{name: "detected crash", command: "fault crash worker-1"},
		{name: "crash that nothing can detect", command: "fault crash cp-1 worker-1"},
		{name: "no API server", flags: "flags: {kube-controller-manager: {leader-elect: false}}",
			command: "ssh cp-1 mv /etc/kubernetes/manifests/kube-apiserver.yaml /root"},
		{name: "booting node", command: "fault reboot worker-1 --for 115s", warning: "worker-1 had just been powered on and was not Ready yet"},
		{name: "pressure after a repair", command: "fault full-disk worker-1; sleep 30; fault heal",
			warning: "worker-1 still reported disk or memory pressure"},
		{name: "pressure from a large file", command: "ssh worker-1 fallocate -l 95G /big"},
		{name: "rare heartbeats", release: "v1.11", command: "date",
			flags: "flags: {kubelet: {node-status-update-frequency: 200s}, kube-controller-manager: {node-monitor-grace-period: 10m}}"},
		{name: "lasting pressure", command: "fault full-disk worker-1"},
		{name: "eviction", command: losePod, warning: "1 pod was still due for eviction"},
		{name: "eviction without taints", release: "v1.12", command: losePod, warning: "1 pod was still due for eviction"},
		{name: "pause", command: "fault pause containerd@worker-1 --for 4m", warning: "a pause or reboot was set to last until 4:01"},
		{name: "shutdown", command: "ssh worker-1 shutdown -r +5", warning: "a shutdown of worker-1 was still scheduled"},
		{name: "job", command: "'(sleep 5m; fault crash worker-1) &'", warning: "a script was to sleep until 5:01"},
		{name: "background step", command: "sleep 5m; fault crash worker-1, background: true", warning: "a script was to sleep until 5:01"},
		{name: "interrupted step", command: "sleep 5m; fault crash worker-1, background: true, interrupt: 1m, exit: any"},
		{name: "killed job", command: "'(sleep 5m; fault crash worker-1) & sleep 1; kill %1'"},
		{name: "polling loop", command: "while true; do sleep 7; done, background: true"},
		{name: "canceled shutdown", command: "ssh worker-1 shutdown -r +5; ssh worker-1 shutdown -c"},
		{name: "chosen length", command: losePod, more: "duration: 2m"},
		{name: "canceled eviction", command: losePod + "; sleep 60; fault start worker-1"},
		{name: "canceled pause", command: "fault pause kubelet@worker-1 --for 4m; fault crash worker-1"},
		{name: "canceled reboot", command: "fault reboot worker-1 --for 4m; sleep 30; fault start worker-1"},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := "cluster: {workers: 1, kubernetes: " + cmp.Or(c.release, "v1.36") + ", " + c.flags + "}\n"
			report := unwrappedReport(simulateYAML(t, cluster+"steps: [{at: 1s, run: "+c.command+"}]\n"+c.more))
			if c.warning == "" {
				assert.NotContains(t, report, "The run ended")
			} else {
				assert.Contains(t, report, "The run ended at 2:01, but "+c.warning)
			}
		})
	}
}

func TestLoseDiskFindsTheFormerLeaderThatHasTheFault(t *testing.T) {
	for _, fault := range []string{"reboot etcd/leader --for 10m", "corrupt etcd@etcd/leader", "pause etcd/leader --for 10m"} {
		run := simulateYAML(t, `duration: 100s
cluster: {controlPlanes: 3, workers: 1}
steps: [{at: 1s, run: fault `+fault+`}, {at: 90s, run: fault lose-disk etcd/leader}]`)
		assert.Contains(t, unwrappedReport(run), "the disk of "+run.Before.Etcd.Leader+" is gone", fault)
	}
}

func TestAnIdleClusterWithoutKubeadmHasAnEmptyTimeline(t *testing.T) {
	j, err := newFactChecker(`ksim: 1
name: idle
duration: 15s
cluster: {controlPlanes: 3, workers: 1, install: systemd, loadBalancer: {kind: keepalived}}`, 1)
	require.NoError(t, err)
	for seed := uint64(1); seed <= 8; seed++ {
		run, err := story.Simulate(j.scenario, seed, runner.Options{})
		require.NoError(t, err)
		assert.Empty(t, story.BuildTimeline(run), "seed %d", seed)
	}
}
