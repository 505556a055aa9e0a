// Package dbfile reads and writes real etcd database files, as stored by etcdctl snapshot save and kept by a member in
// member/snap/db.
//
// It does not use the bbolt library, which needs a file on the host, lays out pages in Go map order, and trusts its
// input, so that a damaged file can make it panic or loop.
//
// The same database always produces the same bytes. Reading takes time proportional to the file size, whatever the file
// contains.
//
// Start reading at Write and Read. pages.go implements the bbolt format.
package dbfile

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"strconv"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"ksim/sim"
	"ksim/sim/raft"
	"ksim/sim/raft/mvcc"
)

// Models the etcd snapshot file (server/storage/schema, server/storage/mvcc/revision.go, v3.6). Leaves out: free pages
// and bytes that ksim only counts, so the file is smaller than the size that the member reports.

// Write returns the file that etcdctl snapshot save would store for db. The last 32 bytes are the SHA-256 of the rest.
// If convert is not nil, it is applied to each value before the value is written.
func Write(db *raft.Database, convert func(value []byte) []byte) []byte {
	if convert == nil {
		convert = func(value []byte) []byte { return value }
	}
	c := db.Contents()
	buckets := map[string][]btreeEntry{
		"key":  keyBucketRecords(c.Store, convert),
		"meta": metaBucketRecords(c, db.Version()),
		"auth": {newKeyValueRecord("authRevision", bigEndian(1))}, // the revision of an unmodified auth store
	}
	for _, name := range []string{"alarm", "authRoles", "authUsers", "cluster", "lease", "members", "members_removed"} {
		buckets[name] = nil
	}
	put := func(bucket string, key, value []byte) {
		buckets[bucket] = append(buckets[bucket], btreeEntry{key: key, value: value})
	}
	for _, a := range c.Alarms {
		put("alarm", encodeProtobufInts(int64(a.MemberID), int64(a.Alarm)), nil)
	}
	if c.ClusterVersion != "" {
		put("cluster", []byte("clusterVersion"), []byte(c.ClusterVersion))
	}
	for _, l := range c.Store.Leases() {
		put("lease", bigEndian(uint64(l.ID)), encodeProtobufInts(l.ID, l.TTL))
	}
	for _, m := range c.Members {
		put("members", strconv.AppendUint(nil, m.ID, 16),
			asJSON(storedMember{m.ID, m.PeerURLs, m.IsLearner, m.Name, m.ClientURLs}))
	}
	for _, id := range c.RemovedMemberIDs {
		put("members_removed", strconv.AppendUint(nil, id, 16), []byte("removed"))
	}
	file := writePages(buckets)
	sum := sha256.Sum256(file)
	return append(file, sum[:]...)
}

// storedMember is the JSON form in which etcd stores a member.
type storedMember struct {
	ID         uint64   `json:"id"`
	PeerURLs   []string `json:"peerURLs"`
	IsLearner  bool     `json:"isLearner,omitempty"`
	Name       string   `json:"name,omitempty"`
	ClientURLs []string `json:"clientURLs,omitempty"`
}

// A version's bbolt key is its revision, an underscore and its index within the transaction. A deletion's key has an
// additional tombstone marker.
const (
	revisionSize    = 8 + 1 + 8
	tombstoneMarker = 't'
)

func revisionKey(main, sub int64) []byte {
	return append(append(bigEndian(uint64(main)), '_'), bigEndian(uint64(sub))...)
}

// keyBucketRecords returns the records of the "key" bucket.
func keyBucketRecords(store *mvcc.Snapshot, convert func([]byte) []byte) (records []btreeEntry) {
	var main, sub int64
	store.Each(func(kv *mvcc.KeyValue) {
		sub++
		if kv.ModRevision != main {
			main, sub = kv.ModRevision, 0
		}
		key := revisionKey(main, sub)
		stored := &mvccpb.KeyValue{Key: kv.Key}
		if kv.Version == 0 {
			key = append(key, tombstoneMarker)
		} else {
			stored = &mvccpb.KeyValue{Key: kv.Key, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision, Version: kv.Version,
				Value: convert(kv.Value), Lease: kv.Lease}
		}
		value, err := proto.Marshal(stored)
		sim.Assert(err == nil, "revision %d cannot be encoded: %v", kv.ModRevision, err)
		records = append(records, btreeEntry{key: key, value: value})
	})
	return records
}

// metaBucketRecords returns the records of the "meta" bucket for the given etcd version.
func metaBucketRecords(c *raft.DatabaseContents, version string) []btreeEntry {
	records := []btreeEntry{newKeyValueRecord("consistent_index", bigEndian(c.Index))}
	if compacted := c.Store.CompactRevision(); compacted > 0 {
		at := revisionKey(compacted, 0)
		records = append(records, newKeyValueRecord("scheduledCompactRev", at), newKeyValueRecord("finishedCompactRev", at))
	}
	if version >= "3.5" {
		// etcd v3.6 writes auto_leave even if it is false.
		confState := &raftpb.ConfState{Voters: c.ConfState.GetVoters(), Learners: c.ConfState.GetLearners(), AutoLeave: new(false)}
		records = append(records, newKeyValueRecord("term", bigEndian(c.Term)), newKeyValueRecord("confState", asJSON(confState)))
	}
	if version >= "3.6" {
		records = append(records, newKeyValueRecord("storageVersion", []byte(version)))
	}
	return records
}

func newKeyValueRecord(key string, value []byte) btreeEntry {
	return btreeEntry{key: []byte(key), value: value}
}

func bigEndian(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func asJSON(value any) []byte {
	text, err := json.Marshal(value)
	sim.Assert(err == nil, "%T cannot be written as JSON: %v", value, err)
	return text
}

// encodeProtobufInts encodes a protobuf message whose fields 1, 2 and so on are the given integers. It stands in for
// etcdserverpb.AlarmMember and leasepb.Lease, whose packages would make the simulator depend on gRPC and on etcd's server.
func encodeProtobufInts(fields ...int64) []byte {
	var message []byte
	for i, value := range fields {
		if value != 0 {
			message = protowire.AppendTag(message, protowire.Number(i+1), protowire.VarintType)
			message = protowire.AppendVarint(message, uint64(value))
		}
	}
	return message
}
