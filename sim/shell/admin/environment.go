package admin

import (
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// host adapts a Cluster to the program.Host interface.
type host struct{ Cluster }

// NewProgramHost returns the program.Host through which programs access the cluster.
func NewProgramHost(cluster Cluster) program.Host { return host{cluster} }

// ClusterOf returns the cluster that a shell belongs to.
func ClusterOf(env *program.Environment) Cluster { return env.Host.(host).Cluster }

// NewEnvironment returns the environment of a fresh login on the named machine, which must exist.
func NewEnvironment(cluster Cluster, machine string) *program.Environment {
	m := cluster.Machine(machine)
	sim.Assert(m != nil, "no machine %q for a shell", machine)
	return program.NewEnvironment(host{cluster}, m)
}

// IsExecutableInUse reports whether a file cannot be written because a running service is executing it.
func (h host) IsExecutableInUse(m *hardware.Machine, path string) bool {
	init := h.Systemd(m.Name)
	return init != nil && init.IsExecutableBusy(path)
}

// SetClock shifts a machine's wall clock by the given duration.
func (h host) SetClock(m *hardware.Machine, by time.Duration) error {
	return h.Faults().SkewClock(m.Name, by)
}

// ShellPolicy returns the policy that the cluster sets for the shells on machine m, or that of an ordinary shell.
func (h host) ShellPolicy(m *hardware.Machine) program.Policy {
	if provider, ok := h.Cluster.(PolicyProvider); ok {
		return provider.ShellPolicy(m)
	}
	return program.Policy{}
}

// CommandNotFound returns advice on a command that does not exist, if there is any.
func (h host) CommandNotFound(m *hardware.Machine, args []string) program.Advice {
	return advice.CommandNotFound(h.Cluster, m, args)
}
