package raft

import (
	"time"

	"ksim/sim"
)

// backend is the time that commits of a member's database take.
//
// Models the periodic commit of etcd's backend (server/storage/backend/backend.go run, batch_tx.go, v3.6): 100 ms after
// the last commit has ended, the next one begins if anything was written. It takes two fsyncs, during which the member
// applies no entry and begins no read. Leaves out: commits on disks whose fsync never takes more than 2 ms, the extra
// commit when a lease ends, and that fsyncs of the database and of the log may wait for each other.
type backend struct {
	ended   sim.Time // the last commit
	timer   sim.Timer
	waiting sim.Time // since when the first entry of unapplied has waited
}

// quickSync is the longest fsync at which commits take no time. chosen: they would hold up one request in 25 by 2 ms on
// average, which is less than the recordings of real members can show.
const quickSync = 2 * time.Millisecond

// written arranges for the next commit.
func (b *backend) written(s *Server) {
	if s.config.UnsafeNoFsync || s.process.Machine().Disk().LongestSync() <= quickSync || b.timer.Pending() ||
		s.kernel.Broken("database commit") {
		return
	}
	b.timer = s.scope.After(batchInterval-s.kernel.Now().Sub(b.ended)%batchInterval, "database commit",
		func() { b.commit(s) })
}

// commit commits the database: first its pages, then the page that points to them.
func (b *backend) commit(s *Server) {
	if s.blocked { // a defragmentation commits it, too
		return
	}
	s.blocked = true
	disk := s.process.Machine().Disk()
	disk.Wait(s.scope, func() {
		disk.Wait(s.scope, func() {
			b.ended = s.kernel.Now()
			s.unblock()
		})
	})
}

// unblock applies the entries and serves the requests that have waited for the database.
func (s *Server) unblock() {
	defer s.catch()
	s.blocked = false
	entries, later := s.unapplied, s.watches.later
	s.unapplied, s.watches.later = nil, nil
	if took := s.kernel.Now().Sub(s.backend.waiting); len(entries) > 0 && took > slowApply {
		s.logSlowApply(entries[0], took)
	}
	s.apply(entries)
	for _, serve := range later {
		serve()
	}
	s.advance()
}
