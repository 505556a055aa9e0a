package sim

import (
	"slices"
	"time"
)

// Future is a result that becomes available later. The producer resolves it once and consumers wait for it. The zero
// Future is unresolved.
type Future[T any] struct {
	done          bool
	value         T
	err           error
	waiter        *Proc   // the first waiting process, and nearly always the only one
	otherWaiters  []*Proc // any further waiting processes, in arrival order
	continuations []futureCallback[T]
}

type futureCallback[T any] struct {
	scope *Scope
	fn    func(T, error)
}

// NewFuture returns an unresolved future.
func NewFuture[T any]() *Future[T] { return &Future[T]{} }

// Done reports whether the future is resolved.
func (f *Future[T]) Done() bool { return f.done }

// Resolve sets the result and wakes all waiters. Calls after the first have no effect.
func (f *Future[T]) Resolve(value T, err error) {
	if f.done {
		return
	}
	f.done = true
	f.value = value
	f.err = err
	if f.waiter != nil {
		f.waiter.wake()
	}
	for _, p := range f.otherWaiters {
		p.wake()
	}
	for _, c := range f.continuations {
		c.scope.After(0, "future", func() { c.fn(value, err) })
	}
	f.waiter = nil
	f.otherWaiters = nil
	f.continuations = nil
}

// ResolveInline is like Resolve, but a sole waiting process resumes within the current event instead of being queued.
// It must be the last thing a callback does.
func (f *Future[T]) ResolveInline(value T, err error) {
	if f.done || f.waiter == nil || len(f.otherWaiters) > 0 || len(f.continuations) > 0 {
		f.Resolve(value, err)
		return
	}
	f.done = true
	f.value = value
	f.err = err
	p := f.waiter
	f.waiter = nil
	p.wakeInline()
}

// Await blocks until the future is resolved or the timeout expires (NoTimeout means no timeout). It returns ErrTimeout on
// timeout and ErrCanceled if the process is canceled first.
func (f *Future[T]) Await(p *Proc, timeout time.Duration) (T, error) {
	if !f.done {
		if f.waiter == nil && len(f.otherWaiters) == 0 {
			f.waiter = p
		} else {
			f.otherWaiters = append(f.otherWaiters, p)
		}
		if !p.wait(timeout) && !f.done {
			if f.waiter == p {
				f.waiter = nil
			} else if i := slices.Index(f.otherWaiters, p); i >= 0 {
				f.otherWaiters = slices.Delete(f.otherWaiters, i, i+1)
			}
			var none T
			if p.canceled {
				return none, ErrCanceled
			}
			return none, ErrTimeout
		}
	}
	return f.value, f.err
}

// Then schedules fn to run in scope s with the result once the future is resolved. The call always goes through the
// event queue.
func (f *Future[T]) Then(s *Scope, fn func(T, error)) {
	if f.done {
		s.After(0, "future", func() { fn(f.value, f.err) })
		return
	}
	f.continuations = append(f.continuations, futureCallback[T]{s, fn})
}

// Queue is an unbounded FIFO queue from which processes can receive values, blocking while it is empty.
type Queue[T any] struct {
	kernel  *Kernel
	items   []queuedValue[T]
	waiters []*Proc
}

type queuedValue[T any] struct {
	value T
	cause EventID
}

// NewQueue returns an empty queue.
func NewQueue[T any](k *Kernel) *Queue[T] { return &Queue[T]{kernel: k} }

// Len returns the number of queued values.
func (q *Queue[T]) Len() int { return len(q.items) }

// Put appends a value and wakes the process that has waited longest.
func (q *Queue[T]) Put(value T) {
	q.items = append(q.items, queuedValue[T]{value, q.kernel.cause})
	if len(q.waiters) > 0 {
		p := q.waiters[0]
		q.waiters = q.waiters[1:]
		p.wake()
	}
}

// Get removes and returns the first value, waiting up to timeout for one (NoTimeout means no timeout); ok is false if
// none arrived. The process inherits the trace cause that was current when the value was put.
func (q *Queue[T]) Get(p *Proc, timeout time.Duration) (value T, ok bool) {
	deadline := p.Now().Add(timeout)
	for len(q.items) == 0 {
		left := timeout
		if timeout >= 0 {
			left = deadline.Sub(p.Now())
			if left < 0 {
				return value, false
			}
		}
		q.waiters = append(q.waiters, p)
		if !p.wait(left) {
			q.removeWaiter(p)
			if len(q.items) == 0 {
				return value, false
			}
		}
	}
	first := q.items[0]
	q.items[0] = queuedValue[T]{}
	q.items = q.items[1:]
	p.SetCause(first.cause)
	return first.value, true
}

func (q *Queue[T]) removeWaiter(p *Proc) {
	for i, w := range q.waiters {
		if w == p {
			q.waiters = append(q.waiters[:i], q.waiters[i+1:]...)
			return
		}
	}
}

// Signal is a reusable condition that processes can wait for, similar to sync.Cond.
type Signal struct{ waiters []*Proc }

// Broadcast wakes all processes that are currently waiting.
func (s *Signal) Broadcast() {
	for _, p := range s.waiters {
		p.wake()
	}
	s.waiters = s.waiters[:0]
}

// Wait blocks until the next Broadcast or until the timeout expires (NoTimeout means no timeout). It reports whether
// Broadcast was called.
func (s *Signal) Wait(p *Proc, timeout time.Duration) bool {
	s.waiters = append(s.waiters, p)
	if p.wait(timeout) {
		return true
	}
	for i, w := range s.waiters {
		if w == p {
			s.waiters = append(s.waiters[:i], s.waiters[i+1:]...)
			break
		}
	}
	return false
}
