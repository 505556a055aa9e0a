// Package etcdapi serves etcd's gRPC API to real clients, along with the plain HTTP endpoints on the same port.
//
// Models etcd's client port as a real client sees it (api/etcdserverpb/rpc.proto and server/etcdserver/api/v3rpc,
// v3.6). Leaves out: users and roles, enabling a downgrade, RangeStream, the lock, election and health services
// (etcdctl does not use them), the JSON gateway, metrics.
//
// The package only translates: every answer comes from the simulated member, over the simulated connection.
//
// Start reading at connection.handle. requests.go and responses.go convert between etcd's messages and those of sim/raft.
package etcdapi

import (
	"errors"
	"fmt"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
	"ksim/sim/raft"
)

// connection is one real client's connection to a member.
type connection struct {
	*gateway.Connection
	member                 *raft.SingleMemberConn
	release                *api.Release
	activeCalls            int  // number of calls in progress
	validatesWrittenValues bool // simulated API servers read the stored values, so writes are validated
}

// Protocol returns the gateway protocol for an etcd that backs a cluster of the given Kubernetes release. apiServers is
// true if the cluster has API servers.
func Protocol(release *api.Release, apiServers bool) gateway.ProtocolFunc {
	return func(c *gateway.Connection) gateway.Handler {
		x := &connection{Connection: c, release: release, validatesWrittenValues: apiServers}
		x.member = raft.NewSingleMemberConn(c.SimulatedConn, c.DelayHandshake(), c.NotifyLost)
		return x.handle
	}
}

func (c *connection) handle(p *sim.Proc, call *gateway.Call) error {
	if c.member.Draining() && c.activeCalls == 0 { // after a GOAWAY, a client reconnects
		c.NotifyLost(hardware.ErrClosed)
		return nil
	}
	c.activeCalls++
	defer func() { c.activeCalls-- }()
	if !strings.HasPrefix(call.Header.Get("Content-Type"), "application/grpc") {
		return c.serveHTTP(p, call)
	}
	r := &grpcCall{Call: call, member: c.member, release: c.release, validatesWrittenValues: c.validatesWrittenValues, metadata: grpcMetadataFromHeader(call.Header)}
	err := r.serve(p)
	r.sendHeader()
	call.Trailer = grpcTrailerForError(err)
	return nil
}

// serveHTTP serves /health, /livez, /readyz and /version.
func (c *connection) serveHTTP(p *sim.Proc, call *gateway.Call) error {
	header := gateway.Header{"Content-Type": {"text/plain; charset=utf-8"}}
	path, _, _ := strings.Cut(call.URL, "?")
	answer := &raft.HealthResponse{Code: 501, Body: "ksim does not model " + path + "\n"}
	if path != "/metrics" && !strings.HasPrefix(path, "/v3") {
		response, err := c.member.Do(p, raft.Metadata{}, &raft.HealthRequest{Path: call.URL})
		if err != nil {
			return err
		}
		answer = response.(*raft.HealthResponse)
	} else {
		call.ReportUnmodeled("ksim does not model etcd's "+path, "a real etcd would have answered")
	}
	switch {
	case call.Method != "GET" && answer.Code != 404 && answer.Code != 501:
		answer, header["Allow"] = &raft.HealthResponse{Code: 405, Body: "Method Not Allowed\n"}, []string{"GET"}
	case path == "/version":
		header["Content-Type"] = []string{"application/json"}
	}
	call.WriteHeader(answer.Code, header)
	call.Write([]byte(answer.Body))
	return nil
}

// grpcCall is one gRPC call.
type grpcCall struct {
	*gateway.Call
	member                 *raft.SingleMemberConn
	release                *api.Release
	metadata               raft.Metadata
	validatesWrittenValues bool // simulated API servers read the stored values, so writes are validated
	headerSent             bool // the response header has been sent
}

func (c *grpcCall) serve(p *sim.Proc) error {
	name := strings.TrimPrefix(c.URL, "/etcdserverpb.")
	if err := c.checkMethod(name); err != nil {
		return err
	}
	switch name {
	case "Watch/Watch":
		return c.serveStream(p, (&watchStream{grpcCall: c}).serve)
	case "Lease/LeaseKeepAlive":
		return c.serveStream(p, c.serveLeaseKeepAlive)
	}
	if strings.HasPrefix(name, "Auth/") {
		return c.refuseUnmodeled(fmt.Sprintf("ksim does not model etcd's users and roles (%s); use only the client certificate", name))
	}
	message := newRequest(name)
	if message == nil {
		return c.refuseUnmodeled("ksim does not model " + c.URL)
	}
	if ok, err := c.receive(p, message); err != nil {
		return err
	} else if !ok {
		return &raft.Error{Code: raft.CodeInternal, Text: "cardinality violation: received no request message"}
	}
	request := toMemberRequest(message)
	if c.validatesWrittenValues {
		if err := checkValuesDecodable(api.CodecOf(p.Kernel()), request); err != nil {
			return c.refuseUnmodeled(err.Error())
		}
	}
	var traceEvent sim.EventID
	if change := describeMutation(request); change != "" {
		traceEvent = c.TraceMutatingRequest(change)
	}
	response, err := c.member.Do(p, c.metadata, request)
	if err != nil {
		c.TraceFailedRequest(traceEvent, err)
	} else if c.HasRealClient() {
		c.respond(response)
	}
	return err
}

