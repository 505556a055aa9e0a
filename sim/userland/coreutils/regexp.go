package coreutils

import (
	"regexp"
	"strings"
	"unicode"

	"ksim/sim"
)

// bracketExprPattern matches the rest of a bracket expression after its opening [.
var bracketExprPattern = regexp.MustCompile(`^\^?\]?(\[:[a-z]+:\]|[^\]\n])*\]`)

// sedEscapeLetters are the letters that sed, unlike grep, takes as a character's code after a backslash, even in brackets.
const sedEscapeLetters = "afnrtvx"

// posixToRE2 converts a POSIX regular expression to RE2 syntax. A basic expression (grep, sed) writes \( \) \{ \} \| \+
// \? where an extended one omits the backslash. escapeLetters lists the escapes such as \t that the command knows.
func posixToRE2(pattern string, extended bool, escapeLetters string) (string, error) {
	var b strings.Builder
	for i := 0; i < len(pattern); i++ {
		switch ch := pattern[i]; {
		case ch == '[':
			set := bracketExprPattern.FindString(pattern[i+1:])
			i += len(set)
			b.WriteString("[" + quoteBackslashes(set, escapeLetters))
		case ch == '\\' && i+1 < len(pattern):
			i++
			if '1' <= pattern[i] && pattern[i] <= '9' {
				return "", sim.Refusalf(`the back-reference \%c in a pattern is not modelled by ksim`, pattern[i])
			}
			b.WriteString(escapeToRE2(pattern[i:i+1], extended, escapeLetters))
		case ch == ',' && strings.HasSuffix(b.String(), "{") && !strings.HasSuffix(b.String(), `\{`):
			b.WriteString("0,") // GNU allows {,n}
		case extended:
			b.WriteByte(ch)
		case isLiteralInBasicPattern(pattern, i):
			b.WriteByte('\\')
			b.WriteByte(ch)
		default:
			b.WriteByte(ch)
		}
	}
	return b.String(), nil
}

// isLiteralInBasicPattern reports whether the unescaped character at index i is an operator in RE2, but stands for itself in a basic
// expression. There, ^ and $ are anchors only at the start and the end of an alternative, and * needs something to repeat.
func isLiteralInBasicPattern(pattern string, i int) bool {
	beginsAlternative := func(before string) bool {
		return before == "" || strings.HasSuffix(before, `\(`) || strings.HasSuffix(before, `\|`)
	}
	before, after := pattern[:i], pattern[i+1:]
	switch pattern[i] {
	case '^':
		return !beginsAlternative(before)
	case '$':
		return after != "" && !strings.HasPrefix(after, `\)`) && !strings.HasPrefix(after, `\|`)
	case '*':
		return beginsAlternative(strings.TrimSuffix(before, "^"))
	}
	return strings.IndexByte("(){}|+?", pattern[i]) >= 0
}

// escapeToRE2 returns the RE2 syntax for a backslash followed by the character, outside of brackets.
func escapeToRE2(character string, extended bool, escapeLetters string) string {
	switch {
	case character == "<" || character == ">":
		return `\b` // RE2 does not distinguish the start and the end of a word
	case !extended && strings.Contains("(){}|+?", character):
		return character
	case unicode.IsLetter(rune(character[0])) && !strings.Contains("bBsSwW"+escapeLetters, character):
		return character // for example, \d is the letter d
	}
	return `\` + character
}

// quoteBackslashes doubles the backslashes in a bracket expression, where POSIX takes them literally, except before escapeLetters.
func quoteBackslashes(set, escapeLetters string) string {
	pairs := []string{`\\`, `\\`}
	for _, letter := range escapeLetters {
		pairs = append(pairs, `\`+string(letter), `\`+string(letter))
	}
	return strings.NewReplacer(append(pairs, `\`, `\\`)...).Replace(set)
}
