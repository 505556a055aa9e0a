package cockpit

import (
	"errors"
	"os"
	"slices"
	"time"

	"ksim/internal/live/session"
	"ksim/internal/report/story"
)

// Reader is the person at the screen.
type Reader struct {
	Past      []string           // commands of earlier sessions, oldest first; Fly adds those of this one
	Questions []session.Question // in the order of their times
	Greeting  string             // the first message
	Course    Course             // nil: the session is no lesson
	Clients   *Clients           // nil: no real client can connect
}

// ReaderOf returns the reader of a session that was just opened, and how they are greeted. asks: the scenario's
// questions are asked.
func ReaderOf(s *session.Session, asks bool) *Reader {
	r := &Reader{}
	var unfit []error
	if asks {
		r.Questions, unfit = s.Questions()
	}
	switch d := s.Drill; { // the greeting is shown until the first key is pressed
	case d != nil && d.Wrong != "":
		r.Greeting = "This drill does not start as it should: " + d.Wrong
	case d != nil:
		r.Greeting = "Type a command, such as kubectl get nodes, hint or done. u takes it back."
	case !s.Scenario.Judged() && len(s.Scenario.Warnings) > 0:
		r.Greeting = s.Scenario.Warnings[0].Message
	case !s.Scenario.Judged():
		r.Greeting = "Settings are changed. Type :scenario to see what differs."
	case len(unfit) > 0:
		r.Greeting = story.Count(len(unfit), "question") + " left out: this run does not show the answer."
	}
	return r
}

// ErrInterrupted says that a signal has ended the session.
var ErrInterrupted = errors.New("interrupted")

// Drive lets the reader use a cockpit until they quit. events are what they do, which on handles; show draws. Its error
// is ErrInterrupted.
func Drive[Event any](c *Cockpit, events <-chan Event, told <-chan os.Signal, on func(Event), show func()) error {
	c.redraw = show
	var began, pressed time.Time // of the last frame; of the last event
	late := func() bool { return len(events) > 0 || time.Since(began) > frameTime }
	for prepared := false; !c.over; {
		show()
		var next <-chan time.Time
		switch {
		case c.clients != nil: // they are answered between two frames
			c.serve(map[bool]time.Duration{true: 2 * frameTime, false: frameTime}[prepared],
				func() bool { return len(events) > 0 })
			next = time.After(0)
		case c.moving():
			next = time.After(frameTime - time.Since(began))
		case prepared: // the screen changes only after an event
		case c.at < c.session.Now():
			const looking = 300 * time.Millisecond // chosen: longer than between two keys while one looks for a time
			next = time.After(looking - time.Since(pressed))
		default:
			next = time.After(time.Millisecond) // a browser brings no events while something else can run
		}
		select {
		case e := <-events:
			on(e)
			for len(events) > 0 && !c.over { // one drawing for several events
				on(<-events)
			}
			prepared, pressed = false, time.Now()
		case <-told:
			return ErrInterrupted
		case <-next:
			last := began
			began = time.Now()
			c.Pass(min(began.Sub(last), 3*frameTime), func() bool { return time.Since(began) > frameTime/2 })
			c.session.Running = c.moving()
			prepared = c.session.Prepare(c.at, late)
		}
	}
	return nil
}

// Over reports whether the reader has quit.
func (c *Cockpit) Over() bool { return c.over }

// Mouse turns the wheel "up" or "down", or clicks if that is "". While something is typed, only the keys at the foot
// can be clicked.
func (c *Cockpit) Mouse(x, y int, wheel string) {
	switch {
	case c.typing != "" && (y < c.height-1 || wheel != ""):
	case wheel != "":
		c.Key(wheel)
		for i := 0; i < 2 && c.page != nil && c.page.selected() == nil; i++ { // a text moves by three lines
			c.Key(wheel)
		}
	default:
		within := func(s spot) bool { return x >= s.x && x < s.x+s.width && y >= s.y && y < s.y+s.height }
		if i := slices.IndexFunc(c.spots, within); i >= 0 {
			c.spots[i].click(x - c.spots[i].x)
		}
	}
}

// Piece is a text of one tone.
type Piece struct {
	Tone story.Tone
	Text string
}

// Pieces draws the current state, and returns its lines.
func (c *Cockpit) Pieces(width, height int) (lines [][]Piece) {
	for row := range slices.Chunk(c.draw(width, height).cells, width) {
		var line []Piece
		for _, cell := range row {
			if len(line) == 0 || line[len(line)-1].Tone != cell.tone {
				line = append(line, Piece{Tone: cell.tone})
			}
			line[len(line)-1].Text += cell.char
		}
		lines = append(lines, line)
	}
	return lines
}

// Copied returns what was copied for use elsewhere since the last call; "": nothing.
func (c *Cockpit) Copied() (text string) {
	text, c.copied = c.copied, ""
	return text
}

// Type runs a command, whatever is on the screen.
func (c *Cockpit) Type(command string) {
	c.page, c.typing = nil, ""
	c.Paste(command)
	c.Key("enter")
}

// Link names the time shown, as m copies it.
func (c *Cockpit) Link() string { return c.session.Link(c.at) }

// Still reports whether time stands still and no command runs.
func (c *Cockpit) Still() bool { return !c.moving() }

// Leave ends the cockpit as if its reader had quit.
func (c *Cockpit) Leave() { c.over = true }
