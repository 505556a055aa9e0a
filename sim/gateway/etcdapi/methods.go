package etcdapi

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ksim/sim/api"
	"ksim/sim/raft"
)

// checkMethod returns an error if the method is newer than the member's etcd version.
func (c *grpcCall) checkMethod(method string) error {
	minor := 0
	switch method {
	case "Maintenance/HashKV", "Maintenance/MoveLeader", "Lease/LeaseLeases":
		minor = 3
	case "Cluster/MemberPromote":
		minor = 4
	case "Maintenance/Downgrade":
		minor = 5
	case "KV/RangeStream":
		minor = 7
	}
	if c.member.MinorVersionAtLeast(minor) {
		return nil
	}
	service, name, _ := strings.Cut(method, "/")
	return unimplementedError("unknown method %s for service etcdserverpb.%s", name, service)
}

// checkValuesDecodable rejects a request that could store a value that the simulated API servers cannot decode or would reject.
func checkValuesDecodable(codec *api.Codec, request any) error {
	switch r := request.(type) {
	case *raft.PutRequest:
		if r == nil || r.IgnoreValue {
			return nil
		}
		if err := codec.ValidateDirectWrite(string(r.Key), r.Value); err != nil {
			return err
		}
	case *raft.TxnRequest:
		if r == nil {
			return nil
		}
		for _, op := range slices.Concat(r.Success, r.Failure) {
			if err := cmp.Or(checkValuesDecodable(codec, op.Put), checkValuesDecodable(codec, op.Txn)); err != nil {
				return err
			}
		}
	}
	return nil
}

// describeMutation returns a short description of what a request modifies, or "" if it is read-only.
func describeMutation(request any) string {
	switch r := request.(type) {
	case *raft.PutRequest:
		return "put " + printableKey(r.Key)
	case *raft.DeleteRangeRequest:
		if len(r.RangeEnd) > 0 {
			return "del " + printableKey(r.Key) + " " + printableKey(r.RangeEnd)
		}
		return "del " + printableKey(r.Key)
	case *raft.TxnRequest:
		return describeFirstTxnWrite(r)
	case *raft.CompactionRequest:
		return fmt.Sprint("compaction ", r.Revision)
	case *raft.LeaseGrantRequest:
		return fmt.Sprint("lease grant ", r.TTL)
	case *raft.LeaseRevokeRequest:
		return fmt.Sprintf("lease revoke %016x", r.ID)
	case *raft.MemberAddRequest:
		return "member add " + printableKey([]byte(strings.Join(r.PeerURLs, ",")))
	case *raft.MemberRemoveRequest:
		return fmt.Sprintf("member remove %x", r.ID)
	case *raft.MemberUpdateRequest:
		return fmt.Sprintf("member update %x", r.ID)
	case *raft.MemberPromoteRequest:
		return fmt.Sprintf("member promote %x", r.ID)
	case *raft.MoveLeaderRequest:
		return fmt.Sprintf("move-leader %x", r.TargetID)
	case *raft.DefragmentRequest:
		return "defrag"
	case *raft.AlarmRequest:
		return [...]string{"", "alarm raise " + r.Alarm.String(), "alarm disarm"}[r.Action]
	}
	return ""
}

// describeFirstTxnWrite describes the first write in a transaction, or returns "" if there is none.
func describeFirstTxnWrite(r *raft.TxnRequest) string {
	for _, op := range slices.Concat(r.Success, r.Failure) {
		switch {
		case op.Put != nil:
			return "txn " + describeMutation(op.Put)
		case op.DeleteRange != nil:
			return "txn " + describeMutation(op.DeleteRange)
		case op.Txn != nil:
			if change := describeFirstTxnWrite(op.Txn); change != "" {
				return change
			}
		}
	}
	return ""
}

// printableKey returns up to the first 200 bytes of a key, with unprintable bytes escaped.
func printableKey(key []byte) string {
	const maxLen = 200
	quoted := strconv.Quote(string(key[:min(len(key), maxLen)]))
	return quoted[1 : len(quoted)-1]
}
