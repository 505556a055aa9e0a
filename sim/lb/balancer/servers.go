package balancer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
)

// balancerBehavior describes how a load balancer's behavior differs from HAProxy's.
type balancerBehavior struct {
	stickToOneServer         bool          // new connections go to the same server until it fails
	failTimeout              time.Duration // how long a server is skipped after a failed connection; 0 disables skipping
	fixedRateChecks          bool          // the check interval is measured from the start of the previous check, not its end
	checkTimeoutIncludesDial bool          // the check timeout includes connecting and the TLS handshake
	usesAllBackups           bool          // connections are spread over the backup servers; if false, the first gets them all
	failsOpen                bool          // if no server is up, all servers receive connections
	onServerDown             func(*server) // called when a server goes down, to close its connections; if nil, they stay open
	trustsFirstCheck         bool          // a server whose first check fails is down at once
	pausesBeforeRetry        bool          // see proxySession.retryDelay
	logsTransitions          bool          // servers that go down or up are logged in HAProxy's words
	failureDetectionMethod   string        // how a failure is detected, for trace events; "" means health checks
}

// balancer is a running load balancer.
type balancer struct {
	balancerBehavior
	process          *hardware.Process
	config           *Config
	servers          []*server
	nextServerIndex  int // index at which the search for a server starts
	listeners        []*hardware.Listener
	replacedByReload bool         // a reload has replaced the configuration; only the open sessions go on
	reload           func() error // see ReloadHAProxy; nil for other programs
}

// server is one backend server and the state of its health check.
type server struct {
	balancer         *balancer
	name             string
	address          string
	up               bool
	sessions         int
	backup, disabled bool
	check            healthCheck
	firstCheckDone   bool // at least one health check has finished
	lastCheckStatus  int  // the HTTP status of the most recent check
	// how long the server is skipped after a failed connection, if the policy skips servers
	failTimeout            time.Duration
	retryAt                sim.Time    // when a skipped server is tried again
	lastTransitionEvent    sim.EventID // trace event of the most recent change between up and down
	checksTowardTransition int         // number of consecutive checks whose result disagrees with up
	healthCheckTransport   *hardware.Transport
	lastCheckStartedAt     sim.Time // when the most recent check started
	lastCheckEndedAt       sim.Time
}

// resolve returns a copy of the server for each IP address of its name. HAProxy and nginx resolve names only when they load their
// configuration. A server that does not resolve is returned unchanged; the parser has given a notice for it.
func (s ServerConfig) resolve(m *hardware.Machine) []ServerConfig {
	host, port, err := hardware.SplitAddress(s.Address)
	addresses := m.LookupHost(host)
	if err != nil || len(addresses) == 0 {
		return []ServerConfig{s}
	}
	var servers []ServerConfig
	for _, ip := range addresses {
		s.Address = fmt.Sprintf("%s:%d", ip, port)
		servers = append(servers, s)
	}
	return servers
}

