package cockpit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
)

func (c *Cockpit) draw(width, height int) *canvas {
	c.canvas = newCanvas(width, height)
	f := c.refresh()
	c.drawHeader(f)
	if c.openPage == nil {
		c.drawOverview(f)
	} else {
		c.drawPage(c.openPage)
	}
	c.drawFooter()
	return c.canvas
}

func (c *Cockpit) drawPage(p *page) {
	title := p.title
	if p.generateText != nil {
		title += "  at " + formatClock(p.generatedAt)
		if p.showsWallClock {
			title += c.session.Report().WallClockAt(p.generatedAt).Format(", wall clock 15:04:05")
		}
	}
	c.drawText(1, pageHeaderHeight-1, styleStrong, truncateToWidth(title, c.width-2))
	c.drawList(&p.scrollList, box{1, pageHeaderHeight, c.width - 2, c.height - pageHeaderHeight - footerHeight - p.detailAreaHeight})
	if l := p.selected(); l != nil {
		cut := layout.Wrap(l.fullText, c.width-2)
		for i, text := range cut[:min(len(cut), p.detailAreaHeight)] {
			c.drawText(1, c.height-footerHeight-p.detailAreaHeight+i, styleDim, text)
		}
	}
}

func (c *Cockpit) drawHeader(f *clusterFrame) {
	now := formatClock(f.viewTime)
	// show milliseconds in slow motion and when single-stepping
	if c.speedIndex < realTimeSpeedIndex || c.viewTime == c.lastSingleStepTime && c.viewTime > 0 {
		now = story.FormatClockMillis(f.viewTime)
	}
	if f.runSoFar.HasStartDate {
		now += "  " + f.runSoFar.WallClockAt(f.viewTime).Format(time.TimeOnly)
	}
	if f.drill != nil && !f.drill.Ended {
		now += " of " + scenario.FormatScenarioTime(f.drill.Attempt.TimeLimit())
	}
	x := c.drawText(1, 0, styleStrong, f.runSoFar.Name+"  "+now)
	x = c.drawText(x+2, 0, styleAction, c.PlaybackStatus())
	end := c.width - 1
	for _, what := range []string{"pods", "nodes", "API", "etcd"} { // counters that do not fit are omitted
		n := f.headerCounters[what]
		end -= len(n.text)
		if end <= x {
			break
		}
		c.drawText(end, 0, styleForHealth(n.unhealthy), n.text)
		end -= 3
	}
	var forms []string
	for _, text := range f.headlineVariants {
		forms = append(forms, text, f.shortenNames(text))
	}
	last := cmp.Or(f.shortenNames(f.narrowHeadline), forms[len(forms)-1])
	c.drawText(1, 1, cmp.Or(styleForHealth(f.unhealthy), styleRecovery), cmp.Or(firstTextThatFits(forms, c.width-2), truncateToWidth(last, c.width-2)))
}

// formatClock formats a time since the start of the scenario as reports do, for example 7:12.
func formatClock(t time.Duration) string { return story.FormatClock(t) }

// formatInterval formats the length of an interval in whole seconds. It rounds first, so that just under 45 seconds is shown as 0:45.
func formatInterval(d time.Duration) string {
	return story.FormatClock(d.Round(100 * time.Millisecond))
}

// firstTextThatFits returns the first variant of a text that fits in width, or "" if none does.
func firstTextThatFits(forms []string, width int) string {
	wide := func(text string) bool { return layout.Width(text) > width }
	return append(slices.DeleteFunc(slices.Clone(forms), wide), "")[0]
}

// drawFooter draws the prompt, status message or filter, and the key hints.
func (c *Cockpit) drawFooter() {
	y, x := c.height-footerHeight, 1
	switch filter := *c.activeFilter(); {
	case c.inputMode != noKeyContext:
		c.drawPrompt(y)
	case c.statusMessage != "":
		lines := layout.Wrap(c.statusMessage, c.width-2)
		c.overlay(y, styleAction, lines[:min(len(lines), c.maxStatusLines())]...)
	case filter != "":
		c.drawText(x, y, styleDim, "/"+filter+"   only matching lines are shown; esc shows all")
	case c.session.PromptAt(c.viewTime).IsNested:
		const more = 20 // columns reserved on the right for the "more lines" count
		c.drawText(x, y, styleAction, firstTextThatFits([]string{c.promptPrefix() + " commands run here; exit to return", c.promptPrefix()}, c.width-more))
	}
	for _, b := range c.footerBindings() {
		end := c.drawText(x, y+1, styleDim, b.footerHint)
		c.addClickArea(box{x, y + 1, end - x, 1}, func(int) { c.HandleKey(b.keyNames()[0]) })
		x = end + 2
	}
}

