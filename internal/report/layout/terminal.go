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

// Typed is a command of a script, and what it printed.
type Typed struct{ Command, Output []string }

// Terminal lays out a script with what it printed, as a terminal showed it: each command after a "$", its output below.
// A command that is too long goes on in the next line after a backslash, so that it can be copied; text in quotes and
// here-documents stay as they are. screen has a text for each command.
func Terminal(script string, screen []string, width int, full bool) []Typed {
	script = strings.TrimSpace(script)
	s := dissect(script)
	var all []Typed
	start := 0
	for i, line := range strings.Split(script, "\n") {
		prefix, begun := "  ", s.begins[i+1]
		if begun > 0 || all == nil {
			printed := screen[:min(begun, len(screen))]
			screen = screen[len(printed):]
			all = append(all, Typed{Output: Output(strings.Join(printed, ""), width, full)})
			prefix = "$ "
		}
		typed := &all[len(all)-1]
		for _, part := range s.fold(script, start, start+len(line), width) {
			typed.Command = append(typed.Command, prefix+part)
			prefix = "      "
		}
		start += len(line) + 1
	}
	return all
}

// Command lays out a script as Terminal does, without what it printed.
func Command(script string, width int) []string {
	var lines []string
	for _, typed := range Terminal(script, nil, width, false) {
		lines = append(lines, typed.Command...)
	}
	return lines
}

// script is where a script can be taken apart.
type script struct {
	begins map[int]int // how many commands begin with a line; one that begins where another ends belongs to that one's
	words  []int       // offsets, without those in here-documents
}

// dissect reads a script. One that is wrong is one command, of which nothing is known.
func dissect(text string) *script {
	file, err := syntax.NewParser().Parse(strings.NewReader(text), "")
	if err != nil {
		return &script{begins: map[int]int{1: 1}}
	}
	s := &script{begins: map[int]int{}}
	begins, ends := 0, 0
	for _, command := range file.Stmts {
		if line := int(command.Pos().Line()); line != ends {
			begins = line
		}
		ends = int(command.End().Line())
		s.begins[begins]++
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
			s.words = append(s.words, int(node.Pos().Offset()))
		}
		return true
	})
	slices.Sort(s.words)
	return s
}

