package sim

import (
	"slices"
	"time"
)

// Scope represents a lifetime, such as one boot of a machine, an operating system process, or a component within that
// process. Timers and processes belong to a scope and end with it. Killing a scope kills all of its descendants.
type Scope struct {
	kernel      *Kernel
	freezeCount int32 // number of frozen scopes among this scope and its ancestors
	alive       bool
	selfFrozen  bool

	parent         *Scope
	name           string
	machine        string
	component      string
	killedBy       string
	deferredEvents []queueItem // events that came due while the scope was frozen
	procs          procList
	killHooks      []*killHook

	firstChild, lastChild    *Scope
	nextSibling, prevSibling *Scope
}

type killHook struct{ fn func() }

// Child returns a new scope that is killed when s is killed, if not earlier. It inherits the trace labels of s. The
// child of a dead scope starts out dead.
func (s *Scope) Child(name string) *Scope {
	c := &Scope{kernel: s.kernel, parent: s, name: name, machine: s.machine, component: s.component,
		alive: s.alive, freezeCount: s.freezeCount}
	if !s.alive {
		return c
	}
	c.prevSibling = s.lastChild
	if s.lastChild != nil {
		s.lastChild.nextSibling = c
	} else {
		s.firstChild = c
	}
	s.lastChild = c
	return c
}

// SetTraceLabels sets the machine and component recorded in trace events of this scope and of children created later. An empty
// string leaves that label unchanged. It returns s.
func (s *Scope) SetTraceLabels(machine, component string) *Scope {
	if machine != "" {
		s.machine = machine
	}
	if component != "" {
		s.component = component
	}
	return s
}

// Kernel returns the kernel that the scope belongs to.
func (s *Scope) Kernel() *Kernel { return s.kernel }

// Now returns the virtual time.
func (s *Scope) Now() Time { return s.kernel.now }

// Rand returns the kernel's random stream of that name; see Kernel.Rand.
func (s *Scope) Rand(stream string) *RandomStream { return s.kernel.Rand(stream) }

// Alive reports whether the scope has not been killed.
func (s *Scope) Alive() bool { return s.alive }

// KilledBy returns the reason passed to Kill. It returns "" if the scope is alive or was killed along with an ancestor.
func (s *Scope) KilledBy() string { return s.killedBy }

// Frozen reports whether the scope or any of its ancestors is frozen.
func (s *Scope) Frozen() bool { return s.freezeCount > 0 }

// Path returns the scope's path from the root, such as worker-1/kubelet.
func (s *Scope) Path() string {
	if s.parent == nil {
		return s.name
	}
	if above := s.parent.Path(); above != "" {
		return above + "/" + s.name
	}
	return s.name
}

// After schedules fn to run after d of virtual time, unless the scope is killed or the timer is stopped first. The name
// identifies the event in error messages.
func (s *Scope) After(d time.Duration, name string, fn func()) Timer {
	if !s.alive {
		return Timer{}
	}
	return s.kernel.schedule(s, s.kernel.now.Add(d), name, runnerFunc(fn))
}

// ScheduleRunnerAfter is like After but takes a Runner. It does not allocate.
func (s *Scope) ScheduleRunnerAfter(d time.Duration, name string, r Runner) Timer {
	if !s.alive {
		return Timer{}
	}
	return s.kernel.schedule(s, s.kernel.now.Add(d), name, r)
}

// ScheduleRunnerAt is like ScheduleRunnerAfter but takes an absolute time. A time in the past means now.
func (s *Scope) ScheduleRunnerAt(t Time, name string, r Runner) Timer {
	return s.ScheduleRunnerAfter(t.Sub(s.kernel.now), name, r)
}

// At is like After but takes an absolute time. A time in the past means now.
func (s *Scope) At(t Time, name string, fn func()) Timer {
	return s.After(t.Sub(s.kernel.now), name, fn)
}

