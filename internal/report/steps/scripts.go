package steps

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/internal/scenario/runner"
)

// A shellCall is a simple command of a script, without prefixes such as ssh and sudo.
type shellCall struct {
	words   []string // the program and its arguments, as written in the script
	machine string   // the machine on which ssh runs the command, or ""
}

// describeCommand returns the sentence for a step of the scenario that has no name.
func describeCommand(step *runner.StepResult) string {
	calls := callsOf(step.Command, "")
	if len(calls) == 0 {
		return "you run a script"
	}
	text := "you run " + representativeCommand(calls).describeWithFlags()
	if len(calls) > 1 {
		text = "you run a script with " + representativeCommand(calls).describeWithFlags()
	}
	switch {
	case step.ExitCode <= 0:
	case wasInterrupted(step):
		text += ", and interrupt it"
	case len(calls) > 1:
		text += ", and the script fails"
	default:
		text += ", which fails"
	}
	return text
}

// exitInterrupted is the exit status of a script that was stopped with Ctrl-C.
const exitInterrupted = 130

func wasInterrupted(step *runner.StepResult) bool { return step.ExitCode == exitInterrupted }

// auxiliaryPrograms only prepare or accompany the commands that a script is about.
var auxiliaryPrograms = []string{".", "source", "cd", "set", "unset", "sleep", "echo", "printf", "true", "exit", "[", "test"}

// callsOf returns the commands of a script, except auxiliary ones, substitutions and the filters of pipelines.
func callsOf(script, machine string) []shellCall {
	file, err := syntax.NewParser().Parse(strings.NewReader(script), "")
	if err != nil {
		return nil
	}
	var calls []shellCall
	var visit func(syntax.Node) bool
	visit = func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.CmdSubst:
			return false
		case *syntax.BinaryCmd:
			if node.Op == syntax.Pipe || node.Op == syntax.PipeAll {
				count := len(calls)
				syntax.Walk(node.X, visit)
				// Use the right side of the pipe only if the left side has no command of interest, as in "echo ... | kubectl apply -f -".
				if len(calls) == count {
					syntax.Walk(node.Y, visit)
				}
				return false
			}
		case *syntax.CallExpr:
			var words []string
			for _, word := range node.Args {
				words = append(words, script[word.Pos().Offset():word.End().Offset()])
			}
			calls = append(calls, stripSudoAndSSH(words, machine)...)
			return false
		}
		return true
	}
	syntax.Walk(file, visit)
	return calls
}

// stripSudoAndSSH strips sudo and ssh from a simple command, and returns the calls that remain. It returns none for an auxiliary program.
func stripSudoAndSSH(words []string, machine string) []shellCall {
	switch {
	case len(words) == 0 || slices.Contains(auxiliaryPrograms, words[0]):
		return nil
	case words[0] == "sudo" && len(words) > 1 && !isFlag(words[1]):
		return stripSudoAndSSH(words[1:], machine)
	case words[0] != "ssh" || len(words) < 3 || isFlag(words[1]):
		return []shellCall{{words: words, machine: machine}}
	}
	machine, remote := words[1], words[2:]
	if strings.Contains(machine, "$") {
		machine = ""
	}
	if quoted := remote[0]; len(remote) == 1 && strings.ContainsAny(quoted[:1], `"'`) {
		return callsOf(quoted[1:len(quoted)-1], machine)
	}
	return stripSudoAndSSH(remote, machine)
}

func isFlag(word string) bool { return strings.HasPrefix(word, "-") }

// representativeCommand returns the command that best represents a script, which must have at least one. In order of preference, that is the first
// call of kubeadm, kubectl, etcdctl or etcdutl that is not a query; any other command; a query (get, list or ps); and apt-get.
func representativeCommand(calls []shellCall) shellCall {
	rank := func(c shellCall) int {
		switch {
		case slices.Contains(c.words, "get") || slices.Contains(c.words, "list") || slices.Contains(c.words, "ps"):
			return 1
		case slices.Contains([]string{"kubeadm", "kubectl", "etcdctl", "etcdutl"}, c.words[0]):
			return 3
		case c.words[0] == "apt-get":
			return 0
		}
		return 2
	}
	return slices.MaxFunc(calls, func(a, b shellCall) int { return rank(a) - rank(b) })
}

// name returns the program and its subcommands, as in etcdctl snapshot save.
func (c shellCall) name() string {
	const mostWords = 3
	name := []string{c.words[0]}
	for i := 1; i < len(c.words) && len(name) < mostWords; i++ {
		word := c.words[i]
		if isFlag(word) && !strings.Contains(word, "=") {
			i++ // skip the next word, which may be the flag's value
		} else if !isFlag(word) {
			if strings.ContainsAny(word, `/"'$`) {
				break
			}
			name = append(name, word)
		}
	}
	return strings.Join(name, " ")
}

// describeWithFlags returns the whole command if it is short, and otherwise its name and the names of its flags.
func (c shellCall) describeWithFlags() string {
	const longest = 64
	text := strings.Join(c.words, " ")
	if len(text) > longest || strings.ContainsAny(text, "$\n") {
		text = c.name()
		flags := distinct(filter(c.words, isFlag), func(flag string) string { return strings.Split(flag, "=")[0] })
		if len(flags) > 0 {
			text += " (with " + joinWords(flags) + ")"
		}
	}
	if c.machine != "" {
		text += " on " + c.machine
	}
	return text
}
