package session

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
	"sigs.k8s.io/yaml"

	"ksim/sim/shell"
	"ksim/sim/userland/bash"
)

// What a command does, as far as its text tells. Of several, the worst comes first.
const (
	acts    = iota // it may change something
	watches        // it prints what is there, and changes as they happen, until somebody stops it
	reads          // it only prints what is there
)

// Reads reports whether a command only prints what is there, as kubectl get does. Commands that ksim does not know to
// be harmless do not, nor does anything that writes a file.
func Reads(command string) bool { return doing(command) == reads }

// Watches reports whether a command prints changes as they happen, as kubectl get -w does, and changes nothing.
func Watches(command string) bool { return doing(command) == watches }

//go:embed programs.yaml
var programsText []byte

// programs returns a pattern for the commands that do each of these; the first that fits counts.
var programs = sync.OnceValue(func() []*regexp.Regexp {
	var lists struct{ Acts, Watches, Reads []string }
	must(yaml.UnmarshalStrict(programsText, &lists))
	one := func(of []string) *regexp.Regexp { return regexp.MustCompile("(?s)^(" + strings.Join(of, "|") + ")") }
	return []*regexp.Regexp{acts: one(lists.Acts), watches: one(lists.Watches), reads: one(lists.Reads)}
})

// valued are flags before a verb whose value is an argument of its own.
var valued = []string{"-n", "--namespace", "--context", "--kubeconfig", "-s", "--server", "--endpoints", "--cacert",
	"--cert", "--key", "-w", "--write-out"}

// doing reads a script. Its worst part counts.
func doing(script string) int {
	file, err := bash.Parse(script, nil)
	if err != nil || len(file.Stmts) == 0 {
		return acts
	}
	worst := reads
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Stmt:
			if n.Background || n.Cmd == nil || slices.ContainsFunc(n.Redirs, writes) {
				worst = acts
			}
		case *syntax.CallExpr:
			worst = min(worst, calls(n))
		case *syntax.WhileClause, *syntax.FuncDecl, *syntax.DeclClause, *syntax.LetClause, *syntax.ArithmCmd,
			*syntax.CoprocClause, *syntax.ProcSubst:
			worst = acts
		}
		return worst != acts
	})
	return worst
}

// writes reports whether a redirection may change a file.
func writes(r *syntax.Redirect) bool {
	to, _ := literal(r.Word)
	return r.Op != syntax.RdrIn && r.Op != syntax.DplOut && to != "/dev/null"
}

// literal returns a word without its quotes; known is false if only the shell can tell what it stands for.
func literal(word *syntax.Word) (plain string, known bool) {
	plain, err := expand.Literal(&expand.Config{NoUnset: true, ProcSubst: func(*syntax.ProcSubst) (string, error) {
		return "", errors.ErrUnsupported
	}}, word)
	return plain, err == nil
}

// calls tells what a program does with its arguments.
func calls(call *syntax.CallExpr) int {
	var words []string
	all := true // are known
	for _, arg := range call.Args {
		word, known := literal(arg)
		all = all && known
		words = append(words, word)
	}
	if len(words) > 0 && words[0] == "sudo" {
		words = words[1:]
	}
	if len(words) == 0 {
		return acts // a variable is set
	}
	name, args := words[0], words[1:]
	switch {
	case name == "ssh" && all && len(args) > 1 && !strings.HasPrefix(args[0], "-"):
		return doing(strings.Join(args[1:], " "))
	case name == "watch" && all && doing(strings.TrimLeft(strings.Join(args, " "), "-ndt0123456789. ")) == reads:
		return watches
	case name == "k":
		name = "kubectl"
	}
	flags := ""
	for i, arg := range args {
		if strings.HasPrefix(arg, "-") {
			flags += " " + arg
		} else if i == 0 || !slices.Contains(valued, args[i-1]) {
			name += " " + arg
		}
	}
	fits := func(p *regexp.Regexp) bool { return p.MatchString(name + flags) }
	return max(slices.IndexFunc(programs(), fits), acts) // if none fits, it may change something
}

// Editor has somebody change a text, in a file with that name. program is the editor that they asked for.
type Editor func(program, name, text string) (string, error)

// editing is a command that opens an editor. Its texts have $1 and $2 for parts of the command.
type editing struct {
	command       *regexp.Regexp
	program, file string
	reads, writes string // two commands that do without: one prints the text, and one takes another as a here-document
}

// editors are the commands that open an editor: for an object, and for a file, which may be on another machine.
var editors = []editing{
	{regexp.MustCompile(`^(?:KUBE_EDITOR=['"]?(\w+)['"]? +)?((?:kubectl|k) +edit [^|&;<>]+)$`),
		"$1", "kubectl-edit.yaml", "KUBE_EDITOR=cat $2", "KUBE_EDITOR='cat >' $2"},
	{regexp.MustCompile(`^((?:sudo|ssh) (?:[^'"|&;<>]* )?)?(vi|vim|nano) +(?:[-+]\S* +)*([^-+|&;<>\s]\S*)$`),
		"$2", "$3", "${1}cat $3", "${1}tee $3 > /dev/null"},
}

// Edited opens the editor for a command that needs one, and returns a command that makes the same change without it, so
// that it can be replayed. Other commands are returned as they are. "": there is nothing to type, and said tells why.
func (s *Session) Edited(at time.Duration, command string, edit Editor) (typed, said string) {
	line := strings.TrimSpace(command)
	i := slices.IndexFunc(editors, func(e editing) bool { return e.command.MatchString(line) })
	if i < 0 || edit == nil {
		return command, ""
	}
	e := editors[i]
	part := func(of string) string { return e.command.ReplaceAllString(line, of) }
	program := cmp.Or(part(e.program), s.Shell().Variable("KUBE_EDITOR"), s.Shell().Variable("EDITOR"))
	if program != "" && !slices.Contains([]string{"vi", "vim", "nano"}, program) { // it needs no person, such as sed
		return command, ""
	}
	var out, errs strings.Builder
	status := s.look(at, part(e.reads), &shell.Live{Stdout: &out, Stderr: &errs})
	if status != 0 && !strings.Contains(errs.String(), "No such file or directory") { // else it is new
		return "", strings.TrimSpace(errs.String())
	}
	after, err := edit(program, part(e.file), out.String())
	switch {
	case err != nil:
		return "", "Nothing was changed: " + err.Error()
	case after == out.String():
		return "", "Edit cancelled, no changes made." // as kubectl edit says
	}
	if after != "" && !strings.HasSuffix(after, "\n") {
		after += "\n"
	}
	end := "EOF"
	for strings.Contains("\n"+after, "\n"+end+"\n") {
		end += "F"
	}
	return fmt.Sprintf("%s <<'%s'\n%s%s", part(e.writes), end, after, end), ""
}
