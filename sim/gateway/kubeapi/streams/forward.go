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

// Models the protocol of port-forward (k8s.io/kubelet pkg/cri/streaming/portforward, v0.36). Simulated servers answer
// GET and HEAD of plain HTTP, and so the bytes of a connection are read as such requests. Leaves out: other methods and
// protocols, which get an error that says so.

// forwarder has the connections that a client forwards to a pod.
type forwarder struct {
	*Stream
	mux         *multiplexer // nil: the client uses the channels of a WebSocket
	channels    *webSocket
	sandbox     string
	complaints  map[string]spdy.StreamId // error streams whose data stream has not come yet, by request ID
	connections map[spdy.StreamId]*forwarded
	owed        int // answers of the kubelet
}

// forwarded is one TCP connection.
type forwarded struct {
	data, complaints spdy.StreamId
	port             int
	received         program.Pipe
	answer           *sim.Future[*containerd.Page] // to the last request
}

func (s *Stream) portForward() error {
	h, err := s.negotiate([]string{tunnelled, channelsV4, unnamed}, []string{forwarding})
	if err != nil {
		return err
	}
	var ports []uint16
	if h.webSocket && h.protocol != tunnelled {
		if ports, err = s.ports(); err != nil {
			return err
		}
	}
	opened, err := s.open(nil)
	if err != nil {
		return err
	}
	conn := s.upgrade(h)
	f := &forwarder{Stream: s, sandbox: opened.Sandbox, complaints: map[string]spdy.StreamId{},
		connections: map[spdy.StreamId]*forwarded{}}
	read := f.read
	switch {
	case ports != nil:
		f.channels, read = &webSocket{conn: conn}, f.readChannel
		f.openChannels(ports)
	case h.webSocket:
		f.mux = newMultiplexer(&webSocket{conn: conn})
	default:
		f.mux = newMultiplexer(conn)
	}
	s.keepReading(conn, read)
	for {
		switch message := s.receive().(type) {
		case kubelet.Forwarded:
			f.owed--
			if f.owed == 0 {
				s.Call.Waits = gateway.ForNothing
			}
			f.connections[spdy.StreamId(message.Connection)].answer.Resolve(message.Page, message.Err)
		case end:
			return message.err
		}
	}
}

// read acts on the client's next frame. For each connection, the client opens a stream for errors and one for data.
func (f *forwarder) read() error {
	a, err := f.mux.next()
	if err != nil {
		return err
	}
	switch id, c := a.opens.Get("Requestid"), f.connections[a.stream]; {
	case a.opens.Get("Streamtype") == "error":
		f.complaints[id] = a.stream
	case a.opens != nil && c == nil:
		port, _ := strconv.Atoi(a.opens.Get("Port")) // nothing listens at port 0
		f.connect(&forwarded{data: a.stream, complaints: f.complaints[id], port: port})
		delete(f.complaints, id)
	case c != nil:
		_, _ = c.received.Write(a.data)
		if a.ends { // it has a reader
			c.received.End()
		}
	}
	return nil
}

// ports reads the ports that a client with channels names in its URL.
func (s *Stream) ports() (ports []uint16, err error) {
	if !s.Query.Has("ports") {
		return nil, apierrors.NewBadRequest(`query parameter "port" is required`) // the kubelet's name for it
	}
	for text := range strings.SplitSeq(strings.Join(s.Query["ports"], ","), ",") {
		const most = 128 // the number of a channel is one byte
		port, err := strconv.ParseUint(text, 10, 16)
		if err != nil || port == 0 || len(ports) == most {
			return nil, apierrors.NewBadRequest(fmt.Sprintf("ports: %q, want up to %d numbers from 1 to 65535", text, most))
		}
		ports = append(ports, uint16(port))
	}
	return ports, nil
}

// openChannels makes one connection to each port. Each has a channel for data and one for errors, and both begin with
// the port's number.
func (f *forwarder) openChannels(ports []uint16) {
	for i, port := range ports {
		c := &forwarded{data: spdy.StreamId(2 * i), complaints: spdy.StreamId(2*i + 1), port: int(port)}
		f.write(c.data, binary.LittleEndian.AppendUint16(nil, port))
		f.write(c.complaints, binary.LittleEndian.AppendUint16(nil, port))
		f.connect(c)
	}
}

