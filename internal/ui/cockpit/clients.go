package cockpit

import (
	"context"
	"time"
)

// Clients are real programs that use the cluster while it is on the screen.
type Clients struct {
	// Serve answers them while time passes at a speed, until the context ends. At speed 0, time passes only while one of
	// them waits. It calls after now and again.
	Serve func(ctx context.Context, speed float64, after func())
	Lines []string // for a shell, so that its programs find the cluster
}

// TooFast is the warning for speeds above real time.
const TooFast = "Clients with a lease of their own may lose it."

// serve answers real clients for some real time, or until enough returns true. If the cluster plays, time passes here,
// so that no client waits for the next frame.
func (c *Cockpit) serve(real time.Duration, enough func() bool) {
	present, speed := c.at == c.session.Now(), 0.0
	if c.playing && c.goal == nil && present {
		speed = speeds[c.speed]
	}
	ctx, stop := context.WithTimeout(context.Background(), real)
	defer stop()
	acts := len(c.session.Acts)
	c.clients.Serve(ctx, speed, func() {
		if enough() {
			stop()
		}
	})
	if c.saved = c.saved && acts == len(c.session.Acts); present {
		c.at = c.session.Now()
	}
}

// showClients shows how real clients connect.
func (c *Cockpit) showClients() {
	if c.clients == nil {
		c.message = "No real client can connect. ksim play --listen opens ports for them."
		return
	}
	c.page = &page{title: "For your own kubectl and etcdctl, type this in another terminal", text: c.clients.Lines}
}
