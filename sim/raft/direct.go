package raft

import (
	"ksim/sim"
	"ksim/sim/hardware"
)

// SingleMemberConn is a connection to a single member, without clientv3's retries and load balancing. It is used for real
// clients, which do those themselves.
type SingleMemberConn struct {
	conn           *hardware.Conn
	onReady        func()
	onClose        func(error)
	memberSettings *settingsFrame // the member's settings frame; nil until it is serving
	sentMetadata   Metadata
	lastID         uint64
	calls          map[uint64]ResponseFunc
	draining       bool
}

// Metadata is the gRPC metadata that a client sends with a request.
type Metadata struct {
	RequireLeader bool // a member without a leader rejects the request immediately
}

// ResponseFunc is called for each message of a stream with more set to true, and then with the final response. It must
// not retain stream messages.
type ResponseFunc func(response any, err error, more bool)

// StreamRequest opens a gRPC stream; the client sends the stream's messages as separate requests. The member responds
// only to end the stream, either because it is a learner or because the client requires a leader and there is none.
type StreamRequest struct{}

// WatchStateRequest queries the progress of watches, identified by the IDs that SingleMemberConn.Start returned.
type WatchStateRequest struct{ Watches []uint64 }

// WatchStateResponse is the response to a WatchStateRequest. It arrives after all events that were sent before it.
type WatchStateResponse struct {
	Header    ResponseHeader
	AllSynced bool // the watches have all reached the header's revision
}

// NewSingleMemberConn takes over a connection to a member's client port. It calls ready when the member starts serving; no
// method may be called before that. It calls ended when the connection ends.
func NewSingleMemberConn(conn *hardware.Conn, ready func(), ended func(error)) *SingleMemberConn {
	d := &SingleMemberConn{conn: conn, onReady: ready, onClose: ended, calls: map[uint64]ResponseFunc{}}
	conn.OnClose(ended)
	conn.OnMessage(d.receive)
	return d
}

// MinorVersionAtLeast reports whether the member's etcd version is 3.minor or later.
func (c *SingleMemberConn) MinorVersionAtLeast(minor int) bool {
	return versionAtLeast(c.memberSettings.version, minor, 0)
}

// MaxMessageBytes returns the size of the largest gRPC message that the member accepts
// (config.MaxRequestBytesWithOverhead).
func (c *SingleMemberConn) MaxMessageBytes() int { return c.memberSettings.maxRequestBytes + 512<<10 }

// Draining reports whether the member is shutting down and accepts no new calls on this connection.
func (c *SingleMemberConn) Draining() bool { return c.draining }

// Start sends a request and returns its ID.
func (c *SingleMemberConn) Start(metadata Metadata, request any, listener ResponseFunc) uint64 {
	if metadata != c.sentMetadata {
		c.sentMetadata = metadata
		c.conn.Send(metadata)
	}
	c.lastID++
	c.calls[c.lastID] = listener
	c.conn.Send(&clientRequest{c.lastID, request})
	return c.lastID
}

// Cancel cancels a request unless it has already completed.
func (c *SingleMemberConn) Cancel(number uint64) {
	if c.calls[number] != nil {
		delete(c.calls, number)
		c.conn.Send(&clientCancel{number})
	}
}

// Do sends a request and waits for the response. The request is canceled if the process is unwound.
func (c *SingleMemberConn) Do(p *sim.Proc, metadata Metadata, request any) (any, error) {
	answer := sim.NewFuture[any]()
	defer c.Cancel(c.Start(metadata, request, func(response any, err error, _ bool) { answer.Resolve(response, err) }))
	return answer.Await(p, sim.NoTimeout)
}

func (c *SingleMemberConn) receive(msg any) {
	switch m := msg.(type) {
	case *settingsFrame:
		c.memberSettings = m
		c.onReady()
	case *notGRPCResponse:
		c.conn.Close()
		c.onClose(hardware.ErrReset)
	case *goAway:
		c.draining = true
	case *serverResponse:
		if listener := c.calls[m.id]; listener != nil {
			if !m.moreFollow {
				delete(c.calls, m.id)
			}
			listener(m.response, m.err, m.moreFollow)
		}
		if m.pooledAllocation != nil {
			m.pooledAllocation.recycle()
		}
	}
}
