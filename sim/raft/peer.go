package raft

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/logline"
)

// peerTransport carries raft messages to and from the other members.
//
// Models etcd's rafthttp (server/etcdserver/api/rafthttp, v3.6): each member dials every other member and reads that
// member's messages from the connection, so each pair has two streams. While a stream is down, messages are posted
// through the pipeline. Leaves out: the separate version 2 message stream.
type peerTransport struct {
	connectionChanges int // see Server.PeerConnectionChanges

	server         *Server
	peers          []*peer    // the peers, sorted by ID
	initialMembers memberList // members known at startup, used until the raft log provides the membership
	remotes        []*peer    // senders that are not known members; see findPeerOrRemote
}

// peer is the connection state for one other member.
type peer struct {
	id                     uint64
	urls                   []string
	nextURL                int            // index of the URL to dial next
	inboundConn            *hardware.Conn // the stream that we dialed, on which the peer sends to us
	outboundConn           *hardware.Conn // the stream that the peer dialed, on which we send to it
	dialing                bool
	cancelDial             func()
	redialTimer            sim.Timer
	removedFromCluster     bool     // the peer was removed from the cluster and is about to be dropped
	dropped                bool     // the peer has been dropped
	activeSince            sim.Time // when both streams became established; -1 if either is down
	lastSent               sim.Time
	lastAck                appendAck   // the last append acknowledgment sent to the peer on this stream
	lastDriftWarning       sim.Time    // when the last clock drift warning was logged
	postsInFlight          int         // number of messages in flight through the pipeline
	lastRejection          string      // the last rejection status that was logged
	dialError              error       // error from the most recent dial, for logging
	handshakeFails         bool        // the last handshake on a stream that we dialed has failed
	clusterIDMismatchEvent sim.EventID // the trace event for a cluster ID mismatch with the peer; 0 once the peer is active
	lastProbeWarning       sim.Time
	version                string // the etcd version with which the peer last opened a stream
}

// appendAck is the content of a follower's MsgAppResp, together with its commit index at the time.
type appendAck struct{ term, index, committed uint64 }

// isRedundantAck reports whether m only acknowledges a new commit index from the leader. Such responses are a fifth of
// all messages, and raft ignores them. A repeated response without a new commit index is not redundant, because a
// leader that is probing the follower waits for it.
func (p *peer) isRedundantAck(m *pb.Message, committed uint64) bool {
	if m.GetType() != pb.MsgAppResp {
		return false
	}
	if m.GetReject() { // the leader is searching for where the logs diverge and needs the next acknowledgment
		p.lastAck = appendAck{}
		return false
	}
	was := p.lastAck
	now := appendAck{m.GetTerm(), m.GetIndex(), committed}
	p.lastAck = now
	return now.term == was.term && now.index == was.index && now.committed > was.committed
}

// The messages of the peer protocol. Raft messages need no type here, because they are sent unwrapped.
type (
	// peerStreamRequest opens a stream on which the dialed member sends to the dialing member.
	peerStreamRequest struct {
		from, to, cluster uint64
		urls              []string
		version           string // the etcd version of the dialing member
	}
	// peerRejection is an HTTP error response to a peer: 412 for the wrong cluster or member, 410 for a removed member,
	// and 404 for a member that is not known yet.
	peerRejection struct {
		status     int
		cluster    uint64
		startEvent sim.EventID // the trace event for the sender's start
	}
	linkHeartbeat struct{}
	// membersRequest represents GET /members.
	membersRequest  struct{}
	membersResponse struct{ cluster *membership }
	// snapshotPost represents POST /raft/snapshot: a MsgSnap together with the database.
	snapshotPost struct {
		message *pb.Message
		db      *Database
		cluster uint64
	}
	// messagePost represents POST /raft, which carries one message while there is no stream.
	messagePost struct {
		message *pb.Message
		cluster uint64
		urls    []string // the sender's peer URLs
	}
	// peerRequest forwards a request that only the leader can serve. The reply is a peerResponse.
	peerRequest  struct{ request any }
	peerResponse struct {
		response any
		err      error
	}
	peerPostAck struct{}
)

var linkHeartbeatMessage = &linkHeartbeat{}

