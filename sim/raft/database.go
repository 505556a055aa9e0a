package raft

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"hash/crc32"
	"path"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/hardware"
	"ksim/sim/raft/mvcc"
)

// Database is what a member's database file holds, and what etcdctl snapshot save writes. It is immutable.
type Database struct {
	store     *mvcc.Snapshot
	cluster   *membership
	alarms    []AlarmMember
	index     uint64 // the consistent index: what is applied
	term      uint64
	confState *pb.ConfState
	version   string
	hashed    bool // it ends with its SHA-256, as a saved snapshot does
	damaged   bool
}

// Size returns the size of the file in bytes.
func (d *Database) Size() int64 {
	if d.hashed {
		return d.store.Size() + sha256.Size
	}
	return d.store.Size()
}

// PagesSize returns the size of the database in the file, without its hash.
func (d *Database) PagesSize() int64 { return d.store.Size() }

// SizeInUse returns how much of that is in use.
func (d *Database) SizeInUse() int64 { return d.store.SizeInUse() }

// Defragmented returns the database in a file without unused pages.
func (d *Database) Defragmented() *Database {
	smaller := *d
	smaller.store = d.store.Defragmented()
	return &smaller
}

// Revision returns the newest revision in the database.
func (d *Database) Revision() int64 { return d.store.Revision() }

// Keys returns how many keys the database holds.
func (d *Database) Keys() int { return d.store.Len() }

// Records returns how many records there are in all buckets of the file: versions of keys, leases, members and what
// etcd notes of itself.
func (d *Database) Records() int {
	const meta = 5 // consistent_index, term, confState, finishedCompactRev, storageVersion (storage/schema, v3.6)
	return d.store.Versions() + len(d.cluster.members) + len(d.alarms) + meta
}

// Version returns the storage version, as 3.6.0.
func (d *Database) Version() string { return storageVersion(d.version) }

// Hash returns the checksum that etcdutl snapshot status prints.
func (d *Database) Hash() uint32 {
	s := d.store.Store()
	hash, _, err := s.HashKV(0)
	if err != nil {
		return 0
	}
	if d.damaged {
		hash = ^hash
	}
	return crc32.Update(hash, crc32.IEEETable, []byte(d.version))
}

// ErrLeased is the panic of etcdutl hashkv when a key of the file has a lease (storage/mvcc/kvstore.go restore, v3.6).
var ErrLeased = errors.New("no lessor to attach lease")

// HashKV returns the hash that members with the same content have at a revision, 0 for the newest.
func (d *Database) HashKV(revision int64) (*HashKVResponse, error) {
	s := d.store.Store()
	leased := false
	s.Each("", func(kv *KeyValue) bool {
		leased = leased || kv.Lease != 0
		return !leased
	})
	if leased {
		return nil, ErrLeased
	}
	hash, at, err := s.HashKV(revision)
	return &HashKVResponse{Hash: hash, HashRevision: at, CompactRevision: compactedAt(s)}, err
}

// HasHash reports whether the file ends with a hash: a saved snapshot does, a copy of member/snap/db does not.
func (d *Database) HasHash() bool { return d.hashed }

// Damaged reports whether the content does not match the hash.
func (d *Database) Damaged() bool { return d.damaged }

// Corrupt returns the file with some of its bytes changed.
func (d *Database) Corrupt() *Database {
	bad := *d
	bad.damaged = true
	return &bad
}

// WithoutHash returns what a copy of member/snap/db holds, or a saved snapshot whose end is missing.
func (d *Database) WithoutHash() *Database {
	bare := *d
	bare.hashed = false
	return &bare
}

// metadata is the database as a raft snapshot.
func (d *Database) metadata() *pb.SnapshotMetadata {
	return &pb.SnapshotMetadata{ConfState: d.confState, Index: new(d.index), Term: new(d.term)}
}

// restored makes the database that etcdutl snapshot restore writes for a new cluster.
func (d *Database) restored(cluster *membership, bump int64, markCompacted bool) *Database {
	fresh := &Database{store: d.store, cluster: cluster, version: d.version, term: 1, alarms: d.alarms}
	if bump > 0 || markCompacted {
		fresh.store = d.store.Bumped(bump, markCompacted)
	}
	fresh.confState = &pb.ConfState{}
	for _, m := range cluster.members {
		fresh.confState.Voters = append(fresh.confState.Voters, m.ID)
	}
	slices.Sort(fresh.confState.Voters)
	fresh.index = uint64(len(cluster.members)) // one entry for each member, as etcdutl writes
	return fresh
}

// liveDatabase is the database file of a member that runs: whoever reads or copies it finds what the member has
// applied. When the member has ended, or its machine has lost power, it is what was saved last.
type liveDatabase struct {
	server *Server
	saved  *Database
}

// Now implements hardware.Live.
func (l *liveDatabase) Now() hardware.Content {
	if l.server.scope.Alive() && l.server.confState != nil {
		return l.server.database()
	}
	return l.saved
}

// Size implements hardware.Content.
func (l *liveDatabase) Size() int64 { return l.Now().Size() }

// save puts a database into the member's file. Errors: the disk is full.
func (s *Server) save(db *Database) error {
	return s.process.Machine().Disk().Write(s.config.dbPath(), &liveDatabase{s, db})
}

// openFiles makes a member's files, so far as they are not there. On a full disk, what comes next says so.
func (s *Server) openFiles(db *Database) {
	if db == nil {
		db = &Database{store: mvcc.New().Snapshot(), cluster: newMembership(), confState: &pb.ConfState{},
			version: s.config.Version}
	}
	_ = s.process.Machine().Disk().WriteSync(s.config.dbPath(), &liveDatabase{s, db})
	s.wal.log.Allocated = segmentSize
}

// maxSnapshots is --max-snapshots: how many files of snapshots are kept.
const maxSnapshots = 5

// sized is a file of which only the size matters.
type sized int64

// Size implements hardware.Content.
func (n sized) Size() int64 { return int64(n) }

// noteSnapshot leaves the file that says where a snapshot was taken, and removes the oldest ones.
func (s *Server) noteSnapshot(db *Database) {
	disk, dir := s.process.Machine().Disk(), path.Dir(s.config.dbPath())
	// chosen: the size of the second API's store, which is as good as empty. Nobody misses it on a full disk.
	const size = 8 << 10
	_ = disk.WriteSync(fmt.Sprintf("%s/%016x-%016x.snap", dir, db.term, db.index), sized(size))
	marks := slices.DeleteFunc(disk.List(dir), func(name string) bool {
		return !strings.HasSuffix(name, ".snap")
	})
	for _, name := range marks[:max(0, len(marks)-maxSnapshots)] {
		disk.Remove(name)
	}
}
