package session

import (
	"time"

	"ksim/sim/cluster/spec"
	"ksim/sim/outside"
)

// Receive does what a real client has just done, and gives the message its time. Unlike a typed command, it does not
// stop the scenario's steps.
func (s *Session) Receive(m *outside.Message) {
	s.drop()
	m.At = max(s.Now(), time.Nanosecond)
	s.perform(Act{At: m.At, Client: m}, nil)
}

// receive performs the act of a real client.
func (r *Run) receive(a Act) {
	r.reach(a.At)
	r.Acts, r.seen = append(r.Acts, a), nil
	r.run.Receive(a.Client)
	r.Advance(a.At, never)
}

// Clients returns the real clients of the run.
func (r *Run) Clients() *outside.Clients { return r.run.Clients() }

// Received returns all that real clients have done so far. The caller must not change the list.
func (r *Run) Received() []*outside.Message { return r.run.Received() }

// Refuses reports whether a real client that dials a simulated address now is refused.
func (r *Run) Refuses(address string) bool { return r.run.Cluster.Machine(spec.Admin).Refuses(address) }

// Rest returns how long nothing happens from now on.
func (r *Run) Rest() time.Duration {
	if at, more := r.run.NextAt(); more {
		return r.passed() + at - r.Now()
	}
	return time.Hour
}
