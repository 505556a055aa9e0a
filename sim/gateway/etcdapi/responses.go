package etcdapi

import (
	"fmt"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"ksim/sim/raft"
)

// respond sends a simulated member's response to the client.
func (c *grpcCall) respond(response any) {
	if snapshot, ok := response.(*raft.SnapshotResponse); ok {
		c.sendSnapshot(snapshot)
		return
	}
	c.send(c.responseToProto(response))
}

// responseToProto converts a simulated member's response to the protobuf message that etcd sends.
func (c *grpcCall) responseToProto(response any) proto.Message {
	switch m := response.(type) {
	case *raft.RangeResponse:
		return rangeResponse(m, m.Header)
	case *raft.PutResponse:
		return putResponse(m, m.Header)
	case *raft.DeleteRangeResponse:
		return deleteRangeResponse(m, m.Header)
	case *raft.TxnResponse:
		revision := m.Header.Revision
		if containsWrite(m) {
			revision--
		}
		return txnResponse(m, &revision, m.Header.Revision)
	case *raft.CompactionResponse:
		return &pb.CompactionResponse{Header: responseHeader(m.Header)}
	case *raft.LeaseGrantResponse:
		return &pb.LeaseGrantResponse{Header: responseHeader(m.Header), ID: m.ID, TTL: m.TTL}
	case *raft.LeaseRevokeResponse:
		return &pb.LeaseRevokeResponse{Header: responseHeader(m.Header)}
	case *raft.LeaseKeepAliveResponse:
		return &pb.LeaseKeepAliveResponse{Header: responseHeader(m.Header), ID: m.ID, TTL: m.TTL}
	case *raft.LeaseTimeToLiveResponse:
		return &pb.LeaseTimeToLiveResponse{Header: responseHeader(m.Header), ID: m.ID, TTL: m.TTL,
			GrantedTTL: m.GrantedTTL, Keys: m.Keys}
	case *raft.LeaseLeasesResponse:
		leases := mapSlice(m.IDs, func(id int64) *pb.LeaseStatus { return &pb.LeaseStatus{ID: id} })
		return &pb.LeaseLeasesResponse{Header: responseHeader(m.Header), Leases: leases}
	case *raft.MemberListResponse:
		return &pb.MemberListResponse{Header: responseHeaderWithoutRevision(m.Header), Members: mapSlice(m.Members, c.memberToProto)}
	case *raft.MemberAddResponse:
		return &pb.MemberAddResponse{Header: responseHeaderWithoutRevision(m.Header), Member: c.memberToProto(m.Member),
			Members: mapSlice(m.Members, c.memberToProto)}
	case *raft.MemberChangeResponse: // the responses to remove, update and promote have the same fields
		return &pb.MemberUpdateResponse{Header: responseHeaderWithoutRevision(m.Header), Members: mapSlice(m.Members, c.memberToProto)}
	case *raft.AlarmResponse:
		alarms := mapSlice(m.Alarms, func(a raft.AlarmMember) *pb.AlarmMember {
			return &pb.AlarmMember{MemberID: a.MemberID, Alarm: pb.AlarmType(a.Alarm)}
		})
		return &pb.AlarmResponse{Header: responseHeader(m.Header), Alarms: alarms}
	case *raft.StatusResponse:
		return c.statusResponse(m)
	case *raft.HashResponse:
		return &pb.HashResponse{Header: responseHeader(m.Header), Hash: m.Hash}
	case *raft.HashKVResponse:
		hash := &pb.HashKVResponse{Header: responseHeader(m.Header), Hash: m.Hash, CompactRevision: m.CompactRevision}
		if c.member.MinorVersionAtLeast(6) {
			hash.HashRevision = m.HashRevision
		}
		return hash
	case *raft.MoveLeaderResponse: // etcd sends no header
		return &pb.MoveLeaderResponse{}
	case *raft.DefragmentResponse: // etcd sends no header
		return &pb.DefragmentResponse{}
	case *raft.DowngradeResponse:
		return &pb.DowngradeResponse{Header: responseHeader(m.Header), Version: m.Version}
	}
	panic(fmt.Sprintf("etcdapi: no conversion for the response %T", response))
}

func responseHeader(h raft.ResponseHeader) *pb.ResponseHeader {
	return &pb.ResponseHeader{ClusterId: h.ClusterID, MemberId: h.MemberID, Revision: h.Revision, RaftTerm: h.RaftTerm}
}

// responseHeaderWithoutRevision returns the header of a response of the Cluster service, which does not know the store's revision.
func responseHeaderWithoutRevision(h raft.ResponseHeader) *pb.ResponseHeader {
	h.Revision = 0
	return responseHeader(h)
}

