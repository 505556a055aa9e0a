package systemd

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models how a service's commands are run, one after another, and its restart policy (src/core/service.c, v255). Leaves
// out: start timeouts other than that of a daemon's ExecStartPost, readiness notification, and the killing of processes that a script
// leaves in the background.

// Exit statuses for a command that could not be started (systemd.exec(5)).
const (
	exitCodeChdirFailed = 200
	exitCodeExecFailed  = 203
)

// run begins to start a service, unless a condition or the start limit prevents it.
func (m *Manager) run(u *service) {
	u.startFailure = ""
	for _, condition := range u.file.conditionPaths {
		file, negated := strings.CutPrefix(condition, "!")
		if m.machine.Disk().Exists(file) == negated {
			m.logText(u.name, fmt.Sprintf("%s was skipped because of an unmet condition check (ConditionPathExists=%s).",
				describeUnit(u.name, u.file.description), condition))
			m.setState(u, StateInactive)
			return
		}
	}
	if m.hitsStartLimit(u) {
		return
	}
	var err error
	u.environment, err = m.environment(u.file)
	if err != nil {
		m.logText(u.name, u.name+".service: Failed to load environment files: No such file or directory")
		m.logText(u.name, u.name+".service: Failed with result 'resources'.")
		m.failStart(u, "of unavailable resources or another system error")
		m.applyRestartPolicy(u, 1)
		return
	}
	u.startSteps = slices.Concat(u.file.execStartPre, u.file.execStart)
	if u.file.oneshot {
		u.startSteps = append(u.startSteps, u.file.execStartPost...)
	}
	u.currentStepIndex, u.firstMainStep = 0, len(u.file.execStartPre)
	if u.file.oneshot || u.firstMainStep > 0 {
		m.logText(u.name, "Starting "+describeUnit(u.name, u.file.description)+"...")
	}
	m.runStep(u)
}

// hitsStartLimit counts a start, and fails the service if it has been started too often.
func (m *Manager) hitsStartLimit(u *service) bool {
	if u.file.startLimitInterval == 0 || u.file.startLimitBurst == 0 {
		return false
	}
	scope := m.machine.Scope()
	isOld := func(t sim.Time) bool { return scope.Now().Sub(t) >= u.file.startLimitInterval }
	u.recentStartTimes = slices.DeleteFunc(u.recentStartTimes, isOld)
	if len(u.recentStartTimes) < u.file.startLimitBurst {
		u.recentStartTimes = append(u.recentStartTimes, scope.Now())
		return false
	}
	m.setState(u, StateFailed)
	m.logText(u.name, u.name+".service: Start request repeated too quickly.")
	scope.Emit(sim.Event{Level: sim.LevelSignificant, Component: "systemd", Reason: "StartLimitHit",
		Object: "service/" + m.machine.Name + "/" + u.name,
		Message: fmt.Sprintf("%s.service: started %d times within %s; systemd stops restarting it", u.name, len(u.recentStartTimes),
			u.file.startLimitInterval), Setting: "StartLimitBurst"})
	return true
}

// runStep starts the service's current command. A oneshot service that has none left has finished.
func (m *Manager) runStep(u *service) {
	if u.currentStepIndex == len(u.startSteps) {
		m.finishOneshot(u)
		return
	}
	u.argv = m.expandCommand(u, u.startSteps[u.currentStepIndex])
	u.executable = m.readExecutable(u.argv[0])
	isDaemon := !u.file.oneshot && u.currentStepIndex == len(u.startSteps)-1
	if isDaemon && u.file.awaitsExec {
		_, err := m.resolveExecutable(m.findExecutable(u.argv[0]))
		isDaemon = err == nil // otherwise its exit fails the start, like that of an ExecStartPre command
	}
	u.isAtDaemonStep = isDaemon
	if isDaemon && len(u.file.execStartPost) == 0 {
		m.setState(u, StateActive)
	} else {
		m.setState(u, StateActivating)
	}
	u.process = m.spawn(u, u.argv)
	u.pid = u.process.PID
	m.onChange()
	u.process.Wait(m.machine.Scope(), func(status hardware.ExitStatus) { m.handleExit(u, status) })
	if isDaemon {
		m.runStartPost(u, u.file.execStartPost)
	}
}

// runStartPost runs ExecStartPost commands one after another beside a daemon's main process, and then ends the start. If one of them
// fails, so does the service.
func (m *Manager) runStartPost(u *service, commands []command) {
	u.startPost = nil
	if len(commands) == 0 {
		m.finishDaemonStart(u)
		return
	}
	p := m.spawn(u, m.expandCommand(u, commands[0]))
	u.startPost = p
	var timeout sim.Timer
	hasTimedOut := false
	if u.file.timeoutStart != forever {
		timeout = m.machine.Scope().After(u.file.timeoutStart, "TimeoutStartSec", func() {
			hasTimedOut = true
			p.Signal(hardware.SIGKILL)
		})
	}
	p.Wait(m.machine.Scope(), func(status hardware.ExitStatus) {
		timeout.Stop()
		switch {
		case u.startPost != p: // the start has been aborted
		case hasTimedOut:
			m.logText(u.name, u.name+".service: start-post operation timed out. Terminating.")
			m.failStartPost(u, status, "a timeout was exceeded")
		case status.Code == 0 || commands[0].ignoresFailure:
			m.runStartPost(u, commands[1:])
		default:
			m.logText(u.name, u.name+".service: Control process exited, "+ExitText(status.Code))
			m.failStartPost(u, status, controlProcessFailed)
		}
	})
}

