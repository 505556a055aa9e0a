package bash

import (
	"fmt"
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"
)

// Limits of a script; chosen: far beyond what a person writes. The parser calls itself for each level, so that without
// them a short text could take all memory.
const (
	maxNested = 1000   // brackets that are open at the same time, and signs or keywords in a row
	maxJoined = 10_000 // commands or terms that operators join in one line
)

// checkNesting returns a syntax.ParseError for a script that is nested too deep.
func checkNesting(text string) error {
	at, deep := tooDeep(text)
	if !deep {
		return nil
	}
	return syntax.ParseError{Pos: syntax.NewPos(uint(at), uint(strings.Count(text[:at], "\n")+1), 1),
		Text: fmt.Sprintf("nested more than %d levels deep", maxNested)}
}

// tooDeep looks for nesting that would make the parser use memory out of proportion, and returns where it is too much.
// It does not know quotes, and so counts too much rather than too little.
func tooDeep(text string) (at int, deep bool) {
	if len(text) < maxNested {
		return 0, false
	}
	open := 0
	joined := 0
	row := 0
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
		if open > maxNested || joined > maxJoined || row > maxNested {
			return i, true
		}
		switch c {
		case ' ', '\t', '\n':
			if word < i && !slices.Contains(prefixes[:], text[word:i]) {
				row = 0
			}
			word = i + 1
		case '-', '+', '!', '~':
			row, last = row+1, c
		default:
			if word == i {
				row++ // taken back if it turns out to be any other word
			}
			last = c
		}
	}
	return 0, false
}

// prefixes are the words behind which a command still has to begin.
var prefixes = [...]string{"if", "while", "until", "time", "coproc", "function", "!", "{", "-", "+", "~"}
