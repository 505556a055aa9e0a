package debrief

import (
	"fmt"
	"slices"
	"strings"

	"github.com/pmezard/go-difflib/difflib"

	"ksim/internal/report/layout"
	"ksim/internal/scenario"
	"ksim/internal/scenario/runner"
	"ksim/internal/teach/drill"
)

// Cause is a root cause of the drill.
type Cause struct {
	Name        string     `json:"name"`
	Title       string     `json:"title"`
	Explanation string     `json:"explanation,omitempty" text:"lines"` // in Markdown
	Evidence    []Evidence `json:"evidence,omitempty"`
	// EvidenceAfterRepairs is set if the commands in Evidence were run after the earlier root causes had been repaired.
	EvidenceAfterRepairs bool `json:"afterRepairs,omitempty"`
}

// Evidence is a command whose output points to a cause.
type Evidence struct {
	Command string       `json:"command" text:"lines"`
	Output  []OutputLine `json:"output"` // an excerpt
	// SeenInCommand is the learner's first command that printed a line similar to one that points to the cause, or nil if there is none. nil
	// does not rule out that the learner saw the same fact in another form.
	SeenInCommand *Entry `json:"seen,omitempty"`
}

// OutputLine is a line of a command's output, or stands for lines that are left out.
type OutputLine struct {
	Text     string `json:"text,omitempty"`
	Deciding bool   `json:"deciding,omitempty"` // the line points to the cause
	Omitted  int    `json:"omitted,omitempty"`  // the number of lines left out
}

// describeCauses pairs each cause with the output of its evidence commands, and looks for that evidence in the output of the learner's
// commands.
func describeCauses(causes []scenario.RootCause, outputs [][]drill.EvidenceOutput, commands []runner.StepResult) []Cause {
	var all []Cause
	afterRepairs := false
	for i, cause := range causes {
		described := Cause{Name: cause.Name, Title: strings.TrimSpace(cause.Title), Explanation: strings.TrimSpace(cause.Explanation),
			EvidenceAfterRepairs: afterRepairs}
		for _, output := range outputs[i] {
			described.Evidence = append(described.Evidence, describeEvidence(output, commands))
		}
		all = append(all, described)
		afterRepairs = afterRepairs || cause.Repair != ""
	}
	return all
}

func describeEvidence(output drill.EvidenceOutput, commands []runner.StepResult) Evidence {
	e := Evidence{Command: output.Command, Output: excerpt(output)}
	for _, command := range commands {
		isSameQuery := hasArgumentsOf(command.Command, output.Command)
		isDeciding := func(seen string) bool {
			// The pattern may be as general as "Running", so the line that the learner saw must also resemble a matching line of the evidence.
			return output.Pattern.MatchString(seen) && slices.ContainsFunc(output.Lines, func(line string) bool {
				return output.Pattern.MatchString(line) && haveSimilarWords(line, seen) && (isSameQuery || !differsInValue(line, seen))
			})
		}
		if slices.ContainsFunc(drill.TerminalLines(command), isDeciding) {
			e.SeenInCommand = &Entry{T: runner.Seconds(command.T), Kind: KindCommand, Text: abbreviate(command.Command)}
			return e
		}
	}
	return e
}

// hasArgumentsOf reports whether a typed command has all words of another command, up to that one's first pipe and apart from options.
func hasArgumentsOf(typed, other string) bool {
	other, _, _ = strings.Cut(other, "|")
	words := wordsOfScript(typed)
	return !slices.ContainsFunc(wordsOfScript(other), func(word string) bool {
		return !strings.HasPrefix(word, "-") && !slices.Contains(words, word)
	})
}

// differsInValue reports whether two lines are little more than a label and a value, as in "Renew Time: 09:00:02", and are not the same.
// Such lines are similar whichever object they describe.
func differsInValue(a, b string) bool {
	const maxWords = 3
	wordsA, wordsB := strings.Fields(a), strings.Fields(b)
	return len(wordsA) <= maxWords && len(wordsB) <= maxWords && !slices.Equal(wordsA, wordsB)
}

