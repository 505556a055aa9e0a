package api

import (
	"bytes"
	"encoding/json"
	"strconv"

	yamlv2 "go.yaml.in/yaml/v2"
)

// MarshalYAML encodes a value as YAML, with the keys of its JSON form in alphabetical order. It returns an error only if the value
// has no JSON form.
//
// The result is that of sigs.k8s.io/yaml.Marshal. That function reads the JSON with a YAML parser, and therefore fails on some
// strings that a user can supply: those with the character DEL, for example, and keys of more than 1,024 characters.
func MarshalYAML(value any) ([]byte, error) {
	encoded, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	decoder := json.NewDecoder(bytes.NewReader(encoded))
	decoder.UseNumber()
	var generic any
	if err := decoder.Decode(&generic); err != nil {
		return nil, err
	}
	return yamlv2.Marshal(keepUnsignedNumbers(generic))
}

// keepUnsignedNumbers replaces the non-negative integers in decoded JSON by uint64 values. The YAML encoder would round a json.Number
// that does not fit an int64, such as a large seed.
func keepUnsignedNumbers(value any) any {
	switch value := value.(type) {
	case json.Number:
		if n, err := strconv.ParseUint(value.String(), 10, 64); err == nil {
			return n
		}
	case []any:
		for i := range value {
			value[i] = keepUnsignedNumbers(value[i])
		}
	case map[string]any:
		for key := range value { // any order: each value is replaced independently
			value[key] = keepUnsignedNumbers(value[key])
		}
	}
	return value
}
