package shell

import (
	"fmt"
	"slices"
	"sort"
	"strings"

	"ksim/sim"
	"ksim/sim/shell/admin"
	"ksim/sim/shell/apt"
	"ksim/sim/shell/etcdctl"
	"ksim/sim/shell/fetch"
	"ksim/sim/shell/hostctl"
	"ksim/sim/shell/kubeadm"
	"ksim/sim/shell/kubectl"
	"ksim/sim/shell/velero"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/coreutils"
	"ksim/sim/userland/program"
	"ksim/sim/userland/shellutils"
)

// Aliases for the types that commands are built from and that callers of this package need.
type (
	command     = program.Program
	programCall = program.Call
	Cluster     = admin.Cluster
	Faults      = admin.Faults
)

// HomeDir is the current user's home directory, the same on every machine.
const HomeDir = program.HomeDir

// commands returns all commands available in the shell.
func commands() []*command {
	short := *kubectl.Program()
	short.Name = "k"
	short.Usage = "k ..."
	short.Help = "the usual alias for kubectl"
	working := slices.Concat([]*command{faultCommand(), kubectl.Program(), &short}, editorStubs(), etcdctl.Programs(),
		withHelpFlag(sshCommand(), scpCommand(), rsyncCommand()), withHelpFlag(shellutils.WrapperPrograms()...),
		shellutils.Builtins(), bash.Builtins(),
		withHelpFlag(coreutils.Programs()...), withHelpFlag(hostctl.Programs()...), withHelpFlag(hostctl.MachineInfoPrograms()...),
		[]*command{kubeadm.Program(), velero.Program()},
		withHelpFlag(apt.Programs()...), withHelpFlag(fetch.Programs()...), withHelpFlag(waitCommand()), []*command{helpCommand()})
	// Drop the stub of any command that is implemented.
	missing := slices.DeleteFunc(unsupportedCommands(), func(stub *command) bool {
		return slices.ContainsFunc(working, func(c *command) bool { return c.Name == stub.Name })
	})
	return append(working, missing...)
}

// editorStubs returns stubs for vi, vim and nano. The interactive prompt opens the user's own editor instead, so the stubs only print
// the error that the real programs (vim 9, nano 7) print without a terminal, and explain when ksim can open an editor.
func editorStubs() []*command {
	const noTerminal = "Vim: Warning: Output is not to a terminal\nVim: Warning: Input is not from a terminal\n" +
		"Vim: Error reading input, exiting...\nVim: Finished."
	var list []*command
	for _, e := range [][2]string{{"vi", noTerminal}, {"vim", noTerminal}, {"nano", "Too many errors from stdin"}} {
		list = append(list, &command{Name: e[0], Usage: e[0] + " FILE", Help: "edit a file in your own editor (interactive sessions only)",
			Run: func(c *programCall) int {
				c.Failf(1, "%s", e[1])
				return c.Refusef(1, "ksim opens an editor only for a typed line with just vi, nano or kubectl edit")
			}})
	}
	return list
}

// unsupportedCommands returns stubs for programs that ksim does not model. Each fails with a suggestion of what to use
// instead.
func unsupportedCommands() []*command {
	var list []*command
	for _, r := range [][2]string{
		{"less", "pagers are not available; use cat, head, tail or grep"},
		{"more", "pagers are not available; use cat, head, tail or grep"},
		{"top", "full-screen programs are not available; use kubectl top"},
		{"netstat", "use ss -ltnp"},
		{"sysctl", "kernel parameters are not modelled by ksim; machines already forward packets as Kubernetes requires"},
		{"modprobe", "kernel modules are not modelled by ksim; machines already have overlay and br_netfilter"},
		{"timedatectl", "time synchronization is not modelled by ksim; use date, and date -s to set the clock"},
		{"perl", "it is not modelled by ksim; use sed, awk or grep"},
		{"minikube", "it is not modelled by ksim; the cluster is running, and kubectl get nodes -o wide shows its addresses"},
		{"ssh-keygen", "SSH keys are not modelled by ksim; ssh works without them"},
		{"man", "there are no man pages; use help, or COMMAND --help"},
	} {
		list = append(list, &command{Name: r[0], Usage: r[0], Help: "not here: " + r[1], Run: func(c *programCall) int {
			c.Env.ReportUnmodeledCommand(r[0], r[0]+": "+r[1])
			return c.Failf(1, "%s: %s", r[0], r[1])
		}})
	}
	return list
}

// cachedCommandLookup returns a function that looks up commands by name. Unlike findCommand, which rebuilds the command list
// on every call, it uses a map cached per cluster.
func cachedCommandLookup(cluster Cluster) func(name string) *command {
	type key struct{}
	byName := cluster.Kernel().Singleton(key{}, func() any {
		all := map[string]*command{}
		for _, c := range commands() {
			sim.Assert(all[c.Name] == nil, "two commands are named %s", c.Name)
			all[c.Name] = c
		}
		return all
	}).(map[string]*command)
	return func(name string) *command {
		if kubectl.IsVersionedProgramName(name) {
			name = "kubectl"
		}
		return byName[name]
	}
}

// findCommand returns the command with the given name, or nil.
func findCommand(name string) *command {
	if kubectl.IsVersionedProgramName(name) {
		name = "kubectl"
	}
	for _, c := range commands() {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// CommandNames returns the names of all commands, sorted.
func CommandNames() []string {
	var names []string
	for _, c := range commands() {
		names = append(names, c.Name)
	}
	sort.Strings(names)
	return names
}

// CommandList returns the usage and help text of every command, formatted for 80 columns.
func CommandList() string {
	var b strings.Builder
	for _, c := range commands() {
		b.WriteString(helpEntry(c.Usage, c.Help))
	}
	return b.String()
}

// helpEntry formats one command for a help listing: its usage line, with the help text below.
func helpEntry(usage, help string) string { return fmt.Sprintf("  %s\n      %s\n", usage, help) }

func helpCommand() *command {
	return &command{Name: "help", Usage: "help [COMMAND]", Help: "explain a command, or list all", Run: func(c *programCall) int {
		if len(c.Args) < 2 || c.Args[1] == "all" {
			c.Printf("%s", CommandList())
			return 0
		}
		found := findCommand(c.Args[1])
		if found == nil {
			return c.Failf(1, "help: no command %q; help all lists them", c.Args[1])
		}
		c.Printf("%s", usageText(found))
		return 0
	}}
}

func usageText(c *command) string { return fmt.Sprintf("Usage: %s\n  %s\n", c.Usage, c.Help) }

// withHelpFlag adds support for --help to each of the programs and returns them.
func withHelpFlag(programs ...*command) []*command {
	for _, p := range programs {
		run := p.Run
		if run == nil {
			continue
		}
		p.Run = func(c *programCall) int {
			if len(c.Args) != 2 || c.Args[1] != "--help" {
				return run(c)
			}
			c.Printf("%s", usageText(p))
			return 0
		}
	}
	return programs
}
