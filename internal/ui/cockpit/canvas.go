package cockpit

import (
	"regexp"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

// textStyle is the category of a piece of text, which determines its color. The text must be clear without the color.
type textStyle = story.TextTone

const (
	stylePlain    = story.TonePlain
	styleStrong   = story.ToneStrong
	styleDim      = story.ToneDetail
	styleFailure  = story.ToneFailure
	styleRecovery = story.ToneRecovery
	styleAction   = story.ToneAction
	styleSelected = ToneSelected
)

// ToneSelected highlights the selected line. It is the only tone that reports do not have.
const ToneSelected = story.ToneStrong + 1

func styleForHealth(unhealthy bool) textStyle {
	if unhealthy {
		return styleFailure
	}
	return stylePlain
}

type cell struct {
	char  string // "" for the second cell of a wide character
	style textStyle
}

type canvas struct {
	width, height int
	cells         []cell
	clickAreas    []clickArea // clickable areas; if they overlap, the first one gets the click
}

// box is a rectangular area of the screen.
type box struct{ x, y, width, height int }

func (b *box) skipLines(lines int) { b.y, b.height = b.y+lines, b.height-lines }

type clickArea struct {
	box
	click func(x int) // called with the clicked column, relative to the area
}

func (s *canvas) addClickArea(b box, click func(x int)) {
	s.clickAreas = slices.Insert(s.clickAreas, 0, clickArea{b, click})
}

func newCanvas(width, height int) *canvas {
	return &canvas{width: width, height: height, cells: slices.Repeat([]cell{{char: " "}}, width*height)}
}

// drawText draws text at a position and returns the column after it. Text that does not fit is clipped.
func (s *canvas) drawText(x, y int, t textStyle, text string) int {
	if y < 0 || y >= s.height {
		return x
	}
	for char, width := range layout.Graphemes(strings.ReplaceAll(text, "\t", " ")) {
		for i := 0; i < width && x >= 0 && x+width <= s.width; i++ {
			s.cells[y*s.width+x+i] = cell{char, t}
			char = ""
		}
		x += width
	}
	return x
}

// highlight marks a run of cells as selected.
func (s *canvas) highlight(x, y, width int) {
	for i := max(x, 0); i < min(x+width, s.width) && y >= 0 && y < s.height; i++ {
		s.cells[y*s.width+i].style = styleSelected
	}
}

// overlay draws lines over the existing content, with the last line at row y.
func (s *canvas) overlay(y int, t textStyle, lines ...string) {
	for i, text := range lines {
		line := y - len(lines) + 1 + i
		s.drawText(0, line, stylePlain, strings.Repeat(" ", s.width))
		s.drawText(1, line, t, truncateToWidth(text, s.width-2))
	}
}

func (s *canvas) String() (text string) {
	for row := range slices.Chunk(s.cells, s.width) {
		line := ""
		for _, c := range row {
			line += c.char
		}
		text += strings.TrimRight(line, " ") + "\n"
	}
	return text
}

// screenLine is one line of a list or a text page.
type screenLine struct {
	style          textStyle
	text           string
	fullText       string       // full text of the cells that were truncated
	header         bool         // the line is a table header and does not scroll
	isContinuation bool         // the line is a wrapped continuation of the previous one
	objectName     string       // the object that the line represents; "" if it is not selectable
	overviewRow    *overviewRow // the overview row that the line shows; nil for other lines
	tableCells     []string     // table cells, which alignColumns turns into text
	submenu        []screenLine // submenu entries, if the line is a menu entry; their objects are commands
	action         func()       // action of a menu entry; if nil, the entry runs its command
}

func (l *screenLine) selectable() bool { return l.objectName != "" }

func splitLines(text string) []string { return strings.Split(strings.Trim(text, "\n"), "\n") }

func joinNonEmpty(parts ...string) string {
	return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "  ")
}

func headerLine(cells ...string) screenLine {
	return screenLine{style: styleStrong, header: true, tableCells: cells}
}

