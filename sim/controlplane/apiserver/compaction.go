package apiserver

import (
	"strconv"

	"ksim/sim"
	"ksim/sim/raft"
)

// compactRevisionKey is the etcd key that API servers use to decide which of them compacts (apiserver
// pkg/storage/etcd3/compact.go, v0.36).
const compactRevisionKey = "compact_rev_key"

// runCompactor compacts etcd's history once per --etcd-compaction-interval. The API server that wins the
// compare-and-swap compacts to the revision it saw one interval earlier. A failed round is retried at the next
// interval. The cost of physical compaction is not modeled.
func (s *Server) runCompactor(p *sim.Proc) {
	if s.options.compactionInterval == 0 {
		return
	}
	client := s.etcd
	var version, revision int64
	for {
		p.Sleep(s.options.compactionInterval)
		version, revision = s.compactOnce(p, client, version, revision)
	}
}

// compactOnce runs one compaction round. It returns the version of compactRevisionKey and the revision to use in the next
// round.
func (s *Server) compactOnce(p *sim.Proc, client etcdClient, version, revision int64) (int64, int64) {
	key := []byte(compactRevisionKey)
	resp, err := client.Txn(p, &raft.TxnRequest{
		Compare: []raft.Compare{{Result: raft.CompareEqual, Target: raft.CompareVersion, Key: key, Number: version}},
		Success: []raft.RequestOp{{Put: &raft.PutRequest{Key: key, Value: strconv.AppendInt(nil, revision, 10)}}},
		Failure: []raft.RequestOp{{Range: &raft.RangeRequest{Key: key}}},
	}, sim.NoTimeout)
	if err != nil {
		return version, revision
	}
	now := resp.Header.Revision
	if !resp.Succeeded {
		if kvs := resp.Responses[0].Range.Kvs; len(kvs) > 0 {
			return kvs[0].Version, now
		}
		return 0, now
	}
	version++
	if revision == 0 { // first round: there is no earlier revision to compact to
		return version, now
	}
	if _, err := client.Compact(p, &raft.CompactionRequest{Revision: revision}, sim.NoTimeout); err != nil {
		return version, revision
	}
	return version, now
}
