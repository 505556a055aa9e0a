package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/scenario/runner"
	"ksim/sim/api"
)

// plainDocument has its events last, both in the order of its fields and in the alphabetical order that YAML uses.
type plainDocument struct {
	Comment string                  `json:"comment"`
	Events  []runner.TraceEventJSON `json:"events,omitzero"`
}

type splittableDocument plainDocument

func (d splittableDocument) SplitOffEvents() (any, []runner.TraceEventJSON) {
	return plainDocument{Comment: d.Comment}, d.Events
}

// documentWithAwkwardText returns a document whose strings look like the text at which documents are cut and joined.
func documentWithAwkwardText(events int) splittableDocument {
	messages := []string{"]\n}", "two\nlines\n\n", "events:\n- ü <\u2028>", strings.Repeat("a long line ", 20)}
	d := splittableDocument{Comment: "\n}\n\n", Events: []runner.TraceEventJSON{}}
	for i := range events {
		message := messages[i%len(messages)]
		d.Events = append(d.Events, runner.TraceEventJSON{Seq: uint64(i), Message: message})
	}
	return d
}

// encodeAtOnce returns what the libraries make of the documents.
func encodeAtOnce(t *testing.T, format EnumFlagValue, documents []splittableDocument) string {
	var all any = documents
	if len(documents) == 1 {
		all = documents[0]
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	switch format {
	case "yaml":
		encoded, err := api.MarshalYAML(all)
		require.NoError(t, err)
		text.Write(encoded)
	case "json":
		encoder.SetIndent("", "  ")
		require.NoError(t, encoder.Encode(all))
	case "jsonl":
		for _, d := range documents {
			require.NoError(t, encoder.Encode(d))
		}
	}
	return text.String()
}

func TestEventsOneByOneGiveTheSameTextAsAllAtOnce(t *testing.T) {
	for _, format := range []EnumFlagValue{"json", "jsonl", "yaml"} {
		for _, eventCounts := range [][]int{{}, {0}, {1}, {2}, {9}, {0, 6, 3}} {
			t.Run(fmt.Sprint(format, eventCounts), func(t *testing.T) {
				documents := []splittableDocument{}
				var plain []plainDocument
				for _, count := range eventCounts {
					d := documentWithAwkwardText(count)
					documents = append(documents, d)
					plain = append(plain, plainDocument(d))
				}
				want := encodeAtOnce(t, format, documents)
				var oneByOne, whole strings.Builder
				require.NoError(t, WriteDocuments(&oneByOne, format, documents))
				assert.Equal(t, want, oneByOne.String())
				require.NoError(t, WriteDocuments(&whole, format, plain))
				assert.Equal(t, want, whole.String())
			})
		}
	}
}

// fullDisk accepts a number of writes and then fails.
type fullDisk struct {
	writesLeft   int
	largestWrite int
}

var errDiskFull = errors.New("no space left on device")

func (d *fullDisk) Write(p []byte) (int, error) {
	d.writesLeft--
	if d.writesLeft < 0 {
		return 0, errDiskFull
	}
	d.largestWrite = max(d.largestWrite, len(p))
	return len(p), nil
}

func TestEventsAreWrittenInSmallPiecesUntilAWriteFails(t *testing.T) {
	documents := []splittableDocument{documentWithAwkwardText(1000)}
	for _, format := range []EnumFlagValue{"json", "jsonl", "yaml"} {
		disk := &fullDisk{writesLeft: 5}
		require.ErrorIs(t, WriteDocuments(disk, format, documents), errDiskFull, format)
		assert.Equal(t, -1, disk.writesLeft, "%s: nothing is written after the error", format)
		assert.Less(t, disk.largestWrite, 1000, format)
	}
}
