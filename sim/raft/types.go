package raft

import "ksim/sim/raft/mvcc"

// KeyValue is one version of a key. It is immutable and shared.
type KeyValue = mvcc.KeyValue

// Event is one change to one key.
type Event = mvcc.Event

// EventType is the type of a watch event: EventPut or EventDelete.
type EventType = mvcc.EventType

// The types of events.
const (
	EventPut    = mvcc.EventPut
	EventDelete = mvcc.EventDelete
)

// The requests and responses below mirror the names and fields of etcd's RPCs (api/etcdserverpb/rpc.proto, v3.6). A
// request belongs to the receiver once it is sent. Responses are shared and must not be modified.

// ResponseHeader identifies the responding member and the revision of its store.
type ResponseHeader struct {
	ClusterID uint64
	MemberID  uint64
	Revision  int64
	RaftTerm  uint64
}

// SortOrder is the sort direction of a range result.
type SortOrder uint8

// The possible values of SortOrder.
const (
	SortNone SortOrder = iota
	SortAscend
	SortDescend
)

// SortTarget is the field by which a range result is sorted.
type SortTarget uint8

// The possible values of SortTarget.
const (
	SortByKey SortTarget = iota
	SortByVersion
	SortByCreateRevision
	SortByModRevision
	SortByValue
)

// RangeRequest reads the keys in [Key, RangeEnd). An empty RangeEnd selects only Key, and "\x00" selects all keys from
// Key onward.
type RangeRequest struct {
	Key, RangeEnd                        []byte
	Limit                                int64
	Revision                             int64 // 0 means the latest revision
	SortOrder                            SortOrder
	SortTarget                           SortTarget
	Serializable                         bool // serve from the member's local state; may be stale, but works without quorum
	KeysOnly, CountOnly                  bool
	MinModRevision, MaxModRevision       int64
	MinCreateRevision, MaxCreateRevision int64
}

// RangeResponse is the response to a RangeRequest.
type RangeResponse struct {
	Header ResponseHeader
	Kvs    []*KeyValue
	More   bool
	Count  int64 // total number of keys in the range, regardless of the limit
}

// PutRequest writes a key.
type PutRequest struct {
	Key, Value  []byte
	Lease       int64
	PrevKv      bool
	IgnoreValue bool
	IgnoreLease bool
	// UnstoredValueBytes is the number of bytes that the real value would have in addition to Value. They count toward the database
	// size but are not stored.
	UnstoredValueBytes int64
}

// PutResponse is the response to a PutRequest.
type PutResponse struct {
	Header ResponseHeader
	PrevKv *KeyValue
}

// DeleteRangeRequest deletes the keys in [Key, RangeEnd).
type DeleteRangeRequest struct {
	Key, RangeEnd []byte
	PrevKv        bool
}

// DeleteRangeResponse is the response to a DeleteRangeRequest.
type DeleteRangeResponse struct {
	Header  ResponseHeader
	Deleted int64
	PrevKvs []*KeyValue
}

// CompareResult is the comparison operator of a Compare.
type CompareResult uint8

// The possible values of CompareResult.
const (
	CompareEqual CompareResult = iota
	CompareGreater
	CompareLess
	CompareNotEqual
)

// CompareTarget is the field of a key that a Compare tests.
type CompareTarget uint8

// The possible values of CompareTarget.
const (
	CompareVersion CompareTarget = iota
	CompareCreate
	CompareMod
	CompareValue
	CompareLease
)

// Compare is one condition of a transaction. It compares the key's Target field with Number, or with Value if the
// target is CompareValue.
type Compare struct {
	Result        CompareResult
	Target        CompareTarget
	Key, RangeEnd []byte
	Number        int64
	Value         []byte
}

// RequestOp is one operation of a transaction; exactly one field is set.
type RequestOp struct {
	Range       *RangeRequest
	Put         *PutRequest
	DeleteRange *DeleteRangeRequest
	Txn         *TxnRequest
}

// ResponseOp is the response to a RequestOp.
type ResponseOp struct {
	Range       *RangeResponse
	Put         *PutResponse
	DeleteRange *DeleteRangeResponse
	Txn         *TxnResponse
}

// TxnRequest runs the Success operations if all comparisons are true, and the Failure operations otherwise, in a single
// revision.
type TxnRequest struct {
	Compare []Compare
	Success []RequestOp
	Failure []RequestOp
}

