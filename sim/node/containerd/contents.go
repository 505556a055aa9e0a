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

// Models the files and programs in a container: those from its volumes, the image table and its annotation. An unknown
// image is assumed to have every program, and an empty copy of every file that its commands read. Leaves out: the
// behavior of an image's programs, except for basic shell utilities, network tools and a few canned responses.

// ImageContentsKnown reports whether the image table or an annotation describes the container's contents.
func (c *Container) ImageContentsKnown() bool {
	return c.image.Profile != nil || c.Behavior.ExtraImageFeatures != nil
}

// imageFiles returns the paths of the container's files, excluding those on volumes.
func (c *Container) imageFiles() (files []string) {
	if c.image.Profile == nil {
		files = []string{"/etc/os-release"}
	}
	for _, e := range c.image.Layers() {
		files = append(files, e.Files...)
	}
	if s := c.Behavior.ExtraImageFeatures; s != nil {
		files = append(files, s.Files...)
	}
	return files
}

// sharedDeviceFiles lists the device files that every container shares with the host.
var sharedDeviceFiles = []string{"/dev/null", "/dev/zero", "/dev/random", "/dev/urandom", "/dev/stdin", "/dev/stdout",
	"/dev/stderr"}

// hostPath maps a path in the container to its location on the machine's disk.
func (c *Container) hostPath(file string) string {
	if slices.Contains(sharedDeviceFiles, file) {
		return file
	}
	return cmp.Or(hardware.HostPath(containerRootDir+c.ID, c.Mounts, file), "/")
}

// isPathOnVolume reports whether a path in the container is on a volume.
func (c *Container) isPathOnVolume(file string) bool {
	return !strings.HasPrefix(c.hostPath(file), containerRootDir+c.ID)
}

// overlapsVolumeMount reports whether a volume is mounted at, above or below a directory.
func (c *Container) overlapsVolumeMount(dir string) bool {
	return slices.ContainsFunc(c.Mounts, func(m hardware.Mount) bool {
		return strings.HasPrefix(m.Path+"/", dir+"/") || strings.HasPrefix(dir, path.Clean(m.Path)+"/")
	})
}

// unpackImageFiles writes the container's files to the machine's disk. Most containers never need them, so this is deferred until
// a command runs in the container or it serves files from a volume.
func (c *Container) unpackImageFiles() {
	if c.imageUnpacked {
		return
	}
	c.imageUnpacked = true
	disk := c.runtime.machine.Disk()
	for _, dir := range append(strings.Fields("/bin /dev /etc /home /proc /root /sys /tmp /usr /var"), c.WorkingDir) {
		disk.MakeDir(c.hostPath(dir))
	}
	for _, m := range c.Mounts {
		if !disk.Exists(m.HostPath) {
			disk.MakeDir(m.HostPath)
		}
		// create the mount point so that ls shows it
		at := containerRootDir + c.ID + path.Clean(m.Path)
		if disk.IsDir(m.HostPath) {
			disk.MakeDir(at)
		} else {
			_ = disk.WriteFile(at, nil) // on a full disk, the mount point is simply not listed
		}
	}
	for _, name := range c.imageFiles() {
		if !c.isPathOnVolume(name) {
			// on a full disk, the file is simply missing
			_ = disk.WriteFile(c.hostPath(name), []byte(c.expandPagePlaceholders(c.image.FileText(name), "")))
		}
	}
	if c.WriteKubeletFiles != nil {
		c.WriteKubeletFiles(c.hostPath)
	}
	if len(c.quiescedHealthCheckers) > 0 && !c.HasStableResponses() {
		c.resumeHealthCheckers()
	}
}

// terminationMessage returns the content of an exited container's termination message file. If that is empty, the
// container failed and the pod asks for it, the end of the log is used instead (getTerminationMessage in
// pkg/kubelet/kuberuntime/kuberuntime_container.go, v1.36).
func (c *Container) terminationMessage() string {
	const maxBytes, maxLines = 4096, 80
	if !c.imageUnpacked {
		return ""
	}
	// most containers do not write this file
	text, _ := c.runtime.machine.Disk().ReadFile(c.hostPath(c.TerminationMessagePath))
	if len(text) == 0 && c.ExitCode != 0 && c.TerminationMessageFromLog {
		for _, line := range c.Log[max(len(c.Log)-maxLines, 0):] {
			text = append(text, line.Text+"\n"...)
		}
	}
	return string(text[max(len(text)-maxBytes, 0):])
}

