package systemd

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Program is the main function of an executable. argv excludes the program name.
type Program func(p *hardware.Process, argv []string)

// ExecutableResolver returns the program stored at a path on the machine's disk. It is called at each start, and fails
// like execve(2) if the file is missing, not executable or not a program.
type ExecutableResolver func(path string) (Program, error)

// Manager is the service manager of one machine.
type Manager struct {
	machine           *hardware.Machine
	resolveExecutable ExecutableResolver
	loadedServices    map[string]*service
	loadOrder         []string // service names in the order in which they were loaded
	initiallyEnabled  []string // the services that were enabled at the first boot
	onChange          func()   // called when a service's process starts or exits
	shuttingDown      bool
	inhibitor         *inhibitorLock
	journal           []journalEntry
}

// inhibitorLock is a process's lock that delays shutdown (systemd-inhibit(1), mode delay).
type inhibitorLock struct {
	process            *hardware.Process
	maxDelay           time.Duration
	prepareForShutdown func(done func())
}

// State is the ActiveState of a service.
type State string

// The values of State.
const (
	StateActive       State = "active"
	StateActivating   State = "activating" // the service is starting, or waiting to be restarted
	StateDeactivating State = "deactivating"
	StateInactive     State = "inactive"
	StateFailed       State = "failed"
)

type service struct {
	name              string
	file              *unitFile
	state             State
	process           *hardware.Process
	pid               int // the PID of the most recent process
	argv              []string
	executable        hardware.FileContent // the content of the executable that the process runs
	restartTimer      sim.Timer
	recentStartTimes  []sim.Time // the start times within the start limit interval
	restarts          int
	status            hardware.ExitStatus
	stateChangedAt    sim.Time          // when the current state was entered; 0 if unchanged since power-on
	shouldRun         bool              // false if an administrator stopped the service
	isStartQueued     bool              // start the service again once it has stopped
	startPost         *hardware.Process // the ExecStartPost command that the start of a daemon is waiting for, or nil
	isAtDaemonStep    bool              // the current command is the main process of a service that is not a oneshot
	isRunningExecStop bool              // the service's stop is waiting for its ExecStop commands
	stopCallbacks     []func()
	loadErr           error // why the service cannot be started, or nil; the file field keeps the last unit file that could be read
	environment       map[string]string
	startSteps        []command           // the commands of the current start
	currentStepIndex  int                 // the index in startSteps of the current command
	firstMainStep     int                 // the index in startSteps of the first ExecStart
	spawnedProcesses  []*hardware.Process // the processes of the service's commands; some may have exited
	startFailure      string              // why the most recent start failed, or ""
	startCallbacks    []func(failure string)
}

// Install creates a machine's service manager, which starts the enabled services at every boot. changed is called when
// a service's process starts or exits.
func Install(m *hardware.Machine, programs ExecutableResolver, changed func()) *Manager {
	s := &Manager{machine: m, resolveExecutable: programs, onChange: changed,
		loadedServices: map[string]*service{}}
	m.OnBoot(s.boot)
	m.OnShutdown(s.shutdown)
	return s
}

// Machine returns the machine that the manager runs on.
func (m *Manager) Machine() *hardware.Machine { return m.machine }

// StoppedServices returns the services that were enabled at the first boot but currently have no process.
func (m *Manager) StoppedServices() []string {
	if m.shuttingDown || !m.machine.Booted() {
		return nil
	}
	var stopped []string
	for _, name := range m.initiallyEnabled {
		if u := m.loadedServices[name]; u == nil || u.process == nil {
			stopped = append(stopped, name)
		}
	}
	return stopped
}

func (m *Manager) boot() {
	m.shuttingDown = false
	m.loadedServices, m.loadOrder = map[string]*service{}, nil
	m.clearTmpDir()
	m.activateSwap()
	var enabled []string
	for _, unit := range m.enabledUnits() {
		name, isService := strings.CutSuffix(unit, ".service")
		if !isService {
			m.ReportUnmodeledUnit(unit)
			continue
		}
		enabled = append(enabled, name)
		_ = m.Start(name) // as on a real machine, a service with a broken unit file simply does not start
	}
	if m.initiallyEnabled == nil {
		m.initiallyEnabled = enabled
	}
}

// service returns the named service, loading its unit file if necessary. It fails only if there is no such unit.
func (m *Manager) service(name string) (*service, error) {
	if u := m.loadedServices[name]; u != nil {
		return u, nil
	}
	u := &service{name: name, state: StateInactive, file: &unitFile{}}
	m.load(u)
	if errors.Is(u.loadErr, ErrNotFound) {
		return nil, u.loadErr
	}
	m.loadedServices[name] = u
	m.loadOrder = append(m.loadOrder, name)
	return u, nil
}

