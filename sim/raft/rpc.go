package raft

import (
	"errors"
	"slices"

	"ksim/sim"
	"ksim/sim/hardware"
)

// clientRPCServer serves a member's client port.
//
// Models etcd's gRPC server (server/embed/serve.go, etcdserver/api/v3rpc and v3_server.go, v3.6). The port is open from
// the start, but nothing is served until the member has published its attributes. It then sends the HTTP/2 settings
// frame that clients are waiting for.
type clientRPCServer struct {
	server          *Server
	memberPublished bool // the member has published its attributes
	draining        bool
	listeners       []*hardware.Listener
	metricsServers  []*hardware.Server
	conns           []*clientConn
	onDrained       func() // while draining, called when the last call has finished
	settings        *settingsFrame

	waitingHTTPCalls []*hardware.Call // HTTP requests that arrived before the member had published its attributes

	callPool         sim.FreeList[serverCall]
	watchMessagePool sim.FreeList[watchMessage]
}

// clientConn is the member's end of a client connection.
type clientConn struct {
	rpcServer *clientRPCServer
	conn      *hardware.Conn
	calls     []*serverCall
	metadata  Metadata // metadata for subsequent requests
	closed    bool
}

// serverCall is a request in flight on the member.
type serverCall struct {
	conn      *clientConn
	id        uint64
	request   any
	metadata  Metadata
	startedAt sim.Time
	watch     *watchStream
	done      bool
	reply     serverResponse
	proposal  proposal // storage for the request's raft proposal, if it makes one
}

// responder receives the result of a request. It is implemented by serverCall and responderFunc.
type responder interface {
	respond(response any, err error)
}

type responderFunc func(response any, err error)

func (fn responderFunc) respond(response any, err error) { fn(response, err) }

// The frames exchanged between a client and a member.
type (
	// settingsFrame tells a client that the member is serving.
	settingsFrame struct {
		server          *Server
		version         string
		maxRequestBytes int
	}
	notGRPCResponse struct{} // the response from a port that is not a client port
	goAway          struct{} // tells the client to send no new requests on this connection
	clientPing      struct{}
	clientPong      struct{}
	clientRequest   struct {
		id      uint64
		request any
	}
	clientCancel   struct{ id uint64 }
	serverResponse struct {
		id               uint64
		response         any
		err              error
		moreFollow       bool // this is a stream message, and more will follow
		pooledAllocation recyclable
	}
	// watchMessage combines a serverResponse and its WatchResponse in one allocation.
	watchMessage struct {
		serverResponse
		watch     WatchResponse
		rpcServer *clientRPCServer
	}
	// recyclable is the owner of a response's memory, which is reused once the client has processed the response.
	recyclable interface{ recycle() }
)

func (m *watchMessage) recycle() { m.rpcServer.watchMessagePool.Put(m) }
func (c *serverCall) recycle()   { c.conn.rpcServer.callPool.Put(c) }

var (
	goAwayFrame = &goAway{}
	pingFrame   = &clientPing{}
	pongFrame   = &clientPong{}
)

func (rs *clientRPCServer) accept(c *hardware.Conn) {
	cc := &clientConn{rpcServer: rs, conn: c}
	rs.conns = append(rs.conns, cc)
	c.OnClose(func(error) { cc.end() })
	hardware.NewServer(rs.server.serveClientPort).ShareConn(c, cc.end, cc.receive)
	if rs.memberPublished {
		c.Send(rs.settings)
	}
}

// open starts serving clients.
func (rs *clientRPCServer) open() {
	s := rs.server
	rs.memberPublished, rs.settings = true, &settingsFrame{s, s.config.Version, s.config.MaxRequestBytes}
	for _, cc := range rs.conns {
		cc.conn.Send(rs.settings)
	}
	for _, call := range rs.waitingHTTPCalls {
		if !call.Done() {
			s.serveClientPort(call)
		}
	}
	rs.waitingHTTPCalls = nil
}

