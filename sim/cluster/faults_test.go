package cluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ksim/sim/cluster/kubeadm/phases"
	"ksim/sim/cluster/spec"
)

// reachableEachWay reports whether a can reach b and whether b can reach a.
func reachableEachWay(c *Cluster, a, b string) [2]bool {
	left, right := c.Machine(a), c.Machine(b)
	return [2]bool{c.datacenter.CanReach(left, right), c.datacenter.CanReach(right, left)}
}

func TestPartitionsCutBothWaysUnlessOneWay(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologyStacked, spec.InstallKubeadm, 1))
	groups := [2][]string{{"cp-1"}, {"cp-2", "worker-1"}}
	require.NoError(t, c.faults.Partition(groups[0], groups[1], false, false))
	require.Equal(t, [2]bool{false, false}, reachableEachWay(c, "cp-1", "worker-1"))
	require.Equal(t, [2]bool{true, true}, reachableEachWay(c, "cp-2", "worker-1"))
	require.NoError(t, c.faults.Heal([]string{"cp-1"}))
	require.Equal(t, [2]bool{true, true}, reachableEachWay(c, "cp-1", "worker-1"))

	require.NoError(t, c.faults.Partition(groups[0], groups[1], true, false))
	require.Equal(t, [2]bool{false, true}, reachableEachWay(c, "cp-1", "cp-2"))
	require.NoError(t, c.faults.Isolate("worker-1"))
	require.NoError(t, c.faults.Heal(nil))
	require.Equal(t, [2]bool{true, true}, reachableEachWay(c, "worker-1", "cp-1"))
}

func TestObserversSeeEachChangeOfAMachinesFaults(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologyStacked, spec.InstallSystemd, 1))
	m, d := c.Machine("cp-1"), c.datacenter
	for i, change := range []func(){
		func() { d.CutLink(m, c.Machine("cp-2"), false) },
		func() { d.SlowLink(m, c.Machine("cp-3"), time.Second, 0) },
		func() { d.SetLinkPacketLoss(m, c.Machine("worker-1"), 500_000) },
		func() { d.Isolate(c.Machine("cp-2")) },
		func() { c.Machine("cp-3").SetAddresses(nil) },
		func() { m.Disk().SetFull(true) },
		func() { d.HealNetwork() },
	} {
		before := c.World().MachineFaultGeneration("cp-1")
		c.kernel.RunExternalAction(change)
		require.Equal(t, m.Faults(), c.World().MachineFaults("cp-1"), "change %d", i)
		require.Equal(t, before+1, c.World().MachineFaultGeneration("cp-1"), "change %d", i)
	}
}

func TestHealEndsFaultsOfDisksAndClocks(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1))
	m := c.Machine("cp-1")
	was := m.Disk().MaxFsyncLatency()
	m.Disk().SetSlow(time.Second, 0)
	m.Disk().SetFull(true)
	require.NoError(t, c.faults.SkewClock("cp-1", time.Hour))
	require.Equal(t, time.Second, m.Disk().MaxFsyncLatency())
	require.True(t, m.Disk().Full())
	require.Equal(t, time.Hour, m.Clock().Offset())
	require.NoError(t, c.faults.Heal([]string{"cp-1"}))
	require.Equal(t, was, m.Disk().MaxFsyncLatency())
	require.False(t, m.Disk().Full())
	require.Zero(t, m.Clock().Offset())
}

func TestFaultOnMissingTargetReturnsError(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1))
	require.EqualError(t, c.faults.Kill("kubelet", "cp-1"), "no process kubelet on cp-1")
	require.EqualError(t, c.faults.Isolate("cp-9"), `no machine "cp-9"`)
	require.EqualError(t, c.faults.KillPod("default", "web"), "no container of pod default/web runs on any machine")
	require.NoError(t, c.faults.Crash("worker-1"))
	require.EqualError(t, c.faults.Pause("", "worker-1", time.Minute), "worker-1 is off")
}

// A machine that loses power while paused is not resumed.
func TestCrashCancelsPause(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1))
	require.NoError(t, c.faults.Pause("", "worker-1", time.Minute))
	require.NoError(t, c.faults.Crash("worker-1"))
	runFor(t, c, 2*time.Minute)
	for _, e := range c.kernel.Trace().Events() {
		require.NotEqual(t, "MachineResumed", e.Reason)
	}
}

// With shutdownGracePeriod set, a reboot first terminates the pods and marks them as disrupted. By default, they
// restart with the machine instead.
func TestRebootTerminatesPodsWithGracefulShutdown(t *testing.T) {
	for _, grace := range []string{"", "shutdownGracePeriod: 30s\nshutdownGracePeriodCriticalPods: 10s\n"} {
		c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallKubeadm, 1))
		disk := c.Machine("worker-1").Disk()
		text, err := disk.ReadFile(phases.KubeletConfigPath)
		require.NoError(t, err)
		require.NoError(t, disk.WriteFile(phases.KubeletConfigPath, append(append([]byte(nil), text...), grace...)))
		require.NoError(t, c.Systemd("worker-1").Restart("kubelet", nil))
		mustCreate(t, c, newDeployment("web", 1))
		runFor(t, c, 20*time.Second)
		name := defaultNamespacePods(c)[0].Name
		require.NoError(t, c.faults.Reboot("worker-1", time.Minute))
		runFor(t, c, 3*time.Minute)
		ended := false
		for _, pod := range defaultNamespacePods(c) {
			for _, condition := range pod.Status.Conditions {
				ended = ended || pod.Name == name && condition.Reason == "TerminationByKubelet"
			}
		}
		require.Equal(t, grace != "", ended, "grace %q", grace)
	}
}

func TestLinkThatLosesEveryPacketIsUnreachable(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1))
	require.NoError(t, c.faults.DropLink("cp-1", "worker-1", 990_000))
	require.Equal(t, [2]bool{true, true}, reachableEachWay(c, "cp-1", "worker-1"))
	require.NoError(t, c.faults.DropLink("cp-1", "worker-1", 1_000_000))
	require.Equal(t, [2]bool{false, false}, reachableEachWay(c, "cp-1", "worker-1"))
}

func TestHealNamesItsMachines(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallSystemd, 1))
	require.NoError(t, c.faults.Heal([]string{"cp-1", "worker-1"}))
	events := c.kernel.Trace().Events()
	require.Equal(t, "network, disks and clocks are healed on cp-1, worker-1", events[len(events)-1].Message)
}
