package coreutils

import (
	"math"
	"time"

	"ksim/sim/userland/program"
)

// Instruction limits for one invocation of awk or jq. A heuristic: about a thousand times what scripts need.
const (
	maxAwkInstructions = 15_000_000
	maxJqInstructions  = 3_000_000
)

// instructionLimiter is a context.Context that terminates endless loops in awk and jq, whose interpreters poll it
// regularly. Because it counts instructions rather than time, a session replays deterministically. It does not limit
// memory.
type instructionLimiter struct {
	call      *programCall
	remaining int // instructions left before termination
}

func (*instructionLimiter) Deadline() (at time.Time, ok bool) { return at, false }
func (*instructionLimiter) Value(any) any                     { return nil }

// Done counts one instruction, because gojq calls it for each one (env.Next in gojq's execute.go).
func (l *instructionLimiter) Done() <-chan struct{} {
	l.countInstructions(1)
	return nil
}

func (*instructionLimiter) Err() error { return nil }

func (l *instructionLimiter) countInstructions(n int) {
	l.remaining -= n
	if l.remaining < 0 {
		// exhaust the budget so that the shell terminates the program like any runaway loop
		l.call.ChargeBudget(program.WorkSteps, math.MaxInt32)
	}
}

// awkInstructionLimiter counts instructions in Err, which goawk calls every 1000 instructions once Done is closed
// (checkContextNow in goawk's newexecute.go).
type awkInstructionLimiter struct{ instructionLimiter }

func (*awkInstructionLimiter) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

func (l *awkInstructionLimiter) Err() error {
	l.countInstructions(1000)
	return nil
}