// load reads a service's unit file, logs systemd's warnings about it and gives notices for what ksim ignores.
func (m *Manager) load(u *service) {
	f, err := m.readUnitFile(u.name)
	u.loadErr = err
	if err != nil {
		return
	}
	u.file = f
	if f.hasBadSetting {
		u.loadErr = unitError(u.name, ErrBadSetting)
	}
	for _, warning := range f.warnings {
		m.logText(u.name, warning)
	}
	for _, setting := range f.unmodeled {
		m.machine.ReportUnmodeled(fmt.Sprintf("%s in %s.service is wholly or partly ignored", setting, u.name), "real systemd applies it")
	}
}

// DaemonReload rereads the unit files of all loaded services, and forgets stopped services whose file is gone.
func (m *Manager) DaemonReload() {
	m.loadOrder = slices.DeleteFunc(m.loadOrder, func(name string) bool {
		u := m.loadedServices[name]
		m.load(u)
		gone := errors.Is(u.loadErr, ErrNotFound) && u.state == StateInactive && !slices.ContainsFunc(u.spawnedProcesses, (*hardware.Process).Alive)
		if gone {
			delete(m.loadedServices, name)
		}
		return gone
	})
	FstabSwapFiles(m.machine) // called only to report unmodeled entries
}

// Start starts a service and those that it wants. It does nothing if the service is already running. A service that is still stopping
// starts when it has stopped.
func (m *Manager) Start(name string) error { return m.start(name, nil) }

// start implements Start. chain lists the services whose Wants= led to this one, to break cycles.
func (m *Manager) start(name string, chain []string) error {
	u, err := m.service(name)
	if err != nil {
		return err
	}
	if u.loadErr != nil {
		return u.loadErr
	}
	u.shouldRun = true
	if u.state == StateDeactivating {
		u.isStartQueued = true
		u.stopCallbacks = append(u.stopCallbacks, func() { m.startIfQueued(u) })
		return nil
	}
	if u.state == StateActive || u.isStarting() {
		return nil
	}
	chain = append(chain, name)
	for _, wanted := range u.file.wants {
		if !slices.Contains(chain, wanted) {
			_ = m.start(wanted, chain) // a wanted unit may be missing
		}
	}
	u.recentStartTimes = nil
	u.restartTimer.Stop()
	m.run(u)
	return nil
}

// isStarting reports whether the commands of a start are running. A service that waits for its restart is activating, but not starting.
func (u *service) isStarting() bool {
	return u.state == StateActivating && (u.process != nil || u.startPost != nil)
}

// startIfQueued starts a service that has just stopped, unless a later Stop has canceled that start or the machine is shutting down.
func (m *Manager) startIfQueued(u *service) {
	if u.isStartQueued && !m.shuttingDown {
		u.isStartQueued = false
		_ = m.Start(u.name) // fails only if the unit was broken and reloaded in the meantime
	}
}

// StartCanceled is the failure that AfterStart reports if a later Stop has canceled the start or restart.
const StartCanceled = "canceled"

// AfterStart calls done once the start of a service is over. failure is "" or StartCanceled, or completes the sentence "The job failed
// because ...". The start of a oneshot service lasts until its commands have exited.
func (m *Manager) AfterStart(name string, done func(failure string)) {
	switch u := m.loadedServices[name]; {
	case u == nil:
		done("")
	case u.state == StateDeactivating && u.isStartQueued:
		u.stopCallbacks = append(u.stopCallbacks, func() { m.AfterStart(name, done) })
	case u.isStarting():
		u.startCallbacks = append(u.startCallbacks, done)
	default:
		done(u.startFailure)
	}
}

// ResetFailed makes a failed service inactive.
func (m *Manager) ResetFailed(name string) {
	if u := m.loadedServices[name]; u != nil && u.state == StateFailed {
		u.recentStartTimes = nil
		m.setState(u, StateInactive)
	}
}

// Stop runs a service's ExecStop commands and then sends SIGTERM, and SIGKILL after TimeoutStopSec. If done is not nil,
// it is called once the process has exited. It cancels a start that waits for the service to stop, as a stop job replaces a start or
// restart job in systemd.
func (m *Manager) Stop(name string, done func()) error {
	if u := m.loadedServices[name]; u != nil && (u.isStartQueued || u.isStarting()) {
		u.startFailure = StartCanceled
	}
	return m.stop(name, done)
}

// stop implements Stop, and the first half of Restart.
func (m *Manager) stop(name string, done func()) error {
	u, err := m.service(name)
	if err != nil {
		return err
	}
	u.shouldRun, u.isStartQueued = false, false
	u.restartTimer.Stop()
	if !u.isStarting() && u.state != StateActive && u.state != StateDeactivating {
		m.setState(u, StateInactive)
		if done != nil {
			m.machine.Scope().After(0, "stopped", done)
		}
		return nil
	}
	if done != nil {
		u.stopCallbacks = append(u.stopCallbacks, done)
	}
	if u.state == StateDeactivating {
		return nil
	}
	commands := u.file.execStop
	if u.state != StateActive { // ExecStop runs only if the service started successfully
		commands = nil
	}
	u.abortStartPost()
	m.setState(u, StateDeactivating)
	m.logEvent(eventStopping, u, 0)
	u.isRunningExecStop = true
	m.runControlCommands(u, commands, func() {
		u.isRunningExecStop = false
		process := u.process
		if process == nil {
			m.machine.Scope().After(0, "stopped", func() { m.finishStop(u) })
			return
		}
		terminate(process)
		m.machine.Scope().After(u.file.timeoutStop, "TimeoutStopSec", func() { process.Signal(hardware.SIGKILL) })
	})
	return nil
}