// haveSimilarWords reports whether two lines consist mostly of the same words in the same order.
func haveSimilarWords(a, b string) bool {
	// The fraction of words that must match. A heuristic: two printouts of a table row or log line differ in little but ages and times.
	const minSimilarity = 0.6
	return difflib.NewMatcher(strings.Fields(a), strings.Fields(b)).Ratio() >= minSimilarity
}

// Size limits for the excerpt of a command's output. They are heuristics: enough for the node list of a small cluster, or for two long log
// lines.
const (
	maxUnabridgedLines  = 6
	maxHighlightedLines = 3
	maxExcerptBytes     = 480
)

// excerpt returns short output in full. For longer output, it returns the last few lines that point to the cause (or simply the last
// lines, if none does), together with their table header.
func excerpt(output drill.EvidenceOutput) []OutputLine {
	lines := slices.DeleteFunc(slices.Clone(output.Lines), func(line string) bool { return line == "" })
	keep := linesToKeep(lines, output)
	shown := []OutputLine{}
	for i, line := range lines {
		last := len(shown) - 1
		switch {
		case keep[i]:
			shown = append(shown, OutputLine{Text: layout.ExpandTabs(line), Deciding: output.Pattern.MatchString(line)})
		case last >= 0 && shown[last].Omitted > 0:
			shown[last].Omitted++
		default:
			shown = append(shown, OutputLine{Omitted: 1})
		}
	}
	return shown
}

func linesToKeep(lines []string, output drill.EvidenceOutput) []bool {
	if len(lines) <= maxUnabridgedLines && len(strings.Join(lines, "")) <= maxExcerptBytes {
		return slices.Repeat([]bool{true}, len(lines))
	}
	keep := make([]bool, len(lines))
	hasDecidingLines := output.ShowsCause()
	count, size := 0, 0
	for i, line := range slices.Backward(lines) {
		if hasDecidingLines && !output.Pattern.MatchString(line) {
			continue
		}
		size += len(line)
		if count == maxHighlightedLines || count > 0 && size > maxExcerptBytes {
			break
		}
		keep[i] = true
		count++
	}
	for i, line := range slices.Backward(lines[:max(slices.Index(keep, true), 0)]) {
		if isTableHeader(line) {
			keep[i] = true
			break
		}
	}
	return keep
}

func isTableHeader(line string) bool {
	return strings.Contains(line, "  ") && line == strings.ToUpper(line) && line != strings.ToLower(line)
}

// isTable reports whether the output has the header of a table.
func (e Evidence) isTable() bool {
	return slices.ContainsFunc(e.Output, func(line OutputLine) bool { return isTableHeader(line.Text) })
}

// causeHeading returns the heading of the cause with the given index.
func (d *Debrief) causeHeading(i int) string {
	if len(d.Causes) == 1 {
		return "The cause: " + d.Causes[i].Title
	}
	return fmt.Sprintf("Cause %d of %d: %s", i+1, len(d.Causes), d.Causes[i].Title)
}

// evidenceCaption says when the evidence was taken.
func (c Cause) evidenceCaption() string {
	if c.EvidenceAfterRepairs {
		return "The evidence, once the causes above are repaired:"
	}
	return "The evidence, when the drill began:"
}

// remark says when the learner saw the evidence. It returns "" if that is unknown.
func (e Evidence) remark() string {
	switch {
	case e.SeenInCommand != nil && e.SeenInCommand.Text == e.Command:
		return "You saw such a line at " + formatClock(e.SeenInCommand.T) + "."
	case e.SeenInCommand != nil:
		return "You saw such a line at " + formatClock(e.SeenInCommand.T) + ", from: " + e.SeenInCommand.Text
	}
	return ""
}
