package session

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io"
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

// The possible effects of a command, judged from its text alone. Lower values are more invasive.
const (
	commandMutates        = iota // the command may change something
	commandStreamsChanges        // the command prints the current state and streams changes until it is interrupted
	commandReadsOnly             // the command only prints the current state
)

// IsReadOnly reports whether a command only prints the current state, as kubectl get does. It returns false for
// commands that ksim does not know to be harmless, and for anything that writes a file.
func IsReadOnly(command string) bool { return classifyShellScript(command) == commandReadsOnly }

// IsWatch reports whether a command streams changes without modifying anything, as kubectl get -w does.
func IsWatch(command string) bool { return classifyShellScript(command) == commandStreamsChanges }

//go:embed programs.yaml
var commandPatternsYAML []byte

// commandPatternsByEffect returns one command pattern per effect, indexed by effect. The first pattern that matches wins.
var commandPatternsByEffect = sync.OnceValue(func() []*regexp.Regexp {
	var lists struct{ Acts, Watches, Reads []string }
	must(yaml.UnmarshalStrict(commandPatternsYAML, &lists))
	one := func(of []string) *regexp.Regexp { return regexp.MustCompile("(?s)^(" + strings.Join(of, "|") + ")") }
	return []*regexp.Regexp{commandMutates: one(lists.Acts), commandStreamsChanges: one(lists.Watches), commandReadsOnly: one(lists.Reads)}
})

// flagsWithValue lists the flags that can precede a subcommand and take their value as a separate argument.
var flagsWithValue = []string{"-n", "--namespace", "--context", "--kubeconfig", "-s", "--server", "--endpoints", "--cacert",
	"--cert", "--key", "-w", "--write-out"}

// classifyShellScript parses a shell script and returns the most invasive effect of any command in it.
func classifyShellScript(script string) int {
	file, err := bash.Parse(script, nil)
	if err != nil || len(file.Stmts) == 0 {
		return commandMutates
	}
	worst := commandReadsOnly
	syntax.Walk(file, func(node syntax.Node) bool {
		switch n := node.(type) {
		case *syntax.Stmt:
			if n.Background || n.Cmd == nil || slices.ContainsFunc(n.Redirs, redirectWritesFile) {
				worst = commandMutates
			}
		case *syntax.CallExpr:
			worst = min(worst, classifyShellCommand(n))
		case *syntax.WhileClause, *syntax.FuncDecl, *syntax.DeclClause, *syntax.LetClause, *syntax.ArithmCmd,
			*syntax.CoprocClause, *syntax.ProcSubst:
			worst = commandMutates
		}
		return worst != commandMutates
	})
	return worst
}

// redirectWritesFile reports whether a redirection may modify a file.
func redirectWritesFile(r *syntax.Redirect) bool {
	to, _ := unquoteShellWord(r.Word)
	return r.Op != syntax.RdrIn && r.Op != syntax.DplOut && to != "/dev/null"
}

// unquoteShellWord returns a shell word with its quotes removed. known is false if the value depends on expansion at run
// time.
func unquoteShellWord(word *syntax.Word) (plain string, known bool) {
	plain, err := expand.Literal(&expand.Config{NoUnset: true, ProcSubst: func(*syntax.ProcSubst) (string, error) {
		return "", errors.ErrUnsupported
	}}, word)
	return plain, err == nil
}

// watchOptions matches the options and the interval at the start of the arguments of watch.
var watchOptions = regexp.MustCompile(`^((-\S+|[\d.]+) +)*`)

// classifyShellCommand returns the effect of one simple command, judged from its program and arguments.
func classifyShellCommand(call *syntax.CallExpr) int {
	var words []string
	allLiteral := true // whether all arguments are literals
	for _, arg := range call.Args {
		word, known := unquoteShellWord(arg)
		allLiteral = allLiteral && known
		words = append(words, word)
	}
	if len(words) > 0 && words[0] == "sudo" {
		words = words[1:]
	}
	if len(words) == 0 {
		return commandMutates // the statement only assigns a variable
	}
	name, args := words[0], words[1:]
	switch {
	case name == "ssh" && allLiteral && len(args) > 1 && !strings.HasPrefix(args[0], "-"):
		return classifyShellScript(strings.Join(args[1:], " "))
	case name == "watch" && allLiteral && classifyShellScript(watchOptions.ReplaceAllString(strings.Join(args, " "), "")) == commandReadsOnly:
		return commandStreamsChanges
	case name == "k":
		name = "kubectl"
	}
	flags := ""
	for i, arg := range args {
		if strings.HasPrefix(arg, "-") {
			flags += " " + arg
		} else if i == 0 || !slices.Contains(flagsWithValue, args[i-1]) {
			name += " " + arg
		}
	}
	fits := func(p *regexp.Regexp) bool { return p.MatchString(name + flags) }
	// an unrecognized command may change something
	return max(slices.IndexFunc(commandPatternsByEffect(), fits), commandMutates)
}

// Editor lets the user edit text in a file with the given name, and returns the result. program is the editor that the
// user asked for.
type Editor func(program, name, text string) (string, error)

