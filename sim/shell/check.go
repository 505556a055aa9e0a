package shell

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell/kubectl"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// ScriptIssue is a problem found in a script, with its byte offset in the script's text.
type ScriptIssue struct {
	Offset  int
	Message string
}

// CheckScript validates a script without running it. It reports syntax errors, unsupported shell features, unknown commands
// and invalid arguments. The only variables it expands are those of for loops over literal words. The scripts in before
// ran earlier in the same shell and may have defined functions or aliases.
func CheckScript(text string, s *spec.ClusterSpec, before ...string) []ScriptIssue {
	file, err := parseScript(text, nil)
	if err != nil {
		if parseErr, ok := errors.AsType[syntax.ParseError](err); ok {
			return []ScriptIssue{{int(parseErr.Pos.Offset()), parseErr.Text}}
		}
		return []ScriptIssue{{0, err.Error()}}
	}
	defined := map[string]bool{}
	for _, script := range append(before, text) {
		collectFunctionsAndAliases(defined, script)
	}
	var issues []ScriptIssue
	var loops []*syntax.ForClause
	syntax.Walk(file, func(node syntax.Node) bool {
		if len(issues) >= maxScriptIssues {
			return false
		}
		switch node := node.(type) {
		case *syntax.Stmt:
			if err := bash.CheckSupported(node); err != nil {
				issues = append(issues, ScriptIssue{int(node.Pos().Offset()), err.Error()})
				return false
			}
		case *syntax.ForClause:
			loops = append(loops, node)
		case *syntax.CallExpr:
			if len(node.Args) == 0 || defined[node.Args[0].Lit()] {
				break
			}
			// Skip the check, because a sourced file may define any command. The fault command is still checked, since it is unlikely to be
			// redefined.
			if defined[scriptSourcesFileKey] && node.Args[0].Lit() != "fault" {
				break
			}
			for _, variables := range loopVariableValues(loops, node) {
				for _, issue := range checkCallExpr(node, s, variables) {
					if !slices.Contains(issues, issue) {
						issues = append(issues, issue)
					}
				}
			}
		}
		return true
	})
	return issues
}

// InvokesKnownCommand reports whether text invokes at least one known command. It returns false for prose and for text that does not
// parse as a script.
func InvokesKnownCommand(text string) (found bool) {
	file, err := parseScript(text, nil)
	if err != nil {
		return false
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		if call, is := node.(*syntax.CallExpr); is && len(call.Args) > 0 {
			name := call.Args[0].Lit()
			found = found || name != "" && findCommand(path.Base(name)) != nil
		}
		return !found
	})
	return found
}

// loopVariableValues returns the loop variables that a command sees in each iteration of its enclosing for loops, where their
// values are statically known.
func loopVariableValues(loops []*syntax.ForClause, node syntax.Node) []map[string]string {
	all := []map[string]string{{}}
	for _, loop := range loops {
		over, is := loop.Loop.(*syntax.WordIter)
		if !is || node.Pos().Offset() < loop.DoPos.Offset() || node.End().Offset() > loop.End().Offset() ||
			assignsVariable(loop, over.Name.Value) {
			continue
		}
		var next []map[string]string
		for _, variables := range all {
			for _, item := range over.Items {
				value, known := expandLiteral(item, variables)
				if !known || strings.ContainsAny(value, " *?[{~") || len(next) > maxScriptIssues {
					return all // the values are unknown, so ignore this loop and any inner ones
				}
				bindings := maps.Clone(variables)
				bindings[over.Name.Value] = value
				next = append(next, bindings)
			}
		}
		all = next
	}
	return all
}

// maxScriptIssues limits the number of issues reported for a script. A heuristic: more would not help the user, and each
// takes time to find.
const maxScriptIssues = 100

// scriptSourcesFileKey is the key that marks a script as sourcing a file, which may define arbitrary commands.
const scriptSourcesFileKey = "source"

// collectFunctionsAndAliases adds the functions and aliases that script defines to names.
func collectFunctionsAndAliases(names map[string]bool, script string) {
	if !strings.Contains(script, "(") && !strings.Contains(script, "function ") && !strings.Contains(script, "alias ") &&
		!strings.Contains(script, "source ") && !strings.Contains(script, ". ") {
		return
	}
	file, err := parseScript(script, nil)
	if err != nil {
		return // the syntax error is reported when that script itself is checked
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.FuncDecl:
			names[node.Name.Value] = true
		case *syntax.CallExpr:
			if len(node.Args) < 2 {
				break
			}
			switch node.Args[0].Lit() {
			case "source", ".":
				names[scriptSourcesFileKey] = true
			case "alias":
				text, _ := expandLiteral(node.Args[1], nil)
				name, _, _ := strings.Cut(text, "=")
				names[name] = true
			}
		}
		return true
	})
}

