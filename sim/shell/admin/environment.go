package admin

import (
	"bytes"
	"time"

	"ksim/sim"
	"ksim/sim/cluster/spec"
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

// IsExaminersMachine reports whether m is the machine from which an exam is graded.
func (h host) IsExaminersMachine(m *hardware.Machine) bool { return m.Name == spec.GradingMachineName }

// IsGradingExam reports whether the shells are used to grade an exam.
func (h host) IsGradingExam() bool {
	_, examines := h.Cluster.(*ExamGradingView)
	return examines
}

// PreExamScript returns a script file as it was when the exam was prepared. ok is false if the shell should run the
// file's current content instead.
func (h host) PreExamScript(m *hardware.Machine, path string) (script program.Script, ok bool) {
	examination, examines := h.Cluster.(*ExamGradingView)
	if !examines {
		return script, false
	}
	script, ok = examination.PreExamScripts[m.Name][path]
	if ok && m.Name == spec.AdminMachineName { // a step that runs there is meant to see the learner's changes
		current, err := m.Disk().ReadFile(path)
		script.Executable = m.Disk().IsExecutable(path)
		ok = err == nil && bytes.Equal(current, script.Text)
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
	return env.IsGradingExam() && env.Machine.Name != spec.GradingMachineName
}
