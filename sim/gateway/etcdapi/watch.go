package etcdapi

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/gateway"
	"ksim/sim/raft"
)

// invalidWatchID is the watch ID in a response that applies to no particular watch (clientv3.InvalidWatchID).
const invalidWatchID = -1

// watchStream is a client's Watch stream, which multiplexes watches. Each watch is a separate call to the member.
//
// Models etcd's serverWatchStream (server/etcdserver/api/v3rpc/watch.go and storage/mvcc/watcher.go, v3.6).
type watchStream struct {
	*grpcCall
	watches          []*watch
	nextID           int64
	pendingResponses int // number of requests in progress plus watches still catching up on past events
}

// watch is one watch in a stream. If a compaction ends it, it keeps its ID until the client cancels it.
type watch struct {
	id           int64
	memberCallID uint64 // ID of the call to the member that serves this watch
	isSingleKey  bool
}

func (s *watchStream) serve(p *sim.Proc) error {
	defer func() {
		for _, w := range s.watches {
			s.member.Cancel(w.memberCallID)
		}
	}()
	for s.addPendingResponses(0); ; s.addPendingResponses(-1) {
		var request pb.WatchRequest
		ok, err := s.receive(p, &request)
		if err != nil {
			return err
		}
		if !ok { // watches continue after the client closes its side of the stream
			_, err := sim.NewFuture[bool]().Await(p, sim.NoTimeout)
			return err
		}
		s.addPendingResponses(1)
		switch {
		case request.GetCreateRequest() != nil:
			err = s.create(p, request.GetCreateRequest())
		case request.GetCancelRequest() != nil:
			err = s.cancel(p, request.GetCancelRequest().WatchId)
		case request.GetProgressRequest() != nil:
			err = s.sendProgress(p)
		}
		if err != nil {
			return err
		}
	}
}

// addPendingResponses adjusts the number of outstanding responses and updates what the client is waiting for.
func (s *watchStream) addPendingResponses(more int) {
	s.pendingResponses += more
	switch {
	case s.pendingResponses > 0:
		s.WaitKind = gateway.WaitForResponse
	case slices.ContainsFunc(s.watches, func(w *watch) bool { return w.isSingleKey }):
		s.WaitKind = gateway.WaitForObjectChange
	default:
		s.WaitKind = gateway.NotWaiting
	}
}

func (s *watchStream) find(id int64) int {
	return slices.IndexFunc(s.watches, func(w *watch) bool { return w.id == id })
}

// create opens a watch and waits until the member has accepted or rejected it.
func (s *watchStream) create(p *sim.Proc, r *pb.WatchCreateRequest) error {
	if r.WatchId != 0 && s.find(r.WatchId) >= 0 {
		return s.reject(p, "mvcc: duplicate watch ID provided on the WatchStream")
	}
	request := &raft.WatchRequest{
		Key:            r.Key,
		RangeEnd:       r.RangeEnd,
		StartRevision:  r.StartRevision,
		ProgressNotify: r.ProgressNotify,
		NoPut:          slices.Contains(r.Filters, pb.WatchCreateRequest_NOPUT),
		NoDelete:       slices.Contains(r.Filters, pb.WatchCreateRequest_NODELETE),
		PrevKv:         r.PrevKv,
	}
	w := &watch{id: r.WatchId, isSingleKey: len(r.RangeEnd) == 0}
	created := sim.NewFuture[bool]()
	w.memberCallID = s.member.Start(s.metadata, request, func(response any, err error, more bool) {
		if !more {
			created.Resolve(false, err)
			return
		}
		m := watchResponseToProto(w.id, response.(*raft.WatchResponse))
		switch {
		case m.Created && m.Canceled:
			m.WatchId = invalidWatchID
		case m.Created:
			m.WatchId = s.add(w)
			created.Resolve(true, nil)
		case m.CompactRevision != 0:
			m.Header.Revision = 0
			m.CancelReason = ""
			w.isSingleKey = false
			s.addPendingResponses(0)
		}
		s.sendEvents(m, r.Fragment)
	})
	defer func() {
		if !created.Done() { // the stream ended before the watch was created
			s.member.Cancel(w.memberCallID)
		}
	}()
	open, err := created.Await(p, sim.NoTimeout)
	if err != nil {
		return s.reject(p, raft.FormatStatus(err))
	}
	if open && r.StartRevision > 0 {
		s.addPendingResponses(1)
		p.Scope().After(raft.WatchSyncInterval, "watch sync", func() { s.addPendingResponses(-1) })
	}
	return nil
}

// add registers a watch and returns its ID, which is the next free one unless the client chose one.
func (s *watchStream) add(w *watch) int64 {
	if w.id == 0 {
		for s.find(s.nextID) >= 0 {
			s.nextID++
		}
		w.id = s.nextID
		s.nextID++
	}
	s.watches = append(s.watches, w)
	return w.id
}

// sendEvents sends a watch response. If the client allows it, the response is split into fragments below the maximum
// message size.
func (s *watchStream) sendEvents(m *pb.WatchResponse, inFragments bool) {
	if inFragments && s.HasRealClient() {
		const overhead = 64 // upper bound on the encoded size of the header and watch ID
		all := m.Events
		first := 0
		size := overhead
		for i := range all {
			n := proto.Size(&pb.WatchResponse{Events: all[i : i+1]})
			size += n
			if size >= s.member.MaxMessageBytes() && i > first {
				m.Events, m.Fragment = all[first:i], true
				s.send(m)
				first, size = i, overhead+n
			}
		}
		m.Events, m.Fragment = all[first:], false
	}
	s.send(m)
}

func (s *watchStream) reject(p *sim.Proc, reason string) error {
	return s.sendWithHeader(p, invalidWatchID, raft.WatchResponse{Created: true, Canceled: true, CancelReason: reason})
}

func (s *watchStream) cancel(p *sim.Proc, id int64) error {
	i := s.find(id)
	if i < 0 {
		return nil
	}
	s.member.Cancel(s.watches[i].memberCallID)
	s.watches = slices.Delete(s.watches, i, i+1)
	return s.sendWithHeader(p, id, raft.WatchResponse{Canceled: true})
}

// sendWithHeader fetches the member's current response header and sends the response with it.
func (s *watchStream) sendWithHeader(p *sim.Proc, id int64, response raft.WatchResponse) error {
	state, err := s.member.Do(p, raft.Metadata{}, &raft.WatchStateRequest{})
	if err == nil {
		response.Header = state.(*raft.WatchStateResponse).Header
		s.send(watchResponseToProto(id, &response))
	}
	return err
}

// sendProgress reports the revision that all watches have reached. The notification is sent as soon as the member
// responds, before any later event.
func (s *watchStream) sendProgress(p *sim.Proc) error {
	request := &raft.WatchStateRequest{}
	for _, w := range s.watches {
		request.Watches = append(request.Watches, w.memberCallID)
	}
	done := sim.NewFuture[bool]()
	defer s.member.Cancel(s.member.Start(raft.Metadata{}, request, func(response any, err error, _ bool) {
		if state, ok := response.(*raft.WatchStateResponse); ok && state.AllSynced {
			s.send(watchResponseToProto(invalidWatchID, &raft.WatchResponse{Header: state.Header}))
		}
		done.Resolve(true, err)
	}))
	_, err := done.Await(p, sim.NoTimeout)
	return err
}
