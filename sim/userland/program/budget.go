package program

import (
	"cmp"
	"fmt"
	"time"

	"ksim/sim"
)

// Work is what a command could do without end while hardly any time passes.
type Work int

// Kinds of work.
const (
	Steps     Work = iota // commands of a script, or as much work of awk and jq
	Processes             // sides of pipes, and jobs
	Bytes                 // bytes that are written
	Memory                // bytes that a program holds: texts that words are expanded to, and what awk and jq make
)

// ExitKilled is the exit status of a program that SIGKILL has ended, as the kernel does when memory is used up.
const ExitKilled = 137

// limits are what one command may do within a second, about what a processor can, and until its end. A real one would
// keep the processor busy and fill the memory, this one the run's. chosen: far above what scripts need.
var limits = [...]struct {
	most  int
	what  string
	total int
}{Steps: {300_000, "300000 steps", 20_000_000}, Processes: {5000, "5000 processes", 500_000},
	Bytes: {64 << 20, "64 MiB of text", 2 << 30}, Memory: {64 << 20, "64 MiB of memory", 64 << 30}}

// Limits says what one command may do within a second of virtual time.
func Limits() []string {
	var all []string
	for _, l := range limits {
		all = append(all, l.what)
	}
	return all
}

// Budget is what a command, with all that it starts, has done within a second, and until now.
type Budget struct {
	since sim.Time
	spent [len(limits)]int
	total [len(limits)]int
	Spins bool // what is too much is not ended: it keeps a processor busy until somebody ends it, and does nothing else
	// SpinsSince is when that began; 0: it has not.
	SpinsSince sim.Time
	askedAt    sim.Time // of the last request
	asked      int      // requests over the network
	over       string   // what was too much
	killed     bool     // it was memory
	told       bool
	traced     int         // commands that are in the trace
	last       sim.EventID // of these
}

// unhurried is how many requests a script sends as fast as it can, and pause the time between later ones. chosen: far
// more than anybody reads, and a loop without a sleep goes on for hours of virtual time.
const (
	unhurried = 1000
	pause     = 50 * time.Millisecond
)

// Ask counts a request over the network. A loop that sends very many is slowed down.
func (b *Budget) Ask(p *sim.Proc) {
	b.asked++
	if b.asked > unhurried {
		p.Sleep(max(pause-p.Now().Sub(b.askedAt), 0))
	}
	b.askedAt = p.Now()
}

// Spend counts work of a process; false: it is, or was before in this second, too much, and whoever asks has to end.
func (b *Budget) Spend(p *sim.Proc, kind Work, n int) bool {
	if now := p.Now(); now.Sub(b.since) >= time.Second {
		*b = Budget{since: now, total: b.total, Spins: b.Spins, SpinsSince: b.SpinsSince, asked: b.asked,
			askedAt: b.askedAt}
	}
	b.spent[kind] += n
	b.total[kind] += n
	limit := limits[kind]
	switch {
	case b.over != "":
	case b.spent[kind] > limit.most:
		b.over, b.killed = "more than "+limit.what+" within a second", kind == Memory
	case b.total[kind] > limit.total:
		b.over, b.killed = fmt.Sprintf("%d times %s", limit.total/limit.most, limit.what), kind == Memory
	}
	if b.over != "" && b.Spins && !b.killed {
		b.Spin(p)
	}
	return b.over == ""
}

// Spin keeps a processor busy until somebody ends the process.
func (b *Budget) Spin(p *sim.Proc) {
	b.SpinsSince = cmp.Or(b.SpinsSince, p.Now())
	_, _ = sim.NewFuture[bool]().Await(p, sim.Forever)
}

// traceable is how many commands within a second each have an event of their own. chosen: far more than anybody reads.
const traceable = 1000

// Trace has tell put a command into the trace. Where a loop has brought very many within a second, it does not: then
// the last one of those that are there stands for the others.
func (b *Budget) Trace(tell func() sim.EventID) sim.EventID {
	if b.traced < traceable {
		b.traced++
		b.last = tell()
	}
	return b.last
}

// Killed reports whether memory was used up.
func (b *Budget) Killed() bool { return b.killed }

// Complaint says what was too much, to the first who asks; "" to others.
func (b *Budget) Complaint() string {
	if b.told {
		return ""
	}
	b.told = true
	if b.killed {
		return fmt.Sprintf("Killed: out of memory (%s)", b.over)
	}
	return fmt.Sprintf("ended after %s; a loop wants a sleep", b.over)
}
