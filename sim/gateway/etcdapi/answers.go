package etcdapi

import (
	"slices"

	"ksim/sim/raft"
)

// answer sends a member's response in the shape that it has on the wire. Responses are shared, so it changes copies.
func (r *rpc) answer(response any) {
	switch m := response.(type) {
	case *raft.SnapshotResponse:
		r.sendSnapshot(m)
		return
	case *raft.TxnResponse:
		revision := m.Header.Revision
		if hasWritten(m) {
			revision--
		}
		response = withRevisions(m, &revision, m.Header.Revision)
	case *raft.LeaseLeasesResponse:
		leases := &leasesResponse{Header: m.Header}
		for _, id := range m.IDs {
			leases.Leases = append(leases.Leases, leaseStatus{id})
		}
		response = leases
	case *raft.MemberListResponse:
		response = r.members(m.Header, m.Members)
	case *raft.MemberChangeResponse:
		response = r.members(m.Header, m.Members)
	case *raft.MemberAddResponse:
		list := r.members(m.Header, m.Members)
		response = &raft.MemberAddResponse{Header: list.Header, Member: m.Member, Members: list.Members}
	case *raft.StatusResponse:
		response = r.status(m)
	case *raft.HashKVResponse:
		if !r.member.Since(6) {
			response = &raft.HashKVResponse{Header: m.Header, Hash: m.Hash, CompactRevision: m.CompactRevision}
		}
	}
	r.send(response)
}

func hasWritten(txn *raft.TxnResponse) bool {
	return slices.ContainsFunc(txn.Responses, func(op raft.ResponseOp) bool {
		return op.Put != nil || op.DeleteRange != nil && op.DeleteRange.Deleted > 0 || op.Txn != nil && hasWritten(op.Txn)
	})
}

// withRevisions gives each operation of a transaction its header, which the member leaves out to save time. The header
// has only a revision: the old one before the transaction's first write, and the final one from then on.
func withRevisions(txn *raft.TxnResponse, revision *int64, final int64) *raft.TxnResponse {
	filled := &raft.TxnResponse{Header: txn.Header, Succeeded: txn.Succeeded}
	for _, op := range txn.Responses {
		if op.Put != nil || op.DeleteRange != nil && op.DeleteRange.Deleted > 0 {
			*revision = final
		}
		switch header := (raft.ResponseHeader{Revision: *revision}); {
		case op.Range != nil:
			op.Range = new(*op.Range)
			op.Range.Header = header
		case op.Put != nil:
			op.Put = &raft.PutResponse{Header: header, PrevKv: op.Put.PrevKv}
		case op.DeleteRange != nil:
			op.DeleteRange = new(*op.DeleteRange)
			op.DeleteRange.Header = header
		case op.Txn != nil:
			op.Txn = withRevisions(op.Txn, revision, final)
		}
		filled.Responses = append(filled.Responses, op)
	}
	return filled
}

// members lists members with the client URLs that a real client can reach.
func (r *rpc) members(header raft.ResponseHeader, members []raft.Member) *raft.MemberListResponse {
	header.Revision = 0 // the Cluster service does not know the store
	list := &raft.MemberListResponse{Header: header}
	for _, m := range members {
		m.ClientURLs = slices.Clone(m.ClientURLs)
		for i, url := range m.ClientURLs {
			m.ClientURLs[i] = r.RealURL(url)
		}
		list.Members = append(list.Members, m)
	}
	return list
}

// status leaves out the fields that came with a later release than the member's.
func (r *rpc) status(from *raft.StatusResponse) *statusResponse {
	s := &statusResponse{StatusResponse: *from, DowngradeInfo: &empty{}}
	if !r.member.Since(6) {
		s.StorageVersion = ""
		s.DBSizeQuota = 0
		s.DowngradeInfo = nil
	}
	if !r.member.Since(4) {
		s.RaftAppliedIndex = 0
		s.Errors = nil
		s.DBSizeInUse = 0
	}
	return s
}
