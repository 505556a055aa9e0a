package coreutils

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/benhoyt/goawk/lexer"
	"github.com/benhoyt/goawk/parser"
)

// POSIX does not specify the order of awk's "for (key in array)", and goawk uses Go's random map order. To keep runs deterministic, ksim
// rewrites each such loop to iterate over a sorted copy of the keys.

// sortedAwkLoopHead is the format string that replaces "for (key in array)". Its arguments are the names of the loop's cursor, its key
// variable and its array.
const sortedAwkLoopHead = "for (%[1]s = ksim_begin(%[3]s); ksim_more(%[1]s) && ((%[2]s = ksim_next(%[1]s)) || 1); )"

// awkBeginFunction is appended to a rewritten awk program. It collects and sorts an array's keys, and contains the only loop that still
// runs in random order.
const awkBeginFunction = "\nfunction ksim_begin(array, key) { for (key in array) ksim_add(key); return ksim_sort() }\n"

// awkCursors holds the keys that the loops of one awk process have yet to visit.
type awkCursors struct {
	nextLoopKeys          []string   // the keys for the loop that is about to begin
	remainingKeysByCursor [][]string // the keys that each loop has yet to visit, indexed by the loop's cursor
}

// functions returns the Go functions that a rewritten program calls.
func (c *awkCursors) functions() map[string]any {
	return map[string]any{
		"ksim_add": func(key string) { c.nextLoopKeys = append(c.nextLoopKeys, key) },
		"ksim_sort": func() (cursor int) {
			slices.SortFunc(c.nextLoopKeys, compareAwkKeys)
			c.remainingKeysByCursor = append(c.remainingKeysByCursor, c.nextLoopKeys)
			c.nextLoopKeys = nil
			return len(c.remainingKeysByCursor) - 1
		},
		"ksim_more": func(cursor int) bool {
			return cursor >= 0 && cursor < len(c.remainingKeysByCursor) && len(c.remainingKeysByCursor[cursor]) > 0
		},
		"ksim_next": func(cursor int) string {
			key := c.remainingKeysByCursor[cursor][0]
			c.remainingKeysByCursor[cursor] = c.remainingKeysByCursor[cursor][1:]
			return key
		},
	}
}

// compareAwkKeys sorts integers first and by value, so that a loop over the result of split follows the input. Other keys are sorted as
// text.
func compareAwkKeys(a, b string) int {
	x, errA := strconv.Atoi(a)
	y, errB := strconv.Atoi(b)
	switch {
	case errA == nil && errB == nil:
		return cmp.Or(cmp.Compare(x, y), cmp.Compare(a, b))
	case errA == nil:
		return -1
	case errB == nil:
		return 1
	}
	return cmp.Compare(a, b)
}

// withSortedLoops returns an equivalent of a program whose loops over arrays have a fixed order, and the functions that it needs. text is
// the program's source. ok is false if the program cannot be rewritten.
func withSortedLoops(program *parser.Program, text string) (sorted *parser.Program, functions map[string]any, ok bool) {
	loops := countArrayLoops(program)
	if loops == 0 {
		return program, nil, true
	}
	if strings.Contains(text, "ksim_") {
		return nil, nil, false
	}
	functions = new(awkCursors).functions()
	sorted, err := parser.ParseProgram([]byte(rewriteArrayLoops(text, loops)), &parser.ParserConfig{Funcs: functions})
	return sorted, functions, err == nil && countArrayLoops(sorted) == 1
}

func countArrayLoops(program *parser.Program) int {
	var code strings.Builder
	_ = program.Disassemble(&code) // writing to a strings.Builder cannot fail
	count := 0
	for line := range strings.Lines(code.String()) {
		if fields := strings.Fields(line); len(fields) > 1 && fields[1] == "ForIn" {
			count++
		}
	}
	return count
}

// rewriteArrayLoops replaces each "for (key in array)" in an awk program with sortedAwkLoopHead. loops is the number of such loops. The
// loops' cursor variables are added to every function's parameters, which is how awk declares locals, so that recursive calls do not share
// them.
func rewriteArrayLoops(text string, loops int) string {
	var cursors []string
	for i := range loops {
		cursors = append(cursors, fmt.Sprint("ksim_cursor", i))
	}
	tokens := scanAwk(text)
	var out strings.Builder
	copied := 0 // the offset up to which text has been written to out
	unused := cursors
	inParameters := false
	for i, token := range tokens {
		switch {
		case len(unused) > 0 && beginsArrayLoop(tokens[i:]):
			out.WriteString(text[copied:token.offset])
			fmt.Fprintf(&out, sortedAwkLoopHead, unused[0], tokens[i+2].value, tokens[i+4].value)
			unused = unused[1:]
			copied = tokens[i+5].offset + len(")")
		case token.kind == lexer.FUNCTION:
			inParameters = true
		case token.kind == lexer.RPAREN && inParameters:
			out.WriteString(text[copied:token.offset])
			if tokens[i-1].kind != lexer.LPAREN {
				out.WriteString(", ")
			}
			out.WriteString(strings.Join(cursors, ", "))
			copied = token.offset
			inParameters = false
		}
	}
	return out.String() + text[copied:] + awkBeginFunction
}

func beginsArrayLoop(tokens []awkToken) bool {
	head := []lexer.Token{lexer.FOR, lexer.LPAREN, lexer.NAME, lexer.IN, lexer.NAME, lexer.RPAREN}
	return len(tokens) >= len(head) &&
		slices.EqualFunc(tokens[:len(head)], head, func(token awkToken, kind lexer.Token) bool { return token.kind == kind })
}

type awkToken struct {
	kind   lexer.Token
	value  string
	offset int // in bytes from the start of the program
}

// awkOperandEndTokens lists the tokens after which a slash is a division. After any other, it begins a regular expression.
var awkOperandEndTokens = []lexer.Token{lexer.NAME, lexer.NUMBER, lexer.STRING, lexer.REGEX, lexer.RPAREN, lexer.RBRACKET, lexer.INCR,
	lexer.DECR, lexer.F_LENGTH}

// awkUnfinishedExponentPattern matches the end of a line that looks like the start of an exponent, as in "x = 1e".
var awkUnfinishedExponentPattern = regexp.MustCompile(`(?m)[0-9.][eE][+-]?$`)

// normalizeAwkLineEnds returns an equivalent program for which goawk's lexer reports the right positions. The lexer does not count carriage
// returns, and counts a newline twice if it has looked for an exponent there.
func normalizeAwkLineEnds(text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	return awkUnfinishedExponentPattern.ReplaceAllString(text, "$0 ")
}

// scanAwk returns the tokens of a program, up to the first that is invalid. text must come from normalizeAwkLineEnds.
func scanAwk(text string) []awkToken {
	lineOffsets := []int{0}
	for line := range strings.Lines(text) {
		lineOffsets = append(lineOffsets, lineOffsets[len(lineOffsets)-1]+len(line))
	}
	var tokens []awkToken
	scanner := lexer.NewLexer([]byte(text))
	previous := lexer.NEWLINE
	for {
		position, kind, value := scanner.Scan()
		if (kind == lexer.DIV || kind == lexer.DIV_ASSIGN) && !slices.Contains(awkOperandEndTokens, previous) {
			position, kind, value = scanner.ScanRegex()
		}
		if kind == lexer.EOF || kind == lexer.ILLEGAL {
			return tokens
		}
		tokens = append(tokens, awkToken{kind, value, lineOffsets[position.Line-1] + position.Column - 1})
		previous = kind
	}
}
