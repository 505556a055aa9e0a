// Package streams connects real clients to containers for logs, exec, attach and port-forward.
//
// It speaks WebSocket and SPDY to the client, and exchanges messages with the kubelet through the API server.
//
// Everything that a client receives comes from a kubelet over the simulated network, so a stream stalls or breaks when
// any hop on its path does.
//
// The handler's process receives the kubelet's messages, and a second process reads the client's frames. Start reading
// at Stream.Serve.
package streams

import (
	"fmt"
	"io"
	"net/url"
	"strconv"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"ksim/sim"
	"ksim/sim/gateway"
	"ksim/sim/hardware"
	"ksim/sim/node/kubelet"
)

// Models the log, exec, attach and portforward subresources of pods (pkg/registry/core/pod/rest, v1.36). Leaves out:
// the stream option for logs, whose feature gate is disabled.

// Stream is one streaming request from a real client.
type Stream struct {
	Proc  *sim.Proc
	Call  *gateway.Call
	Pod   string
	Query url.Values
	// RejectsLogStreamOption makes the "stream" option of a log request an error. It depends on the API server's release.
	RejectsLogStreamOption bool
	// WriteHeader sends the response header.
	WriteHeader func(status int, header gateway.Header)
	// OpenAPIServerStream sends the request to the API server. path has the format of api.Request.Path.
	OpenAPIServerStream func(path string, on func(message any), ended func(error)) *hardware.ClientRequest

	kubeletRequest *hardware.ClientRequest
	messages       *sim.Queue[any] // messages from the kubelet; the last one is an endOfStream
}

// endOfStream is the final message of a stream.
type endOfStream struct{ err error }

// Serve handles a request for a subresource. An error returned before WriteHeader is called should be sent to the
// client; after that, the response must be aborted.
func (s *Stream) Serve(subresource string) error {
	defer func() {
		if s.kubeletRequest != nil {
			s.kubeletRequest.Cancel()
		}
	}()
	switch subresource {
	case "log":
		return s.serveLog()
	case "portforward":
		return s.servePortForward()
	}
	return s.serveExecOrAttach(subresource)
}

// openKubeletStream requests the stream from the kubelet and returns its first message, or nil if there is nothing to stream.
func (s *Stream) openKubeletStream(options url.Values) (*kubelet.StreamOpened, error) {
	s.messages = sim.NewQueue[any](s.Proc.Kernel())
	s.kubeletRequest = s.OpenAPIServerStream(s.Query.Get("container")+"?"+options.Encode(), s.messages.Put, s.finish)
	first := s.receive()
	if opened, ok := first.(kubelet.StreamOpened); ok {
		return &opened, nil
	}
	return nil, first.(endOfStream).err
}

func (s *Stream) finish(err error) { s.messages.Put(endOfStream{err}) }

func (s *Stream) receive() any {
	message, _ := s.messages.Get(s.Proc, sim.NoTimeout) // cannot fail: there is no timeout
	return message
}

// enabledQueryOptions returns the named boolean query options that are true, parsed like apimachinery's
// Convert_Slice_string_To_bool.
func (s *Stream) enabledQueryOptions(names ...string) url.Values {
	options := url.Values{}
	for _, name := range names {
		if value, err := strconv.ParseBool(s.Query.Get(name)); s.Query.Has(name) && (value || err != nil) {
			options.Set(name, "true")
		}
	}
	return options
}

func (s *Stream) serveLog() error {
	options, err := s.logOptions()
	if err != nil {
		return err
	}
	feed, err := s.NegotiateSendOnlyWebSocket()
	if err != nil {
		return err
	}
	switch opened, err := s.openKubeletStream(options); {
	case err != nil:
		return err
	case opened == nil: // the pod has not been scheduled yet
		s.WriteHeader(204, gateway.Header{})
		return nil
	}
	write := s.Call.Write
	if feed == nil {
		s.WriteHeader(200, gateway.Header{"Content-Type": {"text/plain"}})
	} else {
		feed.Upgrade(s.finish)
		write = func(data []byte) { feed.Send(data, false) }
		write(nil) // an empty message signals that the log is open
	}
	for {
		switch message := s.receive().(type) {
		case kubelet.StreamOutput:
			write(message.Data)
		case kubelet.StreamIdle:
			s.Call.WaitKind = gateway.NotWaiting
		case endOfStream:
			if message.err == nil {
				feed.Close()
			}
			return message.err
		}
	}
}

// logOptions validates the log options like ValidatePodLogOptions and returns them for the kubelet.
func (s *Stream) logOptions() (url.Values, error) {
	options := s.enabledQueryOptions("follow", "previous", "timestamps")
	var errs field.ErrorList
	for _, o := range [...]struct {
		name, rule string
		least      int64
	}{
		{"tailLines", "must be greater than or equal to 0", 0},
		{"limitBytes", "must be greater than 0", 1},
		{"sinceSeconds", "must be greater than 0", 1},
	} {
		if !s.Query.Has(o.name) {
			continue
		}
		n, err := strconv.ParseInt(s.Query.Get(o.name), 10, 64)
		if err != nil {
			return nil, apierrors.NewBadRequest(err.Error())
		}
		options.Set(o.name, fmt.Sprint(n))
		if n < o.least {
			errs = append(errs, field.Invalid(field.NewPath(o.name), n, o.rule))
		}
	}
	if since := s.Query.Get("sinceTime"); since != "" {
		if _, err := time.Parse(time.RFC3339, since); err != nil {
			return nil, apierrors.NewBadRequest(err.Error())
		}
		options.Set("sinceTime", since)
		if options.Has("sinceSeconds") {
			errs = append(errs, field.Forbidden(field.NewPath(""),
				"at most one of `sinceTime` or `sinceSeconds` may be specified"))
		}
	}
	if s.RejectsLogStreamOption && s.Query.Has("stream") {
		errs = append(errs, field.Forbidden(field.NewPath("stream"), "may not be specified"))
	}
	if len(errs) > 0 {
		return nil, apierrors.NewInvalid(schema.GroupKind{Kind: "PodLogOptions"}, s.Pod, errs)
	}
	return options, nil
}

// upgradedConn is the client's connection after the protocol upgrade.
type upgradedConn struct {
	call       *gateway.Call
	readerProc *sim.Proc // the process that calls Read
	unreadData string
}

// Read implements io.Reader. It blocks in virtual time.
func (c *upgradedConn) Read(b []byte) (int, error) {
	for c.unreadData == "" {
		var more bool
		c.unreadData, more = c.call.NextBodyChunk(c.readerProc)
		if !more {
			return 0, io.EOF
		}
	}
	n := copy(b, c.unreadData)
	c.unreadData = c.unreadData[n:]
	return n, nil
}

// Write implements io.Writer. It cannot fail.
func (c *upgradedConn) Write(b []byte) (int, error) {
	c.call.Write(append([]byte(nil), b...))
	return len(b), nil
}
