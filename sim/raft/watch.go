package raft

import (
	"slices"
	"time"

	"ksim/sim"
)

// clientWatch is a client's watch, which may span several streams.
//
// Models clientv3's watcher (client/v3/watch.go, v3.6): a broken stream is reopened at the revision after the last one
// seen.
type clientWatch struct {
	client       *Client
	request      WatchRequest
	onResponse   func(*WatchResponse)
	call         *clientCall
	nextRevision int64 // the revision to resume from; 0 if not known yet
	created      bool
	awaitingConn bool // the watch is waiting for a connection
	backoff      time.Duration
	retry        sim.Timer
}

// Watch opens a watch and calls on for every response, in the scope of the client's process. The callback must not
// retain the response. The first response has Created set, and the last has Canceled set unless cancel was called. Like
// clientv3, the client resumes the watch from the last revision seen after losing a connection or member. Only
// compaction, a rejection, the loss of the leader (with RequireLeader) or Close ends it.
func (c *Client) Watch(request *WatchRequest, on func(*WatchResponse)) (cancel func()) {
	w := &clientWatch{client: c, request: *request, onResponse: on, nextRevision: request.StartRevision, backoff: time.Millisecond}
	c.watches = append(c.watches, w)
	w.open()
	return w.close
}

// RequestProgress requests a progress notification on every watch of the client.
func (c *Client) RequestProgress() {
	for _, sc := range c.conns {
		if sc.state == connReady {
			sc.send(&clientCall{client: c, frame: c.newFrame(&WatchProgressRequest{})})
		}
	}
}

func (w *clientWatch) close() {
	if w.call != nil {
		w.call.cancel()
	}
	w.retry.Stop()
	w.onResponse = nil
	w.unregister()
}

func (w *clientWatch) unregister() {
	c := w.client
	c.watches = slices.DeleteFunc(c.watches, func(other *clientWatch) bool { return other == w })
}

// open opens a new stream for the watch.
func (w *clientWatch) open() {
	w.awaitingConn = false
	if w.onResponse == nil {
		return
	}
	c := w.client
	request := w.request
	request.StartRevision = w.nextRevision
	w.call = &clientCall{client: c, frame: c.newFrame(&request), isStream: true, onMessage: w.onMessage, done: w.onStreamEnd}
	w.call.sendAttempt()
}

func (w *clientWatch) onMessage(msg any) {
	r := msg.(*WatchResponse)
	w.backoff = time.Millisecond
	switch {
	case r.Created && !r.Canceled:
		if w.nextRevision == 0 {
			w.nextRevision = r.Header.Revision + 1
		}
		if w.created { // clientv3 reports Created only once
			return
		}
		w.created = true
	case r.Canceled:
		last := *r
		last.Err = &Error{CodeUnknown, r.CancelReason, true}
		if r.CompactRevision != 0 {
			last.Err = ErrCompacted
		}
		w.end(&last)
		return
	case len(r.Events) > 0:
		w.nextRevision = r.Events[len(r.Events)-1].Kv.ModRevision + 1
	case r.Header.Revision >= w.nextRevision: // a progress notification
		w.nextRevision = r.Header.Revision + 1
	}
	if w.onResponse != nil {
		w.onResponse(r)
	}
}

func (w *clientWatch) end(last *WatchResponse) {
	on := w.onResponse
	w.onResponse = nil
	if w.call != nil {
		w.call.cancel()
	}
	w.unregister()
	if on != nil {
		on(last)
	}
}

// onStreamEnd reopens the watch on a new stream, unless the error is permanent.
func (w *clientWatch) onStreamEnd(_ any, err error) {
	w.call = nil
	if w.onResponse == nil {
		return
	}
	code := CodeOf(err)
	if err == ErrNoLeader || err != nil && code != CodeUnavailable && code != CodeInternal {
		w.end(&WatchResponse{Canceled: true, CancelReason: err.Error(), Err: err})
		return
	}
	if !w.client.Connected() { // no endpoint is connected, so resume when one is
		w.awaitingConn = true
		return
	}
	w.reopenAfterBackoff()
}

func (w *clientWatch) reopenAfterBackoff() {
	w.awaitingConn = false
	w.backoff = min(w.backoff+w.backoff/4+1, watchMaxBackoff)
	w.retry = w.client.scope().After(w.backoff, "watch back-off", w.open)
}

// resumeWatches reopens the watches that were waiting for a connection, after a random delay that stands for clientv3's
// 100 ms retry loop.
func (c *Client) resumeWatches() {
	for _, w := range c.watches {
		if w.awaitingConn {
			w.awaitingConn = false
			w.retry = c.scope().After(time.Duration(c.random().Int64N(int64(watchMaxBackoff))), "watch back-off", w.open)
		}
	}
}
