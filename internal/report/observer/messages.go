package observer

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"ksim/internal/report/film"
	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// backgroundLens is the film.Lens of messages that belong to none of the topics that a viewer can select, such as health checks.
const backgroundLens film.Lens = ""

// message is a film.Message under construction. recordedMessage fills in its path, its times, and the log index and trace event of its
// etcd write.
type message struct {
	film.Message
	sequenceNumber    int // counts messages in the order in which they were sent
	sentAt, arrivedAt sim.Time
	connection        *connection // nil if the message had no connection, in which case Path is set instead
	fromServer        bool
	hopsOnArrival     int            // the length of the connection's path when the message arrived
	callID            uint64         // pairs a request with its response on a connection
	awaitsReply       bool           // the message is a request that the server will answer on the same connection
	isCancellation    bool           // the message only tells the server that the client has given up a call, and is not recorded
	raftRequest       raftRequestKey // set if the message is a Raft request that expects a response
	target            objectRef      // what a request to the API is about
	nameOffset        int            // where the name of Object begins in Label; 0 if the label does not name it
	response          *message
	write             *etcdWrite // the write to etcd that the message carries or reports
}

// MessageSent implements hardware.Observer.
func (o *Observer) MessageSent(sent *hardware.Message) {
	end := o.connectionEnds[sent.From]
	if end == nil {
		return
	}
	m := &message{sentAt: o.kernel.Now(), connection: end.connection.clientConnection(), fromServer: end.isServer,
		callID: uint64(sent.Stream)}
	m.CauseEventID = uint64(o.kernel.Cause())
	if !o.describe(m, sent, end) {
		return
	}
	sent.ObserverState = m
	if m.isCancellation {
		return
	}
	if sent.WouldArriveAt != 0 {
		m.Reconstructed = true
		m.arrive(sent.WouldArriveAt)
	}
	o.rememberIfPeriodic(m, sent)
	o.add(m)
}

// describe fills in the kind, label and related fields of m from the sent message. It returns false if the message is to be ignored.
func (o *Observer) describe(m *message, sent *hardware.Message, end *connectionEnd) bool {
	switch sent.Kind {
	case hardware.MessagePlain:
		return o.describeEtcdMessage(m, sent, end)
	case hardware.MessageRequest:
		o.describeHTTPRequest(m, sent.Payload)
		o.beginExchange(m)
		m.awaitsReply = true
	case hardware.MessageReply:
		request := end.matchResponse(m)
		if request == nil {
			return false
		}
		o.describeHTTPResponse(m, request, sent.Payload, sent.Err)
	case hardware.MessageStream:
		event, isWatchEvent := sent.Payload.(*api.WatchEvent)
		if watch := end.requests[m.callID]; isWatchEvent && watch != nil && watch.target.resource != nil {
			o.describeWatchEvent(m, watch, event)
		} else {
			m.Kind = film.OtherMessage
			m.Label = "stream data"
		}
	case hardware.MessageCancel:
		m.isCancellation = true
	case hardware.MessagePing:
		m.Kind = film.HealthCheck
		m.Label = "ping"
		if m.connection.path[0].Name() == film.Kubelet {
			m.Lens = film.LensHeartbeats
		}
		o.beginExchange(m)
		m.awaitsReply = true
	case hardware.MessagePong:
		m.Kind = film.HealthCheckResponse
		m.Label = "pong"
		return end.matchResponse(m) != nil
	default:
		return false
	}
	return true
}

func (o *Observer) beginExchange(request *message) {
	o.exchangeCount++
	request.ExchangeID = o.exchangeCount
}

// matchResponse makes m the response to the request with the same ID, and returns that request, or nil if there is none.
func (e *connectionEnd) matchResponse(m *message) *message {
	request := e.requests[m.callID]
	if request != nil {
		delete(e.requests, m.callID)
		m.markAsResponseTo(request)
	}
	return request
}

// markAsResponseTo records m as the response to a request, and copies the fields that say what the request is about.
func (m *message) markAsResponseTo(request *message) {
	request.response = m
	m.ExchangeID = request.ExchangeID
	m.Lens = request.Lens
	m.Verb = request.Verb
	m.Object = request.Object
	m.Service = request.Service
	m.write = request.write
}

// MessageArrived implements hardware.Observer.
func (o *Observer) MessageArrived(sent *hardware.Message, at *hardware.Conn) {
	m, isKnown := sent.ObserverState.(*message)
	end := o.connectionEnds[at]
	if !isKnown || end == nil {
		return
	}
	m.arrive(o.kernel.Now())
	o.deliveredMessage = m
	switch {
	case m.isCancellation:
		delete(end.requests, m.callID)
	case m.awaitsReply:
		if end.requests == nil {
			end.requests = map[uint64]*message{}
		}
		end.requests[m.callID] = m
	case m.raftRequest != raftRequestKey{}:
		_, member, _ := at.Owner()
		o.process(member).receiveRaftRequest(m)
	}
}

func (m *message) arrive(at sim.Time) {
	m.arrivedAt = at
	m.hopsOnArrival = len(m.connection.path)
}

// hasArrived reports whether the message has reached its final receiver. It is false for a message that has only reached a proxy, if the
// proxy has since extended the connection to a server.
func (m *message) hasArrived() bool {
	return m.arrivedAt != 0 && m.hopsOnArrival == len(m.connection.path)
}