// TxnResponse is the response to a TxnRequest.
type TxnResponse struct {
	Header    ResponseHeader
	Succeeded bool
	Responses []ResponseOp
}

// CompactionRequest discards the key versions that were superseded before Revision.
type CompactionRequest struct {
	Revision int64
	Physical bool // respond only after the compaction has finished
}

// CompactionResponse is the response to a CompactionRequest.
type CompactionResponse struct{ Header ResponseHeader }

// HashKVRequest requests a hash of the store at Revision; 0 means the latest revision.
type HashKVRequest struct{ Revision int64 }

// HashKVResponse is the response to a HashKVRequest.
type HashKVResponse struct {
	Header          ResponseHeader
	Hash            uint32
	CompactRevision int64
	HashRevision    int64
}

// HashRequest requests a hash of the member's whole database.
type HashRequest struct{}

// HashResponse is the response to a HashRequest.
type HashResponse struct {
	Header ResponseHeader
	Hash   uint32
}

// LeaseGrantRequest creates a lease that lasts TTL seconds. If ID is 0, etcd chooses one.
type LeaseGrantRequest struct{ TTL, ID int64 }

// LeaseGrantResponse is the response to a LeaseGrantRequest.
type LeaseGrantResponse struct {
	Header  ResponseHeader
	ID, TTL int64
}

// LeaseRevokeRequest revokes a lease and deletes its keys.
type LeaseRevokeRequest struct{ ID int64 }

// LeaseRevokeResponse is the response to a LeaseRevokeRequest.
type LeaseRevokeResponse struct{ Header ResponseHeader }

// LeaseKeepAliveRequest renews a lease.
type LeaseKeepAliveRequest struct{ ID int64 }

// LeaseKeepAliveResponse is the response to a LeaseKeepAliveRequest. TTL is 0 if the lease no longer exists.
type LeaseKeepAliveResponse struct {
	Header  ResponseHeader
	ID, TTL int64
}

// LeaseTimeToLiveRequest requests a lease's remaining TTL and, optionally, its keys.
type LeaseTimeToLiveRequest struct {
	ID   int64
	Keys bool
}

// LeaseTimeToLiveResponse is the response to a LeaseTimeToLiveRequest. TTL is -1 if the lease no longer exists.
type LeaseTimeToLiveResponse struct {
	Header              ResponseHeader
	ID, TTL, GrantedTTL int64
	Keys                [][]byte
}

// LeaseLeasesRequest lists all leases.
type LeaseLeasesRequest struct{}

// LeaseLeasesResponse is the response to a LeaseLeasesRequest.
type LeaseLeasesResponse struct {
	Header ResponseHeader
	IDs    []int64
}

// WatchRequest opens a watch on [Key, RangeEnd), starting at StartRevision; 0 means the next revision.
type WatchRequest struct {
	Key, RangeEnd  []byte
	StartRevision  int64
	ProgressNotify bool // send an empty response after every --watch-progress-notify-interval without events
	// ThrottleProgress limits those responses to one in 10 minutes. It is not part of etcd's API: kubeadm sets an interval of
	// 5s, and simulating that for every watch cache would dominate the cost of an idle cluster.
	ThrottleProgress bool
	NoPut            bool
	NoDelete         bool
	PrevKv           bool
	RequireLeader    bool // clientv3.WithRequireLeader: the member ends the watch after it has had no leader for a while
}

// WatchResponse is one message of a watch. A Canceled response is the last one.
type WatchResponse struct {
	Header          ResponseHeader
	Created         bool
	Canceled        bool
	CompactRevision int64 // if not 0, the requested revisions have been compacted up to this one
	CancelReason    string
	Events          []Event // shared by all watchers, so it must not be modified
	Err             error   // for a Canceled response, the error that clientv3's WatchResponse.Err returns
}

// IsProgressNotify reports whether the response only reports the revision that the watch has reached.
func (r *WatchResponse) IsProgressNotify() bool {
	return len(r.Events) == 0 && !r.Canceled && !r.Created && r.CompactRevision == 0 && r.Header.Revision != 0
}

// WatchProgressRequest requests a progress notification on all of the client's watches.
type WatchProgressRequest struct{}

// StatusRequest requests a member's status.
type StatusRequest struct{}

// StatusResponse is the response to a StatusRequest.
type StatusResponse struct {
	Header           ResponseHeader
	Version          string
	StorageVersion   string
	DBSize           int64
	DBSizeInUse      int64
	DBSizeQuota      int64
	Leader           uint64
	RaftIndex        uint64
	RaftTerm         uint64
	RaftAppliedIndex uint64
	Errors           []string
	IsLearner        bool
}

