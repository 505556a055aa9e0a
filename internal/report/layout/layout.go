// Package layout fits text to a given width: prose, tables, shell commands and their output.
//
// It does not choose colors and knows nothing about simulation runs. Words and names are never split, and a wrapped
// command still works when it is copied into a shell.
package layout

import (
	"cmp"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strings"
	"unicode/utf8"

	template "github.com/DataDog/datadog-agent/pkg/template/text"

	"github.com/dustin/go-humanize/english"
	"github.com/rivo/uniseg"
)

// NBSP is a non-breaking space. Wrap never breaks a line at it, which keeps a number next to its unit.
const NBSP = "\u00a0"

var nbspToSpace = strings.NewReplacer(NBSP, " ")

// WithNonBreakingSpaces replaces the spaces in text so that Wrap keeps it on one line, for example a command that is meant to be
// copied.
func WithNonBreakingSpaces(text string) string { return strings.ReplaceAll(text, " ", NBSP) }

// Wrap breaks text at spaces into lines of at most width columns. A longer word gets a line of its own. The result has
// at least one line.
func Wrap(text string, width int) []string {
	if !strings.ContainsAny(text, "\n\t") && Width(text) <= width {
		return []string{nbspToSpace.Replace(text)}
	}
	var lines []string
	line := ""
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == '\n' || r == '\t' }) {
		word = nbspToSpace.Replace(word)
		switch {
		case line == "":
			line = word
		case Width(line)+1+Width(word) <= width:
			line += " " + word
		default:
			lines = append(lines, line)
			line = word
		}
	}
	lines = append(lines, line)
	for i, line := range lines[1:] { // Reset an active color at the end of each line and reapply it on the next.
		used := ansiStyle.FindAllString(lines[i], -1)
		if len(used) > 0 && used[len(used)-1] != ansiReset {
			lines[i] += ansiReset
			lines[i+1] = used[len(used)-1] + line
		}
	}
	return lines
}

// numberWithUnitPattern matches a number followed by its unit.
var numberWithUnitPattern = regexp.MustCompile(`([0-9]) ((?:s|ms|min|h)\b|%)`)

// WrapProse is like Wrap but keeps numbers on the same line as their units.
func WrapProse(text string, width int) []string {
	return Wrap(numberWithUnitPattern.ReplaceAllString(text, "$1"+NBSP+"$2"), width)
}

// ansiStyle matches an ANSI escape sequence that sets the text style. ansiReset restores the default style.
var ansiStyle = regexp.MustCompile("\x1b\\[[0-9;]*m")

const ansiReset = "\x1b[0m"

// Width returns the number of terminal columns that text occupies. A CJK character takes two; combining accents and
// color codes take none.
func Width(text string) int {
	if strings.Contains(text, "\x1b") {
		text = ansiStyle.ReplaceAllString(text, "")
	}
	const accents = 0x300 // the first code point whose width may be 0 or 2
	if strings.IndexFunc(text, func(r rune) bool { return r >= accents }) < 0 {
		return utf8.RuneCountInString(text)
	}
	return uniseg.StringWidth(text)
}

// Graphemes yields the grapheme clusters of text and their widths in columns.
func Graphemes(text string) iter.Seq2[string, int] {
	return func(yield func(string, int) bool) {
		for state := -1; text != ""; {
			var letter string
			var width int
			letter, text, width, state = uniseg.FirstGraphemeClusterInString(text, state)
			if !yield(letter, max(width, 1)) {
				return
			}
		}
	}
}

// Pad appends spaces to text until it is width columns wide.
func Pad(text string, width int) string { return text + strings.Repeat(" ", max(width-Width(text), 0)) }

// ExpandTabs replaces the tabs in a line with spaces, using 8-column tab stops.
func ExpandTabs(line string) string {
	if !strings.Contains(line, "\t") {
		return line
	}
	const stop = 8
	var b strings.Builder
	for i, part := range strings.Split(line, "\t") {
		if i > 0 {
			b.WriteString(strings.Repeat(" ", stop-Width(b.String())%stop))
		}
		b.WriteString(part)
	}
	return b.String()
}

// MarkdownBlock is a Markdown block. Kind is "text" (a paragraph), "heading", "item" (a list item, with its marker in
// ListMarker), "code" (one line of code) or "gap" (a blank line).
type MarkdownBlock struct{ Kind, ListMarker, Text string }

// listItemPattern matches "- text", "* text" or "1. text".
var listItemPattern = regexp.MustCompile(`^(?:[-*]|(\d{1,2}\.)) (.*)`)

