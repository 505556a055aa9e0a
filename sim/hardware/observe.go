package hardware

import (
	"time"

	"ksim/sim"
)

// Observer is told what happens in a Datacenter. Its methods are called in the middle of events. They must not change
// anything in the simulation, so that a run is the same with and without an observer.
type Observer interface {
	// ConnOpened is called with both ends of a new connection, and the time at which the client began to dial.
	ConnOpened(client, server *Conn, dialed sim.Time)
	// ConnJoined is called when a proxy starts forwarding frames from one connection to another.
	ConnJoined(from, to *Conn)
	// ConnClosed is called when one end of a connection ceases to exist.
	ConnClosed(end *Conn)
	DialFailed(FailedDial)

	// MessageSent is called once for each message, at its original sender. The payload may be recycled afterward.
	MessageSent(*Message)
	// MessageArrived is called just before the receiver handles a message. Proxies that forward it do not count.
	MessageArrived(m *Message, at *Conn)

	// MachineChanged is called when a machine's power or processes are about to change, or have just changed.
	MachineChanged(*Machine)
	ProcessExited(*Process)
	// TimerSet is called when a process starts, resets or stops one of the timers that it reports.
	TimerSet(*Process, Countdown)
	// InternalEventReported is called with the value that a process passes to Process.Note. The package of the component
	// defines its type and meaning.
	InternalEventReported(p *Process, note any)

	// ChecksSkipped is called when a checker quiesces. Its schedule holds until ChecksResumed is called.
	ChecksSkipped(Schedule)
	ChecksResumed()
}

// SetObserver sets the datacenter's only observer. It must be called before the first event runs.
func (d *Datacenter) SetObserver(o Observer) { d.net.observer = o }

// Observer returns the datacenter's observer, or nil if it has none.
func (d *Datacenter) Observer() Observer { return d.net.observer }

// MessageKind is the role of a message in HTTP/2.
type MessageKind uint8

// The kinds of messages.
const (
	MessagePlain   = MessageKind(frameData) // sent with Conn.Send; the payload has a protocol of its own
	MessageRequest = MessageKind(frameRequest)
	MessageCancel  = MessageKind(frameCancel)
	MessageStream  = MessageKind(frameMessage) // one message of a stream, such as a watch event
	MessageReply   = MessageKind(frameReply)
	MessagePing    = MessageKind(framePing)
	MessagePong    = MessageKind(framePong)
)

// Message describes a message to an Observer.
type Message struct {
	From    *Conn
	Kind    MessageKind
	Stream  uint32 // the HTTP/2 stream ID, which a request shares with its responses
	Payload any
	Err     error
	// WouldArriveAt is set for a message that the simulator does not deliver, because it has no effect. It is when the
	// message would arrive. MessageArrived is not called for it.
	WouldArriveAt sim.Time
	// ObserverState is for the observer's own use: a value that it stores here in MessageSent is still there in MessageArrived.
	ObserverState any
}

// observeSend reports an outgoing frame to the observer. It returns the Message that must travel with the frame, so that its
// arrival can be reported, too.
func (c *Conn) observeSend(out frame) *Message {
	m := &Message{From: c, Kind: MessageKind(out.kind), Stream: out.id, Payload: out.payload, Err: out.err}
	c.net.observer.MessageSent(m)
	return m
}

// FailedDial describes a connection that could not be opened.
type FailedDial struct {
	Process *Process
	Began   sim.Time
	Machine *Machine // where the packets were sent, after NAT; nil if they went nowhere
	PodIP   string   // the IP address of the destination pod; "" if the destination is the machine itself
	Port    int
	Err     error
}

// Owner returns the machine and process that own this end of the connection. If a container owns it, process is nil and pod is the pod's
// trace name. It is for observers only.
func (c *Conn) Owner() (machine *Machine, process *Process, pod string) {
	return c.machine, c.socketSet.process, c.socketSet.Pod
}

// WouldBeReset reports whether the connection is half-open, and the other machine would answer its next packet with a reset. It is for
// observers only.
func (c *Conn) WouldBeReset() bool { return !c.closed && c.peer.closed && c.packetsPass() }

// packetsPass reports whether both machines respond, and the connection's packets pass in both directions.
func (c *Conn) packetsPass() bool {
	from, to := c.machine, c.peer.machine
	return from.isResponsive() && to.isResponsive() && !c.isCut() && !c.net.losesEveryPacket(from, to) && !c.net.losesEveryPacket(to, from)
}

