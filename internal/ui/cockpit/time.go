package cockpit

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/printable"
	"ksim/internal/report/story"
)

// frameTime is the interval between redraws during playback.
const frameTime = time.Second / 30

// speeds lists the playback speeds, as multiples of real time.
var speeds = []float64{0.01, 0.1, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 1000, 5000}

const realTimeIndex, tenfoldIndex = 3, 6 // indexes into speeds

// fastForward is a time or condition that the simulation runs to at full speed.
type fastForward struct {
	deadline time.Duration // the latest time to run to
	holds    func() bool   // stop condition, checked before each event
	label    string        // label such as "until 7:12"
}

// hasActiveCommand reports whether a command is running or queued.
func (c *Cockpit) hasActiveCommand() bool { return c.session.Busy() || len(c.queue) > 0 }

func (c *Cockpit) isCommandRunning() bool { return c.hasActiveCommand() && !c.commandPaused }

func (c *Cockpit) isTimeAdvancing() bool {
	return c.quiz.current == nil && (c.playing || c.goal != nil || c.isCommandRunning())
}

// State returns the playback status shown in the header, such as "PAUSED".
func (c *Cockpit) State() string {
	switch {
	case c.quiz.current != nil:
		return "A QUESTION"
	case c.viewTime < c.session.Now():
		return "LOOKING BACK from " + formatClock(c.session.Now())
	case c.goal != nil:
		return "PLAYING " + c.goal.label
	case c.isCommandRunning():
		return "COMMAND RUNS"
	case c.playing:
		return fmt.Sprintf("PLAYING %gx", speeds[c.speed])
	}
	return "PAUSED"
}

// Advance runs the simulation for the given wall-clock time, unless it is paused. It returns early when enough returns
// true, to keep the screen responsive.
func (c *Cockpit) Advance(real time.Duration, enough func() bool) {
	if !c.isTimeAdvancing() {
		return
	}
	present := c.viewTime == c.session.Now()
	if c.playing && c.pauseAtEvents && c.goal == nil && c.nextStop() <= c.viewTime+c.toVirtualTime(real) {
		c.playing = false
		c.goTo(c.nextStop())
	}
	switch g := c.goal; {
	case g != nil:
		held := c.advanceTo(g.deadline, func() bool { return g.holds() || enough() })
		if came := g.holds(); !held && (came || c.session.Now() >= g.deadline) {
			c.goal = nil
			c.message = ""
			if !came {
				c.message = "the condition did not hold within " + formatClock(maxFastForward)
			}
		}
	case c.playing && !present: // replay already simulated time
		c.viewTime = min(c.viewTime+c.toVirtualTime(real), c.session.Now())
	case c.playing && c.clients != nil: // serveClients advances time instead
	case c.playing:
		c.advanceTo(c.session.Now()+c.toVirtualTime(real), enough)
	case c.session.Busy(): // otherwise the next queued command is started below
		lasts := 30 * real // A heuristic: slow enough to press Ctrl-C if a drain hangs.
		if strings.HasPrefix(c.command, "wait") || strings.HasPrefix(c.command, "sleep") {
			lasts = time.Hour
		}
		c.advanceTo(c.session.Now()+lasts, func() bool { return enough() || !c.session.Busy() })
	}
	if present {
		c.viewTime = c.session.Now()
	}
	c.showOutput()
	c.finishDrill()
	if len(c.queue) > 0 && !c.session.Busy() {
		looked := c.viewTime
		c.viewTime = c.session.Now()
		c.dequeue()
		if !present {
			c.viewTime = looked
		}
	}
}

func (c *Cockpit) toVirtualTime(real time.Duration) time.Duration {
	return time.Duration(float64(real) * speeds[c.speed])
}

func (c *Cockpit) togglePause() {
	c.commandPaused = c.isTimeAdvancing()
	c.playing, c.goal = !c.commandPaused, nil
}

func (c *Cockpit) scrubTime(key string) {
	steps := map[string]int{"left": -2, "right": 2, "pageup": -20, "pagedown": 20, "home": -unlimited,
		"end": unlimited}[key]
	c.viewTime = min(max(c.viewTime+c.frame().cellDuration(40)*time.Duration(steps), 0), c.session.Now())
}

func (c *Cockpit) changeSpeed(key string) {
	c.speed = min(max(c.speed+map[string]int{",": -1, ".": 1}[key], 0), len(speeds)-1)
	c.message = fmt.Sprintf("time passes %g times as fast as real time", speeds[c.speed])
	if c.clients != nil && c.speed > realTimeIndex {
		c.message += ". " + TooFastWarning
	}
}

// goTo shows an already simulated time, or fast-forwards to a later one.
func (c *Cockpit) goTo(to time.Duration) {
	switch {
	case to <= c.session.Now():
		c.viewTime = to
	case to > maxFastForward:
		c.message = "that is later than " + formatClock(maxFastForward)
	default:
		c.viewTime = c.session.Now()
		c.goal = &fastForward{to, func() bool { return c.session.Now() >= to }, "until " + formatClock(to)}
	}
}

// maxFastForward is the longest fast-forward. A heuristic: simulating this long takes about ten seconds.
const maxFastForward = 24 * time.Hour

func (c *Cockpit) runUntil(condition string) {
	if condition == "" {
		c.message = `until what? For example: :until nodes["worker-1"].ready == "Unknown"`
		return
	}
	holds, err := c.session.CompileCondition(condition)
	if err != nil {
		c.message = err.Error()
		return
	}
	c.viewTime = c.session.Now()
	c.goal = &fastForward{deadline: c.viewTime + maxFastForward, holds: holds, label: "until " + condition}
}

