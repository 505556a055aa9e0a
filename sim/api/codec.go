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

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"

	"ksim/sim"
	"ksim/sim/api/defaults"
)

// Objects lie in etcd as kube-apiserver writes them: "k8s\x00", then a runtime.Unknown that names the type and holds
// the object's own protobuf message (apimachinery pkg/runtime/serializer/protobuf/protobuf.go); objects without a Go
// type as JSON. The resourceVersion is not stored: it is the revision of the write.

// protobufMagic begins every protobuf value in etcd.
const protobufMagic = "k8s\x00"

// unknownTail ends a runtime.Unknown: fields 3 and 4, contentEncoding and contentType, both empty.
const unknownTail = "\x1a\x00\x22\x00"

// message is what the generated types of k8s.io/api can do.
type message interface {
	Unmarshal([]byte) error
	Size() int
	MarshalToSizedBuffer([]byte) (int, error) // to the end of the buffer
}

// envelopeFor returns what comes before the raw message: the magic, and field 1 of runtime.Unknown, the type.
func envelopeFor(apiVersion, kind string) []byte {
	var meta []byte
	for i, text := range [...]string{apiVersion, kind} {
		meta = append(meta, byte(i+1)<<3|2, byte(len(text)))
		meta = append(meta, text...)
	}
	b := append([]byte(protobufMagic), 0x0a, byte(len(meta)))
	return append(b, meta...)
}

// Encode returns the bytes that are stored for an object. The object is as it was when Encode returns.
// Errors: an object that no resource of the API has and that is not unstructured.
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
	m, ok := obj.(message)
	if r == nil || !ok {
		return nil, fmt.Errorf("no kind is registered for the type %T", obj)
	}
	size := m.Size()
	head := len(r.envelope) + 1 + varintLen(uint64(size))
	value := slices.Grow(buffer[:0], head+size+len(unknownTail))[:head+size+len(unknownTail)]
	n := copy(value, r.envelope)
	value[n] = 0x12 // field 2, raw
	binary.PutUvarint(value[n+1:], uint64(size))
	copy(value[head+size:], unknownTail)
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

var errNotStored = errors.New("provided data does not appear to be a protobuf message, expected prefix [107 56 115 0]")

