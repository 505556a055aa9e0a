package story

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ksim/internal/report/layout"
)

// writeLargeFailure writes the report on a failure of many nodes: the node and pod counts over time, the rate limits that caused delays,
// and any warnings. It writes nothing if l is nil.
func writeLargeFailure(w io.Writer, l *LargeFailure, style Style) {
	if l == nil {
		return
	}
	paragraph := func(mark string, tone TextTone, text string) {
		lines := layout.WrapProse(style.Colorize(tone, text), max(style.Width-layout.Width(mark), 24))
		fmt.Fprintln(w, strings.Join(layout.WithPrefix(mark, lines), "\n"))
	}
	fmt.Fprintln(w)
	paragraph("  ", ToneStrong, "Counts over time")
	for _, line := range l.tableLines(style.Width) {
		fmt.Fprintln(w, line)
	}
	if legend := l.Table().Legend; legend != "" {
		paragraph("  ", ToneDetail, legend)
	}
	if len(l.RateLimits) > 0 {
		fmt.Fprintln(w)
		paragraph("  ", ToneStrong, "Rate limits that caused delays")
	}
	for _, line := range l.RateLimitLines() {
		paragraph("  - ", TonePlain, line)
	}
	if l.Unfinished != "" {
		fmt.Fprintln(w)
		paragraph("  ", ToneStrong, l.Unfinished)
	}
	fmt.Fprintln(w)
	paragraph("  ", ToneDetail, l.Caveat)
}

// tableLines lays out the counts for a terminal of the given width. If the table is too wide, it leaves out the columns that are always
// zero. If that is not enough, it makes one table for the nodes and one for the pods.
func (l *LargeFailure) tableLines(width int) []string {
	withoutZeros := l.tableOf(func(c countColumnSpec) bool { return *c.field(&l.Peak) > 0 })
	for _, table := range []CountsTable{l.Table(), withoutZeros} {
		if lines := table.lines(); !slices.ContainsFunc(lines, func(line string) bool { return len(line) > width }) {
			return lines
		}
	}
	nodes := l.tableOf(func(c countColumnSpec) bool { return c.group == "nodes" })
	pods := l.tableOf(func(c countColumnSpec) bool { return c.group != "nodes" })
	return slices.Concat(nodes.lines(), []string{""}, pods.lines())
}

// lines lays the table out with its numbers aligned to the right.
func (t CountsTable) lines() []string {
	const gap = 2
	rows := slices.Concat([][]string{slices.Concat([]string{""}, t.Titles)}, t.Rows)
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len(cell))
		}
	}
	heading, next := strings.Repeat(" ", gap+widths[0]), 1
	for _, group := range t.Groups {
		width := -gap
		for _, w := range widths[next : next+group.Columns] {
			width += gap + w
		}
		next += group.Columns
		heading += strings.Repeat(" ", gap) + group.Title + " " + strings.Repeat("-", max(width-len(group.Title)-1, 0))
	}
	lines := []string{heading}
	for _, row := range rows {
		line := ""
		for i, cell := range row {
			line += fmt.Sprintf("%*s", gap+widths[i], cell)
		}
		lines = append(lines, line)
	}
	return lines
}
