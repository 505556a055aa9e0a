package raft

import (
	"bytes"
	"cmp"
	"slices"

	"ksim/sim/raft/mvcc"
)

// Models how etcd executes transactions against the store (server/etcdserver/txn, v3.6).

// toGRPCError converts an mvcc error to the corresponding gRPC error.
func toGRPCError(err error) error {
	switch err {
	case mvcc.ErrCompacted:
		return ErrCompacted
	case mvcc.ErrFutureRev:
		return ErrFutureRev
	}
	return err
}

// kvReader is the read interface shared by the store and its transactions.
type kvReader interface {
	Get(key []byte) *KeyValue
	Range(key, end []byte, o mvcc.RangeOptions) ([]*KeyValue, int64, error)
}

// isSingleKeyGet reports whether a range request reads the latest version of a single key, which is the most common case.
func isSingleKeyGet(r *RangeRequest) bool {
	return len(r.RangeEnd) == 0 && r.Revision == 0 && !r.KeysOnly && !r.CountOnly && r.MinModRevision == 0 &&
		r.MaxModRevision == 0 && r.MinCreateRevision == 0 && r.MaxCreateRevision == 0
}

func getSingleKey(from kvReader, key []byte) *RangeResponse {
	kv := from.Get(key)
	if kv == nil {
		return &RangeResponse{}
	}
	one := &struct {
		response RangeResponse
		kvs      [1]*KeyValue
	}{kvs: [1]*KeyValue{kv}}
	one.response.Kvs, one.response.Count = one.kvs[:], 1
	return &one.response
}

func executeRange(from kvReader, r *RangeRequest) (*RangeResponse, error) {
	if isSingleKeyGet(r) {
		return getSingleKey(from, r.Key), nil
	}
	fetchAll := r.SortOrder != SortNone || r.MinModRevision != 0 || r.MaxModRevision != 0 || r.MinCreateRevision != 0 ||
		r.MaxCreateRevision != 0
	limit := int(r.Limit)
	if fetchAll {
		limit = 0
	}
	if limit > 0 {
		limit++ // fetch one extra key to determine whether there are more
	}
	kvs, count, err := from.Range(r.Key, r.RangeEnd, mvcc.RangeOptions{Revision: r.Revision, Limit: limit,
		CountOnly: r.CountOnly})
	if err != nil {
		return nil, toGRPCError(err)
	}
	if fetchAll {
		kvs = slices.DeleteFunc(kvs, func(kv *KeyValue) bool {
			return r.MaxModRevision != 0 && kv.ModRevision > r.MaxModRevision || kv.ModRevision < r.MinModRevision ||
				r.MaxCreateRevision != 0 && kv.CreateRevision > r.MaxCreateRevision ||
				kv.CreateRevision < r.MinCreateRevision
		})
	}
	sortRange(kvs, r)
	response := &RangeResponse{Kvs: kvs, Count: count}
	if r.Limit > 0 && len(kvs) > int(r.Limit) {
		response.Kvs, response.More = kvs[:r.Limit], true
	}
	if r.KeysOnly {
		for i, kv := range response.Kvs {
			response.Kvs[i] = kv.WithValue(nil)
		}
	}
	return response, nil
}

func sortRange(kvs []*KeyValue, r *RangeRequest) {
	if r.SortTarget == SortByKey && r.SortOrder != SortDescend {
		return // the store already returns keys in ascending order
	}
	slices.SortStableFunc(kvs, func(a, b *KeyValue) int {
		n := 0
		switch r.SortTarget {
		case SortByKey:
			n = bytes.Compare(a.Key, b.Key)
		case SortByVersion:
			n = cmp.Compare(a.Version, b.Version)
		case SortByCreateRevision:
			n = cmp.Compare(a.CreateRevision, b.CreateRevision)
		case SortByModRevision:
			n = cmp.Compare(a.ModRevision, b.ModRevision)
		case SortByValue:
			n = bytes.Compare(a.Value, b.Value)
		}
		if r.SortOrder == SortDescend {
			return -n
		}
		return n
	})
}

