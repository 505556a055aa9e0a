package keepalived

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models vrrp_script and track_script (keepalived/vrrp/vrrp_scheduler.c, vrrp_track.c, lib/notify.c, v2.2.7). Leaves out:
// init_fail, reverse, the user that the script runs as, the permission checks of enable_script_security, and escapes such as
// \n in the command.

// Script is a vrrp_script that the instance tracks.
type Script struct {
	Name, Command                      string
	Interval, Timeout                  time.Duration // a Timeout of 0 means the same as Interval
	FailureThreshold, SuccessThreshold int
	// Weight is added to the priority: a negative weight while the script fails, a positive one while it succeeds. With
	// weight 0, the instance enters the FAULT state while the script fails.
	Weight int
}

// Shell runs script commands on keepalived's machine.
type Shell interface {
	// CheckProgram returns fs.ErrNotExist if there is no program with that name or path, and fs.ErrPermission if it is not
	// executable.
	CheckProgram(name string) error
	// Run runs a program to completion and returns its exit status.
	Run(proc *sim.Proc, args []string) int
	// HasStableResult reports whether the command is known to give the same result while the cluster is idle.
	HasStableResult(command string) bool
}

// args returns the program and its arguments. Only a command of the form "</path", which tests whether a file can be opened, runs in a
// shell.
func (s *Script) args() []string {
	if file, ok := strings.CutPrefix(s.Command, "<"); ok && strings.HasPrefix(strings.TrimSpace(file), "/") {
		return []string{"bash", "-c", s.Command}
	}
	args, _ := splitWords(s.Command) // cannot fail: the parser has checked the command
	return args
}

// isUsable reports whether a script can be executed, and logs why if it cannot. keepalived checks this only when it reads
// its configuration.
func (i *vrrpInstance) isUsable(s Script) bool {
	log := func(format string, args ...any) { i.process.Log(preformattedLogLine(fmt.Sprintf(format, args...))) }
	program := s.args()[0]
	switch err := i.shell.CheckProgram(program); {
	case err == nil:
		return true
	case errors.Is(err, fs.ErrPermission):
		log("WARNING - script '%s' is not executable for uid:gid 0:0 - disabling.", program)
		return false
	case strings.Contains(program, "/"):
		log("Script %s cannot be accessed - No such file or directory", program)
	default:
		log("Cannot find script %s in path - disabling", program)
	}
	log("Disabling track script %s since not found/accessible", s.Name)
	return false
}

// configBlockText renders the script's block in keepalived.conf.
func (s *Script) configBlockText() string {
	return fmt.Sprintf("vrrp_script %s {\n    script %q\n    interval %d\n    weight %d\n    fall %d\n    rise %d\n}\n\n",
		s.Name, s.Command, s.Interval/time.Second, s.Weight, s.FailureThreshold, s.SuccessThreshold)
}

// trackedScript is a script together with the results of its runs.
type trackedScript struct {
	Script
	instance             *vrrpInstance
	hasRun               bool
	passing              bool
	runsTowardTransition int // number of consecutive runs whose result disagrees with passing
	lastExitStatus       int // exit status of the most recent run
	quiesced             bool
	replacedByReload     bool // a configuration reload has replaced or removed this script
	lastTransitionEvent  sim.EventID
}

// statusTimedOut is the pseudo exit status of a script that was killed by its timeout.
const statusTimedOut = -1

// trackScripts starts the configured scripts, replacing any earlier ones. After a reload, a script inherits the result of the old script
// with the same name, and a new script does not cause a fault before it has run (vrrp.c, clear_diff_script).
func (i *vrrpInstance) trackScripts() {
	previous := map[string]trackedScript{}
	for _, t := range i.scripts {
		previous[t.Name] = *t
		t.replacedByReload = true
	}
	i.scripts = nil
	for _, s := range i.config.Scripts {
		if !i.isUsable(s) {
			continue
		}
		t, known := previous[s.Name]
		if !known {
			t = trackedScript{instance: i, passing: i.started}
		}
		t.Script, t.quiesced = s, false
		i.scripts = append(i.scripts, &t)
		t.run()
	}
}

// run runs the script and schedules the next run. It skips the script if nothing has changed since the last run.
func (t *trackedScript) run() {
	if t.replacedByReload {
		return
	}
	i := t.instance
	scope := i.process.Scope()
	if !t.quiesced || !i.shell.HasStableResult(t.Command) {
		running := scope.Child(t.Name)
		finish := func(status int) {
			running.Kill("the script has ended")
			if !t.replacedByReload {
				t.recordResult(status)
			}
		}
		running.After(cmp.Or(t.Timeout, t.Interval), "timeout", func() { finish(statusTimedOut) })
		running.Go("script", func(proc *sim.Proc) {
			status := 0 // keepalived's child process exits with 0 if execve fails
			if args := t.args(); i.shell.CheckProgram(args[0]) == nil {
				status = i.shell.Run(proc, args)
			}
			running.After(0, "exit", func() { finish(status) })
		})
	}
	scope.After(t.Interval, "vrrp_script", t.run)
}

