package program

import (
	"cmp"
	"fmt"
	"time"

	"ksim/sim"
)

// WorkKind is a resource that a runaway command could consume without bound while almost no virtual time passes.
type Work int

// The kinds of work that a Budget limits.
const (
	Steps     Work = iota // shell commands executed, or equivalent work in awk and jq
	Processes             // pipeline stages and background jobs started
	Bytes                 // bytes written
	Memory                // bytes allocated for word expansions and by awk and jq
)

// ExitKilled is the exit status of a program terminated by SIGKILL, for example by the OOM killer.
const ExitKilled = 137

// limits bounds the work of one command, both per second of virtual time (roughly what a CPU can do) and in total.
// Without them, a runaway command would exhaust the simulator's own CPU and memory. A heuristic: the values are far
// above what scripts need.
var limits = [...]struct {
	most  int
	what  string
	total int
}{Steps: {300_000, "300000 steps", 20_000_000}, Processes: {5000, "5000 processes", 500_000},
	Bytes: {64 << 20, "64 MiB of text", 2 << 30}, Memory: {64 << 20, "64 MiB of memory", 64 << 30}}

// Limits returns a description of each limit on the work that a command may do per second of virtual time.
func Limits() []string {
	var all []string
	for _, l := range limits {
		all = append(all, l.what)
	}
	return all
}

// Budget tracks the work done by a command and its children, both in the current second of virtual time and in total.
type Budget struct {
	since sim.Time
	spent [len(limits)]int
	total [len(limits)]int
	Spins bool // a command over its budget is not terminated, but keeps a CPU busy without progress until it is killed
	// SpinStart is when the command began to spin, or 0 if it has not.
	SpinsSince sim.Time
	askedAt    sim.Time // time of the last network request
	asked      int      // number of network requests sent
	over       string   // describes the exceeded limit; empty if none was exceeded
	killed     bool     // the memory limit was exceeded
	told       bool
	traced     int         // number of commands recorded in the trace in the current second
	last       sim.EventID // the trace event of the last recorded command
}

// A script sends its first unthrottledRequests requests at full speed, and later ones throttleInterval apart. A
// heuristic: the count is far more than a user would read, and the interval lets a loop without a sleep run for hours
// of virtual time.
const (
	unhurried = 1000
	pause     = 50 * time.Millisecond
)

// ThrottleRequest counts a network request, and delays it if the command has already sent very many.
func (b *Budget) Ask(p *sim.Proc) {
	b.asked++
	if b.asked > unhurried {
		p.Sleep(max(pause-p.Now().Sub(b.askedAt), 0))
	}
	b.askedAt = p.Now()
}

// Spend charges n units of work to the budget. It returns false if a limit has been exceeded in the current second, in
// which case the caller must exit.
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

// Spin simulates a busy loop by blocking until the process is killed.
func (b *Budget) Spin(p *sim.Proc) {
	b.SpinsSince = cmp.Or(b.SpinsSince, p.Now())
	_, _ = sim.NewFuture[bool]().Await(p, sim.Forever)
}

// maxTracedCommands is how many commands per second get their own trace event. A heuristic: far more than a user would
// read.
const traceable = 1000

// Trace calls emit to record a command in the trace and returns its event. After maxTracedCommands in one second, it
// returns the last recorded event instead.
func (b *Budget) Trace(tell func() sim.EventID) sim.EventID {
	if b.traced < traceable {
		b.traced++
		b.last = tell()
	}
	return b.last
}

// Killed reports whether the command exceeded its memory limit.
func (b *Budget) Killed() bool { return b.killed }

// TakeError returns a message describing the exceeded limit on the first call, and "" on later calls.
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