// ImageUnpacked reports whether the container's files are on disk, in which case updates to its volumes are observable.
func (c *Container) ImageUnpacked() bool { return c.imageUnpacked }

// fileReadingCommands are programs that fail if an operand does not exist. fileCopyingCommands do so too, except for
// their last operand, which is the destination.
var (
	fileReadingCommands = []string{"cat", "chmod", "chown", "head", "tail", "sed", "source", "."}
	fileCopyingCommands = []string{"cp", "mv", "ln", "install"}
)

// withOnDemandImageFiles wraps a program so that the files it reads are created on demand if the image's contents are unknown.
func (c *Container) withOnDemandImageFiles(p *program.Program) *program.Program {
	copies := slices.Contains(fileCopyingCommands, p.Name)
	if !copies && !slices.Contains(fileReadingCommands, p.Name) || c.ImageContentsKnown() {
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
			c.createPlaceholderFile(name, copies && recursive)
		}
		return p.Run(call)
	}
	return &found
}

// dirsWithoutImageFiles lists the directories in which images contain no files.
var dirsWithoutImageFiles = []string{"/tmp/", "/run/", "/var/run/", "/proc/", "/dev/"}

// createPlaceholderFile creates an empty file or directory at name, if nothing exists there and an image could plausibly
// contain that path.
func (c *Container) createPlaceholderFile(name string, dir bool) {
	disk := c.runtime.machine.Disk()
	at := c.hostPath(path.Clean(name))
	written := func(of string) bool { return strings.HasPrefix(name, of) }
	switch {
	case !strings.HasPrefix(name, "/"), slices.ContainsFunc(dirsWithoutImageFiles, written), disk.Exists(at), disk.IsDir(at):
	case c.isPathOnVolume(name): // a volume contains only what has been written to it
	case dir:
		disk.MakeDir(at)
	default:
		_ = disk.WriteFile(at, nil) // on a full disk, the file stays missing
	}
}

// containerOnlyPrograms lists the programs that are implemented specifically for containers.
var containerOnlyPrograms = []string{"chroot", "ps"}

// isProgramSimulated reports whether ksim implements the named program for containers.
func (c *Container) isProgramSimulated(name string) bool {
	name = path.Base(name)
	return userland.FindProgram(c.runtime.kernel, name) != nil || slices.Contains(NetworkToolNames(), name) || slices.Contains(containerOnlyPrograms, name)
}

// CanSimulateCommand reports whether ksim can run a command in the container: it must be a script, or a program that the
// container has and ksim implements.
func (c *Container) CanSimulateCommand(argv []string) bool {
	return c.isProgramSimulated(argv[0]) && c.hasProgram(argv[0]) || c.isScript(c.resolveScript(argv[0])) || c.isBusyBoxDaemon(argv)
}

// isScript reports whether a path refers to a shell script on a volume or written by a command.
func (c *Container) isScript(name string) bool {
	if !path.IsAbs(name) || !c.imageUnpacked && !c.isPathOnVolume(name) {
		return false
	}
	c.unpackImageFiles()
	first, _, _ := strings.Cut(c.runtime.machine.Disk().ReadText(c.hostPath(name)), "\n")
	return strings.HasPrefix(first, "#!") && slices.ContainsFunc(strings.Fields(first), isShell)
}

// resolveScript searches the container's PATH for a command, and returns the path of the first match if that is an executable script.
// Otherwise it returns name.
func (c *Container) resolveScript(name string) string {
	if strings.Contains(name, "/") {
		return name
	}
	searchPath := program.DefaultPath
	if c.Env != nil {
		searchPath = cmp.Or(c.Env()["PATH"], searchPath)
	}
	for dir := range strings.SplitSeq(searchPath, ":") {
		if file := path.Join(dir, name); c.isScript(file) && c.runtime.machine.Disk().IsExecutable(c.hostPath(file)) {
			return file
		}
		if program.HoldsBuiltinPrograms(dir) && c.isProgramSimulated(name) && c.hasProgram(name) {
			break
		}
	}
	return name
}

