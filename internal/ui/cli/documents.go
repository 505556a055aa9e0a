package cli

import (
	"encoding/json"
	"io"
	"strings"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

const jsonIndent = "  "

// DocumentWithEvents is a document whose field "events" can be too large to encode at once. The encoders for JSON and YAML need
// many times the size of their output in memory, and the events of a large run take hundreds of megabytes. Even buffers of a
// megabyte are too large near the memory limit, because a simulation leaves the heap fragmented.
type DocumentWithEvents interface {
	// SplitOffEvents returns the document without the field "events", and the value of that field. Other fields must remain.
	SplitOffEvents() (rest any, events []runner.TraceEventJSON)
}

// WriteDocuments writes documents as "json", "yaml" or "jsonl". In JSON and YAML, a single document is written on its
// own and several as an array. The events of a DocumentWithEvents come after its other fields, and are encoded one at a time.
// After an error, the output may be incomplete.
func WriteDocuments[T any](w io.Writer, format EnumFlagValue, documents []T) error {
	out := &documentWriter{errorTrackingWriter{underlying: w}}
	switch {
	case format == "jsonl":
		for _, document := range documents {
			out.writeJSON(document, jsonLayout{})
			out.writeStrings("\n")
		}
	case len(documents) == 0:
		out.writeStrings("[]\n")
	case format == "yaml":
		for _, document := range documents {
			out.writeYAML(document, len(documents) > 1)
		}
	case len(documents) == 1:
		out.writeJSON(documents[0], jsonLayout{indent: jsonIndent})
		out.writeStrings("\n")
	default:
		item := jsonLayout{indent: jsonIndent, depth: 1}
		separator := "["
		for _, document := range documents {
			out.writeStrings(separator, item.lineBreak())
			out.writeJSON(document, item)
			separator = ","
		}
		out.writeStrings("\n]\n")
	}
	return out.Err
}

// WriteJSON writes v as indented JSON.
func WriteJSON(w io.Writer, v any) error {
	return WriteDocuments(w, "json", []any{v})
}

// jsonLayout says how a JSON value is indented. The zero value puts it on one line.
type jsonLayout struct {
	indent string // for each level of nesting
	depth  int    // the number of arrays and objects around the value
}

// nested returns the layout of the value's fields or items.
func (l jsonLayout) nested() jsonLayout { return jsonLayout{indent: l.indent, depth: l.depth + 1} }

// lineBreak returns the white space that begins a new line at the value's depth.
func (l jsonLayout) lineBreak() string {
	if l.indent == "" {
		return ""
	}
	return "\n" + strings.Repeat(l.indent, l.depth)
}

// colon returns the text between a key and its value.
func (l jsonLayout) colon() string {
	if l.indent == "" {
		return ":"
	}
	return ": "
}

// documentWriter writes documents piece by piece. After the first error, which it keeps in Err, it writes nothing more.
type documentWriter struct{ errorTrackingWriter }

func (w *documentWriter) writeStrings(parts ...string) {
	if w.Err == nil {
		_, _ = io.WriteString(w, strings.Join(parts, "")) // Write records the error.
	}
}

// writeJSON writes one document, without a final newline.
func (w *documentWriter) writeJSON(document any, layout jsonLayout) {
	splittable, ok := document.(DocumentWithEvents)
	if !ok {
		w.writeStrings(w.encodeJSON(document, layout))
		return
	}
	rest, events := splittable.SplitOffEvents()
	field := layout.nested()
	endOfObject := layout.lineBreak() + "}"
	otherFields := strings.TrimSuffix(w.encodeJSON(rest, layout), endOfObject)
	w.writeStrings(otherFields, ",", field.lineBreak(), `"events"`, field.colon())
	if len(events) == 0 {
		w.writeStrings("[]", endOfObject)
		return
	}
	item := field.nested()
	separator := "["
	for _, event := range events {
		w.writeStrings(separator, item.lineBreak(), w.encodeJSON(event, item))
		separator = ","
	}
	w.writeStrings(field.lineBreak(), "]", endOfObject)
}

func (w *documentWriter) encodeJSON(value any, layout jsonLayout) string {
	if w.Err != nil {
		return ""
	}
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent(strings.Repeat(layout.indent, layout.depth), layout.indent)
	w.Err = encoder.Encode(value)
	return strings.TrimSuffix(text.String(), "\n")
}

// writeYAML writes one document, as an item of a top-level array if isItem is set.
func (w *documentWriter) writeYAML(document any, isItem bool) {
	splittable, ok := document.(DocumentWithEvents)
	if !ok {
		w.writeStrings(w.encodeYAML(document, isItem))
		return
	}
	rest, events := splittable.SplitOffEvents()
	w.writeStrings(w.encodeYAML(rest, isItem))
	if isItem {
		w.writeStrings("  ")
	}
	if len(events) == 0 {
		w.writeStrings("events: []\n")
		return
	}
	w.writeStrings("events:\n")
	for _, event := range events {
		// Encoding the event under the key gives it the right indentation. The line with the key is then dropped.
		_, item, _ := strings.Cut(w.encodeYAML(map[string]any{"events": []any{event}}, isItem), "\n")
		w.writeStrings(item)
	}
}

func (w *documentWriter) encodeYAML(value any, isItem bool) string {
	if w.Err != nil {
		return ""
	}
	if isItem {
		value = []any{value}
	}
	var text []byte
	text, w.Err = api.MarshalYAML(value)
	return string(text)
}
