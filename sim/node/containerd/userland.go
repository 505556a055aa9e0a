package containerd

import (
	"bytes"
	"cmp"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd/images"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models containers whose command is a shell or one of the basic utilities that every Linux distribution image
// includes. Leaves out: user permissions.

// isShell reports whether a program is a shell.
func isShell(name string) bool {
	return slices.Contains([]string{"sh", "bash", "ash", "dash"}, path.Base(name))
}

// simulatedCommand returns the command that the simulated userland runs in the container. It returns nil if ksim does
// not simulate the container's program, as is the case for most images.
func (c *Container) simulatedCommand() []string {
	if len(c.Argv) == 0 && c.image.Profile != nil && c.image.HasShell {
		return []string{"sh"}
	}
	if len(c.Argv) == 0 || strings.HasPrefix(c.Argv[0], "-") || !c.CanSimulateCommand(c.Argv) {
		return nil
	}
	return c.Argv
}

// runMain runs a command as the container's PID 1.
func (c *Container) runMain(argv []string) {
	r, log := c.runtime, &logWriter{container: c}
	switch {
	case !c.Stdin:
		c.stdin = program.NewPipeFromText("")
	case c.TTY:
		c.stdin = program.NewTTY(log)
		c.stdin.TTY().Interrupt = c.Interrupt
	default:
		c.stdin = &program.Pipe{}
	}
	c.shellProcess = r.machine.StartContainerInit(path.Base(argv[0]), func(p *hardware.Process) {
		p.OnSIGTERM(func() {}) // the kernel does not deliver unhandled signals to a container's PID 1
		p.Go(p.Name, func(proc *sim.Proc) {
			shell := c.newShell(p, argv, c.findMainCommandProgram, nil)
			shell.IsUnattended = true
			c.trackScriptCPU(p, shell.Budget)
			status := c.run(proc, shell, argv, program.Streams{Stdin: c.stdin, Stdout: log, Stderr: log})
			log.flush()
			p.Exit(status, "")
		})
	})
	c.shellProcess.IsCommand = true // Otherwise the trace would treat the next sh process, in any container, as a restart of this one.
	c.shellProcess.SetContainerRoot(containerRootDir+c.ID, c.Mounts)
	c.shellProcess.Wait(c.scope, func(status hardware.ExitStatus) { r.recordExit(c, status.Code, "") })
}

// StdinPipe returns the container's stdin. It returns nil if the container has none or ksim does not simulate its program.
func (c *Container) StdinPipe() *program.Pipe {
	if !c.Stdin {
		return nil
	}
	return c.stdin
}

// WriteAndCloseStdin writes text to the container's stdin and then closes it.
func (c *Container) WriteAndCloseStdin(text string) {
	if input := c.StdinPipe(); input != nil {
		_, _ = input.Write([]byte(text)) // the container may not be reading its stdin
		input.CloseWrite()
	}
}

// Interrupt simulates Ctrl-C at the container's terminal, which terminates its script.
func (c *Container) Interrupt() {
	if c.shellProcess != nil && c.shellProcess.Alive() {
		c.shellProcess.Exit(program.ExitInterrupted, "interrupted")
	}
}

// newShell returns a shell that runs a command as process p in the container.
func (c *Container) newShell(p *hardware.Process, argv []string, find func(string) *program.Program,
	fileCauses map[string]sim.EventID) *bash.Shell {
	env := c.ScriptEnvironment(argv)
	if toHostPath := env.ContainerToHostPath; fileCauses != nil {
		env.ContainerToHostPath = func(file string) string {
			onHost := toHostPath(file)
			fileCauses[onHost] = c.runtime.machine.Disk().ChangeCause(onHost)
			return onHost
		}
	}
	shell := bash.New(env, find)
	shell.AttachProcess(p)
	return shell
}

// ScriptEnvironment is like Environment, for a shell that runs argv. For an interactive shell, argv is nil.
func (c *Container) ScriptEnvironment(argv []string) *program.Environment {
	origin := program.OriginLearnerInContainer
	if slices.ContainsFunc(c.Mounts, isSystemMount) {
		origin = program.OriginLearnerOnMachine
	}
	env := c.Environment()
	env.MarkIfLearnerScript(c.Namespace+"/"+c.Name+" "+program.JoinArgs(argv), origin)
	return env
}

// isSystemMount reports whether a mount gives access to the machine's configuration or programs.
func isSystemMount(m hardware.Mount) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(m.HostPath, "/"), "/")
	return slices.Contains([]string{"", "etc", "root", "usr"}, top)
}

