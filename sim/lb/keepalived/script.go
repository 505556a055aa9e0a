package keepalived

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ksim/sim"
)

// Models vrrp_script and track_script (keepalived/vrrp/vrrp_scheduler.c, vrrp_track.c, v2.2.7). Leaves out: init_fail,
// reverse, the script's user.

// Script is a vrrp_script that the instance tracks.
type Script struct {
	Name, Command     string
	Interval, Timeout time.Duration // Timeout 0: as long as Interval
	Fall, Rise        int
	// Weight is added to the priority: a negative one while the script fails, a positive one while it succeeds. With 0,
	// the instance gives up altogether while the script fails.
	Weight int
}

// Shell runs the commands of scripts on keepalived's machine.
type Shell interface {
	// Run runs a command to its end and returns the exit status.
	Run(proc *sim.Proc, command string) int
	// Steady reports whether the command is known to give the same result as long as nothing happens in the cluster.
	Steady(command string) bool
}

// text writes the script's block of keepalived.conf.
func (s *Script) text() string {
	return fmt.Sprintf("vrrp_script %s {\n    script %q\n    interval %d\n    weight %d\n    fall %d\n    rise %d\n}\n\n",
		s.Name, s.Command, s.Interval/time.Second, s.Weight, s.Fall, s.Rise)
}

// set reads one setting of the script. For a bad value it returns a complaint, and the setting keeps its default.
func (s *Script) set(words []string) (complaint string) {
	value := strings.Join(words[1:], " ")
	n, err := strconv.Atoi(value)
	valid := err == nil && n > 0
	switch key := words[0]; {
	case key == "script":
		s.Command = strings.TrimSuffix(strings.TrimPrefix(value, `"`), `"`)
	case key == "weight" && err == nil && n >= -253 && n <= 253:
		s.Weight = n
	case key == "interval" && valid:
		s.Interval = time.Duration(n) * time.Second
	case key == "timeout" && valid:
		s.Timeout = time.Duration(n) * time.Second
	case key == "fall" && valid:
		s.Fall = n
	case key == "rise" && valid:
		s.Rise = n
	case key == "user":
	default:
		return fmt.Sprintf("(%s): vrrp script %s value '%s' invalid or not modelled by ksim - ignoring", s.Name, key, value)
	}
	return ""
}

// tracked is a script and what its runs have shown.
type tracked struct {
	Script
	instance *instance
	ran      bool
	good     bool
	streak   int // of runs that contradict good
	status   int // of the last run
	resting  bool
	failed   sim.EventID
}

// timedOut stands for the status of a script that was ended.
const timedOut = -1

// run starts the script, unless its result is known because nothing has happened since the last run.
func (t *tracked) run() {
	i := t.instance
	scope := i.process.Scope()
	if !t.resting || !i.shell.Steady(t.Command) {
		running := scope.Child(t.Name)
		finish := func(status int) {
			running.Kill("the script has ended")
			t.ended(status)
		}
		running.After(cmp.Or(t.Timeout, t.Interval), "timeout", func() { finish(timedOut) })
		running.Go("script", func(proc *sim.Proc) {
			status := i.shell.Run(proc, t.Command)
			running.After(0, "exit", func() { finish(status) })
		})
	}
	scope.After(t.Interval, "vrrp_script", t.run)
}

// Resume has the script run again.
func (t *tracked) Resume() { t.resting = false }

// ended counts the result of a run. The first failure counts at once; otherwise it takes Fall or Rise runs in a row.
func (t *tracked) ended(status int) {
	i := t.instance
	good := status == 0
	first := !t.ran
	if status != t.status && status != timedOut {
		i.process.Log(said(fmt.Sprintf("Script `%s` now returning %d", t.Name, status)))
	}
	t.ran, t.status = true, status
	t.streak++
	if !first && (good == t.good || i.process.Kernel().Broken("check script")) {
		t.streak = 0
		t.resting = t.resting || good && i.process.Machine().Datacenter().Rest(t)
		return
	}
	needed := t.Fall
	if good {
		needed = t.Rise
	}
	if !first && t.streak < needed {
		return
	}
	t.good, t.streak = good, 0
	outcome := cmp.Or(map[int]string{0: "succeeded", timedOut: "timed_out"}[status],
		fmt.Sprintf("failed (exited with status %d)", status))
	i.process.Log(said(fmt.Sprintf("VRRP_Script(%s) %s", t.Name, outcome)))
	priority, _ := i.weigh()
	if !first || !good {
		t.tell(priority, first)
	}
	i.track()
}

// weigh returns the priority that follows from the scripts, and whether one of them keeps the instance from running.
func (i *instance) weigh() (priority int, fault bool) {
	priority = i.config.Priority
	for _, t := range i.scripts {
		switch {
		case t.Weight == 0:
			fault = fault || !t.good
		case t.ran && t.good == (t.Weight > 0):
			priority = min(max(priority+t.Weight, 1), 254)
		}
	}
	return priority, fault
}

// track has the instance follow its scripts. A master whose priority falls keeps the address until another machine
// takes it.
func (i *instance) track() {
	priority, fault := i.weigh()
	if priority != i.priority {
		i.log("Changing effective priority from %d to %d", i.priority, priority)
		i.priority = priority
	}
	switch was := i.fault; {
	case fault && !was:
		i.log("Entering FAULT STATE")
		i.timer.Stop()
		i.resign()
	case was && !fault:
		i.log("Entering BACKUP STATE")
		i.hearMaster(nil, i.patience())
	}
	i.fault = fault
}

// tell puts into the trace that the script's verdict has changed. All that follows has this cause.
func (t *tracked) tell(priority int, first bool) {
	p := t.instance.process
	e := sim.Event{Level: sim.Story, Reason: "CheckScriptFailed", Object: "machine/" + p.Machine().Name,
		Message: "keepalived's check script fails", Setting: fmt.Sprintf("fall %d", t.Fall)}
	switch {
	case t.good:
		e.Reason, e.Message = "CheckScriptPassed", "keepalived's check script succeeds again"
		e.Setting, e.Cause = fmt.Sprintf("rise %d", t.Rise), p.Kernel().Trace().EndOf(t.failed)
	case first:
		e.Setting = ""
	}
	switch {
	case t.Weight != 0:
		e.Message += fmt.Sprintf(", so its priority is %d", priority)
	case !t.good:
		e.Message += ", so the machine may not have the shared address"
	}
	t.failed = p.Scope().Emit(e)
	p.Kernel().Because(t.failed)
}
