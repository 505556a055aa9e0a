package raft

import (
	"time"

	"ksim/sim"
)

// ClientConfig holds an etcd client's endpoints, keepalive settings and credentials.
type ClientConfig struct {
	Endpoints        []string            // "machine:port" or URLs; "127.0.0.1:2379" is the local machine
	KeepAliveTime    time.Duration       // 0 disables keepalive; kube-apiserver uses 30s
	KeepAliveTimeout time.Duration       // kube-apiserver uses 10s
	Credentials      *Credentials        // nil for the simulator's own clients, which skip the TLS handshake
	OnAttemptFailed  func(FailedAttempt) // if set, called for each failed attempt, where clientv3 would log it
	// RejectBracketedIPv4 is set for programs whose URL parser allows brackets only around IPv6 addresses. They treat a URL such
	// as https://[127.0.0.1]:2379 as a literal address and never connect.
	RejectBracketedIPv4 bool
	// OnDialFailed, if set, is called for each failed connection attempt, where gRPC would log it.
	OnDialFailed func(endpoint string, err error)
}

// FailedAttempt describes one failed attempt to send a request.
type FailedAttempt struct {
	Request any
	Number  int    // attempt number, starting at 0
	Member  string // the endpoint used, as "machine:port"; "" if there was no connection
	Err     error  // the error, including its gRPC code
}

// Do sends any request type of this package and waits for the response; an XRequest gets an *XResponse. It returns an
// *Error on failure, or sim.ErrTimeout if the timeout expires (sim.NoTimeout means no timeout).
func (c *Client) Do(p *sim.Proc, request any, timeout time.Duration) (any, error) {
	x := c.callPool.Get()
	x.client, x.frame = c, c.newFrame(request)
	x.begin(timeout)
	response, err := x.result.Await(p, sim.NoTimeout)
	if err == nil && x.attempts == 1 { // after a single successful attempt no member refers to the call anymore, so it can be reused
		c.callPool.Put(x)
	}
	return response, err
}

func doTypedCall[R any](c *Client, p *sim.Proc, request any, timeout time.Duration) (R, error) {
	response, err := c.Do(p, request, timeout)
	r, _ := response.(R)
	return r, err
}

func startTypedCall[R any](c *Client, request any, timeout time.Duration, done func(R, error)) (cancel func()) {
	return c.Start(request, timeout, func(response any, err error) {
		r, _ := response.(R)
		done(r, err)
	})
}

// Range reads a key or a range of keys.
func (c *Client) Range(p *sim.Proc, r *RangeRequest, timeout time.Duration) (*RangeResponse, error) {
	return doTypedCall[*RangeResponse](c, p, r, timeout)
}

// StartRange is the callback form of Range.
func (c *Client) StartRange(r *RangeRequest, timeout time.Duration, done func(*RangeResponse, error)) (cancel func()) {
	return startTypedCall(c, r, timeout, done)
}

// Put writes a key.
func (c *Client) Put(p *sim.Proc, r *PutRequest, timeout time.Duration) (*PutResponse, error) {
	return doTypedCall[*PutResponse](c, p, r, timeout)
}

// StartPut is the callback form of Put.
func (c *Client) StartPut(r *PutRequest, timeout time.Duration, done func(*PutResponse, error)) (cancel func()) {
	return startTypedCall(c, r, timeout, done)
}

// DeleteRange deletes a key or a range of keys.
func (c *Client) DeleteRange(p *sim.Proc, r *DeleteRangeRequest, timeout time.Duration) (*DeleteRangeResponse, error) {
	return doTypedCall[*DeleteRangeResponse](c, p, r, timeout)
}

// Txn runs a transaction.
func (c *Client) Txn(p *sim.Proc, r *TxnRequest, timeout time.Duration) (*TxnResponse, error) {
	return doTypedCall[*TxnResponse](c, p, r, timeout)
}

// StartTxn is the callback form of Txn.
func (c *Client) StartTxn(r *TxnRequest, timeout time.Duration, done func(*TxnResponse, error)) (cancel func()) {
	return startTypedCall(c, r, timeout, done)
}

// Compact discards the history before a revision.
func (c *Client) Compact(p *sim.Proc, r *CompactionRequest, timeout time.Duration) (*CompactionResponse, error) {
	return doTypedCall[*CompactionResponse](c, p, r, timeout)
}

// LeaseGrant creates a lease.
func (c *Client) LeaseGrant(p *sim.Proc, r *LeaseGrantRequest, timeout time.Duration) (*LeaseGrantResponse, error) {
	return doTypedCall[*LeaseGrantResponse](c, p, r, timeout)
}

