// Package cockpit is the terminal UI of ksim play. It shows a whole cluster on one screen, advances or rewinds time,
// and runs commands.
//
// The simulation is a session from package session. Rendering has three stages:
//
//   - frame.go and frame_*.go build an immutable snapshot of the cluster at one time.
//   - overview.go draws a frame on a canvas: the rows on top, and the forecast (NEXT) and timeline below. views.go and
//     menu.go supply pages, which cover the overview. menu_items.go decides which commands the menus offer.
//   - screen.go displays a canvas on the terminal and reads input. No other file depends on the terminal.
//
// All state is in Cockpit. The arrow keys move within a list of rows, pods or page lines. key_bindings.go maps keys to
// actions. A key that changes the cluster runs a command that the user could also type.
package cockpit

import (
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/layout"
	"ksim/internal/report/story"
	"ksim/internal/scenario/runner"
)

// Cockpit holds the state of the terminal UI. Keys are identified by names such as "esc"; see HandleKey.
type Cockpit struct {
	Editor   session.Editor // the editor that commands such as kubectl edit open; nil if there is none
	session  *session.Session
	clients  *RealClientBridge // nil if real clients cannot connect
	quitting bool

	// Playback state.
	// viewTime is the time shown, which is before session.Now() while the user looks back. lastSingleStepTime is the time of the last
	// single-stepped event.
	viewTime, lastSingleStepTime time.Duration
	playing                      bool
	speedIndex                   int             // index into playbackSpeeds
	commandPaused                bool            // time is paused even though a command is running
	fastForwardTarget            *fastForward    // target of a fast-forward; nil if there is none
	pauseAtEvents                bool            // pause playback at each timeline event
	cachedEventTimes             []time.Duration // cached result of navigableEventTimes
	eventTimesCacheKey           *story.RunRecord

	// The state of the shell commands that the user types.
	currentCommand          string   // the most recent command
	firstOutputLines        []string // the command's output while it has no page
	lastCommandRanInCopy    bool     // the latest command ran in a copy of the cluster, so the shell does not know its exit status
	outputDismissed         bool     // the user closed the command's output page
	queuedCommands          []string // pasted commands that have not started yet
	queuedCommandsSharePage bool     // the queued commands share one output page
	allCommandsSaved        bool     // there are no unsaved commands
	confirmingQuit          bool     // the UI is waiting for a second key press to confirm leaving
	// shortcut letters pressed just before the prompt opened, which may be the start of a command; see trackShortcut.
	recentShortcuts []pressedShortcut
	quiz            quiz
	course          Course // nil unless the session is a lesson of the course

	// Display state.
	*canvas        // the most recently drawn screen
	openPage *page // the page that covers the overview; nil if there is none
	// the overview's lists: machines, workloads and probes; pods, if there is room; the timeline
	overviewList, podList, timelineList *scrollList
	focusedPane                         *scrollList    // the overview list that has the focus
	panes                               []*scrollList  // the lists currently visible
	partitionSides                      map[string]int // partition side (1 or 2) of each marked machine
	// what is being typed: contextPromptInput, contextAnswerInput, contextFilterInput or noKeyContext
	inputMode     keyContext
	input         textInput         // the text being edited at the prompt
	statusMessage string            // status message in response to the last key
	nameShortener *strings.Replacer // abbreviates long machine names
	// cached cluster snapshots: for the time shown, and for the end of the timeline branch that the user last left
	cachedFrame, cachedOtherBranchFrame *clusterFrame
	cachedFrameKey                      [6]any // the inputs that cachedFrame was computed from

	clipboard   string // text to send to the clipboard
	pasteBuffer []rune // text of the paste in progress; nil if there is none
	redraw      func() // draws the screen before a slow operation
}

// New returns a terminal UI for a session, with the given questions, history and other options.
func New(s *session.Session, options *Options) *Cockpit {
	c := &Cockpit{canvas: newCanvas(80, 24), redraw: func() {}}
	c.switchSession(s, options)
	return c
}

// switchSession switches the UI to another session on the same screen.
func (c *Cockpit) switchSession(s *session.Session, options *Options) {
	*c = Cockpit{session: s, viewTime: s.Now(), speedIndex: tenfoldSpeedIndex, allCommandsSaved: true, nameShortener: newNameShortener(s.Report().Before.Machines),
		canvas: c.canvas, Editor: c.Editor, redraw: c.redraw, overviewList: &scrollList{}, podList: &scrollList{},
		timelineList: &scrollList{followTail: true},
		input:        textInput{history: options.History}, statusMessage: options.Greeting, course: options.Course,
		partitionSides: map[string]int{}}
	c.focusedPane = c.overviewList
	c.panes = []*scrollList{c.overviewList, c.timelineList}
	c.quiz.remainingQuestions = options.Questions
	switch c.clients = options.Clients; {
	case c.clients != nil:
		c.playing, c.speedIndex = true, realTimeSpeedIndex
		c.showClients()
	case c.course == nil:
	case len(options.Questions) > 0: // ask the first question immediately
		c.continueLesson()
	default:
		c.statusMessage = "Now repair a cluster yourself: type a command, hint or done. n skips this drill."
	}
}

