package cockpit

import (
	"context"
	"time"
)

// RealClientBridge connects real client programs to the cluster while it is on the screen.
type RealClientBridge struct {
	// Serve handles client requests while time passes at the given speed, until ctx is done. At speed 0, time passes only
	// while a client is waiting. It calls after periodically.
	Serve            func(ctx context.Context, speed float64, after func())
	ShellEnvCommands []string // shell commands that point client programs at the cluster
}

// FasterThanRealTimeWarning is shown for speeds above real time.
const FasterThanRealTimeWarning = "Clients that hold a Lease may lose it."

// serveClients handles real clients for the given wall-clock time, or until shouldStop returns true. During playback,
// virtual time advances here so that clients do not have to wait for the next frame.
func (c *Cockpit) serveClients(real time.Duration, shouldStop func() bool) {
	present, speed := c.viewTime == c.session.Now(), 0.0
	if c.playing && c.fastForwardTarget == nil && present {
		speed = playbackSpeeds[c.speedIndex]
	}
	ctx, stop := context.WithTimeout(context.Background(), real)
	defer stop()
	acts := len(c.session.Actions)
	c.clients.Serve(ctx, speed, func() {
		if shouldStop() {
			stop()
		}
	})
	c.allCommandsSaved = c.allCommandsSaved && acts == len(c.session.Actions)
	if present {
		c.viewTime = c.session.Now()
	}
}

// showClients shows how to connect real clients.
func (c *Cockpit) showClients() {
	if c.clients == nil {
		c.statusMessage = "Real clients cannot connect. ksim play --listen opens ports for them."
		return
	}
	c.openPage = &page{title: "To use your own kubectl and etcdctl, run this in another terminal", text: c.clients.ShellEnvCommands}
}
