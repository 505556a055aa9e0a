package layout

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// CommandBlock holds the formatted lines of one command and of its output.
type CommandBlock struct{ Command, Output []string }

// FormatShellTranscript lays out a script and its output as a terminal would show them: each command after a "$", with its output
// below. Long commands are continued with a backslash so that they can be copied; quoted text and here-documents are
// not wrapped. screen holds the output of each command.
func FormatShellTranscript(script string, screen []string, width int, full bool) []CommandBlock {
	script = strings.TrimSpace(script)
	s := parseScript(script)
	var all []CommandBlock
	start := 0
	for i, line := range strings.Split(script, "\n") {
		prefix, startsCommand := "  ", s.commandsByLine[i+1]
		if startsCommand > 0 || all == nil {
			printed := screen[:min(startsCommand, len(screen))]
			screen = screen[len(printed):]
			all = append(all, CommandBlock{Output: FormatCommandOutput(strings.Join(printed, ""), width, full)})
			prefix = "$ "
		}
		typed := &all[len(all)-1]
		for _, part := range s.wrapLine(script, start, start+len(line), width) {
			typed.Command = append(typed.Command, prefix+part)
			prefix = "      "
		}
		start += len(line) + 1
	}
	return all
}

// FormatShellCommand lays out a script like FormatShellTranscript, but without output.
func FormatShellCommand(script string, width int) []string {
	var lines []string
	for _, typed := range FormatShellTranscript(script, nil, width, false) {
		lines = append(lines, typed.Command...)
	}
	return lines
}

// scriptSplitPoints records the positions at which a shell script can be split.
type scriptSplitPoints struct {
	// The number of commands that start on each line. A command that starts on the last line of another command is counted under that
	// command's first line.
	commandsByLine map[int]int
	wordOffsets    []int // byte offsets of words, excluding those in here-documents
}

// parseScript finds the split positions of a script. A script with a syntax error is treated as a single command that
// cannot be split.
func parseScript(text string) *scriptSplitPoints {
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return &scriptSplitPoints{commandsByLine: map[int]int{1: 1}}
	}
	s := &scriptSplitPoints{commandsByLine: map[int]int{}}
	begins, ends := 0, 0
	for _, command := range file.Stmts {
		if line := int(command.Pos().Line()); line != ends {
			begins = line
		}
		ends = int(command.End().Line())
		s.commandsByLine[begins]++
	}
	var document *syntax.Word
	syntax.Walk(file, func(node syntax.Node) bool {
		if redirect, is := node.(*syntax.Redirect); is {
			document = redirect.Hdoc
		}
		if node == syntax.Node(document) {
			return false
		}
		switch node.(type) {
		case *syntax.Assign, *syntax.Word, *syntax.Stmt, *syntax.Redirect:
			s.wordOffsets = append(s.wordOffsets, int(node.Pos().Offset()))
		}
		return true
	})
	slices.Sort(s.wordOffsets)
	return s
}

