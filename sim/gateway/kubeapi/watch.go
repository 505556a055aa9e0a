package kubeapi

import (
	"encoding/binary"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/gateway"
	"ksim/sim/gateway/kubeapi/streams"
)

// Models how an API server streams watch events (apiserver pkg/endpoints/handlers/watch.go, v0.36). Leaves out:
// terminating a watch whose client reads too slowly.

// watch streams the events of one watch request to the client.
type watch struct {
	*exchange
	feed        *streams.Feed // nil unless the client uses a WebSocket
	ended       *sim.Future[struct{}]
	columnsSent bool // a table with column definitions has already been sent
}

// serveWatch streams events until the server ends the watch.
func (x *exchange) serveWatch() error {
	if x.format.media == mediaYAML {
		x.format.media = mediaJSON
		return notAcceptable("only the following media types are accepted: application/json, " +
			"application/json;stream=watch, " + mediaProtobuf + ", " + mediaProtobuf + ";stream=watch")
	}
	feed, err := (&streams.Stream{Proc: x.p, Call: x.call, WriteHeader: x.writeHeader}).Feed()
	if err != nil {
		return err
	}
	if err := x.setCredentials(x.request); err != nil {
		return err
	}
	w := &watch{exchange: x, feed: feed, ended: sim.NewFuture[struct{}]()}
	defer x.transport.Stream(x.Address, x.request, w.receive, w.end).Cancel()
	if _, err = w.ended.Await(x.p, sim.Forever); err == nil {
		feed.Close()
	}
	return err
}

func (w *watch) end(err error) { w.ended.Resolve(struct{}{}, err) }

func (w *watch) receive(message any) {
	switch m := message.(type) {
	case *api.Response:
		media := w.format.media
		if media == mediaProtobuf {
			media += ";stream=watch"
		}
		w.call.Waiting = w.waitKind()
		if w.feed != nil {
			w.feed.Begin(w.end)
		} else {
			w.writeHeader(m.Status, gateway.Header{"Content-Type": {media}})
		}
	case *api.WatchEvent:
		if !w.call.HasPeer() {
			return
		}
		data, err := w.encodeEvent(m)
		if err != nil {
			data, _ = w.encodeEvent(&api.WatchEvent{Type: api.Error, Err: err}) // cannot fail: the event holds a Status
		}
		switch text := w.format.media != mediaProtobuf; {
		case w.feed != nil:
			w.feed.Send(data, text)
		case text:
			w.call.Write(data)
		default:
			w.call.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...))
		}
	}
}

// waitKind returns whether the client is waiting for a single object to change or is only listening.
func (w *watch) waitKind() gateway.WaitKind {
	one := w.request.Name != ""
	if selector := w.request.FieldSelector; !one && selector != nil {
		_, one = selector.RequiresExactMatch("metadata.name")
	}
	if one {
		return gateway.WaitForChange
	}
	return gateway.NotWaiting
}

// encodeEvent encodes one watch event as a line of JSON or a protobuf message.
func (w *watch) encodeEvent(e *api.WatchEvent) ([]byte, error) {
	obj, err := w.eventObject(e)
	if err != nil {
		return nil, err
	}
	raw, err := w.encode(obj)
	if err != nil {
		return nil, err
	}
	event := metav1.WatchEvent{Type: string(e.Type), Object: runtime.RawExtension{Raw: raw}}
	if w.format.media != mediaProtobuf {
		return w.encodeText(&event)
	}
	return event.Marshal()
}

func (w *watch) eventObject(e *api.WatchEvent) (runtime.Object, error) {
	if e.Type == api.Error {
		return statusOf(e.Err), nil
	}
	if t := e.Table; t != nil {
		if e.Type == api.Bookmark { // a bookmark's row has metadata and empty cells
			t.Rows = []metav1.TableRow{{Cells: slices.Repeat([]any{""}, len(t.ColumnDefinitions)),
				Object: runtime.RawExtension{Object: e.Object}}}
		}
		if w.columnsSent {
			t.ColumnDefinitions = nil
		}
		w.columnsSent = true
	}
	return w.transformObject(e.Object, e.Table)
}
