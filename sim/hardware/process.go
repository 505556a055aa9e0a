package hardware

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"ksim/sim"
)

// Process is an operating-system process: what a component runs as. Its scope ends with it.
type Process struct {
	Name string
	PID  int
	// Source is the address of the pod whose network the process uses; "": it uses the machine's.
	Source string
	// Protocol is what the filter takes the process's connections for; "": TCP.
	Protocol string

	machine *Machine
	scope   *sim.Scope
	alive   bool
	stopped bool // SIGSTOP
	since   sim.Time
	started sim.Time
	onTerm  func()
	isInit  bool // the first process of a container
	routine bool // see StartRoutine
	waiters []exitWaiter
	status  ExitStatus
	sockets Sockets
	view    any
	root    string // of the container that it is in
	mounts  []Mount
	changed bool // it is in the data centre's list

	// For the trace.
	pause, end, trouble loss
	needs               []func(since sim.Time) sim.EventID
	asked               bool
}

type exitWaiter struct {
	scope *sim.Scope
	fn    func(ExitStatus)
}

// ExitStatus is how a process ended. Code is as a shell shows it: 137 for SIGKILL, 143 for SIGTERM; -1: its machine
// lost power.
type ExitStatus struct {
	Code int
	Why  string
}

// Signal is a POSIX signal.
type Signal int

// The signals that ksim knows.
const (
	SIGTERM Signal = iota
	SIGKILL
	SIGSTOP
	SIGCONT
)

// execTime is how long it takes from fork to main. chosen.
const execTime = time.Millisecond

// Start starts a process; main runs as a callback in its scope. On a machine that is off the process is dead at once.
func (m *Machine) Start(name string, main func(*Process)) *Process {
	return m.start(&Process{Name: name}, &m.processes, main)
}

// Visit starts a process that observers have put on the machine. It has the machine's power and network, but is not
// among its Processes: nobody there can see it, or send it a signal.
func (m *Machine) Visit(name string, main func(*Process)) *Process {
	return m.start(&Process{Name: name}, &m.hidden, main)
}

// StartRoutine starts a short process of a periodic check. It is not among the machine's Processes, and its start and
// end do not count as something that happens (Stir).
func (m *Machine) StartRoutine(name string, main func(*Process)) *Process {
	return m.start(&Process{Name: name, routine: true}, &m.hidden, main)
}

func (m *Machine) start(p *Process, list *[]*Process, main func(*Process)) *Process {
	m.pids++
	name := p.Name
	p.PID = 300 + m.pids
	p.machine = m
	p.alive = m.up
	p.started = m.dc.kernel.Now()
	p.scope = m.scope.Child(name).Label(m.Name, name)
	p.sockets.machine = m
	p.sockets.scope = p.scope
	p.sockets.process = p
	if !m.up {
		p.status = ExitStatus{Code: -1, Why: "machine is off"}
		return p
	}
	*list = append(*list, p)
	if ended := m.ends[name]; ended != nil {
		ended.end(m.dc.kernel)
	}
	if !p.routine {
		m.touch()
	}
	p.scope.After(execTime, "main", func() { main(p) })
	return p
}

// Processes returns the running processes in the order of their start.
func (m *Machine) Processes() []*Process { return m.processes }

// Machine returns where the process runs.
func (p *Process) Machine() *Machine { return p.machine }

// Scope returns the process's lifetime.
func (p *Process) Scope() *sim.Scope { return p.scope }

// Kernel returns the kernel.
func (p *Process) Kernel() *sim.Kernel { return p.scope.Kernel() }

// Started returns when the process was started.
func (p *Process) Started() sim.Time { return p.started }

// Alive reports whether the process has not ended.
func (p *Process) Alive() bool { return p.alive }

// Stopped reports whether the process is stopped by SIGSTOP.
func (p *Process) Stopped() bool { return p.stopped }

// StoppedSince returns when the process got its last SIGSTOP, and why; 0 if it got none.
func (p *Process) StoppedSince() (at sim.Time, cause sim.EventID) { return p.since, p.pause.by }

// Go starts a simulated thread of the process.
func (p *Process) Go(name string, body func(*sim.Proc)) *sim.Proc { return p.scope.Go(name, body) }

// Publish sets what observers (user interface, expectations, reports) see of the process's inside; components must not
// read one another's.
func (p *Process) Publish(view any) { p.view = view }

// Changed tells observers that what the process published has changed.
func (p *Process) Changed() {
	if !p.changed {
		p.changed = true
		p.machine.dc.changed = append(p.machine.dc.changed, p)
		p.machine.dc.onChange()
	}
}

// View returns what the process published, nil once it has ended.
func (p *Process) View() any {
	if !p.alive {
		return nil
	}
	return p.view
}

// Exit ends the process: its scope dies, its connections are reset, and who waits for it is told.
func (p *Process) Exit(code int, why string) {
	if !p.alive {
		return
	}
	for _, list := range [...]*[]*Process{&p.machine.processes, &p.machine.hidden} {
		if i := slices.Index(*list, p); i >= 0 {
			*list = append((*list)[:i:i], (*list)[i+1:]...)
		}
	}
	if !p.routine {
		p.machine.touch()
	}
	if p.stopped {
		p.machine.dc.switched++
	}
	p.end.begin(p.Kernel())
	if p.machine.ends == nil {
		p.machine.ends = map[string]*loss{}
	}
	p.machine.ends[p.Name] = &loss{p.end.by, lasting}
	if byItself := code > 0 && code < 128 || code == 255; byItself {
		p.keep(&p.machine.lastWords, words(why))
	}
	p.scope.Kill(why)
	p.ended(ExitStatus{Code: code, Why: why})
}

