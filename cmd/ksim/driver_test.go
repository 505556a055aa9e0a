package main

import (
	"strings"
	"time"

	"github.com/gdamore/tcell/v2"

	"ksim/internal/live/session"
	"ksim/internal/ui/cockpit"
)

// uiDriver operates the terminal UI in tests. After each key it waits for the action that the key started.
type uiDriver struct {
	*cockpit.Cockpit
	session    *session.Session
	screenSize [2]int // screen width and height
}

func newUIDriver(s *session.Session) *uiDriver {
	return &uiDriver{Cockpit: cockpit.New(s, &cockpit.Options{}), session: s}
}

// Press presses a key or types text, advances the simulation until it reaches the requested target or has started all
// pasted commands, and redraws the screen.
func (d *uiDriver) Press(screen tcell.Screen, key string) {
	if width, height := screen.Size(); d.screenSize != [2]int{width, height} {
		d.screenSize = [2]int{width, height}
		d.Show(screen)
	}
	d.HandleKey(key)
	d.waitForSimulation()
	d.Show(screen)
}

func (d *uiDriver) waitForSimulation() {
	for !d.HasQuit() {
		switch state := d.PlaybackStatus(); {
		case strings.HasPrefix(state, "PLAYING until"), strings.HasPrefix(state, "PLAYING to"):
		case state == "COMMAND RUNNING" && !d.session.IsCommandRunning(): // more pasted commands are queued
		default:
			return
		}
		d.Cockpit.Advance(time.Second/30, neverStopCondition)
	}
}

// Paste pastes text and redraws the screen.
func (d *uiDriver) Paste(screen tcell.Screen, text string) {
	d.HandleEvent(screen, tcell.NewEventPaste(true))
	for _, char := range text {
		if char == '\n' {
			d.HandleEvent(screen, tcell.NewEventKey(tcell.KeyEnter, 0, tcell.ModNone))
		} else {
			d.HandleEvent(screen, tcell.NewEventKey(tcell.KeyRune, char, tcell.ModNone))
		}
	}
	d.HandleEvent(screen, tcell.NewEventPaste(false))
	d.Press(screen, "")
}

// Click sends a mouse button or wheel event and redraws the screen.
func (d *uiDriver) Click(screen tcell.Screen, x, y int, button tcell.ButtonMask) {
	d.HandleEvent(screen, tcell.NewEventMouse(x, y, button, tcell.ModNone))
	d.Show(screen)
}

// AdvanceWallClock advances the simulation by the given wall-clock time, unless it is paused, and redraws the screen.
func (d *uiDriver) AdvanceWallClock(screen tcell.Screen, real time.Duration) {
	d.Cockpit.Advance(real, neverStopCondition)
	d.Show(screen)
}

// WaitForForecast waits until the forecast has been computed and redraws the screen.
func (d *uiDriver) WaitForForecast(screen tcell.Screen) {
	d.Cockpit.WaitForUpcomingEvents()
	d.Show(screen)
}
