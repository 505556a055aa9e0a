package conformance

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"os"
)

// Case is a test case: a sequence of API requests about one object. Field and Value describe how that object differs from the valid base
// object of its kind.
type Case struct {
	Kind     string          `json:"kind"`
	Family   string          `json:"fam"` // such as create, patch:merge or subresource:status
	Field    string          `json:"field"`
	Value    json.RawMessage `json:"value"`
	Requests []Request       `json:"rs"`
}

// The families of cases that are not replayed in the order of their file.
const (
	FamilyBoot  = "boot" // creates namespaces and other prerequisites of the valid objects
	FamilySeed  = "seed" // creates a valid object
	FamilyList  = "list"
	FamilyWatch = "watch"
)

// Request is an HTTP request to an API server.
type Request struct {
	Method      string          `json:"m"`
	Path        string          `json:"path"`
	Body        json.RawMessage `json:"body,omitempty"`
	ContentType string          `json:"ct,omitempty"`
	Accept      string          `json:"accept,omitempty"`
	Compared    bool            `json:"cmp"` // the response is recorded; other requests only prepare or clean up
	// Edit holds the path of a field and its new value. The body is then the stored object with this one change.
	Edit []any `json:"edit,omitempty"`
}

// RemovedFieldValue is the value of a change that removes the field.
const RemovedFieldValue = "<removed>"

// Response is a status code and a decoded body. The body of a watch is {"events": [...]}.
type Response struct {
	Code int            `json:"code"`
	Body map[string]any `json:"body"`
}

// ReadLines decodes a compressed file that has one JSON value per line.
func ReadLines[T any](path string) ([]T, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := gzip.NewReader(file)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var values []T
	for decoder := json.NewDecoder(text); decoder.More(); {
		var value T
		if err := decoder.Decode(&value); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", path, len(values)+1, err)
		}
		values = append(values, value)
	}
	return values, nil
}

// WriteLines writes the file that ReadLines reads.
func WriteLines[T any](path string, values []T) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	text, _ := gzip.NewWriterLevel(file, gzip.BestCompression) // cannot fail: the level is valid
	encoder := json.NewEncoder(text)
	for _, value := range values {
		if err := encoder.Encode(value); err != nil {
			return errors.Join(err, file.Close())
		}
	}
	return errors.Join(text.Close(), file.Close())
}
