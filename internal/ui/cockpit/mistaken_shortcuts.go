package cockpit

import (
	"slices"
	"strings"

	"ksim/sim/shell"
)

// In a drill, commands are typed without pressing $ first, but n, r and u remain shortcuts. This file recognizes commands such as rm and
// uptime, whose first letters were mistaken for those shortcuts.

// pressedShortcut is a shortcut that may turn out to be a letter of a command.
type pressedShortcut struct {
	letter string
	revert func() // nil if the shortcut has not changed the session
}

// trackShortcut records the shortcut letters pressed just before the prompt opens, in case they were the start of a command. It is called
// before a key is handled.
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

// undoMistakenShortcuts is called when the input is submitted. If the latest shortcut letters and the input's first word together spell a
// command or an assignment, as in "r" + "m", it prepends those letters to the input and reverts their shortcuts.
func (c *Cockpit) undoMistakenShortcuts() {
	shortcuts := c.recentShortcuts
	c.recentShortcuts = nil
	word := string(c.input.text)
	if end := strings.IndexAny(word, " \t\n|&;<>"); end >= 0 {
		word = word[:end]
	}
	letters := ""
	for i, shortcut := range slices.Backward(shortcuts) {
		letters = shortcut.letter + letters
		if !isCommandName(letters+word) && !isCommonAssignment(letters+word) {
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

// isCommandName reports whether a word names a command of ksim's shell, or a common Linux command that the shell lacks. Trying one of
// those must not undo the learner's work either.
func isCommandName(word string) bool {
	common := strings.Fields(`nerdctl netplan networkctl nft nmap nmcli nsenter ntpdate ntpq nvim renice resize2fs resolvectl route rpm runc
		udevadm ufw ulimit umask umount unalias unlink unshare unzip update-alternatives update-ca-certificates useradd userdel usermod
		users uuidgen`)
	return slices.Contains(shell.CommandNames(), word) || slices.Contains(common, word)
}

// isCommonAssignment reports whether a word sets a variable whose name begins with a shortcut letter, and that people often use. Any other
// name could just as well be a shortcut followed by a shorter name.
func isCommonAssignment(word string) bool {
	common := strings.Fields(`name names namespace new next node nodes now ns num number ready release replicas res resource result rev
		revision role root rs uid unit uri url user username users`)
	name, _, isAssignment := strings.Cut(word, "=")
	firstPart, _, _ := strings.Cut(name, "_")
	return isAssignment && slices.Contains(common, strings.TrimRight(firstPart, "0123456789"))
}
