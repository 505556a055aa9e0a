package streams

import (
	"encoding/binary"
	"errors"
	"io"
)

// Models server-side WebSocket framing (RFC 6455, section 5). It is implemented here because existing libraries need a
// net.Conn and goroutines. Leaves out: extensions.

// Flags, opcodes and length markers of a WebSocket frame header.
const (
	finalFrameBit         = 0x80
	maskedFrameBit        = 0x80
	opText                = 0x1
	opBinary              = 0x2
	opClose               = 0x8
	opPing                = 0x9
	opPong                = 0xa
	payloadLength16Marker = 126
	payloadLength64Marker = 127
)

// maxMessageSize is DefaultMaxPayloadBytes from golang.org/x/net/websocket, which API servers use.
const maxMessageSize = 32 << 20

var errFrameTooLarge = errors.New("websocket: frame payload size exceeds limit")

// webSocket reads and writes WebSocket messages. It also implements io.ReadWriter, for tunneling a byte stream.
type webSocket struct {
	conn   io.ReadWriter
	unread []byte // the part of the last message that Read has not returned yet
}

// readMessage returns the next message, replying to any pings. It returns io.EOF when the client closes the connection.
func (w *webSocket) readMessage() ([]byte, error) {
	var whole []byte
	for {
		first, payload, err := w.readFrame()
		switch op := first & 0x0f; {
		case err != nil:
			return nil, err
		case op == opClose:
			return nil, io.EOF
		case op == opPing:
			w.send(opPong, payload)
		case op == opPong:
		case len(whole)+len(payload) > maxMessageSize:
			return nil, errFrameTooLarge
		case first&finalFrameBit != 0:
			return append(whole, payload...), nil
		default:
			whole = append(whole, payload...)
		}
	}
}

// readFrame reads one frame and returns its first header byte and its payload.
func (w *webSocket) readFrame() (first byte, payload []byte, err error) {
	take := func(n uint64) []byte {
		b := make([]byte, n)
		if err == nil {
			_, err = io.ReadFull(w.conn, b)
		}
		return b
	}
	head := take(2)
	length := uint64(head[1] &^ maskedFrameBit)
	mask := make([]byte, 4)
	switch length {
	case payloadLength16Marker:
		length = uint64(binary.BigEndian.Uint16(take(2)))
	case payloadLength64Marker:
		length = binary.BigEndian.Uint64(take(8))
	}
	if length > maxMessageSize {
		return 0, nil, errFrameTooLarge
	}
	if head[1]&maskedFrameBit != 0 {
		mask = take(4)
	}
	payload = take(length)
	for i := range payload {
		payload[i] ^= mask[i%4]
	}
	return head[0], payload, err
}

func (w *webSocket) send(op byte, payload []byte) {
	frame := []byte{finalFrameBit | op}
	switch n := len(payload); {
	case n < payloadLength16Marker:
		frame = append(frame, byte(n))
	case n < 1<<16:
		frame = binary.BigEndian.AppendUint16(append(frame, payloadLength16Marker), uint16(n))
	default:
		frame = binary.BigEndian.AppendUint64(append(frame, payloadLength64Marker), uint64(n))
	}
	_, _ = w.conn.Write(append(frame, payload...)) // writing to a socket cannot fail
}

// close sends a close frame with the normal closure status.
func (w *webSocket) close() { w.send(opClose, binary.BigEndian.AppendUint16(nil, 1000)) }

// Read implements io.Reader.
func (w *webSocket) Read(b []byte) (n int, err error) {
	for len(w.unread) == 0 && err == nil {
		w.unread, err = w.readMessage()
	}
	n = copy(b, w.unread)
	w.unread = w.unread[n:]
	return n, err
}

// Write implements io.Writer. It cannot fail.
func (w *webSocket) Write(b []byte) (int, error) {
	w.send(opBinary, b)
	return len(b), nil
}
