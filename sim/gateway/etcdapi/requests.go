package etcdapi

import (
	"cmp"
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"ksim/sim/raft"
)

// newRequest returns an empty request message for a unary method, or nil if ksim does not model the method.
func newRequest(method string) proto.Message {
	switch method {
	case "KV/Range":
		return &pb.RangeRequest{}
	case "KV/Put":
		return &pb.PutRequest{}
	case "KV/DeleteRange":
		return &pb.DeleteRangeRequest{}
	case "KV/Txn":
		return &pb.TxnRequest{}
	case "KV/Compact":
		return &pb.CompactionRequest{}
	case "Lease/LeaseGrant":
		return &pb.LeaseGrantRequest{}
	case "Lease/LeaseRevoke":
		return &pb.LeaseRevokeRequest{}
	case "Lease/LeaseTimeToLive":
		return &pb.LeaseTimeToLiveRequest{}
	case "Lease/LeaseLeases":
		return &pb.LeaseLeasesRequest{}
	case "Cluster/MemberList":
		return &pb.MemberListRequest{}
	case "Cluster/MemberAdd":
		return &pb.MemberAddRequest{}
	case "Cluster/MemberRemove":
		return &pb.MemberRemoveRequest{}
	case "Cluster/MemberUpdate":
		return &pb.MemberUpdateRequest{}
	case "Cluster/MemberPromote":
		return &pb.MemberPromoteRequest{}
	case "Maintenance/Alarm":
		return &pb.AlarmRequest{}
	case "Maintenance/Status":
		return &pb.StatusRequest{}
	case "Maintenance/Defragment":
		return &pb.DefragmentRequest{}
	case "Maintenance/Hash":
		return &pb.HashRequest{}
	case "Maintenance/HashKV":
		return &pb.HashKVRequest{}
	case "Maintenance/Snapshot":
		return &pb.SnapshotRequest{}
	case "Maintenance/MoveLeader":
		return &pb.MoveLeaderRequest{}
	case "Maintenance/Downgrade":
		return &pb.DowngradeRequest{}
	}
	return nil
}

// maxMessageDepth limits the nesting of requests. An etcd member's own limit on nested transactions is much lower.
const maxMessageDepth = 1000

// decodeRequest decodes a client's message. It returns a *raft.Error if the message is malformed or has an unknown enum
// value.
func decodeRequest(data []byte, into proto.Message) error {
	if err := (proto.UnmarshalOptions{RecursionLimit: maxMessageDepth}).Unmarshal(data, into); err != nil {
		// Use a fixed message: the protobuf library varies its error text between builds, which would make runs differ.
		return &raft.Error{Code: raft.CodeInternal, Text: "grpc: error unmarshalling request: proto: cannot parse invalid wire-format data"}
	}
	return checkEnums(into.ProtoReflect())
}

