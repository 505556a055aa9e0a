//go:build !js

package cockpit

import (
	"cmp"
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/gdamore/tcell/v2"

	"ksim/internal/host/files"
	"ksim/internal/live/session"
)

// RunOnScreen shows a session on a terminal until the user quits, and always restores the terminal. It returns a
// terminal error or ErrInterrupted.
func RunOnScreen(s *session.Session, screen tcell.Screen, options *Options) error {
	if err := screen.Init(); err != nil {
		return err
	}
	defer screen.Fini()
	screen.EnableMouse(tcell.MouseButtonEvents)
	screen.EnablePaste()
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP) // never stopped, because signal.Stop could block
	events, quit := make(chan tcell.Event, 64), make(chan struct{})
	go screen.ChannelEvents(events, quit)
	defer close(quit)
	c := New(s, options)
	c.Editor = func(program, name, text string) (string, error) {
		if err := screen.Suspend(); err != nil {
			return "", err
		}
		after, err := files.EditInUserEditor(program, name, text)
		return after, errors.Join(err, screen.Resume())
	}
	defer func() { options.History = c.input.history }()
	return RunEventLoop(c, events, signals, func(e tcell.Event) { c.HandleEvent(screen, e) }, func() { c.Show(screen) })
}

// asciiFallback replaces the characters that a non-Unicode terminal lacks, as with LANG=C. tcell would use the
// terminal's alternate character set for arrows, which many terminals show as punctuation.
var asciiFallback = strings.NewReplacer("·", ".", "…", "~", "✓", "+", "✗", "x", "▶", ">", "▁", "1", "▂", "2", "▃", "3",
	"▄", "4", "▅", "5", "▆", "6", "▇", "7", "█", "8", "↑", "^", "↓", "v", "←", "<", "→", ">",
	"│", "|", "┊", ":", "┃", "#", "●", "*", "─", "-", "═", "=", "├", "+", "┤", "+", "◀", "<")

// Show draws the current state on the screen.
func (c *Cockpit) Show(screen tcell.Screen) {
	showCanvas(screen, c.draw(screen.Size()))
	if copied := c.TakeClipboard(); copied != "" {
		screen.SetClipboard([]byte(copied))
	}
}

func showCanvas(screen tcell.Screen, s *canvas) {
	style := tcell.StyleDefault
	styles := map[textStyle]tcell.Style{styleStrong: style.Bold(true), styleDim: style.Dim(true), styleFailure: style.Foreground(tcell.ColorRed),
		styleRecovery: style.Foreground(tcell.ColorGreen), styleAction: style.Foreground(tcell.ColorOlive), styleSelected: style.Reverse(true)}
	unicode := strings.HasPrefix(strings.ToLower(screen.CharacterSet()), "utf") // matches both "UTF-8" and "utf8"
	for i, cell := range s.cells {
		char := cmp.Or(cell.char, " ")
		if !unicode {
			char = asciiFallback.Replace(char)
		}
		screen.Put(i%s.width, i/s.width, char, styles[cell.style])
	}
	screen.Show()
}

// HandleEvent handles a terminal event.
func (c *Cockpit) HandleEvent(screen tcell.Screen, event tcell.Event) {
	switch e := event.(type) {
	case nil:
		c.quitting = true // the terminal was closed
	case *tcell.EventResize:
		screen.Sync()
	case *tcell.EventPaste:
		if e.Start() {
			c.pasteBuffer = []rune{}
		} else {
			pasted := string(c.pasteBuffer)
			c.pasteBuffer = nil
			c.Paste(pasted)
		}
	case *tcell.EventKey:
		switch name := keyName(e); {
		case c.pasteBuffer != nil:
			switch {
			case name == "enter":
				c.pasteBuffer = append(c.pasteBuffer, '\n')
			case name == "tab":
				c.pasteBuffer = append(c.pasteBuffer, '\t')
			case e.Key() == tcell.KeyRune:
				c.pasteBuffer = append(c.pasteBuffer, e.Rune())
			}
		case name == "ctrl-z":
			suspendProcess(screen)
		default:
			c.HandleKey(name)
		}
	case *tcell.EventMouse:
		x, y := e.Position()
		switch e.Buttons() {
		case tcell.WheelUp:
			c.HandleMouse(x, y, "up")
		case tcell.WheelDown:
			c.HandleMouse(x, y, "down")
		case tcell.Button1:
			c.HandleMouse(x, y, "")
		}
	}
}

// suspendProcess suspends ksim until the shell resumes it with fg.
func suspendProcess(screen tcell.Screen) {
	if screen.Suspend() == nil {
		// signal the whole job, as the terminal would; fails without job control
		_ = exec.Command("sh", "-c", "kill -TSTP 0").Run()
		_ = screen.Resume() // if the terminal is gone, the next event reports it
	}
}

// keyName returns the name under which HandleKey accepts a key event, or "" if it has none.
func keyName(e *tcell.EventKey) string {
	name := strings.ToLower(tcell.KeyNames[e.Key()])
	switch name {
	case "backspace2":
		name = "backspace"
	case "pgup":
		name = "pageup"
	case "pgdn":
		name = "pagedown"
	case "ctrl-j":
		// Enter arrives as Ctrl-J if it was typed before the terminal entered raw mode.
		name = "enter"
	}
	others := strings.Fields("up down left right home end pageup pagedown enter esc tab backspace delete")
	switch {
	case e.Key() == tcell.KeyRune && e.Modifiers()&tcell.ModAlt == 0:
		return string(e.Rune())
	case slices.Contains(others, name) || strings.HasPrefix(name, "ctrl-"):
		return name
	}
	return ""
}
