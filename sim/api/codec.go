package api

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"

	"ksim/sim"
	"ksim/sim/api/defaults"
)

// Objects are stored in etcd in kube-apiserver's format: "k8s\x00" followed by a runtime.Unknown that names the type
// and wraps the object's protobuf message (apimachinery pkg/runtime/serializer/protobuf/protobuf.go). Objects without a
// Go type are stored as JSON. The resourceVersion is not stored; it is the etcd revision of the write.

// protobufMagic is the prefix of every protobuf value in etcd.
const protobufMagic = "k8s\x00"

// protobufEnvelopeSuffix is the suffix of an encoded runtime.Unknown: fields 3 and 4 (contentEncoding and contentType), both
// empty.
const protobufEnvelopeSuffix = "\x1a\x00\x22\x00"

// protoMessage is implemented by the generated protobuf types of k8s.io/api.
type protoMessage interface {
	Unmarshal([]byte) error
	Size() int
	MarshalToSizedBuffer([]byte) (int, error) // writes the message at the end of the buffer
}

// protobufEnvelopePrefix returns the bytes that precede the raw message: the magic prefix and field 1 (the type) of
// runtime.Unknown.
func protobufEnvelopePrefix(apiVersion, kind string) []byte {
	var meta []byte
	for i, text := range [...]string{apiVersion, kind} {
		meta = append(meta, byte(i+1)<<3|2, byte(len(text)))
		meta = append(meta, text...)
	}
	b := append([]byte(protobufMagic), 0x0a, byte(len(meta)))
	return append(b, meta...)
}

// Encode returns the bytes that are stored in etcd for obj. It leaves obj unchanged on return. It fails if obj is
// neither unstructured nor of a registered type.
func Encode(obj Object) ([]byte, error) { return EncodeInto(nil, obj) }

// EncodeInto is like Encode, but reuses the memory of buffer if it is large enough.
func EncodeInto(buffer []byte, obj Object) ([]byte, error) {
	version := obj.GetResourceVersion()
	if version != "" {
		obj.SetResourceVersion("")
		defer obj.SetResourceVersion(version)
	}
	if u, ok := obj.(*unstructured.Unstructured); ok {
		return u.MarshalJSON()
	}
	r := ResourceOf(obj)
	m, ok := obj.(protoMessage)
	if r == nil || !ok {
		return nil, fmt.Errorf("no kind is registered for the type %T", obj)
	}
	size := m.Size()
	head := len(r.protobufPrefix) + 1 + varintLen(uint64(size))
	value := slices.Grow(buffer[:0], head+size+len(protobufEnvelopeSuffix))[:head+size+len(protobufEnvelopeSuffix)]
	n := copy(value, r.protobufPrefix)
	value[n] = 0x12 // protobuf tag of field 2 (raw) of runtime.Unknown
	binary.PutUvarint(value[n+1:], uint64(size))
	copy(value[head+size:], protobufEnvelopeSuffix)
	if _, err := m.MarshalToSizedBuffer(value[head : head+size]); err != nil {
		return nil, err
	}
	return value, nil
}

func varintLen(v uint64) int {
	n := 1
	for v >= 0x80 {
		v >>= 7
		n++
	}
	return n
}

var errNotProtobuf = errors.New("provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]")

// Decode decodes a stored value into an object and sets its TypeMeta and its resourceVersion, which is modRevision. It
// fails if value is not a valid encoding of resource r.
func Decode(r *Resource, value []byte, modRevision int64) (Object, error) {
	obj := r.New()
	m, typed := obj.(protoMessage)
	if typed && len(value) > 0 && value[0] == '{' { // a JSON value, written with etcdctl put
		if err := kjson.UnmarshalCaseSensitivePreserveInts(value, obj); err != nil {
			return nil, err
		}
		setTypeMetaAndRevision(r, obj, modRevision)
		defaults.Set(obj)
		return obj, nil
	}
	if !typed {
		u := &unstructured.Unstructured{}
		if err := u.UnmarshalJSON(value); err != nil {
			return nil, err
		}
		u.SetResourceVersion(strconv.FormatInt(modRevision, 10))
		return u, nil
	}
	raw, err := extractProtobufMessage(r, value)
	if err != nil {
		return nil, err
	}
	if err := m.Unmarshal(raw); err != nil {
		return nil, err
	}
	setTypeMetaAndRevision(r, obj, modRevision)
	return obj, nil
}

