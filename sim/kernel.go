package sim

import (
	"fmt"
	"runtime/debug"
	"slices"
	"time"
)

// Kernel owns one simulation: its clock, event queue, processes, randomness and trace. It is not safe for concurrent
// use. Separate kernels share no state.
type Kernel struct {
	seed                    uint64
	currentSeed             uint64       // the seed for random draws; changed by Reseed
	idleCoroutines          []*coroutine // coroutines available for reuse by a new process
	coroutines              []*coroutine // every coroutine that was created and has not been stopped
	root                    *Scope
	randomStreams           map[string]*RandomStream
	trace                   *Trace
	observers               []func(Event)
	singletons              map[any]any
	notices                 []Notice
	pendingNotices          []*pendingNotice
	reportedNotices         map[string]bool // the notices already reported, keyed by Notice.What
	closed                  bool
	epoch                   time.Time
	mechanismDisabledByTest string // name of the mechanism that a test has disabled, if any
	lastTimerCleanupStep    uint64 // value of steps when dropDeadTimers last swept the timers

	// The fields below are used by every event and are grouped for cache locality.
	now             Time
	eventSeq        uint64
	steps           uint64
	cause           EventID // the trace event that caused the current event
	currentScope    *Scope  // the scope of the current event; reported in errors together with eventName
	eventName       string
	runningProc     *Proc
	procsToReap     []*Proc // blocked processes of killed scopes, to be unwound after the current event
	fatalErr        error
	dirtyInvariants []*invariant // invariants to check after the current event
	freeEvents      []*event     // events available for reuse
	eventChunks     [][]event    // all events ever allocated, in chunks of eventChunkSize
	queue           eventQueue
}

const eventChunkSize = 256

type invariant struct {
	name  string
	check func() error
	dirty bool
}

// New returns a kernel at virtual time 0. All of its randomness derives from seed.
func New(seed uint64) *Kernel {
	k := &Kernel{seed: seed, currentSeed: seed, epoch: epoch, randomStreams: map[string]*RandomStream{}}
	k.trace = newTrace()
	k.root = &Scope{kernel: k, alive: true}
	return k
}

// Now returns the virtual time.
func (k *Kernel) Now() Time { return k.now }

// Seed returns the seed that the kernel was created with. Generated identifiers derive from it.
func (k *Kernel) Seed() uint64 { return k.seed }

// Root returns the ancestor of all scopes. It is killed by Close.
func (k *Kernel) Root() *Scope { return k.root }

// Trace returns the trace so far.
func (k *Kernel) Trace() *Trace { return k.trace }

// Steps returns how many events have run.
func (k *Kernel) Steps() uint64 { return k.steps }

// Cause returns the trace event that caused the currently running code.
func (k *Kernel) Cause() EventID { return k.cause }

// SetCause records trace event id as the cause of whatever the current callback or process does next. An id of 0 is
// ignored. For a process, the cause lasts until its next wait returns, when the event that woke it becomes the cause.
func (k *Kernel) SetCause(id EventID) {
	if id != 0 {
		k.cause = id
	}
}

// ClearCause records that what happens next is not caused by any trace event, as when a certificate expires.
func (k *Kernel) ClearCause() { k.cause = 0 }

// Observe calls fn for every trace event emitted from now on. An observer must not modify the simulation.
func (k *Kernel) Observe(fn func(Event)) { k.observers = append(k.observers, fn) }

// RegisterInvariant registers check and returns a function to call whenever the state that check inspects has changed. The
// check then runs after the current event. An error from check ends the run.
func (k *Kernel) RegisterInvariant(name string, check func() error) (changed func()) {
	i := &invariant{name: name, check: check}
	return func() {
		if !i.dirty {
			i.dirty = true
			k.dirtyInvariants = append(k.dirtyInvariants, i)
		}
	}
}

func (k *Kernel) checkInvariants() {
	for _, i := range k.dirtyInvariants {
		i.dirty = false
		if broken := i.check(); broken != nil {
			k.fatalErr = fmt.Errorf("invariant broken at %s: %s: %w", k.now, i.name, broken)
			return
		}
	}
	k.dirtyInvariants = k.dirtyInvariants[:0]
}

// Singleton returns the value stored under key in this simulation, calling make to create it on first use. It is meant for values that
// would be package-level variables if simulations did not run in parallel: mostly caches, such as one that decodes the same bytes only
// once, and a few records that outlive processes and machines. As with context keys, key should be of a type defined by the caller.
func (k *Kernel) Singleton(key any, make func() any) any {
	value, ok := k.singletons[key]
	if !ok {
		value = make()
		if k.singletons == nil {
			k.singletons = map[any]any{}
		}
		k.singletons[key] = value
	}
	return value
}

// NextEventTime returns when the next event is due; ok is false when there is none.
func (k *Kernel) NextEventTime() (at Time, ok bool) { return k.queue.nextTime() }

// Step runs the next event and then checks the invariants. An event of a dead scope is dropped, and an event of a
// frozen scope is deferred. Step reports whether more events may remain. It returns an error if a process or callback
// panicked or an invariant was violated; the kernel must not be stepped after an error.
func (k *Kernel) Step() (more bool, err error) {
	if k.fatalErr != nil {
		return false, k.fatalErr
	}
	if k.queue.length == 0 {
		return false, nil
	}
	ran := false
	defer func() {
		if !ran { // calling recover unconditionally would add 10% to a short event
			err = k.recordPanic(recover())
		}
	}()
	k.step()
	ran = true
	return k.fatalErr == nil, k.fatalErr
}

