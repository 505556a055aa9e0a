package stage

import (
	"fmt"
	"html"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// shape is an SVG element with the box that it covers.
type shape struct {
	markup string
	box    rect
	text   string // the content of a text element; "" for other shapes
}

// alignment is the horizontal alignment of a text relative to its position. Its value is the name of a CSS class.
type alignment string

const (
	centered     alignment = ""
	leftAligned  alignment = "start"
	rightAligned alignment = "end"
)

// escape makes a text safe for SVG and HTML. It also drops control characters, which XML does not allow.
func escape(text string) string {
	return html.EscapeString(strings.Map(func(r rune) rune {
		if !unicode.IsGraphic(r) {
			return -1
		}
		return r
	}, text))
}

// textShape returns a line of text whose top is at a point.
func textShape(l line, f font, at point, align alignment) shape {
	box := rect{at.x, at.y, f.styled(l.style).width(l.text), f.lineHeight}
	switch align {
	case centered:
		box.x -= box.w / 2
	case rightAligned:
		box.x -= box.w
	}
	classes := strings.Join(strings.Fields(f.class+" "+l.style+" "+string(align)), " ")
	markup := fmt.Sprintf(`<text class="%s" x="%s" y="%s">%s</text>`, classes, formatCoordinate(at.x),
		formatCoordinate(at.y+f.lineHeight/2), escape(l.text))
	return shape{markup, box, l.text}
}

// textColumn returns lines of text below each other, starting at a point.
func textColumn(lines []line, f font, at point, align alignment) []shape {
	var shapes []shape
	for _, l := range lines {
		shapes = append(shapes, textShape(l, f, at, align))
		at.y += f.lineHeight
	}
	return shapes
}

func boxShape(class string, box rect, radius float64) shape {
	markup := fmt.Sprintf(`<rect class="%s" x="%s" y="%s" width="%s" height="%s" rx="%s"/>`,
		class, formatCoordinate(box.x), formatCoordinate(box.y), formatCoordinate(box.w), formatCoordinate(box.h), formatCoordinate(radius))
	return shape{markup: markup, box: box}
}

// pathShape returns an SVG path. Its box is empty, so it is not an obstacle for wires or labels.
func pathShape(class, data string) shape {
	return shape{markup: fmt.Sprintf(`<path class="%s" d="%s"/>`, class, data)}
}

func crossShape(at point) shape {
	return pathShape("cross", "M"+at.String()+"m-6-6l12 12m0-12l-12 12")
}

// svgGroup returns shapes as one SVG element with CSS classes.
func svgGroup(classes string, shapes []shape) string {
	var markup strings.Builder
	markup.WriteString(`<g class="` + classes + `">`)
	for _, s := range shapes {
		markup.WriteString(s.markup)
	}
	return markup.String() + "</g>"
}

// heightOfText returns the y coordinate of the bottom edge of the lowest text among the shapes, or 0 if they have no text.
func heightOfText(shapes []shape) float64 {
	height := 0.0
	for _, s := range shapes {
		if s.text != "" {
			height = max(height, s.box.bottom())
		}
	}
	return height
}

// Measures of parts, in pixels.
const (
	memberSize       = 70
	timerRingOffset  = 6 // distance from an etcd member's edge to the center line of the timer ring around it
	logHeight        = 22
	textInset        = 2
	minWideCardWidth = 250 // from this width on, a machine's box has its parts side by side
)

// drawAppearance returns the shapes of a part in a box of width w and height h, whose top left corner is the origin.
func drawAppearance(p *part, f appearance, w, h float64) []shape {
	if f.style == "" {
		return nil
	}
	box := rect{0, 0, w, h}
	switch p.kind {
	case framePart:
		return drawFrame(f, box, p.card.showsSeveralMachines())
	case trayPart:
		return []shape{boxShape("body", box, 12), textShape(line{text: f.title}, smallFont, point{w / 2, 3}, centered)}
	case memberPart:
		return drawMember(f)
	case logPart:
		return drawLog(f.log, w)
	case timerPart:
		return drawTimer(f, box)
	case electionPart:
		return drawElectionTimer(f, w)
	case captionPart:
		return textColumn(captionFont.wrapLines(f.lines, w), captionFont, point{w / 2, 0}, centered)
	}
	return drawLabelledBox(p.kind, f, box)
}

// labelledBoxText returns the title's font and the wrapped lines of a pill, chip, badge or pod, and the height of both.
func labelledBoxText(kind partKind, f appearance, w float64) (font, []line, float64) {
	title := titleFont
	if kind == badgePart {
		title = smallFont
	}
	lines := f.lines
	if kind == podPart {
		lines = compactPodLines(lines, w-2*textInset)
	}
	lines = smallFont.wrapLines(lines, w-2*textInset)
	return title, lines, title.lineHeight + float64(len(lines))*smallFont.lineHeight
}

// apiLabel begins a line that says what the API reports about a pod or node.
const apiLabel = "API:"

// compactPodLines fits a pod's true state and its API status onto as few lines as the width allows.
func compactPodLines(lines []line, width float64) []line {
	if len(lines) != 2 {
		return lines
	}
	status, isAPI := strings.CutPrefix(lines[1].text, apiLabel+" ")
	font := smallFont.styled(styleAPIStatus)
	switch joined := lines[0].text + " · " + apiLabel; {
	case isAPI && font.width(joined+" "+status) <= width:
		return []line{{joined + " " + status, styleAPIStatus}}
	case isAPI && font.width(lines[1].text) > width:
		return []line{{joined, styleAPIStatus}, {font.shorten(status, width), styleAPIStatus}}
	}
	return lines
}

func drawLabelledBox(kind partKind, f appearance, box rect) []shape {
	radius := 8.0
	switch kind {
	case pillPart:
		radius = min(box.h/2, 19)
	case badgePart:
		radius = 6
	}
	var shapes []shape
	if hasClass(f.style, "cut-off") {
		shapes = append(shapes, boxShape("wall", box.grown(3), radius+3))
	}
	font, lines, height := labelledBoxText(kind, f, box.w)
	top := point{box.w / 2, (box.h - height) / 2}
	title := line{text: font.shorten(f.title, box.w-2*textInset)}
	shapes = append(shapes, boxShape("body", box, radius), textShape(title, font, top, centered))
	top.y += font.lineHeight
	return append(shapes, textColumn(lines, smallFont, top, centered)...)
}

// drawFrame draws the outline and heading of a machine's box (card). To let wires pass, the heading of a wide card leaves its middle free,
// and that of a narrow card leaves its left edge free.
func drawFrame(f appearance, box rect, folded bool) []shape {
	const inset, top, channel = 13, 8, 20
	var shapes []shape
	if folded {
		shapes = append(shapes, boxShape("body", box.moved(point{4, 4}), 14))
	}
	if hasClass(f.style, "cut-off") {
		shapes = append(shapes, boxShape("wall", box.grown(3), 17))
	}
	shapes = append(shapes, boxShape("body", box, 14))
	half := box.w/2 - inset
	if box.w >= minWideCardWidth {
		half -= channel / 2
	}
	width := box.w - inset - 4
	twoColumns := half >= 88 && headingFont.width(f.title) <= half
	font := headingFont
	if twoColumns {
		width = half
	} else if font.width(f.title) > width || f.zone != "" && box.w < 130 {
		font = titleFont
	}
	titles := font.wrapLines([]line{{text: f.title}}, width)
	shapes = append(shapes, textColumn(titles, font, point{inset, top}, leftAligned)...)
	below := point{inset, heightOfText(shapes)}
	notes := f.notes
	if titleEnd := font.width(f.title) + 5; f.zone != "" && titleEnd+smallFont.width(f.zone) <= width+3 {
		shapes = append(shapes, textShape(line{text: f.zone}, smallFont, point{inset + titleEnd, below.y - 15}, leftAligned))
	} else if f.zone != "" {
		notes = slices.Concat([]line{{text: f.zone}}, notes)
	}
	if twoColumns {
		shapes = append(shapes, textColumn(smallFont.wrapLines(f.lines, half), smallFont, point{box.w - inset, top + 4}, rightAligned)...)
	} else {
		notes = slices.Concat(f.lines, notes)
	}
	return append(shapes, textColumn(smallFont.wrapLines(notes, width), smallFont, below, leftAligned)...)
}

func drawMember(f appearance) []shape {
	const middle = memberSize / 2
	top := middle - (titleFont.lineHeight+float64(len(f.lines))*smallFont.lineHeight)/2
	shapes := []shape{
		boxShape("body", rect{0, 0, memberSize, memberSize}, middle),
		textShape(line{text: titleFont.shorten(f.title, memberSize-18)}, titleFont, point{middle, top}, centered),
	}
	var lines []line
	for _, l := range f.lines {
		lines = append(lines, line{smallFont.styled(l.style).shorten(l.text, memberSize-8), l.style})
	}
	return append(shapes, textColumn(lines, smallFont, point{middle, top + titleFont.lineHeight}, centered)...)
}

// drawLog draws the last entries of a log as cells: filled if they are committed, and dashed if they are not.
func drawLog(log logWindow, w float64) []shape {
	const mostCells, gap, nameWidth = 6, 3, 24
	var shapes []shape
	area := rect{0, 0, w, logHeight}
	if w >= 2*nameWidth+100 {
		shapes = append(shapes, textShape(line{text: "log"}, smallFont, point{2, 4}, leftAligned))
		area = rect{nameWidth, 0, w - nameWidth, logHeight}
	}
	digits := len(strconv.FormatUint(max(log.highestDrawnIndex, 100), 10))
	cells := max(min(int((area.w+gap)/(float64(digits)*7+6+gap)), mostCells), 1)
	first := max(int(log.highestDrawnIndex)-cells+1, 1)
	if int(log.lastIndex) < first {
		text := smallFont.shorten(fmt.Sprintf("ends at %d", log.lastIndex), area.w)
		return append(shapes, boxShape("cell", area, 5), textShape(line{text: text}, smallFont, point{area.center().x, 4}, centered))
	}
	width := (area.w+gap)/float64(cells) - gap
	for i := range cells {
		cell := rect{area.x + float64(i)*(width+gap), 0, width, logHeight}
		index := uint64(first + i)
		switch {
		case index > log.lastIndex:
			shapes = append(shapes, boxShape("cell", cell, 5))
			continue
		case index <= log.commitIndex:
			shapes = append(shapes, boxShape("cell committed", cell, 5))
		default:
			shapes = append(shapes, boxShape("cell uncommitted", cell, 5))
		}
		shapes = append(shapes, textShape(line{text: strconv.FormatUint(index, 10)}, smallFont, point{cell.center().x, 4}, centered))
	}
	return shapes
}

// countdownTextWidth is the width reserved for a timer's remaining time, such as "300 s".
const countdownTextWidth = 35

// drawTimer draws the static parts of a timer: its setting and subject, and the track of its bar.
func drawTimer(f appearance, box rect) []shape {
	const inset = 6
	shapes := []shape{boxShape("body", box, 8), pathShape("track", timerGauge(box).Path)}
	title := line{f.title, styleStrong}
	room := box.w - 2*inset - countdownTextWidth
	setting := smallFont.wrapLines(f.lines[:1], box.w-inset-2)
	if box.w >= minWideCardWidth {
		title = f.lines[0]
		if both := f.title + " · " + title.text; f.title != "" && smallFont.width(both) <= room {
			title.text = both
		}
		setting = nil
	} else if last := &setting[len(setting)-1]; len(f.lines) > 1 && smallFont.width(last.text+" ("+f.lines[1].text+")") <= box.w-inset-2 {
		last.text += " (" + f.lines[1].text + ")"
	}
	if title.text != "" {
		title.text = smallFont.styled(title.style).shorten(title.text, room)
		shapes = append(shapes, textShape(title, smallFont, point{inset, 3}, leftAligned))
	}
	return append(shapes, textColumn(setting, smallFont, point{inset, 17}, leftAligned)...)
}

func timerGauge(box rect) *Gauge {
	return &Gauge{Path: "M" + point{8, box.h - 6}.String() + "H" + formatCoordinate(box.w-8), X: box.w - 6, Y: 10, Class: "remaining end"}
}

// drawElectionTimer draws the static parts of an etcd member's timer, in a box of width w that has the member at its top center.
func drawElectionTimer(f appearance, w float64) []shape {
	gauge := electionGauge(w)
	width := w
	if w >= minWideCardWidth {
		width = (w-memberSize)/2 - timerRingOffset
	}
	setting := smallFont.wrapLines(f.lines[:1], width)
	return append([]shape{pathShape("track", gauge.Path)}, textColumn(setting, smallFont, point{gauge.X, gauge.Y + 8}, centered)...)
}

// electionGauge returns the ring around an etcd member that shows its timer, in a box of width w. If the box is wide, the remaining
// time is written beside the member, below the wires to other members. Otherwise it is written under the member.
func electionGauge(w float64) *Gauge {
	const radius = memberSize/2 + timerRingOffset
	gauge := &Gauge{
		Path:  fmt.Sprintf("M%s %d a%d %d 0 1 1 -.01 0", formatCoordinate(w/2), -timerRingOffset, radius, radius),
		X:     w / 2,
		Y:     memberSize + 18,
		Class: "remaining",
	}
	if w >= minWideCardWidth {
		gauge.X = (w + w/2 + radius) / 2
		gauge.Y = memberSize/2 + 15
	}
	return gauge
}

// gaugeOf returns the moving part of a timer in a box, and the box of its text. It returns nil for other parts.
func gaugeOf(p *part, box rect) (*Gauge, rect) {
	switch p.kind {
	case timerPart:
		gauge := timerGauge(box)
		return gauge, rect{gauge.X - countdownTextWidth, gauge.Y - 7, countdownTextWidth, 14}
	case electionPart:
		gauge := electionGauge(box.w)
		return gauge, rect{gauge.X - 22, gauge.Y - 7, 44, 14}
	}
	return nil, rect{}
}