// hasProgram reports whether the container has a program. It returns true if the container's contents are unknown.
func (c *Container) hasProgram(name string) bool {
	utility := userland.FindProgram(c.runtime.kernel, path.Base(name)) != nil || isShell(name) && c.image.Profile == nil
	switch described := c.Behavior.ExtraImageFeatures; {
	case !c.ImageContentsKnown(), c.packageManagerRan, described != nil && images.ContainsProgram(described.Programs, name):
		return true
	case !images.InBinDir(name) && (c.isPathOnVolume(path.Join("/", c.WorkingDir, name)) || c.isPathOnVolume(name) ||
		c.runtime.machine.Disk().Exists(c.hostPath(name))):
		return true
	case c.image.Profile == nil: // an annotation need not list the container's own command or the common tools
		return utility || slices.Contains(NetworkToolNames(), path.Base(name)) || len(c.Argv) > 0 && c.Argv[0] == name
	}
	return c.image.HasProgram(name, utility)
}

// CheckExecutable returns runc's error for a program that the container does not have, or nil if it has the program.
func (c *Container) CheckExecutable(name string) error {
	switch {
	case c.hasProgram(name), c.isScript(c.resolveScript(name)):
		return nil
	case strings.Contains(name, "/"):
		return &execNotFoundError{name, "stat " + name + ": no such file or directory"}
	}
	return &execNotFoundError{name, "executable file not found in $PATH"}
}

type execNotFoundError struct{ name, reason string }

func (e *execNotFoundError) Error() string { return `exec: "` + e.name + `": ` + e.reason }

// isShellBuiltin reports whether name is a shell builtin, which is available even if the image has no such program.
func isShellBuiltin(name string) bool {
	return slices.Contains([]string{"echo", "printf", "cd", "pwd", "exit", "true", "false"}, name) ||
		slices.ContainsFunc(bash.Builtins(), func(p *program.Program) bool { return p.Name == name })
}