// stopTimes returns, in order, the times at which event navigation stops, as far as the future is known. Each is one
// second after a timeline event, so that its first effects are visible. Events within that second get no stop of their
// own.
func (c *Cockpit) stopTimes() []time.Duration {
	if run := cmp.Or(c.session.Forecast(), c.session.Report()); c.cachedStopsRun != run {
		c.cachedStopsRun, c.cachedStops = run, []time.Duration{0}
		for _, s := range story.BuildScenes(run) {
			if s.T <= c.cachedStops[len(c.cachedStops)-1] {
				continue
			}
			if !s.IsNote { // a note already marks the exact time that its author viewed
				s.T += time.Second
			}
			c.cachedStops = append(c.cachedStops, s.T)
		}
	}
	return c.cachedStops
}

// jumpToEvent goes to the next stop, or with "[" to the previous one, and pauses there.
func (c *Cockpit) jumpToEvent(key string) {
	c.playing, c.goal = false, nil
	if key == "[" {
		before, _ := slices.BinarySearch(c.stopTimes(), c.viewTime)
		c.viewTime = c.stopTimes()[max(before-1, 0)]
		return
	}
	if next := c.nextStop(); next != never {
		c.goTo(next)
		return
	}
	c.message = "Nothing happens in the next " + formatClock(c.session.Lookahead()) + "."
	if c.session.Drill == nil && c.frame().state(story.PowerChange, c.selectedRow().name) != story.MachineDown {
		c.message += " b breaks the selected row."
	}
}

// nextStop returns the first stop after the time shown, or never if the forecast has none. It simulates only as far
// ahead as necessary.
func (c *Cockpit) nextStop() time.Duration {
	for {
		if i := slices.IndexFunc(c.stopTimes(), func(t time.Duration) bool { return t > c.viewTime }); i >= 0 {
			return c.stopTimes()[i]
		}
		ahead := c.session.Lookahead()
		if ahead < session.MinLookahead {
			c.session.Prepare(c.viewTime, func() bool { return c.session.Lookahead() > ahead })
		}
		if c.quitting || c.session.Lookahead() <= ahead {
			return never
		}
	}
}

func (c *Cockpit) togglePauseAtEvents() {
	c.pauseAtEvents = !c.pauseAtEvents
	c.message = "Time passes without stops now."
	if c.pauseAtEvents {
		c.message = "Time stops at each event of the story now. E ends that."
	}
}

func (c *Cockpit) stepOneEvent() {
	what := c.session.NextEvent()
	c.playing = false
	c.viewTime = c.session.Now()
	c.steppedTime = c.session.Now()
	c.message = cmp.Or(what, "nothing happens for a minute")
}

func (c *Cockpit) interrupt() {
	waiting := len(c.queue)
	c.queue = nil
	switch command := c.session.Interrupt(); {
	case command != "":
		c.viewTime = c.session.Now()
		c.saved = false
		c.message = "stopped: " + command
		c.showOutput()
	case waiting > 0:
		c.message = story.CountNoun(waiting, "command") + " not run"
	default:
		c.quit()
	}
}

// toggleScenarioSteps resumes the scenario's steps after a user command, or suspends them again.
func (c *Cockpit) toggleScenarioSteps() {
	left, coming := len(c.session.SuspendedSteps()), len(c.session.UpcomingSteps())
	switch {
	case left+coming == 0:
		c.message = "The scenario has no more steps."
		return
	case left == 0 && !c.session.StepsContinue():
		c.message = "The scenario continues until you type a command. After that, f continues it."
		return
	}
	c.rewind()
	c.session.ToggleSteps()
	c.viewTime, c.saved = c.session.Now(), false
	c.message = "The scenario has stopped: its steps will not run. f continues it."
	if c.session.StepsContinue() {
		c.message = "The scenario continues alongside your commands. f stops it."
	}
}

// switchAttempt switches to the other attempt (key t) or compares it with the current one.
func (c *Cockpit) switchAttempt(key string) {
	switch other := c.session.PreviousBranch(); {
	case other == nil:
		c.message = "There is no other try yet: go back and do something else; the first try is kept."
	case key == "t":
		c.openAttempt(other)
	default:
		c.page = &page{title: "What differs until " + formatClock(max(c.session.Now(), other.End)),
			text: linesOf(c.session.Compare(other, c.width-2))}
	}
}

func (c *Cockpit) openAttempt(t *session.Branch) {
	c.session.SwitchTo(t)
	c.page = nil
	c.showPresent("This is the other try, which was played until " + formatClock(c.session.Now()) +
		". = compares both, and :tries shows all.")
}

func (c *Cockpit) showAttempts() {
	all := c.session.Branches()
	var entries []screenLine
	var add func(from *session.Branch, indent string)
	add = func(from *session.Branch, indent string) {
		for _, t := range all {
			if t.From != from {
				continue
			}
			does := "until " + formatClock(t.End)
			if t == all[len(all)-1] {
				does += "  (you are here)"
			}
			entries = append(entries, screenLine{object: t.String(), cells: []string{indent + t.String(), does},
				action: func() { c.openAttempt(t) }})
			add(t, indent+"  ")
		}
	}
	add(nil, "")
	c.openMenu("Your tries. :name gives the current one a name", entries)
}

func (c *Cockpit) nameAttempt(text string) {
	c.session.Current.Name = text
	c.message = "This try is called " + text + " now. :tries shows all."
	if text == "" {
		c.message = "Name this try, for example: :name with two masters"
	}
}

func (c *Cockpit) copyLink() {
	c.clipboard = c.session.Link(c.viewTime)
	c.message = "Copied. It opens with: ksim play " + printable.ShellQuote(c.clipboard)
	if c.clients != nil {
		c.message = "Copied, without what real clients did. :save keeps that, too."
	}
}
