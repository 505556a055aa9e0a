package catalog

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"ksim/internal/report/layout"
	"ksim/internal/scenario"
)

// The list fits the terminal: the least important columns are dropped first, and names and titles are never cut.
func TestListFitsTheTerminal(t *testing.T) {
	rows := []scenario.Summary{{Name: "node-failure", Level: "beginner", DurationMinutes: 12, Questions: true, Theme: "nodes",
		Title:    "A worker dies; six minutes later its pods are replaced elsewhere",
		ClaimIDs: []string{"C01", "C02", "C03"}}}
	for _, c := range []struct {
		width    int
		headings string
	}{
		{50, "NAME TITLE"},
		{80, "NAME TITLE"},
		{90, "NAME LEVEL TITLE"},
		{100, "NAME LEVEL TIME TITLE"},
		{140, "NAME LEVEL TIME ALSO CLAIMS TITLE"},
	} {
		var out bytes.Buffer
		writeSections(layout.Page{Writer: &out, Width: c.width}, groupByTheme(rows))
		heading, _, _ := strings.Cut(out.String(), "\n")
		require.Equal(t, c.headings, strings.Join(strings.Fields(heading), " "), "%d columns", c.width)
		for line := range strings.Lines(out.String()) {
			require.LessOrEqual(t, utf8.RuneCountInString(strings.TrimSuffix(line, "\n")), c.width, line)
		}
		for _, word := range append(strings.Fields(rows[0].Title), rows[0].Name) {
			require.Contains(t, out.String(), word)
		}
	}
}
