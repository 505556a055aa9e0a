package managed

import (
	"encoding/json"
	"fmt"
	"math/bits"
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"ksim/sim/api"
)

// SizeEstimator estimates how many bytes managedFields would add to an untracked object (meta/v1 generated.proto
// ManagedFieldsEntry, structured-merge-diff fieldpath/serialize.go, v0.36). It assumes two managers, one for the status
// and one for everything else, and ignores additional managers and secondary list keys.
//
// It caches its results per type and per group of similar objects.
type SizeEstimator struct {
	types map[reflect.Type]*ownableStruct
	cache map[sizeCacheKey]int
}

// NewSizeEstimator returns an empty SizeEstimator for one simulation.
func NewSizeEstimator() *SizeEstimator {
	return &SizeEstimator{types: map[reflect.Type]*ownableStruct{}, cache: map[sizeCacheKey]int{}}
}

// sizeCacheKey groups objects that are assumed to have the same fields, so that only one of them is measured.
type sizeCacheKey struct {
	kind   reflect.Type
	length int
	writer string
}

// Estimate returns how many bytes managedFields would add to the stored object. Objects with the same type, writer and
// encoded length are assumed to have the same fields.
func (e *SizeEstimator) Estimate(obj api.Object, value []byte, writer string) int {
	if isUnstructured(obj) || len(obj.GetManagedFields()) > 0 {
		return 0
	}
	key := sizeCacheKey{reflect.TypeOf(obj), len(value), writer}
	size, known := e.cache[key]
	if !known {
		size = e.compute(obj, writer)
		e.cache[key] = size
	}
	return size
}

func (e *SizeEstimator) compute(obj api.Object, writer string) int {
	v := reflect.ValueOf(obj).Elem()
	apiVersion := obj.GetObjectKind().GroupVersionKind().GroupVersion().String()
	rest, status := 0, 0
	fields := e.typeOf(v.Type()).fields
	for i := range fields {
		f := &fields[i]
		n := e.fieldSize(f, v.Field(f.index))
		if f.name == "status" {
			status = n
		} else {
			rest += n
		}
	}
	size := 0
	if rest > len(`"f:metadata":{},`) {
		size += entrySize(rest+len("{}"), writer, apiVersion, "")
	}
	if status > len(`"f:status":{},`) {
		size += entrySize(status+len("{}"), writer, apiVersion, "status")
	}
	return size
}

// entrySize returns the encoded size of a ManagedFieldsEntry within ObjectMeta, including its timestamp.
func entrySize(fields int, manager, apiVersion, subresource string) int {
	size := len("\x32\x08FieldsV1") + len("\x22\x08\x08\x00\x00\x00\x00\x00\x10\x00")
	for _, text := range [...]string{manager, "Update", apiVersion, subresource} {
		size += 2 + len(text)
	}
	raw := 1 + varintLen(uint64(fields)) + fields
	size += 1 + varintLen(uint64(raw)) + raw
	return 2 + varintLen(uint64(size)) + size
}

// ownableStruct describes the ownable fields of a Go struct type. An atomic type is owned as a whole, so its fields are not
// listed in a field set.
type ownableStruct struct {
	isAtomic bool
	fields   []ownableField
}

// ownableField describes how a struct field appears in a field set.
type ownableField struct {
	index      int
	name       string
	mergeKey   string         // the merge key of a list whose items are owned individually
	required   bool           // the field is serialized even when empty
	isSetList  bool           // the field is a list of scalars that are owned individually
	structType *ownableStruct // the field's struct type, cached on first use
}

// unownedMetadata lists the metadata fields that never have a manager (fieldmanager/stripmeta.go).
var unownedMetadata = map[string]bool{"name": true, "namespace": true, "uid": true, "resourceVersion": true, "generation": true,
	"creationTimestamp": true, "selfLink": true, "managedFields": true}

var (
	marshalerType  = reflect.TypeFor[json.Marshaler]()
	objectMetaType = reflect.TypeFor[metav1.ObjectMeta]()
	typeMetaType   = reflect.TypeFor[metav1.TypeMeta]()
)

