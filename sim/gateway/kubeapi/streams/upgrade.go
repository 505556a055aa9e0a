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

// Models the WebSocket and SPDY upgrade handshakes (k8s.io/streaming pkg/httpstream and wsstream, v0.36). Leaves out:
// exec and attach protocol versions before v4, and the base64 subprotocols.

// Subprotocol names used in the upgrade handshake.
const (
	channelProtocolV5    = "v5.channel.k8s.io"
	channelProtocolV4    = "v4.channel.k8s.io"
	binarySubprotocol    = "binary.k8s.io"
	noSubprotocol        = "" // the client offers no subprotocol
	portForwardProtocol  = "portforward.k8s.io"
	tunneledSPDYProtocol = "SPDY/3.1+" + portForwardProtocol
	spdyVersion          = "SPDY/3.1"
)

// handshake is the negotiated result of an upgrade request.
type handshake struct {
	webSocket bool // true for WebSocket, false for SPDY
	protocol  string
	header    gateway.Header // the response header
}

// negotiateSubprotocol selects the first subprotocol offered by the client that is supported for its upgrade type.
func (s *Stream) negotiateSubprotocol(webSocketProtocols, spdyProtocols []string) (*handshake, error) {
	requestHeader := s.Call.Header
	h := &handshake{header: gateway.Header{"Connection": {"Upgrade"}}}
	name, supported := "X-Stream-Protocol-Version", spdyProtocols
	switch upgrade := requestHeader.Get("Upgrade"); {
	case strings.EqualFold(upgrade, "websocket"):
		const salt = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11" // RFC 6455, section 1.3
		sum := sha1.Sum([]byte(requestHeader.Get("Sec-Websocket-Key") + salt))
		h.webSocket = true
		name = "Sec-Websocket-Protocol"
		supported = webSocketProtocols
		h.header["Upgrade"] = []string{"websocket"}
		h.header["Sec-Websocket-Accept"] = []string{base64.StdEncoding.EncodeToString(sum[:])}
	case strings.EqualFold(upgrade, spdyVersion):
		h.header["Upgrade"] = []string{spdyVersion}
	default:
		return nil, apierrors.NewBadRequest("Upgrade request required")
	}
	offered := strings.Fields(strings.ReplaceAll(strings.Join(requestHeader[name], " "), ",", " "))
	at := slices.IndexFunc(offered, func(protocol string) bool { return slices.Contains(supported, protocol) })
	if len(offered) == 0 && slices.Contains(supported, noSubprotocol) {
		return h, nil
	}
	if at < 0 {
		return nil, apierrors.NewBadRequest(fmt.Sprintf(
			"unable to upgrade: unable to negotiate protocol: client supports %v, ksim models %v", offered, supported))
	}
	h.protocol, h.header[name] = offered[at], offered[at:at+1]
	return h, nil
}

// upgrade completes the handshake and returns the connection. The client counts as not waiting until it sends
// something.
func (s *Stream) upgrade(h *handshake) *upgradedConn {
	s.WriteHeader(101, h.header)
	s.Call.WaitKind = gateway.NotWaiting
	return &upgradedConn{call: s.Call, readerProc: s.Proc}
}

// startReader starts a second process that calls read until it fails, and then ends the stream.
func (s *Stream) startReader(conn *upgradedConn, read func() error) {
	s.startReaderWithCallback(conn, read, s.finish)
}

// startReaderWithCallback is like startReader but calls ended instead of ending the stream. The error is nil if the client
// closed the connection.
func (s *Stream) startReaderWithCallback(conn *upgradedConn, read func() error, ended func(error)) {
	s.Proc.Scope().Go("read frames", func(p *sim.Proc) {
		var err error
		for conn.readerProc = p; err == nil; {
			err = read()
		}
		if err == io.EOF {
			err = nil
		}
		ended(err)
	})
}

// SendOnlyWebSocket is a WebSocket on which only the server sends messages, as used for logs and watches.
type SendOnlyWebSocket struct {
	stream    *Stream
	handshake *handshake
	socket    *webSocket // nil until Upgrade is called
}

// NegotiateSendOnlyWebSocket negotiates a send-only WebSocket for the request. It returns nil if the client did not request a WebSocket
// upgrade.
func (s *Stream) NegotiateSendOnlyWebSocket() (*SendOnlyWebSocket, error) {
	if !strings.EqualFold(s.Call.Header.Get("Upgrade"), "websocket") {
		return nil, nil
	}
	h, err := s.negotiateSubprotocol([]string{noSubprotocol, binarySubprotocol}, nil)
	return &SendOnlyWebSocket{stream: s, handshake: h}, err
}

// Upgrade upgrades the connection. Later client messages are discarded, and onClose is called when the client
// disconnects.
func (s *SendOnlyWebSocket) Upgrade(onClose func(error)) {
	waits := s.stream.Call.WaitKind
	conn := s.stream.upgrade(s.handshake)
	s.stream.Call.WaitKind, s.socket = waits, &webSocket{conn: conn}
	s.stream.startReaderWithCallback(conn, func() error { _, err := s.socket.readMessage(); return err }, onClose)
}

// Send sends one text or binary WebSocket message.
func (s *SendOnlyWebSocket) Send(data []byte, text bool) {
	var opcode byte = opBinary
	if text {
		opcode = opText
	}
	s.socket.send(opcode, data)
}

// Close closes the WebSocket. It does nothing if s is nil or Upgrade has not been called.
func (s *SendOnlyWebSocket) Close() {
	if s != nil && s.socket != nil {
		s.socket.close()
	}
}
