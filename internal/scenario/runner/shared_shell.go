package runner

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell"
	"ksim/sim/userland/bash"
)

// A scenario's steps and the user's commands share one shell. A step is displaced, and gets a shell of its own, if the user types while
// it runs or is logged in to another machine. This file gives a notice if a later step then misses what an earlier one has
// set up: a login, a working directory, an exported variable, or a function or variable that the later step names.

const sharedShellRealEffect = "without your commands, the steps would share one shell"

// workingDirectoryKey is the key of the working directory in programContextOf.
const workingDirectoryKey = "the working directory"

// absoluteCdPattern matches a script that begins by changing to an absolute path.
var absoluteCdPattern = regexp.MustCompile(`^\s*cd +["']?[/~]`)

// noteLoginOfSteps records on which machine the scenario's steps are logged in. Call it before the next step or typed command starts, and
// after a running one has been moved to the background.
func (r *ScenarioRun) noteLoginOfSteps() {
	rs, started := r.deferredSteps, r.steps.started
	if rs == nil || len(started) == 0 {
		return
	}
	last := started[len(started)-1]
	isFirstCommand := len(r.steps.userTypedStepIndexes) == 0
	if isFirstCommand || !last.Background && shellMachineOf(last.Step) == spec.AdminMachineName && !r.steps.isTyped(last) {
		rs.machine, _ = r.ShellSession(spec.AdminMachineName).CurrentMachineAndDir()
	}
}

// sharedShellIsOnMachineOfSteps reports whether the named step, which is about to start, can run in the shared shell. If not, it must run
// on the admin machine, which gives a notice if an earlier step has logged in elsewhere.
func (r *ScenarioRun) sharedShellIsOnMachineOfSteps(step string) bool {
	rs := r.deferredSteps
	if earlier := r.steps.foregroundStepsIn(spec.AdminMachineName); len(earlier) > 0 {
		if last := earlier[len(earlier)-1]; r.steps.isDisplaced(last) && last.session != nil {
			rs.machine, _ = last.session.CurrentMachineAndDir()
		}
	}
	shared, _ := r.ShellSession(spec.AdminMachineName).CurrentMachineAndDir()
	if shared != rs.machine && rs.machine != spec.AdminMachineName {
		r.Kernel.ReportUnmodeled("", fmt.Sprintf("the step %q runs on admin, although an earlier one has logged in to %s", step, rs.machine),
			sharedShellRealEffect)
		rs.machine = spec.AdminMachineName
	}
	return shared == rs.machine
}

// reportLostDefinitions gives a notice for each variable or function that a step is about to use, if an earlier step has defined it in
// another shell.
func (r *ScenarioRun) reportLostDefinitions(step scenario.Step, isDisplaced bool) {
	_, needed := bash.DefinitionsOf(step.Run)
	for _, earlier := range slices.Backward(r.steps.foregroundStepsIn(shellMachineOf(&step))) {
		if len(needed) == 0 {
			return
		}
		assigned, _ := bash.DefinitionsOf(earlier.Run)
		needed = slices.DeleteFunc(needed, func(name string) bool {
			isAssigned := slices.Contains(assigned, name)
			if isAssigned && (isDisplaced || r.steps.isDisplaced(earlier)) {
				r.reportLostSetting(name, earlier)
			}
			return isAssigned
		})
	}
}

// reportLostContext gives a notice if a step is about to run in another working directory than an earlier step has changed to, or without
// a variable that an earlier step has exported. Any program may depend on these, unless the step sets them itself.
func (r *ScenarioRun) reportLostContext(step scenario.Step, isDisplaced bool) {
	var context map[string]string // a displaced step gets a new shell, which has nothing of what the steps have set up
	if !isDisplaced {
		context = programContextOf(r.ShellSession(shellMachineOf(&step)))
	}
	isOverridden := map[string]bool{workingDirectoryKey: absoluteCdPattern.MatchString(step.Run)}
	defined, needed := bash.DefinitionsOf(step.Run)
	for _, name := range defined {
		isOverridden[name] = !slices.Contains(needed, name)
	}
	for _, earlier := range slices.Backward(r.steps.foregroundStepsIn(shellMachineOf(&step))) {
		for _, name := range slices.Sorted(maps.Keys(earlier.contextChanges)) {
			if !isOverridden[name] && context[name] != earlier.contextChanges[name] && (isDisplaced || r.steps.isDisplaced(earlier)) {
				r.reportLostSetting(name, earlier)
			}
			isOverridden[name] = true
		}
	}
}

func (r *ScenarioRun) reportLostSetting(name string, earlier *stepRun) {
	r.Kernel.ReportUnmodeled("", fmt.Sprintf("later steps do not see %s, which the step %q has set", name, earlier.Name),
		sharedShellRealEffect)
}

// programContextOf returns what the programs that a session starts inherit from it: the exported variables and, unless it is the home
// directory, the working directory. The keys are the names that notices use. A missing entry counts as "".
func programContextOf(session *shell.Session) map[string]string {
	session = session.Innermost()
	context := map[string]string{}
	for _, name := range session.ExportedNames() {
		if name != "PWD" && name != "OLDPWD" {
			context["$"+name] = session.VarValue(name)
		}
	}
	if session.Dir != shell.HomeDir {
		context[workingDirectoryKey] = session.Dir
	}
	return context
}

// recordContextChanges records how a step that has just ended has changed its shell's programContextOf.
func (run *stepRun) recordContextChanges() {
	if run.session.Innermost() != run.shellBefore {
		return // The step has logged in or out, which sharedShellIsOnMachineOfSteps deals with.
	}
	run.contextChanges = programContextOf(run.session)
	for name, before := range run.contextBefore { // any order: each entry is independent of the others
		if after := run.contextChanges[name]; after == before {
			delete(run.contextChanges, name)
		} else {
			run.contextChanges[name] = after // "" if the step has removed it
		}
	}
}

// foregroundStepsIn returns the scenario's steps that have started and were meant to run in the shell of a machine, oldest first.
func (ss *stepSequence) foregroundStepsIn(machine string) []*stepRun {
	return slices.DeleteFunc(slices.Clone(ss.started), func(run *stepRun) bool {
		return ss.isTyped(run) || run.Background && !ss.isDisplaced(run) || shellMachineOf(run.Step) != machine
	})
}

func (ss *stepSequence) isTyped(run *stepRun) bool {
	return slices.Contains(ss.userTypedStepIndexes, run.index)
}

func (ss *stepSequence) isDisplaced(run *stepRun) bool {
	return slices.Contains(ss.displacedStepIndexes, run.index)
}

// shellMachineOf returns the machine whose shell runs a step. That shell may be logged in elsewhere.
func shellMachineOf(step *scenario.Step) string { return cmp.Or(step.Machine, spec.AdminMachineName) }