// receive waits for the client's next message and decodes it. ok is false once the client has finished sending.
func (c *grpcCall) receive(p *sim.Proc, into proto.Message) (ok bool, err error) {
	data, ok := c.NextBodyChunk(p)
	if limit := c.member.MaxMessageBytes(); len(data) > limit {
		return false, &raft.Error{Code: raft.CodeResourceExhausted,
			Text: fmt.Sprintf("grpc: received message larger than max (%d vs. %d)", len(data), limit)}
	}
	return ok, decodeRequest([]byte(data), into)
}

// send sends one response message to the client.
func (c *grpcCall) send(message proto.Message) {
	if !c.HasRealClient() {
		return
	}
	data, err := proto.Marshal(message)
	sim.Assert(err == nil, "cannot encode %T: %v", message, err)
	c.sendHeader()
	c.Write(data)
}

func (c *grpcCall) sendHeader() {
	if !c.headerSent {
		c.headerSent = true
		c.WriteHeader(200, gateway.Header{"Content-Type": {"application/grpc"}})
	}
}

// serveStream runs serve until it returns or the member ends the stream.
func (c *grpcCall) serveStream(p *sim.Proc, serve func(*sim.Proc) error) error {
	end := sim.NewFuture[bool]()
	defer c.member.Cancel(c.member.Start(raft.Metadata{RequireLeader: c.metadata.RequireLeader}, &raft.StreamRequest{},
		func(_ any, err error, _ bool) { end.Resolve(true, err) }))
	c.metadata.RequireLeader = false // the requirement applies to the stream, not to each message
	p.Scope().Go("stream", func(p *sim.Proc) { end.Resolve(true, serve(p)) })
	_, err := end.Await(p, sim.NoTimeout)
	return err
}

// serveLeaseKeepAlive serves a LeaseKeepAlive stream, renewing a lease for each request message.
func (c *grpcCall) serveLeaseKeepAlive(p *sim.Proc) error {
	for {
		request := &pb.LeaseKeepAliveRequest{}
		c.WaitKind = gateway.NotWaiting
		if ok, err := c.receive(p, request); !ok || err != nil {
			return err
		}
		c.WaitKind = gateway.WaitForResponse
		response, err := c.member.Do(p, c.metadata, &raft.LeaseKeepAliveRequest{ID: request.ID})
		if err != nil {
			return err
		}
		c.respond(response)
	}
}

// grpcMetadataFromHeader extracts the client's require-leader setting from the request header (api/v3rpc/rpctypes/md.go).
func grpcMetadataFromHeader(h gateway.Header) raft.Metadata {
	return raft.Metadata{RequireLeader: h.Get("Hasleader") == "true"}
}

// refuseUnmodeled records a notice about a request that a real etcd would have served, and returns the error for the client.
func (c *grpcCall) refuseUnmodeled(message string) error {
	c.ReportUnmodeled(message, "a real etcd would have served the request")
	return unimplementedError("%s", message)
}

func unimplementedError(format string, args ...any) error {
	return &raft.Error{Code: raft.CodeUnimplemented, Text: fmt.Sprintf(format, args...)}
}

// grpcTrailerForError returns the gRPC trailer for err: the status code and the percent-encoded message.
func grpcTrailerForError(err error) gateway.Header {
	if err == nil {
		return gateway.Header{"Grpc-Status": {"0"}}
	}
	text := err.Error()
	if e, ok := errors.AsType[*raft.Error](err); ok {
		text = e.Text
	}
	var escaped strings.Builder
	for _, b := range []byte(text) {
		if b < ' ' || b > '~' || b == '%' {
			fmt.Fprintf(&escaped, "%%%02X", b)
		} else {
			escaped.WriteByte(b)
		}
	}
	codes := map[raft.Code]string{raft.CodeCanceled: "1", raft.CodeUnknown: "2", raft.CodeInvalidArgument: "3",
		raft.CodeDeadlineExceeded: "4", raft.CodeNotFound: "5", raft.CodeResourceExhausted: "8",
		raft.CodeFailedPrecondition: "9", raft.CodeOutOfRange: "11", raft.CodeUnimplemented: "12", raft.CodeInternal: "13",
		raft.CodeUnavailable: "14", raft.CodeDataLoss: "15"}
	return gateway.Header{"Grpc-Status": {codes[raft.CodeOf(err)]}, "Grpc-Message": {escaped.String()}}
}
