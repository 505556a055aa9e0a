package sim

import (
	"errors"
	"fmt"
	"iter"
	"runtime/debug"
	"time"
)

// Proc is a simulated thread of control: a coroutine that reads as ordinary sequential code and waits in virtual time.
// Only code that is handed a *Proc can wait.
type Proc struct {
	scope      *Scope
	name       string
	task       Task
	co         *coroutine
	next, prev *Proc
	waiting    bool // parked, and nothing has woken it yet
	timedOut   bool
	killed     bool
	canceled   bool
	ended      bool
	timer      Timer
}

// Task is what a process can run instead of a closure.
type Task interface{ Run(p *Proc) }

// body is a closure as a Task; the conversion allocates nothing.
type body func(*Proc)

func (fn body) Run(p *Proc) { fn(p) }

// ErrTimeout is what a wait returns when its deadline passed.
var ErrTimeout = errors.New("context deadline exceeded")

// ErrCanceled is what a wait returns to a process that was canceled.
var ErrCanceled = errors.New("context canceled")

// errKilled unwinds a process whose scope is dead.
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

// coroutine runs one body after another, so that a short process does not pay for making one.
type coroutine struct {
	kernel *Kernel
	proc   *Proc
	own    *Proc // memory for the process of Begin, which nobody knows once it has ended
	yield  func(struct{}) bool
	next   func() (struct{}, bool)
	stop   func()
}

// Go starts a process in the scope; fn begins at the current time, after what is already due.
func (s *Scope) Go(name string, fn func(p *Proc)) *Proc { return s.goRun(name, body(fn)) }

func (s *Scope) goRun(name string, task Task) *Proc {
	p := &Proc{scope: s, name: name, task: task}
	if !s.alive {
		p.killed, p.ended = true, true
		return p
	}
	s.procs.add(p)
	s.kernel.schedule(s, s.kernel.now, name, (*resumption)(p))
	return p
}

// Begin is Go for the last thing that a callback does: fn begins within the event that runs, so that a process
// which never waits costs no event. From a process, and in a frozen scope, it is Go.
func (s *Scope) Begin(name string, fn func(p *Proc)) { s.BeginRun(name, body(fn)) }

// BeginRun is Begin for a Task; it allocates nothing.
func (s *Scope) BeginRun(name string, task Task) {
	k := s.kernel
	if k.running != nil || !s.alive || s.frozen > 0 {
		s.goRun(name, task)
		return
	}
	c := k.coroutine()
	if c.own == nil {
		c.own = new(Proc)
	}
	p := c.own
	*p = Proc{scope: s, name: name, task: task, co: c}
	c.proc = p
	s.procs.add(p)
	p.within()
}

// Scope returns the scope that the process lives in.
func (p *Proc) Scope() *Scope { return p.scope }

// Kernel returns the kernel.
func (p *Proc) Kernel() *Kernel { return p.scope.kernel }

// Now returns the virtual time.
func (p *Proc) Now() Time { return p.scope.kernel.now }

// Ended reports whether the body has returned or was unwound.
func (p *Proc) Ended() bool { return p.ended }

// Cancel ends what the process waits for, as canceling a Go context does: this wait and all later ones return at
// once, as if their time were over, and Future.Await with ErrCanceled.
func (p *Proc) Cancel() {
	p.canceled = true
	p.wake()
}

// Canceled reports whether Cancel was called.
func (p *Proc) Canceled() bool { return p.canceled }

// Because is Kernel.Because.
func (p *Proc) Because(id EventID) { p.scope.kernel.Because(id) }

// Sleep waits for d.
func (p *Proc) Sleep(d time.Duration) { p.wait(max(d, 0)) }

// wait parks the process until wake is called or within has passed (Forever: no limit); it reports whether it was
// woken.
func (p *Proc) wait(within time.Duration) (woken bool) {
	k := p.scope.kernel
	if !p.scope.alive {
		panic(errKilled)
	}
	if k.running != p { // Assert would make its arguments each time
		panic(fmt.Sprintf("process %s waits while %v runs", p.name, k.running))
	}
	if p.canceled {
		return false
	}
	p.waiting, p.timedOut = true, false
	if within >= 0 {
		p.timer = k.schedule(p.scope, k.now.Add(within), p.name, (*resumption)(p))
	} else {
		p.timer = Timer{}
	}
	p.co.yield(struct{}{})
	if p.killed || !p.scope.alive {
		p.killed = true
		panic(errKilled)
	}
	return !p.timedOut && !p.canceled
}

