package containerd

import (
	"strconv"
	"strings"

	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/node/containerd/images"
)

// Models what the servers of well-known images log: a few lines when they start, and one for each request of curl or
// wget. Leaves out: most lines of the start, errors, and the requests of probes and of a scenario's traffic.

// mostRequestsLogged keeps a loop of requests from filling the memory. chosen.
const mostRequestsLogged = 10_000

// logStart writes the first lines of a server's log. That happens when the log is first needed: most never are.
func (c *Container) logStart() {
	if len(c.Log) > 0 || c.shell != nil || c.image.Entry == nil || c.Started == 0 {
		return
	}
	text := strings.ReplaceAll(images.Text("log "+c.image.Name), "{date}", c.StartedAt.UTC().Format("2006/01/02 15:04:05"))
	for line := range strings.Lines(c.fill(text, "")) {
		c.Log = append(c.Log, LogLine{At: c.StartedAt, Text: strings.TrimSuffix(line, "\n")})
	}
}

// reply answers a request, and logs it.
func (c *Container) reply(call *hardware.Call) {
	page := c.pageFor(call.Request)
	r, ok := call.Request.(*api.Request)
	if ok && c.image.Entry != nil && len(c.Log) < mostRequestsLogged &&
		(strings.HasPrefix(r.UserAgent, "curl") || strings.HasPrefix(r.UserAgent, "Wget")) {
		if text := images.Text("access " + c.image.Name); text != "" {
			c.logStart()
			_, _ = (&logWriter{container: c}).Write([]byte(strings.NewReplacer("{client}", call.RemoteIP(),
				"{time}", c.runtime.machine.Clock().Now().UTC().Format("02/Jan/2006:15:04:05 -0700"), "{path}", r.Path,
				"{status}", strconv.Itoa(page.Status), "{size}", strconv.Itoa(len(page.Body)),
				"{agent}", r.UserAgent).Replace(text))) // cannot fail
		}
	}
	call.Reply(page)
}
