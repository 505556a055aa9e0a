package containerd

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"ksim/sim/hardware"
	"ksim/sim/userland/program"
)

// Models read-only mounts, readOnlyRootFilesystem and the capabilities that date, chroot, ip and iptables need (containerd
// internal/cri/server, v2.1). Leaves out: other capabilities, and the owners and modes of files. A write that file permissions might forbid
// succeeds with a notice.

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
// own, and the kubelet mounts /etc/hosts and the file for the termination message.
func (c *Container) isReadOnly(file string) bool {
	if m := c.mountOf(file); m != nil {
		return m.ReadOnly
	}
	return c.ReadOnlyRoot && !isBelow(file, "/dev") && file != "/etc/hosts" && file != c.TerminationMessagePath
}

// worldWritableDirs are the directories of common images in which every user may create files.
var worldWritableDirs = []string{"/tmp", "/var/tmp", "/dev"}

// mayLackPermission reports whether the container's user may be unable to write to a path. That holds for most files of the image and
// of the machine, which belong to root, but not for the volumes that the kubelet sets up.
func (c *Container) mayLackPermission(file string) bool {
	if c.User.UID == 0 || file == c.TerminationMessagePath {
		return false
	}
	if m := c.mountOf(file); m != nil {
		return !isBelow(m.HostPath, "/var/lib/kubelet") && m.HostPath != "/tmp"
	}
	return !slices.ContainsFunc(worldWritableDirs, func(dir string) bool { return isBelow(file, dir) })
}

// defaultCapabilities are the capabilities that containerd gives to root in a container (pkg/oci/spec.go, v2.1).
var defaultCapabilities = strings.Fields("CHOWN DAC_OVERRIDE FSETID FOWNER MKNOD NET_RAW SETGID SETUID SETFCAP SETPCAP " +
	"NET_BIND_SERVICE SYS_CHROOT KILL AUDIT_WRITE")

// hasCapability reports whether the container's processes have a capability, such as SYS_TIME. Only root has any. In the security
// context, a capability listed by name takes precedence over ALL, and drop over add.
func (c *Container) hasCapability(name string) bool {
	if c.User.UID != 0 || c.Privileged {
		return c.User.UID == 0
	}
	if changes := c.Capabilities; changes != nil {
		for _, entry := range []corev1.Capability{corev1.Capability(name), "ALL"} {
			matches := func(listed corev1.Capability) bool { return strings.EqualFold(string(listed), string(entry)) }
			if slices.ContainsFunc(changes.Drop, matches) {
				return false
			}
			if slices.ContainsFunc(changes.Add, matches) {
				return true
			}
		}
	}
	return slices.Contains(defaultCapabilities, name)
}

// checkWrite implements program.Environment.CheckContainerWrite.
func (c *Container) checkWrite(file string) error {
	if c.isReadOnly(file) {
		return program.ErrReadOnly
	}
	if c.mayLackPermission(file) {
		c.runtime.machine.ReportUnmodeled("a container that does not run as root may write to the files of its image and its node",
			"a real one gets Permission denied, unless its user owns that directory")
	}
	return nil
}

// reportUnwritableServerDirs warns the user if the image's server needs a directory that the container cannot write to. A real server would
// exit.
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
	if c.image.Name == "nginx" && c.User.UID == 0 && !c.hasCapability("CHOWN") {
		c.runtime.machine.ReportUnmodeled("nginx starts without the capability CHOWN", "a real one exits, unless its directories exist")
	}
}