// OnKill registers fn to be called when the scope is killed, after all of its descendants have been marked dead. Hooks
// run in reverse order of registration. Use it for externally visible effects, such as the operating system resetting a
// dead process's connections. The returned function unregisters the hook.
func (s *Scope) OnKill(fn func()) (remove func()) {
	h := &killHook{fn}
	s.killHooks = append(s.killHooks, h)
	return func() {
		h.fn = nil
		if n := len(s.killHooks); n > 0 && s.killHooks[n-1] == h {
			s.killHooks = s.killHooks[:n-1]
		}
	}
}

// Kill terminates the scope and its descendants; none of their timers or processes run again. Blocked processes are
// unwound after the current event (their deferred calls run and see a dead scope). Killing a dead scope does nothing.
func (s *Scope) Kill(why string) {
	if !s.alive {
		return
	}
	s.killedBy = why
	if p := s.parent; p != nil {
		s.unlink(p)
	}
	var dead []*Scope
	s.markDead(&dead)
	for _, d := range dead {
		for i := len(d.killHooks) - 1; i >= 0; i-- {
			if fn := d.killHooks[i].fn; fn != nil {
				fn()
			}
		}
		d.killHooks = nil
	}
	s.kernel.dropDeadTimers()
}

func (s *Scope) unlink(parent *Scope) {
	if s.prevSibling != nil {
		s.prevSibling.nextSibling = s.nextSibling
	} else {
		parent.firstChild = s.nextSibling
	}
	if s.nextSibling != nil {
		s.nextSibling.prevSibling = s.prevSibling
	} else {
		parent.lastChild = s.prevSibling
	}
	s.nextSibling, s.prevSibling = nil, nil
}

// markDead marks s and its descendants dead, appends them to dead (children before parents) and queues their processes
// for unwinding.
func (s *Scope) markDead(dead *[]*Scope) {
	s.alive = false
	for c := s.firstChild; c != nil; c = c.nextSibling {
		c.markDead(dead)
	}
	s.firstChild, s.lastChild = nil, nil
	for p := s.procs.first; p != nil; p = p.next {
		s.kernel.procsToReap = append(s.kernel.procsToReap, p)
	}
	for _, due := range s.deferredEvents {
		s.kernel.recycleEvent(s.kernel.eventAtIndex(due.eventIndex))
	}
	s.deferredEvents = nil
	*dead = append(*dead, s)
}

// Freeze suspends the scope and its descendants, as SIGSTOP suspends a process. Events that come due are held until
// Thaw.
func (s *Scope) Freeze() {
	if !s.selfFrozen && s.alive {
		s.selfFrozen = true
		s.adjustFreezeCount(1)
	}
}

// Thaw undoes Freeze. Events that came due in the meantime run now, in their original order.
func (s *Scope) Thaw() {
	if !s.selfFrozen || !s.alive {
		return
	}
	s.selfFrozen = false
	s.adjustFreezeCount(-1)
	var due []queueItem
	s.collectDeferredEvents(&due)
	s.kernel.requeue(due)
}

func (s *Scope) adjustFreezeCount(n int32) {
	s.freezeCount += n
	for c := s.firstChild; c != nil; c = c.nextSibling {
		c.adjustFreezeCount(n)
	}
}

func (s *Scope) collectDeferredEvents(due *[]queueItem) {
	if s.freezeCount == 0 {
		*due = append(*due, s.deferredEvents...)
		s.deferredEvents = nil
	}
	for c := s.firstChild; c != nil; c = c.nextSibling {
		c.collectDeferredEvents(due)
	}
}

// Timer is a handle to an event scheduled with After. The zero Timer is not pending.
type Timer struct {
	event      *event
	generation uint64
}

// Pending reports whether the timer has neither run nor been stopped.
func (t Timer) Pending() bool { return t.event != nil && t.event.generation == t.generation }

// Stop prevents the timer from firing. It reports whether the timer was still pending.
func (t Timer) Stop() bool {
	if !t.Pending() {
		return false
	}
	scope := t.event.scope
	k := scope.kernel
	switch {
	case k.closed:
		return false
	case k.queue.positions[t.event.index].slot == positionDeferredByFreeze:
		scope.deferredEvents = slices.DeleteFunc(scope.deferredEvents, func(due queueItem) bool { return due.eventIndex == t.event.index })
	default:
		k.queue.remove(t.event.index)
	}
	k.recycleEvent(t.event)
	return true
}
