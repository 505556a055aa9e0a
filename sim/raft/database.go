package raft

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
	"ksim/sim/raft/mvcc"
)

// Database is the immutable content of a member's database file or of a snapshot saved by etcdctl.
type Database struct {
	store           *mvcc.Snapshot
	membership      *membership
	alarms          []AlarmMember
	index           uint64 // the index of the last applied entry
	term            uint64
	confState       *pb.ConfState
	version         string
	hasTrailingHash bool    // the file ends with its SHA-256, as a saved snapshot does
	damaged         bool    // the content does not match the hash
	panicOnOpen     goPanic // the panic that a program crashes with when it opens the file; "" if the pages are intact
	truncatedSize   int64   // the size of a file that was cut short, or 0
	consistentIndex uint64  // see Server.consistentIndex
}

// Size returns the size of the file in bytes.
func (d *Database) Size() int64 {
	if d.truncatedSize > 0 {
		return d.truncatedSize
	}
	if d.hasTrailingHash {
		return d.store.Size() + sha256.Size
	}
	return d.store.Size()
}

// SizeWithoutHash returns the size of the database pages in bytes, excluding any trailing hash.
func (d *Database) SizeWithoutHash() int64 { return d.store.Size() }

// SizeInUse returns the size of the pages in use, in bytes.
func (d *Database) SizeInUse() int64 { return d.store.SizeInUse() }

// Defragmented returns a copy of the database without free pages.
func (d *Database) Defragmented() *Database {
	smaller := *d
	smaller.store = d.store.Defragmented()
	return &smaller
}

// Revision returns the newest revision in the database.
func (d *Database) Revision() int64 { return d.store.Revision() }

// KeyCount returns the number of keys in the database.
func (d *Database) KeyCount() int { return d.store.Len() }

// RecordCount returns the number of records in all buckets of the file: key versions, leases, members and etcd's metadata.
func (d *Database) RecordCount() int {
	const meta = 5 // consistent_index, term, confState, finishedCompactRev, storageVersion (storage/schema, v3.6)
	return d.store.KeyVersionCount() + len(d.membership.members) + len(d.alarms) + meta
}

// Version returns the storage version, such as 3.6.0.
func (d *Database) Version() string { return minorRelease(minorOf(d.version)) }

// Hash returns the checksum that etcdutl snapshot status prints.
func (d *Database) Hash() uint32 {
	s := d.store.NewStore()
	hash, err := s.HashKeys(0)
	if err != nil {
		return 0
	}
	if d.damaged {
		hash = ^hash
	}
	return crc32.Update(hash, crc32.IEEETable, []byte(d.version))
}

// Fingerprint returns the text that stands for the file in checksums and comparisons.
func (d *Database) Fingerprint() string {
	return fmt.Sprint("etcd database ", d.Hash(), d.Revision(), d.store.CompactRevision(), d.index, d.term, d.membership.id, d.Size(),
		d.panicOnOpen)
}

// ErrKeyHasLease is the error with which etcdutl hashkv panics if a key in the file has a lease (storage/mvcc/kvstore.go
// restore, v3.6).
var ErrKeyHasLease = errors.New("no lessor to attach lease")

// HashKV returns the key-value hash at a revision, or at the latest one if revision is 0. Members with the same history
// have the same hash.
func (d *Database) HashKV(revision int64) (*HashKVResponse, error) {
	s := d.store.NewStore()
	leased := false
	s.Each("", func(kv *KeyValue) bool {
		leased = leased || kv.Lease != 0
		return !leased
	})
	if leased {
		return nil, ErrKeyHasLease
	}
	hash, at, err := s.HashKV(revision)
	return &HashKVResponse{Hash: hash, HashRevision: at, CompactRevision: compactedRevision(s)}, err
}

// HasHash reports whether the file ends with a hash. A saved snapshot does; a copy of member/snap/db does not.
func (d *Database) HasHash() bool { return d.hasTrailingHash }

// Damaged reports whether the content does not match the hash.
func (d *Database) Damaged() bool { return d.damaged }

// DamagedCopy returns a copy of the database that is marked as damaged.
func (d *Database) DamagedCopy() *Database {
	bad := *d
	bad.damaged = true
	return &bad
}

// WithoutHash returns a copy without the trailing hash, like a copy of member/snap/db or a truncated snapshot.
func (d *Database) WithoutHash() *Database {
	bare := *d
	bare.hasTrailingHash = false
	return &bare
}

// The sizes of a page and of the two meta pages with which a database file begins (bbolt v1.4).
const (
	pageSize      = 4096
	metaPagesSize = 2 * pageSize
)

