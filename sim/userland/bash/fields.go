package bash

import (
	"slices"
	"strings"
	"unicode/utf8"

	"mvdan.cc/sh/v3/expand"
	"mvdan.cc/sh/v3/syntax"
)

// whiteSpace lists the IFS whitespace characters. A run of them counts as one separator.
const whiteSpace = " \t\n\r\f\v"

// lineCharacter is a character of a line that the read builtin splits into fields.
type lineCharacter struct {
	text        string
	isSeparator bool // the character is in IFS and not escaped
}

func (c lineCharacter) isBlank() bool { return c.isSeparator && strings.Contains(whiteSpace, c.text) }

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

// expandIntoFields is like expand.Fields but keeps empty fields, and must be called through expandWord. The expand package drops empty
// fields, whereas in bash every non-whitespace IFS character ends a field. To keep them, it performs unquoted expansions first and inserts
// empty quotes for each empty field.
func expandIntoFields(config *expand.Config, word *syntax.Word) ([]string, error) {
	e := config.Env.(*wordExpander)
	ifs := e.Vars["IFS"].String()
	if strings.Trim(ifs, whiteSpace) == "" {
		return expand.Fields(config, word)
	}
	var parts []syntax.WordPart
	isFieldEmpty := true
	for _, part := range word.Parts {
		exp, isParameter := part.(*syntax.ParamExp)
		if _, isCommand := part.(*syntax.CmdSubst); !isParameter && !isCommand {
			parts = append(parts, part)
			isFieldEmpty = true // Assume that the part expands to nothing. If it does not, the empty quotes inserted after it are harmless.
			continue
		}
		var text string
		var err error
		// The parameter may be a list, such as $@. Join its elements with the first IFS character, so that they become separate fields.
		if isParameter && exp.Exp == nil {
			var elements []string
			elements, err = expand.Fields(config, &syntax.Word{Parts: []syntax.WordPart{&syntax.DblQuoted{Parts: []syntax.WordPart{part}}}})
			_, size := utf8.DecodeRuneInString(ifs)
			text = strings.Join(elements, ifs[:size])
		} else {
			text, err = expand.Literal(config, &syntax.Word{Parts: []syntax.WordPart{part}})
		}
		if err != nil {
			return nil, err
		}
		var expansions []syntax.WordPart
		expansions, isFieldEmpty = e.keepEmptyFields(text, ifs, isFieldEmpty)
		parts = append(parts, expansions...)
	}
	return expand.Fields(config, &syntax.Word{Parts: parts})
}

// keepEmptyFields converts text to unquoted word parts, inserting empty quotes wherever a separator ends an empty field. isEmpty says
// whether the current field is empty at the start of text. The second result says the same for the end of text.
func (e *wordExpander) keepEmptyFields(text, ifs string, isEmpty bool) ([]syntax.WordPart, bool) {
	var parts []syntax.WordPart
	start, fieldStart := 0, 0
	for i, ch := range text {
		switch {
		case !strings.ContainsRune(ifs, ch):
			isEmpty = false
		case !strings.ContainsRune(whiteSpace, ch):
			if isEmpty {
				parts = append(parts, e.storeResult(stringVariable(text[start:fieldStart]), nil), &syntax.SglQuoted{})
				start = fieldStart
			}
			_, size := utf8.DecodeRuneInString(text[i:])
			fieldStart, isEmpty = i+size, true
		}
	}
	return append(parts, e.storeResult(stringVariable(text[start:]), nil)), isEmpty
}
