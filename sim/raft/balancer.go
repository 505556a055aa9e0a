package raft

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/sim"
	"ksim/sim/hardware"
)

// gRPC's connection back-off (grpc backoff.DefaultConfig) and least time for one attempt (grpc clientconn.go).
const (
	backoffBase       = time.Second
	backoffMax        = 120 * time.Second
	backoffJitter     = 200 // per mille, both ways
	minConnectTimeout = 20 * time.Second
)

// connState is the state of a connection to one endpoint (grpc connectivity).
type connState uint8

const (
	connecting connState = iota
	ready
	transientFailure
	shutdown
)

// subConn is a client's connection to one endpoint, kept up: one that is lost is dialled again at once, a failed
// attempt is repeated after the back-off.
//
// Models gRPC's addrConn and pick_first under clientv3's round_robin balancer.
type subConn struct {
	client   *Client
	endpoint string
	state    connState // as the balancer sees it: after a failure, failure until ready
	dialing  bool
	failures int
	conn     *hardware.Conn
	cancel   func()
	began    sim.Time
	calls    []*call
	health   sim.Timer
	silence  sim.Timer // since something was sent that the other machine's kernel has not acknowledged
	pinged   bool
	answered sim.Time    // the last ping that was not sent, because its answer was certain
	drained  bool        // the member has sent GOAWAY
	err      error       // of the last attempt to connect
	failedBy sim.EventID // for the trace: why it failed, or why the connection was lost
}

