package apiserver

import (
	"time"

	"ksim/sim"
	"ksim/sim/raft"
)

// eventLeases provides the etcd leases that expire Events, reusing each lease for a minute (apiserver
// pkg/storage/etcd3/lease_manager.go, v0.36).
type eventLeases struct {
	server  *Server
	id      int64
	used    int
	expires sim.Time
}

// maxLeaseUses is the maximum number of objects that share one etcd lease (lease_manager.go
// defaultLeaseMaxObjectCount).
const maxLeaseUses = 1000

// get returns the ID of an etcd lease that lasts at least --event-ttl.
func (l *eventLeases) get(p *sim.Proc, q *request) (int64, error) {
	ttl := l.server.options.eventTTL
	now := p.Now()
	if l.id != 0 && l.used < maxLeaseUses && now.Add(ttl) <= l.expires {
		l.used++
		return l.id, nil
	}
	// Extend the lease by its reuse period, which is capped at 5% of the TTL.
	ttl += min(time.Duration(l.server.options.leaseReuse)*time.Second, ttl/20)
	resp, err := q.client.LeaseGrant(p, &raft.LeaseGrantRequest{TTL: int64(ttl / time.Second)}, q.timeLeft())
	if err != nil {
		return 0, err
	}
	p.Because(q.cause)
	l.id = resp.ID
	l.used = 1
	l.expires = p.Now().Add(ttl)
	return l.id, nil
}