// wake lets a waiting process go on at the current time, through the queue. Waking one that is not waiting does
// nothing.
func (p *Proc) wake() {
	if !p.waiting || p.ended || !p.scope.alive {
		return
	}
	p.waiting = false
	p.timer.Stop()
	k := p.scope.kernel
	k.schedule(p.scope, k.now, p.name, (*resumption)(p))
}

// wakeWithin is wake for the last thing that a callback does: the process goes on within the event that runs. Woken by
// another process, and in a frozen scope, it goes on through the queue.
func (p *Proc) wakeWithin() {
	if !p.waiting || p.ended || !p.scope.alive {
		return
	}
	if p.scope.kernel.running != nil || p.scope.frozen > 0 {
		p.wake()
		return
	}
	p.waiting = false
	p.timer.Stop()
	p.within()
}

// within lets the process go on as part of the event that runs, which keeps its own cause.
func (p *Proc) within() {
	k := p.scope.kernel
	cause := k.cause
	(*resumption)(p).Run()
	k.cause = cause
}

// resumption is a process as what an event runs.
type resumption Proc

// Run lets the process go on until it parks or ends.
func (r *resumption) Run() {
	p := (*Proc)(r)
	k := p.scope.kernel
	if p.ended {
		return
	}
	if p.waiting { // nobody woke it: its deadline passed
		p.waiting, p.timedOut = false, true
	}
	if p.co == nil {
		p.co = k.coroutine()
		p.co.proc = p
	}
	k.running = p
	p.co.next()
	k.running = nil
}

func (k *Kernel) coroutine() *coroutine {
	if n := len(k.idle); n > 0 {
		c := k.idle[n-1]
		k.idle = k.idle[:n-1]
		return c
	}
	c, busy := &coroutine{kernel: k}, len(k.coroutines) < busyCoroutines
	c.next, c.stop = iter.Pull(func(yield func(struct{}) bool) {
		c.yield = yield
		if busy {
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

// busyCoroutines is how many coroutines begin with a large stack. chosen: a small cluster has about so many, and each
// of them serves a request sooner or later; the thousands of a large cluster would waste memory.
const busyCoroutines = 128

// growStack makes the stack as large as a request needs it. Go copies a stack frame by frame whenever it doubles, so
// that costs least while the stack is empty.
//
//go:noinline
func growStack(i int) byte {
	var frame [12 << 10]byte
	return frame[i]
}

// runBody runs the body of the coroutine's process to its end, catching what it panics with: a panic that crossed
// iter.Pull would reach Step without its stack.
func (c *coroutine) runBody() {
	p, k := c.proc, c.kernel
	defer func() {
		if v := recover(); v != nil && !errorIs(v, errKilled) {
			k.failure = &Panic{Value: v, Where: p.scope.Path() + " (process " + p.name + ")", At: k.now, Seed: k.seed,
				Stack: debug.Stack()}
		}
		p.ended = true
		p.co = nil
		c.proc = nil
		p.task = nil
		if !p.scope.alive { // those who are to be unwound have it on their list
			c.own = nil
		}
		p.scope.procs.remove(p)
		k.idle = append(k.idle, c)
	}()
	p.task.Run(p)
}

func errorIs(v any, target error) bool {
	err, ok := v.(error)
	return ok && errors.Is(err, target)
}

// reapKilled unwinds the processes of scopes that were killed during the event.
func (k *Kernel) reapKilled() {
	for len(k.reap) > 0 {
		p := k.reap[0]
		k.reap = k.reap[1:]
		if p.ended {
			continue
		}
		p.killed = true
		if p.co == nil { // it never began
			p.ended = true
			p.scope.procs.remove(p)
			continue
		}
		k.running = p
		p.co.next()
		k.running = nil
		Assert(p.ended, "process %s waits in a defer after its scope was killed", p.name)
	}
}

// String names the process for errors.
func (p *Proc) String() string {
	if p == nil {
		return "no process"
	}
	return fmt.Sprintf("%s (%s)", p.name, p.scope.Path())
}
