package condition

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// typeRegistry is a CEL type provider that exposes Go structs under their JSON field names, and wraps their values without
// converting them.
type typeRegistry struct {
	*types.Registry
	structs    map[string]*structType
	byType     map[reflect.Type]*structType
	predicates map[string]predicate // predicates compiled from list macros, keyed by their source text
	// maps each unknown field name to the struct in which it was looked up, for error hints
	structByUnknownField map[string]*structType
	// omittedBoolsAreFalse makes an unset omitempty boolean read as false. For Kubernetes objects, reading one is an error instead, as in the
	// API server's CEL.
	omittedBoolsAreFalse bool
}

// structType is the CEL view of a Go struct type.
type structType struct {
	name         string
	celType      *types.Type
	goType       reflect.Type
	fields       map[string]*structField
	fieldNames   []string
	fieldsLoaded bool
}

type structField struct {
	name           string
	index          []int
	omitEmpty      bool
	celType        *types.FieldType
	compute        func(v reflect.Value) any // if set, computes a field that does not exist in the Go type; index is then unused
	isOptionalBool bool                      // the field is a boolean that JSON omits if it is false
}

var (
	timeType          = reflect.TypeFor[time.Time]()
	metaTimeType      = reflect.TypeFor[metav1.Time]()
	metaMicroTimeType = reflect.TypeFor[metav1.MicroTime]()
	metaDurationType  = reflect.TypeFor[metav1.Duration]()
	durationType      = reflect.TypeFor[time.Duration]()
	quantityType      = reflect.TypeFor[resource.Quantity]()
	intOrStringType   = reflect.TypeFor[intstr.IntOrString]()
)

func newRegistry() (*typeRegistry, error) {
	base, err := types.NewRegistry()
	if err != nil {
		return nil, err
	}
	return &typeRegistry{Registry: base, structs: map[string]*structType{}, byType: map[reflect.Type]*structType{},
		predicates: map[string]predicate{}, structByUnknownField: map[string]*structType{}}, nil
}

// structOf returns the CEL type of a Go struct, registering it on first use.
func (r *typeRegistry) structOf(t reflect.Type) *structType {
	if known := r.byType[t]; known != nil {
		return known
	}
	name := strings.ReplaceAll(t.String(), "condition.", "ksim.")
	if other := r.structs[name]; other != nil {
		name = t.PkgPath() + "." + t.Name()
	}
	s := &structType{name: name, goType: t, fields: map[string]*structField{}}
	s.celType = types.NewObjectType(name)
	r.structs[name], r.byType[t] = s, s
	return s
}

// loadFields builds the field table of a struct type on first use.
func (r *typeRegistry) loadFields(s *structType) {
	if s.fieldsLoaded {
		return
	}
	s.fieldsLoaded = true
	r.addFields(s, s.goType, nil)
	slices.Sort(s.fieldNames)
}

func (r *typeRegistry) addFields(s *structType, t reflect.Type, index []int) {
	for i := range t.NumField() {
		f := t.Field(i)
		tag, options, _ := strings.Cut(f.Tag.Get("json"), ",")
		at := append(slices.Clone(index), i)
		if !f.IsExported() || tag == "-" || f.Tag.Get("json") == "" && !f.Anonymous {
			continue
		}
		if tag == "" {
			if f.Type.Kind() == reflect.Struct {
				r.addFields(s, f.Type, at)
			}
			continue
		}
		omit := strings.Contains(options, "omitempty") || strings.Contains(options, "omitzero")
		r.addField(s, &structField{name: tag, index: at, omitEmpty: omit, isOptionalBool: omit && f.Type.Kind() == reflect.Bool},
			r.celType(f.Type, omit))
	}
}

func (r *typeRegistry) addField(s *structType, f *structField, t *types.Type) {
	f.celType = &types.FieldType{Type: t,
		IsSet: func(target any) bool {
			_, err := r.readField(target, f)
			return err == nil
		},
		GetFrom: func(target any) (any, error) {
			value, err := r.readField(target, f)
			if err != nil && f.isOptionalBool && r.omittedBoolsAreFalse {
				return types.False, nil
			}
			return value, err
		},
	}
	s.fields[f.name] = f
	s.fieldNames = append(s.fieldNames, f.name)
}

