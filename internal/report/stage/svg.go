package stage

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"ksim/internal/report/film"
	"ksim/internal/report/theme"
)

const (
	svgPadding              = 20
	svgClockWidth           = 150
	svgFinalPause           = 3.0 // seconds for which the last frame is held before the animation restarts
	svgTextUpdatesPerSecond = 4   // how often in a second the clock and the timers' numbers change
)

// svgStyles shows a still picture instead of the animation to a reader who prefers reduced motion. For viewers that ignore the embedded
// font, it lists fallback fonts that are no wider.
const svgStyles = `svg { --sans: Inter, "Helvetica Neue", "Segoe UI", Arial, "Liberation Sans", sans-serif; }
.backdrop { fill: var(--page); }
@media (prefers-reduced-motion: reduce) { .still { display: inline !important; } .motion { display: none !important; } }
`

// WriteSVG writes the steps of a scene as an SVG image that plays them in a loop, without scripts. Steps marked OnlyInOwnLens are left out.
// Where animation is unsupported or unwanted, the image shows the still picture of one step. The title is its accessible name.
func WriteSVG(w io.Writer, scene *Scene, title string) error {
	steps := slices.DeleteFunc(slices.Clone(scene.Steps), func(s Step) bool { return s.OnlyInOwnLens })
	if len(steps) == 0 {
		return errors.New("the run has no steps to show")
	}
	a := &animation{scene: scene, picture: scene.Wide}
	var sentences []string
	headerHeight := 0.0
	for _, step := range steps {
		a.addStep(step)
		sentences = append(sentences, step.Sentence)
		headerHeight = max(headerHeight, heightOfText(a.header(step))+12)
	}
	last := &a.scheduledShots[len(a.scheduledShots)-1]
	last.holdSeconds = svgFinalPause
	a.length += svgFinalPause

	width, height := a.picture.Width+2*svgPadding, a.picture.Height+headerHeight+2*svgPadding
	var out strings.Builder
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" class="stage-picture" viewBox="0 0 %[1]s %[2]s" width="%[1]s" height="%[2]s" role="img">`+"\n",
		formatCoordinate(width), formatCoordinate(height))
	fmt.Fprintf(&out, "<title>%s</title>\n<desc>%s</desc>\n", escape(title), escape(strings.Join(sentences, " ")))
	fmt.Fprintf(&out, "<style>\n%s%s%s%s</style>\n", theme.InlineFontFace(), theme.VariablesCSS, pictureStyles, svgStyles)
	out.WriteString(boxShape("backdrop", rect{0, 0, width, height}, 14).markup + "\n")
	fmt.Fprintf(&out, `<g transform="translate(%d %s)">`+"\n", svgPadding, formatCoordinate(svgPadding+headerHeight))
	fmt.Fprintf(&out, `<g class="still"><set attributeName="display" to="none"/>`+"\n%s</g>\n", a.stillFrameMarkup(posterStep(steps), headerHeight))
	fmt.Fprintf(&out, `<g class="motion" display="none"><set attributeName="display" to="inline"/>`+
		`<set id="loop" attributeName="opacity" to="1" begin="0s;loop.end" dur="%s"/>`+"\n%s</g>\n", formatSVGSeconds(a.length),
		a.animatedMarkup(headerHeight))
	out.WriteString("</g>\n</svg>\n")
	_, err := io.WriteString(w, out.String())
	return err
}

// posterStep returns the step whose still picture is shown in place of the animation. It is the first step with messages, counting from
// the first action, or that action itself if there is none.
func posterStep(steps []Step) Step {
	action := max(slices.IndexFunc(steps, func(s Step) bool { return s.IsUserAction }), 0)
	for _, step := range steps[action:] {
		if len(step.StillFrame.Flights) > 0 {
			return step
		}
	}
	return steps[action]
}

// scheduledShot is one animation segment (Shot) with its start time in the whole animation. All its durations are seconds on the screen.
type scheduledShot struct {
	Shot
	step        Step
	begin       float64
	holdSeconds float64 // extra seconds for which the animation segment's last frame stays on the screen
}

func (s scheduledShot) end() float64 { return s.begin + s.Seconds + s.holdSeconds }

// screenTime converts a time of the run to the time in the animation at which it is shown.
func (s scheduledShot) screenTime(t float64) float64 {
	if t <= s.From {
		return s.begin
	}
	return s.begin + (t-s.From)/(s.To-s.From)*s.Seconds*s.MovingFraction
}

