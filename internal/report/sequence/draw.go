package sequence

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/film"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
)

// The lifelines stand close together on the left, and each row has its text to the right of them. Labels on the arrows
// themselves would not fit: a write alone involves five lifelines.

// The characters of a drawing.
const (
	runningLifeline = '│'
	downLifeline    = '┊'
	waitingLifeline = '┃'
	eventMark       = '●'
	arrowShaft      = '─'
	rightArrowHead  = '▶'
	leftArrowHead   = '◀'
	rightArrowTail  = '├'
	leftArrowTail   = '┤'
	lostMark        = '✗'
	horizontalRule  = '═'
)

// Write writes the answer of ksim why as sequence diagrams: what the object is waiting for, the diagram of its last event, and
// that of the earlier failure if the event is a recovery. The run must have a Recording and all of its events.
func Write(w io.Writer, run *story.RunRecord, answer *story.Explanation, verbose bool, style story.Style) {
	if answer.WaitingFor != "" {
		writeProse(w, answer.Object+" "+answer.WaitingFor, style)
		fmt.Fprintln(w)
	}
	writeChain(w, run, answer.CausalChain, verbose, style)
	if answer.FailureCausalChain != nil {
		fmt.Fprint(w, "\nthe earlier failure\n\n")
		writeChain(w, run, answer.FailureCausalChain, verbose, style)
	}
}

func writeChain(w io.Writer, run *story.RunRecord, chain []story.CausalChainStep, verbose bool, style story.Style) {
	d := New(run, chain, verbose)
	switch {
	case d.HasMessages():
		d.draw(w, style)
	case chain[0].Time < 0:
		writeProse(w, "This event precedes the scenario, so no messages were recorded. Its causes, the latest first:", style)
		story.WriteCausalChain(w, run, chain, style)
	default:
		writeProse(w, "No message was found behind this event. Its causes, the latest first:", style)
		story.WriteCausalChain(w, run, chain, style)
	}
	if d.Incomplete {
		writeProse(w, "Messages may be missing: the run is too long or too large to record all of them.", style)
	}
}

func writeProse(w io.Writer, text string, style story.Style) {
	fmt.Fprintln(w, strings.Join(layout.WrapProse(text, style.Width), "\n"))
}

// diagramWriter holds the layout of a diagram while it is written.
type diagramWriter struct {
	*Diagram
	out             io.Writer
	style           story.Style
	timeWidth       int
	lifelineSpacing int           // the distance between two lifelines
	usedSymbols     map[rune]bool // the characters that were drawn, for the legend
}

func (d *Diagram) draw(w io.Writer, style story.Style) {
	p := &diagramWriter{Diagram: d, out: w, style: style, usedSymbols: map[rune]bool{}}
	for _, row := range d.Rows {
		p.timeWidth = max(p.timeWidth, len(story.FormatClockMillis(duration(row.T))))
	}
	const comfortableText, narrowest, widest = 42, 3, 8
	p.lifelineSpacing = min(max((style.Width-p.margin()-comfortableText)/len(d.Lifelines), narrowest), widest)

	p.writeNames()
	for i, row := range d.Rows {
		// Rows at least this many seconds apart get a spacer line between them. A heuristic: longer than any request takes in a healthy
		// cluster.
		const pause = 0.5
		if i > 0 && row.T-d.Rows[i-1].T >= pause {
			p.writeLine("", p.lifelinesAfter(i-1, (d.Rows[i-1].T+row.T)/2), "")
		}
		p.writeRow(i)
	}
	const screenful = 30 // a diagram with more rows repeats the lifelines' names at the bottom, because the top has probably scrolled out of sight
	if len(d.Rows) > screenful {
		p.writeNamesBelow()
	}
	p.writeLegend()
}

// margin returns the column of the first lifeline.
func (w *diagramWriter) margin() int { return w.timeWidth + 2 }

// column returns the position of an endpoint's lifeline, counted from the first one.
func (w *diagramWriter) column(endpoint film.Endpoint) int {
	return slices.Index(w.Lifelines, endpoint) * w.lifelineSpacing
}

// blankCells returns the cells of an empty line. They leave room for a lost message to the right of the last lifeline.
func (w *diagramWriter) blankCells() []rune {
	return []rune(strings.Repeat(" ", (len(w.Lifelines)-1)*w.lifelineSpacing+3))
}

// writeNames writes the name of each lifeline at its top, one below the other.
func (w *diagramWriter) writeNames() {
	for i := range w.Lifelines {
		w.writeName(i)
	}
	w.writeLine("", w.lifelinesAfter(-1, w.Rows[0].T-time.Microsecond.Seconds()), "")
}

// writeNamesBelow repeats the names at the bottom of the lifelines.
func (w *diagramWriter) writeNamesBelow() {
	end := len(w.Rows) - 1
	w.writeLine("", w.lifelinesAfter(end, w.Rows[end].T), "")
	for i := range slices.Backward(w.Lifelines) {
		w.writeName(i)
	}
}

