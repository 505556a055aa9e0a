package controlplane

import (
	"slices"

	"ksim/sim/api"
)

// Key identifies an object within its resource by namespace and name.
type Key = api.Key

// Store is an informer's cache. It holds objects by key and by any number of indexes. Objects are kept in insertion
// order, except that deletions move them, so the order is arbitrary but deterministic. It corresponds to client-go's
// ThreadSafeStore (tools/cache/store.go, v0.36).
type Store[T api.Object] struct {
	byKey               map[Key]*storeEntry[T]
	allEntries          indexBucket[T]
	indexes             []*Index[T]
	preallocatedEntries []storeEntry[T]  // unused entries, allocated in bulk
	freeEntries         []*storeEntry[T] // entries of removed objects, available for reuse
	deltaCallbacks      []func(object T, sign int)
}

// Index looks up the objects of a Store by one property, such as pods by node name.
type Index[T api.Object] struct {
	valueOf         func(T) string
	positionInStore int
	buckets         map[string]*indexBucket[T]
}

type indexBucket[T api.Object] struct {
	value   string
	entries []*storeEntry[T]
}

type storeEntry[T api.Object] struct {
	object         T
	position       int                // position in Store.allEntries
	indexPositions []indexPosition[T] // position in each index, by index number
}

type indexPosition[T api.Object] struct {
	bucket   *indexBucket[T] // nil if the object is not in this index
	position int
}

func newStore[T api.Object]() *Store[T] { return &Store[T]{byKey: map[Key]*storeEntry[T]{}} }

// Len returns the number of objects in the store.
func (s *Store[T]) Len() int { return len(s.allEntries.entries) }

// Get returns the object with the given key.
func (s *Store[T]) Get(key Key) (object T, ok bool) {
	if e := s.byKey[key]; e != nil {
		return e.object, true
	}
	return object, false
}

// GetByName is like Get but takes a namespace ("" for cluster-scoped resources) and a name.
func (s *Store[T]) GetByName(namespace, name string) (object T, ok bool) {
	return s.Get(Key{Namespace: namespace, Name: name})
}

// At returns the i-th object, for 0 <= i < Len(). A loop that uses it must not block or modify the store.
func (s *Store[T]) At(i int) T { return s.allEntries.entries[i].object }

// List returns all objects in a new slice.
func (s *Store[T]) List() []T { return s.allEntries.objects() }

// AddIndex adds an index to the store. valueOf returns the value under which an object is indexed, or "" to leave it out.
func (s *Store[T]) AddIndex(valueOf func(T) string) *Index[T] {
	index := &Index[T]{valueOf: valueOf, positionInStore: len(s.indexes), buckets: map[string]*indexBucket[T]{}}
	s.indexes = append(s.indexes, index)
	s.preallocatedEntries, s.freeEntries = nil, nil // these entries have no slot for the new index
	for _, e := range s.allEntries.entries {
		e.indexPositions = append(e.indexPositions, indexPosition[T]{})
		index.put(e, valueOf(e.object))
	}
	return index
}

// AddDeltaCallback registers fn to be called, before any handler, for every object version that is added to (sign +1) or removed
// from (sign -1) the store. This lets callers maintain sums over all objects incrementally. fn is called at once
// for the objects that the store already has.
func (s *Store[T]) AddDeltaCallback(fn func(object T, sign int)) {
	for _, e := range s.allEntries.entries {
		fn(e.object, 1)
	}
	s.deltaCallbacks = append(s.deltaCallbacks, fn)
}

func (s *Store[T]) runDeltaCallbacks(object T, sign int) {
	for _, fn := range s.deltaCallbacks {
		fn(object, sign)
	}
}

// Get returns the objects indexed under value, in a new slice.
func (index *Index[T]) Get(value string) []T {
	if b := index.buckets[value]; b != nil {
		return b.objects()
	}
	return nil
}

// Len returns the number of objects indexed under value.
func (index *Index[T]) Len(value string) int {
	if b := index.buckets[value]; b != nil {
		return len(b.entries)
	}
	return 0
}

// Values returns the index values for which match returns true, sorted.
func (index *Index[T]) Values(match func(string) bool) []string {
	var values []string
	for value := range index.buckets { // any order: sorted below
		if match(value) {
			values = append(values, value)
		}
	}
	slices.Sort(values)
	return values
}

