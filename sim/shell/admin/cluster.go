package admin

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/cluster/spec"
	"ksim/sim/cluster/truth"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubeproxy"
	"ksim/sim/node/systemd"
)

// Cluster is what commands are typed into: a running cluster.
type Cluster interface {
	Kernel() *sim.Kernel
	Spec() *spec.Cluster
	World() truth.World
	// Machine returns nil for a name that does not exist.
	Machine(name string) *hardware.Machine
	Faults() Faults
	Installed
	// Client makes an API client in process p, as a kubeconfig says. Each has connections of its own; they end with the
	// process.
	Client(p *hardware.Process, config controlplane.ClientConfig) api.Client
}

// Installed is what runs on the machines, for the programs that speak to it over a socket: systemctl, crictl.
type Installed interface {
	// Systemd returns the init of a machine that exists.
	Systemd(machine string) *systemd.Manager
	// Containerd returns the container runtime of a machine, nil where none is installed.
	Containerd(machine string) *containerd.Runtime
	// Registry returns what the container runtimes know about images.
	Registry() *containerd.Registry
	// Rules returns the rules that kube-proxy has written on a machine, nil where it has no kube-proxy.
	Rules(machine string) *kubeproxy.Table
	// Capacity returns the processors, the memory and the disk space of a machine that exists.
	Capacity(machine string) corev1.ResourceList
}

// Awaiter is a Cluster that knows conditions over its true state.
type Awaiter interface {
	// Await has p wait until a condition (CEL, as in scenarios) holds. Errors: what is wrong with it.
	Await(p *sim.Proc, condition string) error
}

// Supervisor is a Cluster whose shells may do only a part of what there is, and whose jobs do not outlive them.
type Supervisor interface {
	// Allows reports whether a verb of fault works here.
	Allows(fault string) bool
	// Started is told of each background job.
	Started(job *hardware.Process)
}

// Faults is what the outside world can do to machines, processes and the network. Each acts at once and emits its own
// trace events at the level of a fault (object machine/NAME), caused by the current cause. Names are names of machines
// that exist. An error says why there is nothing to do it to ("worker-1 is off", "no process etcd on worker-1");
// nothing has happened then.
type Faults interface {
	Crash(machine string) error // power off
	Start(machine string) error // power on
	Reboot(machine string, away time.Duration) error
	Return() // ends the reboots that are under way: the machines start
	// Over returns when the last reboot or pause ends; a time that is past if none is under way.
	Over() sim.Time
	// Victims returns, for each moving target such as etcd/leader, the machines that faults have hit by that name. The
	// program fault updates the map.
	Victims() map[string][]truth.Victim

	Kill(component, machine string) error                   // SIGKILL
	KillPod(namespace, name string) error                   // its containers crash
	Pause(component, machine string, d time.Duration) error // SIGSTOP, then SIGCONT; component "": the whole machine

	Isolate(machine string) error
	// Partition cuts between the groups: silence, or resets and refusals if reject; only from a to b if oneWay.
	Partition(a, b []string, oneWay, reject bool) error
	SlowLink(a, b string, latency, jitter time.Duration) error
	DropLink(a, b string, perMillion int64) error

	// Inject causes a fault that only changes the hardware of one machine, which may be powered off.
	Inject(machine string, fault hardware.Injection) error
	LoseDisk(machine string) error
	SkewClock(machine string, d time.Duration) error

	Heal(machines []string) error // ends network, disk and clock faults there; none named: all
}