// runTime returns the time of the run at a time on the screen.
func (s scheduledShot) runTime(screen float64) float64 {
	if screen >= s.begin+s.Seconds*s.MovingFraction {
		return s.To
	}
	return s.From + (s.To-s.From)*(screen-s.begin)/(s.Seconds*s.MovingFraction)
}

// forEachScreenInterval splits the cue at the given sorted times of the run, and calls each for every piece. The arguments are the index of
// the latest time that has been reached, and the interval in which the piece is on the screen.
func (s scheduledShot) forEachScreenInterval(times []float64, each func(index int, onScreen interval)) {
	for i := indexAt(times, s.From); i < len(times) && times[i] <= s.To; i++ {
		onScreen := interval{s.screenTime(times[i]), s.end()}
		if i+1 < len(times) && times[i+1] <= s.To {
			onScreen.to = s.screenTime(times[i+1])
		}
		each(i, onScreen)
	}
}

// indexAt returns the index of the last of the sorted times that is not after t, or 0.
func indexAt(times []float64, t float64) int {
	return max(sort.Search(len(times), func(i int) bool { return times[i] > t })-1, 0)
}

// animation turns a scene into SVG markup that is timed with SMIL.
type animation struct {
	scene          *Scene
	picture        *Picture
	scheduledShots []scheduledShot
	length         float64
}

func (a *animation) addStep(step Step) {
	for _, shot := range step.Shots {
		a.scheduledShots = append(a.scheduledShots, scheduledShot{Shot: shot, step: step, begin: a.length})
		a.length += shot.Seconds
	}
}

// header returns the sentence and reason of a step.
func (a *animation) header(step Step) []shape {
	width := a.picture.Width - svgClockWidth - margin
	shapes := textColumn(sentenceFont.wrapLines([]line{{text: step.Sentence}}, width), sentenceFont, point{margin, 0}, leftAligned)
	if step.Reason == "" {
		return shapes
	}
	reason := reasonFont.wrapLines([]line{{text: step.Reason}}, width)
	return append(shapes, textColumn(reason, reasonFont, point{margin, heightOfText(shapes) + 2}, leftAligned)...)
}

func (a *animation) clockMarkup(t float64, decimals int) string {
	return textShape(line{text: formatClock(t, decimals)}, sentenceFont, point{a.picture.Width - margin, 0}, rightAligned).markup
}

// formatClock returns a time as minutes and seconds, as stage.js does.
func formatClock(t float64, decimals int) string {
	millis := int(t*1000 + 0.001)
	text := fmt.Sprintf("%d:%02d", millis/60_000, millis/1000%60)
	if millis >= 3_600_000 {
		text = fmt.Sprintf("%d:%02d:%02d", millis/3_600_000, millis/60_000%60, millis/1000%60)
	}
	if decimals > 0 {
		text += fmt.Sprintf(".%03d", millis%1000)[:1+decimals]
	}
	return text
}

// drawingMarkup returns the markup of an element during a step, or "" if it is not drawn.
func (a *animation) drawingMarkup(element, change int, step Step) string {
	e := a.scene.Elements[element]
	markup := a.picture.Drawings[a.picture.Elements[element].Drawings[change]]
	switch {
	case markup == "" || !includesLens(e.VisibleIn, step.Lens):
		return ""
	case includesLens(e.HighlightedIn, step.Lens) || slices.Contains(step.Focus, element):
		return markup
	}
	return `<g class="dim">` + markup + "</g>"
}

// includesLens reports whether lenses contains lens. An empty list means all lenses.
func includesLens(lenses []film.Lens, lens film.Lens) bool {
	return len(lenses) == 0 || slices.Contains(lenses, lens)
}

// layers returns the markup of all elements and flights in drawing order: the elements marked Behind, the flights, and the other elements.
func (a *animation) layers(flights string, draw func(element int) string) string {
	var behind, front strings.Builder
	for i, e := range a.scene.Elements {
		layer := &front
		if e.Behind {
			layer = &behind
		}
		if markup := draw(i); markup != "" {
			layer.WriteString(translated(a.picture.Elements[i].X, a.picture.Elements[i].Y, markup))
		}
	}
	return behind.String() + flights + front.String()
}

func translated(x, y float64, markup string) string {
	return fmt.Sprintf(`<g transform="translate(%s)">%s</g>`+"\n", point{x, y}, markup)
}

