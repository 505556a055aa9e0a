package raft

import (
	"bytes"
	"encoding/binary"

	"ksim/sim"
)

// Raft proposals use a hand-written encoding. Decoded values alias the entry's bytes, so members that share an entry
// also share its values.

// proposalKind identifies the type of request in a raft entry.
type proposalKind byte

const (
	proposePut proposalKind = iota + 1
	proposeDeleteRange
	proposeTxn
	proposeCompact
	proposeLeaseGrant
	proposeLeaseRevoke
	proposeAlarm
	proposeMemberAttributes // a member's name and client URLs
	proposeClusterVersion
)

// memberAttributes is the proposal with which a member publishes its name and client URLs.
type memberAttributes struct {
	MemberID   uint64
	Name       string
	ClientURLs []string
}

// setClusterVersionProposal is the proposal with which the leader publishes the cluster version.
type setClusterVersionProposal struct{ Version string }

type encoder struct {
	buf              []byte
	lastKey          []byte // the most recently written key
	repeatedKeyBytes int    // bytes omitted because a key repeated the previous one
}

func (e *encoder) uint(n uint64)  { e.buf = binary.AppendUvarint(e.buf, n) }
func (e *encoder) int(n int64)    { e.buf = binary.AppendVarint(e.buf, n) }
func (e *encoder) byte(n byte)    { e.buf = append(e.buf, n) }
func (e *encoder) bytes(b []byte) { e.buf = append(binary.AppendUvarint(e.buf, uint64(len(b))), b...) }

// key writes a key, or an empty marker if it repeats the previous key; real keys are never empty. Kubernetes
// transactions compare, put and read the same key, and the entry stays in memory as long as the value does.
func (e *encoder) key(k []byte) {
	if len(k) > 0 && bytes.Equal(k, e.lastKey) {
		e.byte(0)
		e.repeatedKeyBytes += len(k)
		return
	}
	e.bytes(k)
	e.lastKey = k
}

func (e *encoder) bool(v bool) {
	if v {
		e.byte(1)
	} else {
		e.byte(0)
	}
}

// encodeProposal appends an entry's kind, request ID and request to b. It also returns the size that counts toward
// etcd's request size limit.
func encodeProposal(b []byte, id uint64, request any) (data []byte, size int) {
	e := encoder{buf: b}
	switch r := request.(type) {
	case *PutRequest:
		e.writeProposalHeader(proposePut, id)
		e.put(r)
	case *DeleteRangeRequest:
		e.writeProposalHeader(proposeDeleteRange, id)
		e.deleteRange(r)
	case *TxnRequest:
		e.writeProposalHeader(proposeTxn, id)
		e.txn(r)
	case *CompactionRequest:
		e.writeProposalHeader(proposeCompact, id)
		e.int(r.Revision)
	case *LeaseGrantRequest:
		e.writeProposalHeader(proposeLeaseGrant, id)
		e.int(r.ID)
		e.int(r.TTL)
	case *LeaseRevokeRequest:
		e.writeProposalHeader(proposeLeaseRevoke, id)
		e.int(r.ID)
	case *AlarmRequest:
		e.writeProposalHeader(proposeAlarm, id)
		e.byte(byte(r.Action))
		e.uint(r.MemberID)
		e.byte(byte(r.Alarm))
	case *memberAttributes:
		e.writeProposalHeader(proposeMemberAttributes, id)
		e.uint(r.MemberID)
		e.bytes([]byte(r.Name))
		e.uint(uint64(len(r.ClientURLs)))
		for _, u := range r.ClientURLs {
			e.bytes([]byte(u))
		}
	case *setClusterVersionProposal:
		e.writeProposalHeader(proposeClusterVersion, id)
		e.bytes([]byte(r.Version))
	}
	return e.buf, len(e.buf) + e.repeatedKeyBytes
}

func (e *encoder) writeProposalHeader(kind proposalKind, id uint64) {
	e.byte(byte(kind))
	e.uint(id)
}

func (e *encoder) put(r *PutRequest) {
	e.key(r.Key)
	e.bytes(r.Value)
	e.int(r.Lease)
	e.bool(r.PrevKv)
	e.bool(r.IgnoreValue)
	e.bool(r.IgnoreLease)
	e.int(r.UnstoredValueBytes)
}

