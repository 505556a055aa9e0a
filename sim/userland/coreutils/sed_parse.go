package coreutils

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"ksim/sim"
)

func itoa(n int) string { return strconv.Itoa(n) }

// sedParser parses a sed script.
type sedParser struct {
	text       string
	pos        int
	extended   bool
	lastRegexp *regexp.Regexp // the previous regular expression, which an empty pattern reuses
}

func parseSed(text string, extended bool) ([]*sedCommand, error) {
	p := &sedParser{text: text, extended: extended}
	list, err := p.commands(false)
	if err != nil {
		return nil, fmt.Errorf("char %d: %w", min(p.pos, len(text)), err)
	}
	return list, nil
}

func (p *sedParser) skip(set string) {
	for p.pos < len(p.text) && strings.IndexByte(set, p.text[p.pos]) >= 0 {
		p.pos++
	}
}

// next consumes and returns the next character, or 0 at the end of the script.
func (p *sedParser) next() byte {
	if p.pos >= len(p.text) {
		p.pos++
		return 0
	}
	p.pos++
	return p.text[p.pos-1]
}

func (p *sedParser) peek() byte {
	if p.pos >= len(p.text) {
		return 0
	}
	return p.text[p.pos]
}

func (p *sedParser) commands(inBlock bool) ([]*sedCommand, error) {
	var list []*sedCommand
	for {
		p.skip(" \t\n;")
		switch p.peek() {
		case 0:
			if inBlock {
				return nil, fmt.Errorf("unmatched `{'")
			}
			return list, nil
		case '}':
			p.pos++
			if !inBlock {
				return nil, fmt.Errorf("unexpected `}'")
			}
			return list, nil
		case '#':
			for c := p.peek(); c != 0 && c != '\n'; c = p.peek() {
				p.pos++
			}
			continue
		}
		c, err := p.command()
		if err != nil {
			return nil, err
		}
		list = append(list, c)
	}
}

func (p *sedParser) command() (*sedCommand, error) {
	c := &sedCommand{}
	var err error
	if c.startAddress, err = p.address(false); err != nil {
		return nil, err
	}
	p.skip(" \t")
	if c.startAddress != nil && p.peek() == ',' {
		p.pos++
		p.skip(" \t")
		if c.endAddress, err = p.address(true); err != nil {
			return nil, err
		}
		if c.endAddress == nil {
			return nil, fmt.Errorf("unexpected `,'")
		}
	}
	p.skip(" \t")
	if p.peek() == '!' {
		p.pos++
		c.negated = true
		p.skip(" \t")
	}
	c.verb = p.next()
	switch c.verb {
	case 0:
		return nil, fmt.Errorf("missing command")
	case 's':
		return c, p.substitution(c)
	case 'y':
		return c, p.transliteration(c)
	case '{':
		c.block, err = p.commands(true)
		return c, err
	case 'a', 'i', 'c':
		c.text = p.readTextArgument()
		if c.text == "" {
			return nil, fmt.Errorf("expected \\ after `a', `c' or `i'")
		}
		return c, nil
	case 'd', 'p', 'q', '=', 'n', 'N', 'h', 'H', 'g', 'G', 'x':
		p.skip(" \t")
		if next := p.peek(); next != 0 && strings.IndexByte(";\n}#", next) < 0 {
			return nil, fmt.Errorf("extra characters after command")
		}
		return c, nil
	}
	if strings.IndexByte("btTrRwWDPlezF:v", c.verb) >= 0 {
		return nil, sim.Refusalf("the command `%c' is not modelled by ksim", c.verb)
	}
	return nil, fmt.Errorf("unknown command: `%c'", c.verb)
}

func (p *sedParser) parseNumber() int {
	start := p.pos
	for c := p.peek(); c >= '0' && c <= '9'; c = p.peek() {
		p.pos++
	}
	n, _ := strconv.Atoi(p.text[start:p.pos]) // an empty string of digits yields 0
	return n
}

// address parses an address and returns nil if there is none. isRangeEnd is true for the second address of a range.
func (p *sedParser) address(isRangeEnd bool) (*sedAddress, error) {
	switch c := p.peek(); {
	case c >= '0' && c <= '9':
		a := &sedAddress{line: p.parseNumber()}
		if p.peek() == '~' && !isRangeEnd {
			p.pos++
			a.step = p.parseNumber()
		}
		return a, nil
	case c == '$':
		p.pos++
		return &sedAddress{isLastLine: true}, nil
	case c == '+' && isRangeEnd:
		p.pos++
		return &sedAddress{relative: true, step: p.parseNumber()}, nil
	case c == '/' || c == '\\':
		p.pos++
		if c == '\\' {
			c = p.next()
		}
		pattern, ok := p.readPattern(c)
		if !ok {
			return nil, fmt.Errorf("unterminated address regex")
		}
		fold := p.peek() == 'I'
		if fold {
			p.pos++
		}
		re, err := p.compile(pattern, fold)
		return &sedAddress{pattern: re}, err
	}
	return nil, nil
}

// readUntil reads up to the delimiter. A delimiter escaped with a backslash is taken literally.
func (p *sedParser) readUntil(delimiter byte) (string, bool) { return p.read(delimiter, false) }

// readPattern reads a regular expression up to the delimiter. Since sed 4.9, a delimiter inside brackets, as in
// s/[^/]*$//, does not end it.
func (p *sedParser) readPattern(delimiter byte) (string, bool) { return p.read(delimiter, true) }

