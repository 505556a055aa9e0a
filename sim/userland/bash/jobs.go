package bash

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// job is a background command. It runs as a process of the machine and outlives the script that started it.
type job struct {
	number       int
	commandLine  string
	process      *hardware.Process
	done         *sim.Future[int]
	status       int
	exitReported bool // the job's termination has been reported
}

// startJob runs a statement as a background job.
func (r *runner) startJob(stmt *syntax.Stmt, io program.Streams) {
	foreground := *stmt
	foreground.Background = false
	j := &job{number: 1, commandLine: formatStatement(&foreground), done: sim.NewFuture[int]()}
	for _, other := range r.jobs {
		j.number = max(j.number, other.number+1)
	}
	if !r.chargeWorkBudget(program.WorkProcesses, 1, io) {
		return
	}
	io.Stdin = program.NewPipeFromText("") // a background job reads from /dev/null
	prompt := io
	io, files, ok := r.redirect(stmt.Redirs, io)
	if !ok {
		return
	}
	foreground.Redirs = nil
	release := io.HoldOutputsOpen()
	inner := r.subshell(nil)
	inner.NestingDepth = 0
	j.process = r.Machine.StartProcess("bash", func(process *hardware.Process) {
		process.Go("job", func(p *sim.Proc) {
			inner.proc = p
			inner.AttachProcess(process)
			process.Exit(inner.runToExit(&foreground, io), "")
		})
	})
	j.process.IsCommand = true
	// For a simple command, bash execs the program, so the process shows that command's arguments.
	if _, simple := stmt.Cmd.(*syntax.CallExpr); simple {
		j.process.Args = strings.Fields(formatStatement(&foreground))
	}
	if r.Grant != nil && r.Grant.OnJobStarted != nil {
		r.Grant.OnJobStarted(j.process)
	}
	j.process.Wait(r.Machine.Scope(), func(status hardware.ExitStatus) {
		j.status = status.Code
		for _, f := range files {
			_ = f.close() // the script may have ended, so a full disk cannot be reported
		}
		release()
		j.done.Resolve(status.Code, nil)
	})
	r.jobs = append(r.jobs, j)
	r.lastJobPID = j.process.PID
	r.LastExitStatus = 0
	if r.Interactive {
		fmt.Fprintf(prompt.Stderr, "[%d] %d\n", j.number, j.process.PID)
	}
}

// formatStatement returns the source text of a statement on a single line.
func formatStatement(stmt *syntax.Stmt) string {
	var b strings.Builder
	if err := syntax.NewPrinter(syntax.SingleLine(true), syntax.SpaceRedirects(true)).Print(&b, stmt); err != nil {
		return "?" // unreachable: a parsed statement can always be printed
	}
	return strings.TrimSpace(b.String())
}

// statusLine formats a job as the jobs builtin lists it. mark is + for the current job and - for the previous one.
func (j *job) statusLine(mark string, withPID bool) string {
	state, end := "Running", " &"
	switch {
	case j.done.Done() && j.status == 0:
		state, end = "Done", ""
	case j.done.Done() && j.status == 143:
		state, end = "Terminated", ""
	case j.done.Done() && j.status == 137:
		state, end = "Killed", ""
	case j.done.Done():
		state, end = "Exit "+strconv.Itoa(j.status), ""
	case j.process.Stopped():
		state, end = "Stopped", ""
	}
	if withPID {
		return fmt.Sprintf("[%d]%-1s %5d %-23s %s%s\n", j.number, mark, j.process.PID, state, j.commandLine, end)
	}
	return fmt.Sprintf("[%d]%-1s  %-23s %s%s\n", j.number, mark, state, j.commandLine, end)
}

func (r *runner) currentJobMarker(j *job) string {
	switch i := slices.Index(r.jobs, j); i {
	case len(r.jobs) - 1:
		return "+"
	case len(r.jobs) - 2:
		return "-"
	}
	return " "
}

