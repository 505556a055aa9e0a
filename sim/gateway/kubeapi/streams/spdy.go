package streams

import (
	"bufio"
	"io"
	"slices"

	"github.com/moby/spdystream/spdy"

	"ksim/sim"
	"ksim/sim/gateway"
)

// Models the SPDY/3.1 server that Kubernetes uses (github.com/moby/spdystream, v0.5), which has no flow control.

// maxFrameSize is the maximum number of data bytes in a frame. It is the size of io.Copy's buffer.
const maxFrameSize = 32 << 10

// spdyMultiplexer carries multiple SPDY streams over one connection.
type spdyMultiplexer struct {
	framer *spdy.Framer
	out    *bufio.Writer
}

// streamEvent is a client action on a SPDY stream: opening it, sending data or closing it.
type streamEvent struct {
	stream spdy.StreamId
	header gateway.Header // the header of a newly opened stream; nil for an existing stream
	data   []byte
	closed bool // the client has finished sending on this stream
}

func newMultiplexer(conn io.ReadWriter) *spdyMultiplexer {
	out := bufio.NewWriter(conn)
	framer, err := spdy.NewFramer(out, conn)
	sim.Assert(err == nil, "the level of compression is a constant: %v", err)
	return &spdyMultiplexer{framer, out}
}

// nextStreamEvent waits for the client's next stream event. It accepts new streams and replies to pings.
func (m *spdyMultiplexer) nextStreamEvent() (streamEvent, error) {
	for {
		frame, err := m.framer.ReadFrame()
		if err != nil {
			return streamEvent{}, err
		}
		switch f := frame.(type) {
		case *spdy.SynStreamFrame:
			m.send(&spdy.SynReplyFrame{StreamId: f.StreamId})
			return streamEvent{stream: f.StreamId, header: gateway.Header(f.Headers)}, nil
		case *spdy.DataFrame:
			return streamEvent{stream: f.StreamId, data: f.Data, closed: f.Flags&spdy.DataFlagFin != 0}, nil
		case *spdy.RstStreamFrame:
			return streamEvent{stream: f.StreamId, closed: true}, nil
		case *spdy.PingFrame:
			m.send(f)
		case *spdy.GoAwayFrame:
			return streamEvent{}, io.EOF
		}
	}
}

func (m *spdyMultiplexer) send(frame spdy.Frame) {
	_ = m.framer.WriteFrame(frame) // cannot fail: socket writes always succeed, and the frames are valid
	_ = m.out.Flush()
}

// write sends data on a stream. Data for stream 0, which stands for an unopened stream, is dropped.
func (m *spdyMultiplexer) write(stream spdy.StreamId, data []byte) {
	for piece := range slices.Chunk(data, maxFrameSize) {
		if stream != 0 {
			m.send(&spdy.DataFrame{StreamId: stream, Data: piece})
		}
	}
}

// closeStreams tells the client that no more data will be sent on the given streams.
func (m *spdyMultiplexer) closeStreams(streams ...spdy.StreamId) {
	for _, stream := range streams {
		if stream != 0 {
			m.send(&spdy.DataFrame{StreamId: stream, Flags: spdy.DataFlagFin})
		}
	}
}
