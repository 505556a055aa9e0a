package etcdctl

import (
	"math"
	"strings"

	"github.com/mattn/go-runewidth"
)

// Real etcdctl draws its tables with olekukonko/tablewriter: v0.0.5 up to etcd v3.6, and v1 since v3.7 (ctlv3/command/printer_table.go).
// The two look different, and a Go program cannot link both. So this file draws the tables itself.

// tableStyle describes the tables of one version of the library.
type tableStyle struct {
	top, belowHeader, bottom tableRule
	horizontal, vertical     string
	underlinesLoneHeader     bool // a table without rows still has the line below the header
	// layOut returns the lines of a cell, and the width that its column needs.
	layOut func(cell string) (lines []string, width int)
}

// tableRule holds the characters where a horizontal line meets the vertical ones.
type tableRule struct{ left, middle, right string }

var (
	asciiTable = tableStyle{
		top: tableRule{"+", "+", "+"}, belowHeader: tableRule{"+", "+", "+"}, bottom: tableRule{"+", "+", "+"},
		horizontal: "-", vertical: "|", underlinesLoneHeader: true, layOut: wrapCell,
	}
	unicodeTable = tableStyle{
		top: tableRule{"┌", "┬", "┐"}, belowHeader: tableRule{"├", "┼", "┤"}, bottom: tableRule{"└", "┴", "┘"},
		horizontal: "─", vertical: "│", layOut: trimCell,
	}
)

// printTable prints a result in the table format of the program's version.
func (c *invocation) printTable(header []string, rows [][]string) {
	style := asciiTable
	if c.versionAtLeast("3.7.0") {
		style = unicodeTable
	}
	c.Printf("%s", style.draw(header, rows))
}

// draw returns a table with centered titles and right-aligned cells. Every row must have one cell for each title.
func (s tableStyle) draw(header []string, rows [][]string) string {
	titles := make([]string, len(header))
	widths := make([]int, len(header))
	for column, title := range header {
		titles[column] = strings.ToUpper(strings.ReplaceAll(title, "_", " "))
		widths[column] = len(title)
	}
	var body [][]string // the cells of each line of text; a row with a long cell takes several lines
	for _, row := range rows {
		firstLine := len(body)
		for column, cell := range row {
			lines, width := s.layOut(cell)
			widths[column] = max(widths[column], width)
			for i, line := range lines {
				if firstLine+i == len(body) {
					body = append(body, make([]string, len(header)))
				}
				body[firstLine+i][column] = line
			}
		}
	}

	var out strings.Builder
	out.WriteString(s.drawRule(s.top, widths))
	out.WriteString(s.drawCells(titles, widths, center))
	if len(body) > 0 || s.underlinesLoneHeader {
		out.WriteString(s.drawRule(s.belowHeader, widths))
	}
	for _, cells := range body {
		out.WriteString(s.drawCells(cells, widths, runewidth.FillLeft))
	}
	out.WriteString(s.drawRule(s.bottom, widths))
	return out.String()
}

func (s tableStyle) drawRule(rule tableRule, widths []int) string {
	segments := make([]string, len(widths))
	for column, width := range widths {
		segments[column] = strings.Repeat(s.horizontal, width+2)
	}
	return rule.left + strings.Join(segments, rule.middle) + rule.right + "\n"
}

func (s tableStyle) drawCells(cells []string, widths []int, align func(text string, width int) string) string {
	aligned := make([]string, len(cells))
	for column, cell := range cells {
		aligned[column] = " " + align(cell, widths[column]) + " "
	}
	return s.vertical + strings.Join(aligned, s.vertical) + s.vertical + "\n"
}

func center(text string, width int) string {
	return runewidth.FillRight(strings.Repeat(" ", (width-runewidth.StringWidth(text))/2)+text, width)
}

// wrapCell breaks a cell at spaces into lines of similar length, as tablewriter v0.0.5 does. The lines have at most 30 columns, unless
// a word is longer.
func wrapCell(cell string) (lines []string, width int) {
	const preferredWidth = 30
	words := strings.Split(strings.ReplaceAll(cell, "\n", " "), " ")
	width = max(min(widest(strings.Split(cell, "\n")), preferredWidth), widest(words))
	return balanceLines(words, width), width
}

// balanceLines joins words into lines of at most the given width, which no word may exceed. It chooses the breaks with the lowest cost,
// which is the sum of the squares of the unused columns in all lines but the last.
func balanceLines(words []string, width int) (lines []string) {
	cost := make([]int, len(words)+1)  // cost[i] is the lowest cost of words[i:]
	lineEnd := make([]int, len(words)) // for that cost, the first line is words[i:lineEnd[i]]
	for start := len(words) - 1; start >= 0; start-- {
		cost[start] = math.MaxInt
		for end := start + 1; end <= len(words); end++ {
			unused := width - runewidth.StringWidth(strings.Join(words[start:end], " "))
			if unused < 0 {
				break
			}
			if end == len(words) {
				unused = 0
			}
			if total := unused*unused + cost[end]; total < cost[start] {
				cost[start], lineEnd[start] = total, end
			}
		}
	}
	for start := 0; start < len(words); start = lineEnd[start] {
		lines = append(lines, strings.Join(words[start:lineEnd[start]], " "))
	}
	return lines
}

// trimCell removes the spaces around each line of a cell, as tablewriter v1 does. It breaks no lines.
func trimCell(cell string) (lines []string, width int) {
	for line := range strings.SplitSeq(strings.TrimSpace(cell), "\n") {
		lines = append(lines, strings.TrimSpace(line))
	}
	return lines, widest(lines)
}

// widest returns the width of the widest text, in terminal columns.
func widest(texts []string) (width int) {
	for _, text := range texts {
		width = max(width, runewidth.StringWidth(text))
	}
	return width
}
