package raft

import (
	"maps"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"ksim/sim/raft/mvcc"
)

// Contents is all that a database holds, for writing it as a real file. Nothing in it may be changed.
type Contents struct {
	Store          *mvcc.Snapshot
	Index, Term    uint64 // of the last entry that was applied
	ConfState      *pb.ConfState
	Members        []Member
	Removed        []uint64 // the IDs of former members
	ClusterVersion string   // "": the members have not agreed on one yet
	Alarms         []AlarmMember
}

// Contents returns all that the database holds.
func (d *Database) Contents() *Contents {
	return &Contents{Store: d.store, Index: d.index, Term: d.term, ConfState: d.confState, Members: d.cluster.list(),
		Removed: slices.Sorted(maps.Keys(d.cluster.removed)), ClusterVersion: d.cluster.version, Alarms: d.alarms}
}
