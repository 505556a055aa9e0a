package coreutils

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"ksim/sim"
)

// grepPattern is a regular expression in three parts. A line must match all of them in a row, but grep -o prints only the
// body. This stands in for -w, \K, lookbehind and lookahead, which RE2 lacks.
type grepPattern struct {
	leftContext, body, rightContext string
	looksBehind                     bool // leftContext may match text that belongs to the previous match

	firstMatchRegexp *regexp.Regexp // finds the first match in a line
	laterMatchRegexp *regexp.Regexp // finds subsequent matches; it first consumes one character, so that ^ and \b see what precedes the match
}

// perlLookaroundPattern splits a Perl expression into a leading lookbehind or the part before \K, the body, and a trailing lookahead.
var perlLookaroundPattern = regexp.MustCompile(`^(?:\(\?<=((?:\\.|[^\\()])+)\)|(.*)\\K)?(.*?)(?:\(\?=(.+)\))?$`)

// parsePerlPattern parses the pattern of grep -P. It refuses what cannot be expressed as a grepPattern.
func parsePerlPattern(text string) (grepPattern, error) {
	if _, err := regexp.Compile(text); err == nil {
		return grepPattern{body: text}, nil
	}
	refusal := sim.Refusalf("this Perl expression is invalid or not modelled by ksim")
	parts := perlLookaroundPattern.FindStringSubmatch(text)
	if parts == nil || hasOuterAlternatives(text) {
		return grepPattern{}, refusal
	}
	for _, part := range parts[1:] {
		if _, err := regexp.Compile(part); err != nil {
			return grepPattern{}, refusal
		}
	}
	return grepPattern{leftContext: "(?:" + parts[1] + ")" + parts[2], body: parts[3], rightContext: "(?:" + parts[4] + ")",
		looksBehind: parts[1] != ""}, nil
}

// perlTokenPattern matches the escapes, bracket expressions, parentheses and bars in a Perl expression.
var perlTokenPattern = regexp.MustCompile(`\\.|\[\^?\]?(?:\\.|\[:[a-z]+:\]|[^\]])*\]|[()|]`)

// hasOuterAlternatives reports whether a Perl expression has a | outside of all parentheses.
func hasOuterAlternatives(text string) bool {
	depth := 0
	for _, token := range perlTokenPattern.FindAllString(text, -1) {
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case token == "|" && depth == 0:
			return true
		}
	}
	return false
}

// grepSyntax holds the options of grep that determine what a pattern means.
type grepSyntax struct {
	fixed, extended, perl, wholeWord, wholeLine, ignoreCase bool
}

// compile returns a pattern that matches any of the given ones, or never matches if there are none.
func (s grepSyntax) compile(patterns []string) (p grepPattern, err error) {
	if p.body, err = s.joinAlternatives(patterns); err != nil {
		return p, err
	}
	if s.perl {
		if p, err = parsePerlPattern(p.body); err != nil {
			return p, err
		}
	}
	switch {
	case (s.wholeLine || s.wholeWord) && p.leftContext != "":
		return p, sim.Refusalf(`-w and -x with \K, lookbehind or lookahead are not modelled by ksim`)
	case s.wholeLine:
		p.leftContext, p.rightContext = "^", "$"
	case s.wholeWord:
		p.leftContext, p.rightContext = `(?:^|\W)`, `(?:\W|$)`
		p.looksBehind = true
	}
	if _, err := regexp.Compile(p.body); err != nil { // Compile the body on its own, so that an error message shows only the user's pattern.
		return p, err
	}
	whole := "(?P<grepWhole>" + p.leftContext + "(?P<grepBody>" + p.body + ")" + p.rightContext + ")"
	if s.ignoreCase {
		whole = "(?i)" + whole
	}
	if p.firstMatchRegexp, err = regexp.Compile(whole); err != nil {
		return p, err
	}
	if p.laterMatchRegexp, err = regexp.Compile("." + whole); err != nil {
		return p, err
	}
	if !s.perl { // POSIX prefers the longest alternative, and Perl the first
		p.firstMatchRegexp.Longest()
		p.laterMatchRegexp.Longest()
	}
	return p, nil
}

// joinAlternatives returns one regular expression with an alternative for each line of the patterns.
func (s grepSyntax) joinAlternatives(patterns []string) (_ string, err error) {
	if len(patterns) == 0 {
		return `[^\s\S]`, nil
	}
	list := strings.Split(strings.Join(patterns, "\n"), "\n")
	for i, one := range list {
		if s.fixed {
			list[i] = regexp.QuoteMeta(one)
		} else if !s.perl {
			if list[i], err = posixToRE2(one, s.extended, ""); err != nil {
				return "", err
			}
		}
	}
	return strings.Join(list, "|"), nil
}

// maxLookbehindBytes limits how far a match may look back into the previous one, so that long lines are not searched again and again.
const maxLookbehindBytes = 255

// findAll returns what grep -o prints for a line: the bodies of the matches that are not empty.
func (p grepPattern) findAll(line string) []string {
	var found []string
	previousEnd := 0
	for from := 0; from < len(line); {
		matchStart, start, end, ok := p.find(line, from)
		if !ok {
			break
		}
		if start < end && start >= previousEnd {
			found = append(found, line[start:end])
			previousEnd = end
		}
		_, size := utf8.DecodeRuneInString(line[matchStart:])
		from = matchStart + max(size, 1)
		if p.looksBehind {
			from = max(from, end-maxLookbehindBytes)
		} else {
			from = max(from, end)
		}
	}
	return found
}

// find returns the first match that starts at or after the byte offset from: where it starts, and where its body starts and ends.
func (p grepPattern) find(line string, from int) (matchStart, bodyStart, bodyEnd int, ok bool) {
	re, offset := p.firstMatchRegexp, 0
	if from > 0 {
		re, offset = p.laterMatchRegexp, from-1
	}
	m := re.FindStringSubmatchIndex(line[offset:])
	if m == nil {
		return 0, 0, 0, false
	}
	whole, body := 2*re.SubexpIndex("grepWhole"), 2*re.SubexpIndex("grepBody")
	return offset + m[whole], offset + m[body], offset + m[body+1], true
}