func keyValueToProto(kv *raft.KeyValue) *mvccpb.KeyValue {
	if kv == nil {
		return nil
	}
	return &mvccpb.KeyValue{Key: kv.Key, CreateRevision: kv.CreateRevision, ModRevision: kv.ModRevision,
		Version: kv.Version, Value: kv.Value, Lease: kv.Lease}
}

func rangeResponse(m *raft.RangeResponse, h raft.ResponseHeader) *pb.RangeResponse {
	return &pb.RangeResponse{Header: responseHeader(h), Kvs: mapSlice(m.Kvs, keyValueToProto), More: m.More, Count: m.Count}
}

func putResponse(m *raft.PutResponse, h raft.ResponseHeader) *pb.PutResponse {
	return &pb.PutResponse{Header: responseHeader(h), PrevKv: keyValueToProto(m.PrevKv)}
}

func deleteRangeResponse(m *raft.DeleteRangeResponse, h raft.ResponseHeader) *pb.DeleteRangeResponse {
	return &pb.DeleteRangeResponse{Header: responseHeader(h), Deleted: m.Deleted, PrevKvs: mapSlice(m.PrevKvs, keyValueToProto)}
}

// containsWrite reports whether a transaction, or one nested in it, changed a key.
func containsWrite(txn *raft.TxnResponse) bool {
	return slices.ContainsFunc(txn.Responses, func(op raft.ResponseOp) bool {
		return op.Put != nil || op.DeleteRange != nil && op.DeleteRange.Deleted > 0 || op.Txn != nil && containsWrite(op.Txn)
	})
}

// txnResponse converts the response to a transaction and gives each operation its header, which the simulated member omits to save time.
// The header holds only *revision, which starts as the revision before the transaction and is set to final at the first write.
func txnResponse(txn *raft.TxnResponse, revision *int64, final int64) *pb.TxnResponse {
	message := &pb.TxnResponse{Header: responseHeader(txn.Header), Succeeded: txn.Succeeded}
	for _, op := range txn.Responses {
		if op.Put != nil || op.DeleteRange != nil && op.DeleteRange.Deleted > 0 {
			*revision = final
		}
		header := raft.ResponseHeader{Revision: *revision}
		converted := &pb.ResponseOp{}
		switch {
		case op.Range != nil:
			converted.Response = &pb.ResponseOp_ResponseRange{ResponseRange: rangeResponse(op.Range, header)}
		case op.Put != nil:
			converted.Response = &pb.ResponseOp_ResponsePut{ResponsePut: putResponse(op.Put, header)}
		case op.DeleteRange != nil:
			converted.Response = &pb.ResponseOp_ResponseDeleteRange{
				ResponseDeleteRange: deleteRangeResponse(op.DeleteRange, header)}
		case op.Txn != nil:
			converted.Response = &pb.ResponseOp_ResponseTxn{ResponseTxn: txnResponse(op.Txn, revision, final)}
		}
		message.Responses = append(message.Responses, converted)
	}
	return message
}

// memberToProto converts a member, replacing its client URLs with those that a real client can reach.
func (c *grpcCall) memberToProto(m raft.Member) *pb.Member {
	return &pb.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: mapSlice(m.ClientURLs, c.ToExternalURL),
		IsLearner: m.IsLearner}
}

// statusResponse converts a member's status. It omits the fields that are newer than the member's etcd release.
func (c *grpcCall) statusResponse(m *raft.StatusResponse) *pb.StatusResponse {
	status := &pb.StatusResponse{Header: responseHeader(m.Header), Version: m.Version, DbSize: m.DBSize,
		Leader: m.Leader, RaftIndex: m.RaftIndex, RaftTerm: m.RaftTerm, IsLearner: m.IsLearner}
	if c.member.MinorVersionAtLeast(4) {
		status.RaftAppliedIndex = m.RaftAppliedIndex
		status.Errors = m.Errors
		status.DbSizeInUse = m.DBSizeInUse
	}
	if c.member.MinorVersionAtLeast(6) {
		status.StorageVersion = m.StorageVersion
		status.DbSizeQuota = m.DBSizeQuota
		status.DowngradeInfo = &pb.DowngradeInfo{}
	}
	return status
}

// watchResponseToProto converts a simulated member's watch response for the watch with the given ID.
func watchResponseToProto(id int64, m *raft.WatchResponse) *pb.WatchResponse {
	events := mapSlice(m.Events, func(e raft.Event) *mvccpb.Event {
		return &mvccpb.Event{Type: mvccpb.Event_EventType(e.Type), Kv: keyValueToProto(e.Kv), PrevKv: keyValueToProto(e.PrevKv)}
	})
	return &pb.WatchResponse{Header: responseHeader(m.Header), WatchId: id, Created: m.Created, Canceled: m.Canceled,
		CompactRevision: m.CompactRevision, CancelReason: m.CancelReason, Events: events}
}
