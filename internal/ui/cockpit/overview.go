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
	c.head(f)
	if c.page == nil {
		c.overview(f)
	} else {
		c.drawPage(c.page)
	}
	c.foot()
	return c.canvas
}

func (c *Cockpit) drawPage(p *page) {
	title := p.title
	if p.tell != nil {
		title += "  at " + clock(p.of)
		if strings.HasPrefix(title, "$") {
			title += c.session.Report().Date(p.of).Format(", when clocks show 15:04:05")
		}
	}
	c.text(1, pageTop-1, strong, clip(title, c.width-2))
	c.drawList(&p.list, box{1, pageTop, c.width - 2, c.height - pageTop - foot - p.cut})
	if l := p.selected(); l != nil {
		cut := layout.Wrap(l.long, c.width-2)
		for i, text := range cut[:min(len(cut), p.cut)] {
			c.text(1, c.height-foot-p.cut+i, dim, text)
		}
	}
}

func (c *Cockpit) head(f *frame) {
	now := clock(f.at)
	if c.speed < realTime || c.at == c.stepped && c.at > 0 { // show milliseconds in slow motion and when single-stepping
		now = story.Milliseconds(f.at)
	}
	if f.run.Dated {
		now += "  " + f.run.Date(f.at).Format(time.TimeOnly)
	}
	if f.drill != nil && !f.drill.Over {
		now += " of " + scenario.Clock(f.drill.Played.Limit())
	}
	x := c.text(1, 0, strong, f.run.Name+"  "+now)
	x = c.text(x+2, 0, acted, c.State())
	end := c.width - 1
	for _, what := range []string{"pods", "nodes", "API", "etcd"} { // counters that do not fit are omitted
		n := f.counts[what]
		if end -= len(n.text); end <= x {
			break
		}
		c.text(end, 0, toneOf(n.wrong), n.text)
		end -= 3
	}
	var forms []string
	for _, text := range f.headline {
		forms = append(forms, text, f.short(text))
	}
	last := strings.Replace(forms[len(forms)-1], " from other machines", "", 1)
	c.text(1, 1, cmp.Or(toneOf(f.wrong), good), cmp.Or(longestOf(forms, c.width-2), clip(last, c.width-2)))
}

// formatClock formats a time in whole seconds. It rounds first, so that an event just before 0:45 is shown at 0:45.
func clock(t time.Duration) string { return story.Clock(t.Round(100 * time.Millisecond)) }

// firstFitting returns the first variant of a text that fits in width, or "" if none does.
func longestOf(forms []string, width int) string {
	wide := func(text string) bool { return layout.Width(text) > width }
	return append(slices.DeleteFunc(slices.Clone(forms), wide), "")[0]
}

// drawFooter draws the prompt, status message or filter, and the key hints.
func (c *Cockpit) foot() {
	y, x := c.height-foot, 1
	switch filter := *c.filter(); {
	case c.typing != "":
		c.prompt(y)
	case c.message != "":
		lines := layout.Wrap(c.message, c.width-2)
		c.cover(y, acted, lines[:min(len(lines), max(c.height/5, 1))]...)
	case filter != "":
		c.text(x, y, dim, "/"+filter+"   only matching lines are shown; esc shows all")
	case c.session.Shell().Nested():
		const more = 20 // columns reserved on the right for the "more lines" count
		c.text(x, y, acted, longestOf([]string{c.sign() + " commands run here; exit leads back", c.sign()}, c.width-more))
	}
	for _, b := range c.footKeys() {
		end := c.text(x, y+1, dim, b.brief)
		c.spot(box{x, y + 1, end - x, 1}, func(int) { c.Key(b.names()[0]) })
		x = end + 2
	}
}

