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
	preserve := f.BoolP("preserve", "p", false, "")
	// accepted but ignored: these flags do not affect the copied content
	for _, letter := range []string{"q", "C", "B", "3", "O"} {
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
	sources, destination := f.Args()[:f.NArg()-1], f.Arg(f.NArg()-1)
	to, target, status := resolveSCPPath(c, destination, *settings)
	if status != 0 {
		return status
	}
	for _, arg := range sources {
		from, file, failed := resolveSCPPath(c, arg, *settings)
		if failed != 0 {
			return failed
		}
		files := []string{file}
		if isRemotePath(arg) {
			files = expandRemoteGlob(from, file)
		}
		if (len(sources) > 1 || len(files) > 1) && !to.IsDir(target) {
			// Since it uses SFTP, scp creates a missing directory for several files, but only on the remote side.
			if !isRemotePath(destination) || to.Machine.Disk().IsFile(target) || !to.IsDir(path.Dir(target)) {
				return c.Failf(1, "scp: %s: Not a directory", withoutMachine(destination))
			}
			to.Machine.Disk().MakeDir(target)
		}
		transfer := scpTransfer{programCall: c, from: from, to: to, preserve: *preserve}
		for _, file := range files {
			into := target
			if to.IsDir(target) && path.Base(withoutMachine(arg)) != "." { // DIR/. stands for the contents of the directory
				into = path.Join(target, path.Base(file))
			}
			switch isDir := from.IsDir(file); {
			case isDir && !*recursive:
				status = c.Failf(1, "scp: %s: not a regular file", file)
			case !isDir && strings.HasSuffix(destination, "/") && !to.IsDir(target):
				status = c.Failf(1, "scp: dest open \"%s/\": Failure", target)
			case isDir && from.Machine == to.Machine && strings.HasPrefix(into, strings.TrimSuffix(file, "/")+"/"):
				status = c.Failf(1, "scp: cannot copy a directory, %s, into itself", file)
			default:
				status = max(status, transfer.copy(file, into))
			}
		}
	}
	return status
}

// scpTransfer copies files from one machine to another.
type scpTransfer struct {
	*programCall
	from, to *program.Environment
	preserve bool // copies get the exact mode of their source, and files also its modification time
}

// copy copies a file or a directory tree, following symbolic links. Both paths are absolute. It returns an exit status.
func (t scpTransfer) copy(file, into string) int {
	source, disk := t.from.Machine.Disk(), t.to.Machine.Disk()
	content, err := source.Read(file)
	switch isDir := t.from.IsDir(file); {
	case err != nil && !isDir:
		return t.Failf(1, "scp: %s: No such file or directory", file)
	case !t.to.IsDir(path.Dir(into)):
		return t.Failf(1, "scp: dest open \"%s\": No such file or directory", into)
	case isDir:
		return t.copyDir(file, into)
	case t.to.IsDir(into):
		return t.Failf(1, "scp: dest open \"%s\": Failure", into)
	}
	if err := disk.WriteWithMode(into, content, source.Mode(file).WithUmask()); err != nil {
		return t.Failf(1, "scp: %s: %v", into, err)
	}
	if t.preserve {
		disk.SetMode(into, source.Mode(file))
		disk.SetModTime(into, source.ModTime(source.Resolve(file)))
	}
	return 0
}

func (t scpTransfer) copyDir(dir, into string) (status int) {
	source, disk := t.from.Machine.Disk(), t.to.Machine.Disk()
	if disk.IsFile(into) {
		return t.Failf(1, "scp: \"%s\" exists but is not a directory", into)
	}
	if !t.to.IsDir(into) {
		disk.MakeDir(into)
		disk.SetMode(into, source.Mode(dir).WithUmask())
	}
	if t.preserve {
		disk.SetMode(into, source.Mode(dir))
	}
	for _, entry := range source.DirEntries(dir) {
		status = max(status, t.copy(path.Join(dir, entry), path.Join(into, entry)))
	}
	return status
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
	machine, status := connectSSH(c, name, sshSettings)
	if status != 0 {
		return nil, "", status
	}
	remoteEnv := admin.NewEnvironment(admin.ClusterOf(c.Env), machine.Name)
	return remoteEnv, remoteEnv.PathOnMachine(cmp.Or(file, ".")), 0
}
