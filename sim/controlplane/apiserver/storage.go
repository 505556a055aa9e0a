package apiserver

import (
	"bytes"
	"cmp"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"ksim/sim"
	"ksim/sim/api"
	"ksim/sim/raft"
)

// Models the API server's storage layer (apiserver pkg/storage/etcd3/store.go, v0.36): each object is stored under its
// own key, with optimistic concurrency based on the key's modification revision. Leaves out: encryption at rest,
// transformers and size estimates; and the race that can end a read at its deadline with a reset stream instead of a 504, so that a
// real kubectl often prints "Unable to connect to the server: stream error" although the server is up.

// etcdClient is the subset of raft.Client that an API server uses.
type etcdClient interface {
	Range(p *sim.Proc, r *raft.RangeRequest, within time.Duration) (*raft.RangeResponse, error)
	Txn(p *sim.Proc, r *raft.TxnRequest, within time.Duration) (*raft.TxnResponse, error)
	LeaseGrant(p *sim.Proc, r *raft.LeaseGrantRequest, within time.Duration) (*raft.LeaseGrantResponse, error)
	Compact(p *sim.Proc, r *raft.CompactionRequest, within time.Duration) (*raft.CompactionResponse, error)
	// AdvanceRoundRobin advances the client's round-robin endpoint selection by n requests.
	AdvanceRoundRobin(n int)
	// WaitConnected waits for the first connection, up to the given timeout.
	WaitConnected(p *sim.Proc, within time.Duration) error
	// Watch opens a watch and calls on for each response. A Canceled response is the last one.
	Watch(r *raft.WatchRequest, on func(*raft.WatchResponse)) (cancel func())
	// RequestProgress requests a progress notification on all of the client's watches.
	RequestProgress()
}

// timeLeft returns the time remaining until the request's deadline.
func (q *request) timeLeft() time.Duration {
	return max(q.deadline.Sub(q.server.kernel.Now()), time.Nanosecond)
}

// readEtcdKey performs a linearizable read of one key. It returns nil if the key does not exist.
func (q *request) readEtcdKey(p *sim.Proc, key []byte) (*raft.KeyValue, error) {
	resp, err := q.etcdClient.Range(p, &raft.RangeRequest{Key: key}, q.timeLeft())
	if err != nil {
		return nil, q.etcdError(err)
	}
	p.SetCause(q.traceCause)
	if len(resp.Kvs) == 0 {
		return nil, nil
	}
	return resp.Kvs[0], nil
}

// etcdKeyWrite describes a put or delete of one etcd key.
type etcdKeyWrite struct {
	keyString           string // the etcd key as a string
	key                 []byte // the etcd key as bytes
	value               []byte // nil for a delete
	expectedModRevision int64  // the modification revision that the key must have
	lease               int64
	managedFieldsSize   int64  // estimated size in bytes of the managedFields that are not stored
	traceReason         string // trace reason, such as Created, Updated, Patched or Deleted
	traceLevel          sim.Level
	objectIdentity      *objectIdentity
}

// writeTxn holds all parts of a single-key transaction in one allocation.
type writeTxn struct {
	request raft.TxnRequest
	compare [1]raft.Compare
	success [1]raft.RequestOp
	failure [1]raft.RequestOp
	put     raft.PutRequest
	get     raft.RangeRequest
}

func (t *writeTxn) buildRequest(w *etcdKeyWrite) *raft.TxnRequest {
	t.compare[0] = raft.Compare{Result: raft.CompareEqual, Target: raft.CompareMod, Key: w.key, Number: w.expectedModRevision}
	if w.value != nil {
		t.put = raft.PutRequest{Key: w.key, Value: w.value, Lease: w.lease, UnstoredValueBytes: w.managedFieldsSize}
		t.success[0].Put = &t.put
	} else {
		t.success[0].DeleteRange = &raft.DeleteRangeRequest{Key: w.key}
	}
	t.get.Key = w.key
	t.failure[0].Range = &t.get
	t.request = raft.TxnRequest{Compare: t.compare[:], Success: t.success[:], Failure: t.failure[:]}
	return &t.request
}

