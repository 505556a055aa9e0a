package bash

import (
	"fmt"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Limits on the complexity of a script. The parser recurses for each level, so without them a short script could
// exhaust memory. A heuristic: the values are far above what a person would write.
const (
	maxSyntaxNesting   = 1000   // maximum number of open brackets, or of consecutive prefix operators and keywords
	maxChainedCommands = 10_000 // maximum number of commands or terms joined by operators on one line
)

// checkNesting returns a syntax.ParseError if the script is nested too deeply.
func checkNesting(text string) error {
	at, deep := findExcessiveNesting(text)
	if !deep {
		return nil
	}
	return syntax.ParseError{Pos: syntax.NewPos(uint(at), uint(strings.Count(text[:at], "\n")+1), 1),
		Text: fmt.Sprintf("nested more than %d levels deep", maxSyntaxNesting)}
}

// findExcessiveNesting returns the offset at which a script is nested deeply enough to make the parser use excessive
// memory. It ignores quoting, so it may overestimate the depth.
func findExcessiveNesting(text string) (at int, deep bool) {
	if len(text) < maxSyntaxNesting {
		return 0, false
	}
	open := 0
	joined := 0
	prefixRun := 0
	word := 0         // the index at which the current word begins
	last := byte(' ') // the last character that was not a space
	for i := range len(text) {
		c := text[i]
		switch c {
		case '(', '{', '[':
			open++
		case ')', '}', ']':
			open = max(open-1, 0)
		case '|', '&', '=', '?', '*', ',':
			joined++
		case '\n':
			if last != '|' && last != '&' {
				joined = 0
			}
		}
		if open > maxSyntaxNesting || joined > maxChainedCommands || prefixRun > maxSyntaxNesting {
			return i, true
		}
		switch c {
		case ' ', '\t', '\n':
			if word < i && !slices.Contains(commandPrefixKeywords[:], text[word:i]) {
				prefixRun = 0
			}
			word = i + 1
		case '-', '+', '!', '~':
			prefixRun, last = prefixRun+1, c
		default:
			if word == i {
				prefixRun++ // reset later if the word is not a command prefix
			}
			last = c
		}
	}
	return 0, false
}

// commandPrefixKeywords are the keywords and operators that must be followed by another command or term.
var commandPrefixKeywords = [...]string{"if", "while", "until", "time", "coproc", "function", "!", "{", "-", "+", "~"}