// readField reads a struct field. It returns a "no such key" error for a field that JSON encoding would omit.
func (r *typeRegistry) readField(target any, f *structField) (any, error) {
	obj, ok := target.(*structValue)
	if !ok {
		return nil, fmt.Errorf("no such key: %s", f.name)
	}
	if f.compute != nil {
		return f.compute(obj.goValue), nil
	}
	v := obj.goValue.FieldByIndex(f.index)
	if v.Kind() == reflect.Pointer {
		if v.IsNil() {
			return nil, fmt.Errorf("no such key: %s", f.name)
		}
		v = v.Elem()
	} else if f.omitEmpty && isEmptyValue(v) {
		return nil, fmt.Errorf("no such key: %s", f.name)
	}
	return r.wrapValue(v), nil
}

func isEmptyValue(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Map, reflect.Slice:
		return v.Len() == 0
	case reflect.Struct:
		return v.Type() == metaTimeType && v.IsZero() || v.Type() == metaMicroTimeType && v.IsZero()
	}
	return v.IsZero()
}

// celType returns the static CEL type of a Go type. If optional is true, scalar types are nullable so that they can be
// compared with null.
func (r *typeRegistry) celType(t reflect.Type, optional bool) *types.Type {
	if t.Kind() == reflect.Pointer {
		return r.celType(t.Elem(), true)
	}
	switch t {
	case timeType, metaTimeType, metaMicroTimeType:
		return types.TimestampType
	case metaDurationType, durationType:
		return types.DurationType
	case quantityType:
		return types.StringType
	case intOrStringType:
		return types.DynType
	}
	switch t.Kind() {
	case reflect.String:
		return nullableIfOptional(types.StringType, optional)
	case reflect.Bool:
		return nullableIfOptional(types.BoolType, optional)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return nullableIfOptional(types.IntType, optional)
	case reflect.Float32, reflect.Float64:
		return nullableIfOptional(types.DoubleType, optional)
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return types.BytesType
		}
		return types.NewListType(r.celType(t.Elem(), false))
	case reflect.Map:
		return types.NewMapType(types.StringType, r.celType(t.Elem(), false))
	case reflect.Struct:
		return r.structOf(t).celType
	}
	return types.DynType
}

func nullableIfOptional(t *types.Type, optional bool) *types.Type {
	if optional {
		return types.NewNullableType(t)
	}
	return t
}

// FindStructType implements types.Provider.
func (r *typeRegistry) FindStructType(name string) (*types.Type, bool) {
	if s := r.structs[name]; s != nil {
		return types.NewTypeTypeWithParam(s.celType), true
	}
	return r.Registry.FindStructType(name)
}

// FindStructFieldNames implements types.Provider.
func (r *typeRegistry) FindStructFieldNames(name string) ([]string, bool) {
	if s := r.structs[name]; s != nil {
		r.loadFields(s)
		return s.fieldNames, true
	}
	return r.Registry.FindStructFieldNames(name)
}

// FindStructFieldType implements types.Provider.
func (r *typeRegistry) FindStructFieldType(name, fieldName string) (*types.FieldType, bool) {
	if s := r.structs[name]; s != nil {
		r.loadFields(s)
		if f := s.fields[fieldName]; f != nil {
			return f.celType, true
		}
		r.structByUnknownField[fieldName] = s
		return nil, false
	}
	return r.Registry.FindStructFieldType(name, fieldName)
}

// NativeToValue implements types.Adapter.
func (r *typeRegistry) NativeToValue(value any) ref.Val {
	switch value := value.(type) {
	case ref.Val:
		return value
	case reflect.Value:
		return r.wrapValue(value)
	}
	return r.Registry.NativeToValue(value)
}
