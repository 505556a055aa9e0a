package shell

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"ksim/sim/shell/admin"
	"ksim/sim/userland/program"
)

// Models scp (openssh 9): copying files between machines. Leaves out: transfer time.

func scpCommand() *command {
	return &command{Name: "scp", Usage: "scp FILE... MACHINE:[PATH]", Help: "copy files to or from another machine",
		Run: runSCP}
}

func runSCP(c *programCall) int {
	f := pflag.NewFlagSet("scp", pflag.ContinueOnError)
	recursive := f.BoolP("recursive", "r", false, "")
	// accepted but ignored: these flags do not affect the copied content
	for _, letter := range []string{"p", "q", "C", "B", "3", "O"} {
		f.BoolP("flag-"+letter, letter, false, "")
	}
	f.StringP("identity", "i", "", "")
	port := f.StringP("port", "P", "22", "")
	settings := f.StringArrayP("option", "o", nil, "")
	if err := f.Parse(c.Args[1:]); err != nil || f.NArg() < 2 {
		return c.Failf(1, "usage: scp [-r] FILE... MACHINE:[PATH]")
	}
	if slices.Contains(f.Args(), "") {
		return c.Failf(1, "scp: cannot stat '': No such file or directory")
	}
	if *port != "22" {
		return c.Refusef(1, "scp: ports other than 22 are not modelled by ksim")
	}
	to, target, status := resolveSCPPath(c, f.Arg(f.NArg()-1), *settings)
	if status != 0 {
		return status
	}
	for _, arg := range f.Args()[:f.NArg()-1] {
		from, file, failed := resolveSCPPath(c, arg, *settings)
		if failed != 0 {
			return failed
		}
		files := []string{file}
		if isRemotePath(arg) {
			files = expandRemoteGlob(from, file)
		}
		for _, file := range files {
			into := target
			if to.IsDir(target) {
				into = path.Join(target, path.Base(file))
			}
			if from.IsDir(file) && !*recursive {
				status = c.Failf(1, "scp: %s: not a regular file", file)
				continue
			}
			if !copyToMachine(c, from, file, to, into) {
				status = 1
			}
		}
	}
	return status
}

// copyToMachine copies a file or directory tree to another machine. On failure it prints an error and returns false.
func copyToMachine(c *programCall, from *program.Environment, file string, to *program.Environment, into string) bool {
	source, disk := from.Machine.Disk(), to.Machine.Disk()
	content, err := source.Read(file)
	switch {
	case from.IsDir(file):
		err = disk.CopyDir(source, file, into)
	case err != nil:
		c.Failf(1, "scp: %s: No such file or directory", file)
		return false
	case !to.IsDir(path.Dir(into)):
		c.Failf(1, "scp: dest open \"%s\": No such file or directory", into)
		return false
	default:
		if err = disk.Write(into, content); err == nil {
			disk.SetExecutable(into, source.IsExecutable(file))
		}
	}
	if err != nil {
		c.Failf(1, "scp: %s: %v", into, err)
	}
	return err == nil
}

// resolveSCPPath parses [[USER@]MACHINE:]PATH and connects to the machine. It returns the machine's environment, the
// absolute path, and a nonzero exit status on failure.
func resolveSCPPath(c *programCall, arg string, sshSettings []string) (*program.Environment, string, int) {
	name, file, remote := strings.Cut(arg, ":")
	if !remote || strings.Contains(name, "/") {
		return c.Env, c.Env.PathOnMachine(arg), 0
	}
	if _, host, found := strings.Cut(name, "@"); found {
		name = host
	}
	if status := connectSSH(c, name, sshSettings); status != 0 {
		return nil, "", status
	}
	remoteEnv := admin.NewEnvironment(admin.ClusterOf(c.Env), name)
	return remoteEnv, remoteEnv.PathOnMachine(cmp.Or(file, ".")), 0
}
