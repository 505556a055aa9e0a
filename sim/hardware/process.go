package hardware

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// Process is an operating system process that a component runs in. Its scope is killed when it exits.
type Process struct {
	Name string
	PID  int
	// Args is the command line of a process that a shell has started, and nil for others.
	Args []string
	// IsCommand marks a process that runs a command or script, such as kubectl, and not a daemon. Its exit is not recorded as an outage.
	IsCommand bool
	// PodIP is the IP address of the pod whose network the process uses, or "" for the host network.
	PodIP string
	// TransportProtocol is the protocol that the packet filter sees for the process's connections; "" means TCP.
	TransportProtocol string

	machine           *Machine
	scope             *sim.Scope
	alive             bool
	mainHasRun        bool
	stopped           bool // paused by SIGSTOP
	stoppedAt         sim.Time
	startedAt         sim.Time
	startCause        sim.EventID
	onSIGTERM         func()
	onSIGHUP          func()
	onInterfaceChange func(online bool)
	isInit            bool // the process is PID 1 of a container
	isPeriodicCheck   bool // the process is a periodic check; see StartPeriodicCheckProcess
	exitWaiters       []exitWaiter
	status            ExitStatus
	sockets           SocketSet
	observableState   any
	containerRootDir  string // root directory of the process's container; "" outside a container
	mounts            []Mount
	environment       func() map[string]string
	stateChangeQueued bool // the process is already in Datacenter.changedProcesses

	// The remaining fields record causes for the trace.
	pauseOutage, outageSinceExit, lastServingFailure outage
	outageCauseCallbacks                             []func(since sim.Time) sim.EventID
	findingBlockedCause                              bool

	inputFiles        map[string]sim.EventID // the Disk.ChangeCause of each file at the time when the process read it
	changedInputEvent sim.EventID            // the InputFileChanged event of this start, or 0
	wrongPortEvent    sim.EventID            // the WrongPortDialed event of this process, or 0
}

type exitWaiter struct {
	scope  *sim.Scope
	onExit func(ExitStatus)
}

// ExitStatus describes how a process ended. Code is the status that a shell would show, such as 137 for SIGKILL and 143
// for SIGTERM, or -1 if the machine lost power.
type ExitStatus struct {
	Code   int
	Reason string
}

// Signal is a POSIX signal.
type Signal int

// The signals that ksim models.
const (
	SIGTERM Signal = iota
	SIGKILL
	SIGSTOP
	SIGCONT
)

// highestSignal is SIGRTMAX on Linux. A process that a signal ends has the exit code 128 plus the number of the signal.
const highestSignal = 64

// processStartupDelay is the time from fork until main starts. It is an estimate, not a measurement.
const processStartupDelay = time.Millisecond

// StartProcess starts a process and runs main as a callback in its scope. If the machine is off, the returned process is
// already dead.
func (m *Machine) StartProcess(name string, main func(*Process)) *Process {
	return m.startProcess(&Process{Name: name}, &m.processes, main)
}

// StartObserverProcess starts a process on behalf of an observer. It depends on the machine's power and network but is not
// listed by Processes, so nothing on the machine can see or signal it.
func (m *Machine) StartObserverProcess(name string, main func(*Process)) *Process {
	return m.startProcess(&Process{Name: name}, &m.observerProcesses, main)
}

// StartPeriodicCheckProcess starts a short-lived process for a periodic check. It is not listed by Processes, and its start and exit
// do not wake quiesced checkers (see Datacenter.WakePeriodicCheckers).
func (m *Machine) StartPeriodicCheckProcess(name string, main func(*Process)) *Process {
	return m.startProcess(&Process{Name: name, isPeriodicCheck: true}, &m.observerProcesses, main)
}

