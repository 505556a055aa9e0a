package gateway

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

// recordedMessage is the JSON form of a ClientMessage in a recording. A body that is not printable text is stored in
// BinaryBody.
type recordedMessage struct {
	At         string        `json:"at"`
	Action     MessageAction `json:"does"`
	Connection int           `json:"connection"`
	Call       int           `json:"call,omitempty"`
	API        string        `json:"api,omitempty"`
	Address    string        `json:"address,omitempty"`
	Method     string        `json:"method,omitempty"`
	URL        string        `json:"url,omitempty"`
	Header     Header        `json:"header,omitempty"`
	Streaming  bool          `json:"streams,omitempty"`
	Body       string        `json:"body,omitempty"`
	BinaryBody []byte        `json:"base64,omitempty"`
}

// FormatRecording encodes messages as text, with one JSON object per line.
func FormatRecording(messages []*ClientMessage) string {
	var text bytes.Buffer
	out := json.NewEncoder(&text)
	out.SetEscapeHTML(false)
	for _, m := range messages {
		l := recordedMessage{m.At.String(), m.Action, m.Connection, m.Call, m.API, m.Address, m.Method, m.URL, m.Header, m.HasStreamingBody,
			m.Body, nil}
		if !utf8.ValidString(m.Body) || strings.ContainsFunc(m.Body, isUnprintable) {
			l.Body, l.BinaryBody = "", []byte(m.Body)
		}
		_ = out.Encode(l) // cannot fail: the value contains only strings and numbers
	}
	return strings.ReplaceAll(text.String(), "$", `\u0024`) // in a scenario file, ${name} would be expanded as a parameter
}

// isUnprintable reports whether r would make a recording hard to read or is not allowed in YAML.
func isUnprintable(r rune) bool {
	return r < ' ' && r != '\n' && r != '\t' || r >= 0x7f && r < 0xa0 || r == 0xfeff || r == 0xfffe || r == 0xffff
}

// ReadRecording parses the output of FormatRecording for a cluster with the given ports. Errors include the line
// number, starting at 1.
func ReadRecording(text string, ports []Port) (messages []*ClientMessage, err error) {
	number := 0
	last := time.Duration(0)
	seen := seenConnectionsAndCalls{}
	for text := range strings.Lines(text) {
		number++
		if strings.TrimSpace(text) == "" {
			continue
		}
		m, err := parseRecordingLine(text)
		if err == nil && m.At < last {
			err = fmt.Errorf("at: %s is before the line above (%s)", m.At, last)
		}
		if err == nil {
			err = cmp.Or(seen.add(m), checkPortServesAPI(m, ports))
		}
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		messages, last = append(messages, m), m.At
	}
	return messages, nil
}

// seenConnectionsAndCalls maps a (connection, call) number pair to the ActionConnect or ActionRequest message that opened it. Entries are
// never removed, because a real client may send one more message after the connection or call has ended.
type seenConnectionsAndCalls map[[2]int]*ClientMessage

// add records m. It returns an error if m reuses a number or refers to a connection or call that no earlier line
// opened.
func (c seenConnectionsAndCalls) add(m *ClientMessage) error {
	connection, call := c[[2]int{m.Connection, 0}], c[[2]int{m.Connection, m.Call}]
	ofCall, begins := m.Action != ActionConnect && m.Action != ActionClose, m.Action == ActionConnect || m.Action == ActionRequest
	switch {
	case m.Connection < 1:
		return fmt.Errorf("connection: %d, want a number from 1 on", m.Connection)
	case ofCall && m.Call < 1:
		return fmt.Errorf("call: %d, want a number from 1 on", m.Call)
	case !ofCall && m.Call != 0:
		return fmt.Errorf("call: a line that does %q has no call", m.Action)
	case m.Action != ActionConnect && connection == nil:
		return fmt.Errorf("connection: no line above opens connection %d", m.Connection)
	case m.Action == ActionConnect && connection != nil:
		return fmt.Errorf("connection: %d was opened at %s already; each connection needs its own number", m.Connection,
			connection.At)
	case m.Action == ActionRequest && call != nil:
		return fmt.Errorf("call: %d was begun at %s already; each call needs its own number", m.Call, call.At)
	case begins:
		c[[2]int{m.Connection, m.Call}] = m
	case call == nil:
		return fmt.Errorf("call: no line above begins call %d on connection %d", m.Call, m.Connection)
	case (m.Action == ActionSendBody || m.Action == ActionFinishBody) && !call.HasStreamingBody:
		return fmt.Errorf(`does: %q, but the request of call %d lacks "streams":true`, m.Action, m.Call)
	}
	return nil
}

// checkPortServesAPI returns an error if m dials an address at which the cluster does not serve the requested API.
func checkPortServesAPI(m *ClientMessage, ports []Port) error {
	if m.Action != ActionConnect {
		return nil
	}
	var addresses []string
	for _, p := range ports {
		if p.API == m.API {
			addresses = append(addresses, p.Address)
		}
	}
	if slices.Contains(addresses, m.Address) {
		return nil
	}
	return fmt.Errorf("address: %q, but this cluster offers %s at: %s", m.Address, m.API,
		cmp.Or(strings.Join(addresses, ", "), "no address"))
}

func parseRecordingLine(text string) (*ClientMessage, error) {
	var l recordedMessage
	in := json.NewDecoder(strings.NewReader(text))
	in.DisallowUnknownFields()
	if err := in.Decode(&l); err != nil {
		return nil, fmt.Errorf("want a JSON object as ksim serve --save writes it: %w", err)
	}
	if in.More() {
		return nil, errors.New("want one JSON object on each line, and nothing after it")
	}
	at, err := time.ParseDuration(l.At)
	actions := []MessageAction{ActionConnect, ActionRequest, ActionSendBody, ActionFinishBody, ActionCancel, ActionClose}
	switch {
	case err != nil || at <= 0:
		return nil, fmt.Errorf("at: %q, want a time after the start, such as 1m5.2s", l.At)
	case !slices.Contains(actions, l.Action):
		return nil, fmt.Errorf("does: %q, want one of %s", l.Action, actions)
	case l.Action == ActionConnect && l.API != KubernetesAPI && l.API != EtcdAPI:
		return nil, fmt.Errorf("api: %q, want %s or %s", l.API, KubernetesAPI, EtcdAPI)
	case l.Action == ActionRequest && (l.Method == "" || !strings.HasPrefix(l.URL, "/")):
		return nil, errors.New("a request needs a method, and a url that begins with /")
	}
	return &ClientMessage{at, l.Action, l.Connection, l.Call, l.API, l.Address, l.Method, l.URL, l.Header, l.Streaming,
		l.Body + string(l.BinaryBody)}, nil
}