// update reconciles the peers with the membership, dialing new members and dropping removed ones.
func (p *peerTransport) update() {
	s := p.server
	known := s.cluster.members
	if len(known) == 0 {
		known = p.initialMembers
	}
	for _, m := range known {
		if m.ID == s.id || s.cluster.removed[m.ID] {
			continue
		}
		if x := p.find(m.ID); x != nil {
			x.urls = m.PeerURLs
			continue
		}
		p.add(&peer{id: m.ID, urls: m.PeerURLs, activeSince: -1})
	}
	for _, x := range p.peers {
		if s.cluster.removed[x.id] && !x.removedFromCluster {
			// Defer the removal until the current messages are sent, so that the removed member learns that its removal is
			// committed.
			x.removedFromCluster = true
			s.scope.After(0, "removed peer", func() { p.remove(x) })
		}
	}
}

// find returns the peer with the given ID, or nil if there is none.
func (p *peerTransport) find(id uint64) *peer {
	for _, x := range p.peers {
		if x.id == id {
			return x
		}
	}
	return nil
}

func (p *peerTransport) add(x *peer) {
	p.peers = append(p.peers, x)
	p.server.log.info("rafthttp/transport.go:317", "added remote peer", "local-member-id", logline.FormatID(p.server.id),
		"remote-peer-id", logline.FormatID(x.id), "remote-peer-urls", x.urls)
	sort.Slice(p.peers, func(i, j int) bool { return p.peers[i].id < p.peers[j].id })
	p.dial(x)
}

// remove drops a peer. Its connections are closed after a delay, so that it can still learn of its removal.
func (p *peerTransport) remove(x *peer) {
	x.dropped = true
	p.peers = slices.DeleteFunc(p.peers, func(other *peer) bool { return other == x })
	x.redialTimer.Stop()
	if x.cancelDial != nil {
		x.cancelDial()
	}
	p.server.scope.After(p.server.config.ElectionTimeout, "removed peer", func() {
		for _, c := range [...]*hardware.Conn{x.inboundConn, x.outboundConn} {
			if c != nil {
				c.Close()
			}
		}
	})
}

// dial opens the stream on which a peer sends to us.
func (p *peerTransport) dial(x *peer) {
	s := p.server
	if x.dialing || x.inboundConn != nil || x.dropped || len(x.urls) == 0 {
		return
	}
	x.dialing = true
	x.redialTimer.Stop()
	url := x.urls[x.nextURL%len(x.urls)]
	// The timeout is 1 s plus the election timeout, as in config.ServerConfig.PeerDialTimeout.
	x.cancelDial = s.process.Dial(url, s.config.ElectionTimeout+baseDialTimeout, func(c *hardware.Conn, err error) {
		x.dialing, x.cancelDial = false, nil
		x.dialError = err
		if err != nil {
			x.nextURL++
			p.retryLater(x)
			return
		}
		s.quiescence.onStreamChanged()
		// resend the next acknowledgment, since the leader may have marked us unreachable
		x.inboundConn, x.lastAck = c, appendAck{}
		c.OnMessage(func(msg any) { p.receive(x, c, msg) })
		c.OnClose(func(err error) { p.onInboundLost(x, c, err) })
		c.Send(s.withPeerHello(url, &peerStreamRequest{s.id, x.id, s.cluster.id, s.config.AdvertisePeerURLs, s.config.Version}))
	})
}

func (p *peerTransport) retryLater(x *peer) {
	x.redialTimer = p.server.scope.After(dialRetryInterval, "dial peer", func() { p.dial(x) })
}

func (p *peerTransport) onInboundLost(x *peer, c *hardware.Conn, why error) {
	if x.inboundConn != c {
		return
	}
	x.inboundConn = nil
	p.markInactive(x, why)
	p.retryLater(x)
}

// streamMsgApp is the name of the peer stream in etcd's log messages.
const streamMsgApp = "stream MsgApp v2"

func (p *peerTransport) markInactive(x *peer, why error) {
	if x.activeSince >= 0 {
		x.activeSince = -1
		p.server.quiescence.onStreamChanged()
		p.server.log.warn("rafthttp/stream.go:420", "lost TCP streaming connection with remote peer", "stream-reader-type",
			streamMsgApp, "local-member-id", logline.FormatID(p.server.id), "remote-peer-id", logline.FormatID(x.id), "error", why.Error())
		p.server.log.warn("rafthttp/peer_status.go:66", "peer became inactive (message send to peer failed)", "peer-id",
			logline.FormatID(x.id), "error", fmt.Sprintf("failed to read %x on %s (%s)", x.id, streamMsgApp, why))
	}
}

