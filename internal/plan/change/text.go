package change

import (
	"fmt"
	"strings"

	"ksim/internal/report/layout"
	"ksim/internal/report/printable"
)

// WriteText writes the result for a terminal: the verdict, what was not examined or simulated, the findings, and then the caveats.
func (r *Result) WriteText(page layout.Page) {
	var lines []string
	add := func(indent, text string) {
		lines = append(lines, indent+printable.EscapeLine(text))
	}
	section := func(title string, items []string) {
		if len(items) == 0 {
			return
		}
		lines = append(lines, "", title)
		for _, item := range items {
			add("- ", item)
		}
	}

	add("", r.Verdict()+" "+r.CoverageSentence())
	for _, w := range r.NotExamined {
		add("- ", withLocation(w.Sentence(), w.Location))
	}
	for _, sentence := range r.Automation {
		add("- ", sentence)
	}
	for _, f := range r.Findings {
		lines = append(lines, "")
		if f.File != "" {
			add("", layout.WithNonBreakingSpaces(f.Location.String()))
		}
		add("", f.Message)
		add("  ", layout.WithNonBreakingSpaces(f.Command))
	}
	section("REQUIREMENTS", r.unmetRequirementMessages())
	section("NOTES", r.Notes)
	section("ASSUMED", r.Assumed)
	section("NOT MODELLED", r.Unmodeled)
	page.Print("%s", strings.Join(lines, "\n"))
}

// withLocation puts the location, if there is one, before a sentence.
func withLocation(sentence string, l Location) string {
	if l.File == "" {
		return sentence
	}
	return fmt.Sprintf("%s: %s", l, sentence)
}
