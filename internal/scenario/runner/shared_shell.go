package runner

import (
	"cmp"
	"fmt"
	"slices"

	"mvdan.cc/sh/v3/syntax"

	"ksim/internal/scenario"
	"ksim/sim/cluster/spec"
	"ksim/sim/userland/bash"
)

// A scenario's steps and the user's commands share one shell. A step is displaced, and gets a shell of its own, if the user types while
// it runs or is logged in to another machine. This file gives a notice if a later step then misses a login or a variable that it
// names. Lost functions, working directories and variables that only programs read are not noticed.

const sharedShellRealEffect = "without your commands, the steps would share one shell"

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

// reportLostVariables gives a notice for each variable that a step is about to read, if an earlier step has set it in another shell.
func (r *ScenarioRun) reportLostVariables(step scenario.Step, isDisplaced bool) {
	_, needed := shellVariablesOf(step.Run)
	for _, earlier := range slices.Backward(r.steps.foregroundStepsIn(shellMachineOf(&step))) {
		if len(needed) == 0 {
			return
		}
		assigned, _ := shellVariablesOf(earlier.Run)
		needed = slices.DeleteFunc(needed, func(name string) bool {
			isAssigned := slices.Contains(assigned, name)
			if isAssigned && (isDisplaced || r.steps.isDisplaced(earlier)) {
				r.Kernel.ReportUnmodeled("", fmt.Sprintf("later steps do not see $%s, which the step %q has set", name, earlier.Name),
					sharedShellRealEffect)
			}
			return isAssigned
		})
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

// shellVariablesOf returns the variables that a script assigns, and those that it reads before it has assigned them. Both are nil if the
// script cannot be parsed.
func shellVariablesOf(script string) (assigned, needed []string) {
	file, err := bash.Parse(script, nil)
	if err != nil {
		return nil, nil
	}
	firstAssignment := map[string]syntax.Pos{}
	assign := func(name string, end syntax.Pos) {
		if !slices.Contains(assigned, name) {
			assigned = append(assigned, name)
			firstAssignment[name] = end
		}
	}
	read := func(name *syntax.Lit) {
		if end, isAssigned := firstAssignment[name.Value]; !isAssigned || end.After(name.Pos()) {
			needed = append(needed, name.Value)
		}
	}
	for node := range syntax.Preorder(file) {
		switch n := node.(type) {
		case *syntax.Assign:
			if n.Name != nil {
				assign(n.Name.Value, n.End())
			}
		case *syntax.WordIter:
			assign(n.Name.Value, n.End())
		case *syntax.CallExpr:
			if len(n.Args) > 0 && n.Args[0].Lit() == "read" {
				for _, arg := range n.Args[1:] {
					assign(arg.Lit(), arg.End())
				}
			}
		case *syntax.ParamExp:
			if n.Param != nil {
				read(n.Param)
			}
		case *syntax.ArithmExp, *syntax.ArithmCmd: // Here, a variable needs no dollar sign.
			for inner := range syntax.Preorder(n) {
				if name, ok := inner.(*syntax.Lit); ok {
					read(name)
				}
			}
		}
	}
	return assigned, needed
}
