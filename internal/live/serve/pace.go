package serve

import (
	"context"
	"fmt"
	"time"

	"ksim/internal/scenario"
)

const (
	// hurry is the speed at which time passes for a client that waits, if it stands still otherwise. chosen: the five
	// minutes before an eviction take three seconds, and a request that is never answered does not use up days.
	hurry = 100
	// reaction is how long time stands still after an answer, if a client only waits for a change. chosen: kubectl wait
	// ends in a few milliseconds when it has seen enough, so the clock stops at the same moment each time.
	reaction = 100 * time.Millisecond
	// slice is the longest real time in which the server does not look at its ports and at what has arrived.
	slice = 20 * time.Millisecond
)

// Run lets time pass until the context ends or the run reaches its greatest length. It plays speed virtual seconds in
// each real one, if the computer is fast enough. At speed 0, time passes only while a typed command runs, a client
// waits for an answer, or a watch of one object is open. after is called after each slice of time, and may be nil.
func (s *Server) Run(ctx context.Context, speed float64, after func()) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	c := &s.clock
	if c.speed != speed || c.left != s.session.Now() || c.last.IsZero() { // the caller has changed the pace
		c.speed, c.last, c.owed = speed, time.Now(), 0
	}
	defer func() { c.left = s.session.Now() }()
	for ctx.Err() == nil && s.Expired() == nil {
		s.Deliver()
		var rest time.Duration
		if speed > 0 {
			rest = s.pass(c, speed, func() bool { return false })
		} else {
			rest = s.passOnDemand(c)
		}
		if after != nil {
			after()
		}
		timer.Reset(rest)
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-s.inbox.filled:
			if speed > 0 { // a message gets the time at which it has arrived
				s.pass(c, speed, func() bool { return false })
			}
		}
	}
}

// Expired returns an error if Run lets no more time pass, because the run has reached its greatest length.
func (s *Server) Expired() error {
	if s.session.Now() < scenario.MaxLength {
		return nil
	}
	return fmt.Errorf("the cluster has ended: it has run for %g days of its own time, which is the limit",
		scenario.MaxLength.Hours()/24)
}

// clock ties virtual time to real time.
type clock struct {
	speed    float64
	left     time.Duration // the virtual time when Run has last returned
	last     time.Time     // when time has last passed
	owed     time.Duration // virtual time that should have passed by then, and has not
	answered time.Time     // when a client was last told something
}

// pass plays what is due at a speed, or less if enough says so. It returns how long nothing is due, in real time.
func (s *Server) pass(c *clock, speed float64, enough func() bool) (rest time.Duration) {
	const mostOwed = time.Second // real. chosen: a short hitch is made up for, but a computer that slept is not
	now, from := time.Now(), s.session.Now()
	c.owed = time.Duration(min(float64(c.owed)+float64(now.Sub(c.last))*speed, float64(mostOwed)*speed))
	c.last = now
	events := 0
	s.session.Advance(min(from+c.owed, scenario.MaxLength), func() bool {
		events++
		return enough() || events%256 == 0 && time.Since(now) > slice
	})
	c.owed -= s.session.Now() - from
	return min(time.Duration(float64(s.session.Rest()-c.owed)/speed), slice)
}

// passOnDemand is pass at speed 0.
func (s *Server) passOnDemand(c *clock) (rest time.Duration) {
	waiting := func() bool {
		forAnswer, forChange := s.session.Clients().Waiting()
		return forAnswer || s.session.Busy() && !s.Patient || forChange && time.Since(c.answered) >= reaction
	}
	if !waiting() {
		c.last, c.owed = time.Now(), 0
		return slice
	}
	answers := s.answers
	c.owed = max(c.owed, hurry*time.Millisecond) // most answers take less, and need no sleep
	return s.pass(c, hurry, func() bool {
		if s.answers != answers {
			answers, c.answered = s.answers, time.Now()
		}
		return !waiting()
	})
}
