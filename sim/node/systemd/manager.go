package systemd

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// UnitDir is the directory for unit files. Packages install their drop-ins in packageDir.
const (
	UnitDir    = "/etc/systemd/system"
	packageDir = "/usr/lib/systemd/system"
)

// Program is the main function of an executable. argv excludes the program name.
type Program func(p *hardware.Process, argv []string)

// ExecutableResolver returns the program stored at a path on the machine's disk. It is called at each start, and fails
// like execve(2) if the file is missing, not executable or not a program.
type Executables func(path string) (Program, error)

// Manager is the service manager of one machine.
type Manager struct {
	machine  *hardware.Machine
	programs Executables
	loaded   map[string]*service
	order    []string // service names in the order in which they were loaded
	enabled  map[string]bool
	usual    []string // the services that were enabled at the first boot
	changed  func()   // called when a service's process starts or exits
	stopping bool
	delay    *delay
	journal  []entry
}

// inhibitorLock is a process's lock that delays shutdown (systemd-inhibit(1), mode delay).
type delay struct {
	process *hardware.Process
	atMost  time.Duration
	prepare func(done func())
}

// State is the ActiveState of a service.
type State string

// The values of State.
const (
	Active       State = "active"
	Activating   State = "activating" // the service is waiting to be restarted
	Deactivating State = "deactivating"
	Inactive     State = "inactive"
	Failed       State = "failed"
)

type service struct {
	name     string
	file     *file
	state    State
	process  *hardware.Process
	pid      int // the PID of the most recent process
	argv     []string
	image    hardware.Content // the content of the executable that the process runs
	restart  sim.Timer
	starts   []sim.Time // the start times within the start limit interval
	restarts int
	status   hardware.ExitStatus
	since    sim.Time // when the current state was entered; 0 if unchanged since power-on
	wanted   bool     // false if an administrator stopped the service
	onStop   []func()
}

// Install creates a machine's service manager, which starts the enabled services at every boot. changed is called when
// a service's process starts or exits.
func Install(m *hardware.Machine, programs Executables, changed func()) *Manager {
	s := &Manager{machine: m, programs: programs, changed: changed,
		loaded: map[string]*service{}, enabled: map[string]bool{}}
	m.OnBoot(s.boot)
	m.OnShutdown(s.shutdown)
	return s
}

// Machine returns the machine that the manager runs on.
func (s *Manager) Machine() *hardware.Machine { return s.machine }

// Enable makes a service start at every boot. It fails if the unit file is missing or invalid.
func (s *Manager) Enable(name string) error {
	if _, err := s.read(name); err != nil {
		return err
	}
	s.enabled[name] = true
	return nil
}

// Disable keeps a service from starting at boot.
func (s *Manager) Disable(name string) { delete(s.enabled, name) }

// Enabled reports whether the service starts at boot.
func (s *Manager) Enabled(name string) bool { return s.enabled[name] }

// StoppedServices returns the services that were enabled at the first boot but currently have no process.
func (s *Manager) Missing() []string {
	if s.stopping || !s.machine.Booted() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.usual), func(name string) bool {
		u := s.loaded[name]
		return u != nil && u.process != nil
	})
}

func (s *Manager) boot() {
	s.stopping = false
	if s.usual == nil {
		s.usual = slices.Sorted(maps.Keys(s.enabled))
	}
	s.loaded, s.order = map[string]*service{}, nil
	for _, p := range s.machine.Disk().List(UnitDir) {
		if name, isService := strings.CutSuffix(path.Base(p), ".service"); isService && s.enabled[name] {
			_ = s.Start(name) // as on a real machine, a service with a broken unit file simply does not start
		}
	}
}

// read loads and parses a service's unit file.
func (s *Manager) read(name string) (*file, error) {
	text, err := s.text(name)
	if err != nil {
		return nil, err
	}
	known := s.machine.Datacenter().Kernel().Memo(unitMemo{}, func() any { return map[string]*file{} }).(map[string]*file)
	if f := known[string(text)]; f != nil {
		return f, nil
	}
	f, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("Unit %s.service has a bad unit file setting.", name)
	}
	known[string(text)] = f
	return f, nil
}

// unitText returns a service's unit file concatenated with its drop-ins.
func (s *Manager) text(name string) ([]byte, error) {
	disk := s.machine.Disk()
	text, err := disk.ReadFile(UnitDir + "/" + name + ".service")
	if err != nil {
		return nil, fmt.Errorf("Unit %s.service not found.", name)
	}
	for _, path := range s.DropIns(name) {
		if more, err := disk.ReadFile(path); err == nil {
			text = slices.Concat(text, []byte("\n"), more)
		}
	}
	return text, nil
}

