package streams

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"io"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/gateway"
)

// Models the handshakes of streams (k8s.io/streaming pkg/httpstream and wsstream, v0.36). Leaves out: versions of the
// protocol for commands before v4, base64.

// Subprotocols.
const (
	channelsV5  = "v5.channel.k8s.io"
	channelsV4  = "v4.channel.k8s.io"
	plain       = "binary.k8s.io"
	unnamed     = "" // the client offers none
	forwarding  = "portforward.k8s.io"
	tunnelled   = "SPDY/3.1+" + forwarding
	spdyVersion = "SPDY/3.1"
)

// handshake is how a connection is going to be upgraded.
type handshake struct {
	webSocket bool // else SPDY
	protocol  string
	header    gateway.Header // of the answer
}

// negotiate chooses the first subprotocol that the client offers among those for its kind of upgrade.
func (s *Stream) negotiate(ofWebSocket, ofSPDY []string) (*handshake, error) {
	asked, h := s.Call.Header, &handshake{header: gateway.Header{"Connection": {"Upgrade"}}}
	name, supported := "X-Stream-Protocol-Version", ofSPDY
	switch upgrade := asked.Get("Upgrade"); {
	case strings.EqualFold(upgrade, "websocket"):
		const salt = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11" // RFC 6455, section 1.3
		sum := sha1.Sum([]byte(asked.Get("Sec-Websocket-Key") + salt))
		h.webSocket = true
		name = "Sec-Websocket-Protocol"
		supported = ofWebSocket
		h.header["Upgrade"] = []string{"websocket"}
		h.header["Sec-Websocket-Accept"] = []string{base64.StdEncoding.EncodeToString(sum[:])}
	case strings.EqualFold(upgrade, spdyVersion):
		h.header["Upgrade"] = []string{spdyVersion}
	default:
		return nil, apierrors.NewBadRequest("Upgrade request required")
	}
	offered := strings.Fields(strings.ReplaceAll(strings.Join(asked[name], " "), ",", " "))
	at := slices.IndexFunc(offered, func(protocol string) bool { return slices.Contains(supported, protocol) })
	if len(offered) == 0 && slices.Contains(supported, unnamed) {
		return h, nil
	}
	if at < 0 {
		return nil, apierrors.NewBadRequest(fmt.Sprintf(
			"unable to upgrade: unable to negotiate protocol: client supports %v, ksim models %v", offered, supported))
	}
	h.protocol, h.header[name] = offered[at], offered[at:at+1]
	return h, nil
}

// upgrade ends the handshake and returns the connection. Until the client sends something, it waits for nothing.
func (s *Stream) upgrade(h *handshake) *socket {
	s.Begin(101, h.header)
	s.Call.Waits = gateway.ForNothing
	return &socket{call: s.Call, reader: s.Proc}
}

// keepReading starts a second process, which calls read until that fails. The stream ends then.
func (s *Stream) keepReading(conn *socket, read func() error) { s.readUntil(conn, read, s.finish) }

// readUntil is keepReading for a caller that ends the stream itself. The error is nil if the client has closed it.
func (s *Stream) readUntil(conn *socket, read func() error, ended func(error)) {
	s.Proc.Scope().Go("read frames", func(p *sim.Proc) {
		var err error
		for conn.reader = p; err == nil; {
			err = read()
		}
		if err == io.EOF {
			err = nil
		}
		ended(err)
	})
}

// Feed is a WebSocket on which only the server sends messages: a log, or a watch.
type Feed struct {
	stream    *Stream
	handshake *handshake
	socket    *webSocket // nil before Begin
}

// Feed checks a request for such a WebSocket. It returns nil if the client asks for no upgrade.
func (s *Stream) Feed() (*Feed, error) {
	if !strings.EqualFold(s.Call.Header.Get("Upgrade"), "websocket") {
		return nil, nil
	}
	h, err := s.negotiate([]string{unnamed, plain}, nil)
	return &Feed{stream: s, handshake: h}, err
}

// Begin upgrades the connection. What the client sends from then on is dropped, and left is called when it has left.
func (f *Feed) Begin(left func(error)) {
	waits := f.stream.Call.Waits
	conn := f.stream.upgrade(f.handshake)
	f.stream.Call.Waits, f.socket = waits, &webSocket{conn: conn}
	f.stream.readUntil(conn, func() error { _, err := f.socket.message(); return err }, left)
}

// Send sends one message.
func (f *Feed) Send(data []byte, text bool) {
	var opcode byte = opBinary
	if text {
		opcode = opText
	}
	f.socket.send(opcode, data)
}

// Close ends the WebSocket, if it has begun.
func (f *Feed) Close() {
	if f != nil && f.socket != nil {
		f.socket.close()
	}
}
