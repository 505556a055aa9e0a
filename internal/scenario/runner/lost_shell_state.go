package runner

import (
	"fmt"
	"regexp"
	"slices"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/userland/bash"
)

// loginCommandPattern matches a command that only moves the shell to another machine.
var loginCommandPattern = regexp.MustCompile(`^\s*(ssh\s+\S+|exit|logout)\s*$`)

// reportLostShellState gives a notice if the step that is about to start depends on an earlier step whose changes to the shell were lost.
// That happens if ksim had to run the earlier step in a shell of its own, because of the user's commands.
func (r *ScenarioRun) reportLostShellState(command string) {
	const realEffect = "without your commands, the steps would share one shell"
	rs := r.deferredSteps
	if rs.previous != nil && !rs.previousInBackground {
		if previous := rs.previous.findStepRun(); previous != nil {
			assigned, _ := shellVariablesOf(previous.Run)
			for _, name := range assigned {
				if previous.Background {
					rs.lostVariables[name] = previous.Name
				} else {
					delete(rs.lostVariables, name)
				}
			}
			if previous.Background && loginCommandPattern.MatchString(previous.Run) {
				r.Kernel.ReportUnmodeled("", fmt.Sprintf("the step %q has no effect on later steps", previous.Name), realEffect)
			}
		}
	}
	assigned, used := shellVariablesOf(command)
	for _, name := range used {
		if step, isLost := rs.lostVariables[name]; isLost && !slices.Contains(assigned, name) {
			r.Kernel.ReportUnmodeled("", fmt.Sprintf("later steps do not see $%s, which the step %q has set", name, step), realEffect)
		}
	}
}

// shellVariablesOf returns the variables that a script assigns, and those that it expands. Both are nil if it cannot be parsed.
func shellVariablesOf(script string) (assigned, used []string) {
	file, err := bash.Parse(script, nil)
	if err != nil {
		return nil, nil
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Assign:
			if n.Name != nil {
				assigned = append(assigned, n.Name.Value)
			}
		case *syntax.WordIter:
			assigned = append(assigned, n.Name.Value)
		case *syntax.ParamExp:
			if n.Param != nil {
				used = append(used, n.Param.Value)
			}
		}
		return true
	})
	return assigned, used
}
