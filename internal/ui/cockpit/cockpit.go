// Package cockpit is ksim play. It shows a whole cluster on one screen, lets time pass or go back, and types commands.
//
// The run is a session.Session. Its way to the terminal has three stages:
//
//   - frame.go, with frame_*.go, makes an immutable picture of the cluster at one time.
//   - overview.go draws a frame as text on a canvas: the rows on top, and below them NEXT and the story. views.go and
//     menu.go have the contents of pages, which cover all that.
//   - screen.go shows a canvas on the terminal, and reads its keys. No other file knows the terminal.
//
// All state is in Cockpit. What the arrows move in is a list: of rows, of pods, of the lines of a page.
// keys.go says what each key does. A key that changes the cluster types a command, which could be typed by hand, too.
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

// Cockpit is the state of ksim play. Keys have names here, such as "esc"; see bindings.
type Cockpit struct {
	Editor  session.Editor // that commands open; nil: there is none
	session *session.Session
	clients *Clients // nil: no real client can connect
	over    bool

	// Time.
	at, stepped time.Duration // the time shown, where session.Now() is the present; that of the event played on its own
	playing     bool
	speed       int             // in speeds
	frozen      bool            // time is paused although a command runs
	goal        *goal           // to play to; nil: none
	halts       bool            // time stops at each event of the story
	stopsAt     []time.Duration // see stops
	stopsOf     *story.Run

	// Commands.
	command string   // the latest
	quiet   bool     // the page with its output was closed
	queue   []string // commands that were pasted together and have not begun
	batch   bool     // their output goes to one page
	saved   bool     // nothing was typed since
	asked   bool     // quit has asked for a second key press
	quiz    quiz
	course  Course // nil: this is no lesson of the course

	// What is on the screen.
	*canvas                            // as it was drawn last
	page             *page             // that covers the overview; nil: none
	rows, pods, past *list             // machines, workloads and probes; pods, if there is room; the story
	pane             *list             // of these, in which the arrows move
	panes            []*list           // that are on the screen
	marks            map[string]int    // by machine: side 1 or 2 of a network partition
	typing           string            // the prompt, an answer or a filter, as keys.txt calls them; "": nothing
	line             textInput         // at the prompt
	message          string            // the answer to the last key
	names            *strings.Replacer // shortens long names of machines
	shown, left      *frame            // of the time shown; of the end of the other try
	shownOf          [6]any            // all that it depends on

	copied string // for the clipboard
	pasted []rune // by the terminal so far; nil: nothing is being pasted
	redraw func() // draws the screen before something that takes a while
}

// New returns the cockpit of a session. Its reader may have questions to answer.
func New(s *session.Session, reader *Reader) *Cockpit {
	c := &Cockpit{canvas: newCanvas(80, 24), redraw: func() {}}
	c.begin(s, reader)
	return c
}

// begin shows another session on the same screen.
func (c *Cockpit) begin(s *session.Session, reader *Reader) {
	*c = Cockpit{session: s, at: s.Now(), speed: tenfold, saved: true, names: nicknames(s.Report().Before.Machines),
		canvas: c.canvas, Editor: c.Editor, redraw: c.redraw, rows: &list{}, pods: &list{}, past: &list{follow: true},
		line: textInput{past: reader.Past}, message: reader.Greeting, course: reader.Course, marks: map[string]int{}}
	c.pane, c.panes, c.quiz.left = c.rows, []*list{c.rows, c.past}, reader.Questions
	switch c.clients = reader.Clients; {
	case c.clients != nil:
		c.playing, c.speed = true, realTime
		c.showClients()
	case c.course == nil:
	case len(reader.Questions) > 0: // the first one comes at once
		c.goOn()
	default:
		c.message = "Now repair a cluster yourself: type a command, hint or done. n skips this drill."
	}
}

func (c *Cockpit) frame() *frame {
	run, secret, advice, left := c.session.Report(), c.secret(), c.session.Advice, len(c.session.LeftBehind())
	of := [6]any{run, c.at, secret, advice, left, c.session.Forecast()}
	if c.shown != nil && c.shownOf == of {
		return c.shown
	}
	known, drill := run, c.session.Drill
	if secret != never { // nothing tells the answer to a question
		known, drill = run.Until(max(secret, c.at)), nil
	}
	f := newFrame(known, c.at, drill)
	if forecast := c.session.Forecast(); forecast != nil && forecast.Duration > c.at {
		f.next, f.forecast = newFrame(forecast, c.at, drill).next, true
	}
	if secret != never {
		f.next = slices.DeleteFunc(f.next, func(c story.Coming) bool { return c.T > secret })
		f.headline = f.headline[len(f.headline)-1:]
	}
	if left > 0 {
		f.next = append(f.next, story.Coming{T: never, Setting: "your command",
			What: story.Count(left, "step") + " of the scenario: f continues it"})
	}
	if c.at == c.session.Now() && secret == never {
		f.advise(advice)
	}
	f.short, c.shown, c.shownOf = c.names.Replace, f, of
	return f
}