// ReportFinishedJobs prints the jobs that have ended since the last prompt. It does nothing in a non-interactive shell.
func (s *Shell) ReportFinishedJobs(io program.Streams) {
	if !s.Interactive {
		return
	}
	r := &runner{Shell: s}
	for _, j := range slices.Clone(s.jobs) {
		if j.done.Done() {
			if !j.exitReported {
				fmt.Fprint(io.Stderr, j.statusLine(r.currentJobMarker(j), false))
			}
			j.exitReported = true
		}
	}
	s.jobs = slices.DeleteFunc(s.jobs, func(j *job) bool { return j.exitReported })
}

func (r *runner) listJobs(args []string, io program.Streams) int {
	long, pids := slices.Contains(args, "-l"), slices.Contains(args, "-p")
	for _, arg := range args[1:] {
		if arg != "-l" && arg != "-p" && arg != "-r" {
			return r.reportInvalidOption(io, "jobs", arg, "jobs [-l] [-p] [-r]")
		}
	}
	shown := r.jobs
	if len(shown) == 0 {
		shown = r.parentJobs
	}
	for _, j := range shown {
		switch {
		case slices.Contains(args, "-r") && j.done.Done():
		case pids:
			fmt.Fprintln(io.Stdout, j.process.PID)
		default:
			fmt.Fprint(io.Stdout, j.statusLine(r.currentJobMarker(j), long))
		}
	}
	r.jobs = slices.DeleteFunc(r.jobs, func(j *job) bool { return j.done.Done() })
	return 0
}

// findJob resolves a job specification: %1, %+, %%, %-, %PREFIX, a PID, or "" for the current job. It returns nil if
// there is no match.
func (r *runner) findJob(name string) *job {
	spec, isJob := strings.CutPrefix(name, "%")
	number, err := strconv.Atoi(spec)
	for i, j := range slices.Backward(r.jobs) {
		last := len(r.jobs) - 1 - i
		switch {
		case name == "", isJob && (spec == "" || spec == "%" || spec == "+"):
			return j
		case isJob && spec == "-" && (last == 1 || len(r.jobs) == 1):
			return j
		case isJob && err == nil && j.number == number, !isJob && err == nil && j.process.PID == number:
			return j
		case isJob && err != nil && spec != "-" && strings.HasPrefix(j.commandLine, spec):
			return j
		}
	}
	return nil
}

// wait implements the wait builtin. It waits for the named jobs and returns the status of the last one, or waits for
// all jobs if none are named.
func (r *runner) wait(args []string, io program.Streams) int {
	args = args[1:]
	if len(args) > 0 && args[0] == "-n" {
		return r.waitForNextJob(args[1:])
	}
	if len(args) == 0 {
		for _, j := range slices.Clone(r.jobs) {
			r.waitForJob(j)
			if r.traps.sigtermPending {
				return 143
			}
		}
		r.jobs = nil
		return 0
	}
	status := 0
	for _, name := range args {
		j := r.findJob(name)
		if j == nil && strings.HasPrefix(name, "%") {
			r.fail(io, program.ExitNotFound, "wait: %s: no such job", name)
			status = program.ExitNotFound
			continue
		} else if j == nil {
			r.fail(io, program.ExitNotFound, "wait: pid %s is not a child of this shell", name)
			status = program.ExitNotFound
			continue
		}
		status = r.waitForJob(j)
		j.exitReported = j.done.Done()
	}
	return status
}

// waitForNextJob implements wait -n: it waits for the next of the named jobs, or of all jobs, to end. A job that has ended
// but was not yet reported counts as the next.
func (r *runner) waitForNextJob(names []string) int {
	next, hasJobs := sim.NewFuture[int](), false
	for _, j := range r.jobs {
		if j.exitReported || len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return r.findJob(name) == j }) {
			continue
		}
		hasJobs = true
		j.done.Then(r.proc.Scope(), func(status int, _ error) {
			if !next.Done() {
				j.exitReported = true
				next.Resolve(status, nil)
				r.traps.trapOrJobChanged.Broadcast()
			}
		})
	}
	if !hasJobs {
		return program.ExitNotFound
	}
	for !next.Done() && !r.traps.sigtermPending {
		r.traps.trapOrJobChanged.Wait(r.proc, sim.NoTimeout)
	}
	if !next.Done() {
		next.Resolve(143, nil) // interrupted by SIGTERM
	}
	status, _ := next.Await(r.proc, sim.NoTimeout) // cannot fail: the future is already resolved
	r.jobs = slices.DeleteFunc(r.jobs, func(j *job) bool { return j.exitReported })
	return status
}

