package serve

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"strings"

	"ksim/sim/gateway"
)

// maxRequestBytes is the size of the largest request body or gRPC message that is forwarded. A heuristic: above the
// limits of the API server (3 MiB) and etcd (2 MiB), so that they reject oversized requests with their own errors.
const maxRequestBytes = 16 << 20

// droppedHeaders lists the request headers that are irrelevant to the simulation or vary between invocations.
var droppedHeaders = [...]string{"Accept-Encoding", "Content-Length", "Grpc-Accept-Encoding", "Kubectl-Command",
	"Kubectl-Session", "Te"}

type connectionContextKey struct{}

func contextWithConnection(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connectionContextKey{}, c.(*tls.Conn).NetConn())
}

// httpExchange is a real HTTP request and its response.
type httpExchange struct {
	*inFlightRequest
	connection      *connection
	responseWriter  http.ResponseWriter
	isGRPC          bool
	responseStarted bool     // part of the response has been written
	hijackedConn    net.Conn // the hijacked connection after a protocol upgrade; nil before
	cancel          func()   // cancels the exchange when the client disconnects
}

// serveHTTP forwards a request to the simulation and writes the response to the client.
func serveHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	x := &httpExchange{connection: ctx.Value(connectionContextKey{}).(*connection), responseWriter: w, cancel: cancel,
		isGRPC: strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")}
	server := x.connection.server
	if err := server.checkCredentials(r); err != nil {
		writeStatus(w, err)
		return
	}
	if err := server.apiRewindGuard.checkRequest(r); err != nil {
		writeStatus(w, err)
		return
	}
	m := &gateway.ClientMessage{Action: gateway.ActionRequest, Method: r.Method, URL: r.URL.RequestURI(),
		Header: gateway.Header(r.Header.Clone()), HasStreamingBody: x.isGRPC || r.Header.Get("Upgrade") != ""}
	for _, name := range droppedHeaders {
		delete(m.Header, name)
	}
	if !m.HasStreamingBody {
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxRequestBytes))
		if err != nil {
			http.Error(w, err.Error(), http.StatusRequestEntityTooLarge)
			return
		}
		m.Body = string(body)
	}
	x.inFlightRequest = x.connection.startCall(m)
	defer x.connection.removeCall(x.inFlightRequest)
	if x.isGRPC {
		go x.forwardGRPCMessages(r.URL.Path, r.Body)
	}
	if !x.writeResponse(ctx) {
		x.sendToSimulation(gateway.ActionCancel, nil)
		if x.hijackedConn == nil {
			panic(http.ErrAbortHandler) // makes the HTTP server reset the stream
		}
	}
	if x.hijackedConn != nil {
		_ = x.hijackedConn.Close() // the response is finished
	}
}

func (e *httpExchange) sendToSimulation(action gateway.MessageAction, data []byte) {
	e.connection.server.forwardToSession(e.connection, &gateway.ClientMessage{Action: action, Call: e.id, Body: string(data)})
}

// writeResponse writes the response parts as they arrive, and reports whether the response completed successfully.
func (e *httpExchange) writeResponse(ctx context.Context) bool {
	for {
		select {
		case <-ctx.Done():
			return false
		case <-e.responseParts.notEmpty:
		}
		// Dequeue one part at a time, so that abort can still drop the remaining parts while a write is blocked.
		for p, ok := e.responseParts.takeFirst(); ok; p, ok = e.responseParts.takeFirst() {
			e.connection.addUnsentBytes(e.inFlightRequest, -len(p.data))
			if p.isLast {
				for name, values := range p.header { // any order: the entries are copied into another map
					e.responseWriter.Header()[http.TrailerPrefix+name] = values
				}
				if p.err != nil {
					e.flush()
				}
				return p.err == nil
			}
			if e.write(p) != nil {
				return false
			}
		}
		e.flush()
	}
}

func (e *httpExchange) flush() {
	if e.hijackedConn == nil && e.responseStarted {
		e.responseWriter.(http.Flusher).Flush()
	}
}

func (e *httpExchange) write(p responsePart) (err error) {
	e.responseStarted = true
	switch {
	case p.status != 0:
		return e.writeHead(p)
	case e.hijackedConn != nil:
		_, err = e.hijackedConn.Write(p.data)
	case e.isGRPC:
		_, err = e.responseWriter.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(p.data))), p.data...))
	default:
		_, err = e.responseWriter.Write(p.data)
	}
	return err
}

func (e *httpExchange) writeHead(p responsePart) error {
	for name, values := range p.header { // any order: the entries are copied into another map
		e.responseWriter.Header()[name] = values
	}
	e.responseWriter.WriteHeader(p.status)
	if p.status != http.StatusSwitchingProtocols {
		return nil
	}
	socket, buffered, err := http.NewResponseController(e.responseWriter).Hijack()
	if err == nil {
		e.hijackedConn = socket
		go e.forwardUpgradedStream(buffered)
	}
	return err
}

// forwardUpgradedStream forwards the data that a client sends after a protocol upgrade.
func (e *httpExchange) forwardUpgradedStream(from io.Reader) {
	defer e.cancel()
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		if n > 0 {
			e.sendToSimulation(gateway.ActionSendBody, buffer[:n])
		}
		if err != nil {
			return
		}
	}
}

// forwardGRPCMessages forwards the messages of a gRPC call, stripping the five-byte prefix of each (grpc/grpc,
// doc/PROTOCOL-HTTP2.md).
func (e *httpExchange) forwardGRPCMessages(method string, from io.Reader) {
	for {
		var prefix [5]byte
		_, err := io.ReadFull(from, prefix[:])
		if err == io.EOF {
			e.sendToSimulation(gateway.ActionFinishBody, nil)
			return
		}
		size := binary.BigEndian.Uint32(prefix[1:])
		if compressed := prefix[0] != 0; err != nil || compressed || size > maxRequestBytes {
			e.cancel()
			return
		}
		message := make([]byte, size)
		if _, err := io.ReadFull(from, message); err != nil {
			e.cancel()
			return
		}
		e.sendToSimulation(gateway.ActionSendBody, e.connection.server.etcdRewindGuard.filterMessage(method, message))
	}
}