// wrapLine breaks a script line at word boundaries, ending each part but the last with a backslash.
func (s *scriptSplitPoints) wrapLine(text string, from, to, width int) []string {
	var parts []string
	room := width - 2
	for Width(text[from:to]) > room {
		at := 0
		for _, word := range s.wordOffsets {
			if word <= from || word >= to || text[word-1] != ' ' ||
				strings.TrimSpace(text[from:word]) == "" { // never break between the indentation and the first word
				continue
			}
			if at > 0 && Width(text[from:word])+1 > room {
				break
			}
			at = word
		}
		if at == 0 {
			break
		}
		parts = append(parts, strings.TrimRight(text[from:at], " ")+` \`)
		from, room = at, width-6
	}
	return append(parts, text[from:to])
}

// FormatCommandOutput lays out the output of a command, keeping table columns aligned. Unless full is set, log lines are reduced to
// their messages and the middle of long output is omitted.
func FormatCommandOutput(text string, width int, full bool) (out []string) {
	var lines []string
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, " \t\r\n")
		if line != "" {
			lines = append(lines, strings.ReplaceAll(line, "\t", "    "))
		}
	}
	if !full {
		lines = dropRedundantSummaryLines(condenseLogs(lines))
	}
	for n := 0; len(lines) > 0; lines = lines[n:] {
		if rows := parseTable(lines); rows != nil {
			out, n = append(out, formatTable(rows, width, full)...), len(rows)
			continue
		}
		for n = 1; n < len(lines) && parseTable(lines[n:]) == nil; {
			n++
		}
		out = append(out, formatPlainOutput(lines[:n], width, full)...)
	}
	return out
}

// dropRedundantSummaryLines removes lines that have a later line as a substring. For example, kubectl drain summarizes its errors
// and then lists them.
func dropRedundantSummaryLines(lines []string) (kept []string) {
	// Heuristics: minimum length of a repeated line (longer than a short table row), and maximum number of lines to scan.
	const sentence, most = 40, 100
	for i, text := range lines {
		repeated := func(line string) bool {
			return len(line) >= sentence && len(line) < len(text) && strings.Contains(text, line)
		}
		if len(lines) > most || !slices.ContainsFunc(lines[i+1:], repeated) {
			kept = append(kept, text)
		}
	}
	return kept
}

// WrapWithHangingIndent wraps a line with a hanging indent.
func WrapWithHangingIndent(line string, width int) []string {
	if Width(line) <= width {
		return []string{line}
	}
	indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
	parts := Wrap(line, width-len(indent)-2)
	for i := range parts[1:] {
		parts[i+1] = "  " + parts[i+1]
	}
	return WithPrefix(indent, parts)
}

// minOmittedLines is the smallest number of lines worth omitting. A heuristic: the note about the omission takes a line
// itself.
const minOmittedLines = 4

// formatPlainOutput lays out output lines that are not a table. It omits the middle of long output, because the outcome
// is at the end.
func formatPlainOutput(lines []string, width int, full bool) (formatted []string) {
	const most, last = 10, 3 // Long output is cut to 10 lines, 3 of them from its end. A heuristic: enough for a result and its reason.
	if !full {
		lines = collapseRepeats(lines)
	}
	for _, line := range lines {
		formatted = append(formatted, WrapWithHangingIndent(line, width)...)
	}
	if full || len(formatted) < most+minOmittedLines {
		return formatted
	}
	left := fmt.Sprintf("... %d more lines (-v shows them)", len(formatted)-most)
	return slices.Concat(formatted[:most-last], []string{left}, formatted[len(formatted)-last:])
}

// collapseRepeats replaces repeated lines with one line and a count, if any line occurs at least three times.
func collapseRepeats(lines []string) []string {
	var first []string
	times, mostRepeats := map[string]int{}, 0
	for _, line := range lines {
		times[line]++
		if times[line] == 1 {
			first = append(first, line)
		}
		mostRepeats = max(mostRepeats, times[line])
	}
	if mostRepeats < 3 {
		return lines
	}
	for i, line := range first {
		first[i] = strings.TrimSuffix(fmt.Sprintf("%s (%d times)", line, times[line]), " (1 times)")
	}
	return first
}

// zapLogLinePattern matches a line in zap's console format: time, level, source location, message and fields.
var zapLogLinePattern = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\S+\s+(info|warn|error|fatal)\s+\S+\.go:\d+\s+([^{]*)`)

// condenseLogs reduces structured log lines to level, message and error. Info and debug lines are dropped unless there
// is no other output.
func condenseLogs(lines []string) []string {
	var all, trouble []string
	for _, line := range lines {
		var log struct{ Level, Msg, Error string }
		if parts := zapLogLinePattern.FindStringSubmatch(line); parts != nil {
			log.Level, log.Msg = parts[1], strings.TrimSpace(parts[2])
		} else {
			_ = json.Unmarshal([]byte(line), &log) // Most lines are not JSON logs, so errors are ignored.
		}
		if log.Level != "" {
			line = strings.TrimSuffix(log.Level+": "+log.Msg+": "+log.Error, ": ")
		}
		all = append(all, line)
		if log.Level != "info" && log.Level != "debug" {
			trouble = append(trouble, line)
		}
	}
	if len(trouble) == 0 {
		return all
	}
	return trouble
}

// columnGap is the minimum separator between table columns. A single space may be part of a header.
const columnGap = "  "

// headerUnderlinePattern matches the dashed line below a table header in kubectl describe output.
var headerUnderlinePattern = regexp.MustCompile(`^ *(-+ +)+-+$`)

// parseTable splits the kubectl or etcdctl table at the start of lines into cells, which keep their padding and
// borders. It returns nil if lines do not start with a table.
func parseTable(lines []string) (rows [][]string) {
	bordered := strings.HasPrefix(lines[0], "+--")
	underlined := len(lines) > 1 && headerUnderlinePattern.MatchString(lines[1])
	if !bordered && !underlined && (lines[0][0] == ' ' || !isUpperCase(lines[0])) {
		return nil
	}
	left := lines[0][:len(lines[0])-len(strings.TrimLeft(lines[0], " "))]
	starts := []int{0}
	for i, r := range lines[0] {
		if i > len(left) && (bordered && r == '+' || !bordered && r != ' ' && strings.HasSuffix(lines[0][:i], columnGap)) {
			starts = append(starts, i)
		}
	}
	for i, line := range lines {
		row := splitRow(line, starts)
		if row == nil || !strings.HasPrefix(line, left) || bordered && !strings.ContainsAny(line[:1], "+|") ||
			i > 0 && !bordered && !underlined && isUpperCase(line) {
			break
		}
		rows = append(rows, row)
	}
	if len(starts) < 2 || len(rows) < 2 {
		return nil
	}
	return rows
}

func isUpperCase(line string) bool {
	return line == strings.ToUpper(line) && line != strings.ToLower(line)
}

// splitRow splits a line at the given column offsets. It returns nil if a cell overflows its column.
func splitRow(text string, starts []int) (row []string) {
	line := []rune(text)
	for i, start := range starts {
		if start > 0 && start <= len(line) && !strings.ContainsRune(" -", line[start-1]) {
			return nil
		}
		end := len(line)
		if i+1 < len(starts) {
			end = min(starts[i+1], end)
		}
		row = append(row, string(line[min(start, end):end]))
	}
	return row
}

// droppableColumns lists the headers of the columns that are dropped when a table is too wide, least important first.
var droppableColumns = strings.Split("NOMINATED NODE|READINESS GATES|KERNEL-VERSION|OS-IMAGE|CONTAINER-RUNTIME|EXTERNAL-IP|"+
	"INTERNAL-IP|SELECTOR|NODE SELECTOR|IMAGES|CONTAINERS|ATTACHER|"+hashColumnHeader+"|IP|FROM|AGE|RESTARTS|TYPE|LAST SEEN|"+
	"DOWNGRADE ENABLED|DOWNGRADE TARGET VERSION|PERCENTAGE NOT IN USE|IN USE|QUOTA|STORAGE VERSION|ERRORS|ID|"+
	"IS LEARNER|RAFT APPLIED INDEX|PEER ADDRS|VERSION|ROLES", "|")

// hashColumnHeader is a pseudo-header for a column of generated hash names, such as those of VolumeAttachments.
const hashColumnHeader = "digest"

var digestPattern = regexp.MustCompile("[0-9a-f]{32}")

// minProseWidth is the minimum width of a column of wrapped text. A heuristic for readability.
const minProseWidth = 24

// formatTable lays out a table. If it is too wide, unimportant columns are dropped and text in the last column is
// wrapped.
func formatTable(rows [][]string, width int, full bool) (lines []string) {
	all, last := len(rows), len(rows[0])-1
	if !full {
		rows = shortenLongTable(rows)
	}
	sentence := func(row []string) bool { return strings.Count(strings.Trim(row[last], " "), " ") > 2 }
	tooWide := func(row []string) bool {
		return Width(strings.TrimRight(strings.Join(row, ""), " ")) > width &&
			(!sentence(row) || Width(strings.Join(row[:last], ""))+minProseWidth > width)
	}
	heading := func(c int) string {
		if digestPattern.MatchString(rows[1][c]) {
			return hashColumnHeader
		}
		// In a bordered table, the header is the second row.
		return strings.Trim(cmp.Or(strings.Trim(rows[0][c], "+-"), rows[1][c]), " |")
	}
	for _, title := range droppableColumns {
		for c := range rows[0] {
			if strings.EqualFold(heading(c), title) && slices.ContainsFunc(rows, tooWide) {
				for _, row := range rows {
					row[c] = ""
				}
			}
		}
	}
	for _, row := range rows {
		before := strings.Join(row[:last], "")
		lines = append(lines, WithPrefix(before, Wrap(row[last], max(width-Width(before), 1)))...)
	}
	if left := all - len(rows); left > 0 {
		lines = append(lines, fmt.Sprintf("... %d more like these (-v shows them)", left))
	}
	return lines
}

// shortenLongTable shortens a long table. It keeps the header and prefers rows with an uncommon status.
func shortenLongTable(rows [][]string) (shown [][]string) {
	const most = 16 // Maximum number of rows. A heuristic: the node count of a small cluster.
	if len(rows) <= most+minOmittedLines {
		return rows
	}
	conditions := make([]string, len(rows))
	times := map[string]int{}
	for i, row := range rows {
		for c, heading := range rows[0] {
			if slices.Contains([]string{"READY", "STATUS", "PHASE", "TYPE", "REASON"}, strings.TrimSpace(heading)) {
				conditions[i] += row[c]
			}
		}
		times[conditions[i]]++
	}
	for _, i := range LowestRankedIndexes(most+1, len(rows), func(i int) int { return min(times[conditions[i]], i*len(rows)) }) {
		shown = append(shown, rows[i])
	}
	return shown
}

// LowestRankedIndexes ranks the indexes in [0, all), and returns the count lowest-ranked ones in ascending order.
func LowestRankedIndexes(count, all int, rank func(i int) int) []int {
	order := make([]int, all)
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return rank(a) - rank(b) })
	order = order[:min(max(count, 0), all)]
	slices.Sort(order)
	return order
}
