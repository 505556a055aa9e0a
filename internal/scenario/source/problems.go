package source

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Problem is an error or warning at a position in a file.
type Problem struct {
	File    string `json:"file"`
	Line    int    `json:"line"`   // 1-based; 0 if the problem is on the command line
	Column  int    `json:"column"` // 1-based column number
	Message string `json:"message"`
	// IsNotice marks a warning that a run of the scenario repeats as a notice.
	IsNotice bool `json:"-"`

	inGeneratedText bool // Line and Column refer to text that ksim has generated for File, so String leaves them out
}

func (p Problem) String() string {
	if p.Line == 0 || p.inGeneratedText {
		return p.File + ": " + p.Message
	}
	return fmt.Sprintf("%s:%d:%d: %s", p.File, p.Line, p.Column, p.Message)
}

// Problems collects all errors found in a file. As an error, it prints one problem per line, in file order.
type Problems struct {
	File                string
	ExpectedContent     string // describes the expected content, for the error about an empty file
	IsGenerated         bool   // the checked text is not that of File: ksim has generated it, to run the objects in File
	list                []Problem
	suppressedPositions map[[2]int]bool // line and column positions at which follow-up errors are suppressed
}

// SuppressCascadingErrors marks the end of decoding. Later problems at a position that already has one are dropped, because
// they would concern a value that failed to decode.
func (p *Problems) SuppressCascadingErrors() {
	p.suppressedPositions = map[[2]int]bool{}
	for _, problem := range p.list {
		p.suppressedPositions[[2]int{problem.Line, problem.Column}] = problem.Line > 1 || problem.Column > 1
	}
}

// maxProblemsShown limits how many problems an error message lists. A heuristic: more would not help the user.
const maxProblemsShown = 100

// maxProblemsCollected limits how many problems are collected. A heuristic: a file with more is not a scenario, and each problem
// takes time to format.
const maxProblemsCollected = 1000

// Add records a problem at the given line and column.
func (p *Problems) Add(line, column int, format string, args ...any) {
	if p.suppressedPositions[[2]int{line, column}] || len(p.list) >= maxProblemsCollected {
		return
	}
	message := format
	if len(args) > 0 {
		message = fmt.Sprintf(format, args...)
	}
	p.list = append(p.list, p.New(line, column, message))
}

// New returns a problem at the given line and column of the file without recording it, for use as a warning.
func (p *Problems) New(line, column int, message string) Problem {
	return Problem{File: p.File, Line: max(line, 1), Column: max(column, 1), Message: message, inGeneratedText: p.IsGenerated}
}

// AddAt records a problem at the start of a node, or at the start of the file if the node is nil.
func (p *Problems) AddAt(n *Node, format string, args ...any) {
	if n == nil {
		p.Add(1, 1, format, args...)
		return
	}
	p.Add(n.Line, n.Column, "%s", n.formatMessage(format, args))
}

// AddAtOffset records a problem at a byte offset within a scalar's text.
func (p *Problems) AddAtOffset(n *Node, offset int, format string, args ...any) {
	if n == nil || len(p.list) >= maxProblemsCollected {
		p.Add(1, 1, format, args...)
		return
	}
	line, column := n.Position(offset)
	p.Add(line, column, "%s", n.formatMessage(format, args))
}

// formatMessage formats an error message about a node. It appends the value of each substituted parameter, unless the
// message already quotes that value.
func (n *Node) formatMessage(format string, args []any) string {
	message := format
	if len(args) > 0 {
		message = fmt.Sprintf(format, args...)
	}
	for _, e := range n.substitutions {
		if value := quote(truncate(e.value)); !strings.Contains(message, value) {
			message += fmt.Sprintf("; the parameter %s is %s", e.name, value)
		}
	}
	return message
}

// List returns the problems in file order, without duplicates.
func (p *Problems) List() []Problem {
	sorted := slices.Clone(p.list)
	slices.SortStableFunc(sorted, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.Line, b.Line), cmp.Compare(a.Column, b.Column))
	})
	return slices.Compact(sorted)
}

// Err returns p as an error, or nil if there are no problems.
func (p *Problems) Err() error {
	if len(p.list) == 0 {
		return nil
	}
	return p
}