func (a *animation) stillFrameMarkup(step Step, headerHeight float64) string {
	t := step.StillFrame.To
	var flights, marks strings.Builder
	for _, flight := range step.StillFrame.Flights {
		route := a.picture.Routes[flight.Route]
		fmt.Fprintf(&flights, `<g class="flight %s"><path class="trail" d="%s"/>%s</g>`+"\n", flight.Style, route.Path, route.End)
		marks.WriteString(a.picture.Labels[flight.Label])
	}
	picture := a.layers(flights.String(), func(i int) string {
		e := a.scene.Elements[i]
		markup := a.drawingMarkup(i, indexAt(e.ChangeTimes, t), step)
		if gauge := a.picture.Elements[i].Gauge; gauge != nil && markup != "" {
			countdown := e.Countdowns[indexAt(countdownTimes(e), t)]
			markup += gaugeLine(gauge, countdown, t, "") + gaugeText(gauge, countdown, t)
		}
		return markup
	})
	return picture + marks.String() + translated(0, -headerHeight, svgGroup("header", a.header(step))+a.clockMarkup(t, step.StillFrame.Decimals))
}

func (a *animation) animatedMarkup(headerHeight float64) string {
	var flights strings.Builder
	var header, labels markupSchedule
	for _, c := range a.scheduledShots {
		whole := interval{c.begin, c.end()}
		header.add(svgGroup("header", a.header(c.step)), whole)
		header.add(textShape(line{text: c.Pace}, reasonFont, point{a.picture.Width - margin, 28}, rightAligned).markup, whole)
		for _, period := range textUpdateIntervals(whole) {
			header.add(a.clockMarkup(c.runTime(period.from), c.Decimals), period)
		}
		for _, flight := range c.Flights {
			if flight.Lens == "" || flight.Lens == c.step.Lens {
				flights.WriteString(a.flightMarkup(flight, c.begin))
				labels.add(a.picture.Labels[flight.Label], interval{c.begin + flight.DepartsAt, c.begin + flight.FadesAt})
			}
		}
	}
	return a.layers(flights.String(), a.elementMarkup) + labels.markup() + translated(0, -headerHeight, header.markup())
}

// textUpdateIntervals divides a period on the screen into short, equal ones. A changing number, such as the clock, is updated once in each.
func textUpdateIntervals(whole interval) intervals {
	count := math.Max(math.Round((whole.to-whole.from)*svgTextUpdatesPerSecond), 1)
	length := (whole.to - whole.from) / count
	var periods intervals
	for i := 0.0; i < count; i++ {
		periods = append(periods, interval{whole.from + i*length, whole.from + (i+1)*length})
	}
	return periods
}

// elementMarkup returns the SVG markup of the scene's ith element: all of its drawings, each timed to appear when it applies.
func (a *animation) elementMarkup(i int) string {
	e := a.scene.Elements[i]
	var drawings, gauges markupSchedule
	for _, c := range a.scheduledShots {
		c.forEachScreenInterval(e.ChangeTimes, func(change int, onScreen interval) {
			drawings.add(a.drawingMarkup(i, change, c.step), onScreen)
		})
		if gauge := a.picture.Elements[i].Gauge; gauge != nil && includesLens(e.VisibleIn, c.step.Lens) {
			c.forEachScreenInterval(countdownTimes(e), func(index int, onScreen interval) {
				gauges.addCountdown(gauge, e.Countdowns[index], c, onScreen)
			})
		}
	}
	return drawings.markup() + gauges.markup()
}

func countdownTimes(e Element) []float64 {
	var times []float64
	for _, countdown := range e.Countdowns {
		times = append(times, countdown[0])
	}
	return times
}

// elapsedFraction returns the fraction of a countdown that has passed at time t, formatted for SVG.
func elapsedFraction(countdown [3]float64, t float64) string {
	start, deadline := countdown[1], countdown[2]
	return strconv.FormatFloat(min(max((t-start)/(deadline-start), 0), 1), 'f', 3, 64)
}

func gaugeLine(gauge *Gauge, countdown [3]float64, t float64, content string) string {
	return fmt.Sprintf(`<path class="gauge" d="%s" pathLength="1" stroke-dashoffset="%s">%s</path>`,
		gauge.Path, elapsedFraction(countdown, t), content)
}

