package program

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/expand"

	"ksim/sim/hardware"
)

// Home is the current user's home directory, the same on every machine.
const Home = "/root"

// Environment is what a shell on a machine keeps from one command to the next: variables and the directory.
type Environment struct {
	Host    Host // nil: in a container
	Machine *hardware.Machine
	Vars    map[string]expand.Variable
	Dir     string // the current directory, absolute
	Status  int    // $?, the exit status of the last command
	Depth   int    // how many commands run inside one another here
	Budget  *Budget
	BusyBox bool // the programs are those of BusyBox, as in its image and Alpine's, else GNU's
	Routine bool // the programs belong to a periodic check: see hardware.Machine.StartRoutine
	User    User
	// MainProcess is the process that the next shell started in this environment becomes, so that its traps get the
	// signals of that process. If it is nil, that shell is a child.
	MainProcess *hardware.Process
	// Address is that of the pod whose network programs use; "": they use the machine's.
	Address string
	// HostPath says where a path lies on the machine's disk, for who is in a container; nil: there.
	HostPath func(path string) string
}

// User is whom programs run as. Nothing but id and whoami depends on it; the zero User is root.
type User struct {
	UID, GID int64
	Groups   []int64 // besides GID
}

// Host is what surrounds the shells of a machine.
type Host interface {
	// Busy reports whether a file cannot be written because a service runs from it.
	Busy(m *hardware.Machine, path string) bool
	// SetClock makes the clock of a machine jump.
	SetClock(m *hardware.Machine, by time.Duration) error
	// Started is told of each background job.
	Started(job *hardware.Process)
	// Examines reports whether the shells examine somebody's work. They run ksim's own programs, whatever files have
	// their names.
	Examines() bool
	// Script returns the text that a shell is to run for a file; ok is false if that is what is there.
	Script(m *hardware.Machine, path string) (script Script, ok bool)
	// CommandNotFound returns advice on a command that does not exist, if there is any.
	CommandNotFound(m *hardware.Machine, args []string) Advice
}

// Complain writes a message of a program and a newline, as the programs of this environment word it.
func (e *Environment) Complain(to io.Writer, format string, args ...any) {
	fmt.Fprintln(to, e.said(fmt.Sprintf(format, args...)))
}

// NewEnvironment returns that of a fresh login on a machine.
func NewEnvironment(host Host, m *hardware.Machine) *Environment {
	e := &Environment{Host: host, Machine: m, Vars: map[string]expand.Variable{}, Dir: Home, Budget: &Budget{}}
	e.Set("HOME", Home)
	e.Set("PWD", Home)
	e.Set("HOSTNAME", m.Name)
	e.Set("USER", "root")
	return e
}

// Set gives an exported variable a value.
func (e *Environment) Set(name, value string) {
	e.Vars[name] = expand.Variable{Set: true, Exported: true, Kind: expand.String, Str: value}
}

// Assign gives a variable a value and leaves it exported or not.
func (e *Environment) Assign(name, value string) {
	e.Vars[name] = expand.Variable{Set: true, Exported: e.Vars[name].Exported, Kind: expand.String, Str: value}
}

// Clone returns a copy, as a subshell has it.
func (e *Environment) Clone() *Environment {
	inner := *e
	inner.Vars = maps.Clone(e.Vars)
	return &inner
}

// standardDirs are on every machine, with or without files in them (hier(7)).
var standardDirs = [...]string{"/", "/bin", "/etc", "/home", "/mnt", "/opt", Home, "/srv", "/tmp", "/usr", "/usr/bin",
	"/usr/local", "/usr/local/bin", "/var", "/var/lib", "/var/log", "/var/tmp"}

// IsDir reports whether an absolute path is a directory of the machine.
func (e *Environment) IsDir(path string) bool {
	return slices.ContainsFunc(standardDirs[:], func(dir string) bool { return e.onHost(dir) == path }) ||
		e.Machine.Disk().IsDir(path)
}

func (e *Environment) onHost(path string) string {
	if e.HostPath == nil {
		return path
	}
	return e.HostPath(path)
}

// Busy reports whether a file cannot be written because a service runs from it.
func (e *Environment) Busy(path string) bool {
	return e.Host != nil && e.Host.Busy(e.Machine, path)
}

// Examines reports whether a shell belongs to an examination.
func (e *Environment) Examines() bool { return e.Host != nil && e.Host.Examines() }

// Script returns the text that a shell is to run for a file; ok is false if that is what is there.
func (e *Environment) Script(path string) (script Script, ok bool) {
	if e.Host == nil {
		return script, false
	}
	return e.Host.Script(e.Machine, path)
}

// Lookup returns a variable's value, "" if it is not set.
func (e *Environment) Lookup(name string) string { return e.Vars[name].Str }

// Getenv returns what a program that is started here finds in its environment: only what is exported.
func (e *Environment) Getenv(name string) (value string, set bool) {
	v := e.Vars[name]
	if !v.Exported {
		return "", false
	}
	return v.Str, v.Set
}

// Path makes a file name absolute, as the machine's disk has it.
func (e *Environment) Path(name string) string { return e.onHost(e.Abs(name)) }

// Abs makes a file name absolute, as programs here see it.
func (e *Environment) Abs(name string) string {
	if name == "~" || strings.HasPrefix(name, "~/") {
		name = Home + name[1:]
	}
	if !strings.HasPrefix(name, "/") {
		name = e.Dir + "/" + name
	}
	var parts []string
	for _, part := range strings.Split(name, "/") {
		switch part {
		case "", ".":
		case "..":
			if len(parts) > 0 {
				parts = parts[:len(parts)-1]
			}
		default:
			parts = append(parts, part)
		}
	}
	return "/" + strings.Join(parts, "/")
}

// Names returns the names of the exported variables, sorted.
func (e *Environment) Names() []string {
	names := make([]string, 0, len(e.Vars))
	for name, v := range e.Vars { // any order: sorted below
		if v.Exported && v.Set {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
