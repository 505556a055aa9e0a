package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
)

// writeAheadLog is a member's log on its disk: records of who the member is, entries, hard states and snapshots.
//
// Models etcd's write-ahead log (server/storage/wal, v3.6). Leaves out: segments after the first, and that a full
// disk is noticed only when there is no room for another.
type writeAheadLog struct {
	log *hardware.Log
}

// segmentSize is what is taken on the disk for a segment, in bytes (storage/wal SegmentSizeBytes).
const segmentSize = 64 * 1000 * 1000

// walMetadata is the first record: whose log it is.
type walMetadata struct{ member, cluster uint64 }

// save appends what a Ready says; it reports whether it must be on the disk before anyone hears of it. Errors: the disk
// is full.
func (w *writeAheadLog) save(rd *etcdraft.Ready) (mustSync bool, err error) {
	if !etcdraft.IsEmptyHardState(rd.HardState) {
		if err := w.log.Append(rd.HardState); err != nil {
			return false, err
		}
	}
	for _, entry := range rd.Entries {
		if err := w.log.Append(entry); err != nil {
			return false, err
		}
	}
	return rd.MustSync || !etcdraft.IsEmptySnap(rd.Snapshot), nil
}

// sync makes what was saved durable, then has the member go on.
func (w *writeAheadLog) sync(s *Server) { w.log.Sync(s.scope, s.onSynced) }

// release lets go of what is in the database up to index. Everything must be synced.
func (w *writeAheadLog) release(index uint64) {
	stated := false
	w.log.Release(func(record any) bool {
		switch r := record.(type) {
		case *pb.Entry:
			return r.GetIndex() > index
		case *pb.HardState: // the last one counts
			last := !stated
			stated = true
			return last
		}
		return true
	})
}

// walContent is what a log says when it is read.
type walContent struct {
	metadata *walMetadata
	state    *pb.HardState
	entries  []*pb.Entry // after what the database holds
}

// read is wal.ReadAll: the entries after base, where later ones replace those that they conflict with.
func (w *writeAheadLog) read(base uint64) (c walContent) {
	for _, record := range w.log.Records() {
		switch r := record.(type) {
		case *walMetadata:
			c.metadata = r
		case *pb.HardState:
			c.state = r
		case *pb.Entry:
			if r.GetIndex() <= base {
				continue
			}
			keep := r.GetIndex() - base - 1
			sim.Assert(keep <= uint64(len(c.entries)), "write-ahead log: entry %d after %d", r.GetIndex(),
				base+uint64(len(c.entries)))
			c.entries = append(c.entries[:keep], r)
		}
	}
	return c
}

// rewrite replaces the whole log.
func (w *writeAheadLog) rewrite(metadata *walMetadata, entries []*pb.Entry, state *pb.HardState) {
	records := []any{metadata}
	for _, entry := range entries {
		records = append(records, entry)
	}
	w.log.Replace(append(records, state))
}
