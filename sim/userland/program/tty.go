package program

import (
	"bytes"
	"io"
	"strings"
	"unicode/utf8"
)

// Models a pseudo-terminal of Linux in canonical mode (drivers/tty/n_tty.c, 6.8): programs read whole lines, keys are
// echoed, and Backspace, Ctrl-U, Ctrl-W, Ctrl-C and Ctrl-D work. Leaves out: raw mode, the window's size, Ctrl-Z; other
// control keys and the arrow keys do nothing.

// ExitInterrupted is the exit status of a program that Ctrl-C has ended.
const ExitInterrupted = 130

// Keys that a terminal acts on.
const (
	ctrlC     = 0x03
	ctrlD     = 0x04
	ctrlU     = 0x15
	ctrlW     = 0x17
	escape    = 0x1b
	backspace = 0x7f
)

// TTY is the state of a pseudo-terminal.
type TTY struct {
	// Interrupt ends the command in the foreground; nil: there is none.
	Interrupt func()

	pipe     *Pipe
	echo     io.Writer
	line     []byte   // that is being typed
	lines    []string // that nobody has read yet; "" is the end of input that Ctrl-D makes
	sequence int      // bytes of an escape sequence so far; 0: none has begun
}

// NewTTY returns the input of a pseudo-terminal. Its Write takes keys, and they are shown on echo.
func NewTTY(echo io.Writer) *Pipe {
	p := &Pipe{}
	p.tty = &TTY{pipe: p, echo: echo}
	return p
}

// TTY returns the pseudo-terminal that a pipe is the input of, nil if there is none.
func (p *Pipe) TTY() *TTY {
	if p == nil {
		return nil
	}
	return p.tty
}

// Reopen lets the next command read although Ctrl-D has ended the input of the last one.
func (t *TTY) Reopen() { t.pipe.ended = false }

// deliver gives readers the next line, or the end of the input. It reports whether there was one.
func (t *TTY) deliver() bool {
	p := t.pipe
	if len(t.lines) == 0 {
		p.ended = p.held < 0
		return p.ended
	}
	p.unread, p.ended = append(p.unread, t.lines[0]...), t.lines[0] == ""
	t.lines = t.lines[1:]
	return true
}

func (t *TTY) press(keys []byte) {
	var shown []byte
	show := func() {
		_, _ = t.echo.Write(shown) // nobody may be watching
		shown = nil
	}
	for _, key := range keys {
		switch {
		case t.sequence > 0 || key == escape:
			t.skip(key)
		case key == '\r' || key == '\n':
			shown = append(shown, '\n')
			t.lines, t.line = append(t.lines, string(t.line)+"\n"), nil
		case key == ctrlD:
			t.lines, t.line = append(t.lines, string(t.line)), nil
		case key == ctrlC:
			shown = append(shown, "^C"...)
			t.line = nil
			t.lines = nil
			t.pipe.unread = nil
			show()
			if t.Interrupt != nil {
				t.Interrupt()
			}
		case key == backspace || key == '\b' || key == ctrlU || key == ctrlW:
			shown = append(shown, strings.Repeat("\b \b", t.erase(key))...)
		case key >= ' ' || key == '\t':
			shown, t.line = append(shown, key), append(t.line, key)
		}
	}
	show()
}

// skip drops a byte of an escape sequence: ESC and a key, or ESC [ or ESC O with parameters and a final byte.
func (t *TTY) skip(key byte) {
	t.sequence++
	if t.sequence == 2 && key != '[' && key != 'O' || t.sequence > 2 && key >= '@' {
		t.sequence = 0
	}
}

// erase removes a character, a word or the whole line, and returns how many characters that were.
func (t *TTY) erase(key byte) int {
	_, last := utf8.DecodeLastRune(t.line)
	keep := len(t.line) - last
	switch key {
	case ctrlU:
		keep = 0
	case ctrlW:
		keep = bytes.LastIndexByte(bytes.TrimRight(t.line, " "), ' ') + 1
	}
	erased := utf8.RuneCount(t.line[keep:])
	t.line = t.line[:keep]
	return erased
}
