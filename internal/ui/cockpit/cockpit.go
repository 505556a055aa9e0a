// Package cockpit is the terminal UI of ksim play. It shows a whole cluster on one screen, advances or rewinds time,
// and runs commands.
//
// The simulation is a session from package session. Rendering has three stages:
//
//   - frame.go and frame_*.go build an immutable snapshot of the cluster at one time.
//   - overview.go draws a frame on a canvas: the rows on top, and the forecast (NEXT) and timeline below. views.go and
//     menu.go supply pages, which cover the overview.
//   - screen.go displays a canvas on the terminal and reads input. No other file depends on the terminal.
//
// All state is in Cockpit. The arrow keys move within a list of rows, pods or page lines. keys.go maps keys to actions.
// A key that changes the cluster runs a command that the user could also type.
package cockpit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"k8s.io/utils/ptr"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// Cockpit holds the state of the terminal UI. Keys are identified by names such as "esc"; see bindingsFor.
type Cockpit struct {
	Editor   session.Editor // the editor that commands such as kubectl edit open; nil if there is none
	session  *session.Session
	clients  *Clients // nil if real clients cannot connect
	quitting bool

	// Playback state.
	// the time shown (session.Now() is the present), and the time of the last single-stepped event
	viewTime, steppedTime time.Duration
	playing               bool
	speed                 int             // index into speeds
	commandPaused         bool            // time is paused even though a command is running
	goal                  *fastForward    // target of a fast-forward; nil if there is none
	pauseAtEvents         bool            // pause playback at each timeline event
	cachedStops           []time.Duration // cached result of stopTimes
	cachedStopsRun        *story.RunRecord

	// Command state.
	command         string   // the most recent command
	outputDismissed bool     // the user closed the command's output page
	queue           []string // pasted commands that have not started yet
	batch           bool     // the queued commands share one output page
	saved           bool     // there are no unsaved commands
	confirming      bool     // the UI is waiting for a second key press to confirm leaving
	quiz            quiz
	course          Course // nil unless the session is a lesson of the course

	// Display state.
	*canvas       // the most recently drawn screen
	page    *page // the page that covers the overview; nil if there is none
	// the overview's lists: machines, workloads and probes; pods, if there is room; the timeline
	rows, pods, timeline *scrollList
	focusedPane          *scrollList    // the overview list that has the focus
	panes                []*scrollList  // the lists currently visible
	partitionSides       map[string]int // partition side (1 or 2) of each marked machine
	// active input mode as named in keys.txt ("prompt", "answer" or "filter"); "" for none
	inputMode                     string
	input                         textInput         // the text being edited at the prompt
	message                       string            // status message in response to the last key
	nameShortener                 *strings.Replacer // abbreviates long machine names
	cachedFrame, cachedOtherFrame *frame            // cached frames for the time shown and for the end of the other attempt
	cachedFrameKey                [6]any            // the inputs that cachedFrame was computed from

	clipboard   string // text to send to the clipboard
	pasteBuffer []rune // text of the paste in progress; nil if there is none
	redraw      func() // draws the screen before a slow operation
}

// New returns a terminal UI for a session, with the given questions, history and other options.
func New(s *session.Session, options *Options) *Cockpit {
	c := &Cockpit{canvas: newCanvas(80, 24), redraw: func() {}}
	c.resetTo(s, options)
	return c
}

// resetTo switches the UI to another session on the same screen.
func (c *Cockpit) resetTo(s *session.Session, reader *Options) {
	*c = Cockpit{session: s, viewTime: s.Now(), speed: tenfoldIndex, saved: true, nameShortener: newNameShortener(s.Report().Before.Machines),
		canvas: c.canvas, Editor: c.Editor, redraw: c.redraw, rows: &scrollList{}, pods: &scrollList{}, timeline: &scrollList{follow: true},
		input: textInput{history: reader.History}, message: reader.Greeting, course: reader.Course, partitionSides: map[string]int{}}
	c.focusedPane = c.rows
	c.panes = []*scrollList{c.rows, c.timeline}
	c.quiz.remaining = reader.Questions
	switch c.clients = reader.Clients; {
	case c.clients != nil:
		c.playing, c.speed = true, realTimeIndex
		c.showClients()
	case c.course == nil:
	case len(reader.Questions) > 0: // ask the first question immediately
		c.continueLesson()
	default:
		c.message = "Now repair a cluster yourself: type a command, hint or done. n skips this drill."
	}
}

func (c *Cockpit) frame() *frame {
	run := c.session.Report()
	secret := c.spoilerTime()
	advice := c.session.Advice
	left := len(c.session.SuspendedSteps())
	of := [6]any{run, c.viewTime, secret, advice, left, c.session.Forecast()}
	if c.cachedFrame != nil && c.cachedFrameKey == of {
		return c.cachedFrame
	}
	known, drill := run, c.session.Drill
	if secret != never { // Hide everything that would reveal the answer to a question.
		known, drill = run.Until(max(secret, c.viewTime)), nil
	}
	f := newFrame(known, c.viewTime, drill)
	if forecast := c.session.Forecast(); forecast != nil && forecast.Duration > c.viewTime {
		f.next, f.forecastIsStale = newFrame(forecast, c.viewTime, drill).next, true
	}
	if secret != never {
		f.next = slices.DeleteFunc(f.next, func(c story.ForecastEntry) bool { return c.T > secret })
		f.headline = f.headline[len(f.headline)-1:]
	}
	if left > 0 {
		f.next = append(f.next, story.ForecastEntry{T: never, Setting: "your command",
			What: story.CountNoun(left, "step") + " of the scenario: f continues it"})
	}
	if c.viewTime == c.session.Now() && secret == never {
		f.addAdvice(advice)
	}
	f.shortenNames = c.nameShortener.Replace
	c.cachedFrame = f
	c.cachedFrameKey = of
	return f
}

