package etcdapi

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	"ksim/sim"
	"ksim/sim/raft"
)

// field is a field of a protobuf message, and the field of a struct that holds its value.
type field struct {
	number protowire.Number
	name   string
}

// fieldsOf reads the layout of a struct.
func fieldsOf(t reflect.Type) (fields []field) {
	number := protowire.Number(0)
	for word := range strings.FieldsSeq(layoutOf(reflect.Zero(reflect.PointerTo(t)).Interface())) {
		number++
		if name, given, ok := strings.Cut(word, "="); ok {
			_, err := fmt.Sscan(given, &number)
			sim.Assert(err == nil, "the layout of %s: %v", t, err)
			word = name
		}
		fields = append(fields, field{number, word})
	}
	return fields
}

// marshal encodes the struct that message points to.
func marshal(message any) []byte {
	if kv, ok := message.(*raft.KeyValue); ok { // its value is no field, and there are many of them
		b := appendBytes(nil, 1, kv.Key)
		for i, n := range [...]int64{kv.CreateRevision, kv.ModRevision, kv.Version} {
			b = appendNumber(b, protowire.Number(2+i), uint64(n))
		}
		return appendNumber(appendBytes(b, 5, kv.Value()), 6, uint64(kv.Lease))
	}
	var b []byte
	v := reflect.ValueOf(message).Elem()
	for _, f := range fieldsOf(v.Type()) {
		if value := v.FieldByName(f.name); value.Kind() == reflect.Struct || !value.IsZero() {
			b = appendValue(b, f.number, value)
		}
	}
	return b
}

func appendValue(b []byte, number protowire.Number, v reflect.Value) []byte {
	switch {
	case v.Kind() == reflect.Bool:
		return appendNumber(b, number, protowire.EncodeBool(v.Bool()))
	case v.CanInt():
		return appendNumber(b, number, uint64(v.Int()))
	case v.CanUint():
		return appendNumber(b, number, v.Uint())
	case v.Kind() == reflect.String:
		return appendPart(b, number, []byte(v.String()))
	case v.Kind() == reflect.Struct:
		return appendPart(b, number, marshal(v.Addr().Interface()))
	case v.Kind() == reflect.Pointer:
		return appendPart(b, number, marshal(v.Interface()))
	case isBytes(v):
		return appendBytes(b, number, v.Bytes())
	}
	for i := range v.Len() {
		b = appendValue(b, number, v.Index(i))
	}
	return b
}

func isBytes(v reflect.Value) bool { return v.Type() == reflect.TypeFor[[]byte]() }

func appendNumber(b []byte, number protowire.Number, n uint64) []byte {
	if n == 0 {
		return b
	}
	return protowire.AppendVarint(protowire.AppendTag(b, number, protowire.VarintType), n)
}

func appendBytes(b []byte, number protowire.Number, data []byte) []byte {
	if len(data) == 0 {
		return b
	}
	return appendPart(b, number, data)
}

func appendPart(b []byte, number protowire.Number, data []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), data)
}

// unmarshal decodes a request into the struct that into points to, which then shares the data. It skips unknown
// fields, as protobuf demands. Errors: a *raft.Error.
func unmarshal(data []byte, into any) error {
	err := decodeMessage(data, reflect.ValueOf(into).Elem(), 0)
	if raft.CodeOf(err) == raft.Unknown {
		return &raft.Error{Code: raft.Internal, Text: "grpc: error unmarshalling request: " + err.Error()}
	}
	return err
}

// maxDepth keeps nested messages from exhausting the stack. A member refuses transactions that are far less deep.
const maxDepth = 1000

func decodeMessage(data []byte, into reflect.Value, depth int) error {
	if depth > maxDepth {
		return errors.New("proto: exceeded maximum recursion depth")
	}
	fields := fieldsOf(into.Type())
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeField(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		_, _, tag := protowire.ConsumeTag(data)
		if i := slices.IndexFunc(fields, func(f field) bool { return f.number == number }); i >= 0 {
			if err := decodeValue(data[tag:n], kind, into.FieldByName(fields[i].name), depth); err != nil {
				return err
			}
		}
		data = data[n:]
	}
	return nil
}

// decodeValue decodes the value of one field, which ConsumeField has found to be complete.
func decodeValue(data []byte, kind protowire.Type, into reflect.Value, depth int) error {
	if into.Kind() == reflect.Slice && !isBytes(into) {
		return decodeElements(data, kind, into, depth)
	}
	numeric := into.Kind() == reflect.Bool || into.CanInt() || into.CanUint()
	switch {
	case numeric && kind == protowire.VarintType:
		n, _ := protowire.ConsumeVarint(data)
		return setNumber(into, n)
	case numeric || kind != protowire.BytesType:
		return fmt.Errorf("proto: wrong wireType = %d", kind)
	}
	content, _ := protowire.ConsumeBytes(data)
	switch into.Kind() {
	case reflect.String:
		into.SetString(string(content))
	case reflect.Slice:
		into.SetBytes(slices.Clip(content))
	case reflect.Pointer:
		into.Set(reflect.New(into.Type().Elem()))
		return decodeMessage(content, into.Elem(), depth+1)
	default:
		return decodeMessage(content, into, depth+1)
	}
	return nil
}

// decodeElements appends to a repeated field: one element, or all of a packed list of enums.
func decodeElements(data []byte, kind protowire.Type, into reflect.Value, depth int) error {
	if into.Type().Elem().Kind() != reflect.Uint8 || kind != protowire.BytesType {
		into.Set(reflect.Append(into, reflect.Zero(into.Type().Elem())))
		return decodeValue(data, kind, into.Index(into.Len()-1), depth)
	}
	for packed, _ := protowire.ConsumeBytes(data); len(packed) > 0; {
		_, n := protowire.ConsumeVarint(packed)
		if n < 0 {
			return protowire.ParseError(n)
		}
		if err := decodeElements(packed[:n], protowire.VarintType, into, depth); err != nil {
			return err
		}
		packed = packed[n:]
	}
	return nil
}

func setNumber(into reflect.Value, n uint64) error {
	switch {
	case into.Kind() == reflect.Bool:
		into.SetBool(n != 0)
	case into.CanInt():
		into.SetInt(int64(n))
	default:
		into.SetUint(n)
		return checkEnum(into.Interface(), n)
	}
	return nil
}
