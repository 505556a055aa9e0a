package sim

import (
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"time"
)

// Proc is a simulated thread: a coroutine that is written as ordinary sequential code and blocks in virtual time. Only
// code that has a *Proc can block.
type Proc struct {
	scope      *Scope
	name       string
	task       ProcTask
	coroutine  *coroutine
	next, prev *Proc
	waiting    bool // the process is blocked and has not been woken yet
	timedOut   bool
	killed     bool
	canceled   bool
	ended      bool
	timer      Timer
}

// ProcTask is the body of a process, as an alternative to a closure.
type ProcTask interface{ Run(p *Proc) }

// taskFunc adapts a function to the ProcTask interface without allocating.
type taskFunc func(*Proc)

func (fn taskFunc) Run(p *Proc) { fn(p) }

// ErrTimeout is returned by a wait whose deadline has passed.
var ErrTimeout = errors.New("context deadline exceeded")

// ErrCanceled is returned by a wait when the process has been canceled.
var ErrCanceled = errors.New("context canceled")

// errKilled is the panic value that unwinds a process whose scope is dead.
var errKilled = errors.New("process killed")

type procList struct{ first, last *Proc }

func (l *procList) add(p *Proc) {
	p.prev = l.last
	if l.last != nil {
		l.last.next = p
	} else {
		l.first = p
	}
	l.last = p
}

func (l *procList) remove(p *Proc) {
	if p.prev != nil {
		p.prev.next = p.next
	} else {
		l.first = p.next
	}
	if p.next != nil {
		p.next.prev = p.prev
	} else {
		l.last = p.prev
	}
	p.next, p.prev = nil, nil
}

// coroutine runs one process after another, so that short-lived processes avoid the cost of creating a coroutine.
type coroutine struct {
	kernel     *Kernel
	proc       *Proc
	inlineProc *Proc // reusable Proc for GoInline, which exposes no reference that outlives the process
	yield      func(struct{}) bool
	next       func() (struct{}, bool)
	stop       func()
}

// Go starts a process in the scope. fn starts at the current time, after any events that are already due.
func (s *Scope) Go(name string, fn func(p *Proc)) *Proc { return s.goTask(name, taskFunc(fn)) }

func (s *Scope) goTask(name string, task ProcTask) *Proc {
	p := &Proc{scope: s, name: name, task: task}
	if !s.alive {
		p.killed, p.ended = true, true
		return p
	}
	s.procs.add(p)
	s.kernel.schedule(s, s.kernel.now, name, (*procRunner)(p))
	return p
}

// GoInline is like Go, but fn starts within the current event, so a process that never blocks needs no event of its
// own. It must be the last thing a callback does. When called from a process or on a frozen scope, it behaves like Go.
func (s *Scope) GoInline(name string, fn func(p *Proc)) { s.GoTaskInline(name, taskFunc(fn)) }

// GoTaskInline is like GoInline but takes a ProcTask. It does not allocate.
func (s *Scope) GoTaskInline(name string, task ProcTask) {
	k := s.kernel
	if k.runningProc != nil || !s.alive || s.freezeCount > 0 {
		s.goTask(name, task)
		return
	}
	c := k.acquireCoroutine()
	if c.inlineProc == nil {
		c.inlineProc = new(Proc)
	}
	p := c.inlineProc
	*p = Proc{scope: s, name: name, task: task, coroutine: c}
	c.proc = p
	s.procs.add(p)
	p.resumeInline()
}

// Scope returns the scope that the process belongs to.
func (p *Proc) Scope() *Scope { return p.scope }

// Kernel returns the kernel that runs the process.
func (p *Proc) Kernel() *Kernel { return p.scope.kernel }

// Now returns the virtual time.
func (p *Proc) Now() Time { return p.scope.kernel.now }

// Ended reports whether the process has returned or has been unwound.
func (p *Proc) Ended() bool { return p.ended }

// Cancel interrupts the process, like canceling a Go context. The current wait and all later waits return immediately
// as if they had timed out; Future.Await returns ErrCanceled.
func (p *Proc) Cancel() {
	p.canceled = true
	p.wake()
}

// Canceled reports whether Cancel was called.
func (p *Proc) Canceled() bool { return p.canceled }

// SetCause sets the trace cause of what the process does next. See Kernel.SetCause.
func (p *Proc) SetCause(id EventID) { p.scope.kernel.SetCause(id) }

// Sleep blocks the process for d of virtual time.
func (p *Proc) Sleep(d time.Duration) { p.wait(max(d, 0)) }

// wait blocks the process until wake is called or the timeout expires (NoTimeout means no timeout). It reports whether
// the process was woken.
func (p *Proc) wait(timeout time.Duration) (woken bool) {
	k := p.scope.kernel
	if !p.scope.alive {
		panic(errKilled)
	}
	if k.runningProc != p { // not Assert, which would allocate its arguments on every call
		panic(fmt.Sprintf("process %s waits while %v runs", p.name, k.runningProc))
	}
	if p.canceled {
		return false
	}
	p.waiting, p.timedOut = true, false
	if timeout >= 0 {
		p.timer = k.schedule(p.scope, k.now.Add(timeout), p.name, (*procRunner)(p))
	} else {
		p.timer = Timer{}
	}
	p.coroutine.yield(struct{}{})
	if p.killed || !p.scope.alive {
		p.killed = true
		panic(errKilled)
	}
	return !p.timedOut && !p.canceled
}

