package containerd

import (
	"path"
	"slices"
	"strings"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models read-only mounts and readOnlyRootFilesystem (containerd internal/cri/server/container_create.go, v2.1). Leaves out: the
// owners and modes of files. A write that they might forbid succeeds and gives a notice.

// isBelow reports whether a clean, absolute path is dir or lies inside it.
func isBelow(file, dir string) bool {
	return file == dir || strings.HasPrefix(file, strings.TrimSuffix(dir, "/")+"/")
}

// mountOf returns the innermost mount that holds a path of the container, or nil if the path is on the root file system.
func (c *Container) mountOf(file string) *hardware.Mount {
	var innermost *hardware.Mount
	for i := range c.Mounts {
		m := &c.Mounts[i]
		if isBelow(file, path.Clean(m.Path)) && (innermost == nil || len(m.Path) >= len(innermost.Path)) {
			innermost = m
		}
	}
	return innermost
}

// isReadOnly reports whether a clean, absolute path of the container is on a read-only file system. /dev is a file system of its
// own, and the kubelet mounts the file for the termination message.
func (c *Container) isReadOnly(file string) bool {
	if m := c.mountOf(file); m != nil {
		return m.ReadOnly
	}
	return c.ReadOnlyRoot && !isBelow(file, "/dev") && file != c.TerminationMessagePath
}

// worldWritableDirs are the directories of common images in which every user may create files.
var worldWritableDirs = []string{"/tmp", "/var/tmp", "/dev"}

// mayLackPermission reports whether the container's user may be unable to write to a path of the image, which usually belongs to root.
func (c *Container) mayLackPermission(file string) bool {
	return c.User.UID != 0 && c.mountOf(file) == nil && file != c.TerminationMessagePath &&
		!slices.ContainsFunc(worldWritableDirs, func(dir string) bool { return isBelow(file, dir) })
}

// checkWrite implements program.Environment.CheckContainerWrite.
func (c *Container) checkWrite(file string) error {
	if c.isReadOnly(file) {
		return program.ErrReadOnly
	}
	if c.mayLackPermission(file) {
		c.runtime.machine.ReportUnmodeled("a container that does not run as root may write to all files of its image",
			"a real one gets Permission denied, unless the image gives its user that directory")
	}
	return nil
}

// reportUnwritableServerDirs gives a notice if the container's image has a server that needs to write where the container cannot.
func (c *Container) reportUnwritableServerDirs() {
	if c.image.Profile == nil {
		return
	}
	for _, dir := range c.image.WrittenDirs {
		if c.isReadOnly(dir) || c.mayLackPermission(dir) {
			c.runtime.machine.ReportUnmodeled(c.image.Name+" starts although it cannot write to "+dir,
				"a real one exits, unless its configuration names another directory")
		}
	}
}
