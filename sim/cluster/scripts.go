package cluster

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/systemd"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models services that run a shell script or one of the shell's commands. Leaves out: interpreters other than the shell.

// isShellCommand reports whether the machines' shells have a command of that name, other than a server such as etcd.
func (c *Cluster) isShellCommand(name string) bool {
	servers := []string{"etcd", "kubelet", "containerd", "haproxy", "nginx", "keepalived"}
	if name == "" || slices.Contains(servers, name) || strings.HasPrefix(name, "kube-") {
		return false
	}
	return c.containerTools.FindOnHost != nil && c.findUnitCommand(name) != nil
}

// findUnitCommand looks up a shell command by name or by a path such as /bin/sleep. It returns nil if there is none.
func (c *Cluster) findUnitCommand(name string) *program.Program {
	base := program.NameFromBinPath(name)
	if base == "" {
		return c.containerTools.FindOnHost(name)
	}
	found := c.containerTools.FindOnHost(base)
	if found == nil || found.Run == nil {
		return nil
	}
	return &program.Program{Name: name, Run: func(call *program.Call) int {
		call.Args = append([]string{base}, call.Args[1:]...)
		return found.Run(call)
	}}
}

// scriptProgram returns the program that runs a file whose text starts with #!.
func (c *Cluster) scriptProgram(h *host, file string, text []byte) systemd.Program {
	interpreter, _, _ := bytes.Cut(text[len("#!"):], []byte("\n"))
	isShell := func(word string) bool { return slices.Contains([]string{"sh", "bash", "dash"}, path.Base(word)) }
	if slices.ContainsFunc(strings.Fields(string(interpreter)), isShell) && c.isShellCommand("sh") {
		return c.shellProgram(h, file)
	}
	return func(p *hardware.Process, _ []string) {
		p.ReportUnmodeled("the script "+file+" is not run, because it is not a shell script", "a real machine runs its interpreter")
	}
}

// shellProgram returns the program that runs a command or script as a service, with its output in the journal.
func (c *Cluster) shellProgram(h *host, command string) systemd.Program {
	return func(p *hardware.Process, argv []string) {
		env := program.NewEnvironment(c.containerTools.ClusterAccess, h.machine)
		env.Dir = h.systemdManager.WorkingDirectory(p)
		env.AssignVar("PWD", env.Dir)
		env.Budget.BusyLoopWhenExceeded = true
		for _, variable := range p.Environ() {
			name, value, _ := strings.Cut(variable, "=")
			env.ExportVar(name, value)
		}
		text := h.machine.Disk().ReadText(command) // empty unless the command is a script
		env.MarkIfLearnerScript(command+" "+program.JoinArgs(argv)+"\n"+text, program.OriginLearnerOnMachine)
		output := h.systemdManager.Output(p)
		// This event becomes the trace cause of the script's commands, so that they do not look like commands typed by a user.
		started := p.Scope().Emit(sim.Event{Level: sim.LevelDetail, Component: "systemd", Reason: "ScriptStarted",
			Object: "machine/" + h.Name, Message: program.QuoteCommandLine(append([]string{command}, argv...))})
		p.Go(p.Name, func(proc *sim.Proc) {
			proc.SetCause(started)
			shell := bash.New(env, c.findUnitCommand)
			shell.AttachProcess(p)
			streams := program.Streams{Stdin: program.NewPipeFromText(""), Stdout: output, Stderr: output}
			file := command
			if !path.IsAbs(file) { // systemd has already found the program, so the unit's PATH does not apply
				file = "/usr/bin/" + command
			}
			p.Exit(shell.ExecAsMainProgram(proc, append([]string{file}, argv...), streams), "")
		})
	}
}
