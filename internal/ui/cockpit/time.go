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

const realTime, tenfold = 3, 6 // indexes into speeds

// fastForward is a time or condition that the simulation runs to at full speed.
type goal struct {
	at    time.Duration // the latest time to run to
	holds func() bool   // stop condition, checked before each event
	what  string        // label such as "until 7:12"
}

// hasActiveCommand reports whether a command is running or queued.
func (c *Cockpit) works() bool { return c.session.Busy() || len(c.queue) > 0 }

func (c *Cockpit) runs() bool { return c.works() && !c.frozen }

func (c *Cockpit) moving() bool {
	return c.quiz.open == nil && (c.playing || c.goal != nil || c.runs())
}

// State returns the playback status shown in the header, such as "PAUSED".
func (c *Cockpit) State() string {
	switch {
	case c.quiz.open != nil:
		return "A QUESTION"
	case c.at < c.session.Now():
		return "LOOKING BACK from " + clock(c.session.Now())
	case c.goal != nil:
		return "PLAYING " + c.goal.what
	case c.runs():
		return "COMMAND RUNS"
	case c.playing:
		return fmt.Sprintf("PLAYING %gx", speeds[c.speed])
	}
	return "PAUSED"
}

// Advance runs the simulation for the given wall-clock time, unless it is paused. It returns early when enough returns
// true, to keep the screen responsive.
func (c *Cockpit) Pass(real time.Duration, enough func() bool) {
	if !c.moving() {
		return
	}
	present := c.at == c.session.Now()
	if c.playing && c.halts && c.goal == nil && c.nextStop() <= c.at+c.virtual(real) {
		c.playing = false
		c.goTo(c.nextStop())
	}
	switch g := c.goal; {
	case g != nil:
		held := c.advance(g.at, func() bool { return g.holds() || enough() })
		if came := g.holds(); !held && (came || c.session.Now() >= g.at) {
			c.goal, c.message = nil, map[bool]string{false: "the condition did not hold within " + clock(longest)}[came]
		}
	case c.playing && !present: // replay already simulated time
		c.at = min(c.at+c.virtual(real), c.session.Now())
	case c.playing && c.clients != nil: // serveClients advances time instead
	case c.playing:
		c.advance(c.session.Now()+c.virtual(real), enough)
	case c.session.Busy(): // otherwise the next queued command is started below
		lasts := 30 * real // A heuristic: slow enough to press Ctrl-C if a drain hangs.
		if strings.HasPrefix(c.command, "wait") || strings.HasPrefix(c.command, "sleep") {
			lasts = time.Hour
		}
		c.advance(c.session.Now()+lasts, func() bool { return enough() || !c.session.Busy() })
	}
	if present {
		c.at = c.session.Now()
	}
	c.showOutput()
	c.endDrill()
	if len(c.queue) > 0 && !c.session.Busy() {
		looked := c.at
		c.at = c.session.Now()
		if c.dequeue(); !present {
			c.at = looked
		}
	}
}

func (c *Cockpit) virtual(real time.Duration) time.Duration {
	return time.Duration(float64(real) * speeds[c.speed])
}

func (c *Cockpit) toggle() {
	c.frozen = c.moving()
	c.playing, c.goal = !c.frozen, nil
}

func (c *Cockpit) shift(key string) {
	steps := map[string]int{"left": -2, "right": 2, "pageup": -20, "pagedown": 20, "home": -everything,
		"end": everything}[key]
	c.at = min(max(c.at+c.frame().step(40)*time.Duration(steps), 0), c.session.Now())
}

func (c *Cockpit) changeSpeed(key string) {
	c.speed = min(max(c.speed+map[string]int{",": -1, ".": 1}[key], 0), len(speeds)-1)
	c.message = fmt.Sprintf("time passes %g times as fast as in reality", speeds[c.speed])
	if c.clients != nil && c.speed > realTime {
		c.message += ". " + TooFast
	}
}

// goTo shows an already simulated time, or fast-forwards to a later one.
func (c *Cockpit) goTo(to time.Duration) {
	switch {
	case to <= c.session.Now():
		c.at = to
	case to > longest:
		c.message = "that is later than " + clock(longest)
	default:
		c.at = c.session.Now()
		c.goal = &goal{to, func() bool { return c.session.Now() >= to }, "until " + clock(to)}
	}
}

// maxFastForward is the longest fast-forward. A heuristic: simulating this long takes about ten seconds.
const longest = 24 * time.Hour

func (c *Cockpit) until(condition string) {
	if condition == "" {
		c.message = `until what? For example: :until nodes["worker-1"].ready == "Unknown"`
		return
	}
	holds, err := c.session.Ask(condition)
	if err != nil {
		c.message = err.Error()
		return
	}
	c.at = c.session.Now()
	c.goal = &goal{at: c.at + longest, holds: holds, what: "until " + condition}
}

