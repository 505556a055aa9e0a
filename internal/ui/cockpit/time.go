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

// redrawInterval is the interval between redraws during playback.
const redrawInterval = time.Second / 30

// playbackSpeeds lists the playback speeds, as multiples of real time.
var playbackSpeeds = []float64{0.01, 0.1, 0.5, 1, 2, 5, 10, 30, 60, 120, 300, 1000, 5000}

const realTimeSpeedIndex, tenfoldSpeedIndex = 3, 6 // indexes into playbackSpeeds

// fastForward is a time or condition that the simulation runs to at full speed.
type fastForward struct {
	deadline      time.Duration // the latest time to run to
	stopCondition func() bool   // stop condition, checked before each event
	label         string        // label such as "until 7:12"
}

// hasActiveCommand reports whether a command is running or queued.
func (c *Cockpit) hasActiveCommand() bool {
	return c.session.IsCommandRunning() || len(c.queuedCommands) > 0
}

func (c *Cockpit) isCommandRunning() bool { return c.hasActiveCommand() && !c.commandPaused }

func (c *Cockpit) isTimeAdvancing() bool {
	return c.quiz.current == nil && (c.playing || c.fastForwardTarget != nil || c.isCommandRunning())
}

// PlaybackStatus returns the playback status shown in the header, such as "PAUSED".
func (c *Cockpit) PlaybackStatus() string {
	switch {
	case c.quiz.current != nil:
		return "QUESTION"
	case c.viewTime < c.session.Now():
		return "LOOKING BACK from " + formatClock(c.session.Now())
	case c.fastForwardTarget != nil:
		return "PLAYING " + c.fastForwardTarget.label
	case c.isCommandRunning():
		return "COMMAND RUNNING"
	case c.playing:
		return fmt.Sprintf("PLAYING %gx", playbackSpeeds[c.speedIndex])
	}
	return "PAUSED"
}

// Advance runs the simulation for the given wall-clock time, unless it is paused. It returns early when shouldStop returns
// true, to keep the screen responsive.
func (c *Cockpit) Advance(real time.Duration, shouldStop func() bool) {
	if !c.isTimeAdvancing() {
		return
	}
	present := c.viewTime == c.session.Now()
	if c.playing && c.pauseAtEvents && c.fastForwardTarget == nil && c.nextEventTime() <= c.viewTime+c.toVirtualTime(real) {
		c.playing = false
		c.goTo(c.nextEventTime())
	}
	switch g := c.fastForwardTarget; {
	case g != nil:
		held := c.advanceTo(g.deadline, func() bool { return g.stopCondition() || shouldStop() })
		if reached := g.stopCondition(); !held && (reached || c.session.Now() >= g.deadline) {
			c.fastForwardTarget = nil
			c.statusMessage = ""
			if !reached {
				c.statusMessage = "the condition did not hold within " + formatClock(maxFastForward)
			}
		}
	case c.playing && !present: // replay already simulated time
		c.viewTime = min(c.viewTime+c.toVirtualTime(real), c.session.Now())
	case c.playing && c.clients != nil: // serveClients advances time instead
	case c.playing:
		c.advanceTo(c.session.Now()+c.toVirtualTime(real), shouldStop)
	case c.session.IsCommandRunning(): // if no command is running, the next queued one is started below
		lasts := 30 * real // Run the command at 30 times real time. A heuristic: slow enough for the user to press Ctrl-C if a drain hangs.
		if strings.HasPrefix(c.currentCommand, "wait") || strings.HasPrefix(c.currentCommand, "sleep") {
			lasts = time.Hour
		}
		c.advanceTo(c.session.Now()+lasts, func() bool { return shouldStop() || !c.session.IsCommandRunning() })
	}
	if present {
		c.viewTime = c.session.Now()
	}
	c.showOutput()
	c.finishDrill()
	if len(c.queuedCommands) > 0 && !c.session.IsCommandRunning() {
		previousViewTime := c.viewTime
		c.viewTime = c.session.Now()
		c.runNextQueuedCommand()
		if !present {
			c.viewTime = previousViewTime
		}
	}
}

func (c *Cockpit) toVirtualTime(real time.Duration) time.Duration {
	return time.Duration(float64(real) * playbackSpeeds[c.speedIndex])
}

func (c *Cockpit) togglePause() {
	c.commandPaused = c.isTimeAdvancing()
	c.playing, c.fastForwardTarget = !c.commandPaused, nil
}

