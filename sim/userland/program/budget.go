package program

import (
	"cmp"
	"fmt"
	"time"

	"ksim/sim"
)

// WorkKind is a resource that a runaway command could consume without bound while almost no virtual time passes.
type WorkKind int

// The kinds of work that a WorkBudget limits.
const (
	WorkSteps        WorkKind = iota // shell commands executed, or equivalent work in awk and jq
	WorkProcesses                    // pipeline stages and background jobs started
	WorkBytesWritten                 // bytes written
	WorkMemory                       // bytes allocated for word expansions and by awk and jq
)

// ExitKilled is the exit status of a program terminated by SIGKILL, for example by the OOM killer.
const ExitKilled = 137

// workLimits bounds the work of one command, both per second of virtual time (roughly what a CPU can do) and in total.
// Without them, a runaway command would exhaust the simulator's own CPU and memory. A heuristic: the values are far
// above what scripts need.
var workLimits = [...]struct {
	maxPerSecond int
	description  string
	maxTotal     int
}{WorkSteps: {300_000, "300000 steps", 20_000_000}, WorkProcesses: {5000, "5000 processes", 500_000},
	WorkBytesWritten: {64 << 20, "64 MiB of text", 2 << 30}, WorkMemory: {64 << 20, "64 MiB of memory", 64 << 30}}

// DescribeWorkLimits returns a description of each limit on the work that a command may do per second of virtual time.
func DescribeWorkLimits() []string {
	var all []string
	for _, l := range workLimits {
		all = append(all, l.description)
	}
	return all
}

// WorkBudget tracks the work done by a command and its children, both in the current second of virtual time and in total.
type WorkBudget struct {
	windowStart      sim.Time
	spentThisSecond  [len(workLimits)]int
	totalSpentByKind [len(workLimits)]int
	// BusyLoopWhenExceeded makes a command that exceeds its budget spin on a CPU until it is killed, instead of terminating it.
	BusyLoopWhenExceeded bool
	// BusyLoopStart is when the command began to spin, or 0 if it has not.
	BusyLoopStart            sim.Time
	lastRequestTime          sim.Time // time of the last network request
	networkRequestCount      int      // number of network requests sent
	exceededLimitDescription string   // describes the exceeded limit; empty if none was exceeded
	oomKilled                bool     // the memory limit was exceeded
	limitErrorReported       bool
	tracedCommands           int         // number of commands recorded in the trace in the current second
	lastTraceEvent           sim.EventID // the trace event of the last recorded command
}

// A script sends its first requestsBeforeThrottling requests at full speed, and later ones throttleInterval apart. A
// heuristic: the count is far more than a user would read, and the interval lets a loop without a sleep run for hours
// of virtual time.
const (
	requestsBeforeThrottling = 1000
	throttleInterval         = 50 * time.Millisecond
)

// ThrottleRequest counts a network request, and delays it if the command has already sent very many.
func (b *WorkBudget) ThrottleRequest(p *sim.Proc) {
	b.networkRequestCount++
	if b.networkRequestCount > requestsBeforeThrottling {
		p.Sleep(max(throttleInterval-p.Now().Sub(b.lastRequestTime), 0))
	}
	b.lastRequestTime = p.Now()
}

// Spend charges n units of work to the budget. It returns false if a limit has been exceeded in the current second, in
// which case the caller must exit.
func (b *WorkBudget) Spend(p *sim.Proc, kind WorkKind, n int) bool {
	if now := p.Now(); now.Sub(b.windowStart) >= time.Second {
		*b = WorkBudget{windowStart: now, totalSpentByKind: b.totalSpentByKind, BusyLoopWhenExceeded: b.BusyLoopWhenExceeded, BusyLoopStart: b.BusyLoopStart, networkRequestCount: b.networkRequestCount,
			lastRequestTime: b.lastRequestTime}
	}
	b.spentThisSecond[kind] += n
	b.totalSpentByKind[kind] += n
	limit := workLimits[kind]
	switch {
	case b.exceededLimitDescription != "":
	case b.spentThisSecond[kind] > limit.maxPerSecond:
		b.exceededLimitDescription, b.oomKilled = "more than "+limit.description+" within a second", kind == WorkMemory
	case b.totalSpentByKind[kind] > limit.maxTotal:
		b.exceededLimitDescription, b.oomKilled = fmt.Sprintf("%d times %s", limit.maxTotal/limit.maxPerSecond, limit.description), kind == WorkMemory
	}
	if b.exceededLimitDescription != "" && b.BusyLoopWhenExceeded && !b.oomKilled {
		b.BusyLoopUntilKilled(p)
	}
	return b.exceededLimitDescription == ""
}

// BusyLoopUntilKilled simulates a busy loop by blocking until the process is killed.
func (b *WorkBudget) BusyLoopUntilKilled(p *sim.Proc) {
	b.BusyLoopStart = cmp.Or(b.BusyLoopStart, p.Now())
	_, _ = sim.NewFuture[bool]().Await(p, sim.NoTimeout)
}

// maxTracedCommands is how many commands per second get their own trace event. A heuristic: far more than a user would
// read.
const maxTracedCommands = 1000

// TraceCommand calls emit to record a command in the trace and returns its event. After maxTracedCommands in one second, it
// returns the last recorded event instead.
func (b *WorkBudget) TraceCommand(emit func() sim.EventID) sim.EventID {
	if b.tracedCommands < maxTracedCommands {
		b.tracedCommands++
		b.lastTraceEvent = emit()
	}
	return b.lastTraceEvent
}

// OOMKilled reports whether the command exceeded its memory limit.
func (b *WorkBudget) OOMKilled() bool { return b.oomKilled }

// TakeError returns a message describing the exceeded limit on the first call, and "" on later calls.
func (b *WorkBudget) TakeError() string {
	if b.limitErrorReported {
		return ""
	}
	b.limitErrorReported = true
	if b.oomKilled {
		return fmt.Sprintf("Killed: out of memory (%s)", b.exceededLimitDescription)
	}
	return fmt.Sprintf("ended after %s; add a sleep to the loop", b.exceededLimitDescription)
}