// Error formats the problems one per line, up to maxProblemsShown of them.
func (p *Problems) Error() string {
	list := p.List()
	lines := make([]string, 0, min(len(list), maxProblemsShown)+1)
	for i, problem := range list {
		if i == maxProblemsShown {
			lines = append(lines, fmt.Sprintf("%s: and %d more", p.File, len(list)-maxProblemsShown))
			break
		}
		lines = append(lines, problem.String())
	}
	return strings.Join(lines, "\n")
}

// SuggestClosestWord returns ` (did you mean "x"?)` with the allowed word most similar to got. It returns "" if none is similar,
// or if that word is got itself.
func SuggestClosestWord(got string, allowed []string) string {
	if word := ClosestWord(got, allowed); word != "" && word != got {
		return fmt.Sprintf(" (did you mean %q?)", word)
	}
	return ""
}

// ClosestWord returns the allowed word most similar to got, or "" if none is similar.
func ClosestWord(got string, allowed []string) string {
	best, distance := "", max(2, len(got)/3)+1
	for _, word := range allowed {
		if d := editDistance(strings.ToLower(got), strings.ToLower(word), distance); d < distance {
			best, distance = word, d
		}
	}
	if len(got) > 60 {
		return ""
	}
	return best
}

// IsLikelyTypo reports whether got differs from word only in case, by one character, or by a small change in the order of its
// characters, as "ndoe" does from "node". It is stricter than ClosestWord, for callers that cannot be sure that got is a mistake.
func IsLikelyTypo(got, word string) bool {
	got, word = strings.ToLower(got), strings.ToLower(word)
	switch editDistance(got, word, 3) {
	case 0:
		return true
	case 1:
		return len(got) > 1 // All single letters differ in one character.
	case 2:
		sorted := func(text string) []byte { return slices.Sorted(slices.Values([]byte(text))) }
		return slices.Equal(sorted(got), sorted(word))
	}
	return false
}

// SortWordsBySimilarity orders the allowed words for an error message about got. Similar words come first, the rest keep their order,
// and a long list is truncated.
func SortWordsBySimilarity(got string, words []string) []string {
	const most = 27 // maximum number of words to list; enough for nearly all top-level keys of a scenario
	got = strings.ToLower(got)
	far := max(2, len(got)/3) + 1
	rank := func(word string) int {
		word = strings.ToLower(word)
		if got != "" && (strings.Contains(word, got) || len(word) > 3 && strings.Contains(got, word)) {
			return 1
		}
		return min(editDistance(got, word, far), far)
	}
	sorted := slices.Clone(words)
	slices.SortStableFunc(sorted, func(a, b string) int { return cmp.Compare(rank(a), rank(b)) })
	if len(sorted) <= most+1 {
		return sorted
	}
	return append(sorted[:most:most], fmt.Sprintf("and %d more", len(sorted)-most))
}

// editDistance returns the Levenshtein distance between a and b. It returns limit early if they are too long or differ
// too much in length.
func editDistance(a, b string, limit int) int {
	if len(a) > 60 || len(b) > 60 || len(a)-len(b) >= limit || len(b)-len(a) >= limit {
		return limit
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := 1; i <= len(a); i++ {
		diagonal := row[0]
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := diagonal
			if a[i-1] != b[j-1] {
				cost++
			}
			diagonal = row[j]
			row[j] = min(cost, row[j]+1, row[j-1]+1)
		}
	}
	return row[len(b)]
}

// AddInFile records a problem in another file that this file refers to.
func (p *Problems) AddInFile(file string, line, column int, message string) {
	p.list = append(p.list, Problem{File: file, Line: max(line, 1), Column: max(column, 1), Message: message})
}

// Merge appends the problems of another file.
func (p *Problems) Merge(other *Problems) { p.list = append(p.list, other.list...) }

// ErrForFiles returns the problems in the files that isSelected accepts as an error, each once, or nil if there are none.
func (p *Problems) ErrForFiles(isSelected func(file string) bool) error {
	one := &Problems{File: p.File}
	for _, problem := range p.list {
		if isSelected(problem.File) && !slices.Contains(one.list, problem) {
			one.list = append(one.list, problem)
		}
	}
	return one.Err()
}