func (c *Cockpit) drawOverview(f *clusterFrame) {
	const top = 2 // number of header lines
	y, end := top+1, c.height-footerHeight
	s := c.layoutRows(f)
	c.drawTimeAxis(top, s, f)
	if other := c.otherBranchFrame(); other != nil {
		c.drawOtherBranch(y, s, other)
		y++
	}
	panes := min(8, (end-y)/2)
	if c.height >= 34 {
		panes = 16
	}
	y = c.drawRows(s, y, end-y-panes)
	if c.height >= 28 {
		y++ // leave a blank line
	}
	left := box{1, y, c.width - 2, end - y}
	c.panes = []*scrollList{c.overviewList, c.timelineList}
	if c.width >= 110 && left.height > 6 && len(f.pods) > 0 {
		c.panes = []*scrollList{c.overviewList, c.podList, c.timelineList}
		lines := []screenLine{headerLine("PODS", "NODE", "KUBECTL SAYS", "ACTUAL")}
		for _, p := range f.pods {
			lines = append(lines, screenLine{objectName: p.Name, style: styleForHealth(!p.ready && !p.IsCompletedOrReplaced()),
				tableCells: []string{f.stateHistory.ObjectLabel(p.Name), f.shortenNames(p.Node), p.status, p.actualState.String()}})
		}
		lines, c.podList.filter = alignColumns(lines, c.width/2), c.overviewList.filter
		c.podList.refresh(lines, left.height)
		width := c.podList.maxWidth()
		c.drawList(c.podList, box{1, y, width, left.height})
		left.x, left.width = width+4, c.width-width-5
	}
	if !slices.Contains(c.panes, c.focusedPane) {
		c.focusedPane = c.overviewList
	}
	c.drawSidePanes(f, left)
}

// drawRows draws the rows that fit, summarizes the rest, and returns the next free line.
func (c *Cockpit) drawRows(s rowLayout, y, room int) int {
	lines := c.overviewList.lines
	if lines[0].overviewRow == nil { // no row matches the filter
		c.drawText(1, y, lines[0].style, lines[0].text)
		return y + 1
	}
	if len(lines) > room {
		room = max(room-1, 1)
	}
	shown := layout.LowestRankedIndexes(room, len(lines), func(i int) int {
		switch r := lines[i].overviewRow; {
		case i == c.overviewList.cursor:
			return rowPrioritySelected
		case r.unhealthy:
			return rowPriorityUnhealthy
		default:
			return r.displayPriority
		}
	})
	wrong := countFunc(lines, func(l screenLine) bool { return l.overviewRow.unhealthy })
	for _, i := range shown {
		c.drawRow(y, s, lines[i].overviewRow, c.focusedPane == c.overviewList && i == c.overviewList.cursor)
		c.addClickArea(box{0, y, c.width, 1}, func(int) { c.click(c.overviewList, i) })
		// a click on the timeline strip jumps to that time
		c.addClickArea(box{s.nameWidth, y, s.timelineWidth, 1}, func(x int) {
			c.focusedPane = c.overviewList
			c.overviewList.cursor = i
			c.viewTime = min(max(s.cellStart(x+1), 0), c.session.Now())
		})
		y++
		if lines[i].overviewRow.unhealthy {
			wrong--
		}
	}
	if len(shown) == len(lines) {
		return y
	}
	rest := ", all healthy (scroll to see them)"
	if wrong > 0 {
		rest = fmt.Sprintf(", %d of them unhealthy", wrong)
	}
	c.drawText(1, y, styleDim, truncateToWidth("and "+story.FormatCountWithNoun(len(lines)-len(shown), "more row")+rest, c.width-2))
	return y + 1
}