func (c *Cockpit) currentFrame() *clusterFrame {
	run := c.session.Report()
	spoilerCutoff := c.quizSpoilerCutoff()
	advice := c.session.RepairAdvice
	left := len(c.session.SuspendedSteps())
	of := [6]any{run, c.viewTime, spoilerCutoff, advice, left, c.session.Forecast()}
	if c.cachedFrame != nil && c.cachedFrameKey == of {
		return c.cachedFrame
	}
	known, drill := run, c.session.Drill
	if spoilerCutoff != timeNever { // Hide everything that would reveal the answer to a question.
		known, drill = run.TruncatedAt(max(spoilerCutoff, c.viewTime)), nil
	}
	f := newFrame(known, c.viewTime, drill)
	if forecast := c.session.Forecast(); forecast != nil && forecast.Duration > c.viewTime {
		f.upcomingEvents, f.upcomingEventsAreStale = newFrame(forecast, c.viewTime, drill).upcomingEvents, true
	}
	if spoilerCutoff != timeNever {
		f.upcomingEvents = slices.DeleteFunc(f.upcomingEvents, func(c story.ForecastEntry) bool { return c.T > spoilerCutoff })
		f.headlineVariants = f.headlineVariants[len(f.headlineVariants)-1:]
	}
	if left > 0 {
		f.upcomingEvents = append(f.upcomingEvents, story.ForecastEntry{T: timeNever, Setting: "your command",
			What: story.FormatCountWithNoun(left, "step") + " of the scenario: f resumes it"})
	}
	if c.viewTime == c.session.Now() && spoilerCutoff == timeNever {
		f.addAdvice(advice)
	}
	f.shortenNames = c.nameShortener.Replace
	c.cachedFrame = f
	c.cachedFrameKey = of
	return f
}

// otherBranchFrame returns a snapshot of the cluster at the end of the timeline branch that the user left most recently, or nil if there is
// no such branch.
func (c *Cockpit) otherBranchFrame() *clusterFrame {
	other := c.session.PreviousBranch()
	if other == nil {
		return nil
	}
	if c.cachedOtherBranchFrame == nil || c.cachedOtherBranchFrame.runIncludingFuture != other.Report {
		c.cachedOtherBranchFrame = newFrame(other.Report, other.End, c.session.Drill)
	}
	return c.cachedOtherBranchFrame
}

func (c *Cockpit) activeFilter() *string {
	if c.openPage != nil {
		return &c.openPage.filter
	}
	return &c.overviewList.filter
}

// selectedRow returns the row that keys act on: the selected overview row, or a row for the object in the selected
// line.
func (c *Cockpit) selectedRow() *overviewRow {
	if c.openPage == nil {
		c.refresh()
	}
	l := c.focusedList().selected()
	if l == nil {
		return &overviewRow{}
	} else if l.overviewRow != nil {
		return l.overviewRow
	}
	kind, _, _ := strings.Cut(l.objectName, "/")
	for _, r := range c.currentFrame().rows {
		if r.isMachine && (kind == "node" || kind == "machine") && r.name == baseName(l.objectName) || r.workload == l.objectName {
			return r // a machine and its Node share one row
		}
	}
	return &overviewRow{name: baseName(l.objectName), objectName: l.objectName}
}

// showBusyMessage displays a message before a slow operation starts.
func (c *Cockpit) showBusyMessage(what string) {
	c.statusMessage = what
	c.redraw()
	c.statusMessage = ""
}

// WaitForUpcomingEvents blocks until the forecast is complete. In interactive use, it is computed in the background after each
// command.
func (c *Cockpit) WaitForUpcomingEvents() {
	for !c.quitting && !c.session.PrecomputeWhileIdle(c.viewTime, func() bool { return false }) {
		continue
	}
}