func (p *peerTransport) notifyConnectionChanged() {
	p.connectionChanges++
	p.server.process.NotifyObservableStateChanged()
}

// PeerConnectionChanges counts the times that a stream from a peer has opened or closed, or that handshakes with a peer have started
// or stopped failing. It is for observers.
func (s *Server) PeerConnectionChanges() int { return s.peers.connectionChanges }

// HasWorkingStream reports whether this member has accepted a stream from the given member, and that stream still carries packets. It is
// for observers.
func (s *Server) HasWorkingStream(memberID uint64) bool {
	x := s.peers.find(memberID)
	return x != nil && x.outboundConn != nil && x.outboundConn.ReachablePeer() != nil
}

func (p *peerTransport) markActive(x *peer) {
	if x.inboundConn != nil && x.outboundConn != nil && x.activeSince < 0 {
		x.activeSince = p.server.kernel.Now()
		x.clusterIDMismatchEvent = 0
		p.server.log.info("rafthttp/peer_status.go:53", "peer became active", "peer-id", logline.FormatID(x.id))
		p.server.log.info("rafthttp/stream.go:411", "established TCP streaming connection with remote peer",
			"stream-reader-type", streamMsgApp, "local-member-id", logline.FormatID(p.server.id), "remote-peer-id", logline.FormatID(x.id))
	}
}

// receive handles a message on a stream that we dialed.
func (p *peerTransport) receive(x *peer, c *hardware.Conn, msg any) {
	s := p.server
	if _, failed := msg.(*handshakeFailure); x.handshakeFails && !failed {
		p.setHandshakeFails(x, false)
	}
	switch m := msg.(type) {
	case *pb.Message:
		if x.dropped || m.GetTo() != s.id {
			return
		}
		if x.activeSince < 0 {
			p.markActive(x)
		}
		p.process(m)
	case *linkHeartbeat: // two followers exchange nothing but link heartbeats
		if x.activeSince < 0 && !x.dropped {
			p.markActive(x)
		}
	case *quiesceNotice:
		if x.id == s.lead {
			s.quiescence.tryQuiesce(m)
		}
	case *handshakeFailure:
		x.dialError = m.err
		p.setHandshakeFails(x, true)
		c.Close()
		p.onInboundLost(x, c, m.err)
	case *peerRejection:
		p.onRejected(x, m)
		if x.inboundConn == c {
			x.inboundConn = nil
			p.retryLater(x)
		}
		c.Close()
	}
}

// process passes a message to raft, unless the sender has been removed.
func (p *peerTransport) process(m *pb.Message) {
	s := p.server
	if m.GetFrom() == s.lead {
		s.lastLeaderContact = s.kernel.Now()
	}
	if s.cluster.removed[m.GetFrom()] {
		return
	}
	s.step(m)
}

// rejectPeer returns the response with which the member rejects a peer's request.
func (s *Server) rejectPeer(status int) *peerRejection {
	return &peerRejection{status: status, cluster: s.cluster.id, startEvent: s.startEvent}
}

func (p *peerTransport) onRejected(x *peer, r *peerRejection) {
	s := p.server
	switch r.status {
	case 410:
		s.exitAfterRemoval()
	case 412:
		if x.lastRejection != "412" && r.cluster != s.cluster.id {
			x.lastRejection = "412"
			s.log.warn("rafthttp/stream.go:653", "request sent was ignored by remote peer due to cluster ID mismatch",
				"remote-peer-id", logline.FormatID(x.id), "remote-peer-cluster-id", logline.FormatID(r.cluster), "local-member-id",
				logline.FormatID(s.id), "local-member-cluster-id", logline.FormatID(s.cluster.id), "error", "cluster ID mismatch")
			s.kernel.SetCause(max(s.startEvent, r.startEvent)) // The mismatch began when the later of the two members started.
			x.clusterIDMismatchEvent = s.emitTraceEvent(sim.LevelSignificant, "ClusterIDMismatch", s.config.Name+
				" is ignored by a peer of another cluster: cluster ID mismatch")
		}
	}
}

