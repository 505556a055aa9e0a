package mvcc

// KeyValue is one version of a key, with etcd's field names (api/mvccpb/kv.proto, v3.6). It is immutable and shared.
type KeyValue struct {
	Key            []byte
	Value          []byte
	CreateRevision int64
	ModRevision    int64
	Version        int64
	Lease          int64

	unstoredValueBytes int64 // bytes that count toward the size but are not stored; see Txn.PutWithUnstoredBytes
}

// WithValue returns a copy of kv that has the given value.
func (kv KeyValue) WithValue(value []byte) *KeyValue {
	kv.Value = value
	return &kv
}

// UnstoredValueBytes returns how many additional bytes of the value count toward the database size without being stored.
func (kv *KeyValue) UnstoredValueBytes() int64 { return kv.unstoredValueBytes }

// Name returns the key as a string, without copying it.
func (kv *KeyValue) Name() string { return unsafeString(kv.Key) }

// EventType is the type of a watch event: Put or Delete.
type EventType uint8

// The types of events.
const (
	EventPut EventType = iota
	EventDelete
)

// String returns etcd's name for the event type.
func (t EventType) String() string {
	if t == EventDelete {
		return "DELETE"
	}
	return "PUT"
}

// Event is one change to one key. For a deletion, Kv has only Key and ModRevision set.
type Event struct {
	Type   EventType
	Kv     *KeyValue
	PrevKv *KeyValue // the previous version; nil if it was not requested, did not exist or was compacted
}

// IsCreate reports whether the event created the key.
func (e *Event) IsCreate() bool { return e.Type == EventPut && e.Kv.CreateRevision == e.Kv.ModRevision }