// StartLeaseGrant is the callback form of LeaseGrant.
func (c *Client) StartLeaseGrant(r *LeaseGrantRequest, timeout time.Duration,
	done func(*LeaseGrantResponse, error)) (cancel func()) {
	return startTypedCall(c, r, timeout, done)
}

// LeaseRevoke revokes a lease and deletes its keys.
func (c *Client) LeaseRevoke(p *sim.Proc, r *LeaseRevokeRequest, timeout time.Duration) (*LeaseRevokeResponse, error) {
	return doTypedCall[*LeaseRevokeResponse](c, p, r, timeout)
}

// LeaseKeepAlive renews a lease once.
func (c *Client) LeaseKeepAlive(p *sim.Proc, r *LeaseKeepAliveRequest,
	timeout time.Duration) (*LeaseKeepAliveResponse, error) {
	return doTypedCall[*LeaseKeepAliveResponse](c, p, r, timeout)
}

// LeaseTimeToLive returns a lease's remaining TTL.
func (c *Client) LeaseTimeToLive(p *sim.Proc, r *LeaseTimeToLiveRequest,
	timeout time.Duration) (*LeaseTimeToLiveResponse, error) {
	return doTypedCall[*LeaseTimeToLiveResponse](c, p, r, timeout)
}

// LeaseLeases lists the leases.
func (c *Client) LeaseLeases(p *sim.Proc, timeout time.Duration) (*LeaseLeasesResponse, error) {
	return doTypedCall[*LeaseLeasesResponse](c, p, &LeaseLeasesRequest{}, timeout)
}

// Status returns the status of the endpoint that serves the request. To query a specific member, use a client with only
// that endpoint.
func (c *Client) Status(p *sim.Proc, timeout time.Duration) (*StatusResponse, error) {
	return doTypedCall[*StatusResponse](c, p, &StatusRequest{}, timeout)
}

// MemberList lists the members.
func (c *Client) MemberList(p *sim.Proc, r *MemberListRequest, timeout time.Duration) (*MemberListResponse, error) {
	return doTypedCall[*MemberListResponse](c, p, r, timeout)
}

// MemberAdd adds a member.
func (c *Client) MemberAdd(p *sim.Proc, r *MemberAddRequest, timeout time.Duration) (*MemberAddResponse, error) {
	return doTypedCall[*MemberAddResponse](c, p, r, timeout)
}

// MemberRemove removes a member.
func (c *Client) MemberRemove(p *sim.Proc, r *MemberRemoveRequest,
	timeout time.Duration) (*MemberChangeResponse, error) {
	return doTypedCall[*MemberChangeResponse](c, p, r, timeout)
}

// MemberUpdate changes a member's peer URLs.
func (c *Client) MemberUpdate(p *sim.Proc, r *MemberUpdateRequest,
	timeout time.Duration) (*MemberChangeResponse, error) {
	return doTypedCall[*MemberChangeResponse](c, p, r, timeout)
}

// MemberPromote promotes a learner to a voting member.
func (c *Client) MemberPromote(p *sim.Proc, r *MemberPromoteRequest,
	timeout time.Duration) (*MemberChangeResponse, error) {
	return doTypedCall[*MemberChangeResponse](c, p, r, timeout)
}

// MoveLeader transfers leadership to another member. The client's endpoint must be the current leader.
func (c *Client) MoveLeader(p *sim.Proc, r *MoveLeaderRequest, timeout time.Duration) (*MoveLeaderResponse, error) {
	return doTypedCall[*MoveLeaderResponse](c, p, r, timeout)
}

// Alarm lists, raises or disarms alarms.
func (c *Client) Alarm(p *sim.Proc, r *AlarmRequest, timeout time.Duration) (*AlarmResponse, error) {
	return doTypedCall[*AlarmResponse](c, p, r, timeout)
}

// HashKV returns a hash of the endpoint's key-value store.
func (c *Client) HashKV(p *sim.Proc, r *HashKVRequest, timeout time.Duration) (*HashKVResponse, error) {
	return doTypedCall[*HashKVResponse](c, p, r, timeout)
}

// Defragment makes the endpoint release the free pages in its database.
func (c *Client) Defragment(p *sim.Proc, timeout time.Duration) (*DefragmentResponse, error) {
	return doTypedCall[*DefragmentResponse](c, p, &DefragmentRequest{}, timeout)
}

// Snapshot fetches the endpoint's database.
func (c *Client) Snapshot(p *sim.Proc, timeout time.Duration) (*SnapshotResponse, error) {
	return doTypedCall[*SnapshotResponse](c, p, &SnapshotRequest{}, timeout)
}
