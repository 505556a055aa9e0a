package containerd

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd/images"
	"ksim/sim/userland"
	"ksim/sim/userland/bash"
	"ksim/sim/userland/program"
)

// Models the files and programs in a container: those of its volumes, of the table of images and of its annotation. An
// unknown image has every program, and every file that its commands read, empty. Leaves out: what the programs of
// images do, except for the userland, the network tools and a few fixed answers.

// Known reports whether the table or an annotation says what the container has.
func (c *Container) Known() bool { return c.image.Entry != nil || c.Behaviour.Serves != nil }

// imageFiles returns the paths of the files that the container has without its volumes.
func (c *Container) imageFiles() (files []string) {
	if c.image.Entry == nil {
		files = []string{"/etc/os-release"}
	}
	for _, e := range c.image.Layers() {
		files = append(files, e.Files...)
	}
	if s := c.Behaviour.Serves; s != nil {
		files = append(files, s.Files...)
	}
	return files
}

// devices are the machine's own in every container.
var devices = []string{"/dev/null", "/dev/zero", "/dev/random", "/dev/urandom", "/dev/stdin", "/dev/stdout",
	"/dev/stderr"}

// hostPath returns where a file of the container lies on the machine's disk.
func (c *Container) hostPath(file string) string {
	if slices.Contains(devices, file) {
		return file
	}
	return cmp.Or(hardware.HostPath(rootDir+c.ID, c.Mounts, file), "/")
}

// onVolume reports whether a path of the container lies on a volume.
func (c *Container) onVolume(file string) bool {
	return !strings.HasPrefix(c.hostPath(file), rootDir+c.ID)
}

// touchesVolume reports whether a volume replaces a directory, or something in it.
func (c *Container) touchesVolume(dir string) bool {
	return slices.ContainsFunc(c.Mounts, func(m hardware.Mount) bool {
		return strings.HasPrefix(m.Path+"/", dir+"/") || strings.HasPrefix(dir, path.Clean(m.Path)+"/")
	})
}

// unpack writes the container's files to the machine's disk. Most containers never need that: it happens when a
// command runs in one, or when it serves files of a volume.
func (c *Container) unpack() {
	if c.unpacked {
		return
	}
	c.unpacked = true
	disk := c.runtime.machine.Disk()
	for _, dir := range append(strings.Fields("/bin /dev /etc /home /proc /root /sys /tmp /usr /var"), c.Dir) {
		disk.MakeDir(c.hostPath(dir))
	}
	for _, m := range c.Mounts {
		if !disk.Exists(m.Host) {
			disk.MakeDir(m.Host)
		}
		if at := rootDir + c.ID + path.Clean(m.Path); disk.IsDir(m.Host) { // so that ls shows the mount point
			disk.MakeDir(at)
		} else {
			_ = disk.WriteFile(at, nil) // on a full disk it is not listed
		}
	}
	for _, name := range c.imageFiles() {
		if !c.onVolume(name) {
			_ = disk.WriteFile(c.hostPath(name), []byte(c.fill(c.image.FileText(name), ""))) // lost on a full disk
		}
	}
	if c.Furnish != nil {
		c.Furnish(c.hostPath)
	}
	for _, checker := range c.checkers {
		checker.Resume()
	}
	c.checkers = nil
}

// lastWords is the message of a container that has ended: what it has left in a file, or the end of its log if it has
// failed and the pod asks for that (getTerminationMessage in pkg/kubelet/kuberuntime/kuberuntime_container.go, v1.36).
func (c *Container) lastWords() string {
	const mostBytes, mostLines = 4096, 80
	if !c.unpacked {
		return ""
	}
	text, _ := c.runtime.machine.Disk().ReadFile(c.hostPath(c.MessageFile)) // most containers write none
	if len(text) == 0 && c.ExitCode != 0 && c.MessageFromLog {
		for _, line := range c.Log[max(len(c.Log)-mostLines, 0):] {
			text = append(text, line.Text+"\n"...)
		}
	}
	return string(text[max(len(text)-mostBytes, 0):])
}

// Unpacked reports whether the container's files are on the disk, so that changes of its volumes can be seen.
func (c *Container) Unpacked() bool { return c.unpacked }

// readers are programs that fail if a file is missing that they are to read; the last operand of copiers is written.
var (
	readers = []string{"cat", "chmod", "chown", "head", "tail", "sed", "source", "."}
	copiers = []string{"cp", "mv", "ln", "install"}
)