// checkPut returns an error if the put cannot be applied.
func (s *Server) checkPut(r *PutRequest) error {
	if (r.IgnoreValue || r.IgnoreLease) && s.store.Get(r.Key) == nil {
		return ErrKeyNotFound
	}
	if r.Lease != 0 && s.store.Lease(r.Lease) == nil {
		return ErrLeaseNotFound
	}
	return nil
}

// executePut writes a key and returns its previous value if the request asks for it.
func executePut(txn *mvcc.Txn, r *PutRequest) *KeyValue {
	value, lease := r.Value, r.Lease
	if r.IgnoreValue || r.IgnoreLease {
		if was := txn.Get(r.Key); was != nil {
			if r.IgnoreValue {
				value = was.Value
			}
			if r.IgnoreLease {
				lease = was.Lease
			}
		}
	}
	prev := txn.PutWithUnstoredBytes(r.Key, value, r.UnstoredValueBytes, lease)
	if r.PrevKv {
		return prev
	}
	return nil
}

func deleteRange(txn *mvcc.Txn, r *DeleteRangeRequest) *DeleteRangeResponse {
	deleted := txn.DeleteRange(r.Key, r.RangeEnd)
	response := &DeleteRangeResponse{Deleted: int64(len(deleted))}
	if r.PrevKv {
		response.PrevKvs = deleted
	}
	return response
}

// txn executes a transaction. It evaluates all comparisons, including nested ones, validates the chosen operations, and
// then runs them.
func (s *Server) txn(r *TxnRequest, needResponse bool) (*TxnResponse, error) {
	path := s.evaluateTxnCompares(s.txnCompareResults[:0], r)
	s.txnCompareResults = path
	if _, err := s.checkTxn(r, path); err != nil {
		return nil, err
	}
	if isTxnReadOnly(r) {
		response, _, err := s.runTxn(s.store, nil, r, path)
		if err != nil {
			return nil, err
		}
		response.Header = s.header()
		return response, nil
	}
	txn := s.store.Write()
	if !needResponse {
		writeTxn(txn, r, path)
		txn.End()
		return nil, nil
	}
	response, _, err := s.runTxn(txn, txn, r, path)
	txn.End()
	if err != nil { // As in etcd, this panics: a write transaction was validated and must not fail.
		panic(raftPanic{"unexpected error during txn with writes: " + err.Error()})
	}
	response.Header = s.header()
	return response, nil
}

func selectTxnBranch(r *TxnRequest, succeeded bool) []RequestOp {
	if succeeded {
		return r.Success
	}
	return r.Failure
}

// evaluateTxnCompares evaluates the comparisons of r and its nested transactions, and appends the results to path.
func (s *Server) evaluateTxnCompares(path []bool, r *TxnRequest) []bool {
	succeeded := true
	for i := range r.Compare {
		if !s.evaluateCompare(&r.Compare[i]) {
			succeeded = false
			break
		}
	}
	path = append(path, succeeded)
	ops := selectTxnBranch(r, succeeded)
	for i := range ops {
		if ops[i].Txn != nil {
			path = s.evaluateTxnCompares(path, ops[i].Txn)
		}
	}
	return path
}

func (s *Server) evaluateCompare(c *Compare) bool {
	if len(c.RangeEnd) == 0 {
		kv := s.store.Get(c.Key)
		if kv == nil {
			return c.Target != CompareValue && c.matches(&KeyValue{})
		}
		return c.matches(kv)
	}
	kvs, _, _ := s.store.Range(c.Key, c.RangeEnd, mvcc.RangeOptions{})
	if len(kvs) == 0 {
		return c.Target != CompareValue && c.matches(&KeyValue{})
	}
	for _, kv := range kvs {
		if !c.matches(kv) {
			return false
		}
	}
	return true
}

func (c *Compare) matches(kv *KeyValue) bool {
	n := 0
	switch c.Target {
	case CompareValue:
		n = bytes.Compare(kv.Value, c.Value)
	case CompareCreate:
		n = cmp.Compare(kv.CreateRevision, c.Number)
	case CompareMod:
		n = cmp.Compare(kv.ModRevision, c.Number)
	case CompareVersion:
		n = cmp.Compare(kv.Version, c.Number)
	case CompareLease:
		n = cmp.Compare(kv.Lease, c.Number)
	}
	switch c.Result {
	case CompareEqual:
		return n == 0
	case CompareNotEqual:
		return n != 0
	case CompareGreater:
		return n > 0
	default:
		return n < 0
	}
}