// writeName writes the name of a lifeline, and the lifelines to the left of it.
func (w *diagramWriter) writeName(index int) {
	left := strings.Repeat(" ", w.margin()) + strings.Repeat(layout.Pad(string(runningLifeline), w.lifelineSpacing), index)
	const narrowest = 12
	for _, line := range layout.Wrap(w.nameOf(w.Lifelines[index]), max(w.style.Width-layout.Width(left), narrowest)) {
		fmt.Fprintln(w.out, left+w.style.Colorize(story.ToneStrong, line))
	}
}

// nameOf returns the title of an endpoint's lifeline.
func (d *Diagram) nameOf(endpoint film.Endpoint) string {
	name := endpoint.Name()
	if strings.HasPrefix(name, "pod/") {
		name = "pod " + strings.TrimPrefix(d.states.ObjectLabel(name), "pod/")
	}
	return name + " on " + endpoint.Machine()
}

// lifelinesAfter returns the cells of a line that shows only the lifelines at time t, with the timers started by rows 0 to index.
func (w *diagramWriter) lifelinesAfter(index int, t float64) []rune {
	cells := w.blankCells()
	for _, endpoint := range w.Lifelines {
		cells[w.column(endpoint)] = runningLifeline
		if w.isDown(endpoint, t) {
			cells[w.column(endpoint)] = downLifeline
		}
	}
	for _, row := range w.Rows[:index+1] {
		if row.Kind == TimerRow && t < row.Until {
			cells[w.column(row.From)] = waitingLifeline
		}
	}
	return cells
}

// writeRow writes the row with the given index, and wraps its text.
func (w *diagramWriter) writeRow(index int) {
	row := &w.Rows[index]
	between := w.lifelinesAfter(index, row.T)
	cells := slices.Clone(between)
	switch {
	case row.Kind == MessageRow:
		w.drawArrow(cells, row)
	case row.Kind == EventRow && row.From != "":
		cells[w.column(row.From)] = eventMark
	case row.Kind == ExpiryRow:
		cells[w.column(row.From)] = waitingLifeline
	case row.Kind == ActionRow:
		for x := range cells[:len(cells)-2] {
			cells[x] = horizontalRule
		}
	}
	when := story.FormatClockMillis(duration(row.T))
	const narrowest = 24
	room := w.style.Width - w.margin() - len(cells) - 1
	for _, text := range textsOf(row) {
		text = w.style.Colorize(row.tone, text)
		lines := layout.Wrap(text, room)
		if room < narrowest || slices.ContainsFunc(lines, func(line string) bool { return layout.Width(line) > room }) {
			if when != "" {
				w.writeLine(when, cells, "")
			}
			w.writeFullWidth(text)
			lines = nil
		}
		for _, line := range lines {
			w.writeLine(when, cells, line)
			when = ""
			cells = between
		}
		when = ""
		cells = between
	}
}

// textsOf returns a row's text and its command, omitting whichever is absent. The command gets non-breaking spaces, so that it stays on
// one line and can be copied.
func textsOf(row *Row) []string {
	var texts []string
	if row.Text != "" || row.Command == "" {
		texts = append(texts, row.Text)
	}
	if row.Command != "" {
		texts = append(texts, layout.WithNonBreakingSpaces("▶ "+row.Command))
	}
	return texts
}

// writeFullWidth writes a text across the full width of the terminal. It is for texts that do not fit beside the lifelines.
func (w *diagramWriter) writeFullWidth(text string) {
	const indent = 2
	for _, line := range layout.Wrap(strings.ReplaceAll(text, layout.NBSP, " "), w.style.Width-indent) {
		fmt.Fprintln(w.out, strings.Repeat(" ", indent)+line)
	}
}

// drawArrow draws a message from its sender to just before its receiver.
func (w *diagramWriter) drawArrow(cells []rune, row *Row) {
	from := w.column(row.From)
	to := from + 3
	if row.To != "" && row.To != row.From {
		to = w.column(row.To)
	}
	step, tail, head := 1, rightArrowTail, rightArrowHead
	if to < from {
		step, tail, head = -1, leftArrowTail, leftArrowHead
	}
	if row.Lost {
		head = lostMark
	}
	cells[from] = tail
	for x := from + step; x != to; x += step {
		cells[x] = arrowShaft
	}
	cells[to-step] = head
}

func (w *diagramWriter) writeLine(when string, cells []rune, text string) {
	for _, cell := range cells {
		w.usedSymbols[cell] = true
	}
	line := fmt.Sprintf("%*s  %s %s", w.timeWidth, when, string(cells), text)
	fmt.Fprintln(w.out, strings.TrimRight(line, " "))
}

// writeLegend explains the characters that were drawn.
func (w *diagramWriter) writeLegend() {
	var parts []string
	for _, entry := range []struct {
		char    rune
		meaning string
	}{{eventMark, "event"}, {waitingLifeline, "timer runs"}, {lostMark, "does not arrive"}, {downLifeline, "not running"}} {
		if w.usedSymbols[entry.char] {
			parts = append(parts, layout.WithNonBreakingSpaces(string(entry.char)+" "+entry.meaning+"  "))
		}
	}
	if len(parts) == 0 {
		return
	}
	fmt.Fprintln(w.out)
	for _, line := range layout.Wrap(strings.Join(parts, " "), w.style.Width) {
		fmt.Fprintln(w.out, w.style.Colorize(story.ToneDetail, strings.TrimRight(line, " ")))
	}
}
