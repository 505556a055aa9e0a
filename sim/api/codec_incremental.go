package api

import (
	"bytes"
	"errors"
	"math"
	"reflect"
	"strconv"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// Most writes change few fields of an object. Decoding only these saves time, and the versions of an
// object share the memory of the other fields.

// errNonCanonicalProtobuf reports a protobuf message with an unknown field or with fields out of order.
var errNonCanonicalProtobuf = errors.New("the message is not as Encode writes it")

// decodeIncremental is like Decode, but copies fields whose bytes are unchanged from the previous version.
func (c *Codec) decodeIncremental(r *Resource, value []byte, modRevision int64, before StoredObject) (Object, error) {
	newMsg, err := extractProtobufMessage(r, value)
	oldMsg, oldErr := extractProtobufMessage(r, before.Value)
	if _, typed := before.Object.(protoMessage); !typed || err != nil || oldErr != nil {
		return Decode(r, value, modRevision)
	}
	if r == StatefulSets { // setTypeMetaAndRevision mutates nested StatefulSet fields, so versions cannot share memory
		return Decode(r, value, modRevision)
	}
	obj := r.New()
	into := reflect.ValueOf(obj).Elem()
	into.Set(reflect.ValueOf(before.Object).Elem())
	if err := c.decodeChangedFields(into, newMsg, oldMsg); err != nil {
		return Decode(r, value, modRevision)
	}
	setTypeMetaAndRevision(r, obj, modRevision)
	return obj, nil
}

// decodeNewPod decodes a pod that has no previous version. The result shares memory with the last pod that had the same
// generateName.
func (c *Codec) decodeNewPod(value []byte, modRevision int64) (Object, error) {
	raw, _ := extractProtobufMessage(Pods, value) // any error is reported by decodeIncremental below
	meta, _ := leadingRepeatedProtoField(raw, 1)
	meta = protoFieldPayload(meta)
	name, _ := leadingRepeatedProtoField(meta, 1)
	generateName, _ := leadingRepeatedProtoField(meta[len(name):], 2)
	sibling := c.lastPodByGenerateName[string(generateName)]
	obj, err := c.decodeIncremental(Pods, value, modRevision, sibling)
	if err != nil {
		return nil, err
	}
	c.lastPodByGenerateName[string(generateName)] = StoredObject{append(sibling.Value[:0], value...), obj}
	return obj, nil
}

// decodeChangedFields updates into, a struct decoded from oldMsg, so that it matches newMsg.
func (c *Codec) decodeChangedFields(into reflect.Value, newMsg, oldMsg []byte) error {
	fields := c.protoFieldIndexes(into.Type())
	last := protowire.Number(0)
	for len(newMsg) > 0 || len(oldMsg) > 0 {
		number := min(firstProtoFieldNumber(newMsg), firstProtoFieldNumber(oldMsg))
		now, count := leadingRepeatedProtoField(newMsg, number)
		before, countBefore := now, count
		if !bytes.HasPrefix(oldMsg, now) || firstProtoFieldNumber(oldMsg[len(now):]) == number {
			before, countBefore = leadingRepeatedProtoField(oldMsg, number)
		}
		if number <= last || int(number) >= len(fields) || fields[number] < 0 || count+countBefore == 0 {
			return errNonCanonicalProtobuf
		}
		newMsg = newMsg[len(now):]
		oldMsg = oldMsg[len(before):]
		last = number
		if bytes.Equal(now, before) {
			continue
		}
		var err error
		switch field := into.Field(fields[number]); {
		case count == 1 && countBefore == 1 && c.isProtoStruct(field.Type()):
			err = c.decodeChangedFields(field, protoFieldPayload(now), protoFieldPayload(before))
		case count == countBefore && field.Kind() == reflect.Slice && field.Len() == count &&
			c.isProtoStruct(field.Type().Elem()):
			err = c.decodeItems(field, now, before)
		default:
			field.SetZero()
			if field.Kind() == reflect.Slice && count > 1 {
				field.Grow(count)
			}
			err = into.Addr().Interface().(protoMessage).Unmarshal(now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// decodeItems is like decodeChangedFields for a slice of structs whose length is unchanged. It allocates a new backing array.
func (c *Codec) decodeItems(list reflect.Value, newMsg, oldMsg []byte) error {
	old := list.Slice(0, list.Len())
	list.SetZero()
	list.Grow(old.Len())
	list.SetLen(old.Len())
	reflect.Copy(list, old)
	for i := range list.Len() {
		_, _, n := protowire.ConsumeField(newMsg)
		_, _, m := protowire.ConsumeField(oldMsg)
		if !bytes.Equal(newMsg[:n], oldMsg[:m]) {
			if err := c.decodeChangedFields(list.Index(i), protoFieldPayload(newMsg), protoFieldPayload(oldMsg)); err != nil {
				return err
			}
		}
		newMsg, oldMsg = newMsg[n:], oldMsg[m:]
	}
	return nil
}

// isProtoStruct reports whether t is a struct whose fields map directly to protobuf fields. Times and quantities do not
// qualify.
func (c *Codec) isProtoStruct(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && len(c.protoFieldIndexes(t)) > 0
}

// protoFieldIndexes returns a table from protobuf field number to struct field index in t. Unused numbers map to -1.
func (c *Codec) protoFieldIndexes(t reflect.Type) []int {
	fields, known := c.fieldIndexes[t]
	if known {
		return fields
	}
	for i := range t.NumField() {
		_, rest, _ := strings.Cut(t.Field(i).Tag.Get("protobuf"), ",") // the tag has the form "bytes,2,opt,name=spec"
		digits, _, _ := strings.Cut(rest, ",")
		if number, err := strconv.Atoi(digits); err == nil {
			for len(fields) <= number {
				fields = append(fields, -1)
			}
			fields[number] = i
		}
	}
	c.fieldIndexes[t] = fields
	return fields
}

// firstProtoFieldNumber returns the number of the first field in protobuf message m, or math.MaxInt32 if there is none.
func firstProtoFieldNumber(m []byte) protowire.Number {
	if number, _, n := protowire.ConsumeTag(m); n > 0 {
		return number
	}
	return math.MaxInt32
}

// leadingRepeatedProtoField returns the consecutive fields with the given number at the start of m, and their count. A repeated
// field occurs once per item.
func leadingRepeatedProtoField(m []byte, number protowire.Number) (fields []byte, count int) {
	end := 0
	for end < len(m) {
		found, _, n := protowire.ConsumeField(m[end:])
		if n < 0 || found != number {
			break
		}
		end, count = end+n, count+1
	}
	return m[:end], count
}

// protoFieldPayload returns the embedded message of a length-delimited protobuf field.
func protoFieldPayload(field []byte) []byte {
	_, _, n := protowire.ConsumeTag(field)
	m, _ := protowire.ConsumeBytes(field[max(n, 0):])
	return m
}
