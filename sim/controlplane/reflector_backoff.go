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
	clientGoBehavior *api.LibraryBehavior
	list, watch      backoffState // watch is used only by releases that do not share one backoff
}

// backoffState is the state of one exponential backoff.
type backoffState struct {
	delay            time.Duration // the next delay, before jitter
	resetWindowStart sim.Time      // the delay is reset once reflectorBackoffReset has passed since this time
}

func newReflectorBackoff(library *api.LibraryBehavior, now sim.Time) reflectorBackoff {
	initial := backoffState{delay: reflectorBackoffInitial, resetWindowStart: now}
	return reflectorBackoff{clientGoBehavior: library, list: initial, watch: initial}
}

// nextListDelay returns the delay before a relist.
func (b *reflectorBackoff) nextListDelay(now sim.Time, random *sim.RandomStream) time.Duration {
	if !b.clientGoBehavior.RelistBacksOff {
		return reflectorRetryDelay
	}
	return b.step(&b.list, now, random)
}

// nextWatchDelay returns the delay before a refused watch is repeated.
func (b *reflectorBackoff) nextWatchDelay(now sim.Time, random *sim.RandomStream) time.Duration {
	switch {
	case !b.clientGoBehavior.RefusedWatchBacksOff:
		return reflectorRetryDelay
	case b.clientGoBehavior.SharesReflectorBackoff:
		return b.step(&b.list, now, random)
	}
	return b.step(&b.watch, now, random)
}

// step returns the current delay of a backoff, with jitter, and doubles it.
func (b *reflectorBackoff) step(state *backoffState, now sim.Time, random *sim.RandomStream) time.Duration {
	if now.Sub(state.resetWindowStart) > reflectorBackoffReset {
		*state = backoffState{delay: reflectorBackoffInitial, resetWindowStart: now}
	}
	if !b.clientGoBehavior.ResetsBackoffPeriodically {
		state.resetWindowStart = now
	}
	delay := state.delay
	state.delay = min(2*delay, reflectorBackoffMax)
	return random.Jitter(delay, 1000)
}
