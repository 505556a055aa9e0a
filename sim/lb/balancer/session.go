package balancer

import (
	"cmp"
	"errors"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// proxySession is one client connection and the server connection that it is joined to.
type proxySession struct {
	balancer  *balancer
	client    *hardware.Conn
	server    *hardware.Conn
	backend   *server // the server whose session count includes this session; nil if none
	tries     int
	idleTimer sim.Timer
}

func (b *balancer) accept(client *hardware.Conn) {
	if b.config.httpMode {
		b.process.ReportUnmodeled("HAProxy's "+b.config.frontend+" is in mode http, where it closes every connection",
			"a real HAProxy serves plain HTTP there, and answers a TLS client with status 400 unless it terminates TLS")
		client.Close()
		return
	}
	s := &proxySession{balancer: b, client: client}
	client.OnClose(func(error) {
		if s.server != nil {
			s.server.Close()
		}
		s.end()
	})
	s.connect(b.pickServer(nil))
}

// connect dials a server and retries on failure, on a different server if redispatch is enabled. If no server is
// available, the client's connection is closed.
func (s *proxySession) connect(to *server) {
	b := s.balancer
	s.assignToServer(to)
	if to == nil {
		b.process.Kernel().SetCause(b.lastTransitionEvent())
		s.client.Close()
		return
	}
	s.tries++
	b.process.Dial(to.address, cmp.Or(b.config.ConnectTimeout, sim.NoTimeout), func(conn *hardware.Conn, err error) {
		to.recordDialResult(err)
		switch {
		case s.client.Closed():
			if conn != nil {
				conn.Close()
			}
		case err == nil:
			s.attachServerConn(conn)
		case s.tries > b.config.Retries:
			s.client.Close()
			s.end()
		default:
			if delay := s.retryDelay(err); delay > 0 {
				b.process.Scope().After(delay, "retry", func() { s.retry(to) })
			} else {
				s.retry(to)
			}
		}
	})
}

// retry connects again after a failure, unless the client has given up.
func (s *proxySession) retry(failed *server) {
	switch {
	case s.client.Closed():
	case s.balancer.config.Redispatch:
		s.connect(s.balancer.pickServer(failed))
	default:
		s.connect(failed)
	}
}

// retryDelay returns the pause before a failed connection is retried. HAProxy calls it the turn-around time, and applies it if a retry is
// likely to go to the same server (configuration manual, "retries"). In measurements of HAProxy 2.6.12, there is none after a timeout.
func (s *proxySession) retryDelay(err error) time.Duration {
	b := s.balancer
	if !b.pausesBeforeRetry || errors.Is(err, hardware.ErrDialTimeout) {
		return 0
	}
	active := 0
	for _, other := range b.servers {
		if other.up && !other.backup {
			active++
		}
	}
	if b.config.Redispatch && active > 1 {
		return 0
	}
	return min(cmp.Or(b.config.ConnectTimeout, time.Second), time.Second)
}

func (s *proxySession) attachServerConn(conn *hardware.Conn) {
	s.server = conn
	conn.OnClose(func(error) {
		s.client.Close()
		s.end()
	})
	conn.Forward(s.client)
	s.client.Forward(conn) // also forwards data that the client has already sent
	if s.balancer.config.IdleTimeout > 0 {
		s.idleTimer = s.balancer.process.Scope().ScheduleRunnerAfter(s.balancer.config.IdleTimeout, "timeout client", s)
	}
}

// Run closes the session if neither side has sent anything for the idle timeout. It runs once per timeout period rather
// than being reset for every message.
func (s *proxySession) Run() {
	scope := s.balancer.process.Scope()
	timeout := s.balancer.config.IdleTimeout
	last := max(s.client.LastReceivedAt(), s.server.LastReceivedAt())
	if silent := scope.Now().Sub(last); silent < timeout {
		s.idleTimer = scope.ScheduleRunnerAfter(timeout-silent, "timeout client", s)
		return
	}
	s.client.Close()
	s.server.Close()
	s.end()
}

// assignToServer moves the session to the given server's connection count; nil removes it from all counts.
func (s *proxySession) assignToServer(to *server) {
	if s.backend != nil {
		s.backend.sessions--
	}
	s.backend = to
	if to != nil {
		to.sessions++
	}
}

func (s *proxySession) end() {
	s.idleTimer.Stop()
	s.assignToServer(nil)
}