// showOutput shows new command output: a single line as a status message, and longer output on a page.
// It reports whether it replaced the status message.
func (c *Cockpit) showOutput() (replacedStatus bool) {
	if background := c.session.TakeBackgroundOutput(); background != "" {
		c.statusMessage = background
		replacedStatus = true
	}
	output := c.session.TakeOutput()
	if notices := c.session.TakeNotices(); len(notices) > 0 {
		output = strings.TrimRight(output, "\n") + "\n" + strings.Join(notices, "\n")
	}
	if output == "" {
		return replacedStatus
	}
	lines := splitLines(output)
	const kept = 10_000 // The maximum number of output lines that a page keeps. A heuristic: more than a user will scroll through.
	all := append(c.firstOutputLines, lines...)
	c.firstOutputLines = nil
	switch p := c.openPage; {
	case p != nil && p.receivingOutput:
		p.text = append(p.text, lines...)
		p.text = p.text[max(len(p.text)-kept, 0):]
		return replacedStatus
	case len(all) == 1 && c.fitsStatusArea(all[0]) || c.outputDismissed || c.inputMode != noKeyContext || p != nil:
		c.statusMessage = lines[len(lines)-1]
		c.firstOutputLines = all[max(len(all)-kept, 0):]
	default:
		if len(all) == 1 {
			all = hardWrap(all[0], max(c.width-2, 1))
		}
		c.statusMessage, c.openPage = "", &page{title: "$ " + c.currentCommand, text: all, receivingOutput: true,
			followTail: c.session.IsCommandRunning()}
	}
	return true
}

// fitsStatusArea reports whether drawFooter would show all of a message.
func (c *Cockpit) fitsStatusArea(message string) bool {
	if c.canvas == nil { // Nothing has been drawn yet.
		return true
	}
	isTooWide := func(word string) bool { return layout.Width(word) > c.width-2 }
	return len(layout.Wrap(message, c.width-2)) <= c.maxStatusLines() && !slices.ContainsFunc(strings.Fields(message), isTooWide)
}

func (c *Cockpit) maxStatusLines() int { return max(c.height/5, 1) }

// RenderPlainText returns, without colors, the screen that a terminal of the given size would show at the session's present time.
func RenderPlainText(s *session.Session, width, height int) string {
	c := New(s, &Options{})
	c.WaitForUpcomingEvents()
	return c.draw(width, height).String()
}

// ScreenSummary is the content of the screen as structured data.
type ScreenSummary struct {
	Time              runner.Seconds         `json:"t"`
	Headline          string                 `json:"headline"`
	Rows              []SummaryRow           `json:"rows"`
	UpcomingEvents    []SummaryUpcomingEvent `json:"next"`
	LookaheadDuration runner.Seconds         `json:"played"` // how far beyond Time the simulation ran to find UpcomingEvents
	Advice            *RepairAdvice          `json:"advice"` // nil if nothing is wrong or no command helps
}

// SummaryRow is a machine, a workload or a probe with its current state.
type SummaryRow struct {
	Name      string `json:"name"`
	Unhealthy bool   `json:"trouble"`
	Note      string `json:"note"`
}

// SummaryUpcomingEvent is one entry of the forecast panel, NEXT.
type SummaryUpcomingEvent struct {
	TimeUntil *runner.Seconds `json:"in"` // time until the event; nil if that is unknown or the event needs a command
	// for example node/worker-1; "" if the entry is about several objects or none
	Object       string          `json:"object"`
	Description  string          `json:"what"`
	Setting      string          `json:"setting"` // the setting that determines when the event happens
	SettingValue *runner.Seconds `json:"value"`   // the value of Setting; nil if it is not a duration
}

// RepairAdvice is a suggested repair command and the time that recovery takes.
type RepairAdvice struct {
	Command      string          `json:"command"`
	RecoveryTime *runner.Seconds `json:"well"` // time until full recovery; nil if the command fixes only part of the problem
}

// Summarize returns the content of the screen at the session's present time.
func Summarize(of *session.Session) *ScreenSummary {
	c := New(of, &Options{})
	c.WaitForUpcomingEvents()
	frame := c.currentFrame()
	s := &ScreenSummary{Time: runner.Seconds(frame.viewTime), Headline: frame.headlineVariants[0], Rows: []SummaryRow{},
		UpcomingEvents: []SummaryUpcomingEvent{}, LookaheadDuration: runner.Seconds(of.ForecastLookahead())}
	for _, r := range frame.rows {
		s.Rows = append(s.Rows, SummaryRow{r.name, r.unhealthy, r.state})
	}
	for _, p := range frame.upcomingEvents {
		var lasts string
		switch p.T {
		case timeNever:
			lasts = "never: "
		case timeStillOngoing:
			lasts = "still: "
		}
		line := SummaryUpcomingEvent{Object: p.Object, Description: lasts + p.What, Setting: p.Setting}
		if lasts == "" {
			line.TimeUntil = new(runner.Seconds(p.T - frame.viewTime))
		}
		if p.Value > 0 {
			line.SettingValue = new(runner.Seconds(p.Value))
		}
		s.UpcomingEvents = append(s.UpcomingEvents, line)
	}
	if a := of.RepairAdvice; a != nil && frame.unhealthy {
		s.Advice = (&RepairAdvice{Command: a.Command})
		if a.PartialRecovery == "" {
			s.Advice.RecoveryTime = new(runner.Seconds(a.After))
		}
	}
	return s
}
