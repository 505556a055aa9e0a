package experiment

import (
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Steps run in the script's own shell, so that they share variables as they do in ksim. The checks here keep them from disturbing the
// script, which must still undo its faults at the end.

// scriptVariables lists the variables on which script.sh relies.
var scriptVariables = []string{"MACHINES", "SSH_OPTIONS", "OUT", "STATE", "MAIN", "START"} // read-only

// shellControlCommands lists the builtins that end a shell or change how it runs later commands.
var shellControlCommands = []string{"exit", "exec", "set", "shopt", "trap"} // read-only

// isScriptFunction reports whether the script defines a function with the given name.
func isScriptFunction(name string) bool {
	return strings.Contains(scriptTemplate+hostHelperScript, "\n"+name+"() {") || generatedFunctionPattern.MatchString(name)
}

var generatedFunctionPattern = regexp.MustCompile(`^(step_\d+|steps|plan|probes|workloads)$`)

// checkShellUse rejects a step that uses one of the script's own names. It reports whether the step must run in a subshell, because it
// could otherwise end the script or change its options.
func (w *scriptWriter) checkShellUse(step int, commands string) (needsSubshell bool) {
	file, err := syntax.NewParser().Parse(strings.NewReader(commands), "")
	if err != nil {
		w.reportUnsupported(step, "bash cannot parse it: %v", err)
		return false
	}
	checkVariable := func(name *syntax.Lit) {
		if name != nil && slices.Contains(scriptVariables, name.Value) {
			w.reportUnsupported(step, "the script needs the variable %s for itself; choose another name", name.Value)
		}
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Assign:
			checkVariable(node.Name)
		case *syntax.ParamExp:
			checkVariable(node.Param)
		case *syntax.WordIter:
			checkVariable(node.Name)
		case *syntax.FuncDecl:
			if isScriptFunction(node.Name.Value) {
				w.reportUnsupported(step, "the script has its own function %s; choose another name", node.Name.Value)
			}
		case *syntax.CallExpr:
			if len(node.Args) > 0 && slices.Contains(shellControlCommands, node.Args[0].Lit()) {
				needsSubshell = true
			}
		}
		return true
	})
	if needsSubshell && step < len(w.scenario.Steps)-1 {
		appendUnique(&w.caveats, "%s runs in a subshell, so later steps do not see its variables, options or working directory.", stepID(step))
	}
	return needsSubshell
}
