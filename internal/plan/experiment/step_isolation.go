package experiment

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Steps run in the script's own shell, so that they share variables as they do in ksim. The checks here keep them from disturbing the
// script, which must still undo its faults at the end.

// scriptVariables lists the variables on which script.sh relies.
var scriptVariables = []string{"MACHINES", "SSH_OPTIONS", "OUT", "STATE", "MAIN", "START"} // read-only

// isScriptFunction reports whether the script defines a function with the given name.
func isScriptFunction(name string) bool {
	return strings.Contains(scriptTemplate+hostHelperScript, "\n"+name+"() {") || generatedFunctionPattern.MatchString(name)
}

var generatedFunctionPattern = regexp.MustCompile(`^(step_\d+|steps|plan|probes|workloads)$`)

// adaptToScript returns a step's commands as the body of a bash function. It rejects a step that would disturb the script.
func (w *scriptWriter) adaptToScript(step int, commands string) string {
	file, err := syntax.NewParser().Parse(strings.NewReader(commands), "")
	if err != nil {
		w.reportUnsupported(step, "bash cannot parse it: %v", err)
		return commands
	}
	w.checkShellUse(step, file)
	return replaceExitWithReturn(commands, file)
}

// replaceExitWithReturn makes exit end only the step, as it does in ksim. file is the parsed form of commands. An exit in a function
// stays, because return would mean something else there.
func replaceExitWithReturn(commands string, file *syntax.File) string {
	var exits []*syntax.Word
	syntax.Walk(file, func(node syntax.Node) bool {
		if call, isCall := node.(*syntax.CallExpr); isCall && commandName(call) == "exit" {
			exits = append(exits, call.Args[0])
		}
		_, isFunction := node.(*syntax.FuncDecl)
		return !isFunction
	})
	// Replace the last one first, so that the other offsets stay valid.
	slices.SortFunc(exits, func(a, b *syntax.Word) int { return cmp.Compare(b.Pos().Offset(), a.Pos().Offset()) })
	for _, exit := range exits {
		commands = commands[:exit.Pos().Offset()] + "return" + commands[exit.End().Offset():]
	}
	return commands
}

// commandName returns the first word of a command, or "" if it has none or the word is not a literal.
func commandName(call *syntax.CallExpr) string {
	if len(call.Args) == 0 {
		return ""
	}
	return call.Args[0].Lit()
}

// checkShellUse rejects a step that uses one of the script's own names, or could replace its cleanup.
func (w *scriptWriter) checkShellUse(step int, file *syntax.File) {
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
			if name := commandName(node); name == "exec" || name == "trap" {
				w.reportUnsupported(step, "%s could keep the script from undoing its faults; use it only inside bash -c", name)
			}
		}
		return true
	})
}
