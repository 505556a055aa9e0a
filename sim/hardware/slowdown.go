package hardware

import (
	"slices"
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
	all        []slowdown // oldest first
	unrepaired []slowdown // the slowdowns whose recovery has not been recorded in the trace yet
}

// record notes that the current trace cause has set the delay; 0 means a full repair. If the fault may still affect other machines,
// machines names the ones that have recovered.
func (h *slowdownHistory) record(k *sim.Kernel, delay time.Duration, machines ...string) {
	if n := len(h.all); n > 0 && h.all[n-1].until == outageNotEnded {
		if h.all[n-1].delay == delay {
			return
		}
		h.all[n-1].until = k.Now()
	}
	var unrepaired []slowdown
	for _, s := range h.unrepaired {
		if delay <= s.delay/10 { // A heuristic: a slowdown counts as repaired once the delay has dropped to a tenth.
			k.Trace().RecordRecovery(s.cause, k.Cause(), machines...)
		} else {
			unrepaired = append(unrepaired, s)
		}
	}
	h.unrepaired = unrepaired
	if delay > 0 {
		next := slowdown{outage{k.Cause(), outageNotEnded}, delay}
		h.all = append(h.all, next)
		h.unrepaired = append(h.unrepaired, next)
	}
}

// worstSlowdownCause returns the cause of the longest delay that was in effect at some point since the given time, or 0 if no delay
// reached atLeast.
func worstSlowdownCause(atLeast time.Duration, since sim.Time, histories ...*slowdownHistory) sim.EventID {
	var worst slowdown
	for _, h := range histories {
		for _, s := range slices.Backward(h.all) {
			if s.until < since {
				break
			}
			if s.delay >= atLeast && s.delay > worst.delay {
				worst = s
			}
		}
	}
	return worst.cause
}
