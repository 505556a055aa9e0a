package program

import (
	"fmt"
	"io"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Program is a command that can be run from a shell.
type Program struct {
	Name  string
	Usage string            // a one-line synopsis
	Help  string            // a one-sentence description
	Run   func(c *Call) int // runs the program and returns its exit status
	// NeedsFile is set for a program that only some machines have. It exists where an executable file of its name is in PATH.
	NeedsFile bool
}

// ArgumentIssue is a problem with a command-line argument. ArgIndex is the argument's index, where 0 is the program name.
type ArgumentIssue struct {
	ArgIndex int
	Message  string
}

// Exit statuses of a shell (bash(1), EXIT STATUS).
const (
	ExitUsage         = 2
	ExitNotExecutable = 126
	ExitNotFound      = 127
)

// Streams are a program's standard input, output and error.
type Streams struct {
	Stdin          *Pipe
	Stdout, Stderr io.Writer
}

// Call is one execution of a program.
type Call struct {
	Env       *Environment
	Proc      *sim.Proc
	Args      []string // Args[0] is the program name
	ExitShell bool     // set by the program to make the calling shell exit
	// CauseEventID is the trace event for running this command. It remains the cause of whatever the program does after
	// blocking.
	CauseEventID sim.EventID
	// OpenedNestedShell is set by a program that opens a nested shell. Subsequent commands run in that shell until it exits.
	OpenedNestedShell *NestedShell
	// FindProgram returns the named program, or nil if there is none.
	FindProgram func(name string) *Program
	// Exec runs another command in env and returns its exit status. It is used by programs such as env and xargs.
	Exec func(p *sim.Proc, env *Environment, args []string, s Streams) int
	Streams
}

// NestedShell describes an interactive shell nested inside another, as opened by ssh or su.
type NestedShell struct {
	Env         *Environment
	ExitMessage string                     // the message printed when the nested shell exits
	FindProgram func(name string) *Program // looks up programs in the nested shell; if nil, the outer shell's are used
	// reports whether the shell's container still exists; if nil, the shell lasts as long as its machine
	IsAlive          func() bool
	OnExit           func() // if not nil, called when the nested shell exits
	CommandAfterExit string // a command to run in the outer shell after the nested one exits; may be empty
}

// Confirm prints a question and returns one line of standard input as the answer. At EOF the answer is "y", because a
// script has no user to ask and its author is assumed to intend the command.
func (c *Call) Confirm(p *sim.Proc, to io.Writer, question string) string {
	fmt.Fprint(to, question)
	line := c.Stdin.ReadLine(p)
	answer := strings.TrimSpace(line)
	if line == "" {
		answer = "y"
	}
	if line == "" || !c.Stdin.IsTerminal() { // echo the answer, unless the terminal has already done so
		fmt.Fprintln(to, answer)
	}
	return answer
}

// Printf writes to standard output.
func (c *Call) Printf(format string, args ...any) { fmt.Fprintf(c.Stdout, format, args...) }

// Failf writes a message and a newline to standard error and returns the exit status.
func (c *Call) Failf(status int, format string, args ...any) int {
	c.Env.PrintError(c.Stderr, format, args...)
	return status
}

// Refusef is like Failf for something that the real program may accept, but that ksim does not model. It also reports the message as
// a sim.Refusal.
func (c *Call) Refusef(status int, format string, args ...any) int {
	return c.Failf(status, "%v", sim.Refusalf(format, args...))
}

// ChargeBudget charges work that takes no virtual time to the command's budget. If the budget is exceeded, the program is
// terminated.
func (c *Call) ChargeBudget(kind WorkKind, n int) {
	o, counted := c.Stdout.(*hookedWriter) // only outputs wrapped by the shell enforce a budget
	if counted && !c.Env.Budget.Spend(c.Proc, kind, n) && o.onBrokenPipe != nil {
		o.onBrokenPipe()
	}
}

// RunAsProcess runs main as a separate process on the environment's machine, waits for it and returns its exit status.
// If a signal kills the process, the status reflects that signal. If the caller is terminated, the process is too.
func (c *Call) RunAsProcess(name string, main func(p *hardware.Process, proc *sim.Proc) int) int {
	done := sim.NewFuture[int]()
	start := c.Env.Machine.StartProcess
	if c.Env.IsPeriodicCheck {
		start = c.Env.Machine.StartPeriodicCheckProcess
	}
	process := start(name, func(p *hardware.Process) {
		p.PodIP = c.Env.PodIP
		p.Go(name, func(proc *sim.Proc) {
			proc.SetCause(c.Proc.Kernel().Cause())
			code := main(p, proc)
			if p.Alive() { // otherwise a signal has already terminated the process and set its status
				done.Resolve(code, nil)
			}
			p.Exit(code, "")
		})
	})
	process.Args = c.Args
	process.IsCommand = true
	c.Streams = c.OnBrokenPipe(func() {
		process.Exit(ExitBrokenPipe, "broken pipe")
		c.Stdout, c.Stderr = io.Discard, io.Discard
	})
	process.Wait(c.Proc.Scope(), func(status hardware.ExitStatus) { done.Resolve(status.Code, nil) })
	removeHook := c.Proc.Scope().OnKill(func() { process.Signal(hardware.SIGTERM) })
	code, _ := done.Await(c.Proc, sim.NoTimeout) // cannot fail: there is no deadline
	removeHook()
	return code
}

// DidYouMean returns ` (did you mean "x"?)` for the word most similar to name, or "" if none is similar enough.
func DidYouMean(name string, words []string) string {
	best := NearestWord(name, words)
	if best == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", best)
}

// NearestWord returns the word most similar to name, or "" if none shares at least two thirds of its letters.
func NearestWord(name string, words []string) string {
	best, score := "", 0
	for _, w := range words {
		if s := commonSubsequenceLen(name, w); s > score && 3*s >= 2*max(len(name), len(w)) {
			best, score = w, s
		}
	}
	return best
}

// commonSubsequenceLen returns the length of the longest common subsequence of a and b.
func commonSubsequenceLen(a, b string) int {
	row := make([]int, len(b)+1)
	for i := range len(a) {
		diagonal := 0
		for j := range len(b) {
			above := row[j+1]
			if a[i] == b[j] {
				row[j+1] = diagonal + 1
			} else {
				row[j+1] = max(row[j+1], row[j])
			}
			diagonal = above
		}
	}
	return row[len(b)]
}

// JoinArgs joins arguments with spaces, without quoting them.
func JoinArgs(args []string) string { return strings.Join(args, " ") }