// controlProcessFailed is the reason that systemctl gives if a command of a start has failed.
const controlProcessFailed = "the control process exited with error code"

// finishDaemonStart ends a start whose ExecStartPost commands have succeeded. If the main process has exited meanwhile, the
// service ends with that process's status.
func (m *Manager) finishDaemonStart(u *service) {
	if u.process == nil {
		m.handleExit(u, u.status)
		return
	}
	m.setState(u, StateActive)
	m.logEvent(eventStarted, u, 0)
	m.finishStart(u)
}

// failStartPost ends the main process of a service whose ExecStartPost command has failed with the given status.
func (m *Manager) failStartPost(u *service, status hardware.ExitStatus, reason string) {
	u.startPost, u.startFailure = nil, reason
	status.Reason = "ExecStartPost failed"
	if u.process == nil {
		m.handleExit(u, status)
	} else {
		u.process.Exit(status.Code, status.Reason)
	}
}

// abortStartPost kills the ExecStartPost command that the service's start is waiting for, if there is one.
func (u *service) abortStartPost() {
	p := u.startPost
	u.startPost = nil
	if p != nil && p.Alive() {
		p.Signal(hardware.SIGKILL)
	}
}

// findExecutable returns the path of the file that a command's first word names.
func (m *Manager) findExecutable(name string) string {
	file := name
	if !path.IsAbs(name) {
		for _, dir := range []string{"/usr/local/sbin/", "/usr/local/bin/", "/usr/sbin/", "/usr/bin/"} {
			file = dir + name
			if m.machine.Disk().Exists(file) {
				break
			}
		}
	}
	return file
}

// spawn starts one of a service's commands.
func (m *Manager) spawn(u *service, argv []string) *hardware.Process {
	file := m.findExecutable(argv[0])
	program, err := m.resolveExecutable(file)
	dir := u.file.workingDirectory
	p := m.machine.StartProcess(path.Base(file), func(p *hardware.Process) {
		fail := func(text string) {
			m.appendToJournal(journalEntry{event: eventText, unit: u.name, pid: p.PID, description: u.name + ".service: " + text})
		}
		switch {
		case path.IsAbs(dir) && !m.machine.Disk().IsDir(path.Clean(dir)):
			fail("Changing to the requested working directory failed: No such file or directory")
			p.Exit(exitCodeChdirFailed, "CHDIR: No such file or directory")
		case err != nil:
			if !m.machine.Disk().Exists(file) {
				fail("Unable to locate executable '" + argv[0] + "': " + err.Error())
			}
			fail("Failed at step EXEC spawning " + argv[0] + ": " + err.Error())
			p.Exit(exitCodeExecFailed, "EXEC: "+err.Error())
		default:
			program(p, argv[1:])
		}
	})
	p.RecordInputFile(file)
	for _, name := range u.file.environmentFiles {
		p.RecordInputFile(strings.TrimPrefix(name, "-"))
	}
	environment := u.environment
	p.SetEnvironment(func() map[string]string { return environment })
	u.spawnedProcesses = append(slices.DeleteFunc(u.spawnedProcesses, func(old *hardware.Process) bool { return !old.Alive() }), p)
	return p
}

// runControlCommands runs ExecStop commands one after another beside the service's main process, and then calls done.
func (m *Manager) runControlCommands(u *service, commands []command, done func()) {
	if len(commands) == 0 {
		done()
		return
	}
	p := m.spawn(u, m.expandCommand(u, commands[0]))
	timeout := m.machine.Scope().After(u.file.timeoutStop, "TimeoutSec", func() { p.Signal(hardware.SIGKILL) })
	p.Wait(m.machine.Scope(), func(status hardware.ExitStatus) {
		timeout.Stop()
		if status.Code == 0 || commands[0].ignoresFailure {
			m.runControlCommands(u, commands[1:], done)
			return
		}
		m.logText(u.name, u.name+".service: Control process exited, "+ExitText(status.Code))
		done()
	})
}

func (m *Manager) finishOneshot(u *service) {
	if u.file.remainAfterExit {
		m.setState(u, StateActive)
	} else {
		m.setState(u, StateInactive)
		m.runControlCommands(u, u.file.execStop, func() {})
		m.logEvent(eventDeactivated, u, 0)
	}
	m.logText(u.name, "Finished "+describeUnit(u.name, u.file.description)+".")
	m.finishStart(u)
}

