package streams

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/moby/spdystream/spdy"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/gateway"
	"ksim/sim/node/containerd"
	"ksim/sim/node/kubelet"
	"ksim/sim/userland/program"
)

// Models the port-forward protocol (k8s.io/kubelet pkg/cri/streaming/portforward, v0.36). Simulated servers handle only
// plain HTTP GET and HEAD, so forwarded bytes are parsed as such requests. Leaves out: other methods and protocols,
// which get an explanatory error.

// portForwarder serves the connections that a client forwards to a pod.
type portForwarder struct {
	*Stream
	mux              *spdyMultiplexer // nil if the client uses WebSocket channels instead of SPDY
	webSocket        *webSocket
	sandboxID        string
	errorStreams     map[string]spdy.StreamId // error streams whose data stream has not been opened yet, by request ID
	connections      map[spdy.StreamId]*forwardedConn
	pendingResponses int // number of outstanding requests to the kubelet
}

// forwardedConn is one forwarded TCP connection.
type forwardedConn struct {
	dataStream, errorStream spdy.StreamId
	port                    int
	receivedData            program.Pipe
	response                *sim.Future[*containerd.HTTPPage] // the response to the most recent request
}

func (s *Stream) servePortForward() error {
	h, err := s.negotiateSubprotocol([]string{tunneledSPDYProtocol, channelProtocolV4, noSubprotocol}, []string{portForwardProtocol})
	if err != nil {
		return err
	}
	var ports []uint16
	if h.webSocket && h.protocol != tunneledSPDYProtocol {
		if ports, err = s.parsePorts(); err != nil {
			return err
		}
	}
	opened, err := s.openKubeletStream(nil)
	if err != nil {
		return err
	}
	conn := s.upgrade(h)
	f := &portForwarder{Stream: s, sandboxID: opened.Sandbox, errorStreams: map[string]spdy.StreamId{},
		connections: map[spdy.StreamId]*forwardedConn{}}
	read := f.readFrame
	switch {
	case ports != nil:
		f.webSocket, read = &webSocket{conn: conn}, f.readChannel
		f.openChannels(ports)
	case h.webSocket:
		f.mux = newMultiplexer(&webSocket{conn: conn})
	default:
		f.mux = newMultiplexer(conn)
	}
	s.startReader(conn, read)
	for {
		switch message := s.receive().(type) {
		case kubelet.PortForwardResponse:
			f.pendingResponses--
			if f.pendingResponses == 0 {
				s.Call.WaitKind = gateway.NotWaiting
			}
			f.connections[spdy.StreamId(message.Connection)].response.Resolve(message.HTTPResponse, message.Err)
		case endOfStream:
			return message.err
		}
	}
}

// readFrame handles the client's next SPDY frame. The client opens an error stream and a data stream for each
// connection.
func (f *portForwarder) readFrame() error {
	a, err := f.mux.nextStreamEvent()
	if err != nil {
		return err
	}
	switch id, c := a.header.Get("Requestid"), f.connections[a.stream]; {
	case a.header.Get("Streamtype") == "error":
		f.errorStreams[id] = a.stream
	case a.header != nil && c == nil:
		port, _ := strconv.Atoi(a.header.Get("Port")) // an invalid port becomes 0, where nothing listens
		f.connect(&forwardedConn{dataStream: a.stream, errorStream: f.errorStreams[id], port: port})
		delete(f.errorStreams, id)
	case c != nil:
		_, _ = c.receivedData.Write(a.data)
		if a.closed { // the client has closed its side of the stream
			c.receivedData.CloseWrite()
		}
	}
	return nil
}

// parsePorts parses the ports that a client using WebSocket channels lists in its URL.
func (s *Stream) parsePorts() (ports []uint16, err error) {
	if !s.Query.Has("ports") {
		// The client's parameter is "ports", but the kubelet's error calls it "port".
		return nil, apierrors.NewBadRequest(`query parameter "port" is required`)
	}
	for text := range strings.SplitSeq(strings.Join(s.Query["ports"], ","), ",") {
		const maxPorts = 128 // each port needs two channels, and a channel number is one byte
		port, err := strconv.ParseUint(text, 10, 16)
		if err != nil || port == 0 || len(ports) == maxPorts {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("ports: %q, want up to %d numbers from 1 to 65535", text, maxPorts))
		}
		ports = append(ports, uint16(port))
	}
	return ports, nil
}

// openChannels opens one connection to each port. Each has a data channel and an error channel, and both start with the
// port number.
func (f *portForwarder) openChannels(ports []uint16) {
	for i, port := range ports {
		c := &forwardedConn{dataStream: spdy.StreamId(2 * i), errorStream: spdy.StreamId(2*i + 1), port: int(port)}
		f.write(c.dataStream, binary.LittleEndian.AppendUint16(nil, port))
		f.write(c.errorStream, binary.LittleEndian.AppendUint16(nil, port))
		f.connect(c)
	}
}

