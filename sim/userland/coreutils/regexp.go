package coreutils

import (
	"regexp"
	"strings"
	"unicode"

	"ksim/sim"
)

// bracketExprPattern matches the rest of a bracket expression after its opening [.
var bracketExprPattern = regexp.MustCompile(`^\^?\]?(\[:[a-z]+:\]|[^\]\n])*\]`)

// sedEscapeLetters are the letters of the character escapes, such as \n and \t, that sed recognizes even inside brackets. grep does not
// recognize them.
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
		case ch == ',' && endsWithOperator(b.String(), "{") && intervalEndPattern.MatchString(pattern[i+1:]):
			b.WriteString("0,") // GNU allows {,n}
		case extended:
			b.WriteByte(ch)
		case isLiteralInBasicPattern(ch, b.String(), pattern[i+1:]):
			b.WriteByte('\\')
			b.WriteByte(ch)
		default:
			b.WriteByte(ch)
		}
	}
	return b.String(), nil
}

// intervalEndPattern matches what follows the comma in an interval such as {1,3}.
var intervalEndPattern = regexp.MustCompile(`^\d*\\?\}`)

// endsWithOperator reports whether an RE2 expression ends with an unescaped occurrence of operator.
func endsWithOperator(expression, operator string) bool {
	before, found := strings.CutSuffix(expression, operator)
	backslashes := len(before) - len(strings.TrimRight(before, `\`))
	return found && backslashes%2 == 0
}

// isLiteralInBasicPattern reports whether an unescaped character is an operator in RE2, but stands for itself in a basic expression.
// There, ^ and $ are anchors only at the start and the end of an alternative, and * needs something to repeat. converted is the RE2
// form of what precedes the character, and rest is the remainder of the basic expression.
func isLiteralInBasicPattern(ch byte, converted, rest string) bool {
	beginsAlternative := converted == "" || endsWithOperator(converted, "(") || endsWithOperator(converted, "|")
	switch ch {
	case '^':
		return !beginsAlternative
	case '$':
		return rest != "" && !strings.HasPrefix(rest, `\)`) && !strings.HasPrefix(rest, `\|`)
	case '*':
		return beginsAlternative || endsWithOperator(converted, "^")
	}
	return strings.IndexByte("(){}|+?", ch) >= 0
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