// resumeJob implements fg and bg. fg waits for the job like a foreground command, so Ctrl-C terminates it.
func (r *runner) resumeJob(args []string, io program.Streams) int {
	name := ""
	if len(args) > 1 {
		name = args[1]
	}
	j := r.findJob(name)
	if j == nil {
		if name == "" {
			name = "current"
		}
		r.fail(io, 1, "%s: %s: no such job", args[0], name)
		return 1
	}
	j.process.Signal(hardware.SIGCONT)
	if args[0] == "bg" {
		fmt.Fprintf(io.Stdout, "[%d]%s %s &\n", j.number, r.currentJobMarker(j), j.commandLine)
		return 0
	}
	fmt.Fprintln(io.Stdout, j.commandLine)
	keep := r.proc.Scope().OnKill(func() { j.process.Signal(hardware.SIGKILL) })
	status, _ := j.done.Await(r.proc, sim.NoTimeout) // cannot fail: there is no deadline
	keep()
	r.jobs = slices.DeleteFunc(r.jobs, func(other *job) bool { return other == j })
	return status
}

// ParseSignal converts a signal name or number to a modeled signal. ok is false for any other.
func ParseSignal(name string) (sig hardware.Signal, ok bool) {
	switch strings.TrimPrefix(name, "SIG") {
	case "15", "TERM", "2", "INT", "1", "HUP":
		return hardware.SIGTERM, true
	case "9", "KILL":
		return hardware.SIGKILL, true
	case "19", "STOP":
		return hardware.SIGSTOP, true
	case "18", "CONT":
		return hardware.SIGCONT, true
	}
	return sig, false
}

// SendSignal sends a signal that ParseSignal knows. SIGINT is delivered as SIGTERM, and so is SIGHUP unless the process has a handler for
// it. This substitution is reported as unmodeled, except for Kubernetes components and etcd, which exit on all three signals.
func SendSignal(p *hardware.Process, name string) {
	if name == "1" || strings.HasSuffix(name, "HUP") {
		if wait := p.StartupWait(); wait > 0 {
			p.Scope().After(wait, "SIGHUP", func() { SendSignal(p, name) })
			return
		}
		if p.TrySIGHUP() {
			return
		}
	}
	sig, _ := ParseSignal(name)
	isSubstitute := sig == hardware.SIGTERM && name != "15" && !strings.HasSuffix(name, "TERM")
	if isSubstitute && !strings.HasPrefix(p.Name, "kube") && p.Name != "etcd" {
		p.ReportUnmodeled("SIGHUP and SIGINT are delivered as SIGTERM", "a real program may reload, ignore them or run another trap")
	}
	p.Signal(sig)
}

func (r *runner) kill(args []string, io program.Streams) int {
	args, signal := args[1:], "TERM"
	if len(args) > 0 && strings.HasPrefix(args[0], "-") && args[0] != "--" {
		signal = args[0][1:]
		args = args[1:]
		if signal == "l" || signal == "L" {
			r.refuse(io, 1, "kill: the option -%s is not modelled by ksim", signal)
			return 1
		}
		if (signal == "s" || signal == "n") && len(args) > 0 {
			signal, args = args[0], args[1:]
		}
		signal = strings.ToUpper(signal)
		if _, known := ParseSignal(signal); !known && signal != "0" {
			r.refuse(io, 1, "kill: %s: the signal is not modelled by ksim; there are TERM, KILL, INT, HUP, STOP and CONT", signal)
			return 1
		}
	}
	if len(args) > 0 && args[0] == "--" {
		args = args[1:]
	}
	probe := signal == "0"
	if len(args) == 0 {
		r.fail(io, program.ExitUsage, "kill: usage: kill [-s sigspec | -n signum | -sigspec] pid | jobspec ...")
		return program.ExitUsage
	}
	status := 0
	for _, name := range args {
		process := r.findProcess(name)
		pid, err := strconv.Atoi(name)
		isUnlisted := process == nil && err == nil && (pid <= 1 || pid == shellPID || pid == shellPID-1)
		switch {
		case isUnlisted && probe && pid >= -1: // kill -0 succeeds: PID 1, the shell, its parent and the targets 0 and -1 always exist
		case isUnlisted:
			r.refuse(io, 1, "kill: %s: signalling a process group, PID 1, the shell or its parent is not modelled by ksim", name)
			status = 1
		case process == nil && strings.HasPrefix(name, "%"):
			r.fail(io, 1, "kill: %s: no such job", name)
			status = 1
		case process == nil && strings.Trim(name, "0123456789") != "":
			r.fail(io, 1, "kill: %s: arguments must be process or job IDs", name)
			status = 1
		case process == nil:
			r.fail(io, 1, "kill: (%s) - No such process", name)
			status = 1
		case !probe:
			SendSignal(process, signal)
		}
	}
	return status
}