// scrubStepsByKey is how far each key moves the time shown, in cells of the timeline.
var scrubStepsByKey = map[string]int{"left": -2, "right": 2, "pageup": -20, "pagedown": 20, "home": -unlimitedLength, "end": unlimitedLength}

func (c *Cockpit) scrubTime(key string) {
	steps := scrubStepsByKey[key]
	c.viewTime = min(max(c.viewTime+c.currentFrame().timelineCellDuration(40)*time.Duration(steps), 0), c.session.Now())
}

func (c *Cockpit) changeSpeed(key string) {
	if key == "," {
		c.speedIndex = max(c.speedIndex-1, 0)
	} else {
		c.speedIndex = min(c.speedIndex+1, len(playbackSpeeds)-1)
	}
	c.statusMessage = fmt.Sprintf("speed: %gx real time", playbackSpeeds[c.speedIndex])
	if c.clients != nil && c.speedIndex > realTimeSpeedIndex {
		c.statusMessage += ". " + FasterThanRealTimeWarning
	}
}

// goTo shows an already simulated time, or fast-forwards to a later one.
func (c *Cockpit) goTo(to time.Duration) {
	switch {
	case to <= c.session.Now():
		c.viewTime = to
	case c.quiz.current != nil:
		c.statusMessage = "Answer the question first (n). Until then the clock stands still."
	case to > maxFastForward:
		c.statusMessage = "that is later than " + formatClock(maxFastForward)
	default:
		c.viewTime = c.session.Now()
		c.fastForwardTarget = &fastForward{to, func() bool { return c.session.Now() >= to }, "until " + formatClock(to)}
	}
}

// maxFastForward is the longest fast-forward. A heuristic: simulating this long takes about ten seconds.
const maxFastForward = 24 * time.Hour

func (c *Cockpit) runUntil(condition string) {
	if condition == "" {
		c.statusMessage = `until what? For example: :until nodes["worker-1"].ready == "Unknown"`
		return
	}
	holds, err := c.session.CompileCondition(condition)
	if err != nil {
		c.statusMessage = err.Error()
		return
	}
	c.viewTime = c.session.Now()
	c.fastForwardTarget = &fastForward{deadline: c.viewTime + maxFastForward, stopCondition: holds, label: "until " + condition}
}

// navigableEventTimes returns, in order, the times at which event navigation stops, as far as the future is known. Each is one
// second after a timeline event, so that its first effects are visible. Events within that second get no stop of their
// own.
func (c *Cockpit) navigableEventTimes() []time.Duration {
	if run := cmp.Or(c.session.Forecast(), c.session.Report()); c.eventTimesCacheKey != run {
		c.eventTimesCacheKey, c.cachedEventTimes = run, []time.Duration{0}
		for _, s := range story.BuildTimeline(run) {
			if s.T <= c.cachedEventTimes[len(c.cachedEventTimes)-1] {
				continue
			}
			if !s.IsNote { // Stop one second after an event, so that its effects are visible. A note needs no offset: its author chose the exact time.
				s.T += time.Second
			}
			c.cachedEventTimes = append(c.cachedEventTimes, s.T)
		}
	}
	return c.cachedEventTimes
}

// jumpToEvent goes to the next timeline event, or to the previous one if key is "[", and pauses there.
func (c *Cockpit) jumpToEvent(key string) {
	c.playing, c.fastForwardTarget = false, nil
	if key == "[" {
		before, _ := slices.BinarySearch(c.navigableEventTimes(), c.viewTime)
		c.viewTime = c.navigableEventTimes()[max(before-1, 0)]
		return
	}
	if next := c.nextEventTime(); next != timeNever {
		c.goTo(next)
		return
	}
	c.statusMessage = "Nothing happens in the next " + formatClock(c.session.ForecastLookahead()) + "."
	if c.session.Drill == nil && c.currentFrame().state(story.PowerChange, c.selectedRow().name) != story.MachineDown {
		c.statusMessage += " b breaks the selected row."
	}
}

// nextEventTime returns the time to jump to for the first timeline event after the time shown, or timeNever if no event is predicted. It
// simulates only as far ahead as necessary.
func (c *Cockpit) nextEventTime() time.Duration {
	for {
		if i := slices.IndexFunc(c.navigableEventTimes(), func(t time.Duration) bool { return t > c.viewTime }); i >= 0 {
			return c.navigableEventTimes()[i]
		}
		ahead := c.session.ForecastLookahead()
		if ahead < session.MinForecastLookahead {
			c.session.PrecomputeWhileIdle(c.viewTime, func() bool { return c.session.ForecastLookahead() > ahead })
		}
		if c.quitting || c.session.ForecastLookahead() <= ahead {
			return timeNever
		}
	}
}

