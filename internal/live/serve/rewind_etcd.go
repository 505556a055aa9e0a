package serve

import (
	"maps"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// etcdRewindGuard does for etcd's watches what rewindGuard does for those of the Kubernetes API.
//
// A client of etcd spreads its calls over several connections, so a watch is recognized only by its keys. If they were watched before the
// rewind, a watch from an old revision fails as compacted, until a read follows that failure.
//
// Its methods may be called from any goroutine. The zero value lets all messages pass.
type etcdRewindGuard struct {
	lock            sync.Mutex
	newestAbandoned int64             // see rewindGuard
	watched         map[keyRange]bool // all ranges that have been watched
	stale           map[keyRange]bool // the ranges whose watches cannot be resumed
	rejected        []keyRange        // the ranges whose watches have failed since the last read
}

type keyRange struct{ key, end string }

// compactedRevision is a start revision that a member always rejects as compacted. Leaving the rejection to the member keeps the responses
// of a stream in order, and makes a replay the same run.
const compactedRevision = -1

func (g *etcdRewindGuard) noteRewind(newestRevision int64) {
	g.lock.Lock()
	defer g.lock.Unlock()
	g.newestAbandoned = newestRevision
	g.stale = maps.Clone(g.watched)
	g.rejected = nil
}

// filterMessage takes a client's message to a gRPC method, and returns the message to forward.
func (g *etcdRewindGuard) filterMessage(method string, message []byte) []byte {
	g.lock.Lock()
	defer g.lock.Unlock()
	switch method {
	case "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Txn":
		for _, keys := range g.rejected {
			delete(g.stale, keys)
		}
		g.rejected = nil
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
	if g.watched == nil {
		g.watched = map[keyRange]bool{}
	}
	g.watched[keys] = true
	// A watch resumes at the revision after the last one that it saw.
	if !g.stale[keys] || create.StartRevision == 0 || create.StartRevision > g.newestAbandoned+1 {
		return message
	}
	g.rejected = append(g.rejected, keys)
	create.StartRevision = compactedRevision
	expired, _ := proto.Marshal(&request) // cannot fail: it was just decoded
	return expired
}
