package controlplane

import (
	"time"

	"ksim/sim"
	"ksim/sim/api"
)

// The reflector's backoff starts at 0.8 s and doubles up to 30 s, with a jitter factor of 1 to 2 (client-go tools/cache/reflector.go,
// v0.36). Releases without a backoff wait for reflectorRetryDelay.
const (
	reflectorBackoffInitial = 800 * time.Millisecond
	reflectorBackoffMax     = 30 * time.Second
	reflectorBackoffReset   = 2 * time.Minute
	reflectorRetryDelay     = time.Second
)

// reflectorBackoff decides how long an informer waits after a failure.
type reflectorBackoff struct {
	library     *api.LibraryBehavior
	list, watch backoffState // watch is used only by releases that do not share one backoff
}

// backoffState is the state of one exponential backoff.
type backoffState struct {
	delay     time.Duration // the next delay, before jitter
	resetFrom sim.Time      // the delay is reset once reflectorBackoffReset has passed since this time
}

func newReflectorBackoff(library *api.LibraryBehavior, now sim.Time) reflectorBackoff {
	initial := backoffState{delay: reflectorBackoffInitial, resetFrom: now}
	return reflectorBackoff{library: library, list: initial, watch: initial}
}

// beforeList returns the delay before a relist.
func (b *reflectorBackoff) beforeList(now sim.Time, random *sim.RandomStream) time.Duration {
	if !b.library.RelistBacksOff {
		return reflectorRetryDelay
	}
	return b.step(&b.list, now, random)
}

// beforeWatch returns the delay before a refused watch is repeated.
func (b *reflectorBackoff) beforeWatch(now sim.Time, random *sim.RandomStream) time.Duration {
	switch {
	case !b.library.RefusedWatchBacksOff:
		return reflectorRetryDelay
	case b.library.SharesReflectorBackoff:
		return b.step(&b.list, now, random)
	}
	return b.step(&b.watch, now, random)
}

// step returns the current delay of a backoff, with jitter, and doubles it.
func (b *reflectorBackoff) step(state *backoffState, now sim.Time, random *sim.RandomStream) time.Duration {
	if now.Sub(state.resetFrom) > reflectorBackoffReset {
		*state = backoffState{delay: reflectorBackoffInitial, resetFrom: now}
	}
	if !b.library.ResetsBackoffPeriodically {
		state.resetFrom = now
	}
	delay := state.delay
	state.delay = min(2*delay, reflectorBackoffMax)
	return random.Jitter(delay, 1000)
}
