package raft

import (
	"fmt"
	"slices"
	"time"

	"ksim/sim"
)

// lessor tracks lease expiry. Only the leader expires leases; on other members they have no deadline.
//
// Models etcd's lessor (server/lease/lessor.go, v3.6). Leaves out: checkpoints (disabled by default), so a new leader
// resets every lease to its full TTL.
type lessor struct {
	server  *Server
	primary bool
	expiry  map[int64]sim.Time
	timer   sim.Timer
}

// promote makes this member responsible for expiring leases. Every lease is reset to its full TTL plus extend, which
// allows for the election.
func (l *lessor) promote(extend time.Duration) {
	l.primary = true
	for _, lease := range l.server.store.Leases() {
		left := time.Duration(lease.TTL) * time.Second
		if l.server.kernel.Broken("leases of a new leader") {
			left = 0
		}
		l.expiry[lease.ID] = l.server.kernel.Now().Add(left + extend)
	}
	l.schedule()
}

func (l *lessor) demote() {
	l.primary = false
	clear(l.expiry)
	l.timer.Stop()
}

// schedule sets the timer for the first tick of etcd's 500 ms expiry loop that would find an expired lease.
func (l *lessor) schedule() {
	l.timer.Stop()
	first := sim.Time(-1)
	for _, at := range l.expiry { // any order: the loop only finds the minimum
		if first < 0 || at < first {
			first = at
		}
	}
	if first < 0 || !l.primary {
		return
	}
	turns := (first.Sub(l.server.startedAt) + leaseExpiryInterval - 1) / leaseExpiryInterval
	at := l.server.startedAt.Add(turns * leaseExpiryInterval)
	if now := l.server.kernel.Now(); at <= now {
		at = now.Add(leaseExpiryInterval)
	}
	l.timer = l.server.scope.ScheduleRunnerAt(at, "lease expiry", l)
}

// Run proposes revoking the leases that have expired.
func (l *lessor) Run() {
	now := l.server.kernel.Now()
	var expired []int64
	for id, at := range l.expiry { // any order: the result is sorted afterward
		if at <= now && l.server.store.Lease(id) != nil {
			expired = append(expired, id)
		}
	}
	slices.Sort(expired)
	for _, id := range expired {
		l.expiry[id] = now.Add(3 * time.Second) // retry if revoking fails, as with lessor.expiredLeaseRetryInterval
	}
	if len(expired) > 0 {
		l.confirmLeadership(func(isLeader bool) {
			if !isLeader {
				l.server.log.warn("etcdserver/server.go:879", "Ignore the lease revoking request because current member isn't a leader",
					"local-member-id", l.server.id)
				return
			}
			l.revoke(expired)
		})
	}
	l.schedule()
}

func (l *lessor) revoke(expired []int64) {
	for _, id := range expired {
		if _, known := l.expiry[id]; !known { // the member has lost leadership in the meantime
			continue
		}
		l.server.propose(&LeaseRevokeRequest{ID: id}, responderFunc(func(_ any, err error) {
			if err != nil {
				l.server.log.warn("etcdserver/server.go:900", "failed to revoke lease", "lease-id", fmt.Sprintf("%016x", id),
					"error", err.Error())
			}
		}))
	}
}

// maxTicksMissedByActiveLeader is how many heartbeat intervals may pass without a raft tick before a leader must confirm its leadership
// (EtcdServer.isActive, v3.6).
const maxTicksMissedByActiveLeader = 3

// confirmLeadership checks whether this member is still the leader, and passes the result to done (EtcdServer.ensureLeadership, v3.6). A
// leader whose raft loop is stuck on the disk does not notice that it was replaced, so it must confirm with a linearizable read. Releases
// before 3.4.31 and 3.5.13 do not check, and so revoke leases that the new leader keeps alive.
func (l *lessor) confirmLeadership(done func(isLeader bool)) {
	s := l.server
	ticking := s.quiescence.quiesced || s.kernel.Now().Sub(s.lastTickAt) < maxTicksMissedByActiveLeader*s.config.HeartbeatInterval
	if ticking || !versionHasBackport(s.config.Version, 31, 13) {
		done(true)
		return
	}
	fail := func(err error) {
		s.log.warn("etcdserver/server.go:939", "Failed to check current member's leadership", "error", err.Error())
		done(false)
	}
	timeout := s.scope.After(s.config.requestTimeout(), "confirm leadership", func() { fail(sim.ErrTimeout) })
	s.linearizableReads.enqueue(readWaiterFunc(func(err error) {
		if !timeout.Pending() {
			return
		}
		timeout.Stop()
		if err != nil {
			fail(err)
			return
		}
		done(s.raftNode.BasicStatus().Lead == s.id)
	}))
}

