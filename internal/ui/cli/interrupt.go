package cli

import (
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"
)

// ErrInterrupted is the error of a command that Ctrl-C or SIGTERM has stopped.
var ErrInterrupted = &StatusError{Status: ExitInterrupted, Message: "interrupted"}

// interruptDebounce is how long after a SIGINT another one counts as the same Ctrl-C. A heuristic: timeout(1) signals first its
// command and then the whole process group, and nobody presses a key twice so quickly.
const interruptDebounce = 100 * time.Millisecond

// These limits end the process even if it cannot write, as when nobody reads its pipe. Both are heuristics.
const (
	terminationTimeout   = 30 * time.Second // after SIGTERM; Kubernetes and Slurm allow as long by default
	blockedOutputTimeout = 2 * time.Second  // for a message about a signal
)

// InterruptRouter delivers Ctrl-C to the command that has claimed it, if any.
type InterruptRouter struct {
	// IgnoreRepeats keeps a second Ctrl-C from ending the process. It is set in a child process, whose parent handles the second Ctrl-C.
	IgnoreRepeats bool
	// FakeCtrlCPressed lets a test press Ctrl-C at a repeatable point. An Executor polls it while it could stop gracefully.
	FakeCtrlCPressed func() bool

	ctrlCCaptured, interruptPending atomic.Bool
	onFirstInterrupt                atomic.Pointer[func() bool]
	stoppingSince                   time.Time      // when onFirstInterrupt accepted a Ctrl-C; only deliver uses it
	signals                         chan os.Signal // nil until Watch is called
	terminated                      atomic.Bool    // SIGTERM has arrived
}

// Watch starts listening for SIGINT, and calls end if no command has claimed Ctrl-C.
//
// It never calls signal.Stop or signal.Reset: on a busy machine they were seen to block forever, waiting for the
// runtime's signal thread.
func (r *InterruptRouter) Watch(end func()) {
	r.signals = make(chan os.Signal, 8) // for the signals that arrive while a message is blocked
	signal.Notify(r.signals, os.Interrupt)
	go func() {
		for received := range r.signals {
			if received == syscall.SIGTERM {
				r.terminated.Store(true)
				time.AfterFunc(terminationTimeout, func() { os.Exit(ExitTerminated) })
			}
			if !r.deliver(time.Now()) {
				end()
			}
		}
	}()
}

// WatchSIGTERM makes SIGTERM act like Ctrl-C for the rest of the process. Batch systems and timeout(1) send it when time is up. It does
// nothing before Watch. A command that calls Capture must not use it, because SIGTERM would then no longer end the process.
func (r *InterruptRouter) WatchSIGTERM() {
	if r != nil && r.signals != nil {
		signal.Notify(r.signals, syscall.SIGTERM)
	}
}

// Signal returns the signal that has interrupted the command: SIGTERM if one has arrived, and otherwise os.Interrupt.
func (r *InterruptRouter) Signal() os.Signal {
	if r != nil && r.terminated.Load() {
		return syscall.SIGTERM
	}
	return os.Interrupt
}

// ExitStatus is like ExitStatusOf, but returns ExitTerminated if the command was interrupted by SIGTERM.
func (r *InterruptRouter) ExitStatus(err error) int {
	status := ExitStatusOf(err)
	if status == ExitInterrupted && r.Signal() == syscall.SIGTERM {
		return ExitTerminated
	}
	return status
}

// deliver handles a Ctrl-C that arrived at the given time, and reports whether the process should keep running.
func (r *InterruptRouter) deliver(now time.Time) bool {
	r.interruptPending.Store(true)
	if r.ctrlCCaptured.Load() {
		return true
	}
	if !r.stoppingSince.IsZero() {
		return r.IgnoreRepeats || now.Sub(r.stoppingSince) < interruptDebounce
	}
	stop := r.onFirstInterrupt.Load()
	if stop == nil || !(*stop)() {
		return false
	}
	r.stoppingSince = now
	return true
}

// OnFirstInterrupt registers stop to be called on the first Ctrl-C, from another goroutine, until release is called. If stop
// returns true, the command is left to finish by itself, and only a second Ctrl-C ends the process. No signal is handled while stop runs.
func (r *InterruptRouter) OnFirstInterrupt(stop func() bool) (release func()) {
	if r == nil { // signals are not watched, as in tests
		return func() {}
	}
	r.onFirstInterrupt.Store(&stop)
	return func() { r.onFirstInterrupt.Store(nil) }
}

// Capture routes Ctrl-C to the caller until release is called. pressed reports whether Ctrl-C was pressed since its
// previous call.
func (r *InterruptRouter) Capture() (pressed func() bool, release func()) {
	if r == nil { // signals are not watched, as in tests
		return func() bool { return false }, func() {}
	}
	r.interruptPending.Store(false)
	before := r.ctrlCCaptured.Swap(true)
	return func() bool { return r.interruptPending.Swap(false) }, func() { r.ctrlCCaptured.Store(before) }
}

// printNoteUnlessBlocked erases the progress line and prints a note. It returns after blockedOutputTimeout even if that is not done, so the
// goroutine that handles signals can use it.
func (s *Streams) printNoteUnlessBlocked(note string) {
	printed := make(chan struct{})
	go func() {
		s.EraseProgress()
		s.PrintNote("%s", note)
		close(printed)
	}()
	select {
	case <-printed:
	case <-time.After(blockedOutputTimeout):
	}
}

// Abort exits the process immediately with the message and exit status of err, and prints how far the work got.
func (s *Streams) Abort(err *StatusError) {
	status := s.Interrupts.ExitStatus(err)
	time.AfterFunc(blockedOutputTimeout, func() { os.Exit(status) })
	message := err.Message
	if progress := s.describeProgress(); progress != "" {
		message += ", without a result (" + progress + ")"
	}
	s.EraseProgress()
	s.PrintNote("%s", message)
	if s.abortNote != nil {
		if note := s.abortNote.Load(); note != nil {
			s.PrintNote("%s", (*note)())
		}
	}
	os.Exit(status)
}

// SetAbortNote sets a function whose result Abort prints last, to tell the user which results were saved. It may be called
// from any goroutine.
func (s *Streams) SetAbortNote(note func() string) {
	if s.abortNote != nil {
		s.abortNote.Store(&note)
	}
}
