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
func (b *browserSession) shouldLeavePrompt() bool { return b.sessionIsOver() || b.view != ViewPrompt }

// ReadLine implements prompt.Terminal.
func (b *browserSession) ReadLine(promptText string) (string, error) {
	isInput := promptText == ""
	if !isInput {
		b.sendState()
		if b.midLine {
			fmt.Fprintln(b)
		}
	}
	line, err := newLineEditor(b, promptText).readLine()
	if err == nil && !isInput {
		b.addToHistory(line)
	}
	return line, err
}

// nextKey waits for a key that is typed at the given prompt. A command that the page wants typed replaces the current
// line. If that line is not the start of a command, it is first aborted with Ctrl-C.
func (b *browserSession) nextKey(promptText string) (string, error) {
	atCommandStart := promptText != "" && promptText != prompt.ContinuationPrompt
	for !b.shouldLeavePrompt() {
		switch {
		case len(b.typeahead) > 0:
			key := b.typeahead[0]
			b.typeahead = b.typeahead[1:]
			return key, nil
		case len(b.pendingCommands) > 0 && !atCommandStart:
			return keyCtrlC, nil
		case len(b.pendingCommands) > 0:
			b.typeahead = splitKeys(keyCtrlE + keyCtrlU + b.pendingCommands[0] + keyEnter)
			b.pendingCommands = b.pendingCommands[1:]
		default:
			if atCommandStart && len(b.requests) == 0 {
				b.sendScene()
			}
			b.handlePromptRequest(b.receive())
		}
	}
	return "", errPromptLeft
}

// addToHistory remembers a line, and tells the page, which keeps the history for later sessions.
func (b *browserSession) addToHistory(line string) {
	const maxLines = 500 // maximum length of the command history; the same as bash's default HISTSIZE
	if strings.TrimSpace(line) == "" || len(b.history) > 0 && b.history[len(b.history)-1] == line {
		return
	}
	b.history = append(b.history, line)
	b.history = b.history[max(len(b.history)-maxLines, 0):]
	b.reply(Reply{History: slices.Clone(b.history)})
}

// CaptureInterrupts implements prompt.Terminal. While the command runs, its output is sent and requests are accepted.
func (b *browserSession) CaptureInterrupts() (pressed func() bool, release func()) {
	const (
		// How often to send output and check for requests while a command runs. A heuristic: short enough that output and Ctrl-C feel
		// immediate.
		pollInterval = 40 * time.Millisecond
		// A command sent by the page interrupts the running command once that has run this long. A heuristic: commands that finish on their own
		// rarely take longer. In a drill, it waits instead, because the grade must not depend on the speed of the device.
		waitBeforeInterrupt = 3 * time.Second
	)
	began := time.Now()
	polled := began
	hasExplainedWait := false
	pressed = func() bool {
		if time.Since(polled) < pollInterval {
			return false
		}
		b.handlePendingRequests()
		polled = time.Now()
		switch i := slices.Index(b.typeahead, keyCtrlC); {
		case i >= 0:
			b.typeahead = b.typeahead[i+1:] // As in a real terminal, Ctrl-C discards what was typed ahead.
		case b.shouldLeavePrompt():
		case len(b.pendingCommands) == 0 || time.Since(began) < waitBeforeInterrupt:
			return false
		case b.session.Drill != nil:
			if !hasExplainedWait {
				b.streams.PrintNote("%q follows when this command has ended. Ctrl-C ends it now.", b.pendingCommands[0])
			}
			hasExplainedWait = true
			return false
		}
		fmt.Fprint(b, "^C")
		return true
	}
	return pressed, func() {}
}

// handlePendingRequests sends the pending output and accepts the requests that have arrived, without waiting for more.
func (b *browserSession) handlePendingRequests() {
	b.flush()
	time.Sleep(time.Millisecond) // A browser delivers no messages while a goroutine is runnable.
	for !b.sessionIsOver() {     // Once this session is over, leave further requests for the next one.
		select {
		case request, open := <-b.requests:
			b.stopped = !open
			b.handlePromptRequest(request)
		default:
			return
		}
	}
}
