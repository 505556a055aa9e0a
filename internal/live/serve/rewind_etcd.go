package serve

import (
	"maps"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// etcdRewindGuard is like rewindGuard, but for etcd watches.
//
// An etcd client spreads its calls over several connections, so a watch is identified only by its key range. If the range was watched
// before the rewind, a watch from an old revision fails as compacted. It keeps failing until a client sends a Range or Txn request after
// such a failure.
//
// Its methods may be called from any goroutine. The zero value lets all messages pass.
type etcdRewindGuard struct {
	lock                 sync.Mutex
	maxAbandonedRevision int64             // the highest etcd revision reached before any rewind; 0 until the first rewind
	watchedRanges        map[keyRange]bool // all ranges that have been watched
	staleRanges          map[keyRange]bool // the ranges whose watches cannot be resumed
	rejectedRanges       []keyRange        // the key ranges whose watches were rejected since the last Range or Txn request
}

type keyRange struct{ key, end string }

// compactedRevision is a watch start revision that an etcd member always rejects as compacted. Letting the simulated member reject the
// watch keeps the stream's responses in order, and makes a replay identical to the original run.
const compactedRevision = -1

func (g *etcdRewindGuard) noteRewind(newestRevision int64) {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.maxAbandonedRevision = newestRevision
	g.staleRanges = maps.Clone(g.watchedRanges)
	g.rejectedRanges = nil
}

// filterMessage takes a client's message to a gRPC method, and returns the message to forward.
func (g *etcdRewindGuard) filterMessage(method string, message []byte) []byte {
	g.lock.Lock()
	defer g.lock.Unlock()
	switch method {
	case "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn":
		for _, keys := range g.rejectedRanges {
			delete(g.staleRanges, keys)
		}
		g.rejectedRanges = nil
	case "/etcdserverpb.Watch/Watch":
		return g.filterWatchRequest(message)
	}
	return message
}

func (g *etcdRewindGuard) filterWatchRequest(message []byte) []byte {
	var request pb.WatchRequest
	err := proto.Unmarshal(message, &request)
	create := request.GetCreateRequest()
	if err != nil || create == nil { // the member refuses a malformed message
		return message
	}
	keys := keyRange{string(create.Key), string(create.RangeEnd)}
	if g.watchedRanges == nil {
		g.watchedRanges = map[keyRange]bool{}
	}
	g.watchedRanges[keys] = true
	// A watch resumes at the revision after the last one that it saw.
	if !g.staleRanges[keys] || create.StartRevision == 0 || create.StartRevision > g.maxAbandonedRevision+1 {
		return message
	}
	g.rejectedRanges = append(g.rejectedRanges, keys)
	create.StartRevision = compactedRevision
	expired, _ := proto.Marshal(&request) // cannot fail: the request was just unmarshaled
	return expired
}
