package program

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/pattern"

	"ksim/sim/hardware"
)

// Script is the content and mode of a shell script file.
type Script struct {
	Text       hardware.FileBytes
	Executable bool // the file has execute permission
}

// Binary is file content that represents a compiled program, such as kubelet or etcd.
type Binary interface {
	Program() string // returns the program's name
	Version() string // returns the output of --version
}

// LocalBinDir is the directory for manually installed binaries. The shell searches it before the directories used by
// packages.
const LocalBinDir = "/usr/local/bin/"

// binDirs are the standard directories for executables.
var binDirs = [...]string{"/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin"}

// NameFromBinPath returns the base name of file if it is in a standard executable directory such as /usr/bin, and ""
// otherwise.
func NameFromBinPath(file string) string {
	if dir, name := path.Split(file); slices.Contains(binDirs[:], strings.TrimSuffix(dir, "/")) {
		return name
	}
	return ""
}

// DefaultPath is the PATH of root's login on Ubuntu, and of most container images.
const DefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// HoldsBuiltinPrograms reports whether dir is where ksim's own programs appear to be, although they are not files on the disk.
func HoldsBuiltinPrograms(dir string) bool {
	return slices.Contains([]string{"/usr/bin", "/bin"}, path.Clean(dir))
}

// LookPath searches the directories of PATH for a command, and returns the name of the file that a shell runs for it. builtin is
// ksim's own program of that name, or nil. A pinned script comes before all other files, so that it cannot be hidden by one.
func (e *Environment) LookPath(name string, builtin *Program) (file string, found bool) {
	if strings.Contains(name, "/") {
		return name, builtin != nil || e.Machine.Disk().IsExecutable(e.PathOnMachine(name))
	}
	dirs := strings.Split(cmp.Or(e.VarValue("PATH"), DefaultPath), ":")
	if pinned := e.Policy().PinnedScript; pinned != nil {
		for _, dir := range dirs {
			file = cmp.Or(dir, ".") + "/" + name
			if script, isPinned := pinned(e.PathOnMachine(file)); isPinned && script.Executable {
				return file, true
			}
		}
	}
	inContainer := e.ContainerToHostPath != nil
	needsNoFile := builtin != nil && (inContainer || !builtin.NeedsFile)
	for _, dir := range dirs {
		file = cmp.Or(dir, ".") + "/" + name
		if e.Machine.Disk().IsExecutable(e.PathOnMachine(file)) || needsNoFile && HoldsBuiltinPrograms(dir) {
			return file, true
		}
	}
	return "/usr/bin/" + name, needsNoFile && inContainer // ksim does not know where an image keeps its programs
}

// MatchGlob reports whether name matches a pattern with the wildcards of fnmatch(3), none of which matches a slash. A malformed pattern
// is matched literally.
func MatchGlob(glob, name string) bool {
	return matchGlob(glob, name, pattern.Filenames|pattern.NoGlobStar|pattern.GlobLeadingDot)
}

// MatchGlobAcrossSlashes is like MatchGlob, but its wildcards also match slashes.
func MatchGlobAcrossSlashes(glob, name string) bool { return matchGlob(glob, name, 0) }

func matchGlob(glob, name string, mode pattern.Mode) bool {
	expr, err := pattern.Regexp(glob, mode|pattern.EntireString)
	if err != nil {
		return glob == name
	}
	matches, err := regexp.MatchString(expr, name)
	return matches || err != nil && glob == name
}

// IsPartOfShell reports whether a program of ksim stands for a builtin of the shell that has no file in /usr/bin.
func IsPartOfShell(name string) bool {
	return slices.Contains([]string{"cd", "exit", "export", "help", "fault", "wait"}, name)
}
