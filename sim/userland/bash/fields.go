package bash

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// lineCharacter is a character of a line that the read builtin splits into fields.
type lineCharacter struct {
	text        string
	isSeparator bool // the character is in IFS and not escaped
}

func (c lineCharacter) isBlank() bool { return c.isSeparator && strings.Contains(" \t\n", c.text) }

// splitLine splits a line at the characters of IFS, as the read builtin does. Unless limit is negative, there are at most that many
// fields, and the last one holds the rest of the line. Unless raw is set, a backslash escapes the next character.
func splitLine(line, separators string, limit int, raw bool) []string {
	rest := skipBlanks(classifyCharacters(line, separators, raw))
	for len(rest) > 0 && rest[len(rest)-1].isBlank() {
		rest = rest[:len(rest)-1]
	}
	fields := []string{}
	for len(rest) > 0 {
		field, after := cutField(rest)
		if len(fields) == limit-1 && len(after) > 0 {
			field, after = rest, nil
		}
		var text strings.Builder
		for _, c := range field {
			text.WriteString(c.text)
		}
		fields = append(fields, text.String())
		rest = after
	}
	return fields
}

func classifyCharacters(line, separators string, raw bool) []lineCharacter {
	var list []lineCharacter
	for line != "" {
		escaped := false
		if !raw {
			line, escaped = strings.CutPrefix(line, `\`)
		}
		_, size := utf8.DecodeRuneInString(line)
		list = append(list, lineCharacter{line[:size], !escaped && strings.Contains(separators, line[:size])})
		line = line[size:]
	}
	return list
}

// cutField cuts a line around its first delimiter, which consists of any number of blanks and at most one other separator.
func cutField(line []lineCharacter) (field, rest []lineCharacter) {
	end := slices.IndexFunc(line, func(c lineCharacter) bool { return c.isSeparator })
	if end < 0 {
		return line, nil
	}
	rest = skipBlanks(line[end:])
	if len(rest) > 0 && rest[0].isSeparator {
		rest = skipBlanks(rest[1:])
	}
	return line[:end], rest
}

func skipBlanks(line []lineCharacter) []lineCharacter {
	for len(line) > 0 && line[0].isBlank() {
		line = line[1:]
	}
	return line
}