// ReadError returns the panic that etcd's programs crash with when they read the file, or nil if its pages are intact.
func (d *Database) ReadError() error {
	if d.panicOnOpen == "" {
		return nil
	}
	return d.panicOnOpen
}

// Truncated implements hardware.OpaqueContent.
func (d *Database) Truncated(size int64) hardware.FileContent {
	cut := d.WithoutHash()
	switch {
	case size == d.Size():
		return d
	case size == 0:
		return hardware.FileBytes(nil)
	case size < metaPagesSize:
		return sizeOnlyFile(size)
	case size < d.store.Size():
		cut.panicOnOpen, cut.truncatedSize = errMappedFileTruncated, size
	}
	return cut
}

// Overwritten implements hardware.OpaqueContent. The file stays readable if one of bbolt's two meta pages is intact. All other pages are
// assumed to be in use, so overwriting any of them makes it unreadable.
func (d *Database) Overwritten(offset, length int64) hardware.FileContent {
	const metaSize = 80 // only this many bytes at the start of a meta page are read
	changed := d.DamagedCopy()
	switch end := offset + length; {
	case offset >= d.Size():
		return d.WithoutHash()
	case offset < metaSize && end > pageSize:
		return sizeOnlyFile(max(d.Size(), end))
	case end > metaPagesSize && offset < d.store.Size():
		changed.panicOnOpen = goPanic(fmt.Sprintf("panic: freepages: failed to get all reachable pages (page 6717171286942214221: out of "+
			"bounds: %d)", d.store.Size()/pageSize))
	}
	return changed
}

// metadata returns the raft snapshot metadata for the database.
func (d *Database) metadata() *pb.SnapshotMetadata {
	return &pb.SnapshotMetadata{ConfState: d.confState, Index: new(d.index), Term: new(d.term)}
}

// restoredForNewCluster returns the database that etcdutl snapshot restore writes for a new cluster.
func (d *Database) restoredForNewCluster(cluster *membership, bump int64, markCompacted bool) *Database {
	fresh := &Database{store: d.store, membership: cluster, version: d.version, term: 1, alarms: d.alarms}
	if bump > 0 || markCompacted {
		fresh.store = d.store.WithBumpedRevision(bump, markCompacted)
	}
	fresh.confState = &pb.ConfState{}
	for _, m := range cluster.members {
		fresh.confState.Voters = append(fresh.confState.Voters, m.ID)
	}
	slices.Sort(fresh.confState.Voters)
	fresh.index = uint64(len(cluster.members)) // etcdutl writes one entry per member
	return fresh
}

// liveDatabaseFile is the database file of a running member. Reading or copying it yields everything that the member has
// applied. Once the member has exited or lost power, it yields the last saved state.
type liveDatabaseFile struct {
	server    *Server
	lastSaved *Database
}

// Snapshot implements hardware.LiveFileContent.
func (l *liveDatabaseFile) Snapshot() hardware.FileContent {
	if l.server.scope.Alive() && l.server.confState != nil {
		return l.server.database()
	}
	return l.lastSaved
}

// Size implements hardware.FileContent.
func (l *liveDatabaseFile) Size() int64 { return l.Snapshot().Size() }

// saveDatabase writes db to the member's database file. It returns an error if the disk is full.
func (s *Server) saveDatabase(db *Database) error {
	if s.dbFile.IsAt(s.config.dbPath()) {
		return s.process.Machine().Disk().Write(s.config.dbPath(), &liveDatabaseFile{s, db})
	}
	if live, ok := s.dbFile.Content().(*liveDatabaseFile); ok { // the file was moved or removed, and is still open
		live.lastSaved = db
	}
	return nil
}

// openDataFiles opens the member's database file, and creates it if db is nil. It returns an error if the disk is too full for that.
func (s *Server) openDataFiles(db *Database) error {
	if db == nil {
		db = &Database{store: mvcc.New().Snapshot(), membership: newMembership(), confState: &pb.ConfState{},
			version: s.config.Version}
	}
	disk := s.process.Machine().Disk()
	isNew := !disk.IsFile(s.config.dbPath())
	if err := disk.WriteSync(s.config.dbPath(), &liveDatabaseFile{s, db}); err != nil && !disk.Exists(s.config.dbPath()) {
		return fmt.Errorf("cannot access member directory: %w", err)
	}
	if isNew {
		makeDataDirPrivate(disk, s.config)
	}
	s.dbFile, _ = disk.Open(s.config.dbPath())
	s.wal.log.PreallocatedBytes = walSegmentSize
	s.watchDataFiles()
	return nil
}

// sizeOnlyFile is file content that has only a size.
type sizeOnlyFile int64

// Size implements hardware.FileContent.
func (f sizeOnlyFile) Size() int64 { return int64(f) }
