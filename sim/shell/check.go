package shell

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/cluster/packages"
	"ksim/sim/cluster/spec"
	"ksim/sim/shell/kubectl"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Issue is something wrong with a script, at a byte offset of its text.
type Issue struct {
	Offset  int
	Message string
}

// Check says what is wrong with a script as far as that can be known before it runs: syntax, what is not part of the
// language, unknown commands, and what commands say of their arguments. Of the variables, it knows those of for loops
// over plain words. Scripts that ran before it in the same shell may have defined more commands.
func Check(text string, s *spec.Cluster, before ...string) []Issue {
	file, err := parse(text, nil)
	if err != nil {
		var wrong syntax.ParseError
		if errors.As(err, &wrong) {
			return []Issue{{int(wrong.Pos.Offset()), wrong.Text}}
		}
		return []Issue{{0, err.Error()}}
	}
	defined := map[string]bool{}
	for _, script := range append(before, text) {
		define(defined, script)
	}
	var issues []Issue
	var loops []*syntax.ForClause
	syntax.Walk(file, func(node syntax.Node) bool {
		if len(issues) >= maxIssues {
			return false
		}
		switch node := node.(type) {
		case *syntax.Stmt:
			if what := bash.Unsupported(node); what != "" {
				issues = append(issues, Issue{int(node.Pos().Offset()), what})
				return false
			}
		case *syntax.ForClause:
			loops = append(loops, node)
		case *syntax.CallExpr:
			if len(node.Args) == 0 || defined[node.Args[0].Lit()] {
				break
			}
			// A file that was sourced may define any command, but hardly ksim's own.
			if defined[anything] && node.Args[0].Lit() != "fault" {
				break
			}
			for _, variables := range turns(loops, node) {
				for _, issue := range checkCall(node, s, variables) {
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

// Calls reports whether a text calls a command that exists. Prose does not, nor does what is not a script.
func Calls(text string) (found bool) {
	file, err := parse(text, nil)
	if err != nil {
		return false
	}
	syntax.Walk(file, func(node syntax.Node) bool {
		if call, is := node.(*syntax.CallExpr); is && len(call.Args) > 0 {
			name := call.Args[0].Lit()
			found = found || name != "" && find(path.Base(name)) != nil
		}
		return !found
	})
	return found
}

// turns returns the variables that a command sees in each turn of the loops around it, as far as they are known.
func turns(loops []*syntax.ForClause, node syntax.Node) []map[string]string {
	all := []map[string]string{{}}
	for _, loop := range loops {
		over, is := loop.Loop.(*syntax.WordIter)
		if !is || node.Pos().Offset() < loop.DoPos.Offset() || node.End().Offset() > loop.End().Offset() ||
			assigns(loop, over.Name.Value) {
			continue
		}
		var next []map[string]string
		for _, variables := range all {
			for _, item := range over.Items {
				value, known := literal(item, variables)
				if !known || strings.ContainsAny(value, " *?[{~") || len(next) > maxIssues {
					return all // as without this loop
				}
				turn := maps.Clone(variables)
				turn[over.Name.Value] = value
				next = append(next, turn)
			}
		}
		all = next
	}
	return all
}

// maxIssues is how many issues of a script are looked for. chosen: more is no help, and each costs time.
const maxIssues = 100

// anything stands for commands of files that a script reads.
const anything = "source"

// define notes the functions and aliases of a script.
func define(names map[string]bool, script string) {
	if !strings.Contains(script, "(") && !strings.Contains(script, "function ") && !strings.Contains(script, "alias ") &&
		!strings.Contains(script, "source ") && !strings.Contains(script, ". ") {
		return
	}
	file, err := parse(script, nil)
	if err != nil {
		return // it is told of where it stands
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
				names[anything] = true
			case "alias":
				text, _ := literal(node.Args[1], nil)
				name, _, _ := strings.Cut(text, "=")
				names[name] = true
			}
		}
		return true
	})
}

// assigns reports whether a script gives a variable another value.
func assigns(script syntax.Node, variable string) (found bool) {
	syntax.Walk(script, func(node syntax.Node) bool {
		assign, is := node.(*syntax.Assign)
		found = found || is && assign.Name != nil && assign.Name.Value == variable
		return !found
	})
	return found
}

func checkCall(node *syntax.CallExpr, s *spec.Cluster, variables map[string]string) []Issue {
	if len(node.Args) == 0 {
		return nil
	}
	name, known := literal(node.Args[0], variables)
	if !known {
		return nil
	}
	at := func(i int) int { return int(node.Args[min(i, len(node.Args)-1)].Pos().Offset()) }
	command, check := find(name), checkOf(name)
	switch {
	case strings.Contains(name, "/") || command == nil && slices.Contains(packages.Components(), name):
		return nil // a file: whether it is there then, nobody knows before
	case command == nil:
		return []Issue{{at(0), fmt.Sprintf("unknown command %q%s; ksim help commands  lists them", name,
			program.Nearest(name, Names()))}}
	case check == nil:
		return nil
	}
	var args []string
	for _, word := range node.Args {
		text, known := literal(word, variables)
		if !known {
			return nil
		}
		args = append(args, text)
	}
	var issues []Issue
	for _, issue := range check(args, s) {
		issues = append(issues, Issue{at(issue.Arg), issue.Message})
	}
	return issues
}

// checkOf returns what says what is wrong with arguments of a program that are known before the run, args[0] being the
// program; nil: nothing can be said.
func checkOf(name string) func(args []string, s *spec.Cluster) []program.Issue {
	switch name {
	case "fault":
		return checkFault
	case "ssh":
		return checkSSH
	case "k", "kubectl":
		return func(args []string, _ *spec.Cluster) []program.Issue { return kubectl.Check(args) }
	}
	return nil
}

// literal returns the text of a word, if it has no variables but these.
func literal(w *syntax.Word, variables map[string]string) (text string, known bool) {
	for _, part := range w.Parts {
		switch part := part.(type) {
		case *syntax.Lit:
			text += strings.ReplaceAll(part.Value, `\`, "")
		case *syntax.SglQuoted:
			text += part.Value
		case *syntax.DblQuoted:
			inner, known := literal(&syntax.Word{Parts: part.Parts}, variables)
			if !known {
				return "", false
			}
			text += inner
		case *syntax.ParamExp:
			value, known := variables[part.Param.Value]
			short := len("$" + part.Param.Value) // or with braces; longer ones change the value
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