// setTypeMetaAndRevision sets the fields that the protobuf message does not store, such as TypeMeta and resourceVersion.
func setTypeMetaAndRevision(r *Resource, obj Object, modRevision int64) {
	if t, ok := obj.GetObjectKind().(*metav1.TypeMeta); ok {
		*t = r.typeMeta // faster than SetGroupVersionKind, which rebuilds the apiVersion string on every call
	} else {
		obj.GetObjectKind().SetGroupVersionKind(r.GVK)
	}
	obj.SetResourceVersion(strconv.FormatInt(modRevision, 10))
	if set, ok := obj.(*appsv1.StatefulSet); ok {
		for i := range set.Spec.VolumeClaimTemplates {
			if claim := &set.Spec.VolumeClaimTemplates[i]; claim.Kind == "" { // protobuf does not store the TypeMeta of a claim template
				claim.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "PersistentVolumeClaim"}
			}
		}
	}
}

// extractProtobufMessage extracts the object's protobuf message from a stored value.
func extractProtobufMessage(r *Resource, value []byte) ([]byte, error) {
	if !bytes.HasPrefix(value, r.protobufPrefix) {
		if !bytes.HasPrefix(value, []byte(protobufMagic)) {
			return nil, errNotProtobuf
		}
		return nil, fmt.Errorf("the stored value is not a %s", r.GVK.Kind)
	}
	rest := value[len(r.protobufPrefix):]
	if len(rest) == 0 || rest[0] != 0x12 {
		return nil, errNotProtobuf
	}
	size, n := binary.Uvarint(rest[1:])
	rest = rest[1:]
	if n <= 0 || uint64(len(rest)-n) < size {
		return nil, errNotProtobuf
	}
	return rest[n : n+int(size)], nil
}

// Codec caches decoded objects so that each stored value is decoded only once. All API servers of a simulation share
// the codec and the objects it returns. It holds no cluster state: apart from defaulting, its results depend only on
// the input bytes.
//
// A real API server applies defaults on every read. Values written by simulated servers are already defaulted, so the
// codec skips that step until ValidateDirectWrite has seen a value that lacks defaults.
type Codec struct {
	// cache indexed by revision modulo its length; a newer revision evicts an older one
	cache                 []decodeCacheEntry
	lastPodByGenerateName map[string]StoredObject // the most recently decoded new pod for each generateName prefix
	fieldIndexes          map[reflect.Type][]int  // cached results of protoFieldIndexes
	needsDefaulting       bool                    // set once etcd may hold a value that lacks its defaults
}

type decodeCacheEntry struct {
	revision int64
	value    []byte
	object   Object
}

// minDecodeCacheSize and maxDecodeCacheSize bound the number of cached objects. A heuristic: enough for minutes of
// writes in a small cluster and seconds in a large one. Evicted values are decoded again.
const minDecodeCacheSize, maxDecodeCacheSize = 1 << 10, 1 << 12

// NewCodec returns an empty Codec for one simulation.
func NewCodec() *Codec {
	return &Codec{cache: make([]decodeCacheEntry, minDecodeCacheSize), lastPodByGenerateName: map[string]StoredObject{},
		fieldIndexes: map[reflect.Type][]int{}}
}

type codecKey struct{}

// CodecOf returns the codec of a simulation, which its API servers and its observers share.
func CodecOf(k *sim.Kernel) *Codec {
	return k.Singleton(codecKey{}, func() any { return NewCodec() }).(*Codec)
}

// Decode is a caching version of the Decode function. The result is shared and must not be modified, and value must
// never be modified either.
//
// A write cannot simply put the object it encoded into the cache, because a round trip through etcd changes it:
// timestamps lose their fractional seconds and empty lists become nil. The writer may also still hold references into
// its object.
func (c *Codec) Decode(r *Resource, value []byte, modRevision int64) (Object, error) {
	return c.DecodeIncremental(r, value, modRevision, StoredObject{})
}

