package runner

import (
	"slices"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// A drill is graded from a dedicated examiner machine that the learner cannot reach. Changes that the learner makes to
// programs, files, credentials, processes or clocks therefore cannot influence the grading.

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
			to.SetExecutable(path, from.IsExecutable(path))
		}
	}
}

// saveUntamperedScripts saves the current text files of the cluster's machines. The examiner runs these saved copies, even if
// the learner later changes the files. On the admin machine, they only tell which files the learner has changed.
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
	r.defaultMachine = spec.GradingMachineName
	r.Cluster = &admin.ExamGradingView{Cluster: r.Cluster, ConditionWaiter: clusterWithConditionWait{r.Cluster, r}, ExaminerMachine: r.gradingMachine,
		PreExamScripts: r.untamperedScripts}
}
