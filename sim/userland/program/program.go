package program

import (
	"fmt"
	"io"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Program can be typed.
type Program struct {
	Name  string
	Usage string            // one line
	Help  string            // what it does, one sentence
	Run   func(c *Call) int // returns the exit status
}

// Issue is something wrong with an argument, by its index; 0 is the program itself.
type Issue struct {
	Arg     int
	Message string
}

// Exit statuses of a shell (bash(1), EXIT STATUS).
const (
	ExitUsage         = 2
	ExitNotExecutable = 126
	ExitNotFound      = 127
)

// Streams are what a program reads and writes.
type Streams struct {
	Stdin          *Pipe
	Stdout, Stderr io.Writer
}

// Call is one execution of a program.
type Call struct {
	Env  *Environment
	Proc *sim.Proc
	Args []string // Args[0] is the program
	Exit bool     // set by the program: the script ends here
	// Cause is the trace event that says that the program was run. What it does after a wait is still its consequence.
	Cause sim.EventID
	// Login, set by the program, is the shell in which all that follows is typed, until it ends.
	Login *Login
	// Find returns the program of a name, nil if there is none.
	Find func(name string) *Program
	// Exec runs another command in an environment, for programs that do so, and returns its exit status.
	Exec func(p *sim.Proc, env *Environment, args []string, s Streams) int
	Streams
}

// Login is a shell that a person types into inside another one.
type Login struct {
	Env      *Environment
	Farewell string                     // what the program that has opened it says at its end
	Find     func(name string) *Program // nil: the programs are those around it
	Lasts    func() bool                // reports whether its place is still there; nil: it is as long as the machine
	Left     func()                     // is called at its end; nil: nothing is
	Then     string                     // a command that is run around it after that; "": none is
}

// Confirm writes a question and returns the answer, one line of standard input. Nobody answers in a script, and the
// author of its commands means them: at the end of the input the answer is y.
func (c *Call) Confirm(p *sim.Proc, to io.Writer, question string) string {
	fmt.Fprint(to, question)
	line := c.Stdin.Line(p)
	answer := strings.TrimSpace(line)
	if line == "" {
		answer = "y"
	}
	if line == "" || !c.Stdin.Terminal() { // a terminal has shown what was typed
		fmt.Fprintln(to, answer)
	}
	return answer
}

// Printf writes to standard output.
func (c *Call) Printf(format string, args ...any) { fmt.Fprintf(c.Stdout, format, args...) }

// Failf writes a message and a newline to standard error and returns the exit status.
func (c *Call) Failf(status int, format string, args ...any) int {
	c.Env.Complain(c.Stderr, format, args...)
	return status
}

// Spend counts work that takes no time; a program that does too much of it ends here.
func (c *Call) Spend(kind Work, n int) {
	o, counted := c.Stdout.(*output) // else nobody wants to know
	if counted && !c.Env.Budget.Spend(c.Proc, kind, n) && o.broken != nil {
		o.broken()
	}
}

// External runs main as a process of its own on the environment's machine and waits for it; its exit status is what
// main returns. A process that is killed from outside has the status of its signal; one whose caller ends, ends too.
func (c *Call) External(name string, main func(p *hardware.Process, proc *sim.Proc) int) int {
	done := sim.NewFuture[int]()
	start := c.Env.Machine.Start
	if c.Env.Routine {
		start = c.Env.Machine.StartRoutine
	}
	process := start(name, func(p *hardware.Process) {
		p.Source = c.Env.Address
		p.Go(name, func(proc *sim.Proc) {
			proc.Because(c.Proc.Kernel().Cause())
			code := main(p, proc)
			if p.Alive() { // else a signal of its own has ended it, and says how
				done.Resolve(code, nil)
			}
			p.Exit(code, "")
		})
	})
	c.Streams = c.OnPipe(func() {
		process.Exit(ExitPipe, "broken pipe")
		c.Stdout, c.Stderr = io.Discard, io.Discard
	})
	process.Wait(c.Proc.Scope(), func(status hardware.ExitStatus) { done.Resolve(status.Code, nil) })
	removeHook := c.Proc.Scope().OnKill(func() { process.Signal(hardware.SIGTERM) })
	code, _ := done.Await(c.Proc, sim.Forever) // cannot fail: there is no deadline
	removeHook()
	return code
}

// Nearest returns ` (did you mean "x"?)` for the word that shares most with name, "" when none does.
func Nearest(name string, words []string) string {
	best := NearestWord(name, words)
	if best == "" {
		return ""
	}
	return fmt.Sprintf(" (did you mean %q?)", best)
}

// NearestWord returns the word that shares most with name, or "" if none shares two thirds of its letters.
func NearestWord(name string, words []string) string {
	best, score := "", 0
	for _, w := range words {
		if s := common(name, w); s > score && 3*s >= 2*max(len(name), len(w)) {
			best, score = w, s
		}
	}
	return best
}

// common is the length of the longest common subsequence.
func common(a, b string) int {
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

// Words joins arguments as they would be typed.
func Words(args []string) string { return strings.Join(args, " ") }