// alignColumns lays out the cells of lines in columns, truncating the widest ones if there is no room.
func alignColumns(lines []screenLine, width int) []screenLine {
	const gap, least = 2, 6
	var widths []int
	for _, l := range lines {
		for i, cell := range l.tableCells {
			if i == len(widths) {
				widths = append(widths, 0)
			}
			widths[i] = max(widths[i], layout.Width(cell))
		}
	}
	total := -gap
	for _, w := range widths {
		total += w + gap
	}
	for ; total > width && slices.Max(widths) > least; total-- {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	for i := range lines {
		l := &lines[i]
		for j, cell := range l.tableCells {
			l.text += layout.Pad(truncateToWidth(cell, widths[j]), widths[j]+gap)
			if layout.Width(cell) > widths[j] {
				l.fullText = joinNonEmpty(l.fullText, cell)
			}
		}
		l.text = strings.TrimRight(l.text, " ")
	}
	return lines
}

// formatOutput lays out the output of a command. The first line may be a table header.
func formatOutput(text []string, width int) []screenLine {
	lines := make([]screenLine, len(text))
	for i := range text {
		lines[i].text = layout.ExpandTabs(text[i])
	}
	lines[0].header = len(text) > 1 && strings.HasPrefix(text[0], "NAME")
	return wrapLines(lines, width)
}

// wrapLines wraps lines that are too long. Consecutive lines with the same indentation are treated as a possible table.
func wrapLines(lines []screenLine, width int) (all []screenLine) {
	indent := func(l screenLine) int { return len(l.text) - len(strings.TrimLeft(l.text, " ")) }
	for n := 1; len(lines) > 0; lines, n = lines[n:], 1 {
		for n < len(lines) && lines[0].text != "" && lines[n].text != "" && indent(lines[n]) == indent(lines[0]) {
			n++
		}
		var table []string
		for _, l := range lines[:n] {
			table = append(table, l.text)
		}
		for i, parts := range wrapWideTable(table, max(width, 20), 0) {
			for j, part := range parts {
				all = append(all, screenLine{style: lines[i].style, text: part, isContinuation: j > 0, header: lines[i].header})
			}
		}
	}
	return all
}

// hardWrap wraps text at spaces, and splits overlong words as a terminal does.
func hardWrap(text string, width int) (parts []string) {
	for _, part := range layout.WrapWithHangingIndent(text, width) {
		indent := part[:min(len(part)-len(strings.TrimLeft(part, " ")), width/2)]
		words := runeWidthRules.Wrap(part[len(indent):], width-len(indent))
		parts = append(parts, layout.WithPrefix(indent, strings.Split(words, "\n"))...)
	}
	return parts
}

// wrapWideTable splits each row of a table that is too wide into several lines. All rows are split at the same column, and
// the remaining columns go below, indented. Prose in the last column and values after a colon stay next to the other
// columns. indent is the indentation of the table itself.
func wrapWideTable(table []string, width, indent int) [][]string {
	width -= indent
	tooWide := func(text string) bool { return layout.Width(text) > width }
	rows, at := make([][]string, len(table)), 0
	if slices.ContainsFunc(table, tooWide) {
		at = lastFittingColumn(table, width)
	}
	if at == 0 {
		for i, text := range table {
			rows[i] = []string{text}
			if tooWide(text) && len(table) > 1 { // The rows share no column boundary, so try splitting this row at its own.
				rows[i] = wrapWideTable(table[i:i+1], width, 0)[0]
			} else if tooWide(text) {
				rows[i] = hardWrap(text, width)
			}
		}
		return rows
	}
	rest := make([]string, len(table))
	for i, text := range table {
		letters := []rune(text)
		rest[i] = string(letters[min(at, len(letters)):])
		rows[i] = []string{string(letters[:min(at, len(letters))])}
	}
	const further = "    "
	room, in := width-at, 0
	isPhrase := func(cell string) bool { return strings.Contains(strings.TrimSpace(cell), " ") }
	beside := strings.Contains(rows[0][0], ": ") || slices.ContainsFunc(rest, isPhrase) && !strings.HasPrefix(rest[0], "|")
	below := !beside || room < width/3 || lastFittingColumn(rest, unlimitedLength) > 0
	if below {
		room, in = width+indent, len(further)
	}
	for i, parts := range wrapWideTable(rest, room, in) {
		if !below {
			rows[i] = layout.WithPrefix(rows[i][0], parts)
			continue
		}
		rows[i][0] = strings.TrimRight(rows[i][0], " ")
		for j, part := range parts {
			if j == 0 || !strings.HasPrefix(part, further) { // columns folded by the recursive call are already indented
				part = further + part
			}
			rows[i] = append(rows[i], part)
		}
		rows[i] = slices.DeleteFunc(rows[i], func(part string) bool { return strings.TrimSpace(part) == "" })
	}
	return rows
}

// lastFittingColumn returns the offset of the last table column before which every row fits in width, or 0 if there is
// none. A column is preceded by at least two spaces or a border in all rows.
func lastFittingColumn(table []string, width int) int {
	rows := make([][]rune, len(table))
	first := unlimitedLength
	longest := 0
	for i, text := range table {
		rows[i] = []rune(text)
		longest = max(longest, len(rows[i]))
		if text != "" {
			first = min(first, len(text)-len(strings.TrimLeft(text, " ")))
		}
	}
	for at := longest - 2; at > first+2; at-- {
		begins := func(row []rune) bool { return at < len(row) && row[at] != ' ' }
		breaks := func(row []rune) bool { // true if this row has no column boundary here, or does not fit
			before := string(row[:min(at, len(row))])
			border := begins(row) && strings.ContainsRune("|+", row[at]) && strings.ContainsRune("|+", row[0])
			return len(row) >= at && !border && !strings.HasSuffix(before, "  ") ||
				layout.Width(strings.TrimRight(before, " ")) > width
		}
		if slices.ContainsFunc(rows, begins) && !slices.ContainsFunc(rows, breaks) {
			return at
		}
	}
	return 0
}

// runeWidthRules measures text width independently of the terminal's locale.
var runeWidthRules = &runewidth.Condition{StrictEmojiNeutral: true}

func truncateToWidth(text string, width int) string {
	return runeWidthRules.Truncate(text, width, "…")
}

// scrollList is a scrollable list with one selected line. If no line is selectable, it is plain scrolling text.
type scrollList struct {
	filter       string       // filter expression; see filterLines
	header       []screenLine // table header lines, which do not scroll
	lines        []screenLine // the lines that match the filter
	visibleRows  int          // number of lines that fit below the header
	cursor       int          // index of the selected line
	scrollOffset int          // number of lines scrolled off the top
	followTail   bool         // keep the end visible as new lines arrive
}

// selected returns the selected line, or nil if the list has no selectable lines.
func (l *scrollList) selected() *screenLine {
	if l.cursor < len(l.lines) && l.lines[l.cursor].selectable() {
		return &l.lines[l.cursor]
	}
	return nil
}

// hiddenBelow returns the number of lines below the visible area.
func (l *scrollList) hiddenBelow() int { return max(len(l.lines)-l.scrollOffset-l.visibleRows, 0) }

func (l *scrollList) maxWidth() (width int) {
	for _, line := range slices.Concat(l.header, l.lines) {
		width = max(width, layout.Width(line.text))
	}
	return width
}

// refresh replaces the list's lines and sets its height, keeping the same object selected.
func (l *scrollList) refresh(all []screenLine, height int) {
	was := l.selected()
	atEnd := l.hiddenBelow() == 0 && (was == nil || l.cursor == len(l.lines)-1)
	body := max(slices.IndexFunc(all, func(l screenLine) bool { return !l.header }), 0)
	l.header = all[:body]
	l.lines = filterLines(all[body:], l.filter)
	l.visibleRows = max(height-body, 1)
	if l.followTail && atEnd {
		l.scrollOffset, l.cursor = len(l.lines), len(l.lines)-1
	} else if was != nil { // the selected object may have moved
		if at := slices.IndexFunc(l.lines, func(o screenLine) bool { return o.objectName == was.objectName }); at >= 0 {
			l.cursor = at
		}
	}
	l.move(0)
}

// move moves the selection by step and scrolls to it. Plain text is just scrolled.
func (l *scrollList) move(step int) {
	last := max(len(l.lines)-l.visibleRows, 0)
	var all []int
	for i := range l.lines {
		if l.lines[i].selectable() {
			all = append(all, i)
		}
	}
	if len(all) == 0 {
		l.scrollOffset, l.cursor = min(max(l.scrollOffset+step, 0), last), 0
		return
	}
	at, _ := slices.BinarySearch(all, l.cursor)
	at = min(max(at+step, 0), len(all)-1)
	switch l.cursor = all[at]; at {
	case 0: // also reveal headings above the first selectable line
		l.scrollOffset = 0
	case len(all) - 1:
		l.scrollOffset = last
	}
	l.scrollOffset = min(max(l.scrollOffset, l.cursor-l.visibleRows+1), l.cursor)
}

// drawList draws a list, and marks its selected line if the list has the focus.
func (c *Cockpit) drawList(l *scrollList, b box) {
	for row, shown := range slices.Concat(l.header, l.lines[l.scrollOffset:min(l.scrollOffset+l.visibleRows, len(l.lines))]) {
		i, y := l.scrollOffset+row-len(l.header), b.y+row
		selected := l == c.focusedList() && i == l.cursor && shown.selectable()
		mark := " "
		if selected {
			mark = ">"
		}
		c.drawText(b.x-1, y, shown.style, mark+truncateToWidth(shown.text, b.width))
		if selected {
			c.highlight(b.x-1, y, b.width+2)
		}
		if shown.selectable() {
			c.addClickArea(box{b.x - 1, y, b.width + 1, 1}, func(int) { c.click(l, i) })
		}
	}
	if hidden := l.hiddenBelow(); hidden > 0 { // show "N more lines" in the footer, below all lists
		more := story.FormatCountWithNoun(hidden, "more line")
		c.drawText(max(b.x+b.width-len(more), 1), c.height-footerHeight, styleDim, more)
	}
}

func (c *Cockpit) click(l *scrollList, i int) {
	again := c.focusedList() == l && l.cursor == i
	if c.openPage == nil {
		c.focusedPane = l
	}
	l.cursor = i
	if again {
		c.HandleKey("enter")
	}
}

func (c *Cockpit) focusedList() *scrollList {
	if c.openPage != nil {
		return &c.openPage.scrollList
	}
	return c.focusedPane
}

func (c *Cockpit) scroll(key string) {
	l := c.focusedList()
	half := max(l.visibleRows/2, 1)
	switch key {
	case "up", "k":
		l.move(-1)
	case "down", "j":
		l.move(1)
	case "pageup", "ctrl-u":
		l.move(-half)
	case "pagedown", "ctrl-d", " ":
		l.move(half)
	case "g":
		l.move(-unlimitedLength)
	case "G":
		l.move(unlimitedLength)
	}
}

// filterLines returns the lines that match a case-insensitive regular expression, or that do not match if the filter
// starts with "!". A wrapped line is matched as a whole.
func filterLines(all []screenLine, filter string) []screenLine {
	wanted, negated := strings.CutPrefix(filter, "!")
	if wanted == "" {
		return all
	}
	match, err := regexp.Compile("(?i)" + wanted)
	if err != nil { // the filter is incomplete or plain text, such as "[soon"; match it literally
		match = regexp.MustCompile("(?i)" + regexp.QuoteMeta(wanted))
	}
	var kept []screenLine
	for len(all) > 0 {
		end, text := 1, all[0].text+" "+all[0].fullText
		for ; end < len(all) && all[end].isContinuation; end++ {
			text += " " + strings.TrimSpace(all[end].text)
		}
		if match.MatchString(text) != negated {
			kept = append(kept, all[:end]...)
		}
		all = all[end:]
	}
	if kept == nil {
		return []screenLine{{style: styleDim, text: "Nothing here matches."}}
	}
	return kept
}