// wake schedules a blocked process to resume at the current time. It does nothing if the process is not blocked.
func (p *Proc) wake() {
	if !p.waiting || p.ended || !p.scope.alive {
		return
	}
	p.waiting = false
	p.timer.Stop()
	k := p.scope.kernel
	k.schedule(p.scope, k.now, p.name, (*procRunner)(p))
}

// wakeInline is like wake, but the process resumes within the current event. It must be the last thing a callback does.
// When called from another process or for a frozen scope, it behaves like wake.
func (p *Proc) wakeInline() {
	if !p.waiting || p.ended || !p.scope.alive {
		return
	}
	if p.scope.kernel.runningProc != nil || p.scope.freezeCount > 0 {
		p.wake()
		return
	}
	p.waiting = false
	p.timer.Stop()
	p.resumeInline()
}

// resumeInline runs the process as part of the current event and then restores that event's cause.
func (p *Proc) resumeInline() {
	k := p.scope.kernel
	cause := k.cause
	(*procRunner)(p).Run()
	k.cause = cause
}

// procRunner adapts a Proc to the Runner interface, so that an event can resume it.
type procRunner Proc

// Run resumes the process until it blocks or exits.
func (r *procRunner) Run() {
	p := (*Proc)(r)
	k := p.scope.kernel
	if p.ended {
		return
	}
	if p.waiting { // The process was not woken, so its timeout has expired.
		p.waiting, p.timedOut = false, true
	}
	if p.coroutine == nil {
		p.coroutine = k.acquireCoroutine()
		p.coroutine.proc = p
	}
	k.runningProc = p
	p.coroutine.next()
	k.runningProc = nil
}

func (k *Kernel) acquireCoroutine() *coroutine {
	if n := len(k.idleCoroutines); n > 0 {
		c := k.idleCoroutines[n-1]
		k.idleCoroutines = k.idleCoroutines[:n-1]
		return c
	}
	c := &coroutine{kernel: k}
	largeStack := len(k.coroutines) < maxLargeStackCoroutines
	c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		c.yield = yield
		if largeStack {
			growStack(0)
		}
		for {
			c.runBody()
			if !yield(struct{}{}) {
				return
			}
		}
	})
	k.coroutines = append(k.coroutines, c)
	return c
}

// maxLargeStackCoroutines is the number of coroutines that start with a large stack. A heuristic: a small cluster has
// about this many, and each eventually serves a request. Large stacks for the thousands in a large cluster would waste
// memory.
const maxLargeStackCoroutines = 128

// growStack grows the stack to the size needed to serve a request. Go copies a stack frame by frame each time it
// doubles, so growing is cheapest while the stack is empty.
//
//go:noinline
func growStack(i int) byte {
	var frame [12 << 10]byte
	return frame[i]
}

// runBody runs the coroutine's process to completion and recovers any panic. A panic that propagated through iter.Pull
// would reach Step without its stack trace.
func (c *coroutine) runBody() {
	p, k := c.proc, c.kernel
	returned := false
	defer func() {
		v := recover()
		if v == nil && !returned {
			v = "runtime.Goexit was called"
		}
		if v != nil && !panicValueIs(v, errKilled) {
			k.fatalErr = &Panic{Value: v, Where: p.scope.Path() + " (process " + p.name + ")", At: k.now, Seed: k.seed,
				Stack: debug.Stack()}
		}
		p.ended = true
		p.coroutine = nil
		c.proc = nil
		p.task = nil
		if !p.scope.alive { // The Proc may still be in Kernel.procsToReap, so it cannot be reused.
			c.inlineProc = nil
		}
		p.scope.procs.remove(p)
		k.idleCoroutines = append(k.idleCoroutines, c)
	}()
	p.task.Run(p)
	returned = true
}

func panicValueIs(v any, target error) bool {
	err, ok := v.(error)
	return ok && errors.Is(err, target)
}

// reapKilled unwinds the processes of scopes that were killed during the event.
func (k *Kernel) reapKilled() {
	for len(k.procsToReap) > 0 {
		p := k.procsToReap[0]
		k.procsToReap = k.procsToReap[1:]
		if p.ended {
			continue
		}
		p.killed = true
		if p.coroutine == nil { // the process never started
			p.ended = true
			p.scope.procs.remove(p)
			continue
		}
		k.runningProc = p
		p.coroutine.next()
		k.runningProc = nil
		Assert(p.ended, "process %s waits in a defer after its scope was killed", p.name)
	}
}

// String describes the process for error messages.
func (p *Proc) String() string {
	if p == nil {
		return "no process"
	}
	return fmt.Sprintf("%s (%s)", p.name, p.scope.Path())
}
