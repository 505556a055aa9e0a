package raft

import (
	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim"
	"ksim/sim/hardware"
)

// writeAheadLog is a member's on-disk log. It holds the member's identity, raft entries and hard states.
//
// Models etcd's write-ahead log (server/storage/wal, v3.6). Leaves out: segments after the first, and the fact that
// etcd notices a full disk only when it cannot allocate another segment.
type writeAheadLog struct {
	log *hardware.RecordLog
}

// walSegmentSize is the disk space preallocated for a WAL segment, in bytes (storage/wal SegmentSizeBytes).
const walSegmentSize = 64 * 1000 * 1000

// walMetadata is the first WAL record. It identifies the member and the cluster.
type walMetadata struct{ member, cluster uint64 }

// save appends a Ready's hard state and entries, and reports whether they must be synced before any message is sent. It
// returns an error if the disk is full.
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

// sync makes the saved records durable and then resumes the member's raft loop.
func (w *writeAheadLog) sync(s *Server) { w.log.Sync(s.scope, s.onWALSyncedFunc) }

// discardUpTo discards the records that the database covers up to index. All records must be synced.
func (w *writeAheadLog) discardUpTo(index uint64) {
	sawState := false
	w.log.DiscardUnneeded(func(record any) bool {
		switch r := record.(type) {
		case *pb.Entry:
			return r.GetIndex() > index
		case *pb.HardState: // keep only the newest hard state
			last := !sawState
			sawState = true
			return last
		}
		return true
	})
}

// walContent is the state recovered by reading a WAL.
type walContent struct {
	metadata *walMetadata
	state    *pb.HardState
	entries  []*pb.Entry // the entries that the database does not contain yet
}

// read returns the WAL's state and the entries after base, like wal.ReadAll. Later entries replace earlier conflicting
// ones.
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
