package streams

import (
	"encoding/json"
	"fmt"
	"net/url"
	"slices"

	"github.com/moby/spdystream/spdy"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/gateway"
	"ksim/sim/node/kubelet"
)

// Models the exec and attach protocol (k8s.io/kubelet pkg/cri/streaming/remotecommand, v0.36). No simulated program
// uses its terminal size, so resize messages are read and discarded.

// The channels of an exec or attach session, numbered as in the WebSocket protocol.
const (
	stdinChannel = iota
	stdoutChannel
	stderrChannel
	errorChannel
	resizeChannel
	closeChannelMarker = 255 // in protocol v5, the next byte is the number of the channel being closed
)

// channelNames holds the values of the SPDY streamType header. The first three are also query option names.
var channelNames = [...]string{stdinChannel: "stdin", stdoutChannel: "stdout", stderrChannel: "stderr", errorChannel: "error", resizeChannel: "resize"}

// execChannels carries the input and output of an exec or attach session.
type execChannels interface {
	// readInput waits for the client's next message. It returns nil if the message is not for standard input.
	readInput() (*kubelet.StreamInput, error)
	write(channel byte, data []byte)
	close()
}

// serveExecOrAttach serves exec and attach.
func (s *Stream) serveExecOrAttach(subresource string) error {
	h, err := s.negotiateSubprotocol([]string{channelProtocolV5, channelProtocolV4}, []string{channelProtocolV5, channelProtocolV4})
	if err != nil {
		return err
	}
	options := s.enabledQueryOptions("stdin", "stdout", "stderr", "tty")
	if options.Has("tty") {
		options.Del("stderr")
	}
	if !options.Has("stdin") && !options.Has("stdout") && !options.Has("stderr") {
		return apierrors.NewBadRequest("you must specify at least 1 of stdin, stdout, stderr")
	}
	if subresource == "exec" {
		options["command"] = s.Query["command"]
	}
	if _, err := s.openKubeletStream(options); err != nil {
		return err
	}
	conn := s.upgrade(h)
	var to execChannels
	if h.webSocket {
		to = openWebSocket(conn, options)
	} else if to, err = openSPDY(conn, options); err != nil {
		return err
	}
	return s.relayCommandIO(conn, to, options)
}

// relayCommandIO copies input and output until the command exits. The client counts as waiting for a response, except while the
// command is waiting for input.
func (s *Stream) relayCommandIO(conn *upgradedConn, to execChannels, options url.Values) error {
	inputs := 0
	s.Call.WaitKind = gateway.WaitForResponse
	s.startReader(conn, func() error {
		input, err := to.readInput()
		if input != nil && options.Has("stdin") {
			inputs++
			s.Call.WaitKind = gateway.WaitForResponse
			s.kubeletRequest.Send(*input)
		}
		return err
	})
	for {
		switch message := s.receive().(type) {
		case kubelet.StreamOutput:
			channel := byte(stdoutChannel)
			if message.Stderr {
				channel = stderrChannel
			}
			if options.Has(channelNames[channel]) {
				to.write(channel, message.Data)
			}
		case kubelet.StreamIdle:
			if message.InputsReceived == inputs {
				s.Call.WaitKind = gateway.NotWaiting
			}
		case kubelet.StreamExit:
			text, _ := json.Marshal(exitToStatus(message)) // cannot fail: a Status contains only plain values
			to.write(errorChannel, text)
			to.close()
			return nil
		case endOfStream:
			return message.err
		}
	}
}

// exitToStatus converts a command's exit to the Status that is sent to the client.
func exitToStatus(exit kubelet.StreamExit) metav1.Status {
	switch {
	case exit.Error != "":
		return metav1.Status{Status: metav1.StatusFailure, Reason: metav1.StatusReasonInternalError, Code: 500,
			Message: exit.Error}
	case exit.Status != 0:
		return metav1.Status{Status: metav1.StatusFailure, Reason: "NonZeroExitCode",
			Message: fmt.Sprintf("command terminated with non-zero exit code: exit status %d", exit.Status),
			Details: &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: "ExitCode", Message: fmt.Sprint(exit.Status)}}}}
	}
	return metav1.Status{Status: metav1.StatusSuccess}
}

// webSocketChannels multiplexes channels over a WebSocket. The first byte of each message is the channel number.
type webSocketChannels struct{ webSocket }

// openWebSocket signals that the connection is ready by sending an empty message on the first channel that the client
// reads.
func openWebSocket(conn *upgradedConn, options url.Values) execChannels {
	w := &webSocketChannels{webSocket{conn: conn}}
	first := byte(stdoutChannel)
	for first < errorChannel && !options.Has(channelNames[first]) {
		first++
	}
	w.write(first, nil)
	return w
}

func (w *webSocketChannels) readInput() (*kubelet.StreamInput, error) {
	switch message, err := w.readMessage(); {
	case len(message) > 1 && message[0] == stdinChannel:
		return &kubelet.StreamInput{Data: message[1:]}, nil
	case slices.Equal(message, []byte{closeChannelMarker, stdinChannel}):
		return &kubelet.StreamInput{EOF: true}, nil
	default:
		return nil, err
	}
}

func (w *webSocketChannels) write(channel byte, data []byte) {
	w.send(opBinary, append([]byte{channel}, data...))
}

// spdyChannels uses one SPDY stream per channel.
type spdyChannels struct {
	mux         *spdyMultiplexer
	streams     [len(channelNames)]spdy.StreamId
	earlyFrames []streamEvent // frames received while the client was still opening its streams
}

// openSPDY waits until the client has opened a stream for each channel.
func openSPDY(conn *upgradedConn, options url.Values) (execChannels, error) {
	c := &spdyChannels{mux: newMultiplexer(conn)}
	for channel, option := range [...]string{stdinChannel: "stdin", stdoutChannel: "stdout", stderrChannel: "stderr", resizeChannel: "tty"} {
		for (channel == errorChannel || options.Has(option)) && c.streams[channel] == 0 {
			a, err := c.mux.nextStreamEvent()
			if err != nil {
				return nil, err
			}
			if opened := slices.Index(channelNames[:], a.header.Get("Streamtype")); opened >= 0 {
				c.streams[opened] = a.stream
			} else {
				c.earlyFrames = append(c.earlyFrames, a)
			}
		}
	}
	return c, nil
}

func (c *spdyChannels) readInput() (_ *kubelet.StreamInput, err error) {
	var a streamEvent
	if len(c.earlyFrames) > 0 {
		a, c.earlyFrames = c.earlyFrames[0], c.earlyFrames[1:]
	} else if a, err = c.mux.nextStreamEvent(); err != nil {
		return nil, err
	}
	if a.stream != c.streams[stdinChannel] {
		return nil, nil
	}
	return &kubelet.StreamInput{Data: a.data, EOF: a.closed}, nil
}

func (c *spdyChannels) write(channel byte, data []byte) { c.mux.write(c.streams[channel], data) }

func (c *spdyChannels) close() { c.mux.closeStreams(c.streams[:]...) }