// commitEtcdWrite puts or deletes a key if it is still at w.expectedModRevision, where 0 means that it must not exist. If the key has
// changed, ok is false and current is its new state, or nil if it is gone.
func (q *request) commitEtcdWrite(p *sim.Proc, w *etcdKeyWrite) (revision int64, current *raft.KeyValue, ok bool, err error) {
	shared := q.server.sharedState
	in := shared.pendingWriteFreeList.Get()
	in.etcdKeyWrite, in.request = *w, q
	shared.addPendingWrite(in)
	resp, err := q.etcdClient.Txn(p, in.txn.buildRequest(w), q.timeLeft())
	if err != nil {
		return 0, nil, false, q.etcdError(err) // the write stays pending because etcd may still commit it
	}
	defer shared.pendingWriteFreeList.Put(in)
	if resp.Succeeded {
		p.SetCause(shared.recordWrite(in, resp.Header.Revision))
		return resp.Header.Revision, nil, true, nil
	}
	shared.removePendingWrite(in)
	p.SetCause(q.traceCause)
	if kvs := resp.Responses[0].Range.Kvs; len(kvs) > 0 {
		current = kvs[0]
	}
	return 0, current, false, nil
}

// traceEvent returns the trace event to emit once the write has committed.
func (q *request) traceEvent(w *etcdKeyWrite) sim.Event {
	e := sim.Event{Level: w.traceLevel, Reason: w.traceReason, Object: w.objectIdentity.traceName, Component: q.requesterComponentName(), Cause: q.traceCause,
		Machine: cmp.Or(q.Machine, q.server.machineName),
		Name:    q.Subresource}
	if w.traceLevel != sim.LevelRoutine {
		e.Message = subresourceTraceNote(q.Subresource)
	}
	return e
}

func subresourceTraceNote(subresource string) string {
	switch subresource {
	case "":
		return ""
	case "status":
		return api.StatusWriteMessage
	case "binding":
		return "Bound to a node."
	case "eviction":
		return "By eviction."
	case "scale":
		return "Its scale."
	}
	return "Its " + subresource + "."
}

// currentStoredVersion returns the stored version of the request's object, or nil if there is none. It prefers the watch cache,
// whose staleness the transaction will detect, and falls back to etcd. A dry run has no transaction, so it always reads etcd
// (apiserver pkg/registry/generic/registry/dryrun.go).
func (q *request) currentStoredVersion(p *sim.Proc) (v *objectVersion, cached bool, err error) {
	if q.cache != nil && q.cache.ready && !q.DryRun {
		if v := q.cache.getByName(q.Namespace, q.Name); v != nil {
			return v, true, nil
		}
	}
	kv, err := q.readEtcdKey(p, q.etcdKey())
	if err != nil || kv == nil {
		return nil, false, err
	}
	return &objectVersion{keyValue: kv}, false, nil
}

// etcdKey returns the etcd key of the request's object.
func (q *request) etcdKey() []byte { return q.Resource.AppendKey(nil, q.Namespace, q.Name) }

func (q *request) decodeStoredObject(v *objectVersion) api.Object {
	if v.object == nil {
		v.object = q.server.decode(q.Resource, v.keyValue)
	}
	return v.object
}

// create stores a new object and returns it as stored. It returns an AlreadyExists error if the key is taken.
func (q *request) create(p *sim.Proc, obj api.Object, lease int64) (api.Object, error) {
	value, err := api.EncodeInto(q.server.sharedState.getBuffer(), obj)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	namespace, name := obj.GetNamespace(), obj.GetName()
	w := etcdKeyWrite{keyString: q.Resource.Key(namespace, name), value: value, lease: lease, traceReason: "Created",
		managedFieldsSize: q.estimateManagedFieldsSize(obj, value)}
	w.key, w.objectIdentity = []byte(w.keyString), objectIdentityFromKey(q.Resource, w.keyString)
	if q.DryRun {
		existing, err := q.readEtcdKey(p, w.key)
		if existing != nil {
			return nil, apierrors.NewAlreadyExists(q.Resource.GroupResource(), name)
		}
		return obj, err
	}
	w.traceLevel = q.traceLevel(obj, nil)
	revision, current, ok, err := q.commitEtcdWrite(p, &w)
	if err != nil {
		return nil, err
	}
	if !ok {
		exists := apierrors.NewAlreadyExists(q.Resource.GroupResource(), obj.GetName())
		if current != nil && q.server.decode(q.Resource, current).GetDeletionTimestamp() != nil {
			exists.ErrStatus.Message = "object is being deleted: " + exists.ErrStatus.Message
		}
		return nil, exists
	}
	if q.Resource == api.Events { // skip decoding: Events are the most common creates, and their writers ignore the result
		q.server.sharedState.putBuffer(value)
		obj.SetResourceVersion(formatRevision(revision))
		return obj, nil
	}
	return q.decodeWrittenValue(value, revision, api.StoredObject{}), nil
}