// ParseMarkdown parses the Markdown subset used in lessons. Emphasis markers and backticks are removed; the text between
// them is kept.
func ParseMarkdown(text string) []MarkdownBlock {
	var blocks []MarkdownBlock
	plain := strings.NewReplacer("**", "", "__", "", "`", "")
	add := func(kind, mark, text string) { blocks = append(blocks, MarkdownBlock{kind, mark, plain.Replace(text)}) }
	open, code := false, false // open is set while the next line may continue the current paragraph or list item
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		trimmed := strings.TrimSpace(line)
		item := listItemPattern.FindStringSubmatch(trimmed)
		switch {
		case strings.HasPrefix(trimmed, "```"):
			code, open = !code, false
		case code || strings.HasPrefix(line, "    ") && !open:
			blocks, open = append(blocks, MarkdownBlock{"code", "", strings.TrimRight(line, " ")}), false
		case trimmed == "":
			add("gap", "", "")
			open = false
		case strings.HasPrefix(trimmed, "#"):
			add("heading", "", strings.TrimSpace(strings.TrimLeft(trimmed, "#")))
			open = false
		case item != nil:
			add("item", cmp.Or(item[1], "-")+" ", item[2])
			open = true
		case open:
			blocks[len(blocks)-1].Text += " " + plain.Replace(trimmed)
		default:
			add("text", "", trimmed)
			open = true
		}
	}
	return blocks
}

// Page writes human-readable text wrapped to Width columns.
type Page struct {
	io.Writer
	Width int
}

// Print formats and writes text. Each line is a paragraph, a list item or, if it contains tabs, a table row.
// Consecutive blank lines are collapsed.
func (p Page) Print(format string, args ...any) {
	var lines []string
	var rows [][]string
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		if cells := strings.Split(line, "\t"); len(cells) > 1 {
			rows = append(rows, cells)
			continue
		}
		lines = append(append(lines, FormatColumns(rows, p.Width)...), wrapParagraph(line, p.Width)...)
		rows = nil
	}
	lines = append(lines, FormatColumns(rows, p.Width)...)
	for i, line := range lines {
		if line != "" || i == 0 || lines[i-1] != "" {
			fmt.Fprintln(p, line)
		}
	}
}

// Render executes a text/template and writes the result like Print.
func (p Page) Render(text string, functions template.FuncMap, data any) error {
	t, err := template.New("").Funcs(functions).Parse(text)
	if err != nil {
		return err
	}
	var filled strings.Builder
	if err := t.Execute(&filled, data); err != nil {
		return err
	}
	p.Print("%s", strings.TrimSuffix(filled.String(), "\n"))
	return nil
}

// Table writes rows in columns.
func (p Page) Table(rows [][]string) {
	for _, line := range FormatColumns(rows, p.Width) {
		fmt.Fprintln(p, line)
	}
}

// FormatColumns lays out a table. A row with a single cell spans all columns, and a header without rows is omitted. If the
// table is too wide, its widest columns are wrapped. Columns of symbols such as ✓ get a narrower gap.
func FormatColumns(rows [][]string, width int) (lines []string) {
	type column struct{ width, least, gap int } // least is the minimum width at which no word is split
	var columns []column
	for _, row := range rows {
		for i, cell := range row {
			if i == len(columns) {
				columns = append(columns, column{})
			}
			if len(row) > 1 {
				c := &columns[i]
				c.width = max(c.width, Width(cell))
				c.gap = max(c.gap, min(Width(strings.TrimSpace(cell)), len(columnGap)))
				for _, word := range wrapParagraph(cell, 0) {
					c.least = max(c.least, Width(word))
				}
			}
		}
	}
	if len(rows) == 1 && isUpperCase(ansiStyle.ReplaceAllString(strings.Join(rows[0], ""), "")) {
		return nil
	}
	if last := len(columns) - 1; last >= 0 { // Nothing follows the last column, so a long word may overflow it.
		columns[last].least = min(columns[last].least, minProseWidth)
	}
	for shrinks := true; shrinks; {
		total, widest := 0, -1
		for i, c := range columns {
			total += c.width + c.gap
			if c.width > c.least && (widest < 0 || c.width >= columns[widest].width) {
				widest = i
			}
		}
		shrinks = total-len(columnGap) > width && widest >= 0
		if shrinks {
			columns[widest].width--
		}
	}
	for _, row := range rows {
		if len(row) == 1 {
			lines = append(lines, wrapParagraph(row[0], width)...)
			continue
		}
		var block []string
		at := 0
		for i, cell := range row {
			block = JoinSideBySide(block, at, wrapParagraph(cell, columns[i].width))
			at += columns[i].width + columns[i].gap
		}
		lines = append(lines, block...)
	}
	return lines
}

// JoinSideBySide places the lines of right next to the lines of left, starting at the given column.
func JoinSideBySide(left []string, column int, right []string) []string {
	for i, line := range right {
		if i == len(left) {
			left = append(left, "")
		}
		left[i] = strings.TrimRight(Pad(left[i], column)+line, " ")
	}
	return left
}

// WithPrefix puts mark before the first line and indents the other lines to match.
func WithPrefix(mark string, lines []string) []string {
	return JoinSideBySide([]string{mark}, Width(mark), lines)
}

// wrapParagraph wraps a paragraph or list item, indenting all lines like the first.
func wrapParagraph(text string, width int) []string {
	content := strings.TrimPrefix(strings.TrimLeft(text, " "), "- ")
	mark := text[:len(text)-len(content)]
	return WithPrefix(mark, WrapProse(content, width-len(mark)))
}

// JoinTruncatedList joins at most limit names into an English list and counts the rest, as in "a, b and 3 more".
func JoinTruncatedList(names []string, limit int) string {
	if len(names) > limit {
		names = append(names[:limit:limit], fmt.Sprintf("%d more", len(names)-limit))
	}
	return english.WordSeries(names, "and")
}