// atomicTypes lists the types that are owned as a whole (structType=atomic in k8s.io/api and apimachinery, v0.36).
var atomicTypes = map[reflect.Type]bool{
	reflect.TypeFor[metav1.OwnerReference]():        true,
	reflect.TypeFor[metav1.LabelSelector]():         true,
	reflect.TypeFor[corev1.ObjectReference]():       true,
	reflect.TypeFor[corev1.LocalObjectReference]():  true,
	reflect.TypeFor[corev1.SecretKeySelector]():     true,
	reflect.TypeFor[corev1.ConfigMapKeySelector]():  true,
	reflect.TypeFor[corev1.ObjectFieldSelector]():   true,
	reflect.TypeFor[corev1.ResourceFieldSelector](): true,
	reflect.TypeFor[corev1.NodeSelector]():          true,
	reflect.TypeFor[corev1.NodeSelectorTerm]():      true,
}

func (e *SizeEstimator) typeOf(t reflect.Type) *ownableStruct {
	if known := e.types[t]; known != nil {
		return known
	}
	owned := &ownableStruct{isAtomic: atomicTypes[t] || t.Implements(marshalerType) || reflect.PointerTo(t).Implements(marshalerType)}
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		if f.Type == typeMetaType || name == "-" || t == objectMetaType && unownedMetadata[name] {
			continue
		}
		merged := strings.Contains(f.Tag.Get("patchStrategy"), "merge")
		key := f.Tag.Get("patchMergeKey")
		owned.fields = append(owned.fields,
			ownableField{i, name, key, !strings.Contains(options, "omitempty"), merged && key == "", nil})
	}
	e.types[t] = owned
	return owned
}

// fieldSize returns the length of a field's "f:name":{...} entry including the comma, or 0 if the field is absent.
func (e *SizeEstimator) fieldSize(f *ownableField, v reflect.Value) int {
	if f.name == "" { // an embedded struct contributes its fields to the enclosing struct
		return e.structSize(f, v)
	}
	if !f.required && v.IsZero() {
		return 0
	}
	return len(`"f:":{},`) + len(f.name) + e.contentSize(f, v)
}

func (e *SizeEstimator) structSize(f *ownableField, v reflect.Value) (size int) {
	if f.structType == nil {
		f.structType = e.typeOf(v.Type())
	}
	t := f.structType
	if t.isAtomic {
		return 0
	}
	for i := range t.fields {
		size += e.fieldSize(&t.fields[i], v.Field(t.fields[i].index))
	}
	return size
}

const fieldSetDotKeySize = len(`".":{},`)

// contentSize returns the length of the text between the braces of a field's entry.
func (e *SizeEstimator) contentSize(f *ownableField, v reflect.Value) (size int) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() || v.Elem().Kind() != reflect.Struct {
			return 0
		}
		size = e.structSize(f, v.Elem())
		if size > 0 {
			size += fieldSetDotKeySize
		}
	case reflect.Struct:
		return e.structSize(f, v)
	case reflect.Map:
		for _, key := range v.MapKeys() { // any order: the sizes are summed
			size += len(`"f:":{},`) + key.Len()
		}
		if size > 0 {
			size += fieldSetDotKeySize
		}
	case reflect.Slice:
		for i := range v.Len() {
			switch item := v.Index(i); {
			case f.mergeKey != "" && item.Kind() == reflect.Struct:
				size += len(`"k:{\"\":}":{},`) + len(f.mergeKey) + e.keySize(f.mergeKey, item)
				if n := e.structSize(f, item); n > 0 {
					size += fieldSetDotKeySize + n
				}
			case f.isSetList && item.Kind() == reflect.String:
				size += len(`"v:\"\"":{},`) + item.Len()
			}
		}
		if size > 0 {
			size += fieldSetDotKeySize
		}
	}
	return size
}

// keySize returns the length of a list item's merge key value.
func (e *SizeEstimator) keySize(key string, item reflect.Value) int {
	for _, f := range e.typeOf(item.Type()).fields {
		if f.name == key {
			v := item.Field(f.index)
			if v.Kind() == reflect.String {
				return len(`\"\"`) + v.Len()
			}
			return len(fmt.Sprint(v.Interface()))
		}
	}
	return 0
}

func varintLen(v uint64) int { return (bits.Len64(v|1) + 6) / 7 }