// drawSidePanes draws the forecast (NEXT) and below it the timeline (SO FAR). In a drill, the task is drawn above both.
func (c *Cockpit) drawSidePanes(f *clusterFrame, b box) {
	section := func(title string, lines []screenLine) {
		c.drawText(b.x, b.y, styleStrong, truncateToWidth(title, b.width))
		for i, l := range lines {
			c.drawText(b.x, b.y+1+i, l.style, l.text)
		}
		b.skipLines(len(lines) + 1)
	}
	if f.drill.HidesRootCauses() {
		lines := drillTaskLines(f.drill, b.width)
		if room := max(b.height-1, 1); len(lines) > room {
			lines = append(lines[:room-1], screenLine{text: truncateToWidth(lines[room-1].text+" …", b.width)})
		}
		section("TASK  type hint, status or done", lines)
		b.skipLines(1)
	}
	if len(f.upcomingEvents) > 0 && b.height > 3 {
		most := max(min((b.height-1)/2, 2*len(f.upcomingEvents)), 1)
		title := "NEXT"
		if f.upcomingEventsAreStale {
			title = "NEXT, if clients change nothing"
		}
		section(title, f.upcomingEventLines(b.width, most))
		if b.height > 5 {
			b.skipLines(1)
		}
	}
	if b.height < 2 {
		return
	}
	section("SO FAR", nil)
	room := b.height
	if c.focusedPane == c.timelineList {
		c.highlight(b.x, b.y-1, len("SO FAR"))
		room = unlimitedLength
	}
	c.timelineList.refresh(f.timelineLines(b.width, room), b.height)
	c.drawList(c.timelineList, b)
}

func (c *Cockpit) nextPane() {
	c.focusedPane = c.panes[(slices.Index(c.panes, c.focusedPane)+1)%len(c.panes)]
	switch c.focusedPane {
	case c.overviewList:
		c.statusMessage = "The arrow keys select a machine, workload or probe."
	case c.podList:
		c.statusMessage = "The arrow keys select a pod: d describes it, l shows logs, w explains why."
	case c.timelineList:
		c.statusMessage = "The arrow keys scroll the story."
	}
}

type page struct {
	scrollList
	title           string
	parent          *page    // the page that this one was opened from; nil for the overview
	text            []string // command output or other static text
	receivingOutput bool     // a running command may append lines

	render func(f *clusterFrame, width int) []screenLine // builds the lines for the time shown; if nil, text is used
	// regenerates text for the given time, which is slow; nil if the text is fixed
	generateText   func(at time.Duration) string
	generatedAt    time.Duration // the time that generateText was last called with
	generatedWidth int           // the screen width when generateText was last called
	showsWallClock bool          // the title includes the wall-clock time, to compare with timestamps in the text
	// the object whose causes the page lists; "" for other pages
	explainedObject string

	detailAreaHeight int        // number of lines reserved at the bottom for the selected line's truncated text
	keyContext       keyContext // contextHelp, contextMenuPage or contextLesson; with noKeyContext, the content decides which keys work
}

const pageHeaderHeight, footerHeight = 4, 2 // number of lines above a page's text, and at the bottom of the screen

// refresh updates the lines of the page or the overview for the time shown.
func (c *Cockpit) refresh() *clusterFrame {
	f, p := c.currentFrame(), c.openPage
	if p == nil {
		c.overviewList.refresh(f.rowLines(c.overviewList.filter != ""), c.height)
		return f
	}
	if p.generateText != nil && (p.text == nil || !c.isTimeAdvancing() && (p.generatedAt != c.viewTime || p.generatedWidth != c.width)) {
		p.text = splitLines(p.generateText(c.viewTime))
		p.generatedAt = c.viewTime
		p.generatedWidth = c.width
	}
	var lines []screenLine
	if p.render != nil {
		lines = p.render(f, c.width-2)
	} else {
		lines = formatOutput(p.text, c.width-2)
	}
	longest := slices.MaxFunc(append(lines, screenLine{}), func(a, b screenLine) int { return len(a.fullText) - len(b.fullText) }).fullText
	p.detailAreaHeight = min(len(layout.Wrap(longest, c.width-2)), max(c.height/8, 1))
	p.refresh(lines, c.height-pageHeaderHeight-footerHeight-p.detailAreaHeight)
	return f
}