func (e *encoder) deleteRange(r *DeleteRangeRequest) {
	e.key(r.Key)
	e.bytes(r.RangeEnd)
	e.bool(r.PrevKv)
}

func (e *encoder) rangeRequest(r *RangeRequest) {
	e.key(r.Key)
	e.bytes(r.RangeEnd)
	for _, n := range [...]int64{r.Limit, r.Revision, r.MinModRevision, r.MaxModRevision, r.MinCreateRevision,
		r.MaxCreateRevision} {
		e.int(n)
	}
	e.byte(byte(r.SortOrder))
	e.byte(byte(r.SortTarget))
	e.bool(r.KeysOnly)
	e.bool(r.CountOnly)
}

func (e *encoder) txn(r *TxnRequest) {
	e.uint(uint64(len(r.Compare)))
	for i := range r.Compare {
		c := &r.Compare[i]
		e.byte(byte(c.Result))
		e.byte(byte(c.Target))
		e.key(c.Key)
		e.bytes(c.RangeEnd)
		e.int(c.Number)
		e.bytes(c.Value)
	}
	e.ops(r.Success)
	e.ops(r.Failure)
}

func (e *encoder) ops(ops []RequestOp) {
	e.uint(uint64(len(ops)))
	for i := range ops {
		switch o := &ops[i]; {
		case o.Range != nil && isSingleKeyGet(o.Range): // the read that Kubernetes makes when its comparison fails
			e.byte(5)
			e.key(o.Range.Key)
		case o.Range != nil:
			e.byte(1)
			e.rangeRequest(o.Range)
		case o.Put != nil:
			e.byte(2)
			e.put(o.Put)
		case o.DeleteRange != nil:
			e.byte(3)
			e.deleteRange(o.DeleteRange)
		case o.Txn != nil:
			e.byte(4)
			e.txn(o.Txn)
		default:
			e.byte(0)
		}
	}
}

type decoder struct {
	buf     []byte
	lastKey []byte // the most recently read key
}

func (d *decoder) uint() uint64 {
	n, size := binary.Uvarint(d.buf)
	d.buf = d.buf[size:]
	return n
}

func (d *decoder) int() int64 {
	n, size := binary.Varint(d.buf)
	d.buf = d.buf[size:]
	return n
}

func (d *decoder) byte() byte {
	n := d.buf[0]
	d.buf = d.buf[1:]
	return n
}

func (d *decoder) bool() bool { return d.byte() != 0 }

// bytes returns a slice of the immutable entry. Its capacity is limited so that an append cannot overwrite the entry.
func (d *decoder) bytes() []byte {
	n := d.uint()
	b := d.buf[:n:n]
	d.buf = d.buf[n:]
	return b
}

func (d *decoder) key() []byte {
	if b := d.bytes(); len(b) > 0 {
		d.lastKey = b
	}
	return d.lastKey
}

// decodeProposal is the inverse of encodeProposal.
func decodeProposal(data []byte, memory *singleCompareTxn) (id uint64, request any) {
	d := decoder{buf: data}
	kind := proposalKind(d.byte())
	id = d.uint()
	switch kind {
	case proposePut:
		put := d.put()
		request = &put
	case proposeDeleteRange:
		request = d.deleteRange()
	case proposeTxn:
		request = d.txn(memory)
	case proposeCompact:
		request = &CompactionRequest{Revision: d.int()}
	case proposeLeaseGrant:
		request = &LeaseGrantRequest{ID: d.int(), TTL: d.int()}
	case proposeLeaseRevoke:
		request = &LeaseRevokeRequest{ID: d.int()}
	case proposeAlarm:
		request = &AlarmRequest{Action: AlarmAction(d.byte()), MemberID: d.uint(), Alarm: AlarmType(d.byte())}
	case proposeMemberAttributes:
		a := &memberAttributes{MemberID: d.uint(), Name: string(d.bytes())}
		for n := d.uint(); n > 0; n-- {
			a.ClientURLs = append(a.ClientURLs, string(d.bytes()))
		}
		request = a
	case proposeClusterVersion:
		request = &setClusterVersionProposal{string(d.bytes())}
	}
	return id, request
}