func (b *indexBucket[T]) objects() []T { return objectsOf(b.entries) }

func objectsOf[T api.Object](entries []*storeEntry[T]) []T {
	objects := make([]T, len(entries))
	for i, e := range entries {
		objects[i] = e.object
	}
	return objects
}

// set stores object and returns the previous version, if any.
func (s *Store[T]) set(object T) (old T, existed bool) {
	key := api.KeyOf(object)
	e := s.byKey[key]
	s.runDeltaCallbacks(object, 1)
	if e == nil {
		e = s.newEntry()
		e.object, e.position = object, len(s.allEntries.entries)
		s.byKey[key] = e
		s.allEntries.entries = append(s.allEntries.entries, e)
		for _, index := range s.indexes {
			index.put(e, index.valueOf(object))
		}
		return old, false
	}
	old = e.object
	s.runDeltaCallbacks(old, -1)
	e.object = object
	for _, index := range s.indexes {
		if after := index.valueOf(object); index.indexedValueOf(e) != after {
			index.removeEntry(e)
			index.put(e, after)
		}
	}
	return old, true
}

// newEntry returns an empty entry with a slot for each index.
func (s *Store[T]) newEntry() *storeEntry[T] {
	if n := len(s.freeEntries); n > 0 {
		e := s.freeEntries[n-1]
		s.freeEntries[n-1] = nil
		s.freeEntries = s.freeEntries[:n-1]
		return e
	}
	if len(s.preallocatedEntries) == 0 {
		n := min(max(len(s.byKey), 1), 1<<7)
		s.preallocatedEntries = make([]storeEntry[T], n)
		if width := len(s.indexes); width > 0 {
			places := make([]indexPosition[T], n*width)
			for i := range s.preallocatedEntries {
				s.preallocatedEntries[i].indexPositions = places[i*width : (i+1)*width : (i+1)*width]
			}
		}
	}
	e := &s.preallocatedEntries[0]
	s.preallocatedEntries = s.preallocatedEntries[1:]
	return e
}

// remove deletes the object with the given key and returns it.
func (s *Store[T]) remove(key Key) (old T, existed bool) {
	e := s.byKey[key]
	if e == nil {
		return old, false
	}
	s.runDeltaCallbacks(e.object, -1)
	delete(s.byKey, key)
	last := len(s.allEntries.entries) - 1
	moved := s.allEntries.entries[last]
	s.allEntries.entries[e.position], moved.position = moved, e.position
	s.allEntries.entries[last] = nil
	s.allEntries.entries = s.allEntries.entries[:last]
	for _, index := range s.indexes {
		index.removeEntry(e)
	}
	old = e.object
	*e = storeEntry[T]{indexPositions: e.indexPositions}
	s.freeEntries = append(s.freeEntries, e)
	return old, true
}

func (index *Index[T]) put(e *storeEntry[T], value string) {
	if value == "" {
		return
	}
	b := index.buckets[value]
	if b == nil {
		b = &indexBucket[T]{value: value}
		index.buckets[value] = b
	}
	e.indexPositions[index.positionInStore] = indexPosition[T]{b, len(b.entries)}
	b.entries = append(b.entries, e)
}

// indexedValueOf returns the value under which e is currently indexed. It reads the bucket, because recomputing the value from
// the old object would likely cause a CPU cache miss.
func (index *Index[T]) indexedValueOf(e *storeEntry[T]) string {
	if b := e.indexPositions[index.positionInStore].bucket; b != nil {
		return b.value
	}
	return ""
}

func (index *Index[T]) removeEntry(e *storeEntry[T]) {
	at := e.indexPositions[index.positionInStore]
	if at.bucket == nil {
		return
	}
	last := len(at.bucket.entries) - 1
	moved := at.bucket.entries[last]
	at.bucket.entries[at.position] = moved
	moved.indexPositions[index.positionInStore].position = at.position
	at.bucket.entries[last] = nil
	at.bucket.entries = at.bucket.entries[:last]
	e.indexPositions[index.positionInStore] = indexPosition[T]{}
	if last == 0 {
		delete(index.buckets, at.bucket.value)
	}
}
