package admin

import (
	"time"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// host is a cluster as the shells on its machines see it.
type host struct{ Cluster }

// HostOf returns what the programs of a cluster's administrators want of it, wherever they run.
func HostOf(cluster Cluster) program.Host { return host{cluster} }

// Of returns the cluster that a shell belongs to.
func Of(env *program.Environment) Cluster { return env.Host.(host).Cluster }

// NewEnvironment returns that of a fresh login on a machine that exists.
func NewEnvironment(cluster Cluster, machine string) *program.Environment {
	m := cluster.Machine(machine)
	sim.Assert(m != nil, "no machine %q for a shell", machine)
	return program.NewEnvironment(host{cluster}, m)
}

// Busy reports whether a file cannot be written because a service runs from it.
func (h host) Busy(m *hardware.Machine, path string) bool {
	init := h.Systemd(m.Name)
	return init != nil && init.Busy(path)
}

// SetClock makes the clock of a machine jump.
func (h host) SetClock(m *hardware.Machine, by time.Duration) error {
	return h.Faults().SkewClock(m.Name, by)
}

// Started tells a supervisor of a background job.
func (h host) Started(job *hardware.Process) {
	if supervisor, ok := h.Cluster.(Supervisor); ok {
		supervisor.Started(job)
	}
}

// Examines reports whether the shells belong to an examination.
func (h host) Examines() bool {
	_, examines := h.Cluster.(*Examination)
	return examines
}

// Script returns the text of a file for a shell that is to run it, as it was when an examination was prepared; ok is
// false where that shell runs what is there now.
func (h host) Script(m *hardware.Machine, path string) (script program.Script, ok bool) {
	if examination, examines := h.Cluster.(*Examination); examines {
		script, ok = examination.Scripts[m.Name][path]
	}
	return script, ok
}

// CommandNotFound returns advice on a command that does not exist, if there is any.
func (h host) CommandNotFound(m *hardware.Machine, args []string) program.Advice {
	return advice.CommandNotFound(h.Cluster, m, args)
}

// Visits reports whether a shell belongs to an examination and is on a machine that others have used.
func Visits(env *program.Environment) bool {
	return env.Examines() && env.Machine.Name != spec.ExaminerName
}
