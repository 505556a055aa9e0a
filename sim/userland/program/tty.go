package program

import (
	"bytes"
	"io"
	"strings"
	"unicode/utf8"
)

// Models a pseudo-terminal of Linux in canonical mode (drivers/tty/n_tty.c, 6.8): programs read whole lines, keys are
// echoed, and Backspace, Ctrl-U, Ctrl-W, Ctrl-C and Ctrl-D work. Leaves out: raw mode, the window size and Ctrl-Z;
// other control keys and the arrow keys are ignored.

// ExitInterrupted is the exit status of a program terminated by Ctrl-C.
const ExitInterrupted = 130

// Control characters that the terminal handles.
const (
	ctrlC     = 0x03
	ctrlD     = 0x04
	ctrlU     = 0x15
	ctrlW     = 0x17
	escapeKey = 0x1b
	backspace = 0x7f
)

// TTY is the state of a pseudo-terminal.
type TTY struct {
	// Interrupt terminates the foreground command. It is nil if there is none.
	Interrupt func()

	pipe        *Pipe
	echo        io.Writer
	line        []byte   // the line being typed
	unreadLines []string // completed lines not yet read; "" marks the EOF from Ctrl-D
	escapeLen   int      // length of the escape sequence being received, or 0 if there is none
}

// NewTTY returns the input pipe of a new pseudo-terminal. Bytes written to the pipe are treated as keystrokes and
// echoed to echo.
func NewTTY(echo io.Writer) *Pipe {
	p := &Pipe{}
	p.tty = &TTY{pipe: p, echo: echo}
	return p
}

// TTY returns the pseudo-terminal that feeds the pipe, or nil if there is none.
func (p *Pipe) TTY() *TTY {
	if p == nil {
		return nil
	}
	return p.tty
}

// ClearEOF clears the EOF caused by Ctrl-D, so that the next command can read from the terminal.
func (t *TTY) ClearEOF() { t.pipe.writeClosed = false }

// deliverNextLine makes the next line, or EOF, available to readers. It returns false if there is nothing to deliver.
func (t *TTY) deliverNextLine() bool {
	p := t.pipe
	if len(t.unreadLines) == 0 {
		p.writeClosed = p.backgroundWriterCount < 0
		return p.writeClosed
	}
	p.unread, p.writeClosed = append(p.unread, t.unreadLines[0]...), t.unreadLines[0] == ""
	t.unreadLines = t.unreadLines[1:]
	return true
}

func (t *TTY) handleKeys(keys []byte) {
	var shown []byte
	show := func() {
		_, _ = t.echo.Write(shown) // ignore errors: the terminal may be detached
		shown = nil
	}
	for _, key := range keys {
		switch {
		case t.escapeLen > 0 || key == escapeKey:
			t.skipEscape(key)
		case key == '\r' || key == '\n':
			shown = append(shown, '\n')
			t.unreadLines, t.line = append(t.unreadLines, string(t.line)+"\n"), nil
		case key == ctrlD:
			t.unreadLines, t.line = append(t.unreadLines, string(t.line)), nil
		case key == ctrlC:
			shown = append(shown, "^C"...)
			t.line = nil
			t.unreadLines = nil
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

// skipEscape consumes one byte of an escape sequence, which is either ESC and one key, or ESC [ or ESC O followed by
// parameters and a final byte.
func (t *TTY) skipEscape(key byte) {
	t.escapeLen++
	if t.escapeLen == 2 && key != '[' && key != 'O' || t.escapeLen > 2 && key >= '@' {
		t.escapeLen = 0
	}
}

// erase deletes a character, a word or the whole line, depending on key, and returns the number of characters deleted.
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
