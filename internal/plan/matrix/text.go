package matrix

import (
	"fmt"
	"slices"
	"strings"

	"ksim/internal/report/layout"
)

// Text writes the comparison as plain text: the answer, the matrix, the cut sets, and the commands that replay them.
func (c *Comparison) Text(page layout.Page) {
	complete := c.Verdict != nil
	if complete {
		page.Print("%s\n", strings.Join(c.Verdict, "\n"))
	}
	c.printNotExamined(page)
	printList(page, "Preconditions:", c.Preconditions)
	c.printMatrix(page)
	page.Print("%s", c.Application)
	var legend [][]string
	for _, term := range c.Legend {
		legend = append(legend, []string{"  " + term.Word, term.Meaning})
	}
	page.Table(legend)
	c.printWorkloads(page)
	if complete {
		page.Print("\nThe smallest sets of lost machines and zones that break each topology")
		for i := range c.Columns {
			c.printCutSets(page, &c.Columns[i])
		}
	}
	page.Print("\nTo replay a numbered line, add its settings to the command of its topology")
	for i := range c.Columns {
		c.printCommands(page, i)
	}
	page.Print("")
	printList(page, "Assumed:", c.Assumed)
	page.Print("Not modelled:\n- %s", strings.Join(c.NotModelled, "\n- "))
}

func printList(page layout.Page, heading string, items []string) {
	page.Print("%s\n- %s\n", heading, strings.Join(items, "\n- "))
}

func (c *Comparison) printNotExamined(page layout.Page) {
	var names, sentences, items []string
	for _, column := range c.Columns {
		for _, w := range column.NotExamined {
			names = append(names, column.Name)
			sentences = append(sentences, w.Name+": "+w.Why)
		}
	}
	for _, g := range groupClauses(names, sentences) {
		if len(g.names) < len(c.Columns) {
			g.clause += " (in " + joinWords(g.names, "and") + ")"
		}
		items = append(items, g.clause)
	}
	const most = 10 // most limits how many unexamined workloads are listed. A heuristic: a longer list would push the matrix too far down the page.
	if len(items) > most {
		items = append(items[:most], fmt.Sprintf("and %d more, which -o json lists", len(items)-most))
	}
	if items != nil {
		printList(page, "Not examined:", items)
	}
}

// Widths in the text matrix, in terminal columns. A cell has three fields: API writes, pod replacement and the application.
const (
	fieldWidth    = 6
	cellWidth     = 3*fieldWidth + 1
	numberWidth   = 3
	minLabelWidth = 19
	maxLabelWidth = 36
)

// printMatrix writes the matrix. Topologies that do not fit side by side are spread evenly over several tables.
func (c *Comparison) printMatrix(page layout.Page) {
	fit := max((page.Width-numberWidth-minLabelWidth)/cellWidth, 1)
	tables := (len(c.Columns) + fit - 1) / fit
	each := (len(c.Columns) + tables - 1) / tables
	for first := 0; first < len(c.Columns); first += each {
		c.printTable(page, first, min(first+each, len(c.Columns)))
		page.Print("")
	}
}

// printTable writes the columns from first up to, but not including, end.
func (c *Comparison) printTable(page layout.Page, first, end int) {
	labelWidth := min(max(page.Width-numberWidth-(end-first)*cellWidth, minLabelWidth), maxLabelWidth)
	printRow := func(number, label string, cells [][]string) {
		lines := layout.WithPrefix(layout.Pad(number, numberWidth), layout.Wrap(label, labelWidth-2))
		for i, cell := range cells {
			lines = layout.JoinSideBySide(lines, numberWidth+labelWidth+i*cellWidth, cell)
		}
		for _, line := range lines {
			fmt.Fprintln(page, strings.TrimRight(line, " "))
		}
	}
	var names, subjects [][]string
	for _, column := range c.Columns[first:end] {
		names = append(names, wrapName(column.Name, cellWidth-2))
		subjects = append(subjects, []string{formatFields([]string{string(API), string(Pods), string(Application)})})
	}
	printRow("", "", names)
	printRow("", "WHAT FAILS", subjects)
	for i, row := range c.Rows {
		var cells [][]string
		for j := first; j < end; j++ {
			cells = append(cells, cellText(&row.Cells[j]))
		}
		printRow(fmt.Sprintf("%2d", i+1), row.Failure, cells)
	}
}

func cellText(cell *Cell) []string {
	var fields, lines []string
	for _, e := range cell.Effects {
		fields = append(fields, e.Text)
	}
	if fields != nil {
		lines = append(lines, formatFields(fields))
	}
	for _, note := range cell.Notes {
		lines = append(lines, layout.Wrap(note, cellWidth-1)...)
	}
	return lines
}