// Decode makes the object that value holds, with its type and with modRevision as its resourceVersion.
// Errors: value is not what Encode makes of an object of that resource.
func Decode(r *Resource, value []byte, modRevision int64) (Object, error) {
	obj := r.New()
	m, typed := obj.(message)
	if typed && len(value) > 0 && value[0] == '{' { // written with etcdctl put
		if err := kjson.UnmarshalCaseSensitivePreserveInts(value, obj); err != nil {
			return nil, err
		}
		identify(r, obj, modRevision)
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
	raw, err := rawMessage(r, value)
	if err != nil {
		return nil, err
	}
	if err := m.Unmarshal(raw); err != nil {
		return nil, err
	}
	identify(r, obj, modRevision)
	return obj, nil
}

// identify completes a decoded object with what its message does not hold.
func identify(r *Resource, obj Object, modRevision int64) {
	if t, ok := obj.GetObjectKind().(*metav1.TypeMeta); ok {
		*t = r.typeMeta // SetGroupVersionKind would put the text together each time
	} else {
		obj.GetObjectKind().SetGroupVersionKind(r.GVK)
	}
	obj.SetResourceVersion(strconv.FormatInt(modRevision, 10))
	if r == StatefulSets {
		defaults.Set(obj) // the types of its claim templates
	}
}

// rawMessage cuts the object's own message out of a stored value.
func rawMessage(r *Resource, value []byte) ([]byte, error) {
	if !bytes.HasPrefix(value, r.envelope) {
		if !bytes.HasPrefix(value, []byte(protobufMagic)) {
			return nil, errNotStored
		}
		return nil, fmt.Errorf("the stored value is not a %s", r.GVK.Kind)
	}
	rest := value[len(r.envelope):]
	if len(rest) == 0 || rest[0] != 0x12 {
		return nil, errNotStored
	}
	size, n := binary.Uvarint(rest[1:])
	rest = rest[1:]
	if n <= 0 || uint64(len(rest)-n) < size {
		return nil, errNotStored
	}
	return rest[n : n+int(size)], nil
}

// Codec decodes stored values once for everybody: the API servers of a simulation share it, and share the objects that
// it returns. It holds no state of the cluster: apart from defaults, every answer is the one that the bytes give.
//
// A real API server fills in defaults whenever it reads. What simulated servers write has them already, so the codec
// skips that work until Admit has seen a value without them.
type Codec struct {
	decoded  []decoded              // the slot of a revision is its remainder; a newer revision takes an older one's slot
	siblings map[string]Stored      // pods by what their names begin with: the last one made of a template
	numbered map[reflect.Type][]int // see fieldsOf
	defaults bool                   // a stored value may lack its defaults
}

type decoded struct {
	revision int64
	value    []byte
	object   Object
}

// chosen: minutes of a small cluster and seconds of a large one; what has left is decoded again.
const memoMin, memoMax = 1 << 10, 1 << 12

// NewCodec makes the codec of one simulation.
func NewCodec() *Codec {
	return &Codec{decoded: make([]decoded, memoMin), siblings: map[string]Stored{},
		numbered: map[reflect.Type][]int{}}
}

type codecKey struct{}

// CodecOf returns the codec of a simulation, which its API servers and its observers share.
func CodecOf(k *sim.Kernel) *Codec {
	return k.Memo(codecKey{}, func() any { return NewCodec() }).(*Codec)
}

// Decode is Decode, with a memory. The object is shared: nobody may change it. value must never change.
//
// One might expect a write to leave the object it encoded here, so that nothing is decoded at all. But what comes back
// from etcd is what the bytes say and not what the writer held: times lose their fractions of a second, empty lists
// become absent ones, and the writer may still hold a part of its object.
func (c *Codec) Decode(r *Resource, value []byte, modRevision int64) (Object, error) {
	return c.DecodeAfter(r, value, modRevision, Stored{})
}

// Stored is an object with the value that it was decoded from.
type Stored struct {
	Value  []byte
	Object Object // nil: none is known
}

// DecodeAfter is Decode for a caller that knows an earlier version of the object. The new version shares the fields
// that have not changed with it. The result does not depend on before.
func (c *Codec) DecodeAfter(r *Resource, value []byte, modRevision int64, before Stored) (Object, error) {
	if obj := c.Known(value, modRevision); obj != nil {
		return obj, nil
	}
	var obj Object
	var err error
	switch {
	case c.defaults:
		if obj, err = Decode(r, value, modRevision); err == nil {
			defaults.Set(obj)
		}
	case r == Pods && before.Object == nil:
		obj, err = c.decodeNewPod(value, modRevision)
	default:
		obj, err = c.decodeAfter(r, value, modRevision, before)
	}
	if err != nil {
		return nil, err
	}
	if before.Object != nil { // few will ask for the state before, and its memory is wanted
		if was := c.slot(Revision(before.Object)); was.object == before.Object {
			*was = decoded{}
		}
	}
	if d := c.slot(modRevision); modRevision >= d.revision {
		*d = decoded{modRevision, value, obj}
	}
	return obj, nil
}

// Admit returns what is wrong with a value that somebody other than an API server wants to put into etcd. A real etcd
// stores anything. Real API servers then fail to list that kind, or controllers crash, and ksim models neither.
func (c *Codec) Admit(key string, value []byte) error {
	const unreadable = "ksim does not show API servers with an object that they cannot read: "
	all := Resources()
	if group, _, _ := strings.Cut(strings.TrimPrefix(key, "/registry/"), "/"); strings.Contains(group, ".") {
		all = append(slices.Clone(all), &Resource{Prefix: "/registry/" + group + "/",
			New: func() Object { return &unstructured.Unstructured{} }})
	}
	i := slices.IndexFunc(all, func(r *Resource) bool { return strings.HasPrefix(key, r.Prefix) })
	if i < 0 {
		return nil
	}
	r := all[i]
	read, err := Decode(r, value, 1)
	if err != nil {
		return fmt.Errorf(unreadable+"%w", err)
	}
	if r.Plural == "" { // a custom resource
		return nil
	}
	if own := r.Key(read.GetNamespace(), read.GetName()); own != key {
		return fmt.Errorf(unreadable+"this one belongs at %s", own)
	}
	obj := read.DeepCopyObject().(Object)
	defaults.Set(obj)
	if errs := ValidateStored(r, obj); len(errs) > 0 {
		return fmt.Errorf("ksim does not model a cluster with an object that API servers would refuse: %w",
			Invalid(r, obj.GetName(), errs))
	}
	c.defaults = c.defaults || !reflect.DeepEqual(obj, read)
	return nil
}

// Known returns the object of a value that was decoded not long ago, else nil. It does not keep value.
func (c *Codec) Known(value []byte, modRevision int64) Object {
	if d := c.slot(modRevision); d.revision == modRevision && sameBytes(d.value, value) {
		return d.object
	}
	return nil
}

func (c *Codec) slot(revision int64) *decoded {
	for revision >= int64(len(c.decoded)) && len(c.decoded) < memoMax {
		old := c.decoded
		c.decoded = make([]decoded, 2*len(old))
		for _, d := range old {
			c.decoded[d.revision&int64(len(c.decoded)-1)] = d
		}
	}
	return &c.decoded[revision&int64(len(c.decoded)-1)]
}

// sameBytes compares first by identity: members and API servers mostly share one backing array.
func sameBytes(a, b []byte) bool {
	return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0] || bytes.Equal(a, b))
}

// SameLabels reports whether two sets of labels, or of annotations, are equal. Mostly they are one map: the versions of
// an object share theirs.
func SameLabels(a, b map[string]string) bool {
	return reflect.ValueOf(a).Pointer() == reflect.ValueOf(b).Pointer() || maps.Equal(a, b)
}
