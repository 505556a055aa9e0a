package program

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"mvdan.cc/sh/v3/expand"

	"ksim/sim/hardware"
)

// HomeDir is the current user's home directory, the same on every machine.
const HomeDir = "/root"

// Environment is the state that a shell keeps between commands, such as its variables and working directory.
type Environment struct {
	Host            Host // the cluster that the machine belongs to; may be nil
	Machine         *hardware.Machine
	Vars            map[string]expand.Variable
	Dir             string // the working directory, as an absolute path
	LastExitStatus  int    // $?, the exit status of the last command
	NestingDepth    int    // the current nesting depth of commands
	Budget          *WorkBudget
	UsesBusyBox     bool // the programs are BusyBox applets, as in the busybox and Alpine images, instead of GNU's
	IsPeriodicCheck bool // the programs run as part of a periodic check; see hardware.Machine.StartPeriodicCheckProcess
	User            User
	// Grant holds what the shell may do to the simulation itself, such as injecting faults. If it is nil, the shell may do none of
	// that.
	Grant  *Grant
	Origin ScriptOrigin
	// StopsAtFailure makes the shells that start in this environment stop at the first command that fails.
	StopsAtFailure bool
	// IsUnattended is set for a container's main command, hooks and probes, whose commands the trace must not attribute to a user.
	IsUnattended bool
	// ExportsAssignments makes every assignment export its variable, as after set -a.
	ExportsAssignments bool
	// MainProcess is the process that the next shell started in this environment takes over, so that the shell's traps
	// receive that process's signals. If it is nil, the shell runs as a child.
	MainProcess *hardware.Process
	// PodIP is the IP address of the pod whose network the programs use, or "" for the machine's network.
	PodIP string
	// ContainerToHostPath maps a path inside a container to a path on the machine's disk. It is nil outside containers.
	ContainerToHostPath func(path string) string
	// CheckContainerWrite implements CheckWrite for a clean, absolute path inside a container. It is nil outside containers.
	CheckContainerWrite func(path string) error
	// ContainerHasCapability implements HasCapability. It is nil outside containers.
	ContainerHasCapability func(name string) bool
}

// User is the user that programs run as. It does not restrict their access to files. The zero value is root.
type User struct {
	UID, GID int64
	Groups   []int64 // supplementary group IDs
}

// Host gives a machine's shells access to services outside the machine's file system.
type Host interface {
	// IsExecutableInUse reports whether a file cannot be written because a running service is executing it.
	IsExecutableInUse(m *hardware.Machine, path string) bool
	// SetClock shifts a machine's wall clock by the given duration.
	SetClock(m *hardware.Machine, by time.Duration) error
	// Supervisor returns the supervisor of the cluster's shells. It is never nil.
	Supervisor() *Supervisor
	// ShellPolicy returns the policy of the shells on machine m.
	ShellPolicy(m *hardware.Machine) Policy
	// CommandNotFound returns advice for an unknown command, or the zero Advice if there is none.
	CommandNotFound(m *hardware.Machine, args []string) Advice
}

// PrintError writes a program's error message and a newline, using BusyBox wording if the environment calls for it. An argument
// that is or wraps a sim.Refusal is reported; see ReportIfRefusal.
func (e *Environment) PrintError(to io.Writer, format string, args ...any) {
	message := fmt.Sprintf(format, args...)
	for _, arg := range args {
		if err, ok := arg.(error); ok {
			e.ReportIfRefusal(err, message)
		}
	}
	fmt.Fprintln(to, e.rewordForBusyBox(message))
}

// NewEnvironment returns the environment of a fresh login on machine m.
func NewEnvironment(host Host, m *hardware.Machine) *Environment {
	e := &Environment{Host: host, Machine: m, Vars: map[string]expand.Variable{}, Dir: HomeDir, Budget: &WorkBudget{}}
	e.ExportVar("HOME", HomeDir)
	e.ExportVar("PATH", DefaultPath)
	e.ExportVar("PWD", HomeDir)
	e.ExportVar("HOSTNAME", m.Name)
	e.ExportVar("USER", "root")
	return e
}

// NewLogin returns the environment of a fresh login on machine m, as ssh or su opens it from this environment. The login inherits
// Grant, Origin and StopsAtFailure, but no variables.
func (e *Environment) NewLogin(m *hardware.Machine) *Environment {
	login := NewEnvironment(e.Host, m)
	login.Grant = e.Grant
	login.Origin = e.Origin
	login.StopsAtFailure = e.StopsAtFailure
	return login
}

// ExportVar assigns a value to a variable and exports it.
func (e *Environment) ExportVar(name, value string) {
	e.Vars[name] = expand.Variable{Set: true, Exported: true, Kind: expand.String, Str: value}
}

// AssignVar assigns a value to a variable without changing whether it is exported, unless ExportsAssignments is set.
func (e *Environment) AssignVar(name, value string) {
	e.Vars[name] = expand.Variable{Set: true, Exported: e.Vars[name].Exported || e.ExportsAssignments, Kind: expand.String, Str: value}
}

// Clone returns a copy of the environment with its own variables, as for a subshell.
func (e *Environment) Clone() *Environment {
	inner := *e
	inner.Vars = maps.Clone(e.Vars)
	return &inner
}

// CloneExported returns a copy of the environment with only the variables that a newly started shell inherits.
func (e *Environment) CloneExported() *Environment {
	inner := *e
	inner.Vars = map[string]expand.Variable{}
	inner.ExportsAssignments = false
	for name, v := range e.Vars { // any order: the result is a map
		if v.Exported && hasValueForPrograms(v) && name != "IFS" {
			inner.ExportVar(name, v.Str)
		}
	}
	inner.AssignVar("PWD", e.Dir)
	return &inner
}

