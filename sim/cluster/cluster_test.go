package cluster

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	_ "ksim/internal/testheap" // collects garbage less often
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
)

// newClusterSpec returns a cluster spec with the scenario format's defaults.
func newClusterSpec(topology spec.EtcdTopology, install spec.InstallMethod, workers int) *spec.ClusterSpec {
	s := &spec.ClusterSpec{KubernetesVersion: "v1.36", InstallMethod: install,
		LoadBalancer: &spec.LoadBalancer{Kind: spec.BalancerHAProxy, Placement: spec.BalancerOnDedicatedMachines, HealthCheck: "/healthz",
			Inter: 2 * time.Second, Fall: 3, Rise: 2, Timeout: time.Hour},
		Network: spec.Network{Latency: 500 * time.Microsecond, Jitter: 200 * time.Microsecond,
			CrossZoneLatency: time.Millisecond},
		FsyncLatency: time.Millisecond}
	zones := []string{"a", "b", "c"}
	switch topology {
	case spec.TopologySingle:
		s.Servers = spec.NumberedMachines("cp", 1, zones, spec.RoleControlPlane, spec.RoleEtcd)
		s.LoadBalancer = nil
	case spec.TopologyExternal:
		s.Servers = append(spec.NumberedMachines("cp", 3, zones, spec.RoleControlPlane), spec.NumberedMachines("etcd", 3, zones, spec.RoleEtcd)...)
	default:
		s.Servers = spec.NumberedMachines("cp", 3, zones, spec.RoleControlPlane, spec.RoleEtcd)
	}
	s.Servers = append(s.Servers, spec.NumberedMachines("worker", workers, zones, spec.RoleWorker)...)
	return s
}

// removeMachines removes the named machines from a spec.
func removeMachines(s *spec.ClusterSpec, names ...string) {
	s.Servers = slices.DeleteFunc(s.Servers, func(m spec.Machine) bool { return slices.Contains(names, m.Name) })
}

// removeZones leaves all machines of a spec without a zone.
func removeZones(s *spec.ClusterSpec) {
	for i := range s.Servers {
		s.Servers[i].Zone = ""
	}
}

// notReadyReason returns what a cluster still lacks to be ready (an etcd leader, ready API servers, elected leaders,
// Ready nodes), or "" if it is ready.
func notReadyReason(c *Cluster) string {
	w := c.World()
	if e := w.Etcd(); e.Leader == "" {
		return "no etcd leader"
	}
	for _, r := range w.APIReady() {
		if !r.Ready {
			return "API server of " + r.Machine + " not ready"
		}
	}
	for _, component := range leaderElectedComponents {
		if len(w.ActingLeaders(component)) == 0 {
			return "no leader of " + component
		}
	}
	ready := 0
	for _, object := range w.Objects(api.Nodes) {
		for _, condition := range object.(*corev1.Node).Status.Conditions {
			if condition.Type == corev1.NodeReady && condition.Status == corev1.ConditionTrue {
				ready++
			}
		}
	}
	want := c.spec.NodeCount()
	if ready < want {
		return fmt.Sprintf("%d of %d nodes ready", ready, want)
	}
	return ""
}

// startCluster creates a cluster and runs it until it is ready.
func startCluster(t testing.TB, seed uint64, s *spec.ClusterSpec) *Cluster {
	k := sim.New(seed)
	t.Cleanup(k.Close)
	c, err := New(k, s)
	require.NoError(t, err)
	changes := c.World().ChangeCounters()
	last := ^uint64(0)
	lacks := "nothing was looked at"
	for k.Now() < sim.Time(10*time.Minute) {
		_, err := k.Step()
		require.NoError(t, err)
		if changes.Total == last {
			continue
		}
		last = changes.Total
		lacks = notReadyReason(c)
		if lacks == "" {
			return c
		}
	}
	dumpTrace(t, k, 0)
	require.Empty(t, lacks, "after %s", k.Now())
	return c
}

