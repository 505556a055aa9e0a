package program

import (
	"strings"

	"ksim/sim"
)

// OpenDevice opens /dev/zero, /dev/random or /dev/urandom, and returns nil for any other path. Bytes read from the device
// count against the output budget.
func (e *Environment) OpenDevice(path string, proc *sim.Proc) *Pipe {
	const piece = 4096
	nextChunk := func() []byte { return make([]byte, piece) } // the default generator yields zero bytes
	switch path {
	case "/dev/zero":
	case "/dev/urandom", "/dev/random":
		random := proc.Kernel().Rand("shell")
		zeros := nextChunk
		nextChunk = func() []byte {
			b := zeros()
			for i := range b {
				b[i] = byte(random.IntN(256))
			}
			return b
		}
	default:
		return nil
	}
	return DevicePipe(func() string {
		if !e.Budget.Spend(proc, WorkBytesWritten, piece) {
			return ""
		}
		return string(nextChunk())
	})
}

// Open returns a pipe that reads the named file. On failure it prints the program's error message and returns false.
func (c *Call) Open(name string) (*Pipe, bool) {
	if device := c.Env.OpenDevice(c.Env.PathOnMachine(name), c.Proc); device != nil {
		return device, true
	}
	text, ok := c.ReadFile(name)
	return NewPipeFromText(text), ok
}

// ReadFile returns the content of the named file. On failure it prints the program's error message and returns false.
func (c *Call) ReadFile(name string) (text string, ok bool) {
	path := c.Env.PathOnMachine(name)
	data, err := c.Env.Machine.Disk().ReadFile(path)
	switch device := c.Env.OpenDevice(path, c.Proc); {
	case device != nil:
		return device.ReadAll(c.Proc), true
	case err == nil:
		return string(data), true
	case path == "/dev/stdin":
		return c.Stdin.ReadAll(c.Proc), true
	case path == "/dev/null":
		return "", true
	case c.Env.IsDir(path):
		c.Failf(1, "%s: %s: Is a directory", c.Args[0], name)
	default:
		c.Failf(1, "%s: %s: No such file or directory", c.Args[0], name)
	}
	return "", false
}

// ReadInputs returns the concatenated content of the named files. "-" or an empty list means standard input. ok is
// false if any file cannot be read.
func (c *Call) ReadInputs(files []string) (text string, ok bool) {
	defer c.ChargeBudget(WorkSteps, 0) // terminate the reader too if producing its input exceeded the budget
	if len(files) == 0 {
		return c.Stdin.ReadAll(c.Proc), true
	}
	var all strings.Builder
	ok = true
	for _, name := range files {
		if name == "-" {
			all.WriteString(c.Stdin.ReadAll(c.Proc))
			continue
		}
		text, found := c.ReadFile(name)
		ok = ok && found
		all.WriteString(text)
	}
	return all.String(), ok
}

// SplitLines splits text into lines, without their newlines.
func SplitLines(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(text, "\n"), "\n")
}
