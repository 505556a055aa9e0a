package kubelet

import (
	"time"

	"ksim/sim"
)

// backoff tracks an exponential backoff for each key (client-go util/flowcontrol/backoff.go, v0.36).
type backoff struct {
	initial, max, expiry time.Duration
	entries              map[string]*backoffEntry
}

type backoffEntry struct {
	delay     time.Duration
	updatedAt sim.Time
}

func newBackoff(initial, longest, expires time.Duration) backoff {
	return backoff{min(initial, longest), longest, expires, map[string]*backoffEntry{}}
}

func (b *backoff) unexpiredEntry(key string, event sim.Time) *backoffEntry {
	e := b.entries[key]
	if e == nil || event.Sub(e.updatedAt) > b.expiry {
		return nil
	}
	return e
}

// remaining returns how much of the backoff after a failure at time event is left, or 0 if it has expired
// (IsInBackOffSince).
func (b *backoff) remaining(key string, event, now sim.Time) time.Duration {
	e := b.unexpiredEntry(key, event)
	if e == nil {
		return 0
	}
	return max(0, event.Add(e.delay).Sub(now))
}

// delay returns the key's current backoff duration.
func (b *backoff) delay(key string) time.Duration {
	if e := b.entries[key]; e != nil {
		return e.delay
	}
	return 0
}

// increaseDelay doubles the key's backoff, or resets it to the initial value if the entry has expired (Next).
func (b *backoff) increaseDelay(key string, event, now sim.Time) {
	e := b.unexpiredEntry(key, event)
	if e == nil {
		b.entries[key] = &backoffEntry{b.initial, now}
		return
	}
	e.delay, e.updatedAt = min(2*e.delay, b.max), now
}
