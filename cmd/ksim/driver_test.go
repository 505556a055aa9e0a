package main

import (
	"strings"
	"time"

	"github.com/gdamore/tcell/v2"

	"ksim/internal/live/session"
	"ksim/internal/ui/cockpit"
)

// uiDriver operates the terminal UI in tests. After each key it waits for the action that the key started.
type driver struct {
	*cockpit.Cockpit
	session *session.Session
	size    [2]int // screen width and height
}

func drive(s *session.Session) *driver {
	return &driver{Cockpit: cockpit.New(s, &cockpit.Reader{}), session: s}
}

// Press presses a key or types text, advances the simulation until it reaches the requested target or has started all
// pasted commands, and redraws the screen.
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
		case state == "COMMAND RUNS" && !d.session.Busy(): // more pasted commands are queued
		default:
			return
		}
		d.Cockpit.Pass(time.Second/30, never)
	}
}

// Paste pastes text and redraws the screen.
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

// Click sends a mouse button or wheel event and redraws the screen.
func (d *driver) Click(screen tcell.Screen, x, y int, button tcell.ButtonMask) {
	d.On(screen, tcell.NewEventMouse(x, y, button, tcell.ModNone))
	d.Show(screen)
}

// Pass advances the simulation by the given wall-clock time, unless it is paused, and redraws the screen.
func (d *driver) Pass(screen tcell.Screen, real time.Duration) {
	d.Cockpit.Pass(real, never)
	d.Show(screen)
}

// Settle waits until the forecast has been computed and redraws the screen.
func (d *driver) Settle(screen tcell.Screen) {
	d.Cockpit.Settle()
	d.Show(screen)
}
