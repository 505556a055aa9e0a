package raft

import (
	"time"

	"ksim/sim"
)

// ClientConfig holds an etcd client's endpoints, keepalive settings and credentials.
type ClientConfig struct {
	Endpoints        []string      // "machine:port" or URLs; "127.0.0.1:2379" is the local machine
	KeepAliveTime    time.Duration // 0 disables keepalive; kube-apiserver uses 30s
	KeepAliveTimeout time.Duration // kube-apiserver uses 10s
	Credentials      *Credentials  // nil stands for valid credentials, such as an API server's
	Failed           func(Attempt) // if set, called for each failed attempt, where clientv3 would log it
	// StrictURLs is set for programs whose URL parser allows brackets only around IPv6 addresses. They treat a URL such
	// as https://[127.0.0.1]:2379 as a literal address and never connect.
	StrictURLs bool
	// OnDialFailed, if set, is called for each failed connection attempt, where gRPC would log it.
	Unreachable func(endpoint string, err error)
}

// Attempt describes one failed attempt to send a request.
type Attempt struct {
	Request any
	Number  int    // attempt number, starting at 0
	Member  string // the endpoint used, as "machine:port"; "" if there was no connection
	Err     error  // the error, including its gRPC code
}

// Do sends any request type of this package and waits for the response; an XRequest gets an *XResponse. It returns an
// *Error on failure, or sim.ErrTimeout if the timeout expires (sim.Forever means no timeout).
func (c *Client) Do(p *sim.Proc, request any, within time.Duration) (any, error) {
	x := c.calls.Take()
	x.client, x.frame = c, c.frame(request)
	x.begin(within)
	response, err := x.answer.Await(p, sim.Forever)
	if err == nil && x.attempts == 1 { // with a single successful attempt, no member still refers to the call
		c.calls.Give(x)
	}
	return response, err
}

func do[R any](c *Client, p *sim.Proc, request any, within time.Duration) (R, error) {
	response, err := c.Do(p, request, within)
	r, _ := response.(R)
	return r, err
}

func start[R any](c *Client, request any, within time.Duration, done func(R, error)) (cancel func()) {
	return c.Start(request, within, func(response any, err error) {
		r, _ := response.(R)
		done(r, err)
	})
}

// Range reads a key or a range of keys.
func (c *Client) Range(p *sim.Proc, r *RangeRequest, within time.Duration) (*RangeResponse, error) {
	return do[*RangeResponse](c, p, r, within)
}

// StartRange is the callback form of Range.
func (c *Client) StartRange(r *RangeRequest, within time.Duration, done func(*RangeResponse, error)) (cancel func()) {
	return start(c, r, within, done)
}

// Put writes a key.
func (c *Client) Put(p *sim.Proc, r *PutRequest, within time.Duration) (*PutResponse, error) {
	return do[*PutResponse](c, p, r, within)
}

// StartPut is the callback form of Put.
func (c *Client) StartPut(r *PutRequest, within time.Duration, done func(*PutResponse, error)) (cancel func()) {
	return start(c, r, within, done)
}

// DeleteRange deletes a key or a range of keys.
func (c *Client) DeleteRange(p *sim.Proc, r *DeleteRangeRequest, within time.Duration) (*DeleteRangeResponse, error) {
	return do[*DeleteRangeResponse](c, p, r, within)
}

// Txn runs a transaction.
func (c *Client) Txn(p *sim.Proc, r *TxnRequest, within time.Duration) (*TxnResponse, error) {
	return do[*TxnResponse](c, p, r, within)
}

// StartTxn is the callback form of Txn.
func (c *Client) StartTxn(r *TxnRequest, within time.Duration, done func(*TxnResponse, error)) (cancel func()) {
	return start(c, r, within, done)
}

// Compact discards the history before a revision.
func (c *Client) Compact(p *sim.Proc, r *CompactionRequest, within time.Duration) (*CompactionResponse, error) {
	return do[*CompactionResponse](c, p, r, within)
}

// LeaseGrant creates a lease.
func (c *Client) LeaseGrant(p *sim.Proc, r *LeaseGrantRequest, within time.Duration) (*LeaseGrantResponse, error) {
	return do[*LeaseGrantResponse](c, p, r, within)
}

