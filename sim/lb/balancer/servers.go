package balancer

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// balancerBehavior describes how a load balancer's behavior differs from HAProxy's.
type balancerBehavior struct {
	stickToOneServer       bool          // new connections go to the same server until it fails
	failTimeout            time.Duration // how long a server is skipped after a failed connection; 0 disables skipping
	fixedRateChecks        bool          // the check interval is measured from the start of the previous check, not its end
	failsOpen              bool          // if no server is up, all servers receive connections
	onServerDown           func(*server) // called when a server goes down, to close its connections; if nil, they stay open
	failureDetectionMethod string        // how a failure is detected, for trace events; "" means health checks
}

// balancer is a running load balancer.
type balancer struct {
	balancerBehavior
	process         *hardware.Process
	config          *Config
	servers         []*server
	nextServerIndex int // index at which the search for a server starts
}

// server is one backend server and the state of its health check.
type server struct {
	balancer *balancer
	name     string
	address  string
	up       bool
	sessions int
	// how long the server is skipped after a failed connection, if the policy skips servers
	failTimeout            time.Duration
	retryAt                sim.Time    // when a skipped server is tried again
	lastTransitionEvent    sim.EventID // trace event of the most recent change between up and down
	checksTowardTransition int         // number of consecutive checks whose result disagrees with up
	healthCheckTransport   *hardware.Transport
	lastCheckStartedAt     sim.Time // when the most recent check started
	lastCheckEndedAt       sim.Time
}

func newBalancer(p *hardware.Process, config *Config, policy balancerBehavior) *balancer {
	b := &balancer{balancerBehavior: policy, process: p, config: config}
	for _, s := range config.Servers {
		// A server counts as UP until its checks have failed (configuration manual, "check").
		b.servers = append(b.servers, &server{balancer: b, name: s.Name, address: s.Address, up: true,
			failTimeout: cmp.Or(s.FailTimeout, policy.failTimeout)})
	}
	p.SetObservableState(b)
	p.AddDependencyCauseFunc(b.noResponseCause)
	return b
}

func (s *server) process() *hardware.Process { return s.balancer.process }

// machine returns the machine that has the server's address, or nil if there is none.
func (s *server) machine() *hardware.Machine {
	host, _, _ := hardware.SplitAddress(s.address) // an invalid address matches no machine
	return s.process().Machine().Datacenter().Machine(host)
}

// startCheck starts one health check on a new connection. The check's connect timeout is the smaller of "timeout
// connect" and "inter" (configuration manual, "timeout check").
func (s *server) startCheck() {
	s.lastCheckStartedAt = s.process().Scope().Now()
	config := s.balancer.config
	connect := min(config.ConnectTimeout, config.CheckInterval)
	if config.CheckPath == "" {
		s.process().Dial(s.address, connect, func(c *hardware.Conn, err error) {
			if err == nil {
				c.Close()
			}
			s.finishCheck(err)
		})
		return
	}
	s.healthCheckTransport = hardware.NewTransport(s.process(), hardware.TransportConfig{DialTimeout: connect})
	request := &api.Request{Verb: api.Get, Path: config.CheckPath, UserAgent: "haproxy"}
	s.healthCheckTransport.Start(s.address, request, config.CheckTimeout, func(resp any, err error) {
		if answer, ok := resp.(hardware.HTTPResponse); err == nil && ok {
			if status, _ := answer.HTTPStatus(); status != 200 {
				err = fmt.Errorf("layer 7 wrong status, code %d", status)
			}
		}
		s.finishCheck(err)
	})
}

// finishCheck records a health check's result and schedules the next check.
func (s *server) finishCheck(err error) {
	b := s.balancer
	if s.healthCheckTransport != nil {
		s.healthCheckTransport.Close()
		s.healthCheckTransport = nil
	}
	s.lastCheckEndedAt = b.process.Scope().Now()
	agrees := (err == nil) == s.up || b.process.Kernel().Broken("balancer check")
	if agrees {
		s.checksTowardTransition = 0
	}
	if agrees && s.up && b.process.Machine().Datacenter().TryQuiesceChecker(s) {
		return
	}
	b.process.Scope().After(s.nextCheckDelay(), "check", s.startCheck)
	if agrees {
		return
	}
	s.checksTowardTransition++
	switch {
	case s.up && s.checksTowardTransition >= b.config.UnhealthyThreshold:
		s.setHealth(err, fmt.Sprintf("fall %d", b.config.UnhealthyThreshold))
	case !s.up && s.checksTowardTransition >= b.config.HealthyThreshold:
		s.setHealth(nil, fmt.Sprintf("rise %d", b.config.HealthyThreshold))
	}
}