// withImageFiles returns a program that finds what it reads in an image of which ksim does not know the files.
func (c *Container) withImageFiles(p *program.Program) *program.Program {
	copies := slices.Contains(copiers, p.Name)
	if !copies && !slices.Contains(readers, p.Name) || c.Known() {
		return p
	}
	found := *p
	found.Run = func(call *program.Call) int {
		operands := call.Args[1:]
		if copies {
			operands = operands[:max(len(operands)-1, 0)]
		}
		recursive := slices.ContainsFunc(operands, func(word string) bool {
			return strings.HasPrefix(word, "-") && strings.ContainsAny(word, "rRa")
		})
		for _, name := range operands {
			c.invent(name, copies && recursive)
		}
		return p.Run(call)
	}
	return &found
}

// transient are directories in which an image has nothing.
var transient = []string{"/tmp/", "/run/", "/var/run/", "/proc/", "/dev/"}

// invent makes a file of the image, or a directory, if there is none and the path is one that images fill.
func (c *Container) invent(name string, dir bool) {
	disk, at := c.runtime.machine.Disk(), c.hostPath(path.Clean(name))
	written := func(of string) bool { return strings.HasPrefix(name, of) }
	switch {
	case !strings.HasPrefix(name, "/"), slices.ContainsFunc(transient, written), disk.Exists(at), disk.IsDir(at):
	case c.onVolume(name): // a volume has what somebody has written
	case dir:
		disk.MakeDir(at)
	default:
		_ = disk.WriteFile(at, nil) // on a full disk it is missing
	}
}

// own are the programs that only containers have.
var own = []string{"chroot", "ps"}

// simulated reports whether ksim has a program that containers can run.
func (c *Container) simulated(name string) bool {
	name = path.Base(name)
	return userland.Find(c.runtime.kernel, name) != nil || slices.Contains(Network(), name) || slices.Contains(own, name)
}

// Plays reports whether ksim runs a command in the container: the container has the program, and ksim has it too.
func (c *Container) Plays(argv []string) bool {
	return c.simulated(argv[0]) && c.has(argv[0]) || c.isScript(argv[0])
}

// isScript reports whether a path leads to a script on a volume, or to one that a command has written.
func (c *Container) isScript(name string) bool {
	if !path.IsAbs(name) || !c.unpacked && !c.onVolume(name) {
		return false
	}
	c.unpack()
	text, _ := c.runtime.machine.Disk().ReadFile(c.hostPath(name)) // a missing file is no script
	first, _, _ := strings.Cut(string(text), "\n")
	return strings.HasPrefix(first, "#!") && slices.ContainsFunc(strings.Fields(first), isShell)
}

// has reports whether the container has a program, as far as that is known.
func (c *Container) has(name string) bool {
	utility := userland.Find(c.runtime.kernel, path.Base(name)) != nil || isShell(name) && c.image.Entry == nil
	switch described := c.Behaviour.Serves; {
	case !c.Known(), c.extended, described != nil && images.Lists(described.Programs, name):
		return true
	case !images.InBinDir(name) && (c.onVolume(path.Join("/", c.Dir, name)) || c.onVolume(name) ||
		c.runtime.machine.Disk().Exists(c.hostPath(name))):
		return true
	case c.image.Entry == nil: // the annotation does not have to name the command of the container, or the usual tools
		return utility || slices.Contains(Network(), path.Base(name)) || len(c.Argv) > 0 && c.Argv[0] == name
	}
	return c.image.Has(name, utility)
}

// NotFound returns what runc says of a program that the container does not have, nil if it has it.
func (c *Container) NotFound(name string) error {
	switch {
	case c.has(name):
		return nil
	case strings.Contains(name, "/"):
		return &notFound{name, "stat " + name + ": no such file or directory"}
	}
	return &notFound{name, "executable file not found in $PATH"}
}

type notFound struct{ name, why string }

func (e *notFound) Error() string { return `exec: "` + e.name + `": ` + e.why }

// builtin reports whether a shell has a command even if the image has no such program.
func builtin(name string) bool {
	return slices.Contains([]string{"echo", "printf", "cd", "pwd", "exit", "true", "false"}, name) ||
		slices.ContainsFunc(bash.Builtins(), func(p *program.Program) bool { return p.Name == name })
}