func (l *lessor) applyGrant(r *LeaseGrantRequest) applyResult {
	s := l.server
	if s.hasAlarm(AlarmNoSpace) {
		return applyResult{nil, ErrNoSpace}
	}
	if s.store.Lease(r.ID) != nil {
		return applyResult{nil, ErrLeaseExist}
	}
	if r.TTL > maxLeaseTTL {
		return applyResult{nil, ErrLeaseTTLTooLarge}
	}
	full := s.overQuota(leaseOverhead)
	lease := s.store.Grant(r.ID, max(r.TTL, s.config.minLeaseTTL()))
	if l.primary {
		l.expiry[r.ID] = s.kernel.Now().Add(time.Duration(lease.TTL) * time.Second)
		l.schedule()
	}
	response := &LeaseGrantResponse{Header: s.header(), ID: lease.ID, TTL: lease.TTL}
	if full {
		return applyResult{response, ErrNoSpace}
	}
	return applyResult{response, nil}
}

func (l *lessor) applyRevoke(r *LeaseRevokeRequest) applyResult {
	s := l.server
	delete(l.expiry, r.ID)
	if !s.store.Revoke(r.ID) {
		return applyResult{nil, ErrLeaseNotFound}
	}
	return applyResult{&LeaseRevokeResponse{s.header()}, nil}
}

// renew resets a lease to its full TTL. It is called only on the leader.
func (l *lessor) renew(id int64) (any, error) {
	lease := l.server.store.Lease(id)
	if lease == nil {
		return &LeaseKeepAliveResponse{Header: l.server.header(), ID: id}, nil
	}
	l.expiry[id] = l.server.kernel.Now().Add(time.Duration(lease.TTL) * time.Second)
	l.schedule()
	return &LeaseKeepAliveResponse{Header: l.server.header(), ID: id, TTL: lease.TTL}, nil
}

// timeToLive returns a lease's remaining TTL. It is called only on the leader.
func (l *lessor) timeToLive(r *LeaseTimeToLiveRequest) (any, error) {
	s := l.server
	lease := s.store.Lease(r.ID)
	response := &LeaseTimeToLiveResponse{Header: s.header(), ID: r.ID, TTL: -1}
	if lease == nil {
		return response, nil
	}
	response.GrantedTTL = lease.TTL
	response.TTL = int64(l.expiry[r.ID].Sub(s.kernel.Now()) / time.Second)
	if r.Keys {
		for _, key := range s.store.LeaseKeys(lease) {
			response.Keys = append(response.Keys, []byte(key))
		}
	}
	return response, nil
}

// errNotPrimary is the answer to a keep-alive request on a leader that cannot confirm its leadership.
var errNotPrimary = &Error{CodeUnknown, "not a primary lessor", false}

// keepAlive serves a client's request to renew a lease. A leader first confirms its leadership. As in etcd, a renewal that a peer has
// forwarded skips that check.
func (l *lessor) keepAlive(r *LeaseKeepAliveRequest, done func(any, error)) {
	if !l.server.isLeader() {
		l.serveOrForward(r, done)
		return
	}
	l.confirmLeadership(func(isLeader bool) {
		if !isLeader {
			done(nil, errNotPrimary)
			return
		}
		l.serveOrForward(r, done)
	})
}

// serveOrForward serves a lease request if this member is the leader, and otherwise forwards it to the leader.
func (l *lessor) serveOrForward(request any, done func(any, error)) {
	l.server.serveOnLeader(request, done, func() bool {
		if l.primary {
			done(l.serveLocally(request))
		}
		return l.primary
	})
}

func (l *lessor) serveLocally(request any) (any, error) {
	switch r := request.(type) {
	case *LeaseKeepAliveRequest:
		return l.renew(r.ID)
	case *LeaseTimeToLiveRequest:
		return l.timeToLive(r)
	}
	return nil, ErrNotCapable
}