// readChannel acts on the client's next message, whose first byte is its channel.
func (f *forwarder) readChannel() error {
	message, err := f.channels.message()
	if len(message) > 0 && f.connections[spdy.StreamId(message[0])] != nil {
		_, _ = f.connections[spdy.StreamId(message[0])].received.Write(message[1:]) // it has a reader
	}
	return err
}

func (f *forwarder) write(stream spdy.StreamId, data []byte) {
	if f.mux != nil {
		f.mux.write(stream, data)
	} else {
		f.channels.send(opBinary, append([]byte{byte(stream)}, data...))
	}
}

func (f *forwarder) connect(c *forwarded) {
	f.connections[c.data] = c
	f.Proc.Scope().Go("forward", func(p *sim.Proc) { f.forward(p, c) })
}

// forward serves a connection until one side ends it.
func (f *forwarder) forward(p *sim.Proc, c *forwarded) {
	_, err := f.ask(p, c, "")
	for requests, more := bufio.NewReader(c.received.Reader(p)), true; more && err == nil; {
		more, err = f.answer(p, c, requests)
	}
	if err != nil {
		f.write(c.complaints, fmt.Appendf(nil, "error forwarding port %d to pod %s, uid : %v", c.port, f.sandbox, err))
	}
	delete(f.connections, c.data)
	if f.mux != nil {
		f.mux.finish(c.data, c.complaints)
	} else if len(f.connections) == 0 { // a channel cannot be closed by itself
		f.channels.close()
		f.finish(nil)
	}
}

// ask asks the kubelet for a page. Without a path, the kubelet only connects.
func (f *forwarder) ask(p *sim.Proc, c *forwarded, path string) (*containerd.Page, error) {
	f.owed++
	f.Call.Waits, c.answer = gateway.ForAnswer, sim.NewFuture[*containerd.Page]()
	f.kubelet.Send(kubelet.Forward{Connection: int(c.data), Port: c.port, Path: path})
	return c.answer.Await(p, sim.Forever)
}

var errNotHTTP = errors.New("ksim forwards only plain HTTP: TLS and other protocols are not modelled")

// answer answers the next request of a connection, and reports whether more may follow.
func (f *forwarder) answer(p *sim.Proc, c *forwarded, requests *bufio.Reader) (more bool, err error) {
	if first, err := requests.Peek(1); err != nil {
		return false, nil
	} else if first[0] < 'A' || first[0] > 'Z' {
		return false, errNotHTTP
	}
	request, err := http.ReadRequest(requests)
	if err != nil {
		return false, fmt.Errorf("%w (%v)", errNotHTTP, err)
	}
	page := &containerd.Page{Status: http.StatusNotImplemented, Type: "text/plain",
		Body: "ksim's servers answer only GET and HEAD: " + request.Method + " is not modelled\n"}
	if request.Method == http.MethodGet || request.Method == http.MethodHead {
		if page, err = f.ask(p, c, request.URL.RequestURI()); err != nil || page.Status == 0 {
			return false, err
		}
	}
	request.Close = request.Close || request.ContentLength != 0 // nobody reads the body
	f.write(c.data, encodePage(page, request))
	return !request.Close, nil
}

// encodePage returns a page as a server sends it.
func encodePage(page *containerd.Page, request *http.Request) []byte {
	body := page.Body
	if page.Unknown != "" {
		body = "(ksim does not know what " + page.Unknown + " answers: it assumes status 200)\n"
	}
	answer := http.Response{StatusCode: page.Status, ProtoMajor: 1, ProtoMinor: 1, Request: request, Close: request.Close,
		Header: http.Header{"Content-Type": {cmp.Or(page.Type, "text/plain")}}, ContentLength: int64(len(body)),
		Body: io.NopCloser(strings.NewReader(body))}
	if page.Server != "" {
		answer.Header.Set("Server", page.Server)
	}
	var text bytes.Buffer
	_ = answer.Write(&text) // a buffer takes everything
	return text.Bytes()
}