// standardDirs are the directories that exist on every machine, even when empty (see hier(7)).
var standardDirs = [...]string{"/", "/bin", "/etc", "/home", "/mnt", "/opt", HomeDir, "/srv", "/tmp", "/usr", "/usr/bin",
	"/usr/local", "/usr/local/bin", "/var", "/var/lib", "/var/log", "/var/tmp"}

// IsDir reports whether an absolute path is a directory of the machine.
func (e *Environment) IsDir(path string) bool {
	return slices.ContainsFunc(standardDirs[:], func(dir string) bool { return e.toHostPath(dir) == path }) ||
		e.Machine.Disk().IsDir(path)
}

// IsMachineDir is like Environment.IsDir, outside of any container.
func IsMachineDir(m *hardware.Machine, path string) bool {
	return slices.Contains(standardDirs[:], path) || m.Disk().IsDir(path)
}

func (e *Environment) toHostPath(path string) string {
	if e.ContainerToHostPath == nil {
		return path
	}
	return e.ContainerToHostPath(path)
}

// HasCapability reports whether the programs have a Linux capability, such as SYS_TIME. Outside containers they run as root, with all.
func (e *Environment) HasCapability(name string) bool {
	return e.ContainerHasCapability == nil || e.ContainerHasCapability(name)
}

// ErrReadOnly is EROFS, with the text that the C library gives it.
var ErrReadOnly = errors.New("Read-only file system")

// ErrEmptyName is ENOENT for an empty file name, with the text that the C library gives it.
var ErrEmptyName = errors.New("No such file or directory")

// ErrNotDir is ENOTDIR, with the text that the C library gives it.
var ErrNotDir = errors.New("Not a directory")

// CheckWrite must be called before a program creates or changes the named file. It follows symbolic links. It returns ErrReadOnly if the
// file is on a read-only file system, which only containers have, ErrNotDir if name uses a file as a directory, and ErrEmptyName if name
// is "".
func (e *Environment) CheckWrite(name string) error {
	for range hardware.MaxSymlinkHops {
		target, isLink := e.Machine.Disk().Readlink(e.PathOnMachine(name))
		if !isLink {
			break
		}
		if !strings.HasPrefix(target, "/") {
			target = e.Abs(name) + "/../" + target
		}
		name = target
	}
	return e.CheckUnlink(name)
}

// CheckUnlink is like CheckWrite for a program that removes or replaces the named file. It does not follow symbolic links.
func (e *Environment) CheckUnlink(name string) error {
	if name == "" {
		return ErrEmptyName
	}
	if e.usesFileAsDir(name) {
		return ErrNotDir
	}
	if e.CheckContainerWrite == nil {
		return nil
	}
	return e.CheckContainerWrite(e.Abs(name))
}

// usesFileAsDir reports whether a part of name that is followed by a slash is a file.
func (e *Environment) usesFileAsDir(name string) bool {
	dir := e.Abs(name)
	if !strings.HasSuffix(name, "/") {
		dir = path.Dir(dir)
	}
	for ; dir != "/"; dir = path.Dir(dir) {
		if disk := e.Machine.Disk(); disk.IsFile(disk.Resolve(e.toHostPath(dir))) {
			return true
		}
	}
	return false
}

// NewSymlink returns the content of a symbolic link to target that will have the given name.
func (e *Environment) NewSymlink(name, target string) hardware.Symlink {
	link := hardware.Symlink{Target: target}
	if e.ContainerToHostPath == nil {
		return link
	}
	if path.IsAbs(target) {
		link.HostTarget = e.PathOnMachine(target)
	} else if full := e.PathOnMachine(name + "/../" + target); full != path.Join(e.PathOnMachine(name), "..", target) {
		link.HostTarget = full // the target is on another mount
	}
	return link
}

// IsExecutableInUse reports whether a file cannot be written because a running service is executing it.
func (e *Environment) IsExecutableInUse(path string) bool {
	return e.Host != nil && e.Host.IsExecutableInUse(e.Machine, path)
}

// VarValue returns a variable's value, "" if it is not set.
func (e *Environment) VarValue(name string) string { return e.Vars[name].Str }

// Getenv returns the value of an exported variable, as a program started in this environment would see it.
func (e *Environment) Getenv(name string) (value string, set bool) {
	v := e.Vars[name]
	if !v.Exported {
		return "", false
	}
	return v.Str, hasValueForPrograms(v)
}

// PathOnMachine resolves a file name to an absolute path on the machine's disk.
func (e *Environment) PathOnMachine(name string) string { return e.toHostPath(e.Abs(name)) }

// Abs resolves a file name to an absolute path as programs see it, which in a container differs from the path on the
// machine's disk. An empty name, as from an unset variable, is not the working directory: it gets a path that does not exist.
func (e *Environment) Abs(name string) string {
	if name == "" {
		return hardware.ImpossiblePath
	}
	if name == "~" || strings.HasPrefix(name, "~/") {
		name = HomeDir + name[1:]
	}
	if !strings.HasPrefix(name, "/") {
		name = e.Dir + "/" + name
	}
	var parts []string
	for part := range strings.SplitSeq(name, "/") {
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

// hasValueForPrograms reports whether a variable has a value that can be passed to other programs. An array has none. A local variable
// that is not yet set holds in Str the value of the exported variable that it shadows, because programs still get that one.
func hasValueForPrograms(v expand.Variable) bool {
	return (v.Set || v.Str != "") && v.Kind != expand.Indexed && v.Kind != expand.Associative
}

// ExportedNames returns the names of the exported variables, sorted.
func (e *Environment) ExportedNames() []string {
	names := make([]string, 0, len(e.Vars))
	for name, v := range e.Vars { // any order: the names are sorted below
		if v.Exported && hasValueForPrograms(v) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