// run runs a command to completion and returns its exit status.
func (c *Container) run(proc *sim.Proc, shell *bash.Shell, argv []string, streams program.Streams) int {
	argv = slices.Clone(argv)
	argv[0] = c.resolveScript(argv[0])
	if name := path.Base(argv[0]); c.isProgramSimulated(name) && !c.isScript(argv[0]) {
		argv[0] = name
	}
	if _, isScript := inlineScript(argv); !isScript || !isShell(argv[0]) {
		return shell.ExecAsMainProgram(proc, argv, streams)
	}
	invocation := bash.ParseInvocation(argv[1:])
	if status := shell.SetOptions(invocation.Options, streams); status != 0 {
		return status
	}
	name, params := argv[0], invocation.Operands[1:]
	if len(params) > 0 {
		name, params = params[0], params[1:]
	}
	return shell.WithParams(name, params).RunScript(proc, invocation.Operands[0], streams)
}

// inlineScript returns the script of a command such as sh -c SCRIPT or env bash -euo pipefail -c SCRIPT.
func inlineScript(argv []string) (script string, found bool) {
	if len(argv) > 0 && path.Base(argv[0]) == "env" {
		argv = argv[1:]
		for len(argv) > 0 && strings.Contains(argv[0], "=") {
			argv = argv[1:]
		}
	}
	if len(argv) == 0 || !isShell(argv[0]) {
		return "", false
	}
	invocation := bash.ParseInvocation(argv[1:])
	if !invocation.HasCommandFlag || len(invocation.Operands) == 0 {
		return "", false
	}
	return invocation.Operands[0], true
}

// Environment returns the initial environment of a new process in the container.
func (c *Container) Environment() *program.Environment {
	c.unpackImageFiles()
	env := program.NewEnvironment(c.runtime.extraPrograms().ClusterAccess, c.runtime.machine)
	env.ContainerToHostPath = func(file string) string {
		c.reportUnmodeledProcPath(file)
		return c.hostPath(file)
	}
	env.CheckContainerWrite = c.checkWrite
	env.ContainerHasCapability = c.hasCapability
	env.Dir = path.Join("/", c.WorkingDir)
	env.UsesBusyBox = c.image.UsesBusyBox()
	env.PodIP, env.User = c.podIP(), c.User
	clear(env.Vars)
	if c.Env != nil {
		for name, value := range c.Env() { // any order: each variable is set independently
			env.ExportVar(name, value)
		}
	}
	env.AssignVar("PWD", env.Dir)
	return env
}

func (r *Runtime) extraPrograms() ExtraPrograms {
	if r.options.ExtraPrograms == nil {
		return ExtraPrograms{}
	}
	return *r.options.ExtraPrograms
}

// logWriter appends a container's output to its log, line by line.
type logWriter struct {
	container   *Container
	partialLine []byte
}

func (w *logWriter) Write(b []byte) (int, error) {
	w.partialLine = append(w.partialLine, b...)
	for {
		line, rest, whole := bytes.Cut(w.partialLine, []byte("\n"))
		if !whole {
			// flush partial lines, so that an attached client sees them immediately
			if c := w.container; c.Stdin && len(line) > 0 {
				c.Log = append(c.Log, LogLine{At: c.runtime.machine.Clock().Now(), Text: string(line), Partial: true})
				w.partialLine = nil
				c.wakeLogWaiters()
			}
			return len(b), nil
		}
		w.appendLine(string(line))
		w.partialLine = rest
	}
}

func (w *logWriter) appendLine(line string) {
	c := w.container
	c.Log = append(c.Log, LogLine{At: c.runtime.machine.Clock().Now(), Text: line})
	c.wakeLogWaiters()
}

func (w *logWriter) flush() {
	if len(w.partialLine) > 0 {
		w.appendLine(string(w.partialLine))
	}
}

// ExecResult is the output and exit status of a command that ran in a container.
type ExecResult struct {
	Stdout, Stderr string
	Status         int
	// FileCauses maps the host path of each file that a hook or probe used to the trace event that last changed it, or to 0 if unknown.
	FileCauses map[string]sim.EventID
}

// Spawn starts a user's command as an additional process in the container. The process is killed when the container exits.
func (c *Container) Spawn(argv []string, streams program.Streams) *hardware.Process {
	return c.spawn(argv, streams, c.FindProgram, nil)
}