func (p *sedParser) read(delimiter byte, isPattern bool) (string, bool) {
	var b strings.Builder
	for p.pos < len(p.text) {
		c := p.next()
		switch {
		case c == '[' && isPattern && delimiter != '[':
			set := bracketExprPattern.FindString(p.text[p.pos:])
			p.pos += len(set)
			b.WriteString("[" + set)
		case c == delimiter:
			return b.String(), true
		case c == '\\' && p.peek() == delimiter:
			b.WriteByte(p.next())
		case c == '\\' && p.pos < len(p.text):
			b.WriteByte(c)
			b.WriteByte(p.next())
		default:
			b.WriteByte(c)
		}
	}
	return "", false
}

func (p *sedParser) compile(pattern string, fold bool) (*regexp.Regexp, error) {
	if pattern == "" {
		if p.lastRegexp == nil {
			return nil, fmt.Errorf("no previous regular expression")
		}
		return p.lastRegexp, nil
	}
	if err := checkSedEscapes(pattern); err != nil {
		return nil, err
	}
	pattern, err := posixToRE2(pattern, p.extended, sedEscapeLetters)
	if err != nil {
		return nil, err
	}
	if fold {
		pattern = "(?i)" + pattern
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%w", err)
	}
	re.Longest()
	p.lastRegexp = re
	return re, nil
}

func (p *sedParser) substitution(c *sedCommand) error {
	delimiter := p.next()
	pattern, ok := p.readPattern(delimiter)
	if !ok {
		return fmt.Errorf("unterminated `s' command")
	}
	with, ok := p.readUntil(delimiter)
	if !ok {
		return fmt.Errorf("unterminated `s' command")
	}
	fold := false
	c.matchNumber = 1
	for done := false; !done; {
		switch next := p.peek(); {
		case next == 'g':
			c.global = true
		case next == 'p':
			c.print = true
		case next == 'i' || next == 'I':
			fold = true
		case next >= '1' && next <= '9':
			c.matchNumber = p.parseNumber()
			continue
		case next == 0 || strings.IndexByte(" \t\n;}#", next) >= 0:
			done = true
			continue
		default:
			return fmt.Errorf("unknown option to `s'")
		}
		p.pos++
	}
	var err error
	if c.pattern, err = p.compile(pattern, fold); err != nil {
		return err
	}
	c.replacement, err = parseReplacement(with, c.pattern.NumSubexp())
	return err
}

// parseReplacement parses the replacement of an s command, in which & and \1 to \9 refer to the match and its groups.
func parseReplacement(text string, groups int) ([]sedReplacementPart, error) {
	if err := checkSedEscapes(text); err != nil {
		return nil, err
	}
	var parts []sedReplacementPart
	var b strings.Builder
	group := func(n int) {
		parts = append(parts, sedReplacementPart{text: b.String(), group: n})
		b.Reset()
	}
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '&':
			group(0)
		case c == '\\' && i+1 < len(text):
			i++
			switch next := text[i]; {
			case next >= '0' && next <= '9':
				if int(next-'0') > groups {
					return nil, fmt.Errorf("invalid reference \\%c on `s' command's RHS", next)
				}
				group(int(next - '0'))
			case strings.IndexByte("ULEul", next) >= 0:
				group(-1)
				parts[len(parts)-1].caseEscape = next
			default:
				ch, length := decodeSedEscape(text[i-1:])
				b.WriteByte(ch)
				i += length - 2
			}
		default:
			b.WriteByte(c)
		}
	}
	return append(parts, sedReplacementPart{text: b.String(), group: -1}), nil
}

// unmodeledSedEscape matches GNU sed's decimal, octal and control escapes, such as \o033.
var unmodeledSedEscape = regexp.MustCompile(`\\(d[0-9]{1,3}|o[0-7]{1,3}|c.)`)

// checkSedEscapes refuses a pattern or replacement with an escape that ksim does not model.
func checkSedEscapes(text string) error {
	if escape := unmodeledSedEscape.FindString(strings.ReplaceAll(text, `\\`, " ")); escape != "" {
		return sim.Refusalf(`the escape %s is not modelled by ksim; write \xHH`, escape)
	}
	return nil
}

// decodeSedEscape returns the byte that the escape at the start of text stands for, and the length of the escape.
func decodeSedEscape(text string) (ch byte, length int) {
	if escape := sedEscape.FindString(text); escape != "" {
		return decodeEscape(escape), len(escape)
	}
	return text[1], 2
}

func (p *sedParser) transliteration(c *sedCommand) error {
	delimiter := p.next()
	from, ok := p.readUntil(delimiter)
	to, ended := p.readUntil(delimiter)
	a, b := []rune(from), []rune(to)
	if !ok || !ended {
		return fmt.Errorf("unterminated `y' command")
	}
	if len(a) != len(b) {
		return fmt.Errorf("strings for `y' command are different lengths")
	}
	c.transliteration = map[rune]rune{}
	for i := range a {
		c.transliteration[a[i]] = b[i]
	}
	return nil
}

// readTextArgument reads the text of an a, i or c command: the rest of the line, or the text after a backslash
// including its leading blanks. A trailing backslash continues the text on the next line.
func (p *sedParser) readTextArgument() string {
	p.skip(" \t")
	if p.peek() == '\\' {
		p.pos++
		if rest := strings.TrimLeft(p.text[p.pos:], " \t"); strings.HasPrefix(rest, "\n") {
			p.pos = len(p.text) - len(rest) + 1
		}
	}
	var b strings.Builder
	for p.pos < len(p.text) {
		c := p.next()
		if c == '\n' {
			break
		}
		if c == '\\' && p.pos < len(p.text) {
			var length int
			c, length = decodeSedEscape(p.text[p.pos-1:])
			p.pos += length - 1
		}
		b.WriteByte(c)
	}
	return b.String()
}