// StoredObject pairs an object with the etcd value it was decoded from.
type StoredObject struct {
	Value  []byte
	Object Object // nil if no decoded object is available
}

// DecodeIncremental is like Codec.Decode, but shares the memory of unchanged fields with before, an earlier version of the
// object. The decoded content does not depend on before.
func (c *Codec) DecodeIncremental(r *Resource, value []byte, modRevision int64, before StoredObject) (Object, error) {
	if obj := c.Cached(value, modRevision); obj != nil {
		return obj, nil
	}
	var obj Object
	var err error
	switch {
	case c.needsDefaulting:
		if obj, err = Decode(r, value, modRevision); err == nil {
			defaults.Set(obj)
		}
	case r == Pods && before.Object == nil:
		obj, err = c.decodeNewPod(value, modRevision)
	default:
		obj, err = c.decodeIncremental(r, value, modRevision, before)
	}
	if err != nil {
		return nil, err
	}
	if before.Object != nil { // evict the previous version, which is rarely read again, to free its memory
		if was := c.cacheEntryFor(EtcdRevisionOf(before.Object)); was.object == before.Object {
			*was = decodeCacheEntry{}
		}
	}
	if d := c.cacheEntryFor(modRevision); modRevision >= d.revision {
		*d = decodeCacheEntry{modRevision, value, obj}
	}
	return obj, nil
}

// ValidateDirectWrite validates a value that a client other than an API server wants to write to etcd, and returns an error if ksim
// cannot support it. A real etcd accepts any value, after which API servers fail to list that kind or controllers
// crash; ksim models neither.
func (c *Codec) ValidateDirectWrite(key string, value []byte) error {
	unreadable := func(why error) error {
		return sim.Refusalf("ksim does not show API servers with an object that they cannot read: %w", why)
	}
	all := Resources()
	if group, _, _ := strings.Cut(strings.TrimPrefix(key, "/registry/"), "/"); strings.Contains(group, ".") {
		all = append(slices.Clone(all), &Resource{EtcdPrefix: "/registry/" + group + "/",
			New: func() Object { return &unstructured.Unstructured{} }})
	}
	i := slices.IndexFunc(all, func(r *Resource) bool { return strings.HasPrefix(key, r.EtcdPrefix) })
	if i < 0 {
		return nil
	}
	r := all[i]
	read, err := Decode(r, value, 1)
	if err != nil {
		return unreadable(err)
	}
	if r.Plural == "" { // custom resources need no further validation
		return nil
	}
	if own := r.Key(read.GetNamespace(), read.GetName()); own != key {
		return unreadable(fmt.Errorf("this one belongs at %s", own))
	}
	obj := read.DeepCopyObject().(Object)
	defaults.Set(obj)
	if errs := ValidateStored(r, obj); len(errs) > 0 {
		return sim.Refusalf("ksim does not model a cluster with an object that API servers would refuse: %w",
			NewInvalidError(r, obj.GetName(), errs))
	}
	c.needsDefaulting = c.needsDefaulting || !reflect.DeepEqual(obj, read)
	return nil
}

// Cached returns the cached object for a recently decoded value, or nil. It does not retain value.
func (c *Codec) Cached(value []byte, modRevision int64) Object {
	if d := c.cacheEntryFor(modRevision); d.revision == modRevision && sameBytes(d.value, value) {
		return d.object
	}
	return nil
}

func (c *Codec) cacheEntryFor(revision int64) *decodeCacheEntry {
	for revision >= int64(len(c.cache)) && len(c.cache) < maxDecodeCacheSize {
		old := c.cache
		c.cache = make([]decodeCacheEntry, 2*len(old))
		for _, d := range old {
			c.cache[d.revision&int64(len(c.cache)-1)] = d
		}
	}
	return &c.cache[revision&int64(len(c.cache)-1)]
}

// sameBytes is like bytes.Equal with a fast path for identical slices, since etcd members and API servers usually share
// one backing array.
func sameBytes(a, b []byte) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || bytes.Equal(a, b))
}

// SameLabels reports whether two label or annotation maps are equal. It first checks for an identical map, which
// successive versions of an object usually share.
func SameLabels(a, b map[string]string) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer() || maps.Equal(a, b)
}