// handleEscapeKey backs out one level: it cancels text input, a filter, a fast-forward or a command, or closes the page.
func (c *Cockpit) handleEscapeKey(key string) {
	switch filter := c.activeFilter(); {
	case c.inputMode == contextPromptInput:
		c.inputMode = noKeyContext
	case c.inputMode == contextFilterInput || *filter != "":
		c.inputMode = noKeyContext
		*filter = ""
	case c.isTimeAdvancing() && c.fastForwardTarget != nil:
		c.fastForwardTarget, c.statusMessage = nil, "stopped"
	case key == "ctrl-c" && (c.openPage == nil || c.hasActiveCommand()):
		c.interrupt()
	case c.openPage != nil:
		c.openPage, c.outputDismissed = c.openPage.parent, c.outputDismissed || c.openPage.receivingOutput
	default:
		c.partitionSides, c.focusedPane = map[string]int{}, c.overviewList
	}
}

// rowLayout holds the column widths of the overview rows, and the time scale of their timeline strips.
type rowLayout struct {
	nameWidth, zoneWidth, timelineWidth, stateWidth int
	timePerCell, endTime                            time.Duration
}

func (c *Cockpit) layoutRows(f *clusterFrame) rowLayout {
	s := rowLayout{nameWidth: 8, zoneWidth: 1, stateWidth: 26, endTime: f.viewTime}
	for _, l := range c.overviewList.lines {
		if l.overviewRow != nil {
			s.nameWidth, s.zoneWidth = max(s.nameWidth, layout.Width(l.overviewRow.name)), max(s.zoneWidth, layout.Width(l.overviewRow.zone))
		}
	}
	s.zoneWidth = max(min(s.zoneWidth, c.width/12), 1)
	s.nameWidth = min(s.nameWidth, c.width/5) + s.zoneWidth + 3 // includes the selection marker and the zone column
	switch {
	case c.width < 70:
		s.stateWidth = 18
	case c.width >= 110:
		s.stateWidth = c.width*2/5 + 2
	}
	s.timelineWidth = max(c.width-s.nameWidth-s.stateWidth-1, 1)
	s.timePerCell = f.timelineCellDuration(s.timelineWidth)
	return s
}

// timelineCellDuration returns the time that one cell of a timeline strip covers. The strip spans from shortly before the first
// problem to now, but at most ten minutes.
func (f *clusterFrame) timelineCellDuration(cells int) time.Duration {
	const most = 10 * time.Minute
	first := max(f.viewTime-time.Minute, 0)
	for _, r := range f.rows {
		for _, s := range r.problemIntervals {
			if s.to > f.viewTime-most {
				first = min(first, s.from)
			}
		}
	}
	span := max(min((f.viewTime-first)*6/5, most), 30*time.Second)
	for _, step := range []time.Duration{1, 2, 3, 4, 5, 10, 15, 20, 30, 60, 120} {
		step *= time.Second
		if step*time.Duration(cells) >= span {
			return step
		}
	}
	return 5 * time.Minute
}

func (l *rowLayout) cellAt(t time.Duration) int {
	return l.timelineWidth - int((l.endTime-t+l.timePerCell-1)/l.timePerCell)
}

func (l *rowLayout) cellStart(x int) time.Duration {
	return l.endTime - time.Duration(l.timelineWidth-x)*l.timePerCell
}

func (c *Cockpit) drawTimeAxis(y int, s rowLayout, f *clusterFrame) {
	noted := make([]bool, s.timelineWidth)
	for _, n := range f.runSoFar.Notes {
		if x := min(s.cellAt(n.At), s.timelineWidth-4); x >= 0 {
			noted[x] = true
			c.drawText(s.nameWidth+x, y, styleStrong, "*")
		}
	}
	tick := s.timePerCell * 15
	for t := f.viewTime.Truncate(tick); t >= 0; t -= tick {
		label := formatClock(t)
		if x := s.cellAt(t); x >= 0 && x+len(label) < s.timelineWidth-3 && !slices.Contains(noted[x:x+len(label)], true) {
			c.drawText(s.nameWidth+x, y, styleDim, label)
		}
	}
	c.drawText(s.nameWidth+s.timelineWidth-3, y, styleStrong, "NOW")
	c.drawText(s.nameWidth+s.timelineWidth+2, y, styleDim, "PODS READY")
}