func (m *Machine) startProcess(p *Process, list *[]*Process, main func(*Process)) *Process {
	m.pidCounter++
	name := p.Name
	p.PID = 300 + m.pidCounter
	p.machine = m
	p.alive = m.up
	p.startedAt = m.datacenter.kernel.Now()
	p.startCause = m.datacenter.kernel.Cause()
	p.scope = m.scope.Child(name).SetTraceLabels(m.Name, name)
	p.sockets.machine = m
	p.sockets.scope = p.scope
	p.sockets.process = p
	if !m.up {
		p.status = ExitStatus{Code: -1, Reason: "machine is off"}
		return p
	}
	*list = append(*list, p)
	if ended := m.lastExitByProgram[name]; ended != nil {
		ended.endByRestart(p)
	}
	p.recordReconfiguration()
	if !p.isPeriodicCheck {
		m.notifyChanged()
	}
	p.scope.After(processStartupDelay, "main", func() { p.runMain(main) })
	return p
}

// Processes returns the running processes in the order they started.
func (m *Machine) Processes() []*Process { return m.processes }

// Machine returns the machine that the process runs on.
func (p *Process) Machine() *Machine { return p.machine }

// Scope returns the scope that is killed when the process exits.
func (p *Process) Scope() *sim.Scope { return p.scope }

// Kernel returns the simulation kernel.
func (p *Process) Kernel() *sim.Kernel { return p.scope.Kernel() }

// StartedAt returns when the process was started.
func (p *Process) StartedAt() sim.Time { return p.startedAt }

// StartCause returns the trace event that caused the process to start.
func (p *Process) StartCause() sim.EventID { return p.startCause }

// StartupWait returns how long to wait for the main function of a new process to run, or 0 if it has run. Until then, the process has
// no signal handlers.
func (p *Process) StartupWait() time.Duration {
	if p.mainHasRun {
		return 0
	}
	return processStartupDelay
}

// Alive reports whether the process has not exited.
func (p *Process) Alive() bool { return p.alive }

// Stopped reports whether the process is stopped by SIGSTOP.
func (p *Process) Stopped() bool { return p.stopped }

// StoppedSince returns the time and trace cause of the process's most recent SIGSTOP, or zeros if there was none.
func (p *Process) StoppedSince() (at sim.Time, cause sim.EventID) {
	return p.stoppedAt, p.pauseOutage.cause
}

// Go starts a simulated thread in the process.
func (p *Process) Go(name string, body func(*sim.Proc)) *sim.Proc { return p.scope.Go(name, body) }

// SetObservableState sets the view of the process's internal state that observers (the UI, expectations and reports) see.
// Simulated components must not read each other's views.
func (p *Process) SetObservableState(view any) { p.observableState = view }

// NotifyObservableStateChanged notifies observers that the process's published view has changed.
func (p *Process) NotifyObservableStateChanged() {
	if !p.stateChangeQueued {
		p.stateChangeQueued = true
		p.machine.datacenter.changedProcesses = append(p.machine.datacenter.changedProcesses, p)
		p.machine.datacenter.onChange()
	}
}

// ObservableState returns the value set by SetObservableState, or nil once the process has exited.
func (p *Process) ObservableState() any {
	if !p.alive {
		return nil
	}
	return p.observableState
}

// Exit terminates the process. Its scope is killed, its connections are reset and its waiters are notified.
func (p *Process) Exit(code int, why string) {
	if !p.alive {
		return
	}
	for _, list := range [...]*[]*Process{&p.machine.processes, &p.machine.observerProcesses} {
		if i := slices.Index(*list, p); i >= 0 {
			*list = append((*list)[:i:i], (*list)[i+1:]...)
		}
	}
	if !p.isPeriodicCheck {
		p.machine.notifyChanged()
	}
	if p.stopped {
		p.machine.datacenter.powerAndPauseCount++
	}
	failed := code > 0 && code < 128 || code > 128+highestSignal
	if failed && p.changedInputEvent != 0 && p.Kernel().Cause() == p.changedInputEvent {
		p.Kernel().SetCause(p.startCause) // The changed input file did not fix the program, but it did not cause this failure either.
	}
	if failed {
		p.traceFailedStart(why)
	}
	p.recordBlockedAtExit()
	p.outageSinceExit.begin(p.Kernel())
	if p.machine.lastExitByProgram == nil {
		p.machine.lastExitByProgram = map[string]*programExit{}
	}
	if !p.IsCommand && !p.isPeriodicCheck {
		p.recordProgramExit(failed)
	}
	// The remaining failure codes come from systemd when it cannot execute the program, so the program printed no error.
	if failed && (code < 128 || code == 255) {
		p.appendLogEntry(&p.machine.exitErrorsByProgram, preformattedLogLine(why))
	}
	p.scope.Kill(why)
	p.cleanUp(ExitStatus{Code: code, Reason: why})
}