// DialFailed implements hardware.Observer. The attempt is recorded as a message that never arrived.
func (o *Observer) DialFailed(dial hardware.FailedDial) {
	if !o.started || !o.isRecorded(dial.Process.Machine(), dial.Process) {
		return
	}
	client := o.process(dial.Process).endpoint
	m := &message{sentAt: max(dial.Began, o.start)}
	m.Path = []film.Endpoint{client}
	if server := o.endpointAt(dial); server != "" {
		m.Path = append(m.Path, server)
	}
	m.Kind = film.OtherMessage
	m.Lens = lensOfClient(client.Name())
	m.Label = "connect"
	m.CauseEventID = uint64(o.kernel.Cause())
	m.Failed = true
	m.Failure = describeDialError(dial.Err)
	if probe := probeOf(dial.Process); probe != "" {
		o.markUserRequest(m, probe)
	}
	o.add(m)
}

// endpointAt returns the endpoint that was last seen at the address of a failed dial, or "" if there was none.
func (o *Observer) endpointAt(dial hardware.FailedDial) film.Endpoint {
	if pod := o.state.podsByIP[dial.PodIP]; pod != "" {
		return film.NewEndpoint(dial.Machine.Name, sanitized(pod))
	}
	if dial.PodIP != "" {
		return ""
	}
	return o.listeners[listenerAddress{dial.Machine, dial.Port}]
}

// lensOfClient returns the topic, such as heartbeats or Leases, under which a program's failed attempts to connect are shown.
func lensOfClient(program string) film.Lens {
	switch program {
	case film.Kubelet:
		return film.LensHeartbeats
	case film.ControllerManager, film.Scheduler:
		return film.LensLeases
	}
	if isCommandLineClient(program) {
		return film.LensWrite
	}
	return backgroundLens
}

// isCommandLineClient reports whether a program is a command-line client, such as kubectl.
func isCommandLineClient(program string) bool {
	return program == "kubectl" || program == "etcdctl" || program == "kubeadm"
}

func describeDialError(err error) string {
	switch {
	case errors.Is(err, hardware.ErrRefused):
		return "connection refused"
	case errors.Is(err, hardware.ErrUnreachable), errors.Is(err, hardware.ErrNetworkUnreachable):
		return "no route to host"
	case errors.Is(err, hardware.ErrDialTimeout), errors.Is(err, hardware.ErrConnectTimedOut):
		return "timed out"
	}
	return err.Error()
}

// InternalEventReported implements hardware.Observer.
func (o *Observer) InternalEventReported(_ *hardware.Process, note any) {
	switch n := note.(type) {
	case raft.ProposalNotification:
		if m := o.deliveredMessage; m != nil && m.Kind == film.EtcdRequest && m.arrivedAt == o.kernel.Now() {
			o.writes.recordProposal(m.write, n.ID)
		}
	case raft.ApplyNotification:
		o.writes.recordApply(n)
	}
}

// add puts a message into the recording, if that has started.
func (o *Observer) add(m *message) {
	if !o.started || m.sentAt < o.start {
		return
	}
	o.messageCount++
	m.sequenceNumber = o.messageCount
	t := o.messageTracks[m.Lens]
	t.messages = append(t.messages, m)
	t.recordCount++
}

// maxFlightTime is how long before the end of a recording a message may have been sent and still count as on its way. A
// heuristic: longer than the latency of a slow link.
const maxFlightTime = time.Second

// isUnderWay reports whether a message is still in flight at the end of the recording: it has not arrived, but was sent only recently
// and over a working connection.
func (m *message) isUnderWay(end sim.Time) bool {
	c := m.connection
	if c == nil || m.hasArrived() || end.Sub(m.sentAt) > maxFlightTime {
		return false
	}
	return c.client != nil && c.brokenAt == 0 && !c.client.IsUnresponsive()
}

// recordedMessages returns the real and the reconstructed messages in the order in which they were sent. A message that is
// still under way at the end is left out, because it would look lost.
func (o *Observer) recordedMessages(kept map[film.Lens]windows, reconstructed []*message, end sim.Time) []film.Message {
	all := reconstructed
	for _, lens := range allLenses() {
		for _, m := range o.messageTracks[lens].messages {
			if kept[lens].contain(m.sentAt) && !m.isUnderWay(end) {
				all = append(all, m)
			}
		}
	}
	slices.SortFunc(all, func(a, b *message) int {
		return cmp.Or(cmp.Compare(a.sentAt, b.sentAt), cmp.Compare(a.sequenceNumber, b.sequenceNumber))
	})
	namespaces := o.namespacesToShow(all)
	recorded := make([]film.Message, len(all))
	for i, m := range all {
		recorded[i] = o.recordedMessage(m, namespaces[m.Object])
	}
	return recorded
}

// recordedMessage returns the final form of a message. namespace, unless it is "", is added to the name of the object in its label.
func (o *Observer) recordedMessage(m *message, namespace string) film.Message {
	r := m.Message
	r.Sent = o.seconds(m.sentAt)
	if m.hasArrived() {
		r.ArrivedAt = o.nonZeroSecondsOf(m.arrivedAt)
	}
	switch {
	case m.connection == nil:
	case m.fromServer:
		r.Path = m.connection.returnPath
	default:
		r.Path = m.connection.path
	}
	if w := m.write; w != nil {
		r.WriteEventID = uint64(w.event)
		r.Index = cmp.Or(r.Index, w.raftIndex)
	}
	if namespace != "" && m.nameOffset > 0 {
		r.Label = r.Label[:m.nameOffset] + namespace + "/" + r.Label[m.nameOffset:]
	}
	r.Label = sanitized(r.Label)
	r.Verb = sanitized(r.Verb)
	r.Object = sanitized(r.Object)
	r.Failure = sanitized(r.Failure)
	return r
}
