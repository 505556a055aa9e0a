package admin

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/coredns"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/node/systemd"
	"ksim/sim/userland/program"
)

// Cluster is a running cluster as seen by shell commands.
type Cluster interface {
	Kernel() *sim.Kernel
	Spec() *spec.ClusterSpec
	World() truth.ActualClusterState
	// Machine returns the named machine, or nil if it does not exist.
	Machine(name string) *hardware.Machine
	Faults() Faults
	// Supervisor returns the supervisor of all shells of the cluster.
	Supervisor() *program.Supervisor
	MachineServices
	// Client creates an API client in process p from kubeconfig settings. Each client has its own connections, which
	// close when the process exits.
	Client(p *hardware.Process, config controlplane.ClientConfig) api.Client
}

// MachineServices gives programs such as systemctl and crictl access to the local services that they would reach over a
// Unix socket.
type MachineServices interface {
	// Systemd returns the service manager of the named machine, which must exist.
	Systemd(machine string) *systemd.Manager
	// Containerd returns the container runtime of a machine, nil where none is installed.
	Containerd(machine string) *containerd.Runtime
	// Registry returns the image registry that the container runtimes pull from.
	Registry() *containerd.ImageRegistry
	// KubeProxyRules returns the rules that kube-proxy has programmed on a machine, or nil if the machine has no kube-proxy.
	KubeProxyRules(machine string) *kubeproxy.RuleTable
	// DNSConfig returns the configuration of the CoreDNS at a pod's address, or nil if there is none.
	DNSConfig(podIP string) *coredns.Config
	// Capacity returns the CPU, memory and disk capacity of the named machine, which must exist.
	Capacity(machine string) corev1.ResourceList
	// RecordKubeletConfigured records in the machine's upgrade history that a kubeadm of the given release has written the kubelet's
	// configuration.
	RecordKubeletConfigured(machine string, kubeadm *api.Release)
}

// ConditionWaiter is implemented by a Cluster that can evaluate conditions against its true state.
type ConditionWaiter interface {
	// Await blocks process p until a CEL condition, written as in scenarios, holds. It returns an error if the condition
	// is invalid, or if objectsOnly is set and the condition is about anything but API objects and the time.
	Await(p *sim.Proc, condition string, objectsOnly bool) error
}

// PolicyProvider is implemented by a Cluster that gives its shells a program.Policy other than the default.
type PolicyProvider interface {
	// ShellPolicy returns the policy of the shells on machine m.
	ShellPolicy(m *hardware.Machine) program.Policy
}

// Faults injects faults into machines, processes and the network. Each method takes effect immediately and emits
// fault-level trace events for the object machine/NAME, attributed to the current cause. Machine names must exist. If a
// fault does not apply, the method changes nothing and returns an error such as "worker-1 is off" or "no process etcd
// on worker-1".
type Faults interface {
	Crash(machine string) error   // powers the machine off
	PowerOn(machine string) error // powers the machine on
	Reboot(machine string, away time.Duration) error
	FinishReboots() // ends all reboots in progress by starting their machines now
	// LastFaultEndTime returns when the last reboot or pause ends, or a time in the past if none is in progress.
	LastFaultEndTime() sim.Time
	// FaultedMachinesByTarget maps each dynamic target, such as etcd/leader, to the machines that faults have hit under that name. The
	// fault command updates the map.
	FaultedMachinesByTarget() map[string][]truth.FaultedMachine

	Kill(component, machine string) error // sends SIGKILL to the component's process
	KillPod(namespace, name string) error // crashes the pod's containers
	// Pause sends SIGSTOP, then SIGCONT after d. An empty component pauses the whole machine.
	Pause(component, machine string, d time.Duration) error

	Isolate(machine string) error
	// Partition cuts the network between two groups of machines. Packets are dropped silently, unless reject is set, in
	// which case connections are reset or refused. If oneWay is set, only traffic from a to b is affected.
	Partition(a, b []string, oneWay, reject bool) error
	SlowLink(a, b string, latency, jitter time.Duration) error
	DropLink(a, b string, perMillion int64) error

	// Inject causes a fault that only changes the hardware of one machine, which may be powered off.
	Inject(machine string, fault hardware.FaultInjection) error
	LoseDisk(machine string) error
	SkewClock(machine string, d time.Duration) error

	Heal(machines []string) error // ends network, disk and clock faults on the machines, or on all if none are given
}
