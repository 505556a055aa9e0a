package streams

import (
	"bufio"
	"io"
	"slices"

	"github.com/moby/spdystream/spdy"

	"ksim/sim"
	"ksim/sim/gateway"
)

// Models a server of SPDY/3.1 as Kubernetes has it (github.com/moby/spdystream, v0.5), which has no flow control.

// largestFrame is how much data a frame carries: the size of io.Copy's buffer.
const largestFrame = 32 << 10

// multiplexer has many streams on one connection.
type multiplexer struct {
	framer *spdy.Framer
	out    *bufio.Writer
}

// arrival is what the client has done with a stream.
type arrival struct {
	stream spdy.StreamId
	opens  gateway.Header // of a new stream; nil: it is not new
	data   []byte
	ends   bool // the client sends no more
}

func newMultiplexer(conn io.ReadWriter) *multiplexer {
	out := bufio.NewWriter(conn)
	framer, err := spdy.NewFramer(out, conn)
	sim.Assert(err == nil, "the level of compression is a constant: %v", err)
	return &multiplexer{framer, out}
}

// next waits for the client's next action. It accepts new streams and answers pings.
func (m *multiplexer) next() (arrival, error) {
	for {
		frame, err := m.framer.ReadFrame()
		if err != nil {
			return arrival{}, err
		}
		switch f := frame.(type) {
		case *spdy.SynStreamFrame:
			m.send(&spdy.SynReplyFrame{StreamId: f.StreamId})
			return arrival{stream: f.StreamId, opens: gateway.Header(f.Headers)}, nil
		case *spdy.DataFrame:
			return arrival{stream: f.StreamId, data: f.Data, ends: f.Flags&spdy.DataFlagFin != 0}, nil
		case *spdy.RstStreamFrame:
			return arrival{stream: f.StreamId, ends: true}, nil
		case *spdy.PingFrame:
			m.send(f)
		case *spdy.GoAwayFrame:
			return arrival{}, io.EOF
		}
	}
}

func (m *multiplexer) send(frame spdy.Frame) {
	_ = m.framer.WriteFrame(frame) // a socket takes everything, and the frames are valid
	_ = m.out.Flush()
}

// write sends data on a stream. Stream 0 is one that the client has not opened.
func (m *multiplexer) write(stream spdy.StreamId, data []byte) {
	for piece := range slices.Chunk(data, largestFrame) {
		if stream != 0 {
			m.send(&spdy.DataFrame{StreamId: stream, Data: piece})
		}
	}
}

// finish tells the client that nothing more comes on these streams.
func (m *multiplexer) finish(streams ...spdy.StreamId) {
	for _, stream := range streams {
		if stream != 0 {
			m.send(&spdy.DataFrame{StreamId: stream, Flags: spdy.DataFlagFin})
		}
	}
}