// ended does what the operating system does after the end of a process.
func (p *Process) ended(status ExitStatus) {
	p.alive, p.status = false, status
	// many keep a dead process, and would keep all its memory with it
	p.view = nil
	p.onTerm = nil
	p.needs = nil
	p.sockets.abandon()
	if p.machine.listeners != nil {
		for _, l := range p.machine.listeners { // any order: deletes what belongs to the dead process
			if l.process == p {
				l.Close()
			}
		}
	}
	waiters := p.waiters
	p.waiters = nil
	for _, w := range waiters {
		w.scope.After(0, "wait", func() { w.fn(status) })
	}
}

// Wait has fn called in scope s when the process has ended, at once if it has.
func (p *Process) Wait(s *sim.Scope, fn func(ExitStatus)) {
	if !p.alive {
		s.After(0, "wait", func() { fn(p.status) })
		return
	}
	p.waiters = append(p.waiters, exitWaiter{s, fn})
}

// OnTerm sets what the process does on SIGTERM; without it SIGTERM ends the process with 143, or with 2 if it is the
// first of a container.
func (p *Process) OnTerm(fn func()) { p.onTerm = fn }

// StartInit is Start for the first process of a container. The kernel keeps a signal from ending that one, so a program
// in Go that does not handle SIGTERM ends itself with status 2 (runtime/signal_unix.go dieFromSignal, go1.26).
func (m *Machine) StartInit(name string, main func(*Process)) *Process {
	p := m.Start(name, main)
	p.isInit = true
	return p
}

// IsInit reports whether the process is the first of a container.
func (p *Process) IsInit() bool { return p.isInit }

// Signal sends the process a signal. SIGTERM is handled by the process itself, so not before SIGCONT if it is stopped.
func (p *Process) Signal(sig Signal) {
	if !p.alive {
		return
	}
	switch sig {
	case SIGKILL:
		p.Exit(137, "killed")
	case SIGTERM:
		p.scope.After(0, "SIGTERM", func() {
			p.Stir()
			switch {
			case p.onTerm != nil:
				p.onTerm()
			case p.isInit:
				p.Exit(2, "terminated")
			default:
				p.Exit(143, "terminated")
			}
		})
	case SIGSTOP:
		p.machine.dc.net.disturb()
		p.machine.dc.switched++
		p.stopped, p.since = true, p.Kernel().Now()
		p.pause.begin(p.Kernel())
		p.machine.touch()
		p.scope.Freeze()
	case SIGCONT:
		p.machine.dc.net.disturb()
		p.machine.dc.switched++
		p.stopped = false
		p.pause.end(p.Kernel())
		p.machine.touch()
		p.scope.Thaw()
	}
}

// Mount is a directory or file of the machine that a container has under a path of its own.
type Mount struct{ Path, Host string }

// Contain has the process see the files of a container: what is mounted, and below root, a directory of the machine,
// all else. Only programs that ask HostPath heed it.
func (p *Process) Contain(root string, mounts []Mount) { p.root, p.mounts = root, mounts }

// Contained reports whether the process is in a container.
func (p *Process) Contained() bool { return p.root != "" }

// ReadFile returns the bytes of a file under the path that the process knows. Errors: as os.ReadFile words them, around
// ErrNotExist.
func (p *Process) ReadFile(path string) ([]byte, error) {
	text, err := p.machine.disk.ReadFile(p.HostPath(path))
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: path, Err: err}
	}
	return text, nil
}

// HostPath returns where on the machine's disk a path of the process lies.
func (p *Process) HostPath(path string) string {
	if p.root == "" || path == "" {
		return path
	}
	return HostPath(p.root, p.mounts, path)
}

// HostPath returns where on a machine's disk a path of a container lies, as Process.Contain knows it.
func HostPath(root string, mounts []Mount, path string) string {
	found, host := "", root+path
	for _, m := range mounts {
		at := strings.TrimSuffix(m.Path, "/")
		if (path == at || strings.HasPrefix(path, at+"/")) && len(at) >= len(found) {
			found, host = at, strings.TrimSuffix(m.Host, "/")+path[len(at):]
		}
	}
	return host
}

// Output is a line that a program has written about itself. It is worded when somebody reads it; "": there is none.
type Output struct {
	T    sim.Time
	At   time.Time // by the machine's clock
	PID  int
	Line fmt.Stringer
}

// maxOutput bounds what is kept of a program; the oldest half goes first. chosen.
const maxOutput = 4000

// Log writes a line to the process's log, which the machine keeps when the process ends: containerd in a file, systemd
// in its journal.
func (p *Process) Log(line fmt.Stringer) { p.keep(&p.machine.outputs, line) }

func (p *Process) keep(by *map[string][]Output, line fmt.Stringer) {
	if *by == nil {
		*by = map[string][]Output{}
	}
	lines := (*by)[p.Name]
	if len(lines) >= maxOutput {
		lines = append(lines[:0:0], lines[maxOutput/2:]...)
	}
	(*by)[p.Name] = append(lines, Output{p.Kernel().Now(), p.machine.Clock().Now(), p.PID, line})
}

// words are a line that is worded already.
type words string

func (w words) String() string { return string(w) }

// Outputs returns what programs of that name have logged on the machine, oldest first; it must not be changed.
func (m *Machine) Outputs(name string) []Output { return m.outputs[name] }

// LastWords returns why programs of that name have ended by themselves with an error, oldest first; it must not be
// changed. Those that Log have written it there, too.
func (m *Machine) LastWords(name string) []Output { return m.lastWords[name] }
