package admin

import (
	"time"

	"ksim/sim"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell/advice"
	"ksim/sim/userland/program"
)

// host adapts a Cluster to the program.Host interface.
type host struct{ Cluster }

// HostOf returns the program.Host through which programs access the cluster.
func HostOf(cluster Cluster) program.Host { return host{cluster} }

// Of returns the cluster that a shell belongs to.
func Of(env *program.Environment) Cluster { return env.Host.(host).Cluster }

// NewEnvironment returns the environment of a fresh login on the named machine, which must exist.
func NewEnvironment(cluster Cluster, machine string) *program.Environment {
	m := cluster.Machine(machine)
	sim.Assert(m != nil, "no machine %q for a shell", machine)
	return program.NewEnvironment(host{cluster}, m)
}

// IsTextBusy reports whether a file cannot be written because a running service is executing it.
func (h host) IsTextBusy(m *hardware.Machine, path string) bool {
	init := h.Systemd(m.Name)
	return init != nil && init.IsExecutableBusy(path)
}

// SetClock shifts a machine's wall clock by the given duration.
func (h host) SetClock(m *hardware.Machine, by time.Duration) error {
	return h.Faults().SkewClock(m.Name, by)
}

// Started notifies the cluster of a new background job, if the cluster is a Supervisor.
func (h host) Started(job *hardware.Process) {
	if supervisor, ok := h.Cluster.(Supervisor); ok {
		supervisor.Started(job)
	}
}

// IsGrading reports whether the shells are used to grade an exam.
func (h host) IsGrading() bool {
	_, examines := h.Cluster.(*Examination)
	return examines
}

// OriginalScript returns a script file as it was when the exam was prepared. ok is false if the shell should run the
// file's current content instead.
func (h host) OriginalScript(m *hardware.Machine, path string) (script program.Script, ok bool) {
	if examination, examines := h.Cluster.(*Examination); examines {
		script, ok = examination.Scripts[m.Name][path]
	}
	return script, ok
}

// CommandNotFound returns advice on a command that does not exist, if there is any.
func (h host) CommandNotFound(m *hardware.Machine, args []string) program.Advice {
	return advice.CommandNotFound(h.Cluster, m, args)
}

// IsGradingOnClusterMachine reports whether a shell is grading an exam and runs on a machine that the examinee could
// have modified, as opposed to the examiner's own.
func IsGradingOnClusterMachine(env *program.Environment) bool {
	return env.IsGrading() && env.Machine.Name != spec.ExaminerName
}
