// Package quantity keeps quantities with absurd exponents, such as 1e1000000000, out of the simulation. Upstream accepts
// them, and then computes with numbers of that many digits whenever it rounds or compares them.
package quantity

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// ErrExponentTooLarge is the error for a quantity whose exponent has more than maxExponentDigits digits.
var ErrExponentTooLarge = errors.New("ksim refuses quantities with an exponent beyond 999")

const maxExponentDigits = 3

// Parse is resource.ParseQuantity, except that it refuses absurd exponents.
func Parse(text string) (resource.Quantity, error) {
	if hasLongExponent(text) {
		return resource.Quantity{}, ErrExponentTooLarge
	}
	return resource.ParseQuantity(text)
}

// hasLongExponent reports whether text contains something that looks like an absurd exponent.
func hasLongExponent[T string | []byte](text T) bool {
	for i := range len(text) {
		if text[i] != 'e' && text[i] != 'E' {
			continue
		}
		start := i + 1
		for start < len(text) && (text[start] == '+' || text[start] == '-' || text[start] == '0') {
			start++
		}
		end := start
		for end < len(text) && '0' <= text[end] && text[end] <= '9' {
			end++
		}
		if end-start > maxExponentDigits {
			return true
		}
	}
	return false
}

// CheckJSON returns ErrExponentTooLarge if decoding data into target would parse a quantity with an absurd exponent. Only quantity fields are
// checked, because other strings, such as hashes, can look like exponents. Invalid JSON is left for the decoder to report.
func CheckJSON(data []byte, target any) error {
	if !hasLongExponent(data) {
		return nil
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	var content any
	_ = decoder.Decode(&content) // on error, there is nothing to check
	return CheckUnstructured(content, target)
}

// CheckUnstructured is CheckJSON for content that has been decoded into maps and slices.
func CheckUnstructured(content, target any) error {
	if target != nil && anyQuantityHasLongExponent(content, reflect.TypeOf(target)) {
		return ErrExponentTooLarge
	}
	return nil
}

// anyQuantityHasLongExponent reports whether content has an absurd exponent in a place where the type t has a quantity.
func anyQuantityHasLongExponent(content any, t reflect.Type) bool {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	isQuantity := t == reflect.TypeFor[resource.Quantity]() || t == reflect.TypeFor[resource.QuantityValue]()
	switch content := content.(type) {
	case string:
		return isQuantity && hasLongExponent(content)
	case json.Number:
		return isQuantity && hasLongExponent(string(content))
	case []any:
		for _, element := range content {
			if t.Kind() == reflect.Slice && anyQuantityHasLongExponent(element, t.Elem()) {
				return true
			}
		}
	case map[string]any:
		for key, value := range content { // any order: only whether there is a match counts
			if member := memberType(t, key); member != nil && anyQuantityHasLongExponent(value, member) {
				return true
			}
		}
	}
	return false
}

// memberType returns the type that a key of a JSON object is decoded into, or nil if t has no such member.
func memberType(t reflect.Type, key string) reflect.Type {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	if t.Kind() != reflect.Struct {
		return nil
	}
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name == "" && field.Anonymous {
			if member := memberType(field.Type, key); member != nil {
				return member
			}
		} else if strings.EqualFold(name, key) { // some decoders ignore case
			return field.Type
		}
	}
	return nil
}
