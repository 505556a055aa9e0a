package containerd

import (
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models the log files of containers: containerd's log format and the kubelet's file names (internal/cri/io/logger.go,
// v2.1; pkg/kubelet/kuberuntime/legacy.go, v1.36). Leaves out: log rotation and symbolic links, which are regular files
// here.

const podLogsDir = "/var/log/pods/"

// logFile is a container's log file, rendered on demand when it is read.
type logFile struct{ container *Container }

// Size returns the length of the log file in bytes.
func (f logFile) Size() int64 { return f.Snapshot().Size() }

// Snapshot returns the file's current content. Each line has a timestamp, the stream, a tag (F for a full line, P for a
// partial one) and the text.
func (f logFile) Snapshot() hardware.FileContent {
	stream := "stdout"
	if f.container.process != nil { // Kubernetes components log to stderr
		stream = "stderr"
	}
	var text []byte
	for _, line := range f.container.LogLines() {
		tag := "F"
		if line.Partial {
			tag = "P"
		}
		text = fmt.Appendf(text, "%s %s %s %s\n", line.At.UTC().Format(time.RFC3339Nano), stream, tag, line.Text)
	}
	return hardware.FileBytes(text)
}

// logDir returns the log directory of the container's pod.
func (c *Container) logDir() string {
	return podLogsDir + c.Namespace + "_" + c.Pod + "_" + string(c.PodUID)
}

// LogPath returns the path of the container's log file on its machine.
func (c *Container) LogPath() string {
	return fmt.Sprintf("%s/%s/%d.log", c.logDir(), c.Name, c.Attempt)
}

// ReportIfLogFileChanged raises a notice if the container's log file has been removed or overwritten. Programs that show the log call it,
// because they read the lines from the Container, whereas the real ones read the file.
func (c *Container) ReportIfLogFileChanged() {
	if c.hasLogFile && !c.runtime.machine.Disk().HasLiveContent(c.LogPath()) {
		c.runtime.machine.ReportUnmodeled("removing or truncating a file in "+podLogsDir+" has no effect on kubectl logs and crictl logs",
			"the real ones read that file")
	}
}

// logSymlinkPath returns the path of the kubelet's legacy symlink to the container's log.
func (c *Container) logSymlinkPath() string {
	return "/var/log/containers/" + c.Pod + "_" + c.Namespace + "_" + c.Name + "-" + c.ID + ".log"
}

func (c *Container) openLog() {
	disk := c.runtime.machine.Disk()
	// on a full disk, the log file is not created
	c.hasLogFile = disk.WriteSync(c.LogPath(), logFile{c}) == nil
	_ = disk.WriteSync(c.logSymlinkPath(), logFile{c})
}

// removeLog deletes a container's log, and the pod's log directory if no containers remain.
func (c *Container) removeLog() {
	disk := c.runtime.machine.Disk()
	disk.Remove(c.logSymlinkPath())
	disk.Remove(c.LogPath())
	if len(c.pod.containers) == 0 {
		disk.Remove(c.logDir())
	}
}

// LogChunk is one kubelet response for a followed log. The client sends back ContainerID and LinesDelivered to get the
// next chunk.
type LogChunk struct {
	ContainerID    string // the ID of the container that wrote the log
	LinesDelivered int    // the number of log lines delivered so far
	Text           string
	Ended          bool // the log is complete
}

// WaitForLog blocks until the log has more than seen lines, the container exits, or timeout expires.
func (c *Container) WaitForLog(p *sim.Proc, seen int, timeout time.Duration) {
	const pollInterval = time.Second // poll, because simulated components log without waking readers
	for began := p.Now(); c.State == ContainerRunning && len(c.LogLines()) <= seen && p.Now().Sub(began) < timeout && !p.Canceled(); {
		more := sim.NewFuture[struct{}]()
		c.logWaiters = append(c.logWaiters, more)
		_, _ = more.Await(p, pollInterval) // the loop checks again after a wakeup or a timeout
	}
}

func (c *Container) wakeLogWaiters() {
	readers := c.logWaiters
	c.logWaiters = nil
	for _, f := range readers {
		f.Resolve(struct{}{}, nil)
	}
}