func (c *Cockpit) overview(f *frame) {
	const top = 2 // number of header lines
	y, end := top+1, c.height-foot
	s := c.columnsOf(f)
	c.axis(top, s, f)
	if other := c.other(); other != nil {
		c.otherTry(y, s, other)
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
	c.panes = []*list{c.rows, c.past}
	if c.width >= 110 && left.height > 6 && len(f.pods) > 0 {
		c.panes = []*list{c.rows, c.pods, c.past}
		lines := []line{heading("PODS", "NODE", "KUBECTL SAYS", "REALLY")}
		for _, p := range f.pods {
			lines = append(lines, line{object: p.Name, tone: toneOf(!p.ready && !p.Left()),
				cells: []string{short(p.Name), f.short(p.Node), p.status, p.really}})
		}
		lines, c.pods.filter = aligned(lines, c.width/2), c.rows.filter
		c.pods.refresh(lines, left.height)
		width := c.pods.longest()
		c.drawList(c.pods, box{1, y, width, left.height})
		left.x, left.width = width+4, c.width-width-5
	}
	if !slices.Contains(c.panes, c.pane) {
		c.pane = c.rows
	}
	c.sidePanes(f, left)
}

// drawRows draws the rows that fit, summarizes the rest, and returns the next free line.
func (c *Cockpit) drawRows(s columns, y, room int) int {
	lines := c.rows.lines
	if lines[0].row == nil { // no row matches the filter
		c.text(1, y, lines[0].tone, lines[0].text)
		return y + 1
	}
	if len(lines) > room {
		room = max(room-1, 1)
	}
	shown := layout.Foremost(room, len(lines), func(i int) int {
		switch r := lines[i].row; {
		case i == c.rows.at:
			return rankSelected
		case r.wrong:
			return rankWrong
		default:
			return r.rank
		}
	})
	wrong := number(lines, func(l line) bool { return l.row.wrong })
	for _, i := range shown {
		c.row(y, s, lines[i].row, c.pane == c.rows && i == c.rows.at)
		c.spot(box{0, y, c.width, 1}, func(int) { c.click(c.rows, i) })
		c.spot(box{s.name, y, s.cells, 1}, func(x int) { // a click on the timeline strip jumps to that time
			c.pane, c.rows.at, c.at = c.rows, i, min(max(s.begins(x+1), 0), c.session.Now())
		})
		if y++; lines[i].row.wrong {
			wrong--
		}
	}
	if len(shown) == len(lines) {
		return y
	}
	rest := ", all well (the arrows reach them)"
	if wrong > 0 {
		rest = fmt.Sprintf(", %d of them in trouble", wrong)
	}
	c.text(1, y, dim, clip("and "+story.Count(len(lines)-len(shown), "more row")+rest, c.width-2))
	return y + 1
}

// drawSidePanes draws the forecast (NEXT) and below it the timeline (SO FAR). In a drill, the task is drawn above both.
func (c *Cockpit) sidePanes(f *frame, b box) {
	section := func(title string, lines []line) {
		c.text(b.x, b.y, strong, clip(title, b.width))
		for i, l := range lines {
			c.text(b.x, b.y+1+i, l.tone, l.text)
		}
		b.skip(len(lines) + 1)
	}
	if f.drill.Hides() {
		lines := taskOf(f.drill, b.width)
		if room := max(b.height-1, 1); len(lines) > room {
			lines = append(lines[:room-1], line{text: clip(lines[room-1].text+" …", b.width)})
		}
		section("TASK  type hint, status or done", lines)
		b.skip(1)
	}
	if len(f.next) > 0 && b.height > 3 {
		most := max(min((b.height-1)/2, 2*len(f.next)), 1)
		title := map[bool]string{false: "NEXT", true: "NEXT, if clients change nothing"}[f.forecast]
		if section(title, f.upcoming(b.width, most)); b.height > 5 {
			b.skip(1)
		}
	}
	if b.height < 2 {
		return
	}
	section("SO FAR", nil)
	room := b.height
	if c.pane == c.past {
		c.choose(b.x, b.y-1, len("SO FAR"))
		room = everything
	}
	c.past.refresh(f.tell(b.width, room), b.height)
	c.drawList(c.past, b)
}

func (c *Cockpit) nextPane() {
	c.pane = c.panes[(slices.Index(c.panes, c.pane)+1)%len(c.panes)]
	c.message = map[*list]string{c.rows: "The arrows choose a machine, workload or probe.",
		c.pods: "The arrows choose a pod: enter and d describe it, l shows its logs, w says why.",
		c.past: "The arrows scroll the story."}[c.pane]
}

type page struct {
	list
	title string
	back  *page    // the page that this one was opened from; nil for the overview
	text  []string // command output or other static text
	live  bool     // a running command may append lines

	look func(f *frame, width int) []line // builds the lines for the time shown; if nil, text is used
	tell func(at time.Duration) string    // slowly regenerates text for another time; nil if the text is fixed
	of   time.Duration                    // the time that generate was last called with
	wide int                              // the screen width at that call

	cut  int    // number of lines reserved at the bottom for the selected line's truncated text
	keys string // key binding context ("help", "menu" or "lesson"); if "", it is derived from the content
}

const pageTop, foot = 4, 2 // number of lines above a page's text, and at the bottom of the screen

// refresh updates the lines of the page or the overview for the time shown.
func (c *Cockpit) refresh() *frame {
	f, p := c.frame(), c.page
	if p == nil {
		c.rows.refresh(f.lines(c.rows.filter != ""), c.height)
		return f
	}
	if p.tell != nil && (p.text == nil || !c.moving() && (p.of != c.at || p.wide != c.width)) {
		p.of, p.wide, p.text = c.at, c.width, linesOf(p.tell(c.at))
	}
	var lines []line
	if p.look != nil {
		lines = p.look(f, c.width-2)
	} else {
		lines = printed(p.text, c.width-2)
	}
	longest := slices.MaxFunc(append(lines, line{}), func(a, b line) int { return len(a.long) - len(b.long) }).long
	p.cut = min(len(layout.Wrap(longest, c.width-2)), max(c.height/8, 1))
	p.refresh(lines, c.height-pageTop-foot-p.cut)
	return f
}

// escape backs out one level: it cancels text input, a filter, a fast-forward or a command, or closes the page.
func (c *Cockpit) leave(key string) {
	switch filter := c.filter(); {
	case c.typing == "prompt":
		c.typing = ""
	case c.typing == "filter" || *filter != "":
		c.typing, *filter = "", ""
	case c.moving() && c.goal != nil:
		c.goal, c.message = nil, "stopped"
	case key == "ctrl-c" && (c.page == nil || c.works()):
		c.interrupt()
	case c.page != nil:
		c.page, c.quiet = c.page.back, c.quiet || c.page.live
	default:
		c.marks, c.pane = map[string]int{}, c.rows
	}
}

// rowLayout holds the column widths of the overview rows, and the time scale of their timeline strips.
type columns struct {
	name, zone, cells, state int
	step, end                time.Duration
}

func (c *Cockpit) columnsOf(f *frame) columns {
	s := columns{name: 8, zone: 1, state: 26, end: f.at}
	for _, l := range c.rows.lines {
		if l.row != nil {
			s.name, s.zone = max(s.name, layout.Width(l.row.name)), max(s.zone, layout.Width(l.row.zone))
		}
	}
	s.zone = max(min(s.zone, c.width/12), 1)
	s.name = min(s.name, c.width/5) + s.zone + 3 // includes the selection marker and the zone column
	switch {
	case c.width < 70:
		s.state = 18
	case c.width >= 110:
		s.state = c.width*2/5 + 2
	}
	s.cells = max(c.width-s.name-s.state-1, 1)
	s.step = f.step(s.cells)
	return s
}

// cellDuration returns the time that one cell of a timeline strip covers. The strip spans from shortly before the first
// problem to now, but at most ten minutes.
func (f *frame) step(cells int) time.Duration {
	const most = 10 * time.Minute
	first := max(f.at-time.Minute, 0)
	for _, r := range f.rows {
		for _, s := range r.strip {
			if s.to > f.at-most {
				first = min(first, s.from)
			}
		}
	}
	span := max(min((f.at-first)*6/5, most), 30*time.Second)
	for _, step := range []time.Duration{1, 2, 3, 4, 5, 10, 15, 20, 30, 60, 120} {
		if step *= time.Second; step*time.Duration(cells) >= span {
			return step
		}
	}
	return 5 * time.Minute
}

func (s *columns) x(t time.Duration) int { return s.cells - int((s.end-t+s.step-1)/s.step) }

func (s *columns) begins(x int) time.Duration { return s.end - time.Duration(s.cells-x)*s.step }

func (c *Cockpit) axis(y int, s columns, f *frame) {
	noted := make([]bool, s.cells)
	for _, n := range f.run.Notes {
		if x := min(s.x(n.At), s.cells-4); x >= 0 {
			noted[x] = true
			c.text(s.name+x, y, strong, "*")
		}
	}
	tick := s.step * 15
	for t := f.at.Truncate(tick); t >= 0; t -= tick {
		label := clock(t)
		if x := s.x(t); x >= 0 && x+len(label) < s.cells-3 && !slices.Contains(noted[x:x+len(label)], true) {
			c.text(s.name+x, y, dim, label)
		}
	}
	c.text(s.name+s.cells-3, y, strong, "NOW")
	c.text(s.name+s.cells+2, y, dim, "PODS READY")
}

func (c *Cockpit) row(y int, s columns, r *row, selected bool) {
	name, mark, width := r.name, " ", s.name-s.zone-3
	if layout.Width(name) > width {
		name = c.frame().short(name)
	}
	if selected {
		mark = ">"
	}
	c.text(0, y, plain, mark+clip(name, width))
	c.text(s.name-s.zone-1, y, dim, clip(r.zone, s.zone))
	c.text(s.name, y, dim, strings.Repeat("·", s.cells))
	for i := range r.strip {
		from, to := max(s.x(r.strip[i].from), 0), min(s.x(r.strip[i].to), s.cells)
		if part := r.strip[i].part; part != nil && to-from > 2 {
			c.text(s.name+from, y, bad, s.shares(part, from, to))
		} else if to > 0 && from < s.cells {
			width := max(to-from, 1)
			text := strings.Repeat("#", width)
			if fits := longestOf(r.strip[i].text, width-2); fits != "" {
				text = "[" + layout.Pad(fits, width-2) + "]"
			}
			c.text(s.name+from, y, bad, text)
		}
	}
	state, pods := r.state, ""
	if c.width >= 110 {
		state, pods = cmp.Or(r.wide, state), r.pods
	}
	if side := c.marks[r.name]; side > 0 && r.machine {
		state = fmt.Sprintf("SIDE %d  %s", side, r.state)
	}
	if r.wrong {
		state += " !"
	}
	c.text(s.name+s.cells+2, y, toneOf(r.wrong), clip(joined(state, pods), s.state-2))
	if selected {
		c.choose(0, y, s.name-s.zone-2)
	}
}

// failureRateChart draws the share of failed requests as one bar per cell.
func (s *columns) shares(p *runner.Spell, from, to int) string {
	heights, text := []rune("·▁▂▃▄▅▆▇█"), ""
	for x := from; x < to; x++ {
		sent, failed := p.Between(max(s.begins(x), p.From), s.begins(x+1)-1)
		sent = max(sent, 1) // avoid dividing by zero if no requests were sent
		text += string(heights[(failed*(len(heights)-1)+sent-1)/sent])
	}
	return text
}

// drawOtherAttempt draws the timeline strip of the other attempt, showing the first problem at each time.
func (c *Cockpit) otherTry(y int, s columns, other *frame) {
	r := row{name: "other", state: longestOf([]string{"your other try: t shows it, = compares both",
		"your other try: press t", "other try: t"}, s.state-2)}
	if c.writes("t") {
		r.state = ":tries shows it"
	}
	for x := range s.cells {
		var forms []string
		for _, is := range other.rows {
			if now := is.during(s.begins(x) + s.step/2); now != nil && forms == nil {
				forms = []string{is.name + " " + now.text[0], is.name + " " + now.text[len(now.text)-1], is.name}
			}
		}
		r.turns(s.begins(x), s.end, forms...)
	}
	c.row(y, s, &r, false)
	if played := max(s.x(other.at), 0); played < s.cells { // blank the part that the other attempt never reached
		c.text(s.name+played, y, plain, strings.Repeat(" ", s.cells-played))
	}
}