// cleanUp does the operating system's cleanup after a process has exited.
func (p *Process) cleanUp(status ExitStatus) {
	p.alive, p.status = false, status
	p.recordEndedProcess()
	// Drop references, since dead processes are often retained and would keep this memory alive.
	p.observableState = nil
	p.onSIGTERM = nil
	p.onSIGHUP = nil
	p.onInterfaceChange = nil
	p.environment = nil
	p.outageCauseCallbacks = nil
	p.inputFiles = nil
	p.sockets.abandonConns()
	if o := p.machine.datacenter.net.observer; o != nil {
		o.ProcessExited(p)
	}
	if p.machine.listeners != nil {
		for _, list := range p.machine.listeners { // any order: each listener of the dead process is closed independently
			for _, l := range list {
				if l.process == p {
					l.Close()
				}
			}
		}
	}
	waiters := p.exitWaiters
	p.exitWaiters = nil
	for _, w := range waiters {
		w.scope.After(0, "wait", func() { w.onExit(status) })
	}
}

// Wait calls fn in scope s when the process exits, or right away if it already has.
func (p *Process) Wait(s *sim.Scope, fn func(ExitStatus)) {
	if !p.alive {
		s.After(0, "wait", func() { fn(p.status) })
		return
	}
	p.exitWaiters = append(p.exitWaiters, exitWaiter{s, fn})
}

// OnSIGTERM sets the process's SIGTERM handler. Without one, SIGTERM terminates the process with status 143, or 2 if it is
// PID 1 of a container.
func (p *Process) OnSIGTERM(fn func()) { p.onSIGTERM = fn }

// OnSIGHUP sets the process's SIGHUP handler.
func (p *Process) OnSIGHUP(fn func()) { p.onSIGHUP = fn }

// TrySIGHUP sends SIGHUP to the process if it has a handler, and reports whether it has one.
func (p *Process) TrySIGHUP() bool {
	handler := p.onSIGHUP
	if handler == nil {
		return false
	}
	p.scope.After(0, "SIGHUP", func() {
		p.WakePeriodicCheckers()
		handler()
	})
	return true
}

// StartContainerInit is like StartProcess but for PID 1 of a container. The kernel does not let an unhandled signal terminate PID 1, so
// a Go program without a SIGTERM handler exits by itself with status 2 (runtime/signal_unix.go dieFromSignal, go1.26).
func (m *Machine) StartContainerInit(name string, main func(*Process)) *Process {
	p := m.StartProcess(name, main)
	p.isInit = true
	return p
}

// IsInit reports whether the process is PID 1 of a container.
func (p *Process) IsInit() bool { return p.isInit }

// Signal sends a signal to the process. SIGTERM is handled by the process itself, so a stopped process handles it only
// after SIGCONT.
func (p *Process) Signal(sig Signal) {
	if !p.alive {
		return
	}
	switch sig {
	case SIGKILL:
		p.Exit(137, "killed")
	case SIGTERM:
		p.scope.After(0, "SIGTERM", func() {
			p.WakePeriodicCheckers()
			switch {
			case p.onSIGTERM != nil:
				p.onSIGTERM()
			case p.isInit:
				p.Exit(2, "terminated")
			default:
				p.Exit(143, "terminated")
			}
		})
	case SIGSTOP:
		if p.stopped {
			return
		}
		p.machine.datacenter.net.suspendHealthyNetworkOptimizations()
		p.machine.datacenter.powerAndPauseCount++
		p.stopped, p.stoppedAt = true, p.Kernel().Now()
		p.pauseOutage.begin(p.Kernel())
		p.machine.notifyChanged()
		p.scope.Freeze()
	case SIGCONT:
		p.machine.datacenter.net.suspendHealthyNetworkOptimizations()
		p.machine.datacenter.powerAndPauseCount++
		p.stopped = false
		p.pauseOutage.end(p.Kernel())
		p.machine.notifyChanged()
		p.scope.Thaw()
	}
}

