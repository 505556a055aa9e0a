package serve

import (
	"context"
	"fmt"
	"time"

	"ksim/internal/scenario"
)

const (
	// speedupWhileClientWaits is the simulation speed used while a client waits on an otherwise paused clock. A heuristic: the five
	// minutes before an eviction take three seconds, yet an unanswered request does not consume days of virtual time.
	speedupWhileClientWaits = 100
	// pauseAfterClientResponse is how long the clock pauses after a response if a client is only watching for a change. A
	// heuristic: kubectl wait exits within a few milliseconds of seeing its condition, so the clock stops at the same
	// moment every time.
	pauseAfterClientResponse = 100 * time.Millisecond
	// maxRealTimeBetweenPolls is the longest real time for which the server runs without checking its ports and incoming messages.
	maxRealTimeBetweenPolls = 20 * time.Millisecond
)

// Run advances virtual time until ctx is done or the run reaches its maximum length. It simulates speed virtual seconds
// per real second, if the host is fast enough. At speed 0, time advances only while a typed command runs, a client
// waits for a response, or a watch on a single object is open. If after is not nil, it is called after each time slice.
func (s *Server) Run(ctx context.Context, speed float64, after func()) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	c := &s.pacer
	// first call, or the caller has changed the speed or moved the clock
	if c.speed != speed || c.stoppedAtVirtualTime != s.session.Now() || c.lastAdvance.IsZero() {
		c.speed = speed
		c.lastAdvance = time.Now()
		c.lag = 0
	}
	defer func() { c.stoppedAtVirtualTime = s.session.Now() }()
	for ctx.Err() == nil && s.TimeLimitError() == nil {
		s.DeliverClientMessages()
		var rest time.Duration
		if speed > 0 {
			rest = s.advanceVirtualTime(c, speed, func() bool { return false })
		} else {
			rest = s.advanceWhileClientsWait(c)
		}
		if after != nil {
			after()
		}
		timer.Reset(rest)
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-s.inbox.notEmpty:
			if speed > 0 { // catch up first, so that the message is delivered at its arrival time
				s.advanceVirtualTime(c, speed, func() bool { return false })
			}
		}
	}
}

// TimeLimitError returns an error if the run has reached its maximum length, after which Run no longer advances time.
func (s *Server) TimeLimitError() error {
	if s.session.Now() < scenario.MaxDuration {
		return nil
	}
	return fmt.Errorf("the cluster has ended: it has run for %g days of its own time, which is the limit",
		scenario.MaxDuration.Hours()/24)
}

// virtualTimePacer ties virtual time to real time.
type virtualTimePacer struct {
	speed                float64
	stoppedAtVirtualTime time.Duration // the virtual time at which Run last returned
	lastAdvance          time.Time     // the real time of the last advance
	lag                  time.Duration // how far virtual time lagged behind its target after the last advance
	lastResponse         time.Time     // the real time of the last response to a client
}

// advanceVirtualTime runs the events that are due at the given speed, stopping early if shouldStop returns true. It returns the
// real time to sleep before the next call.
func (s *Server) advanceVirtualTime(c *virtualTimePacer, speed float64, shouldStop func() bool) (rest time.Duration) {
	// maxLag is in real time. A heuristic: catch up after a short stall, but not after the host was suspended.
	const maxLag = time.Second
	now, from := time.Now(), s.session.Now()
	c.lag = time.Duration(min(float64(c.lag)+float64(now.Sub(c.lastAdvance))*speed, float64(maxLag)*speed))
	c.lastAdvance = now
	events := 0
	s.session.Advance(min(from+c.lag, scenario.MaxDuration), func() bool {
		events++
		return shouldStop() || events%256 == 0 && time.Since(now) > maxRealTimeBetweenPolls
	})
	c.lag -= s.session.Now() - from
	return min(time.Duration(float64(s.session.TimeToNextEvent()-c.lag)/speed), maxRealTimeBetweenPolls)
}

// advanceWhileClientsWait is the equivalent of advanceVirtualTime for speed 0: it advances time only while a client or command is waiting.
func (s *Server) advanceWhileClientsWait(c *virtualTimePacer) (rest time.Duration) {
	waiting := func() bool {
		forAnswer, forChange := s.session.ConnectedClients().AnyWaiting(s.lastRecordedConnectionID)
		return forAnswer || s.session.IsCommandRunning() && !s.CallerDrivesTypedCommands || forChange && time.Since(c.lastResponse) >= pauseAfterClientResponse
	}
	if !waiting() {
		c.lastAdvance, c.lag = time.Now(), 0
		return maxRealTimeBetweenPolls
	}
	answers := s.responseCount
	// Advance by at least this much virtual time right away. Most responses arrive within it, so no real-time sleep is needed.
	c.lag = max(c.lag, speedupWhileClientWaits*time.Millisecond)
	return s.advanceVirtualTime(c, speedupWhileClientWaits, func() bool {
		if s.responseCount != answers {
			answers, c.lastResponse = s.responseCount, time.Now()
		}
		return !waiting()
	})
}
