package cockpit

import (
	"errors"
	"os"
	"slices"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
)

// Options configure the terminal UI for a session.
type Options struct {
	History   []string           // command history, oldest first; RunOnScreen appends this session's commands
	Questions []session.Question // questions to ask, in chronological order
	Greeting  string             // the initial status message
	Course    Course             // nil unless the session is a lesson
	Clients   *RealClientBridge  // nil if real clients cannot connect
}

// OptionsFor returns the options, including the greeting, for a newly opened session. If askQuestions is set, they
// include the scenario's questions.
func OptionsFor(s *session.Session, askQuestions bool) *Options {
	r := &Options{}
	var unanswerable []error
	if askQuestions {
		r.Questions, unanswerable = s.Questions()
	}
	switch d := s.Drill; { // the greeting is shown until the first key is pressed
	case d != nil && d.InitialStateProblem != "":
		r.Greeting = "This drill did not start correctly: " + d.InitialStateProblem
	case d != nil:
		r.Greeting = "Type a command, such as kubectl get nodes, hint or done. u undoes it."
	case !s.Scenario.ChecksExpectations() && len(s.Scenario.Warnings) > 0:
		r.Greeting = s.Scenario.Warnings[0].Message
	case !s.Scenario.ChecksExpectations():
		r.Greeting = "Some settings were changed. Type :scenario to see what differs."
	case len(unanswerable) > 0:
		r.Greeting = story.FormatCountWithNoun(len(unanswerable), "question") + " skipped: this run does not show the answer."
	}
	return r
}

// ErrInterrupted means that a signal ended the session.
var ErrInterrupted = errors.New("interrupted")

// RunEventLoop runs the UI until the user quits. It passes each input event to on, and calls show to draw. It returns
// ErrInterrupted if a signal arrives.
func RunEventLoop[Event any](c *Cockpit, events <-chan Event, signals <-chan os.Signal, on func(Event), show func()) error {
	c.redraw = show
	defer func() { c.session.UpdateJournal() }() // Save once more on exit, because the last input may have arrived together with the quit key.
	var began, pressed time.Time                 // when the last frame began, and when the last input event arrived
	late := func() bool { return len(events) > 0 || time.Since(began) > redrawInterval }
	for prepared := false; !c.quitting; {
		c.updateJournal()
		show()
		var next <-chan time.Time
		switch {
		case c.clients != nil: // serve real clients between frames
			wait := redrawInterval
			if prepared {
				wait = 2 * redrawInterval
			}
			c.serveClients(wait,
				func() bool { return len(events) > 0 })
			next = time.After(0)
		case c.isTimeAdvancing():
			next = time.After(redrawInterval - time.Since(began))
		case prepared: // idle: the screen changes only after an input event
		case c.viewTime < c.session.Now():
			// scrubPause is how long after the last input to wait before precomputing in the background. A heuristic: longer than the gap between
			// key presses while scrubbing through time.
			const scrubPause = 300 * time.Millisecond
			next = time.After(scrubPause - time.Since(pressed))
		default:
			next = time.After(time.Millisecond) // yield briefly: a browser delivers no events while any goroutine is runnable
		}
		select {
		case e := <-events:
			on(e)
			for len(events) > 0 && !c.quitting { // handle all queued events before redrawing
				on(<-events)
			}
			prepared, pressed = false, time.Now()
		case <-signals:
			return ErrInterrupted
		case <-next:
			last := began
			began = time.Now()
			c.Advance(min(began.Sub(last), 3*redrawInterval), func() bool { return time.Since(began) > redrawInterval/2 })
			c.session.ClockRunning = c.isTimeAdvancing()
			prepared = c.session.PrecomputeWhileIdle(c.viewTime, late)
		}
	}
	return nil
}

// updateJournal writes the session's journal if it is due, and shows any resulting warning as the status message.
func (c *Cockpit) updateJournal() {
	c.session.UpdateJournal()
	if messages := c.session.TakeMessages(); len(messages) > 0 {
		c.statusMessage = messages[len(messages)-1]
	}
}

// HasQuit reports whether the user has quit.
func (c *Cockpit) HasQuit() bool { return c.quitting }

// HandleMouse handles a wheel event ("up" or "down"), or a click if wheel is "". During text input, only the key hints in the
// footer are clickable.
func (c *Cockpit) HandleMouse(x, y int, wheel string) {
	switch {
	case c.inputMode != noKeyContext && (y < c.height-1 || wheel != ""):
	case wheel != "":
		c.HandleKey(wheel)
		// plain text scrolls three lines per wheel step
		for i := 0; i < 2 && c.openPage != nil && c.openPage.selected() == nil; i++ {
			c.HandleKey(wheel)
		}
	default:
		within := func(s clickArea) bool { return x >= s.x && x < s.x+s.width && y >= s.y && y < s.y+s.height }
		if i := slices.IndexFunc(c.clickAreas, within); i >= 0 {
			c.clickAreas[i].click(x - c.clickAreas[i].x)
		}
	}
}

// StyledText is a run of text with a single tone.
type StyledText struct {
	Tone story.TextTone
	Text string
}

// RenderSpans draws the current state and returns each screen line as spans.
func (c *Cockpit) RenderSpans(width, height int) (lines [][]StyledText) {
	for row := range slices.Chunk(c.draw(width, height).cells, width) {
		var line []StyledText
		for _, cell := range row {
			if len(line) == 0 || line[len(line)-1].Tone != cell.style {
				line = append(line, StyledText{Tone: cell.style})
			}
			line[len(line)-1].Text += cell.char
		}
		lines = append(lines, line)
	}
	return lines
}

// TakeClipboard returns and clears the text that was copied since the last call, or "" if there is none.
func (c *Cockpit) TakeClipboard() (text string) {
	text, c.clipboard = c.clipboard, ""
	return text
}

// TypeCommand runs a command, regardless of the current view.
func (c *Cockpit) TypeCommand(command string) {
	c.openPage = nil
	c.inputMode = noKeyContext
	c.Paste(command)
	c.HandleKey("enter")
}

// ShareLink returns the link to the moment shown, as copied by the m key.
func (c *Cockpit) ShareLink() string { return c.session.ShareLink(c.viewTime) }

// IsIdle reports whether time is paused and no command is running.
func (c *Cockpit) IsIdle() bool { return !c.isTimeAdvancing() }

// Close ends the UI as if the user had quit.
func (c *Cockpit) Close() { c.quitting = true }
