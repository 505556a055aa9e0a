package raft

import (
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/raft/mvcc"
)

// DatabaseContents is everything in a database, as needed to write a real database file. It must not be modified.
type DatabaseContents struct {
	Store            *mvcc.Snapshot
	Index, Term      uint64 // index and term of the last applied entry
	ConfState        *pb.ConfState
	Members          []Member
	RemovedMemberIDs []uint64 // the IDs of former members
	ClusterVersion   string   // "" if the members have not agreed on a version yet
	Alarms           []AlarmMember
}

// Contents returns everything that the database holds.
func (d *Database) Contents() *DatabaseContents {
	return &DatabaseContents{Store: d.store, Index: d.index, Term: d.term, ConfState: d.confState, Members: d.membership.list(),
		RemovedMemberIDs: slices.Sorted(maps.Keys(d.membership.removed)), ClusterVersion: d.membership.version, Alarms: d.alarms}
}