// dumpTrace logs the non-routine trace events, starting at from.
func dumpTrace(t testing.TB, k *sim.Kernel, from sim.EventID) {
	for _, e := range k.Trace().Events() {
		if e.Seq >= from && e.Level != sim.LevelRoutine {
			t.Logf("%s %d<-%d %s/%s %s %s %s", e.T, e.Seq, e.Cause, e.Machine, e.Component, e.Reason, e.Object, e.Message)
		}
	}
}

func TestEveryTopologyAndInstallationComesUp(t *testing.T) {
	for _, topology := range []spec.EtcdTopology{spec.TopologySingle, spec.TopologyStacked, spec.TopologyExternal} {
		for _, install := range []spec.InstallMethod{spec.InstallKubeadm, spec.InstallSystemd} {
			t.Run(string(topology)+"/"+string(install), func(t *testing.T) {
				c := startCluster(t, 1, newClusterSpec(topology, install, 2))
				require.Less(t, c.kernel.Now().Duration(), 3*time.Minute)
				requireReferencedFiles(t, c)
			})
		}
	}
}

// requireReferencedFiles checks that every file under /etc that is named in a flag of a unit, drop-in or manifest
// exists.
func requireReferencedFiles(t *testing.T, c *Cluster) {
	named := regexp.MustCompile(`--[a-z-]+=(/etc/[\w./-]+)`)
	for _, h := range c.hosts {
		disk, found := h.machine.Disk(), 0
		for _, path := range append(disk.List("/etc"), disk.List("/usr/lib/systemd")...) {
			text, err := disk.ReadFile(path)
			require.NoError(t, err)
			for _, flag := range named.FindAllSubmatch(text, -1) {
				// this file is removed once the node has joined
				joined := bytes.HasPrefix(flag[0], []byte("--bootstrap-kubeconfig"))
				require.True(t, joined || disk.Exists(string(flag[1])), "%s: %s says %s", h.Name, path, flag[0])
				found++
			}
		}
		require.True(t, found > 0 || h.HasRole(spec.RoleAdmin) || h.HasRole(spec.RoleLoadBalancer), h.Name)
	}
}

var _ truth.ActualClusterState = (*groundTruth)(nil)

// With systemd and no load balancer, nothing probes an API server's health. Its observed readiness must still follow
// etcd going down and coming back.
func TestUnprobedAPIServerReadinessFollowsEtcd(t *testing.T) {
	s := newClusterSpec(spec.TopologyExternal, spec.InstallSystemd, 0)
	removeMachines(s, "cp-2", "cp-3")
	s.LoadBalancer = nil
	c := startCluster(t, 1, s)
	ready := func() bool { return c.World().APIReady()[0].Ready }
	runFor(t, c, 30*time.Second)
	require.True(t, ready())
	require.NoError(t, c.faults.Crash("etcd-1"))
	require.NoError(t, c.faults.Crash("etcd-2"))
	runFor(t, c, 10*time.Second)
	require.False(t, ready())
	require.NoError(t, c.faults.PowerOn("etcd-1"))
	runFor(t, c, time.Minute)
	require.True(t, ready())
}

// A machine's container list is rebuilt only when its containers change.
func TestContainersAreListedWhenTheyChange(t *testing.T) {
	c := startCluster(t, 1, newClusterSpec(spec.TopologySingle, spec.InstallKubeadm, 0))
	runFor(t, c, 30*time.Second)
	before := c.World().InspectMachine("cp-1")
	require.Len(t, before.Containers, 4)
	require.True(t, before.Containers[0].Running)
	c.hostsByName["cp-1"].containerCache[0].Name = "as it was"
	require.Equal(t, "as it was", c.World().InspectMachine("cp-1").Containers[0].Name)
	require.NoError(t, c.faults.Crash("cp-1"))
	after := c.World().InspectMachine("cp-1").Containers[0]
	require.NotEqual(t, "as it was", after.Name)
	require.False(t, after.Running)
}
