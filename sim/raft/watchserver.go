package raft

import (
	"bytes"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/raft/mvcc"
)

// watchServer has the watches of a member's clients.
//
// Models etcd's watch server and its stream interceptor (server/etcdserver/api/v3rpc/watch.go and interceptor.go,
// v3.6). Each watch is a call of its own; etcdapi joins those of a real client in one stream. Leaves out: slow
// watchers.
type watchServer struct {
	server   *Server
	streams  []*watchStream
	missed   int // how often in a row the monitor has found no leader
	monitor  sim.Timer
	syncing  bool
	progress sim.Timer
	later    []func() // reads that wait for the end of a defragmentation
}

// watchStream is one watch of one client.
type watchStream struct {
	server  *watchServer
	call    *serverCall
	request *WatchRequest
	watcher *mvcc.Watcher
}

func (w *watchServer) open(call *serverCall, r *WatchRequest) {
	s := w.server
	if len(r.Key) == 0 { // \x00 is the smallest key
		r.Key = []byte{0}
	}
	if reason := w.refusal(r); reason != "" {
		call.stream(WatchResponse{Header: s.header(), Created: true, Canceled: true, CancelReason: reason})
		call.answer(nil, nil)
		return
	}
	stream := w.add(call, r)
	call.stream(WatchResponse{Header: s.header(), Created: true})
	stream.watcher = s.store.Watch(mvcc.WatchOptions{Key: r.Key, End: r.RangeEnd, Start: r.StartRevision, PrevKV: r.PrevKv,
		NoPut: r.NoPut, NoDelete: r.NoDelete, Deliver: stream.deliver, Compacted: stream.compacted})
	w.sync()
	if r.ProgressNotify {
		w.scheduleProgress()
	}
}

// refusal returns why a watch is not opened; "": it is.
func (w *watchServer) refusal(r *WatchRequest) string {
	if r.StartRevision < 0 {
		return ErrCompacted.Text
	}
	if end := lastKey(r.Key, r.RangeEnd); end != nil && bytes.Compare(r.Key, end) >= 0 {
		return "mvcc: watcher range is empty"
	}
	return ""
}

// add keeps a call open, until the client gives it up or the monitor ends it.
func (w *watchServer) add(call *serverCall, r *WatchRequest) *watchStream {
	call.watch = &watchStream{server: w, call: call, request: r}
	w.streams = append(w.streams, call.watch)
	return call.watch
}

// state answers a request for the progress of one stream's watches (mvcc.watchableStore.progressIfSync). Before 3.4.25
// and 3.5.8, a member reported its revision even if the watches had not reached it.
func (w *watchServer) state(conn *clientConn, r *WatchStateRequest) *WatchStateResponse {
	s := w.server
	synced := 0
	for _, call := range conn.calls {
		if x := call.watch; slices.Contains(r.Watches, call.id) && x != nil && x.watcher != nil && x.watcher.Synced() &&
			x.request.StartRevision <= s.store.Revision() {
			synced++
		}
	}
	waits := since(s.config.Version, 25, 8)
	return &WatchStateResponse{Header: s.header(), Progress: !waits || synced > 0 && synced == len(r.Watches)}
}

func (x *watchStream) deliver(events []Event) {
	header := x.server.server.header()
	x.call.stream(WatchResponse{Header: header, Events: events})
}

func (x *watchStream) compacted(revision int64) {
	s := x.server.server
	x.watcher = nil
	s.scope.After(0, "compacted", func() {
		x.call.stream(WatchResponse{Header: s.header(), CompactRevision: revision, Canceled: true,
			CancelReason: ErrCompacted.Text})
		x.call.answer(nil, nil)
		x.close()
	})
}

// close forgets the watch.
func (x *watchStream) close() {
	w := x.server
	if x.watcher != nil {
		w.server.store.Unwatch(x.watcher)
		x.watcher = nil
	}
	if i := slices.Index(w.streams, x); i >= 0 {
		w.streams = slices.Delete(w.streams, i, i+1)
	}
}

// WatchSyncEvery is the turn of the loop that gives watches the events of the past (watchableStore.syncWatchersLoop).
const WatchSyncEvery = 100 * time.Millisecond

// sync has watchers that start in the past get what they have missed when the sync loop, which turns every 100 ms,
// comes by.
func (w *watchServer) sync() {
	s := w.server
	if w.syncing || s.store.Unsynced() == 0 {
		return
	}
	w.syncing = true
	turn := WatchSyncEvery - s.kernel.Now().Sub(s.started)%WatchSyncEvery
	s.scope.After(turn, "watch sync", func() {
		w.syncing = false
		s.store.Sync()
		w.sync()
	})
}

// scheduleProgress tells watches that want it which revision they have reached, when nothing else has told them.
func (w *watchServer) scheduleProgress() {
	s := w.server
	if w.progress.Pending() {
		return
	}
	w.progress = s.scope.After(s.config.WatchProgress, "watch progress", func() {
		any := false
		for _, x := range w.streams {
			if x.request.ProgressNotify {
				any = true
				if x.watcher != nil && x.watcher.Quiet() {
					x.call.stream(WatchResponse{Header: s.header()})
				}
			}
		}
		if any {
			w.scheduleProgress()
		}
	})
}

// requestProgress answers a client's request for progress: all its watches that are synced are told.
func (w *watchServer) requestProgress(call *serverCall) {
	for _, x := range slices.Clone(w.streams) {
		if x.call.conn == call.conn && x.watcher != nil && x.watcher.Synced() {
			x.call.stream(WatchResponse{Header: w.server.header()})
		}
	}
	call.answer(nil, nil)
}

// leaderSeen is called when the leader may have changed. The monitor looks once an election time-out, from the
// member's start on, and ends streams that require a leader when it has found none three times in a row.
func (w *watchServer) leaderSeen() {
	s := w.server
	if s.lead != 0 || w.monitor.Pending() {
		return
	}
	w.missed = 0
	w.lookAgain()
}

func (w *watchServer) lookAgain() {
	s := w.server
	wait := s.config.Election - s.kernel.Now().Sub(s.started)%s.config.Election
	w.monitor = s.scope.AfterRun(wait, "leader monitor", w)
}

// Run is one look of the monitor.
func (w *watchServer) Run() {
	s := w.server
	if s.lead != 0 {
		w.missed = 0
		return
	}
	w.missed++
	if w.missed == maxNoLeaderCount {
		s.tellQuorumLost()
	}
	if w.missed >= maxNoLeaderCount {
		s.kernel.Because(s.leaderless)
		for _, x := range slices.Clone(w.streams) {
			if x.call.requiresLeader() {
				x.call.answer(nil, ErrNoLeader)
				x.close()
			}
		}
	}
	w.lookAgain()
}

// lastKey is the first key after a range; nil: there is none.
func lastKey(key, end []byte) []byte {
	switch {
	case len(end) == 0: // one key
		return append(bytes.Clone(key), 0)
	case string(end) == "\x00":
		return nil
	}
	return end
}
