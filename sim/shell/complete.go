package shell

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim/shell/admin"
	"ksim/sim/shell/etcdctl"
	"ksim/sim/shell/kubectl"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Complete returns the tab completions for the last word of line, and the byte offset at which that word starts.
func (s *Session) Complete(line string) (at int, words []string) {
	at = strings.LastIndexAny(line, " \t|;&") + 1
	prefix := line[at:]
	command := line[strings.LastIndexAny(line, "|;&")+1:]
	fields := strings.Fields(command)
	if strings.HasSuffix(command, " ") || len(fields) == 0 {
		fields = append(fields, "")
	}
	for len(fields) > 1 && strings.Contains(fields[0], "=") {
		fields = fields[1:]
	}
	s = s.Innermost()
	for _, word := range s.completionCandidates(fields[:len(fields)-1], prefix) {
		if strings.HasPrefix(word, prefix) && !slices.Contains(words, word) {
			words = append(words, word)
		}
	}
	if len(words) == 0 && len(fields) > 1 {
		words = s.completePath(prefix)
	}
	return at, words
}

// completionCandidates returns the words that may follow the words in before. prefix is the partial word being
// completed.
func (s *Session) completionCandidates(before []string, prefix string) []string {
	if len(before) == 0 {
		return CommandNames()
	}
	var machines []string
	for _, m := range admin.ClusterOf(s.Environment).Spec().Machines() {
		machines = append(machines, m.Name)
	}
	switch before[0] {
	case "ssh":
		if at := slices.IndexFunc(before, func(w string) bool { return slices.Contains(machines, w) }); at > 0 {
			remote := s.NewLogin(admin.ClusterOf(s.Environment).Machine(before[at]))
			return newSessionInEnv(remote).completionCandidates(before[at+1:], prefix)
		}
		return machines
	case "fault":
		return s.completeFault(before[1:], prefix, machines)
	case "etcdctl":
		return etcdctl.CompleteCommandLine(before[1:], prefix)
	case "systemctl", "service", "journalctl":
		if len(before) == 1 && before[0] == "systemctl" {
			return []string{"cat", "daemon-reload", "disable", "enable", "is-active", "list-units", "restart", "show", "start",
				"status", "stop"}
		}
		if init := admin.ClusterOf(s.Environment).Systemd(s.Machine.Name); init != nil {
			return init.Services()
		}
	case "kubectl", "k":
		return kubectl.CompleteCommandLine(admin.ClusterOf(s.Environment), before[1:], prefix)
	}
	return nil
}

var flagPattern = regexp.MustCompile(`--?[a-z]+[a-z-]*`)

// completeFault returns completion candidates for the fault command: its verbs, then the targets and flags of the given
// verb.
func (s *Session) completeFault(before []string, prefix string, machines []string) []string {
	verbs := grantedFaultVerbs(s.Grant)
	if len(before) == 0 {
		return verbs
	}
	kind := findFaultKind(before[0])
	switch {
	case !slices.Contains(verbs, before[0]):
		return nil
	case strings.HasPrefix(prefix, "-"):
		return flagPattern.FindAllString(strings.TrimPrefix(kind.usage, "fault "+before[0]), -1)
	case strings.HasPrefix(prefix, "pod/"):
		return kubectl.CompleteCommandLine(admin.ClusterOf(s.Environment), append([]string{"get"}, before[1:]...), prefix)
	}
	var words []string
	if kind.targetsProcesses() {
		for _, m := range machines {
			for _, component := range KillableProcesses(admin.ClusterOf(s.Environment).World().InspectMachine(m).Processes) {
				words = append(words, component+"@"+m)
			}
		}
		if kind.targetSyntax == targetProcessesOrPods {
			return append(words, "pod/")
		}
	}
	done := prefix[:strings.LastIndexByte(prefix, ',')+1] // the targets already typed in a comma-separated list
	for _, target := range append(machines, s.machineSelectorTargets()...) {
		words = append(words, done+target)
	}
	return words
}

// machineSelectorTargets returns the fault targets that select machines by zone, role or leadership instead of by name.
func (s *Session) machineSelectorTargets() []string {
	spec := admin.ClusterOf(s.Environment).Spec()
	words := []string(nil)
	for _, m := range spec.Machines() {
		if zone := "zone/" + m.Zone; m.Zone != "" && !slices.Contains(words, zone) {
			words = append(words, zone)
		}
	}
	words = append(words, "role/worker", "role/control-plane", "role/etcd")
	if !s.Grant.Allows(program.CapReadSimulatorState) {
		return words
	}
	return append(words, "etcd/leader", "etcd/followers", "holder/kube-controller-manager", "holder/kube-scheduler")
}

// completePath returns the completions of a file path on the session's machine.
func (s *Session) completePath(prefix string) []string {
	dir := prefix[:strings.LastIndex(prefix, "/")+1]
	var words []string
	for _, name := range s.Machine.Disk().DirEntries(s.PathOnMachine(cmp.Or(dir, "."))) {
		full := dir + name
		if s.IsDir(s.PathOnMachine(full)) {
			full += "/"
		}
		if strings.HasPrefix(full, prefix) && (strings.HasPrefix(prefix[len(dir):], ".") || name[0] != '.') {
			words = append(words, full)
		}
	}
	return words
}

// Closed reports whether the last script ended the session with exit.
func (s *Session) Closed() bool { return s.closed }

// SplitCommands splits a script into the commands that a user would enter one by one at a prompt. rest is an incomplete
// command at the end of the text, if any.
func SplitCommands(text string) (commands []string, rest string) {
	text = blankOutPastedPrompts(text)
	begin := 0
	tries := 0
	closing := ""
	for at := 0; at < len(text); {
		line, _, _ := strings.Cut(text[at:], "\n")
		at = min(at+len(line)+1, len(text))
		if at < len(text) && (tries > maxParseAttempts || !strings.Contains(line, closing)) {
			continue
		}
		command := text[begin:at]
		if strings.TrimSpace(command) == "" {
			begin = at
			continue
		}
		file, err := bash.Parse(quoteWaitConditions(command), nil)
		if strings.HasSuffix(strings.TrimRight(command, "\n"), `\`) || syntax.IsIncomplete(err) {
			tries, closing = tries+1, expectedClosingToken(err)
			continue
		}
		if err != nil || len(file.Stmts) > 0 { // skip lines that contain only a comment
			commands = append(commands, strings.TrimRight(command, "\n"))
		}
		begin = at
		tries = 0
		closing = ""
	}
	return commands, text[begin:]
}

// maxParseAttempts limits how often SplitCommands tries to find the end of one command. A heuristic: each attempt
// parses the command from its start. After the limit, all remaining text is treated as one command.
const maxParseAttempts = 300

var closingTokenPattern = regexp.MustCompile("(?:closing quote|here-document|must end with|with) [`\"](.+)[`\"]$")

// expectedClosingToken returns the token that a parse error says is needed to complete the command, or "" if it is
// unknown.
func expectedClosingToken(err error) string {
	if parseErr, ok := errors.AsType[syntax.ParseError](err); ok {
		if found := closingTokenPattern.FindStringSubmatch(parseErr.Text); found != nil {
			return found[1]
		}
	}
	return ""
}