// spawn starts a process in the container. fileCauses is nil for a user's command. For a hook or probe, the process fills it in as
// described for ExecResult.FileCauses.
func (c *Container) spawn(argv []string, streams program.Streams, find func(string) *program.Program,
	fileCauses map[string]sim.EventID) *hardware.Process {
	process := c.runtime.machine.StartProcess(path.Base(argv[0]), func(process *hardware.Process) {
		process.Go(process.Name, func(proc *sim.Proc) {
			shell := c.newShell(process, argv, find, fileCauses)
			shell.IsUnattended = fileCauses != nil
			c.trackScriptCPU(process, shell.Budget)
			process.Exit(c.run(proc, shell, argv, streams), "")
		})
	})
	process.IsCommand = true
	process.SetContainerRoot(containerRootDir+c.ID, c.Mounts)
	process.Scope().OnKill(c.scope.OnKill(func() { process.Signal(hardware.SIGKILL) }))
	return process
}

// observedBuffer is a buffer that calls a function after each write.
type observedBuffer struct {
	text    bytes.Buffer
	onWrite func()
}

func (b *observedBuffer) Write(data []byte) (int, error) {
	defer b.onWrite()
	return b.text.Write(data)
}

// Exec runs a user's command in the container until it exits, on behalf of process p on the same machine. It calls onOutput whenever
// the command writes.
func (c *Container) Exec(p *sim.Proc, argv []string, stdin string, onOutput func()) ExecResult {
	out, errs := observedBuffer{onWrite: onOutput}, observedBuffer{onWrite: onOutput}
	process := c.Spawn(argv, program.Streams{Stdin: program.NewPipeFromText(stdin), Stdout: &out, Stderr: &errs})
	status, _ := awaitExit(p, process, sim.NoTimeout)
	return ExecResult{Stdout: out.text.String(), Stderr: errs.text.String(), Status: status}
}

// ExecHook is like Exec for a lifecycle hook. If the command has not exited after timeout, it is killed and ok is false.
func (c *Container) ExecHook(p *sim.Proc, argv []string, timeout time.Duration) (e ExecResult, ok bool) {
	var out, errs bytes.Buffer
	fileCauses := map[string]sim.EventID{}
	process := c.spawn(argv, program.Streams{Stdin: program.NewPipeFromText(""), Stdout: &out, Stderr: &errs}, c.findHookProgram, fileCauses)
	status, ok := awaitExit(p, process, timeout)
	return ExecResult{out.String(), errs.String(), status, fileCauses}, ok
}

// awaitExit blocks p until a process exits, and returns its exit status. After timeout, it kills the process and ok is false.
func awaitExit(p *sim.Proc, process *hardware.Process, timeout time.Duration) (status int, ok bool) {
	done := sim.NewFuture[int]()
	process.Wait(p.Scope(), func(exit hardware.ExitStatus) { done.Resolve(exit.Code, nil) })
	status, err := done.Await(p, timeout)
	if err != nil {
		process.Signal(hardware.SIGKILL)
	}
	return status, err == nil
}

// ExecProbe is like ExecHook, but for probes. An unsimulated server would create the files that its probes check, so until
// a probe has really succeeded once, it is assumed to succeed while the server is live.
func (c *Container) ExecProbe(p *sim.Proc, argv []string, timeout time.Duration) (e ExecResult, ok bool) {
	e, ok = c.ExecHook(p, argv, timeout)
	switch command := strings.Join(argv, " "); {
	case !ok || !c.runsUnmodeledServer() || cannotContactServers(argv):
	case e.Status == 0:
		c.passedExecProbes = append(c.passedExecProbes, command)
	case !slices.Contains(c.passedExecProbes, command) && c.IsLiveAt(p.Now()):
		e = ExecResult{FileCauses: e.FileCauses}
	}
	return e, ok
}

// cannotContactServers reports whether a command's result cannot depend on a server, because it mentions no file and no
// program that could contact one.
func cannotContactServers(argv []string) bool {
	text := strings.Join(argv[1:], " ")
	usesTool := func(tool string) bool { return path.Base(argv[0]) == tool || strings.Contains(text, tool+" ") }
	return UnsimulatedPrograms(argv) == "" && !strings.ContainsAny(text, "/$") && !slices.ContainsFunc(NetworkToolNames(), usesTool)
}

