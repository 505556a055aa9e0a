package sim

import (
	"fmt"
	"runtime/debug"
	"slices"
	"time"
)

// Kernel owns one simulation: its clock, its queue of events, its processes, its randomness and its trace.
// It is not safe for concurrent use; two kernels share nothing.
type Kernel struct {
	seed       uint64
	chance     uint64       // the seed of what is drawn from now on
	idle       []*coroutine // parked between two bodies
	coroutines []*coroutine // all that were ever made and not stopped
	root       *Scope
	streams    map[string]*Stream
	trace      *Trace
	observers  []func(Event)
	memos      map[any]any
	closed     bool
	epoch      time.Time
	broken     string // a mechanism that a test has switched off
	swept      uint64 // the step of the last sweep

	// What every event touches lies together.
	now     Time
	seq     uint64
	steps   uint64
	cause   EventID // of the event that runs now
	scope   *Scope  // of the event that runs now, and what it is, for errors
	what    string
	running *Proc
	reap    []*Proc // parked processes of killed scopes, to be unwound after the event
	failure error
	suspect []*invariant // to be checked after the event
	free    []*event     // to be used again
	events  [][]event    // all that were ever made, eventChunk at a time
	queue   queue
}

const eventChunk = 256

type invariant struct {
	name    string
	check   func() error
	suspect bool
}

// New makes a kernel at virtual time 0. All its randomness derives from seed.
func New(seed uint64) *Kernel {
	k := &Kernel{seed: seed, chance: seed, epoch: epoch, streams: map[string]*Stream{}}
	k.trace = newTrace()
	k.root = &Scope{kernel: k, alive: true}
	return k
}

// Now returns the virtual time.
func (k *Kernel) Now() Time { return k.now }

// Seed returns the seed that the kernel was made with: identities derive from it.
func (k *Kernel) Seed() uint64 { return k.seed }

// Root returns the scope that everything lives in; it ends with Close.
func (k *Kernel) Root() *Scope { return k.root }

// Trace returns the trace so far.
func (k *Kernel) Trace() *Trace { return k.trace }

// Steps returns how many events have run.
func (k *Kernel) Steps() uint64 { return k.steps }

// Cause returns the trace event that led to what runs now.
func (k *Kernel) Cause() EventID { return k.cause }

// Because says that what the running callback or process does from here on was caused by id. For a process it holds
// until its next wait ends; what it waits for then brings its own cause.
func (k *Kernel) Because(id EventID) {
	if id != 0 {
		k.cause = id
	}
}

// Observe calls fn for each trace event from now on. An observer must not touch the simulation.
func (k *Kernel) Observe(fn func(Event)) { k.observers = append(k.observers, fn) }

// Invariant has check called after each event in which the function that it returns was: something that check speaks of
// has changed. What check returns ends the run.
func (k *Kernel) Invariant(name string, check func() error) (changed func()) {
	i := &invariant{name: name, check: check}
	return func() {
		if !i.suspect {
			i.suspect = true
			k.suspect = append(k.suspect, i)
		}
	}
}

func (k *Kernel) checkInvariants() {
	for _, i := range k.suspect {
		i.suspect = false
		if broken := i.check(); broken != nil {
			k.failure = fmt.Errorf("invariant broken at %s: %s: %w", k.now, i.name, broken)
			return
		}
	}
	k.suspect = k.suspect[:0]
}

// Memo returns what make made for key in this simulation, calling it the first time. It is for memories that save the
// simulator work (one decoding of the same bytes for everybody) and that nothing simulated could notice: they would be
// package-level variables if simulations did not run side by side. key should be of a type of the caller's own.
func (k *Kernel) Memo(key any, make func() any) any {
	value, ok := k.memos[key]
	if !ok {
		value = make()
		if k.memos == nil {
			k.memos = map[any]any{}
		}
		k.memos[key] = value
	}
	return value
}

// NextAt returns when the next event is due; ok is false when there is none.
func (k *Kernel) NextAt() (at Time, ok bool) { return k.queue.first() }

// Step takes one event from the queue and runs it, then the invariants; an event of a dead scope is dropped, one of a
// frozen scope put aside. It reports whether there may be more, and an error if a process or callback
// panicked or an invariant broke; after an error the kernel must not be stepped further.
func (k *Kernel) Step() (more bool, err error) {
	if k.failure != nil {
		return false, k.failure
	}
	if k.queue.length == 0 {
		return false, nil
	}
	ran := false
	defer func() {
		if !ran { // recover alone would cost a tenth of a short event
			err = k.caught(recover())
		}
	}()
	k.step()
	ran = true
	return k.failure == nil, k.failure
}