// StartLeaseGrant is the callback form of LeaseGrant.
func (c *Client) StartLeaseGrant(r *LeaseGrantRequest, within time.Duration,
	done func(*LeaseGrantResponse, error)) (cancel func()) {
	return start(c, r, within, done)
}

// LeaseRevoke revokes a lease and deletes its keys.
func (c *Client) LeaseRevoke(p *sim.Proc, r *LeaseRevokeRequest, within time.Duration) (*LeaseRevokeResponse, error) {
	return do[*LeaseRevokeResponse](c, p, r, within)
}

// LeaseKeepAlive renews a lease once.
func (c *Client) LeaseKeepAlive(p *sim.Proc, r *LeaseKeepAliveRequest,
	within time.Duration) (*LeaseKeepAliveResponse, error) {
	return do[*LeaseKeepAliveResponse](c, p, r, within)
}

// LeaseTimeToLive returns a lease's remaining TTL.
func (c *Client) LeaseTimeToLive(p *sim.Proc, r *LeaseTimeToLiveRequest,
	within time.Duration) (*LeaseTimeToLiveResponse, error) {
	return do[*LeaseTimeToLiveResponse](c, p, r, within)
}

// LeaseLeases lists the leases.
func (c *Client) LeaseLeases(p *sim.Proc, within time.Duration) (*LeaseLeasesResponse, error) {
	return do[*LeaseLeasesResponse](c, p, &LeaseLeasesRequest{}, within)
}

// Status returns the status of the endpoint that serves the request. To query a specific member, use a client with only
// that endpoint.
func (c *Client) Status(p *sim.Proc, within time.Duration) (*StatusResponse, error) {
	return do[*StatusResponse](c, p, &StatusRequest{}, within)
}

// MemberList lists the members.
func (c *Client) MemberList(p *sim.Proc, r *MemberListRequest, within time.Duration) (*MemberListResponse, error) {
	return do[*MemberListResponse](c, p, r, within)
}

// MemberAdd adds a member.
func (c *Client) MemberAdd(p *sim.Proc, r *MemberAddRequest, within time.Duration) (*MemberAddResponse, error) {
	return do[*MemberAddResponse](c, p, r, within)
}

// MemberRemove removes a member.
func (c *Client) MemberRemove(p *sim.Proc, r *MemberRemoveRequest,
	within time.Duration) (*MemberChangeResponse, error) {
	return do[*MemberChangeResponse](c, p, r, within)
}

// MemberUpdate changes a member's peer URLs.
func (c *Client) MemberUpdate(p *sim.Proc, r *MemberUpdateRequest,
	within time.Duration) (*MemberChangeResponse, error) {
	return do[*MemberChangeResponse](c, p, r, within)
}

// MemberPromote promotes a learner to a voting member.
func (c *Client) MemberPromote(p *sim.Proc, r *MemberPromoteRequest,
	within time.Duration) (*MemberChangeResponse, error) {
	return do[*MemberChangeResponse](c, p, r, within)
}

// MoveLeader transfers leadership to another member. The client's endpoint must be the current leader.
func (c *Client) MoveLeader(p *sim.Proc, r *MoveLeaderRequest, within time.Duration) (*MoveLeaderResponse, error) {
	return do[*MoveLeaderResponse](c, p, r, within)
}

// Alarm lists, raises or disarms alarms.
func (c *Client) Alarm(p *sim.Proc, r *AlarmRequest, within time.Duration) (*AlarmResponse, error) {
	return do[*AlarmResponse](c, p, r, within)
}

// HashKV returns a hash of the endpoint's key-value store.
func (c *Client) HashKV(p *sim.Proc, r *HashKVRequest, within time.Duration) (*HashKVResponse, error) {
	return do[*HashKVResponse](c, p, r, within)
}

// Defragment makes the endpoint release the free pages in its database.
func (c *Client) Defragment(p *sim.Proc, within time.Duration) (*DefragmentResponse, error) {
	return do[*DefragmentResponse](c, p, &DefragmentRequest{}, within)
}

// Snapshot fetches the endpoint's database.
func (c *Client) Snapshot(p *sim.Proc, within time.Duration) (*SnapshotResponse, error) {
	return do[*SnapshotResponse](c, p, &SnapshotRequest{}, within)
}