// gaugeText returns the markup for the remaining seconds of a countdown, in the same format as stage.js.
func gaugeText(gauge *Gauge, countdown [3]float64, t float64) string {
	start, deadline := countdown[1], countdown[2]
	remaining := min(max(deadline-t, 0), deadline-start)
	text := fmt.Sprintf("%.0f s", remaining)
	if deadline-start < 5 {
		text = fmt.Sprintf("%.2f s", remaining)
	}
	return fmt.Sprintf(`<text class="%s" x="%s" y="%s">%s</text>`, gauge.Class, formatCoordinate(gauge.X), formatCoordinate(gauge.Y), text)
}

// flightMarkup returns the markup that animates a message. begin is the time in the animation at which its animation segment (shot) starts.
func (a *animation) flightMarkup(f Flight, begin float64) string {
	route := a.picture.Routes[f.Route]
	travel := interval{begin + f.DepartsAt, begin + f.ArrivesAt}
	const eased = `calcMode="spline" keyTimes="0;1" keySplines=".4 0 .6 1"`
	markup := fmt.Sprintf(`<path class="trail" d="%s" pathLength="1"><animate attributeName="stroke-dashoffset" values="1;0" %s %s/></path>`,
		route.Path, eased, timingAttributes(travel))
	markup += fmt.Sprintf(`<circle class="dot" r="6" display="none">%s<animateMotion path="%s" keyPoints="0;1" %s %s/></circle>`,
		showDuring(travel), route.Path, eased, timingAttributes(travel))
	if f.FadesAt > f.ArrivesAt {
		markup += `<g display="none">` + showDuring(interval{travel.to, begin + f.FadesAt}) + route.End + "</g>"
	}
	classes := "flight travelling " + f.Style
	if f.Lens != "" {
		classes += " periodic"
	}
	return fmt.Sprintf(`<g class="%s" display="none">%s%s</g>`+"\n", classes, showDuring(interval{travel.from, begin + f.FadesAt}), markup)
}

func formatSVGSeconds(value float64) string {
	return strconv.FormatFloat(roundToMillis(value), 'f', -1, 64) + "s"
}

// timingAttributes returns the attributes of a SMIL element that is active during a period of each loop.
func timingAttributes(period interval) string {
	return fmt.Sprintf(`begin="loop.begin+%s" dur="%s"`, formatSVGSeconds(period.from),
		formatSVGSeconds(roundToMillis(period.to)-roundToMillis(period.from)))
}

func showDuring(period interval) string {
	return `<set attributeName="display" to="inline" ` + timingAttributes(period) + "/>"
}

// markupSchedule collects pieces of markup with the periods in which each is on the screen.
type markupSchedule struct {
	pieces  []string
	periods map[string]intervals
}

func (s *markupSchedule) add(markup string, period interval) {
	if markup == "" || roundToMillis(period.to) <= roundToMillis(period.from) {
		return
	}
	if s.periods == nil {
		s.periods = map[string]intervals{}
	}
	periods := s.periods[markup]
	if len(periods) == 0 {
		s.pieces = append(s.pieces, markup)
	} else if last := &periods[len(periods)-1]; period.from-last.to < 0.002 {
		last.to = period.to
		return
	}
	s.periods[markup] = append(periods, period)
}

// addCountdown adds the animation of a timer that counts down during onScreen, an interval within the cue c.
func (s *markupSchedule) addCountdown(gauge *Gauge, countdown [3]float64, c scheduledShot, onScreen interval) {
	if countdown[2] <= countdown[1] {
		return
	}
	draining := interval{onScreen.from, min(onScreen.to, c.screenTime(min(countdown[2], c.To)))}
	from, to := c.runTime(draining.from), c.runTime(max(draining.to, draining.from))
	animate := ""
	if draining.to-draining.from > 0.01 && elapsedFraction(countdown, from) != elapsedFraction(countdown, to) {
		animate = fmt.Sprintf(`<animate attributeName="stroke-dashoffset" values="%s;%s" %s/>`,
			elapsedFraction(countdown, from), elapsedFraction(countdown, to), timingAttributes(draining))
	}
	s.add(gaugeLine(gauge, countdown, to, animate), onScreen)
	for _, period := range textUpdateIntervals(onScreen) {
		s.add(gaugeText(gauge, countdown, c.runTime(period.from)), period)
	}
}

func (s *markupSchedule) markup() string {
	var out strings.Builder
	for _, piece := range s.pieces {
		out.WriteString(`<g display="none">`)
		for _, period := range s.periods[piece] {
			out.WriteString(showDuring(period))
		}
		out.WriteString(piece + "</g>\n")
	}
	return out.String()
}