// find returns a program of the container, nil if it has none of that name. One that ksim does not have is replaced.
func (c *Container) find(name string, replacement func(*program.Call) int) *program.Program {
	if !c.has(name) && !builtin(name) {
		return nil
	}
	if c.isScript(name) {
		return &program.Program{Name: name, Run: func(call *program.Call) int {
			return call.Exec(call.Proc, call.Env, append([]string{"sh"}, call.Args...), call.Streams)
		}}
	}
	base := name
	if images.InBinDir(name) {
		base = path.Base(name)
	}
	switch tools := c.runtime.tools(); {
	case base == "ps":
		return &program.Program{Name: base, Run: c.ps}
	case base == "mount":
		return &program.Program{Name: base, Run: c.listMounts}
	case base == "chroot":
		return &program.Program{Name: base, Run: c.chroot}
	case isShell(base) && base != "bash":
		return userland.Find(c.runtime.kernel, "sh")
	case userland.Find(c.runtime.kernel, base) != nil:
		return c.withImageFiles(userland.Find(c.runtime.kernel, base))
	case tools.Find != nil && tools.Find(base) != nil:
		return tools.Find(base)
	}
	return &program.Program{Name: name, Run: replacement}
}

// Find returns a program for a command that runs beside the container's own, nil if it has none of that name.
func (c *Container) Find(name string) *program.Program { return c.find(name, c.client) }

// findOwn is Find for the container's own command.
func (c *Container) findOwn(name string) *program.Program {
	found := c.find(name, c.foreign)
	if name != "nc" || found == nil {
		return found
	}
	return &program.Program{Name: name, Run: func(call *program.Call) int {
		if listens(call.Args) {
			return c.serve(call)
		}
		return found.Run(call)
	}}
}

// listens reports whether nc is asked to listen.
func listens(argv []string) bool {
	return path.Base(argv[0]) == "nc" && slices.ContainsFunc(argv, func(word string) bool {
		return strings.HasPrefix(word, "-") && strings.Contains(word, "l")
	})
}

// client replaces a program that ksim does not have with one that asks the container's server, as pg_isready does. It
// succeeds unless the server does not answer.
func (c *Container) client(call *program.Call) int {
	name, last := path.Base(call.Args[0]), strings.ToLower(call.Args[len(call.Args)-1])
	if c.State == Running && !c.AnswersLiveness(call.Proc.Now()) {
		return 1
	}
	if text := images.Text("$ "+name+" "+last) + images.Text("$ "+name); text != "" {
		call.Printf("%s", c.fill(text, ""))
		return 0
	}
	if c.installs(call.Args) {
		return call.Failf(0, "(ksim does not run %s: the container has every program from now on)", name)
	}
	return call.Failf(0, "(ksim does not run %s: it prints nothing and succeeds)", name)
}

// installs reports whether a command installs packages; the container then has every program.
func (c *Container) installs(argv []string) bool {
	manager := slices.Contains([]string{"apt", "apt-get", "apk", "yum", "dnf", "microdnf"}, path.Base(argv[0]))
	installs := manager && (slices.Contains(argv, "install") || slices.Contains(argv, "add"))
	c.extended = c.extended || installs
	return installs
}

// foreign replaces a program of the container's own command that ksim does not have. In a container that has to end, it
// ends after a while. Otherwise it is a server, unless the table knows it as a tool.
func (c *Container) foreign(call *program.Call) int {
	if c.runtime.options.Unplayed != nil {
		c.runtime.options.Unplayed(c)
	}
	name := call.Args[0]
	switch {
	case c.Ends:
		c.installs(call.Args)
		call.Proc.Sleep(UnplayedFor)
		return 0
	case c.image.Entry != nil && c.image.Has(name, false) && !slices.ContainsFunc(c.image.Layers(),
		func(e *images.Entry) bool { return images.Lists(e.Servers, name) || images.Lists(e.Programs, "*") }):
		return c.client(call)
	}
	return c.serve(call)
}

// serve makes a command of the container's script its server, which runs until it is stopped.
func (c *Container) serve(call *program.Call) int {
	c.serving = true
	c.offered = c.offerOf(call.Args)
	c.last = lastAnswer{}
	c.runtime.notify(c.PodUID)
	_, _ = sim.NewFuture[bool]().Await(call.Proc, sim.Forever) // until it is ended
	return 0
}

// listMounts is mount without arguments.
func (c *Container) listMounts(call *program.Call) int {
	if len(call.Args) > 1 {
		return c.client(call)
	}
	call.Printf("overlay on / type overlay (rw,relatime)\n")
	for _, m := range c.Mounts {
		call.Printf("/dev/sda1 on %s type ext4 (rw,relatime)\n", path.Clean(m.Path))
	}
	return 0
}
