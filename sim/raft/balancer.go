package raft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// gRPC's connection backoff parameters (grpc backoff.DefaultConfig) and minimum connect timeout (grpc clientconn.go).
const (
	backoffBase           = time.Second
	backoffMax            = 120 * time.Second
	backoffJitterPerMille = 200 // per mille: ±20%
	minConnectTimeout     = 20 * time.Second
)

// connState is the gRPC connectivity state of the connection to one endpoint.
type connState uint8

const (
	connConnecting connState = iota
	connReady
	connTransientFailure
	connShutdown
)

// subConn maintains a client's connection to one endpoint. A lost connection is redialed immediately, and a failed
// attempt is retried after a backoff.
//
// Models gRPC's addrConn and pick_first under clientv3's round_robin balancer.
type subConn struct {
	client           *Client
	endpoint         string
	state            connState // the state seen by the balancer; a transient failure persists until the connection is ready
	dialing          bool
	failures         int
	conn             *hardware.Conn
	hello            *clientHello // the client's side of the handshake on conn; nil without credentials
	cancelDial       func()
	connectStartedAt sim.Time
	calls            []*clientCall
	keepaliveTimer   sim.Timer
	userTimeout      sim.Timer // TCP_USER_TIMEOUT timer; runs while sent data is unacknowledged
	pingOutstanding  bool
	lastSkippedPing  sim.Time    // time of the last ping that was skipped because it was certain to be answered
	receivedGoAway   bool        // the member has sent GOAWAY
	err              error       // error from the most recent connection attempt
	failureCause     sim.EventID // the trace event that explains why the attempt failed or the connection was lost
}

func (sc *subConn) connect() {
	c := sc.client
	if sc.dialing || sc.conn != nil || c.closed {
		return
	}
	sc.dialing, sc.connectStartedAt = true, c.now()
	if c.config.RejectBracketedIPv4 && HasBracketedIPv4(sc.endpoint) {
		sc.onConnectFailed(fmt.Errorf("transport: Error while dialing: dial tcp: address %s: too many colons in address",
			sc.endpoint))
		return
	}
	limit := max(minConnectTimeout, sc.backoff())
	timeout := c.scope().After(limit, "connect time-out", func() { sc.onConnectFailed(hardware.ErrDialTimeout) })
	sc.cancelDial = c.process.Dial(sc.endpoint, limit, func(conn *hardware.Conn, err error) {
		if err != nil {
			timeout.Stop()
			sc.onConnectFailed(fmt.Errorf("transport: Error while dialing: %w", err))
			return
		}
		sc.conn = conn
		if c.config.Credentials != nil {
			sc.hello = c.config.Credentials.hello(c.process, sc.endpoint)
			conn.Send(sc.hello)
		}
		conn.OnClose(func(err error) {
			timeout.Stop()
			sc.onConnectionLost(conn, err)
		})
		conn.OnMessage(func(msg any) {
			switch m := msg.(type) {
			case *settingsFrame:
				timeout.Stop()
				sc.onConnected(m)
			case *notGRPCResponse:
				timeout.Stop()
				sc.onConnectFailed(errNotGRPC)
			default:
				sc.receive(msg)
			}
		})
	})
}

// HasBracketedIPv4 reports whether a URL has brackets around a host that is not an IPv6 address.
func HasBracketedIPv4(url string) bool {
	_, rest, bracketed := strings.Cut(url, "://[")
	host, _, _ := strings.Cut(rest, "]")
	return bracketed && !strings.Contains(host, ":")
}

// backoff returns the minimum time between the start of one connection attempt and the next.
func (sc *subConn) backoff() time.Duration {
	if sc.failures == 0 {
		return backoffBase
	}
	d := backoffBase
	for i := 0; i < sc.failures && d < backoffMax; i++ {
		d = d * 16 / 10
	}
	d = min(d, backoffMax)
	return d - d*backoffJitterPerMille/1000 + time.Duration(sc.client.random().Int64N(int64(d)*2*backoffJitterPerMille/1000+1))
}

