// Package layout brings text into the width of a page: sentences, what somebody typed into a terminal, and what that
// printed.
//
// It chooses no colours, and knows nothing of runs. What always holds: words and names are never cut, and a command
// that is copied from a page does the same as the one that was typed.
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

// NBSP is a space at which Wrap does not break a line: a number stays with its unit.
const NBSP = "\u00a0"

var unbroken = strings.NewReplacer(NBSP, " ")

// Whole returns a text that Wrap does not break, as a command that is to be copied.
func Whole(text string) string { return strings.ReplaceAll(text, " ", NBSP) }

// Wrap breaks text at spaces into lines of at most width columns; a longer word stands alone. There is always a line.
func Wrap(text string, width int) []string {
	if !strings.ContainsAny(text, "\n\t") && Width(text) <= width {
		return []string{unbroken.Replace(text)}
	}
	var lines []string
	line := ""
	for _, word := range strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || r == '\n' || r == '\t' }) {
		word = unbroken.Replace(word)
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
	for i, line := range lines[1:] { // a colour ends with the line, and goes on in the next one
		used := colour.FindAllString(lines[i], -1)
		if len(used) > 0 && used[len(used)-1] != colourEnds {
			lines[i] += colourEnds
			lines[i+1] = used[len(used)-1] + line
		}
	}
	return lines
}

// measure is a number with its unit.
var measure = regexp.MustCompile(`([0-9]) ((?:s|ms|min|h)\b|%)`)

// Prose is Wrap for sentences: numbers stay with their units.
func Prose(text string, width int) []string {
	return Wrap(measure.ReplaceAllString(text, "$1"+NBSP+"$2"), width)
}

// colour is a sequence that changes how text looks; the short one ends it.
var colour = regexp.MustCompile("\x1b\\[[0-9;]*m")

const colourEnds = "\x1b[0m"

// Width returns how many columns of a terminal a text takes: a Chinese character takes two, an accent or a colour none.
func Width(text string) int {
	if strings.Contains(text, "\x1b") {
		text = colour.ReplaceAllString(text, "")
	}
	const accents = 0x300 // the first character that may take no column, or two
	if strings.IndexFunc(text, func(r rune) bool { return r >= accents }) < 0 {
		return utf8.RuneCountInString(text)
	}
	return uniseg.StringWidth(text)
}

