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

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protowire"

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
	buckets := map[string][]nodeEntry{
		"key":  keyBucketRecords(c.Store, convert),
		"meta": metaBucketRecords(c, db.Version()),
		"auth": {newKeyValueRecord("authRevision", bigEndian(1))}, // the revision of an unmodified auth store
	}
	for _, name := range []string{"alarm", "authRoles", "authUsers", "cluster", "lease", "members", "members_removed"} {
		buckets[name] = nil
	}
	put := func(bucket string, key, value []byte) {
		buckets[bucket] = append(buckets[bucket], nodeEntry{key: key, value: value})
	}
	for _, a := range c.Alarms {
		put("alarm", protoMessage{}.appendInt(1, int64(a.MemberID)).appendInt(2, int64(a.Alarm)), nil)
	}
	if c.ClusterVersion != "" {
		put("cluster", []byte("clusterVersion"), []byte(c.ClusterVersion))
	}
	for _, l := range c.Store.Leases() {
		put("lease", bigEndian(uint64(l.ID)), protoMessage{}.appendInt(1, l.ID).appendInt(2, l.TTL))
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

// The protobuf field numbers of mvccpb.KeyValue.
const (
	fieldKey protowire.Number = iota + 1
	fieldCreateRevision
	fieldModRevision
	fieldVersion
	fieldValue
	fieldLease
)

// keyBucketRecords returns the records of the "key" bucket.
func keyBucketRecords(store *mvcc.Snapshot, convert func([]byte) []byte) (records []nodeEntry) {
	var main, sub int64
	store.Each(func(kv *mvcc.KeyValue) {
		sub++
		if kv.ModRevision != main {
			main, sub = kv.ModRevision, 0
		}
		key := revisionKey(main, sub)
		value := protoMessage{}.appendBytes(fieldKey, kv.Key)
		if kv.Version == 0 {
			key = append(key, tombstoneMarker)
		} else {
			value = value.appendInt(fieldCreateRevision, kv.CreateRevision).appendInt(fieldModRevision, kv.ModRevision).
				appendInt(fieldVersion, kv.Version).appendBytes(fieldValue, convert(kv.Value)).appendInt(fieldLease, kv.Lease)
		}
		records = append(records, nodeEntry{key: key, value: value})
	})
	return records
}

// metaBucketRecords returns the records of the "meta" bucket for the given etcd version.
func metaBucketRecords(c *raft.DatabaseContents, version string) []nodeEntry {
	records := []nodeEntry{newKeyValueRecord("consistent_index", bigEndian(c.Index))}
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

func newKeyValueRecord(key string, value []byte) nodeEntry {
	return nodeEntry{key: []byte(key), value: value}
}

func bigEndian(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func asJSON(value any) []byte {
	text, err := json.Marshal(value)
	sim.Assert(err == nil, "%T cannot be written as JSON: %v", value, err)
	return text
}

// protoMessage is a protobuf message under construction. Empty and zero fields are omitted.
type protoMessage []byte

func (m protoMessage) appendInt(field protowire.Number, n int64) protoMessage {
	if n == 0 {
		return m
	}
	return protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), uint64(n))
}

func (m protoMessage) appendBytes(field protowire.Number, b []byte) protoMessage {
	if len(b) == 0 {
		return m
	}
	return protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), b)
}
