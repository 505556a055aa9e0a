package scenarios

import (
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/outside"
)

// checkClients reads the recording of real clients.
func (c *checker) checkClients() {
	if c.Clients == "" {
		return
	}
	var err error
	if c.Messages, err = outside.ReadRecording(c.Clients); err != nil {
		c.wrong(&c.Clients, "clients: %v", err)
	} else if protocols() == nil {
		c.wrong(&c.Clients, "clients: a browser cannot replay real clients; use the command ksim run")
	} else if n := len(c.Messages); n > 0 && c.end > 0 && c.Messages[n-1].At > c.end {
		c.wrong(&c.Clients, "clients: the last line, at %s, is after the end (%s)", Duration(c.Messages[n-1].At),
			Duration(c.end))
	}
}

// Clients returns the real clients of the run, which connect from the administrator's machine.
func (r *Run) Clients() *outside.Clients {
	if r.clients == nil {
		r.clients = outside.New(r.Cluster.Machine(spec.Admin), protocols())
	}
	return r.clients
}

// Receive does what a real client has done, as the next event. Call Reach with the message's time before.
func (r *Run) Receive(m *outside.Message) {
	r.received = append(r.received, m)
	r.Kernel.Outside(func() { r.scope.At(r.Start.Add(m.At), "client", func() { r.Clients().Receive(m) }) })
}

// Received returns all that real clients have done so far. The caller must not change the list.
func (r *Run) Received() []*outside.Message { return r.received }

// replay receives recorded messages, each at its time.
func (r *Run) replay(messages []*outside.Message) {
	if len(messages) == 0 {
		return
	}
	r.boundaries = append(r.boundaries, boundary{at: messages[0].At, fire: func(time.Duration) {
		r.Receive(messages[0])
		r.replay(messages[1:])
	}})
	r.sortBoundaries()
}