// RunUntil runs all events due up to and including t, and sets the clock to t.
func (k *Kernel) RunUntil(t Time) (err error) {
	defer func() { err = k.recordPanic(recover()) }()
	for k.fatalErr == nil {
		at, ok := k.queue.nextTime()
		if !ok || at > t {
			k.advance(t)
			break
		}
		k.step()
	}
	return k.fatalErr
}

// recordPanic records the recovered value v, if not nil, as the kernel's fatal error. It returns that error, or nil if there is none.
func (k *Kernel) recordPanic(v any) error {
	if v != nil {
		where := k.currentScope.Path() + " (" + k.eventName + ")"
		k.fatalErr = &Panic{Value: v, Where: where, At: k.now, Seed: k.seed, Stack: debug.Stack()}
	}
	return k.fatalErr
}

// step implements Step without recovering from panics.
func (k *Kernel) step() {
	due := k.queue.pop()
	e := k.eventAtIndex(due.eventIndex)
	scope := e.scope
	if !scope.alive {
		k.recycleEvent(e)
		return
	}
	k.advance(due.at)
	if scope.freezeCount > 0 {
		k.queue.positions[e.index].slot = positionDeferredByFreeze
		scope.deferredEvents = append(scope.deferredEvents, due)
		return
	}
	k.cause = e.cause
	k.currentScope = scope
	k.eventName = e.name
	k.steps++
	run := e.runner
	k.recycleEvent(e)
	run.Run()
	if len(k.procsToReap) > 0 {
		k.reapKilled()
	}
	if k.fatalErr == nil && len(k.dirtyInvariants) > 0 {
		k.checkInvariants()
	}
}

// Close kills all scopes and frees all processes. The trace remains readable.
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
	k.coroutines = nil
	k.idleCoroutines = nil
	k.queue = eventQueue{}
	k.eventChunks = nil
	k.freeEvents = nil
}

func (k *Kernel) advance(t Time) {
	if t > k.now {
		k.now = t
	}
}

// schedule queues an event. The caller must have checked that the scope is alive.
func (k *Kernel) schedule(s *Scope, at Time, name string, run Runner) Timer {
	if len(k.freeEvents) == 0 {
		k.growEventPool()
	}
	last := len(k.freeEvents) - 1
	e := k.freeEvents[last]
	k.freeEvents = k.freeEvents[:last]
	k.eventSeq++
	e.cause = k.cause
	e.scope = s
	e.name = name
	e.runner = run
	k.queue.push(queueItem{max(at, k.now), k.eventSeq, e.index})
	return Timer{e, e.generation}
}

func (k *Kernel) eventAtIndex(n int32) *event {
	return &k.eventChunks[uint32(n)/eventChunkSize][uint32(n)%eventChunkSize]
}

func (k *Kernel) growEventPool() {
	first := int32(len(k.eventChunks) * eventChunkSize)
	chunk := make([]event, eventChunkSize)
	k.eventChunks = append(k.eventChunks, chunk)
	for i := range chunk {
		chunk[i].index = first + int32(i)
		k.freeEvents = append(k.freeEvents, &chunk[eventChunkSize-1-i])
	}
	k.queue.positions = append(k.queue.positions, make([]queuePosition, eventChunkSize)...)
}

// dropDeadTimers drops the callbacks of timers that belong to dead scopes. Such a timer may not be due for months, and until
// then its callback would keep its process's memory alive. Sweeps are infrequent, so the amortized cost per step is
// small.
func (k *Kernel) dropDeadTimers() {
	const stepsPerEvent = 64 // A heuristic: keeps the amortized cost of sweeping low.
	if k.steps-k.lastTimerCleanupStep < uint64(stepsPerEvent*eventChunkSize*len(k.eventChunks)) {
		return
	}
	k.lastTimerCleanupStep = k.steps
	for _, chunk := range k.eventChunks {
		for i := range chunk {
			if e := &chunk[i]; e.scope != nil && !e.scope.alive {
				e.runner = nil
			}
		}
	}
}

// recycleEvent recycles e. Timers that still refer to it detect this by the changed generation.
func (k *Kernel) recycleEvent(e *event) {
	e.generation++
	e.scope, e.runner = nil, nil
	k.freeEvents = append(k.freeEvents, e)
}

// requeue reschedules the events that came due while a scope was frozen, keeping their original order.
func (k *Kernel) requeue(due []queueItem) {
	slices.SortFunc(due, func(a, b queueItem) int {
		if a.before(&b) {
			return -1
		}
		return 1
	})
	for _, item := range due {
		k.eventSeq++
		k.queue.push(queueItem{k.now, k.eventSeq, item.eventIndex})
	}
}

// Panic is the error that Step returns when simulated code panics. It always indicates a bug in the simulator, never a
// simulated failure.
type Panic struct {
	Value any
	Where string // the scope path and the name of the process or event
	At    Time
	Seed  uint64
	Stack []byte
}

func (p *Panic) Error() string {
	return fmt.Sprintf("panic in %s at %s (seed %d): %v\n%s", p.Where, p.At, p.Seed, p.Value, p.Stack)
}

// Assert panics with the formatted message unless cond is true. Use it for conditions that only a programming error can
// violate.
func Assert(cond bool, format string, args ...any) {
	if !cond {
		panic(fmt.Sprintf(format, args...))
	}
}