// DropIns returns the paths of a unit's drop-in files, sorted by name. An administrator's file overrides a package's
// file with the same name.
func (s *Manager) DropIns(name string) []string {
	disk := s.machine.Disk()
	files := disk.List(UnitDir + "/" + name + ".service.d")
	for _, file := range disk.List(packageDir + "/" + name + ".service.d") {
		if !slices.ContainsFunc(files, func(own string) bool { return path.Base(own) == path.Base(file) }) {
			files = append(files, file)
		}
	}
	files = slices.DeleteFunc(files, func(file string) bool { return path.Ext(file) != ".conf" })
	slices.SortFunc(files, func(a, b string) int { return strings.Compare(path.Base(a), path.Base(b)) })
	return files
}

// unitMemo is the kernel memo key for the cache of parsed unit files, indexed by their text. Hundreds of machines have
// the same files, and parsed files are read-only.
type unitMemo struct{}

// service returns the named service, loading its unit file if necessary.
func (s *Manager) service(name string) (*service, error) {
	if u := s.loaded[name]; u != nil {
		return u, nil
	}
	f, err := s.read(name)
	if err != nil {
		return nil, err
	}
	u := &service{name: name, file: f, state: Inactive}
	s.loaded[name] = u
	s.order = append(s.order, name)
	return u, nil
}

// DaemonReload rereads the unit files of all loaded services.
func (s *Manager) DaemonReload() {
	for _, name := range s.order {
		if f, err := s.read(name); err == nil {
			s.loaded[name].file = f
		}
	}
}

// Start starts a service. It does nothing if the service is already running.
func (s *Manager) Start(name string) error {
	u, err := s.service(name)
	if err != nil {
		return err
	}
	u.wanted = true
	if u.state == Active || u.state == Deactivating {
		return nil
	}
	u.starts = nil
	s.run(u)
	return nil
}

// Stop sends SIGTERM to a service, and SIGKILL after TimeoutStopSec. If done is not nil, it is called once the process
// has exited.
func (s *Manager) Stop(name string, done func()) error {
	u, err := s.service(name)
	if err != nil {
		return err
	}
	u.wanted = false
	u.restart.Stop()
	if u.process == nil {
		s.enter(u, Inactive)
		if done != nil {
			s.machine.Scope().After(0, "stopped", done)
		}
		return nil
	}
	if done != nil {
		u.onStop = append(u.onStop, done)
	}
	if u.state == Deactivating {
		return nil
	}
	s.enter(u, Deactivating)
	s.note(stopping, u, 0)
	process := u.process
	process.Signal(hardware.SIGTERM)
	s.machine.Scope().After(u.file.timeoutStop, "TimeoutStopSec", func() { process.Signal(hardware.SIGKILL) })
	return nil
}

// Restart stops a service and starts it again. If done is not nil, it is called after the start.
func (s *Manager) Restart(name string, done func()) error {
	return s.Stop(name, func() {
		_ = s.Start(name) // cannot fail: Stop has already loaded the service
		if done != nil {
			done()
		}
	})
}

// Services returns the names of all loaded services, sorted.
func (s *Manager) Services() []string {
	names := append([]string(nil), s.order...)
	sort.Strings(names)
	return names
}

func (s *Manager) enter(u *service, state State) {
	u.state, u.since = state, s.machine.Scope().Now()
}

// exitExec is EXIT_EXEC (systemd.exec(5)), the exit status for a program that could not be executed.
const exitExec = 203

