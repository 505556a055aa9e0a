package raft

import (
	"bytes"
	"slices"
	"time"

	"ksim/sim"
	"ksim/sim/raft/mvcc"
)

// watchServer serves the watches of a member's clients.
//
// Models etcd's watch server and its stream interceptor (server/etcdserver/api/v3rpc/watch.go and interceptor.go,
// v3.6). Each watch is a separate call; package etcdapi multiplexes a real client's watches onto one stream. Leaves
// out: slow watchers.
type watchServer struct {
	server                 *Server
	streams                []*watchStream
	noLeaderCount          int // number of consecutive monitor checks that found no leader
	leaderCheckTimer       sim.Timer
	syncing                bool
	progressNotifyTimer    sim.Timer
	throttledProgressTimer sim.Timer // for watches with ThrottleProgress
	blockedReads           []func()  // requests waiting for a database commit or defragmentation to finish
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
	if len(r.Key) == 0 { // treat an empty key as \x00, the smallest key
		r.Key = []byte{0}
	}
	if reason := w.rejectReason(r); reason != "" {
		call.sendWatchResponse(WatchResponse{Header: s.header(), Created: true, Canceled: true, CancelReason: reason})
		call.respond(nil, nil)
		return
	}
	stream := w.add(call, r)
	call.sendWatchResponse(WatchResponse{Header: s.header(), Created: true})
	stream.watcher = s.store.Watch(mvcc.WatchOptions{Key: r.Key, RangeEnd: r.RangeEnd, StartRevision: r.StartRevision, PrevKV: r.PrevKv,
		NoPut: r.NoPut, NoDelete: r.NoDelete, Deliver: stream.deliver, OnCompacted: stream.onCompacted})
	w.sync()
	if r.ProgressNotify {
		w.scheduleProgress(r.ThrottleProgress)
	}
}

// rejectReason returns why a watch request is invalid, or "" if it is valid.
func (w *watchServer) rejectReason(r *WatchRequest) string {
	if r.StartRevision < 0 {
		return ErrCompacted.Text
	}
	if end := rangeEnd(r.Key, r.RangeEnd); end != nil && bytes.Compare(r.Key, end) >= 0 {
		return "mvcc: watcher range is empty"
	}
	return ""
}

// add keeps a call open until the client cancels it or the leader monitor ends it.
func (w *watchServer) add(call *serverCall, r *WatchRequest) *watchStream {
	call.watch = &watchStream{server: w, call: call, request: r}
	w.streams = append(w.streams, call.watch)
	return call.watch
}

// progressState responds to a progress request for one stream's watches (mvcc.watchableStore.progressIfSync). Before
// 3.4.25 and 3.5.8, a member reported its revision even if the watches had not reached it.
func (w *watchServer) progressState(conn *clientConn, r *WatchStateRequest) *WatchStateResponse {
	s := w.server
	synced := 0
	for _, call := range conn.calls {
		if x := call.watch; slices.Contains(r.Watches, call.id) && x != nil && x.watcher != nil && x.watcher.Synced() &&
			x.request.StartRevision <= s.store.Revision() {
			synced++
		}
	}
	waits := versionHasBackport(s.config.Version, 25, 8)
	return &WatchStateResponse{Header: s.header(), AllSynced: !waits || synced > 0 && synced == len(r.Watches)}
}

func (ws *watchStream) deliver(events []Event) {
	header := ws.server.server.header()
	ws.call.sendWatchResponse(WatchResponse{Header: header, Events: events})
}

func (ws *watchStream) onCompacted(revision int64) {
	s := ws.server.server
	ws.watcher = nil
	s.scope.After(0, "compacted", func() {
		ws.call.sendWatchResponse(WatchResponse{Header: s.header(), CompactRevision: revision, Canceled: true,
			CancelReason: ErrCompacted.Text})
		ws.call.respond(nil, nil)
		ws.close()
	})
}

