package raft

import (
	"time"

	etcdraft "go.etcd.io/raft/v3"

	"ksim/sim"
	"ksim/sim/hardware"
	"ksim/sim/raft/mvcc"
)

// This file contains the accessors that observers (the UI, expectations and reports) use. They get a member's *Server from the
// ObservableState method of its process.

// DatabaseInUse reports whether a member running on m has locked the database file at path.
func DatabaseInUse(m *hardware.Machine, path string) bool {
	for _, p := range m.Processes() {
		if s, ok := p.ObservableState().(*Server); ok && s.config.dbPath() == path {
			return true
		}
	}
	return false
}

// Name returns the member's name.
func (s *Server) Name() string { return s.config.Name }

// MemberID returns the member's ID.
func (s *Server) MemberID() uint64 { return s.id }

// ClusterID returns the cluster's ID.
func (s *Server) ClusterID() uint64 { return s.cluster.id }

// Role returns "leader", "follower", "candidate" or "learner".
func (s *Server) Role() string {
	switch {
	case s.role == etcdraft.StateLeader:
		return "leader"
	case s.isLearner():
		return "learner"
	case s.role == etcdraft.StateFollower:
		return "follower"
	}
	return "candidate"
}

// ElectionTimeout returns how long the member waits to hear from a leader before it campaigns. It is randomized for
// each term.
func (s *Server) ElectionTimeout() time.Duration {
	return time.Duration(*s.electionTimer.randomizedTimeout) * s.config.HeartbeatInterval
}

// ElectionDeadline returns when the member will campaign unless it hears from a leader first. It is 0 while heartbeats
// are arriving, and for leaders and learners.
func (s *Server) ElectionDeadline() sim.Time { return s.electionDeadline }

// updateElectionDeadline recomputes the member's election deadline after a tick.
func (s *Server) updateElectionDeadline() {
	const maxQuietTicks = 2 // ticks tolerated without a heartbeat, which normally arrives every tick
	var deadline sim.Time
	hearsLeader := *s.electionTimer.raftState == etcdraft.StateFollower && *s.electionTimer.elapsed <= maxQuietTicks
	if !s.isLeader() && !s.isLearner() && !hearsLeader {
		deadline = s.lastTickAt.Add(time.Duration(s.electionTimer.ticksLeft()) * s.config.HeartbeatInterval)
	}
	if deadline != s.electionDeadline {
		s.electionDeadline = deadline
		s.process.NotifyObservableStateChanged()
	}
}

// Leader returns the ID of the leader known to the member, or 0 if there is none.
func (s *Server) Leader() uint64 { return s.lead }

// Term returns the raft term.
func (s *Server) Term() uint64 { return s.term }

// Commit returns the member's commit index.
func (s *Server) Commit() uint64 { return s.committed }

// Applied returns the index of the last entry that the member has applied.
func (s *Server) Applied() uint64 { return s.applied }

// Revision returns the store's revision.
func (s *Server) Revision() int64 { return s.store.Revision() }

// Store returns the member's store, which the caller must not modify.
func (s *Server) Store() *mvcc.Store { return s.store }

// Alarms returns the active alarms.
func (s *Server) Alarms() []AlarmMember { return s.alarms }

// Quota returns the maximum database size in bytes.
func (s *Server) Quota() int64 { return s.config.QuotaBytes }

// Alarm returns the type of the alarm raised by this member, or "" if there is none.
func (s *Server) Alarm() string {
	for _, a := range s.alarms {
		if a.MemberID == s.id {
			return a.Alarm.String()
		}
	}
	return ""
}

// Members returns the cluster's members, as known to this member.
func (s *Server) Members() []Member { return s.cluster.list() }

// MembersChanged returns how many times the member list has changed since the member started.
func (s *Server) MembersChanged() int { return s.cluster.changeCount }

// EachMember calls do for each known member, in ID order. do must not modify the member.
func (s *Server) EachMember(do func(*Member)) {
	for _, m := range s.cluster.members {
		do(m)
	}
}

// Serving reports whether the member is serving clients.
func (s *Server) Serving() bool { return s.rpcServer.memberPublished && !s.rpcServer.draining }

// LeaderChanges returns how many leaders the member has seen.
func (s *Server) LeaderChanges() int { return s.leaderChanges }

// WatcherCount returns the number of open watches.
func (s *Server) WatcherCount() int { return s.store.WatcherCount() }

// Started returns when the member was started.
func (s *Server) Started() sim.Time { return s.startedAt }
