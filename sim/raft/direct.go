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
func (d *SingleMemberConn) MinorVersionAtLeast(minor int) bool {
	return versionAtLeast(d.memberSettings.version, minor, 0)
}

// MaxMessageBytes returns the size of the largest gRPC message that the member accepts
// (config.MaxRequestBytesWithOverhead).
func (d *SingleMemberConn) MaxMessageBytes() int { return d.memberSettings.maxRequestBytes + 512<<10 }

// Draining reports whether the member is shutting down and accepts no new calls on this connection.
func (d *SingleMemberConn) Draining() bool { return d.draining }

// Start sends a request and returns its ID.
func (d *SingleMemberConn) Start(metadata Metadata, request any, listener ResponseFunc) uint64 {
	if metadata != d.sentMetadata {
		d.sentMetadata = metadata
		d.conn.Send(metadata)
	}
	d.lastID++
	d.calls[d.lastID] = listener
	d.conn.Send(&clientRequest{d.lastID, request})
	return d.lastID
}

// Cancel cancels a request unless it has already completed.
func (d *SingleMemberConn) Cancel(number uint64) {
	if d.calls[number] != nil {
		delete(d.calls, number)
		d.conn.Send(&clientCancel{number})
	}
}

// Do sends a request and waits for the response. The request is canceled if the process is unwound.
func (d *SingleMemberConn) Do(p *sim.Proc, metadata Metadata, request any) (any, error) {
	answer := sim.NewFuture[any]()
	defer d.Cancel(d.Start(metadata, request, func(response any, err error, _ bool) { answer.Resolve(response, err) }))
	return answer.Await(p, sim.NoTimeout)
}

func (d *SingleMemberConn) receive(msg any) {
	switch m := msg.(type) {
	case *settingsFrame:
		d.memberSettings = m
		d.onReady()
	case *notGRPCResponse:
		d.conn.Close()
		d.onClose(hardware.ErrReset)
	case *goAway:
		d.draining = true
	case *serverResponse:
		if listener := d.calls[m.id]; listener != nil {
			if !m.moreFollow {
				delete(d.calls, m.id)
			}
			listener(m.response, m.err, m.moreFollow)
		}
		if m.pooledAllocation != nil {
			m.pooledAllocation.recycle()
		}
	}
}
