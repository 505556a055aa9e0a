package coreutils

import (
	"math"
	"time"

	"ksim/sim/userland/program"
)

// How much a program may do in one call, in instructions. chosen: a thousand times what scripts do.
const (
	mostOfAwk = 15_000_000
	mostOfJq  = 3_000_000
)

// patience ends a loop of awk or jq that never would: a person who has typed one goes on at the prompt, and a session
// replays as it was typed. It is the context.Context that both libraries ask now and then whether to go on. How much
// memory they take is no concern of the simulation.
type patience struct {
	call *call
	left int // instructions
}

func (*patience) Deadline() (at time.Time, ok bool) { return at, false }
func (*patience) Value(any) any                     { return nil }

// Done is asked by jq at each instruction (env.Next in gojq's execute.go).
func (p *patience) Done() <-chan struct{} {
	p.spend(1)
	return nil
}

func (*patience) Err() error { return nil }

func (p *patience) spend(n int) {
	p.left -= n
	if p.left < 0 {
		p.call.Spend(program.Steps, math.MaxInt32) // the shell ends it, as a loop of its own
	}
}

// awkPatience is asked for Err every 1000 instructions, once Done is closed (checkContextNow in goawk's newexecute.go).
type awkPatience struct{ patience }

func (*awkPatience) Done() <-chan struct{} {
	done := make(chan struct{})
	close(done)
	return done
}

func (p *awkPatience) Err() error {
	p.spend(1000)
	return nil
}
