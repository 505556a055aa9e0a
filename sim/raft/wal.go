package raft

import (
	"errors"

	etcdraft "go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
)

// writeAheadLog is a member's on-disk log. It holds the member's identity, raft entries and hard states.
//
// Models etcd's write-ahead log (server/storage/wal, v3.6). Leaves out: segments after the first, and the fact that
// etcd notices a full disk only when it cannot allocate another segment.
type writeAheadLog struct {
	log      *hardware.RecordLog
	metadata *walMetadata
	base     walSnapshot // the newest snapshot that the log records
}

// walSegmentSize is the disk space preallocated for a WAL segment, in bytes (storage/wal SegmentSizeBytes).
const walSegmentSize = 64 * 1000 * 1000

// walMetadata is the first WAL record. It identifies the member and the cluster.
type walMetadata struct{ member, cluster uint64 }

// walSnapshot is the WAL record of a snapshot. The zero value stands for the start of the log.
type walSnapshot struct {
	// state is the database at the snapshot. It stands in for the earlier entries, which ksim discards to save memory. A real member keeps
	// those entries, and can rebuild its database from them.
	state              *Database
	entriesMissingUpTo uint64 // the index of the last snapshot from a leader; even a real WAL lacks the entries up to it
	restored           bool   // the member began with the keys of a restored snapshot
}

func (s walSnapshot) index() uint64 {
	if s.state == nil {
		return 0
	}
	return s.state.index
}

// errMissingEntries is the startup error of a member whose WAL lacks entries that follow its newest snap file.
var errMissingEntries = &startupError{message: "failed to read WAL, cannot be repaired", err: errors.New("wal: slice bounds out of range")}

// open finds the log's identity and newest snapshot. It returns etcd's error if the log is damaged.
func (w *writeAheadLog) open() error {
	for _, record := range w.log.Records() {
		switch r := record.(type) {
		case *walMetadata:
			w.metadata = r
		case walSnapshot:
			w.base = r
		case hardware.DamagedRecord:
			if w.metadata != nil {
				return errors.New("walpb: crc mismatch")
			}
		}
	}
	if w.metadata == nil {
		return errNoMemberID
	}
	return nil
}

// saveSnapshot appends the record of a snapshot. It returns an error if the disk is full.
func (w *writeAheadLog) saveSnapshot(db *Database, fromLeader bool) error {
	record := w.base
	record.state = db
	if fromLeader {
		record.entriesMissingUpTo = db.index
	}
	if err := w.log.Append(record); err != nil {
		return err
	}
	w.base = record
	return nil
}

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
	return rd.MustSync, nil
}

// sync makes the saved records durable and then resumes the member's raft loop.
func (w *writeAheadLog) sync(s *Server) { w.log.Sync(s.scope, s.onWALSyncedFunc) }

// discardUpTo records db as a snapshot and discards the records that it covers. All records must be synced.
func (w *writeAheadLog) discardUpTo(db *Database) {
	if db.index <= w.base.index() || w.saveSnapshot(db, false) != nil {
		return
	}
	index, sawState := db.index, false
	w.log.DiscardUnneeded(func(record any) bool {
		switch r := record.(type) {
		case *pb.Entry:
			return r.GetIndex() > index
		case walSnapshot:
			return r.state == db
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
	state   *pb.HardState
	entries []*pb.Entry // the entries that the database does not contain yet
}

// containsIndexOf reports whether the log, whose entries follow base, has an entry or snapshot with the index and term of db.
func (c *walContent) containsIndexOf(base walSnapshot, db *Database) bool {
	if db.index <= base.index() {
		return db.index == base.index() && db.term == base.state.term
	}
	at := db.index - base.index() - 1
	return at < uint64(len(c.entries)) && c.entries[at].GetTerm() == db.term
}

// read returns the WAL's state and the entries after base, like wal.ReadAll. Later entries replace earlier conflicting
// ones. It returns errMissingEntries if there is a gap.
func (w *writeAheadLog) read(base uint64) (c walContent, err error) {
	for _, record := range w.log.Records() {
		switch r := record.(type) {
		case *pb.HardState:
			c.state = r
		case walSnapshot:
			if r.entriesMissingUpTo == base { // a snapshot from a leader replaces the whole log
				c.entries = nil
			}
		case *pb.Entry:
			if r.GetIndex() <= base {
				continue
			}
			keep := r.GetIndex() - base - 1
			if keep > uint64(len(c.entries)) {
				return c, errMissingEntries
			}
			c.entries = append(c.entries[:keep], r)
		}
	}
	return c, nil
}

// rewrite replaces the log's entries and hard state.
func (w *writeAheadLog) rewrite(entries []*pb.Entry, state *pb.HardState) {
	records := []any{w.metadata}
	if w.base.state != nil {
		records = append(records, w.base)
	}
	for _, entry := range entries {
		records = append(records, entry)
	}
	w.log.Replace(append(records, state))
}

// writeDataDir writes the files of a member that starts from a snapshot. It returns an error if the disk is full.
func writeDataDir(disk *hardware.Disk, c *Config, snapshot walSnapshot, vote uint64) error {
	db := snapshot.state
	if err := disk.WriteSync(c.dbPath(), db); err != nil {
		return err
	}
	defer makeDataDirPrivate(disk, c)
	wal := &writeAheadLog{disk.OpenLog(c.walPath()), &walMetadata{db.membership.byName(c.Name).ID, db.membership.id}, snapshot}
	wal.log.PreallocatedBytes = walSegmentSize
	wal.rewrite(nil, newHardState(db.term, vote, db.index))
	writeSnapFile(disk, c, wal.metadata, db)
	return nil
}
