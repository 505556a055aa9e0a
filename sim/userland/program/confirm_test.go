package program

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/assert"
)

// Confirm prints its question before reading the answer, and does not consume the following input.
func TestConfirmTakesOneLine(t *testing.T) {
	var screen bytes.Buffer
	lines := []string{"n\n", "next command\n"}
	readLine := func() (string, bool) {
		assert.Equal(t, "Go on? ", screen.String())
		line := lines[0]
		lines = lines[1:]
		return line, true
	}
	c := &Call{Stdin: KeyboardPipe(readLine)}
	assert.Equal(t, "n", c.Confirm(nil, &screen, "Go on? "))
	assert.Equal(t, []string{"next command\n"}, lines)

	screen.Reset()
	c.Stdin = NewPipeFromText("")
	assert.Equal(t, "y", c.Confirm(nil, &screen, "Go on? "), "nobody answers in a script")
	assert.Equal(t, "Go on? y\n", screen.String())
}