// findProcess returns the running process with the given job specification or PID, or nil.
func (r *runner) findProcess(name string) *hardware.Process {
	if j := r.findJob(name); j != nil && j.process.Alive() {
		return j.process
	}
	for _, p := range r.Machine.Processes() {
		if strconv.Itoa(p.PID) == name {
			return p
		}
	}
	return nil
}

// Models traps of SIGTERM in a shell that is the main program of a process (bash(1), SIGNALS): the trap runs after the
// foreground command finishes, or immediately during wait. Other signals come from a terminal, which scripts do not
// have. Leaves out: listing traps, and the EXIT trap when a signal terminates the shell.

// traps holds a shell's signal handling state.
type traps struct {
	sigtermCommand   string // the command to run on SIGTERM, or "" for none
	sigtermPending   bool   // SIGTERM has been received but not yet handled
	trapOrJobChanged sim.Signal
}

// AttachProcess makes the shell the main program of p, so that it can trap the SIGTERM sent to p. Without a trap, the
// signal's behavior is unchanged.
func (s *Shell) AttachProcess(p *hardware.Process) { s.process = p }

// AttachMainProcess is like AttachProcess for the environment's MainProcess, if there is one. It then clears MainProcess.
func (s *Shell) AttachMainProcess() {
	s.process = s.MainProcess
	s.MainProcess = nil
}

// setSignalTrap sets the action for a signal: "" ignores it, and "-" restores the default. It reports whether the
// signal is supported.
func (s *Shell) setSignalTrap(name, action string) bool {
	if !slices.Contains([]string{"TERM", "15", "INT", "2", "HUP", "1", "QUIT", "3"}, name) {
		return false
	}
	if name != "TERM" && name != "15" || s.process == nil {
		return true
	}
	if action == "-" {
		if !s.process.IsInit() {
			s.process.OnSIGTERM(nil)
			return true
		}
		action = "" // a container's PID 1 ignores signals for which it has no handler
	}
	s.traps.sigtermCommand = action
	s.process.OnSIGTERM(func() {
		s.traps.sigtermPending = s.traps.sigtermCommand != ""
		s.traps.trapOrJobChanged.Broadcast()
	})
	return true
}

// runPendingTrap runs the SIGTERM trap if the signal has been received.
func (r *runner) runPendingTrap(io program.Streams) {
	if r.traps.sigtermPending {
		r.traps.sigtermPending = false
		status := r.LastExitStatus
		r.eval(r.traps.sigtermCommand, io)
		if !r.exiting {
			r.LastExitStatus = status
		}
	}
}

// waitForJob blocks until the job ends and returns its exit status. If a trapped SIGTERM arrives first, it returns 143.
func (r *runner) waitForJob(j *job) int {
	j.done.Then(r.proc.Scope(), func(int, error) { r.traps.trapOrJobChanged.Broadcast() })
	for !j.done.Done() && !r.traps.sigtermPending {
		r.traps.trapOrJobChanged.Wait(r.proc, sim.NoTimeout)
	}
	if !j.done.Done() {
		return 143
	}
	status, _ := j.done.Await(r.proc, 0) // cannot fail: the job has ended
	return status
}

func signalName(name string) string { return strings.TrimPrefix(strings.ToUpper(name), "SIG") }