// Mount maps the file or directory HostPath on the machine to Path inside a container.
type Mount struct {
	Path, HostPath string
	ReadOnly       bool
}

// SetContainerRoot gives the process a container's file system: the given mounts, with all other paths under the host directory
// root. It affects only code that resolves paths with HostPath.
func (p *Process) SetContainerRoot(root string, mounts []Mount) {
	p.containerRootDir, p.mounts = root, mounts
}

// InContainer reports whether the process is in a container.
func (p *Process) InContainer() bool { return p.containerRootDir != "" }

// ReadFile reads the file at a path as the process sees it. Errors are formatted like those of os.ReadFile and wrap
// ErrNotExist.
func (p *Process) ReadFile(path string) ([]byte, error) {
	hostPath := p.HostPath(path)
	p.RecordInputFile(hostPath)
	text, err := p.machine.disk.ReadFile(hostPath)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return text, nil
}

// HostPath translates a path as the process sees it to a path on the machine's disk.
func (p *Process) HostPath(path string) string {
	if p.containerRootDir == "" || path == "" {
		return path
	}
	return HostPath(p.containerRootDir, p.mounts, path)
}

// HostPath translates a path inside a container to a path on the machine's disk. See Process.SetContainerRoot for root and
// mounts.
func HostPath(root string, mounts []Mount, path string) string {
	found, host := "", root+path
	for _, m := range mounts {
		at := strings.TrimSuffix(m.Path, "/")
		if (path == at || strings.HasPrefix(path, at+"/")) && len(at) >= len(found) {
			found, host = at, strings.TrimSuffix(m.HostPath, "/")+path[len(at):]
		}
	}
	return host
}

// LogEntry is one line of a program's log. Line is formatted only when it is read; an empty result means that there is
// no line.
type LogEntry struct {
	SimTime  sim.Time
	WallTime time.Time // wall-clock time according to the machine's clock
	PID      int
	Line     fmt.Stringer
}

// maxLogEntries limits the log lines kept per program. When it is reached, the older half is dropped. The value is
// arbitrary.
const maxLogEntries = 4000

// Log appends a line to the process's log. The machine keeps the log after the process exits, as containerd does in a
// file and systemd in its journal.
func (p *Process) Log(line fmt.Stringer) { p.appendLogEntry(&p.machine.logs, line) }

func (p *Process) appendLogEntry(logs *map[string][]LogEntry, line fmt.Stringer) {
	if *logs == nil {
		*logs = map[string][]LogEntry{}
	}
	lines := (*logs)[p.Name]
	if len(lines) >= maxLogEntries {
		lines = append(lines[:0:0], lines[maxLogEntries/2:]...)
	}
	(*logs)[p.Name] = append(lines, LogEntry{p.Kernel().Now(), p.machine.Clock().Now(), p.PID, line})
}

// preformattedLogLine is a log line that is already formatted.
type preformattedLogLine string

func (l preformattedLogLine) String() string { return string(l) }

// Logs returns the lines logged on the machine by programs with the given name, oldest first. The caller must not
// modify the slice.
func (m *Machine) Logs(name string) []LogEntry { return m.logs[name] }

// ProgramExitErrors returns the error messages with which programs of the given name have exited, oldest first. The caller
// must not modify the slice. Programs that use Log have also logged these messages.
func (m *Machine) ProgramExitErrors(name string) []LogEntry { return m.exitErrorsByProgram[name] }