// Member is one member of the cluster.
type Member struct {
	ID         uint64
	Name       string // "" until the member has started
	PeerURLs   []string
	ClientURLs []string
	IsLearner  bool
}

// MemberListRequest lists the cluster's members.
type MemberListRequest struct{ Linearizable bool }

// MemberListResponse is the response to a MemberListRequest.
type MemberListResponse struct {
	Header  ResponseHeader
	Members []Member
}

// MemberAddRequest adds a member, which must then be started with --initial-cluster-state=existing.
type MemberAddRequest struct {
	PeerURLs  []string
	IsLearner bool
}

// MemberAddResponse is the response to a MemberAddRequest.
type MemberAddResponse struct {
	Header  ResponseHeader
	Member  Member
	Members []Member
}

// MemberRemoveRequest removes a member.
type MemberRemoveRequest struct{ ID uint64 }

// MemberUpdateRequest changes a member's peer URLs.
type MemberUpdateRequest struct {
	ID       uint64
	PeerURLs []string
}

// MemberPromoteRequest promotes a learner to a voting member.
type MemberPromoteRequest struct{ ID uint64 }

// MemberChangeResponse is the response to removing, updating or promoting a member.
type MemberChangeResponse struct {
	Header  ResponseHeader
	Members []Member
}

// MoveLeaderRequest transfers leadership to another member. It must be sent to the current leader.
type MoveLeaderRequest struct{ TargetID uint64 }

// MoveLeaderResponse is the response to a MoveLeaderRequest.
type MoveLeaderResponse struct{ Header ResponseHeader }

// AlarmType is the type of a cluster-wide alarm.
type AlarmType uint8

// The possible values of AlarmType.
const (
	AlarmNone AlarmType = iota
	AlarmNoSpace
	AlarmCorrupt
)

// String returns etcd's name for the alarm.
func (t AlarmType) String() string { return [...]string{"NONE", "NOSPACE", "CORRUPT"}[t] }

// AlarmAction is the operation that an AlarmRequest performs.
type AlarmAction uint8

// The possible values of AlarmAction.
const (
	AlarmGet AlarmAction = iota
	AlarmActivate
	AlarmDeactivate
)

// AlarmRequest lists, raises or disarms alarms. MemberID 0 means all members.
type AlarmRequest struct {
	Action   AlarmAction
	MemberID uint64
	Alarm    AlarmType
}

// AlarmMember is an alarm that a member has raised.
type AlarmMember struct {
	MemberID uint64
	Alarm    AlarmType
}

// AlarmResponse is the response to an AlarmRequest.
type AlarmResponse struct {
	Header ResponseHeader
	Alarms []AlarmMember
}

// DefragmentRequest releases the free pages in one member's database. The member is blocked while it runs.
type DefragmentRequest struct{}

// DefragmentResponse is the response to a DefragmentRequest.
type DefragmentResponse struct{ Header ResponseHeader }

// SnapshotRequest asks a member for a copy of its database.
type SnapshotRequest struct{}

// SnapshotResponse is the response to a SnapshotRequest. It holds what etcdctl snapshot save writes to a file.
type SnapshotResponse struct {
	Header  ResponseHeader
	Content *Database
	Version string
}

// DowngradeAction is the operation that a DowngradeRequest performs.
type DowngradeAction uint8

// The possible values of DowngradeAction.
const (
	DowngradeValidate DowngradeAction = iota
	DowngradeEnable
	DowngradeCancel
)

// DowngradeRequest validates, enables or cancels a downgrade of the cluster to a version such as 3.5.
type DowngradeRequest struct {
	Action  DowngradeAction
	Version string
}

// DowngradeResponse is the response to a DowngradeRequest. It reports the current cluster version.
type DowngradeResponse struct {
	Header  ResponseHeader
	Version string
}

// HealthRequest is an HTTP GET of /health, /livez, /readyz or /version. Path includes the query.
type HealthRequest struct{ Path string }

// HTTPPath implements hardware.HTTPGet.
func (r *HealthRequest) HTTPPath() string { return r.Path }

// HealthResponse is the response to a HealthRequest.
type HealthResponse struct {
	Code int
	Body string
}

// HTTPStatus implements hardware.HTTPResponse.
func (r *HealthResponse) HTTPStatus() (status int, body string) { return r.Code, r.Body }
