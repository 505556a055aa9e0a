package kubeapi

import (
	"encoding/binary"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/outside"
)

// Models how an API server writes a watch (apiserver pkg/endpoints/handlers/watch.go, v0.36). Leaves out: watches over
// WebSocket, and the end of a watch whose client reads too slowly.

// watch is a watch that is being written.
type watch struct {
	*exchange
	headed bool // a table with its columns has been sent
}

// serveWatch writes events until the server ends the watch.
func (x *exchange) serveWatch() error {
	if x.format.media == mediaYAML {
		x.format.media = mediaJSON
		return notAcceptable("only the following media types are accepted: application/json, " +
			"application/json;stream=watch, " + mediaProtobuf + ", " + mediaProtobuf + ";stream=watch")
	}
	if x.call.Header.Get("Upgrade") != "" {
		return apierrors.NewBadRequest("ksim does not model watches over WebSocket")
	}
	if err := x.identify(x.request); err != nil {
		return err
	}
	w, ended := &watch{exchange: x}, sim.NewFuture[struct{}]()
	defer x.transport.Stream(x.Address, x.request, w.receive, func(err error) { ended.Resolve(struct{}{}, err) }).Cancel()
	_, err := ended.Await(x.p, sim.Forever)
	return err
}

func (w *watch) receive(message any) {
	switch m := message.(type) {
	case *api.Response:
		media := w.format.media
		if media == mediaProtobuf {
			media += ";stream=watch"
		}
		w.begin(m.Status, outside.Header{"Content-Type": {media}})
		w.call.Waits = w.waitsFor()
	case *api.WatchEvent:
		if !w.call.Heard() {
			return
		}
		data, err := w.frame(m)
		if err != nil {
			data, _ = w.frame(&api.WatchEvent{Type: api.Error, Err: err}) // cannot fail: it is a Status
		}
		w.call.Write(data)
	}
}

// waitsFor says whether the client waits for a change of one object, or only listens.
func (w *watch) waitsFor() outside.Wait {
	one := w.request.Name != ""
	if selector := w.request.FieldSelector; !one && selector != nil {
		_, one = selector.RequiresExactMatch("metadata.name")
	}
	if one {
		return outside.ForChange
	}
	return outside.ForNothing
}

// frame returns the bytes of one event: a line of JSON, or a protobuf message after its length.
func (w *watch) frame(e *api.WatchEvent) ([]byte, error) {
	obj, err := w.content(e)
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
	data, err := event.Marshal()
	return append(binary.BigEndian.AppendUint32(nil, uint32(len(data))), data...), err
}

func (w *watch) content(e *api.WatchEvent) (runtime.Object, error) {
	if e.Type == api.Error {
		return statusOf(e.Err), nil
	}
	if t := e.Table; t != nil {
		if e.Type == api.Bookmark { // its row has the metadata, and empty cells
			t.Rows = []metav1.TableRow{{Cells: slices.Repeat([]any{""}, len(t.ColumnDefinitions)),
				Object: runtime.RawExtension{Object: e.Object}}}
		}
		if w.headed {
			t.ColumnDefinitions = nil
		}
		w.headed = true
	}
	return w.transformed(e.Object, e.Table)
}
