package debrief

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ksim/internal/teach/drill"
)

func TestAnExcerptKeepsTheHeaderAndTheDecidingLines(t *testing.T) {
	lines := []string{"NAME   STATUS"}
	for i := range 20 {
		lines = append(lines, fmt.Sprintf("web-%d  Running", i))
	}
	lines[5] = "web-4  Pending"
	assert.Equal(t, []OutputLine{{Text: "NAME   STATUS"}, {Omitted: 4}, {Text: "web-4  Pending", Deciding: true}, {Omitted: 15}},
		excerpt(drill.EvidenceOutput{Lines: lines, Pattern: regexp.MustCompile("Pending")}))
	assert.Len(t, excerpt(drill.EvidenceOutput{Lines: lines, Pattern: regexp.MustCompile("Running")}), 2+maxHighlightedLines)
	assert.Empty(t, excerpt(drill.EvidenceOutput{Pattern: regexp.MustCompile("Pending")}))
}

func TestALongTimelineLosesChangesButNoCommand(t *testing.T) {
	var entries []Entry
	for range 3 {
		entries = append(entries, Entry{Kind: KindCommand})
		for range 4 * maxChangesInARow {
			entries = append(entries, Entry{Kind: KindFailure})
		}
	}
	short := shortenChanges(entries)
	require.Len(t, short, 3*(1+maxChangesInARow))
	for i, entry := range short {
		assert.Equal(t, i%(1+maxChangesInARow) == 0, entry.Kind == KindCommand)
	}
}
