package program

import (
	"path"
	"slices"
	"strings"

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
