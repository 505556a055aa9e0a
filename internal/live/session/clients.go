package session

import (
	"time"

	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
	"ksim/sim/cluster/spec"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
)

// Receive does what a real client has just done, and gives the message its time. Unlike a typed command, it does not
// stop the scenario's steps, and the future stays for a while: see forecast.
func (s *Session) Receive(m *gateway.Message) {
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
func (r *Run) Clients() *gateway.Clients { return r.run.Clients() }

// Received returns all that real clients have done so far. The caller must not change the list.
func (r *Run) Received() []*gateway.Message { return r.run.Received() }

// Refuses reports whether a real client that dials a simulated address now is refused.
func (r *Run) Refuses(address string) bool { return r.run.Cluster.Machine(spec.Admin).Refuses(address) }

// SameAddress reports whether two addresses or URLs name the same port of the same machine.
func (r *Run) SameAddress(a, b string) bool {
	hostA, portA, errA := hardware.SplitAddress(a)
	hostB, portB, errB := hardware.SplitAddress(b)
	m := r.run.Cluster.Machine(hostA)
	return errA == nil && errB == nil && portA == portB && m != nil && m == r.run.Cluster.Machine(hostB)
}

// Rest returns the time until the next event.
func (r *Run) Rest() time.Duration {
	if at, more := r.run.NextAt(); more {
		return r.passed() + at - r.Now()
	}
	return time.Hour
}

// Begun returns the steps and typed commands that have begun. It skips as many as the caller knows already.
func (r *Run) Begun(known int) []runner.StepResult { return r.run.Begun(known) }

// TypeBeside is Type, but the scenario's steps go on.
func (s *Session) TypeBeside(command string) {
	if s.Type(command); len(s.LeftBehind()) > 0 {
		s.Follow()
	}
}

// Conclude plays the rest of the scenario, and judges its steps and, with Options.Judged, its expectations. After that,
// the session can only be closed.
func (s *Session) Conclude() *runner.Result {
	result, err := s.run.Conclude(s.Scenario.Duration)
	must(err)
	return result
}

// forecast says how the future was played. An operator sends a request every second or two, and each shifts the run a
// little. The future cannot be played anew for each, so it is kept as a forecast for a few seconds, unless a client
// begins a change.
type forecast struct {
	made    time.Duration // when the future was begun
	changes int           // how many real clients had begun by then
	before  *story.Run    // the forecast before, which stands until the next is there; nil: there is none
}

// exact reports whether the future has all that real clients have done so far.
func (s *Session) exact() bool { return s.future != nil && len(s.future.Acts) == len(s.Acts) }

// renew drops a forecast that is out of date.
func (s *Session) renew() {
	const recent = 10 * time.Second // chosen: five renewals of a lease
	switch {
	case s.future == nil || s.exact():
	case s.foresaw.changes != len(s.Clients().Changes):
		s.drop()
	case s.work == nil && s.Now()-s.foresaw.made > recent:
		s.future.close()
		s.future, s.foresaw.before = nil, s.future.seen
	}
}

// Forecast returns the future as it was played a few seconds ago, if real clients have sent requests since; nil: Report
// has all that is known.
func (s *Session) Forecast() *story.Run {
	switch {
	case s.Ahead() == 0:
		return s.foresaw.before
	case !s.exact():
		return s.future.seen
	}
	return nil
}

// Digest returns the digest of the run so far. A saved session has the same when it is replayed.
func (r *Run) Digest() string { return r.run.Kernel.Trace().Digest() }