// drain works like gRPC's GracefulStop. It refuses new connections and requests, and calls onDrained once all requests have
// finished or the request timeout has passed.
func (rs *clientRPCServer) drain(onDrained func()) {
	s := rs.server
	rs.draining = true
	for _, l := range rs.listeners {
		l.Close()
	}
	for _, cc := range rs.conns {
		cc.conn.Send(goAwayFrame)
	}
	finished := false
	rs.onDrained = func() {
		if finished {
			return
		}
		finished = true
		for _, cc := range slices.Clone(rs.conns) {
			cc.conn.Close()
			cc.end()
		}
		onDrained()
	}
	s.scope.After(s.config.requestTimeout(), "graceful stop", rs.onDrained)
	rs.finishDrainIfIdle()
}

func (rs *clientRPCServer) finishDrainIfIdle() {
	if !rs.draining {
		return
	}
	for _, cc := range rs.conns {
		if len(cc.calls) > 0 {
			return
		}
	}
	rs.server.scope.After(0, "drained", rs.onDrained)
}

func (cc *clientConn) end() {
	if cc.closed {
		return
	}
	cc.closed = true
	v := cc.rpcServer
	v.conns = slices.DeleteFunc(v.conns, func(other *clientConn) bool { return other == cc })
	calls := cc.calls
	cc.calls = nil
	for _, call := range calls {
		call.abandon()
	}
	v.finishDrainIfIdle()
}

func (cc *clientConn) receive(msg any) {
	switch m := msg.(type) {
	case *clientRequest:
		call := cc.rpcServer.callPool.Get()
		call.conn = cc
		call.id = m.id
		call.request = m.request
		call.startedAt = cc.rpcServer.server.kernel.Now()
		call.metadata = cc.metadata
		cc.calls = append(cc.calls, call)
		cc.rpcServer.server.dispatch(call, m.request)
	case Metadata:
		cc.metadata = m
	case *clientCancel:
		for _, call := range cc.calls {
			if call.id == m.id {
				cc.removeCall(call)
				call.abandon()
				break
			}
		}
		cc.rpcServer.finishDrainIfIdle()
	case *clientPing:
		cc.conn.Send(pongFrame)
	}
}

func (cc *clientConn) removeCall(call *serverCall) {
	for i, other := range cc.calls {
		if other == call {
			last := len(cc.calls) - 1
			cc.calls[i] = cc.calls[last]
			cc.calls[last] = nil
			cc.calls = cc.calls[:last]
			return
		}
	}
}

func (c *serverCall) abandon() {
	if _, reads := c.request.(*RangeRequest); reads && !c.done {
		c.logIfSlow(errors.New("context canceled"))
	}
	c.done = true
	if c.watch != nil {
		c.watch.close()
	}
	if c.proposal.data != nil { // node.Propose is still waiting for a leader, and is canceled with the client's context
		c.conn.rpcServer.server.proposals.finish(c.proposal.id, applyResult{nil, ErrCanceled})
	}
}

// respond sends the final response and ends the call.
func (c *serverCall) respond(response any, err error) {
	if c.done {
		return
	}
	c.done = true
	c.logIfSlow(err)
	if err != nil {
		response = nil
	}
	c.conn.removeCall(c)
	c.reply = serverResponse{id: c.id, response: response, err: err}
	if _, ok := c.request.(*TxnRequest); ok && err == nil { // nothing else refers to the call, so it can be recycled
		c.reply.pooledAllocation = c
	}
	c.conn.conn.Send(&c.reply)
	c.conn.rpcServer.finishDrainIfIdle()
}

// sendWatchResponse sends one watch response on the call's stream.
func (c *serverCall) sendWatchResponse(response WatchResponse) {
	if !c.done {
		v := c.conn.rpcServer
		m := v.watchMessagePool.Get()
		m.watch, m.rpcServer = response, v
		m.serverResponse = serverResponse{id: c.id, response: &m.watch, moreFollow: true, pooledAllocation: m}
		c.conn.conn.Send(&m.serverResponse)
	}
}

