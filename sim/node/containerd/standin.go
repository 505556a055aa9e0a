package containerd

import (
	"fmt"
	"path"
	"slices"

	"ksim/sim/hardware"
)

// The methods in this file let Go code in other packages act as a container's server, in place of a program that ksim does not run.

// Machine returns the machine that the container runs on.
func (c *Container) Machine() *hardware.Machine { return c.runtime.machine }

// Logf appends a line to the container's log.
func (c *Container) Logf(format string, args ...any) {
	c.writeStartupLog()
	(&logWriter{container: c}).appendLine(fmt.Sprintf(format, args...))
}

// Exit ends the container with an exit status.
func (c *Container) Exit(status int) { c.runtime.recordExit(c, status, "") }

func (c *Container) absolutePath(name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join("/", c.WorkingDir, name)
}

// PodIP returns the IP address of the container's pod, or "" if the pod uses the host network.
func (c *Container) PodIP() string { return c.podIP() }

// ReadVolumeFile reads a file on one of the container's ConfigMap or hostPath volumes.
func (c *Container) ReadVolumeFile(name string) ([]byte, error) {
	return c.runtime.machine.Disk().ReadFile(c.hostPath(c.absolutePath(name)))
}

// WatchVolumeFile calls fn when the named file on a volume, or another file in its directory, changes. The kubelet updates the volumes of
// add-ons only after KeepVolumesUpdated.
func (c *Container) WatchVolumeFile(name string, fn func()) {
	c.runtime.machine.Disk().Watch(path.Dir(c.hostPath(c.absolutePath(name))), c.scope, func(string) { fn() })
}

// KeepVolumesUpdated makes the kubelet update the container's volumes at each sync of its pod from now on.
func (c *Container) KeepVolumesUpdated() { c.unpackImageFiles() }

// SetListeningPorts replaces the ports on which the container's server listens.
func (c *Container) SetListeningPorts(tcp, udp []int) {
	o := c.serverSpec()
	o.TCPPorts = tcp
	o.UDPPorts = udp
	o.listensOnAnyPort = false
	c.resumeHealthCheckers()
}

// ResumeOnChange resumes a checker once, when the container's ports, files or dependencies next change.
func (c *Container) ResumeOnChange(checker hardware.PeriodicChecker) {
	if !slices.Contains(c.quiescedHealthCheckers, checker) {
		c.quiescedHealthCheckers = append(c.quiescedHealthCheckers, checker)
	}
}

func (c *Container) resumeHealthCheckers() {
	checkers := c.quiescedHealthCheckers
	c.quiescedHealthCheckers = nil
	for _, checker := range checkers {
		checker.Resume()
	}
}