// stopTimes returns, in order, the times at which event navigation stops, as far as the future is known. Each is one
// second after a timeline event, so that its first effects are visible. Events within that second get no stop of their
// own.
func (c *Cockpit) stops() []time.Duration {
	if run := cmp.Or(c.session.Forecast(), c.session.Report()); c.stopsOf != run {
		c.stopsOf, c.stopsAt = run, []time.Duration{0}
		for _, s := range story.Tell(run) {
			if s.T <= c.stopsAt[len(c.stopsAt)-1] {
				continue
			}
			if !s.Note { // a note already marks the exact time that its author viewed
				s.T += time.Second
			}
			c.stopsAt = append(c.stopsAt, s.T)
		}
	}
	return c.stopsAt
}

// jumpToEvent goes to the next stop, or with "[" to the previous one, and pauses there.
func (c *Cockpit) jump(key string) {
	c.playing, c.goal = false, nil
	if key == "[" {
		before, _ := slices.BinarySearch(c.stops(), c.at)
		c.at = c.stops()[max(before-1, 0)]
		return
	}
	if next := c.nextStop(); next != never {
		c.goTo(next)
		return
	}
	c.message = "Nothing happens in the next " + clock(c.session.Ahead()) + "."
	if c.session.Drill == nil && c.frame().state(story.PowerChange, c.selected().name) != story.MachineDown {
		c.message += " b breaks the chosen row."
	}
}

// nextStop returns the first stop after the time shown, or never if the forecast has none. It simulates only as far
// ahead as necessary.
func (c *Cockpit) nextStop() time.Duration {
	for {
		if i := slices.IndexFunc(c.stops(), func(t time.Duration) bool { return t > c.at }); i >= 0 {
			return c.stops()[i]
		}
		ahead := c.session.Ahead()
		if ahead < session.FarSighted {
			c.session.Prepare(c.at, func() bool { return c.session.Ahead() > ahead })
		}
		if c.over || c.session.Ahead() <= ahead {
			return never
		}
	}
}

func (c *Cockpit) stepwise() {
	c.halts = !c.halts
	c.message = map[bool]string{true: "Time stops at each event of the story now. E ends that.",
		false: "Time passes without stops now."}[c.halts]
}

func (c *Cockpit) event() {
	what := c.session.Event()
	c.playing, c.at, c.stepped = false, c.session.Now(), c.session.Now()
	c.message = cmp.Or(what, "nothing happens for a minute")
}

func (c *Cockpit) interrupt() {
	waiting := len(c.queue)
	c.queue = nil
	switch command := c.session.Interrupt(); {
	case command != "":
		c.at, c.saved, c.message = c.session.Now(), false, "stopped: "+command
		c.showOutput()
	case waiting > 0:
		c.message = story.Count(waiting, "command") + " not run"
	default:
		c.quit()
	}
}

// toggleScenarioSteps resumes the scenario's steps after a user command, or suspends them again.
func (c *Cockpit) follow() {
	left, coming := len(c.session.LeftBehind()), len(c.session.Coming())
	switch {
	case left+coming == 0:
		c.message = "The scenario has no more steps."
		return
	case left == 0 && !c.session.Follows():
		c.message = "The scenario continues until you type a command. After that, f continues it."
		return
	}
	c.goBack()
	c.session.Follow()
	c.at, c.saved = c.session.Now(), false
	if c.message = "The scenario has stopped: its steps will not run. f continues it."; c.session.Follows() {
		c.message = "The scenario continues, beside your commands. f stops it."
	}
}

// switchAttempt switches to the other attempt (key t) or compares it with the current one.
func (c *Cockpit) flip(key string) {
	switch other := c.session.Other(); {
	case other == nil:
		c.message = "There is no other try yet: go back and do something else; the first try is kept."
	case key == "t":
		c.openTry(other)
	default:
		c.page = &page{title: "What differs until " + clock(max(c.session.Now(), other.End)),
			text: linesOf(c.session.Compare(other, c.width-2))}
	}
}

func (c *Cockpit) openTry(t *session.Try) {
	c.session.Open(t)
	c.page = nil
	c.arrive("This is the other try, which was played until " + clock(c.session.Now()) +
		". = compares both, and :tries shows all.")
}

func (c *Cockpit) tries() {
	all := c.session.Tries()
	var entries []line
	var add func(from *session.Try, indent string)
	add = func(from *session.Try, indent string) {
		for _, t := range all {
			if t.From != from {
				continue
			}
			does := "until " + clock(t.End)
			if t == all[len(all)-1] {
				does += "  (you are here)"
			}
			entries = append(entries, line{object: t.String(), cells: []string{indent + t.String(), does},
				act: func() { c.openTry(t) }})
			add(t, indent+"  ")
		}
	}
	add(nil, "")
	c.openMenu("Your tries. :name gives the current one a name", entries)
}

func (c *Cockpit) name(text string) {
	c.session.Current.Name = text
	if c.message = "This try is called " + text + " now. :tries shows all."; text == "" {
		c.message = "Name this try, for example: :name with two masters"
	}
}

func (c *Cockpit) moment() {
	c.copied = c.session.Link(c.at)
	c.message = "Copied. It opens with: ksim play " + printable.Quoted(c.copied)
	if c.clients != nil {
		c.message = "Copied, without what real clients did. :save keeps that, too."
	}
}