// Letters yields the letters of a text, each with its accents, and how many columns it takes.
func Letters(text string) iter.Seq2[string, int] {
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

// Pad returns the text with so many spaces behind it that it takes a number of columns.
func Pad(text string, width int) string { return text + strings.Repeat(" ", max(width-Width(text), 0)) }

// Untab returns the text of a line with spaces instead of tabs, as a terminal shows it.
func Untab(line string) string {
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

// Block is a piece of Markdown: a paragraph ("text"), a "heading", an "item" of a list with its mark, a line of "code",
// or a "gap" between others.
type Block struct{ Kind, Mark, Text string }

// listItem is "- text", "* text" or "1. text".
var listItem = regexp.MustCompile(`^(?:[-*]|(\d{1,2}\.)) (.*)`)

// Markdown reads the small Markdown of lessons. Emphasis and backticks go; what stands between them stays.
func Markdown(text string) []Block {
	var blocks []Block
	plain := strings.NewReplacer("**", "", "__", "", "`", "")
	add := func(kind, mark, text string) { blocks = append(blocks, Block{kind, mark, plain.Replace(text)}) }
	open, code := false, false // a paragraph or an item that the next line goes on with
	for _, line := range strings.Split(strings.TrimSpace(text), "\n") {
		trimmed := strings.TrimSpace(line)
		item := listItem.FindStringSubmatch(trimmed)
		switch {
		case strings.HasPrefix(trimmed, "```"):
			code, open = !code, false
		case code || strings.HasPrefix(line, "    ") && !open:
			blocks, open = append(blocks, Block{"code", "", strings.TrimRight(line, " ")}), false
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

// Page is a text for people, on lines of at most so many columns.
type Page struct {
	io.Writer
	Width int
}

// Say writes a text. Each of its lines is a paragraph, an item of a list, or, if it has tabs, a row of a table. Several
// empty lines are one.
func (p Page) Say(format string, args ...any) {
	var lines []string
	var rows [][]string
	for line := range strings.SplitSeq(fmt.Sprintf(format, args...), "\n") {
		if cells := strings.Split(line, "\t"); len(cells) > 1 {
			rows = append(rows, cells)
			continue
		}
		lines = append(append(lines, Columns(rows, p.Width)...), paragraph(line, p.Width)...)
		rows = nil
	}
	lines = append(lines, Columns(rows, p.Width)...)
	for i, line := range lines {
		if line != "" || i == 0 || lines[i-1] != "" {
			fmt.Fprintln(p, line)
		}
	}
}

// Fill fills in a template of text/template, and writes the text.
func (p Page) Fill(text string, functions template.FuncMap, data any) error {
	t, err := template.New("").Funcs(functions).Parse(text)
	if err != nil {
		return err
	}
	var filled strings.Builder
	if err := t.Execute(&filled, data); err != nil {
		return err
	}
	p.Say("%s", strings.TrimSuffix(filled.String(), "\n"))
	return nil
}

// Table writes rows in columns.
func (p Page) Table(rows [][]string) {
	for _, line := range Columns(rows, p.Width) {
		fmt.Fprintln(p, line)
	}
}

// Columns lays out a table. A row with a single cell is a line across it; headings without rows are left out. Where it
// is too wide, its widest columns are wrapped. Signs such as ✓ stand close to what they mark.
func Columns(rows [][]string, width int) (lines []string) {
	type column struct{ width, least, gap int } // least: no word is broken
	var columns []column
	for _, row := range rows {
		for i, cell := range row {
			if i == len(columns) {
				columns = append(columns, column{})
			}
			if c := &columns[i]; len(row) > 1 {
				c.width = max(c.width, Width(cell))
				c.gap = max(c.gap, min(Width(strings.TrimSpace(cell)), len(gap)))
				for _, word := range paragraph(cell, 0) {
					c.least = max(c.least, Width(word))
				}
			}
		}
	}
	if len(rows) == 1 && capitals(colour.ReplaceAllString(strings.Join(rows[0], ""), "")) {
		return nil
	}
	if last := len(columns) - 1; last >= 0 { // beside which there is nothing: a long word may reach over its edge
		columns[last].least = min(columns[last].least, narrow)
	}
	for shrinks := true; shrinks; {
		total, widest := 0, -1
		for i, c := range columns {
			total += c.width + c.gap
			if c.width > c.least && (widest < 0 || c.width >= columns[widest].width) {
				widest = i
			}
		}
		if shrinks = total-len(gap) > width && widest >= 0; shrinks {
			columns[widest].width--
		}
	}
	for _, row := range rows {
		if len(row) == 1 {
			lines = append(lines, paragraph(row[0], width)...)
			continue
		}
		var block []string
		at := 0
		for i, cell := range row {
			block = Join(block, at, paragraph(cell, columns[i].width))
			at += columns[i].width + columns[i].gap
		}
		lines = append(lines, block...)
	}
	return lines
}

// Join puts lines to the right of others, from a column on.
func Join(left []string, column int, right []string) []string {
	for i, line := range right {
		if i == len(left) {
			left = append(left, "")
		}
		left[i] = strings.TrimRight(Pad(left[i], column)+line, " ")
	}
	return left
}

// Beside puts a mark before the first line, and the others below that.
func Beside(mark string, lines []string) []string { return Join([]string{mark}, Width(mark), lines) }

// paragraph wraps a sentence, or an item of a list. All its lines are indented as the first one.
func paragraph(text string, width int) []string {
	said := strings.TrimPrefix(strings.TrimLeft(text, " "), "- ")
	mark := text[:len(text)-len(said)]
	return Beside(mark, Prose(said, width-len(mark)))
}

// Some names the first few things of a list, and how many more there are, as a sentence would: a, b and 3 more.
func Some(names []string, most int) string {
	if len(names) > most {
		names = append(names[:most:most], fmt.Sprintf("%d more", len(names)-most))
	}
	return english.WordSeries(names, "and")
}