// onConnectFailed handles a failed connection attempt and schedules the next one.
func (sc *subConn) onConnectFailed(err error) {
	c := sc.client
	if !sc.dialing {
		return
	}
	sc.dialing = false
	sc.err = err
	sc.failureCause = c.process.Kernel().Cause()
	if sc.cancelDial != nil {
		sc.cancelDial()
	}
	if conn := sc.conn; conn != nil {
		sc.conn = nil
		conn.Close()
	}
	if c.config.OnDialFailed != nil {
		c.config.OnDialFailed(sc.endpoint, err)
	}
	sc.setState(connTransientFailure)
	wait := sc.backoff() - c.now().Sub(sc.connectStartedAt)
	sc.failures++
	c.scope().After(wait, "grpc back-off", sc.connect)
	c.stateChanged()
}

// setState changes the connection's state, and tells observers if that changes the result of Client.ReachableServers.
func (sc *subConn) setState(state connState) {
	if (state == connReady) != (sc.state == connReady) {
		sc.client.process.NotifyObservableStateChanged()
	}
	sc.state = state
}

// onConnected handles the member's initial settings frame.
func (sc *subConn) onConnected(first *settingsFrame) {
	c := sc.client
	if sc.hello != nil {
		if err := first.server.acceptClient(sc.conn.LocalAddress(), sc.hello); err != nil {
			sc.onConnectFailed(err)
			return
		}
	}
	sc.dialing = false
	sc.failures = 0
	sc.setState(connReady)
	sc.receivedGoAway = false
	sc.pingOutstanding = false
	if c.config.KeepAliveTime > 0 {
		sc.keepaliveTimer = c.scope().ScheduleRunnerAfter(c.config.KeepAliveTime, "keepalive", sc)
	}
	c.stateChanged()
}

// onConnectionLost fails the calls on a connection that has ended, and reconnects.
func (sc *subConn) onConnectionLost(conn *hardware.Conn, err error) {
	if sc.conn != conn {
		return
	}
	sc.conn = nil
	sc.keepaliveTimer.Stop()
	sc.userTimeout.Stop()
	if sc.dialing { // the connection ended before the settings frame arrived
		sc.onConnectFailed(fmt.Errorf("error reading server preface: %w", err))
		return
	}
	sc.setState(connConnecting)
	sc.failureCause = sc.client.process.Kernel().Cause()
	calls := sc.calls
	sc.calls = nil
	failure := &Error{CodeUnavailable, "error reading from server: " + err.Error(), false}
	if errors.Is(err, errKeepalive) { // the client has closed the connection itself
		failure = errKeepalive
	}
	sc.client.scope().After(0, "reconnect", sc.connect)
	for _, x := range calls {
		x.onFailure(failure)
	}
	sc.client.stateChanged()
}

// Run implements gRPC keepalive. It sends a ping after KeepAliveTime without incoming data, and closes the connection
// if nothing arrives within KeepAliveTimeout. Pings that are certain to be answered are skipped and need no timer.
func (sc *subConn) Run() {
	c := sc.client
	if sc.conn == nil {
		return
	}
	lastHeardAt := max(sc.conn.LastReceivedAt(), sc.lastSkippedPing)
	silent := c.now().Sub(lastHeardAt)
	switch {
	case (!sc.pingOutstanding || silent < c.config.KeepAliveTime) && sc.conn.Healthy():
		sc.pingOutstanding = false
		if silent >= c.config.KeepAliveTime {
			sc.lastSkippedPing = c.now()
		}
		sc.conn.QuiescePings(sc)
	case silent < c.config.KeepAliveTime:
		sc.pingOutstanding = false
		sc.keepaliveTimer = c.scope().ScheduleRunnerAfter(c.config.KeepAliveTime-silent, "keepalive", sc)
	case sc.pingOutstanding && silent >= c.config.KeepAliveTime+c.config.KeepAliveTimeout:
		conn := sc.conn
		c.process.Kernel().SetCause(conn.NoResponseCause(lastHeardAt))
		conn.Close()
		sc.onConnectionLost(conn, errKeepalive)
	case len(sc.calls) == 0: // gRPC sends no pings without an active stream
		sc.keepaliveTimer = c.scope().ScheduleRunnerAfter(c.config.KeepAliveTime, "keepalive", sc)
	default:
		if !sc.pingOutstanding {
			sc.pingOutstanding = true
			sc.conn.Send(pingFrame)
			sc.armTCPUserTimeout()
		}
		sc.keepaliveTimer = c.scope().ScheduleRunnerAfter(c.config.KeepAliveTimeout, "keepalive", sc)
	}
}