// assignsVariable reports whether script contains an assignment to the named variable.
func assignsVariable(script syntax.Node, variable string) (found bool) {
	syntax.Walk(script, func(node syntax.Node) bool {
		assign, is := node.(*syntax.Assign)
		found = found || is && assign.Name != nil && assign.Name.Value == variable
		return !found
	})
	return found
}

func checkCallExpr(node *syntax.CallExpr, s *spec.ClusterSpec, variables map[string]string) []ScriptIssue {
	if len(node.Args) == 0 {
		return nil
	}
	name, known := expandLiteral(node.Args[0], variables)
	if !known {
		return nil
	}
	at := func(i int) int { return int(node.Args[i].Pos().Offset()) }
	command, check := findCommand(name), argumentChecker(name)
	switch {
	case strings.Contains(name, "/") || command == nil && slices.Contains(packages.DownloadablePrograms(), name):
		return nil // the command is an executable file, whose existence is only known at run time
	case command == nil:
		return []ScriptIssue{{at(0), fmt.Sprintf("unknown command %q%s; ksim help commands  lists them", name,
			program.DidYouMean(name, CommandNames()))}}
	case check == nil:
		return nil
	}
	var args []string
	var wordOfArg []int // the index in node.Args of the word that each argument comes from
	for i, word := range node.Args {
		texts, known := expandBracesAndLiterals(word, variables)
		if !known {
			return nil
		}
		args = append(args, texts...)
		wordOfArg = append(wordOfArg, slices.Repeat([]int{i}, len(texts))...)
	}
	var issues []ScriptIssue
	for _, issue := range check(args, s) {
		issues = append(issues, ScriptIssue{at(wordOfArg[min(issue.ArgIndex, len(args)-1)]), issue.Message})
	}
	return issues
}

// maxCheckedBraceWords is the largest brace expansion that is checked before a run. A heuristic: it bounds the time for a hostile file.
const maxCheckedBraceWords = 200

// expandBracesAndLiterals is like expandLiteral for a word that brace expansion may turn into several, such as worker-{1..3}.
func expandBracesAndLiterals(w *syntax.Word, variables map[string]string) (texts []string, known bool) {
	split := *w // copy the word, because SplitBraces modifies its argument
	syntax.SplitBraces(&split)
	for word, err := range expand.BracesSeq(nil, &split) {
		if err != nil || len(texts) == maxCheckedBraceWords {
			return nil, false
		}
		text, known := expandLiteral(word, variables)
		if !known {
			return nil, false
		}
		texts = append(texts, text)
	}
	return texts, true
}

// argumentChecker returns the function that statically validates the arguments of the named program, or nil if there is
// none. In its arguments, args[0] is the program name.
func argumentChecker(name string) func(args []string, s *spec.ClusterSpec) []program.ArgumentIssue {
	switch name {
	case "fault":
		return checkFault
	case "ssh":
		return checkSSH
	case "k", "kubectl":
		return func(args []string, _ *spec.ClusterSpec) []program.ArgumentIssue {
			return kubectl.CheckCommandLine(args)
		}
	}
	return nil
}

// expandLiteral returns the text of a shell word. known is false if the word needs any expansion other than of the
// given variables.
func expandLiteral(w *syntax.Word, variables map[string]string) (text string, known bool) {
	for _, part := range w.Parts {
		switch part := part.(type) {
		case *syntax.Lit:
			text += strings.ReplaceAll(part.Value, `\`, "")
		case *syntax.SglQuoted:
			text += part.Value
		case *syntax.DblQuoted:
			inner, known := expandLiteral(&syntax.Word{Parts: part.Parts}, variables)
			if !known {
				return "", false
			}
			text += inner
		case *syntax.ParamExp:
			value, known := variables[part.Param.Value]
			short := len("$" + part.Param.Value) // length of $name; forms longer than ${name} modify the value
			if size := int(part.End().Offset() - part.Pos().Offset()); !known || size != short && size != short+len("{}") {
				return "", false
			}
			text += value
		default:
			return "", false
		}
	}
	return text, true
}
