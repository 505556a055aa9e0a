package cockpit

import (
	"slices"
	"strings"

	"ksim/sim/shell"
)

// In a drill, commands are typed without pressing $ first, but n, r and u remain shortcuts. This file recognizes commands such as rm and
// uptime, whose first letters were taken for those shortcuts.

// pressedShortcut is a shortcut that may turn out to be a letter of a command.
type pressedShortcut struct {
	letter string
	revert func() // nil if the shortcut has not changed the session
}

// trackShortcut keeps the letters that were taken for shortcuts just before the prompt opens. It is called before a key is handled.
func (c *Cockpit) trackShortcut(key string) {
	switch {
	case c.inputMode != noKeyContext:
		if key == "esc" || key == "ctrl-c" {
			c.recentShortcuts = nil
		}
	case key == "n" || key == "r" || key == "u":
		c.recentShortcuts = append(c.recentShortcuts, pressedShortcut{letter: key})
	case !c.keyOpensPrompt(key):
		c.recentShortcuts = nil
	}
}

// setShortcutRevert records how to revert the shortcut that is being handled.
func (c *Cockpit) setShortcutRevert(revert func()) {
	if n := len(c.recentShortcuts); n > 0 {
		c.recentShortcuts[n-1].revert = revert
	}
}

// restoreFirstLetters is called when the input is submitted. If it begins with a command once the last shortcuts are put in front
// of it, restoreFirstLetters does that, and reverts those shortcuts.
func (c *Cockpit) restoreFirstLetters() {
	shortcuts := c.recentShortcuts
	c.recentShortcuts = nil
	word := string(c.input.text)
	if end := strings.IndexAny(word, " \t\n|&;<>"); end >= 0 {
		word = word[:end]
	}
	letters := ""
	for i, shortcut := range slices.Backward(shortcuts) {
		letters = shortcut.letter + letters
		if !slices.Contains(shell.CommandNames(), letters+word) {
			continue
		}
		for _, mistaken := range slices.Backward(shortcuts[i:]) {
			if mistaken.revert != nil {
				mistaken.revert()
			}
		}
		c.input.set(letters + string(c.input.text))
		return
	}
}
