// Package rlimit re-executes ksim as a child process with memory and CPU time limits. Untrusted input is parsed and
// simulated in the child, so a malicious file can only fail its own run and cannot exhaust the host.
//
// The caller decides which commands and files need limits, and how to report a terminated child.
//
// On Linux, the kernel terminates a child that exceeds its limits, whatever the child is doing (setrlimit(2)). On other
// systems the child monitors itself, and the CPU time limit is applied to wall-clock time. Self-monitoring can react
// too late: on a busy machine, a child with a 1 GiB limit once grew to 1.9 GB.
//
// Start reading at Start.
package rlimit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Limits are the resource limits of a child process.
type Limits struct {
	Memory  int64         // memory limit in bytes
	CPUTime time.Duration // CPU time limit; 0 means unlimited
}

// limitsEnvVar is the environment variable that passes the limits to the child. Setting it to "off" disables child
// processes.
const limitsEnvVar = "KSIM_FENCE"

// stderrFD is the file descriptor on which a child inherits the parent's standard error. The child's descriptor 2 is
// captured instead, because the Go runtime's crash output is not meant for users.
const stderrFD = 3

// IsReservedPath reports whether a path names the file descriptor that InheritStdio replaces, so that a child cannot read the user's file.
func IsReservedPath(path string) bool {
	return path == fmt.Sprint("/dev/fd/", stderrFD) || path == fmt.Sprint("/proc/self/fd/", stderrFD)
}

// Exit statuses of a child that detects by itself that it has exceeded a limit. The values are arbitrary; ksim does not
// use them for anything else.
const (
	exitCodeTimeLimit   = 98
	exitCodeMemoryLimit = 99
)

// exitCodeGoCrash is the exit status of a Go program after a panic or a fatal error.
const exitCodeGoCrash = 2

// maxCoresWithCPULimit is how many cores a child with a CPU time limit may use. The garbage collector starts a thread on each core, and
// each costs memory and CPU time, so a student's grade could otherwise depend on the size of the machine.
const maxCoresWithCPULimit = 2

// Child is a copy of this program that runs under resource limits.
type Child struct {
	*exec.Cmd
	limits        Limits
	runtimeOutput runtimeOutput
}

// ShouldRunInProcess reports whether this process already runs under limits, or the user has disabled child processes.
func ShouldRunInProcess() bool { return os.Getenv(limitsEnvVar) != "" }

// IsChild reports whether Start has started this process.
func IsChild() bool {
	_, limited := childLimits()
	return limited
}

// childLimits returns the limits that Start has passed to this process, if any.
func childLimits() (limits Limits, limited bool) {
	_, err := fmt.Sscan(strings.TrimSuffix(os.Getenv(limitsEnvVar), "+"), &limits.Memory, (*int64)(&limits.CPUTime))
	return limits, err == nil
}

// InitChild restores the child's standard error and applies its resource limits. A child must call it before doing
// anything else.
func InitChild() {
	if strings.HasSuffix(os.Getenv(limitsEnvVar), "+") {
		os.Stderr = os.NewFile(stderrFD, os.Stderr.Name())
	}
	if limits, limited := childLimits(); limited {
		applyLimits(limits)
	}
}

// InheritStdio connects a child to the standard streams of this process.
func InheritStdio(c *exec.Cmd) {
	c.Stdin, c.Stdout = os.Stdin, os.Stdout
	if runtime.GOOS == "windows" { // Windows cannot pass extra file descriptors to a child
		c.Stderr = os.Stderr
		return
	}
	c.ExtraFiles = []*os.File{os.Stderr}
	c.Env[len(c.Env)-1] += "+"
}

// Start re-executes this program with the given arguments and limits. If prepare is not nil, it is called before the
// start and may set the command's streams.
//
// A child with a CPU time limit uses at most two cores. On Linux, Start also lowers this process's own soft stack limit to
// 8 MiB, so that the child inherits it.
func Start(args []string, limits Limits, prepare func(*exec.Cmd)) (*Child, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &Child{Cmd: exec.Command(program), limits: limits}
	c.Args = append([]string{"ksim"}, args...)
	c.Env = os.Environ()
	if limits.CPUTime > 0 {
		c.Env = append(c.Env, fmt.Sprint("GOMAXPROCS=", min(runtime.GOMAXPROCS(0), maxCoresWithCPULimit)))
	}
	c.Env = append(c.Env, fmt.Sprintf("%s=%d %d", limitsEnvVar, limits.Memory, limits.CPUTime))
	c.runtimeOutput.diagnostics = os.Stderr
	c.Stderr = &c.runtimeOutput
	if prepare != nil {
		prepare(c.Cmd)
	}
	killOnParentExit(c.Cmd)
	capThreadStacks()
	return c, c.Cmd.Start()
}

// ErrKilled means that a child received SIGKILL, usually from the system's OOM killer.
var ErrKilled = errors.New("killed from outside")

// outOfMemoryPattern matches the Go runtime's crash messages for a failed memory allocation.
var outOfMemoryPattern = regexp.MustCompile("out of memory|cannot allocate memory|pthread_create failed")

// Wait waits for the child to exit. It returns a *LimitError if the child exceeded a limit, and another error if it
// crashed. If the result is nil, the caller must check ExitStatus.
func (c *Child) Wait() error {
	_ = c.Cmd.Wait() // ProcessState carries the same information as this error
	output, status := c.runtimeOutput.crashReport(), c.ExitStatus()
	killed := status == 128+int(syscall.SIGKILL)
	// The reported usage is slightly less than the CPU time that the kernel checks against the limit.
	used := c.ProcessState.UserTime() + c.ProcessState.SystemTime()
	cpuLimit := stricterLimit(c.limits.CPUTime, inheritedLimits.CPUTime)
	switch {
	case status == exitCodeMemoryLimit, outOfMemoryPattern.MatchString(output):
		if inheritedLimits.Memory > 0 && inheritedLimits.Memory < c.limits.Memory {
			return &LimitError{"more memory than ulimit allows"}
		}
		return &LimitError{fmt.Sprintf("more than %d MiB of memory", c.limits.Memory>>20)}
	case status == exitCodeTimeLimit, killed && cpuLimit > 0 && used > cpuLimit-time.Second:
		return &LimitError{"more than " + cpuLimit.String() + " of CPU time"}
	case strings.Contains(output, "stack overflow"):
		return &LimitError{"a deeper stack than there is"}
	case output != "" && status < exitCodeGoCrash: // The child has finished, so this only looks like the start of a crash report.
		fmt.Fprint(os.Stderr, output)
	case output != "":
		return errors.New(output)
	case killed:
		return ErrKilled
	}
	return nil
}

// ExitStatus returns the exit status of a terminated child. As in a shell, death by a signal is reported as 128 plus the
// signal number.
func (c *Child) ExitStatus() int {
	if status, known := c.ProcessState.Sys().(syscall.WaitStatus); known && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return c.ProcessState.ExitCode()
}

// LimitError reports the limit that a child exceeded, for example "more than 1024 MiB of memory".
type LimitError struct{ ExceededLimit string }

func (e *LimitError) Error() string { return "it needs " + e.ExceededLimit }
