package api

import (
	"maps"
	"reflect"
)

// share has a decoded value take from a similar one whatever is equal in both: texts, lists, and what pointers lead to.
// So ten thousand pods of a template need the memory of few. It reports whether all is equal. Nobody changes a decoded
// object, so nobody sees the difference.
func share(v, like reflect.Value) bool {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() || like.IsNil() {
			return v.IsNil() && like.IsNil()
		}
		if v.Pointer() != like.Pointer() && !share(v.Elem(), like.Elem()) {
			return false
		}
	case reflect.Slice:
		same := v.Len() == like.Len()
		if same && v.Pointer() == like.Pointer() {
			return true
		}
		for i := range min(v.Len(), like.Len()) {
			same = share(v.Index(i), like.Index(i)) && same
		}
		if !same || v.IsNil() != like.IsNil() {
			return false
		}
	case reflect.Map:
		texts, ok := v.Interface().(map[string]string)
		if !ok {
			return v.Len() == 0 && like.Len() == 0
		}
		if !maps.Equal(texts, like.Interface().(map[string]string)) {
			return false
		}
	case reflect.Struct:
		if v.NumField() > 0 && !v.Field(0).CanSet() { // a time, an amount
			return v.Type().Comparable() && v.Equal(like)
		}
		same := true
		for i := range v.NumField() {
			same = share(v.Field(i), like.Field(i)) && same
		}
		return same
	default:
		if !v.Equal(like) {
			return false
		}
		if v.Kind() != reflect.String {
			return true
		}
	}
	v.Set(like)
	return true
}