// run starts the service's process, unless the start limit has been reached.
func (s *Manager) run(u *service) {
	scope := s.machine.Scope()
	if u.file.limitWithin > 0 {
		recent := u.starts[:0]
		for _, t := range u.starts {
			if scope.Now().Sub(t) < u.file.limitWithin {
				recent = append(recent, t)
			}
		}
		u.starts = recent
		if len(u.starts) >= u.file.limitBurst {
			s.enter(u, Failed)
			scope.Emit(sim.Event{Level: sim.Story, Component: "systemd", Reason: "StartLimitHit",
				Object: "service/" + s.machine.Name + "/" + u.name,
				Message: fmt.Sprintf("%s.service: started %d times within %s; systemd gives it up", u.name, len(u.starts),
					u.file.limitWithin), Setting: "StartLimitBurst"})
			return
		}
		u.starts = append(u.starts, scope.Now())
	}
	argv := s.expand(u.file)
	program, err := s.programs(argv[0])
	u.argv, u.image = argv, s.image(argv[0])
	if err != nil {
		program = func(p *hardware.Process, _ []string) {
			line := entry{at: s.machine.Clock().Now(), unit: u.name, pid: p.PID}
			if !s.machine.Disk().Exists(argv[0]) {
				line.change, line.description = unlocated, "'"+argv[0]+"': "+err.Error()
				s.journal = append(s.journal, line)
			}
			line.change, line.description = unspawned, argv[0]+": "+err.Error()
			s.journal = append(s.journal, line)
			p.Exit(exitExec, "EXEC: "+err.Error())
		}
	}
	s.enter(u, Active)
	p := s.machine.Start(path.Base(argv[0]), func(p *hardware.Process) { program(p, argv[1:]) })
	u.process, u.pid = p, p.PID
	s.changed()
	s.note(started, u, 0)
	p.Wait(scope, func(status hardware.ExitStatus) { s.exited(u, status) })
}

// handleExit records the exit of a service's process and applies the restart policy.
func (s *Manager) exited(u *service, status hardware.ExitStatus) {
	u.process, u.status = nil, status
	s.changed()
	if u.state == Deactivating || !u.wanted || s.stopping {
		s.enter(u, Inactive)
		s.note(deactivated, u, 0)
		s.note(stopped, u, 0)
		waiting := u.onStop
		u.onStop = nil
		for _, fn := range waiting {
			fn()
		}
		return
	}
	clean := status.Code == 0 || status.Code == 143
	if clean {
		s.note(deactivated, u, 0)
	} else {
		s.note(exited, u, status.Code)
		s.note(failed, u, status.Code)
		s.machine.Scope().Emit(sim.Event{Level: sim.Story, Component: "systemd", Reason: "ServiceExited",
			Object: "service/" + s.machine.Name + "/" + u.name,
			Message: fmt.Sprintf("%s.service: main process exited with status %d: %s", u.name, status.Code,
				firstLine(status.Why))})
	}
	if u.file.restart != "always" && (u.file.restart != "on-failure" || clean) {
		if clean {
			s.enter(u, Inactive)
		} else {
			s.enter(u, Failed)
		}
		return
	}
	s.enter(u, Activating)
	u.restarts++
	u.restart = s.machine.Scope().After(u.file.restartAfter, "RestartSec", func() {
		s.note(restarts, u, u.restarts)
		s.run(u)
	})
}

// DelayShutdown makes a clean shutdown wait until prepare calls done, for at most maxDelay. The lock is held while p is
// alive. Only one lock is supported, because a machine has one kubelet.
func (s *Manager) DelayShutdown(p *hardware.Process, atMost time.Duration, prepare func(done func())) {
	s.delay = &delay{p, atMost, prepare}
}

// firstLine returns the first line of text.
func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// inhibitorReleaseDelay is the time from the release of the last inhibitor lock until processes get SIGTERM, while
// logind asks systemd to reboot and systemd queues a job for each unit. The kubelet reports its last pod exits in this
// window. An estimate; not measured.
const afterRelease = 100 * time.Millisecond

// shutdown stops all of the machine's processes with SIGTERM. It calls done when they have exited or the default stop
// timeout has expired.
func (s *Manager) shutdown(done func()) {
	if d := s.delay; d != nil && d.process.Alive() && d.atMost > 0 {
		s.delay = nil
		once := func() {
			if s.machine.Up() && !s.stopping {
				s.shutdown(done)
			}
		}
		s.machine.Scope().After(d.atMost, "InhibitDelayMaxSec", once)
		d.prepare(func() { s.machine.Scope().After(afterRelease, "logind", once) })
		return
	}
	s.stopping = true
	for _, name := range s.order {
		s.loaded[name].restart.Stop()
	}
	scope := s.machine.Scope()
	finished := false
	finish := func() {
		if !finished {
			finished = true
			done()
		}
	}
	running := append([]*hardware.Process(nil), s.machine.Processes()...)
	left := len(running)
	if left == 0 {
		finish()
		return
	}
	for _, p := range running {
		p.Wait(scope, func(hardware.ExitStatus) {
			left--
			if left == 0 {
				finish()
			}
		})
		p.Signal(hardware.SIGTERM)
	}
	// 90s: DefaultTimeoutStopSec in systemd-system.conf(5).
	scope.After(defaultStop, "DefaultTimeoutStopSec", finish)
}