// Resume makes the script run again after it was quiesced.
func (t *trackedScript) Resume() { t.quiesced = false }

// Schedule implements hardware.ScheduledChecker. It is empty, because observers do not record the requests of check scripts.
func (t *trackedScript) Schedule() hardware.Schedule { return hardware.Schedule{} }

// recordResult records a run's exit status. The first result takes effect immediately; after that, a change needs
// FailureThreshold or SuccessThreshold consecutive runs.
func (t *trackedScript) recordResult(status int) {
	i := t.instance
	good := status == 0
	first := !t.hasRun
	if status != t.lastExitStatus && status != statusTimedOut {
		i.process.Log(preformattedLogLine(fmt.Sprintf("Script `%s` now returning %d", t.Name, status)))
	}
	t.hasRun, t.lastExitStatus = true, status
	t.runsTowardTransition++
	if !first && (good == t.passing || i.process.Kernel().Broken("check script")) {
		t.runsTowardTransition = 0
		t.quiesced = t.quiesced || good && i.process.Machine().Datacenter().TryQuiesceChecker(t)
		return
	}
	needed := t.FailureThreshold
	if good {
		needed = t.SuccessThreshold
	}
	if !first && t.runsTowardTransition < needed {
		return
	}
	t.passing, t.runsTowardTransition = good, 0
	outcome := cmp.Or(map[int]string{0: "succeeded", statusTimedOut: "timed_out"}[status],
		fmt.Sprintf("failed (exited with status %d)", status))
	i.process.Log(preformattedLogLine(fmt.Sprintf("VRRP_Script(%s) %s", t.Name, outcome)))
	priority, _ := i.effectivePriority()
	if !first || !good {
		t.emitTransition(priority, first)
	}
	i.updatePriorityAndState()
}

// effectivePriority returns the priority after applying script weights, and whether a script or the interface puts the
// instance in the FAULT state.
func (i *vrrpInstance) effectivePriority() (priority int, fault bool) {
	priority, fault = i.config.Priority, !i.online
	for _, t := range i.scripts {
		switch {
		case t.Weight == 0:
			fault = fault || !t.passing
		case t.hasRun && t.passing == (t.Weight > 0):
			priority = min(max(priority+t.Weight, 1), 254)
		}
	}
	return priority, fault
}

// updatePriorityAndState applies the results of the scripts and the state of the interface. A master whose priority drops
// keeps the VIP until another machine takes it.
func (i *vrrpInstance) updatePriorityAndState() {
	priority, fault := i.effectivePriority()
	if priority != i.priority {
		i.log("Changing effective priority from %d to %d", i.priority, priority)
		i.priority = priority
	}
	switch was := i.inFaultState; {
	case fault && !was:
		i.log("Entering FAULT STATE")
		i.timer.Stop()
		i.resign()
	case was && !fault:
		i.log("Entering BACKUP STATE")
		i.awaitMaster(nil, i.masterDownInterval())
	}
	i.inFaultState = fault
}

// emitTransition emits a trace event for a change in the script's result and makes it the cause of what follows.
func (t *trackedScript) emitTransition(priority int, first bool) {
	p := t.instance.process
	e := sim.Event{Level: sim.LevelSignificant, Reason: "CheckScriptFailed", Object: "machine/" + p.Machine().Name,
		Message: "keepalived's check script fails", Setting: fmt.Sprintf("fall %d", t.FailureThreshold)}
	switch {
	case t.passing:
		e.Reason, e.Message = "CheckScriptPassed", "keepalived's check script succeeds again"
		e.Setting, e.Cause = fmt.Sprintf("rise %d", t.SuccessThreshold), p.Kernel().Trace().RecoveryEventOn(p.Machine().Name, t.lastTransitionEvent)
	case first:
		e.Setting = ""
	}
	switch {
	case t.Weight != 0:
		e.Message += fmt.Sprintf(", so its priority is %d", priority)
	case !t.passing:
		e.Message += ", so the machine may not have the virtual IP"
	}
	t.lastTransitionEvent = p.Scope().Emit(e)
	p.Kernel().SetCause(t.lastTransitionEvent)
}