// finishStart runs the callbacks that AfterStart has registered for the service.
func (m *Manager) finishStart(u *service) {
	waiting := u.startCallbacks
	u.startCallbacks = nil
	for _, fn := range waiting {
		fn(u.startFailure)
	}
}

// failStart ends a start that has failed. reason completes the sentence "The job failed because ...".
func (m *Manager) failStart(u *service, reason string) {
	u.startFailure = reason
	m.logText(u.name, "Failed to start "+describeUnit(u.name, u.file.description)+".")
	m.finishStart(u)
}

// finishStop marks a service as stopped and runs its start and stop callbacks.
func (m *Manager) finishStop(u *service) {
	m.setState(u, StateInactive)
	m.logEvent(eventDeactivated, u, 0)
	m.logEvent(eventStopped, u, 0)
	m.finishStart(u)
	waiting := u.stopCallbacks
	u.stopCallbacks = nil
	for _, fn := range waiting {
		fn()
	}
}

// handleExit records the exit of a service's process, and runs the next command or applies the restart policy. As in systemd
// (service_sigchld_event), the exit has no further effect until running ExecStartPost or ExecStop commands are over.
func (m *Manager) handleExit(u *service, status hardware.ExitStatus) {
	u.process, u.status = nil, status
	m.onChange()
	switch {
	case u.isRunningExecStop:
		return
	case u.state == StateDeactivating || !u.shouldRun || m.shuttingDown:
		u.abortStartPost()
		m.finishStop(u)
		return
	case u.startPost != nil:
		return
	}
	starting := !u.isAtDaemonStep
	clean := u.startFailure == "" && (status.Code == 0 || status.Code == 143 && !starting || u.startSteps[u.currentStepIndex].ignoresFailure)
	if clean && starting {
		u.currentStepIndex++
		m.runStep(u)
		return
	}
	if clean {
		m.logEvent(eventDeactivated, u, 0)
		m.finishStart(u)
		m.applyRestartPolicy(u, 0)
		return
	}
	if u.currentStepIndex < u.firstMainStep {
		m.logText(u.name, u.name+".service: Control process exited, "+ExitText(status.Code))
	} else {
		m.logEvent(eventExited, u, status.Code)
	}
	m.logEvent(eventFailed, u, status.Code)
	m.machine.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Component: "systemd", Reason: "ServiceExited",
		Object:  "service/" + m.machine.Name + "/" + u.name,
		Message: fmt.Sprintf("%s.service: main process exited with status %d: %s", u.name, status.Code, firstLine(status.Reason))})
	if u.state == StateActivating {
		m.failStart(u, cmp.Or(u.startFailure, controlProcessFailed))
	}
	m.applyRestartPolicy(u, status.Code)
}

// minRestartDelay keeps a service with RestartSec=0 from restarting without any time passing.
const minRestartDelay = 10 * time.Millisecond

// applyRestartPolicy applies the restart policy to a service that has ended with the given status, which is 0 if it was clean.
func (m *Manager) applyRestartPolicy(u *service, code int) {
	restarts := false
	switch u.file.restart {
	case "always":
		restarts = true
	case "on-success":
		restarts = code == 0
	case "on-failure":
		restarts = code != 0
	case "on-abnormal", "on-abort":
		restarts = ExitResultName(code) == "signal"
	}
	switch {
	case restarts && u.loadErr == nil:
		m.setState(u, StateActivating)
		u.restarts++
		delay := max(u.file.restartAfter, minRestartDelay)
		u.restartTimer = m.machine.Scope().After(delay, "RestartSec", func() {
			if u.loadErr != nil {
				m.setState(u, StateFailed)
				return
			}
			m.logEvent(eventRestartScheduled, u, u.restarts)
			m.run(u)
			// Trace the restart only if a signal killed the service. A service that failed on its own usually fails again at once.
			if ExitResultName(code) == "signal" && u.state != StateFailed && u.state != StateInactive {
				m.machine.Scope().Emit(sim.Event{Level: sim.LevelSignificant, Component: "systemd", Reason: "ServiceRestarted",
					Object: "service/" + m.machine.Name + "/" + u.name, Setting: "RestartSec", Wait: delay,
					Message: u.name + ".service is started again after it was killed"})
			}
		})
	case code == 0:
		m.setState(u, StateInactive)
	default:
		m.setState(u, StateFailed)
	}
}

// WorkingDirectory returns the directory in which a service's process starts.
func (m *Manager) WorkingDirectory(p *hardware.Process) string {
	if dir := strings.TrimPrefix(m.serviceOf(p).file.workingDirectory, "-"); path.IsAbs(dir) {
		return path.Clean(dir)
	}
	return "/"
}

// serviceOf returns the service that has started a living process.
func (m *Manager) serviceOf(p *hardware.Process) *service {
	i := slices.IndexFunc(m.loadOrder, func(name string) bool { return slices.Contains(m.loadedServices[name].spawnedProcesses, p) })
	sim.Assert(i >= 0, "no service has started process %d", p.PID)
	return m.loadedServices[m.loadOrder[i]]
}
