package program

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestTTYEditsLines(t *testing.T) {
	for _, c := range []struct{ name, keys, read, shown string }{
		{"return ends a line", "ls\r", "ls\n", "ls\n"},
		{"backspace removes a whole character", "aé\x7fb\r", "ab\n", "aé\b \bb\n"},
		{"backspace stops at the prompt", "\x7fa\r", "a\n", "a\n"},
		{"Ctrl-W removes a word", "a bc \x17d\r", "a d\n", "a bc \b \b\b \b\b \bd\n"},
		{"Ctrl-U removes the line", "ab\x15c\r", "c\n", "ab\b \b\b \bc\n"},
		{"arrow keys do nothing", "a\x1b[A\x1bOB\x1b[1;5Cb\r", "ab\n", "ab\n"},
		{"Ctrl-C drops what nobody has read", "a\rb\x03c\r", "c\n", "a\nb^Cc\n"},
		{"Ctrl-D hands over a part of a line", "a\x04", "a", "a"},
		{"Ctrl-D on an empty line ends the input", "a\r\x04b\r", "a\n", "a\nb\n"},
	} {
		var shown strings.Builder
		input := NewTTY(&shown)
		_, _ = input.Write([]byte(c.keys))
		input.CloseWrite()
		assert.Equal(t, c.read, input.ReadAll(nil), c.name)
		assert.Equal(t, c.shown, shown.String(), c.name)
	}
}