// singleCompareTxn provides storage, in a single allocation, for the common form of transaction: one comparison and one
// operation per branch.
type singleCompareTxn struct {
	txn              TxnRequest
	compare          [1]Compare
	success, failure [1]RequestOp
	put              PutRequest
	get              RangeRequest
}

func (d *decoder) put() PutRequest {
	return PutRequest{Key: d.key(), Value: d.bytes(), Lease: d.int(), PrevKv: d.bool(), IgnoreValue: d.bool(),
		IgnoreLease: d.bool(), UnstoredValueBytes: d.int()}
}

func (d *decoder) deleteRange() *DeleteRangeRequest {
	return &DeleteRangeRequest{Key: d.key(), RangeEnd: d.bytes(), PrevKv: d.bool()}
}

func (d *decoder) rangeRequest() RangeRequest {
	return RangeRequest{Key: d.key(), RangeEnd: d.bytes(), Limit: d.int(), Revision: d.int(), MinModRevision: d.int(),
		MaxModRevision: d.int(), MinCreateRevision: d.int(), MaxCreateRevision: d.int(), SortOrder: SortOrder(d.byte()),
		SortTarget: SortTarget(d.byte()), KeysOnly: d.bool(), CountOnly: d.bool()}
}

func (d *decoder) txn(x *singleCompareTxn) *TxnRequest {
	r := &x.txn
	if n := d.uint(); n > 0 {
		r.Compare = x.compare[:]
		if n > 1 {
			r.Compare = make([]Compare, n)
		}
		for i := range r.Compare {
			r.Compare[i] = Compare{CompareResult(d.byte()), CompareTarget(d.byte()), d.key(), d.bytes(), d.int(), d.bytes()}
		}
	}
	r.Success = d.ops(&x.success, x)
	r.Failure = d.ops(&x.failure, x)
	return r
}

func (d *decoder) ops(one *[1]RequestOp, memory *singleCompareTxn) []RequestOp {
	n := d.uint()
	if n == 0 {
		return nil
	}
	ops := one[:]
	if n > 1 {
		ops = make([]RequestOp, n)
	}
	for i := range ops {
		switch d.byte() {
		case 1:
			get := d.rangeRequest()
			ops[i].Range = &get
		case 5:
			get := &memory.get
			if len(get.Key) > 0 { // real keys are never empty, so a non-empty key means that the preallocated request is in use
				get = new(RangeRequest)
			}
			get.Key = d.key()
			ops[i].Range = get
		case 2:
			put := &memory.put
			if len(put.Key) > 0 {
				put = new(PutRequest)
			}
			*put = d.put()
			ops[i].Put = put
		case 3:
			ops[i].DeleteRange = d.deleteRange()
		case 4:
			ops[i].Txn = d.txn(&singleCompareTxn{})
		}
	}
	return ops
}

// entryCache decodes each raft entry once for all members, which share the entry's bytes. It holds no member state:
// results depend only on the bytes.
type entryCache struct{ recent [entryCacheSize]decodedEntry }

// decodedEntry is a cached decoding. It retains data, so that no other entry can reuse the same address.
type decodedEntry struct {
	data       []byte
	id         uint64
	request    any
	txnStorage singleCompareTxn
}

// entryCacheSize is the number of decoded entries kept. A heuristic: members apply an entry within milliseconds of each
// other.
const entryCacheSize = 1 << 7

type entryCacheKey struct{}

func entryCacheOf(k *sim.Kernel) *entryCache {
	return k.Singleton(entryCacheKey{}, func() any { return new(entryCache) }).(*entryCache)
}

// decode returns the request in a non-empty entry. The request is shared, so it must not be modified or retained after
// it has been applied.
func (c *entryCache) decode(index uint64, data []byte) (id uint64, request any) {
	e := &c.recent[index%entryCacheSize]
	if len(e.data) != len(data) || &e.data[0] != &data[0] {
		e.txnStorage = singleCompareTxn{}
		e.id, e.request = decodeProposal(data, &e.txnStorage)
		e.data = data
	}
	return e.id, e.request
}