// fold breaks a line of the script before words, so that each part but the last ends with a backslash.
func (s *script) fold(text string, from, to, width int) []string {
	var parts []string
	room := width - 2
	for Width(text[from:to]) > room {
		at := 0
		for _, word := range s.words {
			if word <= from || word >= to || text[word-1] != ' ' ||
				strings.TrimSpace(text[from:word]) == "" { // its indentation stays with it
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

// Output lays out what a command printed: tables keep their columns, the logs of tools are shortened to what they say,
// and of much the middle is left out, unless full is set.
func Output(text string, width int, full bool) (out []string) {
	var lines []string
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, " \t\r\n"); line != "" {
			lines = append(lines, strings.ReplaceAll(line, "\t", "    "))
		}
	}
	if !full {
		lines = withoutSummaries(withoutLogs(lines))
	}
	for n := 0; len(lines) > 0; lines = lines[n:] {
		if rows := tableOf(lines); rows != nil {
			out, n = append(out, table(rows, width, full)...), len(rows)
			continue
		}
		for n = 1; n < len(lines) && tableOf(lines[n:]) == nil; {
			n++
		}
		out = append(out, answer(lines[:n], width, full)...)
	}
	return out
}

// withoutSummaries leaves out sentences that repeat whole lines below them: kubectl drain sums up its errors, and then
// lists them.
func withoutSummaries(lines []string) (kept []string) {
	const sentence, most = 40, 100 // chosen: longer than a row of a short table; what a person may have read
	for i, said := range lines {
		repeated := func(line string) bool {
			return len(line) >= sentence && len(line) < len(said) && strings.Contains(said, line)
		}
		if len(lines) > most || !slices.ContainsFunc(lines[i+1:], repeated) {
			kept = append(kept, said)
		}
	}
	return kept
}

// Hang wraps a line; what does not fit is indented below it.
func Hang(line string, width int) []string {
	if Width(line) <= width {
		return []string{line}
	}
	indent := line[:len(line)-len(strings.TrimLeft(line, " "))]
	parts := Wrap(line, width-len(indent)-2)
	for i := range parts[1:] {
		parts[i+1] = "  " + parts[i+1]
	}
	return Beside(indent, parts)
}

// least is how many lines are left out at the least: the note that says so takes one itself. chosen.
const least = 4

// answer lays out lines that are no table. It leaves out the middle of many, since how it ended stands last.
func answer(lines []string, width int, full bool) (laid []string) {
	const most, last = 10, 3 // chosen: enough for an answer and its reason
	if !full {
		lines = counted(lines)
	}
	for _, line := range lines {
		laid = append(laid, Hang(line, width)...)
	}
	if full || len(laid) < most+least {
		return laid
	}
	left := fmt.Sprintf("... %d more lines (-v shows them)", len(laid)-most)
	return slices.Concat(laid[:most-last], []string{left}, laid[len(laid)-last:])
}

// counted counts what is said again and again.
func counted(lines []string) []string {
	var first []string
	times, often := map[string]int{}, 0
	for _, line := range lines {
		if times[line]++; times[line] == 1 {
			first = append(first, line)
		}
		often = max(often, times[line])
	}
	if often < 3 {
		return lines
	}
	for i, line := range first {
		first[i] = strings.TrimSuffix(fmt.Sprintf("%s (%d times)", line, times[line]), " (1 times)")
	}
	return first
}

// textLog is a line of zap's console format: time, level, place in the source, what it says, details.
var textLog = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\S+\s+(info|warn|error|fatal)\s+\S+\.go:\d+\s+([^{]*)`)

// withoutLogs shortens what tools log to what it says. Where they print something else, too, only trouble is left.
func withoutLogs(lines []string) []string {
	var all, trouble []string
	for _, line := range lines {
		var log struct{ Level, Msg, Error string }
		if parts := textLog.FindStringSubmatch(line); parts != nil {
			log.Level, log.Msg = parts[1], strings.TrimSpace(parts[2])
		} else {
			_ = json.Unmarshal([]byte(line), &log) // most lines are no JSON, and no log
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

// gap is what stands between two columns at the least: a single space may be part of a heading.
const gap = "  "

// underline is the second line of a table in the output of kubectl describe.
var underline = regexp.MustCompile(`^ *(-+ +)+-+$`)

// tableOf takes apart the table with which lines begin, as kubectl prints it or etcdctl draws it. Its cells have the
// space or the border around them. nil: lines begin with none.
func tableOf(lines []string) (rows [][]string) {
	bordered := strings.HasPrefix(lines[0], "+--")
	underlined := len(lines) > 1 && underline.MatchString(lines[1])
	if !bordered && !underlined && (lines[0][0] == ' ' || !capitals(lines[0])) {
		return nil
	}
	left := lines[0][:len(lines[0])-len(strings.TrimLeft(lines[0], " "))]
	starts := []int{0}
	for i, r := range lines[0] {
		if i > len(left) && (bordered && r == '+' || !bordered && r != ' ' && strings.HasSuffix(lines[0][:i], gap)) {
			starts = append(starts, i)
		}
	}
	for i, line := range lines {
		row := cut(line, starts)
		if row == nil || !strings.HasPrefix(line, left) || bordered && !strings.ContainsAny(line[:1], "+|") ||
			i > 0 && !bordered && !underlined && capitals(line) {
			break
		}
		rows = append(rows, row)
	}
	if len(starts) < 2 || len(rows) < 2 {
		return nil
	}
	return rows
}

func capitals(line string) bool {
	return line == strings.ToUpper(line) && line != strings.ToLower(line)
}

// cut takes a line apart where columns start; nil if something reaches over the edge of its column.
func cut(text string, starts []int) (row []string) {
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

// seldom are headings of columns that rarely matter, those first that matter least.
var seldom = strings.Split("NOMINATED NODE|READINESS GATES|KERNEL-VERSION|OS-IMAGE|CONTAINER-RUNTIME|EXTERNAL-IP|"+
	"INTERNAL-IP|SELECTOR|NODE SELECTOR|IMAGES|CONTAINERS|ATTACHER|"+digest+"|IP|FROM|AGE|RESTARTS|TYPE|LAST SEEN|"+
	"DOWNGRADE ENABLED|DOWNGRADE TARGET VERSION|PERCENTAGE NOT IN USE|IN USE|QUOTA|STORAGE VERSION|ERRORS|ID|"+
	"IS LEARNER|RAFT APPLIED INDEX|PEER ADDRS|VERSION|ROLES", "|")

// digest stands for the heading of names that nobody gave, as those of VolumeAttachments.
const digest = "digest"

var digests = regexp.MustCompile("[0-9a-f]{32}")

// narrow is how narrow a column of sentences may get. chosen.
const narrow = 24

// table lays out a table. Where it is too wide, columns are left out, and sentences in the last one are wrapped.
func table(rows [][]string, width int, full bool) (lines []string) {
	all, last := len(rows), len(rows[0])-1
	if !full {
		rows = telling(rows)
	}
	sentence := func(row []string) bool { return strings.Count(strings.Trim(row[last], " "), " ") > 2 }
	tooWide := func(row []string) bool {
		return Width(strings.TrimRight(strings.Join(row, ""), " ")) > width &&
			(!sentence(row) || Width(strings.Join(row[:last], ""))+narrow > width)
	}
	heading := func(c int) string {
		if digests.MatchString(rows[1][c]) {
			return digest
		}
		return strings.Trim(cmp.Or(strings.Trim(rows[0][c], "+-"), rows[1][c]), " |") // the second, below a border
	}
	for _, title := range seldom {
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
		lines = append(lines, Beside(before, Wrap(row[last], max(width-Width(before), 1)))...)
	}
	if left := all - len(rows); left > 0 {
		lines = append(lines, fmt.Sprintf("... %d more like these (-v shows them)", left))
	}
	return lines
}

// telling chooses the rows of a long table: its heading, and those whose objects are in a seldom condition first.
func telling(rows [][]string) (shown [][]string) {
	const most = 16 // chosen: the nodes of a cluster that one draws on paper
	if len(rows) <= most+least {
		return rows
	}
	conditions, times := make([]string, len(rows)), map[string]int{}
	for i, row := range rows {
		for c, heading := range rows[0] {
			if slices.Contains([]string{"READY", "STATUS", "PHASE", "TYPE", "REASON"}, strings.TrimSpace(heading)) {
				conditions[i] += row[c]
			}
		}
		times[conditions[i]]++
	}
	for _, i := range Foremost(most+1, len(rows), func(i int) int { return min(times[conditions[i]], i*len(rows)) }) {
		shown = append(shown, rows[i])
	}
	return shown
}

// Foremost returns the indexes of so many things with the lowest ranks, in their order.
func Foremost(count, all int, rank func(i int) int) []int {
	order := make([]int, all)
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return rank(a) - rank(b) })
	order = order[:min(max(count, 0), all)]
	slices.Sort(order)
	return order
}