// accept serves a connection on the peer port.
func (p *peerTransport) accept(c *hardware.Conn) {
	hardware.NewServer(p.server.servePeerPort).ShareConn(c, func() {}, func(msg any) {
		if hello, ok := msg.(*peerHello); ok {
			if !p.server.acceptPeer(c, hello.clientHello) {
				return
			}
			msg = hello.request
		}
		switch m := msg.(type) {
		case *peerStreamRequest:
			p.serveStream(c, m)
		case *membersRequest:
			c.Send(&membersResponse{p.knownMembership()})
		case *snapshotPost:
			p.handleSnapshotPost(c, m)
		case *messagePost:
			p.handleMessagePost(c, m)
		case *clientHello:
			c.Send(&notGRPCResponse{})
		case *peerRequest:
			p.serveForwarded(m.request, func(response any, err error) { c.Send(&peerResponse{response, err}) })
		}
	})
}

// serveForwarded serves a request that a peer forwarded because only the leader can handle it.
func (p *peerTransport) serveForwarded(request any, reply func(any, error)) {
	s := p.server
	if r, ok := request.(*MemberPromoteRequest); ok && s.isLeader() {
		s.promoteOnLeader(r, reply)
		return
	}
	if !s.isLeader() || !s.lessor.primary {
		reply(nil, ErrNotLeader)
		return
	}
	reply(s.lessor.serveLocally(request))
}

// knownMembership returns the membership for a GET /members response.
func (p *peerTransport) knownMembership() *membership {
	known := p.server.cluster.clone()
	if len(known.members) == 0 {
		known.members = slices.Clone(p.initialMembers)
	}
	return known
}

func (p *peerTransport) serveStream(c *hardware.Conn, r *peerStreamRequest) {
	s := p.server
	switch {
	case r.cluster != s.cluster.id:
		s.log.warn("rafthttp/http.go:511", "request cluster ID mismatch", "local-member-id", logline.FormatID(s.id),
			"local-member-cluster-id", logline.FormatID(s.cluster.id), "local-member-server-version", s.config.Version,
			"local-member-server-minimum-cluster-version", "3.0.0", "remote-peer-server-name", logline.FormatID(r.from),
			"remote-peer-server-version", r.version, "remote-peer-server-minimum-cluster-version", "3.0.0",
			"remote-peer-cluster-id", logline.FormatID(r.cluster))
		c.Send(s.rejectPeer(412))
		return
	case s.cluster.removed[r.from]:
		s.log.warn("rafthttp/http.go:405", "rejected stream from remote peer because it was removed", "local-member-id",
			logline.FormatID(s.id), "remote-peer-id-stream-handler", logline.FormatID(s.id), "remote-peer-id-from", logline.FormatID(r.from))
		c.Send(s.rejectPeer(410))
		return
	case r.to != s.id:
		c.Send(s.rejectPeer(412))
		return
	}
	x := p.find(r.from)
	if x == nil { // the peer was added by entries that this member has not applied yet
		s.log.warn("rafthttp/http.go:424", "failed to find remote peer in cluster", "local-member-id", logline.FormatID(s.id),
			"remote-peer-id-stream-handler", logline.FormatID(s.id), "remote-peer-id-from", logline.FormatID(r.from), "cluster-id",
			logline.FormatID(s.cluster.id))
		c.Send(s.rejectPeer(404))
		return
	}
	s.quiescence.onStreamChanged()
	if old := x.outboundConn; old != nil {
		x.outboundConn = nil
		old.Close()
	}
	x.outboundConn = c
	p.notifyConnectionChanged()
	x.version = r.version
	x.lastSent = s.kernel.Now()
	x.lastAck = appendAck{}
	c.OnClose(func(err error) {
		if x.outboundConn == c {
			x.outboundConn = nil
			p.notifyConnectionChanged()
			p.markInactive(x, err)
		}
	})
	p.markActive(x)
	p.dial(x) // the peer is up, so dial back without waiting for the retry timer
}