// Resume schedules the next ping as if all skipped pings had been sent and answered.
func (sc *subConn) Resume() {
	c := sc.client
	lastHeardAt := max(sc.conn.LastReceivedAt(), sc.lastSkippedPing)
	period := c.config.KeepAliveTime
	sc.lastSkippedPing = lastHeardAt.Add(c.now().Sub(lastHeardAt) / period * period)
	sc.keepaliveTimer = c.scope().ScheduleRunnerAt(sc.lastSkippedPing.Add(period), "keepalive", sc)
}

// armTCPUserTimeout closes the connection if sent data stays unacknowledged for KeepAliveTimeout, which gRPC sets as the
// socket's TCP_USER_TIMEOUT (internal/transport/http2_client.go). A hung process does not trigger this, because its
// kernel still acknowledges data.
func (sc *subConn) armTCPUserTimeout() {
	conn, limit := sc.conn, sc.client.config.KeepAliveTimeout
	if sc.client.config.KeepAliveTime == 0 || sc.userTimeout.Pending() || !conn.WouldGoUnacknowledged() {
		return
	}
	sc.userTimeout = sc.client.scope().After(limit, "TCP user time-out", func() {
		if sc.conn == conn && conn.WouldGoUnacknowledged() {
			sc.client.process.Kernel().SetCause(conn.NoResponseCause(sc.client.now().Add(-limit)))
			conn.Close()
			sc.onConnectionLost(conn, hardware.ErrTimedOut)
		}
	})
}

var errKeepalive = &Error{CodeUnavailable, "keepalive ping failed to receive ACK within timeout", false}

func (sc *subConn) receive(msg any) {
	switch m := msg.(type) {
	case *serverResponse:
		for i, x := range sc.calls {
			if x.frame.id != m.id {
				continue
			}
			if !m.moreFollow {
				last := len(sc.calls) - 1
				sc.calls[i] = sc.calls[last]
				sc.calls[last] = nil
				sc.calls = sc.calls[:last]
			}
			x.onResponse(m)
			break
		}
		if m.pooledAllocation != nil {
			m.pooledAllocation.recycle()
		}
		sc.maybeClose()
	case *goAway:
		sc.receivedGoAway = true
		sc.setState(connConnecting)
		sc.client.stateChanged()
		sc.maybeClose()
	}
}

// maybeClose closes a draining connection once its last request has finished, and reconnects.
func (sc *subConn) maybeClose() {
	if !sc.receivedGoAway || len(sc.calls) > 0 || sc.conn == nil {
		return
	}
	sc.conn.Close()
	sc.conn = nil
	sc.keepaliveTimer.Stop()
	sc.userTimeout.Stop()
	sc.connect()
}

// send sends a call's request on the connection.
func (sc *subConn) send(x *clientCall) {
	x.conn = sc
	sc.calls = append(sc.calls, x)
	sc.conn.Send(&x.frame)
	sc.armTCPUserTimeout()
}

// cancelCall removes a call from the connection and notifies the member.
func (sc *subConn) cancelCall(x *clientCall) {
	if i := slices.Index(sc.calls, x); i >= 0 {
		sc.calls = slices.Delete(sc.calls, i, i+1)
		if sc.conn != nil {
			sc.conn.Send(&clientCancel{x.frame.id})
		}
		sc.maybeClose()
	}
}
