package raft

import (
	"ksim/sim"
	"ksim/sim/hardware"
)

// Direct is one connection to one member, without clientv3's retries and balancing. It serves a real client, which has
// its own.
type Direct struct {
	conn     *hardware.Conn
	ready    func()
	ended    func(error)
	member   *settings // nil: the member does not serve yet
	told     Metadata
	lastID   uint64
	calls    map[uint64]Listener
	draining bool
}

// Metadata is what a client sends along with a request.
type Metadata struct {
	RequireLeader bool // a member without a leader refuses the request at once
}

// Listener gets the messages of a stream, for which more is true, and then the answer to a request. It must not keep a
// message of a stream.
type Listener func(response any, err error, more bool)

// StreamRequest opens a gRPC stream; the client sends the stream's messages as requests of their own. The member
// answers only to end the stream: because it is a learner, or because the client requires a leader and there is none.
type StreamRequest struct{}

// WatchStateRequest asks how far some watches are, by the numbers that Direct.Start has returned.
type WatchStateRequest struct{ Watches []uint64 }

// WatchStateResponse is the answer to a WatchStateRequest. It arrives after all events that were sent before it.
type WatchStateResponse struct {
	Header   ResponseHeader
	Progress bool // the member tells the client that the watches have reached the header's revision
}

// NewDirect takes over a connection to a client port. It calls ready when the member begins to serve; no other method
// may be called before that. It calls ended when the connection has ended.
func NewDirect(conn *hardware.Conn, ready func(), ended func(error)) *Direct {
	d := &Direct{conn: conn, ready: ready, ended: ended, calls: map[uint64]Listener{}}
	conn.OnClose(ended)
	conn.OnMessage(d.receive)
	return d
}

// Since reports whether the member's version is 3.minor or later.
func (d *Direct) Since(minor int) bool { return atLeast(d.member.version, minor, 0) }

// MaxMessageBytes is the size of the largest gRPC message that the member takes (config.MaxRequestBytesWithOverhead).
func (d *Direct) MaxMessageBytes() int { return d.member.maxRequestBytes + 512<<10 }

// Draining reports whether the member is stopping, and has asked for no new calls on this connection.
func (d *Direct) Draining() bool { return d.draining }

// Start sends a request, and returns its number.
func (d *Direct) Start(with Metadata, request any, listener Listener) uint64 {
	if with != d.told {
		d.told = with
		d.conn.Send(with)
	}
	d.lastID++
	d.calls[d.lastID] = listener
	d.conn.Send(&clientRequest{d.lastID, request})
	return d.lastID
}

// Cancel gives a request up, unless it has been answered.
func (d *Direct) Cancel(number uint64) {
	if d.calls[number] != nil {
		delete(d.calls, number)
		d.conn.Send(&clientCancel{number})
	}
}

// Do sends a request and waits for the answer. The request is given up if the process is unwound.
func (d *Direct) Do(p *sim.Proc, with Metadata, request any) (any, error) {
	answer := sim.NewFuture[any]()
	defer d.Cancel(d.Start(with, request, func(response any, err error, _ bool) { answer.Resolve(response, err) }))
	return answer.Await(p, sim.Forever)
}

func (d *Direct) receive(msg any) {
	switch m := msg.(type) {
	case *settings:
		d.member = m
		d.ready()
	case *notGRPC:
		d.conn.Close()
		d.ended(hardware.ErrReset)
	case *goAway:
		d.draining = true
	case *serverAnswer:
		if listener := d.calls[m.id]; listener != nil {
			if !m.more {
				delete(d.calls, m.id)
			}
			listener(m.response, m.err, m.more)
		}
		if m.of != nil {
			m.of.taken()
		}
	}
}