func formatFields(fields []string) string {
	text := ""
	for _, field := range fields {
		if len(field) >= fieldWidth {
			field = strings.ReplaceAll(field, " ", "")
		}
		text += layout.Pad(field, fieldWidth)
	}
	return strings.TrimRight(text, " ")
}

// wrapName breaks a topology's name into lines, if possible after a punctuation mark.
func wrapName(name string, width int) []string {
	var lines []string
	rest := []rune(name)
	for len(rest) > width {
		end := width
		for end > 0 && !strings.ContainsRune("-/= ", rest[end-1]) {
			end--
		}
		if end == 0 {
			end = width
		}
		lines = append(lines, string(rest[:end]))
		rest = rest[end:]
	}
	return append(lines, string(rest))
}

// maxWorkloadsInLine is how many workloads a line names before it only counts the rest. The JSON output names all of them.
const maxWorkloadsInLine = 3

// printWorkloads lists, for each topology and row of the matrix, the user's workloads that are hit hardest.
func (c *Comparison) printWorkloads(page layout.Page) {
	for i, column := range c.Columns {
		var numbers, sentences []string
		for n, row := range c.Rows {
			for _, e := range row.Cells[i].Effects {
				numbers = append(numbers, fmt.Sprint(n+1))
				sentences = append(sentences, layout.JoinTruncatedList(e.Workloads, maxWorkloadsInLine))
			}
		}
		var rows [][]string
		for _, g := range groupClauses(numbers, sentences) {
			rows = append(rows, []string{"  " + strings.Join(g.names, ", "), g.clause})
		}
		if rows != nil {
			page.Print("\nThe workloads that fare worst in %s (%d examined), by row", column.Name, column.ExaminedWorkloadCount)
			page.Table(rows)
		}
	}
}

// printCutSets writes the cut sets of a topology as numbered lines. The numbering continues after the last row of the matrix.
func (c *Comparison) printCutSets(page layout.Page, column *Column) {
	noun := "machines"
	if column.Machines == 1 {
		noun = "machine"
	}
	page.Print("\n%s (%d %s)", column.Name, column.Machines, noun)
	number := len(c.Rows)
	printSets := func(subject Subject, cuts CutSets) {
		page.Print("   %s: %s", subject, cuts.Scope)
		if len(cuts.Sets) == 0 && cuts.Complete {
			page.Print("     none")
		}
		for _, set := range cuts.Sets {
			number++
			mark := fmt.Sprintf("%2d   %s  ", number, Impact{Outcome: set.Outcome}.text())
			for _, line := range layout.WithPrefix(mark, layout.Wrap(set.Text, page.Width-len(mark))) {
				fmt.Fprintln(page, line)
			}
		}
	}
	printSets(API, column.API)
	printSets(Application, column.Application)
}

// printCommands writes the commands that replay a topology's runs: first their common prefix, then the --set flags of each run, labeled
// with the numbers of the matrix rows and cut sets whose results come from that run.
func (c *Comparison) printCommands(page layout.Page, index int) {
	column := &c.Columns[index]
	var labels, commands []string
	add := func(label, command string) {
		labels = append(labels, label)
		commands = append(commands, strings.TrimPrefix(command, column.Run+" "))
	}
	for i, row := range c.Rows {
		cell := row.Cells[index]
		add(fmt.Sprint(i+1), cell.Run)
		for _, e := range cell.Effects {
			if e.Run != cell.Run {
				add(fmt.Sprint(i+1, "/", e.Subject), e.Run)
			}
		}
		if cell.SlowerWriteCommand != cell.Run {
			add(fmt.Sprint(i+1, "/writes"), cell.SlowerWriteCommand)
		}
	}
	for i, set := range slices.Concat(column.API.Sets, column.Application.Sets) {
		add(fmt.Sprint(len(c.Rows)+i+1), set.Run)
	}
	page.Print("\n%s", strings.Join(layout.FormatShellCommand(column.Run, page.Width), "\n"))
	const labelWidth = 11
	for _, g := range groupClauses(labels, commands) {
		label := layout.Wrap(strings.Join(g.names, ", "), labelWidth-1)
		for _, line := range layout.JoinSideBySide(label, labelWidth, wrapSettings(g.clause, page.Width-labelWidth)) {
			fmt.Fprintln(page, line)
		}
	}
}

// wrapSettings breaks a list of --set flags into lines that a shell joins again.
func wrapSettings(settings string, width int) []string {
	var lines []string
	for setting := range strings.SplitSeq(strings.TrimPrefix(settings, "--set "), " --set ") {
		setting = "--set " + setting
		last := len(lines) - 1
		switch {
		case last < 0:
			lines = append(lines, setting)
		case len(lines[last]+" "+setting+` \`) <= width:
			lines[last] += " " + setting
		default:
			lines[last] += ` \`
			lines = append(lines, setting)
		}
	}
	return lines
}
