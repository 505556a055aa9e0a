package spec

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"ksim/sim/api"
)

// InstallMethod is the method used to install and run the control plane.
type InstallMethod string

// Installation methods.
const (
	InstallKubeadm InstallMethod = "kubeadm" // static pods run by a kubelet; control plane machines are Nodes
	InstallSystemd InstallMethod = "systemd" // every component is a systemd service; only workers need a kubelet
)

// EtcdTopology describes where etcd runs relative to the control plane.
type EtcdTopology string

// Control plane topologies.
const (
	TopologySingle   EtcdTopology = "single"   // one control plane node with a local etcd
	TopologyStacked  EtcdTopology = "stacked"  // several control plane nodes, each with an etcd member
	TopologyExternal EtcdTopology = "external" // no control plane node has an etcd member
	TopologyMixed    EtcdTopology = "mixed"    // some machines run both the control plane and etcd, and some only one of them
)

// ClusterSpec describes a whole cluster, with all defaults filled in.
type ClusterSpec struct {
	KubernetesVersion string // the Kubernetes release, such as v1.36
	InstallMethod     InstallMethod
	// Servers lists the cluster's machines and their roles. At least one runs the control plane, and at least one runs etcd. The Machines
	// method adds the administrator's workstation and any dedicated load balancer machines.
	Servers                []Machine
	Zones                  []string      // the zones that the scenario lists, for display only; Machine.Zone determines where a machine is
	Addons                 bool          // kube-proxy runs as kubeadm's add-on DaemonSet instead of a systemd service
	AdminRunsKubeProxy     bool          // the administrator's machine runs kube-proxy and can reach pods
	LoadBalancer           *LoadBalancer // if nil, clients connect directly to the first control plane node
	Network                Network
	FsyncLatency           time.Duration // median fsync latency of the machines without a Disk of their own
	FsyncLatencyP99        time.Duration // 99th percentile of the fsync latency; 0 means that the latency is constant
	BackgroundEtcdLoad     BackgroundEtcdLoad
	CertificateAge         time.Duration     // age of the cluster's certificates when the machines power on
	Flags                  map[string][]Flag // extra flags by component, in scenario file order
	SystemdStartLimitBurst int               // StartLimitBurst of the installed systemd units; 0 means systemd's default
	RestoredState          *RestoredState    // state copied from another cluster; nil for a new cluster
	// AssumeContainersWork makes containers start and pass their probes whatever they run, as those of a real cluster do.
	AssumeContainersWork bool

	WorstPlacement *WorstPlacement // nil if the scheduler breaks ties at random
}

// WorstPlacement makes the scheduler break ties in favor of the machines that are about to fail, so that they get as many pods as
// random tie-breaking could ever give them.
type WorstPlacement struct {
	FailingMachines []string
	// OnlyControllers, if not empty, limits the biased tie-breaking to the pods of these controllers, each named as KIND/NAMESPACE/NAME.
	OnlyControllers []string
	// IsForDrain is set if the machines will be drained instead of lost.
	IsForDrain bool
}

// RestoredState is the state of an existing cluster, which is loaded into etcd before the machines power on.
type RestoredState struct {
	Keys []KeyValue
	UIDs map[types.UID]bool // the UIDs of the objects in Keys
	// Nodes holds each node's status by name, for its capacity and allocatable resources.
	Nodes map[string]*corev1.NodeStatus
	// HasDefaultStorageClass is true if Keys contains a default StorageClass, so that the cluster does not create another.
	HasDefaultStorageClass bool
	// PodEdits holds the changes that the API servers make to new pods, in place of programs that only the original cluster runs.
	PodEdits map[api.WorkloadKey]*api.PodEdits
	// PodsReadySince holds when each pod became Ready in the original cluster. Its containers start again in the copy, but its Ready
	// condition keeps this time, so that the pod does not wait for minReadySeconds again.
	PodsReadySince map[types.UID]time.Time
}

// KeyValue is an etcd key and its value. It must not be modified.
type KeyValue struct {
	Name  string
	Value []byte
}

// Network describes the network that connects all machines.
type Network struct {
	Latency, Jitter, CrossZoneLatency time.Duration
	LatencyP99, CrossZoneLatencyP99   time.Duration // 99th percentile latencies; 0 means no long tail
	LossPerMillion                    int64
	Links                             []Link // the pairs of zones to which CrossZoneLatency does not apply
}

// Link gives the one-way latency between two zones, which is the same in both directions.
type Link struct {
	Between    [2]string
	Latency    time.Duration // median one-way latency
	LatencyP99 time.Duration // 0 means no long tail
}

// Connects reports whether the link is the one between zones a and b.
func (l Link) Connects(a, b string) bool {
	return l.Between == [2]string{a, b} || l.Between == [2]string{b, a}
}

// LatencyBetween returns the median one-way latency between a machine in zone a and another in zone b, without jitter.
func (n *Network) LatencyBetween(a, b string) time.Duration {
	for _, link := range n.Links {
		if link.Connects(a, b) {
			return link.Latency
		}
	}
	if a != b && n.CrossZoneLatency > 0 {
		return n.CrossZoneLatency
	}
	return n.Latency
}

// BackgroundEtcdLoad is the background write load on etcd, in addition to that of the simulated machines.
type BackgroundEtcdLoad struct {
	NodeCount            int // total node count to generate load for; 0 means only the simulated nodes
	ExtraWritesPerSecond int // writes per second, in addition to node heartbeats
}

// Flag is a command-line flag of a component. Name has no leading dashes.
type Flag struct{ Name, Value string }

// CommandLine returns the arguments, such as --v=2, that pass the flags to a program.
func CommandLine(flags []Flag) []string {
	var args []string
	for _, f := range flags {
		args = append(args, "--"+f.Name+"="+f.Value)
	}
	return args
}

// HasStackedEtcd reports whether the etcd members run on exactly the control plane machines. Only then can kubeadm
// manage them.
func (c *ClusterSpec) HasStackedEtcd() bool {
	return !slices.ContainsFunc(c.Servers, func(m Machine) bool { return m.HasRole(RoleControlPlane) != m.HasRole(RoleEtcd) })
}

// Topology returns where etcd runs relative to the control plane.
func (c *ClusterSpec) Topology() EtcdTopology {
	planes := c.ControlPlanes()
	switch {
	case c.HasStackedEtcd() && len(planes) == 1:
		return TopologySingle
	case c.HasStackedEtcd():
		return TopologyStacked
	case slices.ContainsFunc(planes, func(m Machine) bool { return m.HasRole(RoleEtcd) }):
		return TopologyMixed
	}
	return TopologyExternal
}

// EtcdRoundTrip returns the median round-trip time between the two most distant etcd members, or 0 for a single member.
func (c *ClusterSpec) EtcdRoundTrip() (longest time.Duration) {
	members := c.EtcdMembers()
	for i, m := range members {
		for _, other := range members[:i] {
			longest = max(longest, 2*c.Network.LatencyBetween(m.Zone, other.Zone)+c.Network.Jitter)
		}
	}
	return longest
}

// FlagValue returns the value that the spec gives to a component's flag, or "" if the flag keeps its default.
func (c *ClusterSpec) FlagValue(component, name string) string {
	for _, flag := range slices.Backward(c.Flags[component]) {
		if flag.Name == name {
			return flag.Value
		}
	}
	return ""
}