// checkTxn validates the operations in the branches selected by path, and returns the unused part of path.
func (s *Server) checkTxn(r *TxnRequest, path []bool) ([]bool, error) {
	ops := selectTxnBranch(r, path[0])
	path = path[1:]
	for i := range ops {
		var err error
		switch o := &ops[i]; {
		case o.Range != nil && o.Range.Revision > s.store.Revision():
			err = ErrFutureRev
		case o.Range != nil && o.Range.Revision != 0 && o.Range.Revision < s.store.CompactRevision():
			err = ErrCompacted
		case o.Put != nil:
			err = s.checkPut(o.Put)
		case o.Txn != nil:
			path, err = s.checkTxn(o.Txn, path)
		}
		if err != nil {
			return nil, err
		}
	}
	return path, nil
}

// singlePutResponse is the shared response of the most common transaction, which puts a single key.
var singlePutResponse = []ResponseOp{{Put: &PutResponse{}}}

// writeTxn is like runTxn but performs only the writes. It is used when no client is waiting for the response on this
// member.
func writeTxn(txn *mvcc.Txn, r *TxnRequest, path []bool) []bool {
	ops := selectTxnBranch(r, path[0])
	path = path[1:]
	for i := range ops {
		switch o := &ops[i]; {
		case o.Put != nil:
			executePut(txn, o.Put)
		case o.DeleteRange != nil:
			txn.DeleteRange(o.DeleteRange.Key, o.DeleteRange.RangeEnd)
		case o.Txn != nil:
			path = writeTxn(txn, o.Txn, path)
		}
	}
	return path
}

func (s *Server) runTxn(from kvReader, txn *mvcc.Txn, r *TxnRequest, path []bool) (*TxnResponse, []bool, error) {
	ops := selectTxnBranch(r, path[0])
	response := &TxnResponse{Succeeded: path[0]}
	path = path[1:]
	if len(ops) == 1 && ops[0].Put != nil && !ops[0].Put.PrevKv {
		executePut(txn, ops[0].Put)
		response.Responses = singlePutResponse
		return response, path, nil
	}
	response.Responses = make([]ResponseOp, len(ops))
	for i := range ops {
		var err error
		switch o, answer := &ops[i], &response.Responses[i]; {
		case o.Range != nil:
			answer.Range, err = executeRange(from, o.Range)
		case o.Put != nil:
			answer.Put = &PutResponse{PrevKv: executePut(txn, o.Put)}
		case o.DeleteRange != nil:
			answer.DeleteRange = deleteRange(txn, o.DeleteRange)
		case o.Txn != nil:
			answer.Txn, path, err = s.runTxn(from, txn, o.Txn, path)
		}
		if err != nil {
			return nil, nil, err
		}
	}
	return response, path, nil
}

// isTxnReadOnly reports whether no branch of a transaction writes.
func isTxnReadOnly(r *TxnRequest) bool {
	for _, ops := range [...][]RequestOp{r.Success, r.Failure} {
		for i := range ops {
			if o := &ops[i]; o.Put != nil || o.DeleteRange != nil || o.Txn != nil && !isTxnReadOnly(o.Txn) {
				return false
			}
		}
	}
	return true
}

// isTxnSerializable reports whether a transaction consists only of serializable reads, which a member can serve from its
// local state.
func isTxnSerializable(r *TxnRequest) bool {
	for _, ops := range [...][]RequestOp{r.Success, r.Failure} {
		for i := range ops {
			if o := &ops[i]; o.Range == nil || !o.Range.Serializable {
				return false
			}
		}
	}
	return true
}

// txnQuotaCost returns the most that a transaction can add to the database, which is the cost of its more expensive branch.
func txnQuotaCost(r *TxnRequest) int64 {
	return max(opsQuotaCost(r.Success), opsQuotaCost(r.Failure))
}

func opsQuotaCost(ops []RequestOp) (cost int64) {
	for i := range ops {
		switch o := &ops[i]; {
		case o.Put != nil:
			cost += putQuotaCost(o.Put)
		case o.Txn != nil:
			cost += txnQuotaCost(o.Txn)
		}
	}
	return cost
}