// checkEnums returns an error for the first enum field, at any depth, whose value has no name.
func checkEnums(message protoreflect.Message) error {
	fields := message.Descriptor().Fields()
	for i := range fields.Len() {
		field := fields.Get(i)
		if !message.Has(field) {
			continue
		}
		value := message.Get(field)
		if !field.IsList() {
			if err := checkEnumValue(field, value); err != nil {
				return err
			}
			continue
		}
		for j := range value.List().Len() {
			if err := checkEnumValue(field, value.List().Get(j)); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkEnumValue(field protoreflect.FieldDescriptor, value protoreflect.Value) error {
	switch {
	case field.Message() != nil:
		return checkEnums(value.Message())
	case field.Enum() == nil || field.Enum().Values().ByNumber(value.Enum()) != nil:
		return nil
	case field.Name() == "sort_order" || field.Name() == "sort_target":
		return &raft.Error{Code: raft.CodeInvalidArgument, Text: "etcdserver: invalid sort option"}
	}
	return &raft.Error{Code: raft.CodeInvalidArgument,
		Text: fmt.Sprintf("ksim knows no value %d of the enum %s", value.Enum(), field.Enum().FullName())}
}

// toMemberRequest converts a message from newRequest to the request that a simulated member accepts.
func toMemberRequest(message proto.Message) any {
	switch m := message.(type) {
	case *pb.RangeRequest:
		return rangeRequestFromProto(m)
	case *pb.PutRequest:
		return putRequestFromProto(m)
	case *pb.DeleteRangeRequest:
		return deleteRangeRequestFromProto(m)
	case *pb.TxnRequest:
		return txnRequestFromProto(m)
	case *pb.CompactionRequest:
		return &raft.CompactionRequest{Revision: m.Revision, Physical: m.Physical}
	case *pb.LeaseGrantRequest:
		return &raft.LeaseGrantRequest{TTL: m.TTL, ID: m.ID}
	case *pb.LeaseRevokeRequest:
		return &raft.LeaseRevokeRequest{ID: m.ID}
	case *pb.LeaseTimeToLiveRequest:
		return &raft.LeaseTimeToLiveRequest{ID: m.ID, Keys: m.Keys}
	case *pb.LeaseLeasesRequest:
		return &raft.LeaseLeasesRequest{}
	case *pb.MemberListRequest:
		return &raft.MemberListRequest{Linearizable: m.Linearizable}
	case *pb.MemberAddRequest:
		return &raft.MemberAddRequest{PeerURLs: m.PeerURLs, IsLearner: m.IsLearner}
	case *pb.MemberRemoveRequest:
		return &raft.MemberRemoveRequest{ID: m.ID}
	case *pb.MemberUpdateRequest:
		return &raft.MemberUpdateRequest{ID: m.ID, PeerURLs: m.PeerURLs}
	case *pb.MemberPromoteRequest:
		return &raft.MemberPromoteRequest{ID: m.ID}
	case *pb.AlarmRequest:
		return &raft.AlarmRequest{Action: raft.AlarmAction(m.Action), MemberID: m.MemberID, Alarm: raft.AlarmType(m.Alarm)}
	case *pb.StatusRequest:
		return &raft.StatusRequest{}
	case *pb.DefragmentRequest:
		return &raft.DefragmentRequest{}
	case *pb.HashRequest:
		return &raft.HashRequest{}
	case *pb.HashKVRequest:
		return &raft.HashKVRequest{Revision: m.Revision}
	case *pb.SnapshotRequest:
		return &raft.SnapshotRequest{}
	case *pb.MoveLeaderRequest:
		return &raft.MoveLeaderRequest{TargetID: m.TargetID}
	case *pb.DowngradeRequest:
		return &raft.DowngradeRequest{Action: raft.DowngradeAction(m.Action), Version: m.Version}
	}
	panic(fmt.Sprintf("etcdapi: no conversion for the request %T", message))
}

func rangeRequestFromProto(m *pb.RangeRequest) *raft.RangeRequest {
	return &raft.RangeRequest{
		Key:               m.Key,
		RangeEnd:          m.RangeEnd,
		Limit:             m.Limit,
		Revision:          m.Revision,
		SortOrder:         raft.SortOrder(m.SortOrder),
		SortTarget:        raft.SortTarget(m.SortTarget),
		Serializable:      m.Serializable,
		KeysOnly:          m.KeysOnly,
		CountOnly:         m.CountOnly,
		MinModRevision:    m.MinModRevision,
		MaxModRevision:    m.MaxModRevision,
		MinCreateRevision: m.MinCreateRevision,
		MaxCreateRevision: m.MaxCreateRevision,
	}
}

func putRequestFromProto(m *pb.PutRequest) *raft.PutRequest {
	return &raft.PutRequest{Key: m.Key, Value: m.Value, Lease: m.Lease, PrevKv: m.PrevKv, IgnoreValue: m.IgnoreValue,
		IgnoreLease: m.IgnoreLease}
}

func deleteRangeRequestFromProto(m *pb.DeleteRangeRequest) *raft.DeleteRangeRequest {
	return &raft.DeleteRangeRequest{Key: m.Key, RangeEnd: m.RangeEnd, PrevKv: m.PrevKv}
}

func txnRequestFromProto(m *pb.TxnRequest) *raft.TxnRequest {
	txn := &raft.TxnRequest{Success: mapSlice(m.Success, requestOpFromProto), Failure: mapSlice(m.Failure, requestOpFromProto)}
	for _, c := range m.Compare {
		txn.Compare = append(txn.Compare, raft.Compare{
			Result:   raft.CompareResult(c.Result),
			Target:   raft.CompareTarget(c.Target),
			Key:      c.Key,
			RangeEnd: c.RangeEnd,
			Number:   cmp.Or(c.GetVersion(), c.GetCreateRevision(), c.GetModRevision(), c.GetLease()), // at most one is set
			Value:    c.GetValue(),
		})
	}
	return txn
}

func requestOpFromProto(m *pb.RequestOp) (op raft.RequestOp) {
	switch r := m.Request.(type) {
	case *pb.RequestOp_RequestRange:
		op.Range = rangeRequestFromProto(r.RequestRange)
	case *pb.RequestOp_RequestPut:
		op.Put = putRequestFromProto(r.RequestPut)
	case *pb.RequestOp_RequestDeleteRange:
		op.DeleteRange = deleteRangeRequestFromProto(r.RequestDeleteRange)
	case *pb.RequestOp_RequestTxn:
		op.Txn = txnRequestFromProto(r.RequestTxn)
	}
	return op
}

// mapSlice applies convert to each item. It returns nil for an empty list.
func mapSlice[From, To any](items []From, convert func(From) To) (converted []To) {
	for _, item := range items {
		converted = append(converted, convert(item))
	}
	return converted
}
