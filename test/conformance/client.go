package conformance

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// Client sends cases to an API server, real or simulated.
type Client struct {
	URL   string
	HTTP  *http.Client
	Token string // a bearer token, or "" if the HTTP client authenticates with a certificate
	Wait  func() // lets two seconds pass on the server's clock
}

// Replay returns the compared responses of each case. The server must be new and have no controllers. The valid objects are
// created first, and lists and watches run before anything else is stored.
func (c *Client) Replay(cases []Case) ([][]Response, error) {
	responses := make([][]Response, len(cases))
	for phase := range 3 {
		for i := range cases {
			if replayPhaseOf(cases[i].Family) != phase {
				continue
			}
			var err error
			if responses[i], err = c.replayCase(&cases[i]); err != nil {
				return nil, fmt.Errorf("case %d: %w", i+1, err)
			}
		}
		c.Wait()
	}
	return responses, nil
}

func replayPhaseOf(family string) int {
	switch family {
	case FamilyBoot, FamilySeed:
		return 0
	case FamilyList, FamilyWatch:
		return 1
	}
	return 2
}

func (c *Client) replayCase(testCase *Case) ([]Response, error) {
	responses := []Response{}
	for _, r := range testCase.Requests {
		if r.Edit != nil {
			path, _, _ := strings.Cut(r.Path, "?")
			stored, err := c.Send(Request{Method: http.MethodGet, Path: path})
			if err != nil {
				return nil, err
			}
			if r.Body, err = json.Marshal(WithField(stored.Body, r.Edit[0].([]any), r.Edit[1])); err != nil {
				return nil, err
			}
		}
		got, err := c.Send(r)
		if err != nil {
			return nil, err
		}
		if r.Compared {
			responses = append(responses, got)
		}
	}
	return responses, nil
}

// Send makes one request. A watch must have a timeout of one second.
func (c *Client) Send(r Request) (Response, error) {
	request, err := http.NewRequest(r.Method, c.URL+r.Path, bytes.NewReader(r.Body))
	if err != nil {
		return Response{}, err
	}
	request.Header.Set("User-Agent", "twin") // The server derives the field manager from the User-Agent, so it must match the recordings.
	request.Header.Set("Accept", cmp.Or(r.Accept, "application/json"))
	if r.Body != nil {
		request.Header.Set("Content-Type", cmp.Or(r.ContentType, "application/json"))
	}
	if c.Token != "" {
		request.Header.Set("Authorization", "Bearer "+c.Token)
	}
	response, err := c.HTTP.Do(request)
	if err != nil {
		return Response{}, err
	}
	defer response.Body.Close()
	got := Response{Code: response.StatusCode}
	if request.URL.Query().Has("watch") && got.Code == http.StatusOK {
		c.Wait()
		events, err := readEvents(response.Body)
		got.Body = map[string]any{"events": events}
		return got, err
	}
	text, err := io.ReadAll(response.Body)
	if json.Unmarshal(text, &got.Body) != nil {
		got.Body = map[string]any{"text": string(text)}
	}
	return got, err
}

// readEvents returns the events of a watch, except for periodic bookmarks.
func readEvents(body io.Reader) ([]any, error) {
	events := []any{}
	for decoder := json.NewDecoder(body); decoder.More(); {
		var event map[string]any
		if err := decoder.Decode(&event); err != nil {
			return nil, err
		}
		if event["type"] != "BOOKMARK" || strings.Contains(fmt.Sprint(event), "annotations") {
			events = append(events, event)
		}
	}
	return events, nil
}

// WithField sets the field at a path of keys and indexes in a decoded JSON value, or removes it if value is RemovedFieldValue. It modifies
// and returns parent. As in JSON, indexes are of type float64. Nothing changes if the field's parent does not exist.
func WithField(parent any, path []any, value any) any {
	last := len(path) == 1
	switch parent := parent.(type) {
	case map[string]any:
		key, _ := path[0].(string)
		child, exists := parent[key]
		switch {
		case last && value == RemovedFieldValue:
			delete(parent, key)
		case last:
			parent[key] = value
		case exists:
			parent[key] = WithField(child, path[1:], value)
		}
	case []any:
		i := int(path[0].(float64))
		switch {
		case i >= len(parent):
		case last && value == RemovedFieldValue:
			return slices.Delete(parent, i, i+1)
		case last:
			parent[i] = value
		default:
			parent[i] = WithField(parent[i], path[1:], value)
		}
	}
	return parent
}
