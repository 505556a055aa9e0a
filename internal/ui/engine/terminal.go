package engine

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ksim/internal/ui/prompt"
)

// What a terminal emulator sends for keys.
const (
	keyCtrlC     = "\x03"
	keyCtrlE     = "\x05"
	keyCtrlG     = "\x07"
	keyCtrlR     = "\x12"
	keyCtrlU     = "\x15"
	keyEnter     = "\r"
	keyEscape    = "\x1b"
	keyBackspace = "\x7f"
	keyEnd       = "\x1b[F"

	pasteStart = "\x1b[200~"
	pasteEnd   = "\x1b[201~"
	literalTab = pasteStart + "\t" + pasteEnd // a tab that is text, and does not complete a word
)

// Escape sequences for a terminal emulator.
const (
	clearScreen     = "\x1b[H\x1b[2J"
	eraseScrollback = "\x1b[3J"
	eraseLine       = "\r\x1b[K"
)

// errPromptLeft ends the prompt when the page wants another view or session.
var errPromptLeft = errors.New("the page has left the prompt")

// keyPattern matches one key: an escape sequence, a line ending or a character.
var keyPattern = regexp.MustCompile(`(?s)\x1b\[[0-9;<]*[A-Za-z~]|\x1b[^\x1b]|\r\n|.`)

// splitKeys splits input into keys. Input of several keys is pasted text, so its tabs are literal.
func splitKeys(input string) []string {
	keys := keyPattern.FindAllString(input, -1)
	for i, key := range keys {
		switch {
		case key == "\n" || key == "\r\n":
			keys[i] = keyEnter
		case key == "\t" && len(keys) > 1:
			keys[i] = literalTab
		}
	}
	return keys
}

// shouldLeavePrompt reports whether the page wants another view or session.
func (p *browserSession) shouldLeavePrompt() bool { return p.sessionIsOver() || p.view != ViewPrompt }

// ReadLine implements prompt.Terminal.
func (p *browserSession) ReadLine(promptText string) (string, error) {
	isInput := promptText == ""
	if !isInput {
		p.sendState()
		if p.midLine {
			fmt.Fprintln(p)
		}
	}
	line, err := newLineEditor(p, promptText).readLine()
	if err == nil && !isInput {
		p.addToHistory(line)
	}
	return line, err
}

// nextKey waits for a key that is typed at the given prompt. A command that the page wants typed replaces the current
// line. If that line is not the start of a command, it is first aborted with Ctrl-C.
func (p *browserSession) nextKey(promptText string) (string, error) {
	atCommandStart := promptText != "" && promptText != prompt.ContinuationPrompt
	for !p.shouldLeavePrompt() {
		switch {
		case len(p.typeahead) > 0:
			key := p.typeahead[0]
			p.typeahead = p.typeahead[1:]
			return key, nil
		case len(p.pendingCommands) > 0 && !atCommandStart:
			return keyCtrlC, nil
		case len(p.pendingCommands) > 0:
			p.typeahead = splitKeys(keyCtrlE + keyCtrlU + p.pendingCommands[0] + keyEnter)
			p.pendingCommands = p.pendingCommands[1:]
		default:
			if atCommandStart && len(p.requests) == 0 {
				p.sendScene()
			}
			p.handlePromptRequest(p.receive())
		}
	}
	return "", errPromptLeft
}

// addToHistory remembers a line, and tells the page, which keeps the history for later sessions.
func (p *browserSession) addToHistory(line string) {
	const maxLines = 500 // maximum length of the command history; the same as bash's default HISTSIZE
	if strings.TrimSpace(line) == "" || len(p.history) > 0 && p.history[len(p.history)-1] == line {
		return
	}
	p.history = append(p.history, line)
	p.history = p.history[max(len(p.history)-maxLines, 0):]
	p.reply(Reply{History: slices.Clone(p.history)})
}

// CaptureInterrupts implements prompt.Terminal. While the command runs, its output is sent and requests are accepted.
func (p *browserSession) CaptureInterrupts() (pressed func() bool, release func()) {
	const (
		// How often to send output and check for requests while a command runs. A heuristic: short enough that output and Ctrl-C feel
		// immediate.
		pollInterval = 40 * time.Millisecond
		// A command sent by the page interrupts the running command once that has run this long. A heuristic: commands that finish on their own
		// rarely take longer.
		waitBeforeInterrupt = 3 * time.Second
	)
	began := time.Now()
	polled := began
	pressed = func() bool {
		if time.Since(polled) < pollInterval {
			return false
		}
		p.handlePendingRequests()
		polled = time.Now()
		if i := slices.Index(p.typeahead, keyCtrlC); i >= 0 {
			p.typeahead = p.typeahead[i+1:] // As in a real terminal, Ctrl-C discards what was typed ahead.
		} else if !p.shouldLeavePrompt() && (len(p.pendingCommands) == 0 || time.Since(began) < waitBeforeInterrupt) {
			return false
		}
		fmt.Fprint(p, "^C")
		return true
	}
	return pressed, func() {}
}

// handlePendingRequests sends the pending output and accepts the requests that have arrived, without waiting for more.
func (p *browserSession) handlePendingRequests() {
	p.flush()
	time.Sleep(time.Millisecond) // A browser delivers no messages while a goroutine is runnable.
	for !p.sessionIsOver() {     // Once this session is over, leave further requests for the next one.
		select {
		case request, open := <-p.requests:
			p.stopped = !open
			p.handlePromptRequest(request)
		default:
			return
		}
	}
}
