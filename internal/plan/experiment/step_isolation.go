package experiment

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// All steps run in one subshell of the script, so that they share variables as they do in ksim. The script's cleanup is outside that
// subshell. The checks here keep the steps from disturbing the script's functions that run inside it, such as fault.

// scriptVariables lists the variables on which script.sh relies.
var scriptVariables = []string{"MACHINES", "SSH_OPTIONS", "OUT", "STATE", "MAIN", "START"} // read-only

// isScriptFunction reports whether the script defines a function with the given name.
func isScriptFunction(name string) bool {
	return strings.Contains(scriptTemplate+hostHelperScript, "\n"+name+"() {") || generatedFunctionPattern.MatchString(name)
}

var generatedFunctionPattern = regexp.MustCompile(`^(step_\d+|step_functions|steps|plan|probes|workloads)$`)

// isScriptLocal reports whether a function of the script may have a local variable with the given name.
func isScriptLocal(name string) bool {
	return regexp.MustCompile(`(?m)^ *local (.* )?` + regexp.QuoteMeta(name) + `([ =]|$)`).MatchString(scriptTemplate)
}

// readOnlyNames returns the variables that a declaration makes read-only.
func readOnlyNames(declaration *syntax.DeclClause) []string {
	var names []string
	isReadOnly := declaration.Variant.Value == "readonly"
	for _, arg := range declaration.Args {
		if arg.Name != nil {
			names = append(names, arg.Name.Value)
		} else if option := arg.Value.Lit(); strings.HasPrefix(option, "-") && strings.Contains(option, "r") {
			isReadOnly = true
		}
	}
	if !isReadOnly {
		return nil
	}
	return names
}

// adaptToScript returns a step's commands as the body of a bash function. It rejects a step that would disturb the script.
func (w *scriptWriter) adaptToScript(step int, commands string) string {
	file, err := syntax.NewParser().Parse(strings.NewReader(commands), "")
	if err != nil {
		w.reportUnsupported(step, "bash cannot parse it: %v", err)
		return commands
	}
	w.checkShellUse(step, file)
	return rewriteAsFunctionBody(commands, file)
}

// rewriteAsFunctionBody makes a step's commands mean the same inside a function as they do in ksim: exit ends only the step, and declare
// makes variables that later steps see. file is the parsed form of commands. The step's own functions stay as they are.
func rewriteAsFunctionBody(commands string, file *syntax.File) string {
	type replacement struct {
		word syntax.Node
		text string
	}
	var replacements []replacement
	syntax.Walk(file, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.FuncDecl:
			return false
		case *syntax.CallExpr:
			if commandName(node) == "exit" {
				replacements = append(replacements, replacement{node.Args[0], "return"})
			}
		case *syntax.DeclClause:
			if keyword := node.Variant.Value; keyword == "declare" || keyword == "typeset" {
				replacements = append(replacements, replacement{node.Variant, keyword + " -g"})
			}
		}
		return true
	})
	// Replace the last one first, so that the other offsets stay valid.
	slices.SortFunc(replacements, func(a, b replacement) int { return cmp.Compare(b.word.Pos().Offset(), a.word.Pos().Offset()) })
	for _, r := range replacements {
		commands = commands[:r.word.Pos().Offset()] + r.text + commands[r.word.End().Offset():]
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

// checkShellUse rejects a step that uses one of the script's own names, or takes over the shell of all steps.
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
		case *syntax.DeclClause:
			for _, name := range readOnlyNames(node) {
				if isScriptLocal(name) { // In bash, a local variable cannot hide a read-only one.
					w.reportUnsupported(step, "the script uses the variable %s, too, so it cannot be read-only; choose another name", name)
				}
			}
		case *syntax.FuncDecl:
			if isScriptFunction(node.Name.Value) {
				w.reportUnsupported(step, "the script has its own function %s; choose another name", node.Name.Value)
			}
		case *syntax.CallExpr:
			if name := commandName(node); name == "exec" || name == "trap" {
				w.reportUnsupported(step, "%s could keep the script from running or stopping the other steps; use it only inside bash -c", name)
			}
		}
		return true
	})
}