// decodeWrittenValue returns the object for a value that was just stored. The caller must not use value afterward.
func (q *request) decodeWrittenValue(value []byte, revision int64, before api.StoredObject) api.Object {
	shared := q.server.sharedState
	// The value is already decoded if its watch event arrived before etcd's response.
	if obj := shared.codec.Cached(value, revision); obj != nil {
		shared.putBuffer(value)
		return obj
	}
	return q.server.decodeReusingPrevious(q.Resource, value, revision, before)
}

// updateAction is the result of the callback passed to guaranteedUpdate.
type updateAction struct {
	object       api.Object // the object to store; if remove is set, the object to return, where nil means the last stored state
	remove       bool       // delete the key from etcd
	keepExisting bool       // write nothing and return the existing object
	etcdLeaseID  int64
}

// guaranteedUpdate applies fn to the stored object and retries on conflict, like upstream's GuaranteedUpdate. fn must
// not modify its argument. If fn rejects a cached object or leaves it unchanged, and that object turns out to be stale, fn is
// called again with etcd's version. The result is the stored object or, after a deletion, its last state, including an update
// that removed its last finalizer.
func (q *request) guaranteedUpdate(p *sim.Proc, reason string, fn func(existing api.Object) (updateAction, error)) (api.Object, error) {
	v, cached, err := q.currentStoredVersion(p)
	if err != nil {
		return nil, err
	}
	if v == nil {
		return nil, q.notFound()
	}
	for {
		existing := q.decodeStoredObject(v)
		next, err := fn(existing)
		if err == nil && next.keepExisting {
			err = errUnchanged
		}
		if err == nil {
			result, current, done, writeErr := q.tryWrite(p, reason, v, next)
			switch {
			case writeErr == errUnchanged:
				err = errUnchanged
			case writeErr != nil || done:
				return result, writeErr
			case current == nil:
				return nil, q.notFound()
			default:
				v, cached = &objectVersion{keyValue: current}, false
				continue
			}
		}
		// Nothing was written, so no transaction has checked that v is current. If v came from the cache, compare it with etcd now.
		if cached {
			newer, readErr := q.newerStoredVersion(p, v)
			if readErr != nil {
				return existing, readErr
			}
			if newer != nil {
				v, cached = newer, false
				continue
			}
		}
		if err == errUnchanged {
			return existing, nil
		}
		return existing, err
	}
}

// errUnchanged means that an update has nothing to write.
var errUnchanged = errors.New("unchanged")

// newerStoredVersion returns etcd's version of the request's object, or nil if that is still the cached version v.
func (q *request) newerStoredVersion(p *sim.Proc, v *objectVersion) (*objectVersion, error) {
	kv, err := q.readEtcdKey(p, q.etcdKey())
	switch {
	case err != nil:
		return nil, err
	case kv == nil:
		return nil, q.notFound()
	case kv.ModRevision != v.keyValue.ModRevision:
		return &objectVersion{keyValue: kv}, nil
	}
	return nil, nil
}