// ReachablePeer returns the process at the other end if the connection is open and its packets pass in both directions, or else
// nil. An established connection can outlast a firewall rule that blocks new ones. It is for observers only.
func (c *Conn) ReachablePeer() *Process {
	if c.closed || c.peer.closed || !c.packetsPass() {
		return nil
	}
	_, process, _ := c.peer.Owner()
	return process
}

// ServerPort returns the port, after NAT, at which the connection was accepted.
func (c *Conn) ServerPort() int { return c.syn.DestinationPort }

// Countdown is one run of a timer that a process reports to the observer.
type Countdown struct {
	Setting         string   // the flag or field that sets how long the timer runs
	Subject         string   // what the timer waits for, such as node/worker-1; "" if the process has only one such timer
	Start, Deadline sim.Time // both are 0 if the timer is stopped
}

// Observed reports whether the datacenter has an observer. Check it before doing any work to report something.
func (p *Process) Observed() bool { return p.machine.datacenter.net.observer != nil }

// IsPeriodicCheck reports whether the process was started with StartPeriodicCheckProcess.
func (p *Process) IsPeriodicCheck() bool { return p.isPeriodicCheck }

// ReportTimer tells the observer, if there is one, that a timer of the process runs from start until deadline.
func (p *Process) ReportTimer(setting, subject string, start, deadline sim.Time) {
	if o := p.machine.datacenter.net.observer; o != nil && p.alive {
		o.TimerSet(p, Countdown{Setting: setting, Subject: subject, Start: start, Deadline: deadline})
	}
}

// ReportTimerStopped tells the observer, if there is one, that a timer has fired or was canceled. The timers of a process
// that exits need not be reported.
func (p *Process) ReportTimerStopped(setting, subject string) { p.ReportTimer(setting, subject, 0, 0) }

// Note passes the observer an internal event of the process that is not visible in any message, such as etcd applying an entry. It
// may be called only if Observed is true.
func (p *Process) Note(note any) { p.machine.datacenter.net.observer.InternalEventReported(p, note) }

// Schedule describes the rounds of a periodic check, such as a heartbeat, that are skipped while the cluster is idle (quiesced), so
// that an observer can reconstruct them. Each skipped round repeats the latest real requests and responses of the check, with the same
// delays. The zero Schedule describes nothing.
type Schedule struct {
	Process *Process
	Last    sim.Time      // when the last real round began
	Next    sim.Time      // when the first skipped round begins
	Period  time.Duration // time between the starts of consecutive rounds, excluding Jitter
	Jitter  *Jitter       // nil if rounds are evenly spaced

	Exchanges []Exchange
	Timers    []TimerReset
}

// Jitter is a random pause that is added to each period of a Schedule.
type Jitter struct {
	Random   *sim.RandomStream // a copy of the stream from which the checker will draw its pauses
	Pause    time.Duration     // Pause and PerMille are the arguments of RandomStream.Jitter
	PerMille int64
}

// Exchange identifies a request, with its response, that each round of a Schedule repeats.
type Exchange struct {
	Request any    // a payload like the one that the checker sends
	Address string // the request's destination; "" if the process sends such requests to only one address
}

// TimerReset is a reported timer that each round of a Schedule restarts.
type TimerReset struct {
	Setting, Subject string
	After            time.Duration // time from the start of the round until the timer is reset
	Length           time.Duration
}

// The environment variables that set client-go's HTTP/2 health check (apimachinery pkg/util/net/http.go, v0.36). They name
// its timers for observers.
const (
	ReadIdleTimeoutSetting = "HTTP2_READ_IDLE_TIMEOUT_SECONDS"
	PingTimeoutSetting     = "HTTP2_PING_TIMEOUT_SECONDS"
)

// reportPing reports the HTTP/2 health check's timers to the observer when a ping is sent. The read idle timer is reported only after it
// has expired, because every frame resets it.
func (cc *clientConn) reportPing() {
	p, addr := cc.endpoint.transport.process, cc.endpoint.addr
	if !p.Observed() {
		return
	}
	now := p.Kernel().Now()
	p.ReportTimer(ReadIdleTimeoutSetting, addr, cc.conn.lastReceived, cc.conn.lastReceived.Add(cc.readIdleTimeout))
	p.ReportTimerStopped(ReadIdleTimeoutSetting, addr)
	p.ReportTimer(PingTimeoutSetting, addr, now, now.Add(cc.pingTimeout))
}

// reportPingEnded tells the observer that the ping timeout has stopped, if a ping was outstanding.
func (cc *clientConn) reportPingEnded() {
	if cc.pingOutstanding {
		cc.endpoint.transport.process.ReportTimerStopped(PingTimeoutSetting, cc.endpoint.addr)
	}
}