// terminate sends SIGTERM and then SIGCONT, so that a suspended process can exit too. Source: KillSignal in systemd.kill(5).
func terminate(p *hardware.Process) {
	p.Signal(hardware.SIGTERM)
	if p.Stopped() {
		p.Signal(hardware.SIGCONT)
	}
}

// Restart stops a service and starts it again. If done is not nil, it is called after the start.
func (m *Manager) Restart(name string, done func()) error {
	u, err := m.service(name)
	if err != nil {
		return err
	}
	if u.loadErr != nil {
		return u.loadErr
	}
	err = m.stop(name, func() {
		m.startIfQueued(u)
		if done != nil {
			done()
		}
	})
	u.isStartQueued = err == nil
	return err
}

// Services returns the names of all loaded services, sorted.
func (m *Manager) Services() []string {
	names := append([]string(nil), m.loadOrder...)
	sort.Strings(names)
	return names
}

func (m *Manager) setState(u *service, state State) {
	u.state, u.stateChangedAt = state, m.machine.Scope().Now()
}

// DelayShutdown makes a clean shutdown wait until prepare calls done, for at most maxDelay. The lock is held while p is
// alive. Only one lock is supported, because a machine has one kubelet.
func (m *Manager) DelayShutdown(p *hardware.Process, maxDelay time.Duration, prepare func(done func())) {
	m.inhibitor = &inhibitorLock{p, maxDelay, prepare}
}

// firstLine returns the first line of text.
func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

// inhibitorReleaseDelay is the time from the release of the last inhibitor lock until processes get SIGTERM, while
// logind asks systemd to reboot and systemd queues a job for each unit. The kubelet reports its last pod exits in this
// window. An estimate; not measured.
const inhibitorReleaseDelay = 100 * time.Millisecond

// shutdown stops the services that have ExecStop commands, and then all remaining processes. It calls done when that is over.
func (m *Manager) shutdown(done func()) {
	if d := m.inhibitor; d != nil && d.process.Alive() && d.maxDelay > 0 {
		m.inhibitor = nil
		once := func() {
			if m.machine.Up() && !m.shuttingDown {
				m.shutdown(done)
			}
		}
		m.machine.Scope().After(d.maxDelay, "InhibitDelayMaxSec", once)
		d.prepareForShutdown(func() { m.machine.Scope().After(inhibitorReleaseDelay, "logind", once) })
		return
	}
	m.shuttingDown = true
	for _, name := range m.loadOrder {
		m.loadedServices[name].restartTimer.Stop()
	}
	m.stopServicesWithExecStop(func() { m.terminateAll(done) })
}

// shutdownJobTimeout is how long systemd waits for the services before it forces a shutdown (JobTimeoutSec of reboot.target).
const shutdownJobTimeout = 30 * time.Minute

// stopServicesWithExecStop stops the services that have ExecStop commands to run or to finish, all at the same time. It calls done
// when they have stopped, or after shutdownJobTimeout.
func (m *Manager) stopServicesWithExecStop(done func()) {
	var stopping []*service
	for _, name := range m.loadOrder {
		if u := m.loadedServices[name]; u.isRunningExecStop || u.state == StateActive && len(u.file.execStop) > 0 {
			stopping = append(stopping, u)
		}
	}
	left := len(stopping)
	if left == 0 {
		done()
		return
	}
	finish := onlyOnce(done)
	m.machine.Scope().After(shutdownJobTimeout, "JobTimeoutSec", finish)
	for _, u := range stopping {
		_ = m.stop(u.name, func() { // cannot fail for a loaded service
			left--
			if left == 0 {
				finish()
			}
		})
	}
}

// onlyOnce returns a function that calls fn the first time, and does nothing afterward.
func onlyOnce(fn func()) func() {
	wasCalled := false
	return func() {
		if !wasCalled {
			wasCalled = true
			fn()
		}
	}
}

// terminateAll stops all of the machine's processes with SIGTERM. It calls done when they have exited or the default stop timeout has
// expired.
func (m *Manager) terminateAll(done func()) {
	scope := m.machine.Scope()
	finish := onlyOnce(done)
	running := append([]*hardware.Process(nil), m.machine.Processes()...)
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
		terminate(p)
	}
	// 90s: DefaultTimeoutStopSec in systemd-system.conf(5).
	scope.After(defaultStopTimeout, "DefaultTimeoutStopSec", finish)
}