// tryWrite attempts to write the result of fn for version v. done is false if the key has changed, in which case
// current is its new state. It returns errUnchanged if the result equals v.
func (q *request) tryWrite(p *sim.Proc, reason string, v *objectVersion,
	next updateAction) (result api.Object, current *raft.KeyValue, done bool, err error) {
	existing := q.decodeStoredObject(v)
	before := api.StoredObject{Object: existing}
	w := etcdKeyWrite{keyString: v.keyValue.Name(), key: v.keyValue.Key, expectedModRevision: v.keyValue.ModRevision, lease: next.etcdLeaseID, traceReason: reason,
		objectIdentity: v.objectIdentityFor(q.Resource)}
	if !next.remove {
		before.Value = v.keyValue.Value // read the value now, since v may be outdated after the write
		value, err := api.EncodeInto(q.server.sharedState.getBuffer(), next.object)
		if err != nil {
			return nil, nil, true, apierrors.NewInternalError(err)
		}
		if bytes.Equal(value, before.Value) && next.etcdLeaseID == v.keyValue.Lease {
			q.server.sharedState.putBuffer(value)
			return nil, nil, true, errUnchanged
		}
		w.value = value
		w.managedFieldsSize = v.keyValue.UnstoredValueBytes() // a value of the same length is assumed to have the same fields
		if len(value) != len(before.Value) {
			w.managedFieldsSize = q.estimateManagedFieldsSize(next.object, value)
		}
		w.traceLevel = q.traceLevel(next.object, existing)
	} else {
		w.traceReason = "Deleted"
		if next.object == nil {
			next.object = existing
		}
	}
	if q.DryRun {
		return next.object, nil, true, nil
	}
	revision, current, ok, err := q.commitEtcdWrite(p, &w)
	if err != nil || !ok {
		return nil, current, err != nil, err
	}
	if next.remove {
		q.server.sharedState.fieldOwners.Forget(existing)
		return next.object, nil, true, nil
	}
	return q.decodeWrittenValue(w.value, revision, before), nil, true, nil
}

// estimateManagedFieldsSize estimates the size of the managedFields that ksim omits from the stored value.
func (q *request) estimateManagedFieldsSize(obj api.Object, value []byte) int64 {
	if !q.server.release.ManagedFields {
		return 0
	}
	return int64(q.server.sharedState.managedFieldsSizeEstimator.Estimate(obj, value, q.fieldManagerName()))
}

func (q *request) notFound() error { return apierrors.NewNotFound(q.Resource.GroupResource(), q.Name) }

// etcdError converts an etcd failure into an API error: 504 if the request's deadline has passed, and otherwise 500
// with etcd's message (apiserver pkg/storage/etcd3/errors.go, pkg/endpoints/handlers/responsewriters/status.go).
func (q *request) etcdError(err error) error {
	q.failureCause = q.server.kernel.Cause()
	if raft.CodeOf(err) == raft.CodeDeadlineExceeded || errors.Is(err, sim.ErrTimeout) {
		return q.timeoutError()
	}
	q.logEtcdError(err)
	return asStatus(err)
}

// timeoutError returns the error for a request that reached its deadline. Writes are timed out by their handler
// (finisher.go). Reads are timed out by the timeout filter, whose body is not a Status, so the message is the one that
// client-go generates for a 504.
func (q *request) timeoutError() error {
	q.logHandlerTimeout()
	if q.failureCause == 0 {
		q.failureCause = q.server.process.BlockedCause(q.deadline.Add(-q.server.options.requestTimeout))
	}
	if q.isMutating {
		return apierrors.NewTimeoutError("request did not complete within requested timeout - context deadline exceeded", 0)
	}
	return apierrors.NewGenericServerResponse(504, "get", q.Resource.GroupResource(), q.Name, "", 0, false)
}

// decode returns the shared, decoded object for a stored value.
func (s *Server) decode(r *api.Resource, kv *raft.KeyValue) api.Object {
	return s.decodeReusingPrevious(r, kv.Value, kv.ModRevision, api.StoredObject{})
}

// decodeReusingPrevious is like decode, but shares unchanged fields with the object's previous version.
func (s *Server) decodeReusingPrevious(r *api.Resource, value []byte, revision int64, before api.StoredObject) api.Object {
	obj, err := s.sharedState.codec.DecodeIncremental(r, value, revision, before)
	if err != nil {
		sim.Assert(false, "the value of %s at revision %d cannot be decoded: %v", r, revision, err)
	}
	return obj
}
