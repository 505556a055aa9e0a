package runner

import (
	"slices"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
	"ksim/sim/hardware"
	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// A drill is examined from a machine of its own. Whoever types at its prompt cannot reach it, so nothing that is done
// there - to programs, files, credentials, processes, the clock - decides about the examination.

// from returns the machine that a probe runs on.
func (r *Run) from(t *scenario.Traffic) *hardware.Machine {
	if t.From == "" && r.examiner != nil {
		return r.examiner
	}
	return r.Cluster.Machine(r.Scenario.ProbeMachine(t))
}

// visit has a probe of a drill send its requests from a machine. It has that machine's network and power, but nobody
// there can reach it. The examiner decides when it sends, so that a machine that is off is no way to avoid failures.
func (p *probe) visit(machine *hardware.Machine) {
	name := "probe-" + p.spec.Name
	p.clock = p.run.examiner.Start(name, func(*hardware.Process) { p.begin() }).Scope()
	start := func() {
		p.process = machine.Visit(name, func(*hardware.Process) {})
		p.process.Wait(p.clock, func(hardware.ExitStatus) {
			p.lost = p.run.Kernel.Cause()
			for _, s := range slices.Clone(p.met.shots) {
				if s.ended == undecided {
					p.decide(s, machine.Name+" was switched off")
				}
			}
			for i := range p.objects {
				p.objects[i].busy = false
			}
		})
	}
	if machine.Up() {
		start()
	}
	machine.OnBoot(start)
}

// hindered returns why the next request cannot be sent, "" if it can be. Only in a drill it is asked for then.
func (p *probe) hindered() string {
	switch machine := p.run.from(p.spec); {
	case p.process == nil || !p.process.Alive():
		p.run.Kernel.Because(p.lost)
		return machine.Name + " is off"
	case machine.Frozen():
		return machine.Name + " stands still"
	}
	return ""
}

// comesFrom returns the name of that machine for reports; "" for the examiner's, of which there is nothing to tell.
func (r *Run) comesFrom(t *scenario.Traffic) string {
	if t.From == "" && r.examiner != nil {
		return ""
	}
	return r.Scenario.ProbeMachine(t)
}

// copyFiles gives the examiner the files that the scenario and its own steps have put on the administrator's machine.
// Those that were there at first, as the kubeconfig, the examiner has as they were then.
func (r *Run) copyFiles() {
	from, to := r.Cluster.Machine(spec.Admin).Disk(), r.examiner.Disk()
	for _, path := range from.List("/") {
		if content, err := from.Read(path); err == nil && !to.Exists(path) && to.WriteSync(path, content) == nil {
			to.SetExecutable(path, from.Executable(path))
		}
	}
}

// keepScripts keeps the texts on the cluster's machines as they are now. The examiner runs these, whatever becomes of
// the files.
func (r *Run) keepScripts() {
	r.scripts = map[string]map[string]program.Script{}
	for _, m := range r.world.Machines() {
		if m.Name == spec.Admin {
			continue // a step that is typed there asks for what the learner has
		}
		disk, texts := r.Cluster.Machine(m.Name).Disk(), map[string]program.Script{}
		for _, path := range disk.List("/") {
			content, err := disk.Read(path)
			if text, isText := content.(hardware.Bytes); err == nil && isText {
				texts[path] = program.Script{Text: text, Executable: disk.Executable(path)}
			}
		}
		r.scripts[m.Name] = texts
	}
}

// examine has the steps to come typed by the examiner.
func (r *Run) examine() {
	r.place = spec.ExaminerName
	r.Cluster = &admin.Examination{Cluster: r.Cluster, Awaiter: judged{r.Cluster, r}, Place: r.examiner,
		Scripts: r.scripts}
}
