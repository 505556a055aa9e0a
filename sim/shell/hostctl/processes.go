package hostctl

import (
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"ksim/sim/hardware"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models pgrep, pkill and pidof (procps 4) and killall (psmisc 23): finding processes by name, and signalling them. Leaves
// out: selecting by user, parent or terminal, and containers that have no simulated process.

func processSearchPrograms() []*program.Program {
	return []*program.Program{
		{Name: "pgrep", Usage: "pgrep [-f] [-x] [-l] [-a] [-c] [-n] [-o] PATTERN", Help: "find processes by name", Run: pgrep},
		{Name: "pidof", Usage: "pidof [-s] [-q] PROGRAM...", Help: "the process IDs of programs", Run: pidof},
		{Name: "pkill", Usage: "pkill [-SIGNAL] [-f] [-x] [-e] PATTERN", Help: "signal the processes that pgrep finds", Run: pkill},
		{Name: "killall", Usage: "killall [-SIGNAL] [-q] [-v] [-w] PROGRAM...", Help: "signal the processes of programs", Run: killall},
	}
}

// maxCommLength is the length to which Linux cuts the name of a process (TASK_COMM_LEN - 1).
const maxCommLength = 15

// listedProcess is a process with its command line.
type listedProcess struct {
	*hardware.Process
	argv []string
}

func (p listedProcess) program() string { return path.Base(p.argv[0]) }
func (p listedProcess) comm() string    { return p.program()[:min(len(p.program()), maxCommLength)] }

// listProcesses returns the machine's processes, oldest first.
func listProcesses(c *programCall) []listedProcess {
	var all []listedProcess
	for _, p := range c.Env.Machine.Processes() {
		argv, _ := argvOf(c, p)
		if len(argv) == 0 {
			argv = []string{p.Name}
		}
		// ksim has a bash process for a background job and another for its command. Linux has only one, so drop the bash process.
		all = slices.DeleteFunc(all, func(job listedProcess) bool {
			return job.Name == "bash" && p.Name != "bash" && len(job.Args) > 0 && len(p.Args) > 0 && job.Args[0] == p.Args[0]
		})
		all = append(all, listedProcess{p, argv})
	}
	return all
}

// processQuery holds the options that pgrep and pkill share.
type processQuery struct {
	flags                                                                   *pflag.FlagSet
	matchFullCommandLine, exact, ignoreCase, newest, oldest, count, inverse bool
}

func newProcessQuery() *processQuery {
	q := &processQuery{flags: pflag.NewFlagSet("pgrep", pflag.ContinueOnError)}
	q.flags.BoolVarP(&q.matchFullCommandLine, "full", "f", false, "")
	q.flags.BoolVarP(&q.exact, "exact", "x", false, "")
	q.flags.BoolVarP(&q.ignoreCase, "ignore-case", "i", false, "")
	q.flags.BoolVarP(&q.newest, "newest", "n", false, "")
	q.flags.BoolVarP(&q.oldest, "oldest", "o", false, "")
	q.flags.BoolVarP(&q.count, "count", "c", false, "")
	return q
}

// run parses the arguments, and returns the matching processes and the exit status.
func (q *processQuery) run(c *programCall, args []string) ([]listedProcess, int) {
	if !c.ParseFlags(q.flags, args) {
		return nil, program.ExitUsage
	}
	if n := q.flags.NArg(); n != 1 {
		problem := "only one pattern can be provided"
		if n == 0 {
			problem = "no matching criteria specified"
		}
		return nil, c.Failf(program.ExitUsage, "%s: %s\nTry `%[1]s --help' for more information.", c.Args[0], problem)
	}
	if q.newest && q.oldest {
		return nil, c.Failf(program.ExitUsage, "\nUsage:\n %s [options] <pattern>", c.Args[0])
	}
	expression := q.flags.Arg(0)
	if q.exact {
		expression = "^(" + expression + ")$"
	}
	if q.ignoreCase {
		expression = "(?i)" + expression
	}
	pattern, err := regexp.Compile(expression)
	if err != nil {
		return nil, c.Failf(program.ExitUsage, "%s: regex error: %v", c.Args[0], err)
	}
	found := slices.DeleteFunc(listProcesses(c), func(p listedProcess) bool {
		if q.matchFullCommandLine {
			return pattern.MatchString(program.JoinArgs(p.argv)) == q.inverse
		}
		return pattern.MatchString(p.comm()) == q.inverse
	})
	switch {
	case len(found) > 0 && q.newest:
		found = found[len(found)-1:]
	case len(found) > 0 && q.oldest:
		found = found[:1]
	case len(found) == 0 && !q.matchFullCommandLine && len(q.flags.Arg(0)) > maxCommLength && !strings.ContainsAny(q.flags.Arg(0), "|["):
		c.Failf(1, "%s: pattern that searches for process name longer than 15 characters will result in zero matches\n"+
			"Try `%[1]s -f' option to match against the complete command line.", c.Args[0])
	}
	if len(found) == 0 && (pattern.MatchString("sshd") || pattern.MatchString("systemd")) && c.Env.ContainerToHostPath == nil {
		c.Env.Machine.ReportUnmodeled("pgrep and pkill do not find sshd or systemd", "a real machine has these processes")
	}
	if len(found) == 0 && strings.Contains(q.flags.Arg(0), "shim") && pattern.MatchString("containerd-shim") {
		c.Env.Machine.ReportUnmodeled("pgrep and pkill do not find containerd-shim", "a real node has one for each pod")
	}
	if q.count {
		c.Printf("%d\n", len(found))
	}
	if len(found) == 0 {
		return nil, 1
	}
	return found, 0
}

func pgrep(c *programCall) int {
	q := newProcessQuery()
	q.flags.BoolVarP(&q.inverse, "inverse", "v", false, "")
	withName := q.flags.BoolP("list-name", "l", false, "")
	withArgs := q.flags.BoolP("list-full", "a", false, "")
	delimiter := q.flags.StringP("delimiter", "d", "\n", "")
	found, status := q.run(c, c.Args[1:])
	var lines []string
	for _, p := range found {
		line := strconv.Itoa(p.PID)
		if *withArgs {
			line += " " + program.JoinArgs(p.argv)
		} else if *withName {
			line += " " + p.comm()
		}
		lines = append(lines, line)
	}
	if len(lines) > 0 && !q.count {
		c.Printf("%s\n", strings.Join(lines, *delimiter))
	}
	return status
}

// signalArgument matches an option such as -9, -HUP or -SIGKILL.
var signalArgument = regexp.MustCompile(`^-([0-9]+|[A-Z]{3,}[0-9]?)$`)

// withLongSignalFlag returns the arguments with -SIGNAL rewritten as --signal=SIGNAL.
func withLongSignalFlag(args []string) []string {
	rewritten := make([]string, len(args))
	for i, arg := range args {
		rewritten[i] = signalArgument.ReplaceAllString(arg, "--signal=$1")
	}
	return rewritten
}

// signalSender returns a function that sends the named signal. If it is not modeled, it prints an error and returns nil.
func signalSender(c *programCall, name string) func(*hardware.Process) {
	if name == "0" {
		return func(*hardware.Process) {}
	}
	name = strings.ToUpper(name)
	if _, known := bash.ParseSignal(name); !known {
		c.Refusef(1, "%s: %s: the signal is not modelled by ksim; there are TERM, KILL, INT, HUP, STOP and CONT", c.Args[0], name)
		return nil
	}
	return func(p *hardware.Process) { bash.SendSignal(p, name) }
}

func pkill(c *programCall) int {
	q := newProcessQuery()
	signal := q.flags.String("signal", "TERM", "")
	echo := q.flags.BoolP("echo", "e", false, "")
	found, status := q.run(c, withLongSignalFlag(c.Args[1:]))
	send := signalSender(c, *signal)
	if send == nil {
		return program.ExitUsage
	}
	for _, p := range found {
		if *echo {
			c.Printf("%s killed (pid %d)\n", p.comm(), p.PID)
		}
		send(p.Process)
	}
	return status
}

// processesOf returns the processes that run the named program. Unlike pgrep, pidof and killall also match names that are longer than
// maxCommLength.
func processesOf(c *programCall, name string) []listedProcess {
	return slices.DeleteFunc(listProcesses(c), func(p listedProcess) bool { return p.program() != path.Base(name) && p.comm() != name })
}

func pidof(c *programCall) int {
	flags := pflag.NewFlagSet("pidof", pflag.ContinueOnError)
	single := flags.BoolP("single-shot", "s", false, "")
	quiet := flags.BoolP("quiet", "q", false, "")
	if !c.ParseFlags(flags, c.Args[1:]) {
		return 1
	}
	var ids []string
	for _, name := range flags.Args() {
		for _, p := range slices.Backward(processesOf(c, name)) {
			ids = append(ids, strconv.Itoa(p.PID))
			if *single {
				break
			}
		}
	}
	if len(ids) == 0 {
		return 1
	}
	if !*quiet {
		c.Printf("%s\n", strings.Join(ids, " "))
	}
	return 0
}

func killall(c *programCall) int {
	flags := pflag.NewFlagSet("killall", pflag.ContinueOnError)
	signal := flags.StringP("signal", "s", "15", "")
	quiet := flags.BoolP("quiet", "q", false, "")
	verbose := flags.BoolP("verbose", "v", false, "")
	wait := flags.BoolP("wait", "w", false, "")
	if !c.ParseFlags(flags, withLongSignalFlag(c.Args[1:])) {
		return 1
	}
	send := signalSender(c, *signal)
	if send == nil {
		return 1
	}
	if flags.NArg() == 0 {
		return c.Failf(1, "Usage: killall [OPTION]... [--] NAME...")
	}
	status := 0
	var signalled []listedProcess
	for _, name := range flags.Args() {
		found := processesOf(c, name)
		if len(found) == 0 {
			status = 1
			if !*quiet {
				c.Failf(1, "%s: no process found", name)
			}
		}
		for _, p := range found {
			if *verbose {
				c.Failf(0, "Killed %s(%d) with signal %s", p.program(), p.PID, *signal)
			}
			send(p.Process)
		}
		signalled = append(signalled, found...)
	}
	for *wait && slices.ContainsFunc(signalled, listedProcess.Alive) {
		c.Proc.Sleep(time.Second)
	}
	return status
}
