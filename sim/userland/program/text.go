package program

import (
	"strings"

	"ksim/sim/hardware"
)

// OpenExtents opens /dev/zero, /dev/random, /dev/urandom or a hardware.LargeFile, and returns nil for any other path.
func (e *Environment) OpenExtents(path string) *Pipe {
	disk := e.Machine.Disk()
	switch disk.Resolve(path) {
	case "/dev/zero":
		return e.NewPipeFromExtents(hardware.Zeros(EndlessLength))
	case "/dev/urandom", "/dev/random":
		return e.NewPipeFromExtents(hardware.Extent{Length: EndlessLength})
	}
	content, _ := disk.Read(path) // nil if there is no such file
	if large, ok := content.(*hardware.LargeFile); ok {
		return e.NewPipeFromExtents(large.Extents...)
	}
	return nil
}

// Open returns a pipe that reads the named file. On failure it prints the program's error message and returns false.
func (c *Call) Open(name string) (*Pipe, bool) {
	if pipe := c.Env.OpenExtents(c.Env.PathOnMachine(name)); pipe != nil {
		return pipe, true
	}
	text, ok := c.ReadFile(name)
	return NewPipeFromText(text), ok
}

// OpenInput is like Open, but "-" means standard input.
func (c *Call) OpenInput(name string) (*Pipe, bool) {
	if name == "-" || name == "/dev/stdin" {
		return c.Stdin, true
	}
	return c.Open(name)
}

// ReadFile returns the content of the named file. On failure it prints the program's error message and returns false.
func (c *Call) ReadFile(name string) (text string, ok bool) {
	path := c.Env.PathOnMachine(name)
	data, err := c.Env.Machine.Disk().ReadFile(path)
	switch device := c.Env.OpenExtents(path); {
	case device.isEndless():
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
func (c *Call) ReadInputs(files []string) (text string, ok bool) { return c.readInputs(files, false) }

// ReadLineInputs is like ReadInputs, but each file starts on a new line even if the file before it has no final newline.
func (c *Call) ReadLineInputs(files []string) (text string, ok bool) {
	return c.readInputs(files, true)
}

func (c *Call) readInputs(files []string, separateLines bool) (text string, ok bool) {
	defer c.ChargeBudget(WorkSteps, 0) // terminate the reader too if producing its input exceeded the budget
	if len(files) == 0 {
		return c.Stdin.ReadAll(c.Proc), true
	}
	var all strings.Builder
	ok = true
	for _, name := range files {
		text, found := "", true
		if name == "-" {
			text = c.Stdin.ReadAll(c.Proc)
		} else {
			text, found = c.ReadFile(name)
		}
		ok = ok && found
		if separateLines && text != "" && all.Len() > 0 && !strings.HasSuffix(all.String(), "\n") {
			all.WriteByte('\n')
		}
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