func (sc *subConn) connect() {
	c := sc.client
	if sc.dialing || sc.conn != nil || c.closed {
		return
	}
	sc.dialing, sc.began = true, c.now()
	if c.config.StrictURLs && HasBracketedIPv4(sc.endpoint) {
		sc.failed(fmt.Errorf("transport: Error while dialing: dial tcp: address %s: too many colons in address",
			sc.endpoint))
		return
	}
	limit := max(minConnectTimeout, sc.backoff())
	timeout := c.scope().After(limit, "connect time-out", func() { sc.failed(hardware.ErrDialTimeout) })
	sc.cancel = c.process.Dial(sc.endpoint, limit, func(conn *hardware.Conn, err error) {
		if err != nil {
			timeout.Stop()
			sc.failed(fmt.Errorf("transport: Error while dialing: %w", err))
			return
		}
		sc.conn = conn
		if c.config.Credentials != nil {
			conn.Send(theHello)
		}
		conn.OnClose(func(err error) {
			timeout.Stop()
			sc.lost(conn, err)
		})
		conn.OnMessage(func(msg any) {
			switch m := msg.(type) {
			case *settings:
				timeout.Stop()
				sc.up(m)
			case *notGRPC:
				timeout.Stop()
				sc.failed(errNotGRPC)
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

// backoff is how long after the beginning of an attempt the next may begin.
func (sc *subConn) backoff() time.Duration {
	if sc.failures == 0 {
		return backoffBase
	}
	d := backoffBase
	for i := 0; i < sc.failures && d < backoffMax; i++ {
		d = d * 16 / 10
	}
	d = min(d, backoffMax)
	return d - d*backoffJitter/1000 + time.Duration(sc.client.random().Int64N(int64(d)*2*backoffJitter/1000+1))
}

// failed ends an attempt to connect.
func (sc *subConn) failed(err error) {
	c := sc.client
	if !sc.dialing {
		return
	}
	sc.dialing, sc.err, sc.failedBy = false, err, c.process.Kernel().Cause()
	if sc.cancel != nil {
		sc.cancel()
	}
	if conn := sc.conn; conn != nil {
		sc.conn = nil
		conn.Close()
	}
	if c.config.Unreachable != nil {
		c.config.Unreachable(sc.endpoint, err)
	}
	sc.state = transientFailure
	wait := sc.backoff() - c.now().Sub(sc.began)
	sc.failures++
	c.scope().After(wait, "grpc back-off", sc.connect)
	c.stateChanged()
}

// up is called with the member's first frame.
func (sc *subConn) up(first *settings) {
	c := sc.client
	if err := first.admits(c.config.Credentials); err != nil && !c.scope().Kernel().Broken("client certificate") {
		sc.failed(err)
		return
	}
	sc.dialing, sc.failures, sc.state, sc.drained, sc.pinged = false, 0, ready, false, false
	if c.config.KeepAliveTime > 0 {
		sc.health = c.scope().AfterRun(c.config.KeepAliveTime, "keepalive", sc)
	}
	c.stateChanged()
}

// lost is called when the connection has ended.
func (sc *subConn) lost(conn *hardware.Conn, err error) {
	if sc.conn != conn {
		return
	}
	sc.conn = nil
	sc.health.Stop()
	sc.silence.Stop()
	if sc.dialing { // before the settings came
		sc.failed(fmt.Errorf("error reading server preface: %w", err))
		return
	}
	sc.state, sc.failedBy = connecting, sc.client.process.Kernel().Cause()
	calls := sc.calls
	sc.calls = nil
	failure := &Error{Unavailable, "error reading from server: " + err.Error(), false}
	sc.client.scope().After(0, "reconnect", sc.connect)
	for _, x := range calls {
		x.failed(failure)
	}
	sc.client.stateChanged()
}

// Run is the keepalive: a ping when nothing has come for KeepAliveTime, and the end KeepAliveTimeout later. Pings whose
// answer is certain are not sent, and no timer runs for them.
func (sc *subConn) Run() {
	c := sc.client
	if sc.conn == nil {
		return
	}
	heard := max(sc.conn.Received(), sc.answered)
	silent := c.now().Sub(heard)
	switch {
	case (!sc.pinged || silent < c.config.KeepAliveTime) && sc.conn.Sound():
		sc.pinged = false
		if silent >= c.config.KeepAliveTime {
			sc.answered = c.now()
		}
		sc.conn.Rest(sc)
	case silent < c.config.KeepAliveTime:
		sc.pinged = false
		sc.health = c.scope().AfterRun(c.config.KeepAliveTime-silent, "keepalive", sc)
	case sc.pinged && silent >= c.config.KeepAliveTime+c.config.KeepAliveTimeout:
		conn := sc.conn
		c.process.Kernel().Because(conn.Silence(heard))
		conn.Close()
		sc.lost(conn, errKeepalive)
	case len(sc.calls) == 0: // no ping without a stream
		sc.health = c.scope().AfterRun(c.config.KeepAliveTime, "keepalive", sc)
	default:
		if !sc.pinged {
			sc.pinged = true
			sc.conn.Send(thePing)
			sc.awaitAck()
		}
		sc.health = c.scope().AfterRun(c.config.KeepAliveTimeout, "keepalive", sc)
	}
}

// Resume sets the timer for the next ping, as if all the earlier ones had been sent and answered.
func (sc *subConn) Resume() {
	c := sc.client
	heard, period := max(sc.conn.Received(), sc.answered), c.config.KeepAliveTime
	sc.answered = heard.Add(c.now().Sub(heard) / period * period)
	sc.health = c.scope().AtRun(sc.answered.Add(period), "keepalive", sc)
}

// awaitAck ends the connection when nothing that was sent has been acknowledged for KeepAliveTimeout: gRPC sets that as
// the socket's TCP_USER_TIMEOUT (internal/transport/http2_client.go). A process that hangs does not matter, its kernel
// acknowledges.
func (sc *subConn) awaitAck() {
	conn, limit := sc.conn, sc.client.config.KeepAliveTimeout
	if sc.client.config.KeepAliveTime == 0 || sc.silence.Pending() || !conn.Unacknowledged() {
		return
	}
	sc.silence = sc.client.scope().After(limit, "TCP user time-out", func() {
		if sc.conn == conn && conn.Unacknowledged() {
			sc.client.process.Kernel().Because(conn.Silence(sc.client.now().Add(-limit)))
			conn.Close()
			sc.lost(conn, hardware.ErrTimedOut)
		}
	})
}

var errKeepalive = &Error{Unavailable, "keepalive ping failed to receive ACK within timeout", false}

func (sc *subConn) receive(msg any) {
	switch m := msg.(type) {
	case *serverAnswer:
		for i, x := range sc.calls {
			if x.frame.id != m.id {
				continue
			}
			if !m.more {
				last := len(sc.calls) - 1
				sc.calls[i] = sc.calls[last]
				sc.calls[last] = nil
				sc.calls = sc.calls[:last]
			}
			x.received(m)
			break
		}
		if m.of != nil {
			m.of.taken()
		}
		sc.maybeClose()
	case *goAway:
		sc.drained = true
		sc.state = connecting
		sc.client.stateChanged()
		sc.maybeClose()
	}
}

// maybeClose closes a connection that takes no new requests once its last one has ended, and dials anew.
func (sc *subConn) maybeClose() {
	if !sc.drained || len(sc.calls) > 0 || sc.conn == nil {
		return
	}
	sc.conn.Close()
	sc.conn = nil
	sc.health.Stop()
	sc.silence.Stop()
	sc.connect()
}

// send puts a call on the connection.
func (sc *subConn) send(x *call) {
	x.on = sc
	sc.calls = append(sc.calls, x)
	sc.conn.Send(&x.frame)
	sc.awaitAck()
}

// forget takes a call off, telling the member.
func (sc *subConn) forget(x *call) {
	if i := slices.Index(sc.calls, x); i >= 0 {
		sc.calls = slices.Delete(sc.calls, i, i+1)
		if sc.conn != nil {
			sc.conn.Send(&clientCancel{x.frame.id})
		}
		sc.maybeClose()
	}
}
