package spec

import (
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Role is a purpose of a machine in the cluster.
type Role string

// Machine roles. A machine may have any combination of the first four.
const (
	RoleControlPlane Role = "control-plane" // runs an API server, a controller manager and a scheduler
	RoleEtcd         Role = "etcd"          // runs an etcd member
	RoleWorker       Role = "worker"        // the machine is a Node without the control plane taint
	RoleLoadBalancer Role = "load-balancer" // runs HAProxy in front of the API servers
	RoleAdmin        Role = "admin"
)

// Roles lists all roles, in the order in which machines are listed.
func Roles() []Role {
	return []Role{RoleControlPlane, RoleEtcd, RoleWorker, RoleLoadBalancer, RoleAdmin}
}

// AdminMachineName is the name of the administrator's workstation, and BalancerName that of the first load balancer
// machine. VirtualIPHostName is the host name of the address shared by several load balancers.
const (
	AdminMachineName  = "admin"
	BalancerName      = "lb-1"
	VirtualIPHostName = "lb"
)

// Machine describes one machine of the cluster.
type Machine struct {
	Name, Zone string
	Roles      []Role
	// Managed marks a machine that a provider runs. It is in no zone, is not a Node, and is assumed never to fail.
	Managed bool
	// RunsKubelet makes the machine a Node even if its roles need no kubelet, like an RKE2 etcd node. Such a Node is tainted.
	RunsKubelet bool
	// StartsPoweredOff marks a machine that is already lost when the simulation begins. It is installed but not powered on.
	StartsPoweredOff bool
	Disk             *Disk // nil means the disk that ClusterSpec describes
	Node             NodeSettings
}

// Disk describes how fast a machine's disk is.
type Disk struct {
	FsyncLatency    time.Duration // median fsync latency
	FsyncLatencyP99 time.Duration // 0 means that the latency is constant
}

// NodeSettings describes the Node of a machine. Unset resources get default values.
type NodeSettings struct {
	CPU, Memory string // resource quantities, such as "4" or "8Gi"
	MaxPods     int
	Labels      map[string]string
	Taints      []corev1.Taint
}

// HasRole reports whether r is one of the machine's roles.
func (m Machine) HasRole(r Role) bool { return slices.Contains(m.Roles, r) }

// MainRole returns the machine's role that comes first in Roles. It puts each machine into exactly one group.
func (m Machine) MainRole() Role {
	for _, role := range Roles() {
		if m.HasRole(role) {
			return role
		}
	}
	return ""
}

// RoleNames returns the machine's roles in the order of Roles.
func (m Machine) RoleNames() []string {
	var names []string
	for _, role := range Roles() {
		if m.HasRole(role) {
			names = append(names, string(role))
		}
	}
	return names
}

// Names returns the names of the machines.
func Names(machines []Machine) []string {
	var names []string
	for _, m := range machines {
		names = append(names, m.Name)
	}
	return names
}

// NumberedMachines returns count machines named prefix-1, prefix-2 and so on. They are assigned to zones round-robin.
func NumberedMachines(prefix string, count int, zones []string, roles ...Role) []Machine {
	var all []Machine
	for i := range count {
		m := Machine{Name: fmt.Sprintf("%s-%d", prefix, i+1), Roles: slices.Clone(roles)}
		if len(zones) > 0 {
			m.Zone = zones[i%len(zones)]
		}
		all = append(all, m)
	}
	return all
}

// ManagedControlPlane returns the machines that stand in for a provider's control plane. Providers do not publish theirs,
// so these are three machines with a stacked etcd. They are not Nodes, so the cluster must use InstallSystemd.
func ManagedControlPlane() []Machine {
	all := NumberedMachines("managed", 3, nil, RoleControlPlane, RoleEtcd)
	for i := range all {
		all[i].Managed = true
	}
	return all
}

// Machines lists each machine once, grouped by its MainRole: control plane, etcd, workers, load balancers, administrator.
// Within a group, the machines keep the order of Servers.
func (c *ClusterSpec) Machines() []Machine {
	all := make([]Machine, 0, len(c.Servers)+3)
	for _, role := range Roles() {
		for i := range c.Servers {
			if m := &c.Servers[i]; m.HasRole(role) && m.MainRole() == role {
				all = append(all, *m)
			}
		}
	}
	all = append(all, c.addedBalancerMachines()...)
	return append(all, Machine{Name: AdminMachineName, Roles: []Role{RoleAdmin}})
}

// MachinesWithRole returns the machines whose roles include role, in the order of Machines.
func (c *ClusterSpec) MachinesWithRole(role Role) []Machine {
	return slices.DeleteFunc(c.Machines(), func(m Machine) bool { return !m.HasRole(role) })
}

// ControlPlanes returns the machines that run an API server.
func (c *ClusterSpec) ControlPlanes() []Machine { return c.MachinesWithRole(RoleControlPlane) }

// EtcdMembers returns the machines that run an etcd member.
func (c *ClusterSpec) EtcdMembers() []Machine { return c.MachinesWithRole(RoleEtcd) }

// Workers returns the machines that run ordinary pods.
func (c *ClusterSpec) Workers() []Machine { return c.MachinesWithRole(RoleWorker) }

// firstServerWithRole returns the first of Servers that has the role, or the zero Machine if none has it.
func (c *ClusterSpec) firstServerWithRole(role Role) Machine {
	for i := range c.Servers {
		if c.Servers[i].HasRole(role) {
			return c.Servers[i]
		}
	}
	return Machine{}
}

// FirstControlPlane returns the name of the first control plane machine.
func (c *ClusterSpec) FirstControlPlane() string { return c.firstServerWithRole(RoleControlPlane).Name }

// HasManagedControlPlane reports whether a provider runs the control plane and its load balancer.
func (c *ClusterSpec) HasManagedControlPlane() bool {
	return c.firstServerWithRole(RoleControlPlane).Managed
}

// IsNode reports whether a machine runs a kubelet.
func (c *ClusterSpec) IsNode(m Machine) bool {
	return m.RunsKubelet || m.HasRole(RoleWorker) || m.HasRole(RoleControlPlane) && c.InstallMethod == InstallKubeadm
}

// NodeCount returns the number of machines that run a kubelet.
func (c *ClusterSpec) NodeCount() int {
	count := 0
	for _, m := range c.Servers {
		if c.IsNode(m) {
			count++
		}
	}
	return count
}

// DiskOf returns a machine's disk settings, or the cluster's default if it has none.
func (c *ClusterSpec) DiskOf(m Machine) Disk {
	if m.Disk != nil {
		return *m.Disk
	}
	return Disk{FsyncLatency: c.FsyncLatency, FsyncLatencyP99: c.FsyncLatencyP99}
}

// ServerProcessNames returns the names of the processes on a machine that other components depend on.
func (c *ClusterSpec) ServerProcessNames(m Machine) []string {
	var all []string
	if m.HasRole(RoleEtcd) {
		all = append(all, "etcd")
	}
	if m.HasRole(RoleControlPlane) {
		all = append(all, "kube-apiserver", "kube-controller-manager", "kube-scheduler")
	}
	if m.HasRole(RoleWorker) {
		all = append(all, "kubelet")
	}
	return append(all, c.BalancerProcesses(m)...)
}