// close removes the watch from the server and the store.
func (ws *watchStream) close() {
	w := ws.server
	if ws.watcher != nil {
		w.server.store.Unwatch(ws.watcher)
		ws.watcher = nil
	}
	if i := slices.Index(w.streams, ws); i >= 0 {
		w.streams = slices.Delete(w.streams, i, i+1)
	}
}

// WatchSyncInterval is the period of the loop that sends past events to unsynced watches
// (watchableStore.syncWatchersLoop).
const WatchSyncInterval = 100 * time.Millisecond

// sync schedules the delivery of past events to unsynced watchers for the next run of the 100 ms sync loop.
func (w *watchServer) sync() {
	s := w.server
	if w.syncing || s.store.UnsyncedWatcherCount() == 0 {
		return
	}
	w.syncing = true
	delay := WatchSyncInterval - s.kernel.Now().Sub(s.startedAt)%WatchSyncInterval
	s.scope.After(delay, "watch sync", func() {
		w.syncing = false
		s.store.SyncWatchers()
		w.sync()
	})
}

// scheduleProgress schedules periodic progress notifications for the watches that requested them and have received no
// events.
func (w *watchServer) scheduleProgress(rare bool) {
	s := w.server
	// The minimum interval of 100ms is etcd's minWatchProgressInterval.
	timer := &w.progressNotifyTimer
	interval := max(s.config.WatchProgressInterval, 100*time.Millisecond)
	if rare {
		timer, interval = &w.throttledProgressTimer, max(interval, 10*time.Minute)
	}
	if timer.Pending() {
		return
	}
	*timer = s.scope.After(interval, "watch progress", func() {
		anySubscribed := false
		for _, x := range w.streams {
			if x.request.ProgressNotify && x.request.ThrottleProgress == rare {
				anySubscribed = true
				if x.watcher != nil && x.watcher.IsProgressNotifyDue() {
					x.call.sendWatchResponse(WatchResponse{Header: s.header()})
				}
			}
		}
		if anySubscribed {
			w.scheduleProgress(rare)
		}
	})
}

// requestProgress sends a progress notification on each of the client's synced watches.
func (w *watchServer) requestProgress(call *serverCall) {
	for _, x := range slices.Clone(w.streams) {
		if x.call.conn == call.conn && x.watcher != nil && x.watcher.Synced() {
			x.call.sendWatchResponse(WatchResponse{Header: w.server.header()})
		}
	}
	call.respond(nil, nil)
}

// onLeaderChange starts the leader monitor if there is no leader. The monitor checks once per election timeout, counted
// from the member's start. After three consecutive checks without a leader, it ends the streams that require one.
func (w *watchServer) onLeaderChange() {
	s := w.server
	if s.lead != 0 || w.leaderCheckTimer.Pending() {
		return
	}
	w.noLeaderCount = 0
	w.scheduleLeaderCheck()
}

func (w *watchServer) scheduleLeaderCheck() {
	s := w.server
	wait := s.config.ElectionTimeout - s.kernel.Now().Sub(s.startedAt)%s.config.ElectionTimeout
	w.leaderCheckTimer = s.scope.ScheduleRunnerAfter(wait, "leader monitor", w)
}

// Run performs one check of the leader monitor.
func (w *watchServer) Run() {
	s := w.server
	if s.lead != 0 {
		w.noLeaderCount = 0
		return
	}
	w.noLeaderCount++
	if w.noLeaderCount == maxNoLeaderCount {
		s.emitQuorumLost()
	}
	if w.noLeaderCount >= maxNoLeaderCount {
		s.kernel.SetCause(s.leaderLostEvent)
		for _, x := range slices.Clone(w.streams) {
			if x.call.requiresLeader() {
				x.call.respond(nil, ErrNoLeader)
				x.close()
			}
		}
	}
	w.scheduleLeaderCheck()
}

// rangeEnd returns the first key after a range, or nil if the range is unbounded.
func rangeEnd(key, end []byte) []byte {
	switch {
	case len(end) == 0: // a single key
		return append(bytes.Clone(key), 0)
	case string(end) == "\x00":
		return nil
	}
	return end
}