func (c *Cockpit) togglePauseAtEvents() {
	c.pauseAtEvents = !c.pauseAtEvents
	c.statusMessage = "No longer pausing at events."
	if c.pauseAtEvents {
		c.statusMessage = "Pausing at each event of the story. E turns this off."
	}
}

func (c *Cockpit) stepOneEvent() {
	what := c.session.NextEvent()
	c.playing = false
	c.viewTime = c.session.Now()
	c.lastSingleStepTime = c.session.Now()
	c.statusMessage = cmp.Or(what, "nothing happens for a minute")
}

func (c *Cockpit) interrupt() {
	waiting := len(c.queuedCommands)
	c.queuedCommands = nil
	switch command := c.session.Interrupt(); {
	case command != "":
		c.viewTime = c.session.Now()
		c.allCommandsSaved = false
		c.statusMessage = "stopped: " + command
		c.showOutput()
	case waiting > 0:
		c.statusMessage = story.FormatCountWithNoun(waiting, "command") + " not run"
	default:
		c.quit()
	}
}

// toggleScenarioSteps resumes the scenario's steps after a user command, or suspends them again.
func (c *Cockpit) toggleScenarioSteps() {
	left, upcoming := len(c.session.SuspendedSteps()), len(c.session.UpcomingSteps())
	switch {
	case left+upcoming == 0:
		c.statusMessage = "The scenario has no more steps."
		return
	case left == 0 && !c.session.ScenarioStepsActive():
		c.statusMessage = "The scenario continues until you type a command. After that, f resumes it."
		return
	}
	c.rewind()
	c.session.ToggleScenarioSteps()
	c.viewTime, c.allCommandsSaved = c.session.Now(), false
	c.statusMessage = "The scenario is paused: its steps will not run. f resumes it."
	if c.session.ScenarioStepsActive() {
		c.statusMessage = "The scenario continues alongside your commands. f pauses it."
	}
}

// switchBranch switches to the timeline branch that the user left most recently if key is "t". For any other key, it shows how that branch
// differs from the current one.
func (c *Cockpit) switchBranch(key string) {
	switch other := c.session.PreviousBranch(); {
	case other == nil:
		c.statusMessage = "No other attempt yet: go back and do something else; this attempt is kept."
	case key == "t":
		c.openBranch(other)
	default:
		c.openPage = &page{title: "Differences up to " + formatClock(max(c.session.Now(), other.End)),
			text: splitLines(c.session.CompareWithBranch(other, c.width-2))}
	}
}

func (c *Cockpit) openBranch(t *session.Branch) {
	c.session.SwitchToBranch(t)
	c.openPage = nil
	c.jumpToPresent("This is the other attempt, which ran until " + formatClock(c.session.Now()) +
		". = compares both, and :tries shows all.")
}

func (c *Cockpit) showBranches() {
	all := c.session.Branches()
	var entries []screenLine
	var add func(from *session.Branch, indent string)
	add = func(from *session.Branch, indent string) {
		for _, t := range all {
			if t.From != from {
				continue
			}
			description := "until " + formatClock(t.End)
			if t == all[len(all)-1] {
				description += "  (you are here)"
			}
			entries = append(entries, screenLine{objectName: t.String(), tableCells: []string{indent + t.String(), description},
				action: func() { c.openBranch(t) }})
			add(t, indent+"  ")
		}
	}
	add(nil, "")
	c.openMenu("Your attempts (:name names the current one)", entries)
}

func (c *Cockpit) nameBranch(text string) {
	c.session.CurrentBranch.Name = text
	c.statusMessage = "This attempt is now called " + text + ". :tries shows all."
	if text == "" {
		c.statusMessage = "Name this attempt, for example: :name with two masters"
	}
}

func (c *Cockpit) copyShareLink() {
	c.clipboard = c.session.ShareLink(c.viewTime)
	arguments := printable.ShellQuote(c.clipboard)
	for _, file := range c.session.MoreFiles() { // A link names only one file, so copy all arguments.
		arguments += " " + printable.ShellQuote(file)
		c.clipboard = arguments
	}
	c.statusMessage = "Copied. Open it with: ksim play " + arguments
	if c.clients != nil {
		c.statusMessage = "Copied, without requests from real clients. :save includes them."
	}
}