// runsUnmodeledServer reports whether the container runs a server whose contents ksim does not know.
func (c *Container) runsUnmodeledServer() bool {
	return c.IsServer() && !c.ImageContentsKnown()
}

// chroot runs a command or a shell with the machine's files and programs. No other root directory is supported. The command keeps the
// container's capabilities, and cannot write to a read-only volume.
func (c *Container) chroot(call *program.Call) int {
	tools := c.runtime.extraPrograms()
	switch {
	case len(call.Args) < 2:
		return call.Failf(1, "chroot: missing operand")
	case !call.Env.IsDir(call.Env.PathOnMachine(call.Args[1])):
		return call.Failf(1, "chroot: cannot change root directory to '%s': No such file or directory", call.Args[1])
	case !c.hasCapability("SYS_CHROOT"):
		return call.Failf(1, "chroot: cannot change root directory to '%s': Operation not permitted", call.Args[1])
	case call.Env.PathOnMachine(call.Args[1]) != "/" || tools.FindOnHost == nil:
		return call.Refusef(1, "chroot: only a volume with the machine's / is modelled by ksim as a new root")
	}
	env := program.NewEnvironment(tools.ClusterAccess, c.runtime.machine)
	argv := slices.Clone(call.Args[2:])
	root := call.Env.Abs(call.Args[1])
	env.Dir = "/"
	env.ContainerHasCapability = c.hasCapability
	env.CheckContainerWrite = func(file string) error { return c.checkWrite(path.Join(root, file)) }
	env.NestingDepth = call.Env.NestingDepth
	env.Budget = call.Env.Budget
	if call.Env.Origin != program.OriginDefault {
		env.Origin = program.OriginLearnerOnMachine
	}
	if len(argv) == 0 {
		argv = []string{"sh"}
	}
	if images.InBinDir(argv[0]) {
		argv[0] = path.Base(argv[0])
	}
	if len(argv) == 1 && isShell(argv[0]) && call.Stdin.IsTerminal() {
		call.OpenedNestedShell = &program.NestedShell{Env: env, FindProgram: tools.FindOnHost, IsAlive: func() bool { return c.State == ContainerRunning }}
		return 0
	}
	return bash.New(env, tools.FindOnHost).Execute(call.Proc, env, argv, call.Streams)
}

// runPSCommand lists the container's main process, those of the containers that share its process namespace, and itself. It
// ignores flags and omits child processes.
func (c *Container) runPSCommand(call *program.Call) int {
	call.Printf("PID   USER     TIME  COMMAND\n")
	pid := 1
	show := func(of *Container, command string) {
		user := strconv.FormatInt(of.User.UID, 10)
		if user == "0" {
			user = "root"
		}
		call.Printf("%5d %-9s 0:00 %s\n", pid, user, command)
		pid += 6
	}
	if c.SharesProcessNamespace {
		call.Printf("%5d %-9d 0:00 /pause\n", pid, pauseUID)
		pid += 6
	}
	isListed := false
	for _, other := range slices.Backward(c.pod.containers) {
		if other.State == ContainerRunning && c.seesProcessesOf(other) {
			command := cmp.Or(program.JoinArgs(other.simulatedCommand()), program.JoinArgs(other.Argv), other.ProgramName())
			show(other, command)
			isListed = isListed || other == c && path.Base(command) == program.JoinArgs(call.Args)
		}
	}
	if !isListed { // ps is not the container's main process
		show(c, program.JoinArgs(call.Args))
	}
	return 0
}

// pauseUID is the user of the pause image (build/pause/Dockerfile).
const pauseUID = 65535

// seesProcessesOf reports whether another container of the pod has the same process namespace.
func (c *Container) seesProcessesOf(other *Container) bool {
	return c.SharesProcessNamespace || cmp.Or(c.TargetContainer, c.Name) == cmp.Or(other.TargetContainer, other.Name)
}

// reportUnmodeledProcPath warns the user that /proc/PID is not modeled, if a path such as /proc/1/root may refer to another container's
// process.
func (c *Container) reportUnmodeledProcPath(file string) {
	if !c.SharesProcessNamespace && c.TargetContainer == "" {
		return
	}
	if rest, found := strings.CutPrefix(file, "/proc/"); found && rest != "" && '0' <= rest[0] && rest[0] <= '9' {
		c.runtime.machine.ReportUnmodeled("a container has no /proc/PID for the processes of other containers",
			"a real one finds their files in /proc/PID/root")
	}
}
