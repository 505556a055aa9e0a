package hardware

import (
	"time"

	"ksim/sim"
)

// slowdown is an outage during which a disk or link delays what passes through it.
type slowdown struct {
	outage
	delay time.Duration
}

// slowdownHistory records, for the trace, the faults of one kind that have made a disk or link slow. Each replaces the one before.
type slowdownHistory struct {
	current slowdown
	// worse is the last fault that a milder one has replaced. It explains the failures of requests that began before that.
	worse slowdown
	// milder lists the faults that worse ones have replaced. They count as repaired when the current one does.
	milder []sim.EventID
}

// record notes that the current trace cause has set the delay, which is 0 for a repair. machines is as for outage.end.
func (h *slowdownHistory) record(k *sim.Kernel, delay time.Duration, machines ...string) {
	switch {
	case h.current.until != outageNotEnded:
	case delay >= h.current.delay:
		h.milder = append(h.milder, h.current.cause)
	default:
		for _, fault := range h.milder {
			k.Trace().RecordRecovery(fault, k.Cause(), machines...)
		}
		h.current.end(k, machines...)
		h.worse, h.milder = h.current, nil
	}
	if delay > 0 {
		h.current = slowdown{outage{k.Cause(), outageNotEnded}, delay}
	}
}

// worstSlowdownCause returns the cause of the longest delay that was in effect at some point since the given time, or 0 if no delay
// reached atLeast.
func worstSlowdownCause(atLeast time.Duration, since sim.Time, histories ...*slowdownHistory) sim.EventID {
	var worst slowdown
	for _, h := range histories {
		for _, s := range [...]slowdown{h.current, h.worse} {
			if s.until >= since && s.delay >= atLeast && s.delay > worst.delay {
				worst = s
			}
		}
	}
	return worst.cause
}
