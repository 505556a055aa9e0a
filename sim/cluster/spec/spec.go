package spec

import (
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Install says what runs the control plane.
type Install string

// The ways to install.
const (
	Kubeadm Install = "kubeadm" // static pods under a kubelet; control-plane machines are Nodes
	Systemd Install = "systemd" // every component is a service; control-plane machines run no kubelet
)

// Topology says where etcd runs.
type Topology string

// The topologies.
const (
	Single   Topology = "single"   // one control plane with its etcd
	Stacked  Topology = "stacked"  // several, each with an etcd member
	External Topology = "external" // etcd on machines of its own
)

// Cluster is a whole cluster, all defaults filled in.
type Cluster struct {
	Kubernetes    string // v1.36
	Install       Install
	Topology      Topology
	ControlPlanes int
	Etcd          int              // machines of etcd; 0 unless external
	Placed        map[Role][]Place // machines with names and zones of their own; others are cp-1, etcd-1...
	Workers       []Worker
	Zones         []string
	Addons        bool          // kube-proxy is the DaemonSet of kubeadm's add-ons and no service of the machines
	AdminProxy    bool          // the administrator's machine has a kube-proxy and a way to the pods
	Examiner      bool          // there is a machine, ExaminerName, from which the cluster is examined
	LoadBalancer  *LoadBalancer // nil: none, clients talk to cp-1
	Network       Network
	Fsync         time.Duration // the median
	FsyncP99      time.Duration // 0: every fsync takes the same time
	Load          Load
	Age           time.Duration     // how long before the machines are switched on the certificates were made
	Flags         map[string][]Flag // by component, in the order of the file
	StartLimit    int               // StartLimitBurst of the installed systemd units; 0: systemd's default
	Restored      *Restored         // nil: a new cluster
}

// Restored is a cluster that existed elsewhere: what its etcd holds when the machines are switched on.
type Restored struct {
	Keys []Key
	UIDs map[types.UID]bool // of the objects in them
	// Nodes are the statuses that say what each node has, and what of it pods can have, by its name.
	Nodes map[string]*corev1.NodeStatus
	// HostPaths are what pods mount of their nodes, and so is on every node.
	HostPaths []*corev1.HostPathVolumeSource
}

// Key is a key of etcd and its value. It never changes.
type Key struct {
	Name  string
	Value []byte
}

// Place is a machine's name, and its zone if it is not dealt to one.
type Place struct{ Name, Zone string }

// Worker is one worker machine. Empty resources mean the defaults of the builder.
type Worker struct {
	Name, Zone  string
	CPU, Memory string // quantities
	Pods        int
	Labels      map[string]string
	Taints      []corev1.Taint
}

// Network is the network between all machines.
type Network struct {
	Latency, Jitter, BetweenZones time.Duration
	LatencyP99, BetweenZonesP99   time.Duration // 0: that time has no tail
	LossPerMillion                int64
}

// Load is what etcd has to write besides what the simulated machines ask of it.
type Load struct {
	Nodes  int // the size of the whole cluster; 0: only the simulated nodes
	Writes int // a second, on top of the nodes' heartbeats
}

// Flag is one command-line flag of a component, without the dashes.
type Flag struct{ Name, Value string }

// Role is what a machine is for.
type Role string

// The roles. A stacked control plane also answers to RoleEtcd: see Machine.Has.
const (
	RoleControlPlane Role = "control-plane"
	RoleEtcd         Role = "etcd"
	RoleWorker       Role = "worker"
	RoleLoadBalancer Role = "load-balancer"
	RoleAdmin        Role = "admin"
)

// Roles lists the roles that targets may name.
func Roles() []Role {
	return []Role{RoleControlPlane, RoleEtcd, RoleWorker, RoleLoadBalancer, RoleAdmin}
}

// Admin is the administrator's workstation, BalancerName the (first) load balancer's machine. SharedName is the address
// that several have in common.
const (
	Admin        = "admin"
	BalancerName = "lb-1"
	SharedName   = "lb"
)

// ExaminerName is the machine of Cluster.Examiner. It has what the administrator's machine has at first, and no other
// machine can reach it. It is not among Machines, and none of them can have its name: theirs are in lower case.
const ExaminerName = "Examiner"

// Machine is a machine of the cluster as the spec has it.
type Machine struct {
	Name, Zone string
	Role       Role
	Member     bool // runs an etcd member
}

// Has reports whether the machine plays that role; a control plane with an etcd member plays two.
func (m Machine) Has(r Role) bool { return m.Role == r || r == RoleEtcd && m.Member }

// Machines lists all machines: control planes, etcd, workers, load balancer, administrator. Each kind is dealt to the
// zones in turn, where the spec does not say otherwise; the last two have none.
func (c *Cluster) Machines() []Machine {
	var all []Machine
	for i := 1; i <= c.ControlPlanes; i++ {
		at := c.place(RoleControlPlane, "cp", i)
		all = append(all, Machine{Name: at.Name, Zone: at.Zone, Role: RoleControlPlane, Member: c.Topology != External})
	}
	if c.Topology == External {
		for i := 1; i <= c.Etcd; i++ {
			at := c.place(RoleEtcd, "etcd", i)
			all = append(all, Machine{Name: at.Name, Zone: at.Zone, Role: RoleEtcd, Member: true})
		}
	}
	for i, w := range c.Workers {
		zone := w.Zone
		if zone == "" {
			zone = c.zone(i + 1)
		}
		all = append(all, Machine{Name: w.Name, Zone: zone, Role: RoleWorker})
	}
	all = append(all, c.balancerMachines()...)
	return append(all, Machine{Name: Admin, Role: RoleAdmin})
}

// place returns the name and the zone of the i-th machine of a role, from 1.
func (c *Cluster) place(role Role, prefix string, i int) Place {
	at := Place{Name: fmt.Sprintf("%s-%d", prefix, i)}
	if i <= len(c.Placed[role]) {
		at = c.Placed[role][i-1]
	}
	if at.Zone == "" {
		at.Zone = c.zone(i)
	}
	return at
}

func (c *Cluster) zone(i int) string {
	if len(c.Zones) == 0 {
		return ""
	}
	return c.Zones[(i-1)%len(c.Zones)]
}

// Nodes returns how many of the machines run a kubelet.
func (c *Cluster) Nodes() int {
	if c.Install == Kubeadm {
		return len(c.Workers) + c.ControlPlanes
	}
	return len(c.Workers)
}

// RoundTrip returns the median round trip between the two etcd members that are farthest apart; 0 for a single member.
func (c *Cluster) RoundTrip() (longest time.Duration) {
	var zones []string
	for _, m := range c.Machines() {
		if !m.Member {
			continue
		}
		for _, zone := range zones {
			way := c.Network.Latency
			if zone != m.Zone && c.Network.BetweenZones > 0 {
				way = c.Network.BetweenZones
			}
			longest = max(longest, 2*way+c.Network.Jitter)
		}
		zones = append(zones, m.Zone)
	}
	return longest
}

// Serves returns the processes of a machine that serve others.
func (c *Cluster) Serves(m Machine) []string {
	var all []string
	if m.Has(RoleEtcd) {
		all = append(all, "etcd")
	}
	switch m.Role {
	case RoleControlPlane:
		all = append(all, "kube-apiserver", "kube-controller-manager", "kube-scheduler")
	case RoleWorker:
		all = append(all, "kubelet")
	}
	return append(all, c.Balancing(m)...)
}

// FirstControlPlane returns the name of the first control plane machine.
func (c *Cluster) FirstControlPlane() string { return c.place(RoleControlPlane, "cp", 1).Name }
