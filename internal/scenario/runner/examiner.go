package runner

import (
	"bytes"
	"slices"

	"ksim/internal/scenario"
	"ksim/sim/api"
	"ksim/sim/cluster/pki"
	"ksim/sim/cluster/spec"
	"ksim/sim/controlplane"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// A drill is graded from a dedicated examiner machine that the learner cannot reach. Changes that the learner makes to
// programs, files, credentials, processes or clocks therefore cannot influence the grading.

// GradingMachineName is the name of the examiner's machine. It cannot collide with the names of the cluster's machines, which are
// lowercase.
const GradingMachineName = "Examiner"

// probeMachine returns the machine that a probe runs on. In a drill, probes run on the examiner machine by default.
func (r *ScenarioRun) probeMachine(t *scenario.Traffic) *hardware.Machine {
	if t.SourceMachine == "" && r.gradingMachine != nil {
		return r.gradingMachine
	}
	return r.Cluster.Machine(r.Scenario.ProbeMachine(t))
}

// startAsHiddenProcess starts a drill's probe as a hidden process that uses the machine's network and power but that the learner
// cannot reach. Its requests are scheduled from the examiner machine, so powering off the machine counts as failures
// instead of silencing the probe.
func (p *trafficProbe) startAsHiddenProcess(machine *hardware.Machine) {
	name := ProbeProcessPrefix + p.spec.Name
	p.timerScope = p.run.gradingMachine.StartProcess(name, func(*hardware.Process) { p.scheduleFirstRequest() }).Scope()
	start := func() {
		p.process = machine.StartObserverProcess(name, func(*hardware.Process) {})
		p.process.Wait(p.timerScope, func(hardware.ExitStatus) {
			p.exitCause = p.run.Kernel.Cause()
			for _, s := range slices.Clone(p.stats.pending) {
				if s.endedAt == requestStillInFlight {
					p.recordOutcome(s, machine.Name+" was switched off")
				}
			}
			for i := range p.configMapsToWrite {
				p.configMapsToWrite[i].writeInFlight = false
			}
		})
	}
	if machine.Up() {
		start()
	}
	machine.OnBoot(start)
}

// cannotSendReason returns why the probe cannot send its next request, or "" if it can. A probe can be blocked only in a
// drill.
func (p *trafficProbe) cannotSendReason() string {
	switch machine := p.run.probeMachine(p.spec); {
	case p.process == nil || !p.process.Alive():
		p.run.Kernel.SetCause(p.exitCause)
		return machine.Name + " is off"
	case machine.Frozen():
		return machine.Name + " stands still"
	}
	return ""
}

// probeMachineName returns the name of a probe's machine for reports, or "" if it is the examiner machine.
func (r *ScenarioRun) probeMachineName(t *scenario.Traffic) string {
	if t.SourceMachine == "" && r.gradingMachine != nil {
		return ""
	}
	return r.Scenario.ProbeMachine(t)
}

// copyFilesToGradingMachine copies the files that the scenario and its steps created on the admin machine to the examiner
// machine. Files that the examiner already has, such as the kubeconfig, keep their original contents.
func (r *ScenarioRun) copyFilesToGradingMachine() {
	from, to := r.Cluster.Machine(spec.AdminMachineName).Disk(), r.gradingMachine.Disk()
	for _, path := range from.List("/") {
		if content, err := from.Read(path); err == nil && !to.Exists(path) && to.WriteSync(path, content) == nil {
			to.SetMode(path, from.Mode(path))
		}
	}
}

// saveUntamperedScripts saves the current text files of the cluster's machines. The examiner runs these saved copies, even if the
// learner later changes the files. The admin machine is an exception: its copies are used only to detect changed files.
func (r *ScenarioRun) saveUntamperedScripts() {
	r.untamperedScripts = map[string]map[string]program.Script{}
	for _, m := range r.actualClusterState.Machines() {
		disk := r.Cluster.Machine(m.Name).Disk()
		texts := map[string]program.Script{}
		for _, path := range disk.List("/") {
			content, err := disk.Read(path)
			if text, isText := content.(hardware.FileBytes); err == nil && isText {
				texts[path] = program.Script{Text: text, Executable: disk.IsExecutable(path)}
			}
		}
		r.untamperedScripts[m.Name] = texts
	}
}

// switchToGradingMachine makes the remaining steps run on the examiner machine.
func (r *ScenarioRun) switchToGradingMachine() {
	r.defaultMachine = GradingMachineName
	r.Cluster = &gradingClusterView{
		clusterWithConditionWait: clusterWithConditionWait{r.Cluster, r},
		gradingMachine:           r.gradingMachine,
		untamperedScripts:        r.untamperedScripts,
	}
}

// gradingClusterView is the cluster as seen by the shells that grade a drill.
type gradingClusterView struct {
	clusterWithConditionWait
	gradingMachine    *hardware.Machine
	untamperedScripts map[string]map[string]program.Script // script contents from before the learner could change them, by machine and path
}

// Machine returns the named machine, which may be the examiner's own.
func (v *gradingClusterView) Machine(name string) *hardware.Machine {
	if name == GradingMachineName {
		return v.gradingMachine
	}
	return v.Cluster.Machine(name)
}

// Client creates an API client. On the examiner's machine, credentials from the cluster's CA are always valid: if that CA is
// replaced, the examiner gets new ones like any administrator. A server whose clock is outside the CA's validity period
// still rejects the examiner, as it rejects every certificate. All other TLS settings apply as they do for the learner.
func (v *gradingClusterView) Client(p *hardware.Process, config controlplane.ClientConfig) api.Client {
	if p.Machine() == v.gradingMachine && config.TLS != nil && usesOnlyClusterCA(config.TLS) {
		reissued := *config.TLS
		reissued.AcceptAnyIssuer = true
		reissued.RootCAs = nil // the expiry of a CA that has been replaced does not matter
		config.TLS = &reissued
	}
	return v.Cluster.Client(p, config)
}

// usesOnlyClusterCA reports whether a client trusts the cluster's CA or skips verification, and has no certificate from another CA.
// CAs are compared by name, so one that has been replaced still counts.
func usesOnlyClusterCA(c *hardware.TLSClient) bool {
	trustsClusterCA := c.SkipVerify || c.RootCAs.First().Subject == pki.CASubjectName
	return trustsClusterCA && (len(c.Chain) == 0 || c.Chain.First().Issuer == pki.CASubjectName)
}

// ShellPolicy implements admin.PolicyProvider. The examiner trusts nothing that the learner could have changed.
func (v *gradingClusterView) ShellPolicy(m *hardware.Machine) program.Policy {
	policy := program.Policy{PreferBuiltinPrograms: true, StartupFiles: program.StartupFilesSkipped, VerifyLeaseHolders: true}
	if m == v.gradingMachine {
		policy.SurvivesCAReplacement = true
		return policy
	}
	policy.PinnedScript = func(path string) (program.Script, bool) { return v.untamperedScript(m, path) }
	policy.DistrustScripts = true
	policy.IgnoreContextNamespace = true
	if m.Name == spec.AdminMachineName { // Steps on the admin machine are meant to see the learner's variables, such as KUBECONFIG.
		policy.StartupFiles = program.StartupFilesExportsOnly
	}
	return policy
}

// untamperedScript returns a script file as it was before the learner could change it. ok is false if the shell should run the
// file's current content instead.
func (v *gradingClusterView) untamperedScript(m *hardware.Machine, path string) (script program.Script, ok bool) {
	script, ok = v.untamperedScripts[m.Name][path]
	if ok && m.Name == spec.AdminMachineName { // Steps on the admin machine are meant to see the learner's changes.
		current, err := m.Disk().ReadFile(path)
		script.Executable = m.Disk().IsExecutable(path)
		ok = err == nil && bytes.Equal(current, script.Text)
	}
	return script, ok
}
