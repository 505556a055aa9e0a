package program

import (
	"cmp"
	"fmt"
	"time"

	"ksim/sim"
)

// WorkKind is a resource that a runaway command could consume without bound while almost no virtual time passes.
type WorkKind int

// The kinds of work that a Budget limits.
const (
	Steps     WorkKind = iota // shell commands executed, or equivalent work in awk and jq
	Processes                 // pipeline stages and background jobs started
	Bytes                     // bytes written
	Memory                    // bytes allocated for word expansions and by awk and jq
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
	windowStart sim.Time
	spent       [len(limits)]int
	total       [len(limits)]int
	// a command over its budget is not terminated, but keeps a CPU busy without progress until it is killed
	SpinWhenExceeded bool
	// SpinStart is when the command began to spin, or 0 if it has not.
	SpinStart       sim.Time
	lastRequestTime sim.Time // time of the last network request
	requests        int      // number of network requests sent
	exceeded        string   // describes the exceeded limit; empty if none was exceeded
	oomKilled       bool     // the memory limit was exceeded
	reported        bool
	traced          int         // number of commands recorded in the trace in the current second
	lastEvent       sim.EventID // the trace event of the last recorded command
}

// A script sends its first unthrottledRequests requests at full speed, and later ones throttleInterval apart. A
// heuristic: the count is far more than a user would read, and the interval lets a loop without a sleep run for hours
// of virtual time.
const (
	unthrottledRequests = 1000
	throttleInterval    = 50 * time.Millisecond
)

// ThrottleRequest counts a network request, and delays it if the command has already sent very many.
func (b *Budget) ThrottleRequest(p *sim.Proc) {
	b.requests++
	if b.requests > unthrottledRequests {
		p.Sleep(max(throttleInterval-p.Now().Sub(b.lastRequestTime), 0))
	}
	b.lastRequestTime = p.Now()
}

// Spend charges n units of work to the budget. It returns false if a limit has been exceeded in the current second, in
// which case the caller must exit.
func (b *Budget) Spend(p *sim.Proc, kind WorkKind, n int) bool {
	if now := p.Now(); now.Sub(b.windowStart) >= time.Second {
		*b = Budget{windowStart: now, total: b.total, SpinWhenExceeded: b.SpinWhenExceeded, SpinStart: b.SpinStart, requests: b.requests,
			lastRequestTime: b.lastRequestTime}
	}
	b.spent[kind] += n
	b.total[kind] += n
	limit := limits[kind]
	switch {
	case b.exceeded != "":
	case b.spent[kind] > limit.most:
		b.exceeded, b.oomKilled = "more than "+limit.what+" within a second", kind == Memory
	case b.total[kind] > limit.total:
		b.exceeded, b.oomKilled = fmt.Sprintf("%d times %s", limit.total/limit.most, limit.what), kind == Memory
	}
	if b.exceeded != "" && b.SpinWhenExceeded && !b.oomKilled {
		b.Spin(p)
	}
	return b.exceeded == ""
}

// Spin simulates a busy loop by blocking until the process is killed.
func (b *Budget) Spin(p *sim.Proc) {
	b.SpinStart = cmp.Or(b.SpinStart, p.Now())
	_, _ = sim.NewFuture[bool]().Await(p, sim.Forever)
}

// maxTracedCommands is how many commands per second get their own trace event. A heuristic: far more than a user would
// read.
const maxTracedCommands = 1000

// Trace calls emit to record a command in the trace and returns its event. After maxTracedCommands in one second, it
// returns the last recorded event instead.
func (b *Budget) Trace(emit func() sim.EventID) sim.EventID {
	if b.traced < maxTracedCommands {
		b.traced++
		b.lastEvent = emit()
	}
	return b.lastEvent
}

// Killed reports whether the command exceeded its memory limit.
func (b *Budget) Killed() bool { return b.oomKilled }

// TakeError returns a message describing the exceeded limit on the first call, and "" on later calls.
func (b *Budget) TakeError() string {
	if b.reported {
		return ""
	}
	b.reported = true
	if b.oomKilled {
		return fmt.Sprintf("Killed: out of memory (%s)", b.exceeded)
	}
	return fmt.Sprintf("ended after %s; a loop wants a sleep", b.exceeded)
}
