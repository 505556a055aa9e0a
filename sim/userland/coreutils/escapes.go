package coreutils

import (
	"regexp"
	"strconv"
	"strings"
)

// controlCharacters maps the letter of an escape such as \n to the character that it stands for.
var controlCharacters = map[byte]byte{'a': '\a', 'b': '\b', 'f': '\f', 'n': '\n', 'r': '\r', 't': '\t', 'v': '\v'}

// The backslash escapes that each command knows.
var (
	trEscape  = regexp.MustCompile(`(?s)^\\([0-3][0-7]{2}|[0-7]{1,2}|.)`)
	sedEscape = regexp.MustCompile(`^\\(x[[:xdigit:]]{1,2}|[afnrtv])`)
	awkEscape = regexp.MustCompile(`\\([0-3][0-7]{2}|[0-7]{1,2}|x[[:xdigit:]]{1,2}|[abfnrtv"\\])`)
)

// decodeEscape returns the byte that one escape such as \n, \012 or \x0a stands for. Any other escaped byte stands for itself.
func decodeEscape(escape string) byte {
	if n, err := strconv.ParseUint(escape[1:], 8, 8); err == nil {
		return byte(n)
	}
	if digits, isHex := strings.CutPrefix(escape, `\x`); isHex && digits != "" {
		n, _ := strconv.ParseUint(digits, 16, 8) // the patterns allow only two hexadecimal digits
		return byte(n)
	}
	if control, ok := controlCharacters[escape[1]]; ok {
		return control
	}
	return escape[1]
}
