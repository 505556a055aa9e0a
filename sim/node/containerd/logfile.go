package containerd

import (
	"fmt"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// Models the log files of containers: containerd's log format and the kubelet's names for them
// (internal/cri/io/logger.go, v2.1; pkg/kubelet/kuberuntime/legacy.go, v1.36). Leaves out: rotation; links are files.

const podLogs = "/var/log/pods/"

// logFile is the log of a container, put together when somebody reads it.
type logFile struct{ of *Container }

// Size returns the length in bytes.
func (f logFile) Size() int64 { return f.Now().Size() }

// Now returns the text: time, stream, F for a full line or P for a part, and the line.
func (f logFile) Now() hardware.Content {
	stream := "stdout"
	if f.of.process != nil { // Kubernetes' own programs
		stream = "stderr"
	}
	var text []byte
	for _, line := range f.of.Logged() {
		tag := "F"
		if line.Partial {
			tag = "P"
		}
		text = fmt.Appendf(text, "%s %s %s %s\n", line.At.UTC().Format(time.RFC3339Nano), stream, tag, line.Text)
	}
	return hardware.Bytes(text)
}

// logDir is where the logs of a container's pod lie.
func (c *Container) logDir() string {
	return podLogs + c.Namespace + "_" + c.Pod + "_" + string(c.PodUID)
}

// logLink is the name that the kubelet gives the log besides.
func (c *Container) logLink() string {
	return "/var/log/containers/" + c.Pod + "_" + c.Namespace + "_" + c.Name + "-" + c.ID + ".log"
}

func (c *Container) openLog() {
	disk := c.runtime.machine.Disk()
	_ = disk.WriteSync(fmt.Sprintf("%s/%s/%d.log", c.logDir(), c.Name, c.Attempt), logFile{c}) // lost on a full disk
	_ = disk.WriteSync(c.logLink(), logFile{c})
}

// removeLog removes the log of a container, and the directory with that of its pod's last one.
func (c *Container) removeLog() {
	disk := c.runtime.machine.Disk()
	disk.Remove(c.logLink())
	disk.Remove(fmt.Sprintf("%s/%s/%d.log", c.logDir(), c.Name, c.Attempt))
	if len(c.pod.containers) == 0 {
		disk.Remove(c.logDir())
	}
}

// LogPart is a part of a log that is followed, as a kubelet answers. To get the next one, its Run and Seen are sent
// back.
type LogPart struct {
	Run   string // the ID of the container
	Seen  int    // lines of the log so far
	Text  string
	Ended bool // nothing comes any more
}

// Await waits until the log has more than seen lines or the container has ended, at most that long.
func (c *Container) Await(p *sim.Proc, seen int, within time.Duration) {
	const look = time.Second // components write elsewhere
	for began := p.Now(); c.State == Running && len(c.Logged()) <= seen && p.Now().Sub(began) < within; {
		more := sim.NewFuture[struct{}]()
		c.readers = append(c.readers, more)
		_, _ = more.Await(p, look) // either way it looks again
	}
}

func (c *Container) tellReaders() {
	readers := c.readers
	c.readers = nil
	for _, f := range readers {
		f.Resolve(struct{}{}, nil)
	}
}