// editorCommand describes a kind of command that opens an editor. Its strings can refer to submatches of the pattern as
// $1, $2 and so on.
type editorCommand struct {
	pattern       *regexp.Regexp
	program, file string
	// non-interactive equivalents: one prints the text, the other writes it from a here-document
	readCommand, writeCommand string
	// checkDirectoryCommand is a command that prints an error if a new file's directory is missing. It is "" for API objects.
	checkDirectoryCommand string
	// listFilesCommand is a command that prints one line for each file that the argument matches. It is "" for API objects.
	listFilesCommand string
}

// kubectlEditPattern matches kubectl with any flags that have values, and then the subcommand edit with its arguments.
const kubectlEditPattern = `(?:kubectl|k) +(?:-\S+=[^|&;<>\s]+ +|-n[\w-]+ +|-[\w-]+ +[^|&;<>\s]+ +)*edit [^|&;<>]+`

// editorCommands lists the commands that open an editor: one for API objects, and one for files, which may be on
// another machine.
var editorCommands = []editorCommand{
	{
		pattern:      regexp.MustCompile(`^(sudo +)?(?:(?:KUBE_)?EDITOR=['"]?(\w+)['"]? +)?(` + kubectlEditPattern + `)$`),
		program:      "$2",
		file:         "kubectl-edit.yaml",
		readCommand:  "${1}KUBE_EDITOR=cat $3",
		writeCommand: "${1}KUBE_EDITOR='cat >' $3",
	},
	{
		pattern:               regexp.MustCompile(`^((?:sudo|ssh) (?:[^'"|&;<>]* )?)?(vi|vim|nano) +(?:[-+]\S* +)*([^-+|&;<>\s][^|&;<>\s]*)$`),
		program:               "$2",
		file:                  "$3",
		readCommand:           "${1}cat $3",
		writeCommand:          "${1}tee $3 > /dev/null",
		checkDirectoryCommand: `${1}ls -d "$$(dirname $3)"`,
		listFilesCommand:      "${1}ls -1d $3",
	},
}

// missingFileMessage is part of the error of cat and ls for a file that does not exist.
const missingFileMessage = "No such file or directory"

// withoutTrailingComment removes the comment that follows a single command. It returns any other line unchanged.
func withoutTrailingComment(line string) string {
	file, err := syntax.NewParser().Parse(strings.NewReader(line), "")
	if err != nil || len(file.Stmts) != 1 {
		return line
	}
	command, rest := line[:file.Stmts[0].End().Offset()], line[file.Stmts[0].End().Offset():]
	if strings.HasPrefix(strings.TrimSpace(rest), "#") {
		return command
	}
	return line
}

// RunEditorForCommand opens the editor for a command that needs one, and returns an equivalent non-interactive command that can
// be replayed. Other commands are returned unchanged. If there is nothing to run, typed is "" and message explains why.
func (s *Session) RunEditorForCommand(at time.Duration, command string, edit Editor) (typed, message string) {
	line := withoutTrailingComment(strings.TrimSpace(command))
	i := slices.IndexFunc(editorCommands, func(e editorCommand) bool { return e.pattern.MatchString(line) })
	if i < 0 || edit == nil {
		return command, ""
	}
	e := editorCommands[i]
	part := func(of string) string { return e.pattern.ReplaceAllString(line, of) }
	program := cmp.Or(part(e.program), s.Shell().Variable("KUBE_EDITOR"), s.Shell().Variable("EDITOR"))
	if program != "" && !slices.Contains([]string{"vi", "vim", "nano"}, program) { // a non-interactive editor, such as sed
		return command, ""
	}
	always := func() bool { return true }
	if e.listFilesCommand != "" && strings.ContainsAny(part(e.file), "*?[{$`") {
		var listed, errs strings.Builder // A missing file counts too, because the editor would create it.
		s.runInClusterCopy(at, part(e.listFilesCommand), &shell.LiveIO{Stdout: &listed, Stderr: &errs}, always)
		if count := strings.Count(listed.String(), "\n") + strings.Count(errs.String(), missingFileMessage); count > 1 {
			return "", fmt.Sprintf("%s stands for %d files. In ksim, the editor opens one file at a time.", part(e.file), count)
		}
	}
	var out, errs strings.Builder
	status := s.runInClusterCopy(at, part(e.readCommand), &shell.LiveIO{Stdout: &out, Stderr: &errs}, always)
	// A missing file is not an error, because the editor creates it. But the text would be lost if its directory is missing, too.
	if status != 0 {
		if e.checkDirectoryCommand == "" || !strings.Contains(errs.String(), missingFileMessage) {
			return "", strings.TrimSpace(errs.String())
		}
		errs.Reset()
		s.runInClusterCopy(at, part(e.checkDirectoryCommand), &shell.LiveIO{Stdout: io.Discard, Stderr: &errs}, always)
		if strings.Contains(errs.String(), missingFileMessage) {
			return "", part(e.file) + " could not be saved, because its directory does not exist. Create that first, with mkdir -p."
		}
	}
	after, err := edit(program, part(e.file), out.String())
	switch {
	case err != nil:
		return "", "Nothing was changed: " + err.Error()
	case after == out.String():
		return "", "Edit cancelled, no changes made." // the same message as kubectl edit
	}
	if after != "" && !strings.HasSuffix(after, "\n") {
		after += "\n"
	}
	end := "EOF"
	for strings.Contains("\n"+after, "\n"+end+"\n") {
		end += "F"
	}
	return fmt.Sprintf("%s <<'%s'\n%s%s", part(e.writeCommand), end, after, end), ""
}