// findProgram returns the container's program with the given name, or nil if it has none. If ksim does not implement the
// program, replacement runs in its place.
func (c *Container) findProgram(name string, replacement func(*program.Call) int) *program.Program {
	if !c.hasProgram(name) && !isShellBuiltin(name) {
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
	switch tools := c.runtime.extraPrograms(); {
	case base == "ps":
		return &program.Program{Name: base, Run: c.runPSCommand}
	case base == "mount":
		return &program.Program{Name: base, Run: c.listMounts}
	case base == "stress" || base == "stress-ng":
		return &program.Program{Name: base, Run: c.runStress}
	case base == "chroot":
		return &program.Program{Name: base, Run: c.chroot}
	case isShell(base) && base != "bash":
		return userland.FindProgram(c.runtime.kernel, "sh")
	case userland.FindProgram(c.runtime.kernel, base) != nil:
		return c.withOnDemandImageFiles(userland.FindProgram(c.runtime.kernel, base))
	case tools.Find != nil && tools.Find(base) != nil:
		return tools.Find(base)
	}
	return &program.Program{Name: name, Run: func(call *program.Call) int {
		if !c.isBusyBoxDaemon(call.Args) {
			return replacement(call)
		}
		c.hasBackgroundServer = true
		c.startServing(call.Args)
		return 0
	}}
}

// isBusyBoxDaemon reports whether argv runs BusyBox's httpd without -f, so that it goes into the background.
func (c *Container) isBusyBoxDaemon(argv []string) bool {
	if path.Base(argv[0]) != "httpd" || c.image.Profile == nil || images.Find(c.Image, argv).Name != "busybox+httpd" {
		return false
	}
	return !slices.ContainsFunc(argv, func(word string) bool { return strings.HasPrefix(strings.ReplaceAll(word, "v", ""), "-f") })
}

// startServing makes the container listen as the server that argv starts.
func (c *Container) startServing(argv []string) {
	c.cachedServerSpec = c.serverSpecFor(argv)
	c.cachedResponse = responseCache{}
	c.runtime.notifySubscribers(c.PodUID)
}

// FindProgram returns the program for a command that a user runs in the container, as with kubectl exec, or nil if the container
// has no program with that name. A program that ksim only pretends to run gives a notice.
func (c *Container) FindProgram(name string) *program.Program {
	return c.findProgram(name, func(call *program.Call) int {
		if cannedCommandOutput(call.Args) == "" && !isPackageManager(call.Args[0]) {
			c.runtime.machine.ReportUnmodeled(path.Base(call.Args[0])+" in a container has no effect",
				"the real program may change its server's state, or fail")
		}
		return c.runAsServerClient(call)
	})
}

// findHookProgram is like FindProgram for probes and lifecycle hooks, which give no notice.
func (c *Container) findHookProgram(name string) *program.Program {
	return c.findProgram(name, c.runAsServerClient)
}

// findMainCommandProgram is like FindProgram, but for programs started by the container's main command.
func (c *Container) findMainCommandProgram(name string) *program.Program {
	found := c.findProgram(name, c.runUnsimulated)
	if name != "nc" || found == nil {
		return found
	}
	return &program.Program{Name: name, Run: func(call *program.Call) int {
		if isNetcatListener(call.Args) {
			return c.runCommandAsServer(call)
		}
		return found.Run(call)
	}}
}

// isNetcatListener reports whether argv runs nc in listen mode.
func isNetcatListener(argv []string) bool {
	return path.Base(argv[0]) == "nc" && slices.ContainsFunc(argv, func(word string) bool {
		return strings.HasPrefix(word, "-") && strings.Contains(word, "l")
	})
}

// runAsServerClient stands in for an unimplemented program by treating it as a client of the container's server, like
// pg_isready. It succeeds unless the server is unresponsive.
func (c *Container) runAsServerClient(call *program.Call) int {
	name := path.Base(call.Args[0])
	if c.State == ContainerRunning && !c.IsLiveAt(call.Proc.Now()) {
		return 1
	}
	if text := cannedCommandOutput(call.Args); text != "" {
		call.Printf("%s", c.expandPagePlaceholders(text, ""))
		return 0
	}
	if c.recordPackageInstall(call.Args) {
		return call.Failf(0, "(ksim does not run %s: the container has every program from now on)", name)
	}
	return call.Failf(0, "(ksim does not run %s: it prints nothing and succeeds)", name)
}

// cannedCommandOutput returns what a well-known command such as "redis-cli ping" prints, or "" for any other command.
func cannedCommandOutput(argv []string) string {
	name, last := path.Base(argv[0]), strings.ToLower(argv[len(argv)-1])
	return images.EmbeddedText("$ "+name+" "+last) + images.EmbeddedText("$ "+name)
}

func isPackageManager(command string) bool {
	return slices.Contains([]string{"apt", "apt-get", "apk", "yum", "dnf", "microdnf"}, path.Base(command))
}

// recordPackageInstall reports whether a command installs packages. If so, the container is assumed to have every
// program from then on.
func (c *Container) recordPackageInstall(argv []string) bool {
	installs := isPackageManager(argv[0]) && (slices.Contains(argv, "install") || slices.Contains(argv, "add"))
	c.packageManagerRan = c.packageManagerRan || installs
	return installs
}

// runUnsimulated stands in for an unimplemented program in the container's main command. In a container that runs to
// completion, it exits after a fixed time. Otherwise it acts as a server, unless the image table lists it as a tool.
func (c *Container) runUnsimulated(call *program.Call) int {
	if c.runtime.options.OnUnsimulatedProgram != nil {
		c.runtime.options.OnUnsimulatedProgram(c)
	}
	name := call.Args[0]
	switch {
	case c.RunsToCompletion:
		c.recordPackageInstall(call.Args)
		call.Proc.Sleep(UnsimulatedRunDuration)
		return 0
	case c.image.Profile != nil && c.image.HasProgram(name, false) && !slices.ContainsFunc(c.image.Layers(),
		func(e *images.Profile) bool {
			return images.ContainsProgram(e.ServerPrograms, name) || images.ContainsProgram(e.Programs, "*")
		}):
		return c.runAsServerClient(call)
	}
	return c.runCommandAsServer(call)
}

// runCommandAsServer turns a command in the container's script into its server, which runs until the container is stopped.
func (c *Container) runCommandAsServer(call *program.Call) int {
	c.serving = true
	c.claimMemory()
	c.startServing(call.Args)
	_, _ = sim.NewFuture[bool]().Await(call.Proc, sim.NoTimeout) // block until the process is killed
	return 0
}

// listMounts implements the mount command without arguments.
func (c *Container) listMounts(call *program.Call) int {
	if len(call.Args) > 1 {
		return c.runAsServerClient(call)
	}
	call.Printf("overlay on / type overlay (rw,relatime)\n")
	for _, m := range c.Mounts {
		call.Printf("/dev/sda1 on %s type ext4 (rw,relatime)\n", path.Clean(m.Path))
	}
	return 0
}