// nextCheckDelay returns the time from the end of the last check to the start of the next.
func (s *server) nextCheckDelay() time.Duration {
	if s.balancer.fixedRateChecks {
		return max(s.balancer.config.CheckInterval-s.lastCheckEndedAt.Sub(s.lastCheckStartedAt), 0)
	}
	return s.balancer.config.CheckInterval
}

// Resume restarts the health checks on the schedule they would have kept without quiescing.
func (s *server) Resume() {
	scope := s.process().Scope()
	since, round := scope.Now().Sub(s.lastCheckEndedAt), s.nextCheckDelay()+s.lastCheckEndedAt.Sub(s.lastCheckStartedAt)
	scope.After(max(s.nextCheckDelay()-since%round, 0), "check", s.startCheck)
}

// setHealth marks the server down if err is not nil, and up otherwise. It emits a trace event.
func (s *server) setHealth(err error, setting string) {
	b := s.balancer
	s.up, s.checksTowardTransition = err == nil, 0
	left := b.countUpServers()
	e := sim.Event{Level: sim.LevelSignificant, Reason: "ServerDown", Object: "server/apiserver/" + s.name, Setting: setting,
		Message: fmt.Sprintf("Server apiserver/%s is DOWN, reason: %v; %d of %d servers are left for new connections",
			s.name, err, left, len(b.servers)),
		Details: sim.Details{How: b.failureDetectionMethod, Count: int64(left), Total: int64(len(b.servers))}}
	if b.config.LoopbackOnly {
		e.Name = "proxies"
	}
	if s.up {
		e.Reason, e.Cause = "ServerUp", b.process.Kernel().Trace().RecoveryEventOf(s.lastTransitionEvent)
		e.Message = fmt.Sprintf("Server apiserver/%s is UP; %d of %d servers take new connections", s.name, left,
			len(b.servers))
	} else if left == 0 && b.failsOpen {
		e.How = "FailsOpen"
		e.Message = fmt.Sprintf("Server apiserver/%s is DOWN, reason: %v; none is left, so all get new connections",
			s.name, err)
	}
	s.lastTransitionEvent = b.process.Scope().Emit(e)
	if !s.up && left > 0 && b.onServerDown != nil {
		b.process.Kernel().SetCause(s.lastTransitionEvent)
		b.onServerDown(s)
	}
}

func (b *balancer) countUpServers() int {
	n := 0
	for _, s := range b.servers {
		if s.up {
			n++
		}
	}
	return n
}

// noResponseCause returns the trace event that may explain why a server has not responded since the given time.
func (b *balancer) noResponseCause(since sim.Time) sim.EventID {
	for _, s := range b.servers {
		if m := s.machine(); m != nil {
			if id := b.process.NoResponseCause(m, "kube-apiserver", since); id != 0 {
				return id
			}
		}
	}
	return 0
}

// lastTransitionEvent returns the most recent up or down event of any server. When all servers are down, it explains
// the outage.
func (b *balancer) lastTransitionEvent() sim.EventID {
	last := sim.EventID(0)
	for _, s := range b.servers {
		last = max(last, s.lastTransitionEvent)
	}
	return last
}

// pickServer selects the server for a new connection, choosing avoid only if there is no alternative. It returns nil if no
// server is usable.
func (b *balancer) pickServer(avoid *server) *server {
	var best *server
	for i := range b.servers {
		s := b.servers[(b.nextServerIndex+i)%len(b.servers)]
		if s != avoid && s.usable() && (best == nil || b.config.LeastConn && s.sessions < best.sessions) {
			best = s
		}
	}
	if best == nil {
		if avoid != nil && avoid.usable() {
			return avoid
		}
		return nil
	}
	b.nextServerIndex = slices.Index(b.servers, best)
	if !b.stickToOneServer {
		b.nextServerIndex++
	}
	best.retryAt = b.process.Scope().Now().Add(best.failTimeout)
	return best
}

// usable reports whether the server may get a new connection.
func (s *server) usable() bool {
	b := s.balancer
	return s.up || b.failsOpen && b.countUpServers() == 0 || b.failTimeout > 0 && b.process.Scope().Now() >= s.retryAt
}