func newBalancer(p *hardware.Process, config *Config, policy balancerBehavior) *balancer {
	b := &balancer{balancerBehavior: policy, process: p, config: config}
	for _, s := range config.Servers {
		check := cmp.Or(s.check, &healthCheck{interval: config.CheckInterval, fall: config.UnhealthyThreshold,
			rise: config.HealthyThreshold, usesTLS: true})
		// A server counts as UP until it has been checked (configuration manual, "check").
		b.servers = append(b.servers, &server{balancer: b, name: s.Name, address: s.Address, up: !s.disabled,
			backup: s.backup, disabled: s.disabled, check: *check, failTimeout: cmp.Or(s.FailTimeout, policy.failTimeout)})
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

// errHandshakeTimeout is the result of a health check whose server does not answer the TLS handshake.
var errHandshakeTimeout = errors.New("TLS handshake timeout")

// startCheck starts one health check on a new connection. With "timeout check", connecting and the TLS handshake together may take the
// smaller of "timeout connect" and "inter". Without it, "inter" limits the whole check (configuration manual, "timeout check").
func (s *server) startCheck() {
	if s.balancer.replacedByReload {
		return
	}
	s.lastCheckStartedAt = s.process().Scope().Now()
	config := s.balancer.config
	connect := s.check.interval
	if config.CheckTimeout > 0 && config.ConnectTimeout > 0 {
		connect = min(connect, config.ConnectTimeout)
	}
	s.process().Dial(s.healthCheckAddress(), connect, func(conn *hardware.Conn, err error) {
		switch {
		case err != nil:
			s.finishCheck(err)
		case conn.AcceptedByServer() || s.balancer.checkTimeoutIncludesDial:
			s.continueCheck(conn)
		case s.check.usesTLS:
			s.awaitHandshake(conn, s.healthCheckTimeLeft(connect))
		case config.checksTLSHello && config.CheckPath == "":
			s.awaitHandshake(conn, s.healthResponseTimeout())
		default:
			s.continueCheck(conn)
		}
	})
}

// healthCheckTimeLeft returns what is left of a timeout that began with the current check. It is never 0, which would mean no timeout.
func (s *server) healthCheckTimeLeft(timeout time.Duration) time.Duration {
	return max(timeout-s.process().Scope().Now().Sub(s.lastCheckStartedAt), time.Nanosecond)
}

// healthResponseTimeout returns how long a check that has just connected waits for the response.
func (s *server) healthResponseTimeout() time.Duration {
	timeout := s.balancer.config.CheckTimeout
	if timeout == 0 || s.balancer.checkTimeoutIncludesDial {
		return s.healthCheckTimeLeft(cmp.Or(timeout, s.check.interval))
	}
	return timeout
}

// awaitHandshake waits for a frozen server. If the server resumes in time, the check notices that only when the timeout ends.
func (s *server) awaitHandshake(conn *hardware.Conn, timeout time.Duration) {
	timer := s.process().Scope().After(timeout, "TLS handshake", func() {
		conn.OnClose(func(error) {})
		if conn.AcceptedByServer() {
			s.continueCheck(conn)
			return
		}
		s.process().Kernel().SetCause(conn.NoResponseCause(s.lastCheckStartedAt))
		conn.Close()
		s.finishCheck(errHandshakeTimeout)
	})
	conn.OnClose(func(err error) {
		timer.Stop()
		s.finishCheck(cmp.Or(err, hardware.ErrClosed))
	})
}

// continueCheck runs the rest of a health check on its established connection.
func (s *server) continueCheck(conn *hardware.Conn) {
	address := s.healthCheckAddress()
	if s.balancer.config.CheckPath == "" {
		conn.Close()
		s.finishCheck(nil)
		return
	}
	if !s.check.usesTLS && s.isAPIServerAt(address) {
		conn.Close()
		s.finishCheck(s.recordHTTPStatus(400)) // Go's answer to plain HTTP on a TLS port
		return
	}
	s.healthCheckTransport = hardware.NewTransport(s.process(), hardware.TransportConfig{})
	s.healthCheckTransport.AdoptConn(address, conn)
	s.healthCheckTransport.Start(address, s.healthCheckRequest(), s.healthResponseTimeout(), func(resp any, err error) {
		var refusal apierrors.APIStatus
		if answer, ok := resp.(hardware.HTTPResponse); err == nil && ok {
			status, _ := answer.HTTPStatus()
			err = s.recordHTTPStatus(status)
		} else if errors.As(err, &refusal) {
			err = s.recordHTTPStatus(int(refusal.Status().Code))
		}
		s.finishCheck(err)
	})
}

// healthCheckAddress returns the address to which health checks are sent.
func (s *server) healthCheckAddress() string {
	if s.check.port == 0 {
		return s.address
	}
	host, _, _ := hardware.SplitAddress(s.address) // cannot fail: the parser has validated the address
	return fmt.Sprintf("%s:%d", host, s.check.port)
}

func (s *server) healthCheckRequest() *api.Request {
	return &api.Request{Verb: api.Get, Path: s.balancer.config.CheckPath, UserAgent: "haproxy"}
}

// isAPIServerAt reports whether an API server listens on the port of address, which is on the server's machine.
func (s *server) isAPIServerAt(address string) bool {
	_, port, _ := hardware.SplitAddress(address) // an invalid address matches no socket
	m := s.machine()
	return m != nil && slices.ContainsFunc(m.Sockets(), func(socket hardware.SocketInfo) bool {
		return socket.Listening && socket.LocalPort == port && socket.Process != nil && socket.Process.Name == "kube-apiserver"
	})
}

// wrongStatusError is the HTTP status of a failed health check.
type wrongStatusError int

func (e wrongStatusError) Error() string { return fmt.Sprintf("layer 7 wrong status, code %d", int(e)) }

// recordHTTPStatus records the HTTP status of a health check, and returns an error unless it is an expected one.
func (s *server) recordHTTPStatus(status int) error {
	s.lastCheckStatus = status
	if expected := s.balancer.config.expectedStatus; status == expected || expected == 0 && status >= 200 && status < 400 {
		return nil
	}
	return wrongStatusError(status)
}

// finishCheck records a health check's result and schedules the next check.
func (s *server) finishCheck(err error) {
	b := s.balancer
	if s.healthCheckTransport != nil {
		s.healthCheckTransport.Close()
		s.healthCheckTransport = nil
	}
	s.lastCheckEndedAt = b.process.Scope().Now()
	if p := b.process; p.Observed() {
		p.ReportTimer(CheckIntervalSetting, s.traceName(), s.lastCheckEndedAt, s.lastCheckEndedAt.Add(s.nextCheckDelay()))
	}
	first := !s.firstCheckDone
	s.firstCheckDone = true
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
	case first && b.trustsFirstCheck:
		s.setHealth(err, "")
	case s.up && s.checksTowardTransition >= s.check.fall:
		s.setHealth(err, fmt.Sprintf("fall %d", s.check.fall))
	case !s.up && s.checksTowardTransition >= s.check.rise:
		s.setHealth(nil, fmt.Sprintf("rise %d", s.check.rise))
	}
}

// nextCheckDelay returns the time from the end of the last check to the start of the next.
func (s *server) nextCheckDelay() time.Duration {
	if s.balancer.fixedRateChecks {
		return max(s.check.interval-s.lastCheckEndedAt.Sub(s.lastCheckStartedAt), 0)
	}
	return s.check.interval
}

// Resume restarts the health checks on the schedule they would have kept without quiescing.
func (s *server) Resume() {
	scope := s.process().Scope()
	since := scope.Now().Sub(s.lastCheckEndedAt)
	round := s.nextCheckDelay() + s.lastCheckEndedAt.Sub(s.lastCheckStartedAt)
	scope.After(max(s.nextCheckDelay()-since%round, 0), "check", s.startCheck)
}

// CheckIntervalSetting names the timer of a server's next health check for observers.
const CheckIntervalSetting = "inter"

// Schedule implements hardware.ScheduledChecker. It describes the health checks that are skipped while the cluster is idle.
func (s *server) Schedule() hardware.Schedule {
	took := s.lastCheckEndedAt.Sub(s.lastCheckStartedAt)
	pause := s.nextCheckDelay()
	return hardware.Schedule{Process: s.process(), Last: s.lastCheckStartedAt, Next: s.lastCheckEndedAt.Add(pause), Period: took + pause,
		Exchanges: []hardware.Exchange{{Request: s.healthCheckRequest(), Address: s.healthCheckAddress()}},
		Timers:    []hardware.TimerReset{{Setting: CheckIntervalSetting, Subject: s.traceName(), After: took, Length: pause}}}
}

func (s *server) traceName() string { return "server/apiserver/" + s.name }

// setHealth marks the server down if err is not nil, and up otherwise. It emits a trace event.
func (s *server) setHealth(err error, setting string) {
	b := s.balancer
	s.up, s.checksTowardTransition = err == nil, 0
	if b.logsTransitions {
		s.logTransition(err)
	}
	left := b.countUpServers()
	e := sim.Event{Level: sim.LevelSignificant, Reason: "ServerDown", Object: s.traceName(), Setting: setting,
		Message: fmt.Sprintf("Server apiserver/%s is DOWN, reason: %v; %d of %d servers are left for new connections",
			s.name, err, left, len(b.servers)),
		How: b.failureDetectionMethod, Count: int64(left), Total: int64(len(b.servers))}
	if b.config.LoopbackOnly {
		e.Name = "proxies"
	}
	if s.up {
		e.Reason, e.Cause = "ServerUp", b.process.Kernel().Trace().RecoveryEventOn(s.name, s.lastTransitionEvent)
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

// noResponseCause returns the trace event that may explain why a server has not responded since the given time. Servers that were already
// marked down then count only if nothing is wrong with the others, and of their outages the latest one does.
func (b *balancer) noResponseCause(since sim.Time) sim.EventID {
	const slowLinkDelay = time.Second // A heuristic: a shorter delay does not make a client give up.
	trace := b.process.Kernel().Trace()
	var obstacle, ofDownServer sim.EventID
	for _, s := range b.servers {
		m := s.machine()
		if m == nil {
			continue
		}
		_, port, _ := hardware.SplitAddress(s.address) // cannot fail: the parser has validated the address
		outage := b.process.NoResponseCause(m, "kube-apiserver", since)
		onPath := cmp.Or(b.process.Machine().FirewallCause(m, port, since), b.process.Machine().SlowLinkCause(m, slowLinkDelay, since))
		switch {
		case !s.up && s.lastTransitionEvent != 0 && trace.TimeOf(s.lastTransitionEvent) < since:
			ofDownServer = max(ofDownServer, cmp.Or(outage, onPath))
		case outage != 0:
			return outage
		default:
			obstacle = cmp.Or(obstacle, onPath)
		}
	}
	return cmp.Or(obstacle, ofDownServer)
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
		if s != avoid && s.mayGetNewConnection() && (best == nil || b.config.LeastConn && s.sessions < best.sessions) {
			best = s
		}
	}
	if best == nil {
		if avoid != nil && avoid.mayGetNewConnection() {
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

// mayGetNewConnection reports whether the server may get a new connection.
func (s *server) mayGetNewConnection() bool {
	b := s.balancer
	if s.backup { // backups are used only while no other server is available
		first := slices.IndexFunc(b.servers, func(other *server) bool { return other.backup && other.available() })
		return s.available() && (b.usesAllBackups || b.servers[first] == s) &&
			!slices.ContainsFunc(b.servers, func(other *server) bool { return !other.backup && other.available() })
	}
	return s.available()
}

// available is like mayGetNewConnection, but does not distinguish backup servers.
func (s *server) available() bool {
	b := s.balancer
	return s.up || !s.disabled && (b.failsOpen && b.countUpServers() == 0 || b.failTimeout > 0 && b.process.Scope().Now() >= s.retryAt)
}