// other returns the end of the other try.
func (c *Cockpit) other() *frame {
	other := c.session.Other()
	if other == nil {
		return nil
	}
	if c.left == nil || c.left.whole != other.Seen {
		c.left = newFrame(other.Seen, other.End, c.session.Drill)
	}
	return c.left
}

func (c *Cockpit) filter() *string {
	if c.page != nil {
		return &c.page.filter
	}
	return &c.rows.filter
}

// selected returns the row that the keys act on, or that of the object in the selected line.
func (c *Cockpit) selected() *row {
	if c.page == nil {
		c.refresh()
	}
	l := c.list().selected()
	if l == nil {
		return &row{}
	} else if l.row != nil {
		return l.row
	}
	kind, _, _ := strings.Cut(l.object, "/")
	for _, r := range c.frame().rows {
		if r.machine && (kind == "node" || kind == "machine") && r.name == short(l.object) || r.itself == l.object {
			return r // a machine has that of its node, too
		}
	}
	return &row{name: short(l.object), object: l.object}
}

// announce says what takes a while, before it begins.
func (c *Cockpit) announce(what string) {
	c.message = what
	c.redraw()
	c.message = ""
}

// Settle waits until the future is known, as it is soon after each act.
func (c *Cockpit) Settle() {
	for !c.over && !c.session.Prepare(c.at, func() bool { return false }) {
		continue
	}
}

// showOutput shows new output of commands: a line as a message, more on a page.
func (c *Cockpit) showOutput() {
	c.message = cmp.Or(c.session.Aside(), c.message)
	said := c.session.Said()
	if said == "" {
		return
	}
	lines := linesOf(said)
	switch p := c.page; {
	case p != nil && p.live:
		const kept = 10_000 // lines. chosen: more than a reader scrolls through
		p.text = append(p.text, lines...)
		p.text = p.text[max(len(p.text)-kept, 0):]
	case len(lines) == 1 || c.quiet || c.typing != "" || p != nil:
		c.message = lines[len(lines)-1]
	default:
		c.message, c.page = "", &page{title: "$ " + c.command, text: lines, live: true,
			list: list{follow: c.session.Busy()}}
	}
}

// Print returns the screen that a terminal of that size shows at the present of a session, without colours.
func Print(s *session.Session, width, height int) string {
	c := New(s, &Reader{})
	c.Settle()
	return c.draw(width, height).String()
}

// Summary is what a screen says, as data.
type Summary struct {
	T        runner.Seconds `json:"t"`
	Headline string         `json:"headline"`
	Rows     []SummaryRow   `json:"rows"`
	Next     []SummaryNext  `json:"next"`
	Played   runner.Seconds `json:"played"` // how far ahead of T the future was played
	Advice   *Advice        `json:"advice"` // nil: nothing is wrong, or no command helps
}

// SummaryRow is a machine, a workload or a probe with its current state.
type SummaryRow struct {
	Name    string `json:"name"`
	Trouble bool   `json:"trouble"`
	Note    string `json:"note"`
}

// SummaryNext is a line of NEXT.
type SummaryNext struct {
	In      *runner.Seconds `json:"in"`     // nil: the time is unknown, or it will not happen without a command
	Object  string          `json:"object"` // node/worker-1; "": it is about several, or about none
	What    string          `json:"what"`
	Setting string          `json:"setting"` // that decides when it happens
	Value   *runner.Seconds `json:"value"`   // of the setting; nil: it is not a duration
}

// Advice is a command that helps, and after how long all is well.
type Advice struct {
	Command string          `json:"command"`
	Well    *runner.Seconds `json:"well"` // nil: only a part of the trouble ends
}

// Summarize returns what the screen says at the present of a session.
func Summarize(of *session.Session) *Summary {
	c := New(of, &Reader{})
	c.Settle()
	frame := c.frame()
	s := &Summary{T: runner.Seconds(frame.at), Headline: frame.headline[0], Rows: []SummaryRow{},
		Next: []SummaryNext{}, Played: runner.Seconds(of.Ahead())}
	for _, r := range frame.rows {
		s.Rows = append(s.Rows, SummaryRow{r.name, r.wrong, r.state})
	}
	for _, p := range frame.next {
		lasts := map[time.Duration]string{never: "never: ", open: "still: "}[p.T]
		line := SummaryNext{Object: p.Object, What: lasts + p.What, Setting: p.Setting}
		if lasts == "" {
			line.In = ptr.To(runner.Seconds(p.T - frame.at))
		}
		if p.Value > 0 {
			line.Value = ptr.To(runner.Seconds(p.Value))
		}
		s.Next = append(s.Next, line)
	}
	if a := of.Advice; a != nil && frame.wrong {
		if s.Advice = (&Advice{Command: a.Command}); a.Part == "" {
			s.Advice.Well = ptr.To(runner.Seconds(a.After))
		}
	}
	return s
}
