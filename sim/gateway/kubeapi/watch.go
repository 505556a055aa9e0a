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
	*httpExchange
	webSocketSender  *streams.SendOnlyWebSocket // nil unless the client uses a WebSocket
	ended            *sim.Future[struct{}]
	tableColumnsSent bool // a table with column definitions has already been sent
}

// serveWatch streams events until the server ends the watch.
func (e *httpExchange) serveWatch() error {
	if e.format.mediaType == mediaYAML {
		e.format.mediaType = mediaJSON
		return notAcceptableError("only the following media types are accepted: application/json, " +
			"application/json;stream=watch, " + mediaProtobuf + ", " + mediaProtobuf + ";stream=watch")
	}
	feed, err := (&streams.Stream{Proc: e.proc, Call: e.call, WriteHeader: e.writeHeader}).NegotiateSendOnlyWebSocket()
	if err != nil {
		return err
	}
	if err := e.setCredentials(e.request); err != nil {
		return err
	}
	w := &watch{httpExchange: e, webSocketSender: feed, ended: sim.NewFuture[struct{}]()}
	defer e.transport.Stream(e.Address, e.request, w.receive, w.end).Cancel()
	if _, err = w.ended.Await(e.proc, sim.NoTimeout); err == nil {
		feed.Close()
	}
	return err
}

func (w *watch) end(err error) { w.ended.Resolve(struct{}{}, err) }

func (w *watch) receive(message any) {
	switch m := message.(type) {
	case *api.Response:
		media := w.format.mediaType
		if media == mediaProtobuf {
			media += ";stream=watch"
		}
		if isList := w.request.SendInitialEvents && w.request.AllowWatchBookmarks; !isList {
			w.call.WaitKind = w.waitKind()
		}
		if w.webSocketSender != nil {
			w.webSocketSender.Upgrade(w.end)
		} else {
			w.writeHeader(m.Status, gateway.Header{"Content-Type": {media}})
		}
	case *api.WatchEvent:
		if m.Type == api.Bookmark { // The client of a streaming list has waited for this, the end of the list.
			w.call.WaitKind = w.waitKind()
		}
		if !w.call.HasRealClient() {
			return
		}
		data, err := w.encodeEventOnce(m)
		if err != nil {
			data, _ = w.encodeEvent(&api.WatchEvent{Type: api.Error, Err: err}) // cannot fail: the event holds a Status
		}
		switch text := w.format.mediaType != mediaProtobuf; {
		case w.webSocketSender != nil:
			w.webSocketSender.Send(data, text)
		case text:
			w.call.Write(data)
		default:
			w.call.Write(binary.BigEndian.AppendUint32(nil, uint32(len(data))))
			w.call.Write(data)
		}
	}
}

// waitKind returns WaitForObjectChange if the watch selects a single object by name, and NotWaiting otherwise.
func (w *watch) waitKind() gateway.ClientWaitKind {
	one := w.request.Name != ""
	if selector := w.request.FieldSelector; !one && selector != nil {
		_, one = selector.RequiresExactMatch("metadata.name")
	}
	if one {
		return gateway.WaitForObjectChange
	}
	return gateway.NotWaiting
}

// encodeEventOnce is like encodeEvent, but shares the result with other watchers. Errors and tables are not shared.
func (w *watch) encodeEventOnce(e *api.WatchEvent) ([]byte, error) {
	if e.Type == api.Error || e.Table != nil {
		return w.encodeEvent(e)
	}
	key := eventKey{e.Type, e.Object, w.resourceMapping.GVK, w.format, w.release}
	if data := w.events.encoded[key]; data != nil {
		return data, nil
	}
	data, err := w.encodeEvent(e)
	if err == nil {
		w.events.add(key, data)
	}
	return data, err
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
	if w.format.mediaType != mediaProtobuf {
		return w.encodeJSONOrYAML(&event)
	}
	return event.Marshal()
}

func (w *watch) eventObject(e *api.WatchEvent) (runtime.Object, error) {
	if e.Type == api.Error {
		return errorToStatus(e.Err), nil
	}
	if t := e.Table; t != nil {
		if e.Type == api.Bookmark { // a bookmark's row has metadata and empty cells
			t.Rows = []metav1.TableRow{{Cells: slices.Repeat([]any{""}, len(t.ColumnDefinitions)),
				Object: runtime.RawExtension{Object: e.Object}}}
		}
		if w.tableColumnsSent {
			t.ColumnDefinitions = nil
		}
		w.tableColumnsSent = true
	}
	return w.transformObject(e.Object, e.Table)
}
