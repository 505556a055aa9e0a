package engine

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"ksim/internal/report/story"
	"ksim/internal/ui/cockpit"
)

// These escape sequences switch to the alternate screen, with mouse reports and without cursor or line wrapping, and back.
const (
	enterFullScreen = "\x1b[?1049h\x1b[?25l\x1b[?7l\x1b[?1000h\x1b[?1006h"
	leaveFullScreen = "\x1b[?1006l\x1b[?1000l\x1b[?7h\x1b[?25h\x1b[?1049l"
)

// cockpitKeyNames holds the cockpit's names for what a terminal emulator sends.
var cockpitKeyNames = map[string]string{
	"\x1b[A": "up", "\x1b[B": "down", "\x1b[C": "right", "\x1b[D": "left",
	"\x1b[H": "home", keyEnd: "end", "\x1b[5~": "pageup", "\x1b[6~": "pagedown", "\x1b[3~": "delete",
	keyEnter: "enter", keyEscape: "esc", "\t": "tab", keyBackspace: "backspace",
}

// toneAttributes holds the parameters of the escape sequence that selects each of the cockpit's tones.
var toneAttributes = map[story.TextTone]string{
	story.ToneFailure:    "31",
	story.ToneRecovery:   "32",
	story.ToneDetail:     "2",
	story.ToneAction:     "33",
	story.ToneStrong:     "1",
	cockpit.ToneSelected: "7",
}

// cockpitView shows a session as ksim play does.
type cockpitView struct {
	page          *browserSession
	cockpit       *cockpit.Cockpit
	linesOnScreen [][]cockpit.StyledText // the lines on the screen
}

// runCockpit shows the cockpit until the user quits it or the page requests another view or session.
func (b *browserSession) runCockpit() {
	b.reply(Reply{View: ViewCockpit})
	options := cockpit.OptionsFor(b.session, false) // No quiz here: the web site asks the questions in its own lessons.
	options.History = slices.Clone(b.history)
	v := &cockpitView{page: b, cockpit: cockpit.New(b.session, options)}
	v.cockpit.Editor = b.Edit
	fmt.Fprint(b, enterFullScreen)
	_ = cockpit.RunEventLoop(v.cockpit, b.requests, nil, v.handle, v.draw) // fails only on a signal, and no signal channel is passed
	fmt.Fprint(b, leaveFullScreen)
	b.midLine = false
	b.view = ViewPrompt
}

func (v *cockpitView) handle(r Request) {
	switch {
	case r.Keys != "":
		v.handleKeys(r.Keys)
	case r.Command != "":
		v.cockpit.TypeCommand(r.Command)
	case r == Request{}: // The channel is closed.
		v.page.stopped = true
	default:
		v.page.handlePromptRequest(r)
		v.linesOnScreen = nil // Force a full redraw, because the terminal may have been resized.
	}
	if v.page.sessionIsOver() || v.page.view != ViewCockpit {
		v.cockpit.Close()
	}
}

// handleKeys passes a key, a mouse report or pasted text to the cockpit.
func (v *cockpitView) handleKeys(keys string) {
	const leftButton, wheelUp, wheelDown = 0, 64, 65
	var button, column, row int
	_, err := fmt.Sscanf(keys, "\x1b[<%d;%d;%dM", &button, &column, &row)
	isMouse := err == nil
	switch {
	case isMouse && button == leftButton:
		v.cockpit.HandleMouse(column-1, row-1, "")
	case isMouse && button == wheelUp:
		v.cockpit.HandleMouse(column-1, row-1, "up")
	case isMouse && button == wheelDown:
		v.cockpit.HandleMouse(column-1, row-1, "down")
	case cockpitKeyNames[keys] != "":
		v.cockpit.HandleKey(cockpitKeyNames[keys])
	case strings.HasPrefix(keys, keyEscape): // The cockpit has no use for other sequences.
	case utf8.RuneCountInString(keys) > 1:
		v.cockpit.Paste(strings.ReplaceAll(keys, keyEnter, "\n"))
	case keys[0] < ' ':
		v.cockpit.HandleKey("ctrl-" + string(rune('a'+keys[0]-1)))
	default:
		v.cockpit.HandleKey(keys)
	}
}

// draw sends the lines of the screen that have changed.
func (v *cockpitView) draw() {
	const minColumns, minRows = 40, 10 // the same minimum as for ksim play --size
	p := v.page
	lines := v.cockpit.RenderSpans(max(p.size.Columns, minColumns), max(p.size.Rows, minRows))
	for row, line := range lines {
		if row < len(v.linesOnScreen) && slices.Equal(line, v.linesOnScreen[row]) {
			continue
		}
		fmt.Fprintf(p, "\x1b[%dH", row+1)
		for _, span := range line {
			fmt.Fprintf(p, "\x1b[%sm%s\x1b[0m", toneAttributes[span.Tone], span.Text)
		}
	}
	v.linesOnScreen = lines
	p.flush()
	if text := v.cockpit.TakeClipboard(); text != "" {
		p.reply(Reply{Clipboard: text})
	}
	if v.cockpit.IsIdle() {
		p.sendStateWithLink(v.cockpit.ShareLink())
	}
}