// RunUntil runs all events due up to and including t, and sets the clock to t.
func (k *Kernel) RunUntil(t Time) (err error) {
	defer func() { err = k.caught(recover()) }()
	for k.failure == nil {
		at, ok := k.queue.first()
		if !ok || at > t {
			k.advance(t)
			break
		}
		k.step()
	}
	return k.failure
}

// caught makes what was recovered, if anything, the kernel's failure, and returns the failure.
func (k *Kernel) caught(v any) error {
	if v != nil {
		where := k.scope.Path() + " (" + k.what + ")"
		k.failure = &Panic{Value: v, Where: where, At: k.now, Seed: k.seed, Stack: debug.Stack()}
	}
	return k.failure
}

// step does Step's work; a panic passes through it.
func (k *Kernel) step() {
	due := k.queue.pop()
	e := k.event(due.n)
	scope := e.scope
	if !scope.alive {
		k.release(e)
		return
	}
	k.advance(due.at)
	if scope.frozen > 0 {
		k.queue.places[e.n].slot = stashed
		scope.stash = append(scope.stash, due)
		return
	}
	k.cause, k.scope, k.what = e.cause, scope, e.what
	k.steps++
	run := e.run
	k.release(e)
	run.Run()
	if len(k.reap) > 0 {
		k.reapKilled()
	}
	if k.failure == nil && len(k.suspect) > 0 {
		k.checkInvariants()
	}
}

// Close kills everything and gives back the memory of all processes. The trace stays readable.
func (k *Kernel) Close() {
	if k.closed {
		return
	}
	k.closed = true
	k.root.Kill("the simulation was closed")
	k.reapKilled()
	for _, c := range k.coroutines {
		c.stop()
	}
	k.coroutines, k.idle, k.queue, k.events, k.free = nil, nil, queue{}, nil, nil
}

func (k *Kernel) advance(t Time) {
	if t > k.now {
		k.now = t
	}
}

// schedule queues an event; the caller has checked that the scope is alive.
func (k *Kernel) schedule(s *Scope, at Time, what string, run Runner) Timer {
	if len(k.free) == 0 {
		k.makeEvents()
	}
	last := len(k.free) - 1
	e := k.free[last]
	k.free = k.free[:last]
	k.seq++
	e.cause, e.scope, e.what, e.run = k.cause, s, what, run
	k.queue.push(queueItem{max(at, k.now), k.seq, e.n})
	return Timer{e, e.gen}
}

func (k *Kernel) event(n int32) *event { return &k.events[uint32(n)/eventChunk][uint32(n)%eventChunk] }

func (k *Kernel) makeEvents() {
	first := int32(len(k.events) * eventChunk)
	chunk := make([]event, eventChunk)
	k.events = append(k.events, chunk)
	for i := range chunk {
		chunk[i].n = first + int32(i)
		k.free = append(k.free, &chunk[eventChunk-1-i])
	}
	k.queue.places = append(k.queue.places, make([]place, eventChunk)...)
}

// sweep drops the callbacks of the timers of dead scopes. Such a timer may not be due for months, and its callback
// would keep all the memory of its process until then. Sweeps are so far apart that each step pays little for them.
func (k *Kernel) sweep() {
	const stepsPerEvent = 64 // chosen
	if k.steps-k.swept < uint64(stepsPerEvent*eventChunk*len(k.events)) {
		return
	}
	k.swept = k.steps
	for _, chunk := range k.events {
		for i := range chunk {
			if e := &chunk[i]; e.scope != nil && !e.scope.alive {
				e.run = nil
			}
		}
	}
}

// release makes e free for another use; timers that still name it notice by the generation.
func (k *Kernel) release(e *event) {
	e.gen++
	e.scope, e.run = nil, nil
	k.free = append(k.free, e)
}

// requeue puts back what was due while a scope was frozen, in the order in which it was due.
func (k *Kernel) requeue(due []queueItem) {
	slices.SortFunc(due, func(a, b queueItem) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})
	for _, item := range due {
		k.seq++
		k.queue.push(queueItem{k.now, k.seq, item.n})
	}
}

// Panic is the error of Step when simulated code panicked: a defect of the simulator, never an outcome of the model.
type Panic struct {
	Value any
	Where string // scope path and process or event
	At    Time
	Seed  uint64
	Stack []byte
}

func (p *Panic) Error() string {
	return fmt.Sprintf("panic in %s at %s (seed %d): %v\n%s", p.Where, p.At, p.Seed, p.Value, p.Stack)
}

// Assert panics with the formatted message unless cond holds. It states what a programmer relies on.
func Assert(cond bool, format string, args ...any) {
	if !cond {
		panic(fmt.Sprintf(format, args...))
	}
}