// send sends raft messages to their peers. A message that cannot be sent is dropped and reported to raft.
func (p *peerTransport) send(messages []*pb.Message) {
	s := p.server
	var newestAppResp *pb.Message
	for _, m := range messages {
		if m.GetType() == pb.MsgAppResp {
			newestAppResp = m
		}
	}
	for _, m := range messages {
		if m.GetType() == pb.MsgAppResp && m != newestAppResp { // superseded by a later acknowledgement
			continue
		}
		x := p.findPeerOrRemote(m.GetTo())
		if x == nil {
			continue
		}
		if x.isRedundantAck(m, s.committed) && x.outboundConn != nil {
			x.outboundConn.SendNoOpMessage(m)
			continue
		}
		switch {
		case m.GetType() == pb.MsgSnap:
			p.postSnapshot(x, m)
		case x.outboundConn == nil:
			p.postMessage(x, m)
		default:
			x.lastSent = s.kernel.Now()
			x.outboundConn.Send(m)
		}
	}
}

// keepAlive sends link heartbeats on idle streams and closes streams that have received nothing for 5 s.
func (p *peerTransport) keepAlive() {
	now := p.server.kernel.Now()
	for _, x := range p.peers {
		p.server.logPeerProbeWarnings(x, now)
		if x.outboundConn != nil && now.Sub(x.lastSent) >= connReadTimeout/3 {
			x.lastSent = now
			x.outboundConn.Send(linkHeartbeatMessage)
		}
		if c := x.inboundConn; c != nil && now.Sub(max(c.LastReceivedAt(), p.server.quiescence.resumedAt)) >= connReadTimeout {
			c.Close()
			p.onInboundLost(x, c, errReadTimeout)
		}
	}
}

var errReadTimeout = errors.New("i/o timeout")

// forwardRetryInterval is the delay between attempts to reach the leader (EtcdServer.LeaseRenew, v3.6).
const forwardRetryInterval = 50 * time.Millisecond

// serveOnLeader handles a request that only the leader can serve, waiting for a leader and retrying until the request timeout. On the
// leader it calls serveLocally, which either responds to the request and returns true, or returns false to be retried. On other members it
// forwards the request. done receives the leader's response or the error after a timeout.
func (s *Server) serveOnLeader(request any, done func(any, error), serveLocally func() bool) {
	answered, pending := false, false
	finish := func(response any, err error) {
		if !answered {
			answered = true
			done(response, err)
		}
	}
	s.retryUntil(s.kernel.Now().Add(s.config.requestTimeout()), forwardRetryInterval, func() bool {
		switch {
		case answered:
			return true
		case pending || s.lead == 0:
			return false
		case s.isLeader():
			return serveLocally()
		}
		pending = true
		s.peers.forwardToLeader(s.lead, request, func(response any, err error) {
			pending = false
			switch err {
			case nil, ErrLearnerNotReady, ErrMemberNotFound, ErrMemberNotLearner: // etcd retries after any other error
				finish(response, err)
			}
		})
		return false
	}, func() {
		s.kernel.SetCause(s.stallCause(s.kernel.Now().Add(-s.config.requestTimeout())))
		if s.lead == 0 && !pending {
			finish(nil, ErrNoLeader)
			return
		}
		finish(nil, ErrTimeout)
	})
}

// forwardToLeader makes one attempt to forward a request to the leader.
func (p *peerTransport) forwardToLeader(leader uint64, request any, done func(any, error)) {
	x := p.find(leader)
	if x == nil || len(x.urls) == 0 {
		p.server.scope.After(0, "no peer", func() { done(nil, ErrNoLeader) })
		return
	}
	p.post(x.urls[0], &peerRequest{request}, func(answer any, err error) {
		if err != nil {
			done(nil, err)
			return
		}
		a, ok := answer.(*peerResponse)
		if !ok { // the server at the leader's peer URL is not an etcd peer
			done(nil, ErrNotLeader)
			return
		}
		done(a.response, a.err)
	})
}

// isActiveSince reports whether both streams to a member have been up since the given time.
func (p *peerTransport) isActiveSince(id uint64, since sim.Time) bool {
	x := p.find(id)
	return x != nil && x.activeSince >= 0 && x.activeSince <= since
}

// countVotersConnectedSince counts the voting members, including this one, that have been connected since the given time.
func (p *peerTransport) countVotersConnectedSince(since sim.Time) (n int) {
	for _, m := range p.server.cluster.members {
		if !m.IsLearner && (m.ID == p.server.id || p.isActiveSince(m.ID, since)) {
			n++
		}
	}
	return n
}

func (p *peerTransport) quorumConnectedSince(since sim.Time) bool {
	return p.countVotersConnectedSince(since) >= p.server.cluster.voterCount()/2+1
}
