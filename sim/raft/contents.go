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
	AuthEnabled    bool
	AuthRevision   uint64
	Users          []User
	Roles          []Role
}

// User is a user of etcd.
type User struct {
	Name       string
	Roles      []string
	NoPassword bool
}

// Role is a role of etcd.
type Role struct {
	Name        string
	Permissions []Permission
}

// Contents returns all that the database holds.
func (d *Database) Contents() *Contents {
	c := &Contents{Store: d.store, Index: d.index, Term: d.term, ConfState: d.confState, Members: d.cluster.list(),
		Removed: slices.Sorted(maps.Keys(d.cluster.removed)), ClusterVersion: d.cluster.version, Alarms: d.alarms,
		AuthEnabled: d.auth.enabled, AuthRevision: d.auth.revision}
	for _, u := range d.auth.users {
		c.Users = append(c.Users, User{u.name, u.roles, u.noPassword})
	}
	for _, r := range d.auth.roles {
		c.Roles = append(c.Roles, Role{r.name, r.permissions})
	}
	return c
}
