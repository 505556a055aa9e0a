package raft

import (
	"time"

	"ksim/sim"
)

// backendCommitter simulates the time that a member spends committing its database.
//
// Models the periodic commit of etcd's backend (server/storage/backend/backend.go run, batch_tx.go, v3.6): a commit
// starts 100 ms after the previous one ended, if anything was written. It takes two fsyncs, during which the member
// applies no entries and starts no reads. Leaves out: commits on disks whose fsync never exceeds 2 ms, the extra commit
// when a lease ends, and contention between database and WAL fsyncs.
type backendCommitter struct {
	lastCommitEnd sim.Time // when the last commit finished
	timer         sim.Timer
	blockedSince  sim.Time // when the first entry in Server.unappliedEntries was queued
}

// maxNegligibleFsyncLatency is the fsync latency up to which commits are treated as instantaneous. A heuristic: they would delay
// one request in 25 by 2 ms on average, which is below the resolution of the recordings of real members.
const maxNegligibleFsyncLatency = 2 * time.Millisecond

// scheduleCommit schedules the next commit after a write, unless one is already scheduled.
func (b *backendCommitter) scheduleCommit(s *Server) {
	if s.config.UnsafeNoFsync || s.process.Machine().Disk().MaxFsyncLatency() <= maxNegligibleFsyncLatency || b.timer.Pending() ||
		s.kernel.Broken("database commit") {
		return
	}
	b.timer = s.scope.After(backendBatchInterval-s.kernel.Now().Sub(b.lastCommitEnd)%backendBatchInterval, "database commit",
		func() { b.commit(s) })
}

// commit simulates a bbolt commit: one fsync for the data pages and one for the meta page.
func (b *backendCommitter) commit(s *Server) {
	if s.backendBlocked { // a defragmentation in progress also commits the database
		return
	}
	s.backendBlocked = true
	disk := s.process.Machine().Disk()
	disk.AfterFsyncLatency(s.scope, func() {
		disk.AfterFsyncLatency(s.scope, func() {
			b.lastCommitEnd = s.kernel.Now()
			s.resumeAfterBackendUnblocked()
		})
	})
}

// resumeAfterBackendUnblocked applies the entries and serves the requests that were waiting for the database.
func (s *Server) resumeAfterBackendUnblocked() {
	defer s.recoverRaftPanic()
	s.backendBlocked = false
	entries, later := s.unappliedEntries, s.watches.blockedReads
	s.unappliedEntries, s.watches.blockedReads = nil, nil
	if took := s.kernel.Now().Sub(s.backend.blockedSince); len(entries) > 0 && took > slowApplyThreshold {
		s.logSlowApply(entries[0], took)
	}
	s.apply(entries)
	for _, serve := range later {
		serve()
	}
	s.processPendingReadys()
}