func (c *Cockpit) drawRow(y int, s rowLayout, r *overviewRow, selected bool) {
	name := r.name
	mark := " "
	width := s.nameWidth - s.zoneWidth - 3
	if layout.Width(name) > width {
		name = c.currentFrame().shortenNames(name)
	}
	if selected {
		mark = ">"
	}
	c.drawText(0, y, stylePlain, mark+truncateToWidth(name, width))
	c.drawText(s.nameWidth-s.zoneWidth-1, y, styleDim, truncateToWidth(r.zone, s.zoneWidth))
	c.drawText(s.nameWidth, y, styleDim, strings.Repeat("·", s.timelineWidth))
	for i := range r.problemIntervals {
		from, to := max(s.cellAt(r.problemIntervals[i].from), 0), min(s.cellAt(r.problemIntervals[i].to), s.timelineWidth)
		if part := r.problemIntervals[i].partialOutage; part != nil && to-from > 2 {
			c.drawText(s.nameWidth+from, y, styleFailure, s.failureRateChart(part, from, to))
		} else if to > 0 && from < s.timelineWidth {
			width := max(to-from, 1)
			text := strings.Repeat("#", width)
			if fits := firstTextThatFits(r.problemIntervals[i].labelVariants, width-2); fits != "" {
				text = "[" + layout.Pad(fits, width-2) + "]"
			}
			c.drawText(s.nameWidth+from, y, styleFailure, text)
		}
	}
	state, pods := r.state, ""
	if c.width >= 110 {
		state, pods = cmp.Or(r.wideScreenState, state), r.pods
	}
	if side := c.partitionSides[r.name]; side > 0 && r.isMachine {
		state = fmt.Sprintf("SIDE %d  %s", side, r.state)
	}
	suffix := ""
	if r.unhealthy {
		suffix = " !"
	}
	if role, hasPods := strings.CutSuffix(state, "  "+r.readyPodRatio); hasPods { // a long role must not push out the pods
		suffix = "  " + r.readyPodRatio + suffix
		state = truncateToWidth(role, max(s.stateWidth-2-layout.Width(suffix), 1))
	}
	state += suffix
	c.drawText(s.nameWidth+s.timelineWidth+2, y, styleForHealth(r.unhealthy), truncateToWidth(joinNonEmpty(state, pods), s.stateWidth-2))
	if selected {
		c.highlight(0, y, s.nameWidth-s.zoneWidth-2)
	}
}

// failureRateChart draws the share of failed requests as one bar per cell.
func (l *rowLayout) failureRateChart(p *runner.Outage, from, to int) string {
	heights, text := []rune("·▁▂▃▄▅▆▇█"), ""
	for x := from; x < to; x++ {
		sent, failed := p.CountRequestsBetween(max(l.cellStart(x), p.From), l.cellStart(x+1)-1)
		sent = max(sent, 1) // avoid dividing by zero if no requests were sent
		text += string(heights[(failed*(len(heights)-1)+sent-1)/sent])
	}
	return text
}

// drawOtherBranch draws one overview row for the timeline branch that the user left most recently. Each cell shows the problem of the first
// row that had one at that time.
func (c *Cockpit) drawOtherBranch(y int, s rowLayout, other *clusterFrame) {
	r := overviewRow{name: "other", state: firstTextThatFits([]string{"other attempt: t shows it, = compares both",
		"other attempt: press t", "other attempt: t"}, s.stateWidth-2)}
	if c.keyOpensPrompt("t") {
		r.state = ":tries shows it"
	}
	for x := range s.timelineWidth {
		var forms []string
		for _, is := range other.rows {
			if now := is.problemAt(s.cellStart(x) + s.timePerCell/2); now != nil && forms == nil {
				forms = []string{is.name + " " + now.labelVariants[0], is.name + " " + now.labelVariants[len(now.labelVariants)-1], is.name}
			}
		}
		r.setProblem(s.cellStart(x), s.endTime, forms...)
	}
	c.drawRow(y, s, &r, false)
	if lastCell := max(s.cellAt(other.viewTime), 0); lastCell < s.timelineWidth { // clear the timeline cells after the end of the other branch
		c.drawText(s.nameWidth+lastCell, y, stylePlain, strings.Repeat(" ", s.timelineWidth-lastCell))
	}
}
