package ksim_test

import (
	"fmt"
	"go/ast"
	"regexp"
	"strings"
	"unicode/utf8"
)

// longLiteral is a string that fills most of a line; in a test it may be as long as the text that it quotes.
var longLiteral = regexp.MustCompile("\"(?:[^\"\\\\]|\\\\.){60,}\"|`[^`]{60,}`")

func checkLineLength(s *source) (found []finding) {
	for i, line := range s.lines {
		if n := utf8.RuneCountInString(line); n > 120 {
			if strings.HasSuffix(s.path, "_test.go") && longLiteral.MatchString(line) {
				continue
			}
			found = append(found, finding{i + 1, n, fmt.Sprintf("%d columns; a line has at most 120", n)})
		}
	}
	return found
}

func checkParameters(s *source) (found []finding) {
	for _, d := range s.file.Decls {
		if fn, ok := d.(*ast.FuncDecl); ok && fn.Type.Params.NumFields() > 5 {
			n := fn.Type.Params.NumFields()
			found = append(found, finding{s.line(fn), n,
				fmt.Sprintf("%s has %d parameters; more than 5 are an options struct", fn.Name.Name, n)})
		}
	}
	return found
}

// checkLeftovers finds what must not be merged: notes to oneself without an owner, and paths of somebody's machine.
func checkLeftovers(s *source) (found []finding) {
	for i, line := range s.lines {
		_, comment, _ := strings.Cut(line, "//")
		switch {
		case strings.Contains(comment, "FIX"+"ME"), strings.Contains(comment, "XX"+"X"):
			found = append(found, finding{i + 1, 0, "mend it before it is merged"})
		case strings.Contains(comment, "TO"+"DO") && !strings.Contains(comment, "TO"+"DO("):
			found = append(found, finding{i + 1, 0, "a note of work to do names who will do it"})
		case strings.Contains(line, "/wo"+"rk/"), strings.Contains(line, "/tm"+"p/ksim"):
			found = append(found, finding{i + 1, 0, "a path of one machine"})
		}
	}
	return found
}
