package etcdapi

import (
	"fmt"

	"ksim/sim/raft"
)

// Most messages are the structs of sim/raft. Those below have another shape on the wire.
type (
	empty struct{}

	watchRequest struct {
		Create   *watchCreate
		Cancel   *watchCancel
		Progress *empty
	}
	watchCreate struct {
		raft.WatchRequest
		Filters  []filter
		ID       int64
		Fragment bool
	}
	watchCancel   struct{ ID int64 }
	watchResponse struct {
		raft.WatchResponse
		ID       int64
		Fragment bool
	}

	leaseStatus    struct{ ID int64 }
	leasesResponse struct {
		Header raft.ResponseHeader
		Leases []leaseStatus
	}
	statusResponse struct {
		raft.StatusResponse
		DowngradeInfo *empty
	}
	snapshotResponse struct {
		RemainingBytes uint64
		Blob           []byte
		Version        string
	}
)

// filter is the kind of event that a watch leaves out.
type filter uint8

const (
	noPut filter = iota
	noDelete
)

// layoutOf names the fields of a message in the order of their numbers, from 1. Name=N gives a field another number.
// The numbers are those of api/etcdserverpb/rpc.proto and api/mvccpb/kv.proto (v3.6).
func layoutOf(message any) string {
	switch message.(type) {
	case *empty, *raft.LeaseLeasesRequest, *raft.StatusRequest, *raft.DefragmentRequest, *raft.HashRequest,
		*raft.SnapshotRequest:
		return ""
	case *raft.ResponseHeader:
		return "ClusterID MemberID Revision RaftTerm"
	case *raft.RangeRequest:
		return "Key RangeEnd Limit Revision SortOrder SortTarget Serializable KeysOnly CountOnly MinModRevision " +
			"MaxModRevision MinCreateRevision MaxCreateRevision"
	case *raft.RangeResponse:
		return "Header Kvs More Count"
	case *raft.PutRequest:
		return "Key Value Lease PrevKv IgnoreValue IgnoreLease"
	case *raft.PutResponse:
		return "Header PrevKv"
	case *raft.DeleteRangeRequest:
		return "Key RangeEnd PrevKv"
	case *raft.DeleteRangeResponse:
		return "Header Deleted PrevKvs"
	case *raft.TxnRequest:
		return "Compare Success Failure"
	case *raft.TxnResponse:
		return "Header Succeeded Responses"
	case *raft.Compare:
		return "Result Target Key Number Number Number Value Number RangeEnd=64"
	case *raft.RequestOp, *raft.ResponseOp:
		return "Range Put DeleteRange Txn"
	case *raft.CompactionRequest:
		return "Revision Physical"
	case *raft.CompactionResponse, *raft.LeaseRevokeResponse:
		return "Header"
	case *watchRequest:
		return "Create Cancel Progress"
	case *watchCreate:
		return "Key RangeEnd StartRevision ProgressNotify Filters PrevKv ID Fragment"
	case *watchResponse:
		return "Header ID Created Canceled CompactRevision CancelReason Fragment Events=11"
	case *raft.Event:
		return "Type Kv PrevKv"
	case *watchCancel, *leaseStatus, *raft.LeaseRevokeRequest, *raft.LeaseKeepAliveRequest, *raft.MemberRemoveRequest,
		*raft.MemberPromoteRequest:
		return "ID"
	case *raft.LeaseGrantRequest:
		return "TTL ID"
	case *raft.LeaseGrantResponse, *raft.LeaseKeepAliveResponse:
		return "Header ID TTL"
	case *raft.LeaseTimeToLiveRequest:
		return "ID Keys"
	case *raft.LeaseTimeToLiveResponse:
		return "Header ID TTL GrantedTTL Keys"
	case *leasesResponse:
		return "Header Leases"
	}
	return clusterLayoutOf(message)
}

// clusterLayoutOf is layoutOf for the Cluster and Maintenance services.
func clusterLayoutOf(message any) string {
	switch message.(type) {
	case *raft.Member:
		return "ID Name PeerURLs ClientURLs IsLearner"
	case *raft.MemberListRequest:
		return "Linearizable"
	case *raft.MemberAddRequest:
		return "PeerURLs IsLearner"
	case *raft.MemberAddResponse:
		return "Header Member Members"
	case *raft.MemberUpdateRequest:
		return "ID PeerURLs"
	case *raft.MemberListResponse, *raft.MemberChangeResponse:
		return "Header Members"
	case *raft.AlarmRequest:
		return "Action MemberID Alarm"
	case *raft.AlarmResponse:
		return "Header Alarms"
	case *raft.AlarmMember:
		return "MemberID Alarm"
	case *statusResponse:
		return "Header Version DBSize Leader RaftIndex RaftTerm RaftAppliedIndex Errors DBSizeInUse IsLearner " +
			"StorageVersion DBSizeQuota DowngradeInfo"
	case *raft.HashResponse:
		return "Header Hash"
	case *raft.HashKVRequest:
		return "Revision"
	case *raft.HashKVResponse:
		return "Header Hash CompactRevision HashRevision"
	case *snapshotResponse:
		return "RemainingBytes=2 Blob Version"
	case *raft.MoveLeaderRequest:
		return "TargetID"
	case *raft.MoveLeaderResponse, *raft.DefragmentResponse:
		return "" // etcd sends no header with these
	case *raft.DowngradeRequest:
		return "Action Version"
	case *raft.DowngradeResponse:
		return "Header Version"
	}
	panic(fmt.Sprintf("%T has no layout", message))
}

// checkEnum refuses a number n that an enum has no name for.
func checkEnum(enum any, n uint64) error {
	last, text := n, fmt.Sprintf("ksim knows no value %d of this enum (%T)", int64(n), enum)
	switch enum.(type) {
	case raft.SortOrder:
		last, text = uint64(raft.SortDescend), "etcdserver: invalid sort option"
	case raft.SortTarget:
		last, text = uint64(raft.SortByValue), "etcdserver: invalid sort option"
	case raft.CompareResult:
		last = uint64(raft.CompareNotEqual)
	case raft.CompareTarget:
		last = uint64(raft.CompareLease)
	case raft.AlarmAction:
		last = uint64(raft.AlarmDeactivate)
	case raft.AlarmType:
		last = uint64(raft.AlarmCorrupt)
	case raft.DowngradeAction:
		last = uint64(raft.DowngradeCancel)
	case filter:
		last = uint64(noDelete)
	}
	if n > last {
		return &raft.Error{Code: raft.InvalidArgument, Text: text}
	}
	return nil
}
