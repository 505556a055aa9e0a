package mvcc

// Txn is a write transaction. All of its changes get the same revision. End must be called to finish it.
type Txn struct {
	store *Store
}

// Write begins a write transaction. Only one may be open at a time.
func (s *Store) Write() *Txn {
	if s.txnInProgress {
		panic("mvcc: a transaction is under way")
	}
	s.txnInProgress = true
	s.txn = Txn{s}
	return &s.txn
}

// Revision returns the revision that reads within the transaction see. It is the new revision once the transaction has
// made a change.
func (t *Txn) Revision() int64 {
	if t.ChangeCount() > 0 {
		return t.store.revision + 1
	}
	return t.store.revision
}

// ChangeCount returns how many keys the transaction has changed.
func (t *Txn) ChangeCount() int { return len(t.store.txnChanges) }

// Get returns the version of a key that the transaction sees, or nil if there is none.
func (t *Txn) Get(key []byte) *KeyValue { return t.store.Get(key) }

// Range is like Store.Range but sees the transaction's own changes.
func (t *Txn) Range(key, end []byte, o RangeOptions) ([]*KeyValue, int64, error) {
	if o.Revision > t.Revision() {
		return nil, 0, ErrFutureRev
	}
	if o.Revision == t.Revision() {
		o.Revision = 0
	}
	return t.store.Range(key, end, o)
}

// Put writes a key and returns its previous version, or nil if there was none. The store retains key and value, so the
// caller must not modify them.
func (t *Txn) Put(key, value []byte, lease int64) (prev *KeyValue) {
	return t.PutWithUnstoredBytes(key, value, 0, lease)
}

// PutWithUnstoredBytes is like Put, but the database size grows as if the value had unstored additional bytes.
func (t *Txn) PutWithUnstoredBytes(key, value []byte, unstored, lease int64) (prev *KeyValue) {
	s := t.store
	next := KeyValue{Key: key, Value: value, ModRevision: s.revision + 1, Lease: lease, unstoredValueBytes: unstored}
	prev = s.Get(key)
	if prev != nil {
		next.Key = prev.Key // all versions and the tree share one copy of the key
		next.CreateRevision, next.Version = prev.CreateRevision, prev.Version+1
	} else {
		next.CreateRevision, next.Version = next.ModRevision, 1
	}
	kv := s.recordChange(next, prev)
	if lease != 0 && (prev == nil || prev.Lease != lease) {
		s.leases.attach(lease, unsafeString(kv.Key))
	}
	return prev
}

// recordChange adds a change to the history and returns its version.
func (s *Store) recordChange(next KeyValue, prev *KeyValue) *KeyValue {
	kv := s.history.add(next, prev)
	s.lastGetResult = nil
	s.txnChanges = append(s.txnChanges, keyChange{kv, prev})
	s.size.add(kv)
	return kv
}

// DeleteRange deletes the keys in [key, end), or only key if end is empty, and returns the deleted versions.
func (t *Txn) DeleteRange(key, end []byte) (deleted []*KeyValue) {
	s := t.store
	deleted, _, _ = s.Range(key, end, RangeOptions{})
	for _, prev := range deleted {
		s.recordChange(KeyValue{Key: prev.Key, ModRevision: s.revision + 1}, prev)
	}
	return deleted
}

// End commits the transaction and notifies the watchers.
func (t *Txn) End() {
	s := t.store
	s.txnInProgress = false
	if t.ChangeCount() == 0 {
		return
	}
	s.revision++
	s.watchHub.notify(s.txnChanges)
	clear(s.txnChanges)
	s.txnChanges = s.txnChanges[:0]
}