// otherAttemptFrame returns the frame at the end of the other attempt, or nil if there is none.
func (c *Cockpit) otherAttemptFrame() *frame {
	other := c.session.PreviousBranch()
	if other == nil {
		return nil
	}
	if c.cachedOtherFrame == nil || c.cachedOtherFrame.fullRun != other.Report {
		c.cachedOtherFrame = newFrame(other.Report, other.End, c.session.Drill)
	}
	return c.cachedOtherFrame
}

func (c *Cockpit) filter() *string {
	if c.page != nil {
		return &c.page.filter
	}
	return &c.rows.filter
}

// selectedRow returns the row that keys act on: the selected overview row, or a row for the object in the selected
// line.
func (c *Cockpit) selectedRow() *overviewRow {
	if c.page == nil {
		c.refresh()
	}
	l := c.focusedList().selected()
	if l == nil {
		return &overviewRow{}
	} else if l.row != nil {
		return l.row
	}
	kind, _, _ := strings.Cut(l.object, "/")
	for _, r := range c.frame().rows {
		if r.isMachine && (kind == "node" || kind == "machine") && r.name == baseName(l.object) || r.workload == l.object {
			return r // a machine and its Node share one row
		}
	}
	return &overviewRow{name: baseName(l.object), object: l.object}
}

// announce displays a message before a slow operation starts.
func (c *Cockpit) announce(what string) {
	c.message = what
	c.redraw()
	c.message = ""
}

// Settle blocks until the forecast is complete. In interactive use, it is computed in the background after each
// command.
func (c *Cockpit) Settle() {
	for !c.quitting && !c.session.Prepare(c.viewTime, func() bool { return false }) {
		continue
	}
}

// showOutput shows new command output: a single line as a status message, and longer output on a page.
func (c *Cockpit) showOutput() {
	c.message = cmp.Or(c.session.TakeBackgroundOutput(), c.message)
	said := c.session.TakeOutput()
	if said == "" {
		return
	}
	lines := linesOf(said)
	switch p := c.page; {
	case p != nil && p.live:
		const kept = 10_000 // maximum number of lines. A heuristic: more than a user will scroll through.
		p.text = append(p.text, lines...)
		p.text = p.text[max(len(p.text)-kept, 0):]
	case len(lines) == 1 || c.outputDismissed || c.inputMode != "" || p != nil:
		c.message = lines[len(lines)-1]
	default:
		c.message, c.page = "", &page{title: "$ " + c.command, text: lines, live: true,
			scrollList: scrollList{follow: c.session.Busy()}}
	}
}

// Print returns, without colors, the screen that a terminal of the given size would show at the session's present time.
func Print(s *session.Session, width, height int) string {
	c := New(s, &Options{})
	c.Settle()
	return c.draw(width, height).String()
}

// Summary is the content of the screen as structured data.
type Summary struct {
	T              runner.Seconds `json:"t"`
	Headline       string         `json:"headline"`
	Rows           []SummaryRow   `json:"rows"`
	Next           []SummaryNext  `json:"next"`
	ForecastLength runner.Seconds `json:"played"` // how far beyond T the forecast was simulated
	Advice         *Advice        `json:"advice"` // nil if nothing is wrong or no command helps
}

// SummaryRow is a machine, a workload or a probe with its current state.
type SummaryRow struct {
	Name    string `json:"name"`
	Trouble bool   `json:"trouble"`
	Note    string `json:"note"`
}

// SummaryNext is one entry of the forecast panel, NEXT.
type SummaryNext struct {
	In      *runner.Seconds `json:"in"`     // time until the event; nil if that is unknown or the event needs a command
	Object  string          `json:"object"` // for example node/worker-1; "" if the entry is about several objects or none
	What    string          `json:"what"`
	Setting string          `json:"setting"` // the setting that determines when the event happens
	Value   *runner.Seconds `json:"value"`   // the value of Setting; nil if it is not a duration
}

// Advice is a suggested repair command and the time that recovery takes.
type Advice struct {
	Command      string          `json:"command"`
	RecoveryTime *runner.Seconds `json:"well"` // time until full recovery; nil if the command fixes only part of the problem
}

// Summarize returns the content of the screen at the session's present time.
func Summarize(of *session.Session) *Summary {
	c := New(of, &Options{})
	c.Settle()
	frame := c.frame()
	s := &Summary{T: runner.Seconds(frame.at), Headline: frame.headline[0], Rows: []SummaryRow{},
		Next: []SummaryNext{}, ForecastLength: runner.Seconds(of.Lookahead())}
	for _, r := range frame.rows {
		s.Rows = append(s.Rows, SummaryRow{r.name, r.unhealthy, r.state})
	}
	for _, p := range frame.next {
		lasts := map[time.Duration]string{never: "never: ", ongoing: "still: "}[p.T]
		line := SummaryNext{Object: p.Object, What: lasts + p.What, Setting: p.Setting}
		if lasts == "" {
			line.In = ptr.To(runner.Seconds(p.T - frame.at))
		}
		if p.Value > 0 {
			line.Value = ptr.To(runner.Seconds(p.Value))
		}
		s.Next = append(s.Next, line)
	}
	if a := of.Advice; a != nil && frame.unhealthy {
		s.Advice = (&Advice{Command: a.Command})
		if a.Part == "" {
			s.Advice.RecoveryTime = ptr.To(runner.Seconds(a.After))
		}
	}
	return s
}