// dispatch validates a request and routes it to its handler.
func (s *Server) dispatch(call *serverCall, request any) {
	if err := checkRequest(request, s.config.MaxTxnOps); err != nil {
		call.respond(nil, err)
		return
	}
	if s.isLearner() && !servedByLearner(request) {
		call.respond(nil, ErrNotSupportedForLearner)
		return
	}
	if s.lead == 0 && call.requiresLeader() {
		s.kernel.SetCause(s.leaderLostEvent)
		call.respond(nil, ErrNoLeader)
		return
	}
	switch r := request.(type) {
	case *RangeRequest:
		s.serveRead(call, r.Serializable)
	case *TxnRequest:
		if isTxnReadOnly(r) {
			s.serveRead(call, isTxnSerializable(r))
			return
		}
		s.proposeWithinQuota(call, r, txnQuotaCost(r))
	case *PutRequest:
		s.proposeWithinQuota(call, r, putQuotaCost(r))
	case *LeaseGrantRequest:
		for r.ID == 0 {
			r.ID = int64(s.proposals.nextID() & (1<<63 - 1))
		}
		s.proposeWithinQuota(call, r, leaseOverhead)
	case *DeleteRangeRequest, *CompactionRequest, *LeaseRevokeRequest:
		s.propose(r, call)
	case *LeaseKeepAliveRequest:
		s.lessor.keepAlive(r, call.respond)
	case *LeaseTimeToLiveRequest:
		s.lessor.serveOrForward(r, call.respond)
	case *LeaseLeasesRequest:
		response := &LeaseLeasesResponse{Header: s.header()}
		for _, l := range s.store.Leases() {
			response.IDs = append(response.IDs, l.ID)
		}
		call.respond(response, nil)
	case *WatchRequest:
		s.watches.open(call, r)
	case *StreamRequest:
		s.watches.add(call, &WatchRequest{})
	case *WatchStateRequest:
		call.respond(s.watches.progressState(call.conn, r), nil)
	default:
		s.serveMaintenance(call, request)
	}
}

// requiresLeader reports whether the client used clientv3.WithRequireLeader.
func (c *serverCall) requiresLeader() bool {
	r, watches := c.request.(*WatchRequest)
	return watches && r.RequireLeader || c.metadata.RequireLeader
}

// servedByLearner reports whether a learner can serve the request (isRPCSupportedForLearner).
func servedByLearner(request any) bool {
	switch r := request.(type) {
	case *RangeRequest:
		return r.Serializable
	case *StatusRequest, *SnapshotRequest, *HealthRequest:
		return true
	}
	return false
}

func (s *Server) isLearner() bool {
	m := s.cluster.members.find(s.id)
	return m != nil && m.IsLearner
}

// serveRead serves a read from the local store. Unless the read is serializable, it first waits for the member to catch up
// with the cluster.
func (s *Server) serveRead(call *serverCall, serializable bool) {
	if serializable {
		call.read()
		return
	}
	s.linearizableReads.enqueue(call)
}

// onReadReady serves a linearizable read once the member has caught up.
func (c *serverCall) onReadReady(err error) {
	switch {
	case err != nil:
		c.respond(nil, err)
	case !c.done:
		c.read()
	}
}

// read serves a range or read-only transaction from the store's current state.
func (c *serverCall) read() {
	s := c.conn.rpcServer.server
	if s.backendBlocked { // the database is being committed or defragmented
		s.watches.blockedReads = append(s.watches.blockedReads, c.readNow)
		return
	}
	c.readNow()
}

func (c *serverCall) readNow() {
	s := c.conn.rpcServer.server
	if r, ok := c.request.(*TxnRequest); ok {
		response, err := s.txn(r, true)
		c.respond(response, err)
		return
	}
	response, err := executeRange(s.store, c.request.(*RangeRequest))
	if err == nil {
		response.Header = s.header()
	}
	c.respond(response, err)
}

// proposeWithinQuota proposes a request that may grow the database, unless that would exceed the quota (quotaKVServer).
func (s *Server) proposeWithinQuota(call *serverCall, request any, cost int64) {
	// Before v3.4.20 and v3.5.7, a full database also refuses transactions that only delete, which is how kube-apiserver deletes objects.
	if (cost > 0 || !versionHasBackport(s.config.Version, 20, 7)) && s.overQuota(cost) {
		s.kernel.SetCause(s.alarmCause)
		s.raiseNoSpaceAlarm()
		call.respond(nil, ErrNoSpace)
		return
	}
	s.propose(request, call)
}