// readChannel handles the client's next WebSocket message, whose first byte is the channel number.
func (f *portForwarder) readChannel() error {
	message, err := f.webSocket.readMessage()
	if len(message) > 0 && f.connections[spdy.StreamId(message[0])] != nil {
		_, _ = f.connections[spdy.StreamId(message[0])].receivedData.Write(message[1:]) // cannot fail: the pipe has a reader
	}
	return err
}

func (f *portForwarder) write(stream spdy.StreamId, data []byte) {
	if f.mux != nil {
		f.mux.write(stream, data)
	} else {
		f.webSocket.send(opBinary, append([]byte{byte(stream)}, data...))
	}
}

func (f *portForwarder) connect(c *forwardedConn) {
	f.connections[c.dataStream] = c
	f.Proc.Scope().Go("forward", func(p *sim.Proc) { f.forward(p, c) })
}

// forward serves a connection until either side closes it.
func (f *portForwarder) forward(p *sim.Proc, c *forwardedConn) {
	_, err := f.getThroughKubelet(p, c, "")
	for requests, more := bufio.NewReader(c.receivedData.Reader(p)), true; more && err == nil; {
		more, err = f.serveRequest(p, c, requests)
	}
	if err != nil {
		f.write(c.errorStream, fmt.Appendf(nil, "error forwarding port %d to pod %s, uid : %v", c.port, f.sandboxID, err))
	}
	delete(f.connections, c.dataStream)
	if f.mux != nil {
		f.mux.closeStreams(c.dataStream, c.errorStream)
	} else if len(f.connections) == 0 { // WebSocket channels cannot be closed individually
		f.webSocket.close()
		f.finish(nil)
	}
}

// getThroughKubelet requests a page through the kubelet. With an empty path, the kubelet only opens the connection.
func (f *portForwarder) getThroughKubelet(p *sim.Proc, c *forwardedConn, path string) (*containerd.HTTPPage, error) {
	f.pendingResponses++
	f.Call.WaitKind, c.response = gateway.WaitForResponse, sim.NewFuture[*containerd.HTTPPage]()
	f.kubeletRequest.Send(kubelet.PortForwardRequest{Connection: int(c.dataStream), Port: c.port, Path: path})
	return c.response.Await(p, sim.NoTimeout)
}

var errNotHTTP = errors.New("ksim forwards only plain HTTP: TLS and other protocols are not modelled")

// serveRequest serves the next HTTP request on a connection and reports whether more may follow.
func (f *portForwarder) serveRequest(p *sim.Proc, c *forwardedConn, requests *bufio.Reader) (more bool, err error) {
	if first, err := requests.Peek(1); err != nil {
		return false, nil
	} else if first[0] < 'A' || first[0] > 'Z' {
		f.Call.ReportUnmodeled(errNotHTTP.Error(), "the pod would have received the data")
		return false, errNotHTTP
	}
	request, err := http.ReadRequest(requests)
	if err != nil {
		return false, fmt.Errorf("%w (%v)", errNotHTTP, err)
	}
	page := &containerd.HTTPPage{Status: http.StatusNotImplemented, ContentType: "text/plain",
		Body: "ksim's servers answer only GET and HEAD: " + request.Method + " is not modelled\n"}
	if request.Method == http.MethodGet || request.Method == http.MethodHead {
		if page, err = f.getThroughKubelet(p, c, request.URL.RequestURI()); err != nil || page.Status == 0 {
			return false, err
		}
	} else {
		f.Call.ReportUnmodeled(strings.TrimSpace(page.Body), "the pod would have received the request")
	}
	// the request body is never read, so the connection cannot be reused
	request.Close = request.Close || request.ContentLength != 0
	f.write(c.dataStream, encodeHTTPResponse(page, request))
	return !request.Close, nil
}

// encodeHTTPResponse encodes a page as an HTTP response.
func encodeHTTPResponse(page *containerd.HTTPPage, request *http.Request) []byte {
	body := page.Body
	if page.UnmodeledImage != "" {
		body = "(ksim does not know what " + page.UnmodeledImage + " answers: it assumes status 200)\n"
	}
	answer := http.Response{StatusCode: page.Status, ProtoMajor: 1, ProtoMinor: 1, Request: request, Close: request.Close,
		Header: http.Header{"Content-Type": {cmp.Or(page.ContentType, "text/plain")}}, ContentLength: int64(len(body)),
		Body: io.NopCloser(strings.NewReader(body))}
	if page.ServerHeader != "" {
		answer.Header.Set("Server", page.ServerHeader)
	}
	var text bytes.Buffer
	_ = answer.Write(&text) // writing to a buffer cannot fail
	return text.Bytes()
}
