package apiserver

import (
	"time"

	"ksim/sim"
	"ksim/sim/raft"
)

// eventLeaseManager provides the etcd leases that expire Events, reusing each lease for a minute (apiserver
// pkg/storage/etcd3/lease_manager.go, v0.36).
type eventLeaseManager struct {
	server              *Server
	leaseID             int64
	attachedObjectCount int
	expires             sim.Time
}

// maxObjectsPerLease is the maximum number of objects that share one etcd lease (lease_manager.go
// defaultLeaseMaxObjectCount).
const maxObjectsPerLease = 1000

// getLeaseID returns the ID of an etcd lease that lasts at least --event-ttl.
func (l *eventLeaseManager) getLeaseID(p *sim.Proc, q *request) (int64, error) {
	ttl := l.server.options.eventTTL
	now := p.Now()
	if l.leaseID != 0 && l.attachedObjectCount < maxObjectsPerLease && now.Add(ttl) <= l.expires {
		l.attachedObjectCount++
		return l.leaseID, nil
	}
	// Extend the lease by its reuse period, which is capped at 5% of the TTL.
	ttl += min(time.Duration(l.server.options.leaseReuseSeconds)*time.Second, ttl/20)
	resp, err := q.etcdClient.LeaseGrant(p, &raft.LeaseGrantRequest{TTL: int64(ttl / time.Second)}, q.timeLeft())
	if err != nil {
		return 0, err
	}
	p.SetCause(q.traceCause)
	l.leaseID = resp.ID
	l.attachedObjectCount = 1
	l.expires = p.Now().Add(ttl)
	return l.leaseID, nil
}
