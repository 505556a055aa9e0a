package main

import (
	"strings"
	"time"

	"github.com/gdamore/tcell/v2"

	"ksim/internal/live/session"
	"ksim/internal/ui/cockpit"
)

// driver is somebody at the cockpit who waits for what a key has begun.
type driver struct {
	*cockpit.Cockpit
	session *session.Session
	size    [2]int // of the screen
}

func drive(s *session.Session) *driver {
	return &driver{Cockpit: cockpit.New(s, &cockpit.Reader{}), session: s}
}

// Press presses a key or types a text, plays on until its goal or all pasted commands have begun, and draws the screen.
func (d *driver) Press(screen tcell.Screen, key string) {
	if width, height := screen.Size(); d.size != [2]int{width, height} {
		d.size = [2]int{width, height}
		d.Show(screen)
	}
	d.Key(key)
	d.wait()
	d.Show(screen)
}

func (d *driver) wait() {
	for !d.Over() {
		switch state := d.State(); {
		case strings.HasPrefix(state, "PLAYING until"), strings.HasPrefix(state, "PLAYING to"):
		case state == "COMMAND RUNS" && !d.session.Busy(): // others are to be typed
		default:
			return
		}
		d.Cockpit.Pass(time.Second/30, never)
	}
}

// Paste pastes a text and draws the screen.
func (d *driver) Paste(screen tcell.Screen, text string) {
	d.On(screen, tcell.NewEventPaste(true))
	for _, char := range text {
		if char == '\n' {
			d.On(screen, tcell.NewEventKey(tcell.KeyEnter, 0, tcell.ModNone))
		} else {
			d.On(screen, tcell.NewEventKey(tcell.KeyRune, char, tcell.ModNone))
		}
	}
	d.On(screen, tcell.NewEventPaste(false))
	d.Press(screen, "")
}

// Click presses a button of the mouse or turns its wheel, and draws the screen.
func (d *driver) Click(screen tcell.Screen, x, y int, button tcell.ButtonMask) {
	d.On(screen, tcell.NewEventMouse(x, y, button, tcell.ModNone))
	d.Show(screen)
}

// Pass lets time pass unless it is paused, and draws the screen.
func (d *driver) Pass(screen tcell.Screen, real time.Duration) {
	d.Cockpit.Pass(real, never)
	d.Show(screen)
}

// Settle waits until the future is known, and draws the screen.
func (d *driver) Settle(screen tcell.Screen) {
	d.Cockpit.Settle()
	d.Show(screen)
}
