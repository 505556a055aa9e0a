// Package fence runs ksim a second time, as a child process that may use only so much memory and processor time. What
// strangers hand in is read and played there: whatever it does, it costs them their result, and nobody the computer.
//
// It leaves out which commands and files need that, and what is said of a child that was ended.
//
// What always holds on Linux: the kernel ends a child that exceeds its limits, whatever it is doing (setrlimit(2)). On
// other systems the child looks at itself, and the limit of processor time is one of real time. That can be too late:
// on a busy machine a child once grew to 1.9 GB where 1 GiB was the limit.
//
// Start reading at Start.
package fence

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

// Limits are what a child may use.
type Limits struct {
	Memory int64         // in bytes
	Time   time.Duration // of processors; 0: as much as it wants
}

// variable tells the child its limits. Whoever sets it to "off" wants no children.
const variable = "KSIM_FENCE"

// spoken is the file descriptor where a child finds standard error, if it shares it: what the runtime writes to its own
// is no message for people.
const spoken = 3

// The exit statuses of a child that has found itself to use too much. chosen: ksim has no other use for them.
const (
	exitTime   = 98
	exitMemory = 99
)

// Child is a process of this program within limits.
type Child struct {
	*exec.Cmd
	limits   Limits
	complain beginning // what the runtime says when the child crashes
}

// Inside reports whether this process is a child, or wants none.
func Inside() bool { return os.Getenv(variable) != "" }

// Enter is what a child does first: it finds its standard error, and takes its limits.
func Enter() {
	var limits Limits
	text, shares := strings.CutSuffix(os.Getenv(variable), "+")
	if shares {
		os.Stderr = os.NewFile(spoken, os.Stderr.Name())
	}
	if _, err := fmt.Sscan(text, &limits.Memory, (*int64)(&limits.Time)); err == nil {
		confine(limits)
	}
}

// Share gives a child the standard streams of this process.
func Share(c *exec.Cmd) {
	c.Stdin, c.Stdout = os.Stdin, os.Stdout
	if runtime.GOOS == "windows" { // it has no other descriptors for children
		c.Stderr = os.Stderr
		return
	}
	c.ExtraFiles = []*os.File{os.Stderr}
	c.Env[len(c.Env)-1] += "+"
}

// Start starts this program with other arguments, within limits. prepare may set the streams of the command before.
func Start(args []string, limits Limits, prepare func(*exec.Cmd)) (*Child, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	c := &Child{Cmd: exec.Command(program), limits: limits}
	c.Args = append([]string{"ksim"}, args...)
	c.Env = append(os.Environ(), fmt.Sprintf("%s=%d %d", variable, limits.Memory, limits.Time))
	c.Stderr = &c.complain
	if prepare != nil {
		prepare(c.Cmd)
	}
	bind(c.Cmd)
	return c, c.Cmd.Start()
}

// refused matches what the runtime says when the kernel gives it no more memory.
var refused = regexp.MustCompile("out of memory|cannot allocate memory|pthread_create failed")

// Wait waits until the child has ended. An OverError says that it has used too much, another error that it has crashed.
// Otherwise Status is the caller's to judge.
func (c *Child) Wait() error {
	_ = c.Cmd.Wait() // its state says the same
	said, status := string(c.complain), c.Status()
	killed := status == 128+int(syscall.SIGKILL)
	used := c.ProcessState.UserTime() + c.ProcessState.SystemTime() // the kernel counts a little more
	switch {
	case status == exitMemory, refused.MatchString(said):
		return &OverError{fmt.Sprintf("more than %d MiB of memory", c.limits.Memory>>20)}
	case status == exitTime, killed && c.limits.Time > 0 && used > c.limits.Time-time.Second:
		return &OverError{"more than " + c.limits.Time.String() + " of processor time"}
	case strings.Contains(said, "stack overflow"):
		return &OverError{"a deeper stack than there is"}
	case said != "":
		return errors.New(said)
	case killed: // mostly by a system that has no memory left
		return errors.New("killed from outside")
	}
	return nil
}

// Status returns the exit status of a child that has ended, as a shell has it: 128 and its number for a signal.
func (c *Child) Status() int {
	if status, known := c.ProcessState.Sys().(syscall.WaitStatus); known && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return c.ProcessState.ExitCode()
}

// OverError says what a child has used that was too much: more than 1024 MiB of memory.
type OverError struct{ What string }

func (e *OverError) Error() string { return "it needs " + e.What }

// beginning keeps the beginning of what is written, which names the cause of a crash.
type beginning []byte

func (t *beginning) Write(b []byte) (int, error) {
	const most = 16 << 10
	*t = append(*t, b[:min(len(b), most-min(len(*t), most))]...)
	return len(b), nil
}
