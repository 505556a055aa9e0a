package condition

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/common/types/traits"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// wrapValue wraps a Go value as a CEL value. The contents of structs and maps are accessed lazily.
func (r *typeRegistry) wrapValue(v reflect.Value) ref.Val {
	switch v.Type() {
	case metaTimeType:
		return types.Timestamp{Time: v.Interface().(metav1.Time).UTC()}
	case metaMicroTimeType:
		return types.Timestamp{Time: v.Interface().(metav1.MicroTime).UTC()}
	case timeType:
		return types.Timestamp{Time: v.Interface().(time.Time).UTC()}
	case metaDurationType:
		return types.Duration{Duration: v.Interface().(metav1.Duration).Duration}
	case durationType:
		return types.Duration{Duration: time.Duration(v.Int())}
	case quantityType:
		q := v.Interface().(resource.Quantity)
		return types.String(q.String())
	case intOrStringType:
		if i := v.Interface().(intstr.IntOrString); i.Type == intstr.Int {
			return types.Int(i.IntVal)
		} else {
			return types.String(i.StrVal)
		}
	}
	switch v.Kind() {
	case reflect.String:
		return types.String(v.String())
	case reflect.Bool:
		return types.Bool(v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return types.Int(v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return types.Int(v.Uint())
	case reflect.Float32, reflect.Float64:
		return types.Double(v.Float())
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return types.NullValue
		}
		return r.wrapValue(v.Elem())
	case reflect.Slice:
		return r.wrapList(v)
	case reflect.Map:
		return newMapValue(r, v)
	case reflect.Struct:
		return &structValue{r, r.structOf(v.Type()), v}
	}
	return types.NewErr("a value of type %s cannot be used in a condition", v.Type())
}

func (r *typeRegistry) wrapList(v reflect.Value) ref.Val {
	if v.Type().Elem().Kind() == reflect.Uint8 {
		return types.Bytes(v.Bytes())
	}
	items := make([]ref.Val, v.Len())
	for i := range items {
		items[i] = r.wrapValue(v.Index(i))
	}
	return types.NewRefValList(r, items)
}

// structValue wraps a Go struct as a CEL value.
type structValue struct {
	registry *typeRegistry
	typ      *structType
	goValue  reflect.Value
}

func (s *structValue) field(name ref.Val) (*structField, ref.Val) {
	text, ok := name.(types.String)
	if !ok {
		return nil, types.MaybeNoSuchOverloadErr(name)
	}
	s.registry.loadFields(s.typ)
	f := s.typ.fields[string(text)]
	if f == nil {
		return nil, types.NewErr("no such key: %s", text)
	}
	return f, nil
}

// Get implements traits.Indexer.
func (s *structValue) Get(name ref.Val) ref.Val {
	f, problem := s.field(name)
	if problem != nil {
		return problem
	}
	value, err := s.registry.readField(s, f)
	if err != nil {
		return types.WrapErr(err)
	}
	return s.registry.NativeToValue(value)
}

// IsSet implements traits.FieldTester.
func (s *structValue) IsSet(name ref.Val) ref.Val {
	f, problem := s.field(name)
	if problem != nil {
		return problem
	}
	return types.Bool(f.celType.IsSet(s))
}

// ConvertToNative implements ref.Val.
func (s *structValue) ConvertToNative(t reflect.Type) (any, error) {
	if s.goValue.Type().AssignableTo(t) {
		return s.goValue.Interface(), nil
	}
	return nil, fmt.Errorf("%s cannot be converted to %s", s.typ.name, t)
}

// ConvertToType implements ref.Val.
func (s *structValue) ConvertToType(t ref.Type) ref.Val {
	if t == types.TypeType {
		return s.typ.celType
	}
	return types.NewErr("%s cannot be converted to %s", s.typ.name, t.TypeName())
}

// Equal implements ref.Val.
func (s *structValue) Equal(other ref.Val) ref.Val {
	that, ok := other.(*structValue)
	return types.Bool(ok && that.goValue.Type() == s.goValue.Type() && reflect.DeepEqual(s.goValue.Interface(), that.goValue.Interface()))
}

// Type implements ref.Val.
func (s *structValue) Type() ref.Type { return s.typ.celType }

// Value implements ref.Val.
func (s *structValue) Value() any { return s }

// mapValue is a CEL map with string keys, backed by a Go map or a lookup function. It iterates in sorted key order.
type mapValue struct {
	registry *typeRegistry
	keys     []string
	get      func(key string) (ref.Val, bool)
}

func newMapValue(r *typeRegistry, v reflect.Value) *mapValue {
	m := &mapValue{registry: r, get: func(key string) (ref.Val, bool) {
		item := v.MapIndex(reflect.ValueOf(key).Convert(v.Type().Key()))
		if !item.IsValid() {
			return nil, false
		}
		return r.wrapValue(item), true
	}}
	for _, key := range v.MapKeys() { // any order: the keys are sorted below
		m.keys = append(m.keys, key.String())
	}
	slices.Sort(m.keys)
	return m
}

// wrapGoMap wraps a Go map with string keys as a CEL map.
func wrapGoMap[T any](r *typeRegistry, of map[string]T) *mapValue {
	return &mapValue{r, slices.Sorted(maps.Keys(of)), func(key string) (ref.Val, bool) {
		item, ok := of[key]
		if !ok {
			return nil, false
		}
		return r.wrapValue(reflect.ValueOf(item)), true
	}}
}

// Find implements traits.Mapper.
func (m *mapValue) Find(key ref.Val) (ref.Val, bool) {
	text, ok := key.(types.String)
	if !ok {
		return nil, false
	}
	return m.get(string(text))
}

// Get implements traits.Indexer.
func (m *mapValue) Get(key ref.Val) ref.Val {
	if v, found := m.Find(key); found {
		return v
	}
	return types.NewErr("no such key: %v", key.Value())
}

// Contains implements traits.Container.
func (m *mapValue) Contains(key ref.Val) ref.Val {
	_, found := m.Find(key)
	return types.Bool(found)
}

// Size implements traits.Sizer.
func (m *mapValue) Size() ref.Val { return types.Int(len(m.keys)) }

// Iterator implements traits.Iterable.
func (m *mapValue) Iterator() traits.Iterator {
	return types.NewStringList(m.registry, m.keys).Iterator()
}

// ConvertToNative implements ref.Val.
func (m *mapValue) ConvertToNative(t reflect.Type) (any, error) {
	return nil, fmt.Errorf("a map cannot be converted to %s", t)
}

// ConvertToType implements ref.Val.
func (m *mapValue) ConvertToType(t ref.Type) ref.Val {
	if t == types.MapType {
		return m
	}
	return types.NewErr("a map cannot be converted to %s", t.TypeName())
}

// Equal implements ref.Val.
func (m *mapValue) Equal(other ref.Val) ref.Val {
	that, ok := other.(traits.Mapper)
	if !ok || that.Size() != m.Size() {
		return types.False
	}
	for _, key := range m.keys {
		mine, _ := m.get(key)
		theirs, found := that.Find(types.String(key))
		if !found || mine.Equal(theirs) != types.True {
			return types.False
		}
	}
	return types.True
}

// Type implements ref.Val.
func (m *mapValue) Type() ref.Type { return types.MapType }

// Value implements ref.Val.
func (m *mapValue) Value() any { return m }

// formatValue formats a CEL value for the details of an expectation result.
func formatValue(v ref.Val) string {
	switch v := v.(type) {
	case types.String:
		return fmt.Sprintf("%q", string(v))
	case types.Bool, types.Int, types.Uint, types.Double:
		return fmt.Sprint(v.Value())
	case types.Duration:
		return v.Duration.Truncate(time.Millisecond).String()
	case types.Timestamp:
		return v.Format(time.RFC3339)
	case types.Null:
		return "null"
	case quantityValue:
		return v.quantity.String()
	case *structValue:
		return v.String()
	case traits.Lister:
		var items []string
		for it := v.Iterator(); it.HasNext() == types.True; {
			if len(items) == 8 {
				items = append(items, "...")
				break
			}
			items = append(items, formatValue(it.Next()))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case *mapValue:
		return "{" + strings.Join(v.keys, ", ") + "}"
	}
	return v.Type().TypeName()
}

// String returns the object's name, or its type name if it has none.
func (s *structValue) String() string {
	if v := s.goValue; v.CanAddr() {
		if meta, ok := v.Addr().Interface().(metav1.Object); ok {
			return meta.GetName()
		}
	}
	if name := s.goValue.FieldByName("Name"); name.IsValid() && name.Kind() == reflect.String {
		return name.String()
	}
	return s.typ.name
}
