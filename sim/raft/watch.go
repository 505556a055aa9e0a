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
type watch struct {
	client  *Client
	request WatchRequest
	on      func(*WatchResponse)
	call    *call
	next    int64 // the revision to resume from; 0 if not known yet
	created bool
	broken  bool // the watch is waiting for a connection
	backoff time.Duration
	retry   sim.Timer
}

// Watch opens a watch and calls on for every response, in the scope of the client's process. The callback must not
// retain the response. The first response has Created set, and the last has Canceled set unless cancel was called. Like
// clientv3, the client resumes the watch from the last revision seen after losing a connection or member. Only
// compaction, a rejection, the loss of the leader (with RequireLeader) or Close ends it.
func (c *Client) Watch(request *WatchRequest, on func(*WatchResponse)) (cancel func()) {
	w := &watch{client: c, request: *request, on: on, next: request.StartRevision, backoff: time.Millisecond}
	c.watches = append(c.watches, w)
	w.open()
	return w.close
}

// RequestProgress requests a progress notification on every watch of the client.
func (c *Client) RequestProgress() {
	for _, sc := range c.conns {
		if sc.state == ready {
			sc.send(&call{client: c, frame: c.frame(&WatchProgressRequest{})})
		}
	}
}

func (w *watch) close() {
	if w.call != nil {
		w.call.giveUp()
	}
	w.retry.Stop()
	w.on = nil
	w.forget()
}

func (w *watch) forget() {
	c := w.client
	c.watches = slices.DeleteFunc(c.watches, func(other *watch) bool { return other == w })
}

// open opens a new stream for the watch.
func (w *watch) open() {
	w.broken = false
	if w.on == nil {
		return
	}
	c := w.client
	request := w.request
	request.StartRevision = w.next
	w.call = &call{client: c, frame: c.frame(&request), stream: true, message: w.message, done: w.ended}
	w.call.try()
}

func (w *watch) message(msg any) {
	r := msg.(*WatchResponse)
	w.backoff = time.Millisecond
	switch {
	case r.Created && !r.Canceled:
		if w.next == 0 {
			w.next = r.Header.Revision + 1
		}
		if w.created { // clientv3 reports Created only once
			return
		}
		w.created = true
	case r.Canceled:
		last := *r
		last.Err = &Error{Unknown, r.CancelReason, true}
		if r.CompactRevision != 0 {
			last.Err = ErrCompacted
		}
		w.end(&last)
		return
	case len(r.Events) > 0:
		w.next = r.Events[len(r.Events)-1].Kv.ModRevision + 1
	case r.Header.Revision >= w.next: // a progress notification
		w.next = r.Header.Revision + 1
	}
	if w.on != nil {
		w.on(r)
	}
}

func (w *watch) end(last *WatchResponse) {
	on := w.on
	w.on = nil
	if w.call != nil {
		w.call.giveUp()
	}
	w.forget()
	if on != nil {
		on(last)
	}
}

// onStreamEnd reopens the watch on a new stream, unless the error is permanent.
func (w *watch) ended(_ any, err error) {
	w.call = nil
	if w.on == nil {
		return
	}
	code := CodeOf(err)
	if err == ErrNoLeader || err != nil && code != Unavailable && code != Internal {
		w.end(&WatchResponse{Canceled: true, CancelReason: err.Error(), Err: err})
		return
	}
	if !w.client.Connected() { // no endpoint is connected, so resume when one is
		w.broken = true
		return
	}
	w.later()
}

func (w *watch) later() {
	w.broken = false
	w.backoff = min(w.backoff+w.backoff/4+1, watchMaxBackoff)
	w.retry = w.client.scope().After(w.backoff, "watch back-off", w.open)
}

// resumeWatches reopens the watches that were waiting for a connection, after a random delay that stands for clientv3's
// 100 ms retry loop.
func (c *Client) resumeWatches() {
	for _, w := range c.watches {
		if w.broken {
			w.broken = false
			w.retry = c.scope().After(time.Duration(c.random().Int64N(int64(watchMaxBackoff))), "watch back-off", w.open)
		}
	}
}
