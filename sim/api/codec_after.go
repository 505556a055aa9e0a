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

// errIrregular says that a message has a field that its type lacks, or has its fields in an unusual order.
var errIrregular = errors.New("the message is not as Encode writes it")

// decodeAfter is Decode. It takes the fields whose bytes have not changed from the version before.
func (c *Codec) decodeAfter(r *Resource, value []byte, modRevision int64, before Stored) (Object, error) {
	is, err := rawMessage(r, value)
	was, unknown := rawMessage(r, before.Value)
	if _, typed := before.Object.(message); !typed || err != nil || unknown != nil {
		return Decode(r, value, modRevision)
	}
	if r == StatefulSets { // identify changes them, so they cannot share memory
		return Decode(r, value, modRevision)
	}
	obj := r.New()
	into := reflect.ValueOf(obj).Elem()
	into.Set(reflect.ValueOf(before.Object).Elem())
	if err := c.decodeChanges(into, is, was); err != nil {
		return Decode(r, value, modRevision)
	}
	identify(r, obj, modRevision)
	return obj, nil
}

// decodeNewPod is Decode. The pod shares what it can with the last one of the same template.
func (c *Codec) decodeNewPod(value []byte, modRevision int64) (Object, error) {
	raw, _ := rawMessage(Pods, value) // an error shows when the pod is decoded
	meta, _ := leading(raw, 1)
	meta = content(meta)
	name, _ := leading(meta, 1)
	generateName, _ := leading(meta[len(name):], 2)
	sibling := c.siblings[string(generateName)]
	obj, err := c.decodeAfter(Pods, value, modRevision, sibling)
	if err != nil {
		return nil, err
	}
	c.siblings[string(generateName)] = Stored{append(sibling.Value[:0], value...), obj}
	return obj, nil
}

// decodeChanges changes a struct that was decoded from the message was, so that it holds the message is.
func (c *Codec) decodeChanges(into reflect.Value, is, was []byte) error {
	fields, last := c.fieldsOf(into.Type()), protowire.Number(0)
	for len(is) > 0 || len(was) > 0 {
		number := min(firstField(is), firstField(was))
		now, count := leading(is, number)
		before, countBefore := now, count
		if !bytes.HasPrefix(was, now) || firstField(was[len(now):]) == number {
			before, countBefore = leading(was, number)
		}
		if number <= last || int(number) >= len(fields) || fields[number] < 0 || count+countBefore == 0 {
			return errIrregular
		}
		is = is[len(now):]
		was = was[len(before):]
		last = number
		if bytes.Equal(now, before) {
			continue
		}
		var err error
		switch field := into.Field(fields[number]); {
		case count == 1 && countBefore == 1 && c.numbersFields(field.Type()):
			err = c.decodeChanges(field, content(now), content(before))
		case count == countBefore && field.Kind() == reflect.Slice && field.Len() == count &&
			c.numbersFields(field.Type().Elem()):
			err = c.decodeItems(field, now, before)
		default:
			field.SetZero()
			if field.Kind() == reflect.Slice && count > 1 {
				field.Grow(count)
			}
			err = into.Addr().Interface().(message).Unmarshal(now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// decodeItems is decodeChanges for a list of structs that has kept its length. The list gets new memory.
func (c *Codec) decodeItems(list reflect.Value, is, was []byte) error {
	old := list.Slice(0, list.Len())
	list.SetZero()
	list.Grow(old.Len())
	list.SetLen(old.Len())
	reflect.Copy(list, old)
	for i := range list.Len() {
		_, _, n := protowire.ConsumeField(is)
		_, _, m := protowire.ConsumeField(was)
		if !bytes.Equal(is[:n], was[:m]) {
			if err := c.decodeChanges(list.Index(i), content(is), content(was)); err != nil {
				return err
			}
		}
		is, was = is[n:], was[m:]
	}
	return nil
}

// numbersFields reports whether a type is a struct whose fields are those of its message. A time or a quantity is not.
func (c *Codec) numbersFields(t reflect.Type) bool {
	return t.Kind() == reflect.Struct && len(c.fieldsOf(t)) > 0
}

// fieldsOf returns the index in a struct for each field number of its message, or -1.
func (c *Codec) fieldsOf(t reflect.Type) []int {
	fields, known := c.numbered[t]
	if known {
		return fields
	}
	for i := range t.NumField() {
		_, rest, _ := strings.Cut(t.Field(i).Tag.Get("protobuf"), ",") // as in bytes,2,opt,name=spec
		digits, _, _ := strings.Cut(rest, ",")
		if number, err := strconv.Atoi(digits); err == nil {
			for len(fields) <= number {
				fields = append(fields, -1)
			}
			fields[number] = i
		}
	}
	c.numbered[t] = fields
	return fields
}

// firstField returns the number of a message's first field, or the greatest number if there is none.
func firstField(m []byte) protowire.Number {
	if number, _, n := protowire.ConsumeTag(m); n > 0 {
		return number
	}
	return math.MaxInt32
}

// leading returns the fields of one number at the start of a message, and how many they are. A list has one for each
// item.
func leading(m []byte, number protowire.Number) (fields []byte, count int) {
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

// content returns the message that a field holds.
func content(field []byte) []byte {
	_, _, n := protowire.ConsumeTag(field)
	m, _ := protowire.ConsumeBytes(field[max(n, 0):])
	return m
}
